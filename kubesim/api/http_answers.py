"""Converts HTTP responses to objects, lists, errors and watch events.

A real API server omits kind and apiVersion from list items. They are restored here, so that an object looks the same
however it was read. An error body that is not a Status, such as a proxy's error page, becomes an error based on the
status code.

Upstream: k8s.io/client-go/rest/request.go (transformResponse, newUnstructuredResponseError).
"""

import re
from typing import Any

from kubesim.api import json_codec
from kubesim.api.errors import (
    ERRORS_BY_REASON,
    ApiError,
    BadRequestError,
    ConflictError,
    ExpiredError,
    ForbiddenError,
    InternalError,
    InvalidError,
    MethodNotSupportedError,
    NotAcceptableError,
    NotFoundError,
    RequestEntityTooLargeError,
    ServerTimeoutError,
    ServiceUnavailableError,
    StorageTimeoutError,
    TooManyRequestsError,
    TransportError,
    UnauthorizedError,
    UnsupportedMediaTypeError,
)
from kubesim.api.go_text import go_quote
from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response, WatchEvent

# Status reasons without a dedicated error class.
OTHER_REASONS: dict[str, type[ApiError]] = {"Gone": ExpiredError, "ServerTimeout": ServerTimeoutError}
BY_CODE: dict[int, tuple[type[ApiError], str]] = {
    400: (BadRequestError, "the server rejected our request for an unknown reason"),
    401: (UnauthorizedError, "the server has asked for the client to provide credentials"),
    403: (ForbiddenError, "the server does not allow access to the requested resource"),
    404: (NotFoundError, "the server could not find the requested resource"),
    405: (MethodNotSupportedError, "the server does not allow this method on the requested resource"),
    406: (NotAcceptableError, "the server was unable to respond with a content type that the client supports"),
    409: (ConflictError, "the server reported a conflict"),
    410: (ExpiredError, "the requested resource version is too old"),
    413: (RequestEntityTooLargeError, "the request is too large"),
    415: (UnsupportedMediaTypeError, "the server does not accept the content type of the request"),
    422: (InvalidError, "the server rejected our request due to an error in our request"),
    429: (TooManyRequestsError, "the server has received too many requests and has asked us to try again later"),
    502: (ServiceUnavailableError, "the server is currently unable to handle the request"),
    503: (ServiceUnavailableError, "the server is currently unable to handle the request"),
    504: (
        ServerTimeoutError,
        "the server was unable to return a response in the time allotted, but may still be processing the request",
    ),
}
ETCD_TIMEOUT = "etcdserver: request timed out"
TEXT_SHOWN = 200
ERROR_BYTES_MAX = 2048
WARNING = re.compile(r'299 \S+ "((?:[^"\\]|\\.)*)"')


def response_of(request: Request, code: int, body: bytes, warnings: tuple[str, ...] = ()) -> Response:
    """The `Response` for a successful request."""
    obj = decode(body)
    metadata: Object = obj.get("metadata") or {}
    if metadata.get("name"):
        return Response(code, stored=Stored(number(metadata.get("resourceVersion")), obj), warnings=warnings)
    if isinstance(obj.get("items"), list):  # A get of a custom metric also returns a list.
        return Response(
            code,
            items=[stored_of(item, request.resource) for item in obj["items"]],
            revision=number(metadata.get("resourceVersion")),
            continue_=metadata.get("continue") or "",
            remaining_item_count=metadata.get("remainingItemCount"),
            warnings=warnings,
        )
    return Response(code, status=obj, warnings=warnings)  # A Status, or the result of a review.


def stored_of(obj: Object, resource: Resource) -> Stored:
    """An object from a list or a watch, with kind and apiVersion restored."""
    if "kind" not in obj:
        obj = {"kind": resource.kind, "apiVersion": resource.api_version, **obj}
    metadata = obj.get("metadata") or {}
    if "name" not in metadata:  # A bookmark, or the value of a metric.
        obj = {**obj, "metadata": {"name": "", **metadata}}
    return Stored(number(metadata.get("resourceVersion")), obj)


def number(version: object) -> int:
    """Parses a resourceVersion; 0 if there is none."""
    text = str(version or "0")
    return int(text) if text.isdecimal() else 0


def decode(body: bytes) -> Object:
    """Decodes a JSON object. Raises TransportError for anything else, which cannot come from an API server."""
    try:
        obj: Any = json_codec.loads(body)
    except json_codec.JSONDecodeError:
        obj = None
    if not isinstance(obj, dict):
        raise TransportError("the response is not JSON; the server may not be a Kubernetes API server", definite=False)
    return obj


def error_of(code: int, body: bytes) -> ApiError:
    """The error for a failed HTTP response."""
    try:
        obj: Any = json_codec.loads(body)
    except json_codec.JSONDecodeError:
        obj = None
    if isinstance(obj, dict) and obj.get("kind") == "Status":
        return error_of_status(obj, code)
    said = body[:ERROR_BYTES_MAX].decode(errors="replace").strip()
    if code >= 500 and code not in BY_CODE:
        return InternalError(f"an error on the server ({go_quote(said)}) has prevented the request from succeeding")
    kind, words = BY_CODE.get(code, (InternalError, f"the server responded with status code {code}"))
    return kind(f"{words} ({said[:TEXT_SHOWN]})" if said and "<" not in said else words)


def error_of_status(status: Object, code: int = 0) -> ApiError:
    """The error that a Status describes."""
    reason = status.get("reason") or ""
    code = status.get("code") or code
    if code == StorageTimeoutError.code and str(status.get("message")).startswith(ETCD_TIMEOUT):
        return StorageTimeoutError(status["message"])
    message = status.get("message") or f"the server responded with status code {code}"
    error = error_class(reason, code)(message, status.get("details"))
    if isinstance(error, ExpiredError):
        error.continue_ = (status.get("metadata") or {}).get("continue") or ""
    return error


def error_class(reason: str, code: int) -> type[ApiError]:
    """The class of errors with this reason and code. A webhook can return any combination of the two.

    As in upstream's `IsNotFound` and similar functions, a known reason selects the base class, and otherwise the code.
    """
    base = ERRORS_BY_REASON.get(reason) or OTHER_REASONS.get(reason)
    if base is None and code in BY_CODE:
        base = BY_CODE[code][0]
    if base is None:
        base = ApiError if 400 <= code < 500 else InternalError
    code = code or base.code
    if (base.reason, base.code) == (reason, code):
        return base
    return type(base.__name__, (base,), {"reason": reason, "code": code})


def event_of(line: bytes, resource: Resource) -> WatchEvent:
    """Parses one line of a watch. Raises the error of an ERROR event."""
    event = decode(line)
    obj = event.get("object")
    if not isinstance(obj, dict):
        raise TransportError("a watch event contains no object", definite=False)
    if event.get("type") == "ERROR":
        raise error_of_status(obj)
    return WatchEvent(str(event.get("type")), stored_of(obj, resource))


def warnings_of(headers: list[str]) -> tuple[str, ...]:
    """The texts of Warning headers."""
    found = (match[1] for header in headers for match in WARNING.finditer(header))
    return tuple(re.sub(r"\\(.)", r"\1", text) for text in found)
