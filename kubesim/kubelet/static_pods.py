"""Static Pods: Pods that the kubelet runs from manifests on its node, with or without an API server.

To make a static Pod visible, the kubelet creates a mirror Pod named NAME-NODE in the API. A deleted mirror Pod is
recreated immediately, and the containers are not affected. The static Pod's UID is a hash of its manifest; the mirror
Pod has a different UID and shows the same status. The Pod terminates when its manifest is removed.

Upstream: pkg/kubelet/config/file.go and common.go, pkg/kubelet/pod/mirror_client.go, and `tryReconcileMirrorPods`. Left
out: manifests from a URL, a `uid` in a manifest, the defaults of Pod-level resources, and the API references of
network volumes.
"""

import asyncio
import hashlib
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kubesim.api import json_codec
from kubesim.api.container_defaults import default_host_network_ports, default_requests_from_limits
from kubesim.api.errors import AlreadyExistsError, ApiError, ConflictError, NotFoundError, TransportError
from kubesim.api.go_text import go_quote
from kubesim.api.pod_references import api_reference
from kubesim.api.resources import PODS
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod
from kubesim.client.client import Client
from kubesim.kubelet.decisions import KubeletDecisions
from kubesim.kubelet.eviction.pod_usage import STATIC_SOURCE
from kubesim.kubelet.node_config import NodeConfig
from kubesim.kubelet.pod_resources import qos_class
from kubesim.kubelet.pod_state import PodState
from kubesim.kubelet.pod_workers import PodWorkers
from kubesim.kubelet.status.status_manager import StatusManager
from kubesim.sim import Effect, Rule, Simulation, Tasks
from kubesim.sim.tasks import wait_until_done

HASH = "kubernetes.io/config.hash"
SEEN = "kubernetes.io/config.seen"
RETRY_SECONDS = 10.0
PREDECESSOR_SECONDS = 1.0
TOLERATES_ALL = {"operator": "Exists", "effect": "NoExecute"}


