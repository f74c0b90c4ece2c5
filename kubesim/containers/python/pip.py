"""The `pip` command. It installs no code: it records the modules and programs that a package may provide."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise

from kubesim.containers.program import ERR, OUT, Program, Sleep, Write
from kubesim.containers.python.modules import SITE_PACKAGES, modules_of
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import input_of

INSTALL_SECONDS = 1.5
OPTIONS = (
    "-q", "-qq", "-r", "-U", "--break-system-packages", "--disable-pip-version-check", "--no-cache-dir", "--quiet",
    "--root-user-action=ignore", "--upgrade", "--user",
)  # fmt: skip
REQUIREMENT = re.compile(r"(\w[\w.-]*)(?:[\[<>=!~;@ ]|$)")  # Such as `flask[async]>=3`.


def pip(shell: Shell, words: Sequence[str]) -> Program:
    """`pip install NAME…` and `pip install -r FILE`."""
    if "install" not in words:
        if list(words) not in (["--version"], ["-V"]):
            raise NotSimulatedError(" ".join(words[:1]) or "the help text", "Only `pip install` is.")
        yield Write(OUT, f"pip 25.3 from {SITE_PACKAGES}/pip (python 3.14)\n".encode())
        return 0
    shell.files.make_directory(SITE_PACKAGES)  # From now on, the container may have modules that are not recorded.
    requirements = []
    for previous, word in pairwise(words[words.index("install") :]):
        if previous != "-r":
            requirements.append(word)
            continue
        data, problem = input_of(shell, word)
        if problem and shell.files.may_be_there(shell.path(word)):
            raise NotSimulatedError(f"the content of {word}")
        if problem:
            yield Write(ERR, f"ERROR: Could not open requirements file: [Errno 2] {problem}: '{word}'\n".encode())
            return 1
        requirements += data.decode("utf-8-sig", errors="replace").splitlines()
    packages = [found[1].lower() for each in requirements if (found := REQUIREMENT.match(each.strip()))]
    for package in packages:
        _record(shell, package)
    if option := next((word for word in words if word.startswith("-") and word not in OPTIONS), ""):
        raise NotSimulatedError(f"the option {option}")
    yield Write(OUT, "".join(f"Collecting {package}\n" for package in packages).encode())
    yield Sleep(INSTALL_SECONDS * len(packages))
    yield Write(OUT, f"Successfully installed {' '.join(packages)}\n".encode())
    return 0


def _record(shell: Shell, package: str) -> None:
    """Adds an empty directory for each module, and an empty program (see `find` in `shell/programs.py`)."""
    for module in modules_of(package):
        shell.files.make_directory(f"{SITE_PACKAGES}/{module}")
    if not shell.files.exists(f"/usr/bin/{package}"):
        shell.files.write(f"/usr/bin/{package}", b"", mode=0o755)
