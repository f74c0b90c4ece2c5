"""The reflector keeps a local cache of one resource up to date: it lists the objects, then watches for changes.

The watch starts at the resourceVersion of the list, so no change is missed. When a watch ends, the next one resumes at
the last resourceVersion seen. If the server has compacted that version (410 Gone), the reflector lists again. Errors
are retried with exponential backoff. Start reading at `Reflector.run`.

Upstream: k8s.io/client-go/tools/cache/reflector.go. Left out: streaming lists (sendInitialEvents), pagination.
Upstream also lists again after a connection times out or a watch ends immediately. After 410 Gone, its list accepts
any state that is not older than the cache.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from random import Random
from typing import Protocol

from kubesim.api.errors import ApiError, ExpiredError, TooManyRequestsError, TransportError
from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import Options, WatchEvent, as_pushing
from kubesim.client.client import Client, ListResult
from kubesim.client.reflector_tracing import ReflectorTracer
from kubesim.sim import Simulation

BACKOFF_SECONDS = 0.8
BACKOFF_SECONDS_MAX = 30.0
BACKOFF_RESET_SECONDS = 120.0
WATCH_SECONDS_MIN = 300  # Watches time out after one to two times this, to rebalance load across servers.
SHORT_WATCH_SECONDS = 1.0


class Cache(Protocol):
    """The store that a reflector fills; usually an `Informer`."""

    revision: int

    def replace(self, items: Sequence[Stored], revision: int) -> None:
        """Replaces the contents with a list taken at `revision`."""
        ...

    def apply(self, events: Sequence[WatchEvent]) -> None:
        """Applies watch events and advances `revision`."""
        ...


class BackOff:
    """Exponential backoff as in client-go: 0.8 s, doubling up to 30 s, with up to 100% jitter.

    It resets every two minutes, even while the failures continue.
    """

    def __init__(self, sim: Simulation, random: Random) -> None:
        self._clock = sim.clock
        self._random = random
        self._delay_seconds = BACKOFF_SECONDS
        self._reset_at_seconds = sim.clock.now()

    def next(self) -> float:
        """Returns the next delay in seconds."""
        now = self._clock.now()
        if now - self._reset_at_seconds > BACKOFF_RESET_SECONDS:
            self._delay_seconds = BACKOFF_SECONDS
            self._reset_at_seconds = now
        delay_seconds = self._delay_seconds
        self._delay_seconds = min(2 * delay_seconds, BACKOFF_SECONDS_MAX)
        return delay_seconds * (1 + self._random.random())


def is_unavailable(error: ApiError) -> bool:
    """Whether the server lacks the requested revision: it was compacted, or the server was restored from a backup."""
    causes = (error.details or {}).get("causes") or ()
    return isinstance(error, ExpiredError) or any(each.get("reason") == "ResourceVersionTooLarge" for each in causes)


class Reflector:
    """Keeps `cache` in sync with the objects of one resource, optionally filtered by namespace and selectors."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        cache: Cache,
        resource: Resource,
        *,
        namespace: str = "",
        field_selector: str = "",
        label_selector: str = "",
        random: Random,
        on_watching: Callable[[bool], None] = lambda _: None,
    ) -> None:
        self._clock = sim.clock
        self._client = client
        self._cache = cache
        self._resource = resource
        self._namespace = namespace
        self._field_selector = field_selector
        self._label_selector = label_selector
        self._random = random
        self._on_watching = on_watching  # Called when a watch has started or ended.
        self._back_off = BackOff(sim, random)
        self._tracer = ReflectorTracer(sim.trace, client.name, resource.kind)

    async def run(self, relist_resource_version: str = "0") -> None:
        """Lists and watches until cancelled. "0" accepts a stale list from the server's cache; the watch catches up."""
        while True:
            try:
                await self._list_and_watch(relist_resource_version)
            except ExpiredError:
                relist_resource_version = ""  # "" requests the most recent state.
            except ApiError, TransportError:
                relist_resource_version = str(self._cache.revision)
            await asyncio.sleep(self._back_off.next())

    async def resume(self) -> None:
        """Like `run`, for a cache that is already filled. It lists only if the watch cannot continue."""
        with suppress(ApiError):
            await self._watch()
        await self.run(relist_resource_version="")

    async def _list_and_watch(self, resource_version: str) -> None:
        await self._list(resource_version)
        await self._watch()

    async def _list(self, resource_version: str) -> None:
        try:
            result = await self._list_from(resource_version)
        except ApiError as error:
            if not is_unavailable(error):
                raise
            result = await self._list_from("")
        self._tracer.listed(result.items, result.revision)
        self._cache.replace(result.items, result.revision)

    async def _list_from(self, resource_version: str) -> ListResult:
        options = Options(
            resource_version=resource_version,
            field_selector=self._field_selector,
            label_selector=self._label_selector,
        )
        return await self._client.list(self._resource, self._namespace, options)

    async def _watch(self) -> None:
        """Restarts the watch whenever it ends or breaks. Raises the errors that require a relist."""
        while True:
            started = self._clock.now()
            revision = self._cache.revision
            try:
                await self._handle_watch()
                is_short = self._clock.now() - started < SHORT_WATCH_SECONDS and self._cache.revision == revision
            except TransportError, TooManyRequestsError:
                is_short = True
            if is_short:  # Do not reconnect in a hot loop while the server is failing.
                await asyncio.sleep(self._back_off.next())

    async def _handle_watch(self) -> None:
        """Runs one watch from the last revision seen, and applies its events to the cache."""
        cache = self._cache
        seconds = int(WATCH_SECONDS_MIN * (1 + self._random.random()))
        options = Options(
            resource_version=str(cache.revision),
            allow_watch_bookmarks=True,
            # The timeout ends a hanging connection, which the simulated network detects by itself.
            timeout_seconds=None if self._client.is_built_in else seconds,
            field_selector=self._field_selector,
            label_selector=self._label_selector,
        )
        stream = await self._client.watch(self._resource, self._namespace, options)
        self._tracer.watch_started(cache.revision)
        self._on_watching(True)
        pushing = as_pushing(stream)
        apply = self._trace_and_apply if self._tracer.has_contents else cache.apply
        try:
            while True:
                if pushing is not None:
                    # Fast path: the same effect as the lines below, without waking this task for every batch.
                    await pushing.push_to(apply, lambda: True)
                if not (events := await stream.next()):
                    self._tracer.watch_ended()
                    self._on_watching(False)
                    return
                apply(events)
        except (ApiError, TransportError) as error:
            self._tracer.watch_ended(error)
            self._on_watching(False)
            raise
        finally:
            stream.close()

    def _trace_and_apply(self, events: Sequence[WatchEvent]) -> None:
        self._tracer.received(events)
        self._cache.apply(events)
