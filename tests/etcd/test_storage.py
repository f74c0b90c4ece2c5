"""What a member stores on disk: every acknowledged write survives a shutdown or a crash."""

import asyncio
from pathlib import Path

import pytest

from kubesim.etcd import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    EtcdError,
    LeaseNotFoundError,
    Member,
    NoSpaceError,
    PutRequest,
    RangeRequest,
    TxnRequest,
    WatchRequest,
)
from kubesim.etcd.storage import KEYS_PER_RECORD, LOG, SNAPSHOT, ForeignDataError, Storage, discard_damaged
from kubesim.etcd.wal import DamagedError, Log
from kubesim.sim import Simulation

ALL = RangeRequest(b"\0", b"\0")


def files(folder: Path) -> list[str]:
    return sorted(path.suffix for path in folder.iterdir())


def started(sim: Simulation, folder: Path, **options: bool) -> Member:
    member = Member(sim)
    member.attach_storage(Storage(folder), **options)
    return member


async def write_a_little(member: Member) -> None:
    lease = await member.lease_grant(60)
    await member.put(PutRequest(b"a", b"1"))
    await member.put(PutRequest(b"b", b"1", lease=lease))
    await member.txn(TxnRequest((Compare(b"a", CompareTarget.MOD, CompareResult.EQUAL, 2),), (PutRequest(b"a", b"2"),)))
    await member.delete_range(DeleteRangeRequest(b"b"))
    await member.put(PutRequest(b"c", b"1", lease=lease))


@pytest.mark.parametrize("survives_power_loss", [False, True])
async def test_a_member_that_was_killed_comes_back_with_every_acknowledged_write(
    sim: Simulation, tmp_path: Path, survives_power_loss: bool
) -> None:
    member = started(sim, tmp_path, survives_power_loss=survives_power_loss)
    await write_a_little(member)
    again = started(sim, tmp_path)  # The first one never heard that it was over.
    assert await again.range(ALL) == await member.range(ALL)
    assert [kv.version for kv in again.store.history(b"a", b"", 2)] == [1, 2]
    assert again.store.leases == member.store.leases


async def test_after_a_snapshot_only_what_came_later_is_applied_again(sim: Simulation, tmp_path: Path) -> None:
    member = started(sim, tmp_path)
    await write_a_little(member)
    await member.save()
    await member.put(PutRequest(b"d", b"1"))
    storage = Storage(tmp_path)
    assert storage.logged == 1
    assert files(tmp_path) == [".snap", ".wal"]
    again = Member(sim)
    again.attach_storage(storage)
    assert await again.range(ALL) == await member.range(ALL)


async def test_a_clean_shutdown_leaves_a_snapshot_and_no_log(sim: Simulation, tmp_path: Path) -> None:
    """This is how the next start distinguishes a shutdown from a crash."""
    member = started(sim, tmp_path)
    await write_a_little(member)
    await member.save()
    await member.end()
    assert files(tmp_path) == [".snap"]
    assert Storage(tmp_path).logged == 0


async def test_writes_during_a_snapshot_are_not_lost(sim: Simulation, tmp_path: Path) -> None:
    member = started(sim, tmp_path)
    for number in range(2000):
        await member.put(PutRequest(b"%d" % number, b"x"))
    saving = asyncio.ensure_future(member.save())
    await asyncio.sleep(0)
    await member.put(PutRequest(b"meanwhile", b"x"))
    assert not saving.done()
    at_once = started(sim, tmp_path)  # A crash now: the old log and the new one.
    assert (await at_once.range(ALL)).count == 2001
    await saving
    assert (await started(sim, tmp_path).range(ALL)).count == 2001


