"""The credentials of an HTTP request: a client certificate, a bearer token, or none; and whom it impersonates.

Upstream: k8s.io/apiserver/pkg/authentication/request, impersonation in k8s.io/apiserver/pkg/endpoints/filters.
"""

import hashlib
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any
from urllib.parse import unquote
from weakref import WeakKeyDictionary

from kubesim.api.errors import BadRequestError
from kubesim.api.go_text import go_quote
from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.api.wire import BearerToken, ClientCertificate, Credential, Identity
from kubesim.apiserver.auth.attributes import Attributes, forbidden_error
from kubesim.apiserver.auth.users import (
    ANONYMOUS,
    AUTHENTICATED,
    NODE_PREFIX,
    NODES,
    SERVICE_ACCOUNT_PREFIX,
    UNAUTHENTICATED,
    service_account_groups,
)
from kubesim.apiserver.server import ApiServer

if TYPE_CHECKING:
    from aiohttp import web
    from multidict import CIMultiDictProxy

BEARER = "bearer "
IMPERSONATE = "Impersonate-"
EXTRA = "impersonate-extra-"
AUTHENTICATION = "authentication.k8s.io"

# Extracts the credential of an HTTP request. Tests over plain HTTP supply a custom one.
CredentialSource = Callable[["web.BaseRequest"], Credential]
_CertificateCache = WeakKeyDictionary[Any, ClientCertificate]


class Credentials:
    """Extracts the credential of a request. A client certificate is parsed once per connection."""

    def __init__(self) -> None:
        self._certificates: _CertificateCache = WeakKeyDictionary()

    def __call__(self, request: web.BaseRequest) -> Credential:
        """The client certificate takes precedence, so `kubectl --token` has no effect if the kubeconfig has one."""
        certificate = self._certificate(request)
        return certificate if certificate is not None and certificate.common_name else token_of(request)

    def _certificate(self, request: web.BaseRequest) -> ClientCertificate | None:
        connection = request.transport.get_extra_info("ssl_object") if request.transport is not None else None
        if connection is None:
            return None
        found = self._certificates.get(connection)
        if found is None:
            certificate = connection.getpeercert()
            if not certificate:
                return None
            digest = hashlib.sha256(connection.getpeercert(binary_form=True) or b"").hexdigest()
            found = self._certificates[connection] = certificate_user(certificate, digest)
        return found


def token_of(request: web.BaseRequest) -> BearerToken | None:
    """The token in the Authorization header."""
    authorization = request.headers.get("Authorization", "")
    token = authorization[len(BEARER) :].partition(" ")[0]
    return BearerToken(token) if token and authorization.lower().startswith(BEARER) else None


def credential_of(request: web.BaseRequest) -> Credential:
    """Extracts the credential without caching, for occasional use."""
    return Credentials()(request)


def certificate_user(certificate: Mapping[str, Any], digest: str = "") -> ClientCertificate:
    """Reads the common name and organizations of a verified certificate, as returned by `ssl`."""
    common_name = ""
    organizations = []
    for relative_name in certificate.get("subject", ()):
        for key, value in relative_name:
            if key == "commonName":
                common_name = value
            elif key == "organizationName":
                organizations.append(value)
    return ClientCertificate(common_name, tuple(organizations), digest)


def impersonations(headers: CIMultiDictProxy[str]) -> tuple[Identity, list[Attributes]] | None:
    """The impersonated user, and the permissions that this needs; None without impersonation."""
    name = headers.get(IMPERSONATE + "User", "")
    uid = headers.get(IMPERSONATE + "Uid", "")
    groups = tuple(headers.getall(IMPERSONATE + "Group", ()))
    extra = extras(headers)
    if not name:
        if groups or extra or uid:
            raise BadRequestError(f"requested {_go_user(uid, groups, extra)} without impersonating a user name")
        return None
    return impersonation_of(name, groups, uid, extra)


def _go_user(uid: str, groups: tuple[str, ...], extra: tuple[tuple[str, tuple[str, ...]], ...]) -> str:
    """A user without a name, in Go syntax."""

    def strings(values: tuple[str, ...]) -> str:
        return "[]string{" + ", ".join(map(go_quote, values)) + "}" if values else "[]string(nil)"

    entries = ", ".join(f"{go_quote(key)}:{strings(values)}" for key, values in extra)
    mapping = "map[string][]string" + (f"{{{entries}}}" if extra else "(nil)")
    return f'&user.DefaultInfo{{Name:"", UID:{go_quote(uid)}, Groups:{strings(groups)}, Extra:{mapping}}}'


def impersonation_of(
    name: str, groups: tuple[str, ...], uid: str, extra: tuple[tuple[str, tuple[str, ...]], ...]
) -> tuple[Identity, list[Attributes]]:
    """A user to impersonate, and the permissions that this needs."""
    namespace, _, account = name.removeprefix(SERVICE_ACCOUNT_PREFIX).partition(":")
    name_problems = dns_label(namespace) or dns_subdomain(account)
    is_account = name.startswith(SERVICE_ACCOUNT_PREFIX) and not name_problems
    if is_account:
        checks = [Attributes("impersonate", namespace, "", "serviceaccounts", name=account)]
    else:
        checks = [Attributes("impersonate", resource="users", name=name)]
    checks += [Attributes("impersonate", resource="groups", name=group) for group in groups]
    checks += [
        Attributes("impersonate", group=AUTHENTICATION, resource="userextras", subresource=key, name=value)
        for key, values in extra
        for value in values
    ]
    if uid:
        checks.append(Attributes("impersonate", group=AUTHENTICATION, resource="uids", name=uid))
    if is_account and not groups:
        groups = service_account_groups(namespace)
    return Identity(name, with_authentication_group(name, groups), uid, extra), checks


def impersonate(server: ApiServer, credential: Credential, identity: Identity, checks: list[Attributes]) -> Identity:
    """Authorizes an impersonation. A node gets its group if the caller may impersonate nodes, not only users."""
    check_allowed(server, credential, checks)
    has_only_name = len(checks) == 1
    if has_only_name and identity.name.startswith(NODE_PREFIX):
        node = identity.name.removeprefix(NODE_PREFIX)
        permission = Attributes("impersonate:arbitrary-node", group=AUTHENTICATION, resource="nodes", name=node)
        if server.authorizer.decide(server.authenticate(credential), permission).allowed:
            return Identity(identity.name, (NODES, AUTHENTICATED))
    return identity


def check_allowed(server: ApiServer, credential: Credential, permissions: list[Attributes]) -> None:
    """Raises ForbiddenError unless the credential's user has all these permissions."""
    user = server.authenticate(credential)
    for permission in permissions:
        decision = server.authorizer.decide(user, permission)
        if not decision.allowed:
            raise forbidden_error(user, permission, decision.reason)


def extras(headers: CIMultiDictProxy[str]) -> tuple[tuple[str, tuple[str, ...]], ...]:
    """Impersonate-Extra-KEY, with all values of each key."""
    found: dict[str, list[str]] = {}
    for header, value in headers.items():
        if header.lower().startswith(EXTRA):
            found.setdefault(unquote(header[len(EXTRA) :].lower()), []).append(value)
    return tuple((key, tuple(values)) for key, values in sorted(found.items()))


def with_authentication_group(name: str, groups: tuple[str, ...]) -> tuple[str, ...]:
    """Adds system:authenticated, or system:unauthenticated for the anonymous user."""
    added = UNAUTHENTICATED if name == ANONYMOUS.name else AUTHENTICATED
    return groups if added in groups or UNAUTHENTICATED in groups else (*groups, added)
