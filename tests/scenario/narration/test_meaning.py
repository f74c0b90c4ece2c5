"""How a single change to an object is narrated."""

from typing import Any

import pytest

from kubesim.api.resources import RESOURCES
from kubesim.api.stored import Stored
from kubesim.history.narration.causes import RecentChanges
from kubesim.history.narration.events import Fact
from kubesim.history.narration.meaning import facts_of_change, fallback_fact
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.narration.words import describe_reasons, text_of
from kubesim.history.recording import Change
from kubesim.history.recording.moments import FAULT, Heartbeat, Write, resource_made_up
from kubesim.sim import Origin, Record

READY = [{"type": "Ready", "status": "True"}]
NOT_READY = [{"type": "Ready", "status": "False"}]


def change(kind: str, old: dict[str, Any] | None, new: dict[str, Any], verb: str = "") -> Change:
    resource = next(row for row in RESOURCES if row.kind == kind)
    made = [
        Stored(number, {"metadata": {"name": "a", "namespace": "default"}, "spec": {}, "status": {}, **obj})
        for number, obj in enumerate((old or {}, new), 1)
    ]
    verb = verb or ("MODIFIED" if old is not None else "ADDED")
    return Change(0, verb, resource, made[0] if old is not None else None, made[1])


def told(found: Change) -> list[str]:
    return [text_of(fact) for fact in facts_of_change(found) if not fact.quiet]


@pytest.mark.parametrize(
    ("kind", "old", "new", "text"),
    [
        ("Pod", {}, {"spec": {"nodeName": "node-1"}}, "is bound to node-1"),
        ("Pod", {}, {"status": {"phase": "Running", "conditions": READY}}, "is Running and ready"),
        ("Pod", {}, {"status": {"phase": "Running"}}, "is Running"),
        (
            "Pod",
            {"status": {"phase": "Running", "conditions": READY}},
            {"status": {"phase": "Running", "conditions": NOT_READY}},
            "is not ready",
        ),
        (
            "Pod",
            {"status": {"phase": "Running", "conditions": READY}},
            {"status": {"phase": "Succeeded", "conditions": NOT_READY}},
            "has terminated: Succeeded",
        ),
        ("Deployment", {"spec": {"replicas": 3}}, {"spec": {"replicas": 10}}, "is scaled from 3 to 10"),
        ("Node", {}, {"spec": {"unschedulable": True}}, "is cordoned"),
        ("Node", {}, {"spec": {"taints": [{"key": "a/b", "effect": "NoExecute"}]}}, "gets the taint a/b:NoExecute"),
        ("Node", {"spec": {"taints": [{"key": "a", "effect": "NoExecute"}]}}, {}, "loses the taint a:NoExecute"),
        (
            "Node",
            {},
            {"status": {"conditions": [{"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"}]}},
            "is now Ready=Unknown (NodeStatusUnknown)",
        ),
        ("EndpointSlice", {}, {"endpoints": [{"conditions": {"ready": True}}]}, "now has 1 ready endpoint"),
        ("EndpointSlice", {}, {"endpoints": [{"conditions": {}}]}, "now has 1 ready endpoint"),
    ],
)
def test_a_change_is_narrated_in_kubernetes_terms(
    kind: str, old: dict[str, Any], new: dict[str, Any], text: str
) -> None:
    assert told(change(kind, old, new)) == [text]


def test_a_deletion_reports_its_grace_period() -> None:
    marked = {
        "metadata": {"name": "a", "namespace": "default", "deletionTimestamp": "t", "deletionGracePeriodSeconds": 30}
    }
    assert told(change("Pod", {}, marked)) == ["is deleted with a grace period of 30 s"]
    assert told(change("Pod", marked, marked, "DELETED")) == ["is gone"]


def whys(found: Change) -> list[tuple[str, str]]:
    return [(text_of(fact), describe_reasons(fact.why)) for fact in facts_of_change(found) if not fact.quiet]