async def test_a_full_disk_refuses_writes_and_recovers(
    sim: Simulation, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    member = started(sim, tmp_path)
    await member.put(PutRequest(b"a", b"1"))
    lease = await member.lease_grant(10)
    await member.put(PutRequest(b"b", b"1", lease=lease))

    def full(log: Log, record: bytes) -> None:
        raise NoSpaceError

    with monkeypatch.context() as patched:
        patched.setattr(Log, "append", full)
        with pytest.raises(NoSpaceError, match="database space exceeded"):
            await member.put(PutRequest(b"a", b"2"))
        with pytest.raises(NoSpaceError):
            await member.save()
        await asyncio.sleep(15)
        assert (await member.range(ALL)).count == 2, "the end of a lease is a write, too"
        with pytest.raises(LeaseNotFoundError):
            await member.lease_keep_alive(lease)
    await asyncio.sleep(1)
    assert (await member.range(ALL)).count == 1
    await member.put(PutRequest(b"a", b"3"))
    again = started(sim, tmp_path)
    assert await again.range(ALL) == await member.range(ALL)


async def test_a_watch_sees_nothing_that_a_power_cut_could_undo(sim: Simulation, tmp_path: Path) -> None:
    """Otherwise a revision could be reused for different content, and caches would keep the lost write."""
    member = started(sim, tmp_path, survives_power_loss=True)
    synced: list[int] = []
    storage = member._committer._storage  # type: ignore[union-attr]
    sync = storage.sync

    def counted() -> None:
        synced.append(member.store.revision)
        sync()

    storage.sync = counted  # type: ignore[method-assign]
    watch = member.watch(WatchRequest(b"k", b"l"))
    answers = await asyncio.gather(*(member.put(PutRequest(b"k%d" % n, b"")) for n in range(5)))
    assert [answer.revision for answer in answers] == [2, 3, 4, 5, 6]
    assert synced == [1], "five writes share one fsync, and none was visible before"
    assert len((await watch.next()).events) == 5


async def test_a_missing_file_is_noticed(sim: Simulation, tmp_path: Path) -> None:
    member = started(sim, tmp_path)
    await write_a_little(member)
    log = tmp_path / f"{0:016x}.wal"
    old = log.read_bytes()
    await member.save()
    await member.put(PutRequest(b"d", b"1"))
    (tmp_path / f"{6:016x}.snap").unlink()
    with pytest.raises(DamagedError, match="is missing, starting at request 1"):
        Storage(tmp_path)
    log.write_bytes(old)
    assert Storage(tmp_path).logged == 7


async def test_a_truncated_snapshot_is_rejected_until_the_damaged_part_is_discarded(
    sim: Simulation, tmp_path: Path
) -> None:
    member = started(sim, tmp_path)
    for number in range(2 * KEYS_PER_RECORD):
        await member.put(PutRequest(b"%04d" % number, b""))
    await member.save()
    await member.end()
    snapshot = tmp_path / f"{2 * KEYS_PER_RECORD:016x}.snap"
    snapshot.write_bytes(snapshot.read_bytes()[:-1])
    with pytest.raises(DamagedError, match="its end is missing"):
        Storage(tmp_path)
    assert discard_damaged(tmp_path) == [snapshot.name]
    assert len((await started(sim, tmp_path).range(ALL)).kvs) == KEYS_PER_RECORD


@pytest.mark.parametrize("size", [0, 5, 20])
async def test_a_snapshot_with_a_damaged_beginning_is_rejected_and_left_unchanged(
    sim: Simulation, tmp_path: Path, size: int
) -> None:
    member = started(sim, tmp_path)
    await write_a_little(member)
    await member.save()
    await member.end()
    snapshot = tmp_path / f"{6:016x}.snap"
    snapshot.write_bytes(snapshot.read_bytes()[:size])
    for attempt in (Storage, discard_damaged):
        with pytest.raises(DamagedError, match="is damaged at byte 0"):
            attempt(tmp_path)
    assert snapshot.stat().st_size == size


async def test_a_truncated_log_invalidates_the_later_logs(sim: Simulation, tmp_path: Path) -> None:
    member = started(sim, tmp_path)
    await write_a_little(member)
    log = tmp_path / f"{0:016x}.wal"
    first = log.read_bytes()
    await member.save()
    await member.put(PutRequest(b"d", b"1"))
    (tmp_path / f"{6:016x}.snap").unlink()
    log.write_bytes(first[:-1])
    with pytest.raises(DamagedError):
        Storage(tmp_path)
    assert discard_damaged(tmp_path) == [log.name, f"{6:016x}.wal"]
    assert Storage(tmp_path).logged == 5


def test_storage_failures_are_returned_as_etcd_errors() -> None:
    assert issubclass(NoSpaceError, EtcdError)
    assert str(NoSpaceError()) == "etcdserver: mvcc: database space exceeded"


async def test_directory_entries_are_synced_before_anything_depends_on_them(
    sim: Simulation, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a power failure, a file may be missing if its directory was not synced."""
    synced: list[list[str]] = []
    for module in ("wal", "storage"):
        monkeypatch.setattr(f"kubesim.etcd.{module}.sync_directory", lambda folder: synced.append(files(folder)))
    member = started(sim, tmp_path, survives_power_loss=True)
    await write_a_little(member)
    assert synced == [[LOG]], "once, before the first answer"
    await member.save()
    assert (synced[-1], files(tmp_path)) == (sorted([LOG, LOG, SNAPSHOT]), sorted([LOG, SNAPSHOT]))
    await member.end()


async def test_a_log_after_missing_requests_can_be_discarded(sim: Simulation, tmp_path: Path) -> None:
    member = started(sim, tmp_path)
    await member.put(PutRequest(b"a", b"1"))
    log = tmp_path / f"{0:016x}.wal"
    first = log.read_bytes()
    await member.put(PutRequest(b"a", b"2"))
    await member.save()
    assert discard_damaged(tmp_path) == []
    (tmp_path / f"{2:016x}.snap").unlink()
    log.write_bytes(first)
    assert discard_damaged(tmp_path) == [f"{2:016x}.wal"]
    assert Storage(tmp_path).logged == 1


@pytest.mark.parametrize("name", ["notes.txt", "backup.snap", "backup.wal", f"{0:016x}.wal", f"{0:016x}.snap"])
async def test_unrelated_and_obsolete_files_are_ignored(sim: Simulation, tmp_path: Path, name: str) -> None:
    member = started(sim, tmp_path)
    await write_a_little(member)
    await member.save()
    await member.put(PutRequest(b"d", b"1"))
    (tmp_path / name).write_bytes(b"this is not a record")
    assert Storage(tmp_path).logged == 1
    assert discard_damaged(tmp_path) == []


async def test_a_snapshot_does_not_delete_a_backup_in_the_data_directory(sim: Simulation, tmp_path: Path) -> None:
    member = started(sim, tmp_path)
    backup = tmp_path / f"{0:016x} copy.snap"
    backup.touch()
    await write_a_little(member)
    await member.save()
    assert backup.exists()


async def test_concurrent_snapshots_do_not_damage_each_other(sim: Simulation, tmp_path: Path) -> None:
    member = started(sim, tmp_path)
    for number in range(KEYS_PER_RECORD + 1):
        await member.put(PutRequest(b"%d" % number, b""))
    await asyncio.gather(member.save(), member.save())
    assert await started(sim, tmp_path).range(ALL) == await member.range(ALL)


async def test_a_snapshot_that_cannot_create_its_files_fails_with_an_etcd_error(
    sim: Simulation, tmp_path: Path
) -> None:
    member = started(sim, tmp_path)
    await write_a_little(member)
    (tmp_path / f"{6:016x}.wal").mkdir()
    with pytest.raises(EtcdError):
        await member.save()
    await member.put(PutRequest(b"d", b"1"))


@pytest.mark.parametrize(("is_graceful", "ttl_seconds"), [(True, 55), (False, 60)])
async def test_a_restart_does_not_undo_a_keep_alive(
    sim: Simulation, tmp_path: Path, is_graceful: bool, ttl_seconds: int
) -> None:
    member = started(sim, tmp_path)
    lease = await member.lease_grant(60)
    await asyncio.sleep(50)
    await member.save()
    await member.lease_keep_alive(lease)
    await asyncio.sleep(5)
    if is_graceful:
        await member.save()
        await member.end()
    assert (await started(sim, tmp_path).lease_time_to_live(lease)).ttl_seconds == ttl_seconds


def test_the_data_directory_of_a_real_etcd_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "member/snap").mkdir(parents=True)
    (tmp_path / "member/snap/db").touch()
    with pytest.raises(ForeignDataError, match="kubesim etcd snapshot restore"):
        Storage(tmp_path)
