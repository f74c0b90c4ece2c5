"""A failing Hypothesis test saves a scenario that fails in the same way, or else its recording."""

import io
import re
import shutil
from pathlib import Path
from typing import ClassVar

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule

from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Stored
from kubesim.cli.comparison.counterexample import advice_for
from kubesim.compare.scenarios.observing import observe_counterexample
from kubesim.compare.scenarios.request import RealRuns
from kubesim.compare.scenarios.simulating import simulate
from kubesim.history.recording import decode_lines, read_recording
from kubesim.kubectl import KubectlError
from kubesim.kubelet import NodeConfig
from kubesim.presentation.stops.counterexample.limits import LIMITS
from kubesim.presentation.stops.counterexample.reads import Reads, format_value
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario, run_scenario
from kubesim.scenario.judging.state_text import describe_state, describe_workload, ranked_workloads
from kubesim.scenario.loading.fingerprint import fingerprint_of
from kubesim.scenario.loading.outline import Outline
from kubesim.scenario.running.counterexample import pytest_command
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.sim import run
from kubesim.testing import ClusterMachine, always, checked_cluster, never
from kubesim.testing.properties.counterexamples.directory import OWNER, claim_directory
from kubesim.testing.properties.counterexamples.naming import node_id
from kubesim.testing.properties.counterexamples.scenario import NoScenarioError, node_spec

STORED = Path(__file__).parents[3] / "golden/stored/0.4.0/counterexample"
SAVED = Path(".kubesim/test_saving")


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run_saved(directory, seed=None):
    loaded = load_scenario(directory / "scenario.yaml")
    return loaded.scenario.spec, run(lambda: run_scenario(loaded, lambda _: None, seed=seed))


def last_stop(rows):
    return stops_of(rows, draws=False)[0][-1].words


def notes_of(body, **options):
    @settings(phases=[Phase.explicit])
    @example(None)
    @given(st.none())
    def no_pods(_):
        async def main():
            async with checked_cluster(**{"nodes": 1, **options}) as cluster:
                await body(cluster)
                assert not cluster.pods(), "a Pod exists"

        run(main)

    with pytest.raises(AssertionError, match="a Pod exists") as failure:
        no_pods()
    return "\n".join(failure.value.__notes__)


async def run_web(cluster):
    await cluster.kubectl("run web --image=nginx")
    await cluster.run_for(5)


def test_a_stored_counterexample_fails_and_has_no_verdict_after_its_manifest_is_fixed():
    directory = shutil.copytree(STORED, Path("spread"))
    manifest = directory / "manifests/deployment-web.yaml"
    for is_fixed, text in ((False, "nodes have 2, 1 and 0"), (True, "does not reach the state")):
        spec, result = run_saved(directory)
        rows = list(decode_lines(simulate(load_scenario(directory / "scenario.yaml"), 7, Outline()).splitlines()))
        assert (result.has_failed, result.is_undecided) == (not is_fixed, is_fixed)
        assert observe_counterexample(rows, spec.counterexample).is_met != is_fixed
        stops, _ = stops_of(rows, draws=False)
        say = stops[-1].words.say
        assert "does not hold" not in say
        assert any("also counted the old Pods" in stop.words.say for stop in stops) != is_fixed
        assert ("no fingerprint" in result.advice) != is_fixed
        assert text in say
        assert "A rollout keeps the Pods spread" in say
        fix = "matchLabelKeys: [pod-template-hash]\n        topologyKey"
        manifest.write_text(manifest.read_text().replace("topologyKey", fix))


def test_a_scenario_has_copies_of_files_and_follows_the_write_that_the_test_waited_for():
    async def body(cluster):
        await cluster.kubectl("apply -f -", stdin="apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}")
        await cluster.kubectl.run("create -f deployment-web.yaml --save-config")
        await cluster.run_until(lambda: cluster.count(PODS, phase="Running") == 1)
        await cluster.kubectl.run("scale deployment/web --replicas=2")
        await cluster.run_until(lambda: cluster.count(PODS, phase="Running") == 2)

    notes = notes_of(body, folder=STORED / "manifests")
    assert "seed 0; last events" in notes
    assert "kubesim run .kubesim/test_saving/no-pods --report" in notes
    spec, result = run_saved(SAVED / "no-pods")
    assert (spec.counterexample.property, spec.counterexample.message) == ("No pods", "a Pod exists")
    assert spec.replayable
    assert result.has_failed
    assert (result.judged[0].text, result.advice) == ("No pods", "")


