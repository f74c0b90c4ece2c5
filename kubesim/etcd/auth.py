"""Users, roles and permissions: who may read and write which keys.

They are a small part of the state, so a change is logged as the whole that it leads to (`AuthRequest`). It counts only
if it was made from the present one: of two at the same time the second is refused, and its author looks again.

Upstream: server/auth/{store,range_perm_cache}.go, which logs each change for itself.
"""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from kubesim.etcd.errors import EtcdError

ROOT = "root"  # The user who must exist before authentication is enabled, and the role that may do everything.
READ, WRITE, READWRITE = range(3)


class Permission(msgspec.Struct, frozen=True, array_like=True):
    """What a role may do with the keys of [key, range_end)."""

    kind: int
    key: bytes
    range_end: bytes = b""


class User(msgspec.Struct, frozen=True, array_like=True):
    """A user; without a `password_hash` only a certificate proves who it is."""

    password_hash: bytes = b""
    roles: tuple[str, ...] = ()


class AuthState(msgspec.Struct, frozen=True, array_like=True):
    """All of it. `serial` counts the changes, `revision` those that etcd counts: enabling is none."""

    serial: int = 0
    revision: int = 1
    enabled: bool = False
    users: dict[str, User] = {}
    roles: dict[str, tuple[Permission, ...]] = {}

    def is_root(self, user: str) -> bool:
        """Whether a user may do everything."""
        return user in self.users and ROOT in self.users[user].roles

    def permits(self, user: str, kind: int, key: bytes, range_end: bytes = b"") -> bool:
        """Whether a user may read (or write) every key of a range."""
        if not self.enabled or self.is_root(user):
            return True
        reached = key
        end = end_of(key, range_end)
        for first, last in sorted(self._ranges(user, kind)):
            if first <= reached and (last is None or reached < last):
                if last is None or (end is not None and end <= last):
                    return True
                reached = last
        return False

    def _ranges(self, user: str, kind: int) -> Iterator[tuple[bytes, bytes | None]]:
        for role in self.users[user].roles if user in self.users else ():
            for permission in self.roles.get(role, ()):
                if permission.kind in (kind, READWRITE):
                    yield permission.key, end_of(permission.key, permission.range_end)


class AuthRequest(msgspec.Struct, frozen=True, array_like=True, tag="auth"):
    """Replaces users, roles and permissions."""

    state: AuthState


class AuthChangedError(EtcdError):
    """Another change came first: look, and make yours from there."""

    message = "etcdserver: users or roles have changed meanwhile"
    reason = "Aborted"
    code = 10


def end_of(key: bytes, range_end: bytes) -> bytes | None:
    """The first key behind a range; None if it has no end."""
    return None if range_end == b"\0" else range_end or key + b"\0"
