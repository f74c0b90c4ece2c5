"""VolumeRestrictions: filters out nodes on which another Pod uses a disk that cannot be shared.

An inline disk (GCE, EBS, iSCSI, RBD) can be used once per node. Except for EBS, Pods can share it if all mount it
read-only. A ReadWriteOncePod PVC can be used by only one Pod in the cluster.

Upstream: pkg/scheduler/framework/plugins/volumerestrictions. It does not count a generic ephemeral volume as a user of
its PVC. This plugin does, because kubesim's kubelet does not enforce ReadWriteOncePod.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS
from kubesim.api.views.core_storage import Volume
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import ALL_NODES, FilterPlugin, Handle, PreFilterPlugin, PreFilterResult
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, unresolvable, unschedulable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.pod_volumes import claims_of, disk_of, uses_new_claim
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

DISK_CONFLICT = unschedulable("node(s) had no available disk")
CLAIM_CONFLICT = unschedulable(
    "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod"
)
READ_WRITE_ONCE_POD = "ReadWriteOncePod"


class PreFilterState:
    """The Pod's ReadWriteOncePod claims, and how many other Pods use them."""

    def __init__(self, claims: frozenset[str], users: int) -> None:
        self.claims = claims
        self.users = users

    def clone(self) -> PreFilterState:
        """Returns a copy for a dry run."""
        return PreFilterState(self.claims, self.users)


class VolumeRestrictions(PreFilterPlugin, FilterPlugin):
    """Compares the Pod's volumes with those of existing Pods."""

    name = "VolumeRestrictions"
    node_local = True  # Pods with such volumes never use the fast path, so their results are not cached.

    def __init__(self, handle: Handle) -> None:
        super().__init__(handle)
        self._claims = handle.informer(PERSISTENT_VOLUME_CLAIMS)

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Returns SKIP unless the Pod has inline disks, or a ReadWriteOncePod PVC that another Pod uses."""
        exclusive = set()
        for claim in claims_of(pod):
            if claim.is_ephemeral:
                continue
            stored = self._claims.get(f"{pod.namespace}/{claim.name}")
            if stored is None:
                return ALL_NODES, unresolvable(f'persistentvolumeclaim "{claim.name}" not found')
            if READ_WRITE_ONCE_POD in (stored.object["spec"].get("accessModes") or ()):
                exclusive.add(claim.name)
        names = frozenset(exclusive)
        users = 0
        if names:
            users = sum(uses(other, pod.namespace, names) for node in snapshot.nodes for other in node.pods.values())
        if not users and not any(disk_of(volume) for volume in pod.pod.spec.volumes):
            return ALL_NODES, SKIP
        state.write(self.name, PreFilterState(names, users))
        return ALL_NODES, SUCCESS

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS if no inline disk conflicts on this node and no ReadWriteOncePod PVC is in use."""
        for volume in pod.pod.spec.volumes:
            if disk_of(volume) and any(
                conflict(volume, other) for there in node.pods.values() for other in there.pod.spec.volumes
            ):
                return DISK_CONFLICT
        data: PreFilterState = state.read(self.name)
        return CLAIM_CONFLICT if data.users > 0 else SUCCESS

    def add_pod(self, state: CycleState, pod: PodInfo, added: PodInfo, node: NodeInfo) -> None:
        """Updates the PreFilter state as if `added` were on `node`."""
        data: PreFilterState = state.read(self.name)
        data.users += uses(added, pod.namespace, data.claims)

    def remove_pod(self, state: CycleState, pod: PodInfo, removed: PodInfo, node: NodeInfo) -> None:
        """Updates the PreFilter state as if `removed` were not on `node`."""
        data: PreFilterState = state.read(self.name)
        data.users -= uses(removed, pod.namespace, data.claims)

    def events(self) -> Sequence[EventWithHint]:
        """Registers for deleted Pods, new nodes and new PVCs."""
        return (
            EventWithHint(ClusterEvent.ASSIGNED_POD_DELETE, self.is_schedulable_after_pod_deleted),
            EventWithHint(ClusterEvent.NODE_ADD),
            EventWithHint(ClusterEvent.CLAIM_CHANGE, uses_new_claim),
        )

    def is_schedulable_after_pod_deleted(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the deleted Pod used a disk or PVC that this Pod needs."""
        assert isinstance(old, PodInfo)
        claims = frozenset(claim.name for claim in claims_of(pod))
        own = pod.pod.spec.volumes
        theirs = old.pod.spec.volumes
        return bool(uses(old, pod.namespace, claims)) or any(conflict(a, b) for a in own for b in theirs)


def uses(pod: PodInfo, namespace: str, claims: frozenset[str]) -> int:
    """How many of these claims the Pod uses."""
    if pod.namespace != namespace or not pod.pod.spec.volumes:
        return 0
    return sum(claim.name in claims for claim in claims_of(pod))


def conflict(one: Volume, other: Volume) -> bool:
    """Whether the two volumes are one disk that cannot be shared."""
    if (gce := one.gce_persistent_disk) and (there := other.gce_persistent_disk):
        return bool(gce.get("pdName") == there.get("pdName")) and not _both_read_only(gce, there)
    if (ebs := one.aws_elastic_block_store) and (there := other.aws_elastic_block_store):
        return bool(ebs.get("volumeID") == there.get("volumeID"))
    if (iscsi := one.iscsi) and (there := other.iscsi):
        return bool(iscsi.get("iqn") == there.get("iqn")) and not _both_read_only(iscsi, there)
    if (rbd := one.rbd) and (there := other.rbd):
        shares_monitor = bool(set(rbd.get("monitors") or ()) & set(there.get("monitors") or ()))
        is_same = (rbd.get("pool", "rbd"), rbd.get("image")) == (there.get("pool", "rbd"), there.get("image"))
        return shares_monitor and is_same and not _both_read_only(rbd, there)
    return False


def _both_read_only(one: dict[str, Any], other: dict[str, Any]) -> bool:
    return bool(one.get("readOnly") and other.get("readOnly"))
