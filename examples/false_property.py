"""A false belief about rollouts, which Hypothesis refutes: `pytest examples/false_property.py`.

The file's name does not begin with `test_`, so that `pytest examples` passes.
"""

import pytest
from hypothesis import given
from hypothesis import strategies as st


@pytest.mark.cluster(strict_images=True)
@given(replicas=st.integers(1, 10))
async def test_failed_rollout(cluster, replicas):
    """A rollout to a missing tag keeps all replicas ready."""
    await cluster.kubectl(f"create deployment web --image=nginx --replicas={replicas}")
    await cluster.run_for(60)
    await cluster.kubectl("set image deployment/web nginx=nginx:no-such-tag")
    await cluster.run_for(60)
    assert cluster.count("pods", ready=True) == replicas
