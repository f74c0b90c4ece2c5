"""The volume manager: a Pod's sandbox is not made before all the volumes that its containers name are set up.

What fails is tried again after 0.5 s, 1 s, 2 s and so on up to 2 min 2 s, with an event FailedMount each time; the Pod
waits as ContainerCreating. A claim that is not bound is reported at once as "Unable to attach or mount volumes"; that a
Pod has waited for 2 min 3 s is only in a kubelet's log since v1.28. An attached volume stands in the node's
`status.volumesInUse` until its last Pod is gone.

Upstream: pkg/kubelet/volumemanager, pkg/volume/{configmap,secret,projected,hostpath},
pkg/volume/util/operationexecutor, pkg/util/goroutinemap/exponentialbackoff. Left out: reconstruction from the disk,
resizing of file systems, SELinux, drivers that fail, block devices. What a machine has under its own root is what every
machine has.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import (
    CONFIG_MAPS,
    CSI_DRIVERS,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    SECRETS,
    Resource,
)
from kubesim.api.stored import Object, Stored
from kubesim.api.views import PodSpec
from kubesim.client.client import Client
from kubesim.kubelet.pod_state import PodEvents, PodState
from kubesim.kubelet.volume_files import MountedFiles, entries
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation

FIRST_RETRY_NS = NANOSECONDS_PER_SECOND // 2
RETRY_NS_MAX = 122 * NANOSECONDS_PER_SECOND
CLAIM_RETRY_NS = 10 * NANOSECONDS_PER_SECOND  # The Pod is looked at again.
Spec = Mapping[str, Any]
TOKEN_VOLUME = "kube-api-access-"  # Made by the apiserver for every Pod; what it names is there before any Pod is.
FOLDERS = (
    "/", "/bin", "/boot", "/dev", "/etc", "/home", "/lib", "/mnt", "/opt", "/proc", "/root", "/run", "/sys", "/tmp",
    "/usr", "/var", "/var/lib", "/var/lib/kubelet", "/var/log", "/var/log/containers", "/var/log/pods", "/var/run",
    "/var/lib/docker", "/var/lib/containerd", "/lib/modules", "/etc/kubernetes", "/etc/cni/net.d",
)  # fmt: skip
FILES = ("/etc/hostname", "/etc/hosts", "/etc/localtime", "/etc/machine-id", "/etc/os-release", "/run/xtables.lock")
NO_GIT_REPO = (
    "git-repo volume plugin has been disabled; if necessary, it may be re-enabled by enabling the feature-gate "
    "`GitRepoVolumeDriver`"
)  # It may not: v1.36 has locked the gate.
# Type of a hostPath -> what must be there, and what is said if it is not.
NEEDED = {
    "Directory": (FOLDERS, "is not a directory"),
    "File": (FILES, "is not a file"),
    "Socket": ((), "is not a socket file"),
    "CharDevice": (("/dev/null", "/dev/zero", "/dev/random", "/dev/fuse", "/dev/kvm"), "is not a character device"),
    "BlockDevice": (("/dev/sda", "/dev/vda"), "is not a block device"),
}


@dataclass(slots=True)
class Retry:
    """When a volume may be tried again, and how long the pause after that is."""

    at_ns: int = 0
    pause_ns: int = FIRST_RETRY_NS


@dataclass(slots=True)
class PodVolumes:
    """The state of one Pod's volumes."""

    mounted: dict[str, str] = field(default_factory=dict)  # Name -> what is attached for it, or "".
    retries: dict[str, Retry] = field(default_factory=dict)
    waits_for_attach: bool = False
    done: bool = False


