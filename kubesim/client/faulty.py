"""A transport that injects faults by rule: requests fail, lag or lose their response; watches skip events or break.

`sim.network` affects all traffic between two hosts. This transport targets specific verbs and resources, for example to
test whether a controller handles a write that succeeded although its response was lost. Rules are data, so a scenario
or a Hypothesis test can generate them.
"""

import asyncio
from collections.abc import Sequence
from enum import Enum

import msgspec

from kubesim.api.errors import ERRORS_BY_REASON, ApiError, ExpiredError, InternalError, TransportError
from kubesim.api.meta import field
from kubesim.api.session import Session
from kubesim.api.stored import Stored
from kubesim.api.wire import BOOKMARK, Request, Response, Transport, WatchEvent, WatchStream
from kubesim.sim import Simulation


class Effect(Enum):
    """What a rule does."""

    # Effects on a request, or on the start of a watch:
    ERROR = "error"  # Rejected with `reason` and `message`.
    LATENCY = "latency"  # Sent `seconds` later.
    LOSE_REQUEST = "lose-request"  # Never arrives; the caller cannot know that.
    LOSE_RESPONSE = "lose-response"  # Takes effect, but the caller gets a connection error.
    # Effects on watch events:
    DELAY_EVENTS = "delay-events"  # Arrive `seconds` later, and delay all later events.
    LOSE_EVENTS = "lose-events"  # Are dropped silently; no real network does this.
    HOLD_EVENTS = "hold-events"  # Wait until the rule is removed: the watcher works from stale state.
    # Effects on a whole watch, open or new:
    CLOSE_WATCH = "close-watch"  # Ends as if the server had ended it.
    BREAK_WATCH = "break-watch"  # The connection is lost.
    EXPIRE_WATCH = "expire-watch"  # 410 Gone: the revision has been compacted.


EVENT_EFFECTS = frozenset({Effect.DELAY_EVENTS, Effect.LOSE_EVENTS, Effect.HOLD_EVENTS})
WATCH_EFFECTS = frozenset({Effect.CLOSE_WATCH, Effect.BREAK_WATCH, Effect.EXPIRE_WATCH})


class Rule(msgspec.Struct, frozen=True, kw_only=True):
    """A fault and the requests that it applies to. An empty field matches everything."""

    effect: Effect
    verbs: tuple[str, ...] = ()
    resources: tuple[str, ...] = ()  # Plural names: "pods".
    subresources: tuple[str, ...] = ()  # "" is the object itself.
    namespace: str = ""
    name: str = ""
    skip: int = 0  # The number of matches to skip first.
    times: int | None = None  # How often the rule applies at most; None is unlimited.
    probability: float = 1.0
    seconds: float = 0.0
    reason: str = "InternalError"
    message: str = "injected by a rule"


class ActiveRule:
    """A rule and how often it matched and acted."""

    __slots__ = ("acted", "matched", "removed", "rule")

    def __init__(self, rule: Rule) -> None:
        self.rule = rule
        self.matched = 0
        self.acted = 0
        self.removed: asyncio.Event = asyncio.Event()


