"""Computes the files in a Pod's volumes, with their modes and owners, when a container reads them.

The kubelet writes the files of ConfigMap, Secret, downward API and token volumes, with the mode from `defaultMode` or
the item. `fsGroup` becomes the group of all files and gets access to them. `mounted_files.py` determines when a changed
ConfigMap or Secret becomes visible.

Upstream: pkg/volume/{configmap,secret,downwardapi,projected,emptydir}, pkg/volume/util/atomic_writer.go and
pkg/volume/volume_linux.go. Left out: data that already exists on PersistentVolumes. An NFS volume shows the `fsGroup`.
"""

import base64
import posixpath
from collections.abc import Iterable
from contextlib import suppress

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.pod_references import claim_name
from kubesim.api.resources import (
    CONFIG_MAPS,
    SECRETS,
    SERVICE_ACCOUNTS,
    Resource,
)
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request
from kubesim.client.client import Client
from kubesim.client.in_process import prefetched
from kubesim.kubelet.container.downward_api import UnknownContainerError, field_of, resource_of
from kubesim.kubelet.node.node_files import node_files
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.object_cache import ObjectCache
from kubesim.kubelet.volume.mounted_files import MountedFiles, Values, source_key
from kubesim.kubelet.volume.volume_places import place_of_host_path, place_of_nfs, place_of_persistent_volume
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import DIRECTORY_BITS, WRITE_BITS, File, Place

# Volume types with content from the kubelet. They are mounted read-only.
WRITTEN = ("configMap", "secret", "downwardAPI", "projected", "image")
IN_MEMORY = ("secret", "downwardAPI", "projected")
FILE_MODE = 0o644
TOKEN_MODE = 0o600
# Modes of a volume's root directory.
DISK_MODE = 0o777
MEMORY_MODE = 0o1777
HOST_MODE = 0o755
TEMPORARY_MODE = 0o1777
READ_BITS = 0o440  # What `fsGroup` adds to the mode of a file that the kubelet writes.
FilesByPath = dict[str, File]


