"""Invariants of a settled cluster: caches match the store, and workloads, endpoints and proxies have converged.

They are checked at the end of a run or after `settle`, and compare etcd's history with what the watchers received.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from kubesim.api.conditions import condition
from kubesim.api.errors import InternalError, NotFoundError
from kubesim.api.meta import controller_of, field
from kubesim.api.resources import ENDPOINT_SLICES, PODS, REPLICA_SETS, SERVICES
from kubesim.api.services import HEADLESS_SERVICE, SERVICE_NAME, TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Options
from kubesim.apiserver.storage import etcd_prefix
from kubesim.client.informer import Informer, Selection
from kubesim.client.observer import kind_name
from kubesim.cluster import CONTROL_PLANE, SimCluster
from kubesim.controllers.endpoints.endpoint_slice_plan import MANAGED_BY, MANAGER
from kubesim.etcd import Event, EventType, WatchRequest, prefix_end
from kubesim.proxy.config import SERVICE_PROXY_NAME
from kubesim.proxy.table import Table
from kubesim.testing.checks.watching import Violation

REGISTRY = b"/registry/"
SHOWN_MAX = 5
CACHE_MATCHES = "an informer's cache matches the store in a settled cluster"


async def check_settled(cluster: SimCluster) -> list[Violation]:
    """Checks all invariants of a settled cluster, and returns the violations."""
    found: list[Violation] = []
    now = cluster.sim.clock.now()
    for owner, selection, informer in cluster.live_informers():
        found += [
            Violation(now, CACHE_MATCHES, owner, text)
            for text in await compare_with_store(cluster, selection, informer)
        ]
    found += [
        Violation(now, "dependents are deleted with their owner", f"{stored.object.get('kind')} {stored.key}", text)
        for stored, text in ownerless(cluster)
    ]
    broken = (*check_replica_sets(cluster), *check_endpoints(cluster), *check_proxies(cluster))
    found += [Violation(now, *each) for each in broken]
    found += [
        Violation(now, "no event is lost or repeated between list and watch", about, text)
        for about, text in await compare_with_history(cluster)
    ]
    return found


def is_delayed_cache(cluster: SimCluster, violation: Violation) -> bool:
    """Whether `late_events` explains a stale cache. Leases are renewed even in a settled cluster."""
    if violation.invariant != CACHE_MATCHES:
        return False
    if any(name == violation.about for name, _ in cluster.sim.network.latencies.seconds):
        return True
    hosts = cluster.faults.hosts.values()
    names = [violation.about, *(host.name for host in hosts if violation.about in host.processes)]
    return any(link.lag_seconds for (_, target), link in cluster.sim.network.links().items() if target in names)


async def compare_with_store(cluster: SimCluster, selection: Selection, informer: Informer) -> list[str]:
    """How one informer's cache differs from a fresh list."""
    options = Options(label_selector=selection.label_selector, field_selector=selection.field_selector)
    try:
        result = await cluster.client.list(selection.resource, selection.namespace, options)
    except NotFoundError:
        return []  # Its CustomResourceDefinition was deleted.
    except InternalError as error:
        if "conversion webhook" in str(error):
            return []  # The informer cannot read these objects either.
        raise
    fresh = {stored.key: stored.revision for stored in result.items}
    cached = {stored.key: stored.revision for stored in informer.list()}
    if fresh == cached:
        return []
    keys = sorted({*fresh, *cached})
    different = [key for key in keys if fresh.get(key) != cached.get(key)]
    return [
        f"{informer.resource.plural} {key}: cached at {cached.get(key)}, stored at {fresh.get(key)}"
        for key in different[:SHOWN_MAX]
    ]


def ownerless(cluster: SimCluster) -> Iterable[tuple[Stored, str]]:
    """Objects that are not being deleted although all their owners are gone."""
    if not is_running(cluster, "garbage-collector-controller"):
        return
    observer = cluster.observer
    everything = [stored for known in observer.latest.values() for stored in known.values()]
    uids = {stored.uid for stored in everything}
    resources = {each.gvk: each for each in observer.resources if kind_name(each) not in observer.shared_kinds}

    def is_gone(owner: Object, dependent: Stored) -> bool:
        resource = resources.get((owner["apiVersion"], owner["kind"]))
        if resource is None or (resource.namespaced and not dependent.namespace):
            return False  # It is not observed, or the garbage collector cannot resolve it.
        return owner["uid"] not in uids

    for stored in sorted(everything, key=lambda item: item.revision):
        owners: list[Object] = stored.object["metadata"].get("ownerReferences") or []
        if owners and not is_terminating(stored.object) and all(is_gone(owner, stored) for owner in owners):
            yield stored, f"its owner {owners[0]['kind']} {owners[0]['name']} is gone"


