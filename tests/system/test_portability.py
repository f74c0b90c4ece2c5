"""Checks on Linux that the code stays portable to Windows. `make windows` runs it there."""

import ast
import re
import subprocess
import sys
from pathlib import Path

import pytest

import kubesim

ROOT = Path(kubesim.__file__).parent
POSIX_ONLY = re.compile(
    r"^\s*(import|from) (fcntl|termios|tty|pty|pwd|grp|resource)\b"
    r"|\bos\.(kill|killpg|fork|setsid|getuid|geteuid|fchmod|pread|pwrite|execvpe?|O_CLOEXEC|O_NOFOLLOW)\b"
    r"|\bsignal\.(SIGHUP|SIGKILL|SIGUSR\d|SIGALRM|SIGWINCH|SIGPIPE)\b"
    r"|\b(start_new_session|process_group|pass_fds|preexec_fn)="
    r"|\bsocket\.(AF_UNIX|SO_REUSEADDR)\b|\.read_text\(\)",
    re.MULTILINE,
)
IMPORT_EVERYTHING = """
import asyncio, importlib, pkgutil, signal, subprocess, sys, kubesim, kubesim_fidelity
sys.modules.update(dict.fromkeys(["fcntl", "termios", "tty", "pty", "resource"]))
del signal.SIGHUP, signal.SIGKILL
for package in (kubesim, kubesim_fidelity):
    for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
        importlib.import_module(module.name)
"""


def sources() -> dict[str, str]:
    paths = (path for path in ROOT.rglob("*.py") if not path.is_relative_to(ROOT / "system"))
    return {path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8") for path in paths}


def test_only_the_system_package_uses_what_windows_lacks() -> None:
    """kubesim.system has a portable function for each of these."""
    found = [(name, match[0].strip()) for name, text in sources().items() for match in POSIX_ONLY.finditer(text)]
    assert found == []


def test_text_files_are_written_with_an_encoding() -> None:
    found = [
        f"{name}:{node.lineno}"
        for name, text in sources().items()
        if ".write_text(" in text
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Call) and getattr(node.func, "attr", "") == "write_text"
        if len(node.args) == 1 and "encoding" not in [keyword.arg for keyword in node.keywords]
    ]
    assert found == []


@pytest.mark.timeout(600)
def test_every_module_imports_without_the_posix_modules() -> None:
    done = subprocess.run([sys.executable, "-c", IMPORT_EVERYTHING], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
