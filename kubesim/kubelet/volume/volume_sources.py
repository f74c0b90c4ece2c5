"""Sets up one volume: checks that its ConfigMap, Secret, host path or PersistentVolumeClaim is available.

All nodes have the same host paths, apart from those that were created on a node.

Upstream: pkg/volume/{configmap,secret,projected,hostpath,local}. Left out: failing CSI drivers, block devices, huge
pages, and the checks of a PersistentVolume's `claimRef` and of an ephemeral volume's owner.
"""

import posixpath
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.pod_references import claim_name
from kubesim.api.resources import (
    CONFIG_MAPS,
    CSI_DRIVERS,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    SECRETS,
    Resource,
)
from kubesim.api.scheduling import compile_terms
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, NodeSelector
from kubesim.client.client import Client
from kubesim.kubelet.container.downward_api import UnknownContainerError, resource_of
from kubesim.kubelet.node.node_files import node_files
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.object_cache import ObjectCache
from kubesim.kubelet.volume.errors import ClaimError, MountError, WaitsForAttachError
from kubesim.kubelet.volume.mounted_files import MountedFiles
from kubesim.kubelet.volume.volume_files import clean_path, entries, is_certificate_source
from kubesim.runtime import ContainerRuntime

if TYPE_CHECKING:
    from kubesim.kubelet.volume.certificates.sources import CertificateSources

Spec = Mapping[str, Any]
TOKEN_VOLUME = "kube-api-access-"  # Added to Pods by the API server. Its sources are assumed to exist.
DIRECTORIES = (
    "/", "/bin", "/boot", "/dev", "/etc", "/home", "/lib", "/mnt", "/opt", "/proc", "/root", "/run", "/sys", "/tmp",
    "/usr", "/var", "/var/lib", "/var/lib/kubelet", "/var/log", "/var/log/containers", "/var/log/pods", "/var/run",
    "/var/lib/docker", "/var/lib/containerd", "/lib/modules", "/etc/kubernetes", "/etc/cni/net.d", "/opt/cni/bin",
    "/var/lib/kubelet/pods", "/var/lib/kubelet/plugins", "/var/lib/kubelet/plugins_registry", "/etc/ssl/certs",
    "/var/lib/kubelet/device-plugins", "/sys/fs/bpf", "/sys/fs/cgroup", "/sys/kernel/debug", "/run/containerd",
    "/etc/systemd", "/srv", "/usr/local", "/var/local",
)  # fmt: skip
FILES = ("/etc/hostname", "/etc/hosts", "/etc/localtime", "/etc/machine-id", "/etc/os-release", "/run/xtables.lock")
MISSING_KEY = {
    "ConfigMap": "configmap references non-existent config key",
    "Secret": "references non-existent secret key",
}
NO_GIT_REPO = (
    "git-repo volume plugin has been disabled; if necessary, it may be re-enabled by enabling the feature-gate "
    "`GitRepoVolumeDriver`"
)  # Upstream's wording, although the feature gate is locked.
# The type of the paths that every node has, in addition to those in `node_files.py`.
PATH_TYPES = {
    **dict.fromkeys(DIRECTORIES, "Directory"),
    **dict.fromkeys(FILES, "File"),
    **dict.fromkeys(("/dev/null", "/dev/zero", "/dev/random", "/dev/fuse", "/dev/kvm"), "CharDevice"),
    **dict.fromkeys(("/dev/sda", "/dev/vda"), "BlockDevice"),
}
TYPE_NAMES = {
    "Directory": "directory", "File": "file", "FileOrCreate": "file", "Socket": "socket file",
    "CharDevice": "character device", "BlockDevice": "block device",
}  # fmt: skip


