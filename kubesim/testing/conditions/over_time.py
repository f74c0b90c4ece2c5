"""Conditions over time: `always`, `never`, `eventually`, `until` and `leads_to`.

Each takes a function of the cluster, which is evaluated for each change, at the end of its instant. Use
them with the `cluster` fixture, in a `ClusterMachine` or under `simulate`. `what` names the condition in a failure.

A test does not pass while a condition is undecided: it waits for an effect that is due, and fails if an `await` is
missing. Under `simulate`, conditions end when the cluster has settled after the test's body, before any cleanup.
"""

import asyncio
import inspect
import math
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial, wraps
from linecache import getlines
from typing import Any

from kubesim.cluster import NotReachedError, SimCluster
from kubesim.cluster.waiting import OwnCondition, finish_instant, is_true, is_true_before_writes
from kubesim.testing.conditions.explaining import broken, calling_line, observe
from kubesim.testing.operators.injection.other_components import RecoveringCluster
from kubesim.testing.test_run.cluster_watches import WatchedCluster
from kubesim.testing.test_run.errors import MistakeError
from kubesim.testing.test_run.missing_awaits import AWAITS, Awaits, calling_task, is_background_task, must_be_awaited

Check = Coroutine[Any, Any, None]
Holds = Callable[[SimCluster], object]
PRESENT: ContextVar[SimCluster | None] = ContextVar("kubesim_present_cluster")
# Returns the cluster of a state machine, which starts on first use.
START_CLUSTER: ContextVar[Callable[[], SimCluster]] = ContextVar("kubesim_start_cluster")
SCOPE: ContextVar[ConditionScope | None] = ContextVar("kubesim_condition_scope")


class ConditionScope:
    """The conditions of one test, so that they can be decided and ended together."""

    def __init__(self) -> None:
        self.listeners: list[Callable[[object], None]] = []
        self.cleanups: list[Callable[[], None]] = []
        self.due_effects: list[asyncio.Event] = []  # One for each `leads_to`; it is clear while an effect is due.
        # The name, coroutine and calling task of each `eventually` and the like.
        self.checks: list[tuple[str, Check, asyncio.Task[Any] | None]] = []
        self.mistakes: list[str] = []
        self.awaits = Awaits()

    async def decide(self) -> bool:
        """Evaluates the conditions again, and waits for those that are undecided. Returns whether there were any."""
        if forgotten := self.awaits.mistake():
            raise MistakeError(forgotten)
        for name, check, caller in self.checks:
            state = inspect.getcoroutinestate(check)
            if state == inspect.CORO_SUSPENDED and is_background_task(caller):
                continue
            if state != inspect.CORO_CLOSED:
                self.mistakes.append(f"the test ended before `{name}(...)` was decided; add `await`")
            if state == inspect.CORO_CREATED:
                check.close()
        if self.mistakes:
            raise MistakeError(self.mistakes[0])
        for see in self.listeners:
            see(None)
        # An effect may cause another one. Each is awaited only once, because a cause may recur forever.
        remaining = list(self.due_effects)
        while due := next((each for each in remaining if not each.is_set()), None):
            remaining.remove(due)
            await due.wait()
        return len(remaining) < len(self.due_effects)

    def end(self) -> None:
        """Stops checking the conditions."""
        while self.cleanups:
            self.cleanups.pop()()


def current_scope() -> ConditionScope:
    """The scope of the current test. Outside a test, a scope that is never decided."""
    return SCOPE.get(None) or ConditionScope()


@contextmanager
def checking_awaits(scope: ConditionScope) -> Iterator[None]:
    """Notes the missing `await`s in a test's body. If the body fails, such a mistake replaces its error."""
    token = AWAITS.set(scope.awaits)
    try:
        with scope.awaits.catching_warnings():
            yield
    except (Exception, asyncio.CancelledError) as error:  # A broken condition cancels the test.
        if forgotten := scope.awaits.mistake():
            raise MistakeError(forgotten) from error
        raise
    finally:
        AWAITS.reset(token)


