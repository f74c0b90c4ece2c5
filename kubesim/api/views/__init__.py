"""Typed, frozen views of API objects, one file per group. `stored.view(Pod)` makes one and caches it per revision."""

from kubesim.api.views.apiregistration import APIService
from kubesim.api.views.apps import (
    ControllerRevision,
    DaemonSet,
    DaemonSetSpec,
    Deployment,
    DeploymentCondition,
    DeploymentSpec,
    DeploymentStatus,
    ReplicaSet,
    ReplicaSetSpec,
    RollingUpdateDaemonSet,
    RollingUpdateDeployment,
    StatefulSet,
    StatefulSetSpec,
)
from kubesim.api.views.autoscaling import (
    CrossVersionObjectReference,
    ExternalMetricSource,
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerBehavior,
    HorizontalPodAutoscalerSpec,
    HPAScalingRules,
    MetricSpec,
    MetricTarget,
    ObjectMetricSource,
    PodsMetricSource,
    Scale,
)
from kubesim.api.views.base import View, deref, read
from kubesim.api.views.batch import (
    CronJob,
    CronJobSpec,
    Job,
    JobCondition,
    PodFailurePolicy,
    PodFailurePolicyRule,
    SuccessPolicy,
)
from kubesim.api.views.certificates import CertificateSigningRequest
from kubesim.api.views.coordination import Lease
from kubesim.api.views.core_affinity import (
    NodeAffinity,
    NodeSelector,
    NodeSelectorRequirement,
    NodeSelectorTerm,
    Toleration,
)
from kubesim.api.views.core_config import Event, Namespace, ResourceQuota, Secret
from kubesim.api.views.core_container import (
    Container,
    ContainerPort,
    ContainerStatus,
    ExecAction,
    HTTPGetAction,
    LifecycleHandler,
    Probe,
    VolumeMount,
)
from kubesim.api.views.core_node import Node, Taint
from kubesim.api.views.core_pod import Pod, PodCondition, PodSpec, PodTemplateSpec
from kubesim.api.views.core_service import Endpoints, ReplicationController, Service, ServicePort
from kubesim.api.views.core_storage import PersistentVolume, PersistentVolumeClaim, Volume
from kubesim.api.views.discovery import Endpoint, EndpointSlice
from kubesim.api.views.meta import LabelSelector, LabelSelectorRequirement, ObjectMeta, OwnerReference
from kubesim.api.views.metrics import PodMetrics
from kubesim.api.views.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from kubesim.api.views.rbac import ClusterRole
from kubesim.api.views.storage import CSIDriver, StorageClass, VolumeAttachment

__all__ = [
    "APIService",
    "CSIDriver",
    "CertificateSigningRequest",
    "ClusterRole",
    "Container",
    "ContainerPort",
    "ContainerStatus",
    "ControllerRevision",
    "CronJob",
    "CronJobSpec",
    "CrossVersionObjectReference",
    "DaemonSet",
    "DaemonSetSpec",
    "Deployment",
    "DeploymentCondition",
    "DeploymentSpec",
    "DeploymentStatus",
    "Endpoint",
    "EndpointSlice",
    "Endpoints",
    "Event",
    "ExecAction",
    "ExternalMetricSource",
    "HPAScalingRules",
    "HTTPGetAction",
    "HorizontalPodAutoscaler",
    "HorizontalPodAutoscalerBehavior",
    "HorizontalPodAutoscalerSpec",
    "Job",
    "JobCondition",
    "LabelSelector",
    "LabelSelectorRequirement",
    "Lease",
    "LifecycleHandler",
    "MetricSpec",
    "MetricTarget",
    "Namespace",
    "Node",
    "NodeAffinity",
    "NodeSelector",
    "NodeSelectorRequirement",
    "NodeSelectorTerm",
    "ObjectMeta",
    "ObjectMetricSource",
    "OwnerReference",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "Pod",
    "PodCondition",
    "PodDisruptionBudget",
    "PodDisruptionBudgetSpec",
    "PodFailurePolicy",
    "PodFailurePolicyRule",
    "PodMetrics",
    "PodSpec",
    "PodTemplateSpec",
    "PodsMetricSource",
    "Probe",
    "ReplicaSet",
    "ReplicaSetSpec",
    "ReplicationController",
    "ResourceQuota",
    "RollingUpdateDaemonSet",
    "RollingUpdateDeployment",
    "Scale",
    "Secret",
    "Service",
    "ServicePort",
    "StatefulSet",
    "StatefulSetSpec",
    "StorageClass",
    "SuccessPolicy",
    "Taint",
    "Toleration",
    "View",
    "Volume",
    "VolumeAttachment",
    "VolumeMount",
    "deref",
    "read",
]
