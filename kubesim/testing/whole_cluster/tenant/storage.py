"""Generates PersistentVolumes without a provisioner, PVCs that may or may not match them, and Pods with those PVCs."""

from hypothesis import strategies as st

from kubesim.api.stored import Object
from kubesim.testing.whole_cluster.generators.clusters import RARELY, choice, optional
from kubesim.testing.whole_cluster.generators.commands import patch
from kubesim.testing.whole_cluster.state import State
from kubesim.testing.whole_cluster.tenant.objects import (
    TENANT,
    Action,
    cluster_scoped,
    namespaced,
    node_names,
    some,
    tenant_pod,
)

STATIC = "static"
LOCAL = "local"  # Its volumes are on one node, and are bound when a Pod is scheduled.
STORAGE_CLASSES = [
    cluster_scoped("storage.k8s.io/v1", "StorageClass", name, provisioner="kubernetes.io/no-provisioner", **fields)
    for name, fields in ((STATIC, {}), (LOCAL, {"volumeBindingMode": "WaitForFirstConsumer"}))
]
MAKE_DEFAULT = f"annotate storageclass {STATIC} --overwrite storageclass.kubernetes.io/is-default-class=true"
VOLUME_NAMES = ("disk-a", "disk-b", "disk-c")
CLAIM_NAMES = ("data-a", "data-b")
USERS = f"pods -l role=user -n {TENANT}"
ONCE = ["ReadWriteOnce"]
MANY = ["ReadWriteMany"]
RECLAIM_POLICY = "spec.persistentVolumeReclaimPolicy"
DELETABLE = "/tmp/"  # The reclaim policy Delete fails for a hostPath volume in any other directory.


@st.composite
def steps(draw: st.DrawFn, state: State) -> list[Action]:
    """Creates and deletes volumes, PVCs and Pods. Those of one step have the same StorageClass, so they often match."""
    class_name = draw(choice(STATIC, STATIC, LOCAL, LOCAL, ""))
    creations = [*draw(some(volumes(state, class_name), 1, 2)), *draw(some(claims(class_name), 1, 2))]
    creations += draw(some(pods(class_name), 0, 1, 1))
    changes = draw(some(deletions() | deletions() | commands(state), 0, 1, 2, 3))
    return [*draw(st.permutations(creations)), draw(choice(0.0, 3.0)), *changes]


def deletions() -> st.SearchStrategy[Action]:
    """Deletes the Pods with PVCs, or a PVC or a volume, whether or not it is in use."""
    targets = [*(f"pvc {name} -n {TENANT}" for name in CLAIM_NAMES), *(f"pv {name}" for name in VOLUME_NAMES)]
    return choice(*(f"delete {target} --wait=false" for target in (*targets, USERS, USERS)))


@st.composite
def volumes(draw: st.DrawFn, state: State, class_name: str) -> Action:
    """A PersistentVolume, which may be reserved for a PVC."""
    name = draw(choice(*VOLUME_NAMES))
    spec = {
        "storageClassName": class_name,
        "capacity": {"storage": draw(choice("2Gi", "1Gi"))},
        "accessModes": draw(choice(ONCE, ONCE + MANY)),
        "persistentVolumeReclaimPolicy": draw(choice("Retain", "Delete", "Delete", "Recycle")),
        "hostPath": {"path": draw(choice(DELETABLE, DELETABLE, "/mnt/")) + name},
    }
    if class_name == LOCAL:
        node = {"key": "kubernetes.io/hostname", "operator": "In", "values": [draw(node_names(state))]}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}}
    elif draw(RARELY):
        spec["claimRef"] = {"namespace": TENANT, "name": draw(choice(*CLAIM_NAMES))}
    return cluster_scoped("v1", "PersistentVolume", name, spec=spec)


def claim_specs(class_name: str) -> st.SearchStrategy[Object]:
    """The spec of a PVC."""
    return optional(
        storageClassName=choice(*[class_name] * 6, None, "missing"),
        accessModes=choice(ONCE, ONCE, ONCE, MANY),
        resources=choice("1Gi", "1Gi", "2Gi").map(lambda size: {"requests": {"storage": size}}),
    )


@st.composite
def claims(draw: st.DrawFn, class_name: str) -> Action:
    """A PVC, which may name its volume."""
    spec = draw(claim_specs(class_name))
    if draw(RARELY):
        spec["volumeName"] = draw(choice(*VOLUME_NAMES))
    return namespaced("v1", "PersistentVolumeClaim", draw(choice(*CLAIM_NAMES)), spec=spec)


@st.composite
def pods(draw: st.DrawFn, class_name: str) -> Action:
    """A Pod with one of the PVCs, or with an ephemeral volume."""
    source: Object = {"persistentVolumeClaim": {"claimName": draw(choice(*CLAIM_NAMES))}}
    if draw(RARELY):
        source = {"ephemeral": {"volumeClaimTemplate": {"spec": draw(claim_specs(class_name))}}}
    main = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    pod = tenant_pod("user", main, volumes=[{"name": "data", **source}])
    pod["metadata"]["labels"] = {"role": "user"}
    return pod


def commands(state: State) -> st.SearchStrategy[Action]:
    """Sets the default StorageClass, expands a PVC, or makes a retained volume available again."""
    larger = patch(resources={"requests": {"storage": "3Gi"}})
    expansions = (f"patch pvc {name} -n {TENANT} {larger}" for name in CLAIM_NAMES)
    released = (each for each in state.all("PersistentVolume") if each.status["phase"] == "Released")
    retained = (each for each in released if each.name in VOLUME_NAMES and each.get(RECLAIM_POLICY) == "Retain")
    releases = (f"patch pv {each.name} {patch(claimRef=None)}" for each in retained)
    return choice(MAKE_DEFAULT, *expansions, *releases)
