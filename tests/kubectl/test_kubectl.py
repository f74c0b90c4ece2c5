"""`cluster.kubectl(…)`: text and objects, waiting in virtual time, the table of verbs, and what a step may not do."""

import json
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
from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl, KubectlError, ManifestError, parse_command, process
from kubesim.kubectl.command import parse_words, split
from kubesim.kubectl.encoding import to_json
from kubesim.kubectl.go_template import Template, TemplateError
from kubesim.kubectl.kustomize import build
from kubesim.kubectl.login import read_config
from kubesim.kubectl.patches import patched, three_way
from kubesim.kubectl.session import Session
from kubesim.kubectl.templates import relaxed, values_at
from kubesim.kubectl.terminal import Terminal
from kubesim.kubectl.verbs import function_of, root
from kubesim.kubectl.writing import omit_empty
from kubesim.sim.clock import VIRTUAL_EPOCH
from tests.rows import assert_for_each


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


def manifest(kind: str, name: str = "x", namespace: str = "", version: str = "v1", **fields: Any) -> dict[str, Any]:
    return {"apiVersion": version, "kind": kind, "metadata": omit_empty(name=name, namespace=namespace), **fields}


def patches(patch: Any, **entry: Any) -> dict[str, Any]:
    return {"patches": [{"patch": json.dumps(patch), **entry}]}


def container(**fields: Any) -> dict[str, Any]:
    return manifest("Pod", spec={"containers": [{"name": "c", **fields}]})


def generator(**entry: Any) -> dict[str, Any]:
    return {"configMapGenerator": [{"name": "c", **entry}]}


RBAC = "rbac.authorization.k8s.io/v1"
TWINS = [manifest("ServiceAccount", "x", "a"), manifest("ServiceAccount", "x", "b")]
SUBJECTS = [{"kind": "ServiceAccount", "name": name, "namespace": "b"} for name in ("x", "default")]
BINDING = manifest("ClusterRoleBinding", version=RBAC, subjects=SUBJECTS)
WEBHOOK = manifest(
    "MutatingWebhookConfiguration",
    version="admissionregistration.k8s.io/v1",
    webhooks=[{"clientConfig": {"service": {"name": "x", "namespace": "a"}}}],
)
JSON_PATCH = patches([{"op": "add", "path": "/metadata/annotations/k", "value": "v"}], target={"namespace": "a"})
LOCAL = manifest("Secret", metadata={"name": "x", "annotations": {"config.kubernetes.io/local-config": "true"}})
# A kustomization, its resources, a field, and the values of that field in the result.
KUSTOMIZATIONS = [
    (patches(manifest("ServiceAccount", "x", "b", k="v")), TWINS, "k", "v"),
    (JSON_PATCH, TWINS, "k", "v"),
    ({"namespace": "a", "patchesJson6902": JSON_PATCH["patches"]}, TWINS[1:], "k", "v"),
    ({"namespace": "z", "patchesJson6902": JSON_PATCH["patches"]}, TWINS[:1], "k", "v"),
    (patches(container(env=[{"name": "B"}])), [container(env=[{"name": "A"}, {"name": "B"}])], "env[*].name", "B A"),
    (patches(container(ports=[{"containerPort": 53, "protocol": "UDP"}])),
     [container(ports=[{"containerPort": 53, "protocol": "TCP"}])], "ports[*].containerPort", "53 53"),
    (patches(manifest("W", spec={"a": {"$patch": "delete"}})), [manifest("W", spec={"a": {"b": 1}})], "spec", "{}"),
    ({"configMapGenerator": [{"name": "c", "namespace": each} for each in "ab"]}, [], "namespace", "a b"),
    (generator(namespace="a"), [container(envFrom=[{"configMapRef": {"name": "c"}}])], "configMapRef.name", "c"),
    (generator(), [manifest("Role", version=RBAC, rules=[{"resourceNames": ["c"]}])], "resourceNames[0]",
     "c-6ct58987ht"),
    (generator(env="env", behavior="add", options=None), [], "data", '{"TOKEN":""}'),
    (generator(options={"immutable": False}) | {"generatorOptions": {"immutable": True}}, [], "immutable", "true"),
    ({}, [*TWINS, BINDING], "subjects[*].namespace", "b b"),
    ({"namespace": "z"}, [TWINS[0], BINDING], "subjects[*].namespace", "b z"),
    ({"namespace": "z"}, [manifest("Service", "x", "a"), WEBHOOK], "service.namespace", "z"),
    ({"images": [{"name": "a", "newName": "b", "newTag": ""}]}, [container(image="a:1")], "image", "b:1"),
    (patches(container(env=[{"$patch": "delete"}])), [container(env=[{"name": "A"}])], "containers", '[{"name":"c"}]'),
    ({"namespace": "z"}, [manifest("APIService", spec={"service": {"name": "x"}})], "service.namespace", "z"),
    ({}, [LOCAL, container()], "kind", "Pod"),
    ({"nameprefix": "dev-", "namePrefix": "other-"}, [container()], "metadata.name", "dev-x"),
    ({"images": [{"name": "a", "newtag": "2"}]}, [container(image="a:1")], "image", "a:2"),
    ({"configmapGenerator": [{"Name": "c", "Options": {"Labels": {"Pairs": "a"}, "disablenamesuffixhash": True}}]}, [],
     "metadata", '{"labels":{"Pairs":"a"},"name":"c"}'),
    ({"images": [{"name": "r:5/a:1", "newTag": "2"}]}, [container(image="r:5/a:1")], "image", "r:5/a:2"),
    (patches(manifest("Pod", "new"), target={"kind": "Pod"}, options={"allowNameChange": True}), [container()],
     "metadata.name", "new"),
    ({"namePrefix": "p-"}, [manifest("ValidatingAdmissionPolicy"), manifest("ValidatingAdmissionPolicyBinding",
     version=WEBHOOK["apiVersion"], spec={"policyName": "x"})], "policyName", "p-x"),
]  # fmt: skip
INVALID_KUSTOMIZATIONS = [
    (patches(manifest("ServiceAccount")), "no resource matches"),
    ({"images": [{"name": "a", "tag": "2"}]}, '"images.tag"'),
    (patches([], target={"names": "x"}), '"target.names"'),
    ({"generatorOptions": {"label": {}}}, '"generatorOptions.label"'),
    ({"replicas": [{"name": "web", "count": 2}]}, "web does not match"),
    ({"namespace": "z"}, "already registered id"),
    ({"resources": ["../a=b.yaml"]}, "security"),
]


