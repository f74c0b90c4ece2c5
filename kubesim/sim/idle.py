"""Decides when idle time can be skipped, and where the periodic timers belong afterwards (ADR 37).

An idle cluster still sends heartbeats, renews Leases and runs probes. Such a job uses a `PeriodicTimer`. Any other
timer that fires, any trace record and any write that is not a heartbeat is *activity*. After a quiet period without
activity, the loop moves the clock to shortly before the next other timer, and moves each periodic timer by whole
periods:

    activity |-- quiet period --|- - - - - - skipped - - - - - -|-- lead time --| next other timer

Every job with a short period runs again in the lead time, so the code that wakes up finds fresh Leases. An ordinary
timer is never skipped: a job that is not marked as periodic only costs speed.
"""

import asyncio
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from operator import attrgetter
from typing import NamedTuple

from kubesim.sim.handles import FastTimerHandle

QUIET_NS = 20 * 10**9  # Long enough to notice that a node has stopped sending heartbeats.
LEAD_NS = 15 * 10**9  # Long enough for one heartbeat of every node.
SKIP_NS_MIN = 15 * 10**9
HEARTBEAT_NS_MAX = 12 * 10**9  # The longest interval between two heartbeats of a healthy node.
IS_HEARTBEAT: ContextVar[bool] = ContextVar("kubesim_is_heartbeat", default=False)
# What the ordinary timers of the current task belong to, in a user's terms. See `IdleTime.obstacles`.
TIMER_SUBJECT: ContextVar[str] = ContextVar("kubesim_timer_subject", default="")

Timer = tuple[int, int, asyncio.TimerHandle]  # (nanoseconds, serial, handle): unique, so the heap has no ties.


class PeriodicTimer(FastTimerHandle):
    """The next run of a job that repeats every `period_ns`, and has no effect unless something else has changed."""

    __slots__ = ("due_ns", "is_idle", "on_skip", "period_ns", "set_ns", "subject", "was_moved")

    due_ns: Callable[[], int | None] | None  # Set for a job that checks a deadline; see `SimLoop.call_deadline_check`.
    is_idle: Callable[[], bool] | None
    on_skip: Callable[[int], object] | None
    period_ns: int
    set_ns: int
    subject: object  # Its `str` names the job to a user; None for a job without a name.
    was_moved: bool


class Skip(NamedTuple):
    """An interval of virtual time that was skipped."""

    start_ns: int
    end_ns: int