class VolumeFiles:
    """The volumes of one node's Pods."""

    def __init__(
        self, client: Client, objects: ObjectCache, node: NodeConfig, mounted: MountedFiles, runtime: ContainerRuntime
    ) -> None:
        self._client = client
        self._objects = objects
        self._node = node
        self._mounted = mounted
        self._runtime = runtime  # Provides the files of images.

    async def files_of(self, pod: Stored, status: Object, volume: Object, sub_path_user: str = "") -> FilesByPath:
        """A volume's files by path, with its root as "/". `sub_path_user` is the container if it uses `subPath`."""
        found = {"/": File(mode=directory_mode(volume))}
        if "hostPath" in volume:
            return found | self._host_path_files(volume["hostPath"]["path"].rstrip("/"))
        sources = (volume.get("projected") or {}).get("sources") or (volume,)
        default = (volume.get("projected") or {}).get("defaultMode", FILE_MODE)
        for index, source in enumerate(sources):
            if is_certificate_source(source):
                files = self._mounted.current(source_key(pod.uid, volume["name"], index), None, {}, sub_path_user)
                found |= {clean_path(path): _credential_file(pod, data, default) for path, data in files.items()}
            else:
                found |= await self._source(pod, status, source, default, sub_path_user)
        if "image" in volume:
            return found
        group = (pod.object["spec"].get("securityContext") or {}).get("fsGroup")
        if group is None:
            return found
        bits = READ_BITS if is_kubelet_managed(volume) else WRITE_BITS
        return {path: _for_group(path, file, group, bits) for path, file in found.items()}

    async def keep(self, pod: Stored, status: Object, volumes: Iterable[Object], container: str) -> None:
        """Freezes the files that a new container mounts from these volumes with `subPath`."""
        for volume in volumes:
            await self.files_of(pod, status, volume)
        self._mounted.keep(pod.uid, container)

    def _host_path_files(self, path: str) -> FilesByPath:
        """The node's files below a host path. If the path is a file, it is returned under the key ""."""
        files = node_files(self._node, self._runtime)
        if path in files:
            return {"": files[path]}
        start = f"{path}/"
        return {name[len(start) :]: file for name, file in files.items() if name.startswith(start) and name != start}

    def places(self, pod: Stored) -> dict[str, Place]:
        """The place of each volume that outlives the Pod."""
        found = {}
        fs_group = (pod.object["spec"].get("securityContext") or {}).get("fsGroup")
        volumes = pod.object["spec"].get("volumes") or ()
        on_node = node_files(self._node, self._runtime) if any("hostPath" in each for each in volumes) else {}
        for volume in volumes:
            if "hostPath" in volume:
                found[volume["name"]] = place_of_host_path(volume["hostPath"], on_node)
            elif "nfs" in volume:
                found[volume["name"]] = place_of_nfs(volume["nfs"])
            elif claim_name(pod.object, volume) and (
                bound := self._objects.of(pod).persistent_volumes.get(volume["name"])
            ):
                found[volume["name"]] = place_of_persistent_volume(bound, fs_group)
        return found

    async def _source(
        self, pod: Stored, status: Object, source: Object, default: int, sub_path_user: str
    ) -> FilesByPath:
        if inner := source.get("configMap"):
            values = await self._values(CONFIG_MAPS, pod, inner.get("name", ""), inner, sub_path_user)
            return project_items(values, inner, default)
        if inner := source.get("secret"):
            name = inner.get("secretName") or inner.get("name", "")
            return project_items(await self._values(SECRETS, pod, name, inner, sub_path_user), inner, default)
        if inner := source.get("image"):
            return {path.lstrip("/"): file for path, file in self._runtime.image_files(inner["reference"]).items()}
        if inner := source.get("serviceAccountToken"):
            return {clean_path(inner.get("path", "token")): await self._token(pod, inner, default)}
        return self._downward(pod, status, source.get("downwardAPI") or {}, default)

    def _downward(self, pod: Stored, status: Object, source: Object, default: int) -> FilesByPath:
        found: FilesByPath = {}
        default_mode = source.get("defaultMode", default)
        for item in source.get("items") or ():
            if reference := item.get("fieldRef"):
                value = field_of(pod.object, {**status, "hostIP": self._node.internal_ip()}, reference["fieldPath"])
            else:
                reference = item.get("resourceFieldRef") or {}
                try:
                    value = resource_of(pod.object, "", reference, self._node.allocatable_resources())
                except UnknownContainerError:  # A hollow node does not check the volume before it starts the Pod.
                    continue
            found[clean_path(item["path"])] = File(value.encode(), item.get("mode", default_mode))
        return found

    async def _token(self, pod: Stored, source: Object, default: int) -> File:
        """The file with a service account token for the Pod. If a request fails, it keeps its content."""
        audience = source.get("audience", "")
        seconds = source.get("expirationSeconds", 3600)
        token, requires_refresh = self._mounted.token(pod.uid, audience, seconds)
        if requires_refresh and self._objects.is_connected():
            with suppress(ApiError, TransportError), prefetched():
                token = await self._request_token(pod, audience, seconds)
                self._mounted.record_token(pod.uid, audience, seconds, token)
        return _credential_file(pod, token, default)

    async def _request_token(self, pod: Stored, audience: str, seconds: int) -> bytes:
        bound = {"kind": "Pod", "apiVersion": "v1", "name": pod.name, "uid": pod.uid}
        body = {
            "apiVersion": "authentication.k8s.io/v1",
            "kind": "TokenRequest",
            "spec": {
                "audiences": [audience] if audience else [],
                "expirationSeconds": seconds,
                "boundObjectRef": bound,
            },
        }
        account = pod.object["spec"].get("serviceAccountName", "default")
        request = Request(
            "create",
            SERVICE_ACCOUNTS,
            pod.namespace,
            account,
            "token",
            body,
            credential=self._client.credential,
            user_agent=self._client.name,
        )
        response = await self._client.transport.request(request)
        answer = response.status or (response.stored.object if response.stored else {})
        return str((answer.get("status") or {}).get("token", "")).encode()

    async def _values(self, resource: Resource, pod: Stored, name: str, source: Object, sub_path_user: str) -> Values:
        """The mounted data of a ConfigMap or Secret."""
        obj: Object | None = None
        with suppress(ApiError, TransportError):
            obj = await self._objects.get(pod, resource, name)
            if obj is None and source.get("optional"):
                self._mounted.remove((pod.uid, resource.kind, name))
        values = entries(resource, obj or {})
        return self._mounted.current((pod.uid, resource.kind, name), obj, values, sub_path_user)


