"""Decides the calls of a draft, and records why a workload does not call another one that it refers to."""

import re
from collections.abc import Collection, Iterator, Mapping
from enum import Enum, auto
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.containers.known_images import known_image
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.drafts.application import Application, namespace_of, tcp_ports
from kubesim.drafts.errors import DraftError
from kubesim.drafts.named_hosts import NamedHost, named_hosts
from kubesim.drafts.roles import Role
from kubesim.importing.compose.objects.context import Context
from kubesim.importing.compose.project import ComposeProject
from kubesim.importing.compose.schema import Service
from kubesim.runtime.handler_sockets import CALLS_MAX, DEPTH_MAX
from kubesim.testing.applications.model.workloads import Workload

ROUTE_KINDS = ("Ingress", "HTTPRoute", "IngressRoute", "Route", "VirtualService")
BACKEND_FIELDS = (
    "backend",
    "service",
    "services",
    "backendRefs",
    "to",
    "destination",
)  # Where those kinds name a Service.
TRAEFIK_ROUTE = "traefik.http.routers."
DEPENDS_ON = "depends_on"
PUBLISHED = 1
ROUTED = 2


class Obstacle(Enum):
    """Why a reference is not a call."""

    NO_PODS = auto()
    NO_PORT = auto()
    OTHER_PORT = auto()
    KNOWN_CALLER = auto()
    DESCRIBED_CALLER = auto()
    NO_DEPENDS_ON = auto()
    NO_NETWORK = auto()
    CYCLE = auto()
    LISTED = auto()
    SHARED = auto()
    TOOL = auto()
    COPY = auto()


class Link(NamedTuple):
    """`depends_on` or a setting of the caller refers to the callee. It is a call unless it has obstacles."""

    caller: Workload
    callee: Workload
    origin: str  # `depends_on`, the name of a variable, or "an argument".
    address: str  # HOST:PORT, with the word PORT if there is none.
    obstacles: tuple[Obstacle, ...] = ()


class Wiring(NamedTuple):
    """What the source says about the connections of its workloads."""

    is_compose: bool
    links: list[Link]
    exposure: dict[Workload, int]  # ROUTED behind an Ingress, PUBLISHED with a port outside the cluster, or 0.
    copies: dict[Workload, list[Workload]]  # All workloads with the same program and settings, including itself.


def explain_call(link: Link) -> str:
    """The reason for a call."""
    return f"{link.caller.name} calls {link.address}, because {link.origin} names it."


def wire_manifests(objects: list[Object]) -> tuple[list[Object], Wiring]:
    """Adds a call for each Service that a setting names. Raises DraftError if the calls exceed a limit."""
    application = Application(objects)
    routed = {each for obj in objects if obj["kind"] in ROUTE_KINDS for each in _routed_by(application, obj)}
    exposure = {each: ROUTED if each in routed else _exposure_of(application, each) for each in application.templates}
    calls = _call_graph(application)
    links: list[Link] = []
    waiting = sorted(application.templates, key=lambda each: -exposure[each])
    while waiting:  # From the entries inwards, so that of two opposite calls the one back to the entry is left out.
        caller = waiting.pop(0)
        for link in _named_links(application, caller, is_entry=bool(exposure[caller])):
            if not link.obstacles and caller in _reached_from(link.callee, calls):
                links.append(link._replace(obstacles=(Obstacle.CYCLE,)))
            elif link.obstacles or link.callee not in calls[caller]:
                links.append(link)
                calls[caller] += [] if link.obstacles else [link.callee]
        waiting.sort(key=lambda each: (-exposure[each], not any(each in called for called in calls.values())))
    copies = _copies_in(application, links, {})
    links = _without_further_copies(links, copies)
    addresses = {each.caller: _addresses_called(links, each.caller) for each in links if not each.obstacles}
    return _wired(application, Wiring(False, links, exposure, copies), addresses)


