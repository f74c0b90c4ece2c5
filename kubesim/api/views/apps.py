"""Deployments, ReplicaSets, StatefulSets, DaemonSets and ControllerRevisions.

Upstream: k8s.io/api/apps/v1/types.go.
"""

from typing import Any

from kubesim.api.views.base import IntOrString, View
from kubesim.api.views.core_pod import PodTemplateSpec
from kubesim.api.views.core_storage import PersistentVolumeClaim
from kubesim.api.views.meta import ApiObject, LabelSelector


class RollingUpdateDeployment(View, frozen=True):
    """How many Pods may be unavailable or surplus during a rolling update."""

    max_surge: IntOrString | None = None
    max_unavailable: IntOrString | None = None


class DeploymentStrategy(View, frozen=True):
    """RollingUpdate or Recreate."""

    type: str = ""
    rolling_update: RollingUpdateDeployment | None = None


class DeploymentSpec(View, frozen=True):
    """The desired state of a Deployment."""

    min_ready_seconds: int = 0
    paused: bool = False
    progress_deadline_seconds: int | None = None
    replicas: int | None = None
    revision_history_limit: int | None = None
    selector: LabelSelector | None = None
    strategy: DeploymentStrategy = DeploymentStrategy()
    template: PodTemplateSpec = PodTemplateSpec()


class DeploymentCondition(View, frozen=True):
    """Available, Progressing or ReplicaFailure."""

    type: str = ""
    last_transition_time: str = ""
    last_update_time: str = ""
    message: str = ""
    reason: str = ""
    status: str = ""


class DeploymentStatus(View, frozen=True):
    """The observed state of a Deployment."""

    available_replicas: int = 0
    collision_count: int | None = None
    conditions: tuple[DeploymentCondition, ...] = ()
    observed_generation: int = 0
    ready_replicas: int = 0
    replicas: int = 0
    terminating_replicas: int | None = None
    updated_replicas: int = 0


class Deployment(ApiObject, frozen=True):
    """Manages ReplicaSets to roll out a Pod template."""

    spec: DeploymentSpec = DeploymentSpec()
    status: DeploymentStatus = DeploymentStatus()


class ReplicaSetSpec(View, frozen=True):
    """The desired state of a ReplicaSet."""

    min_ready_seconds: int = 0
    replicas: int | None = None
    selector: LabelSelector | None = None
    template: PodTemplateSpec = PodTemplateSpec()


class ReplicaSetCondition(View, frozen=True):
    """ReplicaFailure."""

    type: str = ""
    last_transition_time: str = ""
    message: str = ""
    reason: str = ""
    status: str = ""


class ReplicaSetStatus(View, frozen=True):
    """The observed state of a ReplicaSet."""

    available_replicas: int = 0
    conditions: tuple[ReplicaSetCondition, ...] = ()
    observed_generation: int = 0
    ready_replicas: int = 0
    replicas: int = 0
    terminating_replicas: int | None = None


class ReplicaSet(ApiObject, frozen=True):
    """Keeps a number of identical Pods running."""

    spec: ReplicaSetSpec = ReplicaSetSpec()
    status: ReplicaSetStatus = ReplicaSetStatus()


# StatefulSets, DaemonSets and their ControllerRevisions.
#
# Upstream: k8s.io/api/apps/v1/types.go.


class RollingUpdateStatefulSetStrategy(View, frozen=True):
    """The ordinal from which Pods are updated."""

    max_unavailable: IntOrString | None = None
    partition: int | None = None


class StatefulSetUpdateStrategy(View, frozen=True):
    """RollingUpdate or OnDelete."""

    type: str = ""
    rolling_update: RollingUpdateStatefulSetStrategy | None = None


class StatefulSetPersistentVolumeClaimRetentionPolicy(View, frozen=True):
    """Whether PersistentVolumeClaims are retained or deleted on scale-down and deletion."""

    when_deleted: str = ""
    when_scaled: str = ""


class StatefulSetOrdinals(View, frozen=True):
    """The ordinal of the first replica."""

    start: int = 0


class StatefulSetSpec(View, frozen=True):
    """The desired state of a StatefulSet."""

    min_ready_seconds: int = 0
    ordinals: StatefulSetOrdinals | None = None
    persistent_volume_claim_retention_policy: StatefulSetPersistentVolumeClaimRetentionPolicy | None = None
    pod_management_policy: str = ""
    replicas: int | None = None
    revision_history_limit: int | None = None
    selector: LabelSelector | None = None
    service_name: str = ""
    template: PodTemplateSpec = PodTemplateSpec()
    update_strategy: StatefulSetUpdateStrategy = StatefulSetUpdateStrategy()
    volume_claim_templates: tuple[PersistentVolumeClaim, ...] = ()


class StatefulSetStatus(View, frozen=True):
    """The observed state of a StatefulSet."""

    collision_count: int | None = None
    current_replicas: int = 0
    current_revision: str = ""


class StatefulSet(ApiObject, frozen=True):
    """Manages Pods with stable names and their own volumes."""

    spec: StatefulSetSpec = StatefulSetSpec()
    status: StatefulSetStatus = StatefulSetStatus()


class RollingUpdateDaemonSet(View, frozen=True):
    """How many nodes may have no available Pod, or a surplus Pod, during a rolling update."""

    max_surge: IntOrString | None = None
    max_unavailable: IntOrString | None = None


class DaemonSetUpdateStrategy(View, frozen=True):
    """RollingUpdate or OnDelete."""

    type: str = ""
    rolling_update: RollingUpdateDaemonSet | None = None


class DaemonSetSpec(View, frozen=True):
    """The desired state of a DaemonSet."""

    min_ready_seconds: int = 0
    revision_history_limit: int | None = None
    selector: LabelSelector | None = None
    template: PodTemplateSpec = PodTemplateSpec()
    update_strategy: DaemonSetUpdateStrategy = DaemonSetUpdateStrategy()


class DaemonSetStatus(View, frozen=True):
    """The observed state of a DaemonSet."""

    collision_count: int | None = None
    number_misscheduled: int = 0
    observed_generation: int = 0


class DaemonSet(ApiObject, frozen=True):
    """Runs one Pod on every eligible node."""

    spec: DaemonSetSpec = DaemonSetSpec()
    status: DaemonSetStatus = DaemonSetStatus()


class ControllerRevision(ApiObject, frozen=True):
    """A revision of a Pod template, kept for rollback."""

    data: dict[str, Any] | None = None
    revision: int = 0
