"""What one member keeps on disk: its newest snapshot, and the log of all requests since.

    0000000000000000.wal   the requests from the first one on
    00000000000004d2.snap  the state after 1,234 requests
    00000000000004d2.wal   the requests since

A start reads the snapshot and applies the log to it. `save` begins a new log, writes a snapshot beside it piece by
piece, so that the member goes on answering, and then removes what is older. A member that ended in good order leaves a
snapshot and no log, by which the next start recognises it.

Every file is a log of records (see `kubesim.etcd.wal`) and begins with a `Header`.
Upstream: server/storage/{storage,wal,snap}.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import msgspec

from kubesim.etcd import wal
from kubesim.etcd.auth import AuthState
from kubesim.etcd.errors import EtcdError, StoppedError
from kubesim.etcd.key_index import EMPTY_STORE_REVISION
from kubesim.etcd.messages import KeyValue, WriteRequest
from kubesim.etcd.snapshot import install, state_of
from kubesim.etcd.state_machine import StateMachine
from kubesim.etcd.wal import DamagedError, Log
from kubesim.sim.tasks import next_turn

FORMAT = 2  # 1 was one file for the whole state: `kubesim.etcd.snapshot`.
KEYS_PER_RECORD = 256
SNAPSHOT = ".snap"
LOG = ".wal"
UNFINISHED = ".tmp"
LOG_BYTES_MAX = 64 << 20


class Header(msgspec.Struct, frozen=True, array_like=True):
    """The first record of a file. Only a snapshot has more than the first two."""

    format: int
    index: int  # How many requests were logged before.
    unix_ns: int = 0  # The member's clock.
    revision: int = EMPTY_STORE_REVISION
    compacted_revision: int = 0  # The history in between was not kept.
    leases: tuple[tuple[int, int, int], ...] = ()  # (id, seconds left, time to live)
    auth: AuthState = AuthState()


class Entry(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A logged request, and what the member's clock said."""

    unix_ns: int
    request: WriteRequest


