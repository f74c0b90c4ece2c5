"""`cluster.kubectl(…)`: text and objects, waiting in virtual time, the table of verbs, and what a step may not do."""

from __future__ import annotations

import subprocess
import sys
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path
from threading import Thread
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api import go_yaml
from kubesim.api.certificates import make_certificate
from kubesim.api.tokens import Trust, virtual_trust
from kubesim.api.wire import STRATEGIC_MERGE_PATCH
from kubesim.api.yaml_writer import to_yaml
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl, KubectlError, parse_command, process
from kubesim.kubectl.command import parse_words, split
from kubesim.kubectl.patches import patched, three_way
from kubesim.kubectl.verbs import function_of, root
from kubesim.sim.clock import VIRTUAL_EPOCH


async def test_a_command_gives_text_and_objects(cluster: SimCluster, web: str) -> None:
    made = await cluster.kubectl(web)
    assert (made, made.objects[0]["spec"]["replicas"]) == ("deployment.apps/web created\n", 2)
    assert (await cluster.kubectl("rollout status deploy/web")).endswith('"web" successfully rolled out\n')
    pods = await cluster.kubectl("kubectl get pods -o wide")
    assert [line.split()[6] for line in pods.splitlines()] == [
        "NODE",
        *(pod["spec"]["nodeName"] for pod in pods.objects),
    ]
    assert [pod["status"]["phase"] for pod in pods.objects] == ["Running", "Running"]


async def test_an_error_raises_but_a_no_from_can_i_does_not(cluster: SimCluster) -> None:
    with pytest.raises(KubectlError, match=r'^Error from server \(NotFound\): pods "a" not found$'):
        await cluster.kubectl("get pod a")
    assert (await cluster.kubectl("get pod a", check=False)).code == 1
    answer = await cluster.kubectl("auth can-i list pods --as=joe")
    assert (answer, answer.code) == ("no\n", 1)


async def test_an_administrator_impersonates_a_kubelet_by_its_name_alone(cluster: SimCluster) -> None:
    whoami = "auth whoami --as=system:node:node-1"
    assert "[system:nodes system:authenticated]" in await cluster.kubectl(whoami)
    assert "[devs system:authenticated]" in await cluster.kubectl(f"{whoami} --as-group=devs")
    await cluster.kubectl("create clusterrole users --verb=impersonate --resource=users")
    await cluster.kubectl("create clusterrolebinding users --clusterrole=users --serviceaccount=default:default")
    await cluster.kubectl(f"config set-credentials robot --token={await cluster.kubectl('create token default')}")
    assert "[system:authenticated]" in await cluster.kubectl(f"{whoami} --user=robot")


async def test_bad_input_causes_an_error_and_not_a_crash(cluster: SimCluster) -> None:
    for line, stdin, words in (
        ("set env --local -f - A=1", "{apiVersion: v1, kind: Pod, spec: [1]}", "cannot unmarshal array"),
        ("diff -f -", "{apiVersion: null, kind: Pod}", 'no matches for kind "Pod"'),
        ("get pod \udcff", "", "not found"),
    ):
        assert words in (await cluster.kubectl(line, stdin=stdin, check=False)).stderr


async def test_waiting_takes_virtual_time_to_the_second(cluster: SimCluster) -> None:
    await cluster.kubectl("run deaf --image=busybox -- sleep 3600")
    now = cluster.sim.clock.now
    began = now()
    with pytest.raises(KubectlError, match="timed out waiting for the condition on pods/deaf"):
        await cluster.kubectl.run("wait pod/deaf --for=condition=Happy --timeout=5m")
    assert now() - began == 300
    await cluster.kubectl("delete pod deaf --grace-period=20")
    assert int(now() - began) == 320
    assert (await cluster.kubectl("get pods")).objects == []


async def test_a_step_waits_for_a_rollout_only_with_the_watch_flag(cluster: SimCluster, web: str) -> None:
    await cluster.kubectl.run(web)
    assert await cluster.kubectl.run("rollout status deploy/web") == [
        "Waiting for deployment spec update to be observed..."
    ]
    assert (await cluster.kubectl.run("rollout status deploy/web -w"))[-1] == 'deployment "web" successfully rolled out'


async def test_run_ends_with_the_exit_code_of_its_container(cluster: SimCluster) -> None:
    line = "run once --image=busybox --restart=Never --rm -iq -- sh"
    ended = await cluster.kubectl(line, stdin="echo hello; exit 3\n", check=False)
    assert (ended, ended.stderr, ended.code) == ("hello\n", "pod default/once terminated (Error)\n", 3)
    await cluster.run_for(5)
    assert (await cluster.kubectl("get pods")).objects == []


