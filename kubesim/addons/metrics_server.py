"""The objects of the metrics-server addon: a ServiceAccount with RBAC, a Service, a Deployment, an APIService.

They follow minikube's addon, which however uses port 4443 and a resolution of 60 s.
The program behind them is `kubesim.cluster.metrics_server`.
"""

from kubesim.api.extension import (
    METRICS_GROUP,
    METRICS_VERSION,
)
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object

NAMESPACE = "kube-system"
SERVICE = "metrics-server"
IMAGE = "registry.k8s.io/metrics-server/metrics-server:v0.8.0"
PORT = 10250
RESOLUTION = "--metric-resolution=15s"
APP = {"k8s-app": SERVICE}
LABELS = {**APP, "kubernetes.io/minikube-addons": SERVICE, "addonmanager.kubernetes.io/mode": "Reconcile"}
RBAC = "rbac.authorization.k8s.io"
SUBJECTS = [{"kind": "ServiceAccount", "name": SERVICE, "namespace": NAMESPACE}]
READ = ["get", "list", "watch"]
AGGREGATE = {f"{RBAC}/aggregate-to-{role}": "true" for role in ("admin", "edit", "view")}


def _role(name: str, rules: list[Object], labels: Object) -> Object:
    metadata = {"name": name, "labels": {**LABELS, **labels}}
    return {"apiVersion": f"{RBAC}/v1", "kind": "ClusterRole", "metadata": metadata, "rules": rules}


def _binding(name: str, role: str, namespace: str = "") -> Object:
    metadata: Object = {"name": name, "labels": LABELS}
    if namespace:
        metadata["namespace"] = namespace
    return {
        "apiVersion": f"{RBAC}/v1",
        "kind": "RoleBinding" if namespace else "ClusterRoleBinding",
        "metadata": metadata,
        "roleRef": {"apiGroup": RBAC, "kind": "Role" if namespace else "ClusterRole", "name": role},
        "subjects": SUBJECTS,
    }


def _probe(path: str, delay_seconds: int) -> Object:
    get = {"path": path, "port": "https", "scheme": "HTTPS"}
    return {"httpGet": get, "initialDelaySeconds": delay_seconds, "periodSeconds": 10, "failureThreshold": 3}


_CONTAINER: Object = {
    "name": SERVICE,
    "image": IMAGE,
    "imagePullPolicy": "IfNotPresent",
    "args": [
        "--cert-dir=/tmp",
        f"--secure-port={PORT}",
        "--kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname",
        "--kubelet-use-node-status-port",
        RESOLUTION,
        "--kubelet-insecure-tls",
    ],
    "ports": [{"name": "https", "containerPort": PORT, "protocol": "TCP"}],
    "resources": {"requests": {"cpu": "100m", "memory": "200Mi"}},
    "livenessProbe": _probe("/livez", 0),
    "readinessProbe": _probe("/readyz", 0),
    "securityContext": {
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "runAsNonRoot": True,
        "runAsUser": 1000,
    },
    "volumeMounts": [{"name": "tmp-dir", "mountPath": "/tmp"}],
}

MANIFESTS: tuple[Object, ...] = (
    {
        "apiVersion": "v1",
        "kind": "ServiceAccount",
        "metadata": {"name": SERVICE, "namespace": NAMESPACE, "labels": LABELS},
    },
    _role(
        "system:aggregated-metrics-reader",
        [{"apiGroups": [METRICS_GROUP], "resources": ["pods", "nodes"], "verbs": READ}],
        AGGREGATE,
    ),
    _role(
        f"system:{SERVICE}",
        [
            {"apiGroups": [""], "resources": ["nodes/metrics"], "verbs": ["get"]},
            {
                "apiGroups": [""],
                "resources": ["pods", "nodes", "nodes/stats", "namespaces", "configmaps"],
                "verbs": READ,
            },
        ],
        {},
    ),
    _binding(f"system:{SERVICE}", f"system:{SERVICE}"),
    _binding(f"{SERVICE}:system:auth-delegator", "system:auth-delegator"),
    _binding(f"{SERVICE}-auth-reader", "extension-apiserver-authentication-reader", NAMESPACE),
    {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": SERVICE, "namespace": NAMESPACE, "labels": LABELS},
        "spec": {
            "selector": APP,
            "ports": [{"name": "https", "port": 443, "protocol": "TCP", "targetPort": "https"}],
        },
    },
    {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": SERVICE, "namespace": NAMESPACE, "labels": LABELS},
        "spec": {
            "selector": {"matchLabels": APP},
            "strategy": {"rollingUpdate": {"maxUnavailable": 0}},
            "template": {
                "metadata": {"labels": APP},
                "spec": {
                    "serviceAccountName": SERVICE,
                    "priorityClassName": "system-cluster-critical",
                    "containers": [_CONTAINER],
                    "volumes": [{"name": "tmp-dir", "emptyDir": {}}],
                },
            },
        },
    },
    {
        "apiVersion": "apiregistration.k8s.io/v1",
        "kind": "APIService",
        "metadata": {"name": f"{METRICS_VERSION}.{METRICS_GROUP}", "labels": LABELS},
        "spec": {
            "group": METRICS_GROUP,
            "version": METRICS_VERSION,
            "groupPriorityMinimum": 100,
            "versionPriority": 100,
            "insecureSkipTLSVerify": True,
            "service": {"name": SERVICE, "namespace": NAMESPACE, "port": 443},
        },
    },
)


def with_resolution(obj: Object, seconds: float) -> Object:
    """One of the objects, for a metrics-server that scrapes at this interval."""
    if obj["kind"] != "Deployment":
        return obj
    chosen = f"--metric-resolution={seconds:g}s"
    container = _CONTAINER | {"args": [chosen if each == RESOLUTION else each for each in _CONTAINER["args"]]}
    return with_fields(obj, {"containers": [container]}, "spec", "template", "spec")
