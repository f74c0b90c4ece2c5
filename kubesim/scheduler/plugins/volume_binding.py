"""VolumeBinding: filters out nodes that cannot access the Pod's volumes, and binds its PersistentVolumeClaims (PVCs).

A PVC with Immediate binding must be bound already, and its PersistentVolume's node affinity must match the node. A PVC
with WaitForFirstConsumer is bound after a node is selected: either to an existing volume that the node can access, or
by annotating it with the selected node so that the provisioner creates one. PreBind waits up to 10 minutes for this. If
a CSIDriver sets `storageCapacity`, a CSIStorageCapacity must have room for the PVC.

Upstream: pkg/scheduler/framework/plugins/volumebinding. Left out: scoring by capacity (its feature gate is disabled in
v1.36), and the queueing hint for CSIDriver updates.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import Any

import msgspec

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import (
    CSI_DRIVERS,
    CSI_STORAGE_CAPACITIES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
)
from kubesim.api.selectors import label_selector
from kubesim.api.services import BIND_COMPLETED, BOUND_BY_CONTROLLER, NO_PROVISIONER, SELECTED_NODE
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.api.volume_match import class_of, find_prebound, is_for, size, wanted_size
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
)
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, failed, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.pod_volumes import MountedClaim, claims_of, uses_claim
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


class Plan(msgspec.Struct, frozen=True):
    """The bindings for one node: PVCs matched with existing volumes, and PVCs to provision.

    If `reason` is set, the PVCs cannot be bound on that node.
    """

    static: tuple[tuple[Stored, Stored], ...] = ()
    provisioned: tuple[Stored, ...] = ()
    reason: str = ""


class PreFilterState(msgspec.Struct):
    """The Pod's bound and unbound PVCs, and the plan that Filter computed for each node."""

    bound: tuple[Stored, ...]
    waiting: tuple[tuple[Stored, FindVolumes], ...]
    plans: dict[str, Plan] = {}