def test_a_copy_has_the_name_of_its_file_or_directory():
    sources = ("shop.yaml", "old/Shop.yaml", "db.yml", "my cache.json", "k8s/a.yaml", "a=b.yaml")
    for number, path in enumerate(map(Path, sources)):
        path.parent.mkdir(exist_ok=True)
        path.write_text(f'{{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {{"name": "c{number}"}}}}')
    earlier = SAVED / "no-pods/manifests/earlier.yml"
    earlier.parent.mkdir(parents=True)
    earlier.touch()

    async def body(cluster):
        for files in ("shop.yaml -f db.yml", "old/Shop.yaml", "'my cache.json'", "k8s", "a=b.yaml", "shop.yaml"):
            await cluster.kubectl(f"apply -f {files}")
        await run_web(cluster)

    assert "saved as a scenario" in notes_of(body, folder=Path.cwd())
    spec, result = run_saved(SAVED / "no-pods")
    assert [line for step in spec.steps for line in step.kubectl][:-1] == [
        "apply -f manifests/shop.yaml -f manifests/db.yml",
        "apply -f manifests/Shop-2.yaml",
        "apply -f 'manifests/my cache.yaml'",
        "apply -f manifests/k8s.yaml",
        "apply -f manifests/configmap-c5.yaml",
        "apply -f manifests/shop.yaml",
    ]
    assert (result.has_failed, result.advice) == (True, "")
    assert not earlier.exists()


def test_only_an_edit_that_can_change_the_run_changes_the_fingerprint():
    directory = shutil.copytree(STORED, Path("spread"))

    def fingerprint_after(name, old, new):
        original = (directory / name).read_bytes()
        assert old in original
        (directory / name).write_bytes(original.replace(old, new))
        fingerprint = fingerprint_of(load_scenario(directory / "scenario.yaml"), 7)
        (directory / name).write_bytes(original)
        return fingerprint

    stored = "b662e8270a30e762"  # Saved counterexamples have such values.
    manifest = "manifests/deployment-web.yaml"
    assert fingerprint_after(manifest, b"\n", b"  # A comment.\r\n") == stored
    assert fingerprint_after("scenario.yaml", b"title: 'C", b"title: 'My c") == stored
    assert fingerprint_after("scenario.yaml", b"until: 60s", b"until: 1m") == stored
    assert fingerprint_after("scenario.yaml", b" --replicas=3", b"  --replicas 3") == stored
    assert fingerprint_after(manifest, b"maxSkew: 1", b"maxSkew: 2") != stored
    for old, new in ((b"at: 30s", b"at: 31s"), (b"nodes: 3", b"nodes: 4"), (b"VERSION=0", b"VERSION=1")):
        assert fingerprint_after("scenario.yaml", old, new) != stored


def test_the_test_is_named_relative_to_the_current_directory(monkeypatch):
    monkeypatch.chdir(Path(__file__).parent)
    monkeypatch.setenv(
        "PYTEST_CURRENT_TEST", "tests/testing/properties/counterexamples/test_saving.py::test_a[x (y)] (call)"
    )
    assert node_id() == "test_saving.py::test_a[x (y)]"
    monkeypatch.delenv("PYTEST_CURRENT_TEST")
    assert node_id() == ""


def test_a_stored_test_name_is_only_an_argument_of_pytest():
    found = Counterexample(property="p", state={"Nodes": {}}, test="-p x; ls\x1b\n")
    assert pytest_command(found) == "pytest './-p x; ls??'"
    found = found.model_copy(update={"test": "test_a.py::test_b"})
    advice = advice_for(found, RealRuns(context="three", allow_disruption=True))
    assert advice.endswith("\n  pytest test_a.py::test_b --kubesim-context three --kubesim-allow-disruption")