class StaticPods:
    """The static Pods of one node, and their mirrors."""

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        tasks: Tasks,
        node: NodeConfig,
        workers: PodWorkers,
        statuses: StatusManager,
        node_uid: Callable[[], str],
        decisions: KubeletDecisions,
        log_error: Callable[[str], None],
    ) -> None:
        self._log_error = log_error
        self._decisions = decisions
        self._sim = sim
        self._client = client
        self._tasks = tasks
        self._node = node
        self._workers = workers
        self._statuses = statuses
        self._node_uid = node_uid
        self._pods: dict[str, PodState] = {}  # By namespace and name.
        self._manifests: Sequence[Mapping[str, Any]] = ()
        self._is_waiting = False  # Whether a reload waits for the old version of a Pod to terminate.

    def read(self, manifests: Sequence[Mapping[str, Any]]) -> None:
        """Starts Pods for new manifests and stops those of removed ones. A changed manifest replaces its Pod."""
        now = self._sim.clock.timestamp()
        self._manifests = manifests
        found = {pod.key: pod for pod in (static_pod(each, self._node.name, now) for each in manifests)}
        for key in [key for key, pod in self._pods.items() if key not in found or found[key].uid != pod.uid]:
            self._remove_static_pod(key)
        for key, stored in found.items():
            if key in self._pods:
                continue
            if self._terminating_pods(key):
                self._tasks.spawn(self._read_again(), f"static {key}")  # The old Pod of this name must terminate first.
                continue
            if needed := api_reference(stored.view(Pod).spec):
                error = f"static pods may not reference {needed}"
                self._log_error(f'"Could not process manifest file" err="{error}" pod="{key}"')
                self._sim.trace.emit("static_pod_refused", pod=key, error=error)
                self._decisions.record_by_name(key, REFERS_TO_API(node=self._node.name, needed=needed))
            else:
                self._decisions.record_by_name(key, RUN_FROM_MANIFEST(node=self._node.name))
                self._pods[key] = self._workers.add(stored, is_static=True)

    def _terminating_pods(self, key: str) -> list[PodState]:
        return [pod for pod in self._workers.pods.values() if pod.gone and pod.stored.key == key]

    async def _read_again(self) -> None:
        if self._is_waiting:
            return
        self._is_waiting = True
        await asyncio.sleep(PREDECESSOR_SECONDS)
        self._is_waiting = False
        self.read(self._manifests)
        self.create_mirror_pods()

    def _remove_static_pod(self, key: str) -> None:
        pod = self._pods.pop(key)
        self._workers.remove(pod.stored)
        self._decisions.record(pod, MANIFEST_REMOVED(node=self._node.name))
        if pod.mirror is not None:
            self._tasks.spawn(self._delete_mirror_pod(pod.mirror), f"mirror {key}")

    def create_mirror_pods(self) -> None:
        """Creates the missing mirror Pods. Call this after the Pod informer has synced."""
        for pod in self._pods.values():
            if pod.mirror is None:
                self._tasks.spawn(self._create_mirror_pod(pod), f"mirror {pod.stored.key}")

    def is_mirror_pod(self, stored: Stored) -> bool:
        """Whether a Pod from the API is a mirror Pod, which the kubelet must not run."""
        return MIRROR_POD in (stored.object["metadata"].get("annotations") or {})

    def handle_mirror_update(self, mirror: Stored) -> None:
        """Handles a new or updated mirror Pod, and deletes it if it is terminating or outdated."""
        pod = self._pods.get(mirror.key)
        annotations = mirror.object["metadata"]["annotations"]
        if pod is None or annotations[MIRROR_POD] != pod.uid or "deletionTimestamp" in mirror.object["metadata"]:
            self._tasks.spawn(self._delete_mirror_pod(mirror), f"mirror {mirror.key}")
            return
        is_new = pod.mirror is None or pod.mirror.uid != mirror.uid
        pod.mirror = mirror
        if is_new:
            self._decisions.resolve(pod, RUN_FROM_MANIFEST(node=self._node.name))
            self._statuses.track_mirror(pod)
        else:
            self._statuses.reconcile(pod)

    def handle_mirror_deletion(self, mirror: Stored) -> None:
        """Recreates a deleted mirror Pod."""
        pod = self._pods.get(mirror.key)
        if pod is not None:
            pod.mirror = None
            self._decisions.record(pod, RECREATE_MIRROR(node=self._node.name))
            self._tasks.spawn(self._create_mirror_pod(pod), f"mirror {mirror.key}")

    async def _delete_mirror_pod(self, mirror: Stored) -> None:
        """Deletes the mirror Pod after a removed static Pod has terminated, and retries until it no longer exists."""
        for pod in self._terminating_pods(mirror.key):
            if pod.task is not None:
                await wait_until_done(pod.task)
        while True:
            try:
                await self._client.delete(PODS, mirror.name, mirror.namespace, grace_period_seconds=0, uid=mirror.uid)
                return
            except NotFoundError, ConflictError:
                return
            except ApiError, TransportError:
                await asyncio.sleep(RETRY_SECONDS)

    async def _create_mirror_pod(self, pod: PodState) -> None:
        """Creates the mirror Pod, and retries until it exists."""
        while pod.mirror is None and not pod.gone:
            try:
                await self._client.create(PODS, mirror_of(pod.stored.object, self._node.name, self._node_uid()))
                return
            except AlreadyExistsError:  # The informer has not seen the mirror Pod yet, or another Pod has its name.
                await asyncio.sleep(RETRY_SECONDS)
            except (ApiError, TransportError) as error:
                self._log_error(f'"Failed creating a mirror pod" err={go_quote(str(error))} pod="{pod.stored.key}"')
                self._sim.trace.emit("mirror_pod_failed", pod=pod.stored.key, error=str(error))
                self._decisions.record(pod, MIRROR_FAILED(node=self._node.name, error=str(error)))
                await asyncio.sleep(RETRY_SECONDS)


