"""ServiceAccount tokens: issued by the TokenRequest API, and validated on every request that carries one.

A bound token is a JWT with an expiry, audiences, its ServiceAccount, and optionally a Pod, Secret or Node; deleting
that object invalidates the token. A legacy token is stored in a Secret and is valid as long as the Secret contains it.
Left out: the labels that track the use of legacy tokens; validating a request for a webhook token before it is refused.
Upstream: pkg/registry/core/serviceaccount/storage/token.go, pkg/serviceaccount/{claims,legacy,jwt}.go.
"""

from base64 import b64decode
from collections.abc import Callable
from typing import Any

from kubesim.api.errors import BadRequestError, FieldError, conflict, invalid, not_found
from kubesim.api.policy_rule import quote_slice
from kubesim.api.resources import NODES, PODS, SECRETS, SERVICE_ACCOUNTS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import ISSUER, LEGACY, LEGACY_ISSUER, Token, TokenSigner, make_token, parse_token
from kubesim.api.validation.field import invalid as invalid_field
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.auth.users import CREDENTIAL_ID, BadTokenError, User, service_account_user
from kubesim.apiserver.decoding import decode_unstored
from kubesim.apiserver.registry.object_meta import ensure_namespace_matches_request
from kubesim.apiserver.registry.registry import Registry
from kubesim.sim import NANOSECONDS_PER_SECOND, Simulation
from kubesim.sim.clock import format_seconds

PRIVATE = "kubernetes.io"
SECONDS_DEFAULT = 3600
SECONDS_MIN = 600
SECONDS_MAX = 1 << 32
# A projected token with exactly this lifetime is extended to a year; its `warnafter` claim has the nominal expiry.
PROJECTED_SECONDS = 3607
YEAR_SECONDS = 365 * 24 * 3600
TOKEN_REQUESTS = Resource("authentication.k8s.io", "v1", "TokenRequest", "tokenrequests")
BINDABLE_KINDS = {"Pod": PODS, "Secret": SECRETS, "Node": NODES}
WEBHOOK_KINDS = ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration")
WEBHOOK_TOKENS_DISABLED = " (feature gate APIServerWebhookAuthenticationToken is disabled)"
EXTRA = "authentication.kubernetes.io/"
LEEWAY_SECONDS = 60  # For clock skew. It applies to the expiry, and to the deletionTimestamp of a bound object.
TOKENS_MAX = 4096

Latest = Callable[[Resource, str, str], Stored | None]


