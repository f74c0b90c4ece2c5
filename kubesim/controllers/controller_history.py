"""The revision history of StatefulSets and DaemonSets: one ControllerRevision for each Pod template.

The data of a revision is the patch that restores its template: `{"spec":{"template":{…,"$patch":"replace"}}}`. Two
revisions are equal if their data is. The current template has the highest revision number, so a rollback renumbers an
old revision.

The name of a StatefulSet's revision is a hash of that patch as Go encodes it, so it is the same as on a real cluster. A
DaemonSet uses the hash of `deployment/revision.py` instead.

Left out: applying newer defaults to an old revision before comparing it, which matters only after a cluster upgrade. A
conflict while renumbering a revision fails the sync, instead of being retried within it. Deleting a revision that no
longer exists is not an error.
Upstream: pkg/controller/history, and getPatch in pkg/controller/{statefulset,daemon}.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import AlreadyExistsError, ConflictError, NotFoundError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import CONTROLLER_REVISIONS, Resource
from kubesim.api.selectors import Selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import ControllerRevision, StatefulSet
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.controllers.deployment.revision import FNV_OFFSET, FNV_PRIME
from kubesim.controllers.ownership import (
    Claims,
    ControllerRefManager,
    get_controlled,
    get_orphans,
    index_by_controller,
    plan_claims,
)
from kubesim.controllers.workload_decisions import Decide, kind_and_name
from kubesim.sim import Effect, Rule
from kubesim.sim.chance import NAME_ALPHABET

HASH_LABEL = "controller.kubernetes.io/hash"
ESCAPED = "&<>\N{LINE SEPARATOR}\N{PARAGRAPH SEPARATOR}"  # Go's json.Marshal escapes these for HTML.


def get_patch(owner: Object) -> Object:
    """Returns the revision data for the owner's current Pod template."""
    return {"spec": {"template": {**owner["spec"]["template"], "$patch": "replace"}}}


def patch_bytes(patch: Object) -> bytes:
    """Encodes a patch as Go does: with sorted keys, and with <, > and & escaped."""
    data = json_codec.dumps(patch, sort_keys=True)
    for character in ESCAPED:
        data = data.replace(character.encode(), f"\\u{ord(character):04x}".encode())
    return data


def revision_hash(patch: Object, collision_count: int) -> str:
    """Returns the name suffix of a StatefulSet's revision, such as 5fbb9b4c78. The collision count changes it."""
    value = FNV_OFFSET
    for byte in patch_bytes(patch) + str(collision_count).encode():
        value = (value * FNV_PRIME & 0xFFFFFFFF) ^ byte  # FNV-1, while a ReplicaSet's hash is FNV-1a.
    return "".join(NAME_ALPHABET[ord(digit) % len(NAME_ALPHABET)] for digit in str(value))


def template_of(revision: Stored) -> Object:
    """Returns the Pod template stored in a revision."""
    template = data_of(revision).get("spec", {}).get("template") or {}
    return {name: value for name, value in template.items() if name != "$patch"}


def data_of(revision: Stored) -> Object:
    """Returns the patch stored in a revision."""
    return revision.view(ControllerRevision).data or {}


def number_of(revision: Stored) -> int:
    """Returns the revision number."""
    return revision.view(ControllerRevision).revision


def sorted_revisions(revisions: Sequence[Stored]) -> list[Stored]:
    """Sorts by revision number, then by creation time and name."""
    return sorted(revisions, key=lambda each: (number_of(each), each.metadata.creation_timestamp, each.name))


def next_revision(revisions: Sequence[Stored]) -> int:
    """Returns the highest revision number plus one."""
    return 1 + max(map(number_of, revisions), default=0)


