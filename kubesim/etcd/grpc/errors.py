"""The errors of the services around the store, with gRPC's codes and etcd's messages.

Each constant is an exception class: `raise NOT_LEADER`.

Upstream: api/v3rpc/rpctypes/error.go.
"""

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


def error_class(code: int, message: str, *, prefix: str = "etcdserver: ") -> type[EtcdError]:
    """Creates an EtcdError subclass with this code and message."""
    return type("RefusedError", (EtcdError,), {"code": code, "message": prefix + message, "__doc__": message})


MEMBER_NOT_FOUND = error_class(NOT_FOUND, "member not found")
MEMBER_NOT_LEARNER = error_class(FAILED_PRECONDITION, "can only promote a learner member")
LAST_MEMBER = error_class(FAILED_PRECONDITION, "re-configuration failed due to not enough started members")
FIXED_MEMBERS = error_class(UNIMPLEMENTED, "the membership of kubesim's etcd is fixed at startup")
NOT_LEADING = error_class(FAILED_PRECONDITION, "not leader")
BAD_TRANSFEREE = error_class(FAILED_PRECONDITION, "bad leader transferee")
TRANSFER_TIMED_OUT = error_class(UNKNOWN, "request timed out, leader transfer took too long")
INVALID_SORT_OPTION = error_class(INVALID_ARGUMENT, "invalid sort option")
INVALID_COMPARE = error_class(INVALID_ARGUMENT, "a comparison has an unknown target or result", prefix="kubesim: ")
MEMBER_WITHOUT_LEADER = error_class(UNAVAILABLE, "no leader")
CORRUPT = error_class(DATA_LOSS, "corrupt cluster")

ROOT_USER_NOT_EXIST = error_class(FAILED_PRECONDITION, "root user does not exist")
ROOT_ROLE_NOT_EXIST = error_class(FAILED_PRECONDITION, "root user does not have root role")
USER_EXISTS = error_class(FAILED_PRECONDITION, "user name already exists")
USER_EMPTY = error_class(INVALID_ARGUMENT, "user name is empty")
USER_NOT_FOUND = error_class(FAILED_PRECONDITION, "user name not found")
ROLE_EXISTS = error_class(FAILED_PRECONDITION, "role name already exists")
ROLE_NOT_FOUND = error_class(FAILED_PRECONDITION, "role name not found")
ROLE_EMPTY = error_class(INVALID_ARGUMENT, "role name is empty")
ROLE_NOT_GRANTED = error_class(FAILED_PRECONDITION, "role is not granted to the user")
PERMISSION = error_class(PERMISSION_DENIED, "permission denied")
PERMISSION_NOT_GIVEN = error_class(INVALID_ARGUMENT, "permission not given")
PERMISSION_NOT_GRANTED = error_class(FAILED_PRECONDITION, "permission is not granted to the role")
AUTH_FAILED = error_class(INVALID_ARGUMENT, "authentication failed, invalid user ID or password")
NO_PASSWORD_USER = error_class(
    UNKNOWN, "authentication failed, password was given for no password user", prefix="auth: "
)
AUTH_NOT_ENABLED = error_class(FAILED_PRECONDITION, "authentication is not enabled")
INVALID_TOKEN = error_class(UNAUTHENTICATED, "invalid auth token")
INVALID_AUTH_MANAGEMENT = error_class(INVALID_ARGUMENT, "invalid auth management")
HASHED_PASSWORD = error_class(UNIMPLEMENTED, "hashedPassword is not supported; send the password", prefix="kubesim: ")

SESSION_EXPIRED = error_class(UNKNOWN, "session is expired", prefix="mutex: ")
NO_LEADER = error_class(UNKNOWN, "no leader", prefix="election: ")
NOT_LEADER = error_class(UNKNOWN, "not leader", prefix="election: ")
MISSING_LEADER = error_class(UNKNOWN, '"leader" field must be provided', prefix="")
