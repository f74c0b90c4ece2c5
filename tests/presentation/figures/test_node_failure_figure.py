import shutil

import pytest

from kubesim.lessons.scenario import find_scenario
from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of

TOLERATION = """\
      tolerations:
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 120}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 120}
      containers:
"""


def letters(pods):
    return "".join(pod.letter if pod else "-" for pod in pods)


def test_the_api_and_the_machine_differ_until_the_pods_are_marked_not_ready():
    stops, _ = lesson_stops("node-failure")
    failed = {title: final_state(stop).nodes[1] for title, stop in stops.items()}
    assert [title for title, node in failed.items() if node.is_stale] == [
        "The node fails",
        "The grace period",
        "Ready=Unknown",
    ]
    assert [pod.state for pod in failed["The node fails"].pods if pod] == ["ready", "ready"]
    assert [pod.state for pod in failed["The node fails"].containers if pod] == ["stopped", "stopped"]


def test_pods_keep_their_places():
    stops, _ = lesson_stops("node-failure")
    first, last = (final_state(stops[title]) for title in ("A healthy cluster", "Recovery"))
    assert [letters(node.pods) for node in first.nodes] == ["BF-", "CD-", "AE-"]
    assert [letters(node.pods) for node in last.nodes] == ["BFH", "CD-", "AEG"]


def test_each_request_of_a_controller_travels_in_its_stop():
    stops, _ = lesson_stops("node-failure")
    assert labels_of(stops["Ready=Unknown"]) == ["set Ready=Unknown"]
    assert labels_of(stops["Eviction"]) == ["delete Pod C", "delete Pod D"]
    assert labels_of(stops["Scheduling"]) == ["bind G to node-3", "bind H to node-1"]


def test_sentences_and_figures_follow_the_replicas_the_toleration_and_the_nodes(tmp_path):
    folder = shutil.copytree(find_scenario("node-failure").parent, tmp_path / "node-failure")
    manifest = folder / "manifests" / "web.yaml"
    text = manifest.read_text().replace("replicas: 6", "replicas: 2").replace("      containers:\n", TOLERATION)
    manifest.write_text(text)
    found, warnings = stops_of(rows_of(folder / "scenario.yaml", "cluster.nodes=2", "expect=[]"))
    stops = {stop.words.title: stop for stop in found}
    assert warnings == []
    assert stops["A healthy cluster"].words.say.startswith("2 Pods of a web server run on 2 nodes.")
    assert "the taint for 2 min." in stops["The toleration"].words.say
    assert " is **evicted**" in stops["Eviction"].words.say
    assert "**2 min 46 s** after the failure" in stops["Recovery"].words.say
    state = final_state(stops["The toleration"])
    assert (len(state.nodes), state.desired, state.endpoint_count) == (2, 2, 1)
    assert state.nodes[1].toleration.seconds == 120


@pytest.mark.parametrize("fault", ["{stop: kubelet/node-2}", "{partition: [node-2, control-plane]}"])
def test_containers_keep_running_if_only_the_heartbeats_stop(fault):
    stops, _ = lesson_stops("node-failure", f"steps.1.fault={fault}", "expect=[]")
    node = final_state(stops["The toleration"]).nodes[1]
    assert [pod.state for pod in node.pods if pod] == ["notReady", "notReady"]
    assert [pod.state for pod in node.containers if pod] == ["ready", "ready"]
    assert node.is_stale


def test_a_large_cluster_shows_the_failed_node_and_summarises_the_others():
    stops, _ = lesson_stops("node-failure", "cluster.nodes=40", "steps.1.fault={crash: node-33}", "expect=[]")
    state = final_state(stops["Ready=Unknown"])
    assert "node-33" in [node.name for node in state.nodes]
    assert state.other_nodes[:2] == ["+38 nodes", "38 Ready"]


def test_a_second_workload_is_drawn_too_and_the_counted_one_is_named():
    commands = "[apply -f manifests/web.yaml, create deployment db --image=redis:7 --replicas=1]"
    stops, _ = lesson_stops("node-failure", f"steps.0.kubectl={commands}", "expect=[]")
    state = final_state(stops["The node fails"])
    assert sum(len(letters(node.pods).replace("-", "")) for node in state.nodes) == 7
    assert state.workload in ("ReplicaSet web", "ReplicaSet db")


def test_a_partitioned_node_has_no_failed_endpoints():
    stops, _ = lesson_stops("node-failure", "steps.1.fault={partition: [node-2, control-plane]}", "expect=[]")
    assert stops["The grace period"].words.say.endswith("of which 0 cannot answer.")


def test_a_rollback_does_not_recolour_pods():
    steps = [
        "{kubectl: create deployment web --image=nginx:1.27}",
        "{at: 10s, kubectl: set image deployment/web nginx=nginx:1.28, stops: [{after: 0s, title: Before, say: x}]}",
        "{at: 10.1s, kubectl: rollout undo deployment/web, stops: [{after: 5s, title: After, say: x}]}",
    ]
    stops, _ = lesson_stops("node-failure", f"steps=[{', '.join(steps)}]", "expect=[]", "until=30s")
    colours = [
        {pod.letter: pod.colour for node in final_state(stops[title]).nodes for pod in node.pods if pod}
        for title in ("Before", "After")
    ]
    assert colours[0] == {"A": 1, "B": 2}
    assert colours[1]["A"] == 1


def test_a_replica_set_keeps_its_replicas_until_the_deployment_controller_scales_it():
    stops, _ = lesson_stops("controller-manager-down")
    assert [final_state(stops[title]).desired for title in ("A node fails", "The failure is noticed")] == [3, 5]


@pytest.mark.full("library")
@pytest.mark.parametrize(("lesson", "titles"), [("kubelet-down", ["Kubelets report"]), ("node-failure", [])])
def test_only_a_question_before_the_failure_hides_the_grace_period(lesson, titles):
    stops, _ = lesson_stops(lesson, seed=1)
    assert [title for title in list(stops)[:4] if final_state(stops[title]).hides_grace] == titles
