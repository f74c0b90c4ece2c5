"""The pure functions of the Job controller: indexes, policies, the backoff and the order of deletion."""

import pytest

from kubesim.api.stored import Stored
from kubesim.api.views import Pod, PodFailurePolicy, SuccessPolicy, read
from kubesim.controllers.job import indexes
from kubesim.controllers.job.backoff import get_finished_time, get_remaining_time
from kubesim.controllers.job.policies import match_pod_failure_policy, match_success_policy
from kubesim.controllers.pod_ranking import DELETION_COST_ANNOTATION, get_job_pods_to_delete, get_pods_to_delete
from tests.controllers.harness import NOW, ago, edit, pod
from tests.decided import deciding

SIDECAR = {"initContainers": [{"name": "sidecar", "restartPolicy": "Always"}, {"name": "init"}]}


@pytest.mark.parametrize(
    ("text", "added", "expected", "count"),
    [
        ("", [], "", 0),
        ("0", [1], "0,1", 2),
        ("0,2", [1], "0-2", 3),
        ("0-4,7", [2, 9], "0-4,7,9", 7),
        ("1,8-12,14", [], "1,8,9", 3),
        ("3,10", [], "3", 1),
    ],
)
def test_indexes_below_completions_are_merged_into_ranges(text, added, expected, count):
    intervals = indexes.with_indexes(indexes.parse_indexes(text, 10), added)
    assert (indexes.format_indexes(intervals), indexes.count_indexes(intervals)) == (expected, count)


def test_the_pending_indexes_are_neither_finished_nor_active():
    assert indexes.first_pending_indexes([(1, 2)], [4, 20], 9, 7) == [0, 3, 5, 6]
    assert indexes.first_pending_indexes([(1, 2)], [], 2, 7) == [0, 3]
    assert [index for index in range(5) if indexes.has_index([(1, 3)], index)] == [1, 2, 3]


@pytest.mark.parametrize(
    ("text", "index", "count"), [("7", 7, 7), ("-1", None, 0), ("x", None, 0), ("2147483648", 2**31, 0)]
)
def test_an_invalid_annotation_is_no_index_and_no_failure(text, index, count):
    annotations = {indexes.COMPLETION_INDEX: text, indexes.FAILURE_COUNT: text}
    stored = Stored(1, pod("a", metadata={"annotations": annotations}))
    assert (indexes.get_completion_index(stored), indexes.failure_counts(stored)) == (index, (count, 0))


def test_an_indexed_pod_keeps_its_index_in_a_long_name_and_the_users_variable():
    own = {"env": [{"name": "JOB_COMPLETION_INDEX", "value": "x"}]}
    spec = {"initContainers": [{"env": [{"name": "A"}]}], "containers": [own]}
    built = indexes.indexed_pod({"metadata": {"annotations": {"a": "b"}}, "spec": spec}, "j" * 60, 12, None)
    assert built["metadata"]["generateName"] == "j" * 54 + "-12-"
    assert built["metadata"]["annotations"] == {"a": "b", indexes.COMPLETION_INDEX: "12"}
    assert [each["name"] for each in built["spec"]["initContainers"][0]["env"]] == ["A", "JOB_COMPLETION_INDEX"]
    assert built["spec"]["containers"] == [own]


def exited(name, code=0, seconds=0):
    return {"name": name, "state": {"terminated": {"exitCode": code, "finishedAt": ago(seconds)}}}


def exit_codes(operator, *values, **more):
    return {"onExitCodes": {"operator": operator, "values": list(values), **more}}


def patterns(*types, status="True"):
    return {"onPodConditions": [{"type": type_, "status": status} for type_ in types]}


@pytest.mark.parametrize(
    ("rule", "reason"),
    [
        (exit_codes("In", 2, 3), "Container c for pod default/a failed with exit code 2"),
        (exit_codes("In", 3), "Container init for pod default/a failed with exit code 3"),
        (exit_codes("In", 2, containerName="init"), None),
        (exit_codes("NotIn", 2), "Container init for pod default/a failed with exit code 3"),
        (exit_codes("NotIn", 2, 3), None),
        (patterns("B", "A"), "Pod default/a has condition A"),
        (patterns("A", status="False"), None),
        (patterns("C"), None),
    ],
)
def test_the_first_matching_rule_of_the_failure_policy_applies(rule, reason):
    status = {
        "containerStatuses": [{"name": "waiting"}, exited("fine"), exited("c", 2)],
        "initContainerStatuses": [exited("init", 3)],
        "conditions": [{"type": "A", "status": "True"}, {"type": "B", "status": "True"}],
    }
    rules = [{"action": "Count", **patterns("C")}, {"action": "FailJob", **rule}, {"action": "Ignore", **patterns("A")}]
    failed = read(pod("a", phase="Failed", status=status), Pod)
    expected = ("FailJob", True, f"{reason} matching FailJob rule at index 1") if reason else ("Ignore", False, "")
    assert match_pod_failure_policy(read({"rules": rules}, PodFailurePolicy), failed) == expected


