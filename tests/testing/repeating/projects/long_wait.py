"""A test that is interrupted."""

import pytest


@pytest.mark.cluster(nodes=2)
async def test_wait(cluster):
    await cluster.kubectl("cordon node-1")
    await cluster.run_for(3000)
