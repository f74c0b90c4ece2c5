"""The readers accept the names of kinds, and `count` never returns 0 for a field that cannot match."""

import pytest

from kubesim.api.meta import with_fields
from kubesim.api.resources import DEPLOYMENTS, JOBS, PODS
from kubesim.client.client import Client
from kubesim.cluster import UnknownKindError
from kubesim.notebook import Cluster
from kubesim.testing import eventually


def definition(status, kind="Site"):
    plural = f"{kind.lower()}s"
    schema = {"type": "object", "properties": {"status": {"type": "object", **status}} if status else {}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.example.com"},
        "spec": {
            "group": "example.com",
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural, "shortNames": ["st"]},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}],
        },
    }


async def create_custom(cluster, schema, status=None, kind="Site"):
    await cluster.apply(definition(schema, kind))
    await cluster.run_for(1)
    obj = {"apiVersion": "example.com/v1", "kind": kind, "metadata": {"name": "blog"}}
    await cluster.apply(with_fields(obj, {"status": status}))
    await cluster.run_for(1)


async def test_every_reader_accepts_the_names_that_kubectl_accepts(cluster):
    await cluster.kubectl("create deployment web --image=nginx")
    await eventually(lambda c: c.all_ready("deploy"))
    web = cluster.get(DEPLOYMENTS, "default/web")
    for name in ("deployments", "deployment", "deploy", "Deployment", "deployments.apps", "deployments.v1.apps"):
        assert cluster.get(name, "default/web") == web
        assert cluster.all(name) == [web]
        assert cluster.count(name, readyReplicas=1) == 1
        assert [each.uid for each in (await cluster.at(web.revision, name)).items] == [web.uid]
        assert (await cluster.client.get(name, "web", "default")).uid == web.uid
    assert cluster.all("secrets") == [], "the observer does not watch them"
    await cluster.client.delete("deploy", "web", "default")
    assert not (await cluster.client.list("deploy")).items


def test_the_cluster_of_a_notebook_accepts_names():
    with Cluster(2) as cluster:
        assert cluster.simulated.count("no", ready=True) == 2


async def test_a_custom_kind_has_its_names_once_it_is_served(cluster):
    with pytest.raises(UnknownKindError, match="apply its CustomResourceDefinition"):
        cluster.all("sites")
    await create_custom(cluster, {})
    for name in ("sites", "site", "st", "Site", "sites.example.com", "sites.v1.example.com"):
        assert cluster.get(name, "default/blog").name == "blog"
        assert len((await cluster.client.list(name)).items) == 1
    assert cluster.all_ready("sites")


async def test_a_built_in_kind_precedes_a_custom_kind_of_the_same_name(cluster):
    await create_custom(cluster, {}, kind="Service")
    assert [each.name for each in cluster.all("services")] == ["kubernetes"]
    assert [each.name for each in cluster.all("services.example.com")] == ["blog"]


async def test_an_unknown_kind_is_an_error_with_a_suggestion(cluster):
    with pytest.raises(UnknownKindError, match='unknown resource type "jbos"; did you mean "jobs"'):
        cluster.get("jbos", "default/work")
    with pytest.raises(UnknownKindError, match="jbos"):
        await cluster.client.list("jbos")
    with pytest.raises(TypeError, match='a kind is a name such as "pods"'):
        cluster.all(["pods"])
    with pytest.raises(TypeError, match="needs a kind such as PODS"):
        await Client(cluster.client.transport, "other").list("pods")


async def test_ready_counts_the_ready_objects_that_are_not_terminating(cluster):
    await cluster.kubectl("create deployment web --image=nginx --replicas=2")
    await cluster.kubectl("""run waiting --image=nginx --overrides='{"spec": {"nodeSelector": {"a": "b"}}}'""")
    await cluster.kubectl("run slow --image=busybox -- sleep 3600")
    await cluster.run_for(20)
    assert (cluster.count(PODS, ready=True), cluster.count(PODS, ready=False)) == (3, 1)
    await cluster.kubectl("delete pod slow --wait=false")
    await cluster.run_for(1)
    assert (cluster.count(PODS), cluster.count(PODS, ready=True), cluster.count(PODS, ready=False)) == (4, 2, 1)
    assert cluster.count(PODS, ready=False, phase="Running") == 0
    assert cluster.count(DEPLOYMENTS, ready=True) == 1


