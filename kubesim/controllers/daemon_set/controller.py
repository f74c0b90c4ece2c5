"""Keeps one Pod of a daemon on every node that it fits.

`nodes` decides which nodes need a Pod, `plan` what to create and delete; this file has the informer handlers and the
writes.
Upstream: pkg/controller/daemon/{daemon_controller,update}.go. Left out: Pods are not relabelled when two revisions of
one template are merged.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from kubesim.api.errors import AlreadyExistsError
from kubesim.api.meta import with_fields
from kubesim.api.resources import CONTROLLER_REVISIONS, DAEMON_SETS, NODES, PODS
from kubesim.api.selectors import Selector
from kubesim.api.services import CONTROLLER_REVISION_HASH
from kubesim.api.stored import Object, Stored
from kubesim.api.views import DaemonSet, DaemonSetSpec, Node, Pod, deref
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.controllers import controller_history as history
from kubesim.controllers.controller import ControllerContext
from kubesim.controllers.daemon_set import plan
from kubesim.controllers.daemon_set.plan import Wanted, pod_for, target_node, wanted_on
from kubesim.controllers.deployment.revision import template_hash
from kubesim.controllers.ownership import (
    ORPHANS,
    Claimer,
    plan_claims,
)
from kubesim.controllers.pod_owner import PodControl, PodOwnerController
from kubesim.controllers.pods import NODE_INDEX, pods_by_node

BURST_REPLICAS = 250
BACK_OFF_SECONDS = 1.0
BACK_OFF_SECONDS_MAX = 900.0
SELECTING_ALL = "This daemon set is selecting all pods. A non-empty selector is required."


class FailedPods(msgspec.Struct, frozen=True):
    """The back-off before the next failed Pod of a node is replaced, and when it began."""

    delay_seconds: float
    since: float


class DaemonSetController(PodOwnerController):
    """Reconciles DaemonSets."""

    name = "daemon-set-controller"
    event_source = "daemonset-controller"
    workers = 2
    resource = DAEMON_SETS

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.nodes = self.informers.of(NODES)
        pods_by_node(self.informers)
        self.pod_control = PodControl(self.client, self.recorder, self.pods, self.writes, self.expectations)
        self._claimer = Claimer(self.client, DAEMON_SETS, PODS)
        self._history = DaemonHistory(self.client, self.informers.of(CONTROLLER_REVISIONS))
        self._failed_pods: dict[tuple[str, int, str], FailedPods] = {}  # By uid, generation and node.
        self.sets.add_handler(on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self._set_gone)
        self.nodes.add_handler(on_add=self._node_changed, on_update=self._node_updated)

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Creates and deletes Pods, takes a step of the update, writes the status."""
        owner = self.sets.get(key)
        if owner is None:
            self.expectations.forget(key)
            self.writes.forget(key)
            return  # Its Pods belong to the garbage collector now.
        self.writes.check(key)
        if self.selector_of(owner).empty:
            self.recorder.event(owner, "Warning", "SelectingAll", SELECTING_ALL)
            return
        if owner.metadata.deletion_timestamp:
            return
        selector = self.selector_of(owner)
        current, old = await self._history.construct(owner, selector)
        daemon = plan.Daemon(
            owner, current.metadata.labels.get(CONTROLLER_REVISION_HASH, ""), self.sim.clock.unix_seconds()
        )
        nodes = {node.name: wanted_on(owner, node) for node in self.nodes.list()}
        may_act = self.expectations.satisfied(key)
        error = await self._manage(owner, daemon, nodes, selector, old) if may_act else None
        await self._write_status(owner, daemon, nodes, await self._claim(owner, selector), observed=may_act)
        await self.take_time(len(nodes))
        if error is not None:
            raise error

    async def _manage(
        self, owner: Stored, daemon: plan.Daemon, nodes: dict[str, Wanted], selector: Selector, old: Sequence[Stored]
    ) -> Exception | None:
        pods = await self._claim(owner, selector)
        step = plan.plan_nodes(daemon, nodes, plan.by_node(pods), lambda node: self._may_kill(owner, node))
        for reason, pod in step.ended:
            self._record_ended(owner, reason, pod)
        error = await self._carry_out(owner, daemon, step)
        if error is not None:
            return error
        if self.expectations.satisfied(owner.key) and self.spec_of(owner).update_strategy.type == "RollingUpdate":
            step = plan.plan_update(daemon, nodes, plan.by_node(await self._claim(owner, selector)))
            error = await self._carry_out(owner, daemon, step)
        if error is None:
            await self._history.clean_up(owner, old, pods)
        return error

    async def _claim(self, owner: Stored, selector: Selector) -> list[Stored]:
        """The Pods that it owns after adopting and releasing."""
        owned = self.pods.by_index("controller", owner.uid)
        orphans = self.pods.by_index(ORPHANS, owner.namespace)
        return await self._claimer.claim(owner, plan_claims(owner, selector, owned, orphans))

    async def _carry_out(self, owner: Stored, daemon: plan.Daemon, step: plan.NodePlan) -> Exception | None:
        create = step.create[:BURST_REPLICAS]
        delete = step.delete[:BURST_REPLICAS]
        self.expectations.expect(owner.key, len(create), [pod.key for pod in delete])
        created = await self.pod_control.create_all(owner, [pod_for(owner, node, daemon.hash) for node in create])
        deleted = await self.pod_control.delete_all(owner, delete)
        return created or deleted

    # -- Pods that ended ------------------------------------------------------------------------------

    def _may_kill(self, owner: Stored, node: str) -> bool:
        """Whether the back-off of a node's failed Pods is over; each replacement doubles it."""
        key = (owner.uid, owner.metadata.generation, node)
        known = self._failed_pods.get(key)
        now = self.sim.clock.unix_seconds()
        if known is None or now - known.since > 2 * BACK_OFF_SECONDS_MAX:
            self._failed_pods[key] = FailedPods(BACK_OFF_SECONDS, now)
            return True
        if now - known.since < known.delay_seconds:
            self.queue.add_after(owner.key, known.delay_seconds)
            return False
        self._failed_pods[key] = FailedPods(min(2 * known.delay_seconds, BACK_OFF_SECONDS_MAX), now)
        return True

    def _record_ended(self, owner: Stored, reason: str, pod: Stored) -> None:
        where = f"{pod.key} on node {target_node(pod.view(Pod))}, will try to"
        if reason == plan.FAILED:
            self.recorder.event(owner, "Warning", reason, f"Found failed daemon pod {where} kill it")
        else:
            self.recorder.event(owner, "Normal", reason, f"Found succeeded daemon pod {where} delete it")

    # -- status ---------------------------------------------------------------------------------------

    async def _write_status(
        self, owner: Stored, daemon: plan.Daemon, nodes: dict[str, Wanted], pods: Sequence[Stored], *, observed: bool
    ) -> None:
        daemon = daemon._replace(now=self.sim.clock.unix_seconds())
        counts = plan.daemon_status(daemon, nodes, plan.by_node(pods))
        old: Object = owner.object.get("status") or {}
        generation = owner.metadata.generation
        is_same = all(old.get(name, 0) == count for name, count in counts.items())
        if not is_same or old.get("observedGeneration", 0) < generation:
            kept = ("currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady")
            fields = {name: count if count or name in kept else None for name, count in counts.items()}
            if observed:
                fields["observedGeneration"] = generation
            await self.write_status(owner, fields, "status")
        if daemon.minimum > 0 and counts["numberReady"] != counts["numberAvailable"]:
            self.queue.add_after(owner.key, daemon.minimum)

    # -- informer handlers ----------------------------------------------------------------------------

    def spec_of(self, owner: Stored) -> DaemonSetSpec:
        """The spec of a DaemonSet."""
        return owner.view(DaemonSet).spec

    def _set_gone(self, owner: Stored) -> None:
        self.expectations.forget(owner.key)
        self._failed_pods = {key: failed for key, failed in self._failed_pods.items() if key[0] != owner.uid}

    def _node_updated(self, old: Stored, new: Stored) -> None:
        # Daemons depend on taints, labels and name, none of which a heartbeat changes.
        if old.view(Node).spec != new.view(Node).spec or old.metadata.labels != new.metadata.labels:
            self._node_changed(new)

    def _node_changed(self, node: Stored) -> None:
        controllers = [pod.metadata.controller for pod in self.pods.by_index(NODE_INDEX, node.name)]
        owners = {controller.uid for controller in controllers if controller is not None}
        for owner in self.sets.list():
            wanted = wanted_on(owner, node)
            is_there = owner.uid in owners
            is_misplaced = owner.view(DaemonSet).status.number_misscheduled > 0
            if (not wanted.stay or is_misplaced) if is_there else wanted.run:
                self.enqueue(owner)


