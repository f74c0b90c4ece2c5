"""The process behind `kubesim etcd serve`: one durable member that runs in real time until it gets a signal.

Upstream: server/etcdmain.
"""

import asyncio
import errno
import logging
import os
import signal
import ssl
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc.served_member import DEFAULT_NAME, MemberGroup, Peer, ServedMember
from kubesim.etcd.grpc.server import LOOPBACK, EtcdServer
from kubesim.etcd.member import Member
from kubesim.etcd.storage import ForeignDataError, Storage, discard_damaged
from kubesim.etcd.wal import DamagedError
from kubesim.sim import Simulation, Tasks
from kubesim.system.files import try_lock

log = logging.getLogger(__name__)


class ServeError(Exception):
    """The server cannot start. The message says why and what to do."""


class Tls(NamedTuple):
    """The server's TLS files. With a `client_authority`, clients must present a certificate signed by it."""

    certificate: Path
    key: Path
    client_authority: Path | None = None

    def context(self) -> ssl.SSLContext:
        """Creates the SSL context of the listening socket."""
        try:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.certificate, self.key)
            if self.client_authority is not None:
                context.load_verify_locations(self.client_authority)
                context.verify_mode = ssl.CERT_REQUIRED
        except OSError as error:  # Includes ssl.SSLError.
            files = ", ".join(str(file) for file in self if file is not None)
            raise ServeError(f"cannot load the TLS certificate and key from {files} ({error})") from None
        # The first protocol that the client also offers wins. curl offers both and needs JSON. gRPC offers only h2.
        context.set_alpn_protocols(["http/1.1", "h2"])
        return context


class EtcdProcess:
    """One run of the server. `on_ready` receives its URL. Without `fsync`, a power failure may lose recent writes."""

    def __init__(
        self,
        folder: Path,
        port: int,
        on_ready: Callable[[str], None],
        *,
        tls: Tls | None = None,
        fsync: bool = True,
        discards_damaged: bool = False,
    ) -> None:
        self._folder = folder
        self._port = port
        self._on_ready = on_ready
        self._tls = tls
        self._fsync = fsync
        self._discards_damaged = discards_damaged

    async def run(self, sim: Simulation) -> int:
        """Serves until SIGTERM or SIGINT arrives, and returns the signal number."""
        signal_received: asyncio.Future[int] = sim.loop.create_future()
        for number in (signal.SIGTERM, signal.SIGINT):
            sim.loop.add_signal_handler(number, record_signal, signal_received, number)
        sim.loop.set_exception_handler(log_exception)
        context = None if self._tls is None else self._tls.context()
        with locked(self._folder):
            storage = self._open()
            member = Member(sim, DEFAULT_NAME)
            member.attach_storage(storage, survives_power_loss=self._fsync)
            group = MemberGroup(lambda _: member)
            server = EtcdServer(ServedMember(group, storage=storage))
            try:
                port = await self._listen(server, context)
                url = f"{'http' if context is None else 'https'}://{LOOPBACK}:{port}"
                group.peers[0] = Peer(client_url=url)
                self._on_ready(url)
                async with Tasks("etcd-process") as tasks:
                    failed = partial(log.warning, "cannot write a snapshot: %s")
                    tasks.spawn(storage.snapshot_when_log_is_large(member.save, failed), "log")
                    signal_number = await signal_received
            finally:
                await server.stop()
                await shut_down(member)
        return signal_number

    def _open(self) -> Storage:
        try:
            if self._discards_damaged:
                for name in discard_damaged(self._folder):
                    log.warning("%s was damaged; the original is kept as %s.damaged", name, name)
            return Storage(self._folder)
        except ForeignDataError as error:
            raise ServeError(str(error)) from None
        except DamagedError as error:
            raise ServeError(f"{error}; use --discard-damaged to start without the unreadable data") from None
        except (OSError, EtcdError) as error:
            raise ServeError(f"{self._folder} cannot be written ({error})") from None

    async def _listen(self, server: EtcdServer, context: ssl.SSLContext | None) -> int:
        try:
            return await server.start(LOOPBACK, self._port, context)
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                message = f"port {self._port} cannot be used ({error.strerror}); choose another with --port"
                raise ServeError(message) from None
            raise ServeError(
                f"port {self._port} is in use by another program; choose another with --port, or 0 for any free one"
            ) from None


def record_signal(signal_received: asyncio.Future[int], number: int) -> None:
    """Records the first signal."""
    if not signal_received.done():
        signal_received.set_result(number)


async def shut_down(member: Member) -> None:
    """Writes a snapshot so that the next start is fast, and shuts down. If that fails, the WAL has the data."""
    try:
        await member.save()
    except EtcdError as error:
        log.warning("cannot write a snapshot: %s", error)
    await member.end()


@contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Locks the data directory against other processes."""
    try:
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        descriptor = try_lock(folder)
    except OSError as error:
        raise ServeError(f"{folder} cannot be used ({error.strerror}); choose another with --data-dir") from None
    if descriptor is None:
        raise ServeError(f"another etcd uses {folder}; choose another with --data-dir")
    try:
        yield
    finally:
        os.close(descriptor)


def log_exception(_: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Logs an error outside any request, such as a broken connection. The server keeps running."""
    log.error("%s", context.get("message"), exc_info=context.get("exception"))
