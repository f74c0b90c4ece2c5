"""True properties with tight waits: the search for races raises no false alarm."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.testing import leads_to


@given(replicas=st.integers(1, 2))
async def test_a_pod_is_ready_after_three_seconds(cluster, replicas):
    await cluster.kubectl(f"create deployment web --image=nginx:1.27 --replicas={replicas}")
    await cluster.run_for(3)
    assert cluster.count("pods", ready=True) == replicas


@pytest.mark.full("searches")
@given(replicas=st.integers(1, 2))
async def test_no_pod_is_available_before_min_ready_seconds(cluster, replicas):
    await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=0")
    await cluster.kubectl(f'patch deployment web -p \'{{"spec": {{"minReadySeconds": 10, "replicas": {replicas}}}}}\'')
    await cluster.run_for(9)
    assert cluster.count("deployments", availableReplicas=0) == 1


@pytest.mark.full("searches")
@given(name=st.sampled_from(["shop", "team-a"]))
async def test_a_namespace_accepts_a_pod_after_two_seconds(cluster, name):
    await cluster.kubectl(f"create namespace {name}")
    await cluster.run_for(2)
    await cluster.kubectl(f"run web --image=nginx:1.27 -n {name}")


@pytest.mark.full("searches")
@given(replicas=st.integers(1, 2))
async def test_a_deleted_pod_is_replaced_within_five_seconds(cluster, replicas):
    await cluster.kubectl(f"create deployment web --image=nginx:1.27 --replicas={replicas}")
    await cluster.run_for(20)
    leads_to(lambda c: c.count("pods", ready=True) < replicas, lambda c: c.count("pods", ready=True) == replicas, 5)
    await cluster.kubectl("delete pods -l app=web --wait=false")
    await cluster.run_for(20)
