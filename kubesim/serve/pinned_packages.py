"""Fetches third-party files for the site and the editor with npm and pip, verifies their hashes and caches them.

A wheel with compiled code matches one Pyodide ABI, so PYODIDE, PLATFORMS and those wheels change together.
"""

import atexit
import os
import shutil
import subprocess
import sys
import sysconfig
import tarfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache
from hashlib import sha256
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from zipfile import ZipFile

from kubesim.serve.disk_cache import cache_home

PYODIDE = "314.0.8"
PYTHON = "3.14"
PLATFORMS = ("pyemscripten_2026_0_wasm32", "manylinux2014_x86_64")  # The latter for PyYAML, without its C part.
NPM = {
    "pyodide": (PYODIDE, "9a52704e0ae5b07aaacb8e4fed9f1658e8024694a078695ea45ac79dee4cefcb"),
    "@xterm/xterm": ("6.0.0", "908e66e04af6c8dc6b00dd3b54de088e2e81e5ed866284fd6c2fb3c2d1c7a3f6"),
    "@xterm/addon-fit": ("0.11.0", "26003b4517a132b64e4ff228fd88a5fda3fff5e606c76093f6dcff772e9ecec0"),
    "codemirror": ("5.65.21", "b26d9d7ae0f42e34b44a8f7667d29a3ab0d3df88d0e79c0dad39dc03ba43f6dc"),
    "xz-decompress": ("0.2.3", "b590b7ea774bd82e812d74c572d6c9fcd4abef4da752c974e8d335439f63e69c"),
}
WHEELS = {
    "annotated-types": ("0.9.0", "aaec44242fa1ca64010f6ee8b9f5c19108ad9d0ffed1bdf51a6676c639261ed0"),
    "click": ("8.5.1", "8bb5376d2006950386f8c6427613334a2acadc5f559cb80e638d00b4df957e37"),
    "markdown-it-py": ("4.4.0", "54aabf22be5c222fb6267aa11bed4c616658c7cee1ba0dc9bd87a1e3258395ad"),
    "mdurl": ("0.1.2", "84008a41e51615a49fc9966191ff91509e3c40b939176e643fd50a5c2196b8f8"),
    "msgspec": ("0.23.0", "1836f50ad87e7c56600b648a1b75c3bbcce62835cb1f489435fc5fee8d068831"),
    "prometheus-client": ("0.27.0", "1698cdc725dec6256cc9e7080217907ac8dd6cc7fa580eefd11af72c9db10b78"),
    "pydantic": ("2.14.4", "653a2ad9f6d8858529c77c72717d0ea991d6c6837fe683246b2f4b2bbfc3fadc"),
    "pydantic-core": ("2.50.5", "b2910ec0fa5aeb9bef70156f2b79f4783978fdcfaa7b2f1b5d1814458d2e79a1"),
    "pyyaml": ("6.0.5", "33a42822785818bfb7622680a044ac602ff6552c4fd42b126d6ffeee0829e041"),
    "rich": ("15.0.0", "33bd4ef74232fb73fe9279a257718407f169c09b78a87ad3d296f548e27de0bb"),
    "typing-extensions": ("4.16.0", "481caa481374e813c1b176ada14e97f1f67a4539ce9cfeb3f350d78d6370c2e8"),
    "typing-inspection": ("0.4.5", "bc210535442b39e1bf2805e0c7a17dfd6a4ace760c84c7f7d16245d23a6b1c39"),
    "tzdata": ("2026.6", "0a10eec6e13ef16b627fabed9a5f2ba61a62b1c67f327305f4e7e412a70b4aec"),
}
CHECKSUM_FILE = "kubesim-checksum"

Files = dict[str, bytes]
Progress = Callable[[str], None]


class SiteError(Exception):
    """The site cannot be built; the message says why and what to do."""


def cache_folder() -> Path:
    """The directory for downloads, and for a site that is only served. It is temporary if the cache is unwritable."""
    with suppress(OSError):
        folder = cache_home() / "site"
        folder.mkdir(parents=True, exist_ok=True)
        if os.access(folder, os.W_OK):
            return folder
    return _temporary_folder()


