"""The figure of the control loop, and the stops of the lesson desired-and-actual-state."""

from kubesim.presentation.figures.control_loop import PODS_MAX, Reconcile
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops

LESSON = "desired-and-actual-state"


def with_replicas(count):
    return lesson_stops(LESSON, f"steps.0.kubectl=create deployment web --image=nginx:1.27 --replicas={count}")


def states_of(objects):
    return {pod.letter: pod.state for pod in objects.pods if pod}


def test_a_deletion_is_stored_then_observed_then_compared_and_only_then_acted_on():
    stops, warnings = lesson_stops(LESSON)
    deleted, observed, compared, acted = (
        final_state(stops[title]) for title in ("A Pod is deleted", "Observe", "Compare", "Act")
    )
    assert warnings == []
    assert (states_of(deleted.stored)["C"], states_of(deleted.cached)["C"]) == ("terminating", "ready")
    assert (observed.cached, observed.reconcile) == (observed.stored, Reconcile(3, 3, ""))
    assert compared.reconcile == Reconcile(3, 2, "")
    assert acted.reconcile == Reconcile(3, 2, "create 1 Pod")
    assert set(states_of(acted.stored)) - set(states_of(acted.cached)) == {"D"}
    assert labels_of(stops["Act"]) + labels_of(stops["The loop closes"]) == ["create Pod D", "Pod D was added"]


def test_a_stopped_controller_has_no_cache_and_fills_it_with_a_list():
    stops, _ = lesson_stops(LESSON)
    stopped, restarted = final_state(stops["The difference remains"]), final_state(stops["The same comparison"])
    assert (stopped.status, stopped.cached.pods, stopped.reconcile) == ("stopped", [], None)
    assert labels_of(stops["The same comparison"]) == ["list of 2 Pods"]
    assert (restarted.status, restarted.cached) == ("running", restarted.stored)


def test_the_sentences_and_the_comparison_follow_the_number_of_replicas():
    stops, warnings = with_replicas(4)
    assert warnings == []
    assert ": 4 Pods should run." in stops["Desired state"].words.say
    assert Reconcile(4, 0, "create 4 Pods") in [frame.state.reconcile for frame in stops["A controller"].frames]
    state = final_state(stops["A controller"])
    assert (states_of(state.cached), state.reconcile) == (states_of(state.stored), Reconcile(4, 4, ""))


def test_pods_without_a_place_are_counted():
    stops, _ = with_replicas(30)
    state = final_state(stops["The states match"])
    assert (len(state.stored.pods), state.stored.hidden) == (PODS_MAX, 30 - PODS_MAX)
    assert (state.cached, state.reconcile) == (state.stored, Reconcile(30, 30, ""))


def test_a_request_for_another_kind_of_workload_does_not_go_to_the_replica_set(stops):
    commands = ["create deployment web --image=nginx:1.27", "create job once --image=busybox"]
    [stop] = stops((commands, {"figure": "control-loop"}))
    assert "create Deployment" in labels_of(stop)
    assert "create Job" not in labels_of(stop)


def test_the_gaps_of_deleted_pods_close_only_when_the_loop_is_at_rest():
    stops, _ = lesson_stops(LESSON)
    states = [frame.state for stop in stops.values() for frame in stop.frames]
    with_gaps = [state for state in states if None in state.stored.pods]
    assert with_gaps
    assert [each for each in with_gaps if each.stored == each.cached and len(states_of(each.stored)) == 3] == []
