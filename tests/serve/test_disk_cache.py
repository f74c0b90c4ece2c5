"""The cache of the site, the course server and the search."""

import os
import shutil
import stat
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from kubesim.scenario import location
from kubesim.serve import build, disk_cache
from kubesim.serve.disk_cache import CacheEntry, cache_home

WRITER = """
from kubesim.serve import disk_cache

disk_cache.ENTRIES_MAX = 2
disk_cache.file_states = list
disk_cache.build_id = str
for number in range(60):
    content = bytes([number % 3]) * 100_000
    entry = disk_cache.CacheEntry("test", bytes, number % 3)
    entry.store(content)
    assert entry.load() in (content, None)
"""


@pytest.fixture(autouse=True)
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """An almost empty checkout of kubesim, with an empty cache."""
    root = tmp_path / "checkout"
    for name in ("kubesim/kubelet/probes.py", "scenarios/a/scenario.yaml", "exercises/a.yaml", "courses/topics.yaml"):
        write(root / name, "first")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(sys, "path", [*sys.path, str(root / "site-packages")])
    use(root, monkeypatch)
    yield root
    restart()


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def use(root: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (build, location):
        monkeypatch.setattr(module, "PACKAGE", root / "kubesim")
    restart()


def restart() -> None:
    build.build_id.cache_clear()
    disk_cache.installation.cache_clear()


def entry(*inputs: object) -> CacheEntry[str]:
    return CacheEntry("test", str, *inputs)


def stored_files() -> list[Path]:
    return sorted(cache_home().glob("results/test-*"))


def test_a_result_is_computed_once_for_each_kind_and_inputs() -> None:
    assert entry("a", "b").load_or_compute(lambda: "") == ""
    restart()
    assert entry("a", "b").load_or_compute(lambda: "again") == ""
    assert [each.load() for each in (entry("ab"), entry("a", "c"), CacheEntry("other", str, "a", "b"))] == [None] * 3


@pytest.mark.parametrize(
    ("name", "is_covered"),
    [
        ("kubesim/kubelet/probes.py", True),
        ("kubesim/api/types/batch.v1.txt", True),
        ("scenarios/a/scenario.yaml", True),
        ("exercises/a.yaml", True),
        ("courses/topics.yaml", True),
        ("site-packages/msgspec-99.dist-info/METADATA", True),
        ("kubesim/web/page/a.js", False),
        ("kubesim/sim/__pycache__/a.pyc", False),
    ],
)
def test_the_key_covers_the_code_the_library_and_the_packages(checkout: Path, name: str, is_covered: bool) -> None:
    os.utime(checkout / "kubesim/kubelet/probes.py", (1, 1))  # An edit within one tick of the clock keeps the time.
    entry().store("result")
    write(checkout / name, "the second" if name.endswith(".yaml") else "other")
    restart()
    assert (entry().load() is None) == is_covered


def test_the_key_covers_the_version_of_python(monkeypatch: pytest.MonkeyPatch) -> None:
    entry().store("result")
    monkeypatch.setattr(sys, "version", "4.0")
    restart()
    assert entry().load() is None


def test_another_copy_of_kubesim_finds_the_results(checkout: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    entry().store("result")
    use(shutil.copytree(checkout, checkout.with_name("clone")), monkeypatch)
    assert entry().load() == "result"


def test_unchanged_code_is_not_read_again(monkeypatch: pytest.MonkeyPatch) -> None:
    entry().store("result")
    restart()
    monkeypatch.setattr(build, "own_files", pytest.fail)
    assert entry().load() == "result"


def test_nothing_is_stored_if_kubesim_has_changed_since_the_process_started(checkout: Path) -> None:
    disk_cache.installation()
    write(checkout / "scenarios/a/scenario.yaml", "the second")
    entry().store("result")
    assert stored_files() == []


def test_a_damaged_entry_is_computed_again() -> None:
    entry("other").store("wrong")
    (other,) = stored_files()
    entry().store("right")
    (file,) = set(stored_files()) - {other}
    intact = file.read_bytes()
    flipped = intact[:36] + bytes([intact[36] ^ 1]) + intact[37:]
    for damaged in (b"", b"garbage" * 9, intact[:-1], intact + b"\0", flipped, other.read_bytes()):
        file.write_bytes(damaged)
        assert entry().load_or_compute(lambda: "right") == "right"
        assert file.read_bytes() == intact
    assert CacheEntry("test", int).load() is None


@pytest.mark.parametrize("obstacle", ["", "kubesim", "kubesim/results"])
def test_an_unwritable_cache_changes_no_result(tmp_path: Path, obstacle: str) -> None:
    write(tmp_path / "cache" / obstacle, "not a directory")
    assert [entry().load_or_compute(lambda: "result"), entry().load()] == ["result", None]


def test_a_user_without_a_home_directory_gets_the_result(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", "relative")
    monkeypatch.setattr(Path, "home", lambda: Path("~no-such-user").expanduser())
    assert [entry().load_or_compute(lambda: "result"), entry().load()] == ["result", None]


def test_only_the_user_can_read_an_entry() -> None:
    entry().store("a Secret")
    (file,) = stored_files()
    assert [stat.S_IMODE(path.stat().st_mode) for path in (file, file.parent)] == [0o600, 0o700]


@pytest.mark.parametrize(("limit", "value"), [("ENTRIES_MAX", 2), ("BYTES_MAX", 100)])
def test_the_least_recently_used_files_are_deleted(monkeypatch: pytest.MonkeyPatch, limit: str, value: int) -> None:
    for name in "ab":
        entry(name).store(name)
    write(cache_home() / "results" / ".test-of-a-killed-writer", "x" * 50)
    for file in (cache_home() / "results").iterdir():
        os.utime(file, (1, 1))
    monkeypatch.setattr(disk_cache, limit, value)
    entry("a").load()
    entry("c").store("c")
    assert [entry(name).load() for name in "abc"] == ["a", None, "c"]
    assert len(list((cache_home() / "results").iterdir())) == 2


def test_processes_can_write_and_delete_the_same_entries_at_once() -> None:
    writers = [subprocess.Popen([sys.executable, "-c", WRITER]) for _ in range(3)]
    assert [writer.wait() for writer in writers] == [0, 0, 0]
