"""Objects with a TTL."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import NotFoundError
from kubesim.api.resources import EVENTS
from kubesim.api.wire import DELETED
from kubesim.apiserver.storage import OBJECTS_MAX, LeaseManager
from kubesim.etcd import Member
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
