"""The condition types of the built-in kinds. The schema has no enum for them, because anyone may add a condition."""

from __future__ import annotations

CONDITION_TYPES = {
    "APIService": "Available",
    "CertificateSigningRequest": "Approved Denied Failed",
    "CustomResourceDefinition": "Established NamesAccepted NonStructuralSchema Terminating "
    "KubernetesAPIApprovalPolicyConformant",
    "Deployment": "Available Progressing ReplicaFailure",
    "FlowSchema": "Dangling",
    "HorizontalPodAutoscaler": "AbleToScale ScalingActive ScalingLimited",
    "Job": "Complete Failed FailureTarget SuccessCriteriaMet Suspended",
    "Namespace": "NamespaceDeletionDiscoveryFailure NamespaceDeletionContentFailure "
    "NamespaceDeletionGroupVersionParsingFailure NamespaceContentRemaining NamespaceFinalizersRemaining",
    "Node": "Ready MemoryPressure DiskPressure PIDPressure NetworkUnavailable",
    "PersistentVolumeClaim": "Resizing FileSystemResizePending ControllerResizeError NodeResizeError "
    "ModifyingVolume ModifyVolumeError",
    "Pod": "Ready ContainersReady Initialized PodScheduled PodReadyToStartContainers DisruptionTarget "
    "PodResizePending PodResizeInProgress",
    "PodDisruptionBudget": "DisruptionAllowed",
    "ReplicaSet": "ReplicaFailure",
    "ReplicationController": "ReplicaFailure",
    "Service": "LoadBalancerPortsError",
    "ServiceCIDR": "Ready",
}


def misspelt_condition(kind: str, name: str) -> str:
    """The error message for a name that differs from a condition type of the kind only in case; otherwise ""."""
    for known in CONDITION_TYPES.get(kind, "").split():
        if name != known and name.lower() == known.lower():
            return f'unknown condition "{name}"; did you mean "{known}"?'
    return ""
