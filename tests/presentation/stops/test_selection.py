"""Which moment a written stop selects, and when it is omitted."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops.rows import end, record, said, step, stop, streamed, write


def request(code, **fields):
    return stop("request", "{code} {name}", where={"code": code}, **fields)


def run(stops, *codes, until=60):
    """One request every ten seconds."""
    records = [record(10 * n, code=code, kind="Pod", name=f"p{n}") for n, code in enumerate(codes, 1)]
    return [step(0, stops=stops), *records, end(until)]


def test_a_stop_selects_the_first_match_after_the_previous_stop():
    assert said(run([request(404), request(200)], 200, 404, 200, 200)) == ([(20, "404 p2"), (30, "200 p3")], [])


def test_all_runs_to_the_last_match_and_names_every_object():
    assert said(run([stop("request", "{names}", all=True)], 200, 200)) == ([(20, "p1 and p2")], [])


def test_after_runs_on_and_a_stop_without_see_keeps_the_previous_values():
    stops = [request(200, after=5), stop(say="{name} after {elapsed} s", after=1.5)]
    assert said(run(stops, 200)) == ([(15, "200 p1"), (16.5, "p1 after 16 s")], [])


@pytest.mark.parametrize(("seconds", "words"), [(371.6, "6 min 11 s"), (9.5, "9 s"), (0.5, "500 ms")])
def test_an_elapsed_time_agrees_with_the_clock(seconds, words):
    rows = [step(0, stops=[stop("request", "{elapsed:duration}")]), record(seconds), end(400)]
    ((_, text),), _ = said(rows)
    assert text.split() == words.split()


def test_the_owner_tells_a_pod_from_those_of_a_workload_with_a_longer_name():
    def created(t, deployment):
        row = write(t, t, name=f"{deployment}-5d4f-x")
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"{deployment}-5d4f", "controller": True}
        row["object"]["metadata"] |= {"labels": {"pod-template-hash": "5d4f"}, "ownerReferences": [owner]}
        return row

    stops = [stop("created pod", "{name}", where={"owner": "Deployment/db"})]
    assert said([step(0, stops=stops), created(1, "db-admin"), created(2, "db"), end(9)]) == ([(2, "db-5d4f-x")], [])


def test_a_stop_does_not_select_a_moment_of_the_next_step():
    stops, warnings = said([step(0, stops=[request(200)]), step(5, 1, []), record(10), end(20)])
    assert (stops, warnings) == (
        [],
        ['steps.0.stops.0 is omitted: no "request" with these values happens in this step'],
    )


def test_a_missing_stop_takes_only_those_with_it_that_depend_on_its_moment():
    stops, warnings = said(run([request(500), stop(), request(200)], 200))
    assert stops == [(10, "200 p1")]
    assert warnings[1:] == ["steps.0.stops.1 is omitted: the stop before it is omitted"]


def test_stops_out_of_order_are_both_omitted():
    assert said(run([request(404), request(200)], 200, 404)) == (
        [],
        [
            'steps.0.stops.0 is omitted: its moment comes after "request", but it is written first',
            'steps.0.stops.1 is omitted: "request" happens only before the previous stop',
        ],
    )


def test_a_moment_that_does_not_happen_again_omits_only_its_own_stop():
    stops, warnings = said(run([request(200), request(404), request(200)], 200, 404))
    assert stops == [(10, "200 p1"), (20, "404 p2")]
    assert warnings == ['steps.0.stops.2 is omitted: "request" does not happen again after the previous stop']


def test_the_warning_names_an_unknown_key_of_where():
    (warning,) = said(run([stop("request", where={"code": 200, "nmae": "p1"})], 200))[1]
    assert """where: unknown value 'nmae'; did you mean "name"? (it has kind, name""" in warning


def test_a_stop_cannot_run_beyond_its_step():
    assert said(run([request(200, after=51)], 200))[1] == [
        "steps.0.stops.0 is omitted: the step ends before another 51 s have passed"
    ]


def test_a_system_object_is_selected_only_by_its_name():
    rows = [record(1, kind="Pod", name="dns", namespace="kube-system"), end(9)]
    assert said([step(0, stops=[stop("request pod")]), *rows])[0] == []
    assert said([step(0, stops=[stop("request pod/d*")]), *rows])[0] == [(1, "Text.")]


def test_a_pod_is_a_letter_and_with_its_name_for_the_terminal():
    rows = [step(0, stops=[stop("created pod", "Pods {pods}.", all=True)]), write(1, 1), write(2, 2, name="b"), end(9)]
    ((only,), _) = stops_of(rows)
    assert (only.words.say, only.named_words.say) == ("Pods A and B.", "Pods A (a) and B (b).")


@pytest.mark.parametrize("invalid", [{"see": "created nothing"}, {"where": 3}])
def test_a_recorded_stop_that_this_release_cannot_read_gives_a_warning(invalid):
    _, warnings = said([step(0, stops=[stop("request") | invalid]), end(9)])
    assert [each.partition(":")[0] for each in warnings] == ["steps.0.stops.0 is omitted"]


def test_a_stop_appears_while_its_step_runs_but_all_waits_for_the_end():
    found, _ = streamed(run([request(200), request(404, all=True)], 200, 404, 500, 500))
    assert [(appeared, each.seconds) for appeared, each in found] == [(20, 10), (60, 20)]


def test_a_stop_that_a_later_one_may_still_omit_waits_for_that_one():
    found, _ = streamed(run([request(404), request(200)], 200, 404, 500, 200, 500))
    assert [(appeared, each.seconds) for appeared, each in found] == [(50, 20), (50, 40)]


CODES = st.sampled_from([200, 404, 500])
AFTER = st.sampled_from([None, None, 0, 5, 15])
STOPS = st.builds(request, CODES, all=st.sampled_from([False, False, True]), after=AFTER) | st.builds(stop, after=AFTER)


@given(st.lists(STOPS, max_size=5), st.lists(CODES, max_size=8))
def test_every_stop_is_true_or_has_a_warning_and_a_live_run_agrees_with_its_recording(written, codes):
    rows = run(written, *codes, until=90)
    stops, warnings = stops_of(rows, draws=False)
    assert len(stops) + len(warnings) == len(written)
    assert [each.seconds for each in stops] == sorted(each.seconds for each in stops)
    for each in stops:
        if each.words.say != "Text.":
            code, name = each.words.say.split()
            number = int(name[1:])
            assert (codes[number - 1], 10 * number <= each.seconds) == (int(code), True)
    found, storyboard = streamed(rows)
    assert ([each for _, each in found], storyboard.warnings) == (stops, warnings)


def test_a_stop_does_not_select_a_moment_that_the_previous_stop_has_run_past():
    assert said(run([request(200, after=15), request(200)], 200, 200, 200)) == ([(25, "200 p1"), (30, "200 p3")], [])
