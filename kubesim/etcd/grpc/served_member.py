"""The state that the gRPC services share: the member, its peers and their IDs.

IDs are derived from the peer URLs and the cluster token, as in etcd. So a member with default settings has the IDs that
appear in etcd tutorials.

Upstream: server/etcdserver/api/membership/{member,cluster}.go.
"""

from collections.abc import Callable
from hashlib import sha1
from typing import Any, NamedTuple

from kubesim.etcd.cluster import Cluster
from kubesim.etcd.errors import StoppedError
from kubesim.etcd.grpc.access import Access
from kubesim.etcd.grpc.alarms import Alarms
from kubesim.etcd.grpc.backend import size_of
from kubesim.etcd.grpc.errors import MEMBER_WITHOUT_LEADER
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.member import Member
from kubesim.etcd.raft import Raft
from kubesim.etcd.replica import Replica
from kubesim.etcd.storage import Storage

VERSION = "3.5.1"  # The version of the API; etcdctl and apiservers check it before they use a feature.
DEFAULT_NAME = "default"
DEFAULT_TOKEN = "etcd-cluster"
DEFAULT_PEER_URL = "http://localhost:2380"
WITHOUT_LEADER = MEMBER_WITHOUT_LEADER.message
SESSION_SECONDS = 60
RAFT_TERM = 2  # The term that a new single-member etcd reports after its first election.


class Peer(NamedTuple):
    """A member's name and URLs."""

    name: str = DEFAULT_NAME
    peer_url: str = DEFAULT_PEER_URL
    client_url: str = ""

    @property
    def id(self) -> int:
        """The member ID, derived from the peer URL."""
        return id_of(self.peer_url.encode() + DEFAULT_TOKEN.encode())


class MemberGroup:
    """The state that all members of one etcd share: the member list, alarms and access control.

    `find` returns a member by its index, or None while its process is not running. Client URLs may be set later.
    """

    def __init__(
        self, find: Callable[[int], Member | None], peers: list[Peer] | None = None, cluster: Cluster | None = None
    ) -> None:
        self.find = find
        self.peers = peers or [Peer()]
        self.id = id_of(b"".join(sorted(peer.id.to_bytes(8, "big") for peer in self.peers)))
        self.alarms = Alarms(cluster)
        self.access = Access(self._latest_member)

    def _latest_member(self) -> Member:
        """The running member with the newest users and roles. A partitioned or wiped member lacks some."""
        running = [member for number in range(len(self.peers)) if (member := self.find(number)) is not None]
        if not running:
            raise StoppedError
        return max(running, key=lambda member: (member.machine.auth.serial, member.store.revision))


class ServedMember:
    """One member as its clients see it. `storage` is its data directory, if it has one."""

    def __init__(self, group: MemberGroup, number: int = 0, storage: Storage | None = None) -> None:
        self._group = group
        self._number = number
        self.peers = group.peers
        self.alarms = group.alarms
        self.access = group.access
        self.storage = storage
        self.member_id = self.peers[number].id

    @property
    def member(self) -> Member:
        """The running member. Raises StoppedError if it is not running."""
        member = self._group.find(self._number)
        if member is None:
            raise StoppedError
        return member

    @property
    def is_running(self) -> bool:
        """Whether the member's process is running. Its port stays open either way."""
        return self._group.find(self._number) is not None

    @property
    def raft(self) -> Raft | None:
        """The member's Raft state, or None for a single-member etcd."""
        member = self._group.find(self._number)
        return member.raft if isinstance(member, Replica) else None

    @property
    def raft_term(self) -> int:
        """The current Raft term."""
        return RAFT_TERM if self.raft is None else self.raft.term

    @property
    def raft_index(self) -> int:
        """The commit index. A single member counts its requests, plus the entry that bootstrapped the cluster."""
        if self.raft is not None:
            return self.raft.log.committed
        return 1 + (self.storage.index if self.storage is not None else self.member.store.revision)

    @property
    def leader_id(self) -> int:
        """The leader's member ID, or 0 if this member has no leader."""
        if self.raft is None:
            return self.member_id
        return self.member_id_of(self.raft.leader) if self.raft.leader else 0

    def member_id_of(self, raft_id: int) -> int:
        """The ID under which clients know a member. Unlike the Raft ID, it stays the same when a disk is wiped."""
        assert self.raft is not None, "only a running replica knows Raft IDs"
        name = self.raft.config.name_of(raft_id)
        return next(peer.id for peer in self.peers if peer.name == name)

    @property
    def size_bytes(self) -> int:
        """The database size. A simulated disk counts only keys and values."""
        if self.storage is None:
            return size_of(self.member.store)
        return sum(path.stat().st_size for path in self.storage.folder.iterdir())

    def header(self, revision: int | None = None) -> Any:
        """Builds a response header, by default with the store's current revision."""
        return pb.ResponseHeader(
            cluster_id=self._group.id,
            member_id=self.member_id,
            raft_term=self.raft_term,
            revision=self.member.store.revision if revision is None else revision,
        )

    async def session(self, lease_id: int) -> int:
        """Returns the lease of a Lock or Election caller, and grants one if the caller has none."""
        return lease_id or await self.member.lease_grant(SESSION_SECONDS)

    def members(self) -> list[Any]:
        """All members in the order of their IDs, as protobuf messages."""
        return [
            pb.Member(ID=peer.id, name=peer.name, peerURLs=[peer.peer_url], clientURLs=[peer.client_url])
            for peer in sorted(self.peers, key=lambda peer: peer.id)
        ]


def id_of(content: bytes) -> int:
    """Derives an ID from the first eight bytes of a SHA-1 hash."""
    return int.from_bytes(sha1(content, usedforsecurity=False).digest()[:8], "big")
