"""What the API accepts but kubesim does not simulate: the warnings, `why` and the manual."""

import json
from pathlib import Path

import pytest
import yaml

from kubesim.addons import Addons
from kubesim.api.resources import PODS, RESOURCES
from kubesim.api.wire import ClientCertificate, Request
from kubesim.apiserver.omissions.finding import find_omissions
from kubesim.apiserver.omissions.table import OMISSIONS
from kubesim.cluster import SimCluster
from kubesim.runtime import Behaviour, Profile
from kubesim.serve.control.why import explain_object
from tests.explained import ask, said
from tools import omissions as manual

pytestmark = pytest.mark.cluster(nodes=1)
ROOT = Path(__file__).parents[2]
EXAMPLES = yaml.safe_load((Path(__file__).parent / "omissions.yaml").read_text())
VERSIONS = {resource.kind: resource.api_version for resource in RESOURCES} | {
    "HorizontalPodAutoscaler": "autoscaling/v2"
}
CONTAINERS = [{"name": "main", "image": "busybox", "command": ["sleep", "999"]}]
PROBE = {"livenessProbe": {"httpGet": {"path": "/health", "port": 8080}}}
HOST_PID = "hostPID is not simulated: the containers do not see the node's processes"


def manifest(kind, name, fields):
    obj = {"apiVersion": VERSIONS[kind], "kind": kind, **fields}
    obj["metadata"] = {"name": name, **obj.get("metadata", {})}
    return obj | {"spec": {"containers": CONTAINERS, **obj["spec"]}} if kind == "Pod" else obj


async def warnings(cluster, command, obj=None):
    output = await cluster.kubectl(command, stdin=json.dumps(obj))
    lines = output.stderr.splitlines()
    return [line.removeprefix("Warning: kubesim: ") for line in lines if line.startswith("Warning: kubesim: ")]


async def test_every_row_produces_a_warning_and_a_sentence_in_why(cluster: SimCluster) -> None:
    await cluster.kubectl("create namespace ingress-nginx")
    matched = []
    for number, (path, kind, fields) in enumerate(EXAMPLES):
        obj = manifest(kind, f"example-{number}", fields)
        (row,) = {finding.omission for finding in find_omissions(obj)}
        matched.append(row)
        assert f"{path} is {row.negation} simulated: {row.effect}" in await warnings(cluster, "apply -f -", obj)
        await cluster.run_for(0.1)
        metadata = obj["metadata"]
        answer = ask(cluster, f"{kind}/{metadata['name']}", metadata.get("namespace", "default"))
        assert any(text.startswith("kubesim does not") and row.effect in text for text in answer["reasons"])
    assert matched == list(OMISSIONS)


async def test_a_write_is_warned_about_if_it_changes_the_spec(cluster: SimCluster) -> None:
    assert await warnings(cluster, "create deployment web --image=nginx") == []
    patch = """patch deployment web -p '{"spec": {"template": {"spec": {"hostPID": true}}}}'"""
    assert await warnings(cluster, f"{patch} --dry-run=server") == [f"spec.template.spec.{HOST_PID}"]
    assert await warnings(cluster, patch) == [f"spec.template.spec.{HOST_PID}"]
    assert await warnings(cluster, "set image deployment/web nginx=nginx:1.27") == [f"spec.template.spec.{HOST_PID}"]
    assert await warnings(cluster, "label deployment web team=shop") == []
    assert await warnings(cluster, "scale deployment web --replicas=2") == []
    pod = manifest("Pod", "web", {"spec": {"hostPID": True}})
    assert await warnings(cluster, "apply --server-side -f -", pod) == [f"spec.{HOST_PID}"]


async def test_components_get_no_warnings(cluster: SimCluster) -> None:
    for user, is_built_in in (("addon", True), ("system:serviceaccount:kube-system:job-controller", False)):
        credential = ClientCertificate(user, ("system:masters",))
        pod = manifest("Pod", f"from-{len(user)}", {"spec": {"hostPID": True}})
        request = Request("create", PODS, "default", body=pod, credential=credential, is_from_built_in=is_built_in)
        assert (await cluster.client.transport.request(request)).warnings == ()


