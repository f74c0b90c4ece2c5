"""A test that changes nodes in every way, and then waits for $WAIT seconds."""

import os

import pytest


@pytest.mark.cluster(nodes=2)
async def test_maintenance(cluster):
    cluster.faults.crash("node-2")
    await cluster.kubectl("taint node node-1 left=behind:NoSchedule")
    await cluster.kubectl("label node node-1 left=behind")
    await cluster.kubectl("cordon node-1")
    await cluster.run_for(int(os.environ.get("WAIT", "3000")))
