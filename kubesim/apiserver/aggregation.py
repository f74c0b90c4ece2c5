"""API aggregation: proxies requests to extension API servers, and maintains each APIService's Available condition.

An APIService without a Service is served by this server (Local). One with a Service is available if the Service exists,
has a ready endpoint for the port, and the extension server responds to discovery. This is checked whenever one of these
objects changes, and every 30 s. Unavailable groups stay in discovery, marked as stale.

Left out: APIServices for CRDs, priorities, certificates, the headers that identify the user, watches,
servers outside the cluster, and their OpenAPI schemas (a group's document is generated from discovery).
Upstream: k8s.io/kube-aggregator.
"""

import asyncio
from collections.abc import Callable
from typing import NamedTuple
from urllib.parse import urlencode

import msgspec

from kubesim.api.errors import (
    ApiError,
    ConflictError,
    NotFoundError,
    ServerTimeoutError,
    ServiceUnavailableError,
    TransportError,
)
from kubesim.api.extension import (
    CUSTOM_METRICS_ENDPOINT,
    DISCOVER,
    METRICS_SERVER_ENDPOINT,
    endpoint_of,
    is_metrics_server,
)
from kubesim.api.http_answers import decode, error_of, response_of
from kubesim.api.http_requests import METHODS, http_request
from kubesim.api.meta import with_fields
from kubesim.api.resources import API_SERVICES, ENDPOINT_SLICES, PODS, SERVICES, Resource
from kubesim.api.services import is_endpoint_ready
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import ANSWERED, LOST, HttpCall, Reply
from kubesim.api.wire import Request, Response
from kubesim.apiserver import service_call
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.auth.users import API_SERVER
from kubesim.apiserver.crd.catalogue import Catalogue
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.kinds.apiregistration import LOCAL_CONDITION
from kubesim.apiserver.registry.update import before_status_update, guaranteed_update, replace_with
from kubesim.apiserver.service_call import Endpoint, send
from kubesim.etcd.errors import EtcdError
from kubesim.sim import Network, NetworkError, Tasks

NAME = "kube-aggregator"
CHECK_SECONDS = 30.0
DISCOVERY_TIMEOUT_SECONDS = 5.0
START_SECONDS = 1.0
FORWARD_SECONDS = 60.0
AVAILABLE = "Available"


class Availability(NamedTuple):
    """The status, reason and message of an APIService's Available condition."""

    status: str
    reason: str
    message: str


LOCAL = Availability(**LOCAL_CONDITION)
PASSED = Availability("True", "Passed", "all checks passed")


