"""Static Pods: manifests in a folder of the node, which its kubelet runs whether there is an apiserver or not.

To show them in the API, the kubelet makes a mirror Pod there, named NAME-NODE, and keeps it: a mirror that is
deleted is created again at once, while the containers run on. The Pod's own uid is a hash of its manifest; the mirror
has another one, and shows the Pod's status. The Pod ends when its manifest is taken away.
Upstream: pkg/kubelet/config/{file,common}.go, pkg/kubelet/pod/mirror_client.go, tryReconcileMirrorPods. Left out:
manifests by HTTP.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

import orjson

from kubesim.api.errors import AlreadyExistsError, ApiError, TransportError
from kubesim.api.resources import PODS
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, PodSpec, Volume
from kubesim.client.client import Client
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_state import PodState, qos_class
from kubesim.kubelet.pod_usage import STATIC_SOURCE
from kubesim.kubelet.pod_workers import PodWorkers
from kubesim.kubelet.status_manager import StatusManager
from kubesim.sim import Simulation, Tasks

HASH = "kubernetes.io/config.hash"
SEEN = "kubernetes.io/config.seen"
RETRY_SECONDS = 10.0
PREDECESSOR_SECONDS = 1.0
TOLERATES_ALL = {"operator": "Exists", "effect": "NoExecute"}


class StaticPods:
    """The static Pods of one node, and their mirrors."""

    def __init__(
        self, sim: Simulation, client: Client, tasks: Tasks, node: NodeConfig, workers: PodWorkers,
        statuses: StatusManager, node_uid: Callable[[], str],
    ) -> None:  # fmt: skip
        self._sim = sim
        self._client = client
        self._tasks = tasks
        self._node = node
        self._workers = workers
        self._statuses = statuses
        self._node_uid = node_uid
        self._pods: dict[str, PodState] = {}  # By namespace and name.
        self._manifests: Sequence[Mapping[str, Any]] = ()
        self._is_waiting = False  # For a Pod to end whose manifest has changed.

    def read(self, manifests: Sequence[Mapping[str, Any]]) -> None:
        """Runs what lies in the folder, and ends what lies there no longer. A changed manifest is another Pod."""
        now = self._sim.clock.timestamp()
        self._manifests = manifests
        found = {pod.key: pod for pod in (static_pod(each, self._node.name, now) for each in manifests)}
        for key in [key for key, pod in self._pods.items() if key not in found or found[key].uid != pod.uid]:
            self._end(key)
        for key, stored in found.items():
            if key in self._pods:
                continue
            if any(pod.gone and pod.stored.key == key for pod in self._workers.pods.values()):
                self._tasks.spawn(self._read_again(), f"static {key}")  # Never two Pods of one name at a time.
                continue
            if needed := api_reference(stored.view(Pod).spec):
                self._sim.trace.emit("static_pod_refused", pod=key, error=f"static pods may not reference {needed}")
            else:
                self._pods[key] = self._workers.add_static(stored)

    async def _read_again(self) -> None:
        if self._is_waiting:
            return
        self._is_waiting = True
        await asyncio.sleep(PREDECESSOR_SECONDS)
        self._is_waiting = False
        self.read(self._manifests)
        self.make_mirrors()

    def _end(self, key: str) -> None:
        pod = self._pods.pop(key)
        self._workers.remove(pod.stored)
        if pod.mirror is not None:
            self._tasks.spawn(self._delete(pod.mirror), f"mirror {key}")

    def make_mirrors(self) -> None:
        """Creates the missing mirrors once the Pods of the apiserver are listed."""
        for pod in self._pods.values():
            if pod.mirror is None:
                self._tasks.spawn(self._make(pod), f"mirror {pod.stored.key}")

    def takes(self, stored: Stored) -> bool:
        """Whether a Pod of the API is a mirror, and so not to be run."""
        return MIRROR_POD in (stored.object["metadata"].get("annotations") or {})

    def see(self, mirror: Stored) -> None:
        """A mirror as it is now; one that shall go, or that is not of our Pod, goes at once."""
        pod = self._pods.get(mirror.key)
        annotations = mirror.object["metadata"]["annotations"]
        if pod is None or annotations[MIRROR_POD] != pod.uid or "deletionTimestamp" in mirror.object["metadata"]:
            self._tasks.spawn(self._delete(mirror), f"mirror {mirror.key}")
            return
        is_new = pod.mirror is None or pod.mirror.uid != mirror.uid
        pod.mirror = mirror
        if is_new:
            self._statuses.know_mirror(pod)

    def gone(self, mirror: Stored) -> None:
        """A mirror was deleted: there is another one at once."""
        pod = self._pods.get(mirror.key)
        if pod is not None:
            pod.mirror = None
            self._tasks.spawn(self._make(pod), f"mirror {mirror.key}")

    async def _delete(self, mirror: Stored) -> None:
        with suppress(ApiError, TransportError):  # It is gone, or the next look at it tries again.
            await self._client.delete(PODS, mirror.name, mirror.namespace, grace_period_seconds=0, uid=mirror.uid)

    async def _make(self, pod: PodState) -> None:
        """Tries until it is there."""
        while pod.mirror is None and not pod.gone:
            try:
                await self._client.create(PODS, mirror_of(pod.stored.object, self._node.name, self._node_uid()))
                return
            except AlreadyExistsError:
                return
            except (ApiError, TransportError) as error:
                self._sim.trace.emit("mirror_pod_failed", pod=pod.stored.key, error=str(error))
                await asyncio.sleep(RETRY_SECONDS)


def static_pod(manifest: Mapping[str, Any], node: str, now: str) -> Stored:
    """The Pod that a manifest stands for on a node."""
    metadata = manifest["metadata"]
    spec = manifest["spec"]
    uid = hashlib.md5(orjson.dumps([node, manifest], option=orjson.OPT_SORT_KEYS), usedforsecurity=False).hexdigest()
    annotations = {**(metadata.get("annotations") or {}), HASH: uid, SEEN: now, STATIC_SOURCE: "file"}
    obj: Object = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            **metadata,
            "name": f"{metadata['name']}-{node}",
            "namespace": metadata.get("namespace", "default"),
            "uid": uid,
            "annotations": annotations,
        },
        "spec": {**spec, "nodeName": node, "tolerations": [*(spec.get("tolerations") or ()), TOLERATES_ALL]},
        "status": {"phase": "Pending"},
    }
    obj["status"]["qosClass"] = qos_class(Stored(0, obj).view(Pod).spec)
    return Stored(0, obj)


def mirror_of(pod: Object, node: str, node_uid: str) -> Object:
    """The mirror Pod of a static Pod."""
    metadata = {name: value for name, value in pod["metadata"].items() if name != "uid"}
    owner = {"apiVersion": "v1", "kind": "Node", "name": node, "uid": node_uid, "controller": True}
    annotations = {**metadata["annotations"], MIRROR_POD: metadata["annotations"][HASH]}
    head = {"apiVersion": "v1", "kind": "Pod"}
    return {
        **head,
        "metadata": {**metadata, "annotations": annotations, "ownerReferences": [owner]},
        "spec": pod["spec"],
    }


def api_reference(spec: PodSpec) -> str:
    """The API object that a Pod refers to, which a static Pod may not; "" if there is none."""
    containers = (*spec.containers, *spec.init_containers)
    values = {kind for container in containers for each in container.env for kind in each.value_from or ()}
    env_from = [each for container in containers for each in container.env_from]
    needs = {
        "serviceaccounts": spec.service_account_name,
        "secrets": spec.image_pull_secrets or "secretKeyRef" in values or any(each.secret_ref for each in env_from),
        "configmaps": "configMapKeyRef" in values or any(each.config_map_ref for each in env_from),
        "resourceclaims": spec.resource_claims,
    }
    return next((name for name, is_needed in needs.items() if is_needed), "") or next(
        filter(None, map(_volume_reference, spec.volumes)), ""
    )


def _volume_reference(volume: Volume) -> str:
    projected = [kind for source in (volume.projected or {}).get("sources") or () for kind in source]
    needs = {
        "secrets": volume.secret or "secret" in projected,
        "configmaps": volume.config_map or "configMap" in projected,
        "serviceaccounts (via projected volumes)": "serviceAccountToken" in projected,
        "csidrivers (via CSI volumes)": volume.csi,
        "persistentvolumeclaims": volume.persistent_volume_claim,
        "persistentvolumeclaims (via ephemeral volumes)": volume.ephemeral,
    }
    return next((name for name, is_needed in needs.items() if is_needed), "")
