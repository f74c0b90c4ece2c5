"""tools/install.sh, with mocks of uv and Python."""

import shutil
import subprocess
from pathlib import Path

import pytest

SCRIPT = Path(__file__).parents[2] / "tools" / "install.sh"
FALLBACK = "Cannot install with uv (see ./uv-failed.log); using pip\n"
# The mock of the Python that created the environment, when its pip fetches uv.
FETCH_UV = "mkdir -p uv/bin && cp bin/fetched_uv uv/bin/uv"
NO_UV = 'case "$*" in *uv.txt) echo No matching distribution found for uv >&2; false;; esac'


@pytest.fixture
def install(tmp_path):
    """Takes the script of each program. Returns the finished process, and the programs that have run `install`."""
    (tmp_path / "bin").mkdir()
    for name in ("cp", "dirname", "mkdir", "sed"):
        (tmp_path / "bin" / name).symlink_to(shutil.which(name))
    (tmp_path / "pyvenv.cfg").write_text(f"version = 3.11.7\nexecutable = {tmp_path}/bin/base_python\n")

    def run(**programs):
        for name, script in programs.items():
            path = tmp_path / "bin" / name
            path.write_text(f'#!/bin/sh\necho {name} "$@" >> calls\n{script}\n')
            path.chmod(0o755)
        environment = {"PATH": str(tmp_path / "bin")}
        done = subprocess.run([SCRIPT, ".", "package"], cwd=tmp_path, env=environment, capture_output=True, text=True)
        calls = (tmp_path / "calls").read_text().splitlines()
        return done, [call.split()[0] for call in calls if " install " in call]

    return run


def test_uv_is_used_if_it_is_installed(install):
    done, installers = install(python="true", base_python=FETCH_UV, uv="true")
    assert (done.returncode, done.stdout, installers) == (0, "", ["uv"])


def test_a_missing_uv_is_fetched_once_from_the_lock_file(install, tmp_path):
    done, installers = install(python="true", base_python=FETCH_UV, fetched_uv="true")
    assert (done.returncode, done.stdout, installers) == (0, "", ["base_python", "fetched_uv"])
    fetch = (tmp_path / "calls").read_text().splitlines()[0]
    options, _, lock_file = fetch.partition(" -r ")
    assert options.endswith("--require-hashes --target ./uv")
    assert Path(lock_file).samefile(SCRIPT.parents[1] / "requirements" / "uv.txt")
    assert install()[1] == [*installers, "fetched_uv"]


def test_the_environment_fetches_uv_if_the_base_python_has_no_pip(install):
    python = f'case "$*" in *uv.txt) {FETCH_UV};; esac'
    done, installers = install(python=python, base_python="echo No module named pip >&2; false", fetched_uv="true")
    assert (done.returncode, done.stdout, installers) == (0, "", ["base_python", "python", "fetched_uv"])


@pytest.mark.parametrize(
    ("programs", "tried"),
    [
        ({"uv": "echo unknown issuer >&2; false"}, ["uv"]),
        ({"base_python": FETCH_UV, "fetched_uv": "echo unknown issuer >&2; false"}, ["base_python", "fetched_uv"]),
        ({"base_python": "false", "python": NO_UV}, ["base_python", "python"]),
    ],
    ids=["uv fails", "the fetched uv fails", "uv cannot be fetched"],
)
def test_pip_takes_over_and_uv_is_not_tried_again(install, tmp_path, programs, tried):
    done, installers = install(**{"python": "true"} | programs)
    assert (done.returncode, done.stdout, installers) == (0, FALLBACK, [*tried, "python"])
    assert f"echo {(tmp_path / 'uv-failed.log').read_text().strip()} >&2" in programs[tried[-1]]
    done, installers = install()
    assert (done.stdout, installers) == ("", [*tried, "python", "python"])


def test_the_fallback_first_installs_a_missing_pip(install, tmp_path):
    done, _ = install(python='[ "$2" != "import pip" ]', uv="false")
    ensurepip, pip = (tmp_path / "calls").read_text().splitlines()[-2:]
    assert (done.returncode, ensurepip) == (0, "python -m ensurepip --default-pip")
    assert pip.startswith("python -m pip install ")


def test_a_python_without_ensurepip_names_the_missing_package(install):
    done, installers = install(python="false", base_python="false")
    assert (done.returncode, installers) == (1, ["base_python"])
    assert "python3-venv" in done.stderr
