"""The figure of a rolling update, and the stops of the lesson rolling-update."""

import shutil

import pytest

from kubesim.history.moment_order import MomentOrder
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.rolling_update import RollingUpdateFigure
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario
from tests.presentation.figures.scripted import Script
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of


def stops_with(spec, tmp_path):
    """The lesson's stops, with `spec` in the place of the Deployment's replicas."""
    lesson = shutil.copytree(find_scenario("rolling-update").parent, tmp_path / "rolling-update")
    manifest = lesson / "manifests" / "web.yaml"
    manifest.write_text(manifest.read_text("utf-8").replace("replicas: 8", spec), "utf-8")
    stops, _ = stops_of(rows_of(lesson / "scenario.yaml"))
    return {stop.words.title: stop for stop in stops}


def counts_of(layers):
    """The number of Pods, and of ready ones."""
    return sum(layer.count for layer in layers), sum(layer.count for layer in layers if layer.is_ready)


def test_a_replica_set_requests_its_pods_before_they_exist():
    stops, warnings = lesson_stops("rolling-update")
    state = final_state(stops["A new revision"])
    assert warnings == []
    assert ([card.replicas for card in state.sets], len(state.pods), state.requested) == ([8, 2], 8, 2)
    assert state.sets[1].colour == final_state(stops["Complete"]).pods[0].colour != state.sets[0].colour


def test_a_ready_pod_allows_one_step_down_and_then_one_step_up():
    stops, _ = lesson_stops("rolling-update")
    titles = ("Both limits are reached", "A Pod is ready", "The next step")
    assert [counts_of(final_state(stops[title]).layers) for title in titles] == [(10, 6), (10, 7), (10, 6)]
    routes = [message.route for frame in stops["The next step"].frames for message in frame.messages]
    assert (routes, labels_of(stops["The next step"])) == (["old", "new"], ["scale to 5", "scale to 5"])


def test_the_history_begins_before_the_rollout_and_stays_between_the_limits():
    stops, _ = lesson_stops("rolling-update")
    history = [counts_of(layers) for layers in final_state(stops["Complete"]).history]
    assert history[:3] == [(8, 8), (10, 6), (10, 7)]
    assert all(total <= 10 and ready >= 6 for total, ready in history)


def test_a_rollout_is_complete_only_at_its_end(stops):
    commands = [
        "create deployment web --image=nginx:1.27",
        "set image deployment/web nginx=nginx:1.28",
        "scale deployment web --replicas=2",
        "set image deployment/web nginx=INVALID",
    ]
    found = stops(*((each, {"figure": "rolling-update"}) for each in commands))
    assert [final_state(stop).is_complete for stop in found] == [False, True, True, False]


def test_the_sentences_and_the_limits_follow_the_manifest(tmp_path):
    stops = stops_with("replicas: 4\n  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}", tmp_path)
    assert "allows 1 extra Pod during" in stops["The upper limit"].words.say
    assert stops["Both limits are reached"].words.say.startswith("There are 5 Pods, and 3 are available.")
    assert (
        "never more than 5 Pods, not counting terminating Pods, and never fewer than 3" in stops["Complete"].words.say
    )


def test_a_large_rollout_is_counted_in_layers_without_single_pods(tmp_path):
    stop = stops_with("replicas: 20", tmp_path)["Both limits are reached"]
    state = final_state(stop)
    assert stop.words.say.startswith("There are 25 Pods, and 15 are available.")
    assert (state.pods, counts_of(state.layers), state.max_surge) == ([], (25, 15), 5)


def test_a_ready_pod_is_not_available_before_min_ready_seconds(tmp_path):
    stops = stops_with("replicas: 4\n  minReadySeconds: 10", tmp_path)
    assert any(frame.state.available == 0 < counts_of(frame.state.layers)[1] for frame in stops["A Deployment"].frames)


def test_pods_that_exist_at_the_start_are_counted_even_if_they_precede_their_replica_set():
    rows = rows_of(find_scenario("rolling-update"))
    latest = {(row["kind"], row["name"]): row for row in rows if "verb" in row and row["t"] < 60}
    cluster, order = ClusterState(), MomentOrder()
    figure = RollingUpdateFigure(cluster)
    for revision, row in enumerate(reversed(latest.values()), 1):
        order.add(row | {"verb": "ADDED", "initial": True, "rev": revision})
    for moment in order.take():
        cluster.observe(moment)
        figure.observe(moment)
    assert counts_of(figure.state(Focus()).layers) == (8, 8)


def test_the_progress_deadline_is_drawn_from_its_stop_until_the_recovery():
    stops, _ = lesson_stops("stuck-rollout", seed=1)
    deadline = final_state(stops["The progress deadline"]).deadline
    assert (deadline.seconds, deadline.due) == (60, None)
    assert [final_state(stops[title]).deadline for title in ("The rollout is stuck", "Recovery")] == [None, None]
    assert labels_of(stops["A rollback"]) == ["reuse"]


def test_the_requests_panel_counts_the_failures_of_each_destination():
    stops, _ = lesson_stops("recreate-or-roll", seed=1)
    rows = final_state(stops["No failed request"]).traffic
    assert {row.to: row.failed > 0 for row in rows} == {"graceful": False, "recreated": True, "rolling": True}
    assert [sum(row.samples) for row in rows] == [row.failed for row in rows]


def test_a_deployment_that_is_created_again_counts_its_pods(stops):
    create = "create deployment web --image=nginx:1.27"
    commands = [create, "delete deployment web", create, "delete deployment web --cascade=orphan", create]
    found = stops(*((each, {"figure": "rolling-update"}) for each in commands))
    assert [counts_of(final_state(stop).layers)[0] for stop in found] == [1, 0, 1, 0, 1]


def with_revisions(*revisions):
    """A Deployment with one replica of each revision, which is a list of images."""
    script = Script(RollingUpdateFigure)
    script.write("Deployment default/web")
    for number, images in enumerate(revisions):
        template = {"spec": {"containers": [{"image": each} for each in images]}}
        script.write(f"ReplicaSet default/{number}", owner="Deployment/web", spec={"replicas": 1, "template": template})
    return script


@pytest.mark.parametrize(
    ("new", "shown"),
    [
        (["proxy", "app:2"], ["app:1", "app:2"]),
        (["proxy", "app:1"], ["proxy", "proxy"]),
        (["app:2"], ["proxy", "app:2"]),
    ],
)
def test_the_replica_sets_show_the_image_that_differs(new, shown):
    assert [card.image for card in with_revisions(["proxy", "app:1"], new).state().sets] == shown


def test_the_description_says_that_a_count_includes_older_replica_sets():
    description = with_revisions(["a"], ["b"], ["c"]).description()
    assert "(b) requests 2 Pods, together with 1 older ReplicaSet." in description
    assert "(c) requests 1 Pod." in description
