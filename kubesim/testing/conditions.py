"""Conditions over time: `always`, `never`, `eventually`, `until` and `leads_to`.

Each takes a function of the cluster, which is evaluated at the end of every instant in which something changed. Use
them with the `cluster` fixture or under `simulate`. `what` describes the condition in the failure message.

Under `simulate`, conditions end when the cluster has settled after the test's body, before any cleanup.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import ContextVar
from linecache import getlines

from kubesim.cluster import NotReachedError, SimCluster
from kubesim.testing.errors import BrokenInvariantError
from kubesim.testing.others import RecoveringCluster

Holds = Callable[[SimCluster], object]
PRESENT: ContextVar[SimCluster] = ContextVar("kubesim_present_cluster")
SCOPE: ContextVar[ConditionScope] = ContextVar("kubesim_condition_scope")


class ConditionScope:
    """Collects the conditions that the current task states from now on, so that they can be ended together."""

    def __init__(self) -> None:
        self._subscriptions: list[Callable[[], None]] = []
        self._deadlines: list[Callable[[], asyncio.TimerHandle | None]] = []
        SCOPE.set(self)

    def add(self, unsubscribe: Callable[[], None], deadline: Callable[[], asyncio.TimerHandle | None]) -> None:
        """Adds a condition. `deadline` returns its timer while it waits for an effect."""
        self._subscriptions.append(unsubscribe)
        self._deadlines.append(deadline)

    async def end(self) -> None:
        """Waits for the effects that are still due, and then stops checking the conditions."""
        loop = asyncio.get_running_loop()
        if due := [timer.when() for deadline in self._deadlines if (timer := deadline()) is not None]:
            await asyncio.sleep(max(due) - loop.time() + 1)
        for unsubscribe in self._subscriptions:
            unsubscribe()
        for deadline in self._deadlines:
            if (timer := deadline()) is not None:  # Its cause came during the wait above.
                timer.cancel()


def check_on_changes(
    see: Callable[[object], None], deadline: Callable[[], asyncio.TimerHandle | None] = lambda: None
) -> None:
    """Calls `see` now, and after every change until the test's conditions end."""
    see(None)
    unsubscribe = subscribe(present(), see)
    if (scope := SCOPE.get(None)) is not None:
        scope.add(unsubscribe, deadline)


def subscribe(cluster: SimCluster, see: Callable[[object], None]) -> Callable[[], None]:
    """Calls `see` after every change of an object, and when a node fails. Returns a function that unsubscribes."""
    network = cluster.sim.network
    is_subscribed = True
    failed: list[str] = []

    def see_failure() -> None:
        cluster.observer.flush()
        if is_subscribed:
            see(None)

    def on_network_change() -> None:
        """The API shows a node's failure only after 50 s, and a shorter failure not at all."""
        nonlocal failed
        before = failed
        failed = [node for node in cluster.runtimes if network.is_cut("outside", node)]
        if failed != before:
            cluster.sim.loop.call_at_end_of_instant(see_failure)

    from_objects = cluster.observer.listen(see)
    from_network = network.subscribe(on_network_change)

    def unsubscribe() -> None:
        nonlocal is_subscribed
        is_subscribed = False
        from_objects()
        from_network()

    return unsubscribe


def always(holds: Holds, what: str = "") -> None:
    """Fails the test if `holds` is false at any time from now on."""
    cluster = present()
    text = what or source_of(holds)

    def see(_: object = None) -> None:
        if not holds(cluster):
            raise BrokenInvariantError(f"this should always hold: {text}")

    check_on_changes(see)


def never(happens: Holds, what: str = "") -> None:
    """Fails the test if `happens` is true at any time from now on."""
    text = what or source_of(happens)
    always(lambda cluster: not happens(cluster), f"never {text}")


async def eventually(holds: Holds, within: float = 300, what: str = "") -> None:
    """Waits until `holds` is true. Fails the test if that takes more than `within` virtual seconds."""
    cluster = present()
    text = what or source_of(holds)
    try:
        await cluster.run_until(lambda: bool(holds(cluster)), timeout_seconds=within, what=text)
    except NotReachedError as error:
        raise BrokenInvariantError(str(error)) from None


async def until(holds: Holds, event: Holds, within: float = 300, what: str = "") -> None:
    """Waits until `event` is true. Fails the test if `holds` is false before then."""
    cluster = present()
    text = what or f"{source_of(holds)}, until {source_of(event)}"
    is_over = False

    def see(_: object = None) -> None:
        nonlocal is_over
        is_over = is_over or bool(event(cluster))
        if not is_over and not holds(cluster):
            raise BrokenInvariantError(f"the condition became false too early: {text}")

    see()
    unsubscribe = subscribe(cluster, see)
    await eventually(lambda _: is_over or event(cluster), within, text)
    unsubscribe()


def leads_to(cause: Holds, effect: Holds, within: float = 300, what: str = "") -> None:
    """Fails the test unless `effect` is true within `within` virtual seconds whenever `cause` becomes true."""
    cluster = present()
    text = what or f"{source_of(cause)} leads to {source_of(effect)}"
    due: asyncio.TimerHandle | None = None
    was_true = False

    def late() -> None:
        nonlocal due
        rest = cluster.recovered_at + within - cluster.sim.clock.now() if isinstance(cluster, RecoveringCluster) else 0
        if rest > 1e-6:
            due = cluster.sim.loop.call_later(rest, late)
            return
        raise BrokenInvariantError(f"not within {within:g} s: {text}")

    def see(_: object = None) -> None:
        nonlocal due, was_true
        is_true = bool(cause(cluster))
        if due is None and is_true and not was_true:
            due = cluster.sim.loop.call_later(within, late)
        if due is not None and effect(cluster):
            due.cancel()
            due = None
        was_true = is_true

    check_on_changes(see, lambda: due)


def present() -> SimCluster:
    """The cluster of the current test."""
    cluster = PRESENT.get(None)
    if cluster is None:
        raise LookupError("there is no cluster here: use the `cluster` fixture, or decorate the test with `simulate`")
    return cluster


def source_of(function: Callable[..., object]) -> str:
    """Describes a condition by its name or, for a lambda, by its source code."""
    name = getattr(function, "__name__", "the condition")
    code = getattr(function, "__code__", None)
    if name != "<lambda>" or code is None:
        return name.replace("_", " ")
    places = [(first, begin, last, end) for first, last, begin, end in code.co_positions() if first and last and end]
    if not places:
        return "the condition"
    (first, begin), (last, end) = min(place[:2] for place in places), max(place[2:] for place in places)
    lines = [line.encode() for line in getlines(code.co_filename)[first - 1 : last]] or [b"the condition"]
    lines[-1] = lines[-1][:end]  # Columns are counted in bytes.
    lines[0] = lines[0][begin:]
    return " ".join(b"".join(lines).decode().split())