def wire_compose(objects: list[Object], project: ComposeProject) -> tuple[list[Object], Wiring]:
    """Keeps the calls of the conversion, except those to tools and to further copies. Raises DraftError."""
    application = Application(objects)
    by_name = {each.name: each for each in application.templates}
    workloads = {name: by_name[own] for name, own in Context(project).names.items() if own in by_name}
    services = {workload: project.services[name] for name, workload in workloads.items()}
    links = []
    for caller, service in services.items():
        declared = [workloads[name] for name in service.depends_on if name in workloads]
        hosts = named_hosts(application, caller, application.containers(caller))
        named = {callee: each.label for each in hosts for callee in application.behind(each.service)}
        for callee, origin in (named | dict.fromkeys(declared, DEPENDS_ON)).items():
            networks = [set(services[each].networks) or {"default"} for each in (caller, callee)]
            port = _main_port(application, application.services_of(callee)[0])
            found = _obstacles_of(application, caller, callee, is_described=_is_described(service))
            found += [] if port else [Obstacle.NO_PORT]
            found += [] if networks[0] & networks[1] else [Obstacle.NO_NETWORK]
            is_automatic = {Obstacle.KNOWN_CALLER, Obstacle.DESCRIBED_CALLER}.isdisjoint(found)
            found += [Obstacle.NO_DEPENDS_ON] if is_automatic and callee not in declared else []
            obstacles = (Obstacle.TOOL,) if Obstacle.TOOL in found else tuple(found)
            links.append(Link(caller, callee, origin, f"{callee.name}:{port or 'PORT'}", obstacles))
    exposure = {
        each: ROUTED if any(key.startswith(TRAEFIK_ROUTE) for key in service.labels) else int(bool(service.ports))
        for each, service in services.items()
    }
    builds = {each: repr(service.build) for each, service in services.items() if service.build is not None}
    copies = _copies_in(application, links, builds)
    links = _without_further_copies(links, copies)
    converted = {each: application.calls(each) for each in services if not _is_described(services[each])}
    kept = {each: [one for one in converted[each] if one in _addresses_called(links, each)] for each in converted}
    changed = {each: calls for each, calls in kept.items() if calls != converted[each]}
    return _wired(application, Wiring(True, links, exposure, copies), changed)


def _is_described(service: Service) -> bool:
    return BEHAVIOUR_ANNOTATION in {**service.labels, **service.deploy.labels, **service.annotations}


def _wired(
    application: Application, wiring: Wiring, calls: Mapping[Workload, list[str]]
) -> tuple[list[Object], Wiring]:
    wired = application.with_calls(calls)
    _check_limits(_call_graph(wired))
    return list(wired.objects), wiring


def _without_further_copies(links: list[Link], copies: Mapping[Workload, list[Workload]]) -> list[Link]:
    """A request needs only one copy of a program, so a workload calls only the first."""
    kept: list[Link] = []
    for link in links:
        called = (each.callee for each in kept if each.caller == link.caller and not each.obstacles)
        is_further = not link.obstacles and not set(copies[link.callee]).isdisjoint(called)
        kept.append(link._replace(obstacles=(Obstacle.COPY,)) if is_further else link)
    return kept


def _addresses_called(links: list[Link], caller: Workload) -> list[str]:
    return list(dict.fromkeys(each.address for each in links if each.caller == caller and not each.obstacles))


def _named_links(application: Application, caller: Workload, *, is_entry: bool) -> Iterator[Link]:
    containers = application.unknown_servers(caller) or application.containers(caller)
    for named in named_hosts(application, caller, containers):
        ports = tcp_ports(named.service)
        port = named.port if named.port in ports else _main_port(application, named.service)
        for callee in application.behind(named.service):
            found = _obstacles_of(application, caller, callee, is_described=bool(application.behavior(caller)))
            found += _obstacles_in(named, ports, may_be_shared=not (is_entry or application.role(callee).stores_data))
            yield Link(caller, callee, named.label, f"{named.host}:{port or 'PORT'}", tuple(found))


def _obstacles_of(
    application: Application, caller: Workload, callee: Workload, *, is_described: bool
) -> list[Obstacle]:
    if application.role(callee) is Role.TOOL:
        return [Obstacle.TOOL]
    if field(application.get(callee.kind, callee.namespace, callee.name) or {}, "spec.replicas") == 0:
        return [Obstacle.NO_PODS]
    if is_described:
        return [Obstacle.DESCRIBED_CALLER]
    return [] if application.unknown_servers(caller) else [Obstacle.KNOWN_CALLER]