class ServiceAccountTokens:
    """Issues and validates the ServiceAccount tokens of one API server."""

    def __init__(self, sim: Simulation, signer: TokenSigner, latest: Latest) -> None:
        self.signer = signer
        self._sim = sim
        self._latest = latest
        self._signed: dict[str, Token] = {}  # A cache of tokens with a verified signature.

    # -- issuing --------------------------------------------------------------------------------------

    async def request(self, registry: Registry, context: RequestContext) -> Response:
        """Handles a TokenRequest: POST to serviceaccounts/NAME/token."""
        body, warnings = decode_unstored(TOKEN_REQUESTS, context.request)
        name = context.request.name
        namespace = context.request.namespace
        given: Object = dict(body.get("metadata") or {})
        ensure_namespace_matches_request(SERVICE_ACCOUNTS, given, namespace)
        if given.get("name", "") not in ("", name):
            message = "must match the service account name if specified"
            raise invalid(TOKEN_REQUESTS, name, [invalid_field("metadata.name", given["name"], message)])
        account = registry.storage.find(name, namespace)
        if account is None:
            raise not_found(SERVICE_ACCOUNTS, name)
        if (uid := given.get("uid")) and uid != account.uid:
            message = (
                f"the UID in the token request ({uid}) does not match the UID of the service account ({account.uid})"
            )
            raise conflict(Resource(TOKEN_REQUESTS.group, "v1", "TokenRequest", "TokenRequest"), name, message)
        head = {"kind": TOKEN_REQUESTS.kind, "apiVersion": TOKEN_REQUESTS.api_version}
        requested = {**head, "metadata": {**given, "name": name}, "spec": _spec_with_defaults(body)}
        spec = _spec_with_defaults(await registry.admission.admit_unstored(context, requested))
        if problems := validate_token_request(spec):
            raise invalid(TOKEN_REQUESTS, "", problems)
        bound = self._bound_object_claims(name, namespace, spec.get("boundObjectRef"))
        now = self._sim.clock.unix_ns() // NANOSECONDS_PER_SECOND
        claims = self._claims(account, spec, bound, now)
        expiry = format_seconds(now + spec["expirationSeconds"])
        created = self._sim.clock.timestamp()
        token_request = {
            **head,
            "metadata": {"name": name, "namespace": namespace, "uid": account.uid, "creationTimestamp": created},
            "spec": {**spec, "boundObjectRef": spec.get("boundObjectRef")},
            "status": {"token": make_token(self.signer, claims), "expirationTimestamp": expiry},
        }
        return Response(201, status=token_request, warnings=(*warnings, *context.warnings))

    def _bound_object_claims(self, account: str, namespace: str, reference: Object | None) -> dict[str, Object]:
        """The claims about the object that the token is bound to."""
        if reference is None:
            return {}
        kind = reference.get("kind", "")
        name = reference.get("name", "")
        resource = BINDABLE_KINDS.get(kind) if reference.get("apiVersion", "v1") in ("v1", "") else None
        if resource is None:
            group, _, version = reference.get("apiVersion", "").rpartition("/")
            why = WEBHOOK_TOKENS_DISABLED if _is_webhook_reference(reference) else ""
            raise BadRequestError(f"cannot bind token to object of type {group}/{version}, Kind={kind}{why}")
        stored = self._latest(resource, name, namespace if resource.namespaced else "")
        if stored is None:
            raise not_found(resource, name)
        found: dict[str, Object] = {kind.lower(): {"name": name, "uid": stored.uid}}
        if resource is PODS:
            spec: Object = stored.object.get("spec") or {}
            if spec.get("serviceAccountName") != account:
                message = (
                    f'cannot bind token for serviceaccount "{account}" to pod running with different serviceaccount'
                )
                raise BadRequestError(f"{message} name.")
            if node := spec.get("nodeName"):
                node_object = self._latest(NODES, node, "")
                found["node"] = {"name": node} | ({"uid": node_object.uid} if node_object else {})
        if (uid := reference.get("uid")) and uid != stored.uid:
            message = f"the UID in the bound object reference ({uid}) does not match the UID in record. "
            message += "The object might have been deleted and then recreated"
            raise conflict(Resource("", "v1", kind, kind), name, message)
        return found

    def _claims(self, account: Stored, spec: Object, bound: dict[str, Object], now: int) -> Object:
        seconds = spec["expirationSeconds"]
        private: Object = {
            "namespace": account.namespace,
            "serviceaccount": {"name": account.name, "uid": account.uid},
            **bound,
        }
        expiry = now + seconds
        if seconds == PROJECTED_SECONDS and "pod" in bound and spec["audiences"] == [ISSUER]:
            private["warnafter"] = expiry
            expiry = now + YEAR_SECONDS
        return {
            "aud": spec["audiences"],
            "exp": expiry,
            "iat": now,
            "iss": ISSUER,
            "jti": self._sim.chance.uid(),
            PRIVATE: private,
            "nbf": now,
            "sub": service_account_user(account.namespace, account.name).name,
        }

    # -- validation -----------------------------------------------------------------------------------

    def authenticate(self, text: str, audiences: tuple[str, ...] = ()) -> tuple[User, tuple[str, ...]]:
        """Returns the token's user and its valid audiences (by default the API server). Raises UnauthorizedError."""
        token = self._verify_signature(text)
        claims = token.claims
        wanted = audiences or (ISSUER,)
        given = claims.get("aud") or [ISSUER]  # A legacy token is valid only for the API server.
        valid_audiences = tuple(audience for audience in given if audience in wanted)
        if not valid_audiences:
            message = f"token audiences {quote_slice(given)} is invalid for the target audiences {quote_slice(wanted)}"
            raise invalid_token_error(message)
        if claims.get("iss") == LEGACY_ISSUER:
            return self._legacy_user(claims, text), valid_audiences
        now = self._sim.clock.unix_ns() // NANOSECONDS_PER_SECOND
        if now < claims.get("nbf", 0) - LEEWAY_SECONDS:
            raise invalid_token_error("service account token is not valid yet")
        if now >= claims.get("exp", 0) + LEEWAY_SECONDS:
            raise invalid_token_error("service account token has expired")
        return self._bound_user(claims), valid_audiences

    def _verify_signature(self, text: str) -> Token:
        token = self._signed.get(text)
        if token is None:
            token = parse_token(text)
            if token is None or token.claims.get("iss") not in (ISSUER, LEGACY_ISSUER):
                raise invalid_token_error("")
            if token.algorithm != self.signer.algorithm or not self.signer.verify(token.message, token.signature):
                raise invalid_token_error("go-jose/go-jose: error in cryptographic primitive")
            if len(self._signed) >= TOKENS_MAX:
                self._signed.clear()
            self._signed[text] = token
        return token

    def _bound_user(self, claims: Object) -> User:
        private: Object = claims.get(PRIVATE) or {}
        namespace = private.get("namespace", "")
        name = (private.get("serviceaccount") or {}).get("name", "")
        uid = (private.get("serviceaccount") or {}).get("uid", "")
        account = self._account(namespace, name)
        if account.uid != uid:
            raise invalid_token_error(f"service account UID ({account.uid}) does not match claim ({uid})")
        if self._is_deleted(account):
            raise invalid_token_error(f"service account {namespace}/{name} has been deleted")
        extra = {CREDENTIAL_ID: (f"JTI={claims['jti']}",)} if claims.get("jti") else {}
        for kind, resource in (("node", NODES), ("pod", PODS), ("secret", SECRETS)):
            reference: Object = private.get(kind) or {}
            if not reference:
                continue
            if kind != "node" or "pod" not in private:  # The node of a Pod is only informational.
                self._check_bound_object(resource, reference, namespace)
            if kind != "secret":
                extra[f"{EXTRA}{kind}-name"] = (reference["name"],)
                if reference.get("uid"):
                    extra[f"{EXTRA}{kind}-uid"] = (reference["uid"],)
        user = service_account_user(namespace, name)
        return User(user.name, user.groups, uid, tuple(sorted(extra.items())))

    def _check_bound_object(self, resource: Resource, reference: Object, namespace: str) -> None:
        stored = self._latest(resource, reference["name"], namespace if resource.namespaced else "")
        if stored is None or self._is_deleted(stored):
            raise invalid_token_error("service account token has been invalidated")
        if stored.uid != reference.get("uid"):
            kind = resource.kind.lower()
            claim = f"service account {kind} ref claim ({reference.get('uid', '')})"
            raise invalid_token_error(f"{kind} UID ({stored.uid}) does not match {claim}")

    def _is_deleted(self, stored: Stored) -> bool:
        """Whether an object counts as deleted, although a finalizer or an unreachable node keeps it."""
        deleted = stored.metadata.deletion_timestamp
        return bool(deleted and self._sim.clock.since(deleted) > LEEWAY_SECONDS)

    def _account(self, namespace: str, name: str) -> Stored:
        account = self._latest(SERVICE_ACCOUNTS, name, namespace)
        if account is None:
            raise invalid_token_error(f'serviceaccounts "{name}" not found')
        return account

    def _legacy_user(self, claims: Object, text: str) -> User:
        namespace = claims.get(f"{LEGACY}namespace", "")
        secret = self._latest(SECRETS, claims.get(f"{LEGACY}secret.name", ""), namespace)
        if secret is None or secret.metadata.deletion_timestamp:
            raise invalid_token_error("Token has been invalidated")
        data: dict[str, Any] = secret.object.get("data") or {}
        if b64decode(data.get("token", "")) != text.encode():
            raise invalid_token_error("Token does not match server's copy")
        name = claims.get(f"{LEGACY}service-account.name", "")
        uid = claims.get(f"{LEGACY}service-account.uid", "")
        account = self._account(namespace, name)
        if account.metadata.deletion_timestamp:
            raise invalid_token_error(f"ServiceAccount {namespace}/{name} has been deleted")
        if account.uid != uid:
            raise invalid_token_error(f"ServiceAccount UID ({account.uid}) does not match claim ({uid})")
        user = service_account_user(namespace, name)
        return User(user.name, user.groups, uid)


