"""Sets up one volume: checks that its ConfigMap, Secret, host path or PersistentVolumeClaim is available.

All nodes have the same host paths, apart from those that were created on a node.

Upstream: pkg/volume/{configmap,secret,projected,hostpath}. Left out: failing CSI drivers, and block devices.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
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
from kubesim.client.client import Client
from kubesim.kubelet.mounted_files import MountedFiles
from kubesim.kubelet.volume_files import entries
from kubesim.runtime import ContainerRuntime

Spec = Mapping[str, Any]
TOKEN_VOLUME = "kube-api-access-"  # Added to Pods by the API server. Its sources are assumed to exist.
DIRECTORIES = (
    "/", "/bin", "/boot", "/dev", "/etc", "/home", "/lib", "/mnt", "/opt", "/proc", "/root", "/run", "/sys", "/tmp",
    "/usr", "/var", "/var/lib", "/var/lib/kubelet", "/var/log", "/var/log/containers", "/var/log/pods", "/var/run",
    "/var/lib/docker", "/var/lib/containerd", "/lib/modules", "/etc/kubernetes", "/etc/cni/net.d",
)  # fmt: skip
FILES = ("/etc/hostname", "/etc/hosts", "/etc/localtime", "/etc/machine-id", "/etc/os-release", "/run/xtables.lock")
NO_GIT_REPO = (
    "git-repo volume plugin has been disabled; if necessary, it may be re-enabled by enabling the feature-gate "
    "`GitRepoVolumeDriver`"
)  # Upstream's wording, although v1.36 has locked the gate.
# hostPath type → the existing paths of that type, and the error for other paths.
HOST_PATH_CHECKS = {
    "Directory": (DIRECTORIES, "is not a directory"),
    "File": (FILES, "is not a file"),
    "Socket": ((), "is not a socket file"),
    "CharDevice": (("/dev/null", "/dev/zero", "/dev/random", "/dev/fuse", "/dev/kvm"), "is not a character device"),
    "BlockDevice": (("/dev/sda", "/dev/vda"), "is not a block device"),
}


class MountError(Exception):
    """A volume cannot be set up now."""

    def __init__(self, message: str, sources: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.sources = sources  # The objects that are missing or lack a key, such as `ConfigMap default/web`.


class ClaimError(Exception):
    """The PersistentVolumeClaim is missing or not bound: mounting is not tried."""


class WaitsForAttachError(Exception):
    """The volume is not attached to this node yet."""


class VolumeSources:
    """Checks the sources of the volumes of one node's Pods."""

    def __init__(self, client: Client, runtime: ContainerRuntime, files: MountedFiles) -> None:
        self._client = client
        self._runtime = runtime
        self._files = files
        self.attached: Sequence[str] = ()  # `status.volumesAttached` of this node.

    async def set_up(self, pod: Stored, volume: Object) -> str:
        """Returns the attached volume's name or "". Raises MountError, ClaimError or WaitsForAttachError."""
        if source := volume.get("configMap"):
            await self._require_object(CONFIG_MAPS, pod, source.get("name", ""), source)
        elif source := volume.get("secret"):
            await self._require_object(SECRETS, pod, source.get("secretName", ""), source)
        elif source := volume.get("projected"):
            if not volume["name"].startswith(TOKEN_VOLUME):
                await self._projected(pod, source)
        elif volume.get("gitRepo"):
            raise MountError(NO_GIT_REPO)
        elif source := volume.get("hostPath"):
            self._host_path(source)
        elif volume.get("persistentVolumeClaim") or volume.get("ephemeral"):
            return await self._claim(pod, claim_name(pod, volume))
        return ""

    def forget(self, pod_uid: str) -> None:
        """Drops the data of a deleted Pod."""
        self._files.forget(pod_uid)

    async def _require_object(self, resource: Resource, pod: Stored, name: str, source: Spec) -> None:
        kind = resource.kind.lower()
        subject = f"{resource.kind} {pod.namespace}/{name}"
        try:
            found = (await self._client.get(resource, name, pod.namespace)).object
        except NotFoundError:
            if source.get("optional"):
                self._files.record_initial((pod.uid, resource.kind, name), {})
                return
            raise MountError(f'{kind} "{name}" not found', [subject]) from None
        except (ApiError, TransportError) as error:
            raise MountError(f"failed to sync {kind} cache: {error}") from None
        keys = {**(found.get("data") or {}), **(found.get("binaryData") or {})}
        for item in source.get("items") or ():
            if item["key"] not in keys and not source.get("optional"):
                text = "config" if resource is CONFIG_MAPS else "secret"
                raise MountError(f"{kind} references non-existent {text} key: {item['key']}", [subject])
        self._files.record_initial((pod.uid, resource.kind, name), entries(resource, found))

    async def _projected(self, pod: Stored, projected: Spec) -> None:
        errors = []
        missing: list[str] = []
        for source in projected.get("sources") or ():
            for name, resource in (("configMap", CONFIG_MAPS), ("secret", SECRETS)):
                if inner := source.get(name):
                    try:
                        await self._require_object(resource, pod, inner.get("name", ""), inner)
                    except MountError as error:
                        errors.append(str(error))
                        missing += error.sources
        if errors:
            raise MountError(errors[0] if len(errors) == 1 else f"[{', '.join(errors)}]", missing)

    def _host_path(self, source: Spec) -> None:
        needed = HOST_PATH_CHECKS.get(source.get("type") or "")
        if needed is None or self._runtime.assumes_healthy:
            return  # The type needs no check, or the path is created.
        existing, text = needed
        path = source["path"].rstrip("/") or "/"
        sockets = (self._runtime.socket, "/var/run/docker.sock") if source["type"] == "Socket" else ()
        name = {"Directory": f"{path[1:]}/", "File": path[1:]}.get(source["type"], "")
        if path not in existing and path not in sockets and self._runtime.written_files.get(name) is None:
            raise MountError(f"hostPath type check failed: {source['path']} {text}")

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


def claim_name(pod: Stored, volume: Object) -> str:
    """The name of the PersistentVolumeClaim of a persistent or a generic ephemeral volume."""
    source = volume.get("persistentVolumeClaim")
    return str(source["claimName"]) if source else f"{pod.name}-{volume['name']}"
