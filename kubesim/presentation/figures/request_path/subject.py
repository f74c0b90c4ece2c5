"""Chooses the Services, the clients and the requests that the figure is about."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from kubesim.api.meta import field
from kubesim.api.services import SERVICE_NAME, is_endpoint_ready, pod_labels, selects
from kubesim.api.stored import Object
from kubesim.api.traffic import AT_INGRESS
from kubesim.presentation.figures.cluster_state import ClusterState, kind_of
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.figures.request_path.request_log import (
    DNS_SERVICE,
    OUTSIDE,
    FlowHistory,
    Request,
    RequestLog,
    namespace_of,
)
from kubesim.presentation.figures.request_path.trails import uses_ingress
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.picture.entries import short
from kubesim.sim import Effect

if TYPE_CHECKING:
    from kubesim.addons.ingress_routes import Route

SERVICES_MAX = 2
FLOWS_MAX = 2
API_SERVICE = "Service default/kubernetes"
CONTROLLER_LABELS = {"app.kubernetes.io/name": "ingress-nginx", "app.kubernetes.io/component": "controller"}


class Subject(NamedTuple):
    """What one state of the figure shows."""

    focus: Focus
    named: list[str]  # The existing objects in the stop's `show`, or else those that it has selected.
    services: list[str]
    clients: list[str]
    flows: list[FlowHistory]
    drawn: list[Request | None]  # For each flow, the request whose trail is drawn.
    sending: Request | None = None  # The request that is still travelling.

    @property
    def requests(self) -> list[Request]:
        """The requests whose trails are drawn."""
        return list(filter(None, self.drawn))

    @property
    def is_chosen(self) -> bool:
        """Whether an author has chosen the objects."""
        return any(map(is_target, self.focus.shown))


def subject_of(cluster: ClusterState, log: RequestLog, focus: Focus) -> Subject:
    """Chooses from the stop's objects; without any, from the latest requests; without any, what is broken or new."""
    targets = [key for each in filter(is_target, focus.shown) for key in find_target(each, cluster.keys())]
    named = list(filter(cluster.get, dict.fromkeys(targets or focus.objects)))
    services = _named_services(cluster, named)[:SERVICES_MAX]
    flows = _flows(
        [each for each in log.histories() if services or not _is_obsolete(cluster, each)], services, focus.actor
    )
    drawn = [_drawn(each, focus) for each in flows]
    if (traced := _with_cause(flows, drawn)) and not (targets and len(services) == SERVICES_MAX):
        flows = traced
        services = []
        drawn = [_drawn(each, focus) for each in flows]
    services = services or list(dict.fromkeys(filter(None, map(_service_of, flows))))
    is_direct = any(each.latest.pod and not uses_ingress(each.latest.path) for each in flows)
    if not (services or targets or is_direct):
        services = sorted(user_services(cluster), key=lambda key: _is_broken(cluster, key))[-1:]
    clients = [each.client for each in flows]
    if OUTSIDE in clients or (OUTSIDE in focus.shown and not clients):
        clients = [OUTSIDE]
    elif targets and len(flows) < FLOWS_MAX:
        clients += [key for key in named if _is_client(cluster, key, services)]
    return Subject(focus, named, services, list(dict.fromkeys(clients))[:FLOWS_MAX], flows, drawn)


def _named_services(cluster: ClusterState, named: Sequence[str]) -> list[str]:
    services = [key for key in named if kind_of(key) == "Service" and key != DNS_SERVICE]
    services += map(backend_of, routes(cluster, [key for key in named if kind_of(key) == "Ingress"]))
    if services or not named:
        return list(dict.fromkeys(services))
    return [each for each in user_services(cluster) if any(is_selected(cluster, each, key) for key in named)]


def _flows(histories: Sequence[FlowHistory], services: Sequence[str], actor: str) -> list[FlowHistory]:
    flows = [each for each in histories if not services or _service_of(each) in ("", *services)]
    if len(services) == SERVICES_MAX and any(each.actor for each in flows) and any(map(_is_call, flows)):
        # The traffic and its calls connect the two tiers, unlike an init container's or a health check's requests.
        flows = [each for each in flows if each.actor or _is_call(each)]
    flows.sort(key=lambda each: (not actor or each.actor != actor, _is_call(each)))
    on_one_side = [each for each in flows if (each.client == OUTSIDE) == (flows[0].client == OUTSIDE)]
    return sorted(on_one_side[:FLOWS_MAX], key=lambda each: (_is_call(each), each.number))


def _is_call(flow: FlowHistory) -> bool:
    return flow.latest.path.is_call


def _with_cause(flows: Sequence[FlowHistory], drawn: Sequence[Request | None]) -> list[FlowHistory]:
    """The first flow whose request has failed in a later tier, and the calls of that tier; none if there is none."""
    for flow, request in zip(flows, drawn, strict=True):
        if request and request.path.call and flow.cause and flow.cause is not flow:
            return [flow.cause] if flow.client == OUTSIDE else [flow, flow.cause]
    return []


