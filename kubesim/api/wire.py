"""The interface between clients and the API server: requests, responses, watch events and `Transport`.

All API traffic goes through a `Transport`: in process without copying, over HTTP, or through a wrapper that injects
faults. Requests are structured values, which the HTTP adapters translate to and from paths and query strings.
"""

from collections.abc import Callable, Sequence
from typing import Any, Protocol, cast

import msgspec

from kubesim.api.resources import Resource
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.sim import Cause
from kubesim.sim.causes import UserCommand

ADDED = "ADDED"
MODIFIED = "MODIFIED"
DELETED = "DELETED"
BOOKMARK = "BOOKMARK"

JSON_PATCH = "application/json-patch+json"
MERGE_PATCH = "application/merge-patch+json"
STRATEGIC_MERGE_PATCH = "application/strategic-merge-patch+json"
APPLY_PATCH = "application/apply-patch+yaml"

# Marks the HTTP requests of a simulated shell, whose user cannot change headers. Such requests get fewer permissions.
SANDBOX_HEADER = "Kubesim-Sandbox"
# The user agent of the requests that kubesim sends for an unknown program, in case it is an operator.
ASSUMED_OPERATOR = "assumed-operator"


class ClientCertificate(msgspec.Struct, frozen=True, cache_hash=True):
    """A client certificate: the common name is the user, the organisations are its groups."""

    common_name: str
    organizations: tuple[str, ...] = ()
    digest: str = ""  # The SHA-256 of the certificate, which the server reports as the credential ID.


class BearerToken(msgspec.Struct, frozen=True, cache_hash=True):
    """A bearer token."""

    token: str


class Identity(msgspec.Struct, frozen=True, cache_hash=True):
    """An impersonated user, which the server has checked already. No groups are added to it."""

    name: str
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: tuple[tuple[str, tuple[str, ...]], ...] = ()


Credential = ClientCertificate | BearerToken | Identity | None


class Options(msgspec.Struct, frozen=True):
    """The query parameters of a request. Each verb uses a subset (ListOptions, CreateOptions, … in meta/v1)."""

    label_selector: str = ""
    field_selector: str = ""
    limit: int = 0
    continue_: str = ""
    resource_version: str = ""
    resource_version_match: str = ""
    timeout_seconds: int | None = None
    allow_watch_bookmarks: bool = False
    send_initial_events: bool | None = None
    dry_run: bool = False
    field_manager: str = ""
    field_validation: str = ""  # "", Strict, Warn or Ignore; "" means Warn, as the real server's default
    duplicate_fields: tuple[str, ...] = ()  # Errors for duplicate fields, found before the body was decoded.
    force: bool = False
    over_http: bool = False  # The request came from outside the process.
    metric_label_selector: str = ""  # Selects among the series of a custom metric.


NO_OPTIONS = Options()


class Request(msgspec.Struct, frozen=True):
    """One request to the API server.

    `verb` is a Kubernetes API verb: get, list, watch, create, update, patch, delete or deletecollection. `body` is the
    object (create, update), the patch (a dict, or a list for JSON patch) or DeleteOptions. For a streaming subresource
    such as log or exec, it holds the options: PodLogOptions, PodExecOptions and so on.
    """

    verb: str
    resource: Resource
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    body: Any = None
    patch_type: str = ""
    options: Options = NO_OPTIONS
    credential: Credential = None
    user_agent: str = ""
    causes: tuple[Cause, ...] = ()
    is_from_built_in: bool = False  # See `Client.is_built_in`.
    command: UserCommand | None = None
    requested_resource: Resource | None = None  # Set if the request was converted to the storage version.


class Response(msgspec.Struct, frozen=True):
    """The result of a successful request; a rejected one raises `kubesim.api.errors.ApiError`.

    `stored` is the object of get, create, update, patch and delete; None where the answer is a Status
    (then `status` holds it). `items`, `revision`, `continue_` and `remaining_item_count` belong to a list.
    """

    code: int = 200
    stored: Stored | None = None
    status: Object | None = None
    items: Sequence[Stored] = ()
    revision: int = 0
    continue_: str = ""
    remaining_item_count: int | None = None
    warnings: tuple[str, ...] = ()


class WatchEvent(msgspec.Struct, frozen=True):
    """One watch event. A BOOKMARK has an object with only kind and resourceVersion."""

    type: str
    stored: Stored


class WatchStream(Protocol):
    """The receiving end of a watch."""

    async def next(self) -> Sequence[WatchEvent]:
        """Waits for events and returns all pending ones in order; empty when the server has ended the watch.

        An ERROR event is raised as an ApiError. After an ExpiredError, the client must list again.
        """
        ...

    def close(self) -> None:
        """Stops watching. `next` returns empty from then on."""
        ...


Receive = Callable[[Sequence[WatchEvent]], None]


class PushingStream(WatchStream, Protocol):
    """A stream that can also deliver its events to a callback, without waking a task for each batch."""

    async def push_to(self, receive: Receive, may_push: Callable[[], bool]) -> None:
        """Calls `receive` with incoming events while `may_push()` holds and nothing unusual happens.

        When it returns, `next` continues from the same point and reports any error.
        """
        ...


def as_pushing(stream: WatchStream) -> PushingStream | None:
    """The stream if it can push, else None. `isinstance` on a protocol would cost a third as much as a new watch."""
    return cast("PushingStream", stream) if hasattr(stream, "push_to") else None


class Transport(Protocol):
    """A connection to an API server."""

    async def request(self, request: Request) -> Response:
        """Sends any request except a watch. Raises ApiError if rejected, `TransportError` if unreachable."""
        ...

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch. An error may be raised by the stream's first `next`."""
        ...

    async def connect(self, request: Request) -> Session:
        """Opens a stream through the API server: log, exec, attach, portforward or proxy. Raises like `request`."""
        ...


# Requests from the API server to the kubelet's HTTPS API on port 10250, as structured calls.
#
# A call goes through `sim.network` to the endpoint `kubelet/NODE`. The response is one end of a `Session`, or a
# `KubeletError` with the status code and text of the real response.
# Upstream: pkg/kubelet/server/server.go.

LOGS = "containerLogs"
EXEC = "exec"
ATTACH = "attach"
PORT_FORWARD = "portForward"
POD_HTTP = "podHTTP"  # Not part of the kubelet API: a request to a Pod's IP, which its node delivers.


class KubeletCall(msgspec.Struct, frozen=True):
    """One kubelet request. `path` is the first segment of the URL path, or all of it if no Pod is addressed."""

    path: str
    namespace: str = ""
    pod: str = ""
    container: str = ""
    options: dict[str, Any] = {}
    uid: str = ""


class KubeletError(Exception):
    """The kubelet rejected a call."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
