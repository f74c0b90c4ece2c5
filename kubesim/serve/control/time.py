"""Control API: pause, resume, step, skip and speed.

While the clock is paused, the API server still serves requests, but `kubesim.client.gate` blocks the writes of
components. A step lets them run for some virtual seconds, or until one of them has written an object. It ends
early when its request is cancelled, which the HTTP servers do when the client disconnects.
"""

import asyncio
from typing import NamedTuple

from kubesim.api.errors import BadRequestError, ConflictError
from kubesim.api.stored import Object
from kubesim.api.wire import Request
from kubesim.client.gate import ALWAYS_PASS
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.serve.profiles.profile import SPEED_MAX, SPEED_MIN, STEP_SECONDS_MAX
from kubesim.sim import NANOSECONDS_PER_SECOND, Mode, SimLoop
from kubesim.sim.tasks import settle

EVENT_SECONDS_MAX = 3600  # Even an idle cluster with running nodes writes more often.
DONE = {"create": "created", "delete": "deleted", "deletecollection": "deleted"}


class Step(NamedTuple):
    """A step in progress. `over` is resolved when it ends."""

    start_ns: int
    end_ns: int
    over: asyncio.Future[None]


class TimeControl:
    """Controls the clock of one cluster and the write gate of its components."""

    def __init__(self, cluster: SimCluster) -> None:
        loop = cluster.sim.loop
        assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
        self._loop = loop
        self._cluster = cluster
        self._steps: list[Step] = []
        self._last_change: Change | None = None  # The last one during a step.
        self._goes_on = False  # Whether the clock resumes after these steps.

    async def clock(self, _: Object) -> Object:
        """The current time, mode and speed."""
        clock = self._cluster.sim.clock
        return {
            "mode": "paused" if self._is_paused() and not self._goes_on else "running",
            "speed": self._loop.speed,
            "date": clock.timestamp(),
            "seconds": round(clock.now(), 3),
        }

    async def pause(self, body: Object) -> Object:
        """Pauses the clock and blocks the components."""
        self._goes_on = False
        self._loop.pause()
        self._cluster.gate.close()
        self._end_steps()
        return await self.clock(body)

    async def resume(self, body: Object) -> Object:
        """Resumes the clock and unblocks the components."""
        self._go_on()
        return await self.clock(body)

    async def speed(self, body: Object) -> Object:
        """Sets the virtual seconds per real second. While paused, it takes effect on `resume`."""
        speed = number(body, "speed", SPEED_MAX, SPEED_MIN)
        if self._is_paused():
            self._loop.speed = speed
        else:
            self._loop.pace(speed)
        return await self.clock(body)

    async def step(self, body: Object) -> Object:
        """Advances a paused cluster by some virtual seconds, or with {"event": true} until the next write."""
        if not self._is_paused() or self._goes_on:
            raise ConflictError("the clock is running; run `kubesim pause` before you step")
        if body.get("event"):
            return {"written": await self._next_write(), **await self.clock(body)}
        seconds = number(body, "seconds", STEP_SECONDS_MAX)
        self._cluster.gate.open()
        try:
            await self._pass(round(seconds * 1e9))
        finally:
            if self._is_paused() and not self._steps:
                self._cluster.gate.close()
        return await self.clock(body)

    async def progress(self, _: Object) -> Object:
        """The length and the completed part of the latest step in progress, and what prevents skipping idle time."""
        if not self._steps:
            return {}
        step = self._steps[-1]
        return {
            "seconds": (step.end_ns - step.start_ns) / NANOSECONDS_PER_SECOND,
            "done": (self._loop.now_ns - step.start_ns) / NANOSECONDS_PER_SECOND,
            "obstacles": self._loop.skip_obstacles() or self._recently_changed(),
        }

    def _recently_changed(self) -> list[str]:
        """The object whose change has started the current quiet period. An Event stands for its involved object."""
        change = self._last_change
        if change is None or self._loop.now_ns - change.time_ns > self._loop.idle.quiet_ns:
            return []
        target = change.object.get("involvedObject") or {"kind": change.resource.kind, **change.object["metadata"]}
        namespace = target.get("namespace") or "default"
        place = "" if namespace == "default" else f" in namespace {namespace}"
        what = "Events about" if change.kind == "Event" else "changes to"
        return [f"recent {what} {target.get('kind', '').lower()}/{target.get('name')}{place}"]

    def _see(self, change: Change) -> None:
        trace = self._cluster.sim.trace
        if trace.origins.get(change.revision) is trace.last_change:  # A heartbeat is never the last change.
            self._last_change = change

    async def skip(self, body: Object) -> Object:
        """Fast-forwards by some virtual seconds, then resumes the previous speed. While paused, this is a step."""
        if self._is_paused() and not self._goes_on:
            return await self.step(body)
        seconds = number(body, "seconds", STEP_SECONDS_MAX)
        if not self._goes_on:
            self._goes_on = True
            self._loop.pause()
        try:
            await self._pass(round(seconds * 1e9))
        finally:
            if self._goes_on and not self._steps:
                self._go_on()
        return await self.clock(body)

    def _go_on(self) -> None:
        self._goes_on = False
        self._loop.pace(self._loop.speed)
        self._cluster.gate.open()
        self._end_steps()

    def _is_paused(self) -> bool:
        return self._loop.mode is Mode.PAUSED

    async def _pass(self, step_ns: int) -> None:
        """Advances the clock by `step_ns`, or until `_end_steps` is called."""
        step = Step(self._loop.now_ns, self._loop.now_ns + step_ns, self._loop.create_future())
        self._steps.append(step)
        self._loop.step(step_ns)
        timer = self._loop.call_at_ns(step.end_ns, settle, step.over)
        unsubscribe = self._cluster.observer.listen(self._see, needs_heartbeats=False)
        try:
            await step.over
        finally:
            unsubscribe()
            timer.cancel()
            self._steps.remove(step)
            if step.over.cancelled() and self._is_paused():
                self._drop_cancelled_time()

    def _drop_cancelled_time(self) -> None:
        """Lets the clock advance only as far as the remaining steps need."""
        self._loop.pause()
        if self._steps:
            self._loop.step(max(step.end_ns for step in self._steps) - self._loop.now_ns)

    def _end_steps(self) -> None:
        """Ends all steps in progress, so that their requests return."""
        for step in self._steps:
            settle(step.over)

    async def _next_write(self) -> str:
        """Runs the components until one of them has changed an object, and describes that write."""
        if self._steps:
            raise ConflictError("another step is in progress; `kubesim pause` stops it")
        observer = self._cluster.observer
        origins = self._cluster.sim.trace.origins
        changes = list[Change]()
        unsubscribe = observer.listen(changes.append)
        try:
            while True:
                await self._arrival()
                before = next(reversed(origins), 0)
                request = self._cluster.gate.let_through()
                if request is None:
                    return "nothing"
                await self._loop.end_of_instant()
                observer.flush()
                beside = [change.revision for change in changes if change.resource.plural in ALWAYS_PASS]
                written = [revision for revision in origins if revision > before and revision not in beside]
                # Otherwise it was rejected.
                if any(origins[revision].by == request.user_agent for revision in written):
                    return describe_write(request, [change for change in changes if change.revision in written])
        finally:
            unsubscribe()

    async def _arrival(self) -> None:
        """Advances the clock until a component attempts a write."""
        gate = self._cluster.gate
        if gate.waiting:
            return
        gate.on_arrival = self._end_steps
        try:
            await self._pass(EVENT_SECONDS_MAX * NANOSECONDS_PER_SECOND)
        finally:
            gate.on_arrival = None
        if self._is_paused():
            self._loop.pause()  # The rest of the step is dropped.


def describe_write(request: Request, changes: list[Change]) -> str:
    """Describes a component's write: `replicaset-controller: Pod web-5b8c is created`."""
    from kubesim.history.narration.meaning import facts_of_change
    from kubesim.history.narration.words import text_of

    name = request.name or (request.body or {}).get("metadata", {}).get("name", "")
    what = "has a new status" if request.subresource else f"is {DONE.get(request.verb, 'changed')}"
    for change in changes:
        if change.kind == request.resource.kind and request.name in ("", change.new.name):
            name = change.new.name
            what = " and ".join(map(text_of, facts_of_change(change))) or what
            break
    return f"{request.user_agent}: {request.resource.kind} {name} {what}"


def number(body: Object, key: str, most: float, least: float = 0) -> float:
    """Reads a positive number between `least` and `most` from a body. Raises BadRequestError otherwise."""
    value = body.get(key)
    if isinstance(value, bool) or not isinstance(value, int | float) or not (value > 0 and least <= value <= most):
        bounds = f"from {least:g} to {most:g}" if least else f"above 0 and at most {most:g}"
        raise BadRequestError(f"{key} must be a number {bounds}, not {value}")
    return float(value)