def must_be_decided[**Arguments](function: Callable[Arguments, Check]) -> Callable[Arguments, Check]:
    """Makes a test fail if it does not await `function`, or ends while a task still waits for it."""

    @wraps(function)
    def call(*arguments: Arguments.args, **named: Arguments.kwargs) -> Check:
        check = function(*arguments, **named)
        current_scope().checks.append((function.__name__, check, calling_task()))
        return check

    return must_be_awaited(call)


def check_on_changes(see: Callable[[object], None]) -> None:
    """Calls `see` now, and after every change until the test's conditions end."""
    see(None)
    scope = current_scope()
    scope.listeners.append(see)
    scope.cleanups.append(subscribe(present(), see))


def subscribe(cluster: SimCluster, see: Callable[[object], None]) -> Callable[[], None]:
    """Calls `see` after every change of an object, and when a node fails. Returns a function that unsubscribes."""
    is_subscribed = True

    def flush_and_see() -> None:
        cluster.observer.flush()
        if is_subscribed:
            see(None)

    from_objects = cluster.observer.listen_after_writes(see)
    is_simulated = isinstance(cluster, SimCluster)  # With --kubesim-context, it may only look like one.
    from_network = on_node_failure(cluster, flush_and_see) if is_simulated else lambda: None
    cache_listeners = getattr(cluster, "cache_listeners", [])  # See `WatchedCluster`.
    cache_listeners.append(flush_and_see)

    def unsubscribe() -> None:
        nonlocal is_subscribed
        is_subscribed = False
        from_objects()
        from_network()
        cache_listeners.remove(flush_and_see)

    return unsubscribe


def on_node_failure(cluster: SimCluster, see: Callable[[], None]) -> Callable[[], None]:
    """The API shows a node's failure only after 50 s, and a shorter failure not at all."""
    network = cluster.sim.network
    failed: list[str] = []

    def on_network_change() -> None:
        nonlocal failed
        before = failed
        failed = [node for node in cluster.runtimes if network.is_cut("outside", node)]
        if failed != before:
            cluster.sim.loop.call_at_end_of_instant(see)

    return network.subscribe(on_network_change)


def always(holds: Holds, what: str = "") -> None:
    """Fails the test if `holds` is false at any time from now on."""
    _fail_if(holds, what or source_of(holds), result=False)


def never(happens: Holds, what: str = "") -> None:
    """Fails the test if `happens` is true at any time from now on."""
    _fail_if(happens, f"never {what or source_of(happens)}", result=True)


def _fail_if(condition: Holds, text: str, *, result: bool) -> None:
    cluster = present()
    line = calling_line()

    def see(_: object = None) -> None:
        if is_true(condition(cluster)) == result:
            observation = observe(cluster, partial(condition, cluster), result=result)
            error = broken(f"this should always hold: {text}", text, observation, line)
            error.traffic_reads = dict(getattr(cluster, "traffic_reads", {}))  # See `WatchedCluster`.
            raise error

    check_on_changes(see)


@must_be_decided
async def eventually(holds: Holds, within: float = 300, what: str = "") -> None:
    """Waits until `holds` is true. Fails the test if that takes more than `within` virtual seconds.

    The Pods of a failed node still show as Ready. So if `holds` is already true after a node failure, the wait first
    continues until it is false, or the control plane has noticed the failure. To check the present state, use `assert`.
    """
    check_within(within)
    cluster = present()
    text = what or source_of(holds)
    try:
        await _run_until(cluster, partial(holds, cluster), within, text)
    except NotReachedError as error:
        raise broken(str(error), f"{text} within {within:g} s", error.observation, calling_line()) from None


