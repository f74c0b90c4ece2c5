"""Creates the PersistentVolumeClaims of a StatefulSet's Pods, and applies the PVC retention policy.

By default the PVCs outlive both the Pods and the StatefulSet. `persistentVolumeClaimRetentionPolicy` changes that
through owner references, and the garbage collector does the deleting. With `whenDeleted: Delete`, the StatefulSet owns
the PVCs. With `whenScaled: Delete`, a Pod that is removed by a scale-down owns its PVCs.
Upstream: stateful_pod_control.go and stateful_set_utils.go in pkg/controller/statefulset.
"""

from kubesim.api.errors import AlreadyExistsError, ApiError, TransportError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import OwnerReference, StatefulSet
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import RetryLaterError
from kubesim.controllers.stateful_set import rules
from kubesim.controllers.stateful_set.pods import claim_names, get_ordinal, new_claim, ordinals
from kubesim.controllers.workload_decisions import Decide
from kubesim.sim import Decision

DELETE = "Delete"
RETAIN = "Retain"
CONFLICTING_CONTROLLER = (  # The spelling is upstream's.
    "PersistentVolumeClaim {} has a conflicting OwnerReference that acts as a manging controller, the retention policy "
    "is ignored for this claim"
)


class ClaimControl:
    """Creates PVCs and maintains their owner references."""

    def __init__(
        self, client: Client, decide: Decide, recorder: EventRecorder, claims: Informer, consistency: ConsistencyStore
    ) -> None:
        self._consistency = consistency
        self._client = client
        self._decide = decide
        self._recorder = recorder
        self._claims = claims

    async def create_missing(self, owner: Stored, pod_name: str) -> None:
        """Creates the missing PVCs of a Pod."""
        errors = []
        for volume, name in claim_names(owner, pod_name).items():
            errors += await self._create(owner, pod_name, volume, name)
        if errors:
            raise RetryLaterError(errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]")

    async def _create(self, owner: Stored, pod_name: str, volume: str, name: str) -> list[str]:
        cached = self._claims.get(f"{owner.namespace}/{name}")
        if cached is not None:
            return [f"pvc {name} is being deleted"] if cached.metadata.deletion_timestamp else []
        subject = f"PersistentVolumeClaim {owner.namespace}/{name}"
        try:
            with self._decide(subject, rules.PVC_CREATED(owner=owner.name, pod=pod_name)):
                claim = new_claim(owner, volume, name)
                created = await self._client.create(PERSISTENT_VOLUME_CLAIMS, claim, owner.namespace)
        except (ApiError, TransportError) as error:
            if not isinstance(error, AlreadyExistsError):  # The retry finds that PVC in the cache.
                message = f"Create Claim {name} for Pod {pod_name} in StatefulSet {owner.name}"
                self._recorder.event(owner, "Warning", "FailedCreate", f"{message} failed error: {error}")
            return [f"failed to create PVC {name}: {error}"]
        self._consistency.wrote_at(owner.key, self._claims, created.revision)
        message = f"Create Claim {name} Pod {pod_name} in StatefulSet {owner.name} success"
        self._recorder.event(owner, "Normal", "SuccessfulCreate", message)
        return []

    def pod_claim_is_stale(self, owner: Stored, pod_name: str) -> bool:
        """Whether a PVC is owned by a previous Pod of this name, so that the garbage collector will delete it."""
        _, when_scaled = retention_policy(owner)
        return when_scaled == DELETE and any(
            _identity(reference) == ("v1", "Pod", pod_name)
            for claim in self._cached_claims(owner, pod_name)
            for reference in claim.metadata.owner_references
        )

    def claims_match_retention_policy(self, owner: Stored, pod: Stored) -> bool:
        """Whether the owner references of a Pod's PVCs match the retention policy."""
        return all(
            desired_owner_references(owner, pod, claim) is None for claim in self._cached_claims(owner, pod.name)
        )

    async def update_pod_claim_for_retention_policy(self, owner: Stored, pod: Stored) -> None:
        """Updates the owner references of a Pod's PVCs to match the retention policy."""
        for claim in self._cached_claims(owner, pod.name):
            if has_unexpected_controller(owner, pod, claim):
                message = CONFLICTING_CONTROLLER.format(claim.name)
                self._recorder.event(owner, "Warning", "ConflictingController", message)
            owners = desired_owner_references(owner, pod, claim)
            if owners is None:
                continue
            changed = with_fields(claim.object, {"ownerReferences": owners or None}, "metadata")
            try:
                with self._decide(claim, _retention_decision(owner, owners)):
                    updated = await self._client.update(PERSISTENT_VOLUME_CLAIMS, changed)
            except (ApiError, TransportError) as error:
                message = f"could not update claim {claim.name} for delete policy ownerRefs: {error}"
                raise RetryLaterError(message) from error
            self._consistency.wrote_at(owner.key, self._claims, updated.revision)

    def _cached_claims(self, owner: Stored, pod_name: str) -> list[Stored]:
        names = claim_names(owner, pod_name).values()
        return [claim for name in names if (claim := self._claims.get(f"{owner.namespace}/{name}")) is not None]