async def compare_with_history(cluster: SimCluster) -> list[tuple[str, str]]:
    """Checks that the observer received every revision since its list exactly once.

    Revisions between a broken watch and the following relist may be missing. Those up to an etcd restore are not
    checked: etcd reuses them, and watchers that have passed them miss the new events.
    """
    observer = cluster.observer
    informers = {etcd_prefix(resource): observer.informers.of(resource) for resource in observer.resources}
    written: dict[tuple[int, bool], list[str]] = {}  # (revision, whether it deletes) -> keys that are observed.
    excused: set[int] = set()
    restores = [record.fields["before"] for record in cluster.sim.trace.records if record.event == "etcd_restored"]
    for event in await events_since(cluster, max([observer.began_at, *restores])):
        key = event.kv.key.decode()
        revision = event.kv.mod_revision
        informer = next((known for prefix, known in informers.items() if key.startswith(prefix)), None)
        if informer is not None:
            written.setdefault((revision, event.type is EventType.DELETE), []).append(key)
            if is_within(informer.gaps, revision):
                excused.add(revision)
    found: list[tuple[str, str]] = []
    for (revision, is_deletion), keys in written.items():
        times = (observer.deleted if is_deletion else observer.seen).get(revision, 0)
        if times > len(keys) or (times < len(keys) and revision not in excused):
            what = f"revision {revision} ({'DELETE' if is_deletion else 'PUT'})"
            found.append((keys[0], f"{what} arrived {times} times instead of {len(keys)}"))
    return found[:SHOWN_MAX]


async def events_since(cluster: SimCluster, revision: int) -> list[Event]:
    """What etcd wrote after `revision`, as far as it is not compacted."""
    revision = max(revision, cluster.etcd.store.compacted_revision)
    if revision >= cluster.etcd.store.revision:
        return []  # A watch would wait for the future.
    watch = cluster.etcd.watch(WatchRequest(REGISTRY, prefix_end(REGISTRY), start_revision=revision + 1))
    watch.request_progress()
    events: list[Event] = []
    while (response := await watch.next()).events:
        events += response.events
    watch.cancel()
    return events


def is_within(gaps: Sequence[tuple[int, int]], revision: int) -> bool:
    """Whether a revision is in one of these ranges, which exclude their start."""
    return any(after < revision <= until for after, until in gaps)


# Invariants of kube-proxy in a settled cluster: every connected node has up-to-date rules.
#
# So no proxy routes traffic to a deleted Pod, even after a network partition.

CURRENT = "a connected kube-proxy has rules for all current Services and endpoints"
SERVED = "no Pod is served by a proxy after it was removed"
PROXIES_SHOWN_MAX = 5


def check_proxies(cluster: SimCluster) -> Iterator[tuple[str, str, str]]:
    """Yields the invariant, the kube-proxy and the details of each violation."""
    known: list[Table] = []
    for node, kernel in cluster.pod_network.kernels.items():
        table = kernel.table
        if not is_connected(cluster, node) or any(table is other for other in known):
            continue
        if cluster.pod_network.late_nodes.is_late(f"kube-proxy/{node}"):
            continue
        known.append(table)
        for text in list(differences(cluster, table))[:PROXIES_SHOWN_MAX]:
            yield CURRENT, f"kube-proxy/{node}", text
        for text in list(stale_endpoints(cluster, table))[:PROXIES_SHOWN_MAX]:
            yield SERVED, f"kube-proxy/{node}", text


def is_connected(cluster: SimCluster, node: str) -> bool:
    """Whether a node's kube-proxy is running and can reach the API server."""
    name = f"kube-proxy/{node}"
    network = cluster.sim.network
    process = cluster.pod_network.proxy_process(node)
    if process is None or not process.is_running:
        return False
    return not (network.is_cut("apiserver", name) or network.is_cut(name, "apiserver"))


def differences(cluster: SimCluster, table: Table) -> Iterator[str]:
    """How a table differs from the objects in the API."""
    services: dict[str, int] = {}
    slices: dict[str, int] = {}
    for entry in table.entries():
        if entry.service is not None:
            services[entry.service.key] = entry.service.revision
        slices |= {key: stored.revision for key, stored in entry.slices.items()}
    for resource, found in ((SERVICES, services), (ENDPOINT_SLICES, slices)):
        wanted = {each.key: each.revision for each in cluster.all(resource) if is_ours(each)}
        for key in sorted({*wanted, *found}):
            if wanted.get(key) != found.get(key):
                yield f"{resource.plural} {key}: known at {found.get(key)}, stored at {wanted.get(key)}"


def stale_endpoints(cluster: SimCluster, table: Table) -> Iterator[str]:
    """Endpoints whose Pod is gone and that no EndpointSlice lists (the EndpointSlice controller may be down)."""
    listed = {
        (stored.namespace, (entry.get("targetRef") or {}).get("name", ""))
        for stored in cluster.all(ENDPOINT_SLICES)
        for entry in stored.object.get("endpoints") or ()
    }
    for entry in table.entries():
        for port in entry.ports:
            for endpoint in entry.endpoints(port):
                if not endpoint.pod or (port.namespace, endpoint.pod) in listed:
                    continue
                if cluster.get(PODS, f"{port.namespace}/{endpoint.pod}") is None:
                    yield f"{port.name} → {endpoint.address}: there is no Pod {endpoint.pod}"


