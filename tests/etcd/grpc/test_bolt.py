"""The file format of etcd's database."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.etcd.grpc import bolt
from kubesim.etcd.grpc.database import content_of, status_of

RECORDS = st.dictionaries(st.binary(min_size=1, max_size=20), st.binary(max_size=6000), max_size=40)


@given(st.dictionaries(st.binary(min_size=1, max_size=5), RECORDS, max_size=4))
def test_what_was_written_is_read(buckets: dict[bytes, dict[bytes, bytes]]) -> None:
    expected = {name: sorted(records.items()) for name, records in buckets.items()}
    content = bolt.write(expected)
    assert bolt.read(content) == expected
    assert len(content) % bolt.PAGE_BYTES == 0


def test_a_large_bucket_has_several_levels_of_branch_pages() -> None:
    records = [(b"%0200d" % number, b"") for number in range(2000)]
    assert bolt.read(bolt.write({b"key": records})) == {b"key": records}


@pytest.mark.parametrize("content", [b"", b"x" * 9000, bolt.write({b"key": [(b"a", b"1")]})[: 3 * bolt.PAGE_BYTES]])
def test_an_invalid_or_truncated_file_is_rejected(content: bytes) -> None:
    with pytest.raises(bolt.InvalidDatabaseError):
        bolt.read(content)


def test_every_branch_page_has_at_least_two_children() -> None:
    """bbolt asserts this when a compaction deletes records."""
    for count in range(2, 12):
        content = bolt.write({b"key": [(b"%01000d" % number, b"x" * 2000) for number in range(count)]})
        headers = [bolt.HEADER.unpack_from(content, start) for start in range(0, len(content), bolt.PAGE_BYTES)]
        assert min(children for _, kind, children, _ in headers if kind == bolt.BRANCH) >= 2


def test_an_erased_page_is_not_read_as_an_empty_bucket() -> None:
    content = bytearray(bolt.write({b"key": [(b"a", b"1")]}))
    content[3 * bolt.PAGE_BYTES : 4 * bolt.PAGE_BYTES] = bytes(bolt.PAGE_BYTES)
    with pytest.raises(bolt.InvalidDatabaseError):
        bolt.read(bytes(content))


@pytest.mark.parametrize(
    ("decode", "record"), [(status_of, (b"a", b"")), (content_of, (b"a", b"")), (content_of, (b"a" * 17, b"\xff"))]
)
def test_a_snapshot_with_an_invalid_record_is_rejected(decode, record: bolt.Record) -> None:
    with pytest.raises(bolt.InvalidDatabaseError):
        decode(bolt.write({b"key": [record]}))


def test_the_second_meta_page_replaces_an_erased_first_one() -> None:
    buckets = {b"key": [(b"a", b"1")]}
    assert bolt.read(bytes(bolt.PAGE_BYTES) + bolt.write(buckets)[bolt.PAGE_BYTES :]) == buckets
