"""The browser version, run natively: its terminal, its editor, its saved state, and the grading of its download."""

import json
import re
from base64 import b64decode
from collections.abc import Callable
from io import BytesIO
from pathlib import Path
from zipfile import ZipFile

import msgspec
import pytest
from click.testing import CliRunner

from kubesim.cli.main import kubesim
from kubesim.cluster import SimCluster
from kubesim.lessons.course import file_of
from kubesim.scenario import load_scenario, run_scenario
from kubesim.serve.workspace.problems import problems_in
from kubesim.sim import run
from kubesim.site.browser.journal import OpeningError, Segment, StoredState
from kubesim.site.browser.links import pack_directory
from kubesim.site.browser.tab import RESTARTED
from tests.site.browser.page import Page

Visit = Callable[..., Page]
EXERCISE = "exercise/pending-for-lack-of-memory"
REPAIR = "kubectl set resources deployment/report --requests=memory=400Mi"
POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec:\n  containers:\n  - name: a\n    image: nginx\n"


def graded(folder: Path, journal: str, *options: str) -> tuple[int, str]:
    (file := folder / "ada.tab (1).json").write_text(journal)
    result = CliRunner().invoke(kubesim, ["run", str(file), *options], standalone_mode=False)
    return (2, str(result.exception)) if result.exception else (result.return_value, result.output)


def test_taking_over_a_lesson_gives_the_same_objects_as_its_recording(visit: Visit) -> None:
    recorded = []

    def look_later(cluster: SimCluster) -> None:
        look = lambda: recorded.append(cluster.etcd.store.current_kvs())  # noqa: E731
        cluster.on_booted.append(lambda: cluster.sim.loop.call_later(107.25, look))

    run(lambda: run_scenario(load_scenario(file_of("lesson/node-failure")), lambda _: None, on_cluster=look_later))
    page = visit("lesson/node-failure", seconds=107.25)
    assert [page.tab.running.cluster.etcd.store.current_kvs()] == recorded
    assert page.ask("do/lesson")["lines"]


def test_after_try_it_yourself_the_lesson_neither_changes_nor_pauses_the_cluster(visit: Visit) -> None:
    page = visit("lesson/scale-up-and-down", seconds=0, ends_lesson=True)
    script = (
        "kubectl scale deploy/web --replicas=7; sleep 200; kubectl get deploy/web -o jsonpath={.spec.replicas}; echo"
    )
    assert page.type(script) == "deployment.apps/web scaled\n7"
    assert visit(kept=page.tab.kept()).screen == page.screen


@pytest.mark.parametrize(
    ("fault", "label"),
    [
        ({"crash": "node-1"}, "Power on node-1"),
        ({"stop": "scheduler"}, "Start scheduler"),
        ({"partition": ["etcd-2", "etcd-0"]}, "Repair the link from etcd-2 to etcd-0"),
        ({"lateEvents": "scheduler", "seconds": 5}, "End the delay of watch events for scheduler"),
        ({"lateEvents": "scheduler", "seconds": 5, "only": "pods"}, "End the delay of pods for scheduler"),
        ({"fill": "etcd-0"}, "Free the disk of etcd-0"),
    ],
)
def test_after_try_it_yourself_each_fault_has_a_repair(visit: Visit, fault: dict, label: str) -> None:
    page = visit("lesson/etcd-without-majority", seconds=0, ends_lesson=True)
    page.ask("do/fault", **fault)
    [repair] = page.ask("do/lesson")["repairs"]
    assert repair["label"] == label
    page.ask("do/fault", **repair["fault"])
    assert page.ask("do/lesson")["repairs"] == []


def test_try_it_yourself_suggests_a_change_to_the_workload_of_the_lesson(visit: Visit) -> None:
    page = visit("lesson/quota", seconds=600, ends_lesson=True)
    assert re.search(r"kubectl scale deployment/web --replicas=\d+ -n team", str(page.ask("do/lesson")))


