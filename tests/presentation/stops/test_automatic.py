"""The stops of steps without written ones."""

import json
import re
from functools import cache
from pathlib import Path

import pytest

from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.recording import read_recording
from kubesim.history.recording.moments import recorded
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario
from tests.presentation.stops.lessons import rows_of
from tests.presentation.stops.rows import decision, end, line, said, step, streamed, write

GOLDEN = Path(__file__).parents[2] / "golden"
ASK = {"question": "Why?"}


@cache
def automatic(name):
    """The automatic stops of a lesson, even if it has written ones."""
    rows = rows_of(find_scenario(name))
    return stops_of({key: value for key, value in row.items() if key != "stops"} for row in rows)[0]


def titles(stops):
    return [each.words.title for each in stops]


def test_a_say_is_shown_when_its_action_has_happened():
    action = [line(5, "kubectl run a", "step"), write(5, 1, by="kubectl"), line(5, "pod/a created", "output", after=1)]
    ((only,), _) = stops_of([step(5), line(5, "A **Pod** {a}."), *action, end(9)])
    assert (only.words.title, only.words.say) == ("kubectl run", "A **Pod** {a}.")
    assert (only.command, only.output, only.highlighted) == ("kubectl run a", ["pod/a created"], ["Pod default/a"])


def test_a_skipped_packet_step_sends_no_requests():
    skipped = line(5, "node-1 → web: skipped on a real cluster", "output", actor="packet")
    assert said([step(5), skipped, end(9)])[0] == [
        (5, "The requests from node-1 to web are skipped on a real cluster.")
    ]


def test_an_eviction_for_a_storage_limit_is_not_called_node_pressure():
    rows = [step(0), *decision(1, 1, "kubelet.termination.evicted-storage-limit", "acts"), end(9)]
    assert titles(stops_of(rows, draws=False)[0]) == ["Storage limit exceeded"]


def test_a_say_with_a_question_is_shown_before_its_action():
    action = [line(5, "kubectl run a", "step"), write(5, 1, by="kubectl")]
    (first, second), _ = stops_of([step(5), line(5, "Text."), line(5, "Why?", "ask", ask=ASK), *action, end(9)])
    assert (first.words.say, first.words.ask, first.command, first.revision) == ("Text.", ASK, "", 0)
    assert (second.words.say, second.revision) == ("You run `kubectl run a`.", 1)


@pytest.mark.parametrize(("lasts", "expected"), [(4, []), (6, [(1, "The scheduler has seen Pod A.")])])
def test_a_wait_is_shown_only_if_it_lasts(lasts, expected):
    rows = [step(0), write(0, 1), *decision(1, 1, "a.waits", "waits"), *decision(1 + lasts, 2, "a.idle", "settled")]
    assert [each for each in said([*rows, end(60)])[0] if each[0] == 1] == expected


def test_a_reconcile_that_does_nothing_is_not_shown():
    rows = [step(0), line(0, "Text."), *decision(5, 1, "deployment.complete", "settled"), end(9)]
    assert said(rows)[0] == [(0, "Text.")]


@pytest.mark.parametrize("rule", ["preemption.victim.custom", "eviction.granted", "admission.rejected"])
def test_every_preemption_eviction_and_refusal_is_shown_but_not_its_retries(rule):
    rows = [step(0)]
    for number in range(80):
        rows += decision(1 + 2 * number, number + 1, rule, "acts", subject=f"Pod default/web-{number // 2}")
    assert [text for _, text in said([*rows, end(200)])[0]] == [
        f"The scheduler has seen Pod web-{n}." for n in range(40)
    ]


def test_a_refusal_is_shown_for_every_workload_however_long_the_step_is():
    rows = [step(0)]
    for number in range(20):
        rows += decision(1 + 2 * number, number + 1, "a.refuses", "refuses", subject=f"Pod default/app{number}")
    assert len(said([*rows, end(99)])[0]) == 20


