"""tools/install.sh, with mocks of uv and Python."""

import subprocess
from pathlib import Path

import pytest

SCRIPT = Path(__file__).parents[2] / "tools" / "install.sh"


@pytest.fixture
def install(tmp_path):
    """Takes the script of each program. Returns the finished process, and the programs that installed the package."""
    (tmp_path / "bin").mkdir()

    def run(**programs):
        for name, script in programs.items():
            path = tmp_path / "bin" / name
            path.write_text(f'#!/bin/sh\necho {name} "$@" >> calls\n{script}\n')
            path.chmod(0o755)
        environment = {"PATH": str(tmp_path / "bin")}
        done = subprocess.run([SCRIPT, ".", "package"], cwd=tmp_path, env=environment, capture_output=True, text=True)
        calls = (tmp_path / "calls").read_text().splitlines()
        return done, [call.split()[0] for call in calls if call.endswith(" package")]

    return run


@pytest.mark.parametrize(("programs", "installer"), [({"uv": "true"}, "uv"), ({}, "python")])
def test_uv_is_used_if_it_is_installed(install, programs, installer):
    done, installers = install(python="true", **programs)
    assert (done.returncode, done.stdout, installers) == (0, "", [installer])


def test_pip_takes_over_after_uv_has_failed(install, tmp_path):
    done, _ = install(python="true", uv="echo unknown issuer >&2; false")
    assert (done.returncode, done.stdout) == (0, "uv failed (see ./uv-failed.log); using pip\n")
    assert (tmp_path / "uv-failed.log").read_text() == "unknown issuer\n"
    assert install()[1] == ["uv", "python", "python"]


def test_a_python_without_pip_names_the_missing_package(install):
    done, installers = install(python="false")
    assert (done.returncode, installers) == (1, [])
    assert "python3-venv" in done.stderr
