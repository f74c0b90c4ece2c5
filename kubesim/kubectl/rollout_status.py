"""Decides from a workload's status whether its rollout has finished, for `kubectl rollout status` and for tests.

Upstream: rollout_status.go in k8s.io/kubectl/pkg/polymorphichelpers.
"""

from collections import defaultdict
from typing import Any, NamedTuple

from kubesim.api.meta import field
from kubesim.api.resources import DAEMON_SETS, DEPLOYMENTS, STATEFUL_SETS
from kubesim.api.stored import Object

ROLLED_OUT = (DEPLOYMENTS, DAEMON_SETS, STATEFUL_SETS)


class RolloutStatus(NamedTuple):
    """The progress of a rollout, with the line that kubectl prints."""

    line: str
    is_done: bool = False
    has_failed: bool = False


def has_rollouts(workload: Object) -> bool:
    """Whether the controller replaces outdated Pods. With the strategy OnDelete, a user has to delete them."""
    return bool(field(workload, "spec.updateStrategy.type") != "OnDelete")


def rollout_status(kind: str, workload: Object) -> RolloutStatus:
    """The status of a Deployment, DaemonSet or StatefulSet that `has_rollouts`."""
    counts: dict[str, Any] = defaultdict(int, workload.get("status") or {})
    word, progress = {
        "Deployment": ("deployment", _of_deployment),
        "DaemonSet": ("daemon set", _of_daemon_set),
        "StatefulSet": ("statefulset", _of_stateful_set),
    }[kind]
    if counts["observedGeneration"] < workload["metadata"]["generation"]:
        return RolloutStatus(f"Waiting for {word} spec update to be observed...")
    return progress(f'{word} "{workload["metadata"]["name"]}"', workload["spec"], counts)


def _of_deployment(name: str, spec: Object, counts: Object) -> RolloutStatus:
    if any(each.get("reason") == "ProgressDeadlineExceeded" for each in counts.get("conditions", ())):
        return RolloutStatus(f"{name} exceeded its progress deadline", has_failed=True)
    updated = counts["updatedReplicas"]
    waiting = f"Waiting for {name} rollout to finish:"
    if updated < spec["replicas"]:
        return RolloutStatus(f"{waiting} {updated} out of {spec['replicas']} new replicas have been updated...")
    if counts["replicas"] > updated:
        return RolloutStatus(f"{waiting} {counts['replicas'] - updated} old replicas are pending termination...")
    if counts["availableReplicas"] < updated:
        return RolloutStatus(f"{waiting} {counts['availableReplicas']} of {updated} updated replicas are available...")
    return RolloutStatus(f"{name} successfully rolled out", is_done=True)


def _of_daemon_set(name: str, _spec: Object, counts: Object) -> RolloutStatus:
    wanted = counts["desiredNumberScheduled"]
    updated = counts["updatedNumberScheduled"]
    waiting = f"Waiting for {name} rollout to finish:"
    if updated < wanted:
        return RolloutStatus(f"{waiting} {updated} out of {wanted} new pods have been updated...")
    if counts["numberAvailable"] < wanted:
        return RolloutStatus(f"{waiting} {counts['numberAvailable']} of {wanted} updated pods are available...")
    return RolloutStatus(f"{name} successfully rolled out", is_done=True)


def _of_stateful_set(_name: str, spec: Object, counts: Object) -> RolloutStatus:
    updated = counts["updatedReplicas"]
    rolling = spec["updateStrategy"].get("rollingUpdate")
    if counts["readyReplicas"] < spec["replicas"]:
        return RolloutStatus(f"Waiting for {spec['replicas'] - counts['readyReplicas']} pods to be ready...")
    if rolling is not None:
        if updated < (wanted := spec["replicas"] - rolling.get("partition", 0)):
            return RolloutStatus(
                f"Waiting for partitioned roll out to finish: {updated} out of {wanted} new pods have been updated..."
            )
        return RolloutStatus(f"partitioned roll out complete: {updated} new pods have been updated...", is_done=True)
    revision = counts["updateRevision"]
    if revision != counts["currentRevision"]:
        return RolloutStatus(
            f"waiting for statefulset rolling update to complete {updated} pods at revision {revision}..."
        )
    line = f"statefulset rolling update complete {counts['currentReplicas']} pods at revision {revision}..."
    return RolloutStatus(line, is_done=True)