class IdleTime:
    """The activity and the skipped intervals of one loop. `now_ns` returns the loop's time."""

    def __init__(self, now_ns: Callable[[], int]) -> None:
        self.skips: list[Skip] = []
        self.quiet_ns = QUIET_NS
        self.heartbeat_ns_max = HEARTBEAT_NS_MAX
        self._heartbeat_lead_ns = LEAD_NS
        self._lead_periods_ns: dict[object, int] = {}
        self.last_activity_ns = 0
        self.next_attempt_ns = self.quiet_ns  # An earlier attempt to skip would fail.
        self._now_ns = now_ns
        self._vetoes: dict[object, tuple[Callable[[], bool], str]] = {}
        self._limits: dict[object, Callable[[], int | None]] = {}
        self._observers: dict[object, Callable[[Skip], None]] = {}

    def add_skip(self, skip: Skip) -> None:
        """Records a skip that begins now."""
        self.skips.append(skip)
        for observer in tuple(self._observers.values()):
            observer(skip)

    def subscribe(self, observer: Callable[[Skip], None]) -> Callable[[], None]:
        """Calls `observer` at the start of every later skip. Returns a function that unsubscribes."""
        return _register(self._observers, observer)

    def allow_heartbeat_interval(self, interval_ns: int) -> None:
        """Extends the quiet period and the lead time for nodes whose heartbeats are further apart than usual."""
        extra_ns = max(0, interval_ns - self.heartbeat_ns_max)
        self.heartbeat_ns_max += extra_ns
        self.quiet_ns += extra_ns
        self._heartbeat_lead_ns += extra_ns

    @contextmanager
    def extend_lead_time(self, period_ns: int) -> Iterator[None]:
        """Inside the block, a job with this period runs once between a skip and the next other timer."""
        withdraw = _register(self._lead_periods_ns, period_ns)
        try:
            yield
        finally:
            withdraw()

    @property
    def _lead_ns(self) -> int:
        return max((self._heartbeat_lead_ns, *self._lead_periods_ns.values()))

    def has_skipped_since(self, time_ns: int) -> bool:
        """Whether any time after this one was skipped."""
        return bool(self.skips) and self.skips[-1].end_ns > time_ns

    def note_activity(self) -> None:
        """Starts a new quiet period."""
        self.last_activity_ns = now_ns = self._now_ns()
        self.next_attempt_ns = now_ns + self.quiet_ns

    def is_quiet_for(self, seconds: float) -> bool:
        """Whether a job with this period has certainly run since the last activity."""
        return self._now_ns() - self.last_activity_ns >= seconds * 1e9

    def prevent_skips(
        self, condition: Callable[[], bool] = lambda: True, *, subject: str = "a program that needs every heartbeat"
    ) -> Callable[[], None]:
        """Prevents skips while `condition` is true, on behalf of `subject`. Returns a function that withdraws this."""
        return _register(self._vetoes, (condition, subject))

    def limit_skips(self, next_change_ns: Callable[[], int | None]) -> Callable[[], None]:
        """Ends skips before a change that has no timer. Returns a function that withdraws this."""
        return _register(self._limits, next_change_ns)

    def continues_heartbeat(self, heartbeat_ns: int) -> bool:
        """Whether the heartbeats of a node after the one at this time were skipped, and are not missing."""
        place = bisect_left(self.skips, heartbeat_ns, key=attrgetter("start_ns"))
        return place < len(self.skips) and self.skips[place].start_ns - heartbeat_ns <= self.heartbeat_ns_max

    def plan_skip(self, timers: Sequence[Timer], limit_ns: int | None) -> Skip | None:
        """The interval that can be skipped now, if any. It ends at `limit_ns` at the latest."""
        now_ns = self._now_ns()
        self.next_attempt_ns = now_ns + self.quiet_ns
        if any(condition() for condition, _ in self._vetoes.values()):
            return None
        due_ns = self._next_work_ns(timers, now_ns + SKIP_NS_MIN + self._lead_ns)
        if due_ns is None:
            return None  # Only an event from outside can end the wait, so there is no time to skip to.
        for next_change_ns in self._limits.values():
            if due_ns > now_ns + self.quiet_ns and (change_ns := next_change_ns()) is not None:
                due_ns = min(due_ns, max(change_ns, now_ns + self.quiet_ns))
        self.next_attempt_ns = due_ns
        end_ns = due_ns - self._lead_ns if limit_ns is None else min(due_ns - self._lead_ns, limit_ns)
        return Skip(now_ns, end_ns) if end_ns - now_ns >= SKIP_NS_MIN else None

    def obstacles(self, timers: Sequence[Timer]) -> list[str]:
        """The names of what prevents a skip now. Activity and timers without a subject are not included."""
        found = {subject for condition, subject in self._vetoes.values() if condition()}
        soon_ns = self._now_ns() + self.quiet_ns + SKIP_NS_MIN + self._lead_ns
        for when_ns, _, timer in timers:
            if when_ns >= soon_ns:
                continue
            if not isinstance(timer, PeriodicTimer):
                found.add(timer._context.get(TIMER_SUBJECT, ""))  # type: ignore[attr-defined]
            elif timer.subject is not None and self.is_quiet_for(timer.period_ns / 1e9) and not self._is_idle(timer):
                found.add(str(timer.subject))  # Right after activity no job is idle, so none is the cause.
        return sorted(found - {""})

    def _next_work_ns(self, timers: Sequence[Timer], enough_ns: int) -> int | None:
        """The time of the first timer that must fire. Returns early with any such time before `enough_ns`."""
        due_ns = min((when_ns for when_ns, _, handle in timers if not isinstance(handle, PeriodicTimer)), default=None)
        for when_ns, _, handle in timers:
            if due_ns is not None and due_ns < enough_ns:
                break
            if (due_ns is None or when_ns < due_ns) and isinstance(handle, PeriodicTimer):
                work_ns = self._first_effective_run_ns(when_ns, handle)
                if work_ns is not None and (due_ns is None or work_ns < due_ns):
                    due_ns = work_ns
        return due_ns

    def _first_effective_run_ns(self, when_ns: int, timer: PeriodicTimer) -> int | None:
        """The first run of a job, from `when_ns` on, that has an effect even if nothing else changes."""
        if timer.due_ns is None:
            return None if self._is_idle(timer) else when_ns
        deadline_ns = timer.due_ns()
        return None if deadline_ns is None else first_run_ns(when_ns, timer.period_ns, deadline_ns)

    def _is_idle(self, timer: PeriodicTimer) -> bool:
        return timer.set_ns > self.last_activity_ns if timer.is_idle is None else timer.is_idle()


def _register[Entry](entries: dict[object, Entry], entry: Entry) -> Callable[[], None]:
    key = object()
    entries[key] = entry

    def withdraw() -> None:
        entries.pop(key, None)

    return withdraw


def first_run_ns(when_ns: int, period_ns: int, earliest_ns: int) -> int:
    """The first run from `earliest_ns` on, of a job whose next run is at `when_ns`."""
    return max(when_ns, earliest_ns + (when_ns - earliest_ns) % period_ns)


def moved_timers(timers: Sequence[Timer], end_ns: int, serial: int) -> list[tuple[int, int, PeriodicTimer]]:
    """The timers before `end_ns`, each moved by whole periods to its first run from then on.

    Timers for the same instant fire in the order in which they were set. So the moved ones get new serials after
    `serial`, in the order in which their skipped runs would have set them.
    """
    moved = []
    for when_ns, old_serial, handle in timers:
        if when_ns < end_ns:
            assert isinstance(handle, PeriodicTimer), "a skip ends before the next ordinary timer"
            moved.append((first_run_ns(when_ns, handle.period_ns, end_ns) - handle.period_ns, old_serial, handle))
    moved.sort()
    return [(set_ns + handle.period_ns, number, handle) for number, (set_ns, _, handle) in enumerate(moved, serial + 1)]


@contextmanager
def as_heartbeat(is_heartbeat: bool = True) -> Iterator[None]:
    """Marks the writes inside the block as heartbeats, which do not count as activity."""
    with IS_HEARTBEAT.set(is_heartbeat):
        yield
