"""VolumeZone: filters out nodes outside the zone or region of the Pod's volumes.

It reads the topology labels of bound PersistentVolumes. Newer volumes use `nodeAffinity` instead, which VolumeBinding
checks.

Upstream: pkg/scheduler/framework/plugins/volumezone.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from kubesim.api.services import REGION, ZONE
from kubesim.api.stored import Stored
from kubesim.api.volume_match import class_of
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import ALL_NODES, FilterPlugin, Handle, PreFilterPlugin, PreFilterResult
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.pod_volumes import claims_of, uses_named_claim
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

CONFLICT = unresolvable("node(s) had no available volume zone")
# Maps the deprecated beta labels to the current ones.
LABELS = {
    "failure-domain.beta.kubernetes.io/zone": ZONE,
    "failure-domain.beta.kubernetes.io/region": REGION,
    ZONE: ZONE,
    REGION: REGION,
}
Topologies = list[tuple[str, frozenset[str]]]


class VolumeZone(PreFilterPlugin, FilterPlugin):
    """Compares labels of volumes with labels of nodes."""

    name = "VolumeZone"
    node_local = True  # Pods with PVCs never use the fast path, so their results are not cached.

    def __init__(self, handle: Handle) -> None:
        super().__init__(handle)
        self._claims = handle.informer(PERSISTENT_VOLUME_CLAIMS)
        self._volumes = handle.informer(PERSISTENT_VOLUMES)
        self._classes = handle.informer(STORAGE_CLASSES)

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Returns SKIP unless one of the Pod's volumes has a zone or region label."""
        topologies: Topologies = []
        for claim in claims_of(pod):
            if not claim.is_ephemeral and (problem := self._add_topologies(topologies, pod, claim.name)) is not None:
                return ALL_NODES, problem
        if not topologies:
            return ALL_NODES, SKIP
        state.write(self.name, topologies)
        return ALL_NODES, SUCCESS

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """SUCCESS when the node has the volumes' zone and region labels, or none of these labels."""
        if state.read(self.name) is None:  # The profile has disabled PreFilter.
            _, status = self.pre_filter(state, pod, self.handle.snapshot)
            if status.is_rejection:
                return status
        topologies: Topologies = state.read(self.name) or []
        labels = node.known.metadata.labels
        if not any(key in labels for key in LABELS):
            return SUCCESS
        return SUCCESS if all(node_topology(labels, key) in values for key, values in topologies) else CONFLICT

    def events(self) -> Sequence[EventWithHint]:
        """Registers for changes of PVCs and PersistentVolumes, new StorageClasses, and new or relabelled nodes."""
        return (
            EventWithHint(ClusterEvent.CLAIM_CHANGE, uses_named_claim),
            EventWithHint(ClusterEvent.VOLUME_CHANGE, self.is_schedulable_after_volume),
            EventWithHint(ClusterEvent.STORAGE_CLASS_ADD, self.is_schedulable_after_class),
            EventWithHint(ClusterEvent.NODE_ADD),
            EventWithHint(ClusterEvent.NODE_LABEL),
        )

    def is_schedulable_after_volume(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the volume is new or its topology labels changed."""
        return old is None or _volume_topologies(old) != _volume_topologies(new)

    def is_schedulable_after_class(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the new StorageClass uses WaitForFirstConsumer, because its unbound PVCs pass this filter."""
        assert isinstance(new, Stored)
        return bool(new.object.get("volumeBindingMode") == "WaitForFirstConsumer")

    def _add_topologies(self, topologies: Topologies, pod: PodInfo, name: str) -> Status | None:
        claim = self._claims.get(f"{pod.namespace}/{name}")
        if claim is None:
            return unresolvable(f'persistentvolumeclaim "{name}" not found')
        volume_name = claim.object["spec"].get("volumeName", "")
        if not volume_name:
            return self._why_unbound(class_of(claim.object))
        volume = self._volumes.get(volume_name)
        if volume is None:
            return unresolvable(f'persistentvolume "{volume_name}" not found')
        topologies.extend(_volume_topologies(volume))
        return None

    def _why_unbound(self, class_name: str) -> Status | None:
        """The rejection for an unbound PVC, or None if its StorageClass uses WaitForFirstConsumer."""
        if not class_name:
            return unresolvable("PersistentVolumeClaim had no pv name and storageClass name")
        class_ = self._classes.get(class_name)
        if class_ is None:
            return unresolvable(f'storageclass.storage.k8s.io "{class_name}" not found')
        if class_.object.get("volumeBindingMode") == "WaitForFirstConsumer":
            return None
        return unresolvable("PersistentVolume had no name")


def node_topology(labels: Mapping[str, str], key: str) -> str | None:
    """The node's value for a topology label of a volume. A beta label falls back to the current one."""
    return labels.get(key, labels.get(LABELS[key]))


def _volume_topologies(volume: Stored) -> Topologies:
    """The volume's topology labels. "a__b" means two zones, and a label with an empty zone is ignored."""
    labels = volume.metadata.labels
    topologies = [(key, frozenset(labels[key].split("__"))) for key in LABELS if key in labels]
    return [(key, values) for key, values in topologies if "" not in values]