def test_the_replacement_of_an_evicted_pod_is_shown():
    found = titles(automatic("memory-pressure"))
    assert found[found.index("Node-pressure eviction") + 1] == "Pod creation"


def test_a_rule_whose_text_does_not_name_its_actor_gets_one():
    rows = [step(0), *decision(1, 1, "a.b", "refuses", "The value is {value}.", value="*x*"), end(9)]
    assert said(rows)[0] == [(1, r"The scheduler reports that the value is \*x\*.")]


def test_a_stop_appears_a_few_seconds_after_its_moment():
    rows = [step(0), *decision(1, 1, "a.waits", "waits"), *({"t": t} for t in range(2, 60))]
    assert [appeared for appeared, _ in streamed(rows)[0]] == [8]


def test_growing_back_offs_are_kept():
    delays = [
        re.search(r"for (.*) before", each.words.say)[1]
        for each in automatic("crash-loop")
        if "backs off" in each.words.say
    ]
    assert delays == ["10 s", "20 s", "40 s", "1 min 20 s", "2 min 40 s", "5 min"]


def test_a_preemption_names_both_workloads_and_highlights_the_victim():
    (stop,) = [each for each in automatic("preemption") if each.words.title == "Preemption"]
    assert re.fullmatch(
        r"`checkout` has .* than `report` .* the scheduler preempts Pod [A-D] .* for Pod E\.", stop.words.say
    )
    assert re.search(r"for Pod E \(\w{5}\)\.", stop.named_words.say)
    assert [key.rsplit("-", 2)[0] for key in stop.highlighted] == ["Pod default/report"]


def test_a_drain_shows_each_eviction_and_the_refusal():
    assert [title for title in titles(automatic("drain")) if "Evict" in title] == [
        "Eviction",
        "Eviction refused",
        "Eviction",
    ]


@pytest.mark.parametrize("name", ["crash-loop", "preemption", "drain", "node-failure"])
def test_stops_are_few_short_and_complete(name):
    stops = automatic(name)
    assert len(stops) <= 20
    for stop in stops:
        assert 1 <= len(stop.words.title.split()) <= 4
        assert stop.words.ask or stop.words.say.endswith(".")
        assert stop.is_script or (stop.actor and stop.highlighted), stop.words
        assert stop.is_script or not re.search(r"Pods? [a-z]+-\w+", stop.words.say)


@pytest.mark.parametrize("path", ["stored/untyped-lines", "real-runs/real-node-failure-1.34.3"])
def test_old_and_real_recordings_show_a_node_failure(path):
    stops, _ = stops_of(read_recording(GOLDEN / f"{path}.jsonl.gz"))
    story = ["Crash", "No heartbeat", "Ready=Unknown", "NoExecute taint", "Toleration", "Eviction"]
    assert [title for title in titles(stops) if title in story] == story
    assert titles(stops)[titles(stops).index("Eviction") :].count("Pod created") == 1
    assert list(stops[titles(stops).index("Crash")].highlighted) == ["Node node-2"]


def test_a_recording_without_steps_and_lines_gets_stops():
    rows = [row for row in rows_of(find_scenario("preemption")) if "step" not in row and "line" not in row]
    found = titles(stops_of(rows, draws=False)[0])
    assert "Deployment created" in found
    assert "Preemption" in found


@pytest.mark.parametrize(("lasts", "is_shown"), [(0, False), (4, False), (6, True)])
def test_a_pdb_that_requires_all_pods_is_shown_only_if_that_lasts(lasts, is_shown):
    pdb = {"text": "The controller refuses.", "subject": "PodDisruptionBudget default/web"}
    refuses = decision(1, 1, "pdb.requires-all-pods", "refuses", **pdb)
    rows = [step(0), *refuses, *decision(1 + lasts, 2, "pdb.allows", "settled", **pdb), end(60)]
    assert ((1, "The controller refuses.") in said(rows)[0]) == is_shown


