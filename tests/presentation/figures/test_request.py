"""The figure of a request that passes the stages of the API server."""

import json

import pytest

from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.request import RequestFigure
from kubesim.presentation.stops.storyboard import stops_of
from tests.presentation.stops.lessons import final_state, labels_of, lesson_stops, rows_of

LESSON = "life-of-a-request"


def last_stop(tmp_path, before, command, refused="", **stop):
    """The stop of a command that runs after some others."""
    stop = {"title": "Stop", "say": "{client}: {status}", "see": "request", "figure": "request", "mark": "etcd"} | stop
    steps = [{"kubectl": before, "stops": []}, {"at": "10s", "kubectl": command, "refused": refused, "stops": [stop]}]
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "request"}}
    path = tmp_path / "scenario.yaml"
    path.write_text(json.dumps(scenario | {"spec": {"title": "A request", "until": "12s", "steps": steps}}))
    (found,), warnings = stops_of(rows_of(path))
    assert not warnings
    return found


def test_each_stop_of_the_first_request_opens_one_gate():
    stops, warnings = lesson_stops(LESSON)
    assert not warnings
    first = list(stops.values())[:6]
    assert [final_state(stop).gates.count("passed") for stop in first] == [0, 1, 2, 3, 4, 5]
    assert [len(final_state(stop).added) for stop in first] == [0, 0, 0, 3, 3, 3]
    assert [labels_of(stop) for stop in first] == [[]] * 6
    assert final_state(stops["A dry run"]).outcome == "answered"
    assert [list(stops[title].highlighted) for title in ("A dry run", "Stored")] == [["result"], ["etcd"]]


def test_a_question_shows_no_result():
    asking = [stop for stop in lesson_stops(LESSON)[0].values() if stop.words.ask]
    assert len(asking) == 3
    for stop in asking:
        state = final_state(stop)
        assert (set(state.gates), state.heading, list(state.added)) == ({"closed"}, "", [])


@pytest.mark.parametrize("selection", [{"see": "request pod"}, {"see": "", "after": "1s"}])
def test_a_request_waits_while_its_stages_are_the_choices_of_a_question(tmp_path, selection):
    choices = [{"text": "a", "mark": "authorization", "right": True}, {"text": "b", "mark": "etcd"}]
    ask = {"question": "Where?", "choices": choices}
    stop = last_stop(tmp_path, ["get pods"], "run a --image=nginx --as=joe", "forbidden", mark="", ask=ask, **selection)
    state = final_state(stop)
    assert (state.client, set(state.gates), state.heading, state.reply) == ("joe", {"closed"}, "", None)
    assert (labels_of(stop), list(stop.highlighted)) == ([], ["client"])


def test_the_error_is_sent_after_the_gate_has_refused():
    *_, refusal, reply = lesson_stops(LESSON)[0]["Forbidden"].frames
    assert (refusal.state.gates[:3], refusal.messages) == (["passed", "refused", "closed"], ())
    assert [(each.kind, each.label) for each in reply.messages] == [("error", "403 Forbidden")]


def test_a_pod_is_shown_as_it_was_sent_and_stored():
    state = final_state(lesson_stops(LESSON)[0]["The same stages"])
    assert state.sent[1].startswith("generateName: web-")
    assert (state.client, state.pod.letter, state.pod.caption) == ("replicaset-controller", "A", "Pending")


def test_the_figure_follows_another_user_and_another_refusal(tmp_path):
    before = ["create quota none --hard=pods=0", "create rolebinding joe --clusterrole=edit --user=joe"]
    stop = last_stop(tmp_path, before, "run a --image=nginx:1.27 --as=joe", "exceeded quota")
    state = final_state(stop)
    assert stop.words.say == "joe: 403 Forbidden"
    assert (state.gates, state.heading) == (["passed"] * 4 + ["refused"], "Refused by ResourceQuota")
    assert list(stop.highlighted) == ["validating"]


def test_a_read_skips_admission_and_validation(tmp_path):
    stop = last_stop(tmp_path, ["create configmap a"], "get configmap a")
    assert final_state(stop).gates == ["passed"] * 2 + ["skipped"] * 3


def test_only_the_selected_one_of_many_requests_is_drawn(tmp_path):
    command = "create deployment web --image=nginx:1.27 --replicas=30"
    stop = last_stop(tmp_path, ["create configmap a"], command, see="request pod", where={"verb": "create"}, all=True)
    assert len({frame.state.number for frame in stop.frames[1:]}) == 1
    assert (final_state(stop).verb, labels_of(stop)) == ("create", ["201 Created"])


