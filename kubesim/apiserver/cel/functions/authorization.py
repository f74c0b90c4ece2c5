"""`authorizer.group('apps').resource('deployments').namespace('x').check('create').allowed()`.

The variable `authorizer` is an Opaque value that holds the function which authorizes an `AccessCheck`.
Also jsonpatch.escapeKey, which mutating policies need.

Upstream: k8s.io/apiserver/pkg/cel/library/{authz,jsonpatch}.go.
"""

from collections.abc import Callable
from typing import NamedTuple

from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.values import Opaque

AUTHORIZER = "kubernetes.authorization.Authorizer"
PATH_CHECK = "kubernetes.authorization.PathCheck"
GROUP_CHECK = "kubernetes.authorization.GroupCheck"
RESOURCE_CHECK = "kubernetes.authorization.ResourceCheck"
DECISION = "kubernetes.authorization.Decision"


class AccessCheck(NamedTuple):
    """The attributes of an authorization check. An empty `user` means the user of the request."""

    user: str = ""
    path: str = ""
    group: str = ""
    resource: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    verb: str = ""


# Returns whether the access is allowed, and the reason.
Decide = Callable[[AccessCheck], tuple[bool, str]]


def authorizer(decide: Decide) -> Opaque:
    """Returns the value of the variable `authorizer`."""
    return Opaque(AUTHORIZER, (decide, AccessCheck()))


def resource_check(decide: Decide, attributes: AccessCheck) -> Opaque:
    """Returns the value of `authorizer.requestResource`."""
    return Opaque(RESOURCE_CHECK, (decide, attributes))


def _attribute_setter(kind: str, field: str) -> Implementation:
    def narrowed(check: Opaque, value: str) -> Opaque:
        if field in ("path", "resource") and not value.strip():
            raise EvaluationError(f"{field} must not be empty")
        decide, attributes = check.value
        return Opaque(kind, (decide, attributes._replace(**{field: value})))

    return narrowed


def _as_service_account(check: Opaque, namespace: str, name: str) -> Opaque:
    if dns_subdomain(name):
        raise EvaluationError("Invalid service account name")
    if dns_label(namespace):
        raise EvaluationError("Invalid service account namespace")
    decide, attributes = check.value
    return Opaque(AUTHORIZER, (decide, attributes._replace(user=f"system:serviceaccount:{namespace}:{name}")))


def _ignore_selector(check: Opaque, _selector: str) -> Opaque:
    """Ignores field and label selectors, which no authorizer here uses."""
    return check


def _check(check: Opaque, verb: str) -> Opaque:
    decide, attributes = check.value
    return Opaque(DECISION, decide(attributes._replace(verb=verb)))


def _escape_key(key: str) -> str:
    return key.replace("~", "~0").replace("/", "~1")


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    (f"{AUTHORIZER}::path(string): {PATH_CHECK}", _attribute_setter(PATH_CHECK, "path")),
    (f"{PATH_CHECK}::check(string): {DECISION}", _check),
    (f"{AUTHORIZER}::group(string): {GROUP_CHECK}", _attribute_setter(GROUP_CHECK, "group")),
    (f"{AUTHORIZER}::serviceAccount(string, string): {AUTHORIZER}", _as_service_account),
    (f"{GROUP_CHECK}::resource(string): {RESOURCE_CHECK}", _attribute_setter(RESOURCE_CHECK, "resource")),
    *(
        (f"{RESOURCE_CHECK}::{field}(string): {RESOURCE_CHECK}", _attribute_setter(RESOURCE_CHECK, field))
        for field in ("subresource", "namespace", "name")
    ),
    (f"{RESOURCE_CHECK}::fieldSelector(string): {RESOURCE_CHECK}", _ignore_selector),
    (f"{RESOURCE_CHECK}::labelSelector(string): {RESOURCE_CHECK}", _ignore_selector),
    (f"{RESOURCE_CHECK}::check(string): {DECISION}", _check),
    (f"{DECISION}::errored(): bool", lambda _decision: False),
    (f"{DECISION}::error(): string", lambda _decision: ""),
    (f"{DECISION}::allowed(): bool", lambda decision: decision.value[0]),
    (f"{DECISION}::reason(): string", lambda decision: decision.value[1]),
    ("jsonpatch.escapeKey(string): string", _escape_key),
)
