"""Properties of the volumes and PVCs of `storage.py`: binding, protection and reclaiming."""

from collections.abc import Iterator

from kubesim.api.quantity import value
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.testing.whole_cluster.store_history import Write
from kubesim.testing.whole_cluster.tenant.objects import TENANT, tenant_object, tenant_objects
from kubesim.testing.whole_cluster.tenant.storage import DELETABLE, LOCAL, RECLAIM_POLICY

CLAIM = "PersistentVolumeClaim"
VOLUME = "PersistentVolume"
BINDER = "persistent-volume-binder"


def is_tenant_volume(obj: ApiObject) -> bool:
    """Whether an object is a volume of `storage.py`."""
    return obj.kind == VOLUME and TENANT in obj.labels


def claim_of(volume: ApiObject, state: State) -> ApiObject | None:
    """The PVC whose UID is in a volume's claimRef."""
    claim = tenant_object(state, CLAIM, volume.get("spec.claimRef.name", ""))
    return claim if claim and claim.uid == volume.get("spec.claimRef.uid") else None


def mismatches(volume: ApiObject, claim: ApiObject) -> list[str]:
    """The fields in which a volume does not satisfy a PVC."""
    checks = {
        "size": value(volume.get("spec.capacity.storage")) >= value(claim.get("spec.resources.requests.storage")),
        "accessModes": set(claim.spec["accessModes"]) <= set(volume.spec["accessModes"]),
        "storageClassName": volume.spec.get("storageClassName", "") == claim.spec.get("storageClassName", ""),
    }
    return [name for name, holds in checks.items() if not holds]


def is_reachable(volume: ApiObject, node: str) -> bool:
    """Whether a volume's node affinity allows a node."""
    terms = volume.get("spec.nodeAffinity.required.nodeSelectorTerms")
    return terms is None or node in terms[0]["matchExpressions"][0]["values"]


def volume_bindings(write: Write) -> Iterator[str]:
    """A volume is given only to a PVC that it satisfies, and is never taken from a PVC that is bound to it."""
    volume = write.new
    if not is_tenant_volume(volume) or write.old is None or write.by not in (BINDER, "scheduler"):
        return
    if write.old.get("spec.claimRef.uid") == volume.get("spec.claimRef.uid"):
        return
    former = claim_of(write.old, write.after)
    if former and former.spec.get("volumeName") == volume.name:
        yield f"{volume} was taken from {former}"
    claims = [claim for view in write.views if (claim := claim_of(volume, view))]
    # As upstream, a reservation by a user and a PVC that is already bound skip the comparison.
    if not claims or "claimRef" in write.old.spec or any(each.status["phase"] != "Pending" for each in claims):
        return
    if all(mismatches(volume, claim) for claim in claims):
        yield f"{volume} was bound to {claims[0]} despite its {' and '.join(mismatches(volume, claims[0]))}"
    is_named = "volumeName" in claims[-1].spec
    if volume.get("spec.storageClassName") == LOCAL and write.by == BINDER and not is_named:
        yield f"{volume} was bound to {claims[0]} without waiting for a Pod"


def claim_bindings(write: Write) -> Iterator[str]:
    """A PVC keeps its volume and its size, and is Bound only after that volume refers to it."""
    claim = write.new
    if claim.kind != CLAIM or claim.namespace != TENANT or write.old is None:
        return
    if write.old.spec.get("volumeName") not in (None, claim.spec.get("volumeName")):
        yield f"{claim} got another volume"
    if write.old.spec["resources"] != claim.spec["resources"]:
        yield f"{claim} was expanded, although its StorageClass does not allow that"
    if claim.status["phase"] == "Bound" and write.old.status["phase"] != "Bound":
        volumes = (view.get(VOLUME, claim.spec.get("volumeName", "")) for view in write.views)
        if not any(volume and volume.get("spec.claimRef.uid") == claim.uid for volume in volumes):
            yield f"{claim} is Bound, but its volume does not refer to it"


def pod_bindings(write: Write) -> Iterator[str]:
    """The scheduler binds a Pod only to a node that reaches the volume of its PVC."""
    pod = write.new
    if pod.namespace != TENANT or write.request != "create pods/binding":
        return
    for name in pod.claims():
        claims = (claim for view in write.views if (claim := tenant_object(view, CLAIM, name)))
        names = {claim.spec.get("volumeName", "") for claim in claims}
        volumes = (view.get(VOLUME, each) for view in write.views for each in names)
        if not any(volume and is_reachable(volume, pod.node) for volume in volumes):
            yield f"{pod} was bound to {pod.node}, which reaches no volume of PVC {name}"