def app(**status: Any) -> dict[str, Any]:
    return {"status": {"containerStatuses": [{"name": "app", **status}]}}


def test_a_restart_reports_how_the_container_exited() -> None:
    end = {"terminated": {"exitCode": 1}}
    why = "its container app exited with code 1"
    assert whys(change("Pod", {}, app(restartCount=1, lastState=end))) == [("has restarted 1 time", why)]
    back_off = {"reason": "CrashLoopBackOff", "message": "back-off 2m40s restarting failed container=app"}
    waiting = app(restartCount=1, lastState=end, state={"waiting": back_off})
    assert whys(change("Pod", {}, waiting))[-1] == ("is waiting: CrashLoopBackOff for 2 m 40 s", why)
    again = app(restartCount=2, lastState=end, state={"running": {}})
    assert whys(change("Pod", waiting, again)) == [("has restarted 2 times", "its back-off of 2 m 40 s has expired")]


def test_an_oom_kill_is_named_as_such() -> None:
    """Exit code 137 alone could be any SIGKILL."""
    killed = app(state={"terminated": {"exitCode": 137, "reason": "OOMKilled"}})
    old = {"status": {"conditions": READY, **app(state={"running": {}})["status"]}}
    why = "its container app was killed: OOMKilled, exit code 137"
    assert whys(change("Pod", old, killed)) == [("is not ready", why)]


def test_a_new_template_names_its_new_images() -> None:
    old, new = ({"spec": {"template": {"spec": {"containers": [{"image": image}]}}}} for image in ("a:1", "a:2"))
    assert told(change("Deployment", old, new)) == ["has a new Pod template with a:2"]


def event(reason: str, message: str, count: int = 1, type_: str = "Normal") -> list[Fact]:
    obj = {
        "involvedObject": {"kind": "Pod", "name": "web-1"},
        "reason": reason,
        "message": message,
        "count": count,
        "type": type_,
    }
    return facts_of_change(change("Event", None, obj))


def test_an_event_is_attributed_to_its_object_and_narrated_once() -> None:
    (fact,) = event("BackOff", "Back-off restarting", type_="Warning")
    assert (fact.kind, fact.name, text_of(fact)) == ("Pod", "web-1", "BackOff: Back-off restarting")
    assert fact.warning
    assert event("BackOff", "Back-off restarting", 2, "Warning")[0].quiet
    assert text_of(event("BackOff", "Back-off restarting", 2, "Warning")[0]).endswith("(2 times)")


def test_events_that_duplicate_an_object_change_are_hidden_by_default() -> None:
    assert event("NodeNotReady", "Node is not ready", type_="Warning")[0].quiet
    assert event("Scheduled", "Successfully assigned default/web-1 to node-1")[0].quiet


def test_image_pulls_are_narrated_briefly() -> None:
    long = 'Successfully pulled image "nginx:1.27" in 1.05s (1.05s including waiting). Image size: 72000000 bytes.'
    assert text_of(event("Pulled", long)[0]) == "pulled the image nginx:1.27 in 1.05s"
    present = 'Container image "nginx:1.27" already present on machine and can be accessed by the pod'
    assert text_of(event("Pulled", present)[0]) == "uses the cached image nginx:1.27"


def test_leases_service_accounts_and_system_namespaces_are_hidden_by_default() -> None:
    assert told(change("Lease", None, {})) == []
    assert told(change("Pod", None, {"metadata": {"name": "a", "namespace": "kube-system"}})) == []
    assert told(change("Pod", None, {})) == ["is created"]
    assert told(change("Deployment", None, {"spec": {"replicas": 1}})) == ["is created with 1 replica"]


