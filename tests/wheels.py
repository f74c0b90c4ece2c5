"""Builds the wheel of this checkout, and installs it into a new environment."""

import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from tools.installation import build_wheel, run


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build_wheel(tmp_path_factory.mktemp("wheel"))


def install(wheel: Path, environment: Path) -> Path:
    """Returns the environment's directory of programs."""
    venv.create(environment, symlinks=True)
    pip = (sys.executable, "-m", "pip", "--disable-pip-version-check", "--python", environment / "bin" / "python")
    run(*pip, "install", "--quiet", "--no-deps", "--no-index", wheel, cwd=environment)
    # The dependencies are those of this environment; a path in a .pth file comes after the environment's own
    # packages, and .pth files in it (that of an editable kubesim) are not followed.
    (packages,) = (environment / "lib").glob("python*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib") + "\n")
    where = run(environment / "bin" / "python", "-c", "import kubesim; print(kubesim.__file__)", cwd=environment)
    assert Path(where.strip()).is_relative_to(environment), "not the checkout"
    return environment / "bin"
