"""The scheduler process: connects informers, cache, queue and plugins, and runs the scheduling loop.

With several replicas, only the holder of the Lease kube-system/kube-scheduler schedules Pods. The others keep their
caches up to date, so that they can take over quickly.

Upstream: cmd/kube-scheduler and pkg/scheduler/scheduler.go.
"""

import asyncio
from typing import TYPE_CHECKING

from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    CSI_NODES,
    CSI_STORAGE_CAPACITIES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    RESOURCE_CLAIMS,
    STORAGE_CLASSES,
    VOLUME_ATTACHMENTS,
)
from kubesim.api.stored import Stored
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer, Informers
from kubesim.client.leader_election import LeaderElector
from kubesim.scheduler.algorithm import SchedulingAlgorithm
from kubesim.scheduler.api_dispatcher import ApiDispatcher
from kubesim.scheduler.attempt_recorder import AttemptRecorder
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.config.configuration import SchedulerConfiguration
from kubesim.scheduler.cycle import Cycle
from kubesim.scheduler.decisions.recorder import DecisionRecorder
from kubesim.scheduler.event_handlers import (
    EventHandlers,
)
from kubesim.scheduler.extenders.algorithm import Extenders
from kubesim.scheduler.extenders.extender import make_extender
from kubesim.scheduler.framework.interface import Handle
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.pod_info import PodShapes, profile_of
from kubesim.scheduler.preemption.executor import PreemptionExecutor
from kubesim.scheduler.preemption.preempting import Preempting
from kubesim.scheduler.queue.nominator import Nominator
from kubesim.scheduler.queue.queued_pod import Place
from kubesim.scheduler.queue.scheduling_queue import SchedulingQueue
from kubesim.scheduler.snapshot import Snapshot
from kubesim.sim import CAUSES, NANOSECONDS_PER_SECOND, Simulation, Tasks

if TYPE_CHECKING:
    from kubesim.scheduler.explain import Explanation

NAME = "kube-scheduler"
# After a failed attempt, yield three times, so that pending informer events reach the cache before the next Pod. A real
# scheduler spends that time on preemption.
YIELDS_AFTER_FAILURE = 3
NOT_TERMINAL = "status.phase!=Succeeded,status.phase!=Failed"


