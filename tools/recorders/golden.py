"""Writes the files in tests/golden. The same content gives the same bytes."""

import gzip
from collections.abc import Iterable
from pathlib import Path

import msgspec

GOLDEN = Path(__file__).parents[2] / "tests" / "golden"


def write_json(path: Path, value: object) -> None:
    """Replaces a compressed JSON file."""
    write_lines(path, [value])


def write_lines(path: Path, values: Iterable[object]) -> None:
    """Replaces a compressed file of JSON lines."""
    path.write_bytes(gzip.compress(msgspec.json.Encoder().encode_lines(values), mtime=0))
    print(f"wrote {path}", flush=True)
