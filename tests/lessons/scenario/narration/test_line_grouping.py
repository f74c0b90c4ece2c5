"""Equal things become one line only where order and cause stay true."""

from __future__ import annotations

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


def test_equal_things_become_one_line() -> None:
    """Teaches: nobody reads six lines that say the same."""
    assert lines(event("a", "is made", 1), event("b", "is made", 2), event("a", "is bound", 3, 1)) == [
        "a b is made",
        "a is bound",
    ]


def test_nothing_is_told_before_what_caused_it() -> None:
    """Teaches: a Pod is not bound before it is created, whoever else was bound before."""
    told = [event("a", "is bound", 1), event("b", "is made", 2), event("b", "is bound", 3, 2)]
    assert lines(*told) == ["a is bound", "b is made", "b is bound"]
    told[1] = event("c", "makes b", 2)
    assert lines(*told) == ["a is bound", "c makes b", "b is bound"], "a cause may be another object"


def test_what_others_have_reacted_to_is_closed() -> None:
    """Teaches: the first Pod that is ready lets an old one go, before the second is ready."""
    ready, goes = event("new-1", "is ready", 1), event("old-1", "goes", 2, 1, ms=1)
    assert lines(ready, goes, event("new-2", "is ready", 3, ms=9)) == [
        "new-1 is ready",
        "old-1 goes",
        "new-2 is ready",
    ]
    at_once = event("old-1", "goes", 2, 1)
    assert lines(ready, at_once, event("new-2", "is ready", 3)) == ["new-1 new-2 is ready", "old-1 goes"]


def test_a_verdict_stays_where_it_was_given() -> None:
    """Teaches: what comes after it is no reason for it."""
    verdict = Line(0, "", "all is well", objects=("Pod",))
    assert lines(event("a", "is made", 1), verdict, event("b", "is made", 2)) == [
        "a is made",
        "all is well",
        "b is made",
    ]


def test_a_count_stands_where_it_was_reached() -> None:
    """Teaches: six updates are one growth, told when the last has happened."""
    counts = [event("a", "has", n, ms=n, type_=What.PODS_COUNTED) for n in (1, 3)]
    assert lines(counts[0], event("b", "is made", 2), counts[1]) == ["b is made", "a a has"]


def test_a_moment_is_half_a_second() -> None:
    """Teaches: what comes later is news."""
    assert lines(event("a", "ends", 1), event("b", "ends", 2, ms=500)) == ["a ends", "b ends"]
