"""Generates workloads of every kind, and the Services and policies around them. A run has at most one of each kind."""

from collections.abc import Collection
from typing import Any

from hypothesis import strategies as st

from kubesim.api.stored import Object
from kubesim.testing.whole_cluster.generators.clusters import RARELY, choice, optional
from kubesim.testing.whole_cluster.generators.pods import GENERATED, pod_specs

NAMES = {
    "Deployment": "web",
    "StatefulSet": "db",
    "DaemonSet": "agent",
    "Job": "work",
    "CronJob": "report",
    "ReplicaSet": "cache",
    "ReplicationController": "legacy",
}
BATCH_KINDS = ("Job", "CronJob")
SCALABLE_KINDS = ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController")
ROLLING_KINDS = ("Deployment", "StatefulSet", "DaemonSet")
API_VERSIONS = {"Job": "batch/v1", "CronJob": "batch/v1", "ReplicationController": "v1"}
FEATURES = ("services", "budgets", "volumes", "large", "affinity", "priority", "flaws")
RARE_FEATURES = ("quota", "autoscaling", "compaction")


def rolling_update(**fields: int | str) -> Object:
    """An update strategy."""
    return {"type": "RollingUpdate", "rollingUpdate": fields}


Fields = dict[str, st.SearchStrategy[Any]]
REPLICATED: Fields = {"replicas": choice(1, 2, 3, 4), "minReadySeconds": choice(None, None, 10)}
JOB: Fields = {
    "completions": choice(1, 2, 4),
    "parallelism": choice(1, 2, 3),
    "backoffLimit": choice(2, 0, 1),
    "completionMode": choice(None, "Indexed"),
    "podReplacementPolicy": choice(None, "Failed"),
    "activeDeadlineSeconds": choice(None, None, None, 45),
    "ttlSecondsAfterFinished": choice(None, None, None, 30),
}
SPECS: dict[str, Fields] = {
    "Deployment": {
        **REPLICATED,
        "revisionHistoryLimit": choice(None, 1, 0),
        "strategy": choice(
            rolling_update(maxSurge=1, maxUnavailable=0),
            rolling_update(maxSurge=0, maxUnavailable=1),
            rolling_update(maxSurge="50%", maxUnavailable="50%"),
            {"type": "Recreate"},
        ),
    },
    "StatefulSet": {
        **REPLICATED,
        "podManagementPolicy": choice(None, None, "Parallel"),
        "ordinals": choice(None, None, {"start": 2}),
        "updateStrategy": choice(
            None, None, rolling_update(maxUnavailable=2), rolling_update(partition=1), {"type": "OnDelete"}
        ),
        "persistentVolumeClaimRetentionPolicy": choice(None, None, {"whenDeleted": "Delete"}, {"whenScaled": "Delete"}),
    },
    "DaemonSet": {
        "minReadySeconds": REPLICATED["minReadySeconds"],
        "updateStrategy": choice(
            rolling_update(maxSurge=0, maxUnavailable=1),
            rolling_update(maxSurge=0, maxUnavailable=2),
            rolling_update(maxSurge=1, maxUnavailable=0),
        ),
    },
    "Job": JOB,
    "CronJob": {"backoffLimit": choice(0, 1)},
    "ReplicaSet": REPLICATED,
    "ReplicationController": REPLICATED,
}
CLAIM = {
    "metadata": {"name": "data"},
    "spec": {
        "storageClassName": "network-disk",
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    },
}


def manifest(api_version: str, kind: str, name: str, **fields: Any) -> Object:
    """An object in the namespace default."""
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def canary(version: str) -> Object:
    """A Deployment whose rollout shows that the control plane and a kubelet work."""
    labels = {"app": "canary", GENERATED: "true"}
    container = {"name": "main", "image": "nginx:1.26", "env": [{"name": "VERSION", "value": version}]}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    return manifest("apps/v1", "Deployment", "canary", spec={"selector": {"matchLabels": labels}, "template": template})


def kinds() -> st.SearchStrategy[list[str]]:
    """The kinds of a run's workloads. Those with the most logic are the most likely."""
    kind = choice("Deployment", "Deployment", "StatefulSet", "DaemonSet", "Job", *NAMES)
    return st.lists(kind, min_size=1, max_size=3).map(lambda drawn: list(dict.fromkeys(drawn)))


@st.composite
def features(draw: st.DrawFn) -> list[str]:
    """The features of a run's workloads. A run with few features tests them more deeply (swarm testing)."""
    common = [name for name in FEATURES if draw(st.booleans())]
    return common + [name for name in RARE_FEATURES if draw(RARELY)]


@st.composite
def workloads(draw: st.DrawFn, kind: str, features: Collection[str]) -> Object:
    """A workload of a kind."""
    labels = {"app": NAMES[kind]}
    spec = draw(optional(**SPECS[kind]))
    pod = draw(pod_specs(kind, NAMES[kind], features))
    spec["template"] = {"metadata": {"labels": {**labels, GENERATED: "true"}}, "spec": pod}
    if kind not in API_VERSIONS:
        spec["selector"] = {"matchLabels": labels}
    if kind == "StatefulSet" and "volumes" in features:
        spec["volumeClaimTemplates"] = [CLAIM]
        pod["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    if kind == "CronJob":
        policy = draw(choice("Allow", "Forbid", "Replace"))
        spec = {"schedule": "*/2 * * * *", "concurrencyPolicy": policy, "jobTemplate": {"spec": spec}}
    return manifest(API_VERSIONS.get(kind, "apps/v1"), kind, NAMES[kind], spec=spec)


@st.composite
def applications(draw: st.DrawFn, kinds: Collection[str], features: Collection[str]) -> list[Object]:
    """The objects that a run begins with."""
    objects = []
    if "priority" in features:
        objects.append(manifest("scheduling.k8s.io/v1", "PriorityClass", "high", value=10))
    if "quota" in features:
        objects.append(manifest("v1", "ResourceQuota", "pods", spec={"hard": {"pods": draw(choice("6", "3"))}}))
    for kind in kinds:
        objects.append(draw(workloads(kind, features)))
        if "services" in features and kind not in BATCH_KINDS:
            objects.append(draw(services(NAMES[kind])))
        if "budgets" in features and kind in SCALABLE_KINDS:
            objects.append(draw(budgets(NAMES[kind])))
        if "autoscaling" in features and kind == "Deployment":
            target = {"apiVersion": "apps/v1", "kind": kind, "name": NAMES[kind]}
            spec = {"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 4}
            spec["targetCPUUtilizationPercentage"] = draw(choice(50, 1))
            objects.append(manifest("autoscaling/v1", "HorizontalPodAutoscaler", NAMES[kind], spec=spec))
    return objects


@st.composite
def services(draw: st.DrawFn, app: str) -> Object:
    """A Service for an application."""
    spec = draw(
        optional(
            type=choice(None, "NodePort"),
            sessionAffinity=choice(None, None, "ClientIP"),
            internalTrafficPolicy=choice(None, None, None, "Local"),
        )
    )
    ports = [{"port": 8080, "targetPort": 80}]
    service = manifest("v1", "Service", app, spec={"selector": {"app": app}, "ports": ports, **spec})
    service["metadata"]["labels"] = {GENERATED: "true"}
    return service


@st.composite
def budgets(draw: st.DrawFn, app: str) -> Object:
    """A PodDisruptionBudget for an application."""
    spec = {"selector": {"matchLabels": {"app": app}}}
    limit = {draw(choice("minAvailable", "maxUnavailable")): draw(choice(1, "50%"))}
    return manifest("policy/v1", "PodDisruptionBudget", app, spec={**spec, **limit})
