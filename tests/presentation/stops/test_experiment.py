"""The automatic stops of an experiment, from written rows."""

from __future__ import annotations

import pytest

from kubesim.history.narration.events import Line
from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops.rows import decision, end, step, write


def test_a_step_shows_the_beginning_of_its_first_outage_and_none_of_the_set_up() -> None:
    lines = []
    for seconds in (0, 20, 40, 60):
        lines.append(Line(seconds + 1, "traffic/users", "requests fail: timed out", style="warning"))
        lines.append(
            Line(seconds + 12, "traffic/users", "1 request has failed; requests succeed again", style="change")
        )
    meta = {"t": 0, "meta": {"experiment": {"begin": 20}}}
    stops, _ = stops_of([meta, *({"t": line.seconds, "line": line.as_row()} for line in lines)], draws=False)
    assert [stop.seconds for stop in stops] == [21]
    assert stops[0].words.say == "Requests begin to fail, because they get no response in time."


def test_a_remark_is_titled_after_its_mark_or_a_short_first_sentence() -> None:
    titles = {
        "The Pods run.": "The start",
        "Users arrive.": "Load rises",
        "The first wave is over. The load is low.": "The first wave is over",
        "The load is 1.5 times as high as before.": "Explanation",
        "The **load** falls.": "Explanation",
    }
    lines = [Line(10 * number, "", text, style="say") for number, text in enumerate(titles, 1)]
    meta = {"t": 0, "meta": {"experiment": {"begin": 10, "labels": [[20, "load rises"]]}}}
    stops, _ = stops_of([meta, *({"t": line.seconds, "line": line.as_row()} for line in lines)], draws=False)
    assert {stop.words.say: stop.words.title for stop in stops} == titles


@pytest.mark.parametrize(("max_surge", "has_limits"), [(1, True), (0, False)])
def test_only_a_rolling_update_promises_that_pods_stay_available(max_surge: int, *, has_limits: bool) -> None:
    limits = {"max_surge": max_surge, "max_unavailable": 0, "total_max": 3 + max_surge, "available_min": 3}
    rows = decision(1, 1, "deployment.revision.new", "acts", subject="Deployment default/web", revision=2, **limits)
    meta = {"t": 0, "meta": {"experiment": {}}}
    (stop,), _ = stops_of([meta, step(0), *rows, write(1, 1, "ReplicaSet", decided=1), end(9)], draws=False)
    assert ("at least 3 must stay available" in stop.words.note) == has_limits