class Scheduler:
    """One scheduler process. `cache`, `queue` and `algorithm` are public for tests and explanations."""

    def __init__(self, sim: Simulation, client: Client, *, config: SchedulerConfiguration | None = None) -> None:
        self.config = config or SchedulerConfiguration()
        self._sim = sim
        self._client = client
        self.informers = Informers(sim, client)
        snapshot = Snapshot()
        nominator = Nominator()
        self._preempting = Preempting(lambda key: self._pods().get(key))
        handle = Handle(
            snapshot,
            client,
            self.informers.of,
            sim.chance.stream("scheduler/preemption"),
            self._preempting,
            lambda key: self._pods().get(key),
            sim.chance.recorded_node,
        )
        self.frameworks = {
            profile.scheduler_name: Framework(
                profile.scheduler_name,
                [(plugin.make(handle), plugin.weight) for plugin in profile.plugins],
                nominator,
                points=profile.points,
                waiting=handle.waiting_pods,
                percentage_of_nodes_to_score=profile.percentage_of_nodes_to_score,
            )
            for profile in self.config.profiles
        }
        self._decisions = DecisionRecorder(sim.decisions, client.name)
        self.shapes = PodShapes()
        self.cache = SchedulerCache()
        self.queue = SchedulingQueue(
            sim,
            self.frameworks,
            initial_backoff_ns=self.config.pod_initial_backoff_seconds * NANOSECONDS_PER_SECOND,
            max_backoff_ns=self.config.pod_max_backoff_seconds * NANOSECONDS_PER_SECOND,
            nominator=nominator,
            has_extenders=bool(self.config.extenders),
            on_gated=self._decisions.gated,
        )
        self.algorithm = SchedulingAlgorithm(
            snapshot,
            sim.chance.stream("scheduler"),
            percentage_of_nodes_to_score=self.config.percentage_of_nodes_to_score,
            recorded_node=sim.chance.recorded_node,
            extenders_filter_or_score=any(each.filter_verb or each.prioritize_verb for each in self.config.extenders),
        )
        self.extenders = Extenders([make_extender(each, self._find_node) for each in self.config.extenders])
        self.handlers = EventHandlers(self.cache, self.queue, self.shapes, self.frameworks, self._decisions)
        self._recorders = {
            name: EventRecorder(sim, client, name, host=self.config.host, style="events") for name in self.frameworks
        }

    async def run(self) -> None:
        """Schedules until cancelled (or until the lease is lost)."""
        self._decisions.is_standby = self.config.leader_elect
        pods = self._pods()
        self.handlers.listen(pods, self.informers.of(NODES))
        self.handlers.listen_resource_claims(pods, lambda: self.informers.of(RESOURCE_CLAIMS))
        storage_resources = (
            PERSISTENT_VOLUME_CLAIMS,
            PERSISTENT_VOLUMES,
            STORAGE_CLASSES,
            CSI_NODES,
            CSI_STORAGE_CAPACITIES,
            VOLUME_ATTACHMENTS,
        )
        self.handlers.listen_volumes(*(self.informers.of(resource) for resource in storage_resources))
        async with Tasks("scheduler") as tasks:
            tasks.spawn(self.informers.run(), "informers")
            for name, recorder in self._recorders.items():
                tasks.spawn(recorder.run(), f"events-{name}")
            await self.informers.wait_synced()
            if not self.config.leader_elect:
                await self._lead()
            random = self._sim.chance.stream(f"{NAME}/{self.config.host}")
            identity = f"{self.config.host}_{random.getrandbits(64):016x}"
            election = self.config.election
            elector = LeaderElector(
                self._sim,
                self._client,
                name=self.config.lease_name,
                namespace=self.config.lease_namespace,
                identity=identity,
                lease_seconds=election.lease_duration,
                renew_deadline_seconds=election.renew_deadline,
                retry_seconds=election.retry_period,
                releases=self.config.releases_lease,
            )
            await elector.run(self._lead)

    def explain(self, key: str) -> Explanation | None:
        """Explains where the Pod "namespace/name" would be scheduled now. An assigned Pod is treated as unassigned.

        Returns None if the Pod is unknown, is terminal or belongs to another scheduler.
        """
        stored = self._pods().get(key)
        if stored is None:
            return None
        unassigned = with_fields(stored.object, {"nodeName": None}, "spec")
        info = self.shapes.pod_info(Stored(stored.revision, unassigned))
        framework = self.frameworks.get(profile_of(info.pod))
        if framework is None:
            return None
        from kubesim.scheduler.explain import explain

        self.cache.update_snapshot(self.algorithm.snapshot)
        return explain(framework, self.algorithm.snapshot, info)

    def _find_node(self, name: str) -> Stored | None:
        return self.informers.of(NODES).get(name)

    def _pods(self) -> Informer:
        return self.informers.of(PODS, field_selector=NOT_TERMINAL)

    async def _lead(self) -> None:
        """The scheduling loop, which runs while this process is the leader."""
        self._decisions.is_standby = False
        self._recover()
        async with Tasks("scheduler") as tasks:
            writes = ApiDispatcher(tasks, self.config.parallel_writes)
            executor = PreemptionExecutor(
                self._sim,
                self._client,
                preempting=self._preempting,
                nominator=self.queue.nominator,
                recorder_of=lambda pod: self._recorders[profile_of(pod.pod)],
                activate=self.queue.activate,
                frameworks=self.frameworks.values(),
            )
            cycle = Cycle(
                self._sim,
                self._client,
                cache=self.cache,
                queue=self.queue,
                shapes=self.shapes,
                pods=self._pods(),
                nodes=self.informers.of(NODES),
                informers=[informer for _, informer in self.informers.all()],
                algorithm=self.algorithm,
                frameworks=self.frameworks,
                recorders=self._recorders,
                writes=writes,
                executor=executor,
                decisions=self._decisions,
                extenders=self.extenders,
                attempt_recorder=AttemptRecorder(
                    self._sim.trace,
                    self._client,
                    self.algorithm,
                    self._pods(),
                    annotates=self.config.annotates,
                    has_extenders=bool(self.config.extenders),
                ),
            )
            while True:
                await writes.wait_for_capacity()
                queued = await self.queue.pop()
                CAUSES.set(queued.causes)
                if len(self.extenders):
                    await cycle.schedule_one_with_extenders(queued)
                else:
                    cycle.schedule_one(queued)
                was_assumed = bool(self.cache.node_of(queued.info.uid))
                for _ in range(1 if was_assumed else YIELDS_AFTER_FAILURE):
                    await asyncio.sleep(0)  # Lets informers and API writes run between two Pods.

    def _recover(self) -> None:
        """Requeues the Pods that were assumed, in flight or preempting when this process last lost the lease."""
        for uid in self._preempting.end_all():
            self.queue.activate(uid)
        for stored in self._pods().list():
            uid = stored.uid or stored.key
            queued = self.queue.get(uid)
            if self.cache.is_assumed(uid) or (queued is not None and queued.place is Place.IN_FLIGHT):
                self.cache.forget_pod(uid)
                self.queue.delete(uid)
                self.handlers.pod_added(stored)
