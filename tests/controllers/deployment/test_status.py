"""The status of a Deployment, compared with the messages and timestamps of a real control plane."""

from typing import Any

from msgspec.structs import replace

from kubesim.api.stored import Stored
from kubesim.api.views import DeploymentStatus, read
from kubesim.controllers.deployment.plan import Limits
from kubesim.controllers.deployment.status import (
    calculate_status,
    deployment_complete,
    deployment_progressing,
    make_condition,
    remove_condition,
    seconds_until_deadline,
    set_condition,
    with_progress,
    with_replica_failure,
)
from kubesim.sim import parse_timestamp

START, LATER = "2024-01-13T09:00:00Z", "2024-01-13T09:00:05Z"
CREATED = make_condition("Progressing", "True", "NewReplicaSetCreated", 'Created new replica set "web-1"', START)


def deployment(status: dict[str, Any] | None = None, **spec: Any) -> Stored:
    metadata = {"name": "web", "namespace": "default", "uid": "d", "generation": 1}
    return Stored(
        1,
        {"metadata": metadata, "spec": {"replicas": 3, "progressDeadlineSeconds": 20, **spec}, "status": status or {}},
    )


def replica_set(name: str = "web-1", *, wants: int = 3, conditions: Any = (), **status: int) -> Stored:
    metadata = {"name": name, "namespace": "default", "uid": name}
    return Stored(
        1, {"metadata": metadata, "spec": {"replicas": wants}, "status": {**status, "conditions": list(conditions)}}
    )


def judged(owner: Stored, *sets: Stored, at: str = LATER) -> dict[str, Any]:
    """The status after one sync, the last set being the new one."""
    new = sets[-1] if sets else None
    status = calculate_status(owner, Limits(3, 1, 0), sets, new, at)
    return with_replica_failure(with_progress(owner, status, new, at, parse_timestamp(at)), sets, new)


def reasons(status: dict[str, Any]) -> dict[str, str]:
    return {entry["type"]: f"{entry['status']}/{entry['reason']}" for entry in status.get("conditions", ())}


def test_the_first_status_reports_all_replicas_as_unavailable() -> None:
    """A real cluster writes this status 50 ms after a Deployment with 3 replicas is created."""
    status = judged(deployment({"conditions": [CREATED]}), replica_set())
    assert status == {
        "observedGeneration": 1,
        "unavailableReplicas": 3,
        "terminatingReplicas": 0,
        "conditions": [
            CREATED,
            make_condition(
                "Available",
                "False",
                "MinimumReplicasUnavailable",
                "Deployment does not have minimum availability.",
                LATER,
            ),
        ],
    }
    assert list(status) == ["observedGeneration", "unavailableReplicas", "terminatingReplicas", "conditions"]


def test_the_progressing_reason_changes_during_a_rollout_but_not_its_transition_time() -> None:
    first = judged(deployment({"conditions": [CREATED]}), replica_set(replicas=3))
    assert reasons(first) == {"Available": "False/MinimumReplicasUnavailable", "Progressing": "True/ReplicaSetUpdated"}
    progressing = first["conditions"][-1]
    assert progressing["message"] == 'ReplicaSet "web-1" is progressing.'
    assert (progressing["lastTransitionTime"], progressing["lastUpdateTime"]) == (START, LATER)
    done = judged(deployment(first), replica_set(replicas=3, readyReplicas=3, availableReplicas=3))
    assert reasons(done) == {"Available": "True/MinimumReplicasAvailable", "Progressing": "True/NewReplicaSetAvailable"}
    assert done["conditions"][-1]["message"] == 'ReplicaSet "web-1" has successfully progressed.'


def test_a_pod_failure_after_a_rollout_changes_available_but_not_progressing() -> None:
    finished = judged(
        deployment({"conditions": [CREATED]}), replica_set(replicas=3, readyReplicas=3, availableReplicas=3)
    )
    hurt = judged(deployment(finished), replica_set(replicas=3, readyReplicas=2, availableReplicas=2))
    assert reasons(hurt) == {
        "Available": "False/MinimumReplicasUnavailable",
        "Progressing": "True/NewReplicaSetAvailable",
    }


