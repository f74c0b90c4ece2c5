"""The Cluster service: lists the members. Membership changes are rejected.

Upstream: server/etcdserver/api/v3rpc/member.go.
"""

from typing import Any

from kubesim.etcd.grpc.errors import FIXED_MEMBERS, LAST_MEMBER, MEMBER_NOT_FOUND, MEMBER_NOT_LEARNER
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import ServedMember


class Cluster:
    """The Cluster service."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def member_list(self, _: Any) -> Any:
        """Lists all members."""
        return pb.MemberListResponse(header=self._served.header(0), members=self._served.members())

    async def member_add(self, _: Any) -> Any:
        """Fails, because the membership is fixed at startup."""
        raise FIXED_MEMBERS

    async def member_remove(self, request: Any) -> Any:
        """Fails. For the last member, the error is the same as in etcd."""
        self._find(request.ID)
        raise LAST_MEMBER if len(self._served.peers) == 1 else FIXED_MEMBERS

    async def member_update(self, request: Any) -> Any:
        """Fails, because peer URLs are simulated."""
        self._find(request.ID)
        raise FIXED_MEMBERS

    async def member_promote(self, request: Any) -> Any:
        """Fails, because every member is already a voter."""
        self._find(request.ID)
        raise MEMBER_NOT_LEARNER

    def _find(self, member_id: int) -> None:
        if member_id not in [peer.id for peer in self._served.peers]:
            raise MEMBER_NOT_FOUND