def test_a_run_with_another_seed_leaves_the_property_to_the_test():
    notes_of(run_web)
    spec, result = run_saved(SAVED / "no-pods", seed=1)
    assert result.judged[0].text == 'This run reaches the state in which the test of "No pods" failed'
    assert "does not decide the property. To decide it, make any changes in the test too" in result.advice
    assert result.advice.endswith(f":\n  pytest {spec.counterexample.test}")
    assert result.has_failed


def is_bound(pod):
    return "nodeName" in pod["spec"]


def test_the_last_reads_are_saved_with_the_fields_that_the_test_looks_up():
    async def body(cluster):
        assert cluster.all(NODES)[0].object["status"]["capacity"]
        await run_web(cluster)
        assert await cluster.kubectl("get service kubernetes -o jsonpath={.spec.clusterIP}")
        assert (await cluster.client.get(PODS, "web", "default")).object["status"].get("podIP")
        assert is_bound(cluster.all(PODS)[0].object)

    notes_of(body)
    found = load_scenario(SAVED / "no-pods/scenario.yaml").scenario.spec.counterexample
    assert found.read_objects == ["Pod", "Pod default/web", "Service default/kubernetes"]
    assert sorted(found.read_fields) == ["clusterIP", "deletionTimestamp", "nodeName", "podIP"]


def test_the_recording_is_saved_if_no_scenario_repeats_the_run():
    async def patch(cluster):
        await run_web(cluster)
        await cluster.client.merge_patch(PODS, "web", {"metadata": {"labels": {"a": "b"}}}, "default")

    async def draw_a_name(cluster):
        cluster.sim.chance.name_suffix()
        await cluster.kubectl("create deployment web --image=nginx")
        await cluster.run_for(5)

    assert "writes through cluster.client" in notes_of(patch)
    assert "lead to another state" in notes_of(draw_a_name)
    assert "the option without" in notes_of(run_web, without=["proxy"])
    [recording] = (SAVED / "no-pods").glob("[!.]*")
    rows = list(read_recording(recording))
    assert "No pods" in last_stop(rows).say
    assert rows[-1]["reads"]["objects"] == ["Pod"]


def test_a_node_that_no_scenario_can_describe_needs_a_recording():
    with pytest.raises(NoScenarioError, match="node-1"):
        node_spec(NodeConfig("node-1", capacity={"pods": "1k"}))


async def subscript_a_pod(cluster):
    await run_web(cluster)
    assert cluster.pods()[0]["spec"]


async def misspell_a_field(cluster):
    await run_web(cluster)
    assert cluster.pods()[0].object["spec"]["nodename"] == "node-1"


@pytest.mark.parametrize(
    ("body", "error"),
    [
        (lambda cluster: cluster.kill_node("node-1"), AttributeError),
        (lambda cluster: cluster.kubectl("get pdos"), KubectlError),
        (lambda cluster: cluster.count("pods", phase="pending"), LookupError),
        (subscript_a_pod, TypeError),
        (misspell_a_field, KeyError),
    ],
)
def test_a_mistake_in_the_test_is_no_counterexample(body, error):
    with pytest.raises(error, match="No counterexample is saved"):
        notes_of(body)
    assert not SAVED.exists()


def test_a_missing_pod_is_a_counterexample():
    with pytest.raises(IndexError, match="saved as a scenario"):
        notes_of(lambda cluster: cluster.pods()[0])


def test_a_broken_condition_in_a_checked_cluster_is_saved():
    async def body(cluster):
        always(lambda c: not c.pods(), "a Pod exists")
        await run_web(cluster)

    assert "saved as a scenario" in notes_of(body)
    assert run_saved(SAVED / "no-pods")[1].has_failed


def test_a_failure_directly_after_a_write_is_saved_with_the_state_that_the_test_has_read():
    async def body(cluster):
        await cluster.kubectl("create deployment web --image=nginx --replicas=2")
        await cluster.run_for(30)
        await cluster.kubectl.run(f"delete pod {cluster.pods()[0].name}")

    assert "saved as a scenario" in notes_of(body)
    spec, result = run_saved(SAVED / "no-pods")
    assert spec.counterexample.state["Deployment/web"]["pods"] == 1, "the replacement came later"
    assert result.has_failed