async def test_the_field_ready_of_a_job_is_still_a_number(cluster):
    await cluster.kubectl("create job work --image=busybox -- sleep 60")
    await cluster.run_for(20)
    assert (cluster.count(JOBS, ready=1), cluster.count(JOBS, ready=2)) == (1, 0)


async def test_a_job_counts_as_ready_when_it_is_complete(cluster):
    await cluster.kubectl("create job work --image=busybox -- sleep 60")
    await cluster.run_for(20)
    assert (cluster.count(JOBS, ready=True), cluster.count(JOBS, ready=False)) == (0, 1)
    await cluster.run_for(60)
    assert (cluster.count(JOBS, ready=True), cluster.count(JOBS, ready=False)) == (1, 0)


async def test_a_client_with_another_field_manager_accepts_the_name_of_a_kind(cluster):
    assert (await cluster.client.managing_as("other").get("ns", "default")).key == "default"


async def test_an_omitted_field_matches_its_zero_value_and_none(cluster):
    await cluster.kubectl("create deployment web --image=nginx --replicas=0")
    await cluster.run_for(1)
    assert [cluster.count(DEPLOYMENTS, readyReplicas=each) for each in (0, None, 1)] == [1, 1, 0]


@pytest.mark.parametrize(
    ("kind", "status", "message"),
    [
        ("pods", {"nodeName": "node-1"}, 'unknown field "nodeName" in the status of pods'),
        ("deploy", {"ready_replicas": 1}, 'did you mean "readyReplicas"'),
        ("pods", {"namespace": "shop"}, r'"namespace" in the status of pods \(there are'),
        ("pods", {"pahse": "Running"}, 'did you mean "phase"'),
        ("configmaps", {"phase": "Active"}, "there are none"),
    ],
)
async def test_a_field_that_the_kind_cannot_have_is_an_error_even_without_objects(cluster, kind, status, message):
    with pytest.raises(LookupError, match=message):
        cluster.count(kind, **status)


async def test_ready_takes_true_or_false(cluster):
    with pytest.raises(TypeError, match=r"`ready` takes True or False, not 'True'$"):
        cluster.count("pods", ready="True")
    with pytest.raises(TypeError, match="not 3; for a number of Pods, use `readyReplicas`"):
        cluster.count("deploy", ready=3)


async def test_the_fields_of_a_custom_kind_come_from_its_schema(cluster):
    await create_custom(cluster, {"properties": {"ready": {"type": "boolean"}}}, {"ready": False})
    assert (cluster.count("sites", ready=True), cluster.count("sites", ready=False)) == (0, 1)
    with pytest.raises(LookupError, match="there are ready;"):
        cluster.count("sites", phase="Done")


@pytest.mark.parametrize(
    "schema", [{"x-kubernetes-preserve-unknown-fields": True}, {"additionalProperties": {"type": "string"}}]
)
async def test_a_status_without_declared_fields_can_have_any_field(cluster, schema):
    await create_custom(cluster, schema, {"phase": "Done"})
    assert [cluster.count("sites", **each) for each in ({"phase": "Done"}, {"other": "1"})] == [1, 0]


@pytest.mark.parametrize(
    ("status", "counts"),
    [
        ({"conditions": [{"type": "Ready", "status": "True"}]}, [1, 0]),
        ({"conditions": [{"type": "Ready", "status": "False"}]}, [0, 1]),
        ({"conditions": [{"type": "Ready", "status": "True"}], "ready": False}, [0, 1]),
        ({"phase": "Creating"}, [0, 0]),
    ],
)
async def test_an_undeclared_field_ready_is_compared_unless_the_object_has_only_a_condition(cluster, status, counts):
    await create_custom(cluster, {"x-kubernetes-preserve-unknown-fields": True}, status)
    assert [cluster.count("sites", ready=each) for each in (True, False)] == counts