class DaemonHistory:
    """The revisions of all DaemonSets."""

    def __init__(self, client: Client, revisions: Informer) -> None:
        self._client = client
        self._history = history.ControllerHistory(client, DAEMON_SETS, revisions)

    async def construct(self, owner: Stored, selector: Selector) -> tuple[Stored, list[Stored]]:
        """The revision of the present template, with the highest number, and the old ones."""
        kept = await self._history.claim(owner, selector)
        patch = history.template_patch(owner.object)
        same = [revision for revision in kept if history.data_of(revision) == patch]
        old = [revision for revision in kept if history.data_of(revision) != patch]
        number = history.next_number(old)
        if not same:
            return await self._snapshot(owner, number), old
        for duplicate in same[:-1]:
            await self._history.delete(duplicate)
        current = same[-1]
        if history.number_of(current) < number:
            await self._history.renumber(current, number)
        return current, old

    async def _snapshot(self, owner: Stored, number: int) -> Stored:
        view = owner.view(DaemonSet)
        hash_ = template_hash(owner.object["spec"]["template"], view.status.collision_count)
        patch = history.template_patch(owner.object)
        labels = {**view.spec.template.metadata.labels, CONTROLLER_REVISION_HASH: hash_}
        wanted = history.new_revision(owner.object, f"{owner.name}-{hash_}", labels, patch, number)
        try:
            return await self._client.create(CONTROLLER_REVISIONS, wanted, owner.namespace)
        except AlreadyExistsError:
            taken = await self._client.get(CONTROLLER_REVISIONS, wanted["metadata"]["name"], owner.namespace)
            if history.data_of(taken) == patch:
                return taken
            fresh = await self._client.get(DAEMON_SETS, owner.name, owner.namespace)
            collisions = fresh.view(DaemonSet).status.collision_count or 0
            changed = with_fields(fresh.object, {"collisionCount": collisions + 1}, "status")
            await self._client.update_status(DAEMON_SETS, changed)
            raise  # The next try has another name.

    async def clean_up(self, owner: Stored, old: Sequence[Stored], pods: Sequence[Stored]) -> None:
        """Deletes the oldest revisions without Pods, down to revisionHistoryLimit."""
        surplus = len(old) - deref(owner.view(DaemonSet).spec.revision_history_limit, 10)
        live = {pod.metadata.labels.get(CONTROLLER_REVISION_HASH) for pod in pods}
        for revision in old:
            if surplus <= 0:
                return
            if revision.metadata.labels.get(CONTROLLER_REVISION_HASH) not in live:
                await self._history.delete(revision)
                surplus -= 1
