"""The same seed produces a byte-identical run in any process. `make pythons` checks that for every lesson."""

import subprocess
import sys
from pathlib import Path


def trace_of(name: str, path: Path, hash_seed: int) -> bytes:
    command = [sys.executable, "-m", "kubesim.cli.main", "run", name, "--trace", str(path), "--quiet"]
    done = subprocess.run(
        command,
        env={"PYTHONHASHSEED": str(hash_seed), "KUBESIM_HOME": str(path.parent)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return path.read_bytes()


def test_a_compressed_trace_is_byte_identical_across_runs(tmp_path: Path) -> None:
    """By default, gzip stores a timestamp and a file name."""
    first = trace_of("scale-up-and-down", tmp_path / "a.jsonl.gz", 1)
    assert trace_of("scale-up-and-down", tmp_path / "b.jsonl.gz", 2) == first


def test_the_trace_does_not_depend_on_observers(tmp_path: Path, played: object) -> None:
    assert callable(played)
    assert trace_of("scale-up-and-down", tmp_path / "a.jsonl", 3) == played("scale-up-and-down").trace
