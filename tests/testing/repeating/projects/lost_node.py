"""A false statement that holds for the state before the crash."""

import pytest

from kubesim.testing import eventually


@pytest.mark.cluster(nodes=2, settle=False)
async def test_back_soon(cluster):
    cluster.faults.crash("node-2")
    await eventually(lambda c: c.all_ready("nodes"), within=20)
