"""The figure of the scheduler, and the lessons that show it."""

import json
import shutil

import pytest
import yaml

from kubesim.history.recording import ATTEMPT
from kubesim.presentation.figures.amounts import format_range
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.scheduler import SchedulerFigure
from kubesim.presentation.figures.scheduling_rules import REQUIRED, required_labels
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario
from kubesim.scheduler.framework.status import unschedulable
from kubesim.scheduler.plugins import inter_pod_affinity, node_affinity
from kubesim.scheduler.plugins.node_resources_fit import TOO_MANY_PODS
from kubesim.scheduler.plugins.node_unschedulable import UNSCHEDULABLE
from kubesim.scheduler.plugins.pod_topology_spread import MISSING_LABEL
from kubesim.scheduler.plugins.taint_toleration import UNTOLERATED
from tests.presentation.figures.scripted import Script
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of

LESSON = "choosing-a-node"


def verdicts(stop):
    return [node.verdict for node in final_state(stop).nodes]


def with_nodes(*nodes):
    specs = [
        {"name": f"node-{number}", "cpu": cpu, "memory": "8292Mi", "labels": {"disk": disk}}
        for number, (cpu, disk) in enumerate(nodes, 1)
    ]
    return f"cluster.nodes={json.dumps(specs)}"


def test_one_attempt_is_revealed_over_several_stops():
    stops, warnings = lesson_stops(LESSON)
    assert warnings == []
    assert verdicts(stops["A Pending Pod"]) == ["", "", "", ""]
    assert verdicts(stops["Filter: resources"]) == ["resources", "", "", ""]
    assert verdicts(stops["Filter: node affinity"]) == ["resources", "node-affinity", "feasible", "feasible"]
    scores = [
        [list(node.scores) for node in final_state(stops[title]).nodes[2:]]
        for title in ("Filter: node affinity", "Score: free resources", "Score: the total")
    ]
    assert scores == [[[], []], [[25], [50]], [[25, 15], [50, 0]]]
    assert stops["Score: the total"].highlighted == ("Node node-4",)


def test_an_untolerated_taint_is_shown_by_its_short_name():
    taint = {"key": "example.com/gpu", "value": "true", "effect": "NoSchedule"}
    nodes = yaml.safe_load(find_scenario(LESSON).read_bytes())["spec"]["cluster"]["nodes"]
    nodes.append({"name": "node-5", "taints": [taint]})
    stops, _ = lesson_stops(LESSON, f"cluster.nodes={json.dumps(nodes)}")
    row = final_state(stops["Bind"]).nodes[-1]
    assert (row.heading, row.detail) == ("Untolerated taint", "gpu=true:NoSchedule")


def test_a_pod_reaches_its_node_only_after_the_binding():
    stops, _ = lesson_stops(LESSON)
    on_node = [[each.pod.letter for each in frame.state.nodes[3].pods] for frame in stops["Bind"].frames]
    assert on_node == [["E"], ["E", "F"]]
    assert labels_of(stops["Bind"]) == ["bind F to node-4"]
    assert labels_of(stops["The kubelet starts it"]) == ["ADDED Pod F"]


def test_a_rejection_disappears_when_a_pod_leaves_the_node():
    stops, _ = lesson_stops(LESSON)
    details = [node.detail for node in final_state(stops["No feasible node"]).nodes]
    assert details == ["only 0.5 CPU left", "does not match disk=ssd", "Pod G is here", "Pod F is here"]
    assert verdicts(stops["CPU becomes free"]) == ["", "node-affinity", "anti-affinity", "anti-affinity"]


def test_the_pod_that_does_not_fit_is_wider_than_the_room_on_each_node():
    stops, warnings = lesson_stops("pending-for-lack-of-cpu")
    state = final_state(stops["Insufficient CPU"])
    assert warnings == []
    assert (state.subject.share, state.is_bound) == (0.4, False)
    assert [[each.share for each in node.pods] for node in state.nodes] == [[0.4, 0.4], [0.4, 0.4]]
    assert "0.8 CPU free, but no node has more than 0.4 CPU" in stops["Insufficient CPU"].words.say


def test_the_figure_and_the_sentences_follow_the_nodes():
    stops, _ = lesson_stops(LESSON, with_nodes((4, "ssd"), (4, "ssd"), (8, "ssd"), (4, "hdd")))
    assert "rules out node-4" in stops["Filter: node affinity"].words.say
    assert [node.limit for node in final_state(stops["Bind"]).nodes] == [0.5, 0.5, 1, 0.5]
    assert final_state(stops["Bind"]).allocatable == "4 to 8 CPUs"
    assert "node-2" in stops["Bind"].words.say
    assert "Score: the total" not in stops  # No node has the image.