async def test_a_rejected_edit_is_reopened_with_the_reason(cluster: SimCluster, web: str) -> None:
    await cluster.kubectl(web)
    seen = []

    def editor(text: str) -> str:
        seen.append(text)
        return text.replace("replicas: -1", "replicas: 5").replace("replicas: 2", "replicas: -1", 1)

    assert (await cluster.kubectl("edit deploy/web", editor=editor)).objects[0]["spec"]["replicas"] == 5
    assert "# * spec.replicas: Invalid value: -1: must be greater than or equal to 0\n" in seen[1]


async def test_a_client_certificate_authenticates_if_the_cluster_ca_signed_it(tmp_path: Path) -> None:
    """The common name is the user and the organization is a group, even without TLS."""
    authority = make_certificate("ca", "ca", now=VIRTUAL_EPOCH, is_authority=True)
    async with SimCluster(0, folder=tmp_path, trust=Trust(virtual_trust(0).signer, authority[0])) as cluster:
        for issuer, words in ((authority, "ann devs"), (None, "You must be logged in")):
            pair = make_certificate("ann", "ann", now=VIRTUAL_EPOCH, issuer=issuer, organization="devs")
            (tmp_path / "ann.crt").write_text(pair[0])
            line = "auth whoami --client-certificate=ann.crt -o jsonpath='{..username} {..groups[0]}'"
            assert words in repr(await cluster.kubectl(line, check=False))


async def test_without_an_apiserver_the_connection_is_refused(cluster: SimCluster) -> None:
    cluster.faults.crash("apiserver")
    for line in ("get pods", "get --raw /readyz", "auth whoami"):
        assert "was refused - did you specify" in (await cluster.kubectl(line, check=False)).stderr, line
    cluster.faults.find("apiserver").start()


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("create configmap a --from-file=../beside.txt", "a step can only read files in its own directory"),
        ("get pods -o go-template-file=../beside.txt", "a step can only read files in its own directory"),
        ("kustomize . -o made.yaml", "a step cannot write files"),
        ("cp a:/etc/hostname made.yaml", "a step cannot use cp"),
        ("get pods --kubeconfig=../beside.txt", "a step cannot use --kubeconfig"),
    ],
)
async def test_a_step_cannot_access_files_outside_its_directory(
    cluster: SimCluster, tmp_path: Path, line: str, words: str
) -> None:
    """A scenario may come from an untrusted source."""
    (folder := tmp_path / "lesson").mkdir()
    (tmp_path / "beside.txt").write_text("private")
    (folder / "kustomization.yaml").write_text("configMapGenerator: [{name: a}]")
    with pytest.raises(KubectlError, match=words):
        await Kubectl(cluster.client, folder).run(line)
    assert not (folder / "made.yaml").exists()


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("edit cm a --windows-line-endings", "does not support --windows-line-endings"),
        ("proxy --port=8001", "does not support proxy"),
        ("apply -k .", 'does not support the field "replacements"'),
    ],
)
async def test_an_unsupported_feature_is_rejected_by_name(
    cluster: SimCluster, tmp_path: Path, line: str, words: str
) -> None:
    (tmp_path / "kustomization.yaml").write_text("replacements: []")
    with pytest.raises(KubectlError, match=words):
        await Kubectl(cluster.client, tmp_path)(line)


async def test_every_verb_has_its_function_its_help_and_examples_that_parse(cluster: SimCluster) -> None:
    for verb in root().walk():
        assert verb.children or callable(function_of(verb.function))
        assert verb.summary
        assert (await cluster.kubectl(f"{verb.name} --help")).startswith(verb.summary)
        assert all(parse_words(split(example)).verb is verb for example in verb.lines("$"))


def test_get_in_process_needs_no_http_and_a_cluster_imports_no_verb() -> None:
    """This lets kubectl run in a browser, and keeps its imports out of runs that do not use it."""
    program = """if True:
        import sys
        from kubesim.cluster import SimCluster
        from kubesim.sim import run
        async def main():
            async with SimCluster(1) as cluster:
                assert not {"kubesim.kubectl.builder", "kubesim.apiserver.http"} & set(sys.modules)
                await cluster.kubectl("get all")
                assert not {"aiohttp", "prometheus_client"} & set(sys.modules)
        run(main)"""
    subprocess.run([sys.executable, "-c", program], check=True)


