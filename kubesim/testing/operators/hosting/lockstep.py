"""Runs a Go program in lockstep with the cluster: virtual time passes only while both are idle (ADR 39).

The program's requests, their responses, its watch events and calls to its webhooks wait at a gate. Whenever the program
and the cluster are both idle, one of them passes, in a fixed order. So the result depends little on how the operating
system schedules the two processes. When nothing waits, time advances to the next timer of either.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from enum import IntEnum
from weakref import WeakValueDictionary

from kubesim.api.session import Session
from kubesim.api.wire import Request, Response, Transport, WatchEvent, WatchStream
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation
from kubesim.sim.clock import wall_sleep
from kubesim.sim.loop import SimLoop
from kubesim.system.child_clock import ChildClock
from kubesim.system.descendants import Descendants
from kubesim.testing.operators.injection.steps import name_in
from kubesim.testing.test_run.errors import BrokenInvariantError

POLL_SECONDS_MIN = 0.0001  # Real seconds between two checks of a busy program.
POLL_SECONDS_MAX = 0.002
BUSY_SECONDS_MAX = 10  # Of CPU time, without becoming idle.
# Go's poller waits in real time, so it wakes repeatedly for a timer that is nearly due. If it does so during every
# check, the CPU time always changes. Such a program is idle once this many checks have seen all threads waiting.
SHORT_TIMER_SECONDS = 0.02
SHORT_TIMER_CHECKS = 10
LATENESS_SECONDS_MAX = 10.0
# The programs of one cluster take turns. Otherwise real time would decide which replica gets the Lease.
TURNS: WeakValueDictionary[SimLoop, asyncio.Lock] = WeakValueDictionary()


class Message(IntEnum):
    """What waits at the gate, in the order in which it passes."""

    EVENT = 0
    RESPONSE = 1
    WEBHOOK = 2
    REQUEST = 3


class Lockstep:
    """Advances the program `name` and its clock. All its API traffic must pass through `gate`."""

    def __init__(self, sim: Simulation, name: str, child: ChildClock, gate: Gate, on_idle: Callable[[], None]) -> None:
        self._on_idle = on_idle
        self._sim = sim
        self._name = name
        self._child = child
        self._descendants = Descendants(child.process.pid)
        self._gate = gate

    async def run(self) -> None:
        """Returns when the program has exited."""
        clock = self._sim.clock
        turn = TURNS.setdefault(self._sim.loop, asyncio.Lock())
        active_at = clock.now()
        while True:
            async with turn:
                while await self._wait_until_idle():
                    self._on_idle()
                    if not self._gate.release_next():
                        break
                    active_at = clock.now()
            if self._child.process.returncode is not None:
                return
            await self._sleep(clock.now() - active_at)
            self._child.set(clock.unix_ns())

    async def _wait_until_idle(self) -> bool:
        """Waits until neither side has work, without advancing time. Returns false if the program has exited."""
        child = self._child
        began_ns = child.cpu_ns() + self._descendants.cpu_ns
        poll_seconds = POLL_SECONDS_MIN
        short_timer_checks = 0
        while child.process.poll() is None:
            before_ns = child.cpu_ns()
            await self._sim.loop.end_of_instant()  # The loop reads all sockets first.
            if not (child.is_idle() and self._descendants.are_idle()):
                wall_sleep(poll_seconds)
                poll_seconds = min(1.5 * poll_seconds, POLL_SECONDS_MAX)
            elif child.cpu_ns() == before_ns:  # Otherwise it may have sent something that the loop has not read.
                return True
            elif child.timer_seconds <= SHORT_TIMER_SECONDS:
                short_timer_checks += 1
                if short_timer_checks == SHORT_TIMER_CHECKS:
                    return True
            if before_ns + self._descendants.cpu_ns - began_ns > BUSY_SECONDS_MAX * NANOSECONDS_PER_SECOND:
                raise BrokenInvariantError(
                    f"{self._name} is in a busy loop: it has used {BUSY_SECONDS_MAX} s of CPU time without waiting"
                )
        return False

    async def _sleep(self, idle_seconds: float) -> None:
        """Waits for the program's next timer, or until something arrives at the gate.

        Controllers have timers that fire several times a second and do nothing. To keep idle minutes cheap, a timer
        may be late by half of the time since the last API traffic.
        """
        seconds = max(self._child.timer_seconds, min(idle_seconds / 2, LATENESS_SECONDS_MAX))
        self._gate.has_arrived.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(None if math.isinf(seconds) else seconds):
                await self._gate.has_arrived.wait()


class Gate:
    """A transport that holds every request, response and watch event until `release_next` lets it pass."""

    def __init__(self, transport: Transport) -> None:
        self.has_arrived = asyncio.Event()
        self._transport = transport
        self._is_closed = False
        self._held: dict[asyncio.Event, tuple[Message, *tuple[str, ...]]] = {}  # With its sort key.

    def release_next(self) -> bool:
        """Lets one message pass. Returns false if none waits."""
        if not self._held:
            return False
        first = min(self._held, key=self._held.__getitem__)
        del self._held[first]
        first.set()
        return True

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        await self._hold(Message.REQUEST, request)
        return await self.hold_result(self._transport.request(request), Message.RESPONSE, request)

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        await self._hold(Message.REQUEST, request)
        stream = await self.hold_result(self._transport.watch(request), Message.RESPONSE, request)
        return GatedStream(self, stream, request)

    async def connect(self, request: Request) -> Session:
        """Connects to a process behind the API server."""
        return await self._transport.connect(request)

    async def hold_result[Result](self, work: Awaitable[Result], message: Message, request: Request) -> Result:
        """Awaits `work`, and holds its result or its error."""
        try:
            result = await work
        except Exception:
            await self._hold(message, request)
            raise
        await self._hold(message, request)
        return result

    async def call_webhook[Result](self, exchange: Callable[[], Awaitable[Result]]) -> Result:
        """Holds a call to the program's webhook server, and then its result."""
        await self._wait((Message.WEBHOOK,))
        result = await exchange()
        await self._wait((Message.WEBHOOK,))
        return result

    def close(self) -> None:
        """Lets webhook calls pass from now on, because the program has ended."""
        self._is_closed = True
        for released, (message, *_) in self._held.items():
            if message is Message.WEBHOOK:
                released.set()

    async def _hold(self, message: Message, request: Request) -> None:
        name = request.name or name_in(request.body)
        await self._wait(
            (message, request.resource.qualified, request.verb, request.namespace, name, request.subresource)
        )

    async def _wait(self, key: tuple[Message, *tuple[str, ...]]) -> None:
        if self._is_closed and key[0] is Message.WEBHOOK:
            return
        released = asyncio.Event()
        self._held[released] = key
        self.has_arrived.set()
        try:
            await released.wait()
        finally:
            self._held.pop(released, None)


class GatedStream:
    """A watch whose events wait at the gate."""

    def __init__(self, gate: Gate, stream: WatchStream, request: Request) -> None:
        self._gate = gate
        self._stream = stream
        self._request = request

    async def next(self) -> Sequence[WatchEvent]:
        """The next events; empty when the watch ended."""
        return await self._gate.hold_result(self._stream.next(), Message.EVENT, self._request)

    def close(self) -> None:
        """Stops watching."""
        self._stream.close()
