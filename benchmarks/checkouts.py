"""The versions of kubesim that can be measured: this checkout, another directory, or a git revision."""

import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.metadata import distributions
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).absolute().parent.parent


class Checkout(NamedTuple):
    """A directory that contains the package `kubesim`, and its name in a report."""

    directory: Path
    label: str


class CheckoutError(Exception):
    """The requested version does not exist, or its dependencies cannot be installed."""


THIS_CHECKOUT = Checkout(ROOT, "this checkout")


@contextmanager
def checked_out(version: str) -> Iterator[Checkout]:
    """A directory as it is, or a revision of this repository in a temporary directory."""
    directory = Path(version).absolute()
    if (directory / "kubesim" / "__init__.py").is_file():
        yield Checkout(directory, directory.name)
        return
    commit = commit_of(ROOT, version)
    if commit is None:
        raise CheckoutError(f"{version} is neither a checkout of kubesim nor a git revision")
    with tempfile.TemporaryDirectory() as temporary:
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=temporary, check=True)
        install_missing_packages(Path(temporary))
        yield Checkout(Path(temporary), commit)


def install_missing_packages(directory: Path) -> None:
    """An older revision can need packages that kubesim no longer does. They are installed into its directory."""
    pinned = directory / "requirements" / "run.txt"
    missing = missing_requirements(pinned.read_text(encoding="utf-8")) if pinned.exists() else []
    if not missing:
        return
    requirements = directory / "missing.txt"
    requirements.write_text("\n".join(missing), encoding="utf-8")
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", "install", "--no-deps"]
    done = subprocess.run(
        [*pip, "--target", directory, "-r", requirements], capture_output=True, text=True, check=False
    )
    if done.returncode:
        raise CheckoutError(f"cannot install the packages that the baseline needs:\n{done.stderr}")


def missing_requirements(pinned: str) -> list[str]:
    """The entries of a requirements file, with their hashes, whose package is not installed in any version."""
    installed = {re.sub(r"[-_.]+", "-", distribution.name).lower() for distribution in distributions()}
    entries = [line for line in pinned.replace("\\\n", "").splitlines() if line[:1].isalnum()]
    return [entry for entry in entries if entry.partition("==")[0] not in installed]


def commit_of(directory: Path, revision: str) -> str | None:
    """The abbreviated hash of a revision; None if it does not exist or the directory is not a git checkout."""
    if not (directory / ".git").exists():
        return None
    command = ["git", "rev-parse", "--verify", "--quiet", "--short=8", "--end-of-options", f"{revision}^{{commit}}"]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False).stdout.strip() or None
