"""Serves a cluster's etcd to etcdctl and other clients, with one port per member.

It contains all Secrets, but unlike kubeadm's etcd it requires no client certificate, because it is meant to be
inspected. So it listens on loopback only, only if the user enables it, and refuses other users of the machine.
"""

from kubesim.etcd.balancer import Balancer, Etcd
from kubesim.etcd.grpc.served_member import MemberGroup, Peer, ServedMember
from kubesim.etcd.grpc.server import LOOPBACK, EtcdServer, Sync
from kubesim.etcd.member import Member
from kubesim.etcd.replica import EXTERNAL_CLIENT
from kubesim.serve.errors import ServiceError


class EtcdPorts:
    """Serves the members of one etcd. The response to a write waits for `sync`."""

    def __init__(self, etcd: Etcd, sync: Sync | None = None) -> None:
        self._sync = sync
        # The faults of the API server do not affect other clients.
        self._etcd = etcd if isinstance(etcd, Balancer) else etcd.with_source(EXTERNAL_CLIENT)
        self._servers: list[EtcdServer] = []

    async def start(self, port: int) -> None:
        """Listens on `port`, and on the following ports for further members. Raises ServiceError on failure."""
        etcd = self._etcd
        names = etcd.cluster.names if isinstance(etcd, Balancer) else (etcd.name,)
        peers = [
            Peer(name, f"http://{name}:2380", f"http://{LOOPBACK}:{port + number}") for number, name in enumerate(names)
        ]
        group = MemberGroup(self._member, peers, etcd.cluster if isinstance(etcd, Balancer) else None)
        for number in range(len(peers)):
            server = EtcdServer(ServedMember(group, number), is_private=True, sync=self._sync)
            try:
                await server.start(LOOPBACK, port + number)
            except OSError, OverflowError:
                await self.stop()
                raise ServiceError(
                    f"port {port + number} is in use by another program; choose another with --etcd-port, or 0 for none"
                ) from None
            self._servers.append(server)

    async def stop(self) -> None:
        """Stops the servers."""
        for server in self._servers:
            await server.stop()

    def _member(self, number: int) -> Member | None:
        etcd = self._etcd
        member = etcd.cluster.replicas.get(etcd.cluster.names[number]) if isinstance(etcd, Balancer) else etcd
        return None if member is None or member.is_down else member
