"""A fresh clone, git, make and Python are enough. CI runs `make demo` with uv, and this test falls back to pip."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]


@pytest.fixture(scope="module")
def clone(tmp_path_factory: pytest.TempPathFactory) -> Path:
    assert (ROOT / ".git").exists(), "this test clones the checkout that it stands in"
    folder = tmp_path_factory.mktemp("clone") / "kubesim"
    subprocess.run(["git", "clone", "--quiet", str(ROOT), str(folder)], check=True)
    return folder


@pytest.mark.full("programs")
@pytest.mark.e2e
@pytest.mark.timeout(600)
def test_make_demo_in_a_fresh_clone_shows_a_node_failure(clone: Path, tmp_path: Path) -> None:
    environment = {key: value for key, value in os.environ.items() if key not in ("VIRTUAL_ENV", "PYTHONPATH")}
    (tmp_path / "uv").symlink_to(shutil.which("false"))
    environment["PATH"] = f"{tmp_path}{os.pathsep}{environment['PATH']}"
    done = subprocess.run(
        ["make", "demo", f"PYTHON={sys.executable}"], cwd=clone, env=environment, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    story = [
        "using pip",
        "crash node-2",
        "No heartbeat arrives",
        "Ready=Unknown  [node-controller]",
        "The taint",
        "are evicted",
        "The ReplicaSet controller creates Pods",
        "The scheduler binds",
        "The Service has 6 endpoints again",
        "expectations met",
    ]
    position = 0
    for line in story:
        position = done.stdout.find(line, position)
        assert position >= 0, f"{line!r} does not follow in:\n{done.stdout}"