def is_ours(stored: Stored) -> bool:
    """Whether kube-proxy handles an object. It ignores EndpointSlices without a Service name."""
    labels = stored.object["metadata"].get("labels") or {}
    if stored.object.get("kind") != "EndpointSlice":
        return SERVICE_PROXY_NAME not in labels
    return HEADLESS_SERVICE not in labels and bool(labels.get("kubernetes.io/service-name"))


# Invariants of workloads in a settled cluster: no surplus Pods, and no endpoint without a Pod.

Broken = tuple[str, str, str]  # Invariant, about, text.


def check_replica_sets(cluster: SimCluster) -> Iterator[Broken]:
    """A ReplicaSet may have too few Pods, for lack of capacity, but never too many."""
    # If the built-in controller is disabled, the Pods come from the controller that is under test.
    is_replaced = "replicaset-controller" in cluster.without or "controller-manager" in cluster.without
    if not is_replaced and not is_running(cluster, "replicaset-controller"):
        return
    active: dict[str, int] = {}
    for pod in cluster.all(PODS):
        owner = controller_of(pod.object)
        if owner is not None and is_active(pod.object):
            active[owner["uid"]] = active.get(owner["uid"], 0) + 1
    for replica_set in cluster.all(REPLICA_SETS):
        wanted = replica_set.object["spec"].get("replicas", 1)
        count = active.get(replica_set.uid, 0)
        if count > wanted and not is_terminating(replica_set.object):
            about = f"ReplicaSet {replica_set.key}"
            yield "a settled ReplicaSet has no more Pods than spec.replicas", about, f"{count} instead of {wanted}"


def check_endpoints(cluster: SimCluster) -> Iterator[Broken]:
    """The ready endpoints of a Service with a selector are the ready Pods that it selects."""
    if not is_running(cluster, "endpointslice-controller"):
        return
    for service in cluster.all(SERVICES):
        selector = service.object["spec"].get("selector")
        if not publishes_ready_pods(service.object):
            continue
        ready = {
            pod.name
            for pod in cluster.all(PODS)
            if pod.namespace == service.namespace and is_ready(pod.object) and is_selected(selector, pod.object)
        }
        published = set(ready_endpoints(cluster, service.namespace, service.name))
        if published != ready:
            text = f"ready Pods: {listed(ready)}; ready endpoints: {listed(published)}"
            yield "the endpoints of a settled Service are its ready Pods", f"Service {service.key}", text


def publishes_ready_pods(service: Object) -> bool:
    """Whether the EndpointSlice controller lists exactly the ready Pods of a Service as ready."""
    spec = service["spec"]
    if spec.get("publishNotReadyAddresses") or spec.get("type") == "ExternalName":
        return False
    return bool(spec.get("selector")) and not is_terminating(service)


def is_managed_slice(endpoint_slice: Object, service: str) -> bool:
    """Whether the EndpointSlice controller maintains an EndpointSlice for the Service of this name."""
    labels: Mapping[str, str] = endpoint_slice["metadata"].get("labels") or {}
    return labels.get(SERVICE_NAME) == service and labels.get(MANAGED_BY) == MANAGER


def ready_endpoints(cluster: SimCluster, namespace: str, service: str) -> Iterator[str]:
    """The names of the Pods behind the ready endpoints of a Service."""
    for item in cluster.all(ENDPOINT_SLICES):
        if item.namespace == namespace and is_managed_slice(item.object, service):
            for endpoint in item.object.get("endpoints") or ():
                if (endpoint.get("conditions") or {}).get("ready"):
                    yield (endpoint.get("targetRef") or {}).get("name", "")


def is_active(pod: Object) -> bool:
    """Whether a Pod counts for its ReplicaSet: it is neither finished nor terminating."""
    has_ended = (pod.get("status") or {}).get("phase") in TERMINAL_PHASES
    return not has_ended and not is_terminating(pod)


def is_terminating(obj: Object) -> bool:
    """Whether an object is being deleted."""
    return bool(obj["metadata"].get("deletionTimestamp"))


def is_ready(pod: Object) -> bool:
    """Whether a Pod is Ready, has an IP address and is not terminating."""
    return is_active(pod) and bool(field(pod, "status.podIP")) and condition(pod, "Ready").get("status") == "True"


def is_selected(selector: Mapping[str, str], pod: Object) -> bool:
    """Whether the labels of a Pod match a Service's selector."""
    labels = pod["metadata"].get("labels") or {}
    return all(labels.get(name) == value for name, value in selector.items())


def listed(names: Iterable[str]) -> str:
    """Names in a sentence."""
    return ", ".join(sorted(names)) or "none"


def is_running(cluster: SimCluster, controller: str) -> bool:
    """Whether a built-in controller is running."""
    found = cluster.faults.hosts[CONTROL_PLANE].processes.get("controller-manager")
    return found is not None and found.is_running and controller not in cluster.without
