"""Users and groups: the identity of a request's sender, as authorization and admission see it.

Upstream: k8s.io/apiserver/pkg/authentication/user, serviceaccount/util.go.
"""

import msgspec

from kubesim.api.errors import UnauthorizedError
from kubesim.api.stored import Object

AUTHENTICATED = "system:authenticated"
UNAUTHENTICATED = "system:unauthenticated"
MASTERS = "system:masters"
SERVICE_ACCOUNT_PREFIX = "system:serviceaccount:"
NODES = "system:nodes"
NODE_PREFIX = "system:node:"
CREDENTIAL_ID = "authentication.kubernetes.io/credential-id"


class User(msgspec.Struct, frozen=True, cache_hash=True):
    """An authenticated user. `extra` has its keys sorted. Authorization uses only the name and the groups."""

    name: str
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: tuple[tuple[str, tuple[str, ...]], ...] = ()


ANONYMOUS = User("system:anonymous", (UNAUTHENTICATED,))
API_SERVER = User("system:apiserver", (MASTERS, AUTHENTICATED))


class BadTokenError(UnauthorizedError):
    """A token that is not valid. The client gets only "Unauthorized"; a TokenReview shows `why`."""

    def __init__(self, why: str) -> None:
        super().__init__("Unauthorized")
        self.why = why


def with_standard_groups(user: User) -> User:
    """Adds system:authenticated to a user's groups, and the ServiceAccount groups if it is a ServiceAccount."""
    more: tuple[str, ...] = ()
    if user.name.startswith(SERVICE_ACCOUNT_PREFIX):
        more = service_account_groups(user.name.removeprefix(SERVICE_ACCOUNT_PREFIX).partition(":")[0])
    return msgspec.structs.replace(user, groups=tuple(dict.fromkeys((*user.groups, *more, AUTHENTICATED))))


def service_account_user(namespace: str, name: str) -> User:
    """The user of a service account."""
    return with_standard_groups(User(f"{SERVICE_ACCOUNT_PREFIX}{namespace}:{name}"))


def service_account_groups(namespace: str) -> tuple[str, ...]:
    """The groups of every service account of a namespace."""
    return "system:serviceaccounts", f"system:serviceaccounts:{namespace}"


def node_name(user: User) -> str:
    """Returns the node name if the user is a kubelet, otherwise ""."""
    if NODES in user.groups and user.name.startswith(NODE_PREFIX):
        return user.name[len(NODE_PREFIX) :]
    return ""


def user_info(user: User) -> Object:
    """A user as an object of the authentication API."""
    info: Object = {"username": user.name}
    if user.uid:
        info["uid"] = user.uid
    if user.groups:
        info["groups"] = list(user.groups)
    if user.extra:
        info["extra"] = {key: list(values) for key, values in user.extra}
    return info
