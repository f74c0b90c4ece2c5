"""The Auth service: manages users, roles and permissions.

Upstream: server/etcdserver/api/v3rpc/auth.go.
"""

from collections.abc import Callable
from typing import Any

from msgspec.structs import replace

from kubesim.etcd.auth import READWRITE, ROOT, AuthChangedError, AuthState, Permission, User
from kubesim.etcd.grpc.access import hash_of
from kubesim.etcd.grpc.auth_changes import (
    add_role,
    add_user,
    change_password,
    delete_role,
    delete_user,
    disable,
    enable,
    grant_permission,
    grant_role,
    permissions_of,
    revoke_permission,
    revoke_role,
    user_of,
)
from kubesim.etcd.grpc.errors import HASHED_PASSWORD, PERMISSION_NOT_GIVEN
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import ServedMember
from kubesim.sim.chance import new_secret


class Auth:
    """The Auth service. Once authentication is enabled, only users with the root role may make changes."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served
        self._access = served.access

    @property
    def _state(self) -> AuthState:
        return self._served.member.machine.auth

    async def auth_enable(self, _: Any) -> Any:
        """Enables authentication."""
        await self._change(enable)
        return pb.AuthEnableResponse(header=self._served.header())

    async def auth_disable(self, _: Any) -> Any:
        """Disables authentication."""
        await self._change(disable)
        self._access.revoke_all_tokens()
        return pb.AuthDisableResponse(header=self._served.header())

    async def auth_status(self, _: Any) -> Any:
        """Reports whether authentication is enabled."""
        self._access.check_root()
        return pb.AuthStatusResponse(
            header=self._served.header(), enabled=self._state.enabled, authRevision=self._state.revision
        )

    async def authenticate(self, request: Any) -> Any:
        """Exchanges a password for a token."""
        token = self._access.authenticate(request.name, request.password)
        return pb.AuthenticateResponse(header=self._served.header(), token=token)

    async def user_add(self, request: Any) -> Any:
        """Adds a user."""
        password_hash = b"" if request.options.no_password else hash_of(request.password)
        await self._change(lambda state: add_user(state, request.name, password_hash))
        return pb.AuthUserAddResponse(header=self._served.header())

    async def user_get(self, request: Any) -> Any:
        """Returns a user's roles. Every user may read their own."""
        if self._state.enabled and self._access.user() != request.name:
            self._access.check_root()
        user = user_of(self._state, request.name)
        return pb.AuthUserGetResponse(header=self._served.header(), roles=user.roles)

    async def user_list(self, _: Any) -> Any:
        """Lists all users."""
        self._access.check_root()
        return pb.AuthUserListResponse(header=self._served.header(), users=sorted(self._state.users))

    async def user_delete(self, request: Any) -> Any:
        """Removes a user."""
        await self._change(lambda state: delete_user(state, request.name))
        self._access.revoke_tokens(request.name)
        return pb.AuthUserDeleteResponse(header=self._served.header())

    async def user_change_password(self, request: Any) -> Any:
        """Changes a user's password."""
        if request.hashedPassword and not request.password:
            raise HASHED_PASSWORD
        password_hash = hash_of(request.password or new_secret())  # After an empty password, no password matches.
        await self._change(lambda state: change_password(state, request.name, password_hash))
        self._access.revoke_tokens(request.name)
        return pb.AuthUserChangePasswordResponse(header=self._served.header())

    async def user_grant_role(self, request: Any) -> Any:
        """Grants a role to a user."""
        await self._change(lambda state: grant_role(state, request.user, request.role))
        return pb.AuthUserGrantRoleResponse(header=self._served.header())

    async def user_revoke_role(self, request: Any) -> Any:
        """Revokes a role from a user."""
        await self._change(lambda state: revoke_role(state, request.name, request.role))
        return pb.AuthUserRevokeRoleResponse(header=self._served.header())

    async def role_add(self, request: Any) -> Any:
        """Adds a role."""
        await self._change(lambda state: add_role(state, request.name))
        return pb.AuthRoleAddResponse(header=self._served.header())

    async def role_get(self, request: Any) -> Any:
        """Returns a role's permissions. Every user may read their own roles."""
        if self._state.enabled and request.role not in self._state.users.get(self._access.user(), User()).roles:
            self._access.check_root()
        permissions = [
            pb.Permission(permType=each.kind, key=each.key, range_end=each.range_end)
            for each in permissions_of(self._state, request.role)
        ]
        if request.role == ROOT:
            permissions = [pb.Permission(permType=READWRITE, range_end=b"\0")]
        return pb.AuthRoleGetResponse(header=self._served.header(), perm=permissions)

    async def role_list(self, _: Any) -> Any:
        """Lists all roles."""
        self._access.check_root()
        return pb.AuthRoleListResponse(header=self._served.header(), roles=sorted(self._state.roles))

    async def role_delete(self, request: Any) -> Any:
        """Removes a role."""
        await self._change(lambda state: delete_role(state, request.role))
        return pb.AuthRoleDeleteResponse(header=self._served.header())

    async def role_grant_permission(self, request: Any) -> Any:
        """Grants a role a permission on a key range."""
        if not request.HasField("perm"):
            raise PERMISSION_NOT_GIVEN
        permission = Permission(request.perm.permType, request.perm.key, request.perm.range_end)
        await self._change(lambda state: grant_permission(state, request.name, permission))
        return pb.AuthRoleGrantPermissionResponse(header=self._served.header())

    async def role_revoke_permission(self, request: Any) -> Any:
        """Revokes a role's permission on a key range."""
        await self._change(lambda state: revoke_permission(state, request.role, request.key, request.range_end))
        return pb.AuthRoleRevokePermissionResponse(header=self._served.header())

    async def _change(self, change: Callable[[AuthState], AuthState]) -> None:
        """Applies a change, and retries on the new state after a concurrent change."""
        self._access.check_root()
        while True:
            before = self._state
            after = change(before)
            if after is before:
                return
            try:
                await self._served.member.change_auth(
                    replace(after, serial=before.serial + 1, revision=after.revision + 1)
                )
                return
            except AuthChangedError:
                continue
