"""Cluster events: changes that may make an unschedulable Pod schedulable.

A plugin that rejects Pods registers the events that could change its result. Each has a queueing hint, a function that
decides whether a specific change is worth another attempt.

Upstream: pkg/scheduler/framework/events.go and staging/src/k8s.io/kube-scheduler/framework.
"""

# ruff: noqa: ARG001 (an extension point has the same parameters for every plugin)

from collections.abc import Callable
from enum import Enum
from typing import Any

import msgspec

from kubesim.scheduler.pod_info import PodInfo

SIMULATOR_PREFIX = "kube-scheduler-simulator.sigs.k8s.io/"  # Of the annotations that the scheduler itself can write.


class ClusterEvent(Enum):
    """A kind of change. The value is upstream's label for it."""

    NODE_ADD = "NodeAdd"
    NODE_DELETE = "NodeDelete"
    NODE_ALLOCATABLE = "NodeAllocatableChange"
    NODE_LABEL = "NodeLabelChange"
    NODE_TAINT = "NodeTaintChange"
    NODE_CONDITION = "NodeConditionChange"
    NODE_ANNOTATION = "NodeAnnotationChange"
    ASSIGNED_POD_ADD = "AssignedPodAdd"
    ASSIGNED_POD_DELETE = "AssignedPodDelete"
    ASSIGNED_POD_LABEL = "AssignedPodLabelUpdate"
    ASSIGNED_POD_SCALE_DOWN = "AssignedPodScaleDown"
    CLAIM_CHANGE = "PersistentVolumeClaimChange"
    VOLUME_CHANGE = "PersistentVolumeChange"
    CSI_NODE_CHANGE = "CSINodeChange"
    VOLUME_ATTACHMENT_DELETE = "VolumeAttachmentDelete"
    STORAGE_CAPACITY_CHANGE = "CSIStorageCapacityChange"
    STORAGE_CLASS_ADD = "StorageClassAdd"
    STORAGE_CLASS_UPDATE = "StorageClassUpdate"
    RESOURCE_CLAIM_ADD = "ResourceClaimAdd"
    UNSCHEDULED_POD_ADD = "UnschedulablePodAdd"
    POD_UPDATE = "PodUpdate"
    POD_LABEL = "PodLabelUpdate"
    POD_TOLERATION = "PodTolerationChange"
    POD_SCALE_DOWN = "PodScaleDown"
    POD_GATES_ELIMINATED = "PodSchedulingGatesEliminated"
    UNSCHEDULABLE_TIMEOUT = "UnschedulableTimeout"
    BACKOFF_COMPLETE = "BackoffComplete"


Hint = Callable[[PodInfo, Any, Any], bool]
"""A queueing hint: (queued Pod, old or None, new or None) → whether to retry. Nodes are `Node`s, Pods `PodInfo`s."""


def always(pod: PodInfo, old: Any, new: Any) -> bool:
    """The default hint: always retry."""
    return True


class EventWithHint(msgspec.Struct, frozen=True):
    """A cluster event that a plugin registers for, with its queueing hint."""

    event: ClusterEvent
    hint: Hint = always


HintMap = dict[ClusterEvent, dict[str, list[Hint]]]  # By event and plugin name.
SPECIFIC_POD_UPDATES = (
    ClusterEvent.POD_LABEL,
    ClusterEvent.POD_TOLERATION,
    ClusterEvent.POD_SCALE_DOWN,
    ClusterEvent.POD_GATES_ELIMINATED,
)


def build_queueing_hint_map(registered: HintMap) -> HintMap:
    """Adds the events that the registered ones imply."""
    table = {event: dict(plugins) for event, plugins in registered.items()}
    for plugin in registered.get(ClusterEvent.NODE_ADD, {}):  # A new node is only usable once its taints are removed.
        table.setdefault(ClusterEvent.NODE_TAINT, {}).setdefault(plugin, [always])
    for plugin, hints in registered.get(ClusterEvent.POD_UPDATE, {}).items():
        for event in SPECIFIC_POD_UPDATES:
            plugins = table.setdefault(event, {})
            plugins[plugin] = [*plugins.get(plugin, ()), *hints]
    return table


def all_events() -> list[EventWithHint]:
    """Every cluster event, except those that the Pod's failed attempt causes."""
    hints: dict[ClusterEvent, Hint] = {
        ClusterEvent.POD_UPDATE: was_edited,
        ClusterEvent.ASSIGNED_POD_DELETE: lambda pod, old, _: old.uid != pod.uid,
    }
    return [EventWithHint(event, hints.get(event, always)) for event in ClusterEvent]


def was_edited(pod: PodInfo, old: PodInfo, new: PodInfo) -> bool:
    """Whether an update changed the spec, or an annotation that the scheduler does not write."""
    changed = old.pod.metadata.annotations.items() ^ new.pod.metadata.annotations.items()
    return old.pod.spec != new.pod.spec or any(not key.startswith(SIMULATOR_PREFIX) for key, _ in changed)
