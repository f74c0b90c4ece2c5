"""The same seed produces a byte-identical run in any process."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from kubesim.lessons.scenario import library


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


PLAY_ALL = """
import sys
from kubesim.cli.main import kubesim
for name in sys.argv[1:]:
    assert not kubesim.main(["run", name, "--trace", f"{name}.jsonl", "--quiet"], standalone_mode=False), name
"""


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("part", range(6))
def test_processes_with_different_hash_seeds_write_the_same_trace(part: int, tmp_path: Path) -> None:
    names, traces = list(library())[part::6], []
    for hash_seed, order in (("1", names), ("2", names[::-1])):
        folder = tmp_path / hash_seed
        folder.mkdir()
        subprocess.run(
            [sys.executable, "-c", PLAY_ALL, *order],
            env={"PYTHONHASHSEED": hash_seed, "KUBESIM_HOME": str(folder)},
            cwd=folder,
            check=True,
        )
        traces.append({name: (folder / f"{name}.jsonl").read_bytes() for name in names})
    assert min(map(len, traces[0].values())) > 10_000
    assert [name for name in names if traces[0][name] != traces[1][name]] == []


def test_a_compressed_trace_is_byte_identical_across_runs(tmp_path: Path) -> None:
    """By default, gzip stores a timestamp and a file name."""
    first = trace_of("scale-up-and-down", tmp_path / "a.jsonl.gz", 1)
    assert trace_of("scale-up-and-down", tmp_path / "b.jsonl.gz", 2) == first


def test_the_trace_does_not_depend_on_observers(tmp_path: Path, played: object) -> None:
    assert callable(played)
    assert trace_of("scale-up-and-down", tmp_path / "a.jsonl", 3) == played("scale-up-and-down").trace
