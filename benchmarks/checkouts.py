"""The versions of kubesim that can be measured: this checkout, another directory, or a git revision."""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).absolute().parent.parent


class Checkout(NamedTuple):
    """A directory that contains the package `kubesim`, and its name in a report."""

    directory: Path
    label: str


class CheckoutError(Exception):
    """The requested version does not exist."""


def this_checkout() -> Checkout:
    """The checkout that contains the benchmarks."""
    return Checkout(ROOT, commit_of(ROOT, "HEAD") or ROOT.name)


@contextmanager
def checked_out(version: str) -> Iterator[Checkout]:
    """A directory as it is, or a revision of this repository in a temporary directory."""
    directory = Path(version).absolute()
    if (directory / "kubesim" / "__init__.py").is_file():
        yield Checkout(directory, commit_of(directory, "HEAD") or directory.name)
        return
    commit = commit_of(ROOT, version)
    if commit is None:
        raise CheckoutError(f"{version} is neither a checkout of kubesim nor a git revision")
    with tempfile.TemporaryDirectory() as temporary:
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=temporary, check=True)
        yield Checkout(Path(temporary), commit)


def commit_of(directory: Path, revision: str) -> str | None:
    """The abbreviated hash of a revision; None if it does not exist or the directory is not a git checkout."""
    if not (directory / ".git").exists():
        return None
    command = ["git", "rev-parse", "--verify", "--quiet", "--short=8", "--end-of-options", f"{revision}^{{commit}}"]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False).stdout.strip() or None
