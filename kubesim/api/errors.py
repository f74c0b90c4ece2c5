"""The errors of the Kubernetes API, with upstream's reasons, codes and messages.

ApiError                      everything below is one, and becomes a `Status` on the wire
├── BadRequestError 400       ├── MethodNotSupportedError 405   ├── ExpiredError 410
├── UnauthorizedError 401     ├── NotAcceptableError 406        ├── RequestEntityTooLargeError 413
├── ForbiddenError 403        ├── AlreadyExistsError 409        ├── UnsupportedMediaTypeError 415
├── NotFoundError 404         ├── ConflictError 409             ├── InvalidError 422
├── TooManyRequestsError 429  ├── InternalError 500             ├── ServiceUnavailableError 503
└── ServerTimeoutError 504, and its subclass StorageTimeoutError 500
TransportError                the apiserver was not reached, or its answer was lost

Upstream: k8s.io/apimachinery/pkg/api/errors.
"""

from typing import Any, ClassVar, NamedTuple

from kubesim.api.go_text import go_quote
from kubesim.api.resources import Resource


class FieldError(NamedTuple):
    """An error in one field, like upstream's `field.Error`. `reason` is, for example, FieldValueRequired."""

    reason: str
    field: str
    message: str

    def __str__(self) -> str:
        return f"{self.field}: {self.message}"


class ApiError(Exception):
    """A request was rejected. `definite` means that nothing was written, which is unknown only after a timeout."""

    reason: ClassVar[str] = ""
    code: ClassVar[int] = 500
    definite: ClassVar[bool] = True
    warnings: tuple[str, ...] = ()  # The warnings that were returned with the error.

    def __init__(self, message: str, details: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.details = details

    def status(self) -> dict[str, Any]:
        """The `Status` object that is sent to the client."""
        status: dict[str, Any] = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure"}
        status["message"] = self.message
        if self.reason:
            status["reason"] = self.reason
        if self.details is not None:
            status["details"] = self.details
        status["code"] = self.code
        return status


class BadRequestError(ApiError):
    """The request is not valid; the message says why."""

    reason = "BadRequest"
    code = 400


class UnauthorizedError(ApiError):
    """The credential is missing or not valid."""

    reason = "Unauthorized"
    code = 401


class ForbiddenError(ApiError):
    """The user is not allowed to do this."""

    reason = "Forbidden"
    code = 403


class NotFoundError(ApiError):
    """There is no such object."""

    reason = "NotFound"
    code = 404


class MethodNotSupportedError(ApiError):
    """The resource exists, but does not support this verb."""

    reason = "MethodNotAllowed"
    code = 405


class NotAcceptableError(ApiError):
    """The server cannot respond in any of the requested formats."""

    reason = "NotAcceptable"
    code = 406


class AlreadyExistsError(ApiError):
    """An object with this name already exists."""

    reason = "AlreadyExists"
    code = 409


class ConflictError(ApiError):
    """The object has changed since you read it. Read it again, repeat the change, and retry."""

    reason = "Conflict"
    code = 409


class ExpiredError(ApiError):
    """The requested revision has been compacted. List again and watch from there.

    `continue_` is a token for the rest of a list, which is not consistent with the earlier pages.
    """

    reason = "Expired"
    code = 410

    def __init__(self, message: str, details: dict[str, Any] | None = None, continue_: str = "") -> None:
        super().__init__(message, details)
        self.continue_ = continue_

    def status(self) -> dict[str, Any]:
        """The `Status` object, including the continue token."""
        return super().status() | ({"metadata": {"continue": self.continue_}} if self.continue_ else {})


class RequestEntityTooLargeError(ApiError):
    """The object or patch is too big."""

    reason = "RequestEntityTooLarge"
    code = 413


class UnsupportedMediaTypeError(ApiError):
    """The body's content type is not accepted here."""

    reason = "UnsupportedMediaType"
    code = 415


class InvalidError(ApiError):
    """The object failed validation; `details.causes` lists the fields."""

    reason = "Invalid"
    code = 422


class TooManyRequestsError(ApiError):
    """Rejected for now by a PodDisruptionBudget or flow control; `details.retryAfterSeconds` says when to retry."""

    reason = "TooManyRequests"
    code = 429


class InternalError(ApiError):
    """The server failed."""

    reason = "InternalError"
    code = 500


class ServiceUnavailableError(ApiError):
    """The server is not ready."""

    reason = "ServiceUnavailable"
    code = 503


class ServerTimeoutError(ApiError):
    """The server's timeout has passed; the write may or may not have happened."""

    reason = "Timeout"
    code = 504
    definite = False


class StorageTimeoutError(ServerTimeoutError):
    """etcd did not commit a write in time. The API server passes etcd's message on, as a 500 without a reason."""

    reason = ""
    code = 500


class TransportError(Exception):
    """The API server could not be reached. `definite` means that the request had no effect."""

    def __init__(self, message: str, *, definite: bool) -> None:
        super().__init__(message)
        self.definite = definite


def not_found(resource: Resource, name: str) -> NotFoundError:
    """`pods "x" not found`."""
    return NotFoundError(f"{resource.qualified} {go_quote(name)} not found", _details(resource, name))


def already_exists(resource: Resource, name: str) -> AlreadyExistsError:
    """`pods "x" already exists`."""
    return AlreadyExistsError(f"{resource.qualified} {go_quote(name)} already exists", _details(resource, name))


OBJECT_WAS_MODIFIED = "the object has been modified; please apply your changes to the latest version and try again"


def conflict(resource: Resource, name: str, why: str = OBJECT_WAS_MODIFIED) -> ConflictError:
    """`Operation cannot be fulfilled on pods "x": …`."""
    message = f"Operation cannot be fulfilled on {resource.qualified} {go_quote(name)}: {why}"
    return ConflictError(message, _details(resource, name))


def forbidden(resource: Resource, name: str, why: str) -> ForbiddenError:
    """`pods "x" is forbidden: …`."""
    named = f"{resource.qualified} {go_quote(name)}" if name else resource.qualified
    return ForbiddenError(f"{named} is forbidden: {why}", _details(resource, name))


def invalid(resource: Resource, name: str, problems: list[FieldError]) -> InvalidError:
    """`Pod "x" is invalid: spec.containers: Required value`. Several errors are listed in brackets."""
    assert problems, "an InvalidError needs at least one problem"
    texts = list(dict.fromkeys(map(str, problems)))
    text = texts[0] if len(texts) == 1 else f"[{', '.join(texts)}]"
    details: dict[str, Any] = {"name": name, "group": resource.group, "kind": resource.kind}
    details["causes"] = [{"reason": p.reason, "message": p.message, "field": p.field} for p in problems]
    kind = f"{resource.kind}.{resource.group}" if resource.group else resource.kind
    return InvalidError(f"{kind} {go_quote(name)} is invalid: {text}", {k: v for k, v in details.items() if v})


ERRORS_BY_REASON: dict[str, type[ApiError]] = {kind.reason: kind for kind in ApiError.__subclasses__()}


def _details(resource: Resource, name: str) -> dict[str, Any]:
    details = {"name": name, "group": resource.group, "kind": resource.plural}
    return {key: value for key, value in details.items() if value}


def is_namespace_terminating(error: Exception) -> bool:
    """Whether a create request failed because the namespace is being deleted, so that a retry is pointless."""
    if not isinstance(error, ApiError):
        return False
    causes = (error.details or {}).get("causes") or ()
    return any(cause.get("reason") == "NamespaceTerminating" for cause in causes)
