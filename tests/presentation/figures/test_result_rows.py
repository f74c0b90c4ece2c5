"""The rows of results of the figure `request-path`, for requests that cause calls."""

import json

import pytest

from kubesim.presentation.figures.client_requests import Result
from kubesim.presentation.figures.request_path.result_rows import Place, ResultLog, rows_of
from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops import lessons
from tests.presentation.stops.lessons import final_state

TIERS = ("front", "back", "db")
IMAGES = {"front:1": {"calls": ["back:80"]}, "back:1": {"calls": ["db:80"]}}
STOP = {"figure": "request-path", "show": ["service/front", "service/db"], "say": "{failed_requests} of {requests}."}
SETUP = [
    *(f"create deployment {name} --image={name}:1 --port=80" for name in TIERS),
    *(f"expose deployment {name}" for name in TIERS),
]


def record(directory, rate):
    """Cuts off db from second 30 to 45, and stops every 1.3 s."""
    stops = [STOP | {"after": "1.3s", "title": f"Stop {number}"} for number in range(11)]
    link = ["node of deployment/back", "node of deployment/db"]
    steps = [
        {"kubectl": SETUP, "stops": []},
        {"at": 30, "fault": {"partition": link}, "stops": stops},
        {"at": 45, "fault": {"repair": link}, "stops": stops},
    ]
    return record_steps(directory, rate, steps)


def stops_after(directory, commands, *, setup=(), rate=3, **changes):
    """Runs commands in second 30, and then stops every 1.3 s."""
    stops = [STOP | changes | {"after": "1.3s", "title": f"Stop {number}"} for number in range(22)]
    steps = [{"kubectl": [*SETUP, *setup], "stops": []}, {"at": 30, "kubectl": commands, "stops": stops}]
    return stops_of(record_steps(directory, rate, steps))[0]


def record_steps(directory, rate, steps):
    traffic = [{"name": "users", "to": "http://front", "at": 15, "rate": rate}]
    spec = {"title": "Rows", "cluster": {"nodes": 3, "images": IMAGES}, "until": 62, "steps": steps, "traffic": traffic}
    document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "rows"}, "spec": spec}
    path = directory / "scenario.yaml"
    path.write_text(json.dumps(document))
    return lessons.rows_of(path, seed=1)


@pytest.fixture(scope="module")
def rows(tmp_path_factory):
    return record(tmp_path_factory.mktemp("rows"), rate=3)


@pytest.fixture(scope="module")
def stops(rows):
    return stops_of(rows)[0]


def failures_of(flow):
    return [bool(each.failure) for each in flow.results]


def test_in_every_frame_the_calls_are_those_of_the_drawn_requests(stops):
    states = [frame.state for stop in stops for frame in stop.frames if len(frame.state.flows) == 2]
    assert {tuple(each.title.partition(" → ")[2] for each in state.flows) for state in states} == {("front", "db")}
    assert {sum(failures_of(state.flows[1])) for state in states} == set(range(21))
    for requests, calls in (state.flows for state in states):
        assert failures_of(requests) == failures_of(calls)
        assert (requests.is_sample, calls.is_sample) == (False, False)


def test_a_sentence_counts_the_drawn_requests(stops):
    assert len(stops) == 22
    for stop in stops:
        assert stop.words.say == f"{sum(failures_of(final_state(stop).flows[0]))} of 20."


def test_a_request_that_times_out_in_a_later_tier_does_not_blame_the_first_pod(stops):
    state = final_state(stops[5])
    assert [(each.trail.is_lost, each.trail.is_relayed) for each in state.flows] == [(True, True), (True, False)]
    assert not any(each.has_failed for each in state.groups[0].backends)


def test_the_results_of_heavy_traffic_are_marked_as_a_sample(tmp_path):
    for stop in stops_of(record(tmp_path, rate=20))[0]:
        requests, calls = final_state(stop).flows
        assert (requests.is_sample, calls.is_sample) == (True, True)
        assert failures_of(requests) == failures_of(calls)


def test_the_drawn_call_is_like_the_last_result_of_its_row(tmp_path):
    setup = ["scale deployment db --replicas=2"]
    closed = ["run closed --image=nginx --labels=app=db --command -- sleep 1000"]
    outcomes = set()
    for stop in stops_after(tmp_path, closed, setup=setup):
        state = final_state(stop)
        calls = state.flows[1]
        letters = {each.pod.key: each.pod.letter for group in state.groups for each in group.backends}
        last = calls.results[-1]
        outcomes.add((last.letter, last.failure))
        assert calls.trail.response == (last.failure or "HTTP 200")
        assert last.failure or letters[calls.trail.pod] == last.letter
    assert len(outcomes) == 3


def test_a_sentence_does_not_count_the_failed_lookups_of_a_tier(tmp_path):
    stop = stops_after(tmp_path, ["delete service db"], show=["service/front"])[-1]
    assert final_state(stop).flows[1].trail.end == "dns"
    assert stop.words.say == "20 of 20."


def test_a_cause_beyond_the_drawn_tiers_is_named_at_the_last_of_them(tmp_path):
    stop = stops_after(tmp_path, ["scale deployment db --replicas=0"], show=["service/front", "service/back"])[-1]
    trails = [(each.trail.reason, each.trail.is_consequence) for each in final_state(stop).flows]
    assert trails == [("call to back fails", True), ("call to db fails", False)]


def test_a_success_before_the_period_of_the_rows_has_no_trail(tmp_path):
    stops = stops_after(tmp_path, ["delete service back"])
    calls = [flow for stop in stops for frame in stop.frames for flow in frame.state.flows[1:]]
    assert {(each.is_earlier, each.trail is None) for each in calls} == {(False, False), (True, True)}
    assert failures_of(calls[-1]) == [False]


def test_a_row_leaves_out_the_results_that_are_older_than_those_of_a_full_row():
    frequent, rare, finished = ResultLog(), ResultLog(), ResultLog()
    finished.add(Place(1, 0.5), Result())
    finished.add(Place(1, 1), Result(failure="refused"))
    for second in range(2, 41):
        frequent.add(Place(second, second), Result())
        if second % 5 == 0:
            rare.add(Place(second, second), Result(failure="refused" if second <= 20 else ""))
    rows = rows_of([frequent, rare, finished])
    assert [each.results for each in rows] == [[Result()] * 20, [Result()] * 4, [Result(failure="refused")]]
    assert [each.is_before_period for each in rows] == [False, False, True]
