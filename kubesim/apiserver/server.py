"""The API server: authenticates and authorizes each request, and routes it to its handler.

`handle` serves all verbs except watch. The handlers are in registry/ and subresources/; those that write run decoding,
mutating admission, validation and validating admission before storage. `watch` returns a stream from the watch cache,
and `connect` opens a session to a kubelet.

The server is generic: a kind is a row in `kubesim.api.resources`, plus a file in kinds/ if it has specific rules. HTTP
and the in-process transport are both adapters in front of this class.

Left out: the `details` of routing errors.
Upstream: k8s.io/apiserver/pkg/server, pkg/controlplane.
"""

import asyncio
import functools
from collections.abc import Callable, Collection, Coroutine, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any

import msgspec

from kubesim.api.errors import (
    ApiError,
    ForbiddenError,
    MethodNotSupportedError,
    NotFoundError,
    ServerTimeoutError,
    StorageTimeoutError,
    UnauthorizedError,
    conflict,
)
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    BINDINGS,
    LIMIT_RANGES,
    NAMESPACES,
    NODES,
    PODS,
    PRIORITY_CLASSES,
    RESOURCE_QUOTAS,
    RESOURCES,
    RUNTIME_CLASSES,
    SERVICE_ACCOUNTS,
    Resource,
)
from kubesim.api.schema import Node, Schema
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import Trust, virtual_trust
from kubesim.api.wire import ASSUMED_OPERATOR, BearerToken, Credential, Request, Response, WatchStream
from kubesim.apiserver.access import API_SERVER_NAME, Authenticator, Authorizer, IsUnknownServer, RequestContext
from kubesim.apiserver.admission import DEFAULT_PLUGINS, MakePlugin, PluginContext
from kubesim.apiserver.admission.chain import AdmissionChain
from kubesim.apiserver.admission.review import connect_options
from kubesim.apiserver.aggregation import Aggregation
from kubesim.apiserver.auth.attributes import attributes_of
from kubesim.apiserver.auth.guards import authorizing_plugins
from kubesim.apiserver.auth.policy import bootstrap_objects
from kubesim.apiserver.auth.rbac import RBAC_KINDS, RbacIndex
from kubesim.apiserver.auth.service_account_tokens import ServiceAccountTokens
from kubesim.apiserver.auth.users import User
from kubesim.apiserver.boot import (
    store_boot_objects,
    store_system_namespaces,
    sync_node_pods,
    sync_pools,
    sync_rbac_index,
    sync_service_cidrs,
)
from kubesim.apiserver.boot_repair import keep_boot_objects
from kubesim.apiserver.crd.catalogue import Catalogue
from kubesim.apiserver.crd.conversion import served_versions
from kubesim.apiserver.crd.custom_object import custom_kind, custom_registries, version_of
from kubesim.apiserver.crd.serving import CrdController
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.flow_schema_status import FlowSchemaStatusController
from kubesim.apiserver.kinds.builtin import kind_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.kubectl_tracer import KubectlTracer
from kubesim.apiserver.kubelet_client import KubeletClient
from kubesim.apiserver.object_tracer import trace_objects
from kubesim.apiserver.omissions.unstored import corrupt_value_warnings, empty_list_warnings
from kubesim.apiserver.registry.get import wait_until_fresh
from kubesim.apiserver.registry.registry import CustomKind, Handler, Registry
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.registry.watch import watch
from kubesim.apiserver.rejection_log import RejectionLog, is_dry_run
from kubesim.apiserver.request_progress import REQUEST
from kubesim.apiserver.request_tracer import RequestTracer
from kubesim.apiserver.reviews import handle_review, is_review
from kubesim.apiserver.routes import STREAMING, RouteKey, connector_of, routes_of
from kubesim.apiserver.storage import NO_KEY, OutdatedError
from kubesim.apiserver.subresources.binding import bind_named_pod
from kubesim.apiserver.subresources.connect import ConnectRequest
from kubesim.apiserver.watch_cache import WatchCache
from kubesim.etcd.client import EtcdClient
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.messages import RangeRequest
from kubesim.flags.configuration import ApiServerConfiguration
from kubesim.sim import Simulation, Tasks

# The resources that admission plugins read.
ADMISSION_RESOURCES = (NAMESPACES, SERVICE_ACCOUNTS, PRIORITY_CLASSES, LIMIT_RANGES, RESOURCE_QUOTAS, RUNTIME_CLASSES)
BOOKMARK_SECONDS = 60.0
ETCD_RETRY_SECONDS = 1.0
UNKNOWN_RESOURCE = "the server could not find the requested resource"
UNKNOWN_METHOD = "the server does not allow this method on the requested resource"


