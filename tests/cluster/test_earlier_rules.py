"""A stored run replays with the timing under which it was recorded."""

from contextlib import suppress

import pytest

from kubesim.cluster import SimCluster
from kubesim.cluster.earlier_rules import use_earlier_rules
from kubesim.kubectl import KubectlError


@pytest.mark.parametrize("is_stored", [True, False])
async def test_only_a_new_run_waits_for_the_service_account_and_has_late_nodes(is_stored):
    cluster = SimCluster(1)
    if is_stored:
        use_earlier_rules(cluster)
    async with cluster:
        cluster.faults.crash("controller-manager")
        cluster.faults.late_events("node-1", 5)
        await cluster.kubectl("create namespace shop")
        with suppress(KubectlError):
            await cluster.kubectl("run web --image=nginx -n shop")
        assert (cluster.sim.clock.now() == 10) == is_stored
        assert cluster.pod_network.kernels["node-1"].is_late != is_stored