def test_a_snapshot_keeps_the_faults_and_the_files_of_the_nodes(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    first = visit("exercise/node-that-fell-silent")
    first.type("kubesim ssh node-1 'echo kept > /opt/note'")
    page = visit(kept=first.tab.kept())
    assert page.type("kubesim ssh node-1 cat /opt/note; kubectl get nodes | grep -c NotReady") == "kept\n1"


def test_a_running_command_continues_after_a_reload(visit: Visit) -> None:
    page = visit()
    page.ask("follow", place=page.ask("cluster")["place"])
    page.type("kubectl create deployment web --image=nginx --replicas=2; export A=kept")
    page.ask("do/pause")
    page.ask("do/step", event=True)
    page.type("kubesim step 20; kubesim resume; kubesim node stop node-2")
    page.ask("keys", text="sleep 30; echo $A-too\r")
    page.wait(10)
    again = visit(kept=page.tab.kept())
    assert (again.screen, again.tab.running.digest()) == (page.screen, page.tab.running.digest())
    again.wait(21)
    assert "kept-too" in again.screen
    assert any("node-2" in line["text"] for news in page.all("news") for line in news["lines"])


def test_a_sandbox_from_before_the_daemonset_kube_proxy_replays_without_it(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as earlier:
        earlier.setattr("kubesim.site.browser.tab.Segment", lambda **_: Segment())
        page = visit()
    assert "kube-proxy" not in page.type("kubectl get pods -n kube-system")
    stored = msgspec.msgpack.decode(page.tab.kept())
    del stored["journal"]["legs"][0]["has_kube_proxy"]
    assert visit(kept=msgspec.msgpack.encode(stored)).screen == page.screen


def test_a_download_is_graded_by_replay_so_forged_results_do_not_count(
    visit: Visit, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A download contains keystrokes, not results. This also holds across a restart from a snapshot."""
    monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    first = visit(EXERCISE)
    assert not first.ask("do/exercise/hint")["solved"]
    first.ask("write", path="repair.sh", text=REPAIR)
    page = visit(kept=first.tab.kept())
    assert page.screen.startswith(RESTARTED)
    assert "Insufficient memory" in " ".join(page.type("kubesim why deployment/report").split())
    page.type("sh repair.sh; kubectl rollout status deployment/report; sleep 40")
    assert page.ask("do/exercise")["solved"]
    code, said = graded(tmp_path, page.ask("journal"))
    assert (code, "Solved; hints used: 1." in said, "│ ~ $ sh repair.sh" in said) == (0, True, True), said
    assert f"identical to the browser's (SHA-256 {page.tab.running.digest()[:16]})" in said
    code, said = graded(tmp_path, page.ask("journal").replace("400Mi", "4000Mi"), "--quiet")
    assert (code, "Not solved" in said, "has been edited" in said, "│" in said) == (1, True, True, False)


def test_a_restart_from_a_snapshot_keeps_the_initial_state_of_the_exercise(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("kubesim.site.browser.tab.REPLAYED_REVISIONS_MAX", 0)
    first = visit(EXERCISE)
    first.type("kubectl set image deployment/report report=nginx")
    stored = msgspec.msgpack.decode(first.tab.kept())
    page = visit(kept=msgspec.msgpack.encode(stored))
    assert page.screen.startswith(RESTARTED)
    assert page.ask("do/exercise")["goals"][-1]["seen"].endswith("image, which was example.com/report:2.1")
    stored["last"]["initial_state"] = stored["last"].pop("checkpoint")["exercise"]["initial_state"]  # As in 0.3.0.
    assert not visit(kept=msgspec.msgpack.encode(stored)).ask("do/exercise")["goals"][-1]["holds"]
    del stored["last"]["initial_state"]  # As an earlier release stored it.
    assert visit(kept=msgspec.msgpack.encode(stored)).ask("do/exercise")["goals"][-1]["holds"]


def test_a_shared_exercise_is_graded_on_the_teachers_own_files(visit: Visit, tmp_path: Path) -> None:
    folder = file_of(EXERCISE).parent
    page = visit(shared=pack_directory(folder))
    page.type(f"{REPAIR}; sleep 60")
    assert "--shared FOLDER" in graded(tmp_path, page.ask("journal"))[1]
    forged = json.dumps(json.loads(page.ask("journal")) | {"start": {"shared": "never read"}})
    assert graded(tmp_path, forged, "--shared", str(folder))[0] == 0
    assert 'is not a file saved by "Download"' in graded(tmp_path, "[1]")[1]


def test_a_session_resumes_from_the_snapshot_if_its_replay_differs(visit: Visit) -> None:
    page = visit()
    page.type(
        "kubectl create configmap mine; echo hi > note; kubesim node add; kubesim node stop node-2; kubesim pause"
    )
    kept = msgspec.msgpack.decode(page.tab.kept(), type=StoredState)
    kept.journal.segments[0].digest = "another"
    again = visit(kept=msgspec.msgpack.encode(kept))
    assert again.type("kubectl get configmap mine -o name; cat note") == "configmap/mine\nhi"
    machines = [node["machine"] for node in json.loads(again.type("kubesim node list -o json"))]
    assert machines == ["running", "stopped", "running", "running"]
    assert "paused" in again.type("kubesim clock")
    with pytest.raises(OpeningError, match="Reset"):
        visit(kept=b"damaged")


def test_time_slows_down_in_a_hidden_browser_tab_and_nodes_stay_ready(visit: Visit) -> None:
    """An hour without a turn counts as two seconds for the cluster."""
    page = visit()
    began = page.tab.running.loop.time()
    for _ in range(60):
        page.turn(seconds=3600)
    assert 0 < page.tab.running.loop.time() - began <= 120
    assert page.type("kubectl get nodes | grep -c ' Ready'; kubectl get events | grep -c NodeNotReady") == "3\n0"


def test_the_terminal_supports_the_kubesim_commands_for_a_running_cluster(visit: Visit) -> None:
    page = visit()
    assert page.type("kubesim speed 60").endswith("(60 virtual seconds per second)")
    assert page.type("kubesim node stop node-9; echo $?").endswith("\n2")
    assert "not available in the browser" in page.type("kubesim start")
    assert "--context is not available in the browser" in page.type("kubesim why --context kubesim")
    assert page.type("kubesim ssh node-2 'hostname; exit 3'; echo $?") == "node-2\n3"
    page.type("kubesim ssh node-3")
    assert page.type("hostname") == "node-3"
    page.type("exit")
    page.ask("write", path="app/compose.yaml", text="services: {web: {image: nginx}}")
    assert "deployment.apps/web created" in page.type("cd app; kubesim compose up")
    assert "tab/scenario.yaml" in ZipFile(BytesIO(b64decode(page.ask("scenario.zip")))).namelist()
    assert page.ask("do/dashboard") == "the dashboard is on this page"


@pytest.mark.parametrize("body", [":", "kubectl get namespace default", "yes"])
def test_an_infinite_loop_does_not_block_the_page_and_ctrl_c_ends_it(visit: Visit, body: str) -> None:
    page = visit()
    page.ask("keys", text=f"while true; do {body}; done\r")
    page.ask("keys", text="\x03")
    page.wait(1)
    assert page.type("echo back") == "back"


def test_kubectl_edit_waits_for_the_page(visit: Visit) -> None:
    page = visit()
    page.ask("write", path="a.yaml", text=POD)
    page.type("kubectl apply -f a.yaml; kubectl run b --image=nginx --port=80 --expose; sleep 30")
    page.ask("keys", text="kubectl edit pod b\r")
    page.ask("edited", text=page.all("edit")[0]["text"].replace("run: b", "run: c"))
    assert ("pod/b edited" in page.screen, page.all("edit")[-1]) == (True, None)


@pytest.mark.parametrize(
    ("text", "line", "words"),
    [
        (POD.replace("image", "imgae"), 7, 'did you mean "image"?'),
        (POD + "  - name: b\n    ports: [{containerPort: http}]\n", 9, "cannot unmarshal string"),
        (POD.replace("    image", "\timage"), 7, "indented with a tab"),
        (POD + "---\n" + POD.replace("Pod", "Deployment"), 9, "kind Deployment has the apiVersion apps/v1"),
        ("apiVersion: networking.k8s.io\nkind: Ingress\nmetadata: {name: a}", 1, "networking.k8s.io/v1"),
        (POD.replace("spec", "sepc"), 4, 'did you mean "spec"?'),
        ('{"metadata": {"name": "a"}, "apiVersion": "v1", "kind": "Pod", "x": 1}', 1, 'unknown field "x"'),
        (POD.replace("Pod", "pod"), 2, 'did you mean "Pod"?'),
    ],
)
def test_the_editor_names_the_line_of_a_mistake(text: str, line: int, words: str) -> None:
    assert [(each["line"], words in each["text"]) for each in problems_in(text)] == [(line, True)]


@pytest.mark.parametrize(
    "text",
    [
        "",
        POD,
        "services: {}",
        "kind: Kustomization",
        POD.replace("v1", "example.com/v1"),
        'apiVersion: v1\nkind: "Config"',
        "patches:\n- target:\n    kind: Deployment",
        "# kind: Pod\nreplicas: 1",
        "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration",
        "apiVersion: v2\nname: chart",
        "apiVersion: authorization.k8s.io/v1\nkind: SelfSubjectAccessReview",
        "apiVersion: policy/v1\nkind: Eviction\nmetadata: {name: a}",
        POD + "$patch: delete",
    ],
)
def test_the_editor_reports_no_problem_for_yaml_that_may_be_valid(text: str) -> None:
    assert problems_in(text) == []


def test_a_temporary_repair_is_rejected_in_the_browser_and_in_its_replay(visit: Visit, tmp_path: Path) -> None:
    page = visit("exercise/page-that-gets-lost")
    mount = "{name: web, volumeMounts: [{name: pages, mountPath: /pages}]}"
    page.type(
        f"kubectl patch deployment/canteen -p 'spec: {{template: {{spec: {{containers: [{mount}]}}}}}}'; sleep 20"
    )
    page.type("kubectl exec deployment/canteen -- cp /pages/index.html /usr/share/nginx/html/")
    sheet = page.ask("do/exercise")
    assert (sheet["solved"], [goal["temporary"] for goal in sheet["goals"]]) == (False, [True, False, False])
    assert page.type("kubectl exec guest -- curl -s canteen") == "Today there is soup"
    code, said = graded(tmp_path, page.ask("journal"))
    assert (code, "http://canteen: holds in your cluster, but not in a copy" in said) == (1, True), said
    assert f"(SHA-256 {page.tab.running.digest()[:16]})" in said


def test_a_skipped_week_is_replayed_exactly_after_a_reload_and_by_a_teacher(visit: Visit, tmp_path: Path) -> None:
    """The journal stores the skipped intervals, because the page's views influence where they begin."""
    page = visit()
    page.ask("follow", place=page.ask("cluster")["place"])
    page.type("kubectl create deployment web --image=nginx --replicas=2")
    page.ask("do/skip", seconds=3600)
    page.type("kubesim node stop node-2; kubesim pause; kubesim step 7d")
    assert page.tab.running.loop.time() > 7 * 86400
    assert "NotReady" in page.type("kubectl get node node-2")
    assert page.tab.running.cluster.etcd.store.revision < 3000

    again = visit(kept=page.tab.kept())
    assert len(again.tab.journal().segments) == 1
    assert again.tab.running.digest() == page.tab.running.digest()
    code, output = graded(tmp_path, page.ask("journal"))
    assert (code, "differs" in output) == (0, False)


def test_curl_reaches_a_node_port_by_its_address(visit: Visit) -> None:
    page = visit()
    page.type("kubectl create deploy web --image=nginx; kubectl create svc nodeport web --tcp=80 --node-port=30080")
    page.type("sleep 30")
    assert page.type("curl -s 192.168.49.2:30080 | grep title") == "<title>Welcome to nginx!</title>"


def test_rewinding_reaches_back_across_a_reload_and_is_no_input_of_the_journal(visit: Visit) -> None:
    first = visit()
    first.type("kubectl run web --image=nginx; sleep 5; kubesim ssh node-1 'sudo systemctl stop kubelet'; sleep 5")
    page = visit(kept=first.tab.kept())
    page.ask("follow", place=page.ask("cluster")["place"])
    command, fault = page.all("news")[0]["figure"]["marks"]
    assert (command["text"], fault["text"]) == ("kubectl run: Pod web", "kubelet/node-1 is stopped")
    journal = page.ask("journal")
    assert "Pod A (Pending)" in page.ask("do/past", **command)["description"]
    assert "kubelet stopped" in page.ask("do/past", **fault)["description"]
    assert page.ask("journal") == journal
