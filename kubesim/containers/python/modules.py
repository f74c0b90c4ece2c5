"""The modules that a container has, whether or not the simulated interpreter supports them."""

from __future__ import annotations

import re
from posixpath import dirname

from kubesim.containers.known_images import KnownImage
from kubesim.containers.python.source import Import, opening_imports
from kubesim.containers.python.standard_library import is_standard
from kubesim.containers.shell.shell import Shell

VERSION = "3.14.0"
SITE_PACKAGES = "/usr/local/lib/python3.14/site-packages"
# Packages whose module has a different name. Modules are recorded in lower case.
MODULES = {
    "attrs": "attr", "beautifulsoup4": "bs4", "dnspython": "dns", "gitpython": "git", "grpcio": "grpc",
    "mysqlclient": "mysqldb", "opencv-python": "cv2", "opencv-python-headless": "cv2", "pillow": "pil",
    "protobuf": "google", "pyjwt": "jwt", "pyyaml": "yaml", "pyzmq": "zmq", "scikit-learn": "sklearn",
}  # fmt: skip


def python_version(known: KnownImage | None) -> str:
    """The version of an image's Python."""
    return known.version if known and known.name == "python" else VERSION


def is_complete(known: KnownImage | None) -> bool:
    """Whether all files of an image are known."""
    return known is not None and known.is_complete


def modules_of(package: str) -> set[str]:
    """The modules that a package may provide. Most are part of its name, as in `python-dateutil`."""
    parts = re.split(r"[-_.]", package)
    return {"_".join(parts), *parts, MODULES.get("-".join(parts), "")} - {""}


def is_in_image(known: KnownImage | None, name: str) -> bool:
    """Whether an image may have a module. An official one has only the standard library and pip."""
    module = name.partition(".")[0]
    return not is_complete(known) or module == "pip" or is_standard(module, python_version(known))


def is_in_container(shell: Shell, script: str, name: str) -> bool:
    """Whether a script may find a module: in the image, from `pip install`, beside itself, or through PYTHONPATH."""
    module = name.partition(".")[0]
    if is_in_image(shell.environment.known, module) or shell.files.exists(f"{SITE_PACKAGES}/{module.lower()}"):
        return True
    folders = [shell.path(each) for each in shell.variables.get("PYTHONPATH", "").split(":") if each]
    if any(f"{folder}/".startswith(f"{volume}/") for folder in folders for volume in writable_volumes(shell)):
        return True
    folders.append(dirname(shell.path(script)))
    names = (module, module.lower(), f"{module}.py")
    return any(shell.files.exists(f"{folder}/{each}") for folder in folders for each in names)


def imports_beyond_image(known: KnownImage | None, code: str) -> list[Import]:
    """A program's opening imports that the image `python` lacks. Other images may have the system's packages."""
    if known is None or known.name != "python":
        return []
    return [each for each in opening_imports(code) if not is_in_image(known, each.module)]


def failing_import(shell: Shell, script: str, code: str) -> Import | None:
    """An import that is sure to end a program at its start."""
    imports = imports_beyond_image(shell.environment.known, code)
    if not imports or _may_have_unknown_modules(shell):
        return None
    return next((each for each in imports if not is_in_container(shell, script, each.module)), None)


def _may_have_unknown_modules(shell: Shell) -> bool:
    """Whether a package manager, an unknown program or another container may have added modules."""
    has_installed = any(path.startswith("/usr/") for path in shell.files.layer)  # Where pip, apt and apk write.
    return has_installed or shell.files.has_unknown_writer or bool(writable_volumes(shell))


def writable_volumes(shell: Shell) -> list[str]:
    """The mounts into which another container may have installed packages."""
    # Reading a volume makes the program live (see `prediction.py`), and only then are the read-only ones known.
    folders = filter(shell.files.is_directory, shell.environment.mounts)
    return [each for each in folders if each not in shell.environment.read_only]
