"""What etcd refuses besides the store: `raise NOT_LEADER`. Codes are gRPC's, words are etcd's.

Upstream: api/v3rpc/rpctypes/error.go.
"""

from __future__ import annotations

from kubesim.etcd.errors import EtcdError

UNKNOWN = 2
INVALID_ARGUMENT = 3
NOT_FOUND = 5
PERMISSION_DENIED = 7
FAILED_PRECONDITION = 9
UNIMPLEMENTED = 12
UNAVAILABLE = 14
DATA_LOSS = 15
UNAUTHENTICATED = 16


def refusal(code: int, message: str, *, by: str = "etcdserver: ") -> type[EtcdError]:
    """A kind of error."""
    return type("RefusedError", (EtcdError,), {"code": code, "message": by + message, "__doc__": message})


MEMBER_NOT_FOUND = refusal(NOT_FOUND, "member not found")
MEMBER_NOT_LEARNER = refusal(FAILED_PRECONDITION, "can only promote a learner member")
LAST_MEMBER = refusal(FAILED_PRECONDITION, "re-configuration failed due to not enough started members")
FIXED_MEMBERS = refusal(UNIMPLEMENTED, "the members of kubesim's etcd are chosen when it starts")
NOT_LEADING = refusal(FAILED_PRECONDITION, "not leader")
BAD_TRANSFEREE = refusal(FAILED_PRECONDITION, "bad leader transferee")
CORRUPT = refusal(DATA_LOSS, "corrupt cluster")

ROOT_USER_NOT_EXIST = refusal(FAILED_PRECONDITION, "root user does not exist")
ROOT_ROLE_NOT_EXIST = refusal(FAILED_PRECONDITION, "root user does not have root role")
USER_EXISTS = refusal(FAILED_PRECONDITION, "user name already exists")
USER_EMPTY = refusal(INVALID_ARGUMENT, "user name is empty")
USER_NOT_FOUND = refusal(FAILED_PRECONDITION, "user name not found")
ROLE_EXISTS = refusal(FAILED_PRECONDITION, "role name already exists")
ROLE_NOT_FOUND = refusal(FAILED_PRECONDITION, "role name not found")
ROLE_EMPTY = refusal(INVALID_ARGUMENT, "role name is empty")
ROLE_NOT_GRANTED = refusal(FAILED_PRECONDITION, "role is not granted to the user")
PERMISSION = refusal(PERMISSION_DENIED, "permission denied")
PERMISSION_NOT_GIVEN = refusal(INVALID_ARGUMENT, "permission not given")
PERMISSION_NOT_GRANTED = refusal(FAILED_PRECONDITION, "permission is not granted to the role")
AUTH_FAILED = refusal(INVALID_ARGUMENT, "authentication failed, invalid user ID or password")
NO_PASSWORD_USER = refusal(UNKNOWN, "authentication failed, password was given for no password user", by="auth: ")
AUTH_NOT_ENABLED = refusal(FAILED_PRECONDITION, "authentication is not enabled")
INVALID_TOKEN = refusal(UNAUTHENTICATED, "invalid auth token")
INVALID_AUTH_MANAGEMENT = refusal(INVALID_ARGUMENT, "invalid auth management")

NO_LEADER = refusal(UNKNOWN, "no leader", by="election: ")
NOT_LEADER = refusal(UNKNOWN, "not leader", by="election: ")
MISSING_LEADER = refusal(UNKNOWN, '"leader" field must be provided', by="")
