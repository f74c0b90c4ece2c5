"""The `pip` command. It installs no code: it records the modules and programs that a package may provide."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence
from itertools import pairwise, product

from kubesim.containers.program import ERR, OUT, Program, Sleep, Write
from kubesim.containers.python.modules import SITE_PACKAGES, is_complete, modules_of, writable_volumes
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import input_of

INSTALL_SECONDS = 1.5
SYSTEM = "/usr"
FILE_OPTIONS = ("-qr", "-r", "--requirement")
OPTIONS = (
    *FILE_OPTIONS, "-q", "-qq", "-U", "--break-system-packages", "--disable-pip-version-check", "--no-cache-dir",
    "--quiet", "--root-user-action=ignore", "--upgrade", "--user",
)  # fmt: skip
# Packages whose programs have other names.
PROGRAMS = {"ansible": "ansible ansible-galaxy ansible-playbook", "awscli": "aws", "django": "django-admin"}
VIRTUAL_ENVIRONMENT = re.compile(r"env\b")  # In a path such as /opt/venv/bin.
REQUIREMENT = re.compile(r"(\w[\w.-]*)(?:[\[<>=!~;@\s]|$)")  # Such as `flask[async]>=3`.


def pip(shell: Shell, words: Sequence[str]) -> Program:
    """`pip install NAME…` and `pip install -r FILE`."""
    if "install" not in words:
        if list(words) not in (["--version"], ["-V"]):
            raise NotSimulatedError(" ".join(words[:1]) or "the help text", "Only `pip install` is.")
        yield Write(OUT, f"pip 25.3 from {SITE_PACKAGES}/pip (python 3.14)\n".encode())
        return 0
    target = _chosen_folder(shell, words, "-t|--target", "PIP_TARGET")
    folder = target or _chosen_folder(shell, words, "--prefix|--root", "PIP_PREFIX") or _default_folder(shell, words)
    if is_complete(shell.environment.known) and (problem := shell.files.make_directory(f"{folder}/bin")):
        yield Write(ERR, f"ERROR: Could not install packages due to an OSError: {problem}: '{folder}'\n".encode())
        return 1
    shell.files.keep(f"{SITE_PACKAGES}/README.txt", b"")  # It shows that unknown modules may have been added.
    requirements = []
    for previous, word in pairwise(words[words.index("install") :]):
        if previous not in FILE_OPTIONS:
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
        _add_modules(shell, package, target or SITE_PACKAGES)
        _add_programs(shell, package, folder)
    if option := next((word for word in words if word.startswith("-") and word not in OPTIONS), ""):
        raise NotSimulatedError(f"the option {option}")
    yield Write(OUT, "".join(f"Collecting {package}\n" for package in packages).encode())
    yield Sleep(INSTALL_SECONDS * len(packages))
    yield Write(OUT, f"Successfully installed {' '.join(packages)}\n".encode())
    return 0


def _chosen_folder(shell: Shell, words: Sequence[str], options: str, variable: str) -> str:
    """The directory that one of the options, or else the variable, selects; "" if there is none."""
    option = re.search(rf" (?:{options})[ =](\S+)", " ".join(words))
    given = option[1] if option else shell.variables.get(variable)
    return shell.path(given) if given else ""


def _default_folder(shell: Shell, words: Sequence[str]) -> str:
    """The user's directory if `--user` is given or the system's is not writable; otherwise SYSTEM."""
    variables = shell.variables
    own = shell.path(variables.get("PYTHONUSERBASE") or posixpath.join(variables.get("HOME", "/"), ".local"))
    if not is_complete(shell.environment.known):
        return SYSTEM
    if "--user" in words:
        return own
    paths = (variables.get("PATH", ""), *writable_volumes(shell))
    if any(map(VIRTUAL_ENVIRONMENT.search, paths)) or shell.files.has_unknown_writer:
        return SYSTEM  # It may be a virtual environment's pip.
    return own if shell.files.make_directory(SITE_PACKAGES) else SYSTEM


def _add_modules(shell: Shell, package: str, folder: str) -> None:
    for module in modules_of(package):
        shell.files.keep(f"{folder}/{module}/__init__.py", b"")


def _add_programs(shell: Shell, package: str, folder: str) -> None:
    """Adds empty programs. The shell looks only in /usr/bin, so they are also put there if PATH has their directory."""
    is_in_path = f"{folder}/bin" in shell.variables.get("PATH", "").split(":")
    for root, program in product((folder, SYSTEM) if is_in_path else (folder,), PROGRAMS.get(package, package).split()):
        if not shell.files.exists(f"{root}/bin/{program}"):
            shell.files.keep(f"{root}/bin/{program}", b"", mode=0o755)
