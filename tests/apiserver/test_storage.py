"""Objects with a TTL, and the caches of an API server whose connection to etcd is slow."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from kubesim.api.errors import InvalidError, NotFoundError
from kubesim.api.resources import CONFIG_MAPS, EVENTS, SERVICES
from kubesim.api.wire import DELETED
from kubesim.apiserver.storage import OBJECTS_MAX, LeaseManager
from kubesim.etcd import Member
from kubesim.etcd.messages import WatchResponse
from kubesim.sim import Simulation


async def test_an_event_expires_after_an_hour(sim: Simulation, boot: Any, drained: Any) -> None:
    """The etcd lease lasts one minute longer, because it is reused for that long."""
    async with boot(sim) as api:
        made = await api.create(EVENTS, {"metadata": {"name": "e"}, "involvedObject": {"kind": "Pod"}})
        stream = await api.watch(EVENTS, resource_version=str(made.revision))
        await asyncio.sleep(3600)
        await api.get(EVENTS, "e")
        await asyncio.sleep(120)
        with pytest.raises(NotFoundError):
            await api.get(EVENTS, "e")
        (event,) = await drained(stream)
        assert (event.type, event.stored.name) == (DELETED, "e")
        assert event.stored.revision > made.revision
        assert (await api.list(EVENTS)).items == []


async def test_updating_an_event_renews_its_ttl(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(EVENTS, {"metadata": {"name": "e"}, "involvedObject": {"kind": "Pod"}, "count": 1})
        await asyncio.sleep(3000)
        await api.patch(EVENTS, "e", {"count": 2})
        await asyncio.sleep(3000)
        assert (await api.get(EVENTS, "e")).object["count"] == 2


async def test_an_etcd_lease_is_reused_for_a_minute_and_a_thousand_objects(sim: Simulation) -> None:
    manager = LeaseManager(Member(sim), sim.clock, 3600)
    first = await manager.lease()
    assert {await manager.lease() for _ in range(OBJECTS_MAX - 1)} == {first}
    second = await manager.lease()
    assert second != first
    await asyncio.sleep(61)
    assert await manager.lease() not in (first, second)


class SlowEtcd:
    """A connection to etcd whose responses can be delayed, and whose watches can be paused."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self.delay_seconds = 0
        self.watching = asyncio.Event()
        self.watching.set()
        self.is_compacted = False

    async def txn(self, request: Any) -> Any:
        return await asyncio.sleep(self.delay_seconds, await self.member.txn(request))

    async def range(self, request: Any) -> Any:
        return await asyncio.sleep(self.delay_seconds, await self.member.range(request))

    def watch(self, request: Any) -> Any:
        watch = self.member.watch(request)

        async def next_response() -> WatchResponse:
            response = await watch.next()
            await self.watching.wait()
            if self.is_compacted:
                self.is_compacted = False
                return WatchResponse(response.revision, compact_revision=response.revision)
            return response

        return SimpleNamespace(
            next=next_response,
            push_to=lambda _: asyncio.sleep(0),
            cancel=watch.cancel,
            request_progress=watch.request_progress,
        )


async def test_a_late_response_does_not_overwrite_a_newer_watch_event(sim: Simulation, boot: Any) -> None:
    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        await slow.create(CONFIG_MAPS, {"metadata": {"name": "recreated"}})
        etcd.delay_seconds = 2
        writes = asyncio.gather(
            slow.create(CONFIG_MAPS, {"metadata": {"name": "deleted"}}), slow.delete(CONFIG_MAPS, "recreated")
        )
        await asyncio.sleep(1)
        await other.delete(CONFIG_MAPS, "deleted")
        await other.create(CONFIG_MAPS, {"metadata": {"name": "recreated"}})
        await writes
        assert [each.name for each in slow.server.all_latest(CONFIG_MAPS)] == ["recreated"]


async def test_a_late_watch_event_does_not_restore_a_deleted_object(sim: Simulation, boot: Any) -> None:
    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        etcd.watching.clear()
        await other.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        await slow.delete(CONFIG_MAPS, "a")
        etcd.watching.set()
        await asyncio.sleep(1)
        assert not slow.server.all_latest(CONFIG_MAPS)


async def test_a_watch_that_starts_during_a_relist_has_no_gap(sim: Simulation, boot: Any, events_of: Any) -> None:
    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        await asyncio.sleep(1)
        etcd.is_compacted = True
        etcd.delay_seconds = 2
        await other.create(CONFIG_MAPS, {"metadata": {"name": "missed"}})
        await asyncio.sleep(1)
        stream = await slow.watch(CONFIG_MAPS, resource_version="0")
        await asyncio.sleep(2)
        await other.create(CONFIG_MAPS, {"metadata": {"name": "later"}})
        assert await events_of(stream) == []
        assert await stream.next() == ()


async def test_a_relist_updates_the_allocated_node_ports(sim: Simulation, boot: Any) -> None:
    def service(name: str, port: int) -> Any:
        return {"metadata": {"name": name}, "spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": port}]}}

    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        await other.create(SERVICES, service("old", 30001))
        await asyncio.sleep(1)
        etcd.watching.clear()
        await other.delete(SERVICES, "old")
        await other.create(SERVICES, service("new", 30002))
        etcd.is_compacted = True
        etcd.watching.set()
        await asyncio.sleep(2)
        await slow.create(SERVICES, service("free", 30001))
        with pytest.raises(InvalidError, match="already allocated"):
            await slow.create(SERVICES, service("taken", 30002))
