"""The table of built-in kinds. To add a kind, add a file to this package and an entry here.

A kind that is not listed gets the default strategy. Custom resources are handled by `kubesim.apiserver.crd`.
"""

from kubesim.api.extension import METRICS_GROUP
from kubesim.api.resources import Resource
from kubesim.apiserver.kinds import (
    apiextensions,
    apiregistration,
    autoscaling,
    coordination,
    device_taint_rule,
    discovery,
    flowcontrol,
    metrics,
    policy,
    rbac,
    resource,
    runtime_class,
    scheduling,
    storage,
    storage_migration,
)
from kubesim.apiserver.kinds.admissionregistration import admission_policy, policy_binding, webhook_configuration
from kubesim.apiserver.kinds.apps import controller_revision, daemon_set, deployment, replica_set, stateful_set
from kubesim.apiserver.kinds.batch import cron_job, job
from kubesim.apiserver.kinds.certificates import cluster_trust_bundle, pod_certificate_request, signing_request
from kubesim.apiserver.kinds.core import (
    component_status,
    config_map,
    endpoints,
    event,
    limit_range,
    namespace,
    node,
    persistent_volume,
    persistent_volume_claim,
    pod,
    replication_controller,
    resource_quota,
    secret,
    service,
    service_account,
)
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.kinds.networking import ingress, network_policy, service_cidr

NET = "networking.k8s.io"
STORAGE = "storage.k8s.io"
CERTIFICATES = "certificates.k8s.io"
RESOURCE = "resource.k8s.io"
RBAC = "rbac.authorization.k8s.io"
ADMISSION = "admissionregistration.k8s.io"
FLOW = "flowcontrol.apiserver.k8s.io"

