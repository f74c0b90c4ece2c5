"""The total order of the moments of a recording."""

from hypothesis import given
from hypothesis import strategies as st

from kubesim.history.moment_order import MomentOrder
from kubesim.history.recording.moments import Write
from tests.presentation.stops.rows import decision, line, record, step, write


def moments_of(rows):
    order = MomentOrder()
    for row in rows:
        order.add(row)
    return order.take()


def kinds_of(rows):
    return [type(moment.source).__name__ for moment in moments_of(rows)]


def test_a_row_follows_the_revision_in_its_after_even_if_that_write_is_recorded_later():
    rows = [step(1, after=4), record(1, after=5), write(1, 5), write(1, 6, name="b")]
    assert kinds_of(rows) == ["StepStart", "Write", "Record", "Write"]


def test_a_line_about_writes_follows_the_last_of_them_although_it_was_held_back():
    held = line(1, "created", "change", revisions=[5, 6]) | {"t": 1.5}
    rows = [write(1, 5), write(1, 6, name="b"), write(1, 7, name="c"), held]
    assert kinds_of(rows) == ["Write", "Write", "Line", "Write"]


def test_a_deadline_follows_everything_in_its_instant():
    assert kinds_of([line(1, "in 5 s", "output", due=6), write(1, 5)]) == ["Write", "Line"]


def test_initial_objects_come_first_whatever_their_time():
    moments = moments_of([step(0), write(9, 3, initial=True)])
    assert [(each.seconds, isinstance(each.source, Write)) for each in moments] == [(0, True), (0, False)]


def test_rows_of_an_old_recording_without_after_keep_the_order_of_the_file():
    old = {name: value for name, value in line(1, "created", "output").items() if name != "after"}
    assert kinds_of([write(1, 5), old, write(1, 6, name="b")]) == ["Write", "Line", "Write"]


def test_a_write_refers_to_the_decision_that_it_carries_out():
    decided, written = moments_of([*decision(1, 7, "a.b", "acts"), write(1, 5, decided=7)])
    assert written.source.origin.decision is decided.source


def test_unknown_rows_and_decisions_without_their_rule_are_ignored():
    assert moments_of([{"t": 0, "meta": {}}, decision(1, 1, "a.b", "acts")[1], {"t": 1, "record": {}}]) == []


@given(st.lists(st.tuples(st.sampled_from([0, 0, 0.3, 2]), st.sampled_from(["write", "record", "line"])), max_size=30))
def test_taking_moments_while_rows_arrive_gives_the_same_order_as_taking_them_at_the_end(events):
    rows, now, revision = [], 0, 0
    for delay, kind in events:
        now = round(now + delay, 6)
        revision += kind == "write"
        held = line(now, "text", "change", revisions=[revision]) | {"t": round(now + 0.5, 6)}
        made = {"write": write(now, revision, name=f"p{revision}"), "record": record(now, after=revision), "line": held}
        rows.append(made[kind])
    rows.sort(key=lambda row: row["t"])
    order = MomentOrder()
    taken = []
    for row in rows:
        order.add(row)
        taken += order.take(row["t"])
    taken += order.take()

    def summary(moments):
        return [
            (each.seconds, each.source.change.revision if isinstance(each.source, Write) else each.source)
            for each in moments
        ]

    assert summary(taken) == summary(moments_of(rows))
    assert [each.seconds for each in taken] == sorted(each.seconds for each in taken)
