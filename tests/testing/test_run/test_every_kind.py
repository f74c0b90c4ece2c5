"""Unwatched kinds and custom resources can be read, applied and waited for like Pods."""

import asyncio

import pytest

from kubesim.api.resources import DEPLOYMENTS, NAMESPACES, PODS, SECRETS, Resource
from kubesim.cluster import NotReachedError, SimCluster, UnknownKindError
from tests.testing.operators.sites import DEFINITION, SITES, SiteController, site


async def defined(cluster: SimCluster) -> None:
    await cluster.apply(DEFINITION)
    await cluster.run_for(1)


async def test_kinds_that_the_observer_does_not_watch_are_read_too(cluster: SimCluster) -> None:
    assert cluster.all(SECRETS) == []
    for name in "ba":
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name, "namespace": "default"}}
        await cluster.client.create(SECRETS, secret)
    assert [secret.name for secret in cluster.all(SECRETS)] == ["a", "b"]
    assert cluster.get(SECRETS, "default/b") is not None
    assert cluster.get(SECRETS, "default/c") is None


async def test_a_custom_kind_is_applied_and_seen(cluster: SimCluster) -> None:
    await defined(cluster)
    assert (
        await cluster.apply(site("blog"), site("shop"))
        == "site.example.com/blog created\nsite.example.com/shop created"
    )
    assert await cluster.apply(site("blog", 2)) == "site.example.com/blog configured"
    await cluster.run_for(1)
    assert [found.object["spec"]["replicas"] for found in cluster.all(SITES)] == [2, 1]
    assert cluster.get(SITES, "default/blog") is not None


async def test_a_kind_that_is_not_served_is_an_error(cluster: SimCluster) -> None:
    with pytest.raises(UnknownKindError, match=r"serves no sites\.example\.com: apply its CustomResourceDefinition"):
        cluster.all(SITES)
    await defined(cluster)
    assert cluster.all(SITES) == []
    await cluster.kubectl.run("delete crd sites.example.com")
    await cluster.run_for(30)
    with pytest.raises(UnknownKindError):
        cluster.get(SITES, "default/blog")


async def test_a_custom_kind_can_have_the_name_of_a_built_in_kind(cluster: SimCluster) -> None:
    """For example, Knative also has a kind called Service."""
    names = {"kind": "Service", "plural": "services"}
    definition = {
        **DEFINITION,
        "metadata": {"name": "services.example.com"},
        "spec": {**DEFINITION["spec"], "names": names},
    }
    await cluster.apply(definition)
    await cluster.run_for(1)
    await cluster.apply({**site("web"), "kind": "Service"})
    plain = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}}
    await cluster.apply(plain)
    await cluster.run_for(1)
    mine = cluster.get(Resource("example.com", "v1", "Service", "services", custom=True), "default/web")
    assert mine is not None
    assert mine.object["spec"] == {"replicas": 1}


async def test_a_cluster_in_which_a_custom_object_changes_is_not_settled(cluster: SimCluster) -> None:
    await defined(cluster)
    await cluster.apply(site("blog"))

    async def busy() -> None:
        for number in range(10_000):
            patch = {"metadata": {"annotations": {"n": str(number)}}}
            await cluster.client.merge_patch(SITES, "blog", patch, "default")
            await asyncio.sleep(1)

    task = asyncio.create_task(busy())
    with pytest.raises(NotReachedError, match="never quiet"):
        await cluster.settle(timeout_seconds=120)
    task.cancel()


async def test_count_pods_and_all_ready_work_with_an_operator(cluster: SimCluster) -> None:
    await defined(cluster)
    cluster.add("site", lambda client: SiteController(cluster.sim, client))
    assert not cluster.all_ready(SITES), "there is none"
    await cluster.apply(site("blog", 3), site("shop", 1))
    await cluster.run_until(lambda: cluster.count(PODS, phase="Running") == 4)
    await cluster.run_until(lambda: cluster.all_ready(SITES))
    assert cluster.all_ready(DEPLOYMENTS)
    assert len(cluster.pods(owner="blog")) == 3
    assert len(cluster.pods()) == 4


async def test_the_namespace_of_a_cluster_scoped_object_is_dropped(cluster):
    """Operators send such manifests, and a real API server accepts them."""
    obj = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team", "namespace": "default"}}
    created = await cluster.client.create(NAMESPACES, obj)
    updated = await cluster.client.update(NAMESPACES, obj)
    patched = await cluster.client.merge_patch(NAMESPACES, "team", obj)
    assert [each.key for each in (created, updated, patched)] == ["team"] * 3