class VolumeManager:
    """The volumes of one node's Pods."""

    def __init__(self, sim: Simulation, sources: VolumeSources, events: PodEvents) -> None:
        self._clock = sim.clock
        self._sources = sources
        self._events = events
        self._pods: dict[str, PodVolumes] = {}

    async def mount(self, pod: PodState) -> int:
        """0 when all volumes are there; else in how many nanoseconds to look again."""
        if not pod.spec.volumes:
            return 0
        known = self._pods.setdefault(pod.uid, PodVolumes())
        if known.done:
            return 0
        wanted = used_volumes(pod.spec)
        known.waits_for_attach = False
        waits = []
        for volume in pod.stored.object["spec"].get("volumes") or ():
            if volume["name"] in wanted and volume["name"] not in known.mounted:
                wait_ns = await self._try(pod, known, volume)
                if wait_ns:
                    waits.append(wait_ns)
        known.done = not waits and pod.spec.ephemeral_containers == ()
        return min(waits, default=0)

    async def _try(self, pod: PodState, known: PodVolumes, volume: Object) -> int:
        name = volume["name"]
        now_ns = self._clock.now_ns()
        retry = known.retries.setdefault(name, Retry())
        if retry.at_ns > now_ns:
            return retry.at_ns - now_ns
        try:
            known.mounted[name] = await self._sources.set_up(pod.stored, volume)
        except MountError as error:
            self._events.warning(pod, "", "FailedMount", f'MountVolume.SetUp failed for volume "{name}" : {error}')
            pause_ns = retry.pause_ns
            retry.pause_ns = min(pause_ns * 2, RETRY_NS_MAX)
        except ClaimError as error:
            self._events.warning(pod, "", "FailedMount", self._claim_words(pod, known, name, str(error)))
            pause_ns = CLAIM_RETRY_NS
        except WaitsForAttachError:
            known.waits_for_attach = True
            return CLAIM_RETRY_NS
        else:
            return 0
        retry.at_ns = self._clock.now_ns() + pause_ns
        return pause_ns

    def _claim_words(self, pod: PodState, known: PodVolumes, failed: str, error: str) -> str:
        unmounted = sorted(name for name in used_volumes(pod.spec) if name not in known.mounted)
        return (
            f"Unable to attach or mount volumes: unmounted volumes=[{' '.join(unmounted)}], unattached volumes=[], "
            f"failed to process volumes=[{failed}]: {error}"
        )

    def see_attached(self, node: Object) -> list[str]:
        """What the node's status says is attached; returns the UIDs of the Pods that were waiting for that."""
        attached = [each["name"] for each in (node.get("status") or {}).get("volumesAttached") or ()]
        if attached == list(self._sources.attached):
            return []
        self._sources.attached = attached
        return [uid for uid, known in self._pods.items() if known.waits_for_attach]

    def in_use(self) -> Sequence[str]:
        """What is attached to this node for one of its Pods."""
        return sorted({name for known in self._pods.values() for name in known.mounted.values() if name})

    def unmount(self, pod: PodState) -> None:
        """Unmounts the volumes of a Pod whose containers have ended."""
        self._pods.pop(pod.uid, None)
        self._sources.forget(pod.uid)


def used_volumes(spec: PodSpec) -> set[str]:
    """The names of the volumes that some container mounts."""
    everything = (*spec.containers, *spec.init_containers, *spec.ephemeral_containers)
    mounts = {mount.name for container in everything for mount in container.volume_mounts}
    return mounts | {str(device.get("name")) for container in everything for device in container.volume_devices}


class MountError(Exception):
    """A volume cannot be set up now."""


class ClaimError(Exception):
    """The PersistentVolumeClaim is missing or not bound: mounting is not tried."""


class WaitsForAttachError(Exception):
    """The volume is not attached to this node yet."""


