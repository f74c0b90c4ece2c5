"""VolumeBinding: filters out nodes that cannot access the Pod's volumes, and binds its PersistentVolumeClaims (PVCs).

A PVC with Immediate binding must be bound already, and its PersistentVolume's node affinity must match the node. A PVC
with WaitForFirstConsumer is bound after a node is selected: either to an existing volume that the node can access, or
by annotating it with the selected node so that the provisioner creates one. PreBind waits up to 10 minutes for this. If
a CSIDriver sets `storageCapacity`, a CSIStorageCapacity must have room for the PVC. Score prefers nodes on which the
unbound PVCs leave more free space.

Upstream: pkg/scheduler/framework/plugins/volumebinding. Left out: in-tree volumes migrated to CSI, and the queueing
hint for CSIDriver updates.
"""

import asyncio
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import Any

import msgspec

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    CSI_DRIVERS,
    CSI_STORAGE_CAPACITIES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
)
from kubesim.api.selectors import label_selector
from kubesim.api.services import BIND_COMPLETED, BOUND_BY_CONTROLLER, NO_PROVISIONER, SELECTED_NODE
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.api.volume_match import annotations_of, class_of, find_prebound, is_for, size, wanted_size
from kubesim.client.available_volumes import AvailableVolumes, MatchingVolumes, reaches
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import (
    ALL_NODES,
    FilterPlugin,
    Handle,
    PreBindPlugin,
    PreFilterPlugin,
    PreFilterResult,
    ReservePlugin,
    ScorePlugin,
)
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, failed, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.pod_volumes import MountedClaim, claims_of, uses_claim
from kubesim.scheduler.plugins.volume_capacity import PREFER_FREE_SPACE, Shape, capacity_score, dynamic_use, static_use
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

MIGRATED_PLUGINS = "storage.alpha.kubernetes.io/migrated-plugins"
BIND_SECONDS_MAX = 600
POLL_SECONDS = 1
UNBOUND = unresolvable("pod has unbound immediate PersistentVolumeClaims")
UNBOUND_CLAIM_KEY = "unbound claim"  # In the cycle state: the key of the PVC that caused UNBOUND.
NODE_CONFLICT = "node(s) didn't match PersistentVolume's node affinity"
BIND_CONFLICT = "node(s) didn't find available persistent volumes to bind"
NOT_ENOUGH_SPACE = "node(s) did not have enough free storage"
NO_SUCH_VOLUME = "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"
TIMED_OUT = failed("binding volumes: context deadline exceeded")

FindVolumes = Callable[[Node], Iterator[Stored]]  # Yields a PVC's matching volumes on a node, best match first.


class BindingError(Exception):
    """A binding that PreBind waits for can no longer complete."""


class Plan(msgspec.Struct, frozen=True):
    """The bindings for one node: PVCs matched with existing volumes, and PVCs to provision.

    If `reason` is set, the PVCs cannot be bound on that node.
    """

    static: tuple[tuple[Stored, Stored], ...] = ()
    provisioned: tuple[Stored, ...] = ()
    capacities: tuple[tuple[Stored, Stored], ...] = ()  # PVCs to provision, each with its CSIStorageCapacity.
    reason: str = ""

    def new_bindings(self) -> Plan:
        """The plan without the bindings that are already in progress, as for another Pod with the same PVC."""
        static = [(claim, volume) for claim, volume in self.static if not is_for(volume.object, claim.object)]
        provisioned = [claim for claim in self.provisioned if not _annotation(claim, SELECTED_NODE)]
        return Plan(tuple(static), tuple(provisioned))


class PreFilterState(msgspec.Struct):
    """The Pod's bound and unbound PVCs, and the plan that Filter computed for each node."""

    bound: tuple[Stored, ...]
    waiting: tuple[tuple[Stored, FindVolumes], ...]
    plans: dict[str, Plan] = {}


