"""A member's data directory: the latest snapshot, and the write-ahead log (WAL) of all later requests.

    0000000000000000.wal   the requests from the first one on
    00000000000004d2.snap  the state after 1,234 requests
    00000000000004d2.wal   the requests after that

At startup the member loads the snapshot and replays the WAL. `save` starts a new WAL file, writes a snapshot in chunks
so that the member keeps serving requests, and then deletes the older files. A clean shutdown leaves a snapshot and no
WAL, which is how the next start detects it.

Every file is a sequence of records (see `kubesim.etcd.wal`) that starts with a `Header`.

Upstream: server/storage, server/etcdserver/api/snap.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import closing, contextmanager, suppress
from itertools import batched
from pathlib import Path

import msgspec

from kubesim.etcd import wal
from kubesim.etcd.auth import AuthState
from kubesim.etcd.errors import EtcdError, NoSpaceError, StoppedError
from kubesim.etcd.messages import KeyValue, WriteRequest
from kubesim.etcd.revision_log import EMPTY_STORE_REVISION
from kubesim.etcd.snapshot import install, state_of
from kubesim.etcd.state_machine import StateMachine
from kubesim.etcd.wal import DamagedError, Log
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.tasks import next_turn
from kubesim.system.disk import sync_directory
from kubesim.system.files import replace_file

FORMAT = 2  # `kubesim.etcd.snapshot` reads format 1.
KEYS_PER_RECORD = 256
SNAPSHOT = ".snap"
LOG = ".wal"
TEMPORARY = ".tmp"
LOG_BYTES_MAX = 64 << 20
REAL_DATABASE = "member/snap/db"  # In the data directory of a real etcd.


class ForeignDataError(Exception):
    """The directory has the files of a real etcd, for example after `etcdutl snapshot restore`."""

    def __init__(self, folder: Path) -> None:
        super().__init__(
            f"{folder} is the data directory of a real etcd, which kubesim cannot read; "
            "move it away, and restore a snapshot with `kubesim etcd snapshot restore`"
        )


class Header(msgspec.Struct, frozen=True, array_like=True):
    """The first record of a file. A WAL file sets only the first two fields."""

    format: int
    index: int  # The number of requests logged before this file.
    unix_ns: int = 0  # The member's clock.
    revision: int = EMPTY_STORE_REVISION
    compacted_revision: int = 0  # May be below `revision`, although a snapshot has no history.
    leases: tuple[tuple[int, int, int], ...] = ()  # (id, seconds left, time to live)
    auth: AuthState = AuthState()


class Entry(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A WAL record: a request and the member's time when it was logged."""

    unix_ns: int
    request: WriteRequest


