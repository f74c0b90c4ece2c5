"""The modules that a container has, whether or not the simulated interpreter supports them."""

from __future__ import annotations

import re
from posixpath import dirname

from kubesim.containers.known_images import KnownImage
from kubesim.containers.python.source import Import, opening_imports
from kubesim.containers.python.standard_library import is_standard
from kubesim.containers.shell.shell import Shell

VERSION = "3.14.0"
PACKAGES = "/usr/local/lib/python3.14/site-packages"
# The well-known packages whose name lacks that of their module, in lower case.
MODULES = {
    "attrs": "attr", "beautifulsoup4": "bs4", "dnspython": "dns", "gitpython": "git", "grpcio": "grpc",
    "mysqlclient": "mysqldb", "opencv-python": "cv2", "opencv-python-headless": "cv2", "pillow": "pil",
    "protobuf": "google", "pyjwt": "jwt", "pyyaml": "yaml", "pyzmq": "zmq", "scikit-learn": "sklearn",
}  # fmt: skip


def version_in(known: KnownImage | None) -> str:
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
    return not is_complete(known) or module == "pip" or is_standard(module, version_in(known))


def is_in_container(shell: Shell, script: str, name: str) -> bool:
    """Whether a script may find a module: in the image, from `pip install`, beside itself, or through PYTHONPATH."""
    if is_in_image(shell.environment.known, name) or shell.variables.get("PYTHONPATH"):
        return True
    module = name.partition(".")[0]
    own = f"{dirname(shell.path(script))}/{module}"
    return any(map(shell.files.exists, (f"{PACKAGES}/{module.lower()}", own, f"{own}.py")))


def imports_beyond_image(known: KnownImage | None, code: str) -> list[Import]:
    """A program's opening imports that the image `python` lacks. Other images may have the system's packages."""
    if known is None or known.name != "python":
        return []
    return [each for each in opening_imports(code) if not is_in_image(known, each.module)]


def failing_import(shell: Shell, script: str, code: str) -> Import | None:
    """An import that is sure to end a program at its start. After `pip install` none is: dependencies are unknown."""
    if shell.files.exists(PACKAGES):
        return None
    imports = imports_beyond_image(shell.environment.known, code)
    return next((each for each in imports if not is_in_container(shell, script, each.module)), None)
