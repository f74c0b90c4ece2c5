"""Deployments and ReplicaSets.

Upstream: k8s.io/api/apps/v1/types.go.
"""

from typing import Any

from kubesim.api.views.base import IntOrString, View
from kubesim.api.views.core_pod import PodTemplateSpec
from kubesim.api.views.core_storage import PersistentVolumeClaim
from kubesim.api.views.meta import ApiObject, LabelSelector


class RollingUpdateDeployment(View, frozen=True):
    """How many Pods may be missing or too many on the way."""

    max_surge: IntOrString | None = None
    max_unavailable: IntOrString | None = None


class DeploymentStrategy(View, frozen=True):
    """RollingUpdate or Recreate."""

    type: str = ""
    rolling_update: RollingUpdateDeployment | None = None


class DeploymentSpec(View, frozen=True):
    """How many Pods of which template, and how to get there."""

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
    """How far it got."""

    available_replicas: int = 0
    collision_count: int | None = None
    conditions: tuple[DeploymentCondition, ...] = ()
    observed_generation: int = 0
    ready_replicas: int = 0
    replicas: int = 0
    terminating_replicas: int | None = None
    updated_replicas: int = 0


class Deployment(ApiObject, frozen=True):
    """Rolls ReplicaSets from one template to the next."""

    spec: DeploymentSpec = DeploymentSpec()
    status: DeploymentStatus = DeploymentStatus()


class ReplicaSetSpec(View, frozen=True):
    """How many Pods of which template."""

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
    """How many there are."""

    available_replicas: int = 0
    conditions: tuple[ReplicaSetCondition, ...] = ()
    observed_generation: int = 0
    ready_replicas: int = 0
    replicas: int = 0
    terminating_replicas: int | None = None


class ReplicaSet(ApiObject, frozen=True):
    """Keeps a number of equal Pods alive."""

    spec: ReplicaSetSpec = ReplicaSetSpec()
    status: ReplicaSetStatus = ReplicaSetStatus()


# StatefulSets, DaemonSets and the revisions that both keep.
#
# Upstream: k8s.io/api/apps/v1/types.go.


class RollingUpdateStatefulSetStrategy(View, frozen=True):
    """From which ordinal on to update."""

    max_unavailable: IntOrString | None = None
    partition: int | None = None


class StatefulSetUpdateStrategy(View, frozen=True):
    """RollingUpdate or OnDelete."""

    type: str = ""
    rolling_update: RollingUpdateStatefulSetStrategy | None = None


class StatefulSetPersistentVolumeClaimRetentionPolicy(View, frozen=True):
    """What becomes of the claims."""

    when_deleted: str = ""
    when_scaled: str = ""


class StatefulSetOrdinals(View, frozen=True):
    """Where numbering begins."""

    start: int = 0


class StatefulSetSpec(View, frozen=True):
    """How many Pods, with which claims, in which order."""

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
    """How far it got."""

    collision_count: int | None = None
    current_replicas: int = 0
    current_revision: str = ""


class StatefulSet(ApiObject, frozen=True):
    """Pods with names and volumes of their own."""

    spec: StatefulSetSpec = StatefulSetSpec()
    status: StatefulSetStatus = StatefulSetStatus()


class RollingUpdateDaemonSet(View, frozen=True):
    """How many nodes may be without, or with two, on the way."""

    max_surge: IntOrString | None = None
    max_unavailable: IntOrString | None = None


class DaemonSetUpdateStrategy(View, frozen=True):
    """RollingUpdate or OnDelete."""

    type: str = ""
    rolling_update: RollingUpdateDaemonSet | None = None


class DaemonSetSpec(View, frozen=True):
    """Which Pod every node gets."""

    min_ready_seconds: int = 0
    revision_history_limit: int | None = None
    selector: LabelSelector | None = None
    template: PodTemplateSpec = PodTemplateSpec()
    update_strategy: DaemonSetUpdateStrategy = DaemonSetUpdateStrategy()


class DaemonSetStatus(View, frozen=True):
    """On how many nodes it runs."""

    collision_count: int | None = None
    number_misscheduled: int = 0


class DaemonSet(ApiObject, frozen=True):
    """One Pod on every node that fits."""

    spec: DaemonSetSpec = DaemonSetSpec()
    status: DaemonSetStatus = DaemonSetStatus()


class ControllerRevision(ApiObject, frozen=True):
    """A former template, kept for rollback."""

    data: dict[str, Any] | None = None
    revision: int = 0
