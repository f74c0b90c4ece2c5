"""Validation of Jobs and of Job updates."""

from typing import Any

import pytest

from kubesim.api.resources import JOBS, PODS
from kubesim.apiserver.kinds.batch.job import JobStrategy, is_suspended_and_inactive
from kubesim.apiserver.kinds.batch.job_rules import validate_job_spec, validate_job_spec_update

POD: dict[str, Any] = {
    "restartPolicy": "Never", "dnsPolicy": "Default",
    "containers": [{
        "name": "c", "image": "i", "imagePullPolicy": "Always", "terminationMessagePolicy": "File",
    }],
}  # fmt: skip
CODES = {"operator": "In", "values": [1]}
RULE = {"action": "FailJob", "onExitCodes": CODES}


def problems(pod: dict[str, Any] = POD, **spec: Any) -> list[str]:
    found = validate_job_spec({"template": {"spec": pod}, **spec}, "spec")
    return [f"{each.field}: {each.message}" for each in found]


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"parallelism": -1}, "spec.parallelism: Invalid value: -1: must be greater than or equal to 0"),
        ({"completionMode": "Some"},
         'spec.completionMode: Unsupported value: "Some": supported values: "NonIndexed", "Indexed"'),
        ({"completionMode": "Indexed"}, "spec.completions: Required value: when completion mode is Indexed"),
        ({"backoffLimitPerIndex": 1}, "spec.backoffLimitPerIndex: Invalid value: 1: requires indexed completion mode"),
        ({"maxFailedIndexes": 1, "completionMode": "Indexed", "completions": 1},
         "spec.backoffLimitPerIndex: Required value: when maxFailedIndexes is specified"),
        ({"podReplacementPolicy": "X"},
         'spec.podReplacementPolicy: Unsupported value: "X": supported values: "Failed", "TerminatingOrFailed"'),
        ({"podFailurePolicy": {"rules": [{**RULE, "onExitCodes": {**CODES, "values": [0]}}]}},
         "spec.podFailurePolicy.rules[0].onExitCodes.values[0]: Invalid value: 0: must not be 0 for the In operator"),
        ({"podFailurePolicy": {"rules": [{**RULE, "onExitCodes": {**CODES, "values": [2, 1]}}]}},
         "spec.podFailurePolicy.rules[0].onExitCodes.values: Invalid value: [2,1]: must be ordered"),
        ({"podFailurePolicy": {"rules": [{**RULE, "action": "FailIndex"}]}},
         'spec.podFailurePolicy.rules[0].action: Invalid value: "FailIndex": '
         'requires the backoffLimitPerIndex to be set'),
    ],
)  # fmt: skip
def test_an_invalid_job_is_rejected_with_the_upstream_message(spec: dict[str, Any], words: str) -> None:
    assert problems(**spec) == [words]


def test_a_valid_job_has_no_errors() -> None:
    policy = {
        "rules": [RULE, {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}]
    }
    indexed = {"completionMode": "Indexed", "completions": 3, "backoffLimitPerIndex": 1, "maxFailedIndexes": 2}
    assert problems(podFailurePolicy=policy, podReplacementPolicy="Failed", **indexed) == []
    assert problems({**POD, "restartPolicy": "OnFailure"}, podFailurePolicy=policy) == [
        'spec.template.spec.restartPolicy: Invalid value: "OnFailure": '
        'only "Never" is supported when podFailurePolicy is specified'
    ]


@pytest.mark.parametrize(
    ("status", "halted"),
    [
        ({}, True),
        ({"startTime": "2024-01-13T09:00:00Z"}, False),
        ({"startTime": "2024-01-13T09:00:00Z", "conditions": [{"type": "Suspended", "status": "True"}]}, True),
        ({"active": 1}, False),
    ],
)
def test_a_suspended_job_is_inactive_once_its_pods_are_gone(status: dict[str, Any], halted: bool) -> None:
    """Since v1.36, the resources of a suspended Job can be changed even if it has run before."""
    assert is_suspended_and_inactive({"spec": {"suspend": True}, "status": status}) is halted
    assert not is_suspended_and_inactive({"spec": {}, "status": status})


def test_most_fields_of_a_job_are_immutable() -> None:
    """A suspended Job may change its scheduling directives, and an Indexed Job may be scaled."""
    old: dict[str, Any] = {"template": {"spec": POD}, "completions": 2, "parallelism": 2, "completionMode": "Indexed"}
    moved = {**old, "template": {"spec": {**POD, "nodeSelector": {"a": "b"}}}}
    fields = [each.field for each in validate_job_spec_update(moved, old)]
    assert fields == ["spec.template"]
    assert validate_job_spec_update(moved, old, suspended=True) == []
    assert validate_job_spec_update({**old, "completions": 3, "parallelism": 3}, old) == []
    (problem,) = validate_job_spec_update({**old, "completions": 3}, old)
    assert problem.message == "Invalid value: 3: can only be modified in tandem with spec.parallelism"
    (problem,) = validate_job_spec_update({**old, "completionMode": "NonIndexed"}, old)
    assert (problem.field, problem.message) == (
        "spec.completionMode",
        'Invalid value: "NonIndexed": field is immutable',
    )


def conditions(*types: str) -> dict[str, Any]:
    return {"conditions": [{"type": each, "status": "True"} for each in types]}


STARTED = {"startTime": "2026-01-01T00:00:00Z"}
COMPLETED = STARTED | conditions("SuccessCriteriaMet", "Complete") | {"completionTime": "2026-01-01T00:01:00Z"}


@pytest.mark.parametrize(
    ("old", "new", "fields"),
    [
        ({}, COMPLETED, ""),
        ({}, conditions("Complete"), "completionTime conditions startTime"),
        ({}, STARTED | conditions("Failed"), "conditions"),
        ({}, COMPLETED | {"active": 1, "terminating": 1}, "active terminating"),
        (COMPLETED, STARTED, "conditions conditions"),
        (STARTED | {"failed": 1}, {}, "failed startTime"),
        ({}, {"ready": 1}, "ready"),
        ({"ready": 1}, {"ready": 1, "failed": 1}, ""),
        ({}, {"completedIndexes": "4"}, "completedIndexes"),
        ({}, {"completedIndexes": "0-2", "failedIndexes": "1"}, "failedIndexes"),
    ],
)
def test_a_status_update_must_be_consistent(old: dict[str, Any], new: dict[str, Any], fields: str) -> None:
    spec = {"completionMode": "Indexed", "completions": 4, "backoffLimitPerIndex": 1}
    found = JobStrategy(JOBS).validate_status_update({"spec": spec, "status": new}, {"spec": spec, "status": old})
    assert [each.field.removeprefix("status.") for each in found] == fields.split()


async def test_the_job_controller_writes_a_valid_status_during_a_backoff(cluster) -> None:
    pod = {"restartPolicy": "Never", "containers": [{"name": "c", "image": "busybox", "command": ["sleep", "999"]}]}
    spec = {"parallelism": 2, "template": {"spec": pod}}
    await cluster.apply({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "work"}, "spec": spec})
    await cluster.run_for(30)
    await cluster.client.delete(PODS, cluster.all(PODS)[0].name, "default")
    await cluster.run_for(5)
    status = cluster.get(JOBS, "default/work").object["status"]
    assert (status["active"], status["ready"], status["failed"]) == (1, 1, 1)
