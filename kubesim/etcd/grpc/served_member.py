"""The member that is served, with its ids.

Ids are made as etcd makes those of a new cluster: from the peer URLs and the cluster's token. So a member with the
default settings has the ids that every tutorial shows.

Upstream: server/etcdserver/api/membership/{member,cluster}.go.
"""

from __future__ import annotations

import hashlib
import hmac
from collections.abc import Callable
from hashlib import sha1
from typing import Any, NamedTuple

from kubesim.etcd.auth import READ, WRITE, AuthState
from kubesim.etcd.cluster import Cluster
from kubesim.etcd.errors import StoppedError
from kubesim.etcd.grpc.alarms import Alarms
from kubesim.etcd.grpc.backend import size_of
from kubesim.etcd.grpc.errors import (
    AUTH_FAILED,
    AUTH_NOT_ENABLED,
    INVALID_TOKEN,
    NO_PASSWORD_USER,
    PERMISSION,
    USER_EMPTY,
)
from kubesim.etcd.grpc.grpc_protocol import CALLER
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.member import Member
from kubesim.etcd.messages import DeleteRangeRequest, Operation, PutRequest, RangeRequest, TxnRequest
from kubesim.etcd.raft import Raft
from kubesim.etcd.replica import Replica
from kubesim.etcd.storage import Storage
from kubesim.sim.chance import new_salt, new_secret

VERSION = "3.5.1"  # The version of the API; etcdctl and apiservers check it before they use a feature.
DEFAULT_NAME = "default"
DEFAULT_TOKEN = "etcd-cluster"
DEFAULT_PEER_URL = "http://localhost:2380"
WITHOUT_LEADER = "etcdserver: no leader"
SESSION_SECONDS = 60
RAFT_TERM = 2  # What a cluster of one begins with: its only member was elected once.


class Peer(NamedTuple):
    """A member, as the others and clients know it."""

    name: str = DEFAULT_NAME
    peer_url: str = DEFAULT_PEER_URL
    client_url: str = ""

    @property
    def id(self) -> int:
        """Stays the same for as long as the member has its place."""
        return id_of(self.peer_url.encode() + DEFAULT_TOKEN.encode())


class Group:
    """What the members of one etcd share: the list of members, alarms, users and roles.

    `find` returns a member by its number; None while its process does not run. Client URLs may be filled in later.
    """

    def __init__(
        self, find: Callable[[int], Member | None], peers: list[Peer] | None = None, cluster: Cluster | None = None
    ) -> None:
        self.find = find
        self.peers = peers or [Peer()]
        self.id = id_of(b"".join(sorted(peer.id.to_bytes(8, "big") for peer in self.peers)))
        self.alarms = Alarms(cluster)
        self.access = Access(self._any)

    def _any(self) -> Member:
        running = (self.find(number) for number in range(len(self.peers)))
        found = next((member for member in running if member is not None), None)
        if found is None:
            raise StoppedError
        return found


class Served:
    """One member as its clients see it. `storage` is where it keeps its writes, if anywhere."""

    def __init__(self, group: Group, number: int = 0, storage: Storage | None = None) -> None:
        self._group = group
        self._number = number
        self.peers = group.peers
        self.alarms = group.alarms
        self.access = group.access
        self.storage = storage
        self.member_id = self.peers[number].id

    @property
    def member(self) -> Member:
        """The member that runs; StoppedError if there is none."""
        member = self._group.find(self._number)
        if member is None:
            raise StoppedError
        return member

    @property
    def is_running(self) -> bool:
        """Whether the member's process runs; its port is open in any case."""
        return self._group.find(self._number) is not None

    @property
    def raft(self) -> Raft | None:
        """The member's part in Raft; None if it is alone."""
        member = self._group.find(self._number)
        return member.raft if isinstance(member, Replica) else None

    @property
    def raft_term(self) -> int:
        """How often a leader was elected."""
        return RAFT_TERM if self.raft is None else self.raft.term

    @property
    def raft_index(self) -> int:
        """How long the log is. It begins with the entry that made the cluster."""
        if self.raft is not None:
            return self.raft.log.committed
        return 1 + (self.storage.index if self.storage is not None else self.member.store.revision)

    @property
    def leader_id(self) -> int:
        """The member that leads; 0 if this one knows of none."""
        if self.raft is None:
            return self.member_id
        return self.peers[self.raft.leader - 1].id if self.raft.leader else 0

    @property
    def size_bytes(self) -> int:
        """How much of the disk it takes; a simulated disk holds nothing but keys and values."""
        if self.storage is None:
            return size_of(self.member.store)
        return sum(path.stat().st_size for path in self.storage.folder.iterdir())

    def header(self, revision: int | None = None) -> Any:
        """What every answer begins with; by default it carries the store's present revision."""
        return pb.ResponseHeader(
            cluster_id=self._group.id, member_id=self.member_id, raft_term=self.raft_term,
            revision=self.member.store.revision if revision is None else revision,
        )  # fmt: skip

    async def session(self, lease_id: int) -> int:
        """The lease of a caller of Lock or Election, or a new one for a caller without."""
        return lease_id or await self.member.lease_grant(SESSION_SECONDS)

    def members(self) -> list[Any]:
        """All members, as lists show them."""
        return [
            pb.Member(ID=peer.id, name=peer.name, peerURLs=[peer.peer_url], clientURLs=[peer.client_url])
            for peer in self.peers
        ]


