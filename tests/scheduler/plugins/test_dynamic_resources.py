"""A Pod waits for the ResourceClaims that it names."""

from typing import Any

import pytest

from kubesim.cluster import SimCluster
from tests.decided import deciding

pytestmark = pytest.mark.cluster(nodes=1)
CLAIM = {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": {"name": "gpu"}, "spec": {}}


def pod(**claim: str) -> dict[str, Any]:
    spec = {"resourceClaims": [{"name": "gpu", **claim}], "containers": [{"name": "c", "image": "nginx"}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec}


async def test_a_pod_is_scheduled_as_soon_as_its_resource_claim_exists(cluster: SimCluster) -> None:
    await cluster.apply(pod(resourceClaimName="gpu"))
    await cluster.run_for(400)
    deciding(cluster.sim, "Pod default/p", "scheduler.pre-enqueue", reason='could not find ResourceClaim "default/gpu"')
    assert cluster.count("pods", ready=True) == 0
    await cluster.apply(CLAIM)
    await cluster.run_for(10)
    assert cluster.count("pods", ready=True) == 1


async def test_the_first_pod_finds_a_resource_claim_that_was_not_watched_before(cluster: SimCluster) -> None:
    await cluster.apply(CLAIM, pod(resourceClaimName="gpu"))
    await cluster.run_for(10)
    assert cluster.count("pods", ready=True) == 1


async def test_a_pod_does_not_wait_for_the_claim_of_a_template(cluster: SimCluster) -> None:
    await cluster.apply(pod(resourceClaimTemplateName="gpu"))
    await cluster.run_for(10)
    assert cluster.count("pods", ready=True) == 1