def _is_obsolete(cluster: ClusterState, flow: FlowHistory) -> bool:
    """Whether its Service has been deleted since its latest request."""
    return bool(flow.latest.service) and not flow.current_count and cluster.get(flow.latest.service) is None


def _service_of(flow: FlowHistory) -> str:
    """A request that matches no Ingress rule has passed only the Service of the controller."""
    path = flow.latest.path
    return "" if uses_ingress(path) and not path.ingress else flow.latest.service


def _drawn(flow: FlowHistory, focus: Focus) -> Request | None:
    """Returns the latest request that shows what the stop highlights, or else the latest one."""
    current = flow.current()
    # The paths of calls are a sample, so they can be older than all results.
    marks_failure = focus.mark == "failure" and any(result.failure for _, result in flow.results.entries)
    marked = [each for each in current if each.pod in focus.objects or (marks_failure and each.result.failure)]
    return next(iter(marked or flow.like_last_result() or current), None)


def _is_broken(cluster: ClusterState, service: str) -> bool:
    return any(each.rule.effect is not Effect.SETTLED for each in cluster.decisions(service))


def _is_client(cluster: ClusterState, key: str, services: Sequence[str]) -> bool:
    if kind_of(key) not in ("Pod", "Node") or is_controller(cluster, key):
        return False
    return not any(is_selected(cluster, each, key) for each in services)


def user_services(cluster: ClusterState) -> list[str]:
    """Returns the Services of applications, oldest first."""
    return [key for key in cluster.all("Service") if key != API_SERVICE and not is_controller(cluster, key)]


def is_controller(cluster: ClusterState, key: str) -> bool:
    """Whether an object belongs to the ingress controller."""
    return CONTROLLER_LABELS.items() <= labels_of(cluster, key).items()


def labels_of(cluster: ClusterState, key: str) -> Mapping[str, str]:
    """Returns the labels of an object; for a workload, those of its Pod template."""
    return pod_labels(cluster.get(key) or {})


def is_selected(cluster: ClusterState, service: str, key: str) -> bool:
    """Whether a Service selects a Pod, or the Pods of a workload."""
    return selects(cluster.get(service) or {}, namespace_of(key), labels_of(cluster, key))


def endpoints_of(cluster: ClusterState, service: str) -> dict[str, bool]:
    """Returns for each Pod in the EndpointSlices of a Service whether it is ready."""
    namespace = namespace_of(service)
    return {
        f"Pod {namespace}/{field(endpoint, 'targetRef.name') or ''}": is_endpoint_ready(endpoint)
        for each in _slices_of(cluster, service)
        for endpoint in each.get("endpoints") or ()
    }


def target_ports(cluster: ClusterState, service: str, port: Object) -> list[int]:
    """Returns the numbers that the EndpointSlices have for a port. There are none for a name that no Pod has."""
    ports = (each for found in _slices_of(cluster, service) for each in found.get("ports") or ())
    return [each.get("port", 0) for each in ports if each.get("name", "") == port.get("name", "")]


def used_port(cluster: ClusterState, request: Request) -> Object | None:
    """Returns the port of its Service that a request has used. An ingress controller connects to the target port."""
    path = request.path
    ports: Sequence[Object] = field(cluster.get(request.service) or {}, "spec.ports") or ()
    if path.hop == AT_INGRESS and path.ingress:
        return None
    if path.ingress:
        return next((each for each in ports if path.target_port in target_ports(cluster, request.service, each)), None)
    return next((each for each in ports if path.port in (each["port"], each.get("nodePort"))), None)


def _slices_of(cluster: ClusterState, service: str) -> list[Object]:
    return [
        each
        for key, each in cluster.of_kind("EndpointSlice").items()
        if namespace_of(key) == namespace_of(service) and labels_of(cluster, key).get(SERVICE_NAME) == short(service)
    ]


def routes(cluster: ClusterState, ingresses: Sequence[str]) -> list[Route]:
    """Returns the rules of Ingresses, ordered by host and path."""
    if not ingresses:
        return []
    from kubesim.addons.ingress_routes import routes_of  # Most clusters have no Ingress.

    return sorted(routes_of(filter(None, map(cluster.get, ingresses))), key=lambda each: each.rule)


def backend_of(route: Route) -> str:
    """Returns the key of the Service to which a rule leads."""
    return f"Service {route.namespace}/{route.service}"


def first_with(keys: Sequence[str], important: Sequence[str], count: int) -> list[str]:
    """Returns `count` keys in their order: the important ones, and the first of the others."""
    chosen = list(dict.fromkeys([*(key for key in important if key in keys), *keys[:count]]))[:count]
    return [key for key in keys if key in chosen]
