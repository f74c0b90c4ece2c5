"""The write-ahead log: complete records are read back, incomplete ones are dropped, and damage is reported."""

import os
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.etcd import NoSpaceError, StoppedError
from kubesim.etcd.wal import FRAME, SECTOR_BYTES, DamagedError, Log, read

RECORDS = [b"first", b"x" * 2000, b"", b"last"]


def written(path: Path, records: list[bytes]) -> bytes:
    path.unlink(missing_ok=True)
    log = Log(path)
    for record in records:
        log.append(record)
    log.close()
    return path.read_bytes()


@given(records=st.lists(st.binary(max_size=600), max_size=8), data=st.data())
def test_a_log_truncated_at_any_point_keeps_all_complete_records(
    tmp_path_factory: pytest.TempPathFactory, records: list[bytes], data: st.DataObject
) -> None:
    path = tmp_path_factory.mktemp("wal") / "log"
    content = written(path, records)
    cut = data.draw(st.integers(0, len(content)))
    path.write_bytes(content[:cut])
    found = read(path)
    assert found.records == records[: len(found.records)]
    assert found.size + found.torn == cut
    assert len(written(path, records[: len(found.records) + 1])) > cut or len(found.records) == len(records)


@given(records=st.lists(st.binary(min_size=1, max_size=100), min_size=1, max_size=5), data=st.data())
def test_one_flipped_bit_is_reported_and_never_served(
    tmp_path_factory: pytest.TempPathFactory, records: list[bytes], data: st.DataObject
) -> None:
    path = tmp_path_factory.mktemp("wal") / "log"
    content = bytearray(written(path, records))
    position = data.draw(st.integers(0, len(content) - 1))
    content[position] ^= 1 << data.draw(st.integers(0, 7))
    path.write_bytes(content)
    with pytest.raises(DamagedError, match=r"is damaged at byte \d+") as damaged:
        read(path)
    assert damaged.value.position <= position


def test_a_sector_that_never_reached_the_disk_ends_the_log(tmp_path: Path) -> None:
    """After a power failure, a file can have its full length but contain zeros instead of unwritten data."""
    path = tmp_path / "log"
    content = written(path, RECORDS[:2])
    whole = len(written(path, RECORDS[:1]))
    for zeros_from in (whole, 2 * SECTOR_BYTES):
        path.write_bytes(content[:zeros_from] + bytes(len(content) - zeros_from))
        assert read(path) == (RECORDS[:1], whole, len(content) - whole)


def test_a_write_to_a_full_disk_leaves_the_log_unchanged(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The partial record is removed, so the next record is not appended after corrupt data."""
    log = Log(tmp_path / "log")
    log.append(b"before")
    write = os.write
    monkeypatch.setattr(os, "write", lambda file, frame: write(file, frame[:7]))
    with pytest.raises(NoSpaceError):
        log.append(b"too much")
    monkeypatch.setattr(os, "write", write)
    log.append(b"after")
    assert read(log.path).records == [b"before", b"after"]


def test_a_log_rejects_writes_after_a_failed_fsync(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After a failed fsync, the kernel may drop the data and report success for the next fsync."""
    log = Log(tmp_path / "log")

    def broken(file: int) -> None:
        raise OSError(5, "Input/output error")

    monkeypatch.setattr(os, "fdatasync", broken)
    with pytest.raises(StoppedError):
        log.sync()
    monkeypatch.undo()
    with pytest.raises(StoppedError):
        log.append(b"x")


@pytest.mark.parametrize("bytes_before_boundary", [3, 10, 50, 110, 112])
def test_unwritten_sectors_can_span_several_records(tmp_path: Path, bytes_before_boundary: int) -> None:
    path = tmp_path / "log"
    first = b"x" * (SECTOR_BYTES - FRAME.size - bytes_before_boundary)
    content = written(path, [first, b"y" * 101, b"z" * 2000])
    path.write_bytes(content[:SECTOR_BYTES].ljust(len(content), b"\0"))
    assert read(path).records == [first]
    path.write_bytes(content[:SECTOR_BYTES] + bytes(SECTOR_BYTES) + content[2 * SECTOR_BYTES :])
    with pytest.raises(DamagedError):
        read(path)
