"""Stores results that are slow to compute, for the site, the course server and the search of the manual (ADR 80).

The cache only saves time: a damaged entry is a missing one, and no failure to read or write is an error.
Short-lived commands use this module, so it avoids slow imports.
"""

import os
import sys
import zlib
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubesim.serve.build import build_id, file_states
from kubesim.serve.profiles.profile import write_atomically
from kubesim.system.files import make_private_directory

BYTES_MAX = 200_000_000
ENTRIES_MAX = 5000
CHECKSUM_BYTES = 32


class CacheEntry[Value]:
    """A result of the type `schema`, which msgspec can encode.

    Its key covers kubesim's code and library, Python and the installed packages. `inputs` must have everything else
    that the result depends on, such as options, a teacher's files, the manual, or the files of web/page.
    An entry can be sent to a worker process.
    """

    def __init__(self, kind: str, schema: type[Value], *inputs: object) -> None:
        self._schema = schema
        self._name = f"{kind}-{_hash_of(installation().id, *inputs)}"
        self._state = installation().state

    def load_or_compute(self, compute: Callable[[], Value]) -> Value:
        """The stored result. If there is none, computes and stores it."""
        value = self.load()
        if value is None:
            value = compute()
            self.store(value)
        return value

    def load(self) -> Value | None:
        """None if the entry is missing or damaged."""
        return _read(self._name, self._schema)

    def store(self, value: Value) -> None:
        """Stores nothing if kubesim has changed while this process runs, as the result may be of either version."""
        _write(self._name, value, self._state)


class Installation(NamedTuple):
    """Two hashes of kubesim, Python and the installed packages."""

    id: str  # Covers the content of kubesim's files, so another copy of them has the same one.
    state: str  # Covers their paths, sizes and times, which are faster to read.


@cache
def installation() -> Installation:
    """What this process runs. A long-running process calls this when it starts, before any file can change."""
    state = _current_state()
    name = f"installation-{state}"
    known = _read(name, str)
    if known is None:
        known = _hash_of(build_id(), sys.version, _installed_packages())
        _write(name, known, state)
    return Installation(known, state)


def cache_home() -> Path:
    """The directory of everything that kubesim caches. It may not exist."""
    base = Path(os.environ.get("XDG_CACHE_HOME", ""))
    if base.is_absolute():
        return base / "kubesim"
    try:
        return Path.home() / ".cache" / "kubesim"
    except RuntimeError:
        raise FileNotFoundError("this user has no home directory; set XDG_CACHE_HOME") from None


def _current_state() -> str:
    try:
        return _hash_of(file_states(), sys.version, _installed_packages())
    except FileNotFoundError:  # An editor has just replaced a file.
        return _hash_of(os.getpid(), build_id())


def _installed_packages() -> list[str]:
    """Names such as `msgspec-0.20.0.dist-info`. Listing them is much faster than `importlib.metadata`."""
    names: set[str] = set()
    for directory in sys.path:
        with suppress(OSError):
            names.update(name for name in os.listdir(directory) if name.endswith((".dist-info", ".egg-info")))
    return sorted(names)


def _hash_of(*inputs: object) -> str:
    return sha256(msgspec.msgpack.encode(inputs)).hexdigest()[:32]


def _read[Value](name: str, schema: type[Value]) -> Value | None:
    try:
        path = cache_home() / "results" / name
        content = path.read_bytes()
    except OSError:
        return None
    compressed = content[CHECKSUM_BYTES:]
    if content[:CHECKSUM_BYTES] != _checksum(name, compressed):
        return None
    with suppress(OSError):
        os.utime(path)
    try:
        return msgspec.msgpack.decode(zlib.decompress(compressed), type=schema)
    except zlib.error, msgspec.MsgspecError:
        return None


def _write(name: str, value: object, state: str) -> None:
    compressed = zlib.compress(msgspec.msgpack.encode(value), 1)
    with suppress(OSError):
        if _current_state() == state:
            directory = cache_home() / "results"
            make_private_directory(directory)  # A result may contain a teacher's Secrets and answers.
            write_atomically(directory / name, _checksum(name, compressed) + compressed)
            _evict(directory)


def _checksum(name: str, compressed: bytes) -> bytes:
    """It covers the name, so that the content of another entry is invalid too."""
    return sha256(name.encode() + compressed).digest()


def _evict(directory: Path) -> None:
    """Deletes the least recently used files beyond the limits, including those that a killed writer has left."""
    files = []
    for entry in list(os.scandir(directory)):
        with suppress(OSError):  # Another process has deleted it.
            files.append((entry.stat().st_mtime_ns, entry.stat().st_size, entry.path))
    total_bytes = 0
    for count, (_, size, path) in enumerate(sorted(files, reverse=True), 1):
        total_bytes += size
        if count > ENTRIES_MAX or total_bytes > BYTES_MAX:
            with suppress(OSError):
                os.unlink(path)
