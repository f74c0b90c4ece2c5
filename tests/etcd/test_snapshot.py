"""Restoring a store from the current file format and from that of the first release."""

import asyncio
import gzip
from pathlib import Path

import pytest

from kubesim.etcd import Member
from kubesim.etcd.errors import CompactedError
from kubesim.etcd.messages import DeleteRangeRequest, PutRequest, RangeRequest, WatchRequest
from kubesim.etcd.snapshot import SnapshotError, load, restore
from kubesim.etcd.storage import Storage
from kubesim.sim import Simulation

ALL = RangeRequest(b"\0", b"\0")
STORED = Path(__file__).parents[1] / "golden/stored"


async def restarted(sim: Simulation, folder: Path, old: Member) -> Member:
    await old.save()
    await old.end()
    new = Member(sim)
    new.attach_storage(Storage(folder))
    return new


def started(sim: Simulation, folder: Path) -> Member:
    member = Member(sim)
    member.attach_storage(Storage(folder))
    return member


async def test_keys_keep_their_revisions_and_versions(sim: Simulation, tmp_path: Path) -> None:
    old = started(sim, tmp_path)
    for key, value in ((b"b", b"1"), (b"a", b"1"), (b"b", b"2"), (b"gone", b"1")):
        await old.put(PutRequest(key, value))
    await old.delete_range(DeleteRangeRequest(b"gone"))
    new = await restarted(sim, tmp_path, old)
    assert await new.range(ALL) == await old.range(ALL)
    put = await new.put(PutRequest(b"b", b"3"))
    assert put.revision == old.store.revision + 1
    kv = (await new.range(RangeRequest(b"b"))).kvs[0]
    assert (kv.create_revision, kv.version) == (2, 3)


async def test_history_ends_at_the_snapshot(sim: Simulation, tmp_path: Path) -> None:
    old = started(sim, tmp_path)
    for value in (b"1", b"2", b"3"):
        await old.put(PutRequest(b"a", value))
    new = await restarted(sim, tmp_path, old)
    with pytest.raises(CompactedError):
        await new.range(RangeRequest(b"a", revision=2))
    watch = new.watch(WatchRequest(b"a", start_revision=2))
    assert (await watch.next()).compact_revision == old.store.revision
    watch = new.watch(WatchRequest(b"a", start_revision=old.store.revision + 1))
    await new.put(PutRequest(b"a", b"4"))
    assert [event.kv.value for event in (await watch.next()).events] == [b"4"]
    await new.delete_range(DeleteRangeRequest(b"a"))
    await new.compact(new.store.revision)
    assert (await new.range(ALL)).count == 0


async def test_a_lease_keeps_its_remaining_ttl_across_a_restart(sim: Simulation, tmp_path: Path) -> None:
    """Events must expire an hour after they were written, however often the cluster restarts."""
    old = started(sim, tmp_path)
    lease = await old.lease_grant(60)
    await old.put(PutRequest(b"event", b"1", lease=lease))
    await asyncio.sleep(20)
    new = await restarted(sim, tmp_path, old)
    assert await new.lease_keep_alive(await new.lease_grant(5)) == 5
    await asyncio.sleep(39)
    assert (await new.range(ALL)).count == 1
    await asyncio.sleep(2)
    assert (await new.range(ALL)).count == 0


async def test_the_file_format_of_the_first_release_can_be_loaded(sim: Simulation) -> None:
    """Format 1 stored the whole state in one file."""
    snapshot = load(gzip.decompress((STORED / "format-1/state.gz").read_bytes()))
    member = Member(sim)
    restore(member.machine, snapshot)
    assert (await member.range(ALL)).kvs == snapshot.kvs
    assert member.store.revision == snapshot.revision
    (settings,) = (await member.range(RangeRequest(b"/registry/configmaps/default/settings"))).kvs
    assert b'"color":"green"' in settings.value
    assert len(member.store.leases) == len(snapshot.leases) > 0


@pytest.mark.parametrize("content", [b"", b"nonsense", b"\x80"])
def test_an_invalid_snapshot_is_rejected(content: bytes) -> None:
    with pytest.raises(SnapshotError):
        load(content)


@pytest.mark.parametrize("range_end", [b"", b"z"])
async def test_a_watch_from_the_revision_of_a_snapshot_is_canceled(sim, tmp_path: Path, range_end: bytes) -> None:
    """The snapshot does not contain the deletion that the watch would have to report."""
    old = started(sim, tmp_path)
    await old.put(PutRequest(b"a", b"1"))
    await old.delete_range(DeleteRangeRequest(b"a"))
    new = await restarted(sim, tmp_path, old)
    response = await new.watch(WatchRequest(b"a", range_end, start_revision=3)).next()
    assert (response.canceled, response.compact_revision) == (True, 4)