def _retention_decision(owner: Stored, references: list[Object]) -> Decision:
    when_deleted, when_scaled = retention_policy(owner)
    names = [f"{reference['kind']} {reference['name']}" for reference in references]
    return rules.PVC_RETENTION(
        owner=owner.name,
        when_deleted=when_deleted,
        when_scaled=when_scaled,
        deleted_with=" and ".join(names) or "no other object",
    )


def retention_policy(owner: Stored) -> tuple[str, str]:
    """Returns `whenDeleted` and `whenScaled`."""
    policy = owner.view(StatefulSet).spec.persistent_volume_claim_retention_policy
    if policy is None:
        return RETAIN, RETAIN
    return policy.when_deleted or RETAIN, policy.when_scaled or RETAIN


def desired_owner_references(owner: Stored, pod: Stored, claim: Stored) -> list[Object] | None:
    """Returns the new owner references of a Pod's PVC, or None if they need no change."""
    references = claim.metadata.owner_references
    if not references and DELETE not in retention_policy(owner):
        return None  # The default policy, which a sync checks for each Pod that is not ready.
    uids = _own_uids(owner, pod)
    own = [reference for reference in references if _identity(reference) in uids]
    if any(reference.uid != uids[_identity(reference)] for reference in own):
        return None  # An earlier StatefulSet or Pod of the same name owns the PVC, so it is about to be deleted.
    controller = None if has_unexpected_controller(owner, pod, claim) else _desired_controller(owner, pod)
    desired = [] if controller is None else [controller]
    if [(reference.uid, bool(reference.controller)) for reference in own] == [(each.uid, True) for each in desired]:
        return None
    before = zip(references, claim.object["metadata"].get("ownerReferences") or (), strict=True)
    others = [obj for reference, obj in before if _identity(reference) not in uids]
    return [*others, *(owner_reference(each.object) for each in desired)]


def has_unexpected_controller(owner: Stored, pod: Stored, claim: Stored) -> bool:
    """Whether a Delete policy cannot apply, because the PVC belongs to another controller or to a predecessor."""
    if DELETE not in retention_policy(owner):
        return False
    uids = _own_uids(owner, pod)
    return any(
        reference.uid != uids[_identity(reference)] if _identity(reference) in uids else reference.controller
        for reference in claim.metadata.owner_references
    )


def _desired_controller(owner: Stored, pod: Stored) -> Stored | None:
    """Returns the object with which the Pod's PVCs are to be deleted, if any."""
    when_deleted, when_scaled = retention_policy(owner)
    if when_scaled == DELETE and get_ordinal(pod.name) not in ordinals(owner.view(StatefulSet).spec):
        return pod
    return owner if when_deleted == DELETE else None


def _own_uids(owner: Stored, pod: Stored) -> dict[tuple[str, str, str], str]:
    return {("apps/v1", "StatefulSet", owner.name): owner.uid, ("v1", "Pod", pod.name): pod.uid}


def _identity(reference: OwnerReference) -> tuple[str, str, str]:
    return reference.api_version, reference.kind, reference.name