def protection(write: Write) -> Iterator[str]:
    """A volume is not removed while it is Bound, nor a PVC while a Pod that was scheduled with it exists."""
    obj = write.new
    if not write.is_removal:
        return
    if is_tenant_volume(obj) and obj.status["phase"] == "Bound":
        yield f"{obj} was removed while it was Bound"
    if obj.kind == CLAIM and obj.namespace == TENANT:
        states = (
            state for state in reversed(write.history.since(0)) if (each := state.version_of(obj)) and each.is_active
        )
        for pod in tenant_objects(next(states), "Pod"):
            current = write.after.version_of(pod)
            if pod.node and obj.name in pod.claims() and current and not (obj.controller and current.is_terminating):
                yield f"{obj} was removed while {pod} uses it"


def reclaiming(write: Write) -> Iterator[str]:
    """A volume is released only after its PVC is gone, and is deleted or recycled only as its policy says."""
    volume = write.new
    if not is_tenant_volume(volume) or write.old is None or write.by != BINDER:
        return
    is_released = volume.status["phase"] == "Released" and write.old.status["phase"] != "Released"
    if (is_released or write.deletes(VOLUME)) and (claim := claim_of(volume, write.after)):
        yield f"{volume} was reclaimed, although {claim} exists"
    if write.deletes(VOLUME) and volume.get(RECLAIM_POLICY) != "Delete":
        yield f"{volume} was deleted despite the policy {volume.get(RECLAIM_POLICY)}"
    is_reused = (
        write.old.status["phase"] == "Released" and "claimRef" in write.old.spec and "claimRef" not in volume.spec
    )
    if is_reused and volume.get(RECLAIM_POLICY) != "Recycle":
        yield f"{volume} was made available despite the policy {volume.get(RECLAIM_POLICY)}"


def claim_phases(situation: Situation) -> Iterator[str]:
    """A PVC is bound if a volume matches, is Lost without its volume, and is removed once no Pod uses it."""
    state = situation.state
    available = [each for each in state.all(VOLUME) if is_available(each)]
    used = {name for pod in tenant_objects(state, "Pod") if pod.node for name in pod.claims()}
    for claim in tenant_objects(state, CLAIM):
        volume = state.get(VOLUME, claim.spec.get("volumeName", ""))
        phase = claim.status["phase"]
        if claim.is_terminating and claim.name not in used:
            yield f"{claim} has not been removed"
        elif (phase == "Bound") != bool(volume and claim_of(volume, state) is claim):
            yield f"{claim} is {phase} with the volume {claim.spec.get('volumeName')}"
        elif phase == "Pending" and ("volumeName" in claim.spec or claim.get("spec.storageClassName") != LOCAL):
            candidates = (each for each in available if claim.spec.get("volumeName") in (None, each.name))
            yield from (f"{claim} is Pending, but {each} matches" for each in candidates if not mismatches(each, claim))


def is_available(volume: ApiObject) -> bool:
    """Whether any PVC can get a volume."""
    return is_tenant_volume(volume) and "claimRef" not in volume.spec and not volume.is_terminating


def volume_phases(situation: Situation) -> Iterator[str]:
    """A volume's phase follows its PVC, and a volume whose PVC is gone is reclaimed as its policy says."""
    for volume in filter(is_tenant_volume, situation.state.all(VOLUME)):
        phase = volume.status["phase"]
        if volume.is_terminating and phase != "Bound":
            yield f"{volume} has not been removed"
        elif phase not in expected_phases(volume, situation):
            yield f"{volume} with the policy {volume.get(RECLAIM_POLICY)} is {phase}"


def expected_phases(volume: ApiObject, situation: Situation) -> tuple[str, ...]:
    """The phases in which a volume may stay."""
    if volume.get("spec.claimRef.uid") is None:
        return ("Available",)
    if claim_of(volume, situation.state):
        return ("Bound",)
    if volume.get(RECLAIM_POLICY) == "Delete":
        return () if volume.get("spec.hostPath.path").startswith(DELETABLE) else ("Failed",)
    if volume.get(RECLAIM_POLICY) == "Retain":
        return ("Released",)
    recycler = situation.state.get("Pod", f"recycler-for-{volume.name}")
    is_used = any(volume.get("spec.claimRef.name") in pod.claims() for pod in tenant_objects(situation.state, "Pod"))
    return ("Released", "Failed") if is_used or (recycler and situation.is_blocked(recycler)) else ()
