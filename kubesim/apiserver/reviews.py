"""The review APIs: create-only resources whose result is returned in `status` and never stored.

The access and rules reviews (`kubectl auth can-i`) query the authorizer. SelfSubjectReview (`kubectl auth whoami`)
returns the authenticated user, and TokenReview authenticates a token.
Admission webhooks and policies never see a review.

Left out: field and label selectors in access reviews. Validation errors print values as they were sent, and a rules
review returns its spec, which upstream clears.
Upstream: pkg/registry/{authorization,authentication}, pkg/apis/authorization/validation.
"""

from collections.abc import Callable

import msgspec

from kubesim.api.errors import BadRequestError, FieldError, MethodNotSupportedError, UnauthorizedError, invalid
from kubesim.api.policy_rule import object_of
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.wire import BearerToken, Request, Response
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.rbac import join_errors
from kubesim.apiserver.auth.users import BadTokenError, User, node_name, user_info
from kubesim.apiserver.decoding import decode_unstored
from kubesim.apiserver.host import ServerInterface
from kubesim.apiserver.registry.object_meta import ensure_namespace_matches_request

AUTHORIZATION = "authorization.k8s.io"
AUTHENTICATION = "authentication.k8s.io"
BOTH = "cannot be specified in combination with resourceAttributes"
NEITHER = "exactly one of nonResourceAttributes or resourceAttributes must be specified"


def is_review(resource: Resource) -> bool:
    """Whether a resource is a review."""
    return resource.verbs == ("create",) and resource.group in (AUTHORIZATION, AUTHENTICATION)


def handle_review(server: ServerInterface, request: Request) -> Response:
    """Handles the create of a review, and returns the review with the result in its status."""
    resource = request.resource
    user = server.check_access(request)
    if request.verb != "create":
        raise MethodNotSupportedError("the server does not allow this method on the requested resource")
    decoded, warnings = decode_unstored(resource, request)
    request = msgspec.structs.replace(request, body=decoded)
    body = {name: value for name, value in request.body.items() if name not in ("status", "metadata")}
    metadata: Object = {name: value for name, value in (request.body.get("metadata") or {}).items() if value}
    metadata.pop("managedFields", None)
    ensure_namespace_matches_request(resource, metadata, request.namespace)
    status = HANDLERS[resource.plural](server, user, request, metadata)
    head = {"kind": resource.kind, "apiVersion": resource.api_version, "metadata": metadata}
    return Response(201, status={**head, **body, "status": status}, warnings=warnings)


def _spec(request: Request) -> Object:
    spec: Object = request.body.get("spec") or {}
    return spec


def _self_access(server: ServerInterface, user: User, request: Request, metadata: Object) -> Object:
    spec = _spec(request)
    _raise_if_invalid(request, _validate_attributes(spec) + _validate_empty_metadata(metadata))
    return _access_status(server, user, spec)


def _subject_access(server: ServerInterface, _user: User, request: Request, metadata: Object) -> Object:
    spec = _spec(request)
    _raise_if_invalid(
        request, _validate_attributes(spec) + _validate_subject(spec) + _validate_empty_metadata(metadata)
    )
    return _access_status(server, _subject(spec), spec)


def _local_access(server: ServerInterface, _user: User, request: Request, metadata: Object) -> Object:
    spec = _spec(request)
    namespace = request.namespace
    rest = {name: value for name, value in metadata.items() if name != "namespace"}
    problems = (
        _validate_attributes(spec)
        + _validate_subject(spec)
        + _validate_empty_metadata(rest, "must be empty except for namespace")
    )
    requested = (spec.get("resourceAttributes") or {}).get("namespace", "")
    if spec.get("resourceAttributes") is not None and requested != namespace:
        message = "must match metadata.namespace"
        problems.append(invalid_field("spec.resourceAttributes.namespace", requested, message))
    if (non_resource := spec.get("nonResourceAttributes")) is not None:
        problems.append(invalid_field("spec.nonResourceAttributes", non_resource, "disallowed on this kind of request"))
    _raise_if_invalid(request, problems)
    return _access_status(server, _subject(spec), spec)


