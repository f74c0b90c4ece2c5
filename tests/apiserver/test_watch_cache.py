"""A watch never has a gap: a cache that has missed changes ends its watches, so that their clients resume or relist."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ExpiredError
from kubesim.api.resources import CONFIG_MAPS
from kubesim.api.wire import WatchStream
from kubesim.etcd import Member
from kubesim.etcd.member import MemberWatch
from kubesim.etcd.messages import RangeRequest, RangeResponse, WatchRequest, prefix_end
from kubesim.sim import Simulation

PREFIX = b"/registry/configmaps/"
LIST_SECONDS = 5


class InterruptedMember(Member):
    """Can cancel the cache's watch of ConfigMaps. The list that follows is slow, so that a test can act during it."""

    _latest_watch: MemberWatch
    _list_seconds = 0

    def interrupt(self) -> None:
        self._list_seconds = LIST_SECONDS
        self._latest_watch.cancel()

    def watch(self, request: WatchRequest) -> MemberWatch:
        watch = super().watch(request)
        if request.key == PREFIX:
            self._latest_watch = watch
        return watch

    async def range(self, request: RangeRequest) -> RangeResponse:
        if self._list_seconds and (request.key, request.range_end) == (PREFIX, prefix_end(PREFIX)):
            await asyncio.sleep(self._list_seconds)
            self._list_seconds = 0
        return await super().range(request)


async def next_names(stream: WatchStream) -> list[str]:
    """The objects of the next events; none if the watch has ended. It fails long before the watch's own timeout."""
    async with asyncio.timeout(60):
        return [event.stored.name for event in await stream.next()]


async def test_a_watch_ends_as_soon_as_the_cache_loses_its_watch_of_etcd(sim: Simulation, boot: Any) -> None:
    etcd = InterruptedMember(sim)
    async with boot(sim, etcd) as api:
        stream = await api.watch(CONFIG_MAPS)
        interrupted = sim.clock.now()
        etcd.interrupt()
        await api.create(CONFIG_MAPS, {"metadata": {"name": "missed"}})
        assert await next_names(stream) == []
        assert sim.clock.now() == interrupted


async def test_a_watch_that_starts_during_a_relist_ends_and_cannot_resume(sim: Simulation, boot: Any) -> None:
    etcd = InterruptedMember(sim)
    async with boot(sim, etcd) as api:
        seen = await api.create(CONFIG_MAPS, {"metadata": {"name": "seen"}})
        await api.list(CONFIG_MAPS)
        etcd.interrupt()
        await asyncio.sleep(1)
        stream = await api.watch(CONFIG_MAPS, resource_version=str(seen.revision))
        await api.create(CONFIG_MAPS, {"metadata": {"name": "missed"}})
        await asyncio.sleep(LIST_SECONDS)
        await api.create(CONFIG_MAPS, {"metadata": {"name": "later"}})
        assert await next_names(stream) == []

        resumed = await api.watch(CONFIG_MAPS, resource_version=str(seen.revision))
        with pytest.raises(ExpiredError):
            await resumed.next()
