"""Explains a past attempt by rebuilding the scheduler's cache as it was at that time.

At thousands of Pods per second, computing a table for every attempt would dominate the run time. Instead, each record
has the Pod and Node revisions that the scheduler had seen. etcd's history provides the objects at those revisions, and
earlier records provide the Pods that were only assumed. The same plugins then evaluate the same state again.

Extenders are not called again, and the state of custom plugins is not restored. Upstream has no equivalent.
"""

from collections.abc import Iterable, Mapping, Sequence
from random import Random
from typing import Any, cast

from kubesim.api.meta import with_fields
from kubesim.api.resources import NODES, PODS, Resource
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.scheduler.attempt_recorder import evaluated_indices
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.config.configuration import SchedulerConfiguration
from kubesim.scheduler.explain.table import explain
from kubesim.scheduler.explain.table_data import table_with_preemption
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Diagnosis, Handle
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.framework.status import SUCCESS
from kubesim.scheduler.plugins.volume_binding import VolumeBinding
from kubesim.scheduler.pod_info import PodInfo, PodShapes, profile_of
from kubesim.scheduler.preemption.candidates import DryRun
from kubesim.scheduler.queue.nominator import Nominator
from kubesim.scheduler.snapshot import Snapshot
from kubesim.sim import Record


class RecordedRandom(Random):
    """Replays the random choice that was recorded."""

    def __init__(self, number: int) -> None:
        super().__init__(0)
        self._number = number

    def randrange(self, *_: Any, **__: Any) -> int:
        """Returns the recorded number."""
        return self._number


