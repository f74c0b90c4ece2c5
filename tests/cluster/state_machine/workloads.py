"""Strategies for workloads that can always become ready on three healthy nodes."""

from hypothesis import strategies as st

NAMES = {"Deployment": "web", "StatefulSet": "db", "DaemonSet": "agent", "ReplicaSet": "cache", "Job": "work"}
STORAGE_CLASS = "network-disk"
POOL = {"pool": "a"}


def choice(*values):
    return st.sampled_from(values)


def rolling_update(surge, unavailable):
    return {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}


SPECS = {
    "Deployment": {
        "replicas": st.integers(0, 4),
        "minReadySeconds": choice(0, 10),
        "revisionHistoryLimit": choice(10, 1, 0),
        "strategy": choice(
            rolling_update(1, 0), rolling_update(0, 1), rolling_update("50%", "50%"),
            {"type": "Recreate", "rollingUpdate": None},
        ),
    },
    "ReplicaSet": {"replicas": st.integers(0, 4), "minReadySeconds": choice(0, 10)},
    "DaemonSet": {
        "minReadySeconds": choice(0, 10),
        "updateStrategy": choice(rolling_update(0, 1), rolling_update(0, 2), rolling_update(1, 0)),
    },
    "StatefulSet": {
        "replicas": st.integers(0, 4),
        "minReadySeconds": choice(0, 10),
        "podManagementPolicy": choice("OrderedReady", "Parallel"),
        "ordinals": choice({"start": 0}, {"start": 2}),
        "persistentVolumeClaimRetentionPolicy": st.fixed_dictionaries(
            {"whenDeleted": choice("Retain", "Delete"), "whenScaled": choice("Retain", "Delete")}
        ),
    },
    "Job": {
        "completions": st.integers(1, 4),
        "parallelism": st.integers(1, 3),
        "backoffLimit": choice(2, 0),
        "completionMode": choice("NonIndexed", "Indexed"),
        "podReplacementPolicy": choice("TerminatingOrFailed", "Failed"),
    },
}  # fmt: skip
CLAIM = {
    "metadata": {"name": "data"},
    "spec": {
        "storageClassName": STORAGE_CLASS,
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    },
}


@st.composite
def pod_specs(draw, kind):
    container = {"name": "main", "resources": {"requests": {"cpu": "50m"}}}
    pod = {"containers": [container], "terminationGracePeriodSeconds": draw(choice(30, 5, 0))}
    if draw(st.booleans()):
        pod["initContainers"] = [{"name": "sidecar", "image": "registry.k8s.io/pause", "restartPolicy": "Always"}]
    if kind == "Job":
        script = f"sleep {draw(choice(1, 20))}; exit {draw(choice(0, 0, 1))}"
        container |= {"image": "busybox", "command": ["sh", "-c", script]}
        pod["restartPolicy"] = draw(choice("Never", "OnFailure"))
        return pod
    container["image"] = draw(choice("nginx:1.26", "nginx:1.27"))
    if draw(st.booleans()):
        container["readinessProbe"] = {"httpGet": {"port": 80}, "initialDelaySeconds": draw(choice(0, 7))}
    if kind == "DaemonSet" and draw(st.booleans()):
        pod["nodeSelector"] = POOL
    if kind == "StatefulSet":
        container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    return pod


@st.composite
def workloads(draw, kind):
    labels = {"app": NAMES[kind]}
    spec = draw(st.fixed_dictionaries(SPECS[kind]))
    spec["template"] = {"metadata": {"labels": labels}, "spec": draw(pod_specs(kind))}
    if kind != "Job":
        spec["selector"] = {"matchLabels": labels}
    if kind == "StatefulSet":
        spec["volumeClaimTemplates"] = [CLAIM]
    api_version = "batch/v1" if kind == "Job" else "apps/v1"
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": NAMES[kind]}, "spec": spec}