@pytest.mark.parametrize(
    ("kind", "status", "error", "message"),
    [
        ("pods", {"phase": "pending"}, LookupError, 'status.phase of pods is never "pending"; did you mean "Pending"'),
        ("pods", {"phase": "CrashLoopBackOff"}, LookupError, 'it can be "Failed", "Pending"'),
        ("pods", {"qosClass": "guaranteed"}, LookupError, 'did you mean "Guaranteed"'),
        ("pvc", {"phase": "Running"}, LookupError, '"Bound", "Lost" or "Pending"'),
        ("deployments", {"readyReplicas": "3"}, TypeError, r"is an integer, not '3'; did you mean 3\?"),
        ("jobs", {"succeeded": True}, TypeError, r"did you mean 1\?"),
        ("pods", {"conditions": "Ready"}, TypeError, "is a list, not 'Ready'$"),
    ],
)
def test_a_value_that_never_matches_is_an_error_even_without_objects(cluster, kind, status, error, message):
    with pytest.raises(error, match=message):
        cluster.count(kind, **status)


async def test_the_schema_of_a_custom_kind_decides_which_values_can_match(cluster):
    fields = {"phase": {"type": "string", "enum": ["Up", "Down"]}, "ready": {"type": "string"}}
    await create_custom(cluster, {"properties": fields}, {"phase": "Up"})
    assert [cluster.count("sites", phase=each) for each in ("Up", "Down", None)] == [1, 0, 0]
    with pytest.raises(LookupError, match='did you mean "Up"'):
        cluster.count("sites", phase="up")
    with pytest.raises(TypeError, match="is a string, not True; did you mean 'True'"):
        cluster.count("sites", ready=True)


async def test_an_owner_can_have_a_kind(cluster):
    await cluster.kubectl("create deployment web --image=nginx --replicas=2")
    await cluster.kubectl("create job web --image=nginx")
    await cluster.kubectl("create cronjob web --image=nginx --schedule=@yearly")
    await cluster.run_for(10)
    counts = {"web": 3, "deployment/web": 2, "deploy/web": 2, "Deployment.apps/web": 2, "job/web": 1, "cj/web": 0}
    assert {owner: len(cluster.pods(owner=owner)) for owner in counts} == counts
    with pytest.raises(UnknownKindError, match='did you mean "deployment"'):
        cluster.pods(owner="deploymnt/web")
    with pytest.raises(ValueError, match='did you mean "web"'):
        cluster.pods(owner="app=web")
    with pytest.raises(TypeError, match="an owner is a name"):
        cluster.pods(owner=cluster.get("deployments", "web"))


async def test_a_key_is_completed_as_by_kubectl(cluster):
    await cluster.kubectl("create deployment web --image=nginx")
    await cluster.kubectl("create deployment dns --image=nginx -n kube-system")
    assert {cluster.get("deployments", key).key for key in ("web", "default/web", "deploy/web")} == {"default/web"}
    assert cluster.get("nodes", "default/node-1").key == "node-1"
    assert cluster.get("deployments", "default/dns") is None
    assert cluster.get("deployments", "kube-system/web") is None


async def test_a_name_that_only_another_namespace_has_is_an_error(cluster):
    await cluster.kubectl("create namespace shop")
    await cluster.kubectl("create configmap settings -n shop")
    assert (cluster.get("configmaps", "default/settings"), cluster.get("configmaps", "absent")) == (None, None)
    with pytest.raises(LookupError, match='write "shop/settings"'):
        cluster.get("configmaps", "settings")


@pytest.mark.parametrize(("holds", "advice"), [(lambda: [False], "`all` or `any`"), (lambda c: c, "takes no argument")])
async def test_a_condition_of_the_wrong_form_is_an_error(cluster, holds, advice):
    with pytest.raises(TypeError, match=advice):
        await cluster.run_until(holds)
