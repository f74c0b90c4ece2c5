"""etcd's role-based access control: users, roles and their permissions on key ranges.

This state is small, so each change is logged as the complete new state (`AuthRequest`). A change applies only if it was
derived from the current state. Of two concurrent changes the second is rejected, and the caller retries.

Upstream: server/auth/{store,range_perm_cache}.go, which logs individual changes.
"""

from collections.abc import Iterator

import msgspec

from kubesim.etcd.errors import EtcdError

ROOT = "root"  # The user that must exist before authentication is enabled, and the role with all permissions.
READ, WRITE, READWRITE = range(3)


class Permission(msgspec.Struct, frozen=True, array_like=True):
    """A role's permission to read or write the keys in [key, range_end)."""

    kind: int
    key: bytes
    range_end: bytes = b""


class User(msgspec.Struct, frozen=True, array_like=True):
    """A user. Without a `password_hash` it can authenticate only with a client certificate."""

    password_hash: bytes = b""
    roles: tuple[str, ...] = ()


class AuthState(msgspec.Struct, frozen=True, array_like=True):
    """All users and roles.

    `serial` counts every change. `revision` is etcd's auth revision, which does not count enabling authentication.
    """

    serial: int = 0
    revision: int = 1
    enabled: bool = False
    users: dict[str, User] = {}
    roles: dict[str, tuple[Permission, ...]] = {}

    def is_root(self, user: str) -> bool:
        """Whether the user has the root role."""
        return user in self.users and ROOT in self.users[user].roles

    def permits(self, user: str, kind: int, key: bytes, range_end: bytes = b"") -> bool:
        """Whether a user may read (or write) every key of a range."""
        if not self.enabled or self.is_root(user):
            return True
        reached = key
        end = range_upper_bound(key, range_end)
        for first, last in sorted(self._permitted_ranges(user, kind), key=lambda bounds: bounds[0]):
            if first <= reached and (last is None or reached < last):
                if last is None or (end is not None and end <= last):
                    return True
                reached = last
        return False

    def _permitted_ranges(self, user: str, kind: int) -> Iterator[tuple[bytes, bytes | None]]:
        for role in self.users[user].roles if user in self.users else ():
            for permission in self.roles.get(role, ()):
                if permission.kind in (kind, READWRITE):
                    yield permission.key, range_upper_bound(permission.key, permission.range_end)


class AuthRequest(msgspec.Struct, frozen=True, array_like=True, tag="auth"):
    """Replaces all users, roles and permissions."""

    state: AuthState


class AuthChangedError(EtcdError):
    """A concurrent change was applied first. Read the new state and retry."""

    message = "etcdserver: users or roles were changed concurrently"
    reason = "Aborted"
    code = 10


def range_upper_bound(key: bytes, range_end: bytes) -> bytes | None:
    """The exclusive upper bound of a range, or None if it is unbounded."""
    if range_end == b"\0":
        return None
    return range_end or key + b"\0"
