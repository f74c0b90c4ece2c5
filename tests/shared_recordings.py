"""The recordings of the built-in lessons, shared by the workers of one pytest run.

A test of determinism must not read them: it has to run the lesson itself.
"""

import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

_directories: list[Path] = []  # Empty outside of a pytest run.


@pytest.fixture(scope="session", autouse=True)
def _directory_of_shared_recordings(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """It is inside the temporary directory of the run, which is new or emptied for every run."""
    own = tmp_path_factory.getbasetemp()
    directory = (own.parent if "PYTEST_XDIST_WORKER" in os.environ else own) / "recordings"
    directory.mkdir(exist_ok=True)
    _directories.append(directory)
    yield
    _directories.pop()


def shared_recording(name: str, seed: int, record: Callable[[], bytes]) -> bytes:
    """Returns the recording that a worker has already stored, or else stores the result of `record`."""
    if not _directories:
        return record()
    path = _directories[-1] / f"{name}-{seed}.jsonl"
    if not path.exists():
        unfinished = path.with_suffix(f".{os.getpid()}")
        unfinished.write_bytes(record())
        unfinished.replace(path)
    return path.read_bytes()
