"""Helpers for reading Services and their EndpointSlices."""

from collections.abc import Mapping

from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored


def selects(service: Object, namespace: str, labels: Mapping[str, str] | None) -> bool:
    """Whether a Service selects the Pods in `namespace` that have these labels, whatever their state."""
    selector = selector_of(service)
    if not selector or service["metadata"].get("namespace") != namespace:
        return False
    return selector.items() <= (labels or {}).items()


def selector_of(service: Object) -> Mapping[str, str]:
    """A Service's selector; empty if it selects nothing. Kubernetes ignores that of an ExternalName Service."""
    spec = service.get("spec") or {}
    return {} if spec.get("type") == "ExternalName" else spec.get("selector") or {}


def pod_labels(obj: Object) -> Mapping[str, str]:
    """The labels of a workload's Pod template; for a Pod or any other object, its own."""
    if template := field(obj, "spec.jobTemplate.spec.template"):
        return field(template, "metadata.labels") or {}
    return field(obj, "spec.template.metadata.labels") or field(obj, "metadata.labels") or {}


def is_endpoint_ready(endpoint: Object) -> bool:
    """Whether an endpoint of an EndpointSlice is ready. An absent condition means true."""
    return (endpoint.get("conditions") or {}).get("ready") is not False


def service_of_slice(endpoint_slice: Stored) -> tuple[str, ...]:
    """The index key of the Service that an EndpointSlice belongs to; none if the slice has no such label."""
    name = (endpoint_slice.object["metadata"].get("labels") or {}).get(SERVICE_NAME)
    return (f"{endpoint_slice.namespace}/{name}",) if name else ()


def balancer_addresses(service: Object) -> list[str]:
    """The addresses that a load balancer has given a Service."""
    balancer = (service.get("status") or {}).get("loadBalancer") or {}
    return [each["ip"] for each in balancer.get("ingress") or () if each.get("ip")]


# Well-known labels, annotations, phases and conditions that several components use.
#
# Upstream: well_known_labels.go and annotation_key_constants.go in k8s.io/api/core/v1, and the packages that write
# them.

REGION = "topology.kubernetes.io/region"
ZONE = "topology.kubernetes.io/zone"
MIRROR_POD = "kubernetes.io/config.mirror"
SERVICE_NAME = "kubernetes.io/service-name"
HEADLESS_SERVICE = "service.kubernetes.io/headless"
LAST_CHANGE_TRIGGER_TIME = "endpoints.kubernetes.io/last-change-trigger-time"
DEPLOYMENT_REVISION = "deployment.kubernetes.io/revision"
CONTROLLER_REVISION_HASH = "controller-revision-hash"
TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
CRON_JOB_SCHEDULED_TIMESTAMP = "batch.kubernetes.io/cronjob-scheduled-timestamp"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
RESTARTED_AT = "kubectl.kubernetes.io/restartedAt"
DEFAULT_INGRESS_CLASS = "ingressclass.kubernetes.io/is-default-class"
INGRESS_CLASS_ANNOTATION = "kubernetes.io/ingress.class"
STORAGE_CLASS_ANNOTATION = "volume.beta.kubernetes.io/storage-class"
NO_PROVISIONER = "kubernetes.io/no-provisioner"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
BIND_COMPLETED = "pv.kubernetes.io/bind-completed"
BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller"
SELECTED_NODE = "volume.kubernetes.io/selected-node"
NODE_LEASE_NAMESPACE = "kube-node-lease"
DISRUPTION_TARGET = "DisruptionTarget"
TERMINAL_PHASES = ("Succeeded", "Failed")  # The phases of a Pod that has terminated.


def uses_topology_annotation(annotations: Mapping[str, str]) -> bool:
    """Whether a Service's annotations enable Topology Aware Routing. The deprecated annotation takes precedence."""
    mode = annotations.get("service.kubernetes.io/topology-mode")
    return annotations.get("service.kubernetes.io/topology-aware-hints", mode) in ("Auto", "auto")


def kubelet_uid_of(pod: Object) -> str:
    """The UID under which the kubelet and the runtime know a Pod. For a mirror Pod, it is that of the static Pod."""
    metadata = pod["metadata"]
    return str((metadata.get("annotations") or {}).get(MIRROR_POD) or metadata.get("uid", ""))