class Storage:
    """The folder of one member. `index` counts the requests that it was ever asked to keep."""

    def __init__(self, folder: Path) -> None:
        """Reads what is there. DamagedError if it is not what was written."""
        if not folder.is_dir():
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            wal.sync_folder(folder.parent)
        self.folder = folder
        self.torn = 0  # Bytes of a last request that was not wholly written, so never acknowledged.
        self._header, self._keys = self._read_snapshot()
        self.index = self._header.index
        self._requests: list[bytes] = []
        self._log = self._read_logs()
        self._first = self.index - len(self._requests)  # Where the present log begins.
        self._encoder = msgspec.msgpack.Encoder()
        self._is_long = asyncio.Event()

    @property
    def is_new(self) -> bool:
        """Whether nothing was ever kept here."""
        return not self.index and self._header.revision == EMPTY_STORE_REVISION

    @property
    def logged(self) -> int:
        """How many requests `restore` has to apply again: none if the member ended in good order."""
        return len(self._requests)

    @property
    def unix_ns(self) -> int:
        """What the member's clock said last."""
        last = msgspec.msgpack.decode(self._requests[-1], type=Entry).unix_ns if self._requests else 0
        return max(last, self._header.unix_ns)

    @property
    def log_bytes(self) -> int:
        """How long the present log is."""
        return self._log.size

    def restore(self, machine: StateMachine) -> None:
        """Brings a new state machine to where the last one was."""
        header = self._header
        store = machine.store
        decode_keys = msgspec.msgpack.Decoder(tuple[KeyValue, ...]).decode
        install(machine, header.revision, header.leases, (kv for record in self._keys for kv in decode_keys(record)))
        machine.auth = header.auth
        store.compacted_revision = header.compacted_revision  # What was refused the first time is refused again.
        decode_entry = msgspec.msgpack.Decoder(Entry).decode
        for record in self._requests:
            with suppress(EtcdError):
                machine.apply(decode_entry(record).request)
        store.compacted_revision = max(store.compacted_revision, header.revision)
        self._keys = []
        self._requests = []

    def append(self, unix_ns: int, request: WriteRequest) -> None:
        """Keeps a request; NoSpaceError or StoppedError if that is not possible, and then nothing is kept of it."""
        self._log.append(self._encoder.encode(Entry(unix_ns, request)))
        self.index += 1
        if self._log.size > LOG_BYTES_MAX:
            self._is_long.set()

    async def keep_short(self, save: Callable[[], Awaitable[None]], failed: Callable[[EtcdError], None]) -> None:
        """Calls `save` whenever the log has grown long, until cancelled. Writes wake it: the clock may be paused."""
        for left in self.folder.glob(f"{'[0-9a-f]' * 16}{UNFINISHED}"):  # Of a run that was killed in `save`.
            left.unlink()
        while True:
            await self._is_long.wait()
            try:
                await save()
            except EtcdError as error:
                failed(error)
            self._is_long.clear()

    def sync(self) -> None:
        """Returns once all that was kept would survive a power cut."""
        self._log.sync()

    async def save(self, machine: StateMachine, unix_ns: int) -> None:
        """Replaces the log by a snapshot of `machine`, which has applied all of it; if that fails, nothing is lost."""
        state = state_of(machine)
        header = Header(FORMAT, self.index, unix_ns, state.revision, state.compacted_revision, state.leases, state.auth)
        self._begin_log()
        path = self.folder / f"{header.index:016x}{SNAPSHOT}"
        with writing(path) as file:
            file.append(self._encoder.encode(header))
            for start in range(0, len(state.kvs), KEYS_PER_RECORD):
                file.append(self._encoder.encode(state.kvs[start : start + KEYS_PER_RECORD]))
                await next_turn()
        for old in self.folder.iterdir():
            if old.suffix in (SNAPSHOT, LOG) and old.stem < path.stem:
                old.unlink()

    def close(self) -> None:
        """Lets go of the files. An empty log is removed, too: its absence marks an orderly end."""
        self._log.close()
        if self.index == self._first:
            self._log.path.unlink()

    # -- files ----------------------------------------------------------------------------------------

    def _read_snapshot(self) -> tuple[Header, list[bytes]]:
        paths = sorted(self.folder.glob(f"*{SNAPSHOT}"))
        if not paths:
            return Header(FORMAT, 0), []
        contents = wal.read(paths[-1])
        if contents.torn or not contents.records:
            raise DamagedError(paths[-1], contents.size, "its end is missing")
        return header_of(paths[-1], contents.records[0]), contents.records[1:]

    def _read_logs(self) -> Log:
        """Collects the requests since the snapshot; the result is the log to go on with."""
        paths = [path for path in sorted(self.folder.glob(f"*{LOG}")) if int(path.stem, 16) >= self.index]
        size = 0
        for path in paths:
            contents = wal.read(path)
            if int(path.stem, 16) != self.index:
                raise DamagedError(path, 0, f"what was written before it, from request {self.index + 1} on, is missing")
            if contents.torn and path is not paths[-1]:
                raise DamagedError(path, contents.size, "its end is missing")
            self.torn = contents.torn
            size = contents.size
            if contents.records:
                header_of(path, contents.records[0])
                self._requests += contents.records[1:]
                self.index += len(contents.records) - 1
        return Log(paths[-1], size) if size else self._new_log()

    def _new_log(self) -> Log:
        log = Log(self.folder / f"{self.index:016x}{LOG}")
        try:
            log.append(msgspec.msgpack.encode(Header(FORMAT, self.index)))
        except EtcdError:
            log.close()
            log.path.unlink()
            raise
        return log

    def _begin_log(self) -> None:
        """From here on requests go into a new log, unless the present one is still empty."""
        if self.index > self._first:
            old = self._log
            self._log = self._new_log()
            self._first = self.index
            old.close()


def discard_damaged(folder: Path) -> list[str]:
    """Makes a damaged folder readable, and returns the names of the files that lost something for it.

    A snapshot loses the keys that cannot be read, a log all that follows the damage, in later files, too. What was
    there is kept beside, in files that end in `.damaged`. DamagedError if the beginning of a snapshot is lost.
    """
    lost = [path.name for path in sorted(folder.glob(f"*{SNAPSHOT}")) if wal.repair(path, keeps_rest=True)]
    is_broken = False
    logs = sorted(folder.glob(f"*{LOG}"))
    for path in logs:
        if is_broken:
            path.rename(f"{path}{wal.DAMAGED}")
        else:
            is_broken = wal.repair(path, keeps_rest=False, may_be_torn=path == logs[-1])
        if is_broken:
            lost.append(path.name)
    return lost


def header_of(path: Path, record: bytes) -> Header:
    """The first record of a file; DamagedError if another version of kubesim wrote it."""
    header = msgspec.msgpack.decode(record, type=Header)
    if header.format != FORMAT:
        raise DamagedError(path, 0, f"format {header.format}, which this version of kubesim does not know")
    return header


@contextmanager
def writing(path: Path) -> Iterator[Log]:
    """A new file that is there as a whole, and on the disk, or not at all."""
    temporary = path.with_suffix(UNFINISHED)
    file = Log(temporary)
    try:
        yield file
        file.sync()
        temporary.replace(path)
        try:
            wal.sync_folder(path.parent)  # Before the caller removes the files that this one replaces.
        except OSError as error:
            raise StoppedError from error
    finally:
        file.close()
        temporary.unlink(missing_ok=True)
