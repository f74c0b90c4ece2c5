"""Finds the custom resources that stand for Pods. Their controllers do not run, so these Pods are not tested."""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.testing.applications.model.findings import Untested

REASON = "its controller does not run in the simulation"
# Kinds that cause Pods even if they state neither a Pod template nor a number of replicas.
WORKLOAD_KINDS = (
    "Rollout", "DeploymentConfig", "InferenceService", "SparkApplication", "FlinkDeployment", "VirtualMachine",
    "Prometheus", "Alertmanager", "OpenTelemetryCollector", "Kafka", "RabbitmqCluster", "Elasticsearch", "Kibana",
    "Redis", "RedisCluster", "MariaDB", "Keycloak", "ClickHouseInstallation", "PostgresCluster",
)  # fmt: skip
# Kinds with these endings describe or change other Pods, or count replicas of something else, such as a Kafka topic.
OTHER_KINDS = (
    "Definition", "Policy", "Template", "Class", "Profile", "Default", "Topic", "Stream", "Consumer", "KeyValue",
    "ObjectStore", "Volume", "Autoscaler", "ScaledObject", "Composition", "Assign",
)  # fmt: skip
OTHER_GROUPS = ("karpenter.sh", "cluster.x-k8s.io", "gatekeeper.sh", "fluxcd.io")  # For nodes, policies and charts.
MONITORS = ("ServiceMonitor", "PodMonitor", "PrometheusRule", "Probe", "PodMonitoring", "VMServiceScrape")
CONFIGURATION_GROUPS = (
    "cert-manager.io", "external-secrets.io", "bitnami.com", "secrets-store.csi.x-k8s.io", "networking.istio.io",
    "security.istio.io", "gateway.networking.k8s.io", "traefik.io", "route.openshift.io", "cilium.io", "keda.sh",
    "autoscaling.k8s.io", "cloud.google.com", "networking.gke.io", "k8s.aws",
)  # fmt: skip
COUNTS = ("replicas", "instances", "numberOfInstances", "members", "clusterSize")
TEMPLATE_DEPTH_MAX = 8


def untested_workloads(custom: Sequence[Object]) -> tuple[Untested, ...]:
    """The workloads among custom resources, each of which names its namespace."""
    return tuple(Untested(_subject(obj), REASON) for obj in custom if _is_workload(obj))


def may_cause_pods(custom: Object) -> bool:
    """Whether a custom resource could make an operator create Pods. One that only configures something cannot."""
    return _is_workload(custom) or not (custom["kind"] in MONITORS or _group(custom).endswith(CONFIGURATION_GROUPS))


def _subject(obj: Object) -> str:
    # A Knative Service has to be told from a Service.
    kind = f"{obj['kind']}.{_group(obj)}" if obj["kind"] == "Service" else obj["kind"]
    return f"{kind} {obj['metadata']['namespace']}/{obj['metadata']['name']}"


def _group(obj: Object) -> str:
    return str(obj["apiVersion"]).partition("/")[0]


def _is_workload(obj: Object) -> bool:
    if obj["kind"].endswith(OTHER_KINDS) or _group(obj).endswith(OTHER_GROUPS):
        return False
    spec = obj.get("spec")
    if obj["kind"] in WORKLOAD_KINDS or _has_containers(spec, TEMPLATE_DEPTH_MAX):
        return True
    parts = [spec, *spec.values()] if isinstance(spec, dict) else []
    return any(isinstance(part.get(name), int) for part in parts if isinstance(part, dict) for name in COUNTS)


def _has_containers(value: object, depth: int) -> bool:
    if isinstance(value, dict):
        containers = value.get("containers")
        if isinstance(containers, list) and any(isinstance(each, dict) and "image" in each for each in containers):
            return True
        value = list(value.values())
    return depth > 0 and isinstance(value, list) and any(_has_containers(each, depth - 1) for each in value)
