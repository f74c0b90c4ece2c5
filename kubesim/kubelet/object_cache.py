"""The kubelet's cache of the objects that its Pods use, with which containers run and restart without the API server.

A real kubelet watches ConfigMaps, Secrets and Services. kubesim reads them on demand from the API server's watch cache,
which needs no etcd, and keeps the last response for each Pod. A slow link does not delay these reads. Only while the
kubelet's watch events are late does it need the watches, which are in `late_objects.py`.

Upstream: pkg/kubelet/util/manager/watch_based_manager.go.
"""

from collections.abc import Callable, Sequence

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import SERVICES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Options, Response
from kubesim.client.client import Client
from kubesim.client.in_process import prefetched
from kubesim.kubelet.late_objects import LateObjects
from kubesim.sim import Simulation

FROM_WATCH_CACHE = Options(resource_version="0")


class PodObjects(msgspec.Struct):
    """What the kubelet has read for one Pod."""

    responses: dict[tuple[str, str], Response] = {}  # By kind and name.
    persistent_volumes: dict[str, Object] = {}  # By the name of the Pod's volume, once it is mounted.
    service_links: dict[str, tuple[str, dict[str, str]]] = {}  # By container: its start time and Service variables.


class ObjectCache:
    """The objects of one node's Pods. Without `is_connected`, each read in a partition would wait for a timeout."""

    def __init__(self, sim: Simulation, client: Client, is_connected: Callable[[], bool]) -> None:
        self._client = client
        self.is_connected = is_connected
        self.late = LateObjects(sim, client)
        self._pods: dict[str, PodObjects] = {}

    async def get(self, pod: Stored, resource: Resource, name: str) -> Object | None:
        """A ConfigMap or Secret, or None if it does not exist. A failed read raises only if nothing is cached."""
        responses = self.of(pod).responses
        cached = responses.get((resource.kind, name))
        stored = cached.stored if cached is not None else None
        # The kubelet stops watching an immutable object, so it does not see it being deleted or recreated.
        if stored is None or not stored.object.get("immutable"):
            response = self.late.get(pod, resource, name) or await self._read(pod, "get", resource, name)
            responses[resource.kind, name] = response
            stored = response.stored
        return stored.object if stored is not None else None

    async def services(self, pod: Stored) -> Sequence[Object]:
        """The Services in the Pod's namespace."""
        try:
            return [each.object for each in (await self._read(pod, "list", SERVICES, "")).items]
        except ApiError, TransportError:
            return []

    def of(self, pod: Stored) -> PodObjects:
        """The cached objects of a Pod."""
        return self._pods.setdefault(pod.uid, PodObjects())

    def forget(self, pod_uid: str) -> None:
        """Drops the objects of a deleted Pod."""
        self._pods.pop(pod_uid, None)
        self.late.forget(pod_uid)

    async def _read(self, pod: Stored, verb: str, resource: Resource, name: str) -> Response:
        responses = self.of(pod).responses
        key = (resource.kind, name)
        try:
            if not self.is_connected():
                raise TransportError("timed out waiting for the condition", definite=True)
            with prefetched():
                response = await self._client.request(verb, resource, pod.namespace, name, options=FROM_WATCH_CACHE)
            responses[key] = response
        except NotFoundError:
            responses[key] = Response()
        except ApiError, TransportError:
            if key not in responses:
                raise
        return responses[key]
