"""The volume manager: mounts a Pod's volumes before its sandbox is created.

A failed mount is retried after 0.5 s, doubling up to 2 min 2 s. Each failure records a FailedMount event, and the Pod
stays in ContainerCreating. An unbound PersistentVolumeClaim is reported immediately as "Unable to attach or mount
volumes". The timeout after 2 min 3 s causes no event, as upstream since v1.28. An attached volume is listed in the
node's `status.volumesInUse` until its last Pod has terminated.

Upstream: pkg/kubelet/volumemanager, pkg/volume/util/operationexecutor and pkg/util/goroutinemap/exponentialbackoff.
Left out: reconstruction from disk, filesystem resizing and SELinux.
"""

from collections.abc import Sequence

import msgspec

from kubesim.api.pod_references import claim_name
from kubesim.api.stored import Object
from kubesim.api.views import PodSpec
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.dependency_tracer import trace_read
from kubesim.kubelet.pod_events import PodEvents
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.volume.errors import ClaimError, MountError, WaitsForAttachError
from kubesim.kubelet.volume.volume_sources import TOKEN_VOLUME, VolumeSources
from kubesim.sim import NANOSECONDS_PER_SECOND, Effect, Rule, Simulation

FIRST_RETRY_NS = NANOSECONDS_PER_SECOND // 2
RETRY_NS_MAX = 122 * NANOSECONDS_PER_SECOND
CLAIM_RETRY_NS = 10 * NANOSECONDS_PER_SECOND  # The interval at which the Pod is synced again.


class Retry(msgspec.Struct):
    """The time of a volume's next mount attempt, and the backoff after that."""

    at_ns: int = 0
    backoff_ns: int = FIRST_RETRY_NS


class PodVolumes(msgspec.Struct):
    """The state of one Pod's volumes."""

    mounted: dict[str, str] = {}  # Volume name → attached volume, or "".
    retries: dict[str, Retry] = {}
    waits_for_attach: bool = False
    done: bool = False


class VolumeManager:
    """Mounts and unmounts the volumes of one node's Pods."""

    def __init__(self, sim: Simulation, sources: VolumeSources, events: PodEvents, decisions: KubeletDecisions) -> None:
        self._decisions = decisions
        self._clock = sim.clock
        self._trace = sim.trace
        self._sources = sources
        self._events = events
        self._pods: dict[str, PodVolumes] = {}

    async def mount(self, pod: PodState) -> int:
        """Mounts the Pod's volumes. Returns 0 if all are mounted, or else the nanoseconds until a retry."""
        if not pod.spec.volumes:
            return 0
        known = self._pods.setdefault(pod.uid, PodVolumes())
        if known.done and not pod.spec.ephemeral_containers:  # A new ephemeral container can mount an unused volume.
            return 0
        wanted = used_volumes(pod.spec)
        known.waits_for_attach = False
        waits = []
        for volume in pod.stored.object["spec"].get("volumes") or ():
            if volume["name"] in wanted and volume["name"] not in known.mounted:
                wait_ns = await self._try_mount(pod, known, volume)
                if wait_ns:
                    waits.append(wait_ns)
        known.done = not waits
        return min(waits, default=0)

    async def _try_mount(self, pod: PodState, known: PodVolumes, volume: Object) -> int:
        name = volume["name"]
        now_ns = self._clock.now_ns()
        retry = known.retries.setdefault(name, Retry())
        if retry.at_ns > now_ns:
            return retry.at_ns - now_ns
        if retry.backoff_ns > FIRST_RETRY_NS:  # The back-off has ended, but this attempt can wait for the API server.
            self._decisions.record(pod, MOUNTING_AGAIN(part=name))
        try:
            known.mounted[name] = await self._sources.set_up(pod.stored, volume)
        except MountError as error:
            self._report_failure(pod, name, error)
            backoff_ns = retry.backoff_ns
            retry.backoff_ns = min(backoff_ns * 2, RETRY_NS_MAX)
            rule = error.explain or (MISSING_SOURCE if error.sources else MOUNT_FAILED)
            wait_seconds = backoff_ns / NANOSECONDS_PER_SECOND
            decision = rule(part=name, error=str(error), waits_for=error.sources, wait_seconds=wait_seconds)
        except ClaimError as error:
            self._events.warning(pod, "", "FailedMount", self._claim_error_message(pod, known, name, str(error)))
            backoff_ns = CLAIM_RETRY_NS
            claim = f"PersistentVolumeClaim {pod.stored.namespace}/{claim_name(pod.stored.object, volume)}"
            if error.is_bound:
                decision = MOUNT_FAILED(part=name, error=str(error), wait_seconds=backoff_ns / NANOSECONDS_PER_SECOND)
            else:
                decision = CLAIM_NOT_READY(part=name, error=str(error), waits_for=[claim])
        except WaitsForAttachError:
            known.waits_for_attach = True
            self._decisions.record(pod, NOT_ATTACHED(part=name, node=pod.spec.node_name))
            return CLAIM_RETRY_NS
        else:
            trace_read(self._trace, pod, "volume", name, "done")
            self._decisions.resolve(pod, MOUNTED(part=name))
            return 0
        trace_read(self._trace, pod, "volume", name, "failed")
        self._decisions.record(pod, decision)
        retry.at_ns = self._clock.now_ns() + backoff_ns
        return backoff_ns

    async def remount(self, pod: PodState) -> None:
        """Refreshes a Pod's ConfigMap, Secret and projected volumes. A failure does not affect its containers."""
        mounted = self._pods.get(pod.uid, PodVolumes()).mounted
        for volume in pod.stored.object["spec"].get("volumes") or ():
            name = volume["name"]
            if name not in mounted or not requires_remount(volume):
                continue
            try:
                await self._sources.set_up(pod.stored, volume)
            except MountError as error:
                self._report_failure(pod, name, error)
            else:
                trace_read(self._trace, pod, "volume", name, "done")
        if mounted and pod.uid not in self._pods:  # The Pod has terminated in the meantime.
            self._sources.forget(pod.uid)

    def _report_failure(self, pod: PodState, name: str, error: MountError) -> None:
        message = f'MountVolume.{error.step} failed for volume "{error.volume or name}" : {error}'
        self._events.warning(pod, "", "FailedMount", message)

    def _claim_error_message(self, pod: PodState, known: PodVolumes, failed: str, error: str) -> str:
        unmounted = sorted(name for name in used_volumes(pod.spec) if name not in known.mounted)
        return (
            f"Unable to attach or mount volumes: unmounted volumes=[{' '.join(unmounted)}], unattached volumes=[], "
            f"failed to process volumes=[{failed}]: {error}"
        )

    def update_attached(self, node: Object) -> list[str]:
        """Reads the node's `volumesAttached`. If it changed, returns the UIDs of the Pods that wait for an attach."""
        self._sources.node_object = node
        attached = [each["name"] for each in (node.get("status") or {}).get("volumesAttached") or ()]
        if attached == list(self._sources.attached):
            return []
        self._sources.attached = attached
        return [uid for uid, known in self._pods.items() if known.waits_for_attach]

    def in_use(self) -> Sequence[str]:
        """The attached volumes that this node's Pods use."""
        return sorted({name for known in self._pods.values() for name in known.mounted.values() if name})

    def unmount(self, pod: PodState) -> None:
        """Unmounts the volumes of a Pod whose containers have ended."""
        self._pods.pop(pod.uid, None)
        self._sources.forget(pod.uid)


