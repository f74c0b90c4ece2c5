"""The errors of the etcd API, with etcd's own messages.

EtcdError
├── EmptyKeyError             a request without a key
├── KeyNotFoundError          ignore_value or ignore_lease on a key that does not exist
├── ValueProvidedError        ignore_value together with a value
├── LeaseProvidedError        ignore_lease together with a lease
├── DuplicateKeyError         a transaction would write one key twice
├── TooManyOperationsError    a transaction with more than 128 operations
├── RequestTooLargeError      a value of more than 1.5 MiB
├── CompactedError            the revision has been compacted
├── FutureRevisionError       the revision does not exist yet
├── LeaseNotFoundError        the lease has expired, was revoked or never existed
├── LeaseExistsError          the lease ID is in use
├── LeaseTtlTooLargeError     a TTL of more than 285 years
├── NoSpaceError              the disk is full: reads succeed and writes are rejected
├── StoppedError              the disk failed, so writes cannot be made durable
└── RequestTimedOutError      no response arrived: a write may or may not have been applied
    └── LeaderFailedError     a timeout during a leader election

Upstream: api/v3rpc/rpctypes/error.go. `code` and `reason` are the gRPC status.
"""

from typing import ClassVar


class EtcdError(Exception):
    """A request failed. If `definite` is true, it is certain that nothing was written."""

    message: ClassVar[str] = "etcdserver: unknown error"
    reason: ClassVar[str] = "Unknown"
    code: ClassVar[int] = 2
    definite: ClassVar[bool] = True

    def __init__(self) -> None:
        super().__init__(self.message)


class EmptyKeyError(EtcdError):
    """Every request needs a key. The smallest key is a zero byte."""

    message = "etcdserver: key is not provided"
    reason = "InvalidArgument"
    code = 3


class KeyNotFoundError(EtcdError):
    """`ignore_value` and `ignore_lease` require an existing key."""

    message = "etcdserver: key not found"
    reason = "InvalidArgument"
    code = 3


class ValueProvidedError(EtcdError):
    """`ignore_value` cannot be combined with a value."""

    message = "etcdserver: value is provided"
    reason = "InvalidArgument"
    code = 3


class LeaseProvidedError(EtcdError):
    """`ignore_lease` cannot be combined with a lease."""

    message = "etcdserver: lease is provided"
    reason = "InvalidArgument"
    code = 3


class DuplicateKeyError(EtcdError):
    """A transaction may change a key only once, or its value at that revision would be ambiguous."""

    message = "etcdserver: duplicate key given in txn request"
    reason = "InvalidArgument"
    code = 3


class TooManyOperationsError(EtcdError):
    """The transaction has too many operations and must be split."""

    message = "etcdserver: too many operations in txn request"
    reason = "InvalidArgument"
    code = 3


class RequestTooLargeError(EtcdError):
    """The request exceeds the limit that a real member sets with --max-request-bytes."""

    message = "etcdserver: request is too large"
    reason = "InvalidArgument"
    code = 3


class CompactedError(EtcdError):
    """The revision is older than the compacted revision. Read the latest revision and continue from there."""

    message = "etcdserver: mvcc: required revision has been compacted"
    reason = "OutOfRange"
    code = 11


class FutureRevisionError(EtcdError):
    """That revision does not exist yet."""

    message = "etcdserver: mvcc: required revision is a future revision"
    reason = "OutOfRange"
    code = 11


class LeaseNotFoundError(EtcdError):
    """The lease does not exist. Grant a new lease and write the keys again."""

    message = "etcdserver: requested lease not found"
    reason = "NotFound"
    code = 5


class LeaseExistsError(EtcdError):
    """The lease ID is in use. Choose another, or let etcd choose."""

    message = "etcdserver: lease already exists"
    reason = "FailedPrecondition"
    code = 9


class LeaseTtlTooLargeError(EtcdError):
    """A lease lasts at most 9,000,000,000 seconds."""

    message = "etcdserver: too large lease TTL"
    reason = "OutOfRange"
    code = 11


class NoSpaceError(EtcdError):
    """The disk that holds the WAL is full. Writes succeed again once there is space. Upstream: the NOSPACE alarm."""

    message = "etcdserver: mvcc: database space exceeded"
    reason = "ResourceExhausted"
    code = 8


class StoppedError(EtcdError):
    """The WAL cannot be written, for a reason other than a full disk. A restart recovers what it contains."""

    message = "etcdserver: server stopped"
    reason = "Unavailable"
    code = 14


class RequestTimedOutError(EtcdError):
    """The request or its response was lost. A write may have been applied, so read before you retry."""

    message = "etcdserver: request timed out"
    reason = "Unavailable"
    code = 14
    definite = False


class LeaderFailedError(RequestTimedOutError):
    """The request timed out because the leader failed or there was none. Upstream: ErrTimeoutDueToLeaderFail."""

    message = "etcdserver: request timed out, possibly due to previous leader failure"
