"""Changes to users and roles. Each is a pure function that returns the new state or raises an EtcdError.

Upstream: server/auth/store.go.
"""

from msgspec.structs import replace

from kubesim.etcd.auth import ROOT, AuthState, Permission, User, range_upper_bound
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc import errors

Permissions = tuple[Permission, ...]


def enable(state: AuthState) -> AuthState:
    """Enables authentication."""
    if state.enabled:
        return state
    check(ROOT in state.users, errors.ROOT_USER_NOT_EXIST)
    check(state.is_root(ROOT), errors.ROOT_ROLE_NOT_EXIST)
    # As in etcd, enabling does not increment the auth revision. This cancels the caller's increment.
    return replace(state, enabled=True, revision=state.revision - 1)


def disable(state: AuthState) -> AuthState:
    """Disables authentication."""
    return replace(state, enabled=False) if state.enabled else state


def add_user(state: AuthState, name: str, password_hash: bytes) -> AuthState:
    """Adds a user."""
    check(bool(name), errors.USER_EMPTY)
    check(name not in state.users, errors.USER_EXISTS)
    return with_user(state, name, User(password_hash))


def delete_user(state: AuthState, name: str) -> AuthState:
    """Removes a user."""
    check(not state.enabled or name != ROOT, errors.INVALID_AUTH_MANAGEMENT)
    user_of(state, name)
    return replace(state, users={other: user for other, user in state.users.items() if other != name})


def change_password(state: AuthState, name: str, password_hash: bytes) -> AuthState:
    """Changes a user's password. A user that was created without a password stays without one."""
    user = user_of(state, name)
    return with_user(state, name, replace(user, password_hash=password_hash) if user.password_hash else user)


def grant_role(state: AuthState, name: str, role: str) -> AuthState:
    """Grants a role to a user."""
    user = user_of(state, name)
    check(role == ROOT or role in state.roles, errors.ROLE_NOT_FOUND)
    if role in user.roles:
        return state
    return with_user(state, name, replace(user, roles=tuple(sorted((*user.roles, role)))))


def revoke_role(state: AuthState, name: str, role: str) -> AuthState:
    """Revokes a role from a user."""
    check(not state.enabled or not name == role == ROOT, errors.INVALID_AUTH_MANAGEMENT)
    user = user_of(state, name)
    check(role in user.roles, errors.ROLE_NOT_GRANTED)
    return with_user(state, name, without_role(user, role))


def add_role(state: AuthState, name: str) -> AuthState:
    """Adds a role without permissions."""
    check(bool(name), errors.ROLE_EMPTY)
    check(name not in state.roles, errors.ROLE_EXISTS)
    return with_role(state, name, ())


def delete_role(state: AuthState, name: str) -> AuthState:
    """Removes a role and revokes it from all users."""
    check(not state.enabled or name != ROOT, errors.INVALID_AUTH_MANAGEMENT)
    permissions_of(state, name)
    return replace(
        state,
        users={user_name: without_role(user, name) for user_name, user in state.users.items()},
        roles={other: permissions for other, permissions in state.roles.items() if other != name},
    )


def grant_permission(state: AuthState, name: str, permission: Permission) -> AuthState:
    """Grants a role a permission on a key range."""
    check(bool(permission.key), errors.INVALID_AUTH_MANAGEMENT)
    end = range_upper_bound(permission.key, permission.range_end)
    check(end is None or permission.key < end, errors.INVALID_AUTH_MANAGEMENT)
    others = without_range(permissions_of(state, name), permission.key, permission.range_end)
    return with_role(state, name, tuple(sorted((*others, permission), key=lambda each: each.key)))


def revoke_permission(state: AuthState, name: str, key: bytes, range_end: bytes) -> AuthState:
    """Revokes a role's permission on a key range."""
    before = permissions_of(state, name)
    left = without_range(before, key, range_end)
    check(left != before, errors.PERMISSION_NOT_GRANTED)
    return with_role(state, name, left)


def user_of(state: AuthState, name: str) -> User:
    """Returns the user with this name, or raises USER_NOT_FOUND."""
    check(name in state.users, errors.USER_NOT_FOUND)
    return state.users[name]


def permissions_of(state: AuthState, role: str) -> Permissions:
    """Returns the permissions of a role, or raises ROLE_NOT_FOUND."""
    check(role in state.roles, errors.ROLE_NOT_FOUND)
    return state.roles[role]


def with_user(state: AuthState, name: str, user: User) -> AuthState:
    """The state with this user, new or changed."""
    return replace(state, users=state.users | {name: user})


def with_role(state: AuthState, name: str, permissions: Permissions) -> AuthState:
    """The state with this role, new or changed."""
    return replace(state, roles=state.roles | {name: permissions})


def without_role(user: User, role: str) -> User:
    """Returns the user without this role."""
    return replace(user, roles=tuple([other for other in user.roles if other != role]))


def without_range(permissions: Permissions, key: bytes, range_end: bytes) -> Permissions:
    """Returns the permissions without those for this range."""
    return tuple([each for each in permissions if (each.key, each.range_end) != (key, range_end)])


def check(condition: bool, otherwise: type[EtcdError]) -> None:
    """Raises `otherwise` if the condition is false."""
    if not condition:
        raise otherwise