def requires_remount(volume: Object) -> bool:
    """Whether a Pod update refreshes the volume."""
    has_objects = any(kind in volume for kind in ("configMap", "secret", "projected"))
    return has_objects and not volume["name"].startswith(TOKEN_VOLUME)


def used_volumes(spec: PodSpec) -> set[str]:
    """The names of the volumes that some container mounts."""
    everything = (*spec.containers, *spec.init_containers, *spec.ephemeral_containers)
    mounts = {mount.name for container in everything for mount in container.volume_mounts}
    return mounts | {str(device.get("name")) for container in everything for device in container.volume_devices}


MISSING_SOURCE = Rule(
    "kubelet.volume.missing-source",
    Effect.WAITS,
    brief="volume {part} needs {waits_for}: retry in {wait}",
    text="No container of Pod {name} can start, because volume {part} needs {waits_for}. The last mount attempt "
    "failed: {error}. The kubelet retries in {wait}.",
    remedy="Correct the reference, or provide {waits_for} with the required keys in namespace {namespace}.",
    controlled_by="spec.volumes",
)
MOUNT_FAILED = Rule(
    "kubelet.volume.mount-failed",
    Effect.WAITS,
    brief="cannot mount volume {part}: retry in {wait}",
    text="No container of Pod {name} can start, because the kubelet failed to mount volume {part}: {error}. It retries "
    "in {wait}.",
    remedy="Fix what the error names. A hostPath of type DirectoryOrCreate or FileOrCreate is created if missing. "
    "The directory of a `local` PersistentVolume is not: create it on the node with `kubesim ssh`.",
    controlled_by="spec.volumes",
)
MOUNTING_AGAIN = Rule(
    "kubelet.volume.retrying",
    Effect.WAITS,
    brief="mount volume {part} again",
    text="The kubelet is trying again to mount volume {part} of Pod {name}, and waits for the API server's response.",
    remedy="If this lasts, restore the connection between the node and the API server.",
    controlled_by="spec.volumes",
)
CLAIM_NOT_READY = Rule(
    "kubelet.volume.claim-not-ready",
    Effect.WAITS,
    brief="volume {part} needs a bound {waits_for}",
    text="No container of Pod {name} can start until {waits_for} exists and is bound. The last attempt failed: "
    "{error}. The kubelet retries every 10 s.",
    remedy="Create or bind the PersistentVolumeClaim. With WaitForFirstConsumer, only the scheduler triggers binding, "
    "so do not set spec.nodeName.",
    controlled_by="spec.volumes[].persistentVolumeClaim",
)
NOT_ATTACHED = Rule(
    "kubelet.volume.not-attached",
    Effect.WAITS,
    brief="volume {part} is not attached to {node} yet",
    text="No container of Pod {name} can start, because volume {part} is not attached to {node} yet.",
    remedy="A ReadWriteOnce volume must first be detached from any other node; "
    "`kubectl get volumeattachments` shows where it is attached.",
    controlled_by="spec.volumes[].persistentVolumeClaim",
)
MOUNTED = Rule(
    "kubelet.volume.mounted",
    Effect.SETTLED,
    brief="volume {part} mounted",
    text="The kubelet mounted volume {part} of Pod {name} after an earlier wait.",
)