def _subject(spec: Object) -> User:
    extra = tuple((key, tuple(values or ())) for key, values in sorted((spec.get("extra") or {}).items()))
    return User(spec.get("user") or "", tuple(spec.get("groups") or ()), spec.get("uid") or "", extra)


def _access_status(server: ServerInterface, user: User, spec: Object) -> Object:
    decision = server.authorizer.decide(user, _attributes(spec))
    status: Object = {"allowed": decision.allowed}
    if decision.reason:
        status["reason"] = decision.reason
    return status


def _attributes(spec: Object) -> Attributes:
    non_resource: Object | None = spec.get("nonResourceAttributes")
    if non_resource is not None:
        return Attributes(non_resource.get("verb", ""), path=non_resource.get("path", "") or "/")
    requested: Object = spec.get("resourceAttributes") or {}
    fields = ("verb", "namespace", "group", "resource", "subresource", "name")
    return Attributes(*(requested.get(field) or "" for field in fields))


def _raise_if_invalid(request: Request, problems: list[FieldError]) -> None:
    if problems:
        # Upstream's message has no kind, because its internal type has none.
        raise invalid(Resource(request.resource.group, "", "", request.resource.plural), "", problems)


def _validate_attributes(spec: Object) -> list[FieldError]:
    resource = spec.get("resourceAttributes")
    non_resource = spec.get("nonResourceAttributes")
    if resource is not None and non_resource is not None:
        return [invalid_field("spec.nonResourceAttributes", non_resource, BOTH)]
    if resource is None and non_resource is None:
        return [invalid_field("spec.resourceAttributes", None, NEITHER)]
    return []


def _validate_subject(spec: Object) -> list[FieldError]:
    if spec.get("user") or spec.get("groups"):
        return []
    return [invalid_field("spec.user", "", "at least one of user or group must be specified")]


def _validate_empty_metadata(metadata: Object, message: str = "must be empty") -> list[FieldError]:
    return [invalid_field("metadata", metadata, message)] if metadata else []


def _self_rules(server: ServerInterface, user: User, request: Request, _metadata: Object) -> Object:
    namespace = _spec(request).get("namespace")
    if not namespace:
        raise BadRequestError("no namespace on request")
    rules, errors = server.authorizer.rules(user, namespace)
    is_node = bool(node_name(user))
    if is_node:
        errors = ["node authorizer does not support user rule resolution", *errors]
    status: Object = {
        "resourceRules": [object_of(rule) for rule in rules if rule.resources],
        "nonResourceRules": [object_of(rule) for rule in rules if rule.urls],
        "incomplete": is_node,
    }
    if errors:
        status["evaluationError"] = join_errors(errors)
    return status


def _self_review(server: ServerInterface, user: User, _request: Request, metadata: Object) -> Object:
    metadata["creationTimestamp"] = server.sim.clock.timestamp()
    return {"userInfo": user_info(user)}


def _token_review(server: ServerInterface, _user: User, request: Request, _metadata: Object) -> Object:
    spec = _spec(request)
    token = spec.get("token") or ""
    audiences = tuple(spec.get("audiences") or ())
    if not token:
        raise BadRequestError("token is required for TokenReview in authentication")
    try:
        user, valid_for = server.review_token(BearerToken(token), audiences)
    except UnauthorizedError as error:
        return {"user": {}, "error": error.why if isinstance(error, BadTokenError) else "invalid bearer token"}
    status: Object = {"authenticated": True, "user": user_info(user)}
    return {**status, "audiences": list(valid_for)} if valid_for else status


HANDLERS: dict[str, Callable[[ServerInterface, User, Request, Object], Object]] = {
    "selfsubjectaccessreviews": _self_access,
    "subjectaccessreviews": _subject_access,
    "localsubjectaccessreviews": _local_access,
    "selfsubjectrulesreviews": _self_rules,
    "selfsubjectreviews": _self_review,
    "tokenreviews": _token_review,
}
