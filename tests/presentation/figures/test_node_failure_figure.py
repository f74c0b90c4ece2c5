import json
import shutil

import pytest

from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.node_failure import NodeFailureFigure
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario
from kubesim.sim.outages import OutageChange
from tests.presentation.figures.scripted import READY, Script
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


@pytest.mark.parametrize(("lesson", "titles"), [("kubelet-down", ["Kubelets report"]), ("node-failure", [])])
def test_only_a_question_before_the_failure_hides_the_grace_period(lesson, titles):
    stops, _ = lesson_stops(lesson, seed=1)
    assert [title for title in list(stops)[:4] if final_state(stops[title]).hides_grace] == titles


ON_NODE = {"spec": {"nodeName": "n"}, "status": READY}


@pytest.fixture
def script():
    """One node with the Pod of a StatefulSet."""
    script = Script(NodeFailureFigure)
    script.write("Node n", status=READY)
    script.write("StatefulSet default/db", spec={"replicas": 1})
    script.write("Pod default/db-0", owner="StatefulSet/db", **ON_NODE)
    return script


@pytest.mark.parametrize(
    ("kind", "fields", "desired"),
    [
        ("ReplicaSet", {"spec": {"replicas": 1}}, 1),
        ("ReplicaSet", {"spec": {"replicas": 3}, "owner": "Website/a"}, 3),
        ("DaemonSet", {"status": {"desiredNumberScheduled": 3}}, 3),
        ("Job", {}, 1),
    ],
)
def test_a_terminated_pod_is_neither_a_desired_nor_an_actual_replica(script, kind, fields, desired):
    script.write(f"{kind} default/a", **fields)
    script.write("Pod default/a-1", owner=f"{kind}/a", status={"phase": "Failed"})
    script.write("Pod default/a-2", owner=f"{kind}/a", **ON_NODE)
    assert script.description().endswith(f"{kind} a: {desired} desired, 1 actual.")


def test_the_previous_workload_is_shown_after_the_latest_is_deleted(script):
    for verb in ("ADDED", "DELETED"):
        script.write("Job default/a", verb)
    assert script.description().endswith("StatefulSet: 1 desired, 1 actual.")


@pytest.mark.parametrize(("stopped", "containers"), [("kubelet/n", "A--"), ("n", "---")])
def test_a_force_deleted_pod_keeps_running_without_its_kubelet(script, stopped, containers):
    script.observe(OutageChange(states={stopped: "stopped"}))
    script.write("Pod default/db-0", "DELETED")
    (node,) = script.state().nodes
    assert (letters(node.pods), letters(node.containers)) == ("---", containers)


@pytest.mark.parametrize(("stopped", "expected"), [("kubelet/n", "ready"), ("n", "stopped")])
def test_containers_keep_their_state_until_the_restarted_kubelet_reports_them(script, stopped, expected):
    def report(by, *, is_ready):
        status = {"phase": "Running", "containerStatuses": [{"name": "db", "ready": is_ready}]}
        script.write("Pod default/db-0", "MODIFIED", by=by, spec={"nodeName": "n"}, status=status)

    script.observe(OutageChange(states={stopped: "stopped"}))
    report("node-controller", is_ready=True)
    script.observe(OutageChange(states={stopped: "running"}))
    (node,) = script.state().nodes
    assert (node.machine, node.pods[0].state, node.containers[0].state) == ("running", "notReady", expected)
    report("kubelet/n", is_ready=False)
    assert script.state().nodes[0].containers[0].state == "starting"


def test_containers_run_again_in_a_real_clusters_recording_which_names_no_writers(script):
    script.observe(OutageChange(states={"n": "stopped"}))
    script.observe(OutageChange(states={"n": "running"}))
    script.write("Pod default/db-0", "MODIFIED", **ON_NODE)
    (node,) = script.state().nodes
    assert (node.containers[0].state, node.is_stale) == ("ready", False)


def test_a_node_that_is_shutting_down_still_reports_its_pods(script):
    script.observe(OutageChange(states={"n": "stopping"}))
    script.write("Pod default/db-0", "MODIFIED", spec={"nodeName": "n"}, status={"phase": "Succeeded"})
    assert not script.state().nodes[0].is_stale


