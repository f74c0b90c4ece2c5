"""The replicated state machine: the store, the leases and the auth state, to which log entries are applied.

Applying the same requests in the same order must give the same state, on every member and when the WAL is replayed
after a crash. So everything that depends on randomness or time, such as a lease's ID and its expiry, is decided before
the request is logged. A request that is rejected here is rejected in every replay.

Upstream: server/etcdserver/apply.
"""

from collections.abc import Callable
from typing import Any

from kubesim.etcd.auth import AuthChangedError, AuthRequest, AuthState
from kubesim.etcd.lease import Lessor, Timers
from kubesim.etcd.messages import (
    CompactionRequest,
    DeleteRangeRequest,
    LeaseGrantRequest,
    LeaseKeepAliveRequest,
    LeaseRevokeRequest,
    PutRequest,
    TxnRequest,
    WriteRequest,
)
from kubesim.etcd.store import MvccStore


class StateMachine:
    """A store with its leases. `on_expired` is called for each expired lease and must revoke it."""

    def __init__(self, timers: Timers, next_lease_id: Callable[[], int], on_expired: Callable[[int], None]) -> None:
        self.store = MvccStore()
        self.lessor = Lessor(self.store, timers, next_lease_id, on_expired)
        self.auth = AuthState()
        self._handlers: dict[type, Callable[[Any], Any]] = {
            TxnRequest: self.store.txn,
            PutRequest: self.store.put,
            DeleteRangeRequest: self.store.delete_range,
            CompactionRequest: lambda request: self.store.compact(request.revision),
            LeaseGrantRequest: lambda request: self.lessor.grant(request.ttl_seconds, request.lease_id),
            LeaseRevokeRequest: lambda request: self.lessor.revoke(request.lease_id),
            LeaseKeepAliveRequest: lambda request: self.lessor.keep_alive(request.lease_id),
            AuthRequest: lambda request: self._change_auth(request.state),
        }

    def apply(self, request: WriteRequest) -> Any:
        """Applies one request and returns its response. Raises EtcdError if the request is rejected."""
        return self._handlers[type(request)](request)

    def _change_auth(self, state: AuthState) -> None:
        if state.serial != self.auth.serial + 1:
            raise AuthChangedError
        self.auth = state