class VolumeBinding(PreFilterPlugin, FilterPlugin, ReservePlugin, PreBindPlugin):
    """Matches the Pod's PVCs with PersistentVolumes that the node can access."""

    name = "VolumeBinding"
    node_local = True  # Pods with PVCs never use the fast path, so their results are not cached.

    def __init__(self, handle: Handle, *, bind_timeout_seconds: int = BIND_SECONDS_MAX) -> None:
        super().__init__(handle)
        self._timeout_seconds = bind_timeout_seconds
        self._claims = handle.informer(PERSISTENT_VOLUME_CLAIMS)
        self._volumes = handle.informer(PERSISTENT_VOLUMES)
        self._classes = handle.informer(STORAGE_CLASSES)
        self._drivers = handle.informer(CSI_DRIVERS)
        self._capacities = handle.informer(CSI_STORAGE_CAPACITIES)
        self._reserved: dict[str, str] = {}  # Volume name → PVC key, while the binding is in progress.

    # -- PreFilter and Filter --------------------------------------------------------------------------

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Returns SKIP if the Pod has no PVCs, and a rejection if one is missing or should be bound already."""
        mounted = claims_of(pod)
        if not mounted:
            return ALL_NODES, SKIP
        bound = []
        waiting = []
        for one in mounted:
            claim = self._claims.get(f"{pod.namespace}/{one.name}")
            if (problem := _check_claim(pod, one, claim)) is not None:
                return ALL_NODES, problem
            assert claim is not None, "_check_claim rejects a missing PVC"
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
        for claim in provisioned:
            if not self._can_provision(claim, node):
                return Plan(reason=BIND_CONFLICT)
            if not self._has_enough_capacity(claim, node):
                return Plan(reason=NOT_ENOUGH_SPACE)
        return Plan(tuple(static), tuple(provisioned))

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

    def _has_enough_capacity(self, claim: Stored, node: Node) -> bool:
        """Whether the driver's reported capacity for the node's topology suffices for the claim."""
        class_ = self._classes.get(class_of(claim.object))
        driver = self._drivers.get(class_.object.get("provisioner", "")) if class_ is not None else None
        if class_ is None or driver is None or not driver.object["spec"].get("storageCapacity"):
            return True
        for each in self._capacities.list():
            limit = each.object.get("maximumVolumeSize") or each.object.get("capacity")
            topology = each.object.get("nodeTopology")
            is_large = limit is not None and size({"storage": limit}) >= wanted_size(claim.object)
            is_ours = each.object.get("storageClassName") == class_.name and topology is not None
            if is_ours and is_large and label_selector(topology).matches(node.metadata.labels):
                return True
        return False

    # -- Reserve and PreBind ---------------------------------------------------------------------------

    def reserve(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """Assumes the chosen volumes as bound, so that the next Pod does not take them."""
        for claim, volume in self._planned(state, node).static:
            self._reserved[volume.name] = claim.key
        return SUCCESS

    def unreserve(self, state: CycleState, pod: PodInfo, node: str) -> None:
        """Frees the volumes that `reserve` has taken."""
        for _, volume in self._planned(state, node).static:
            self._reserved.pop(volume.name, None)

    async def pre_bind(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """Binds PVCs to their volumes or annotates them with the selected node, then waits until all are bound."""
        if state.read(self.name) is None:
            return SUCCESS  # The Pod has no PVCs.
        plan = self._planned(state, node)
        client = self.handle.client
        namespace = pod.namespace
        try:
            for claim, volume in plan.static:
                if not is_for(volume.object, claim.object):
                    await client.merge_patch(PERSISTENT_VOLUMES, volume.name, _claimed_by(claim))
            for claim in plan.provisioned:
                patch = {"metadata": {"annotations": {SELECTED_NODE: node}}}
                await client.merge_patch(PERSISTENT_VOLUME_CLAIMS, claim.name, patch, namespace)
        except (ApiError, TransportError) as error:
            return failed(str(error))
        for _ in range(self._timeout_seconds // POLL_SECONDS):
            problem, is_done = self._check_bindings(pod, plan, node)
            if problem:
                return failed(f"binding volumes: {problem}")
            if is_done:
                self.unreserve(state, pod, node)  # The volumes are bound, so the reservation is no longer needed.
                return SUCCESS
            await asyncio.sleep(POLL_SECONDS)
        return TIMED_OUT

    def _check_bindings(self, pod: PodInfo, plan: Plan, node: str) -> tuple[str, bool]:
        """Returns an error message or "", and whether all PVCs are bound."""
        if plan.static or plan.provisioned:
            find_pod = self.handle.find_pod
            stored = pod.stored if find_pod is None else find_pod(pod.key)
            if stored is None or stored.uid != pod.stored.uid:
                return f'pod does not exist any more: pod "{pod.name}" not found', False
        claims = []
        for claim, volume in plan.static:
            current = self._claims.get(claim.key)
            known = self._volumes.get(volume.name)
            if current is None or known is None:
                missing = f'"{claim.key}"' if current is None else f'"{volume.name}"'
                return f"failed to check binding: could not find {missing}", False
            claims.append(current)
        for claim in plan.provisioned:
            current = self._claims.get(claim.key)
            if current is None:
                return f'failed to check provisioning pvc: could not find v1.PersistentVolumeClaim "{claim.key}"', False
            if current.revision > claim.revision and _annotation(current, SELECTED_NODE) != node:
                return f'provisioning failed for PVC "{claim.name}"', False
            claims.append(current)
        return "", all(is_bound(claim) for claim in claims)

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
    value: str = (stored.object["metadata"].get("annotations") or {}).get(name, "")
    return value


def _claimed_by(claim: Stored) -> dict[str, Any]:
    """A patch that sets a volume's `claimRef`. The PersistentVolume controller completes the binding."""
    reference = {
        "kind": "PersistentVolumeClaim",
        "namespace": claim.namespace,
        "name": claim.name,
        "uid": claim.uid,
        "apiVersion": "v1",
        "resourceVersion": str(claim.revision),
    }
    return {"metadata": {"annotations": {BOUND_BY_CONTROLLER: "yes"}}, "spec": {"claimRef": reference}}


def _check_claim(pod: PodInfo, mounted: MountedClaim, claim: Stored | None) -> Status | None:
    """Returns a rejection if the PVC makes the Pod unschedulable on every node."""
    name = mounted.name
    if claim is None:
        waiting = "waiting for ephemeral volume controller to create the " if mounted.is_ephemeral else ""
        end = "" if mounted.is_ephemeral else " not found"
        return unresolvable(f'{waiting}persistentvolumeclaim "{name}"{end}')
    metadata = claim.object["metadata"]
    owners = [owner.get("uid") for owner in metadata.get("ownerReferences") or () if owner.get("controller")]
    if mounted.is_ephemeral and pod.uid not in owners:
        return unresolvable(f"PVC {claim.key} was not created for pod {pod.key} (pod is not owner)")
    if (claim.object.get("status") or {}).get("phase") == "Lost":
        volume = claim.object["spec"].get("volumeName", "")
        return unresolvable(f'persistentvolumeclaim "{name}" bound to non-existent persistentvolume "{volume}"')
    if "deletionTimestamp" in metadata:
        return unresolvable(f'persistentvolumeclaim "{name}" is being deleted')
    return None
