"""Creates the objects that every new cluster has, when the API server starts.

These are the system namespaces, the `kubernetes` Service and the system PriorityClasses. With `writes_policy`, it also
stores the RBAC bootstrap policy, the built-in APIServices, the flow control configuration, the ServiceCIDR, and the
ConfigMap with the CAs that extension servers trust (docs/adr/0007).

Upstream: pkg/controlplane/{apiserver,controller}, pkg/registry/{scheduling,rbac}/rest, k8s.io/kube-aggregator.
Left out: APIServices of custom resources, an IPAddress for every Service, the server's identity Lease.
"""

from collections.abc import Iterator
from contextlib import suppress

from kubesim.api.errors import AlreadyExistsError, ConflictError
from kubesim.api.resources import (
    API_GROUPS,
    API_SERVICES,
    CONFIG_MAPS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    FLOW_SCHEMAS,
    NAMESPACES,
    PRIORITY_CLASSES,
    PRIORITY_LEVELS,
    SERVICE_CIDRS,
    SERVICES,
    Resource,
)
from kubesim.api.service_cidrs import FINALIZER, networks_of, ready_condition
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Options, Request
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.auth.node_pods import NodePods
from kubesim.apiserver.auth.policy import bootstrap_objects, reconciled
from kubesim.apiserver.auth.rbac import RbacIndex
from kubesim.apiserver.auth.users import API_SERVER
from kubesim.apiserver.flow_control import (
    flow_schemas,
    priority_levels,
)
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.kinds.core.service import SERVICE_NETWORK, ServiceStrategy
from kubesim.apiserver.kinds.scheduling import SYSTEM_PRIORITY_CLASSES
from kubesim.apiserver.registry.create import create
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.storage import OutdatedError
from kubesim.apiserver.watch_cache import WatchCache

SERVER_OPTIONS = Options(field_manager="kube-apiserver")
SYSTEM_NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
SERVICE_ADDRESS = "10.96.0.1"
SERVICE_PORT = 443
SECURE_PORT = 6443
DATE_LENGTH = 10  # The length of the date part of a timestamp.
# The groupPriorityMinimum of each built-in group, which orders groups in discovery.
GROUP_PRIORITIES = {
    "": 18000, "apps": 17800, "events.k8s.io": 17750, "authentication.k8s.io": 17700, "authorization.k8s.io": 17600,
    "autoscaling": 17500, "batch": 17400, "certificates.k8s.io": 17300, "networking.k8s.io": 17200, "policy": 17100,
    "rbac.authorization.k8s.io": 17000, "storage.k8s.io": 16800, "apiextensions.k8s.io": 16700,
    "admissionregistration.k8s.io": 16700, "scheduling.k8s.io": 16600, "coordination.k8s.io": 16500,
    "node.k8s.io": 16300, "discovery.k8s.io": 16200, "resource.k8s.io": 16200, "flowcontrol.apiserver.k8s.io": 16100,
    "storagemigration.k8s.io": 15800,
}  # fmt: skip
VERSION_PRIORITIES = {
    ("", "v1"): 1,
    ("autoscaling", "v2"): 30,
    ("flowcontrol.apiserver.k8s.io", "v1"): 21,
    ("resource.k8s.io", "v1"): 21,
}
VERSION_PRIORITY = 15
PROXY_HEADERS = {
    "requestheader-allowed-names": '["front-proxy-client"]',
    "requestheader-extra-headers-prefix": '["X-Remote-Extra-"]',
    "requestheader-group-headers": '["X-Remote-Group"]',
    "requestheader-uid-headers": '["X-Remote-Uid"]',
    "requestheader-username-headers": '["X-Remote-User"]',
}


async def store_boot_objects(server: ServerInterface, address: str, *, writes_policy: bool) -> None:
    """Creates the bootstrap objects that do not exist yet. `address` is the server's advertise address."""
    if writes_policy:
        for resource, obj in bootstrap_objects():
            stored = await write_missing(server, resource, obj) or await _reconcile_policy(server, resource, obj)
            if stored is not None:
                server.authorizer.index.set(resource, stored.key, stored.object)
        for resource, obj in system_objects(server.sim.clock.timestamp(), server.authority):
            await write_missing(server, resource, obj)
    for resource, obj in boot_objects(address):
        await create_missing(server, resource, obj)