def test_a_recording_without_requests_has_closed_gates():
    figure = RequestFigure(ClusterState())
    focus = Focus(mark="etcd")
    assert (list(figure.closing_frames(focus)), figure.values(focus)) == ([], {})
    assert set(figure.state(focus).gates) == {"closed"}
    assert figure.describe(figure.state(focus), focus) == "No request has been recorded."


def test_without_a_selection_the_latest_request_of_a_user_is_shown_with_its_response(tmp_path):
    stop = last_stop(tmp_path, ["create configmap a"], "run a --image=nginx:1.27", see="", mark="", after="1s")
    state = final_state(stop)
    assert (state.client, state.kind, state.reply.label) == ("kubectl", "Pod", "201 Created")


def lanes_of(stop):
    return {lane.label: lane.is_checked for lane in final_state(stop).check.lanes}


def test_a_policy_checks_a_subresource_only_if_it_lists_it_and_a_question_hides_that():
    stops, _ = lesson_stops("admission-policy", seed=1)
    scaling = [stops[title] for title in ("Another way", "A subresource", "Scaling is denied")]
    assert [lanes_of(stop)["deployments/scale"] for stop in scaling] == [None, False, True]
    assert [final_state(stop).check.has_refused for stop in scaling] == [False, False, True]


def test_a_pod_security_level_refuses_new_pods_but_not_a_stored_one():
    stops, _ = lesson_stops("pod-security", seed=1)
    assert lanes_of(stops["Admission"]) == {"new Pods in default": False}
    assert lanes_of(stops["A stricter level"]) == {"new Pods in default": True}
    assert [pod.letter for pod in final_state(stops["The Pod keeps running"]).check.stored] == ["A"]
    assert [final_state(stops[title]).is_refused for title in ("An outage", "Recovery")] == [True, False]


def test_a_webhook_is_drawn_with_its_pods_and_the_namespaces_that_it_selects():
    stops, _ = lesson_stops("webhook-down", seed=1)
    assert [len(final_state(stops[title]).check.servers) for title in ("A deadlock", "Recovery")] == [0, 1]
    assert lanes_of(stops["The fix"]) == {"create pods in default": True, "create pods in guard": True}
    assert lanes_of(stops["Recovery"]) == {"create pods in default": True, "create pods in guard": False}


@pytest.mark.parametrize(
    ("command", "is_skipped"),
    [
        ("create configmap b", False),
        ("create configmap exempt", True),
        ("label configmap a x=y", True),
        ("get configmap a", True),
    ],
)
def test_a_request_that_a_policy_skips_has_a_lane_without_a_barrier(tmp_path, command, is_skipped):
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}
    policy = {
        "matchConstraints": {"resourceRules": [rule]},
        "matchConditions": [{"name": "a", "expression": "object.metadata.name != 'exempt'"}],
        "validations": [{"expression": "true"}],
    }
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "p"}}
    for name, spec in {"Policy": policy, "PolicyBinding": {"policyName": "p", "validationActions": ["Deny"]}}.items():
        (tmp_path / f"{name}.json").write_text(json.dumps(head | {"kind": f"ValidatingAdmission{name}", "spec": spec}))
    before = ["apply -f Policy.json -f PolicyBinding.json", "create configmap a"]
    show = ["validatingadmissionpolicy/p"]
    stop = last_stop(tmp_path, before, command, show=show, see="request configmap", all=True)
    assert lanes_of(stop) == {"create some configmaps": True} | ({"this request": False} if is_skipped else {})


def test_a_check_changes_only_when_the_request_that_changes_it_is_stored(tmp_path):
    command = "label namespace a pod-security.kubernetes.io/enforce=baseline"
    stop = last_stop(tmp_path, ["create namespace a"], command, show=["namespace/a"], where={"verb": "patch"})
    states = [frame.state for frame in stop.frames if frame.state.check]
    assert {(each.outcome, each.check.lanes[0].is_checked) for each in states} == {("", False), ("stored", True)}


def test_an_object_with_a_finalizer_is_deleted_by_the_request_that_removes_it(tmp_path):
    patch = """patch configmap a --type=merge -p '{"metadata": {"finalizers": [%s]}}'"""
    commands = ["create configmap a", patch % '"example.com/keep"', "delete configmap a --wait=false", patch % ""]
    states = [final_state(last_stop(tmp_path, commands[:index], commands[index])) for index in (2, 3)]
    assert [(each.verb, each.heading) for each in states] == [
        ("delete", "Stored in etcd"),
        ("patch", "Deleted from etcd"),
    ]
    assert [each.is_deleted for each in states] == [False, True]