def test_a_command_after_a_wait_of_one_instant_is_a_later_step():
    async def body(cluster):
        await cluster.kubectl("create deployment web --image=nginx --replicas=2")
        await cluster.run_until(lambda: True)
        await cluster.kubectl.run(f"delete pod {cluster.pods()[0].name}")

    assert "saved as a scenario" in notes_of(body)


def test_a_failed_assertion_shows_the_name_of_the_reader():
    async def report(cluster):
        with pytest.raises(AssertionError, match=r"where 0 = count\('pods'\)"):
            assert cluster.count("pods") == 1
        await run_web(cluster)

    notes_of(report)


def test_a_name_without_a_namespace_is_saved_as_a_key():
    async def read(cluster):
        await run_web(cluster)
        assert cluster.get("pods", "web")
        assert not cluster.get("services", "web")

    notes_of(read)
    found = load_scenario(SAVED / "no-pods/scenario.yaml").scenario.spec.counterexample
    assert found.read_objects == ["Pod", "Service default/web", "Pod default/web"]


def test_an_unwritable_directory_does_not_hide_the_failure():
    Path(".kubesim").touch()
    assert "could not be saved" in notes_of(run_web)


def test_a_condition_that_fails_within_an_instant_is_saved():
    @settings(stateful_step_count=1)
    class Web(ClusterMachine):
        @rule()
        def create(self):
            never(lambda cluster: len(cluster.pods()) == 2, "two Pods")
            self.kubectl("create deployment web --image=nginx --replicas=3")

    with pytest.raises(AssertionError, match="saved as a scenario"):
        Web.run_seeds([0])
    recording = io.BytesIO()
    loaded = load_scenario(SAVED / "web-never-two-pods/scenario.yaml")
    assert run(lambda: run_scenario(loaded, lambda _: None, trace_to=recording)).has_failed
    stops, _ = stops_of(decode_lines(recording.getvalue().splitlines()))
    assert stops[-1].frames[-1].state.unscheduled_count == 2, "the figure has the state that the test saw"


def test_a_shrunk_run_keeps_its_faults_and_its_failed_and_interrupted_commands():
    @settings(stateful_step_count=3)
    class Web(ClusterMachine):
        options: ClassVar = {"nodes": [NodeConfig("node-1", zone="a")], "rate_limits": True, "addons": ["dns"]}

        @rule(replicas=st.integers(1, 5))
        def disrupt(self, replicas):
            self.kubectl(f"create deployment web --image=nginx --replicas={replicas}")
            self.kubectl("create pdb web --selector=app=web --max-unavailable=0")
            self.fault("late_events", "scheduler", 2)
            self.fault("slow", "node-1", "control-plane", 0.1, one_way=True)
            self.fault("crash", "kubelet/node-1")
            self.fault("restart", "node-1")
            self.wait(20)
            self.cluster.registries.down("docker.io", how="timeout")
            self.kubectl("delete pod absent")
            self.kubectl("drain node-1 --force")

        @invariant()
        def is_empty(self):
            assert not self.cluster.pods(owner="web")

    with pytest.raises(AssertionError, match="saved as a scenario"):
        Web.run_seeds([0])
    spec, result = run_saved(SAVED / "web-is-empty")
    assert spec.steps[0].kubectl[0].endswith("--replicas=1")
    assert spec.steps[2].fault.late_events == "scheduler"
    assert spec.steps[5].fault.restart == "kubelet/node-1"
    assert spec.steps[6].registry[0].how == "timeout"
    assert spec.steps[-2].may_fail
    assert spec.steps[-1].interrupt_after == 100
    assert not spec.replayable
    assert result.has_failed


def test_the_last_stop_counts_missing_and_terminating_pods():
    healthy = {"desired": 1, "pods": 1, "ready": 1, "terminating": 0, "podsPerNode": [1]}
    facts = {"Deployment/web": healthy, "StatefulSet/db": healthy | {"desired": 2, "terminating": 1}}
    first, _ = ranked_workloads(facts, "")
    assert describe_workload(first, facts[first]) == "StatefulSet db has 1 of 2 Pods ready and 1 terminating."


def test_the_last_stop_counts_bare_pods_with_generated_names():
    facts = {"pods": 2, "ready": 1, "terminating": 0, "podsPerNode": [2]}
    assert describe_workload("Pod/agent-", facts) == "Pods named agent-*: 1 of 2 ready."


