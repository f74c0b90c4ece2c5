"""Reads and writes bbolt files, the format of etcd's database. A file is always written as a whole.

    pages 0, 1   meta pages, which point to the root; the valid one with the higher transaction ID is used
    page 2       the freelist, which is always empty here
    pages 3 …    B+trees: leaves hold keys and values, and branches hold the first key of each child

A bucket is a tree whose root is a value in the tree of buckets. A small bucket may be stored inline in that value.

Upstream: go.etcd.io/bbolt, page.go, bucket.go, db.go.
"""

import struct
from collections.abc import Iterable, Iterator
from struct import Struct

PAGE_BYTES = 4096
MAGIC = 0xED0CDAED
VERSION = 2
BRANCH = 0x01
LEAF = 0x02
META = 0x04
FREELIST = 0x10
IS_BUCKET = 1
HEADER = Struct("<QHHI")  # Page number, type, number of elements, number of overflow pages.
META_FIELDS = Struct("<IIIIQQQQQ")  # Magic, version, page size, flags, root, sequence, free list, pages, transaction.
CHECKSUM = Struct("<Q")
LEAF_ELEMENT = Struct("<IIII")  # Flags, distance to the key, length of the key, length of the value.
BRANCH_ELEMENT = Struct("<IIQ")  # Distance to the key, length of the key, page.
BUCKET = Struct("<QQ")  # Root page, sequence.
FNV_BASIS = 0xCBF29CE484222325
FNV_PRIME = 0x100000001B3

Record = tuple[bytes, bytes]
Element = tuple[bytes, bytes]  # The element's header without its key offset, and its data.


class InvalidDatabaseError(ValueError):
    """The data is not a valid etcd database."""


def write(buckets: dict[bytes, Iterable[Record]]) -> bytes:
    """Encodes a database with these buckets. The records of each bucket must be sorted."""
    pages = Pages()
    roots = [(name, BUCKET.pack(pages.tree(records), 0)) for name, records in sorted(buckets.items())]
    root = pages.tree(roots, flags=IS_BUCKET)
    for number in (0, 1):
        fields = META_FIELDS.pack(MAGIC, VERSION, PAGE_BYTES, 0, root, 0, 2, pages.count, number)
        pages.put(number, META, 0, fields + CHECKSUM.pack(fnv(fields)))
    pages.put(2, FREELIST, 0, b"")
    return b"".join(pages.written[number] for number in sorted(pages.written))


class Pages:
    """The pages of a new file."""

    def __init__(self) -> None:
        self.written: dict[int, bytes] = {}
        self.count = 3

    def tree(self, records: Iterable[Record], flags: int = 0) -> int:
        """Writes a tree; returns the page of its root."""
        elements = ((key, LEAF_ELEMENT.pack(flags, 0, len(key), len(value)), key + value) for key, value in records)
        level = self._level(LEAF, elements) or [(b"", self._page(LEAF, []))]
        while len(level) > 1:
            branches = ((key, BRANCH_ELEMENT.pack(0, len(key), page), key) for key, page in level)
            level = self._level(BRANCH, branches)
        return level[0][1]

    def put(self, number: int, kind: int, count: int, content: bytes) -> None:
        """Writes one page, with overflow pages if necessary."""
        size = HEADER.size + len(content)
        more = (size - 1) // PAGE_BYTES
        self.written[number] = (HEADER.pack(number, kind, count, more) + content).ljust((more + 1) * PAGE_BYTES, b"\0")

    def _level(self, kind: int, elements: Iterable[tuple[bytes, bytes, bytes]]) -> list[tuple[bytes, int]]:
        """Writes one level of a tree. Returns the first key and the number of each page."""
        pages: list[tuple[bytes, list[Element]]] = []
        size = 0
        for key, fixed, data in elements:
            if not pages or size + len(fixed) + len(data) > PAGE_BYTES:
                pages.append((key, []))
                size = HEADER.size
            pages[-1][1].append((fixed, data))
            size += len(fixed) + len(data)
        if kind == BRANCH and len(pages[-1][1]) == 1:  # bbolt requires at least two children per branch.
            _, last = pages.pop()
            pages[-1][1].extend(last)
        return [(first, self._page(kind, content)) for first, content in pages]

    def _page(self, kind: int, elements: list[Element]) -> int:
        at = 4 if kind == LEAF else 0  # The position of the key offset within an element.
        heads = []
        distance = sum(len(fixed) for fixed, _ in elements)
        for fixed, data in elements:
            heads.append(fixed[:at] + distance.to_bytes(4, "little") + fixed[at + 4 :])
            distance += len(data) - len(fixed)
        number = self.count
        self.put(number, kind, len(elements), b"".join(heads) + b"".join(data for _, data in elements))
        self.count += len(self.written[number]) // PAGE_BYTES
        return number