def kustomized(folder: Path, plan: Any, objects: Any, *, is_step: bool = False, encoding: str = "utf-8") -> Any:
    (folder / "kustomization.yaml").write_text(json.dumps({"resources": ["all.yaml"], **plan}))
    (folder / "all.yaml").write_text("---\n".join(map(to_yaml, objects)), encoding=encoding)
    (folder / "env").write_text("TOKEN\n")
    terminal = Terminal(folder)
    terminal.environment = {"TOKEN": "private"}
    return build(Session(Kubectl(Client(None, "test")), parse_command("kustomize"), terminal, is_step=is_step), ".")


def test_kustomize_builds_the_same_objects_as_the_real_one(tmp_path: Path) -> None:
    def check(row: Any) -> None:
        plan, objects, path, expected = row
        values = values_at({"items": kustomized(tmp_path, plan, objects)}, relaxed(f".items..{path}"))
        assert " ".join(to_json(value).strip('"') for value in values) == expected

    assert_for_each(KUSTOMIZATIONS, check)
    assert kustomized(tmp_path, {}, TWINS, encoding="utf-16") == TWINS


def test_kustomize_quotes_annotations_in_resources_and_patches(tmp_path: Path) -> None:
    unquoted = manifest("Service", metadata={"name": "x", "annotations": {"scrape": True, "port": 80, "a": "B"}})
    for plan, obj in (({}, unquoted), (patches(unquoted), manifest("Service"))):
        [built] = kustomized(tmp_path, plan, [obj])
        assert built["metadata"]["annotations"] == {"scrape": "true", "port": "80", "a": "B"}


def test_a_reference_stays_within_its_overlay(tmp_path: Path) -> None:
    (tmp_path / "base").mkdir()
    (tmp_path / "canary").mkdir()
    kustomized(tmp_path / "base", generator(), [container(envFrom=[{"configMapRef": {"name": "c"}}])])
    (tmp_path / "canary/kustomization.yaml").write_text("resources: [../base]\nnamePrefix: canary-")
    objects = kustomized(tmp_path, {"resources": ["canary", "base"]}, [])
    assert values_at({"items": objects}, "{..configMapRef.name}") == ["canary-c-6ct58987ht", "c-6ct58987ht"]


def test_kustomize_explains_a_numeric_tag_and_a_failed_json_patch(tmp_path: Path) -> None:
    with pytest.raises(KubectlError, match="newTag must be a string"):
        kustomized(tmp_path, {"images": [{"name": "a", "newTag": 1.25}]}, [container(image="a")])
    with pytest.raises(KubectlError, match="/spec/absent"):
        kustomized(tmp_path, patches([{"op": "remove", "path": "/spec/absent"}], target={}), [container()])


@pytest.mark.cluster(nodes=0)
async def test_a_single_row_needs_no_field_to_sort_by(cluster: SimCluster) -> None:
    assert "Active" in await cluster.kubectl("get namespace default --sort-by=.absent")


