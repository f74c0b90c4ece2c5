"""The Lease service: keys that expire unless they are kept alive.

Upstream: server/etcdserver/api/v3rpc/lease.go.
"""

from collections.abc import AsyncIterator
from typing import Any

from kubesim.etcd.errors import LeaseNotFoundError
from kubesim.etcd.grpc.grpc_protocol import Send
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import ServedMember


class Lease:
    """The Lease service."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def lease_grant(self, request: Any) -> Any:
        """Creates a lease."""
        self._served.alarms.check_write(needs_space=True)
        lease_id = await self._served.member.lease_grant(request.TTL, request.ID)
        granted = await self._served.member.lease_time_to_live(lease_id)
        return pb.LeaseGrantResponse(header=self._served.header(), ID=lease_id, TTL=granted.granted_ttl_seconds)

    async def lease_revoke(self, request: Any) -> Any:
        """Revokes a lease and deletes its keys."""
        self._served.alarms.check_write(needs_space=False)
        self._served.access.check_lease(request.ID)
        await self._served.member.lease_revoke(request.ID)
        return pb.LeaseRevokeResponse(header=self._served.header())

    async def lease_keep_alive(self, requests: AsyncIterator[Any], send: Send) -> None:
        """Renews a lease for each request on the stream. A TTL of 0 means that the lease does not exist."""
        async for request in requests:
            header = self._served.header()  # Before the renewal, so that the lease exists at this revision.
            try:
                ttl = await self._served.member.lease_keep_alive(request.ID)
            except LeaseNotFoundError:
                ttl = 0
            await send(pb.LeaseKeepAliveResponse(header=header, ID=request.ID, TTL=ttl))

    async def lease_time_to_live(self, request: Any) -> Any:
        """Returns the remaining TTL of a lease, or -1 if it does not exist."""
        lease = await self._served.member.lease_time_to_live(request.ID, keys=request.keys)
        for key in lease.keys:
            self._served.access.check_read(key, b"")
        return pb.LeaseTimeToLiveResponse(
            header=self._served.header(),
            ID=lease.lease_id,
            TTL=lease.ttl_seconds,
            grantedTTL=lease.granted_ttl_seconds,
            keys=lease.keys,
        )

    async def lease_leases(self, _: Any) -> Any:
        """Lists all leases in order of expiry."""
        leases = sorted(self._served.member.machine.lessor.remaining(), key=lambda lease: lease[1])
        return pb.LeaseLeasesResponse(
            header=self._served.header(), leases=[pb.LeaseStatus(ID=lease_id) for lease_id, _, _ in leases]
        )