def test_a_limit_is_stated_only_if_it_concerns_the_run():
    def stated(source, *rules):
        return " ".join(limit.text for limit in LIMITS if limit.concerns(rules, source))

    terminating = "deletion.awaits-kubelet"
    assert "applies only to rollouts" in stated("type: Recreate", terminating)
    assert not stated("type: Recreate", terminating, "deployment.recreate-scale-down")
    assert "A deleted Pod counts" in stated("kubectl delete pod a", terminating, "admission.quota-exceeded")
    assert not stated("kubectl delete service a", "admission.quota-exceeded")
    assert "concurrencyPolicy" in stated("kubectl create job a --from=cronjob/b", "cronjob.create-job")
    assert not stated("kubectl set env cronjob/b --from=configmap/a", "cronjob.create-job")


@pytest.mark.parametrize(
    ("read", "text"),
    [
        ("ConfigMap kube-system/dns", "ConfigMap dns exists."),
        ("ConfigMap default/dns", "ConfigMap dns does not exist."),
        ("ConfigMap dns", 'No ConfigMap has the key "dns", because a key starts with the namespace.'),
        ("ConfigMap", "No ConfigMap exists, apart from those of the system."),
    ],
)
def test_the_last_stop_does_not_deny_an_object_that_exists(read, text):
    stored = Stored(1, {"kind": "ConfigMap", "metadata": {"name": "dns", "namespace": "kube-system"}})
    assert describe_state({"ConfigMap": {stored.key: stored}}, Reads((read,))) == text


def test_a_value_is_shown_as_in_a_manifest():
    assert list(map(format_value, (None, True, "", "x" * 99))) == ["null", "true", '""', "x" * 60 + "…"]


def test_a_run_with_the_default_storage_is_saved_as_a_scenario():
    spec = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
    Path("pvc.yaml").write_text(f"{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: a}}, spec: {spec}}}")

    async def claim(cluster):
        await cluster.kubectl("apply -f pvc.yaml")
        await run_web(cluster)
        assert cluster.count("pvc", phase="Bound") == 1

    assert "saved as a scenario" in notes_of(claim)
    saved, result = run_saved(SAVED / "no-pods")
    assert saved.replay.host_path_storage
    assert result.has_failed


@pytest.mark.parametrize(("options", "file"), [({}, "scenario.yaml"), ({"without": ["proxy"]}, "recording.jsonl.gz")])
def test_tests_of_the_same_name_each_keep_their_directory(monkeypatch, options, file):
    def directory_of(test):
        monkeypatch.setenv("PYTEST_CURRENT_TEST", f"{test}::test_no_pods (call)")
        return re.search(r"\.kubesim/test_saving/([\w-]+)", notes_of(run_web, **options))[1]

    names = [directory_of(test) for test in ("a/test_web.py", "b/test_web.py", "a/test_web.py::TestB") * 2]
    assert names[0] == "no-pods"
    assert names[:3] == names[3:]
    assert sorted(path.parent.name for path in SAVED.glob(f"*/{file}")) == sorted(names[:3])


def test_a_directory_that_another_worker_is_claiming_is_not_shared(tmp_path):
    (tmp_path / OWNER).touch()
    assert claim_directory(tmp_path, "test_web.py::test_no_pods") != tmp_path


@pytest.mark.parametrize("delete", ["delete pod db-0", "delete pod db-0 --force"])
def test_a_command_after_delete_finds_the_replacement_also_in_the_scenario(delete):
    async def replace(cluster):
        template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "db", "image": "nginx"}]}}
        spec = {"selector": {"matchLabels": {"a": "b"}}, "template": template}
        await cluster.apply({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec})
        await cluster.run_for(10)
        await cluster.kubectl(delete)
        await cluster.kubectl("label pod db-0 new=yes")
        await cluster.kubectl("wait --for=condition=Ready pod/db-0")

    assert "saved as a scenario" in notes_of(replace)


def test_the_reason_for_a_recording_names_an_added_node():
    async def body(cluster):
        cluster.add_node(NodeConfig("node-2"))
        await run_web(cluster)

    assert re.search("as a recording, because .* add_node .* cluster_options", notes_of(body))