async def test_why_reports_the_omissions_of_the_objects_that_a_pod_uses(cluster: SimCluster) -> None:
    await cluster.apply(manifest("RuntimeClass", "gvisor", {"handler": "runsc"}))
    await cluster.apply(manifest("Pod", "web", {"spec": {"runtimeClassName": "gvisor"}}))
    await cluster.run_for(10)
    assert "is Running" in said(cluster, "pod/web")
    assert "kubesim does not simulate handler of RuntimeClass gvisor" in said(cluster, "pod/web")


def test_a_custom_resource_with_the_name_of_a_built_in_kind_has_no_omissions() -> None:
    assert find_omissions({"apiVersion": "ipam.example.com/v1", "kind": "IPAddress", "metadata": {}}) == []


async def test_the_addons_have_no_omissions(cluster: SimCluster) -> None:
    addons = Addons(cluster)
    for name in ("dns", "ingress", "metallb", "metrics-server", "network-disk", "storage-provisioner"):
        await addons.enable(name)
    listed = await cluster.kubectl("get all,cm,sa,secret -A -o json")
    assert [finding for obj in json.loads(listed)["items"] for finding in find_omissions(obj)] == []


def test_the_shipped_manifests_have_no_omissions() -> None:
    files = [file for name in ("scenarios", "exercises", "courses") for file in (ROOT / name).rglob("*.yaml")]
    texts = [text for file in files if "\nkind: " in (text := file.read_text())]
    documents = [each for text in texts for each in yaml.load_all(text, yaml.CSafeLoader) if each]
    assert len(documents) > 200
    assert [finding for obj in documents for finding in find_omissions(obj)] == []


def test_the_manual_has_the_current_table() -> None:
    assert manual.PAGE.read_text(encoding="utf-8") == manual.page(), "run `make reference`"


@pytest.mark.cluster(writes_policy=False)
async def test_an_empty_list_warns_if_a_real_cluster_has_such_objects(cluster: SimCluster) -> None:
    for kind in ("IPAddress", "CSINode", "ClusterRole"):
        (warning,) = await warnings(cluster, f"get {kind.lower()}")
        assert warning.startswith(f"the built-in {kind} objects are not ")
    assert await warnings(cluster, "get pods") == []


@pytest.mark.parametrize("field", ["dataSource", "dataSourceRef"])
def test_the_data_source_of_a_claim_template_is_reported(field: str) -> None:
    claim = {"spec": {field: {"kind": "PersistentVolumeClaim", "name": "original"}}}
    template = {"spec": {"volumes": [{"ephemeral": {"volumeClaimTemplate": claim}}]}}
    obj = manifest("StatefulSet", "db", {"spec": {"template": template, "volumeClaimTemplates": [claim]}})
    assert [finding.path for finding in find_omissions(obj)] == [
        f"spec.template.spec.volumes[0].ephemeral.volumeClaimTemplate.spec.{field}",
        f"spec.volumeClaimTemplates[0].spec.{field}",
    ]


def probed(name, image="fragile:1", annotations=None, **container):
    spec = {"containers": [{"name": "app", "image": image, **PROBE, **container}]}
    template = {"metadata": {"labels": {"app": name}, "annotations": annotations or {}}, "spec": spec}
    return manifest("Deployment", name, {"spec": {"selector": {"matchLabels": {"app": name}}, "template": template}})


async def test_the_http_probes_of_a_program_that_is_not_run_are_reported_once(cluster: SimCluster) -> None:
    assert await warnings(cluster, "apply --dry-run=server -f -", probed("web")) == []
    output = await cluster.kubectl("apply --warnings-as-errors -f -", stdin=json.dumps(probed("web")))
    (warning,) = output.stderr.splitlines()
    assert (output.code, output) == (0, "deployment.apps/web created\n")
    assert "image fragile:1 is not run: its HTTP probes always pass" in warning
    assert await warnings(cluster, "apply -f -", probed("web", args=["--verbose"])) == []
    assert len(await warnings(cluster, "set image deployment/web app=fragile:2")) == 1
    await cluster.kubectl.run("expose deployment web --port=8080")
    await cluster.run_for(30)
    for wanted in ("deploy/web", "service/web", f"pod/{cluster.pods('web')[0].name}"):
        (note,) = (await explain_object(cluster, {"object": wanted}))["notes"]
        assert "fragile:2" in note
        assert "its HTTP probes always pass" in note