def _obstacles_in(named: NamedHost, ports: list[int], *, may_be_shared: bool) -> list[Obstacle]:
    applies = {
        Obstacle.NO_PORT: not ports,
        Obstacle.OTHER_PORT: bool(ports) and named.port not in (None, *ports),
        Obstacle.LISTED: named.is_listed,
        Obstacle.SHARED: named.is_shared and may_be_shared,
    }
    return [each for each in applies if applies[each]]


def _main_port(application: Application, service: Object) -> int:
    """The well-known port of the image behind a Service, or else its first one; 0 if it has none."""
    ports = tcp_ports(service)
    images = [known_image(application.containers(each)[0]["image"]) for each in application.behind(service)]
    return next(iter([*(port for known in images if known for port in known.ports if port in ports), *ports]), 0)


def _exposure_of(application: Application, workload: Workload) -> int:
    types = {field(each, "spec.type") for each in application.services_of(workload)}
    ports = (port for each in application.containers(workload) for port in each.get("ports") or ())
    return PUBLISHED if types & {"NodePort", "LoadBalancer"} or any(each.get("hostPort") for each in ports) else 0


def _routed_by(application: Application, route: Object) -> Iterator[Workload]:
    for host in _backends_in(route.get("spec"), is_backend=False):
        yield from application.behind(application.service_at(host, namespace_of(route)))


def _backends_in(value: object, *, is_backend: bool) -> Iterator[str]:
    if isinstance(value, list):
        for each in value:
            yield from _backends_in(each, is_backend=is_backend)
    elif isinstance(value, dict):
        if is_backend:
            yield str(value.get("name") or value.get("host") or value.get("serviceName"))
        for key, each in value.items():
            yield from _backends_in(each, is_backend=key in BACKEND_FIELDS)


def _copies_in(
    application: Application, links: list[Link], builds: Mapping[Workload, str]
) -> dict[Workload, list[Workload]]:
    """Copies run the same command in the same image, with the same variables or with numbered names.

    They also refer to the same workloads.
    Two stores of one image hold different data, so they are no copies. Nor is a caller a copy of its callee.
    """
    linked = [{each.caller, each.callee} for each in links]

    def program(workload: Workload) -> list[object]:
        containers = application.containers(workload)
        return [(builds.get(workload, each["image"]), each.get("command"), each.get("args")) for each in containers]

    def callees(workload: Workload) -> set[Workload]:
        return {each.callee for each in links if each.caller == workload}

    def settings(workload: Workload) -> list[object]:
        return [(each.get("env"), each.get("envFrom"), each.get("ports")) for each in application.containers(workload)]

    def are_copies(one: Workload, other: Workload) -> bool:
        if {one, other} in linked or application.role(one).stores_data or program(one) != program(other):
            return one == other
        is_alike = re.sub(r"\d", "", one.name) == re.sub(r"\d", "", other.name) or settings(one) == settings(other)
        return is_alike and callees(one) == callees(other)

    return {one: [each for each in application.templates if are_copies(one, each)] for one in application.templates}


def _call_graph(application: Application) -> dict[Workload, list[Workload]]:
    return {
        caller: [callee for call in application.calls(caller) for callee in application.called(caller, call)]
        for caller in application.templates
    }


def _reached_from(start: Workload, calls: Mapping[Workload, list[Workload]]) -> Collection[Workload]:
    reached = [start]
    for each in reached:
        reached += [callee for callee in dict.fromkeys(calls[each]) if callee not in reached]
    return reached


def _check_limits(calls: Mapping[Workload, list[Workload]]) -> None:
    """Counts the calls of one request, tier by tier. A run reports a cycle itself."""
    for entry in calls:
        if any(each in _reached_from(callee, calls) for each in _reached_from(entry, calls) for callee in calls[each]):
            continue
        tier = calls[entry]
        total = 0
        depth = 0
        while tier:
            total += len(tier)
            depth += 1
            if total > CALLS_MAX or depth > DEPTH_MAX:
                limit = f"{CALLS_MAX} calls" if total > CALLS_MAX else f"{DEPTH_MAX} tiers"
                raise DraftError(
                    f"one request to {entry.name} exceeds kubesim's limit of {limit}; "
                    f"choose fewer calls with {BEHAVIOUR_ANNOTATION} (see `kubesim manual own-application`)"
                )
            tier = [callee for each in tier for callee in calls[each]]