RequestHandler = Callable[[Request], Coroutine[Any, Any, Response]]
Middleware = Callable[[RequestHandler, Request], Coroutine[Any, Any, Response]]


class ApiServer:
    """One API server on one etcd cluster. Call `start` before sending requests.

    `plugins` are the admission plugins in order, and `resources` the resources to serve. With `writes_policy`, the
    bootstrap roles and bindings and other system objects are stored in etcd; otherwise the policy exists only in the
    authorizer. `trust` has the key that signs ServiceAccount tokens. For `run_metrics_server`, see `Aggregation`.
    The servers of one cluster share `rejections`.
    """

    def __init__(
        self,
        sim: Simulation,
        etcd: EtcdClient,
        *,
        name: str = "apiserver",
        address: str = "192.0.2.1",
        plugins: Sequence[MakePlugin] = DEFAULT_PLUGINS,
        writes_policy: bool = False,
        trust: Trust | None = None,
        resources: Iterable[Resource] = RESOURCES,
        schema: Schema | None = None,
        run_metrics_server: Callable[[], bool] | None = None,
        rejections: RejectionLog | None = None,
        config: ApiServerConfiguration | None = None,
        is_unknown_server: IsUnknownServer | None = None,
    ) -> None:
        self.sim = sim
        self.name = name
        self.schema = schema or Schema.load()
        self.registries: dict[tuple[str, str], Registry] = {}
        self.measure: Middleware | None = None  # Wraps every request to record metrics, if set.
        self._etcd = etcd
        self._address = address
        self._rejections = rejections or RejectionLog(sim)
        self._writes_policy = writes_policy
        self._is_unknown_server = is_unknown_server
        self._authorizer = Authorizer(RbacIndex(() if writes_policy else bootstrap_objects()), self.latest)
        self.authority = trust.authority if trust is not None else ""
        self.tokens = ServiceAccountTokens(sim, (trust or virtual_trust(sim.chance.seed)).signer, self.latest)
        self._authenticator = Authenticator(service_accounts=self.tokens)
        context = PluginContext(
            self.latest,
            self.all_latest,
            self.replace,
            self._authorizer.decide,
            self._served_resources,
            self.schema,
            self._kind_of,
            self._type_of,
            config or ApiServerConfiguration(),
        )
        self._plugins = [make(context) for make in plugins] + authorizing_plugins(context, self._authorizer)
        self._tracer = RequestTracer(sim, name, self._authorizer, self._watch_caches)
        self._kubectl_tracer = KubectlTracer(sim.trace)
        self._routes: dict[RouteKey, tuple[Handler, Registry]] = {}
        self._tasks = Tasks(name)
        self.catalogue = Catalogue()  # The resources for discovery, including custom resources.
        self.kubelets = KubeletClient(sim, name, lambda node: self.latest(NODES, node))
        self._definitions = CrdController(self, self.catalogue, self._tasks)
        self.aggregation = Aggregation(self, self.catalogue, self._tasks, run_metrics_server)
        for resource in resources:
            self.install(resource)

    async def start(self) -> None:
        """Waits for etcd, fills the watch caches, and creates the bootstrap objects."""
        await self._wait_for_etcd()
        self.sim.trace.snapshots[self.name] = self._tracer.emit_all_watches
        self._tracer.emit_all_watches()  # The watches of the previous process have ended.
        for registry in list(self.registries.values()):
            await self._start_watch_cache(registry)
        await self._definitions.start()
        self.aggregation.start()
        self._tasks.spawn(self._run_periodic_tasks(), "each-minute")
        self._sync_pools()
        FlowSchemaStatusController(self, self._tasks, stores_defaults=self._writes_policy).start()
        await store_boot_objects(self, self._address, writes_policy=self._writes_policy)
        keep_boot_objects(self, self._tasks, self._address, writes_policy=self._writes_policy)

    async def _wait_for_etcd(self) -> None:
        while True:
            if await self.check_etcd():
                return
            await asyncio.sleep(ETCD_RETRY_SECONDS)

    async def check_etcd(self) -> bool:
        """Whether a linearizable read from etcd succeeds."""
        try:
            await self._etcd.range(RangeRequest(NO_KEY))
        except EtcdError:
            return False
        return True

    def terminate_watches(self) -> None:
        """Ends the watches of all clients, which then reconnect."""
        for cache in self._watch_caches():
            cache.terminate_all_watchers()

    async def stop(self) -> None:
        """Terminates all client watches and stops watching etcd."""
        for registry in self.registries.values():
            registry.cache.close()
        await self._tasks.stop()

    def handle(self, request: Request) -> Coroutine[Any, Any, Response]:
        """Handles a request with any verb except watch."""
        return self._handle(request) if self.measure is None else self.measure(self._handle, request)

    async def _handle(self, request: Request) -> Response:
        """Authenticates and authorizes a request, and calls the handler for its resource and verb."""
        # Authorization comes before routing, so a user without permission gets 403 even for an unknown resource.
        user = self.check_access(request)
        resource = request.resource
        found = self._routes.get((resource.group, resource.plural, request.subresource, request.verb))
        if found is None:
            return await self._handle_without_registry(request)
        handler, registry = found
        context = RequestContext(self.sim, request, user, self._is_unknown_server)
        if REQUEST in self._tracer.details:
            self._tracer.begin(context)
        try:
            if registry.custom is not None:
                response = await _handle_custom_resource(handler, registry.custom, context)
            else:
                response = await handler(registry, context)
        except EtcdError as error:
            failure = interpret_storage_error(error, request.verb)
            self._record_failure(request, context, failure)
            raise failure from error
        except ApiError as error:
            error.warnings = tuple(context.warnings)
            self._record_failure(request, context, error)
            raise
        self._record_success(request, context, response)
        if request.verb == "list" and (registry.cache.corrupt or not response.items):
            return self._with_list_warnings(registry, context, response)
        return response

    async def _handle_without_registry(self, request: Request) -> Response:
        """Handles a review, or forwards the request to an aggregated API server. Any other request has no route."""
        if is_review(request.resource):
            return handle_review(self, request)
        if self.aggregation.serves(request.resource):
            return await self.aggregation.forward(request)
        raise self._no_route_error(request)

    def _with_list_warnings(self, registry: Registry, context: RequestContext, response: Response) -> Response:
        """Adds the warnings that explain why a list is empty or incomplete."""
        warnings = corrupt_value_warnings(context, registry.cache.corrupt)
        if not response.items:
            warnings += empty_list_warnings(context, writes_policy=self._writes_policy)
        return msgspec.structs.replace(response, warnings=response.warnings + warnings)

    def _record_failure(self, request: Request, context: RequestContext, error: ApiError) -> None:
        if context.rejection is not None and context.rejection.error is error:
            self._rejections.rejected(context, context.rejection)
        self._tracer.failed(request, context, error)

    def _record_success(self, request: Request, context: RequestContext, response: Response) -> None:
        if self._rejections.open and request.verb not in ("get", "list"):
            self._rejections.accepted(request, response)
        if context.mutations and response.stored is not None and not (request.subresource or is_dry_run(request)):
            for decision in context.mutations.values():
                self.sim.decisions.record(API_SERVER_NAME, response.stored, decision)
        if context.progress is not None:
            self._tracer.succeeded(request, context, response)
        if request.verb == "list":
            self._kubectl_tracer.listed(request, response)

    async def watch(self, request: Request) -> WatchStream:
        """Authenticates and authorizes a watch request, and starts the watch."""
        user = self.check_access(request)
        registry = self.registries.get((request.resource.group, request.resource.plural))
        if registry is None or request.subresource:
            raise self._no_route_error(request)
        context = RequestContext(self.sim, request, user)
        try:
            if registry.custom is not None:
                served = version_of(registry.custom, request)
                return await registry.custom.converter.watch(served, context, self._etcd)
            return self._kubectl_tracer.watched(request, await watch(registry, context, self._etcd))
        except EtcdError as error:
            raise interpret_storage_error(error, request.verb) from error

    async def connect(self, request: Request) -> Session:
        """Opens a session for a connect subresource: log, exec, attach, portforward or proxy."""
        user = self.check_access(request)
        connector = connector_of(request.resource, request.subresource)
        registry = self.registries.get((request.resource.group, request.resource.plural))
        if connector is None or registry is None:
            raise self._no_route_error(request)
        if request.subresource in STREAMING:  # A WebSocket upgrade is a GET, but read access must not allow exec.
            self.authorize(user, msgspec.structs.replace(request, verb="create"))
        elif request.subresource == "log" and request.verb != "get":
            raise MethodNotSupportedError(UNKNOWN_METHOD)
        if request.subresource != "log":
            request = await _admit_connection(registry, RequestContext(self.sim, request, user))
        return await connector(ConnectRequest(self.sim, request, registry, self.kubelets, self.latest, self.all_latest))

    def check_access(self, request: Request) -> User:
        """Authenticates and authorizes a request, and returns its user."""
        try:
            user = self._authenticator.authenticate(request.credential)
        except UnauthorizedError as error:
            self._tracer.denied(request, None, error)
            raise
        self.authorize(user, request)
        return user

    def authenticate(self, credential: Credential) -> User:
        """Authenticates a request for a non-resource URL."""
        return self._authenticator.authenticate(credential)

    @property
    def authorizer(self) -> Authorizer:
        """The authorizer, for callers that need a decision's reason."""
        return self._authorizer

    def review_token(self, token: BearerToken, audiences: tuple[str, ...]) -> tuple[User, tuple[str, ...]]:
        """The token's user, and the audiences (by default the server) for which it is valid."""
        return self._authenticator.review(token, audiences)

    def authorize(self, user: User, request: Request) -> None:
        """Raises ForbiddenError, and records it in the trace, if the user is not allowed to send the request."""
        if request.requested_resource is not None:  # Events have two API groups, with separate permissions.
            request = msgspec.structs.replace(request, resource=request.requested_resource)
        try:
            self._authorizer.authorize(user, request)
        except ForbiddenError as error:
            self._tracer.denied(request, user, error)
            if request.user_agent != ASSUMED_OPERATOR:
                attributes = attributes_of(request)._asdict()
                self.sim.trace.emit("request_refused", user=user.name, groups=list(user.groups), **attributes)
            raise

    def _kind_of(self, resource: Resource) -> Kind:
        """Returns the defaults and strategy of a kind. For a custom resource they come from its version's schema."""
        registry = self.registries.get((resource.group, resource.plural)) if resource.custom else None
        return kind_of(resource) if registry is None else custom_kind(registry, resource)

    def _type_of(self, resource: Resource) -> Node | None:
        return next((each.decoder.node for each in self._versions() if each.resource.gvk == resource.gvk), None)

    def _versions(self) -> Iterator[Registry]:
        """Yields the registries, with one for each served version of a custom resource."""
        for registry in self.registries.values():
            yield from (registry,) if registry.custom is None else registry.custom.versions.values()

    def install(self, resource: Resource) -> Registry:
        """Adds the registry and routes of a resource. On a running server, call `_start_watch_cache` next."""
        kind = kind_of(resource)
        decoder = kind.decoder(resource, self.schema, kind.default)
        registry = self.make_registry(kind.strategy.for_server(resource, self.sim), decoder)
        self.registries[resource.group, resource.plural] = registry
        if resource in RBAC_KINDS:
            sync_rbac_index(registry.cache, self._authorizer.index)
        if resource == PODS:
            sync_node_pods(registry.cache, self._authorizer.node_pods)
            bind = functools.partial(bind_named_pod, AdmissionChain(BINDINGS, self._plugins))
            self._routes["", BINDINGS.plural, "", "create"] = (bind, registry)
        for route, handler in routes_of(resource).items():
            self._routes[route] = (handler, registry)
        if resource == SERVICE_ACCOUNTS:
            self._routes["", resource.plural, "token", "create"] = (self.tokens.request, registry)
        return registry

    async def install_custom(self, definition: Object) -> None:
        """Starts serving a CRD's resource, or applies a change of the CRD."""
        custom_registry = custom_registries(self, definition)
        if custom_registry is None:
            return
        resource = custom_registry.resource
        is_new = (resource.group, resource.plural) not in self.registries
        if is_new:
            await self._start_watch_cache(custom_registry)
        self.registries[resource.group, resource.plural] = custom_registry
        if custom_registry.custom is None:
            return
        for version in custom_registry.custom.versions.values():
            for route, handler in routes_of(version.resource).items():
                self._routes[route] = (handler, custom_registry)

    def remove_custom(self, name: str) -> None:
        """Stops serving the resource of the CRD named PLURAL.GROUP."""
        plural, _, group = name.partition(".")
        registry = self.registries.get((group, plural))
        if registry is None or not registry.resource.custom:
            return
        del self.registries[group, plural]
        self._routes = {route: found for route, found in self._routes.items() if route[:2] != (group, plural)}
        registry.cache.close()

    def make_registry(
        self,
        strategy: Strategy,
        decoder: Decoder,
        shares: Registry | None = None,
        custom: CustomKind | None = None,
    ) -> Registry:
        """Creates a registry that uses this server's admission plugins and etcd client."""
        chain = AdmissionChain(strategy.resource, self._plugins)
        return Registry(self.sim, self._etcd, strategy, decoder, chain, self, shares, custom)

    def latest(self, resource: Resource, name: str, namespace: str = "") -> Stored | None:
        """Returns the latest revision of an object that this server has seen, without reading etcd."""
        registry = self.registries.get((resource.group, resource.plural))
        return registry.storage.find(name, namespace) if registry is not None else None

    def all_latest(self, resource: Resource) -> Collection[Stored]:
        """Returns the latest revisions of all objects of a resource, as a live view."""
        registry = self.registries.get((resource.group, resource.plural))
        return registry.storage.latest.values() if registry is not None else ()

    async def replace(self, context: RequestContext, resource: Resource, current: Stored, obj: Object) -> Stored:
        """Updates an object without admission or validation. Raises ConflictError if `current` is outdated."""
        registry = self.registries[resource.group, resource.plural]
        try:
            return await registry.storage.update(current, {**obj, "metadata": dict(obj["metadata"])}, context)
        except OutdatedError as error:
            raise conflict(resource, current.name) from error

    def _served_resources(self) -> list[Resource]:
        return [registry.resource for registry in self._versions()]

    def _watch_caches(self) -> list[WatchCache]:
        return [registry.cache for registry in self.registries.values()]

    async def catch_up(self) -> None:
        """Waits until the caches that admission plugins read have caught up with etcd."""
        for resource in ADMISSION_RESOURCES:
            registry = self.registries.get((resource.group, resource.plural))
            if registry is not None:
                await wait_until_fresh(registry, "")

    async def _start_watch_cache(self, registry: Registry) -> None:
        registry.cache.tracer = self._tracer
        trace_objects(self.sim.trace, registry.cache)
        await registry.cache.list_and_watch()
        name = registry.resource.qualified
        self._tasks.spawn(registry.cache.run(), f"watch-cache/{name}")

    async def _run_periodic_tasks(self) -> None:
        """Every minute, recreates deleted system namespaces and sends bookmarks to idle watchers."""
        while True:
            await self.sim.loop.sleep_period(BOOKMARK_SECONDS)
            with suppress(ApiError, EtcdError):
                await store_system_namespaces(self)
            for registry in list(self.registries.values()):
                registry.cache.send_bookmarks()

    def _sync_pools(self) -> None:
        """Keeps the ClusterIP and NodePort allocators in sync with objects that other API servers write."""
        for registry in self.registries.values():
            if registry.strategy.uses_pools:
                sync_pools(registry.cache, registry.strategy)
        sync_service_cidrs(self)

    def _no_route_error(self, request: Request) -> ApiError:
        resource = request.resource
        subresource = request.subresource
        if request.verb == "watch" and "list" in resource.verbs and "watch" not in resource.verbs:
            return MethodNotSupportedError(f'watch is not supported on resources of kind "{resource.qualified}"')
        if self.aggregation.serves(resource):
            return MethodNotSupportedError(UNKNOWN_METHOD)
        if any(key[:3] == (resource.group, resource.plural, subresource) for key in self._routes):
            return MethodNotSupportedError(UNKNOWN_METHOD)
        return NotFoundError(UNKNOWN_RESOURCE)


async def _admit_connection(registry: Registry, context: RequestContext) -> Request:
    """Runs admission for a CONNECT operation, and returns the request with the mutated options."""
    request = context.request
    options = connect_options(request)
    admitted = await registry.admission.connect(context, options)
    changes = {name: admitted.get(name) for name in options | admitted if admitted.get(name) != options.get(name)}
    return msgspec.structs.replace(request, body=with_fields(request.body or {}, changes))


async def _handle_custom_resource(handler: Handler, custom: CustomKind, context: RequestContext) -> Response:
    """Handles a request for a custom resource in the version that the request names."""
    served = version_of(custom, context.request)
    context.versions = served_versions(custom, served.resource)
    return await custom.converter.handle(handler, served, context)


def interpret_storage_error(error: EtcdError, verb: str) -> ApiError:
    """Converts an etcd error to an API error, which is a 500 except for a read that times out.

    A real API server retries a read until its own timeout ends the request with a 504. A delete begins with a read.
    """
    if error.definite:
        return ApiError(str(error))
    return StorageTimeoutError(str(error)) if verb in ("create", "update", "patch") else ServerTimeoutError(str(error))
