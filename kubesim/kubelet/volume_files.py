"""What is in the volumes of a Pod when its containers look, with modes and owners.

ConfigMaps, Secrets, the downward API and tokens are files that the kubelet writes: theirs is the mode of `defaultMode`
or of the item. `fsGroup` makes it the group of all files and opens them for it.

Every Pod is synced once a minute from its start; a change reaches its files then. A file that is mounted alone
(`subPath`) is the one that was there when its container was created, and does not change. Here nothing is written
ahead: a reader gets what the last sync would have written, by the date of the object's last change (`MountedFiles`).

Upstream: pkg/volume/{configmap,secret,downwardapi,projected,emptydir}, pkg/volume/util/atomic_writer.go,
pkg/volume/volume_linux.go, pkg/kubelet/util/manager. Left out: the jitter of up to half a minute; what claims, CSI and
host paths have from before.
"""

from __future__ import annotations

import base64
from collections.abc import Iterable, Mapping

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import (
    CONFIG_MAPS,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    SECRETS,
    SERVICE_ACCOUNTS,
    Resource,
)
from kubesim.api.services import PROVISIONED_BY
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request
from kubesim.client.client import Client
from kubesim.kubelet.downward_api import field_of, resource_of
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.node_files import node_files
from kubesim.runtime import ContainerRuntime
from kubesim.runtime.cri import File
from kubesim.sim import Clock

WRITTEN = ("configMap", "secret", "downwardAPI", "projected", "image")  # Not by containers: mounted read-only.
IN_MEMORY = ("secret", "downwardAPI", "projected")
FILE_MODE = 0o644
TOKEN_MODE = 0o600
# Of the volume's own directory.
DISK_MODE = 0o777
MEMORY_MODE = 0o1777
HOST_MODE = 0o755
TEMPORARY_MODE = 0o1777
# What `fsGroup` adds.
READ_BITS = 0o440
WRITE_BITS = 0o660
FOLDER_BITS = 0o2110

Values = Mapping[str, bytes]
FilesByPath = dict[str, File]
SYNC_SECONDS = 60.0
Key = tuple[str, str, str]  # Pod, kind and name.