def test_memory_is_drawn_if_only_memory_is_insufficient(tmp_path):
    lesson = shutil.copytree(find_scenario("pending-for-lack-of-cpu").parent, tmp_path / "pending-for-lack-of-cpu")
    manifest = lesson / "manifests" / "batch.yaml"
    manifest.write_text(manifest.read_text().replace("800m", "10m").replace("128Mi", "1536Mi"))
    stops, _ = stops_of(rows_of(lesson / "scenario.yaml"))
    assert [each.small_share for each in final_state(stops[0]).nodes] == [0, 0]
    state = final_state(stops[1])
    assert (state.resource, state.lines) == ("Memory", ["Pod E requests 1.5 GiB of memory"])
    assert state.nodes[0].detail == "only 924 MiB left"


@pytest.fixture(scope="module")
def memory_stops(tmp_path_factory):
    """The second of two workloads requests only memory, and the first requests nothing."""
    path = tmp_path_factory.mktemp("memory") / "scenario.yaml"
    container = {"name": "db", "image": "nginx:1.27", "resources": {"requests": {"memory": "1Gi"}}}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db"}, "spec": {"containers": [container]}}
    path.with_name("db.yaml").write_text(json.dumps(pod))
    path.write_text("""
        apiVersion: kubesim.dev/v1alpha1
        kind: Scenario
        metadata: {name: memory}
        spec:
          title: Memory
          cluster: {nodes: 1}
          until: 10s
          steps:
            - {at: 0s, kubectl: "create deployment web --image=nginx:1.27", stops: []}
            - at: 2s
              kubectl: apply -f db.yaml
              stops:
                - {see: attempt, figure: scheduler, mark: filter, title: Fits, say: "{request}"}
                - {after: 1s, title: Bound, say: Bound.}
            - at: 5s
              kubectl: scale deployment web --replicas=2
              stops:
                - {see: attempt, title: No requests, say: No requests.}
    """)
    return stops_of(rows_of(path))[0]


def test_memory_is_drawn_if_pods_request_only_memory(memory_stops):
    fits, _, without_requests = map(final_state, memory_stops)
    assert (fits.resource, fits.lines) == ("Memory", ["Pod B requests 1 GiB of memory"])
    assert memory_stops[0].words.say == "1 GiB"
    assert (without_requests.resource, without_requests.lines) == ("Memory", ["Pod C requests no memory"])


def test_a_pod_keeps_the_colour_that_other_figures_give_it(memory_stops):
    _, bound, later = map(final_state, memory_stops)
    assert (bound.subject.pod.colour, later.subject.pod.colour) == (3, 1)
    assert [state.nodes[0].pods[0].pod.colour for state in (bound, later)] == [3, 3]


