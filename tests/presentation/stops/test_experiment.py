"""The automatic stops of an experiment, from written rows."""

from pathlib import Path

import pytest

from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import Line
from kubesim.presentation.stops.experiment import ExperimentOutline, ExperimentStops
from kubesim.presentation.stops.experiment_text import plain_spec
from kubesim.presentation.stops.news import News, Rank
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.outcomes import experiment_of
from kubesim.scenario.experiment.outline import outline_of
from kubesim.scenario.running.traffic import OVERLOADED
from tests.presentation.stops.rows import decision, end, step, write


def test_a_run_shows_its_first_outage_with_the_recovery_and_none_of_the_set_up() -> None:
    lines = []
    for seconds in (0, 20, 40, 60):
        lines.append(Line(seconds + 1, "traffic/users", "requests fail: timed out", style="warning"))
        lines.append(
            Line(seconds + 12, "traffic/users", "1 request has failed; requests succeed again", style="change")
        )
    meta = {"t": 0, "meta": {"experiment": {"begin": 20}}}
    stops, _ = stops_of([meta, *({"t": line.seconds, "line": line.as_row()} for line in lines)], draws=False)
    assert [stop.seconds for stop in stops] == [21, 32]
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


def test_an_overloaded_pod_is_explained_by_the_random_choice_and_a_delayed_metric() -> None:
    news = News(Rank.NOTABLE, "outage", "", [Line(1, "traffic/users", f"requests fail: {OVERLOADED}")])
    alone = plain_spec(news, has_autoscaler=False)
    scaled = plain_spec(news, has_autoscaler=True)
    assert alone is not None
    assert scaled is not None
    assert "at random" in alone.note
    assert "metric" not in alone.note
    assert "metric is delayed" in scaled.note


def test_the_remarks_before_both_waves_highlight_the_load() -> None:
    loaded = load_scenario(Path(__file__).parents[3] / "scenarios/experiments/01-autoscaling/scenario.yaml")
    spec = loaded.scenario.spec
    outline = outline_of(experiment_of(loaded), spec, loaded.case)
    stops = ExperimentStops(ExperimentOutline(**outline))
    for index, seconds in enumerate((90, *(each.at for each in spec.steps if each.say))):
        stops.add(index, Moment(seconds, Line(seconds, "", "A remark.", style="say")))
    assert [cue.spec.mark for cue in stops.take(spec.until)] == ["", "requests", "requests"]
