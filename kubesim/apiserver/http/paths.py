"""Parses the method and URL of a request, such as `/apis/apps/v1/namespaces/default/deployments/web/scale`.

Unlike upstream, it accepts HEAD for every resource, and repeated slashes at the start of a path. An unsupported
method always gets 405, before authorization.

Upstream: RequestInfoFactory in k8s.io/apiserver/pkg/endpoints/request/requestinfo.go.
"""

from collections.abc import Callable, Mapping
from typing import NamedTuple
from urllib.parse import quote, unquote

from kubesim.api.errors import MethodNotSupportedError
from kubesim.api.resources import BY_PLURAL, Resource
from kubesim.apiserver.auth.attributes import Attributes

NAMESPACES = "namespaces"
FIELD_NAME = "metadata.name"
NAMESPACE_SUBRESOURCES = ("status", "finalize")
UNKNOWN_METHOD = "the server does not allow this method on the requested resource"
WITH_NAME = {"GET": "get", "HEAD": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
WITHOUT_NAME = {"GET": "list", "HEAD": "list", "POST": "create", "DELETE": "deletecollection"}

# Finds a resource by (apiVersion, plural).
FindResource = Callable[[str, str], Resource | None]


class RequestInfo(NamedTuple):
    """What a URL names. `rest` is the raw path after the subresource, for a proxy."""

    resource: Resource
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    rest: str = ""
    watches: bool = False  # The deprecated form /api/v1/watch/….


def built_in(api_version: str, plural: str) -> Resource | None:
    """Finds a built-in resource."""
    return BY_PLURAL.get((api_version, plural))


def is_in_built_in_version(raw_path: str) -> bool:
    """Whether a path is in a built-in group version, where a 404 has a Status body instead of plain text."""
    parts = raw_path.strip("/").split("/")
    api_version = "/".join(parts[1:2] if parts[0] == "api" else parts[1:3])
    return parts[0] in ("api", "apis") and any(api_version == found for found, _ in BY_PLURAL)


def parse_path(raw_path: str, find: FindResource = built_in) -> RequestInfo | None:
    """Parses a resource URL. Returns None for any other path."""
    parts = [unquote(part) for part in raw_path.strip("/").split("/")]
    if parts[0] == "api" and len(parts) > 2:
        api_version = parts[1]
        parts = parts[2:]
    elif parts[0] == "apis" and len(parts) > 3:
        api_version = f"{parts[1]}/{parts[2]}"
        parts = parts[3:]
    else:
        return None
    watches = parts[0] == "watch" and len(parts) > 1
    if watches:
        parts = parts[1:]
    namespace = ""
    if parts[0] == NAMESPACES and len(parts) > 2 and parts[2] not in NAMESPACE_SUBRESOURCES:
        namespace = parts[1]
        parts = parts[2:]
    resource = find(api_version, parts[0])
    if resource is None or (namespace and not resource.namespaced) or "" in parts[:2]:
        return None
    name, subresource = [*parts, "", ""][1:3]
    if name and resource.namespaced and not namespace:
        return None
    rest = ""
    if extra := len(parts[3:]):
        before = raw_path.rstrip("/").rsplit("/", extra)[0]
        rest = raw_path[len(before) + 1 :]
    return RequestInfo(resource, namespace, name, subresource, rest, watches)


def proxied_url(target: RequestInfo, query: str) -> str:
    """The path and query that a proxy request forwards. Generated clients escape the slashes of that path."""
    path = quote(unquote(target.rest), safe="/$&+,:;=@")
    return f"/{path}?{query}" if query else f"/{path}"


def unrouted_attributes(method: str, raw_path: str, query: Mapping[str, str]) -> Attributes:
    """The authorization attributes of a non-resource URL, or of a resource that the server does not have."""

    def assume_resource(api_version: str, plural: str) -> Resource:
        group, _, version = api_version.rpartition("/")
        return Resource(group, version, "", plural, namespaced=f"/{NAMESPACES}/" in raw_path)

    target = parse_path(raw_path, assume_resource)
    verbs = WITH_NAME if target is not None and target.name else WITHOUT_NAME
    if target is None or method not in verbs:
        return Attributes("get" if method == "HEAD" else method.lower(), path=unquote(raw_path))
    verb = verb_of(method, target, query) if method == "GET" else verbs[method]
    resource = target.resource
    return Attributes(verb, target.namespace, resource.group, resource.plural, target.subresource, target.name)


def flag(text: str | None) -> bool:
    """A boolean query parameter is true if it is present, unless its value is 0 or false."""
    return text is not None and text.lower() not in ("0", "false")


def verb_of(method: str, target: RequestInfo, query: Mapping[str, str]) -> str:
    """The verb of a request, as authorization and audit name it."""
    verb = (WITH_NAME if target.name else WITHOUT_NAME).get(method)
    if verb is None and target.subresource == "proxy":
        return method.lower()  # Any method is proxied, but only the RBAC verb `*` authorizes it.
    if verb is None:
        raise MethodNotSupportedError(UNKNOWN_METHOD)
    if method in ("GET", "HEAD") and not target.subresource:
        if target.watches or (verb == "list" and flag(query.get("watch"))):
            return "watch"
    elif verb == "create" and target.name and not target.subresource:
        raise MethodNotSupportedError(UNKNOWN_METHOD)
    return verb
