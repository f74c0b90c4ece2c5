"""The sync loop of the DaemonSet controller: the informer event handlers and the API requests.

The desired state is not a number but a list of nodes, so the controller also watches nodes. `nodes.py` decides which
nodes are eligible, and `plan.py` decides which Pods to create and delete.

Left out: upstream's separate queue for node events, which are handled directly here. Expected deletions are tracked by
Pod, not as a count, and a terminating Pod is not deleted again.
Upstream: daemon_controller.go and update.go in pkg/controller/daemon.
"""

from collections.abc import Iterable, Sequence
from functools import partial

import msgspec

from kubesim.api.resources import CONTROLLER_REVISIONS, DAEMON_SETS, NODES
from kubesim.api.services import CONTROLLER_REVISION_HASH, TEMPLATE_GENERATION
from kubesim.api.stored import Object, Stored
from kubesim.api.views import DaemonSet, DaemonSetSpec, Node, Pod
from kubesim.controllers.controller import ControllerContext
from kubesim.controllers.daemon_set import plan, rules
from kubesim.controllers.daemon_set.history import DaemonHistory
from kubesim.controllers.daemon_set.node_index import NodeIndex
from kubesim.controllers.daemon_set.nodes import (
    get_target_node_name,
    new_daemon_pod,
    node_should_run_daemon_pod,
)
from kubesim.controllers.daemon_set.waiting import decide_without_step
from kubesim.controllers.ownership import (
    SYNC_ERRORS,
    Claims,
    get_controlled,
    get_orphans,
    plan_claims,
    resolve_controller_ref,
)
from kubesim.controllers.pod_owner import PodOwnerController
from kubesim.controllers.pod_tracker import PodTracker
from kubesim.controllers.pods import NODE_INDEX, pods_by_node

BURST_REPLICAS = 250
BACK_OFF_SECONDS = 1.0
BACK_OFF_SECONDS_MAX = 900.0
SELECTING_ALL = "This daemon set is selecting all pods. A non-empty selector is required."


class FailedPodsBackoff(msgspec.Struct, frozen=True):
    """The backoff for replacing failed Pods on one node, and the time at which it started."""

    delay_seconds: float
    since: float


class IndexedSet(msgspec.Struct, frozen=True):
    """The index of a DaemonSet's nodes and Pods, and everything else from which it was built."""

    owner: Stored
    inputs: tuple[object, ...]
    index: NodeIndex