def test_a_condition_is_narrated_when_it_becomes_true_but_not_unknown() -> None:
    """All conditions of an unreachable node become Unknown, and narrating Ready is enough."""

    def node(status: str) -> dict[str, Any]:
        return {"status": {"conditions": [{"type": "MemoryPressure", "status": status, "reason": status}]}}

    assert told(change("Node", node("False"), node("True"))) == ["is now MemoryPressure=True (True)"]
    assert told(change("Node", node("False"), node("Unknown"))) == []


@pytest.mark.parametrize(
    ("new", "text"),
    [
        ({"spec": {"selector": {"app": "a"}}}, "has a new selector"),
        ({"spec": {"volumeName": "a"}}, "is assigned a volume"),
        ({"metadata": {"name": "a", "namespace": "default", "labels": {"a": "b"}}}, "has changed labels"),
        ({}, "has a new status"),
    ],
)
def test_a_change_without_a_line_is_described_by_the_changed_field(new: dict[str, Any], text: str) -> None:
    """Such a change still needs a description when it is the cause of another one."""
    assert text_of(fallback_fact(change("Service", {}, new))) == text


@pytest.mark.parametrize(("length", "told_times"), [(40, 2), (400, 1)])
def test_long_warnings_that_differ_only_in_a_generated_name_are_narrated_once(length: int, told_times: int) -> None:
    """A ReplicaSet retries with a new Pod name each time."""
    messages = [f'pods "web-{suffix}" is forbidden: {"x" * length}' for suffix in ("hz9q5", "vldp9")]
    assert len({event("FailedCreate", message, type_="Warning")[0].once for message in messages}) == told_times


@pytest.mark.parametrize("field", ["containerStatuses", "initContainerStatuses"])
def test_the_problems_of_an_init_container_are_narrated_too(field: str) -> None:
    end = {"terminated": {"exitCode": 1}}
    entry = {"name": "app", "restartCount": 1, "lastState": end, "state": {"waiting": {"reason": "CrashLoopBackOff"}}}
    assert told(change("Pod", {}, {"status": {field: [entry]}})) == [
        "has restarted 1 time",
        "is waiting: CrashLoopBackOff",
    ]
    failed = {"status": {"phase": "Failed", field: [{"name": "app", "state": end}]}}
    assert whys(change("Pod", {}, failed)) == [("has terminated: Failed", "its container app exited with code 1")]


def test_a_pod_fails_because_of_the_container_that_failed_and_not_the_last_one() -> None:
    ends = [{"name": name, "state": {"terminated": {"exitCode": code}}} for name, code in (("a", 1), ("b", 0))]
    old = {"status": {"containerStatuses": ends[:1]}}
    new = {"status": {"phase": "Failed", "containerStatuses": ends}}
    assert whys(change("Pod", old, new)) == [("has terminated: Failed", "its container a exited with code 1")]


@pytest.mark.parametrize(
    ("fields", "texts"),
    [
        ({"spec": {"template": {"spec": {"containers": [{"image": "a"}]}}}}, ["has a new Pod template with a"]),
        ({"spec": {"template": {"spec": {"containers": ["a"]}}}}, ["has a new Pod template"]),
        ({"spec": {"template": "Hello"}}, []),
        ({"spec": {"template": {"subject": "Hello"}}}, []),
        ({"spec": ["template"]}, []),
        ({"data": "text"}, []),
        ({"status": "ok"}, []),
    ],
)
def test_the_fields_of_a_custom_resource_can_have_any_type(fields: dict[str, Any], texts: list[str]) -> None:
    old = {"apiVersion": "example.com/v1", "metadata": {"name": "a"}}
    resource = resource_made_up(old, "Mail")
    assert told(Change(0, "ADDED", resource, None, Stored(2, old | fields))) == ["is created"]
    update = Change(0, "MODIFIED", resource, Stored(1, old), Stored(2, old | fields))
    assert told(update) == texts
    assert text_of(fallback_fact(update)).startswith("has a new")