@pytest.mark.parametrize(
    ("nodes", "words"), [("zxy", "z, x and y"), ("zzz", "z"), ("zxz", "2 nodes (x and z)")], ids=["each", "one", "some"]
)
def test_the_nodes_of_bound_pods_are_listed_in_the_order_of_the_pods(nodes, words):
    rows = [step(0), *(write(1, n, name=name) for n, name in enumerate("abc", 1))]
    for n, (name, node) in enumerate(zip("abc", nodes, strict=True), 4):
        rows.append(write(3, n, name=name, verb="MODIFIED"))
        rows[-1]["object"]["spec"]["nodeName"] = node
    assert said([*rows, end(9)])[0][-1][1].endswith(f" to {words}.")


@pytest.mark.parametrize(
    ("rule", "title"),
    [
        ("endpoints.some-ready", "Service endpoints"),  # A scale-up reaches it, too.
        ("kubelet.container.still-ready", "Probe failure"),
        ("cluster-autoscaler.scale-up.max-size", "No node added"),
        ("taint-eviction.delete-failed", "Eviction failed"),
        ("raft.lost-quorum", "Leader steps down"),  # The other members may have a quorum.
    ],
)
def test_a_title_does_not_claim_what_did_not_happen(rule, title):
    assert titles(stops_of([step(0), *decision(1, 1, rule, "waits"), end(9)], draws=False)[0])[-1] == title


def test_a_shortened_list_of_blockers_is_not_counted():
    declared, decided = decision(1, 1, "a.waits", "waits", "The scheduler waits for {waits_for}.")
    decided["decision"]["waitsFor"] = [f"Job default/{name}" for name in "abcde"]
    assert (1, "The scheduler waits for Job a, Job b, Job c and others.") in said([step(0), declared, decided, end(9)])[
        0
    ]


@pytest.mark.parametrize(("node", "words"), [("x", "This also affects"), ("y", "The situation is similar for")])
def test_the_cause_of_one_pod_is_not_attributed_to_another(node, words):
    first = decision(1, 1, "a.b", "acts", "Node {node} restarted.", "Pod default/web-0", node="x")
    second = decision(1, 2, "a.b", "acts", "Node {node} restarted.", "Pod default/web-1", node=node)
    assert (1, f"Node x restarted. {words} Pod web-1.") in said([step(0), *first, *second, end(9)])[0]


@pytest.mark.parametrize("rule", ["scheduler.taint", "runtime.load.overloaded"])
def test_a_long_lesson_still_shows_pending_and_overloaded_pods(rule):
    rows = [step(0)]
    for number in range(1, 15):
        rows += decision(2 * number, number, "a.refuses", "refuses", subject=f"Pod default/app{number}")
    rows += decision(40, 15, rule, "waits", subject="Pod default/web")
    rows += decision(50, 16, rule, "waits", subject="Pod default/db")
    assert [seconds for seconds, _ in said([*rows, end(99)])[0]][-2:] == [40, 50]


def test_a_recovery_is_not_the_last_word_if_the_overload_returns():
    rows = [step(0)]
    for number in range(1, 20, 2):
        rows += decision(10 * number, number, "runtime.load.overloaded", "waits")
        rows += decision(10 * number + 10, number + 1, "runtime.load.recovered", "settled")
    found = titles(stops_of([*rows[:-2], end(300)], draws=False)[0])
    assert found == ["Container overloaded", "Container recovered", "Container overloaded"]


@pytest.mark.parametrize(
    ("rule", "create", "expected"),
    [("rolling-update", 1, ["Surge Pod"]), ("rolling-update", 0, []), ("sync-nodes", 0, [])],
)
def test_a_sync_of_a_daemon_set_is_shown_if_it_creates_pods(rule, create, expected):
    rows = [step(0), line(0, "Text."), *decision(1, 1, f"daemonset.{rule}", "acts", create=create), end(9)]
    assert titles(stops_of(rows, draws=False)[0])[1:] == expected