# By (group, kind).
KINDS: dict[tuple[str, str], Kind] = {
    ("", "Pod"): pod.POD,
    ("", "PodTemplate"): pod.POD_TEMPLATE,
    ("", "ReplicationController"): replication_controller.REPLICATION_CONTROLLER,
    ("", "Service"): service.SERVICE,
    ("", "Endpoints"): endpoints.ENDPOINTS,
    ("", "ConfigMap"): config_map.CONFIG_MAP,
    ("", "Secret"): secret.SECRET,
    ("", "ServiceAccount"): service_account.SERVICE_ACCOUNT,
    ("", "Event"): event.EVENT,
    ("", "Namespace"): namespace.NAMESPACE,
    ("", "Node"): node.NODE,
    ("", "LimitRange"): limit_range.LIMIT_RANGE,
    ("", "ResourceQuota"): resource_quota.RESOURCE_QUOTA,
    ("", "PersistentVolume"): persistent_volume.PERSISTENT_VOLUME,
    ("", "PersistentVolumeClaim"): persistent_volume_claim.PERSISTENT_VOLUME_CLAIM,
    ("", "ComponentStatus"): component_status.COMPONENT_STATUS,
    ("apps", "Deployment"): deployment.DEPLOYMENT,
    ("apps", "ReplicaSet"): replica_set.REPLICA_SET,
    ("apps", "StatefulSet"): stateful_set.STATEFUL_SET,
    ("apps", "DaemonSet"): daemon_set.DAEMON_SET,
    ("apps", "ControllerRevision"): controller_revision.CONTROLLER_REVISION,
    ("batch", "Job"): job.JOB,
    ("batch", "CronJob"): cron_job.CRON_JOB,
    ("autoscaling", "HorizontalPodAutoscaler"): autoscaling.HORIZONTAL_POD_AUTOSCALER,
    ("policy", "PodDisruptionBudget"): policy.POD_DISRUPTION_BUDGET,
    (NET, "Ingress"): ingress.INGRESS,
    (NET, "IngressClass"): ingress.INGRESS_CLASS,
    (NET, "NetworkPolicy"): network_policy.NETWORK_POLICY,
    (NET, "ServiceCIDR"): service_cidr.SERVICE_CIDR,
    (NET, "IPAddress"): service_cidr.IP_ADDRESS,
    ("discovery.k8s.io", "EndpointSlice"): discovery.ENDPOINT_SLICE,
    ("coordination.k8s.io", "Lease"): coordination.LEASE,
    ("scheduling.k8s.io", "PriorityClass"): scheduling.PRIORITY_CLASS,
    ("node.k8s.io", "RuntimeClass"): runtime_class.RUNTIME_CLASS,
    (STORAGE, "StorageClass"): storage.STORAGE_CLASS,
    (STORAGE, "VolumeAttachment"): storage.VOLUME_ATTACHMENT,
    (STORAGE, "VolumeAttributesClass"): storage.VOLUME_ATTRIBUTES_CLASS,
    (STORAGE, "CSIDriver"): storage.CSI_DRIVER,
    (STORAGE, "CSINode"): storage.CSI_NODE,
    (STORAGE, "CSIStorageCapacity"): storage.CSI_STORAGE_CAPACITY,
    (RESOURCE, "DeviceClass"): resource.DEVICE_CLASS,
    (RESOURCE, "DeviceTaintRule"): device_taint_rule.DEVICE_TAINT_RULE,
    (RESOURCE, "ResourceClaim"): resource.RESOURCE_CLAIM,
    (RESOURCE, "ResourceClaimTemplate"): resource.RESOURCE_CLAIM_TEMPLATE,
    (RESOURCE, "ResourceSlice"): resource.RESOURCE_SLICE,
    (RBAC, "Role"): rbac.ROLE,
    (RBAC, "ClusterRole"): rbac.ROLE,
    (RBAC, "RoleBinding"): rbac.ROLE_BINDING,
    (RBAC, "ClusterRoleBinding"): rbac.ROLE_BINDING,
    (CERTIFICATES, "CertificateSigningRequest"): signing_request.CERTIFICATE_SIGNING_REQUEST,
    (CERTIFICATES, "ClusterTrustBundle"): cluster_trust_bundle.CLUSTER_TRUST_BUNDLE,
    (CERTIFICATES, "PodCertificateRequest"): pod_certificate_request.POD_CERTIFICATE_REQUEST,
    (ADMISSION, "ValidatingAdmissionPolicy"): admission_policy.VALIDATING_POLICY,
    (ADMISSION, "ValidatingAdmissionPolicyBinding"): policy_binding.VALIDATING_POLICY_BINDING,
    (ADMISSION, "ValidatingWebhookConfiguration"): webhook_configuration.WEBHOOK_CONFIGURATION,
    (ADMISSION, "MutatingAdmissionPolicy"): admission_policy.MUTATING_POLICY,
    (ADMISSION, "MutatingAdmissionPolicyBinding"): policy_binding.MUTATING_POLICY_BINDING,
    (ADMISSION, "MutatingWebhookConfiguration"): webhook_configuration.WEBHOOK_CONFIGURATION,
    ("apiextensions.k8s.io", "CustomResourceDefinition"): apiextensions.CUSTOM_RESOURCE_DEFINITION,
    ("apiregistration.k8s.io", "APIService"): apiregistration.API_SERVICE,
    (FLOW, "FlowSchema"): flowcontrol.FLOW_SCHEMA,
    (FLOW, "PriorityLevelConfiguration"): flowcontrol.PRIORITY_LEVEL_CONFIGURATION,
    ("storagemigration.k8s.io", "StorageVersionMigration"): storage_migration.STORAGE_VERSION_MIGRATION,
    (METRICS_GROUP, "NodeMetrics"): metrics.METRICS,
    (METRICS_GROUP, "PodMetrics"): metrics.METRICS,
}
DEFAULT_KIND = Kind()


def kind_of(row: Resource) -> Kind:
    """Returns the defaults, strategy and printer of a resource's kind."""
    return KINDS.get((row.group, row.kind), DEFAULT_KIND)