def read(content: bytes) -> dict[bytes, list[Record]]:
    """Decodes the buckets of a database. Raises InvalidDatabaseError if it is invalid."""
    try:
        page_bytes, root = meta_of(content)
        return {
            name: list(bucket_of(content, page_bytes, value)) for name, value in records_of(content, page_bytes, root)
        }
    except (struct.error, IndexError, RecursionError) as error:
        raise InvalidDatabaseError(f"it has an unreadable page ({error})") from None


def meta_of(content: bytes) -> tuple[int, int]:
    """Returns the page size and the root page."""
    found = []
    for start in (0, int.from_bytes(content[24:28], "little") or PAGE_BYTES):
        content_of_meta = content[start + HEADER.size : start + HEADER.size + META_FIELDS.size + CHECKSUM.size]
        if len(content_of_meta) < META_FIELDS.size + CHECKSUM.size:
            continue
        fields = META_FIELDS.unpack_from(content_of_meta)
        (checksum,) = CHECKSUM.unpack_from(content_of_meta, META_FIELDS.size)
        if fields[0] == MAGIC and checksum == fnv(content_of_meta[: META_FIELDS.size]):
            found.append((fields[8], fields[2], fields[4]))
    if not found:
        raise InvalidDatabaseError("it has no valid etcd database header")
    return max(found)[1:]


def bucket_of(content: bytes, page_bytes: int, value: bytes) -> Iterator[Record]:
    """The records of the bucket that `value` points to or contains inline."""
    root, _ = BUCKET.unpack_from(value)
    return records_of(content, page_bytes, root) if root else elements_of(value, BUCKET.size)


def records_of(content: bytes, page_bytes: int, page: int) -> Iterator[Record]:
    """The records of a tree, in order."""
    start = page * page_bytes
    _, kind, count, _ = HEADER.unpack_from(content, start)
    if kind == LEAF:
        yield from elements_of(content, start)
        return
    if kind != BRANCH:
        raise InvalidDatabaseError(f"page {page} has an invalid type")
    for number in range(count):
        *_, child = BRANCH_ELEMENT.unpack_from(content, start + HEADER.size + number * BRANCH_ELEMENT.size)
        yield from records_of(content, page_bytes, child)


def elements_of(content: bytes, start: int) -> Iterator[Record]:
    """The records of a leaf."""
    _, _, count, _ = HEADER.unpack_from(content, start)
    for number in range(count):
        element = start + HEADER.size + number * LEAF_ELEMENT.size
        _, distance, key_bytes, value_bytes = LEAF_ELEMENT.unpack_from(content, element)
        key = element + distance
        yield content[key : key + key_bytes], content[key + key_bytes : key + key_bytes + value_bytes]


def fnv(content: bytes) -> int:
    """The 64-bit FNV-1a hash."""
    value = FNV_BASIS
    for byte in content:
        value = (value ^ byte) * FNV_PRIME & 0xFFFFFFFFFFFFFFFF
    return value
