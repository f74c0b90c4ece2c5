"""Decides which Ingresses the controller serves, and which of their rules a request matches.

Every host with a rule is a separate virtual server. An exact host wins over a wildcard, and a wildcard over
rules without a host; a request never falls through to a less specific host. Within a host, an exact path wins, then the
longest prefix. The type Prefix matches whole segments, so /shop does not match /shopping; ImplementationSpecific does.
A request that matches no path goes to the `defaultBackend` of the first Ingress with this host. An Ingress without
rules handles all other hosts. With `rewrite-target` or `use-regex`, all paths of the host are regular expressions.
"""

import re
from collections.abc import Collection, Iterable, Sequence

import msgspec

from kubesim.api.regexp import PatternError
from kubesim.api.regexp.limited import LimitedMatcher
from kubesim.api.regexp.searcher import Submatches
from kubesim.api.services import INGRESS_CLASS_ANNOTATION
from kubesim.api.stored import Object
from kubesim.flags.values import FALSE, TRUE
from kubesim.sim import Decision, Effect, Rule

CLASS = "nginx"
PREFIX = "nginx.ingress.kubernetes.io/"  # The prefix of ingress-nginx annotations.
GROUP = re.compile(r"\$(\d)")

SERVED = Rule(
    "ingress.served",
    Effect.SETTLED,
    brief="the controller of the class {served} serves it",
    text="The Ingress controller of the class {served} serves Ingress {name}.",
    controlled_by="spec.ingressClassName",
)
OTHER_CLASS = Rule(
    "ingress.other-class",
    Effect.REFUSES,
    brief="ignored: its class is {wanted}, not {served}",
    text="The Ingress controller ignores Ingress {name}, because its {field} is {wanted} and the controller serves "
    "only the class {served}.",
    remedy="An Ingress needs the class of a controller that runs in the cluster.",
    controlled_by="spec.ingressClassName",
)
CLASS_MISSING = Rule(
    "ingress.class-missing",
    Effect.REFUSES,
    brief="ignored: no IngressClass names this controller",
    text="The Ingress controller ignores Ingress {name}, because no IngressClass {wanted} names this controller.",
    remedy="Create the IngressClass {wanted} with `spec.controller: k8s.io/ingress-nginx`.",
    controlled_by="spec.ingressClassName",
)
NO_CLASS = Rule(
    "ingress.no-class",
    Effect.REFUSES,
    brief="ignored: it has no class, and {served} is not the default",
    text="The Ingress controller ignores Ingress {name}, because it has no spec.ingressClassName and IngressClass "
    "{served} is not the default class.",
    remedy="Set spec.ingressClassName to {served}.",
    controlled_by="spec.ingressClassName",
)