class VolumeFiles:
    """The volumes of one node's Pods."""

    def __init__(self, client: Client, node: NodeConfig, mounted: MountedFiles, runtime: ContainerRuntime) -> None:
        self._client = client
        self._node = node
        self._mounted = mounted
        self._runtime = runtime  # Has the files of images.

    async def of(self, pod: Stored, status: Object, volume: Object, alone: str = "") -> FilesByPath:
        """Files by their path in the volume; "/" is its own directory. `alone`: the container that uses `subPath`."""
        found = {"/": File(mode=folder_mode(volume))}
        if "hostPath" in volume:
            return found | self._of_node(volume["hostPath"]["path"].rstrip("/"))
        sources = (volume.get("projected") or {}).get("sources") or (volume,)
        default = (volume.get("projected") or {}).get("defaultMode")
        for source in sources:
            found |= await self._source(pod, status, source, default, alone)
        if "image" in volume:
            return found
        group = (pod.object["spec"].get("securityContext") or {}).get("fsGroup")
        if group is None:
            return found
        bits = READ_BITS if is_written(volume) else WRITE_BITS
        return {path: _for_group(path, file, group, bits) for path, file in found.items()}

    async def keep(self, pod: Stored, status: Object, volumes: Iterable[Object], container: str) -> None:
        """A container is created that mounts files of these volumes by `subPath`: it keeps them as they are now."""
        for volume in volumes:
            await self.of(pod, status, volume)
        self._mounted.keep(pod.uid, container)

    def _of_node(self, path: str) -> FilesByPath:
        """What the machine has there: the files below a directory, or one file, whose path in the volume is ""."""
        files = node_files(self._node, self._runtime)
        if path in files:
            return {"": files[path]}
        start = f"{path}/"
        return {name[len(start) :]: file for name, file in files.items() if name.startswith(start) and name != start}

    async def places(self, pod: Stored) -> dict[str, str]:
        """Where those volumes are that outlive the Pod: a path of the machine, or the name of a disk in the network."""
        found = {}
        for volume in pod.object["spec"].get("volumes") or ():
            claim = (volume.get("persistentVolumeClaim") or {}).get("claimName")
            if "ephemeral" in volume:
                claim = f"{pod.name}-{volume['name']}"
            if "hostPath" in volume:
                found[volume["name"]] = volume["hostPath"]["path"]
            elif claim and (place := await self._place_of(claim, pod.namespace)):
                found[volume["name"]] = place
        return found

    async def _place_of(self, claim: str, namespace: str) -> str:
        """Where the volume behind a claim is. A folder that was made for a claim is gone with it, whatever its name."""
        try:
            name = (await self._client.get(PERSISTENT_VOLUME_CLAIMS, claim, namespace)).object["spec"]["volumeName"]
            volume = (await self._client.get(PERSISTENT_VOLUMES, name)).object
        except (ApiError, TransportError, KeyError):
            return ""
        path = str((volume["spec"].get("hostPath") or volume["spec"].get("local") or {}).get("path", ""))
        if path and PROVISIONED_BY in (volume["metadata"].get("annotations") or {}):
            return f"{path}/{volume['metadata']['uid']}"
        return path or str(name)

    async def _source(
        self, pod: Stored, status: Object, source: Object, default: int | None, alone: str
    ) -> FilesByPath:
        if inner := source.get("configMap"):
            values = await self._values(CONFIG_MAPS, pod, inner.get("name", ""), inner, alone)
            return chosen(values, inner, default)
        if inner := source.get("secret"):
            name = inner.get("secretName") or inner.get("name", "")
            return chosen(await self._values(SECRETS, pod, name, inner, alone), inner, default)
        if inner := source.get("image"):
            return {path.lstrip("/"): file for path, file in self._runtime.image_files(inner["reference"]).items()}
        if inner := source.get("serviceAccountToken"):
            return {inner.get("path", "token"): await self._token(pod, inner, default)}
        return self._downward(pod, status, source.get("downwardAPI") or {}, default)

    def _downward(self, pod: Stored, status: Object, source: Object, default: int | None) -> FilesByPath:
        found: FilesByPath = {}
        usual = source.get("defaultMode") or default or FILE_MODE
        for item in source.get("items") or ():
            if reference := item.get("fieldRef"):
                value = field_of(pod.object, {**status, "hostIP": self._node.internal_ip()}, reference["fieldPath"])
            else:
                reference = item.get("resourceFieldRef") or {}
                value = resource_of(pod.object, "", reference, self._node.allocatable_resources())
            found[item["path"]] = File(value.encode(), item.get("mode") or usual)
        return found

    async def _token(self, pod: Stored, source: Object, default: int | None) -> File:
        """A token that the apiserver issues for the Pod; empty while it issues none."""
        spec = pod.object["spec"]
        audiences = [source["audience"]] if source.get("audience") else []
        bound = {"kind": "Pod", "apiVersion": "v1", "name": pod.name, "uid": pod.uid}
        body = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest",
                "spec": {"audiences": audiences, "expirationSeconds": source.get("expirationSeconds", 3600),
                         "boundObjectRef": bound}}  # fmt: skip
        account = spec.get("serviceAccountName", "default")
        request = Request("create", SERVICE_ACCOUNTS, pod.namespace, account, "token", body,
                          credential=self._client.credential, user_agent=self._client.name)  # fmt: skip
        try:
            response = await self._client.transport.request(request)
        except (ApiError, TransportError):
            return File()
        answer = response.status or (response.stored.object if response.stored else {})
        user = common_user(spec)
        has_group = (spec.get("securityContext") or {}).get("fsGroup") is not None
        mode = TOKEN_MODE if user is not None or has_group else default or FILE_MODE
        return File(str((answer.get("status") or {}).get("token", "")).encode(), mode, user or 0)

    async def _values(self, resource: Resource, pod: Stored, name: str, source: Object, alone: str) -> Values:
        """The entries of a ConfigMap or Secret; none if it cannot be had."""
        obj: Object | None = None
        values: Values = {}
        try:
            obj = (await self._client.get(resource, name, pod.namespace)).object
            values = entries(resource, obj)
        except NotFoundError:
            if source.get("optional"):
                self._mounted.remove((pod.uid, resource.kind, name))
        except (ApiError, TransportError):
            pass
        return self._mounted.current((pod.uid, resource.kind, name), obj, values, alone)


def is_written(volume: Object) -> bool:
    """Whether a volume comes with its files, which containers only read."""
    return any(volume.get(kind) for kind in WRITTEN)


