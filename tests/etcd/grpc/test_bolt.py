"""The file format of etcd's database."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.etcd.grpc import bolt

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