class VolumeBinding(PreFilterPlugin, FilterPlugin, ScorePlugin, ReservePlugin, PreBindPlugin):
    """Matches the Pod's PVCs with PersistentVolumes that the node can access."""

    name = "VolumeBinding"
    node_local = True  # Pods with PVCs never use the fast path, so their results are not cached.

    def __init__(self, handle: Handle, *, bind_timeout_seconds: int = BIND_SECONDS_MAX, shape: Shape = ()) -> None:
        super().__init__(handle)
        self._timeout_seconds = bind_timeout_seconds
        self._shape = shape or PREFER_FREE_SPACE
        self._claims = handle.informer(PERSISTENT_VOLUME_CLAIMS)
        self._volumes = handle.informer(PERSISTENT_VOLUMES)
        self._classes = handle.informer(STORAGE_CLASSES)
        self._drivers = handle.informer(CSI_DRIVERS)
        self._capacities = handle.informer(CSI_STORAGE_CAPACITIES)
        # The assume cache: the objects that PreBind is writing, which the informers may not have yet.
        self._assumed_claims: dict[str, Stored] = {}  # PVC key → the PVC with its selected node.
        self._assumed_volumes: dict[str, Stored] = {}  # PVC key → the volume with its claimRef.
        self._reserved: dict[str, str] = {}  # Volume name → PVC key.

    # -- PreFilter and Filter --------------------------------------------------------------------------

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Returns SKIP if the Pod has no PVCs, and a rejection if one is missing or should be bound already."""
        mounted = claims_of(pod)
        if not mounted:
            return ALL_NODES, SKIP
        claims = []
        for one in mounted:
            claim = self._claims.get(f"{pod.namespace}/{one.name}")
            if (problem := _check_claim(pod, one, claim)) is not None:
                return ALL_NODES, problem
            assert claim is not None, "_check_claim rejects a missing PVC"
            claims.append(_if_current(self._assumed_claims.get(claim.key), claim) or claim)
        bound = []
        waiting = []
        for claim in claims:
            if is_bound(claim):
                bound.append(claim)
            elif self._is_delay_binding_mode(claim) and not claim.object["spec"].get("volumeName"):
                waiting.append(claim)
            else:
                state.write(UNBOUND_CLAIM_KEY, claim.key)
                return ALL_NODES, UNBOUND
        # Match the smallest PVC first, as upstream does.
        waiting.sort(key=lambda claim: wanted_size(claim.object))
        state.write(
            self.name,
            PreFilterState(tuple(bound), tuple((claim, self._find_matching_volumes(claim)) for claim in waiting)),
        )
        return ALL_NODES, SUCCESS

    @cached_property
    def _available(self) -> AvailableVolumes:
        return AvailableVolumes(self._volumes, by_location=True)

    def _find_matching_volumes(self, claim: Stored) -> FindVolumes:
        """Finds the volumes that match a PVC and are not reserved for another one, as of now."""
        reserved = dict(self._reserved)
        matching = MatchingVolumes(claim.object, self._available)

        def is_free(volume: Stored) -> bool:
            return reserved.get(volume.name, claim.key) == claim.key

        prebound = find_prebound(claim.object, filter(is_free, self._volumes.reserved_for(claim)))
        if prebound is None and (assumed := self._assumed_volumes.get(claim.key)) is not None:
            prebound = _if_current(assumed, self._volumes.get(assumed.name))
        if prebound is not None:
            return lambda node: iter([prebound] if reaches(prebound, node) else [])
        return lambda node: filter(is_free, matching.accessible_from(node))

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS if every volume is accessible from the node or can be provisioned for it."""
        data: PreFilterState = state.read(self.name)
        reasons = []
        volumes = [self._volumes.get(claim.object["spec"]["volumeName"]) for claim in data.bound]
        wrong = next((volume for volume in volumes if volume is None or not reaches(volume, node.known)), SUCCESS)
        if isinstance(wrong, Stored):
            reasons.append(NODE_CONFLICT)
        plan = self._find_pod_volumes(data.waiting, node.known)
        if plan.reason:
            reasons.append(plan.reason)
        else:
            data.plans[node.name] = plan
        if wrong is None:
            reasons.append(NO_SUCH_VOLUME)
        return unresolvable(*reasons) if reasons else SUCCESS

    def _find_pod_volumes(self, waiting: Sequence[tuple[Stored, FindVolumes]], node: Node) -> Plan:
        """Plans how to bind all unbound PVCs on this node."""
        static: list[tuple[Stored, Stored]] = []
        provisioned = []
        for claim, find_volumes in waiting:
            selected = _annotation(claim, SELECTED_NODE)
            if selected and selected != node.metadata.name:
                return Plan(reason=BIND_CONFLICT)
            taken = [chosen for _, chosen in static]
            usable = (one for one in find_volumes(node) if one not in taken)
            volume = None if selected else next(usable, None)
            if volume is not None:
                static.append((claim, volume))
            else:
                provisioned.append(claim)
        return self._check_volume_provisions(Plan(tuple(static), tuple(provisioned)), node)

    def _check_volume_provisions(self, plan: Plan, node: Node) -> Plan:
        """Checks that the plan's new volumes can be created for this node, and adds the reported capacities."""
        capacities = []
        for claim in plan.provisioned:
            if not self._can_provision(claim, node):
                return Plan(reason=BIND_CONFLICT)
            if not self._reports_capacity(claim):
                continue
            capacity = self._find_enough_capacity(claim, node)
            if capacity is None:
                return Plan(reason=NOT_ENOUGH_SPACE)
            capacities.append((claim, capacity))
        return Plan(plan.static, plan.provisioned, tuple(capacities))

    def _can_provision(self, claim: Stored, node: Node) -> bool:
        class_ = self._classes.get(class_of(claim.object))
        if class_ is None or class_.object.get("provisioner", "") in ("", NO_PROVISIONER):
            return False
        topologies = class_.object.get("allowedTopologies") or ()
        labels = node.metadata.labels
        return not topologies or any(
            all(labels.get(one["key"]) in (one.get("values") or ()) for one in term.get("matchLabelExpressions") or ())
            for term in topologies
        )

    def _reports_capacity(self, claim: Stored) -> bool:
        """Whether the CSIDriver of the PVC's StorageClass publishes CSIStorageCapacity objects."""
        class_ = self._classes.get(class_of(claim.object))
        driver = self._drivers.get(class_.object.get("provisioner", "")) if class_ is not None else None
        return driver is not None and bool(driver.object["spec"].get("storageCapacity"))

    def _find_enough_capacity(self, claim: Stored, node: Node) -> Stored | None:
        """The first CSIStorageCapacity in the node's topology that has room for the PVC."""
        for each in self._capacities.list():
            limit = each.object.get("maximumVolumeSize") or each.object.get("capacity")
            topology = each.object.get("nodeTopology")
            is_large = limit is not None and size({"storage": limit}) >= wanted_size(claim.object)
            is_ours = each.object.get("storageClassName") == class_of(claim.object) and topology is not None
            if is_ours and is_large and label_selector(topology).matches(node.metadata.labels):
                return each
        return None

    # -- Score -----------------------------------------------------------------------------------------

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """Scores the existing volumes that Filter matched, or else the free space for new ones."""
        data: PreFilterState | None = state.read(self.name)
        if data is None or (plan := data.plans.get(node.name)) is None:
            return 0
        uses = static_use(plan.static) if plan.static else dynamic_use(plan.capacities)
        return capacity_score(uses, self._shape)

    # -- Reserve and PreBind ---------------------------------------------------------------------------

    def reserve(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """Assumes the bindings, so that the next Pod neither takes a volume nor binds a shared PVC elsewhere."""
        if state.read(self.name) is None:
            return SUCCESS  # The Pod has no PVCs.
        plan = self._planned(state, node).new_bindings()
        for claim, volume in plan.static:
            self._reserved[volume.name] = claim.key
            self._assumed_volumes[claim.key] = _bind_volume_to_claim(volume, claim)
        for claim in plan.provisioned:
            self._assumed_claims[claim.key] = _with_selected_node(claim, node)
        return SUCCESS

    def unreserve(self, state: CycleState, pod: PodInfo, node: str) -> None:
        """Reverts what `reserve` has assumed."""
        plan = self._planned(state, node).new_bindings()
        for claim, volume in plan.static:
            self._reserved.pop(volume.name, None)
            self._assumed_volumes.pop(claim.key, None)
        for claim in plan.provisioned:
            self._assumed_claims.pop(claim.key, None)

    async def pre_bind(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """Binds PVCs to their volumes or annotates them with the selected node, then waits until all are bound."""
        data: PreFilterState | None = state.read(self.name)
        if data is None or not data.waiting:
            return SUCCESS
        try:
            written = await self._bind_api_update(self._planned(state, node), node)
            for _ in range(self._timeout_seconds // POLL_SECONDS):
                await asyncio.sleep(POLL_SECONDS)
                if self._check_bindings(pod, written, node):
                    self.unreserve(state, pod, node)  # The informers have the bindings now.
                    return SUCCESS
        except (ApiError, TransportError) as error:
            return failed(str(error))
        except BindingError as error:
            return failed(f"binding volumes: {error}")
        return TIMED_OUT

    async def _bind_api_update(self, plan: Plan, node: str) -> Plan:
        """Writes the plan, and returns it with the new revisions. An object that changed since Filter is a conflict."""
        update = self.handle.client.update
        static = []
        for claim, volume in plan.static:
            written = await update(PERSISTENT_VOLUMES, _bind_volume_to_claim(volume, claim).object)
            static.append((claim, written))
        provisioned = [
            await update(PERSISTENT_VOLUME_CLAIMS, _with_selected_node(claim, node).object)
            for claim in plan.provisioned
        ]
        return Plan(tuple(static), tuple(provisioned))

    def _check_bindings(self, pod: PodInfo, written: Plan, node_name: str) -> bool:
        """Whether all PVCs are bound. Raises BindingError if the Pod must be scheduled again."""
        stored_node = self.handle.informer(NODES).get(node_name)
        if stored_node is None:
            raise BindingError(f'failed to get node "{node_name}": node "{node_name}" not found')
        find_pod = self.handle.find_pod
        stored_pod = pod.stored if find_pod is None else find_pod(pod.key)
        if stored_pod is None or stored_pod.uid != pod.stored.uid:
            raise BindingError(f'pod does not exist any more: pod "{pod.name}" not found')
        node = stored_node.view(Node)
        are_bound = all(self._check_static_binding(claim.key, volume, node) for claim, volume in written.static)
        return are_bound and all(self._check_provisioning(claim, node) for claim in written.provisioned)

    def _check_static_binding(self, claim_key: str, written: Stored, node: Node) -> bool:
        volume = self._volumes.get(written.name)
        if volume is None:
            raise BindingError(f'failed to check binding: persistentvolumes "{written.name}" not found')
        claim = self._claims.get(claim_key)
        if claim is None:
            raise BindingError(f'failed to check binding: persistentvolumeclaims "{claim_key}" not found')
        if volume.revision < written.revision:
            return False
        _check_node_affinity(volume, node)
        if not (volume.object["spec"].get("claimRef") or {}).get("uid"):
            raise BindingError(f'ClaimRef got reset for pv "{volume.name}"')
        return is_bound(claim)

    def _check_provisioning(self, written: Stored, node: Node) -> bool:
        claim = self._claims.get(written.key)
        if claim is None:
            raise BindingError(f'failed to check provisioning pvc: persistentvolumeclaims "{written.key}" not found')
        if claim.revision < written.revision:
            return False
        if not annotations_of(claim.object):
            raise BindingError(f'selectedNode annotation reset for PVC "{claim.name}"')
        # A provisioner removes the annotation to request another node.
        if _annotation(claim, SELECTED_NODE) != node.metadata.name:
            raise BindingError(f'provisioning failed for PVC "{claim.name}"')
        volume = self._volumes.get(claim.object["spec"].get("volumeName", ""))
        if volume is None:
            return False
        _check_node_affinity(volume, node)
        return is_bound(claim)

    def _planned(self, state: CycleState, node: str) -> Plan:
        data = state.read(self.name)
        return data.plans.get(node, Plan()) if isinstance(data, PreFilterState) else Plan()

    # -- queueing hints --------------------------------------------------------------------------------

    def events(self) -> Sequence[EventWithHint]:
        """Registers for changes of PVCs, PersistentVolumes, StorageClasses, nodes and CSI objects."""
        return (
            EventWithHint(ClusterEvent.CLAIM_CHANGE, uses_claim),
            EventWithHint(ClusterEvent.STORAGE_CLASS_ADD),
            EventWithHint(ClusterEvent.STORAGE_CLASS_UPDATE, self.is_schedulable_after_class_update),
            EventWithHint(ClusterEvent.VOLUME_CHANGE),
            EventWithHint(ClusterEvent.NODE_ADD),
            EventWithHint(ClusterEvent.NODE_LABEL),
            EventWithHint(ClusterEvent.CSI_NODE_CHANGE, self.is_schedulable_after_csi_node),
            EventWithHint(ClusterEvent.STORAGE_CAPACITY_CHANGE, self.is_schedulable_after_capacity),
        )

    def is_schedulable_after_class_update(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the StorageClass's `allowedTopologies` changed."""
        return bool(old.object.get("allowedTopologies") != new.object.get("allowedTopologies"))

    def is_schedulable_after_csi_node(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the CSINode is new or its migrated in-tree plugins changed."""
        return old is None or _annotation(old, MIGRATED_PLUGINS) != _annotation(new, MIGRATED_PLUGINS)

    def is_schedulable_after_capacity(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if a CSIStorageCapacity is new or reports more capacity."""
        assert isinstance(new, Stored)

        def limit(stored: Stored) -> int | None:
            reported = stored.object.get("maximumVolumeSize") or stored.object.get("capacity")
            return None if reported is None else size({"storage": reported})

        if old is None:
            return True
        before = limit(old)
        after = limit(new)
        return after is not None and (before is None or after > before)

    def _is_delay_binding_mode(self, claim: Stored) -> bool:
        class_name = class_of(claim.object)
        class_ = self._classes.get(class_name) if class_name else None
        return class_ is not None and class_.object.get("volumeBindingMode") == "WaitForFirstConsumer"


def is_bound(claim: Stored) -> bool:
    """Whether the PVC names its volume and is marked as bind-completed."""
    return bool(claim.object["spec"].get("volumeName")) and bool(_annotation(claim, BIND_COMPLETED))


def _annotation(stored: Stored, name: str) -> str:
    return annotations_of(stored.object).get(name, "")


def _if_current(assumed: Stored | None, known: Stored | None) -> Stored | None:
    """The assumed object, unless the informer has received a change since it was assumed."""
    if assumed is None or known is None or assumed.revision != known.revision:
        return None
    return assumed


def _check_node_affinity(volume: Stored, node: Node) -> None:
    if not reaches(volume, node):
        mismatch = f'pv "{volume.name}" node affinity doesn\'t match node "{node.metadata.name}"'
        raise BindingError(f"{mismatch}: no matching NodeSelectorTerms")


def _with_selected_node(claim: Stored, node: str) -> Stored:
    return Stored(claim.revision, with_fields(claim.object, {SELECTED_NODE: node}, "metadata", "annotations"))


def _bind_volume_to_claim(volume: Stored, claim: Stored) -> Stored:
    """The volume with a `claimRef` to the PVC. The PersistentVolume controller completes the binding."""
    bound = volume.object
    if not is_for(bound, claim.object):
        bound = with_fields(bound, {BOUND_BY_CONTROLLER: "yes"}, "metadata", "annotations")
    elif bound["spec"]["claimRef"].get("uid"):
        return volume
    reference = {
        "kind": "PersistentVolumeClaim",
        "namespace": claim.namespace,
        "name": claim.name,
        "uid": claim.uid,
        "apiVersion": "v1",
        "resourceVersion": str(claim.revision),
    }
    return Stored(volume.revision, with_fields(bound, {"claimRef": reference}, "spec"))


def _check_claim(pod: PodInfo, mounted: MountedClaim, claim: Stored | None) -> Status | None:
    """Returns a rejection if the PVC makes the Pod unschedulable on every node."""
    name = mounted.name
    if claim is None:
        waiting = "waiting for ephemeral volume controller to create the " if mounted.is_ephemeral else ""
        end = "" if mounted.is_ephemeral else " not found"
        return unresolvable(f'{waiting}persistentvolumeclaim "{name}"{end}')
    metadata = claim.object["metadata"]
    if (claim.object.get("status") or {}).get("phase") == "Lost":
        volume = claim.object["spec"].get("volumeName", "")
        return unresolvable(f'persistentvolumeclaim "{name}" bound to non-existent persistentvolume "{volume}"')
    if "deletionTimestamp" in metadata:
        return unresolvable(f'persistentvolumeclaim "{name}" is being deleted')
    owners = [owner.get("uid") for owner in metadata.get("ownerReferences") or () if owner.get("controller")]
    if mounted.is_ephemeral and pod.uid not in owners:
        return unresolvable(f"PVC {claim.key} was not created for pod {pod.key} (pod is not owner)")
    return None