class FaultyTransport:
    """Forwards requests to `inner` and injects faults. Only the first applicable rule takes effect."""

    def __init__(self, sim: Simulation, inner: Transport, rules: Sequence[Rule] = ()) -> None:
        self._inner = inner
        # A rule may count or fail heartbeats.
        sim.loop.idle.prevent_skips(lambda: bool(self._rules), subject="a fault of API requests")
        self._random = sim.chance.stream("faulty-transport")
        self._rules: list[ActiveRule] = []
        self._streams: dict[FaultyStream, None] = {}
        for rule in rules:
            self.add(rule)

    @property
    def rules(self) -> Sequence[Rule]:
        """The active rules, in order."""
        return [active.rule for active in self._rules]

    def add(self, rule: Rule) -> None:
        """Activates a rule. A rule for whole watches also affects those that are already open."""
        active = ActiveRule(rule)
        self._rules.append(active)
        for stream in list(self._streams):
            if self._ends_watch(active, stream):
                stream.end(rule)

    def remove(self, rule: Rule) -> None:
        """Removes a rule, and delivers the events that it held."""
        for active in [active for active in self._rules if active.rule == rule]:
            self._rules.remove(active)
            active.removed.set()

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        rule = self._find_for_request(request)
        if rule is None:
            return await self._inner.request(request)
        await self._apply_before_request(rule)
        response = await self._inner.request(request)
        if rule.effect is Effect.LOSE_RESPONSE:
            raise _lost_response(request)
        return response

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        rule = self._find_for_request(request)
        if rule is not None:
            await self._apply_before_request(rule)
        stream = FaultyStream(self, request, await self._inner.watch(request))
        if rule is not None and rule.effect is Effect.LOSE_RESPONSE:
            stream.close()
            raise _lost_response(request)
        self._streams[stream] = None
        ending = next((active.rule for active in self._rules if self._ends_watch(active, stream)), None)
        if ending is not None:
            stream.end(ending)
        return stream

    async def connect(self, request: Request) -> Session:
        """Connects to a process behind the apiserver."""
        rule = self._find_for_request(request)
        if rule is not None:
            await self._apply_before_request(rule)
        session = await self._inner.connect(request)
        if rule is not None and rule.effect is Effect.LOSE_RESPONSE:
            session.close()
            raise _lost_response(request)
        return session

    def forget(self, stream: FaultyStream) -> None:
        """Stops tracking a watch that has ended."""
        self._streams.pop(stream, None)

    async def filter(self, request: Request, events: Sequence[WatchEvent]) -> Sequence[WatchEvent]:
        """Applies the event rules, and returns the events that are delivered after any delay."""
        if not any(active.rule.effect in EVENT_EFFECTS for active in self._rules):
            return events
        arrived = []
        for event in events:
            active = None if event.type == BOOKMARK else self._find_for_event(request, event.stored)
            if active is not None and active.rule.effect is Effect.LOSE_EVENTS:
                continue
            if active is not None and active.rule.effect is Effect.DELAY_EVENTS:
                await asyncio.sleep(active.rule.seconds)
            elif active is not None:
                await active.removed.wait()
            arrived.append(event)
        return arrived

    async def _apply_before_request(self, rule: Rule) -> None:
        """Applies a rule before the request reaches the server."""
        if rule.effect is Effect.LATENCY:
            await asyncio.sleep(rule.seconds)
        elif rule.effect is Effect.ERROR:
            raise ERRORS_BY_REASON.get(rule.reason, InternalError)(rule.message)
        elif rule.effect is Effect.LOSE_REQUEST:
            raise TransportError(rule.message, definite=False)

    def _find_for_request(self, request: Request) -> Rule | None:
        """The rule that acts on a request, if any."""
        name = request.name
        if request.verb == "create" and not name:
            name = field(request.body, "metadata.name") or ""
        for active in self._rules:
            is_for_requests = active.rule.effect not in EVENT_EFFECTS | WATCH_EFFECTS
            if is_for_requests and self._applies(active, request, request.namespace, name):
                return active.rule
        return None

    def _ends_watch(self, active: ActiveRule, stream: FaultyStream) -> bool:
        """Whether a rule ends a whole watch."""
        request = stream.request
        return active.rule.effect in WATCH_EFFECTS and self._applies(active, request, request.namespace, request.name)

    def _find_for_event(self, request: Request, stored: Stored) -> ActiveRule | None:
        for active in self._rules:
            if active.rule.effect in EVENT_EFFECTS and self._applies(active, request, stored.namespace, stored.name):
                return active
        return None

    def _applies(self, active: ActiveRule, request: Request, namespace: str, name: str) -> bool:
        rule = active.rule
        if (
            (rule.verbs and request.verb not in rule.verbs)
            or (rule.resources and request.resource.plural not in rule.resources)
            or (rule.subresources and request.subresource not in rule.subresources)
            or (rule.namespace and namespace != rule.namespace)
            or (rule.name and name != rule.name)
        ):
            return False
        active.matched += 1
        if active.matched <= rule.skip or (rule.times is not None and active.acted >= rule.times):
            return False
        if rule.probability < 1 and self._random.random() >= rule.probability:
            return False
        active.acted += 1
        return True


class FaultyStream:
    """A watch stream with injected faults."""

    __slots__ = ("_ended_by", "_stream", "_transport", "request")

    def __init__(self, transport: FaultyTransport, request: Request, stream: WatchStream) -> None:
        self.request = request
        self._transport = transport
        self._stream = stream
        self._ended_by: Rule | None = None

    async def next(self) -> Sequence[WatchEvent]:
        """Returns the next events that the rules let through; empty if the watch has ended."""
        try:
            arrived: Sequence[WatchEvent] = ()
            while not arrived and self._ended_by is None:
                events = await self._stream.next()
                if not events:
                    break
                arrived = await self._transport.filter(self.request, events)
        except ApiError, TransportError:
            self._transport.forget(self)
            raise
        return arrived if self._ended_by is None else self._end(self._ended_by)

    def close(self) -> None:
        """Stops watching."""
        self._transport.forget(self)
        self._stream.close()

    def end(self, rule: Rule) -> None:
        """Ends the watch with the effect of `rule`."""
        self._ended_by = rule
        self.close()

    def _end(self, rule: Rule) -> Sequence[WatchEvent]:
        if rule.effect is Effect.BREAK_WATCH:
            raise TransportError(rule.message, definite=True)
        if rule.effect is Effect.EXPIRE_WATCH:
            raise ExpiredError("too old resource version")
        return ()


def _lost_response(request: Request) -> TransportError:
    return TransportError(f"{request.verb} {request.resource.plural}: the answer was lost", definite=False)