@pytest.mark.parametrize(
    ("rule", "is_met"),
    [
        ({"succeededIndexes": "1,2,5"}, True),
        ({"succeededIndexes": "1-3"}, False),
        ({"succeededIndexes": "2-6", "succeededCount": 2}, True),
        ({"succeededIndexes": "2-6", "succeededCount": 3}, False),
        ({"succeededIndexes": "5,8", "succeededCount": 2}, True),
        ({"succeededIndexes": "8"}, False),
        ({"succeededCount": 3}, True),
        ({"succeededCount": 4}, False),
    ],
)
def test_a_success_policy_counts_the_required_indexes_below_completions(rule, is_met):
    policy = read({"rules": [{"succeededCount": 7}, rule]}, SuccessPolicy)
    assert match_success_policy(policy, 7, [(1, 2), (5, 5)]) == ("Matched rules at index 1" if is_met else "")


def test_the_backoff_doubles_from_ten_seconds_to_ten_minutes():
    assert [get_remaining_time(failures, NOW, NOW) for failures in (0, 1, 2, 6, 7, 5000)] == [0, 10, 20, 320, 600, 600]
    assert get_remaining_time(1, NOW - 11, NOW) == 0


@pytest.mark.parametrize(
    ("containers", "init_containers", "is_unready", "deleted", "seconds"),
    [
        ([exited("a", 0, 9), exited("b", 0, 7)], [exited("init", 0, 1)], True, True, 7),
        ([exited("a", 0, 9)], [exited("sidecar", 0, 5)], True, True, 5),
        ([exited("a", 0, 9)], [{"name": "sidecar"}], True, True, 20),
        ([exited("a", 0, 9), {"name": "b"}], [], True, True, 20),
        ([], [], False, True, 30),
        ([], [], False, False, 1000),
    ],
)
def test_a_pod_finishes_with_its_last_container_or_sidecar(containers, init_containers, is_unready, deleted, seconds):
    ready = {"type": "Ready", "status": "False" if is_unready else "True", "lastTransitionTime": ago(20)}
    status = {"containerStatuses": containers, "initContainerStatuses": init_containers, "conditions": [ready]}
    metadata = {"deletionGracePeriodSeconds": 30}
    finished = pod("a", phase="Failed", spec=SIDECAR, status=status, deleted=deleted, metadata=metadata)
    assert get_finished_time(read(finished, Pod)) == NOW - seconds


def restarted(name, regular, sidecar, init=0, **options):
    init_statuses = [{"name": "sidecar", "restartCount": sidecar}, {"name": "init", "restartCount": init}]
    status = {"containerStatuses": [{"name": "c", "restartCount": regular}], "initContainerStatuses": init_statuses}
    return pod(name, spec=SIDECAR, status=status, **options)


@pytest.mark.parametrize(
    ("victim", "kept", "rule"),
    [
        (pod("z", node=""), pod("a", phase="Pending"), "pod-ranking.unscheduled"),
        (pod("z", phase="Pending"), pod("a", ready=None), "pod-ranking.phase"),
        (pod("z", ready=None), pod("a", ready=0), "pod-ranking.not-ready"),
        (pod("z", ready=650), restarted("a", 1, 0, ready=651), "pod-ranking.ready-time"),
        (
            pod("z", ready=5),
            pod("a", metadata={"annotations": {DELETION_COST_ANNOTATION: "-100"}}),
            "pod-ranking.ready-time",
        ),
        (restarted("z", 1, 0), restarted("a", 0, 5, age=1), "pod-ranking.restarts"),
        (restarted("z", 0, 1), restarted("a", 0, 0, 5, age=1), "pod-ranking.restarts"),
        (pod("z", age=999), pod("a"), "pod-ranking.newer"),
    ],
)
async def test_a_job_deletes_the_pod_with_the_least_progress(sim, victim, kept, rule):
    (selected,) = get_job_pods_to_delete([Stored(1, kept), Stored(1, victim)], 1, owner="Job web", desired=1)
    sim.decisions.record("test", selected.pod, selected.decision)
    deciding(sim, "Pod default/z", rule, kept="a")


async def test_a_job_deletes_any_of_two_equal_pods(sim):
    (selected,) = get_job_pods_to_delete([Stored(1, pod("a")), Stored(1, pod("b"))], 1, owner="Job web", desired=1)
    sim.decisions.record("test", selected.pod, selected.decision)
    deciding(sim, "Pod default/a", "pod-ranking.job-tie", kept="b")


@pytest.mark.parametrize(
    "victim",
    [
        restarted("z", 0, 1),
        pod("z", ready=None, status={"conditions": [{"type": "Ready", "status": "True"}]}),
        pod("z", age=5),
    ],
    ids=["sidecar restarts", "no ready time", "newer"],
)
def test_a_replica_set_ranks_by_restarts_and_times_before_the_uid(victim):
    for uid in ("0", "z"):
        pods = [Stored(1, pod("a")), Stored(1, edit(victim, uid=uid))]
        assert get_pods_to_delete(pods, 1, (), NOW, owner="ReplicaSet web", desired=1)[0].pod.name == "z"