class Aggregation:
    """The aggregation layer of one API server.

    `run_metrics_server` is called when a metrics-server Pod is ready behind an APIService. It returns True if that call
    started the simulated metrics-server.
    """

    def __init__(
        self, server: ServerInterface, catalogue: Catalogue, tasks: Tasks, run_metrics_server: Callable[[], bool] | None
    ) -> None:
        self._server = server
        self._catalogue = catalogue
        self._tasks = tasks
        self._backends: dict[str, Object] = {}  # APIServices by name, those with a Service.
        self._run_metrics_server = run_metrics_server
        self._endpoints: dict[str, str] = {}  # APIService name → the network endpoint of its server.
        self._is_working = False
        self._queue: dict[str, None] = {}  # APIServices to sync; a dict, to keep the order.
        self._is_checking = False

    def start(self) -> None:
        """Starts watching APIServices, and the Services and EndpointSlices that their availability depends on."""
        registry = self._server.registries.get((API_SERVICES.group, API_SERVICES.plural))
        if registry is None:
            return
        self._registry = registry
        self._on_relist()
        registry.cache.subscribe(self._on_api_service_change, self._on_relist)
        for resource in (SERVICES, ENDPOINT_SLICES):
            backend = self._server.registries.get((resource.group, resource.plural))
            if backend is not None:
                backend.cache.subscribe(self._on_backend_change)

    # -- requests -----------------------------------------------------------------------------------------

    def serves(self, resource: Resource) -> bool:
        """Whether requests for a resource go to another server."""
        return f"{resource.version}.{resource.group}" in self._backends

    async def forward(self, request: Request) -> Response:
        """Proxies an authorized request to the extension server."""
        resource = request.resource
        backend = self._backends[f"{resource.version}.{resource.group}"]
        if self._catalogue.is_stale(resource.group, resource.version):
            raise unavailable_error(request)
        try:
            async with asyncio.timeout(FORWARD_SECONDS):
                response = await self._send(backend, msgspec.structs.replace(request, credential=None))
        except NetworkError:
            raise unavailable_error(request) from None
        except TimeoutError:
            raise ServerTimeoutError("the extension API server did not respond in time") from None
        assert isinstance(response, Response), "an extension server returns a Response"
        return response

    async def _send(self, api_service: Object, message: Request | str) -> object:
        spec = api_service["spec"]
        network = self._server.sim.network
        reference = spec["service"]
        namespace = reference["namespace"]
        name = reference["name"]
        endpoint = self._endpoints.get(api_service["metadata"]["name"]) or endpoint_of(namespace, name)
        service = self._server.latest(SERVICES, name, namespace)
        if network.is_attached(endpoint) or service is None:
            return await network.request(self._server.name, endpoint, message)
        pod = service_call.endpoint_of(self._server.all_latest, service, reference.get("port", 443))
        if pod is None:
            raise NetworkError(f'no endpoints available for service "{name}"', definite=True)
        if isinstance(message, Request):
            return await proxy_request(network, pod, message)
        return await discover(network, pod, spec.get("group", ""), spec["version"])

    # -- availability -------------------------------------------------------------------------------------

    def _on_relist(self) -> None:
        state = self._registry.cache.state
        for name in [*self._backends, *sorted(state)]:
            self._on_api_service_change(name, state.get(name))

    def _on_backend_change(self, key: str, _stored: Stored | None) -> None:
        """Queues the APIServices that a changed Service or EndpointSlice may affect."""
        namespace = key.partition("/")[0]
        for name, api_service in self._backends.items():
            if api_service["spec"]["service"].get("namespace") == namespace:
                self._enqueue(name)

    def _on_api_service_change(self, name: str, stored: Stored | None) -> None:
        """Handles a created, updated or deleted APIService."""
        before = self._backends.pop(name, None)
        if stored is not None and stored.object["spec"].get("service"):
            self._backends[name] = stored.object
        elif before is not None:
            self._catalogue.remove_aggregated(before["spec"].get("group", ""), before["spec"]["version"])
        if stored is None:
            return
        if before is None or before["spec"] != stored.object["spec"]:
            self._enqueue(name)
        if self._backends and not self._is_checking:
            self._is_checking = True
            self._tasks.spawn(self._resync_periodically(), "api-services-check")

    def _enqueue(self, name: str) -> None:
        self._queue[name] = None
        if not self._is_working:
            self._is_working = True
            self._tasks.spawn(self._run_worker(), "api-services")

    async def _resync_periodically(self) -> None:
        while self._backends:
            for name in self._backends:
                self._enqueue(name)
            await self._server.sim.loop.sleep_period(CHECK_SECONDS, self._is_idle)
        self._is_checking = False

    def _is_idle(self) -> bool:
        """Whether a check would find nothing new. The responses of a program in a Pod may change over time."""
        built_in = (METRICS_SERVER_ENDPOINT, CUSTOM_METRICS_ENDPOINT, None)  # None: no Pod has been ready yet.
        are_built_in = all(self._endpoints.get(name) in built_in for name in self._backends)
        return are_built_in and self._server.sim.loop.idle.is_quiet_for(CHECK_SECONDS)

    async def _run_worker(self) -> None:
        while self._queue:
            name = next(iter(self._queue))
            del self._queue[name]
            try:
                await self._sync(name)
            except (ApiError, EtcdError) as error:
                if not isinstance(error, ConflictError | NotFoundError):
                    await asyncio.sleep(1)
                if name in self._registry.cache.state:
                    self._queue[name] = None
                    await asyncio.sleep(0)
        self._is_working = False

    async def _sync(self, name: str) -> None:
        stored = self._registry.storage.find(name)
        if stored is None:
            return
        spec = stored.object["spec"]
        if not spec.get("service"):
            await self._update_condition(stored.object, LOCAL)
            return
        availability, resources = await self._check_availability(stored.object)
        if name in self._backends:
            self._catalogue.set_aggregated(spec.get("group", ""), spec["version"], resources)
        await self._update_condition(stored.object, availability)

    async def _check_availability(self, api_service: Object) -> tuple[Availability, tuple[Resource, ...] | None]:
        """Returns the Available condition, and the resources that the extension server serves if it is available."""
        spec = api_service["spec"]
        reference = spec["service"]
        namespace = reference.get("namespace", "")
        name = reference.get("name", "")
        where = f'service/{name} in "{namespace}"'
        port = reference.get("port", 443)
        service = self._server.latest(SERVICES, name, namespace)
        if service is None:
            return Availability("False", "ServiceNotFound", f"{where} is not present"), None
        ports = [each for each in service.object["spec"].get("ports") or () if each["port"] == port]
        if not ports:
            return Availability("False", "ServicePortError", f"{where} is not listening on port {port}"), None
        slices = [
            each.object
            for each in self._server.all_latest(ENDPOINT_SLICES)
            if each.namespace == namespace and each.metadata.labels.get("kubernetes.io/service-name") == name
        ]
        if not slices:
            return Availability("False", "EndpointsNotFound", f"cannot find endpointslices for {where}"), None
        port_name = ports[0].get("name", "")
        pods = self._ready_pods(namespace, slices, port_name)
        if pods is None:
            reason = f'endpointslices for {where} have no addresses with port name "{port_name}"'
            return Availability("False", "MissingEndpoints", reason), None
        await self._resolve_endpoint(api_service["metadata"]["name"], endpoint_of(namespace, name), pods)
        try:
            async with asyncio.timeout(DISCOVERY_TIMEOUT_SECONDS):
                resources = await self._send(api_service, DISCOVER)
        except (NetworkError, TimeoutError) as error:
            host = f"{service.object['spec'].get('clusterIP')}:{port}"
            url = f"https://{host}/apis/{spec.get('group', '')}/{spec['version']}"
            reason = f"failing or missing response from {url}: {str(error) or 'context deadline exceeded'}"
            return Availability("False", "FailedDiscoveryCheck", reason), None
        assert isinstance(resources, tuple), "discovery returns a tuple of resources"
        return PASSED, tuple(
            row for row in resources if (row.group, row.version) == (spec.get("group", ""), spec["version"])
        )

    async def _resolve_endpoint(self, api_service: str, endpoint: str, pods: list[Stored]) -> None:
        """Records the server's endpoint. A Pod with the metrics-server image is served by the built-in addon."""
        containers = [container for pod in pods for container in pod.object["spec"]["containers"]]
        if any(is_metrics_server(container["image"]) for container in containers):
            endpoint = METRICS_SERVER_ENDPOINT
            if self._run_metrics_server is not None and self._run_metrics_server():
                await asyncio.sleep(START_SECONDS)
        self._endpoints[api_service] = endpoint

    def _ready_pods(self, namespace: str, slices: list[Object], port_name: str) -> list[Stored] | None:
        """Returns the Pods behind the ready endpoints of a port, or None if no endpoint is ready."""
        ready: list[Object] = []
        for found in slices:
            if any(port.get("name", "") == port_name and port.get("port") for port in found.get("ports") or ()):
                ready += [
                    endpoint.get("targetRef") or {}
                    for endpoint in found.get("endpoints") or ()
                    if is_endpoint_ready(endpoint)
                ]
        pods = [self._server.latest(PODS, each.get("name", ""), namespace) for each in ready]
        return [pod for pod in pods if pod is not None] if ready else None

    async def _update_condition(self, api_service: Object, availability: Availability) -> None:
        """Updates the Available condition if it has changed."""
        status = api_service.get("status") or {}
        others = [each for each in status.get("conditions") or () if each.get("type") != AVAILABLE]
        old: Object = next((each for each in status.get("conditions") or () if each.get("type") == AVAILABLE), {})
        if (old.get("status"), old.get("reason"), old.get("message")) == availability:
            return
        since = self._server.sim.clock.timestamp()
        if old.get("status") == availability.status:
            since = old.get("lastTransitionTime") or since
        condition = {"type": AVAILABLE, "lastTransitionTime": since, **availability._asdict()}
        changed = with_fields(api_service, {"status": {**status, "conditions": [*others, condition]}})
        name = api_service["metadata"]["name"]
        request = Request("update", API_SERVICES, name=name, subresource="status", user_agent=NAME)
        context = RequestContext(self._server.sim, request, API_SERVER)
        await guaranteed_update(self._registry, context, replace_with(changed), before_status_update)