def test_no_progress_until_the_deadline_sets_progress_deadline_exceeded() -> None:
    stuck = judged(deployment({"conditions": [CREATED]}), replica_set(replicas=3))
    in_time = judged(deployment(stuck), replica_set(replicas=3), at="2024-01-13T09:00:25Z")
    assert reasons(in_time)["Progressing"] == "True/ReplicaSetUpdated"
    late = judged(deployment(stuck), replica_set(replicas=3), at="2024-01-13T09:00:26Z")
    condition = late["conditions"][-1]
    assert (condition["status"], condition["reason"]) == ("False", "ProgressDeadlineExceeded")
    assert condition["message"] == 'ReplicaSet "web-1" has timed out progressing.'
    assert condition["lastTransitionTime"] == "2024-01-13T09:00:26Z"
    assert seconds_until_deadline(deployment(late), parse_timestamp("2024-01-13T09:00:26Z")) is None


def test_progress_after_the_deadline_sets_progressing_back_to_true() -> None:
    failed = make_condition("Progressing", "False", "ProgressDeadlineExceeded", "", START)
    status = judged(deployment({"conditions": [failed]}), replica_set(replicas=3))
    assert status["conditions"][-1]["lastTransitionTime"] == LATER
    assert reasons(status)["Progressing"] == "True/ReplicaSetUpdated"


def test_without_a_deadline_there_is_no_progressing_condition() -> None:
    """A progressDeadlineSeconds of 2147483647 means no deadline."""
    owner = deployment({"conditions": [CREATED]}, progressDeadlineSeconds=2**31 - 1)
    assert set(reasons(judged(owner, replica_set(replicas=3)))) == {"Available"}
    assert seconds_until_deadline(owner, 0) is None


def test_the_time_until_the_progress_deadline_is_computed() -> None:
    """A stuck rollout causes no watch event, so the controller has to requeue it."""
    owner = deployment({"conditions": [CREATED]})
    assert seconds_until_deadline(owner, parse_timestamp(START) + 8) == 12


def test_the_failure_of_a_replica_set_shows_on_its_deployment() -> None:
    """The failure of the new ReplicaSet takes precedence."""
    failure = {
        "type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": "quota",
        "lastTransitionTime": START,
    }  # fmt: skip
    old = replica_set("web-0", conditions=[{**failure, "message": "old"}])
    status = judged(deployment(), old, replica_set(conditions=[failure]))
    assert status["conditions"][-1] == {**failure, "lastUpdateTime": START}
    healed = judged(deployment(status), replica_set("web-0"), replica_set())
    assert "ReplicaFailure" not in reasons(healed)


def test_terminating_pods_of_all_sets_are_counted() -> None:
    status = judged(deployment(), replica_set("web-0", wants=0, terminatingReplicas=2), replica_set(replicas=3))
    assert status["terminatingReplicas"] == 2


def test_complete_means_all_new_all_available_and_none_old() -> None:
    done = {"observedGeneration": 1, "replicas": 3, "updatedReplicas": 3, "availableReplicas": 3}
    assert deployment_complete(deployment(), read(done, DeploymentStatus))
    for field in done:
        assert not deployment_complete(deployment(), read({**done, field: 0}, DeploymentStatus))


def test_fewer_old_pods_or_more_ready_pods_count_as_progress() -> None:
    before = DeploymentStatus(replicas=4, updated_replicas=1, ready_replicas=3, available_replicas=3)
    assert not deployment_progressing(before, before)
    assert deployment_progressing(before, replace(before, replicas=3))
    assert deployment_progressing(before, replace(before, ready_replicas=4))
    assert not deployment_progressing(before, replace(before, available_replicas=2))


def test_conditions_are_replaced_only_when_something_changed() -> None:
    again = make_condition("Progressing", "True", "NewReplicaSetCreated", "other words", LATER)
    assert set_condition([CREATED], again) == [CREATED]
    other = make_condition("Progressing", "True", "ReplicaSetUpdated", "", LATER)
    assert set_condition([CREATED], other) == [{**other, "lastTransitionTime": START}]
    assert remove_condition([CREATED], "Progressing") == []
