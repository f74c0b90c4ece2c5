"""The current file of a container's log.

A server logs every request. An object for each line would take three times the memory of its text, so the text of all
lines is kept in one buffer.
"""

from array import array
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import NamedTuple

from kubesim.sim import NANOSECONDS_PER_SECOND


class Entry(NamedTuple):
    """A complete or partial line, and when it was written, in Unix nanoseconds."""

    time_ns: int
    stream: int
    data: bytes


class LogFile:
    """A sequence of entries that only grows."""

    def __init__(self, entries: Iterable[Entry] = ()) -> None:
        self._text = bytearray()
        self._offsets = array("I", [0])  # Where each entry begins in the text, and where the last one ends.
        self._streams = bytearray()
        self._seconds = array("q")  # A time in nanoseconds would not fit after the year 2262.
        self._nanoseconds = array("I")
        for entry in entries:
            self.append(entry)

    def __len__(self) -> int:
        return len(self._streams)

    def __iter__(self) -> Iterator[Entry]:
        return self.since(0)

    @property
    def size_bytes(self) -> int:
        """The size of the text."""
        return len(self._text)

    def at(self, index: int) -> Entry:
        """One entry; the first has the index 0."""
        return self._entry(index, self._offsets[index], self._offsets[index + 1])

    def since(self, first: int) -> Iterator[Entry]:
        """The entries from an index on, as they are now. Output that is added during the iteration is left out."""
        ranges = enumerate(pairwise(self._offsets[first:]), first)
        return (self._entry(index, start, end) for index, (start, end) in ranges)

    def tail(self, count: int) -> Iterator[Entry]:
        """The last `count` entries."""
        return self.since(max(0, len(self) - count))

    def unfinished_line(self) -> Entry | None:
        """The last entry, unless it ends with a newline."""
        return self.at(len(self) - 1) if self and not self._text.endswith(b"\n") else None

    def append(self, entry: Entry) -> None:
        """Adds an entry."""
        self._seconds.append(entry.time_ns // NANOSECONDS_PER_SECOND)
        self._nanoseconds.append(entry.time_ns % NANOSECONDS_PER_SECOND)
        self._streams.append(entry.stream)
        self._text += entry.data
        self._offsets.append(len(self._text))

    def extend_last(self, data: bytes) -> None:
        """Adds text to the last entry."""
        self._text += data
        self._offsets[-1] = len(self._text)

    def _entry(self, index: int, start: int, end: int) -> Entry:
        time_ns = self._seconds[index] * NANOSECONDS_PER_SECOND + self._nanoseconds[index]
        return Entry(time_ns, self._streams[index], bytes(self._text[start:end]))
