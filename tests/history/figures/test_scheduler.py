"""The figure of the scheduler, and the lessons that show it."""

import json
import shutil

from kubesim.history.stops.storyboard import stops_of
from kubesim.lessons.scenario import find_scenario
from tests.history.stops.lessons import final_state, labels_of, lesson_stops, rows_of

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