def unavailable_error(request: Request) -> ServiceUnavailableError:
    """The 503 error for a group whose extension server does not respond."""
    resource = f"{METHODS.get(request.verb, request.verb).lower()} {request.resource.qualified}"
    return ServiceUnavailableError(f"the server is currently unable to handle the request ({resource})")


async def proxy_request(network: Network, endpoint: Endpoint, request: Request) -> Response:
    """Sends a request to an extension server in a Pod. Raises its ApiError, or NetworkError if it does not respond."""
    http = http_request(request)
    headers = {name.lower(): value for name, value in http.headers.items()}
    path = f"{http.path}?{urlencode(http.query)}" if http.query else http.path
    reply = await _send_http(network, endpoint, HttpCall(http.method, path, headers, http.body or b"", tls=True))
    if reply.code >= 400:
        raise error_of(reply.code, reply.body)
    try:
        return response_of(request, reply.code, reply.body)
    except TransportError as error:
        raise NetworkError(str(error), definite=False) from None


async def discover(network: Network, endpoint: Endpoint, group: str, version: str) -> tuple[Resource, ...]:
    """Returns the resources that an extension server has in a group version. Raises NetworkError if discovery fails."""
    reply = await _send_http(network, endpoint, HttpCall("GET", f"/apis/{group}/{version}", tls=True))
    if reply.code != 200:
        raise NetworkError(f"bad status from the server: {reply.code}", definite=True)
    try:
        resources = decode(reply.body).get("resources") or ()
    except TransportError as error:
        raise NetworkError(str(error), definite=True) from None
    return tuple(
        Resource(
            group,
            version,
            row.get("kind", ""),
            row["name"],
            row.get("namespaced", False),
            tuple(row.get("shortNames") or ()),
            verbs=tuple(verb for verb in row.get("verbs") or () if verb != "watch"),
            singular_name=row.get("singularName", ""),
        )
        for row in resources
        if "/" not in row["name"]
    )


async def _send_http(network: Network, endpoint: Endpoint, call: HttpCall) -> Reply:
    reply = await send(network, endpoint, call)
    if reply.outcome == LOST:
        await asyncio.Event().wait()  # The packet was dropped: block until the caller's timeout.
    if reply.outcome != ANSWERED:
        reason = f"dial tcp {endpoint.address}:{endpoint.port}: connect: connection refused"
        raise NetworkError(reply.notice or reason, definite=True)
    return reply
