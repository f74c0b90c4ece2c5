"""Builds the wheel of this checkout, and installs it into a new environment."""

from __future__ import annotations

import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

ROOT = Path(__file__).parent.parent


def done(*command: str | Path, cwd: Path) -> str:
    """Runs a program; its output, if it ends well."""
    ended = subprocess.run(list(map(str, command)), cwd=cwd, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("wheel")
    done(sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", folder, cwd=ROOT)
    (found,) = folder.glob("kubesim-*.whl")
    return found


def install(wheel: Path, environment: Path) -> Path:
    """Returns the environment's directory of programs."""
    venv.create(environment, symlinks=True)
    pip = (sys.executable, "-m", "pip", "--disable-pip-version-check", "--python", environment / "bin" / "python")
    done(*pip, "install", "--quiet", "--no-deps", "--no-index", wheel, cwd=environment)
    # The dependencies are those of this environment; a path in a .pth file comes after the environment's own
    # packages, and .pth files in it (that of an editable kubesim) are not followed.
    (packages,) = (environment / "lib").glob("python*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib") + "\n")
    where = done(environment / "bin" / "python", "-c", "import kubesim; print(kubesim.__file__)", cwd=environment)
    assert Path(where.strip()).is_relative_to(environment), "not the checkout"
    return environment / "bin"
