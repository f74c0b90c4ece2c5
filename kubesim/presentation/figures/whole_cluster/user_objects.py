"""Distinguishes the objects that a user has created from those of Kubernetes itself."""

from __future__ import annotations

from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import kind_of
from kubesim.presentation.picture.entries import is_of_system, owner_of, short

# Pods and Nodes have no cards, and components create the other kinds.
IGNORED_KINDS = frozenset((
    "APIService", "CSINode", "Endpoints", "Event", "FlowSchema", "IPAddress", "Lease", "Node", "Pod",
    "PriorityLevelConfiguration", "ServiceCIDR", "VolumeAttachment",
))  # fmt: skip
BUILT_IN = (
    ("ConfigMap", "kube-root-ca.crt"),
    ("EndpointSlice", "kubernetes"),
    ("Namespace", "default"),
    ("Service", "kubernetes"),
    ("ServiceAccount", "default"),
)
SYSTEM_PREFIXES = ("system:", "system-", "kube-", "kubeadm:", "kubesim")  # Of objects without a namespace.
SYSTEM_LABELS = ("kubernetes.io/bootstrapping", "addonmanager.kubernetes.io/mode")


def is_created_by_user(key: str, obj: Object) -> bool:
    """Whether the whole-cluster figure draws or counts an object that no stop names."""
    kind = kind_of(key)
    if kind in IGNORED_KINDS or (kind, short(key)) in BUILT_IN or is_of_system(key) or owner_of(obj):
        return False
    metadata = obj["metadata"]
    if not metadata.get("namespace") and metadata["name"].startswith(SYSTEM_PREFIXES):
        return False
    return not any(label in SYSTEM_LABELS for label in metadata.get("labels") or ())
