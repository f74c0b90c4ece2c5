"""The condition types and common reasons of the built-in kinds. The schema has no enum for them."""

from kubesim.phrases import join_names

CONDITION_TYPES = {
    "APIService": "Available",
    "CertificateSigningRequest": "Approved Denied Failed",
    "CustomResourceDefinition": "Established NamesAccepted NonStructuralSchema Terminating "
    "KubernetesAPIApprovalPolicyConformant",
    "Deployment": "Available Progressing ReplicaFailure",
    "FlowSchema": "Dangling",
    "HorizontalPodAutoscaler": "AbleToScale ScalingActive ScalingLimited ScaledToZero",
    "Job": "Complete Failed FailureTarget SuccessCriteriaMet Suspended",
    "Namespace": "NamespaceDeletionDiscoveryFailure NamespaceDeletionContentFailure "
    "NamespaceDeletionGroupVersionParsingFailure NamespaceContentRemaining NamespaceFinalizersRemaining",
    "Node": "Ready MemoryPressure DiskPressure PIDPressure NetworkUnavailable",
    "PersistentVolumeClaim": "Resizing FileSystemResizePending ControllerResizeError NodeResizeError "
    "ModifyingVolume ModifyVolumeError Unused",
    "Pod": "Ready ContainersReady Initialized PodScheduled PodReadyToStartContainers DisruptionTarget "
    "PodResizePending PodResizeInProgress",
    "PodDisruptionBudget": "DisruptionAllowed",
    "ReplicaSet": "ReplicaFailure",
    "ReplicationController": "ReplicaFailure",
    "Service": "LoadBalancerPortsError",
    "ServiceCIDR": "Ready",
}
# Only their controllers set conditions. Other programs can add one to a Pod, a Node or any other kind.
WITHOUT_CUSTOM_CONDITIONS = ("Deployment", "HorizontalPodAutoscaler", "Job", "ReplicaSet", "ReplicationController")
REASONS = (
    "BackoffLimitExceeded Completed ContainerCreating ContainerStatusUnknown CrashLoopBackOff "
    "CreateContainerConfigError DeadlineExceeded ErrImageNeverPull ErrImagePull Error Evicted FailedCreate "
    "FailedScheduling ImagePullBackOff InvalidImageName MinimumReplicasAvailable MinimumReplicasUnavailable "
    "NewReplicaSetAvailable OOMKilled PodInitializing ProgressDeadlineExceeded SchedulingGated Unschedulable"
)


def misspelt_condition(kind: str, name: str) -> str:
    """The error message for a name that is no condition type of the kind, but may have meant one; otherwise ""."""
    types = CONDITION_TYPES.get(kind, "").split()
    if problem := _other_case("condition", name, types):
        return problem
    if kind in WITHOUT_CUSTOM_CONDITIONS and name not in types and name.isalpha():
        return f'a {kind} has no condition "{name}"; there are {join_names(types, limit=None)}'
    return ""


def misspelt_reason(name: str) -> str:
    """The error message for a name that differs from a common reason only in case; otherwise ""."""
    return _other_case("reason", name, REASONS.split())


def _other_case(noun: str, name: str, known: list[str]) -> str:
    meant = next((each for each in known if each != name and each.lower() == name.lower()), "")
    return f'unknown {noun} "{name}"; did you mean "{meant}"?' if meant else ""
