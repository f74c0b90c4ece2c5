"""The state of a cluster that stores its objects in an external etcd (`--etcd-servers`) instead of its profile."""

import asyncio
from collections.abc import Sequence
from datetime import datetime
from urllib.parse import urlsplit

import msgspec

from kubesim.cluster import SimCluster
from kubesim.etcd import EtcdError, KeyValue, RangeRequest, prefix_end
from kubesim.etcd.balancer import Etcd
from kubesim.etcd.errors import RequestTimedOutError
from kubesim.etcd.grpc.client import GrpcClient
from kubesim.etcd.grpc.remote import RemoteMember
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Settings
from kubesim.sim import NANOSECONDS_PER_SECOND, SimLoop, Simulation
from kubesim.system.tls import client_context

REACH_SECONDS_MAX = 10.0
NAMESPACES = b"/registry/namespaces/"
LEASES = b"/registry/leases/"
PROTOBUF = b"k8s\0"  # The prefix of the values that a real API server stores.


class LeaseSpec(msgspec.Struct, frozen=True, rename="camel"):
    """The fields of a Lease's spec that this module reads."""

    renew_time: datetime | None = None


class Lease(msgspec.Struct, frozen=True):
    """The fields of a Lease that this module reads."""

    spec: LeaseSpec = LeaseSpec()


class RemoteState:
    """The counterpart of `kubesim.serve.daemon.state.State`. Call `reach` first."""

    storage = None  # That etcd syncs its own disk.

    def __init__(self, settings: Settings) -> None:
        self._urls = settings.etcd_servers
        self._clients = [client_of(url, settings) for url in self._urls.split(",")]
        self.is_new = False
        self.unix_ns = 0  # The cluster's last time, derived from its Leases; 0 for a new cluster.
        self.found: list[str] = []

    async def reach(self) -> None:
        """Checks for a stored cluster. Raises ServiceError if etcd does not respond or has a real cluster's data."""
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
        loop.pace(1.0)
        try:
            await self._look()
        except ServiceError:
            self.close()
            raise
        loop.virtual()

    async def _look(self) -> None:
        some = await self._first(NAMESPACES, 1)
        if some and some[0].value.startswith(PROTOBUF):
            raise ServiceError(
                f"the etcd at {self._urls} contains the data of a real API server, which kubesim would "
                "corrupt; specify another one with --etcd-servers"
            )
        self.is_new = not some
        self.unix_ns = max([renewed_ns(kv.value) for kv in await self._first(LEASES)], default=0)

    async def _first(self, prefix: bytes, limit: int = 0) -> Sequence[KeyValue]:
        """The first keys with this prefix, from the first member that responds."""
        why = ""
        for client in self._clients:
            try:
                async with asyncio.timeout(REACH_SECONDS_MAX):
                    return (await client.range(RangeRequest(prefix, prefix_end(prefix), limit=limit))).kvs
            except RequestTimedOutError:
                why = "no response"
            except (EtcdError, TimeoutError) as error:
                why = str(error) or "the request timed out"
        raise ServiceError(
            f"the etcd at {self._urls} cannot be used ({why}); start it, or specify another one with --etcd-servers"
        )

    def close(self) -> None:
        """Closes the connection, unless a cluster has taken it over."""
        for client in self._clients:
            client.close()

    def make_etcd(self, sim: Simulation, source: str) -> Etcd:
        """The etcd client for the cluster's API servers, at the endpoint `source`."""
        return RemoteMember(sim, self._clients, source)

    async def install(self, etcd: Etcd, **_: object) -> None:
        """Copies the objects. Their durability is up to that etcd."""
        assert isinstance(etcd, RemoteMember), "made by this state"
        await etcd.connect()

    async def keep_log_short(self, etcd: Etcd) -> None:
        """Does nothing: a remote etcd keeps its own log."""

    async def end(self, cluster: SimCluster) -> None:
        """Closes the connection to etcd."""
        await cluster.etcd.end()


def renewed_ns(lease: bytes) -> int:
    """When a Lease was renewed; 0 if it is not set or cannot be decoded."""
    try:
        renewed = msgspec.json.decode(lease, type=Lease).spec.renew_time
    except msgspec.DecodeError:
        return 0
    return 0 if renewed is None else int(renewed.timestamp()) * NANOSECONDS_PER_SECOND


def client_of(url: str, settings: Settings) -> GrpcClient:
    """A client for one member. Raises ServiceError if the TLS files are invalid."""
    address = urlsplit(url)
    context = None
    if address.scheme == "https":
        try:
            context = client_context(cafile=settings.etcd_cafile or None)
            if settings.etcd_certfile:
                context.load_cert_chain(settings.etcd_certfile, settings.etcd_keyfile)
        except OSError as error:  # Includes ssl.SSLError.
            files = ", ".join(filter(None, (settings.etcd_cafile, settings.etcd_certfile, settings.etcd_keyfile)))
            raise ServiceError(f"invalid certificates for --etcd-servers: {files} ({error})") from None
        context.set_alpn_protocols(["h2"])
    return GrpcClient(address.hostname or "", address.port or 0, context)