async def _reconcile_policy(server: ServerInterface, resource: Resource, expected: Object) -> Stored | None:
    """Restores what is missing from a bootstrap role or binding. Returns None if it has written nothing."""
    metadata = expected["metadata"]
    current = server.latest(resource, metadata["name"], metadata.get("namespace", ""))
    if current is None or (obj := reconciled(current.object, expected)) == current.object:
        return None
    request = Request("update", resource, current.namespace, current.name, user_agent=server.name)
    try:
        return await server.replace(RequestContext(server.sim, request, API_SERVER), resource, current, obj)
    except ConflictError:
        return None  # Another API server updated it first.


async def store_system_namespaces(server: ServerInterface) -> None:
    """Recreates deleted system namespaces. Without kube-node-lease, no kubelet could renew its Lease."""
    for name in SYSTEM_NAMESPACES:
        await create_missing(server, NAMESPACES, {"metadata": {"name": name}})


async def create_missing(server: ServerInterface, resource: Resource, obj: Object) -> None:
    """Creates an object through the normal request path, unless it exists."""
    registry = server.registries.get((resource.group, resource.plural))
    metadata = obj["metadata"]
    namespace = metadata.get("namespace", "")
    if registry is None or registry.storage.find(metadata["name"], namespace) is not None:
        return
    request = Request("create", resource, namespace, body=obj, options=SERVER_OPTIONS, user_agent=server.name)
    with suppress(AlreadyExistsError):  # Another API server created it first.
        await create(registry, RequestContext(server.sim, request, API_SERVER))


async def write_missing(server: ServerInterface, resource: Resource, obj: Object) -> Stored | None:
    """Writes an object directly to storage, without defaulting or admission. Returns None if it exists."""
    registry = server.registries.get((resource.group, resource.plural))
    metadata = obj["metadata"]
    namespace = metadata.get("namespace", "")
    sim = server.sim
    if registry is None or registry.storage.find(metadata["name"], namespace) is not None:
        return None
    metadata = {**metadata, "uid": sim.chance.bootstrap_uid(), "creationTimestamp": sim.clock.timestamp()}
    with_type = {"kind": resource.kind, "apiVersion": resource.api_version, **obj, "metadata": metadata}
    request = Request("create", resource, namespace, user_agent=server.name)
    try:
        return await registry.storage.create(with_type, RequestContext(sim, request, API_SERVER))
    except OutdatedError:
        return None  # Another API server created it first.


def boot_objects(advertise_address: str) -> list[tuple[Resource, Object]]:
    """The objects that every cluster has, in the order in which they are created."""
    objects: list[tuple[Resource, Object]] = [(NAMESPACES, {"metadata": {"name": name}}) for name in SYSTEM_NAMESPACES]
    objects += [(PRIORITY_CLASSES, _priority_class(name, value)) for name, value in SYSTEM_PRIORITY_CLASSES.items()]
    objects.append((SERVICES, _service()))
    objects.append((ENDPOINTS, _endpoints(advertise_address)))
    return [*objects, (ENDPOINT_SLICES, _endpoint_slice(advertise_address))]


def _priority_class(name: str, value: int) -> Object:
    text = {
        "system-node-critical": "Used for system critical pods that must not be moved from their current node.",
        "system-cluster-critical": "Used for system critical pods that must run in the cluster, but can be moved to "
        "another node if necessary.",
    }
    return {"metadata": {"name": name}, "value": value, "description": text[name]}


def _service() -> Object:
    return {
        "metadata": {
            "name": "kubernetes",
            "namespace": "default",
            "labels": {"component": "apiserver", "provider": "kubernetes"},
        },
        "spec": {
            "type": "ClusterIP",
            "clusterIP": SERVICE_ADDRESS,
            "ports": [{"name": "https", "protocol": "TCP", "port": SERVICE_PORT, "targetPort": SECURE_PORT}],
            "sessionAffinity": "None",
        },
    }


def _endpoints(address: str) -> Object:
    return {
        "metadata": {
            "name": "kubernetes",
            "namespace": "default",
            "labels": {"endpointslice.kubernetes.io/skip-mirror": "true"},
        },
        "subsets": [
            {"addresses": [{"ip": address}], "ports": [{"name": "https", "port": SECURE_PORT, "protocol": "TCP"}]}
        ],
    }


def _endpoint_slice(address: str) -> Object:
    return {
        "metadata": {
            "name": "kubernetes",
            "namespace": "default",
            "labels": {"kubernetes.io/service-name": "kubernetes"},
        },
        "addressType": "IPv4",
        "endpoints": [{"addresses": [address], "conditions": {"ready": True}}],
        "ports": [{"name": "https", "protocol": "TCP", "port": SECURE_PORT}],
    }


