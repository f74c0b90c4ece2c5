"""Creates and deletes the ControllerRevisions of DaemonSets.

Upstream: constructHistory, snapshot and cleanupHistory in pkg/controller/daemon/update.go.
"""

from collections.abc import Awaitable, Callable, Container, Sequence

from kubesim.api.errors import AlreadyExistsError
from kubesim.api.meta import with_fields
from kubesim.api.resources import CONTROLLER_REVISIONS, DAEMON_SETS, PODS
from kubesim.api.selectors import Selector
from kubesim.api.services import CONTROLLER_REVISION_HASH
from kubesim.api.stored import Stored
from kubesim.api.views import DaemonSet, deref
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.controllers import controller_history as history
from kubesim.controllers.controller import RetryLaterError
from kubesim.controllers.deployment.revision import compute_hash
from kubesim.controllers.workload_decisions import Decide

ClaimPods = Callable[[Stored], Awaitable[Sequence[Stored]]]  # Returns the Pods of a DaemonSet.


class DaemonHistory:
    """Manages the revision history of all DaemonSets."""

    def __init__(self, client: Client, decide: Decide, revisions: Informer, claim_pods: ClaimPods) -> None:
        self._claim_pods = claim_pods
        self._client = client
        self._history = history.ControllerHistory(client, decide, DAEMON_SETS, revisions)

    async def construct_history(self, owner: Stored, selector: Selector) -> tuple[Stored, list[Stored]]:
        """Returns the revision of the current template and the old revisions. Creates or renumbers the current one."""
        revisions = [await self._with_hash_label(each) for each in await self._history.claim(owner, selector)]
        patch = history.get_patch(owner.object)
        same = [revision for revision in revisions if history.data_of(revision) == patch]
        old = [revision for revision in revisions if history.data_of(revision) != patch]
        number = history.next_revision(old)
        if not same:
            return await self._snapshot(owner, number), old
        *duplicates, current = same
        if duplicates:
            await self._dedup_current_histories(owner, current, duplicates)
        if history.number_of(current) < number:
            await self._history.renumber(current, number)
        return current, old

    async def _with_hash_label(self, revision: Stored) -> Stored:
        """Labels a revision that has no hash, such as one that a user created, with its name instead."""
        if CONTROLLER_REVISION_HASH in revision.metadata.labels:
            return revision
        labeled = with_fields(revision.object, {CONTROLLER_REVISION_HASH: revision.name}, "metadata", "labels")
        return await self._client.update(CONTROLLER_REVISIONS, labeled)

    async def _dedup_current_histories(self, owner: Stored, current: Stored, duplicates: Sequence[Stored]) -> None:
        """Gives all Pods the hash of the revision that is kept, and deletes the other revisions of that template."""
        hash_ = current.metadata.labels[CONTROLLER_REVISION_HASH]
        for pod in await self._claim_pods(owner):
            if pod.metadata.labels.get(CONTROLLER_REVISION_HASH) != hash_:
                patch = {"metadata": {"labels": {CONTROLLER_REVISION_HASH: hash_}}}
                await self._client.merge_patch(PODS, pod.name, patch, pod.namespace)
        for duplicate in duplicates:
            await self._history.delete(duplicate)

    async def _snapshot(self, owner: Stored, number: int) -> Stored:
        view = owner.view(DaemonSet)
        hash_ = compute_hash(owner.object["spec"]["template"], view.status.collision_count)
        patch = history.get_patch(owner.object)
        labels = {**view.spec.template.metadata.labels, CONTROLLER_REVISION_HASH: hash_}
        revision = history.new_revision(owner.object, f"{owner.name}-{hash_}", labels, patch, number)
        try:
            return await self._client.create(CONTROLLER_REVISIONS, revision, owner.namespace)
        except AlreadyExistsError as error:
            existing = await self._client.get(CONTROLLER_REVISIONS, revision["metadata"]["name"], owner.namespace)
            if history.data_of(existing) == patch:
                return existing
            fresh = await self._client.get(DAEMON_SETS, owner.name, owner.namespace)
            collisions = fresh.view(DaemonSet).status.collision_count
            if collisions != view.status.collision_count:
                raise RetryLaterError(f'found a stale collision count of DaemonSet "{owner.name}"') from error
            changed = with_fields(fresh.object, {"collisionCount": (collisions or 0) + 1}, "status")
            await self._client.update_status(DAEMON_SETS, changed)
            raise  # The retry uses a different name.

    async def cleanup_history(self, owner: Stored, old: Sequence[Stored], live: Container[str | None]) -> None:
        """Deletes the oldest revisions beyond `revisionHistoryLimit`, except for those whose hash is in `live`."""
        limit = deref(owner.view(DaemonSet).spec.revision_history_limit, 10)
        surplus = len(old) - limit
        for revision in old:
            if surplus <= 0:
                return
            if revision.metadata.labels.get(CONTROLLER_REVISION_HASH) not in live:
                await self._history.truncate(owner, revision, limit)
                surplus -= 1