class Storage:
    """The data directory of one member. `index` counts all requests that were ever logged in it."""

    def __init__(self, folder: Path) -> None:
        """Reads the existing files. Raises DamagedError if one is corrupt, and ForeignDataError for a real etcd's."""
        if (folder / REAL_DATABASE).exists() and not list_files(folder, SNAPSHOT) + list_files(folder, LOG):
            raise ForeignDataError(folder)
        if not folder.is_dir():
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            sync_directory(folder.parent)
        self.folder = folder
        self.torn = 0  # The size of an incomplete last record (a torn write), which was never acknowledged.
        self._header, self._keys = self._read_snapshot()
        self.index = self._header.index
        self._requests: list[bytes] = []
        self._has_crashed = bool(list_files(folder, LOG, self.index))
        self._log = self._read_logs()
        self._first = self.index - len(self._requests)  # The index at which the current WAL file starts.
        self.synced_index = -1  # The requests up to it survive a power failure. A crash may have left unsynced ones.
        self._encoder = msgspec.msgpack.Encoder()
        self._log_is_large = asyncio.Event()
        self._saving = asyncio.Lock()  # Two snapshots at the same index would write to the same file.

    @property
    def is_new(self) -> bool:
        """Whether nothing has ever been stored here."""
        return not self.index and self._header.revision == EMPTY_STORE_REVISION

    @property
    def logged(self) -> int:
        """The number of requests that `restore` has to replay. It is 0 after a clean shutdown."""
        return len(self._requests)

    @property
    def unix_ns(self) -> int:
        """The last recorded time of the member's clock."""
        last = msgspec.msgpack.decode(self._requests[-1], type=Entry).unix_ns if self._requests else 0
        return max(last, self._header.unix_ns)

    def restore(self, machine: StateMachine) -> None:
        """Loads the snapshot into an empty state machine and replays the WAL."""
        header = self._header
        store = machine.store
        decode_keys = msgspec.msgpack.Decoder(tuple[KeyValue, ...]).decode
        install(machine, header.revision, header.leases, (kv for record in self._keys for kv in decode_keys(record)))
        machine.auth = header.auth
        store.compacted_revision = header.compacted_revision  # So that the replay rejects the same requests.
        decode_entry = msgspec.msgpack.Decoder(Entry).decode
        for record in self._requests:
            with suppress(EtcdError):
                machine.apply(decode_entry(record).request)
        store.compacted_revision = max(store.compacted_revision, header.revision)
        if self._has_crashed:  # Keep-alives after the snapshot may not be in the WAL.
            machine.lessor.renew_all()
        self._keys = []
        self._requests = []

    def append(self, unix_ns: int, request: WriteRequest) -> None:
        """Appends a request to the WAL. Raises NoSpaceError or StoppedError if it cannot, and then stores nothing."""
        self._log.append(self._encoder.encode(Entry(unix_ns, request)))
        self.index += 1
        if self._log.size > LOG_BYTES_MAX:
            self._log_is_large.set()

    async def snapshot_when_log_is_large(
        self, save: Callable[[], Awaitable[None]], failed: Callable[[EtcdError], None]
    ) -> None:
        """Calls `save` whenever the WAL exceeds LOG_BYTES_MAX, until canceled.

        Writes trigger the check and not a timer, because the virtual clock may be paused.
        """
        for left in list_files(self.folder, TEMPORARY):  # Left by a crash during `save`.
            left.unlink()
        while True:
            await self._log_is_large.wait()
            with suppress(StoppedError):  # The snapshot replaces a log that cannot be synced.
                await off_loop(self.sync)  # Little is then left for the rotation, which syncs on the event loop.
            try:
                await save()
            except EtcdError as error:
                failed(error)
            self._log_is_large.clear()

    def sync(self) -> None:
        """Syncs the WAL to disk, so that it survives a power failure. It may be called in a thread."""
        index = self.index
        self._log.sync()
        self.synced_index = index

    async def save(self, machine: StateMachine, unix_ns: int) -> None:
        """Replaces the WAL with a snapshot of `machine`, which must have applied all of it. A failure loses no data."""
        state = state_of(machine)
        header = Header(FORMAT, self.index, unix_ns, state.revision, state.compacted_revision, state.leases, state.auth)
        try:
            self._rotate_log()
            async with self._saving:
                await self._write_snapshot(header, state.kvs)
        except OSError as error:
            raise (NoSpaceError if error.errno in wal.FULL else StoppedError) from error

    async def _write_snapshot(self, header: Header, kvs: tuple[KeyValue, ...]) -> None:
        """Writes a snapshot and deletes the files that it replaces."""
        path = self.folder / f"{header.index:016x}{SNAPSHOT}"
        with atomic_file(path) as file:
            file.append(self._encoder.encode(header))
            for batch in batched(kvs, KEYS_PER_RECORD, strict=False):
                file.append(self._encoder.encode(batch))
                await next_turn()
        for old in list_files(self.folder, SNAPSHOT) + list_files(self.folder, LOG):
            if old.stem < path.stem:
                old.unlink()

    def close(self) -> None:
        """Closes the WAL. An empty WAL file is deleted, because its absence marks a clean shutdown."""
        self._log.close()
        if self.index == self._first:
            self._log.path.unlink()

    # -- files ----------------------------------------------------------------------------------------

    def _read_snapshot(self) -> tuple[Header, list[bytes]]:
        paths = list_files(self.folder, SNAPSHOT)
        if not paths:
            return Header(FORMAT, 0), []
        contents = wal.read(paths[-1])
        if contents.torn or not contents.records:
            raise DamagedError(paths[-1], contents.size, "its end is missing")
        return decode_header(paths[-1], contents.records[0]), contents.records[1:]

    def _read_logs(self) -> Log:
        """Reads the requests after the snapshot, and returns the WAL file to append to."""
        paths = list_files(self.folder, LOG, self.index)
        size = 0
        for path in paths:
            contents = wal.read(path)
            if int(path.stem, 16) != self.index:
                what = f"the log before it is missing, starting at request {self.index + 1}"
                raise DamagedError(path, 0, what)
            if contents.torn and path is not paths[-1]:
                raise DamagedError(path, contents.size, "its end is missing")
            self.torn = contents.torn
            size = contents.size
            if contents.records:
                decode_header(path, contents.records[0])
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

    def _rotate_log(self) -> None:
        """Starts a new WAL file, unless the current one is empty."""
        if self.index > self._first:
            old = self._log
            with suppress(StoppedError):  # Otherwise a power failure could leave a gap before the new file.
                old.sync()
            self._log = self._new_log()
            self._first = self.index
            old.close()


def discard_damaged(folder: Path) -> list[str]:
    """Repairs a corrupt data directory and returns the names of the files that lost data.

    A snapshot loses its unreadable keys. The WAL loses everything after the corruption, including later files. The
    originals are kept with the suffix `.damaged`. Raises DamagedError if a snapshot's header is unreadable.
    """
    lost = []
    index = 0
    if snapshots := list_files(folder, SNAPSHOT):
        index = int(snapshots[-1].stem, 16)
        if wal.repair(snapshots[-1], keeps_rest=True):
            lost.append(snapshots[-1].name)
    logs = list_files(folder, LOG, index)
    for path in logs:
        if int(path.stem, 16) != index:  # Requests before this file are missing.
            path.replace(f"{path}{wal.DAMAGED}")
            lost.append(path.name)
            continue
        if wal.repair(path, keeps_rest=False, may_be_torn=path == logs[-1]):
            lost.append(path.name)
        index += len(wal.read(path).records[1:])
    return lost


def list_files(folder: Path, suffix: str, first_index: int = 0) -> list[Path]:
    """The member's files with this suffix from `first_index` on, oldest first. Other names are ignored."""
    paths = folder.glob("[0-9a-f]" * 16 + suffix)
    return sorted(path for path in paths if int(path.stem, 16) >= first_index)


def decode_header(path: Path, record: bytes) -> Header:
    """Decodes the first record of a file. Raises DamagedError if the format is unsupported."""
    header = msgspec.msgpack.decode(record, type=Header)
    if header.format != FORMAT:
        raise DamagedError(path, 0, f"format {header.format} is not supported by this version of kubesim")
    return header


@contextmanager
def atomic_file(path: Path) -> Iterator[Log]:
    """Creates a file atomically: it is written under a temporary name, synced and then renamed."""
    temporary = path.with_suffix(TEMPORARY)
    try:
        with closing(Log(temporary)) as file:  # Windows cannot rename an open file.
            yield file
            file.sync()
        replace_file(temporary, path)
        sync_directory(path.parent)  # Must precede the deletion of the files that this one replaces.
    finally:
        temporary.unlink(missing_ok=True)
