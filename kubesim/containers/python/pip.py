"""The `pip` command. kubesim does not know what a package contains, so it only notes that something is installed."""

from collections.abc import Sequence
from itertools import pairwise

from kubesim.containers.program import ERR, OUT, Program, Sleep, Write
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.files import SITE_PACKAGES
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import input_of

INSTALL_SECONDS = 1.5


def pip(shell: Shell, words: Sequence[str]) -> Program:
    """After `pip install`, the container may have any module, and any program that kubesim does not simulate."""
    if list(words) in (["--version"], ["-V"]):
        yield Write(OUT, f"pip 25.3 from {SITE_PACKAGES}/pip (python 3.14)\n".encode())
        return 0
    if "install" not in words:
        raise NotSimulatedError(" ".join(words[:1]) or "the help text")
    for path in (word for option, word in pairwise(words) if option in ("-r", "--requirement") and "://" not in word):
        if (problem := input_of(shell, path)[1]) and not shell.files.may_be_there(shell.path(path)):
            yield Write(ERR, f"ERROR: Could not open requirements file: [Errno 2] {problem}: '{path}'\n".encode())
            return 1
    shell.files.add_unknown_packages()
    shell.notice("pip install", "assuming that it succeeds")
    yield Sleep(INSTALL_SECONDS)
    return 0
