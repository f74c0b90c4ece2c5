"""Authentication and authorization of callers. While authentication is disabled, everything is allowed.

A client authenticates once with a password and then sends the resulting token. Alternatively it presents a client
certificate, whose common name is the user.

Upstream: server/etcdserver/apply/apply_auth.go, server/auth/simple_token.go.
"""

import hashlib
import hmac
from collections.abc import Callable

from kubesim.etcd.auth import READ, WRITE, AuthState
from kubesim.etcd.grpc.errors import (
    AUTH_FAILED,
    AUTH_NOT_ENABLED,
    INVALID_TOKEN,
    NO_PASSWORD_USER,
    PERMISSION,
    USER_EMPTY,
    USER_NOT_FOUND,
)
from kubesim.etcd.grpc.grpc_protocol import CALLER
from kubesim.etcd.member import Member
from kubesim.etcd.messages import DeleteRangeRequest, Operation, PutRequest, RangeRequest, TxnRequest
from kubesim.sim.chance import new_salt, new_secret

SALT_BYTES = 16
TOKENS_MAX = 10_000


class Access:
    """Issues tokens and checks permissions. Tokens are kept only in memory."""

    def __init__(self, find: Callable[[], Member]) -> None:
        self._find = find
        self._tokens: dict[str, str] = {}  # Maps each token to its user, oldest first.

    @property
    def _auth(self) -> AuthState:
        return self._find().machine.auth

    def authenticate(self, name: str, password: str) -> str:
        """Verifies a user's password and returns a new token."""
        if not self._auth.enabled:
            raise AUTH_NOT_ENABLED
        user = self._auth.users.get(name)
        if user is not None and not user.password_hash:
            raise NO_PASSWORD_USER
        if user is None or not is_hash_of(user.password_hash, password):
            raise AUTH_FAILED
        token = new_secret()
        if len(self._tokens) >= TOKENS_MAX:
            del self._tokens[next(iter(self._tokens))]
        self._tokens[token] = name
        return token

    def revoke_tokens(self, name: str) -> None:
        """Revokes the tokens of a user."""
        self._tokens = {token: user for token, user in self._tokens.items() if user != name}

    def revoke_all_tokens(self) -> None:
        """Revokes the tokens of all users."""
        self._tokens.clear()

    def user(self) -> str:
        """The user of the current call."""
        caller = CALLER.get()
        if token := caller.token.removeprefix("Bearer "):
            if token not in self._tokens:
                raise INVALID_TOKEN
            return self._tokens[token]
        if not caller.common_name:
            raise USER_EMPTY
        return caller.common_name

    def check_root(self) -> None:
        """Requires the root role."""
        if self._auth.enabled and not self._auth.is_root(self.user()):
            raise PERMISSION if self.user() in self._auth.users else USER_NOT_FOUND

    def check(self, request: Operation) -> None:
        """Requires the permissions for all keys of a request."""
        if self._auth.enabled:
            self._check(self.user(), request)

    def check_read(self, key: bytes, range_end: bytes) -> None:
        """Requires read permission on a key range."""
        self.check(RangeRequest(key, range_end))

    def check_lease(self, lease_id: int) -> None:
        """Requires write permission on all keys attached to a lease."""
        if self._auth.enabled:
            self._check_lease(self.user(), lease_id)

    def _check(self, user: str, request: Operation) -> None:
        if isinstance(request, TxnRequest):
            for compare in request.compare:
                self._require(user, READ, compare.key, compare.range_end)
            for step in (*request.success, *request.failure):
                self._check(user, step)
        elif isinstance(request, RangeRequest):
            self._require(user, READ, request.key, request.range_end)
        else:
            range_end = request.range_end if isinstance(request, DeleteRangeRequest) else b""
            self._require(user, WRITE, request.key, range_end)
            if request.prev_kv:
                self._require(user, READ, request.key, range_end)
            if isinstance(request, PutRequest) and request.lease:
                self._check_lease(user, request.lease)

    def _check_lease(self, user: str, lease_id: int) -> None:
        for key in self._find().store.leases.get(lease_id, ()):
            self._require(user, WRITE, key)

    def _require(self, user: str, kind: int, key: bytes, range_end: bytes = b"") -> None:
        if not self._auth.permits(user, kind, key, range_end):
            raise PERMISSION


def hash_of(password: str, salt: bytes = b"") -> bytes:
    """The salted hash of a password."""
    salt = salt or new_salt(SALT_BYTES)
    return salt + hashlib.scrypt(password.encode(), salt=salt, n=1 << 14, r=8, p=1)


def is_hash_of(password_hash: bytes, password: str) -> bool:
    """Whether a password matches the hash."""
    return hmac.compare_digest(password_hash, hash_of(password, password_hash[:SALT_BYTES]))