@pytest.mark.parametrize(
    ("annotations", "why"), [({}, "the schedule of CronJob c"), ({"cronjob.kubernetes.io/instantiate": "manual"}, "")]
)
def test_a_job_that_a_user_creates_from_a_cron_job_is_not_scheduled(annotations: dict[str, str], why: str) -> None:
    owners = [{"kind": "CronJob", "name": "c", "controller": True}]
    job = {"metadata": {"name": "a", "annotations": annotations, "ownerReferences": owners}}
    assert whys(change("Job", None, job)) == [("is created", why)]


@pytest.mark.parametrize(
    ("toleration", "earlier", "deadlines"),
    [
        ({"key": "a", "value": "x"}, "", [60]),
        ({"key": "a", "value": "y"}, "", []),
        ({"key": "a", "value": "x", "tolerationSeconds": -1}, "", []),
        ({"operator": "Exists"}, "", [60]),
        ({"operator": "Exists"}, "b", []),  # A second taint does not restart the countdown.
    ],
)
def test_an_eviction_is_announced_when_its_countdown_begins(
    toleration: dict[str, Any], earlier: str, deadlines: list[int]
) -> None:
    def node(keys: str) -> dict[str, Any]:
        return {"spec": {"taints": [{"key": key, "value": "x", "effect": "NoExecute"} for key in keys]}}

    pod = {"spec": {"nodeName": "a", "tolerations": [{"tolerationSeconds": 60} | toleration]}}
    changes = [change("Pod", None, pod), change("Node", node(earlier), node(earlier + "a"))]
    lines = narrate_moments(Write(0, each, Origin(0, "", ())) for each in changes)
    assert [line.due for line in lines if line.due] == deadlines


def test_the_time_without_heartbeats_is_omitted_if_it_is_unknown() -> None:
    unknown = {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
    (line,) = narrate_moments([Write(0, change("Node", {}, unknown), Origin(0, "", ()))])
    assert line.because == "no heartbeat; the grace period is 50 s"


@pytest.mark.parametrize(("kind", "writer"), [("Pod", ""), ("Service", "kubectl")])
def test_a_deletion_was_missed_only_if_it_repeats_a_revision_of_its_object(kind: str, writer: str) -> None:
    """The revisions of other objects are used again after an etcd restore."""
    memory = RecentChanges()
    origin = Origin(0, "kubectl", ())
    memory.ingest(change(kind, None, {}), origin)
    assert memory.ingest(change("Pod", {}, {}, "DELETED"), origin).by == writer


@pytest.mark.parametrize(("other", "text"), [(0, "has restarted 1 time"), (2, "has restarted 1 time (container b)")])
def test_a_restart_count_names_its_container_if_another_one_has_restarted_too(other: int, text: str) -> None:
    def pod(restarts: int) -> dict[str, Any]:
        entries = [{"name": "a", "restartCount": other}, {"name": "b", "restartCount": restarts}]
        return {"status": {"containerStatuses": entries}}

    assert told(change("Pod", pod(0), pod(1))) == [text]


def test_a_pod_that_the_kubelet_terminates_does_not_fail_because_of_its_exit_code() -> None:
    entry = {"name": "a", "state": {"terminated": {"exitCode": 0}}}
    status = {"phase": "Failed", "reason": "DeadlineExceeded", "message": "Too late.", "containerStatuses": [entry]}
    assert whys(change("Pod", {}, {"status": status})) == [("has terminated: Failed (DeadlineExceeded)", "Too late")]


@pytest.mark.parametrize(("host", "is_announced"), [("control-plane", True), ("node-2", False)])
def test_deadlines_are_announced_again_after_the_control_plane_restarts(host: str, is_announced: bool) -> None:
    stop = Record(0, FAULT, {"verb": "stop", "name": "apiserver"})
    restart = Record(0, FAULT, {"verb": "restart", "name": host})
    lines = narrate_moments([stop, restart, Heartbeat(0, "node-1"), Heartbeat(20 * 10**9, "node-2")])
    assert ("Ready=Unknown" in lines[-1].text) == is_announced
