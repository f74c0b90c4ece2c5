"""The kubelet process: creates its managers, registers the node, and passes Pod events to the Pod workers.

The container runtime belongs to the machine and outlives the kubelet, so a restarted kubelet finds its containers still
running. A crash is simulated by cancelling `run` while the network drops the kubelet's remaining requests.

Upstream: pkg/kubelet/kubelet.go.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod
from kubesim.client.client import Client
from kubesim.client.events import WARNING, EventRecorder
from kubesim.client.informer import Informer, Informers
from kubesim.kubelet.admission import Admission, check_app_armor
from kubesim.kubelet.allocation import Resizer
from kubesim.kubelet.container.container_environment import ContainerEnvironments
from kubesim.kubelet.container.container_killer import ContainerKiller
from kubesim.kubelet.container.container_starter import ContainerStarter
from kubesim.kubelet.container.hooks import HookRunner
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.eviction.eviction_manager import EvictionManager
from kubesim.kubelet.image.image_gc import ImageGarbageCollector
from kubesim.kubelet.image.images import ImageManager
from kubesim.kubelet.image.pull_secrets import PullSecrets
from kubesim.kubelet.node.node_files import static_manifests
from kubesim.kubelet.node.node_lease import NodeLease
from kubesim.kubelet.node.node_shutdown import NodeShutdown
from kubesim.kubelet.node.node_status import NodeReporter
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.object_cache import ObjectCache
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState, Rejection
from kubesim.kubelet.pod_syncer import PodSyncer
from kubesim.kubelet.pod_workers import PodWorkers
from kubesim.kubelet.prober.prober_manager import ProbeManager
from kubesim.kubelet.runtime_state import RuntimeState
from kubesim.kubelet.server import KubeletServer
from kubesim.kubelet.static_pods import StaticPods
from kubesim.kubelet.status.status_manager import StatusManager
from kubesim.kubelet.volume.mounted_files import MountedFiles
from kubesim.kubelet.volume.volume_files import VolumeFiles
from kubesim.kubelet.volume.volume_sources import VolumeSources
from kubesim.kubelet.volume.volumes import VolumeManager
from kubesim.runtime import ContainerRuntime, Profile, make_runtime
from kubesim.sim import Simulation, Tasks

if TYPE_CHECKING:
    from kubesim.kubelet.volume.certificates.sources import CertificateSources

SHUTDOWN_SECONDS = 2.0
# The time until the sync loop finds the runtime and PLEG healthy. It retries after 0.1, 0.2 and 0.4 s.
SYNC_LOOP_SECONDS = 0.7


class Kubelet:
    """The kubelet of one node. Create a new one for each start, and pass it the machine's `runtime`.

    `behavior` ("plausible", "hollow" or a `Profile`) is used only to create a runtime if none is given.
    `is_connected` returns whether the simulated network lets the kubelet reach an API server.
    """

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        node: NodeConfig,
        *,
        behavior: str | Profile = "plausible",
        runtime: ContainerRuntime | None = None,
        is_connected: Callable[[], bool] = lambda: True,
    ) -> None:
        self.node = node
        self.runtime = runtime if runtime is not None else make_runtime(sim, node, behavior)
        self._sim = sim
        self._client = client
        self._random = sim.chance.stream(f"kubelet/{node.name}")
        self._tasks = Tasks(f"kubelet/{node.name}")
        self.informers = Informers(sim, client)
        self._recorder = EventRecorder(sim, client, "kubelet", host=node.name, log=self.runtime.journal.log)
        events = PodEvents(self._recorder, enabled=not self.runtime.is_hollow)
        self._decisions = KubeletDecisions(sim.decisions, client.name, node.name)
        self._statuses = StatusManager(sim, client, self._tasks)
        files = MountedFiles(sim.clock, self.runtime.sub_path_data)
        self._objects = ObjectCache(sim, client, is_connected)
        volume_files = VolumeFiles(client, self._objects, node, files, self.runtime)
        environments = ContainerEnvironments(self._objects, node, volume_files, self.runtime)
        certificates = partial(self._create_certificate_sources, events, files)
        sources = VolumeSources(client, self._objects, node, self.runtime, files, certificates)
        self._volumes = VolumeManager(sim, sources, events, self._decisions)
        self._create_pod_managers(events, environments)
        self._create_node_managers(client, events, environments)

    def _create_pod_managers(self, events: PodEvents, environments: ContainerEnvironments) -> None:
        """Creates the parts that admit Pods and run their containers."""
        sim = self._sim
        node = self.node
        images = ImageManager(sim, self.runtime, events, PullSecrets(self._objects), node, self._decisions)
        hooks = HookRunner(sim.network, node, self.runtime, environments)
        killer = ContainerKiller(sim, self.runtime, events, hooks, self._decisions)
        starter = ContainerStarter(sim, self.runtime, events, images, environments, hooks, killer, self._decisions)
        self._state = RuntimeState(
            sim, self.runtime, on_usable=lambda: self._workers.resume(), on_collection_failed=self._collection_failed
        )
        self._probes = ProbeManager(
            sim,
            self.runtime,
            events,
            self._decisions,
            self._random,
            on_readiness=lambda pod: self._syncer.publish(pod),
            on_sync_needed=lambda pod: self._workers.wake(pod),
        )
        self._syncer = PodSyncer(
            sim,
            self.runtime,
            self._statuses,
            events,
            node.internal_ip(),
            starter,
            killer,
            self._volumes,
            self._probes,
            self._state,
            self._decisions,
        )
        self._admission = Admission(node)
        resizer = Resizer(self.runtime, self._admission, events, self._decisions)
        self._workers = PodWorkers(
            sim,
            self._tasks,
            self._syncer,
            self._admission,
            resizer,
            self._state,
            admit_handlers=self._run_admit_handlers,
        )

    def _create_node_managers(self, client: Client, events: PodEvents, environments: ContainerEnvironments) -> None:
        """Creates the parts that monitor the node, report its status and serve its API."""
        sim = self._sim
        node = self.node
        self._images = ImageGarbageCollector(sim, self.runtime, node, self._workers.pods.values, self._warn)
        self._eviction = EvictionManager(
            sim,
            self.runtime,
            node,
            events,
            self._workers.pods.values,
            self._workers.kill,
            self._warn,
            lambda: self._reporter.report_now(),
            self._images.free_space,
            self._decisions,
        )
        self._reporter = NodeReporter(
            sim,
            client,
            self._recorder,
            node,
            self.runtime,
            self._random,
            self._state,
            self._decisions,
            lambda: node.reported_pressures(self._eviction.conditions),
            self._volumes.in_use,
        )
        self._server = KubeletServer(
            sim, self.runtime, environments, lambda: self._workers.pods.values(), self._tasks, node
        )
        self._shutdown = NodeShutdown(sim, node, self._workers, self._reporter)
        self._static = StaticPods(
            sim,
            client,
            self._tasks,
            node,
            self._workers,
            self._statuses,
            lambda: self._lease.node.uid if self._lease.node is not None else "",
            self._decisions,
            self.runtime.journal.complain,
        )
        self._lease = NodeLease(sim, client, node.name, self._random, node.configuration.heartbeats)

    def _create_certificate_sources(self, events: PodEvents, files: MountedFiles) -> CertificateSources:
        """Called when the first Pod mounts a ClusterTrustBundle or a Pod certificate, which few clusters use."""
        from kubesim.kubelet.volume.certificates.sources import CertificateSources

        return CertificateSources(
            self._sim, self._client, self.informers, self._tasks, events, files, self.pods, self._volumes.remount
        )

    @property
    def pods(self) -> dict[str, PodState]:
        """The Pods on this node by UID, as the kubelet sees them. Read only."""
        return self._workers.pods

    async def run(self) -> None:
        """Runs the kubelet until cancelled."""
        name = self.node.name
        unsubscribe = self.runtime.subscribe(self._workers.container_changed)
        forget_programs = self.runtime.run_live_programs(self._server.environment_of)
        self.runtime.journal.switch(is_active=True)
        self._state.start()
        self._objects.late.start()
        if not self.runtime.is_hollow:  # A hollow node never runs out of resources.
            self._images.start()
            self._eviction.start()
        try:
            self._tasks.spawn(self._recorder.run(), "events")
            self._reporter.event("Starting", "Starting kubelet.")
            self._static.read(static_manifests(self.node, self.runtime))  # Static Pods start without an API server.
            self._lease.node = await self._reporter.register_with_api_server()
            self._reporter.event("NodeAllocatableEnforced", "Updated Node Allocatable limit across pods")
            self._tasks.spawn(self._lease.run(), "lease")
            self._tasks.spawn(self._reporter.run(), "node-status")
            if not self._reporter.is_new:  # A new node has no Pods that this could delay.
                await asyncio.sleep(SYNC_LOOP_SECONDS)
            node = self.informers.of(NODES, field_selector=f"metadata.name={name}")
            node.add_handler(on_add=self._handle_node_update, on_update=lambda _, new: self._handle_node_update(new))
            self._tasks.spawn(self.informers.run(), "informers")
            await node.wait_synced()  # Admission needs the Node's labels and taints.
            pods = self.informers.of(PODS, field_selector=f"spec.nodeName={name}")
            pods.add_handler(
                on_add=partial(self._add_pod, pods), on_update=self._update_pod, on_delete=self._remove_pod
            )
            await pods.wait_synced()
            self.runtime.is_resuming = False
            self._reporter.knows_volumes = True
            self._workers.retry_deferred_resizes()
            self._sim.network.attach(f"kubelet/{name}", name, self._server.handle)
            self._static.create_mirror_pods()
            self._workers.remove_orphans(self.runtime)
            self.runtime.start_stored_programs()
            await self._sim.loop.create_future()
        finally:
            self.runtime.journal.switch(is_active=False)
            unsubscribe()
            forget_programs()
            self._state.stop()
            self._objects.late.stop()
            self._images.stop()
            self._eviction.stop()
            self._workers.stop()
            self._statuses.stop()
            self._probes.stop()
            await self._tasks.stop()

    def read_manifests(self) -> None:
        """Reloads the static Pod manifests after a change."""
        self._static.read(static_manifests(self.node, self.runtime))
        self._static.create_mirror_pods()

    def _add_pod(self, pods: Informer, stored: Stored) -> None:
        if self._static.is_mirror_pod(stored):
            self._static.handle_mirror_update(stored)
        elif pods.synced and not self._admission.matches_node(stored.view(Pod).spec):
            self._tasks.spawn(self._add_pod_with_current_node(pods, stored), f"admission {stored.key}")
        else:
            self._workers.add(stored, is_resuming=self.runtime.is_resuming)

    async def _add_pod_with_current_node(self, pods: Informer, stored: Stored) -> None:
        """Reads the Node before admission, because the cache may lack a label that the scheduler has already seen."""
        with suppress(ApiError, TransportError):
            node = await self._client.get(NODES, self.node.name)
            self._admission.set_node(node.view(Node))
        latest = pods.get(stored.key)
        if latest is not None and latest.uid == stored.uid:
            self._workers.add(latest)

    def _update_pod(self, old: Stored, new: Stored) -> None:
        if self._static.is_mirror_pod(new):
            self._static.handle_mirror_update(new)
            return
        self._workers.update(old, new)
        if _differs_semantically(old, new) and (pod := self.pods.get(new.uid)) and not pod.deleting:
            self._tasks.spawn(self._volumes.remount(pod), f"remount {new.key}")

    def _remove_pod(self, stored: Stored) -> None:
        if self._static.is_mirror_pod(stored):
            self._static.handle_mirror_deletion(stored)
        else:
            self._workers.remove(stored)

    def _handle_node_update(self, node: Stored) -> None:
        self._reporter.observe_node(node)
        for uid in self._volumes.update_attached(node.object):
            if uid in self._workers.pods:
                self._workers.wake(self._workers.pods[uid])
        self._admission.set_node(node.view(Node))
        if pod_cidr := node.object["spec"].get("podCIDR"):
            self.runtime.update_pod_cidr(pod_cidr)

    def _warn(self, reason: str, message: str) -> None:
        self._reporter.event(reason, message, WARNING)

    def _collection_failed(self, message: str) -> None:
        self._warn("ContainerGCFailed", message)

    def _run_admit_handlers(self, pod: PodState) -> Rejection | None:
        return self._shutdown.admit(pod) or self._eviction.admit(pod) or check_app_armor(pod, self.runtime)

    async def shut_down_node(self) -> None:
        """Handles a shutdown of the machine. Terminates the Pods first if graceful node shutdown is enabled."""
        await self._shutdown.run()
        with suppress(TimeoutError):
            async with asyncio.timeout(SHUTDOWN_SECONDS):
                await self._statuses.flush()
                await self._recorder.flush()

    async def shutdown(self) -> None:
        """Handles SIGTERM: flushes pending events. The containers keep running."""
        with suppress(TimeoutError):
            async with asyncio.timeout(SHUTDOWN_SECONDS):
                await self._recorder.flush()


def _differs_semantically(old: Stored, new: Stored) -> bool:
    """Whether an update changed a Pod's spec, labels or annotations."""
    before = old.object["metadata"]
    after = new.object["metadata"]
    return bool(
        before.get("generation") != after.get("generation")
        or before.get("labels") != after.get("labels")
        or before.get("annotations") != after.get("annotations")
    )
