"""`kubesim component scheduler` on a cluster that has a scheduler: only one of them may bind Pods."""

import asyncio

import msgspec
import pytest

from kubesim.api.meta import with_fields
from kubesim.api.resources import LEASES, PODS
from kubesim.api.session import Session
from kubesim.api.wire import ClientCertificate, Request, Response, Transport, WatchStream
from kubesim.cluster import SimCluster
from kubesim.compare.real_cluster import components
from kubesim.sim import Tasks

LEASE_SECONDS, RENEW_SECONDS = 137, 26  # As OpenShift sets them.
ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))
POD = {"metadata": {"name": "web"}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}


class AsAdmin:
    """Shows the admin's certificate, as the connections of a kubeconfig do."""

    def __init__(self, inner: Transport) -> None:
        self.inner = inner

    async def request(self, request: Request) -> Response:
        return await self.inner.request(msgspec.structs.replace(request, credential=ADMIN))

    async def watch(self, request: Request) -> WatchStream:
        return await self.inner.watch(msgspec.structs.replace(request, credential=ADMIN))

    async def connect(self, request: Request) -> Session:
        return await self.inner.connect(request)


async def lead(cluster: SimCluster) -> None:
    """Holds the scheduler's Lease as a leader with other settings does, and binds nothing."""
    spec = {"holderIdentity": "master-0", "leaseDurationSeconds": LEASE_SECONDS, "leaseTransitions": 3}
    about = {"name": "kube-scheduler", "namespace": "kube-system"}
    lease = await cluster.client.create(LEASES, {"metadata": about, "spec": spec})
    while True:
        now = cluster.sim.clock.micro_timestamp()
        lease = await cluster.client.update(LEASES, with_fields(lease.object, {"spec": {**spec, "renewTime": now}}))
        await asyncio.sleep(RENEW_SECONDS)


@pytest.mark.cluster(nodes=1, without=("scheduler",))
async def test_a_scheduler_beside_a_live_leader_binds_no_pod(cluster: SimCluster) -> None:
    """The duration in the leader's Lease applies. The standby takes over only after it has expired."""
    ours = components.scheduler(cluster.sim, AsAdmin(cluster.client.transport), None, leader_elect=True, host="laptop")
    async with Tasks("test") as tasks:
        leader = tasks.spawn(lead(cluster), "leader")
        await asyncio.sleep(1)
        tasks.spawn(ours().run(), "ours")
        await cluster.client.create(PODS, POD, "default")
        await asyncio.sleep(600)
        assert "nodeName" not in (await cluster.client.get(PODS, "web", "default")).object["spec"]
        leader.cancel()  # Its last renewal was at 598 s.
        await asyncio.sleep(LEASE_SECONDS - RENEW_SECONDS)
        assert "nodeName" not in (await cluster.client.get(PODS, "web", "default")).object["spec"]
        await asyncio.sleep(RENEW_SECONDS + 5)
        assert (await cluster.client.get(PODS, "web", "default")).object["spec"]["nodeName"] == "node-1"