def test_a_range_of_amounts_repeats_its_unit_only_if_the_units_differ():
    gibibyte = 1000 * 2**30
    assert format_range(2000, 2000, "cpu") == "2 CPUs"
    assert format_range(500, 2000, "cpu") == "0.5 to 2 CPUs"
    assert format_range(gibibyte // 2, 2 * gibibyte, "memory") == "512 MiB to 2 GiB"


def test_a_large_cluster_shows_the_best_two_nodes_and_one_for_each_reason():
    stops, _ = lesson_stops(LESSON, with_nodes(*[(4, "hdd" if number % 3 == 1 else "ssd") for number in range(12)]))
    state = final_state(stops["Filter: anti-affinity"])
    assert sorted(node.heading for node in state.nodes) == [
        "",
        "",
        "Insufficient cpu",
        "Node affinity",
        "Pod anti-affinity",
    ]
    assert state.footnote == "+7 nodes. Feasible: 6 of 12 evaluated."


def test_a_recording_without_attempts_still_shows_the_bindings():
    rows = [row for row in rows_of(find_scenario(LESSON)) if "attempt" not in row]
    stops = {stop.words.title: stop for stop in stops_of(rows)[0]}
    assert labels_of(stops["Bind"]) == ["bind F to node-4"]
    assert verdicts(stops["Bind"]) == ["", "", "", ""]


def test_a_preemption_shows_the_priorities_and_has_room_for_the_whole_pod():
    stops, _ = lesson_stops("preemption", seed=1)
    state = final_state(stops["Preemption"])
    assert [each.priority for each in (state.subject, *state.nodes[0].pods)] == [10000, 100, 100]
    assert labels_of(stops["Preemption"])[-1] == "delete Pod D"
    assert {frame.state.reach for stop in stops.values() for frame in stop.frames} == {1.4}


def test_bin_packing_fills_the_fullest_node_first():
    stops, _ = lesson_stops("bin-packing-or-spreading", seed=1)
    nodes = final_state(stops["Bin packing"]).nodes
    assert ["".join(each.pod.letter for each in node.packed) for node in nodes] == ["ABCDE", "F", "G"]


def rejected(plugin, status, spec):
    """A Pod does not fit the only node, which has Pod A in another namespace and Pod B in the same."""
    script = Script(SchedulerFigure)
    script.write("Node n")
    for key in ("Pod other/a", "Pod default/b"):
        script.write(key, spec={"nodeName": "n"})
    script.write("Pod default/c", spec=spec)
    entry = {"reasons": list(status.reasons), "plugin": plugin, "words": "recorded", "nodes": ["n"]}
    script.record(ATTEMPT, pod="default/c", table={"rejected": [entry]})
    return script


@pytest.mark.parametrize(
    ("plugin", "status", "verdict", "heading"),
    [
        ("NodeResourcesFit", unschedulable("Insufficient memory"), "resources", "Insufficient memory"),
        ("NodeResourcesFit", unschedulable(TOO_MANY_PODS, "Insufficient cpu"), "filter", "Too many pods"),
        ("NodeAffinity", node_affinity.DID_NOT_MATCH, "node-affinity", "Node affinity"),
        ("NodeAffinity", node_affinity.ENFORCED, "filter", "NodeAffinity"),
        ("NodeAffinity", node_affinity.CONFLICTING_TERMS, "filter", "NodeAffinity"),
        ("InterPodAffinity", inter_pod_affinity.AFFINITY_RULES, "filter", "Pod affinity"),
        ("InterPodAffinity", inter_pod_affinity.ANTI_AFFINITY_RULES, "anti-affinity", "Pod anti-affinity"),
        ("InterPodAffinity", inter_pod_affinity.EXISTING_ANTI_AFFINITY_RULES, "anti-affinity", "Pod anti-affinity"),
        ("TaintToleration", UNTOLERATED, "filter", "Untolerated taint"),
        ("PodTopologySpread", MISSING_LABEL, "filter", "Topology spread"),
        ("VolumeBinding", unschedulable('persistentvolumeclaim "taint-demo" not found'), "filter", "VolumeBinding"),
        ("Licenses", unschedulable("Insufficient licenses"), "filter", "Licenses"),
        ("Licenses", unschedulable(), "filter", "Licenses"),
    ],
)
def test_a_rejection_is_shown_as_the_rule_that_its_plugin_has_checked(plugin, status, verdict, heading):
    [node] = rejected(plugin, status, {}).state().nodes
    assert (node.verdict, node.heading) == (verdict, heading)


@pytest.mark.parametrize(
    ("plugin", "status", "heading"),
    [("NodeResourcesFit", unschedulable("Insufficient cpu"), ""), ("NodeUnschedulable", UNSCHEDULABLE, "Cordoned")],
)
def test_a_rejection_that_does_not_depend_on_pods_stays_when_one_leaves(plugin, status, heading):
    script = rejected(plugin, status, {})
    script.write("Pod default/b", "DELETED", spec={"nodeName": "n"})
    assert script.state().nodes[0].heading == heading


@pytest.mark.parametrize(("scope", "detail"), [({}, "Pod B is here"), ({"namespaces": ["third"]}, "recorded")])
def test_anti_affinity_blames_no_pod_outside_its_namespaces(scope, detail):
    term = {"labelSelector": {}, "topologyKey": "zone", **scope}
    spec = {"affinity": {"podAntiAffinity": {REQUIRED: [term]}}}
    script = rejected("InterPodAffinity", inter_pod_affinity.ANTI_AFFINITY_RULES, spec)
    assert script.state().nodes[0].detail == detail


def test_a_node_selector_applies_to_all_terms_of_a_node_affinity():
    terms = [{"matchExpressions": [{"key": "zone", "operator": "In", "values": [zone]}]} for zone in "ab"]
    spec = {"nodeSelector": {"disk": "ssd"}, "affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": terms}}}}
    assert required_labels(spec)[1] == "disk=ssd, (zone=a or zone=b)"


@pytest.mark.parametrize(("spec", "stage"), [({}, "Queue"), ({"nodeName": "node-1"}, "")])
def test_the_live_figure_shows_another_pending_pod_after_its_pod_is_deleted(spec, stage):
    script = Script(SchedulerFigure)
    script.write("Pod default/a", spec=spec)
    script.write("Pod default/b")
    script.write("Pod default/b", "DELETED")
    assert script.figure.state(Focus(is_live=True)).stage == stage
