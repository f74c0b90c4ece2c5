"""Similar events are merged into one line only if order and causality are preserved."""

from kubesim.history.narration.events import Because, Event, Fact, Line, What, values
from kubesim.history.narration.line_grouping import Group, LineGrouping

MILLISECOND = 1_000_000


def event(name: str, what: str, revision: int, *causes: int, ms: int = 0, type_: What = What.REPORTED) -> Event:
    fact = Fact(type_, values(reason=what), kind="Pod", name=name)
    return Event(fact, "somebody", Because(), ms * MILLISECOND, revision, causes)


def lines(*entries: Event | Line) -> list[str]:
    gathering = LineGrouping()
    for entry in entries:
        if isinstance(entry, Line):
            gathering.verdict(entry)
        else:
            gathering.add(entry)
    return [
        " ".join([*(each.fact.name for each in entry.events), entry.events[0].fact.get("reason")])
        if isinstance(entry, Group)
        else entry.text
        for entry in gathering.take()
    ]


def test_similar_events_are_merged_into_one_line() -> None:
    assert lines(event("a", "is made", 1), event("b", "is made", 2), event("a", "is bound", 3, 1)) == [
        "a b is made",
        "a is bound",
    ]


def test_an_event_is_never_narrated_before_its_cause() -> None:
    told = [event("a", "is bound", 1), event("b", "is made", 2), event("b", "is bound", 3, 2)]
    assert lines(*told) == ["a is bound", "b is made", "b is bound"]
    told[1] = event("c", "makes b", 2)
    assert lines(*told) == ["a is bound", "c makes b", "b is bound"], "a cause may be another object"


def test_a_group_is_closed_once_a_later_event_has_reacted_to_it() -> None:
    ready, goes = event("new-1", "is ready", 1), event("old-1", "goes", 2, 1, ms=1)
    assert lines(ready, goes, event("new-2", "is ready", 3, ms=9)) == [
        "new-1 is ready",
        "old-1 goes",
        "new-2 is ready",
    ]
    at_once = event("old-1", "goes", 2, 1)
    assert lines(ready, at_once, event("new-2", "is ready", 3)) == ["new-1 new-2 is ready", "old-1 goes"]


def test_events_are_not_merged_across_a_verdict() -> None:
    verdict = Line(0, "", "all is well", objects=("Pod",))
    assert lines(event("a", "is made", 1), verdict, event("b", "is made", 2)) == [
        "a is made",
        "all is well",
        "b is made",
    ]


def test_merged_counts_appear_at_the_position_of_the_last_one() -> None:
    counts = [event("a", "has", n, ms=n, type_=What.PODS_COUNTED) for n in (1, 3)]
    assert lines(counts[0], event("b", "is made", 2), counts[1]) == ["b is made", "a a has"]


def test_events_half_a_second_apart_are_not_merged() -> None:
    assert lines(event("a", "ends", 1), event("b", "ends", 2, ms=500)) == ["a ends", "b ends"]
