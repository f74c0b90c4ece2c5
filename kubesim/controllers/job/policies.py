"""Pure functions that evaluate a Job's podFailurePolicy and successPolicy.

Upstream: pod_failure_policy.go and success_policy.go in pkg/controller/job.
"""

from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.views import ContainerStatus, Pod, PodFailurePolicy, PodFailurePolicyRule, SuccessPolicy, deref
from kubesim.controllers.job.indexes import Intervals, count_indexes, parse_indexes


class FailurePolicyResult(NamedTuple):
    """The result of matching a failed Pod against the Pod failure policy.

    `action` is the action of the matching rule, or "" if none matches. `counts` is whether the failure counts towards
    `backoffLimit`. `message` is the reason why the whole Job fails, or "" if it does not.
    """

    action: str = ""
    counts: bool = True
    message: str = ""


def match_pod_failure_policy(policy: PodFailurePolicy | None, pod: Pod) -> FailurePolicyResult:
    """Applies the first matching rule. If none matches, the failure counts normally."""
    for number, rule in enumerate(policy.rules if policy else ()):
        action = rule.action
        reason = match_on_exit_codes(rule, pod) or match_on_pod_conditions(rule, pod)
        if reason:
            message = f"{reason} matching {action} rule at index {number}" if action == "FailJob" else ""
            return FailurePolicyResult(action, action != "Ignore", message)
    return FailurePolicyResult()


def match_on_exit_codes(rule: PodFailurePolicyRule, pod: Pod) -> str:
    """Returns a message about the container whose exit code matches the rule, or "" if there is none."""
    requirement = rule.on_exit_codes
    if requirement is None:
        return ""
    statuses: Sequence[ContainerStatus] = (*pod.status.container_statuses, *pod.status.init_container_statuses)
    for status in statuses:
        if requirement.container_name not in ("", status.name):
            continue
        terminated = status.state.terminated if status.state else None
        if terminated is None or terminated.exit_code == 0:
            continue
        listed = terminated.exit_code in requirement.values
        if listed == (requirement.operator == "In"):
            where = f"{pod.metadata.namespace}/{pod.metadata.name}"
            return f"Container {status.name} for pod {where} failed with exit code {terminated.exit_code}"
    return ""


def match_on_pod_conditions(rule: PodFailurePolicyRule, pod: Pod) -> str:
    """Returns a message about the Pod condition that matches the rule, or "" if there is none."""
    for condition in pod.status.conditions:
        for pattern in rule.on_pod_conditions:
            if (condition.type, condition.status) == (pattern.type, pattern.status or "True"):
                return f"Pod {pod.metadata.namespace}/{pod.metadata.name} has condition {condition.type}"
    return ""


def match_success_policy(policy: SuccessPolicy | None, completions: int, succeeded: Intervals) -> str:
    """Returns a message about the success policy rule that is met, or "" if there is none."""
    for number, rule in enumerate(policy.rules if policy else ()):
        if rule.succeeded_indexes is not None:
            required = parse_indexes(rule.succeeded_indexes, completions)
            total = count_indexes(required)
            needed = min(deref(rule.succeeded_count, total), total)
            is_met = total > 0 and count_common_indexes(required, succeeded) >= needed
        else:
            is_met = rule.succeeded_count is not None and count_indexes(succeeded) >= rule.succeeded_count
        if is_met and succeeded:
            return f"Matched rules at index {number}"
    return ""


def count_common_indexes(first: Intervals, second: Intervals) -> int:
    """Returns the number of indexes that are in both lists of intervals."""
    return sum(max(0, min(a[1], b[1]) - max(a[0], b[0]) + 1) for a in first for b in second)
