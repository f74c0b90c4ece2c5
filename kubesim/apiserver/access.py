"""Authentication (who sent the request?) and authorization (is that user allowed to do this?).

**Authentication.** The real server tries its authenticators in order (client certificate, bearer token, …) until one
identifies the caller. A certificate's common name is the user name, and its organizations are the groups. A request
without a credential comes from `system:anonymous`; one with an unknown token is rejected with 401.

**Authorization.** A request is allowed if any authorizer allows it, and is otherwise rejected with 403. Members of
system:masters may do everything, a kubelet may access the objects related to its node (auth/node.py), and every user
may do what RBAC allows (auth/rbac.py). Permissions are cached per user until a role or binding changes.

Every later step, from decoding to storage, receives the request and its user as a `RequestContext`.

Left out: OpenID Connect, ABAC, webhooks, authorization by selectors.
Upstream: k8s.io/apiserver/pkg/{authentication,authorization}, pkg/kubeapiserver/authorizer.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import cache
from typing import NamedTuple, Protocol

import msgspec

from kubesim.api.errors import UnauthorizedError
from kubesim.api.policy_rule import PolicyRule, rules_of
from kubesim.api.resources import NODES, Resource
from kubesim.api.schema.empty_fields import EmptyField
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Container
from kubesim.api.wire import BearerToken, Credential, Identity, Options, Request
from kubesim.apiserver.auth.attributes import (
    Attributes,
    Decision,
    attributes_of,
    forbidden_error,
    name_of,
    namespace_of,
)
from kubesim.apiserver.auth.node import LookupLatest, NodeAuthorizer
from kubesim.apiserver.auth.node_pods import NodePods
from kubesim.apiserver.auth.policy import bootstrap_objects
from kubesim.apiserver.auth.rbac import Grants, RbacIndex
from kubesim.apiserver.auth.users import ANONYMOUS, CREDENTIAL_ID, MASTERS, User, node_name, with_standard_groups
from kubesim.apiserver.explanation import Rejection
from kubesim.apiserver.request_progress import RequestProgress
from kubesim.sim import Simulation, rules

API_SERVER_NAME = "apiserver"  # The component's name in decisions.
USERS_MAX = 4096  # The per-user caches are cleared when they reach this size.
# Whether the nodes would not run a container's program, given its Pod's annotations. Only used for warnings.
IsUnknownServer = Callable[[Container, Mapping[str, str]], bool]


class TokenAuthenticator(Protocol):
    """Authenticates ServiceAccount tokens."""

    def authenticate(self, text: str, audiences: tuple[str, ...] = ()) -> tuple[User, tuple[str, ...]]:
        """The token's user, and the audiences for which it is valid; UnauthorizedError if it is not valid."""
        ...


class Authenticator:
    """Identifies the user of a credential.

    `tokens` maps static bearer tokens to users. `service_accounts` checks all other tokens; those results are not
    cached, because the tokens can expire.
    """

    def __init__(
        self, tokens: Mapping[str, User] | None = None, service_accounts: TokenAuthenticator | None = None
    ) -> None:
        self._tokens = dict(tokens or {})
        self._service_accounts = service_accounts
        self._users: dict[Credential, User] = {None: ANONYMOUS}  # A cache, by credential.

    def authenticate(self, credential: Credential) -> User:
        """Returns the user of `credential`. Raises UnauthorizedError for an unknown token."""
        user = self._users.get(credential)
        if user is None:
            if isinstance(credential, BearerToken) and self._service_accounts and credential.token not in self._tokens:
                return with_standard_groups(self._service_accounts.authenticate(credential.token)[0])
            if len(self._users) >= USERS_MAX:
                self._users = {None: ANONYMOUS}
            user = self._users[credential] = self._identify(credential)
        return user

    def review(self, token: BearerToken, audiences: tuple[str, ...]) -> tuple[User, tuple[str, ...]]:
        """Implements TokenReview: returns the token's user and the audiences for which the token is valid."""
        if self._service_accounts is None or token.token in self._tokens:
            return self.authenticate(token), audiences
        user, valid_audiences = self._service_accounts.authenticate(token.token.rstrip(), audiences)
        return with_standard_groups(user), valid_audiences

    def _identify(self, credential: Credential) -> User:
        assert credential is not None, "`_users` has the user of no credential"
        if isinstance(credential, BearerToken):
            known = self._tokens.get(credential.token)
            if known is None:
                raise UnauthorizedError("Unauthorized")
            return with_standard_groups(User(known.name, known.groups))
        if isinstance(credential, Identity):
            return User(credential.name, credential.groups, credential.uid, credential.extra)
        extra = ((CREDENTIAL_ID, (f"X509SHA256={credential.digest}",)),) if credential.digest else ()
        return with_standard_groups(User(credential.common_name, credential.organizations, extra=extra))