def static_pod(manifest: Mapping[str, Any], node: str, now: str) -> Stored:
    """Builds the Pod for a manifest on a node."""
    metadata = manifest["metadata"]
    spec = with_defaults(manifest["spec"])
    uid = hashlib.md5(json_codec.dumps([node, manifest], sort_keys=True), usedforsecurity=False).hexdigest()
    annotations = {**(metadata.get("annotations") or {}), HASH: uid, SEEN: now, STATIC_SOURCE: "file"}
    tolerations = [each for each in spec.get("tolerations") or () if not _tolerates_all(each)]
    obj: Object = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            **metadata,
            "name": f"{metadata['name']}-{node}",
            "namespace": metadata.get("namespace") or "default",
            "uid": uid,
            "annotations": annotations,
        },
        "spec": {**spec, "nodeName": node, "tolerations": [*tolerations, TOLERATES_ALL]},
        "status": {"phase": "Pending"},
    }
    obj["status"]["qosClass"] = qos_class(Stored(0, obj).view(Pod).spec)
    return Stored(0, obj)


def _tolerates_all(toleration: Object) -> bool:
    return not toleration.get("key") and toleration.items() >= TOLERATES_ALL.items()


def with_defaults(spec: Object) -> Object:
    """Sets the defaults that the kubelet relies on, because a static Pod does not pass the API server."""
    spec = {**spec, "restartPolicy": spec.get("restartPolicy") or "Always"}
    if account := spec.get("serviceAccount"):  # The deprecated name of the field.
        spec.setdefault("serviceAccountName", account)
    for name in ("initContainers", "containers"):
        if spec.get(name):
            spec[name] = [default_requests_from_limits(each) for each in spec[name]]
            if spec.get("hostNetwork"):
                spec[name] = [default_host_network_ports(each) for each in spec[name]]
    return spec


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


RUN_FROM_MANIFEST = Rule(
    "kubelet.static.run",
    Effect.ACTS,
    brief="run the static Pod from its manifest",
    text="Pod {name} is a static Pod: the kubelet of {node} read it from a file in /etc/kubernetes/manifests. The "
    "object in the API is only a mirror Pod.",
    controlled_by="staticPodPath",
)
RECREATE_MIRROR = Rule(
    "kubelet.static.recreate-mirror",
    Effect.ACTS,
    brief="the mirror Pod was deleted, so it is created again",
    text="Pod {name} is the mirror of a static Pod, so the kubelet of {node} created it again after it was deleted. "
    "Its containers were not affected.",
    remedy="To stop a static Pod, remove its file from /etc/kubernetes/manifests on {node}.",
    controlled_by="staticPodPath",
)
MANIFEST_REMOVED = Rule(
    "kubelet.static.manifest-removed",
    Effect.ACTS,
    brief="the static Pod's manifest was removed or changed",
    text="The kubelet of {node} stopped static Pod {name}, because its manifest was removed or changed.",
    controlled_by="staticPodPath",
)
REFERS_TO_API = Rule(
    "kubelet.static.refers-to-api",
    Effect.REFUSES,
    brief="a static Pod must not refer to {needed}",
    text="The kubelet of {node} refused to run static Pod {name}, because it refers to {needed}. A static Pod must "
    "work without the API server.",
    remedy="Remove the reference from the manifest, and mount the files with a hostPath volume.",
)
MIRROR_FAILED = Rule(
    "kubelet.static.mirror-failed",
    Effect.WAITS,
    brief="cannot create the mirror Pod",
    text="The kubelet of {node} runs static Pod {name}, but failed to create its mirror Pod: {error}. It retries every "
    "10 s.",
    remedy="Fix that error. The namespace must exist, and Pod Security Admission must allow the Pod.",
)