class DaemonSetController(PodOwnerController):
    """Reconciles DaemonSets."""

    name = "daemon-set-controller"
    event_source = "daemonset-controller"
    workers = 2
    resource = DAEMON_SETS
    availability_skew_seconds = 1

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.nodes = self.informers.of(NODES)
        pods_by_node(self.informers)
        revisions = self.informers.of(CONTROLLER_REVISIONS)
        self._history = DaemonHistory(self.client, self.decide, revisions, self._claim_pods)
        self._failed_pods: dict[tuple[str, int, str], FailedPodsBackoff] = {}  # By uid, observed generation, node.
        self._tracker = PodTracker(self.pods, self.ref_manager)
        self._indexed: dict[str, IndexedSet] = {}
        self._node_changes = 0  # Counts the changes that may affect eligibility.
        self.sets.add_handler(
            on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self._delete_daemon_set
        )
        self.nodes.add_handler(on_add=self._node_changed, on_update=self._node_updated, on_delete=self._node_deleted)
        revisions.add_handler(
            on_add=self._add_history, on_update=self._update_history, on_delete=self._enqueue_history_owner
        )

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Syncs one DaemonSet: creates and deletes Pods, takes a rolling update step, and updates the status."""
        owner = self.sets.get(key)
        if owner is None:
            self.expectations.delete_expectations(key)
            self.consistency.clear(key)
            self._drop_index(key)
            return  # The DaemonSet was deleted. The garbage collector deletes its Pods.
        self.consistency.ensure_ready(key)
        if self.selector_of(owner).empty:
            self.recorder.event(owner, "Warning", "SelectingAll", SELECTING_ALL)
            return
        if owner.metadata.deletion_timestamp:
            self.decide(owner, rules.BEING_DELETED())
            return
        current, old = await self._history.construct_history(owner, self.selector_of(owner))
        daemon = plan.Daemon(
            owner, current.metadata.labels.get(CONTROLLER_REVISION_HASH, ""), self.sim.clock.unix_seconds()
        )
        index = self._index_of(daemon)
        needs_sync = self.expectations.satisfied_expectations(key)
        self.decide(owner, index.eligibility)
        error: Exception | None = None
        if needs_sync:
            try:
                await self._update_daemon_set(daemon, index, old)
            except SYNC_ERRORS as raised:
                error = raised  # The status is updated after an error too.
                self.decide(owner, rules.REQUEST_FAILED(error=str(error)))
        else:
            self.decide(owner, rules.EXPECTATIONS(pending=self.expectations.pending(key)))
        await self._update_status(daemon, index, observed=needs_sync)
        await self.simulate_sync_duration(len(index.nodes))
        if error is not None:
            raise error

    async def _update_daemon_set(self, daemon: plan.Daemon, index: NodeIndex, old: Sequence[Stored]) -> None:
        """Ensures one Pod on each eligible node. If that needs no request, takes a step of the rolling update."""
        owner = daemon.owner
        await self._refresh_pods(owner, index)
        live_hashes = index.hashes_in_use()
        nodes, pods, omitted = index.select(daemon)
        step = plan.plan_nodes(daemon, nodes, pods, lambda node: self._may_replace_failed_pod(owner, node))
        for reason, pod in step.terminated:
            self._record_terminated_pod(owner, reason, pod)
        await self._sync_nodes(daemon, step)
        update = plan.NodePlan([], [], [])
        is_rolling = self.spec_of(owner).update_strategy.type == "RollingUpdate"
        if is_rolling and self.expectations.satisfied_expectations(owner.key):
            await self._refresh_pods(owner, index)
            nodes, pods, omitted = index.select(daemon, max(plan.rolling_update_limits(daemon, index.desired)))
            update = plan.plan_rolling_update(daemon, nodes, pods, omitted)
            await self._sync_nodes(daemon, update)
        if not (step.create or step.delete or update.create or update.delete):
            retry_seconds = self.queue.seconds_until_added(owner.key) or None
            self.decide(
                owner,
                decide_without_step(daemon, nodes, pods, omitted, step, update.limit, retry_seconds=retry_seconds),
            )
        await self._history.cleanup_history(owner, old, live_hashes)

    async def _claim_pods(self, owner: Stored) -> list[Stored]:
        """Adopts and releases Pods, and returns the owned ones."""
        return await self.ref_manager.claim(owner, self._plan_claims(owner, get_controlled(self.pods, owner)))

    def _plan_claims(self, owner: Stored, owned: Iterable[Stored]) -> Claims:
        return plan_claims(owner, self.selector_of(owner), owned, get_orphans(self.pods, owner.namespace))

    async def _sync_nodes(self, daemon: plan.Daemon, step: plan.NodePlan) -> None:
        """Creates and deletes the Pods of a plan, and then raises the first error."""
        owner = daemon.owner
        create = step.create[:BURST_REPLICAS]
        delete = step.delete[:BURST_REPLICAS]
        self.expectations.set_expectations(owner.key, len(create), [victim.pod.key for victim in delete])
        if not create and not delete:
            return
        if step.limit is None:
            decision = rules.SYNC_NODES(create=len(create), delete=len(delete))
        else:
            decision = rules.ROLLING_UPDATE(create=len(create), delete=len(delete), **step.limit._asdict())
        with self.decide(owner, decision):
            pods = [new_daemon_pod(owner, node, daemon.hash) for node in create]
            creations = await self.pod_control.create_pods(owner, pods)
        delete_error = await self.pod_control.delete_pods(owner, delete)
        if error := creations.error or delete_error:
            raise error

    # -- the index of nodes and Pods ------------------------------------------------------------------

    def _index_of(self, daemon: plan.Daemon) -> NodeIndex:
        """Returns the index of the last sync if it is still valid, and otherwise a new one without Pods."""
        owner = daemon.owner
        generation = owner.metadata.annotations.get(TEMPLATE_GENERATION)
        inputs = (owner.uid, owner.object["spec"], generation, daemon.hash, self._node_changes)
        indexed = self._indexed.get(owner.key)
        if indexed is None or indexed.inputs != inputs:
            self._drop_index(owner.key)
            nodes = {node.name: node_should_run_daemon_pod(owner, node) for node in self.nodes.list()}
            indexed = self._indexed[owner.key] = IndexedSet(owner, inputs, NodeIndex(nodes))
        return indexed.index

    async def _refresh_pods(self, owner: Stored, index: NodeIndex) -> None:
        """Like `_claim_pods`, but puts the owned Pods into the index."""
        index.apply(await self._tracker.claim(owner, partial(self._plan_claims, owner)))

    def _drop_index(self, key: str) -> None:
        if (indexed := self._indexed.pop(key, None)) is not None:
            self._tracker.forget(indexed.owner)

    # -- terminated Pods ------------------------------------------------------------------------------

    def _may_replace_failed_pod(self, owner: Stored, node: str) -> bool:
        """Whether the backoff for failed Pods on this node has expired. Each replacement doubles the backoff."""
        key = (owner.uid, owner.view(DaemonSet).status.observed_generation, node)
        backoff = self._failed_pods.get(key)
        now = self.sim.clock.unix_seconds()
        if backoff is None or now - backoff.since > 2 * BACK_OFF_SECONDS_MAX:
            self._failed_pods[key] = FailedPodsBackoff(BACK_OFF_SECONDS, now)
            return True
        if now - backoff.since < backoff.delay_seconds:
            self.queue.add_after(owner.key, backoff.delay_seconds)
            return False
        self._failed_pods[key] = FailedPodsBackoff(min(2 * backoff.delay_seconds, BACK_OFF_SECONDS_MAX), now)
        return True

    def _record_terminated_pod(self, owner: Stored, reason: str, pod: Stored) -> None:
        where = f"{pod.key} on node {get_target_node_name(pod.view(Pod))}, will try to"
        if reason == plan.FAILED:
            self.recorder.event(owner, "Warning", reason, f"Found failed daemon pod {where} kill it")
        else:
            self.recorder.event(owner, "Normal", reason, f"Found succeeded daemon pod {where} delete it")

    # -- status ---------------------------------------------------------------------------------------

    async def _update_status(self, daemon: plan.Daemon, index: NodeIndex, *, observed: bool) -> None:
        owner = daemon.owner
        await self._refresh_pods(owner, index)
        daemon = daemon._replace(now=self.sim.clock.unix_seconds())
        counts = plan.daemon_status(daemon, *index.select(daemon))
        old: Object = owner.object.get("status") or {}
        generation = owner.metadata.generation
        is_unchanged = all(old.get(name, 0) == count for name, count in counts.items())
        if not is_unchanged or old.get("observedGeneration", 0) < generation:
            always_written = ("currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady")
            fields = {name: count if count or name in always_written else None for name, count in counts.items()}
            if observed:
                fields["observedGeneration"] = generation
            await self.write_status(owner, fields, "status")
        if daemon.min_ready_seconds > 0 and counts["numberReady"] != counts["numberAvailable"]:
            self.queue.add_after(owner.key, daemon.min_ready_seconds)

    # -- informer handlers ----------------------------------------------------------------------------

    def spec_of(self, owner: Stored) -> DaemonSetSpec:
        """Returns the spec of a DaemonSet."""
        return owner.view(DaemonSet).spec

    def _delete_daemon_set(self, owner: Stored) -> None:
        self.expectations.delete_expectations(owner.key)
        self._failed_pods = {key: failed for key, failed in self._failed_pods.items() if key[0] != owner.uid}
        self.enqueue(owner)

    def _add_history(self, revision: Stored) -> None:
        if revision.metadata.deletion_timestamp:
            self._enqueue_history_owner(revision)
        elif revision.metadata.controller is None:
            self.enqueue_matching_owners(revision)

    def _update_history(self, old: Stored, new: Stored) -> None:
        controller_changed = old.metadata.controller != new.metadata.controller
        if controller_changed:
            self._enqueue_history_owner(old)
        if new.metadata.controller is not None:
            self._enqueue_history_owner(new)
        elif controller_changed or old.metadata.labels != new.metadata.labels:
            self.enqueue_matching_owners(new)

    def _enqueue_history_owner(self, revision: Stored) -> None:
        owner = resolve_controller_ref(self.sets, revision.namespace, revision.metadata.controller)
        if owner is not None:
            self.enqueue(owner)

    def _node_updated(self, old: Stored, new: Stored) -> None:
        # Ignore heartbeats: eligibility depends only on the node's name, labels and taints.
        if old.view(Node).spec.taints != new.view(Node).spec.taints or old.metadata.labels != new.metadata.labels:
            self._node_changed(new)

    def _node_deleted(self, _: Stored) -> None:
        self._node_changes += 1

    def _node_changed(self, node: Stored) -> None:
        self._node_changes += 1
        controllers = [pod.metadata.controller for pod in self.pods.by_index(NODE_INDEX, node.name)]
        owners = {controller.uid for controller in controllers if controller is not None}
        for owner in self.sets.list():
            eligibility = node_should_run_daemon_pod(owner, node)
            has_pod = owner.uid in owners
            if has_pod:
                has_misscheduled = owner.view(DaemonSet).status.number_misscheduled > 0
                needs_sync = not eligibility.should_continue_running or has_misscheduled
            else:
                needs_sync = eligibility.should_run
            if needs_sync:
                self.enqueue(owner)