@must_be_decided
async def until(holds: Holds, event: Holds, within: float = 300, what: str = "") -> None:
    """Waits until `event` is true. Fails the test if `holds` is false before then."""
    check_within(within)
    cluster = present()
    text = what or f"{source_of(holds)}, until {source_of(event)}"
    line = calling_line()
    is_over = False

    def see(_: object = None) -> None:
        nonlocal is_over
        is_over = is_over or is_true(event(cluster))
        if not is_over and not is_true(holds(cluster)):
            observation = observe(cluster, partial(holds, cluster))
            raise broken(f"the condition became false too early: {text}", text, observation, line)

    if cluster.observer.unpublished_write() and is_true_before_writes(cluster.observer, lambda: event(cluster)):
        await finish_instant(cluster.observer)  # As in `run_until`.
    see()
    unsubscribe = subscribe(cluster, see)
    try:
        await _run_until(cluster, OwnCondition(lambda: is_over or is_true(event(cluster))), within, text)
    except NotReachedError as error:
        observation = observe(cluster, partial(event, cluster))
        raise broken(str(error), f"{text} within {within:g} s", observation, line) from None
    finally:
        unsubscribe()


async def _run_until(cluster: SimCluster, holds: Callable[[], Any], within: float, text: str) -> None:
    await cluster.run_until(holds, timeout_seconds=within, stalled_seconds=math.inf, what=text)


def leads_to(cause: Holds, effect: Holds, within: float = 300, what: str = "") -> None:
    """Fails the test unless `effect` is true within `within` virtual seconds whenever `cause` becomes true."""
    check_within(within)
    cluster = present()
    text = what or f"{source_of(cause)} leads to {source_of(effect)}"
    if (lost_time := getattr(cluster, "lost_time", None)) is not None:  # See `TestedCluster`.
        lost_time.respect_deadline(within)
    line = calling_line()
    loop = cluster.observer.sim.loop
    due: asyncio.TimerHandle | None = None
    decided = asyncio.Event()
    decided.set()
    was_true = False
    note_cause = cluster.witnesses.expect_cause(source_of(cause)) if isinstance(cluster, WatchedCluster) else None

    def late() -> None:
        nonlocal due
        rest = cluster.recovered_at + within - cluster.sim.clock.now() if isinstance(cluster, RecoveringCluster) else 0
        if rest > 1e-6:
            due = loop.call_later(rest, late)
            return
        loop.call_at_ns(loop.now_ns + 1, fail_if_still_due, due)  # The deadline is in time.

    def fail_if_still_due(expired: asyncio.TimerHandle | None) -> None:
        if due is expired:
            stop_waiting()
            if not is_true(effect(cluster)):
                observation = observe(cluster, partial(effect, cluster))
                raise broken(f"not within {within:g} s: {text}", f"{text} within {within:g} s", observation, line)

    def stop_waiting() -> None:
        nonlocal due
        if due is not None:
            due.cancel()
        due = None
        decided.set()

    def see(_: object = None) -> None:
        nonlocal due, was_true
        has_cause = is_true(cause(cluster))
        if due is None and has_cause and not was_true:
            if note_cause is not None:
                note_cause()
            due = loop.call_later(within, late)
            decided.clear()
        if due is not None and is_true(effect(cluster)):
            stop_waiting()
        was_true = has_cause

    check_on_changes(see)
    scope = current_scope()
    scope.due_effects.append(decided)
    scope.cleanups.append(stop_waiting)


def check_within(within: object) -> None:
    """Rejects a string, which is usually a description in the wrong position."""
    if isinstance(within, str):
        raise MistakeError(f"`within` must be a number of seconds, not {within!r}; pass a description as `what=`")


def present() -> SimCluster:
    """The cluster of the current test."""
    start = START_CLUSTER.get(None)
    cluster = PRESENT.get(None) if start is None else start()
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
    lines = [line.encode() for line in getlines(code.co_filename)[first - 1 : last]]
    if not lines:
        return "the condition"
    lines[-1] = lines[-1][:end]  # Columns are counted in bytes.
    lines[0] = lines[0][begin:]
    return " ".join(b"".join(lines).decode().split())