def test_a_leader_has_voted_for_itself_even_if_it_has_counted_other_votes_first():
    elected = decision(1, 1, "raft.elected", "acts", subject="Member c", granted=["a", "b"], term=2, quorum=2, voters=3)
    assert said([step(0), *elected, end(9)])[0][-1][1].startswith("c has voted for itself")


def test_a_warning_without_an_actor_is_a_sentence():
    rows = [step(0), line(1, "the command is interrupted", "warning"), end(9)]
    assert (1, "The command is interrupted.") in said(rows)[0]


@pytest.mark.parametrize("name", ["a", "b"])
def test_pods_of_several_namespaces_have_their_own_letters(name):
    rows = [write(1, 1), write(1, 2, name=name, namespace="shop")]
    rows += [write(3, 3, verb="MODIFIED"), write(3, 4, name=name, verb="MODIFIED", namespace="shop")]
    for row in rows:
        row["object"]["metadata"]["namespace"] = row["namespace"]
    for row in rows[2:]:
        row["object"]["spec"]["nodeName"] = "x"
    assert said([step(0), *rows, end(9)])[0][-1] == (3, "The scheduler binds Pods A and B to x.")


@pytest.mark.parametrize("before", [[], [line(5, "kubectl get pods", "step", after=1)]])
def test_the_result_of_a_packet_is_shown_with_the_letter_of_the_pod(before):
    packet = line(5, "x → web: answered by default/a on y: HTTP 200", "output", after=1, actor="packet")
    stops, _ = stops_of([step(0), write(0, 1), *before, packet, end(9)], draws=False)
    assert stops[-1].words.note.endswith("The result: answered by Pod A on y: HTTP 200.")


@pytest.mark.parametrize(
    ("action", "text"),
    [
        (line(1, "creates Pod web", "step", actor="lab"), "A step of the lab: creates Pod web."),
        (
            line(1, "skipped on a real cluster (save)", "fault", actor="etcd"),
            "The etcd action is skipped on a real cluster (save).",
        ),
        (
            line(1, "partition x ↔ *", "fault", type="fault", verb="partition", target="x", peer="*"),
            "x is partitioned from the rest of the cluster.",
        ),
    ],
)
def test_an_action_that_is_no_command_is_described(action, text):
    assert said([step(0), action, end(9)])[0] == [(1, text)]


def test_the_pods_of_numbered_jobs_are_not_attributed_to_the_first():
    rows = [step(0)]
    for n in (1, 2):
        rows += decision(1, n, "job.create-pods", "acts", "Job {name} needs a Pod.", f"Job default/work-{n}")
        rows.append(write(1, n, name=f"p{n}", decided=n))
    assert said([*rows, end(9)])[0] == [(1, "Job work-1 needs a Pod. This also affects Job work-2.")]


def test_an_unknown_writer_that_cordons_a_node_is_not_the_control_plane():
    rows = [write(0, 1, "Node", initial=True), write(5, 2, "Node", verb="MODIFIED")]
    rows[1]["object"]["spec"]["unschedulable"] = True
    assert said([*rows, end(9)])[0] == [(5, "A request to the API server cordons Node a.")]


def test_several_objects_are_named_with_the_plural_of_their_kind():
    rows = [write(1, n, "Policy", f"a-{n}", by="kubectl") for n in (1, 2)]
    assert said([*rows, end(9)])[0] == [(1, "A user creates Policies a-1 and a-2.")]


@pytest.mark.parametrize(("kind", "count"), [("Pod", 1), ("Event", 0)])
def test_the_events_that_a_terminating_namespace_rejects_get_no_stops(kind, count):
    rows = decision(1, 1, "admission.namespace-terminating", "refuses", subject=f"{kind} shop/a")
    assert len(said([step(0), *rows, end(9)])[0]) == count


def test_the_pods_of_a_terminating_namespace_have_their_letters():
    pod = write(0, 1, namespace="shop")
    pod["object"]["metadata"]["namespace"] = "shop"
    rows = decision(1, 1, "namespace.pods-remain", "waits", "The controller waits for Pod a.", "Namespace shop")
    assert said([step(0), pod, *rows, end(9)])[0][-1] == (1, "The controller waits for Pod A.")


