"""NodeVolumeLimits: filters out nodes that cannot attach more volumes of a CSI driver.

The driver reports its limit in the node's CSINode. Each volume counts once per node, however many Pods use it. A volume
that is still attached counts even after its last Pod is deleted. A CSIDriver with `preventPodSchedulingIfMissing` also
excludes the nodes on which it is not installed.

Upstream: pkg/scheduler/framework/plugins/nodevolumelimits. Left out: in-tree volumes migrated to CSI.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from kubesim.api.resources import (
    CSI_DRIVERS,
    CSI_NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
    VOLUME_ATTACHMENTS,
)
from kubesim.api.stored import Stored
from kubesim.api.volume_match import class_of
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import ALL_NODES, FilterPlugin, Handle, PreFilterPlugin, PreFilterResult
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, unschedulable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.pod_volumes import claims_of, uses_new_claim
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

BY_NODE = "node"
TOO_MANY_VOLUMES = unschedulable("node(s) exceed max volume count")


class NodeVolumeLimits(PreFilterPlugin, FilterPlugin):
    """Counts volumes by driver."""

    name = "NodeVolumeLimits"
    node_local = True  # Pods with PVCs never use the fast path, so their results are not cached.

    def __init__(self, handle: Handle) -> None:
        super().__init__(handle)
        self._claims = handle.informer(PERSISTENT_VOLUME_CLAIMS)
        self._volumes = handle.informer(PERSISTENT_VOLUMES)
        self._classes = handle.informer(STORAGE_CLASSES)
        self._drivers = handle.informer(CSI_DRIVERS)
        self._csi_nodes = handle.informer(CSI_NODES)
        self._attachments = handle.informer(VOLUME_ATTACHMENTS)
        if not self._attachments.has_index(BY_NODE):  # Profiles share the informer.
            self._attachments.add_index(BY_NODE, lambda stored: (stored.object["spec"]["nodeName"],))

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Returns SKIP if the Pod has no PVCs."""
        return ALL_NODES, SUCCESS if claims_of(pod) else SKIP

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS if the Pod's new volumes stay within each driver's limit."""
        if driver := self.missing_driver(pod, node):
            return unschedulable(f"{driver} CSI driver is not installed on the node")
        over = any(more and attached + more > limit for _, limit, attached, more in self.counts(pod, node))
        return TOO_MANY_VOLUMES if over else SUCCESS

    def missing_driver(self, pod: PodInfo, node: NodeInfo) -> str:
        """A driver of the Pod's volumes that must be listed in the node's CSINode but is not, or ""."""
        for _, name in self._volumes_of(pod):
            driver = self._drivers.get(name)
            if driver is None or not driver.object["spec"].get("preventPodSchedulingIfMissing"):
                continue
            csi_node = self._csi_nodes.get(node.name)
            installed = () if csi_node is None else csi_node.object["spec"].get("drivers") or ()
            if not any(each["name"] == name for each in installed):
                return name
        return ""

    def counts(self, pod: PodInfo, node: NodeInfo) -> Iterator[tuple[str, int, int, int]]:
        """Yields for each driver: its name, its limit, the attached volumes, and the Pod's additional volumes."""
        limits = self._limits(node.name)
        if not limits:
            return
        wanted = dict(self._volumes_of(pod))
        attached = {volume: driver for other in node.pods.values() for volume, driver in self._volumes_of(other)}
        new = [driver for volume, driver in wanted.items() if volume not in attached]
        attached.update(self._attached_to(node.name))
        there = list(attached.values())
        for driver, limit in limits.items():
            yield driver, limit, there.count(driver), new.count(driver)

    def events(self) -> Sequence[EventWithHint]:
        """Registers for deleted Pods, new PVCs, detached volumes and changed CSINodes."""
        return (
            EventWithHint(ClusterEvent.ASSIGNED_POD_DELETE, self.is_schedulable_after_pod_deleted),
            EventWithHint(ClusterEvent.CLAIM_CHANGE, uses_new_claim),  # Updates do not change the counts.
            EventWithHint(ClusterEvent.CSI_NODE_CHANGE, self.is_schedulable_after_csi_node),
            EventWithHint(ClusterEvent.VOLUME_ATTACHMENT_DELETE, self.is_schedulable_after_detachment),
        )

    def is_schedulable_after_pod_deleted(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the deleted Pod had PVCs."""
        assert isinstance(old, PodInfo)
        return bool(claims_of(old))

    def is_schedulable_after_detachment(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the Pod has PVCs."""
        return any(volume.persistent_volume_claim for volume in pod.pod.spec.volumes)

    def is_schedulable_after_csi_node(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the CSINode is new or a driver's limit has increased."""
        if old is None:
            return True
        before = counts_of(old)
        return any(count > before.get(driver, 0) for driver, count in counts_of(new).items())

    def _limits(self, node: str) -> dict[str, int]:
        stored = self._csi_nodes.get(node)
        return {} if stored is None else counts_of(stored)

    def _attached_to(self, node: str) -> Iterator[tuple[str, str]]:
        """Yields (volume, driver) for each VolumeAttachment of the node."""
        for attachment in self._attachments.by_index(BY_NODE, node):
            spec = attachment.object["spec"]
            volume = self._volumes.get(spec["source"].get("persistentVolumeName") or "")
            if volume is not None and (csi := volume.object["spec"].get("csi")):
                yield f"{spec['attacher']}/{csi['volumeHandle']}", spec["attacher"]

    def _volumes_of(self, pod: PodInfo) -> Iterator[tuple[str, str]]:
        """Yields (volume, driver) for each PVC with a known driver. An unbound PVC counts under its own name."""
        for mounted in claims_of(pod):
            claim = self._claims.get(f"{pod.namespace}/{mounted.name}")
            if claim is None:
                continue
            name = claim.object["spec"].get("volumeName", "")
            volume = self._volumes.get(name) if name else None
            if volume is not None:
                csi = volume.object["spec"].get("csi")
                if csi:
                    yield f"{csi['driver']}/{csi['volumeHandle']}", csi["driver"]
                continue
            class_ = self._classes.get(class_of(claim.object)) if class_of(claim.object) else None
            if class_ is not None:
                driver = class_.object.get("provisioner", "")
                yield f"{driver}/{class_.name}-{claim.key}", driver


def counts_of(csi_node: Stored) -> dict[str, int]:
    """The attach limit of each driver on the node. Drivers without a limit are omitted."""
    drivers = csi_node.object["spec"].get("drivers") or ()
    counts = {driver["name"]: (driver.get("allocatable") or {}).get("count") for driver in drivers}
    return {name: count for name, count in counts.items() if count is not None}