@pytest.mark.cluster(nodes=1, behavior=Profile("scenario", behaviours={"configured": Behaviour()}))
async def test_only_a_program_that_is_neither_simulated_nor_described_is_reported(cluster: SimCluster) -> None:
    cluster.registries.publish("published:1", Behaviour())
    quiet = [
        probed("known", "nginx"),
        probed("configured", "configured:1"),
        probed("published", "published:1"),
        probed("annotated", annotations={"kubesim.dev/behavior": "{}"}),
        probed("invalid", annotations={"kubesim.dev/behavior": "{"}),
        probed("sleeping", command=["sleep", "999"]),
        probed("server", "busybox", command=["httpd", "-f", "-p", "8080"]),
    ]
    for obj in quiet:
        assert await warnings(cluster, "apply -f -", obj) == [], obj["metadata"]
    assert await warnings(cluster, "apply -f -", probed("unprobed", livenessProbe=None)) == []
    assert await warnings(cluster, "apply -f -", probed("python", command=["python", "app.py"]))
    await cluster.run_for(20)
    for obj in quiet:
        assert (await explain_object(cluster, {"object": f"deploy/{obj['metadata']['name']}"}))["notes"] == []


@pytest.mark.cluster(nodes=1)
async def test_a_container_that_fails_is_not_said_to_pass_its_probes(cluster: SimCluster) -> None:
    by_name = {"httpGet": {"port": "http"}}
    failing = [
        probed("misspelled", "ngnix:1.27"),
        probed("invalid", "MyApp"),
        probed("no-program", "python:3.12", command=["flask", "run"]),
        probed("no-file", "python:3.12", command=["python", "app.py"]),
        probed("no-port", livenessProbe=by_name),
        probed("loopback", command=["uvicorn", "main:app", "--host=127.0.0.1", "--port=8080"]),
    ]
    for obj in failing:
        assert await warnings(cluster, "apply -f -", obj) == [], obj["metadata"]
    passing = [
        probed("local", "myapp:v1"),
        probed("named", livenessProbe=by_name, ports=[{"name": "http", "containerPort": 8080}]),
        probed("anywhere", command=["uvicorn", "main:app", "--host=0.0.0.0", "--port=8080"]),
        probed("script", command=["sh", "-c", "./migrate && exec ./server"]),
        probed("variable", command=["sh", "-c", "set -u; exec ./server $DB"], env=[{"name": "DB", "value": "db"}]),
        probed("inline", "node:22", command=["node", "-e", "require('http').createServer().listen(8080)"]),
    ]
    for obj in passing:
        assert await warnings(cluster, "apply -f -", obj), obj["metadata"]
    await cluster.run_for(60)
    (note,) = (await explain_object(cluster, {"object": "deploy/no-port"}))["notes"]
    assert "probes" not in note


@pytest.mark.parametrize("default", [{}, {"default": {"message": "Waiting for controller"}}])
async def test_why_reports_a_custom_resource_whose_status_was_never_written(cluster: SimCluster, default) -> None:
    status = {"type": "object", "properties": {"message": {"type": "string"}}, **default}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"status": status}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": schema, "subresources": {"status": {}}}
    names = {"kind": "Gateway", "plural": "gateways"}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    await cluster.apply(manifest("CustomResourceDefinition", "gateways.example.com", {"spec": spec}))
    await cluster.run_for(1)
    await cluster.apply({"apiVersion": "example.com/v1", "kind": "Gateway", "metadata": {"name": "front"}})
    assert "does not run controllers in Pods" in ask(cluster, "gateway/front")["summary"]["headline"]
    (limit,) = (await explain_object(cluster, {}))["limits"]
    assert limit.startswith("gateway/front, whose status")
    await cluster.kubectl.run(
        """patch gateway front --subresource=status --type=merge -p '{"status": {"message": "ok"}}'"""
    )
    assert "controllers in Pods" not in said(cluster, "gateway/front")
    assert (await explain_object(cluster, {}))["limits"] == []