def new_revision(owner: Object, name: str, labels: dict[str, str], patch: Object, number: int) -> Object:
    """Builds a ControllerRevision."""
    metadata: dict[str, Any] = {"name": name, "namespace": owner["metadata"]["namespace"], "labels": labels}
    if annotations := owner["metadata"].get("annotations"):
        metadata["annotations"] = annotations
    metadata["ownerReferences"] = [owner_reference(owner)]
    sorted_patch = json_codec.loads(json_codec.dumps(patch, sort_keys=True))  # Clients compare it byte by byte.
    return {
        "apiVersion": "apps/v1",
        "kind": "ControllerRevision",
        "metadata": metadata,
        "data": sorted_patch,
        "revision": number,
    }


class ControllerHistory:
    """Reads and writes the ControllerRevisions for one kind of owner."""

    def __init__(self, client: Client, decide: Decide, owners: Resource, revisions: Informer) -> None:
        self._decide = decide
        self._client = client
        self._revisions = revisions
        self._ref_manager = ControllerRefManager(client, decide, owners, CONTROLLER_REVISIONS)
        index_by_controller(revisions)

    async def claim(self, owner: Stored, selector: Selector) -> list[Stored]:
        """Adopts and releases revisions, as a DaemonSet does, and returns the owned ones in order."""
        return sorted_revisions(await self._ref_manager.claim(owner, self._plan_claims(owner, selector)))

    async def adopt_orphan_revisions(self, owner: Stored, selector: Selector) -> list[Stored]:
        """Like `claim`, for a StatefulSet. It ignores an owned revision that no longer matches, but keeps owning it."""
        deleted = owner.metadata.deletion_timestamp
        orphans = get_orphans(self._revisions, owner.namespace)
        if deleted and any(selector.matches(orphan.metadata.labels) for orphan in orphans):
            raise ConflictError(f"can't adopt ControllerRevisions: {owner.key} has just been deleted at {deleted}")
        claims = self._plan_claims(owner, selector)._replace(release=())
        return sorted_revisions(await self._ref_manager.claim(owner, claims))

    def _plan_claims(self, owner: Stored, selector: Selector) -> Claims:
        owned = get_controlled(self._revisions, owner)
        return plan_claims(owner, selector, owned, get_orphans(self._revisions, owner.namespace))

    async def create(self, owner: Stored, number: int, collisions: int) -> tuple[Stored, int]:
        """Creates the revision for a StatefulSet's current template. Returns it and the new collision count."""
        patch = get_patch(owner.object)
        # A collision changes only the name, not the label.
        labels = {**owner.view(StatefulSet).spec.template.metadata.labels, HASH_LABEL: revision_hash(patch, collisions)}
        while True:
            name = f"{owner.name}-{revision_hash(patch, collisions)}"
            revision = new_revision(owner.object, name, labels, patch, number)
            try:
                return await self._client.create(CONTROLLER_REVISIONS, revision, owner.namespace), collisions
            except AlreadyExistsError:
                existing = await self._client.get(CONTROLLER_REVISIONS, name, owner.namespace)
                if data_of(existing) == patch:
                    return existing, collisions
                collisions += 1

    async def renumber(self, revision: Stored, number: int) -> Stored:
        """Changes the number of a revision."""
        if number_of(revision) == number:
            return revision
        return await self._client.update(CONTROLLER_REVISIONS, with_fields(revision.object, {"revision": number}))

    async def truncate(self, owner: Stored, revision: Stored, limit: int) -> None:
        """Deletes a revision that is beyond `revisionHistoryLimit`."""
        decision = HISTORY_LIMIT(owner=kind_and_name(owner), revision=number_of(revision), limit=limit)
        with self._decide(revision, decision):
            await self.delete(revision)

    async def delete(self, revision: Stored) -> None:
        """Deletes a revision."""
        try:
            await self._client.delete(CONTROLLER_REVISIONS, revision.name, revision.namespace)
        except NotFoundError:
            return


HISTORY_LIMIT = Rule(
    "controller-revision.history-limit",
    Effect.ACTS,
    brief="revision {revision} is deleted: only {limit:#old revision} {limit:?is|are} kept",
    text="ControllerRevision {name} (revision {revision}) was selected for deletion, because no Pod used it and "
    "{owner} keeps only {limit:#old revision}.",
    controlled_by="spec.revisionHistoryLimit",
)