def sync_rbac_index(cache: WatchCache, index: RbacIndex) -> None:
    """Keeps the RBAC index in sync with the watch cache of a role or binding resource."""
    resource = cache.resource

    def on_change(key: str, stored: Stored | None) -> None:
        index.set(resource, key, None if stored is None else stored.object)

    def on_relist() -> None:
        for key in index.keys(resource):
            if key not in cache.state:
                index.set(resource, key, None)
        for key, stored in cache.state.items():
            index.set(resource, key, stored.object)

    cache.subscribe(on_change, on_relist)


def sync_node_pods(cache: WatchCache, pods: NodePods) -> None:
    """Keeps the Node authorizer's index in sync with the watch cache of Pods."""

    def on_relist() -> None:
        for key in pods.pod_keys():
            if key not in cache.state:
                pods.set(key, None)
        for key, stored in cache.state.items():
            pods.set(key, stored)

    cache.subscribe(pods.set, on_relist)


def sync_pools(cache: WatchCache, strategy: Strategy) -> None:
    """Keeps a strategy's allocators in sync with the watch cache of its resource."""
    keys: set[str] = set()

    def on_change(key: str, stored: Stored | None) -> None:
        strategy.sync_pools(key, stored)
        if stored is None:
            keys.discard(key)
        else:
            keys.add(key)

    def on_relist() -> None:
        for key in sorted(keys):
            on_change(key, None)
        for stored in cache.ordered():
            on_change(stored.key, stored)

    on_relist()
    cache.subscribe(on_change, on_relist)


def sync_service_cidrs(server: ServerInterface) -> None:
    """Lets the server allocate cluster IPs from every ServiceCIDR that is not being deleted."""
    services = server.registries.get((SERVICES.group, SERVICES.plural))
    cidrs = server.registries.get((SERVICE_CIDRS.group, SERVICE_CIDRS.plural))
    if services is None or cidrs is None or not isinstance(strategy := services.strategy, ServiceStrategy):
        return

    def sync() -> None:
        usable = [cidr for cidr in cidrs.cache.ordered() if not cidr.metadata.deletion_timestamp]
        strategy.addresses.set_additional_networks([network for cidr in usable for network in networks_of(cidr.object)])

    sync()
    cidrs.cache.subscribe(lambda _key, _stored: sync(), sync)


def system_objects(now: str, authority: str) -> Iterator[tuple[Resource, Object]]:
    """The objects that only a served cluster stores. `authority` is the certificate of the client CA."""
    for group, versions in API_GROUPS:
        if group in GROUP_PRIORITIES:
            yield from ((API_SERVICES, _api_service(group, version, now)) for version in versions)
    yield from ((PRIORITY_LEVELS, level) for level in priority_levels())
    yield from ((FLOW_SCHEMAS, schema) for schema in flow_schemas(now))
    yield SERVICE_CIDRS, _service_cidr(now)
    trusted = {"client-ca-file": authority, "requestheader-client-ca-file": authority, **PROXY_HEADERS}
    yield CONFIG_MAPS, _config_map("extension-apiserver-authentication", trusted)
    yield CONFIG_MAPS, _config_map("kube-apiserver-legacy-service-account-token-tracking", {"since": now[:DATE_LENGTH]})


def _api_service(group: str, version: str, now: str) -> Object:
    spec: Object = {"group": group} if group else {}
    spec |= {
        "version": version,
        "groupPriorityMinimum": GROUP_PRIORITIES[group],
        "versionPriority": VERSION_PRIORITIES.get((group, version), VERSION_PRIORITY),
    }
    text = "Local APIServices are always available"
    condition = {"type": "Available", "status": "True", "lastTransitionTime": now, "reason": "Local", "message": text}
    labels = {"kube-aggregator.kubernetes.io/automanaged": "onstart"}
    return {
        "metadata": {"name": f"{version}.{group}", "labels": labels},
        "spec": spec,
        "status": {"conditions": [condition]},
    }


def _service_cidr(now: str) -> Object:
    return {
        "metadata": {"name": "kubernetes", "finalizers": [FINALIZER]},
        "spec": {"cidrs": [str(SERVICE_NETWORK)]},
        "status": {"conditions": [ready_condition(now, is_ready=True)]},
    }


def _config_map(name: str, data: dict[str, str]) -> Object:
    return {"metadata": {"name": name, "namespace": "kube-system"}, "data": data}
