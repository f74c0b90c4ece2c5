"""An extension API server that runs in a Pod: the API server proxies requests to it."""

import pytest

from kubesim.api.errors import AlreadyExistsError, ApiError, ConflictError, NotFoundError
from kubesim.api.resources import API_SERVICES, PODS, Resource
from kubesim.api.stored import Object
from kubesim.api.wire import JSON_PATCH, Options
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
FLUNDERS = Resource("wardle.example.com", "v1alpha1", "Flunder", "flunders")


def flunder(name: str, **labels: str) -> Object:
    return {
        "apiVersion": "wardle.example.com/v1alpha1", "kind": "Flunder", "spec": {"reference": "a"},
        "metadata": {"name": name, "namespace": "default", "labels": labels},
    }  # fmt: skip


@pytest.fixture
async def extended(cluster: SimCluster) -> SimCluster:
    """A cluster whose API has Flunders."""
    container = {"name": "c", "image": "registry.k8s.io/e2e-test-images/sample-apiserver:1.29.2"}
    labels = {"app": "sample"}
    port = {"port": 7443, "targetPort": 443}
    spec = {"group": FLUNDERS.group, "version": FLUNDERS.version, "groupPriorityMinimum": 2000, "versionPriority": 200,
            "caBundle": "Y2E=", "service": {"namespace": "default", "name": "sample-api", "port": 7443}}  # fmt: skip
    await cluster.apply(
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "sample", "labels": labels},
         "spec": {"containers": [container]}},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "sample-api"},
         "spec": {"selector": labels, "ports": [port]}},
        {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService",
         "metadata": {"name": "v1alpha1.wardle.example.com"}, "spec": spec},
    )  # fmt: skip
    await cluster.run_for(40)
    return cluster


async def test_an_extension_apiserver_stores_objects(extended: SimCluster) -> None:
    client = extended.client
    made = await client.create(FLUNDERS, flunder("a"))
    assert made.object["kind"] == "Flunder"
    assert (await client.get(FLUNDERS, "a", "default")).uid == made.uid
    await client.delete(FLUNDERS, "a", "default")
    assert not (await client.list(FLUNDERS, "default")).items


async def test_the_extension_apiserver_rejects_invalid_requests(extended: SimCluster) -> None:
    client = extended.client
    made = await client.create(FLUNDERS, flunder("a", sea="north"))
    await client.create(FLUNDERS, flunder("b"))
    with pytest.raises(AlreadyExistsError):
        await client.create(FLUNDERS, flunder("a"))
    with pytest.raises(NotFoundError, match='"c" not found'):
        await client.get(FLUNDERS, "c", "default")
    await client.merge_patch(FLUNDERS, "a", {"spec": {"reference": "b"}}, "default")
    with pytest.raises(ConflictError):
        await client.update(FLUNDERS, made.object)
    with pytest.raises(ApiError, match="the only patch that is accepted"):
        await client.patch(FLUNDERS, "a", [], "default", patch_type=JSON_PATCH)
    found = await client.list(FLUNDERS, "default", Options(label_selector="sea=north"))
    assert [each.object["spec"]["reference"] for each in found.items] == ["b"]


async def test_without_its_pod_the_group_is_unavailable(extended: SimCluster) -> None:
    await extended.client.delete(PODS, "sample", "default")
    await extended.run_for(40)
    stored = extended.get(API_SERVICES, "v1alpha1.wardle.example.com")
    assert stored is not None
    assert stored.object["status"]["conditions"][0]["reason"] == "MissingEndpoints"
    with pytest.raises(ApiError, match="currently unable to handle the request"):
        await extended.client.get(FLUNDERS, "a", "default")
    for path in ("", "/flunders"):
        with pytest.raises(KubectlError, match="ServiceUnavailable"):
            await extended.kubectl(f"get --raw /apis/wardle.example.com/v1alpha1{path}")


async def test_an_apiservice_can_register_another_version_of_the_same_server(extended: SimCluster) -> None:
    await extended.client.create(FLUNDERS, flunder("a"))
    spec = (await extended.client.get(API_SERVICES, "v1alpha1.wardle.example.com")).object["spec"]
    beta = {"metadata": {"name": "v1beta1.wardle.example.com"}, "spec": {**spec, "version": "v1beta1"}}
    await extended.client.create(API_SERVICES, beta)
    await extended.run_for(1)
    found = await extended.client.get(Resource(FLUNDERS.group, "v1beta1", "Flunder", "flunders"), "a", "default")
    assert found.object["apiVersion"] == "wardle.example.com/v1beta1"
