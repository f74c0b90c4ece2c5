"""Faults whose target depends on the state of the cluster."""

import pytest

from kubesim.lessons.scenario.faults import inject
from kubesim.lessons.scenario.schema import Fault


@pytest.mark.cluster(nodes=1, etcd_members=3)
async def test_etcd_leader_names_the_current_leader_if_there_is_one(cluster):
    members = cluster.etcd.cluster
    for running in (2, 1, 1):
        leader = members.leader
        await inject(cluster, Fault(crash="etcd-leader"))
        await cluster.run_for(5)
        assert leader not in members.replicas
        assert len(members.replicas) == running
    for name in members.names:
        cluster.faults.restart(name)
    await cluster.run_for(60)
