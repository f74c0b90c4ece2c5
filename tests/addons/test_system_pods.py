"""What addons put into kube-system: Pods without a controller, and the Service kube-dns."""

import pytest

from kubesim.addons import ADDONS, Addons
from kubesim.addons.dns.manifests import SERVICE_WITHOUT_COREDNS
from kubesim.api.resources import ENDPOINTS, PODS, SERVICES
from kubesim.cluster import SimCluster
from kubesim.controllers.volume import host_path
from kubesim.defaults import STORAGE_PROVISIONER
from tests.seeding import seeds

WITH_PODS = [addon.name for addon in ADDONS.values() if any(obj["kind"] == "Pod" for obj in addon.objects)]


def nodes_of_pods(cluster: SimCluster) -> set[str]:
    return {pod.object["spec"]["nodeName"] for pod in cluster.all(PODS)}


@pytest.mark.parametrize("addon", WITH_PODS)
@pytest.mark.property
@pytest.mark.parametrize("seed", seeds(3))
async def test_no_addon_blocks_draining_the_workers(addon: str, seed: int) -> None:
    async with SimCluster(nodes=3, seed=seed) as cluster:
        await Addons(cluster).enable(addon)
        await cluster.run_for(10)
        await cluster.kubectl.run("drain node-2 node-3 --ignore-daemonsets")
        assert nodes_of_pods(cluster) == {"node-1"}


async def test_a_stored_pod_stays_on_its_worker(cluster: SimCluster) -> None:
    """`nodeName` is immutable, so a stored Pod that was scheduled to a worker stays there."""
    await cluster.kubectl.run("cordon node-1 node-2")
    await cluster.apply(*host_path.PROVISIONER_OBJECTS)
    await cluster.run_for(10)
    await cluster.kubectl.run("uncordon node-1 node-2")
    await Addons(cluster).restore((STORAGE_PROVISIONER,))
    assert nodes_of_pods(cluster) == {"node-3"}


async def test_a_cordoned_first_node_is_skipped(cluster: SimCluster) -> None:
    await cluster.kubectl.run("cordon node-1")
    await Addons(cluster).enable(STORAGE_PROVISIONER)
    await cluster.run_for(10)
    assert nodes_of_pods(cluster) == {"node-2"}


async def test_names_resolve_before_and_after_kube_dns_gets_endpoints(cluster: SimCluster) -> None:
    lookup = "exec client -- nslookup kubernetes.default.svc.cluster.local"
    await cluster.apply(SERVICE_WITHOUT_COREDNS)
    await cluster.kubectl.run("run client --image=busybox -- sleep 3600")
    await cluster.run_for(10)
    assert "Address: 10.96.0.1" in await cluster.kubectl.run(lookup)
    await Addons(cluster).enable("dns")
    await cluster.run_for(30)
    assert "Address: 10.96.0.1" in await cluster.kubectl.run(lookup)
    assert "kubesim.dev/note" not in cluster.get(SERVICES, "kube-system/kube-dns").object["metadata"]["annotations"]
    assert len(cluster.get(ENDPOINTS, "kube-system/kube-dns").object["subsets"][0]["addresses"]) == 2