def test_a_process_reads_a_manifest_from_a_url(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("no_proxy", "*")
    (tmp_path / "a.yaml").write_text("{apiVersion: v1, kind: Secret, metadata: {name: a}}")
    with HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=str(tmp_path))) as server:
        for name, code, words in (("a.yaml", 0, "secret/a created (dry run)"), ("b.yaml", 1, "status code=404")):
            Thread(target=server.handle_request, daemon=True).start()
            line = f"create --dry-run=client -f http://127.0.0.1:{server.server_port}/{name}"
            assert process.main(line.split(), {"KUBECONFIG": str(tmp_path / "none")}) == code
            assert words in capsys.readouterr()[code]


def test_a_step_accepts_the_older_scenario_syntax_for_flags() -> None:
    """Existing scenarios must keep working, even where the real kubectl is stricter."""
    command = parse_command("delete rs web --cascade orphan --wait false")
    assert (command.arguments, command.flag("cascade")) == (("rs", "web"), "orphan")
    assert parse_command("set env deploy/web --container=c A=1 --wait=true").flag("container") == "c"


VARIABLES = st.dictionaries(st.sampled_from("ABCDE"), st.sampled_from("xy"))


@given(VARIABLES, VARIABLES, VARIABLES)
def test_three_way_merge_sets_applied_fields_removes_dropped_ones_and_keeps_others(
    last: dict[str, str], wanted: dict[str, str], live: dict[str, str]
) -> None:
    def pod(values: dict[str, str]) -> dict[str, Any]:
        container = {"name": "c", "env": [{"name": name, "value": value} for name, value in values.items()]}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"labels": values}, "spec": {"containers": [container]}}

    result = patched(pod(live), three_way(pod(last), pod(wanted), pod(live)), STRATEGIC_MERGE_PATCH)
    env = {each["name"]: each["value"] for each in result["spec"]["containers"][0]["env"]}
    assert env == result["metadata"]["labels"] == {name: live[name] for name in live if name not in last} | wanted
    assert [name for name in env if name in wanted] == list(wanted)


@given(st.dictionaries(st.text("ay1_.-", min_size=1), st.text("yn~01e.:-#'\" \n\tü")))
def test_yaml_output_round_trips(data: dict[str, str]) -> None:
    assert go_yaml.load(to_yaml(data)) == data


async def test_the_health_checks_fail_while_etcd_has_no_quorum() -> None:
    async with SimCluster(nodes=1, etcd_members=3) as cluster:
        assert "[+]etcd ok" in await cluster.kubectl("get --raw /readyz?verbose")
        cluster.faults.crash("etcd-0")
        cluster.faults.crash("etcd-1")
        for line, words in (
            ("get --raw /readyz", "[-]etcd-readiness failed"),
            ("get --raw /livez", "[-]etcd failed"),
            ("get --raw /healthz/etcd", "error getting data from etcd"),
            ("get --raw '/livez?exclude=etcd&verbose'", "livez check passed"),
            ("get componentstatus etcd-0", "Unhealthy"),
        ):
            assert words in repr(await cluster.kubectl(line, check=False)), line
        cluster.faults.find("etcd-0").start()
        cluster.faults.find("etcd-1").start()
        await cluster.run_for(30)
        assert "[+]etcd ok" in await cluster.kubectl("get --raw /readyz?verbose")


async def test_get_raw_reads_logs_and_proxied_pages(cluster: SimCluster) -> None:
    await cluster.kubectl("run web --image=nginx")
    await cluster.run_for(30)
    await cluster.kubectl("exec web -- sh -c 'echo spaced > \"/usr/share/nginx/html/a b\"'")
    pod = "/api/v1/namespaces/default/pods/web"
    for path, words in (
        (f"{pod}/proxy/", "Welcome to nginx"),
        (f"{pod}/proxy/a%20b", "spaced"),
        (f"{pod}/proxy/absent?a=b", "NotFound"),
        (f"{pod}/log", "GET /absent?a=b"),
        ("/api/v1/nodes/node-1/proxy/metrics/resource", "node_cpu_usage_seconds_total"),
        ("/metrics", "kubesim start"),
    ):
        assert words in repr(await cluster.kubectl(f"get --raw {path}", check=False)), path


async def test_kustomize_reads_merge_keys_and_booleans_as_standard_yaml(cluster: SimCluster, tmp_path: Path) -> None:
    (tmp_path / "kustomization.yaml").write_text("resources: [a.yaml]")
    data = "{a: own, <<: {a: merged, b: merged}, c: on}"
    (tmp_path / "a.yaml").write_text(f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a}}\ndata: {data}")
    assert '  a: own\n  b: merged\n  c: "on"\n' in await Kubectl(cluster.client, tmp_path)("kustomize .")
