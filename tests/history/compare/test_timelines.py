"""Comparing a replay with its recording."""

from typing import Any

import msgspec
import pytest

from kubesim.history.compare import Comparison, compare_timelines
from kubesim.history.compare.timelines import order_is_free
from kubesim.history.recording import Entry, Outcome, Settled


def entry(name: str, time: float, *, step: int = 0, kind: str = "Pod", count: int = 1, **change: Any) -> Entry:
    """Something that happened `time` seconds after the start; step n began at second 100 n."""
    after = time - 100 * step
    return Entry(step, kind, name, change or {"life": "created"}, count, time, after, after)


def outcome(*entries: Entry, silences: tuple[dict[str, Any], ...] = ()) -> Outcome:
    windows = [Settled(step, 100.0 * (step + 1), {}) for step in (-1, 0, 1)]
    return Outcome("x", list(entries), windows, {}, list(silences))


def compared(expected: list[Entry], found: list[Entry]) -> Comparison:
    return compare_timelines(outcome(*expected), outcome(*found))


def whats(comparison: Comparison) -> list[str]:
    return [difference.what for verdict in comparison.verdicts for difference in verdict.differences]


def test_the_counts_are_those_of_the_recording() -> None:
    """An extra entry makes the timeline differ, but does not count towards the total."""
    found = compared(
        [entry("a", 1), entry("b", 1), entry("c", 1, count=3)], [entry("a", 1), entry("c", 1), entry("d", 1)]
    )
    assert (found.entries, found.count("agrees"), found.agrees) == (3, 1, False)
    assert whats(found) == ["missing", "count", "extra"]


@pytest.mark.parametrize(("late", "what"), [(12.3, []), (10.3, []), (7.9, ["time"]), (13.0, ["time"])])
def test_a_time_agrees_within_two_seconds(late: float, what: list[str]) -> None:
    assert whats(compared([entry("a", 10.4)], [entry("a", late)])) == what


def test_long_delays_agree_within_five_percent() -> None:
    assert whats(compared([entry("a", 90)], [entry("a", 94)])) == []
    assert whats(compared([entry("a", 90)], [entry("a", 95)])) == ["time"]


def test_a_delay_is_measured_from_the_preceding_matching_entry() -> None:
    slow = [entry(str(number), 1.9 * number) for number in range(1, 9)]
    quick = [entry(str(number), 0.1 * number) for number in range(1, 9)]
    assert whats(compared(slow, quick)) == []


def test_a_delay_is_not_measured_from_an_entry_whose_time_differs() -> None:
    assert whats(compared([entry("a", 10), entry("b", 10.1)], [entry("a", 20), entry("b", 20.1)])) == ["time", "time"]


def test_a_success_after_failures_is_timed_from_the_last_failure() -> None:
    """The number of earlier failures is random, and so is the backoff that they have reached."""

    def tried(first: float, last: float, success: float) -> list[Entry]:
        failed = entry("set", first, kind="Event", count=2, reason="FailedCreate")
        return [msgspec.structs.replace(failed, after_max=last, racy=True), entry("a", success)]

    assert whats(compared(tried(16, 57, 139), tried(6, 67, 149))) == []
    assert whats(compared(tried(16, 57, 139), tried(6, 67, 139))) == []
    assert whats(compared(tried(16, 57, 139), tried(6, 67, 160))) == ["time"]


def test_a_node_failure_is_timed_from_its_last_lease_renewal() -> None:
    """The time of the last heartbeat is random, but the grace period is fixed."""
    lost = {"kind": "Node", "condition": "Ready", "to": "Unknown/NodeStatusUnknown"}
    theirs = outcome(entry("n", 52, **lost), silences=({"node": "n", "renewed_t": 1.0},))
    ours = outcome(entry("n", 63, **lost), silences=({"node": "n", "renewed_t": 9.0},))
    assert compare_timelines(theirs, ours).agrees
    late = outcome(entry("n", 63, **lost), silences=({"node": "n", "renewed_t": 1.0},))
    assert whats(compare_timelines(theirs, late)) == ["time"]


def test_a_polling_loop_gets_one_extra_period_of_tolerance() -> None:
    """The HPA controller syncs every 15 s, with a random phase."""
    assert (
        whats(
            compared([entry("a", 3, kind="HorizontalPodAutoscaler")], [entry("a", 19, kind="HorizontalPodAutoscaler")])
        )
        == []
    )
    assert whats(
        compared([entry("a", 3, kind="HorizontalPodAutoscaler")], [entry("a", 23, kind="HorizontalPodAutoscaler")])
    ) == ["time"]


def test_an_entry_at_the_end_of_a_step_may_match_in_the_next_step() -> None:
    assert compared([entry("a", 99.9)], [entry("a", 100.1, step=1)]).agrees
    assert whats(compared([entry("a", 99.9)], [entry("a", 106, step=1)])) == ["time"]
    assert whats(compared([entry("a", 99.9)], [entry("a", 200.1, step=2)])) == ["missing", "extra"]


def test_order_matters_beyond_two_seconds_and_for_one_object_always() -> None:
    assert whats(compared([entry("a", 1), entry("b", 2.5)], [entry("b", 1), entry("a", 2)])) == []
    ready, gone = {"podready": "True->False"}, {"life": "deleted"}
    turned = compared([entry("a", 1, **ready), entry("a", 2, **gone)], [entry("a", 1, **gone), entry("a", 2, **ready)])
    assert whats(turned) == ["order"]


def test_two_taints_with_the_same_key_may_come_in_either_order() -> None:
    """NoSchedule is added at once and NoExecute at the next 100 ms tick, so either can be first."""

    def taint(text: str) -> Entry:
        return Entry(1, "Node", "node-1", {"taint": text}, 1, 0.0, 0.0, 0.0)

    lost, execute = "+node.kubernetes.io/unreachable:NoSchedule", "+node.kubernetes.io/unreachable:NoExecute"
    assert order_is_free(taint(lost), taint(execute))
    assert not order_is_free(taint(lost), taint("+node.kubernetes.io/unschedulable:NoSchedule"))
    ready = Entry(1, "Node", "node-1", {"condition": "Ready"}, 1, 0.0, 0.0, 0.0)
    assert not order_is_free(ready, taint(execute))
    assert not order_is_free(ready, ready)
