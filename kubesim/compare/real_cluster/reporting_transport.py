"""A transport that reports writes and rejected requests.

To support clusters of other versions, it also treats a kind that the API server does not serve as having no objects.
Otherwise informers for that kind would never sync.
"""

from collections.abc import Callable
from typing import Any

from kubesim.api.errors import ApiError, ForbiddenError, NotFoundError, UnauthorizedError
from kubesim.api.resources import EVENTS, EVENTS_V1, LEASES
from kubesim.api.session import Session
from kubesim.api.wire import Request, Response, Transport, WatchStream

SILENT = (EVENTS, EVENTS_V1, LEASES)
WRITES = ("create", "update", "patch", "delete", "deletecollection")
COLLECTIONS = ("list", "deletecollection")

Tell = Callable[..., Any]  # Called like `Log.write`, with an event and its fields.


class ReportingTransport:
    """Passes everything to `inner`. Heartbeats and events are not reported: there are too many of them."""

    def __init__(self, inner: Transport, tell: Tell) -> None:
        self._inner = inner
        self._tell = tell

    async def request(self, request: Request) -> Response:
        """Sends any request except a watch."""
        try:
            response = await self._inner.request(request)
        except NotFoundError as error:
            if request.verb in COLLECTIONS and not (error.details or {}).get("name"):
                return Response()
            raise
        except (ForbiddenError, UnauthorizedError) as error:
            self._refused(request, error)
            raise
        if request.verb in WRITES and not is_unreported(request):
            self._tell("wrote", verb=request.verb, object=describe_target(request, response), by=request.user_agent)
        return response

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        try:
            return await self._inner.watch(request)
        except (ForbiddenError, UnauthorizedError) as error:
            self._refused(request, error)
            raise

    async def connect(self, request: Request) -> Session:
        """Opens a stream to a process through the API server."""
        return await self._inner.connect(request)

    def _refused(self, request: Request, error: ApiError) -> None:
        self._tell(
            "refused",
            verb=request.verb,
            object=describe_target(request, None),
            by=request.user_agent,
            why=error.message,
        )


def is_unreported(request: Request) -> bool:
    """Whether a request is too frequent to report: Leases, Events and node status updates."""
    return request.resource in SILENT or (request.resource.plural == "nodes" and request.subresource == "status")


def describe_target(request: Request, response: Response | None) -> str:
    """`deployments.apps/default/web/status`."""
    name = request.name
    if not name and response is not None and response.stored is not None:
        name = response.stored.name
    parts = (request.resource.qualified, request.namespace, name, request.subresource)
    return "/".join(part for part in parts if part)
