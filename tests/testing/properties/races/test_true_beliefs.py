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


async def deploy_with_config_map(cluster, replicas):
    await cluster.kubectl("create configmap conf --from-literal=V=old")
    await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=0")
    await cluster.kubectl("set env deployment/web --from=configmap/conf")
    await cluster.kubectl(f"scale deployment/web --replicas={replicas}")
    await cluster.run_for(20)


async def values_of_pods(cluster):
    return [await cluster.kubectl(f"exec {pod.name} -- printenv V") for pod in cluster.pods()]


@pytest.mark.full("searches")
@pytest.mark.cluster(nodes=1)
@given(replicas=st.integers(1, 2))
async def test_pods_get_a_config_map_that_was_just_created(cluster, replicas):
    await deploy_with_config_map(cluster, replicas)
    assert await values_of_pods(cluster) == ["old\n"] * replicas


@pytest.mark.full("searches")
@pytest.mark.cluster(nodes=1)
@given(replicas=st.integers(1, 2))
async def test_a_restart_one_second_after_a_change_gets_the_new_value(cluster, replicas):
    await deploy_with_config_map(cluster, replicas)
    await cluster.kubectl("""patch configmap conf -p '{"data": {"V": "new"}}'""")
    await cluster.run_for(1)
    await cluster.kubectl("rollout restart deployment/web")
    await cluster.run_for(20)
    assert await values_of_pods(cluster) == ["new\n"] * replicas