class Route(msgspec.Struct, frozen=True):
    """The backend for a host and a path. An empty `host` or `path` matches everything."""

    host: str
    path: str
    exact: bool
    namespace: str
    service: str
    port: int | str  # The Service port's number or name.
    ingress: str  # namespace/name
    rewrite: str = ""  # The path sent to the backend, with $1 for a group of `path`; "" keeps the request's path.
    redirects: str = "true"  # Redirect to HTTPS: "true" if there is a certificate, "force" always, "false" never.
    backend_tls: bool = False
    is_pattern: bool = False  # If set, all paths of its host are regular expressions.
    is_string_prefix: bool = False  # If set, `path` may end within a segment.

    @property
    def rule(self) -> str:
        """The host and the path: `shop.example/cart`."""
        return f"{self.host}{self.path or '/'}"

    def path_inside(self, path: str) -> str:
        """The path that the backend sees."""
        if not self.rewrite:
            return path
        asked, mark, query = path.partition("?")
        found = _match_start(LimitedMatcher(), self.path, asked)
        groups = [found.group(number) for number in range(len(found.slots) // 2)] if found is not None else []
        target = GROUP.sub(lambda match: groups[int(match[1])] if int(match[1]) < len(groups) else "", self.rewrite)
        if query and "?" in target:
            mark = "&"
        return f"{target}{mark}{query}"


def routes_of(ingresses: Iterable[Object]) -> list[Route]:
    """The routes of some Ingresses, the most specific first. On a tie, the older Ingress wins."""
    ordered = sorted(ingresses, key=age_order)
    found = [route for obj in ordered for route in _routes(obj)]
    hosts: dict[str, None] = {}
    for obj in ordered:
        found += _defaults(obj, hosts)
    return sorted(found, key=lambda route: (-host_rank(route.host), not route.exact, -len(route.path)))


def match_route(routes: Sequence[Route], host: str, path: str) -> Route | None:
    """The route for a request; None if no rule matches."""
    host = host.partition(":")[0].lower()
    path = path.partition("?")[0]
    server = next((route.host for route in routes if matches_host(route.host, host)), None)
    locations = [route for route in routes if route.host == server]
    if any(route.is_pattern for route in locations):
        by_length = sorted(locations, key=lambda route: -len(route.path))
        matcher = LimitedMatcher()
        return next((route for route in by_length if _match_start(matcher, route.path, path) is not None), None)
    return next((route for route in locations if _is_path(route, path)), None)


def decide_class(obj: Object, classes: Collection[str], *, by_default: bool) -> Decision:
    """Decides whether this controller serves an Ingress. `classes` are the IngressClasses that name the controller."""
    field, wanted = _class_of(obj)
    if not wanted:
        return SERVED(served=CLASS) if by_default else NO_CLASS(served=CLASS)
    served = classes if field == "spec.ingressClassName" else (CLASS,)
    if wanted in served:
        return SERVED(served=wanted)
    if not served:
        return CLASS_MISSING(wanted=wanted)
    return OTHER_CLASS(field=field, wanted=wanted, served=" or ".join(sorted(served)))


def _class_of(obj: Object) -> tuple[str, str]:
    """The field that names the class of an Ingress, and its value."""
    if name := (obj.get("spec") or {}).get("ingressClassName"):
        return "spec.ingressClassName", name
    annotations = obj["metadata"].get("annotations") or {}
    return f"annotation {INGRESS_CLASS_ANNOTATION}", annotations.get(INGRESS_CLASS_ANNOTATION, "")


def _routes(obj: Object) -> list[Route]:
    found = []
    for rule in (obj.get("spec") or {}).get("rules") or ():
        for path in (rule.get("http") or {}).get("paths") or ():
            if (backend := _backend(path["backend"])) is not None:
                route = _host_route(obj, rule.get("host", ""), backend)
                found.append(_with_path(route, obj, path.get("path") or "/", path.get("pathType", "Prefix")))
    return found


def _host_route(obj: Object, host: str, backend: tuple[str, int | str]) -> Route:
    """A route for all paths of a host."""
    namespace = obj["metadata"]["namespace"]
    redirects = "false" if _annotation(obj, "ssl-redirect") in FALSE else "true"
    if _annotation(obj, "force-ssl-redirect") in TRUE:
        redirects = "force"
    backend_tls = _annotation(obj, "backend-protocol").upper() == "HTTPS"
    key = f"{namespace}/{obj['metadata']['name']}"
    return Route(host, "", False, namespace, *backend, key, redirects=redirects, backend_tls=backend_tls)


def _with_path(route: Route, obj: Object, path: str, path_type: str) -> Route:
    rewrite = _annotation(obj, "rewrite-target")
    if rewrite == path:
        rewrite = ""
    is_pattern = bool(rewrite) or _annotation(obj, "use-regex") in TRUE
    if path_type == "Prefix" and not is_pattern:
        path = path.rstrip("/")
    return msgspec.structs.replace(
        route,
        path=path,
        exact=path_type == "Exact",
        rewrite=rewrite,
        is_pattern=is_pattern,
        is_string_prefix=path_type == "ImplementationSpecific",
    )


def _annotation(obj: Object, name: str) -> str:
    return str((obj["metadata"].get("annotations") or {}).get(PREFIX + name, ""))


def _defaults(obj: Object, hosts: dict[str, None]) -> list[Route]:
    """The routes to an Ingress's default backend. `hosts` are those already claimed by older Ingresses."""
    spec = obj.get("spec") or {}
    rules = [rule.get("host", "") for rule in spec.get("rules") or ()]
    new = [host for host in dict.fromkeys(rules) if host and host not in hosts] if rules else [""]
    hosts |= dict.fromkeys(rules)
    backend = _backend(spec.get("defaultBackend") or {})
    if backend is None:
        return []
    return [_host_route(obj, host, backend) for host in new]


def _backend(backend: Object) -> tuple[str, int | str] | None:
    service = backend.get("service")
    if not service:
        return None  # Resource backends are not supported.
    port = service.get("port") or {}
    return service["name"], port.get("name") or port.get("number", 0)


def age_order(obj: Object) -> tuple[str, str, str]:
    """Sorts the oldest Ingress first."""
    metadata = obj["metadata"]
    return metadata.get("creationTimestamp", ""), metadata["namespace"], metadata["name"]


def host_rank(host: str) -> int:
    """Higher for a more specific host."""
    if not host:
        return 0
    return 1 if host.startswith("*.") else 2


def matches_host(wanted: str, host: str) -> bool:
    """Whether the host of a rule, which may be a wildcard or empty, matches that of a request."""
    if wanted.startswith("*."):
        first, _, rest = host.partition(".")
        return bool(first) and rest == wanted[2:]
    return not wanted or wanted == host


def _match_start(matcher: LimitedMatcher, pattern: str, path: str) -> Submatches | None:
    try:
        return matcher.search(pattern, path, flags="i", anchored=True)
    except PatternError:
        return None


def _is_path(route: Route, path: str) -> bool:
    if route.exact:
        return path == route.path
    if route.is_string_prefix:
        return path.startswith(route.path)
    return not route.path or path == route.path or path.startswith(f"{route.path}/")