def is_in_memory(volume: Object) -> bool:
    """Whether a volume is a tmpfs."""
    return any(volume.get(kind) for kind in IN_MEMORY) or (volume.get("emptyDir") or {}).get("medium") == "Memory"


def folder_mode(volume: Object) -> int:
    """The mode of a volume's own directory."""
    if "hostPath" in volume:
        return TEMPORARY_MODE if volume["hostPath"]["path"].rstrip("/") == "/tmp" else HOST_MODE
    return MEMORY_MODE if is_in_memory(volume) else DISK_MODE


def common_user(spec: Object) -> int | None:
    """The user that all containers of a Pod run as; None if they differ, or their images say it."""
    usual = (spec.get("securityContext") or {}).get("runAsUser")
    containers = (*(spec.get("initContainers") or ()), *spec["containers"])
    users = {(each.get("securityContext") or {}).get("runAsUser", usual) for each in containers}
    return users.pop() if len(users) == 1 else None


def entries(resource: Resource, obj: Object) -> Values:
    """The entries of a ConfigMap or Secret."""
    values = {key: str(value).encode() for key, value in sorted((obj.get("data") or {}).items())}
    if resource is SECRETS:
        return {key: base64.b64decode(value) for key, value in values.items()}
    binary = {key: base64.b64decode(value) for key, value in sorted((obj.get("binaryData") or {}).items())}
    return values | binary


def chosen(values: Values, source: Object, default: int | None) -> FilesByPath:
    """All entries under their keys, or those that `items` names, where it says."""
    usual = source.get("defaultMode") or default or FILE_MODE
    items = source.get("items")
    if not items:
        return {key: File(value, usual) for key, value in values.items()}
    return {
        item["path"]: File(values[item["key"]], item.get("mode") or usual) for item in items if item["key"] in values
    }


def _for_group(path: str, file: File, group: int, bits: int) -> File:
    return file._replace(group=group, mode=file.mode | bits | (FOLDER_BITS if path.endswith("/") else 0))


class MountedFiles:
    """What the Pods of one node have mounted, by Pod, kind and name."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._known: dict[Key, tuple[Values, float]] = {}  # What is there, and when the first was written.
        self._kept: dict[tuple[str, str], dict[Key, Values]] = {}  # By Pod and container: what `subPath` shows.

    def note(self, key: Key, values: Values) -> None:
        """Records that an object's files were written for the first time, now."""
        self._known.setdefault(key, (values, self._clock.now()))

    def keep(self, pod_uid: str, container: str) -> None:
        """Records that a container is created: what it mounts with `subPath` stays as it is now."""
        self._kept[pod_uid, container] = {key: found[0] for key, found in self._known.items() if key[0] == pod_uid}

    def current(self, key: Key, obj: Object | None, values: Values, alone: str = "") -> Values:
        """What is in the files: what the last look found. `alone`: the container that mounts them with `subPath`."""
        found = self._known.get(key)
        if found is None:
            return values
        old, mounted = found
        if alone:
            return self._kept.setdefault((key[0], alone), {}).setdefault(
                key, old
            )  # A new kubelet has not seen it made.
        if obj is None:
            return old
        since_look = (self._clock.now() - mounted) % SYNC_SECONDS
        if self._clock.now() - mounted < SYNC_SECONDS or changed_seconds_ago(self._clock, obj) < since_look:
            return old
        self._known[key] = (values, mounted)
        return values

    def remove(self, key: Key) -> None:
        """An optional object was deleted: the next sync empties the files."""
        if (found := self._known.get(key)) is not None and self._clock.now() - found[1] >= SYNC_SECONDS:
            self._known[key] = ({}, found[1])

    def forget(self, pod_uid: str) -> None:
        """The Pod is gone."""
        for key in [key for key in self._known if key[0] == pod_uid]:
            del self._known[key]
        for pod_and_container in [each for each in self._kept if each[0] == pod_uid]:
            del self._kept[pod_and_container]


def changed_seconds_ago(clock: Clock, obj: Object) -> float:
    """Seconds since an object was last changed."""
    metadata = obj["metadata"]
    dates = [each["time"] for each in metadata.get("managedFields") or () if each.get("time")]
    return min((clock.since(date) for date in (*dates, metadata["creationTimestamp"])), default=0.0)