def _credential_file(pod: Stored, data: bytes, default: int) -> File:
    """The file of a token or a certificate. Only its owner can read it if the Pod sets a user or an `fsGroup`."""
    user = common_user(pod.object["spec"])
    has_group = (pod.object["spec"].get("securityContext") or {}).get("fsGroup") is not None
    return File(data, TOKEN_MODE if user is not None or has_group else default, user or 0)


def is_certificate_source(source: Object) -> bool:
    """Whether the package `certificates` writes the files of this source of a projected volume."""
    return bool(source.get("clusterTrustBundle") or source.get("podCertificate"))


def is_kubelet_managed(volume: Object) -> bool:
    """Whether the kubelet provides a volume's files, which containers can only read."""
    return any(volume.get(kind) for kind in WRITTEN)


def is_read_only(volume: Object) -> bool:
    """Whether all mounts of a volume are read-only: the kubelet manages it, or its source sets `readOnly`."""
    return is_kubelet_managed(volume) or any(
        isinstance(each, dict) and each.get("readOnly") for each in volume.values()
    )


def clean_path(path: str) -> str:
    """A path without `.`, repeated slashes, and slashes at its ends."""
    return posixpath.normpath(f"/{path}").lstrip("/")


def is_in_memory(volume: Object) -> bool:
    """Whether a volume is a tmpfs."""
    return any(volume.get(kind) for kind in IN_MEMORY) or (volume.get("emptyDir") or {}).get("medium") == "Memory"


def directory_mode(volume: Object) -> int:
    """The mode of a volume's root directory."""
    if "hostPath" in volume:
        return TEMPORARY_MODE if volume["hostPath"]["path"].rstrip("/") == "/tmp" else HOST_MODE
    return MEMORY_MODE if is_in_memory(volume) else DISK_MODE


def common_user(spec: Object) -> int | None:
    """The `runAsUser` that all containers of a Pod share, or None if it differs or is not set."""
    of_pod = (spec.get("securityContext") or {}).get("runAsUser")
    containers = (*(spec.get("initContainers") or ()), *spec["containers"])
    users = {(each.get("securityContext") or {}).get("runAsUser", of_pod) for each in containers}
    return users.pop() if len(users) == 1 else None


def entries(resource: Resource, obj: Object) -> Values:
    """The decoded data of a ConfigMap or Secret."""
    values = {key: str(value).encode() for key, value in sorted((obj.get("data") or {}).items())}
    if resource is SECRETS:
        return {key: base64.b64decode(value) for key, value in values.items()}
    binary = {key: base64.b64decode(value) for key, value in sorted((obj.get("binaryData") or {}).items())}
    return values | binary


def project_items(values: Values, source: Object, default: int) -> FilesByPath:
    """One file for each key, or only for the keys in `items`, at their paths."""
    default_mode = source.get("defaultMode", default)
    items = source.get("items")
    if not items:
        return {key: File(value, default_mode) for key, value in values.items()}
    return {
        clean_path(item["path"]): File(values[item["key"]], item.get("mode", default_mode))
        for item in items
        if item["key"] in values
    }


def _for_group(path: str, file: File, group: int, bits: int) -> File:
    return file._replace(group=group, mode=file.mode | bits | (DIRECTORY_BITS if path.endswith("/") else 0))