def id_of(content: bytes) -> int:
    """An id is the first eight bytes of a SHA-1."""
    return int.from_bytes(sha1(content, usedforsecurity=False).digest()[:8], "big")


# -- access --------------------------------------------------------------------------------------------
# Authentication and authorization of callers. While authentication is disabled everything is allowed.
#
# A client proves who it is once, with a password, and shows the token that it got for that from then on; or it brings a
# certificate, whose common name is the user.
#
# Upstream: server/etcdserver/apply_auth.go, server/auth/simple_token.go.

SALT_BYTES = 16
TOKENS_MAX = 10_000


class Access:
    """Tokens and permissions of one member. Tokens do not outlive its process."""

    def __init__(self, find: Callable[[], Member]) -> None:
        self._find = find
        self._tokens: dict[str, str] = {}  # The user of each, the oldest first.

    @property
    def _auth(self) -> AuthState:
        return self._find().machine.auth

    def authenticate(self, name: str, password: str) -> str:
        """A token for a user with this password."""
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

    def forget(self, name: str) -> None:
        """Revokes the tokens of a user."""
        self._tokens = {token: user for token, user in self._tokens.items() if user != name}

    def user(self) -> str:
        """The user of the present call."""
        caller = CALLER.get()
        if caller.token:
            if caller.token not in self._tokens:
                raise INVALID_TOKEN
            return self._tokens[caller.token]
        if not caller.common_name:
            raise USER_EMPTY
        return caller.common_name

    def check_root(self) -> None:
        """Refuses every caller without the role root."""
        if self._auth.enabled and not self._auth.is_root(self.user()):
            raise PERMISSION

    def check(self, request: Operation) -> None:
        """Refuses what the caller may not do with the keys of a request."""
        if self._auth.enabled:
            self._check(self.user(), request)

    def check_read(self, key: bytes, range_end: bytes) -> None:
        """Refuses to show these keys to the caller, unless that is allowed."""
        self.check(RangeRequest(key, range_end))

    def check_lease(self, lease_id: int) -> None:
        """Refuses to end a lease whose keys the caller may not delete."""
        if self._auth.enabled:
            self._check_lease(self.user(), lease_id)

    def _check(self, user: str, request: Operation) -> None:
        if isinstance(request, TxnRequest):
            for compare in request.compare:
                self._need(user, READ, compare.key, compare.range_end)
            for step in (*request.success, *request.failure):
                self._check(user, step)
        elif isinstance(request, RangeRequest):
            self._need(user, READ, request.key, request.range_end)
        else:
            range_end = request.range_end if isinstance(request, DeleteRangeRequest) else b""
            self._need(user, WRITE, request.key, range_end)
            if request.prev_kv:
                self._need(user, READ, request.key, range_end)
            if isinstance(request, PutRequest) and request.lease:
                self._check_lease(user, request.lease)

    def _check_lease(self, user: str, lease_id: int) -> None:
        for key in self._find().store.leases.get(lease_id, ()):
            self._need(user, WRITE, key)

    def _need(self, user: str, kind: int, key: bytes, range_end: bytes = b"") -> None:
        if not self._auth.permits(user, kind, key, range_end):
            raise PERMISSION


def hash_of(password: str, salt: bytes = b"") -> bytes:
    """The salted hash of a password."""
    salt = salt or new_salt(SALT_BYTES)
    return salt + hashlib.scrypt(password.encode(), salt=salt, n=1 << 14, r=8, p=1)


def is_hash_of(password_hash: bytes, password: str) -> bool:
    """Whether a password is the right one."""
    return hmac.compare_digest(password_hash, hash_of(password, password_hash[:SALT_BYTES]))
