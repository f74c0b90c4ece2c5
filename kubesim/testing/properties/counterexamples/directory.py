"""The directory of a counterexample. Each belongs to one test, whose next failure replaces its files."""

import zlib
from collections.abc import Mapping
from pathlib import Path

from kubesim.system.files import make_private_directory, write_private_files
from kubesim.testing.properties.counterexamples.journal import MANIFESTS, YAML_SUFFIXES
from kubesim.testing.properties.counterexamples.scenario import SCENARIO

RECORDING = "recording.jsonl.gz"
OWNER = ".test"  # This file has the checksum of the test's ID.


def claim_directory(wanted: Path, test: str) -> Path:
    """`wanted`, or a directory beside it if that belongs to a test of the same name, such as one in another class."""
    checksum = f"{zlib.crc32(test.encode(errors='replace')):08x}"
    make_private_directory(wanted)
    owner = wanted / OWNER
    try:
        owner.touch(mode=0o600, exist_ok=False)  # Of two workers that save at the same time, only one creates it.
    except FileExistsError:
        return wanted if owner.read_bytes() == checksum.encode() else wanted.with_name(f"{wanted.name}-{checksum}")
    owner.write_bytes(checksum.encode())
    return wanted


def replace_files(directory: Path, files: Mapping[str, bytes]) -> None:
    """Replaces an earlier counterexample."""
    manifests = [path for suffix in YAML_SUFFIXES for path in directory.glob(f"{MANIFESTS}/*{suffix}")]
    for path in (directory / SCENARIO, directory / RECORDING, *manifests):
        path.unlink(missing_ok=True)
    write_private_files(directory, files)