class VolumeSources:
    """Checks the sources of the volumes of one node's Pods."""

    def __init__(
        self,
        client: Client,
        objects: ObjectCache,
        node: NodeConfig,
        runtime: ContainerRuntime,
        files: MountedFiles,
        make_certificates: Callable[[], CertificateSources],
    ) -> None:
        self._client = client
        self._objects = objects
        self._node = node
        self._runtime = runtime
        self._files = files
        self._make_certificates = make_certificates
        self._certificates: CertificateSources | None = None  # Created when a Pod needs it.
        self._knows_environment = not (node.is_imported or runtime.assumes_healthy)
        self.attached: Sequence[str] = ()  # `status.volumesAttached` of this node.
        self.node_object: Object | None = None  # The Node as it was last observed.

    async def set_up(self, pod: Stored, volume: Object) -> str:
        """Returns the attached volume's name or "". Raises MountError, ClaimError or WaitsForAttachError."""
        if source := volume.get("configMap"):
            await self._require_object(CONFIG_MAPS, pod, source.get("name", ""), source)
        elif source := volume.get("secret"):
            await self._require_object(SECRETS, pod, source.get("secretName", ""), source)
        elif source := volume.get("projected"):
            if not volume["name"].startswith(TOKEN_VOLUME):
                await self._projected(pod, volume["name"], source)
        elif volume.get("gitRepo"):
            raise MountError(NO_GIT_REPO)
        elif source := volume.get("hostPath"):
            if error := self._host_path_error(pod, source):
                raise MountError(error)
        elif source := volume.get("downwardAPI"):
            if errors := _downward_api_errors(pod, source):
                raise MountError(_aggregate(errors))
        elif medium := (volume.get("emptyDir") or {}).get("medium"):
            if medium != "Memory" and not medium.startswith("HugePages"):
                raise MountError(f'unknown storage medium "{medium}"')
        elif claim := claim_name(pod.object, volume):
            bound = await self._bound_volume(pod, claim)
            _check_volume_mode(pod, volume["name"], bound["spec"].get("volumeMode") or "Filesystem")
            self._check_node(pod, bound)
            self._objects.of(pod).persistent_volumes[volume["name"]] = bound
            return await self._require_attached(bound)
        return ""

    def forget(self, pod_uid: str) -> None:
        """Drops the data of a deleted Pod."""
        self._files.forget(pod_uid)
        self._objects.forget(pod_uid)
        if self._certificates is not None:
            self._certificates.forget(pod_uid)

    async def _require_object(self, resource: Resource, pod: Stored, name: str, source: Spec) -> None:
        kind = resource.kind.lower()
        subject = f"{resource.kind} {pod.namespace}/{name}"
        try:
            found = await self._objects.get(pod, resource, name)
        except (ApiError, TransportError) as error:
            raise MountError(f"failed to sync {kind} cache: {error}") from None
        if found is None:
            if source.get("optional"):
                self._files.record_sync((pod.uid, resource.kind, name), {})
                return
            raise MountError(f'{kind} "{name}" not found', [subject])
        keys = {**(found.get("data") or {}), **(found.get("binaryData") or {})}
        for item in source.get("items") or ():
            if item["key"] not in keys and not source.get("optional"):
                raise MountError(f"{MISSING_KEY[resource.kind]}: {item['key']}", [subject])
        self._files.record_sync((pod.uid, resource.kind, name), entries(resource, found))

    async def _projected(self, pod: Stored, volume: str, projected: Spec) -> None:
        messages: list[str] = []
        errors: list[MountError] = []
        for index, source in enumerate(projected.get("sources") or ()):
            messages += _downward_api_errors(pod, source.get("downwardAPI") or {})
            try:
                if inner := source.get("configMap"):
                    await self._require_object(CONFIG_MAPS, pod, inner.get("name", ""), inner)
                elif inner := source.get("secret"):
                    await self._require_object(SECRETS, pod, inner.get("name", ""), inner)
                elif is_certificate_source(source):
                    await self._require_certificates(pod, volume, index, source)
            except MountError as error:
                messages.append(str(error))
                errors.append(error)
        if messages:
            explain = errors[0].explain if errors else None
            missing = [name for error in errors if error.explain is explain for name in error.sources]
            raise MountError(_aggregate(messages), missing, explain=explain)

    async def _require_certificates(self, pod: Stored, volume: str, index: int, source: Object) -> None:
        if self._certificates is None:
            self._certificates = self._make_certificates()
        try:
            await self._certificates.set_up(pod, volume, index, source)
        except MountError:
            if self._knows_environment and not self._runtime.is_hollow:  # Otherwise the signer is assumed to work.
                raise

    def _host_path_error(self, pod: Stored, source: Spec) -> str:
        """Why a host path does not have its `type`, or ""."""
        wanted = source.get("type", "")
        if wanted not in TYPE_NAMES or not self._knows_environment:
            return ""  # The type needs no check, or the directory is created.
        path = f"/{clean_path(source['path'])}"
        found = self._path_type(pod, path)
        if found == wanted.removesuffix("OrCreate"):
            return ""
        if wanted == "FileOrCreate" and not found:  # The kubelet creates the file, but not its directory.
            return "" if self._path_type(pod, posixpath.dirname(path)) else f"open {path}: no such file or directory"
        return f"hostPath type check failed: {source['path']} is not a {TYPE_NAMES[wanted]}"

    def _path_type(self, pod: Stored, path: str) -> str:
        """The hostPath type of a path on the node, or "" if it is missing and no volume of the Pod creates it."""
        if path in PATH_TYPES:
            return PATH_TYPES[path]
        if path.removeprefix("/var") in (self._runtime.socket.removeprefix("/var"), "/run/docker.sock"):
            return "Socket"  # /var/run is a symlink to /run.
        written = {f"/{name}": file for name, file in self._runtime.written_files.items()}
        existing = [
            name for name, file in (node_files(self._node, self._runtime) | written).items() if file is not None
        ]
        if path in existing:
            return "File"
        sources = (each.get("hostPath") or {} for each in pod.object["spec"]["volumes"])
        existing += (f"{each['path']}/" for each in sources if each.get("type") == "DirectoryOrCreate")
        existing += PATH_TYPES
        return "Directory" if any(name.startswith(f"{path}/") for name in existing) else ""

    async def _bound_volume(self, pod: Stored, name: str) -> Object:
        """The PersistentVolume that a PersistentVolumeClaim is bound to."""
        try:
            claim = (await self._client.get(PERSISTENT_VOLUME_CLAIMS, name, pod.namespace)).object
        except (ApiError, TransportError) as error:
            why = f"failed to fetch PVC from API server: {error}"
            raise ClaimError(f"error processing PVC {pod.namespace}/{name}: {why}") from None
        volume_name = claim["spec"].get("volumeName")
        if not volume_name or (claim.get("status") or {}).get("phase") != "Bound":
            raise ClaimError(f"error processing PVC {pod.namespace}/{name}: PVC is not bound")
        try:
            return (await self._client.get(PERSISTENT_VOLUMES, volume_name)).object
        except (ApiError, TransportError) as error:
            why = f"failed to fetch PV {volume_name} from API server: {error}"
            raise ClaimError(f"error processing PVC {pod.namespace}/{name}: {why}") from None

    def _check_node(self, pod: Stored, volume: Object) -> None:
        """Checks that a PersistentVolume is on this node. A Pod with `nodeName` has not passed the scheduler."""
        name = volume["metadata"]["name"]
        required = (volume["spec"].get("nodeAffinity") or {}).get("required")
        if required and self.node_object is not None:
            matches = compile_terms(msgspec.convert(required, NodeSelector).node_selector_terms)
            if not matches(Stored(0, self.node_object).view(Node)):
                raise MountError("no matching NodeSelectorTerms", step="NodeAffinity check", volume=name)
        if error := self._host_path_error(pod, volume["spec"].get("hostPath") or {}):
            raise MountError(error, volume=name)
        if (local := volume["spec"].get("local")) and self._knows_environment:
            path = f"/{clean_path(local['path'])}"
            if not path.startswith("/dev/") and not self._path_type(pod, path):  # Every device is assumed to exist.
                raise MountError(
                    f'path "{local["path"]}" does not exist', step="NewMounter initialization", volume=name
                )

    async def _require_attached(self, volume: Object) -> str:
        """The name under which a PersistentVolume is attached, or "" if it needs no attach."""
        source = volume["spec"].get("csi")
        if not source:
            return ""
        unique = f"kubernetes.io/csi/{source['driver']}^{source['volumeHandle']}"
        if unique in self.attached:
            return unique
        if await self._is_attached_by_controller(source["driver"]):
            raise WaitsForAttachError(unique)
        return ""

    async def _is_attached_by_controller(self, driver: str) -> bool:
        try:
            found = (await self._client.get(CSI_DRIVERS, driver)).object
        except NotFoundError:
            return False
        except ApiError, TransportError:
            return True  # The Pod waits, and the next attempt reads the CSIDriver again.
        return bool(found["spec"].get("attachRequired", True))


def _check_volume_mode(pod: Stored, name: str, mode: str) -> None:
    """Raises ClaimError if a container mounts a block device, or uses a file system as a device."""
    wrong_field = "volumeMounts" if mode == "Block" else "volumeDevices"
    spec = pod.object["spec"]
    for container in (*spec["containers"], *(spec.get("initContainers") or ())):
        if any(each["name"] == name for each in container.get(wrong_field) or ()):
            raise ClaimError(f"volume {name} has volumeMode {mode}, but is specified in {wrong_field}", is_bound=True)


def _downward_api_errors(pod: Stored, source: Spec) -> list[str]:
    errors = []
    for item in source.get("items") or ():
        try:
            resource_of(pod.object, "", item.get("resourceFieldRef") or {}, {})
        except UnknownContainerError as error:
            errors.append(str(error))
    return errors


def _aggregate(errors: Sequence[str]) -> str:
    """Joins the distinct errors, as upstream's aggregate errors do."""
    distinct = list(dict.fromkeys(errors))
    return distinct[0] if len(distinct) == 1 else f"[{', '.join(distinct)}]"