def test_a_taint_of_the_user_does_not_stand_for_that_of_the_failure(script):
    taints = [{"key": key, "effect": "NoExecute"} for key in ("dedicated", "node.kubernetes.io/unreachable")]
    script.observe(OutageChange(states={"n": "stopped"}))
    for count, expected in ((1, ("dedicated", None)), (2, ("unreachable", 0))):
        script.write("Node n", "MODIFIED", spec={"taints": taints[:count]}, status=READY)
        assert (script.state().nodes[0].taint, script.state().outage.tainted) == expected


def test_a_stopped_controller_manager_announces_no_eviction(script):
    script.decide("taint-eviction-controller", "Pod default/db-0", "taint-eviction.countdown", seconds=60)
    assert "evicted in 60 s" in script.description()
    script.observe(OutageChange(states={"controller-manager": "stopped"}))
    assert "evicted" not in script.description()


@pytest.mark.parametrize(("namespace", "app", "count"), [("default", "a", 0), ("default", "b", None), ("x", "a", None)])
def test_endpoints_are_counted_only_for_a_workload_that_a_service_selects(script, namespace, app, count):
    script.write(f"Service {namespace}/s", spec={"selector": {"app": app}})
    script.write(f"EndpointSlice {namespace}/s-1")
    script.write("Job default/a", spec={"template": {"metadata": {"labels": {"app": "a"}}}})
    assert script.state().endpoint_count == count


def test_unscheduled_pods_that_are_not_drawn_are_counted(script):
    for number in range(10):
        script.write(f"Pod default/p-{number}", owner="StatefulSet/db")
    assert script.state().hidden_unscheduled == 8


def test_a_system_pod_does_not_select_a_workload_whose_pods_are_not_drawn(script):
    script.write("ReplicaSet kube-system/coredns", spec={"replicas": 2})
    script.write("Pod kube-system/coredns-1", owner="ReplicaSet/coredns", **ON_NODE)
    assert script.figure.state(Focus(["Pod kube-system/coredns-1"])) == script.state()


def test_only_its_own_pending_pods_wait_in_the_card_of_a_workload(script):
    script.write("Pod default/other", status={"phase": "Pending"})
    assert not any(script.state().unscheduled)
    script.write("Pod default/db-1", owner="StatefulSet/db", status={"phase": "Pending"})
    assert [pod.key for pod in script.state().unscheduled if pod] == ["Pod default/db-1"]


@pytest.mark.parametrize(("shown", "letters_drawn"), [("a", "AC"), ("b", "BD"), ("ab", "ABCD"), ("", "ABCD")])
def test_only_the_requests_about_nodes_and_the_shown_workloads_are_drawn(tmp_path, shown, letters_drawn):
    setup = [f"create deployment {name} --image=nginx --port=80" for name in "ab"]
    setup += [f"expose deployment {name}" for name in "ab"]
    stop = {"figure": "node-failure", "show": [f"deployment/{name}" for name in shown], "title": "Later", "say": "."}
    steps = [
        {"kubectl": ["cordon node-2", *setup], "stops": []},
        {"at": 20, "kubectl": ["uncordon node-2"], "stops": []},
        {"at": 30, "fault": {"crash": "node-1"}, "stops": [stop | {"after": after} for after in ("1m", "6m")]},
    ]
    spec = {"title": "Two workloads", "cluster": {"nodes": 2}, "until": "8m", "steps": steps}
    document = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "two"}, "spec": spec}
    (tmp_path / "scenario.yaml").write_text(json.dumps(document))
    labels = [label for each in stops_of(rows_of(tmp_path / "scenario.yaml"))[0] for label in labels_of(each)]
    assert "set Ready=Unknown" in labels
    assert {word for label in labels for word in label.split() if len(word) == 1} == set(letters_drawn)
    # Each failed Pod is marked by the node lifecycle controller, and then in its EndpointSlice.
    assert sum(label.endswith("is not ready") for label in labels) == 2 * len(shown or "ab")
