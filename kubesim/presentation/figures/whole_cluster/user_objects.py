"""Distinguishes the objects that a user has created from those of Kubernetes itself."""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any

from kubesim.api.dependency_records import REFERENCED_KINDS, REFERENCED_OBJECTS
from kubesim.api.stored import Object
from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import name_of
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, key_of, kind_of
from kubesim.presentation.figures.whole_cluster.calls import REQUEST
from kubesim.presentation.picture.entries import ADD_ON_NAMESPACES, is_of_system, owner_of, short
from kubesim.sim import Record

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


class UserObjects:
    """Follows the user's objects."""

    def __init__(self, cluster: ClusterState) -> None:
        self.recorded: dict[str, None] = {}  # Those that the cluster's state has, oldest first.
        self._cluster = cluster
        self._summarized: dict[str, dict[str, str]] = {}  # Secrets and RBAC objects: by kind and key in the record.
        self._requested: dict[str, str] = {}  # The etcd keys of other objects, which only their requests reveal.
        self._unusual: dict[str, str] = {}  # The same for what kubectl has created among Kubernetes' own objects.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Record) and source.event == REFERENCED_OBJECTS:
            self._observe_summaries(source.fields)
        elif isinstance(source, Record) and source.event == REQUEST:
            self._observe_request(source.fields)
        elif isinstance(source, Write):
            key = key_of(source)
            self._requested.pop(key, None)
            self._update_recorded(key)
            if not self._cluster.get(key):
                self._unusual.pop(key, None)
            elif source.change.old is None and source.origin.command and is_of_system(key):
                self._unusual.setdefault(key, "")  # Its request was not traced if no page was open.

    def all(self) -> list[str]:
        """Returns their keys, including those that can only be counted."""
        summarized = (key for known in self._summarized.values() for key in known.values())
        return [*self.recorded, *(key for key in (*summarized, *self._requested) if not self._cluster.get(key))]

    def unusual(self) -> list[str]:
        """Returns those that look like objects of Kubernetes itself, such as a Lease or anything in kube-system."""
        return list(self._unusual)

    def _update_recorded(self, key: str) -> None:
        if (obj := self._cluster.get(key)) and _is_created_by_user(key, obj):
            self.recorded[key] = None
        else:
            self.recorded.pop(key, None)

    def _observe_request(self, fields: Mapping[str, Any]) -> None:
        writes = fields.get("writes") or []
        if deleted := {path for _, action, path in writes if action == "delete"}:
            self._requested = {key: path for key, path in self._requested.items() if path not in deleted}
            self._unusual = {key: path for key, path in self._unusual.items() if path not in deleted}
        is_creation = writes and fields.get("code") == HTTPStatus.CREATED and not fields.get("subresource")
        if not is_creation or not fields.get("by", "").startswith("kubectl"):
            return
        path = writes[-1][2]
        metadata = {"name": path.rpartition("/")[2], "namespace": fields.get("namespace", "")}
        key = name_of(fields["kind"], metadata["name"], metadata["namespace"])
        if not _is_created_by_user(key, {"metadata": metadata}):
            if fields["kind"] not in ("Event", "Node", "Pod") or is_of_system(key):
                self._unusual[key] = path
        elif fields["kind"] not in REFERENCED_KINDS and not self._cluster.get(key):
            self._requested[key] = path

    def _observe_summaries(self, fields: Mapping[str, Any]) -> None:
        known = self._summarized.setdefault(fields["of"], {})
        for name in (*(known if fields.get("complete") else ()), *fields["objects"]):
            self._update_recorded(f"{fields['of']} {name}")
        if fields.get("complete"):
            known.clear()
        for name, summary in fields["objects"].items():
            if summary is None:
                known.pop(name, None)
                continue
            key = name_of(fields["of"], summary["metadata"]["name"], summary["metadata"].get("namespace", ""))
            if _is_created_by_user(key, summary):
                known[name] = key


def _is_created_by_user(key: str, obj: Object) -> bool:
    kind = kind_of(key)
    if kind in IGNORED_KINDS or (kind, short(key)) in BUILT_IN or is_of_system(key) or owner_of(obj):
        return False
    subjects = obj.get("subjects") if kind == "ClusterRoleBinding" else None
    if subjects and all(each.get("namespace") == "kube-system" for each in subjects):
        return False  # It belongs to an add-on.
    metadata = obj["metadata"]
    if (metadata.get("namespace") or metadata["name"]) in ADD_ON_NAMESPACES:
        return False
    if not metadata.get("namespace") and metadata["name"].startswith(SYSTEM_PREFIXES):
        return False
    return not any(label in SYSTEM_LABELS for label in metadata.get("labels") or ())