class VolumeSources:
    """Looks for what the volumes of one node's Pods are made of."""

    def __init__(self, client: Client, socket: str, files: MountedFiles) -> None:
        self._client = client
        self._socket = socket
        self._files = files
        self.attached: Sequence[str] = ()  # `status.volumesAttached` of this node.

    async def set_up(self, pod: Stored, volume: Object) -> str:
        """MountError, ClaimError or WaitsForAttachError if it cannot be; else the name of what is attached, or ""."""
        if source := volume.get("configMap"):
            await self._need(CONFIG_MAPS, pod, source.get("name", ""), source)
        elif source := volume.get("secret"):
            await self._need(SECRETS, pod, source.get("secretName", ""), source)
        elif source := volume.get("projected"):
            if not volume["name"].startswith(TOKEN_VOLUME):
                await self._projected(pod, source)
        elif volume.get("gitRepo"):
            raise MountError(NO_GIT_REPO)
        elif source := volume.get("hostPath"):
            self._host_path(source)
        elif source := volume.get("persistentVolumeClaim"):
            return await self._claim(pod, source["claimName"])
        elif volume.get("ephemeral"):
            return await self._claim(pod, f"{pod.name}-{volume['name']}")
        return ""

    def forget(self, pod_uid: str) -> None:
        """The Pod is gone."""
        self._files.forget(pod_uid)

    async def _need(self, resource: Resource, pod: Stored, name: str, source: Spec) -> None:
        kind = resource.kind.lower()
        try:
            found = (await self._client.get(resource, name, pod.namespace)).object
        except NotFoundError:
            if source.get("optional"):
                self._files.note((pod.uid, resource.kind, name), {})
                return
            raise MountError(f'{kind} "{name}" not found') from None
        except (ApiError, TransportError) as error:
            raise MountError(f"failed to sync {kind} cache: {error}") from None
        keys = {**(found.get("data") or {}), **(found.get("binaryData") or {})}
        for item in source.get("items") or ():
            if item["key"] not in keys and not source.get("optional"):
                words = "config" if resource is CONFIG_MAPS else "secret"
                raise MountError(f"{kind} references non-existent {words} key: {item['key']}")
        self._files.note((pod.uid, resource.kind, name), entries(resource, found))

    async def _projected(self, pod: Stored, projected: Spec) -> None:
        wrong = []
        for source in projected.get("sources") or ():
            for name, resource in (("configMap", CONFIG_MAPS), ("secret", SECRETS)):
                if inner := source.get(name):
                    try:
                        await self._need(resource, pod, inner.get("name", ""), inner)
                    except MountError as error:
                        wrong.append(str(error))
        if wrong:
            raise MountError(wrong[0] if len(wrong) == 1 else f"[{', '.join(wrong)}]")

    def _host_path(self, source: Spec) -> None:
        needed = NEEDED.get(source.get("type") or "")
        if needed is None:
            return  # Nothing is checked, or it is made.
        there, words = needed
        path = source["path"].rstrip("/") or "/"
        sockets = (self._socket, "/var/run/docker.sock") if source["type"] == "Socket" else ()
        if path not in there and path not in sockets:
            raise MountError(f"hostPath type check failed: {source['path']} {words}")

    async def _claim(self, pod: Stored, name: str) -> str:
        try:
            claim = (await self._client.get(PERSISTENT_VOLUME_CLAIMS, name, pod.namespace)).object
        except (ApiError, TransportError) as error:
            why = f"failed to fetch PVC from API server: {error}"
            raise ClaimError(f"error processing PVC {pod.namespace}/{name}: {why}") from None
        volume_name = claim["spec"].get("volumeName")
        if not volume_name or (claim.get("status") or {}).get("phase") != "Bound":
            raise ClaimError(f"error processing PVC {pod.namespace}/{name}: PVC is not bound")
        try:
            volume = (await self._client.get(PERSISTENT_VOLUMES, volume_name)).object
        except (ApiError, TransportError) as error:
            why = f"failed to fetch PV {volume_name} from API server: {error}"
            raise ClaimError(f"error processing PVC {pod.namespace}/{name}: {why}") from None
        source = volume["spec"].get("csi")
        if not source:
            return ""
        unique = f"kubernetes.io/csi/{source['driver']}^{source['volumeHandle']}"
        if unique not in self.attached and await self._is_attached_by_controller(source["driver"]):
            raise WaitsForAttachError(unique)
        return unique

    async def _is_attached_by_controller(self, driver: str) -> bool:
        try:
            found = (await self._client.get(CSI_DRIVERS, driver)).object
        except (ApiError, TransportError):
            return False
        return bool(found["spec"].get("attachRequired", True))