class PastAttempt:
    """The scheduler's state at one past attempt. Call `needs`, pass those objects to `fill`, then call `table`."""

    def __init__(self, config: SchedulerConfiguration, attempt: Mapping[str, Any]) -> None:
        self._attempt = attempt
        self._informers: dict[Resource, Informer] = {}
        self._cache = SchedulerCache()
        self._snapshot = Snapshot()
        self._shapes = PodShapes()
        self._nominator = Nominator()
        random = RecordedRandom(attempt.get("offset", 0))
        # No client is needed, because nothing is written.
        handle = Handle(self._snapshot, cast("Client", None), self._informer, random)
        self._frameworks = {
            profile.scheduler_name: Framework(
                profile.scheduler_name,
                [(plugin.make(handle), plugin.weight) for plugin in profile.plugins],
                self._nominator,
                points=profile.points,
            )
            for profile in config.profiles
        }

    def needs(self) -> dict[Resource, int]:
        """The resources whose objects `fill` needs, each with the revision to read them at."""
        pods, nodes, *latest = self._attempt["seen"]
        others = dict.fromkeys(self._informers, max(pods, nodes, *latest))
        return others | {PODS: pods, NODES: nodes}

    def fill(self, listed: Mapping[Resource, Sequence[Stored]], earlier: Sequence[Record]) -> None:
        """Fills the cache. The `earlier` attempts provide what was only in the scheduler's memory.

        That is the order of the nodes, assumed Pods and volumes, nominations that were not stored yet, and the order of
        each node's Pods, which matters when preemption chooses between otherwise equal Pods.
        """
        last = {record.fields["uid"]: record for record in earlier}
        nominations = {uid: record for uid, record in last.items() if _sets_nomination(record)}
        placed = _selected_nodes(earlier)
        for resource, items in listed.items():
            if resource in self._informers:
                self._informers[resource].replace(items, 1)
        for stored in self._in_search_order(listed[NODES], earlier):
            self._cache.set_node(stored.view(Node))
        order = {uid: number for number, uid in enumerate(placed)}
        for stored in sorted(listed[PODS], key=lambda stored: order.get(stored.uid, -1)):
            pod = self._shapes.pod_info(stored)
            if pod.uid == self._attempt["uid"] or pod.pod.status.phase in TERMINAL_PHASES:
                continue
            place = pod.pod.spec.node_name or placed.get(pod.uid, "")
            if place:
                self._cache.add_pod(pod, place)
            elif (attempt := nominations.get(pod.uid)) is not None and attempt.after >= stored.revision:
                self._nominator.nominate(pod, attempt.fields.get("nominated", ""))
            else:
                self._nominator.add_from_status(pod)
        self._cache.update_snapshot(self._snapshot)
        for uid, node_name in placed.items():
            self._assume_volumes(uid, node_name)

    def table(self, listed: Mapping[Resource, Sequence[Stored]]) -> dict[str, Any] | None:
        """The attempt's table, or None if the Pod or its profile did not exist at that time."""
        stored = next((stored for stored in listed[PODS] if stored.uid == self._attempt["uid"]), None)
        if stored is None:
            return None
        pod = self._shapes.pod_info(Stored(stored.revision, with_fields(stored.object, {"nodeName": None}, "spec")))
        framework = self._frameworks.get(profile_of(pod.pod))
        if framework is None or not len(self._snapshot):
            return None
        attempt = self._attempt
        evaluated_nodes = None
        if "start" in attempt:
            evaluated_nodes = evaluated_indices(attempt["start"], attempt["evaluated"], len(self._snapshot))
        if pod.pod.status.nominated_node_name == attempt.get("chosen"):
            evaluated_nodes = [self._snapshot.index[attempt["chosen"]]]
        explanation = explain(framework, self._snapshot, pod, evaluated_nodes)
        dry_run = None if attempt.get("chosen") else self._dry_run(framework, pod)
        return table_with_preemption(explanation, dry_run, attempt.get("nominated", ""))

    def _assume_volumes(self, uid: str, node_name: str) -> None:
        """Repeats VolumeBinding's Reserve, if the Pod was assumed but not bound yet."""
        pod = self._cache.pod(uid)
        node = self._snapshot.get(node_name)
        if pod is None or node is None or pod.pod.spec.node_name:
            return
        framework = self._frameworks.get(profile_of(pod.pod))
        for plugin in framework.reserves if framework else ():
            state = CycleState()
            if isinstance(plugin, VolumeBinding) and plugin.pre_filter(state, pod, self._snapshot)[1] is SUCCESS:
                plugin.filter(state, pod, node)
                plugin.reserve(state, pod, node_name)

    def _in_search_order(self, nodes: Sequence[Stored], earlier: Sequence[Record]) -> list[Stored]:
        """Sorts nodes by the last recorded order, or by name if the trace no longer has one."""
        attempts = (self._attempt, *(record.fields for record in reversed(earlier)))
        names: Sequence[str] = next((attempt["order"] for attempt in attempts if "order" in attempt), ())
        places = {name: place for place, name in enumerate(names)}
        return sorted(nodes, key=lambda node: (places.get(node.name, 0), node.name))

    def _dry_run(self, framework: Framework, pod: PodInfo) -> DryRun | None:
        """Repeats the preemption dry run."""
        state = CycleState()
        diagnosis = Diagnosis()
        narrowed = framework.run_pre_filter_plugins(state, pod, self._snapshot)
        diagnosis.absent_nodes_status = narrowed.status
        if narrowed.status is SUCCESS:
            for node in self._snapshot.nodes:
                if narrowed.node_names is None or node.name in narrowed.node_names:
                    diagnosis.add(node.name, framework.run_filter_plugins_with_nominated_pods(state, pod, node))
        framework.run_post_filter_plugins(state, pod, self._snapshot, diagnosis)
        found: DryRun | None = state.read(DryRun.KEY)
        return found

    def _informer(self, resource: Resource) -> Informer:
        informer = self._informers.get(resource)
        if informer is None:
            informer = self._informers[resource] = Informer(resource)
        return informer


def _sets_nomination(attempt: Record) -> bool:
    """Whether an attempt nominated a node, or cleared the nomination after an error or a dry run without candidates."""
    return any(field in attempt.fields for field in ("nominated", "error", "offset"))


def _selected_nodes(attempts: Iterable[Record]) -> dict[str, str]:
    """The node selected for each Pod UID, in scheduling order, except for Pods whose binding had failed."""
    places: dict[str, str] = {}
    for record in attempts:
        uid = record.fields["uid"]
        if node := record.fields.get("chosen"):
            places[uid] = node
        else:
            places.pop(uid, None)
    return places