@pytest.mark.cluster(nodes=0)
async def test_a_recursive_step_skips_files_without_objects(cluster: SimCluster, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text("# Disabled.\n")
    with pytest.raises(ManifestError, match="no Kubernetes objects"):
        await Kubectl(cluster.client, tmp_path).run("apply -R -f .")
    (tmp_path / "b.yaml").write_text(to_yaml(manifest("ConfigMap")))
    assert await Kubectl(cluster.client, tmp_path).run("apply -R -f .") == ["configmap/x created"]


@pytest.mark.parametrize(("plan", "words"), INVALID_KUSTOMIZATIONS)
def test_a_mistake_in_a_kustomization_is_an_error_also_in_a_step(tmp_path: Path, plan: Any, words: str) -> None:
    with pytest.raises(KubectlError, match=words):
        kustomized(tmp_path, plan, TWINS)
    if words != "security":  # A step has another rule for files outside its directory.
        with pytest.raises(KubectlError, match=words):
            kustomized(tmp_path, plan, TWINS, is_step=True)


@pytest.mark.cluster(nodes=0)
async def test_a_warning_of_kustomize_does_not_make_a_difference_an_error(cluster: SimCluster, tmp_path: Path) -> None:
    (tmp_path / "kustomization.yaml").write_text("commonLabels: {a: b}\nconfigMapGenerator: [{name: a}]")
    assert (await Kubectl(cluster.client, tmp_path)("diff -k .")).code == 1


@pytest.mark.cluster(nodes=0)
async def test_an_edit_respects_namespaces_and_kinds(cluster: SimCluster) -> None:
    both = [to_yaml(manifest("ConfigMap", "x", each, data={"k": "YQ=="})) for each in ("default", "kube-system")]

    async def edit(line: str, old: str, new: str) -> str:
        stdin = "---\n".join(both)
        return repr(await cluster.kubectl(line, stdin=stdin, editor=lambda text: text.replace(old, new), check=False))

    assert await edit("create --edit -f -", "ConfigMap", "Secret") == "secret/x created\nsecret/x created"
    await cluster.kubectl("create -f -", stdin="---\n".join(both))
    assert await edit("edit -f -", "YQ==", "new") == "configmap/x edited\nconfigmap/x edited"
    assert 'object "b" does not match the namespace "default"' in await edit("edit cm x", "default", "b")


@pytest.mark.cluster(nodes=0)
async def test_a_custom_kind_may_be_named_like_a_list_or_a_table(cluster: SimCluster) -> None:
    schema = {"type": "object", "properties": {"open": {"type": "boolean", "enum": [True]}}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]
    for kind, plural in (("AllowList", "allowlists"), ("Table", "tables")):
        spec = {"group": "x.io", "scope": "Cluster", "names": {"kind": kind, "plural": plural}, "versions": versions}
        definition = manifest("CustomResourceDefinition", f"{plural}.x.io", "", "apiextensions.k8s.io/v1", spec=spec)
        await cluster.kubectl.apply(definition)
        await cluster.run_for(1)
        await cluster.kubectl("create -f -", stdin=to_yaml(manifest(kind, version="x.io/v1")))
        assert "\nx " in await cluster.kubectl(f"get {plural} x --server-print=false")
    assert "ENUM:\n    true\n" in await cluster.kubectl("explain tables.open")


async def test_a_file_is_found_on_a_case_insensitive_file_system(tmp_path: Path) -> None:
    class CaseInsensitive(Terminal):
        def read_file(self, path: str) -> bytes:
            return super().read_file(path.lower())

    (tmp_path / "web.yaml").write_text(to_yaml(container()))
    words = split("label --local -f Web.yaml a=b")
    assert await Kubectl(Client(None, "test")).main(words, CaseInsensitive(tmp_path)) == 0


def test_paths_in_a_kubeconfig_are_relative_to_its_own_file(tmp_path: Path) -> None:
    (tmp_path / "b").mkdir()
    (tmp_path / "b" / "key").write_text("a")
    (tmp_path / "b" / "config").write_text(
        "clusters: [{name: c, cluster: {server: s, insecure-skip-tls-verify: true}}]\n"
        "users: [{name: u, user: {client-key: key, tokenFile: token, exec: {command: bin/login}}}]"
    )
    terminal = Terminal(tmp_path)
    terminal.environment = {"KUBECONFIG": "a/config:b/config"}
    command = parse_command("get pods --cluster=c --user=u --certificate-authority=b/key")
    login = Session(Kubectl(Client(None, "test")), command, terminal).login
    assert login.user == {"client-key-data": "YQ==", "tokenFile": "b/token", "exec": {"command": "b/bin/login"}}
    assert login.cluster == {"server": "s", "certificate-authority-data": "YQ=="}


@pytest.mark.parametrize("text", ["users: [{name: a, user: b}]", "contexts: [{name: a, context: {namespace: 12}}]"])
def test_a_kubeconfig_with_a_wrong_type_is_an_error(tmp_path: Path, text: str) -> None:
    (tmp_path / "config").write_text(text)
    with pytest.raises(KubectlError, match="error loading config file"):
        read_config(Terminal(tmp_path), ["config"])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('{{printf "%q" .args}}', '["a" "b"]'),
        ('{{printf "%x" "Pod"}}', "506f64"),
        (r'{{base64decode "YQ==\n"}}', "a"),
        ('{{slice "Pod" 1}}', "od"),
        ('{{slice "Pod" 0 9}}', "index out of range: 9"),
        ("{{slice . 0 1}}", "can't slice item of type map[string]interface {}"),
        ("{{.args)}}", "unexpected right paren"),
    ],
)
def test_a_template_gives_the_output_or_error_of_go(text: str, expected: str) -> None:
    written: list[str] = []
    try:
        Template(text).execute({"args": ["a", "b"]}, written.append)
    except TemplateError as error:
        written.append(str(error))
    assert "".join(written).endswith(expected)
