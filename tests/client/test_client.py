"""The client's methods, with an API server."""

import pytest

from kubesim.api.resources import CONFIG_MAPS, NAMESPACES, SELF_ACCESS_REVIEWS
from kubesim.api.wire import APPLY_PATCH, Options
from kubesim.cluster import SimCluster

pytestmark = pytest.mark.cluster(nodes=0)


async def test_the_field_manager_of_a_client_also_applies_with_other_options(cluster: SimCluster) -> None:
    client = cluster.client.managing_as("operator")
    obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"a": "b"}}
    stored = await client.patch(CONFIG_MAPS, "a", obj, "default", patch_type=APPLY_PATCH, options=Options(force=True))
    assert [entry["manager"] for entry in stored.object["metadata"]["managedFields"]] == ["operator"]


async def test_delete_returns_a_terminating_namespace(cluster: SimCluster) -> None:
    await cluster.client.create(NAMESPACES, {"metadata": {"name": "team"}})
    assert await cluster.client.delete(NAMESPACES, "team") is not None


async def test_create_returns_the_result_of_a_review(cluster: SimCluster) -> None:
    spec = {"resourceAttributes": {"verb": "get", "resource": "pods"}}
    review = await cluster.client.create(SELF_ACCESS_REVIEWS, {"spec": spec})
    assert review.object["status"]["allowed"]