class Authorizer:
    """Authorizes requests with the Node authorizer and RBAC.

    The default `index` contains only the bootstrap policy. The Node authorizer looks up objects with `latest`.
    """

    def __init__(self, index: RbacIndex | None = None, latest: LookupLatest | None = None) -> None:
        self.index = index or RbacIndex(bootstrap_objects())
        self._generation = -1  # The generation of `index` for which the two caches below are valid.
        self._grants: dict[User, Grants] = {}
        self._nodes: dict[User, str] = {}  # The node name of each kubelet user; "" for other users.
        self.node_pods = NodePods()
        self._node_authorizer = NodeAuthorizer(system_node_rules(), latest or _no_object, self.node_pods)

    def authorize(self, user: User, request: Request) -> None:
        """Raises ForbiddenError if the user is not allowed to send the request."""
        if MASTERS in user.groups:
            return
        grants = self.grants(user)
        node_reason = ""
        if node := self._nodes[user]:
            denial = self._node_authorizer.denial_reason(node, request)
            if denial is None:
                return
            node_reason = denial
        resource = request.requested_resource or request.resource
        # A cached lookup allows the request. Only a denied request needs `decide`, for the error message.
        names = grants.names(request.verb, resource.group, resource.plural, request.subresource, namespace_of(request))
        if names is None or (names and name_of(request) in names):
            return
        attributes = attributes_of(request)
        raise forbidden_error(user, attributes, _denial_reason(node_reason, grants.decide(attributes).reason))

    def decide(self, user: User, attributes: Attributes, field_selector: str = "") -> Decision:
        """Returns the decision with its reason, for access reviews, non-resource URLs and the audit log."""
        if MASTERS in user.groups:
            return Decision(True)
        grants = self.grants(user)
        node_reason = ""
        if (node := self._nodes[user]) and not attributes.path:
            denial = self._node_authorizer.denial_reason(node, request_of(attributes, field_selector))
            if denial is None:
                return Decision(True)
            node_reason = denial
        decision = grants.decide(attributes)
        return decision if decision.allowed else Decision(False, _denial_reason(node_reason, decision.reason))

    def rules(self, user: User, namespace: str) -> tuple[list[PolicyRule], list[str]]:
        """Returns the rules that apply to a user in a namespace, and any errors from resolving them."""
        grants = self.grants(user)
        return grants.rules(namespace), grants.errors(namespace)

    def grants(self, user: User) -> Grants:
        """The rules that bindings grant to a user."""
        if self._generation != self.index.generation or len(self._grants) > USERS_MAX:
            self._grants.clear()
            self._nodes.clear()
            self._generation = self.index.generation
        grants = self._grants.get(user)
        if grants is None:
            grants = self._grants[user] = Grants(self.index.grants(user))
            self._nodes[user] = node_name(user)
        return grants