@pytest.mark.parametrize(("namespace", "count"), [("default", 1), ("shop", 2)])
def test_a_rollout_step_includes_only_the_pods_of_its_namespace(namespace, count):
    rows = decision(1, 1, "deployment.revision.new", "acts", subject="Deployment default/w", replica_set="r", after=1)
    rows += decision(1, 2, "replicaset.scale-up", "acts", subject=f"ReplicaSet {namespace}/r")
    assert len(said([step(0), *rows, write(1, 1, decided=2), end(9)])[0]) == count


def test_the_heartbeats_of_a_recording_resume_after_the_restart_that_causes_it():
    rows = [step(60) | {"step": {"fault": {"restart": "x"}}}, {"t": 60, "lease_gap": {"node": "x", "seconds": 50}}]
    assert [each.type for each in narrate_moments(recorded(rows))][-2:] == ["fault", "heartbeat_resumed"]


@pytest.mark.parametrize("rule", ["statefulset.update-pod", "statefulset.scale-down", "statefulset.replace-terminated"])
def test_a_pod_that_a_stateful_set_deletes_has_one_stop(rule):
    rows = [step(0)]
    for number, subject in enumerate(("StatefulSet default/db", "Pod default/db-0"), 1):
        rows += decision(1, number, rule, "acts", "It deletes Pod {pod}.", subject, pod="db-0")
    assert said([*rows, end(9)])[0] == [(1, "It deletes Pod db-0.")]


@pytest.mark.parametrize("title", ["kubectl api-resources", "kubectl cluster-info", "kubectl set"])
def test_the_title_of_a_command_has_its_verb_but_no_flag(title):
    stops, _ = stops_of([step(0), line(0, f"{title} --help", "step"), end(9)], draws=False)
    assert titles(stops) == [title]


@pytest.mark.parametrize(
    ("rule", "is_shown"),
    [("taint-eviction.toleration-expired", False), ("eviction.granted", False), ("eviction.refused", True)],
)
def test_a_system_pod_has_a_stop_only_if_a_request_for_it_is_refused(rule, is_shown):
    rows = [step(0), *decision(1, 1, rule, "acts", subject="Pod kube-system/coredns"), end(9)]
    assert ("Pod coredns" in str(said(rows)[0])) == is_shown


def test_a_long_output_is_shortened_and_its_other_lines_are_counted():
    printed = [f"deployment.apps/my-release-webshop-{number} created" for number in range(15)]
    rows = [step(0), line(0, "kubectl apply -f a.yaml", "step"), *(line(0, each, "output") for each in printed), end(9)]
    (only,), _ = stops_of(rows, draws=False)
    assert only.output == [*printed[:11], "… 4 more lines"]


def test_the_late_error_of_a_command_highlights_kubectl():
    rows = [step(0), line(0, "kubectl wait", "step"), line(20, "kubectl failed: timed out", "output"), end(29)]
    assert [each.highlighted for each in stops_of(rows)[0]] == [["clients"], ["clients"]]


def test_a_failed_request_of_a_command_gets_a_stop_with_its_root_cause(tmp_path):
    commands = ["run web --image=nginx", "expose pod web --port=80 --target-port=8081", "run client --image=nginx"]
    request = {"at": "20s", "kubectl": "exec client -- curl -sS web", "mayFail": True}
    steps = [{"kubectl": commands}, request, request | {"at": "40s", "stops": []}]
    spec = {"title": "A wrong port", "cluster": {"nodes": 1}, "until": "45s", "steps": steps}
    head = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "port"}}
    (path := tmp_path / "scenario.yaml").write_text(json.dumps(head | {"spec": spec}))
    stops, _ = stops_of(rows_of(path), draws=False)
    [words] = [each.words for each in stops if each.words.title == "The request fails"]
    assert "targetPort 8081" in words.say
