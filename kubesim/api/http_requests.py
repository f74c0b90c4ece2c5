"""From a `Request` to HTTP: method, path, query, headers, body.

Upstream: k8s.io/client-go/rest/request.go.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import quote

from kubesim.api import json_codec
from kubesim.api.errors import BadRequestError
from kubesim.api.extension import CUSTOM_METRICS_GROUP
from kubesim.api.wire import Options, Request

JSON_TYPE = "application/json"
METHODS = {
    "get": "GET", "list": "GET", "watch": "GET", "create": "POST", "update": "PUT", "patch": "PATCH",
    "delete": "DELETE", "deletecollection": "DELETE",
}  # fmt: skip
WRITES = ("create", "update", "patch")
COLLECTIONS = ("list", "watch", "deletecollection")

Query = list[tuple[str, str]]


class HttpRequest(NamedTuple):
    """An HTTP request without credentials. `path` is relative to the server's URL."""

    method: str
    path: str
    query: Query
    headers: dict[str, str]
    body: bytes | None


def http_request(request: Request) -> HttpRequest:
    """The HTTP request for a `Request` with any verb. Raises BadRequestError if it lacks a required name."""
    if not request.name and request.verb in ("get", "update", "patch", "delete"):
        raise BadRequestError("resource name may not be empty")  # The path would address the whole collection.
    headers = {"Accept": JSON_TYPE, "User-Agent": request.user_agent or "kubesim"}
    if request.causes:
        headers["Kubesim-Cause"] = ",".join(map(str, request.causes))  # A real API server ignores this header.
    if request.command:
        headers |= {"Kubectl-Command": request.command.name, "Kubectl-Session": request.command.session}
    body, content_type = body_of(request)
    if body is not None:
        headers["Content-Type"] = content_type
    return HttpRequest(METHODS[request.verb], path_of(request), query_of(request), headers, body)


def path_of(request: Request) -> str:
    """`/apis/apps/v1/namespaces/default/deployments/web/scale`."""
    resource = request.resource
    parts = ["apis", resource.group, resource.version] if resource.group else ["api", resource.version]
    if request.namespace and resource.namespaced:
        parts += ["namespaces", request.namespace]
    parts.append(resource.plural)
    if request.name:
        parts.append(request.name)
    if request.subresource:
        parts.append(request.subresource)
    return "/" + "/".join(quote(part, safe=":") for part in parts)


def query_of(request: Request) -> Query:
    """The query parameters for the options that the verb uses."""
    options = request.options
    verb = request.verb
    if verb in COLLECTIONS:
        return _of_collection(options, is_watch=verb == "watch")
    if request.resource.group == CUSTOM_METRICS_GROUP:  # A get of a metric selects objects and series.
        return _given(("labelSelector", options.label_selector), ("metricLabelSelector", options.metric_label_selector))
    if verb not in WRITES:
        return []
    query = [("dryRun", "All")] if options.dry_run else []
    query += _given(("fieldManager", options.field_manager), ("fieldValidation", options.field_validation))
    return [*query, ("force", "true")] if options.force else query


def body_of(request: Request) -> tuple[bytes | None, str]:
    """The request body and its content type."""
    body = request.body
    if request.verb in ("delete", "deletecollection"):
        body = body or {"kind": "DeleteOptions", "apiVersion": "v1"}
        if request.options.dry_run:
            body = {**body, "dryRun": ["All"]}
    elif request.verb not in WRITES:
        return None, ""
    elif request.resource.custom and request.verb != "patch" and request.subresource != "scale":
        body = {"apiVersion": request.resource.api_version, "kind": request.resource.kind, **body}
    return json_codec.dumps(body), request.patch_type or JSON_TYPE


def session_query(options: Mapping[str, Any] | None) -> Query:
    """The query for PodLogOptions, PodExecOptions and so on. A list becomes a repeated parameter."""
    query: Query = []
    for name, value in (options or {}).items():
        if value is None:
            continue
        for each in value if isinstance(value, list | tuple) else (value,):
            query.append((name, str(each).lower() if isinstance(each, bool) else str(each)))
    return query


def _of_collection(options: Options, *, is_watch: bool) -> Query:
    query = [("watch", "true")] if is_watch else []
    query += _given(
        ("labelSelector", options.label_selector),
        ("fieldSelector", options.field_selector),
        ("resourceVersion", options.resource_version),
        ("resourceVersionMatch", options.resource_version_match),
        ("continue", options.continue_),
    )
    if options.limit:
        query.append(("limit", str(options.limit)))
    if options.timeout_seconds is not None:
        query.append(("timeoutSeconds", str(options.timeout_seconds)))
    if options.allow_watch_bookmarks:
        query.append(("allowWatchBookmarks", "true"))
    if options.send_initial_events is not None:
        query.append(("sendInitialEvents", str(options.send_initial_events).lower()))
    return query


def _given(*pairs: tuple[str, str]) -> Query:
    return [pair for pair in pairs if pair[1]]