class AllowAll(Authorizer):
    """For a cluster without authorization (`--authorization-mode=AlwaysAllow`)."""

    def __init__(self) -> None:
        super().__init__(RbacIndex())

    def authorize(self, user: User, request: Request) -> None:
        """Allows everything."""

    def decide(self, user: User, attributes: Attributes, field_selector: str = "") -> Decision:  # noqa: ARG002
        """Allows everything."""
        return Decision(True)


class WebhookResult(msgspec.Struct, frozen=True):
    """The cached `result` of calling the mutating webhooks for an update from `old` to `obj`."""

    obj: Object
    old: Object | None
    result: Object


class CustomVersions(NamedTuple):
    """The version of a custom resource that a client has requested, all served versions, and their conversion."""

    requested: Resource
    served: Sequence[Resource]
    convert: Callable[[Sequence[Object], str], Awaitable[list[Object]]]  # To an apiVersion.


class ScaleView(NamedTuple):
    """How policies and webhooks see an object that is updated through its `scale` subresource."""

    to_scale: Callable[[Object], Object]
    replicas_path: str


class Reinvocation(NamedTuple):
    """The result of the first round of mutating policies."""

    is_needed: bool  # A policy changed the object, so the mutating plugins run once more.
    policies: Sequence[str]  # The keys of the invocations that ran and have reinvocationPolicy IfNeeded.


NO_REINVOCATION = Reinvocation(False, ())


class RequestContext:
    """One request, its authenticated user, and the warnings collected so far."""

    __slots__ = (
        "empty_fields",
        "is_unknown_server",
        "managed_fields_updated",
        "mutations",
        "progress",
        "reinvocation",
        "rejection",
        "request",
        "scale",
        "sim",
        "user",
        "versions",
        "warnings",
        "webhook_results",
    )

    def __init__(
        self, sim: Simulation, request: Request, user: User, is_unknown_server: IsUnknownServer | None = None
    ) -> None:
        self.sim = sim
        self.is_unknown_server = is_unknown_server
        self.request = request
        self.user = user
        self.versions: CustomVersions | None = None  # Set if the request is for a custom resource with several.
        self.scale: ScaleView | None = None
        self.reinvocation = NO_REINVOCATION
        self.warnings: list[str] = []
        self.empty_fields: tuple[EmptyField, ...] = ()  # Those that decoding has dropped from the body.
        self.webhook_results: list[WebhookResult] = []  # Kept across the retries of an update.
        self.managed_fields_updated = False  # Server-side apply has already written managedFields.
        self.progress: RequestProgress | None = None  # Set only while the request is traced.
        self.rejection: Rejection | None = None  # The last failed check. A retry may still succeed.
        self.mutations: dict[str, rules.Decision] = {}  # By part. They are recorded once the object is stored.

    @property
    def by(self) -> str:
        """The writer's name in the trace: the user agent, or the user if there is none."""
        return self.request.user_agent or self.user.name


@cache
def system_node_rules() -> tuple[PolicyRule, ...]:
    """The rules of the ClusterRole system:node in the bootstrap policy, even if the object has been changed."""
    role = next(obj for _, obj in bootstrap_objects() if obj["metadata"]["name"] == "system:node")
    return rules_of(role)


def request_of(attributes: Attributes, field_selector: str) -> Request:
    """A request that has these attributes."""
    namespaced = attributes.resource not in (NODES.plural, "persistentvolumes")
    resource = Resource(attributes.group, "", "", attributes.resource, namespaced)
    options = Options(field_selector=field_selector)
    return Request(
        attributes.verb, resource, attributes.namespace, attributes.name, attributes.subresource, options=options
    )


def _no_object(_resource: Resource, _name: str, _namespace: str) -> Stored | None:
    return None


def _denial_reason(node_reason: str, rbac_reason: str) -> str:
    """Why no authorizer allows a request: one line for each that gives a reason, after its name."""
    reasons = {"node": node_reason, "rbac": rbac_reason}
    return "\n".join(f"{name}: {reason}" for name, reason in reasons.items() if reason)
