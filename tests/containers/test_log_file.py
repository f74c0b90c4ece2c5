"""The current file of a container's log."""

import tracemalloc

from kubesim.api.session import STDERR, STDOUT
from kubesim.containers.log import ContainerLog, no_output
from kubesim.containers.log_file import Entry, LogFile

ENTRIES = [Entry(2**70, STDOUT, b"one\n"), Entry(2**70 - 5, STDERR, b"two\n"), Entry(2**70 + 5, STDOUT, b"thr")]


def test_a_file_returns_the_entries_that_were_added() -> None:
    file = LogFile(ENTRIES)
    assert list(file) == list(file.tail(4)) == ENTRIES
    assert list(file.since(1)) == list(file.tail(2)) == ENTRIES[1:]
    assert list(file.since(3)) == list(LogFile()) == []
    assert file.unfinished_line() == file.at(2) == ENTRIES[2]


def test_the_entries_of_a_file_may_be_centuries_apart() -> None:
    """A node's clock can be skewed that far."""
    entries = [Entry(time_ns, STDOUT, b"line\n") for time_ns in (1, 10**19 + 1, -(10**19) - 1)]
    assert list(LogFile(entries)) == entries


def test_a_reader_does_not_see_output_that_is_added_while_it_reads() -> None:
    file = LogFile(ENTRIES)
    reader = file.since(0)
    file.extend_last(b"ee\n")
    file.append(ENTRIES[0])
    assert list(reader) == ENTRIES
    assert [entry.data for entry in file.since(2)] == [b"three\n", b"one\n"]
    assert file.unfinished_line() is None


def test_an_access_log_takes_little_more_memory_than_its_text() -> None:
    log = ContainerLog(no_output(), 0)
    tracemalloc.start()
    try:
        for number in range(2000):
            log.append(number * 10**9, STDOUT, b"%089d\n" % number)
        kept_bytes, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert kept_bytes < 1.5 * 2000 * 90