def _spec_with_defaults(token_request: Object) -> Object:
    spec: Object = dict(token_request.get("spec") or {})
    spec["audiences"] = list(spec.get("audiences") or (ISSUER,))
    if spec.get("expirationSeconds") is None:
        spec["expirationSeconds"] = SECONDS_DEFAULT
    return spec


def invalid_token_error(why: str) -> BadTokenError:
    """The error for an invalid token."""
    return BadTokenError(f"[invalid bearer token, {why}]" if why else "invalid bearer token")


def validate_token_request(spec: Object) -> list[FieldError]:
    """Validates a TokenRequest. Only a token for a webhook can have attestations, and none is issued."""
    attestations = spec.get("attestations")
    if attestations and not _is_webhook_reference(spec.get("boundObjectRef") or {}):
        message = "attestations may only be specified with a webhook bound object reference"
        return [invalid_field("spec.attestations", attestations, message)]
    return validate_expiration(spec["expirationSeconds"])


def _is_webhook_reference(reference: Object) -> bool:
    return reference.get("apiVersion") == "admissionregistration.k8s.io/v1" and reference.get("kind") in WEBHOOK_KINDS


def validate_expiration(seconds: int) -> list[FieldError]:
    """Validates `spec.expirationSeconds`."""
    path = "spec.expirationSeconds"
    if seconds < SECONDS_MIN:
        return [invalid_field(path, seconds, "may not specify a duration less than 10 minutes")]
    if seconds > SECONDS_MAX:
        return [invalid_field(path, seconds, "may not specify a duration larger than 2^32 seconds")]
    return []