@cache
def _temporary_folder() -> Path:
    folder = mkdtemp(prefix="kubesim-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return Path(folder)


def _places_of(name: str) -> Iterator[Path]:
    """Where a download may be. An unwritable cache can still be read."""
    with suppress(OSError):
        yield cache_home() / "site" / name
    yield cache_folder() / name


def npm_package(name: str, progress: Progress = lambda _: None, seconds_max: float | None = None) -> Files:
    """The files of a package listed in `NPM`."""
    version, digest = NPM[name]
    command = ["npm", "pack", "--ignore-scripts", f"{name}@{version}"]
    with tarfile.open(fetched(f"{name} {version}", digest, command, progress, seconds_max)) as archive:
        readers = ((member.name, archive.extractfile(member)) for member in archive)
        return {path.removeprefix("package/"): reader.read() for path, reader in readers if reader is not None}


def wheel(name: str, progress: Progress = lambda _: None) -> Files:
    """The files of a package listed in `WHEELS`."""
    version, digest = WHEELS[name]
    wanted = [f"--python-version={PYTHON}", *(f"--platform={each}" for each in PLATFORMS)]
    command = pip("download", *wanted, f"{name}=={version}")
    with ZipFile(fetched(f"{name} {version}", digest, command, progress)) as archive:
        return {each.filename: archive.read(each) for each in archive.infolist() if not each.is_dir()}


def installed(what: str, requirements: Path, progress: Progress) -> Path:
    """A directory in the cache with the packages of a requirements file that has hashes, for this Python.

    They are fetched again if one of their files is missing or has changed.
    """
    version = sysconfig.get_python_version()
    digest = sha256(f"{version} {sysconfig.get_platform()}".encode() + requirements.read_bytes()).hexdigest()
    for kept in _places_of(f"packages-{digest[:12]}"):
        if _is_intact(kept):
            return kept
    progress(f"fetching {what}")
    with TemporaryDirectory(dir=kept.parent) as folder:
        options = ["--no-user", "--no-compile", "--target=packages", f"--python-version={version}"]
        command = pip("install", *options, "--require-hashes", f"--requirement={requirements}")
        call(command, Path(folder), f"{what} cannot be fetched")
        packages = Path(folder, "packages")
        (packages / CHECKSUM_FILE).write_bytes(_checksum_of(packages))
        if not _is_intact(kept):  # Another build may install them at the same time.
            with suppress(OSError):
                kept.rename(Path(folder, "damaged"))
            with suppress(OSError):
                packages.rename(kept)
    return kept


def _is_intact(packages: Path) -> bool:
    try:
        return (packages / CHECKSUM_FILE).read_bytes() == _checksum_of(packages)
    except OSError:
        return False


def _checksum_of(packages: Path) -> bytes:
    """It covers the names and contents of the files, without the byte code that Python adds."""
    digest = sha256()
    for directory, _, names in sorted(os.walk(packages)):
        path = Path(directory).relative_to(packages)
        if path.name != "__pycache__":
            for name in sorted(set(names) - {CHECKSUM_FILE}):
                digest.update(os.fsencode(path / name) + sha256(Path(directory, name).read_bytes()).digest())
    return digest.digest()


def pip(*arguments: str) -> list[str]:
    """A pip command that accepts only wheels, and ignores their dependencies."""
    program = [sys.executable, "-m", "pip"] if find_spec("pip") else ["pip3"]  # uv and pipx environments have no pip.
    return [*program, *arguments, "--disable-pip-version-check", "--no-deps", "--only-binary=:all:"]


def fetched(
    what: str, digest: str, command: Sequence[str], progress: Progress, seconds_max: float | None = None
) -> Path:
    """The file with this hash: from the cache, or the one that `command` writes."""
    for kept in _places_of(digest):
        with suppress(OSError):
            if sha256(kept.read_bytes()).hexdigest() == digest:
                return kept
    progress(f"fetching {what}")
    with TemporaryDirectory(dir=kept.parent) as folder:
        call(command, Path(folder), f"{what} cannot be fetched", seconds_max)
        for path in Path(folder).iterdir():
            if sha256(path.read_bytes()).hexdigest() == digest:
                return path.replace(kept)
    raise SiteError(f"the downloaded {what} does not have the expected SHA-256 {digest}; it was discarded")


def call(command: Sequence[str], folder: Path, failure: str, seconds_max: float | None = None) -> None:
    """Runs a program in a directory.

    On failure, raises SiteError with `failure` and the end of the program's stderr.
    """
    program = shutil.which(command[0])
    if program is None:
        raise SiteError(
            f"{failure}: {command[0]} is missing; building a site requires Node.js 26 or later, npm and pip"
        )
    try:
        done = subprocess.run(
            [program, *command[1:]], cwd=folder, capture_output=True, check=False, timeout=seconds_max
        )
    except subprocess.TimeoutExpired:
        raise SiteError(f"{failure}: {command[0]} timed out; check the network connection") from None
    if done.returncode:
        last_lines = done.stderr.decode(errors="replace").splitlines()[-8:]
        raise SiteError("\n".join([f"{failure}; {Path(program).name} reported:", *last_lines]))
