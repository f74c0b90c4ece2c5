"""Keeps the home directory of the dashboard's shell for each step, while the profile runs the clusters of other steps.

A home directory is the result of `PageTerminal.save`. That of the current cluster is in its checkpoint.
"""

from hashlib import sha256
from itertools import count
from pathlib import Path
from typing import Any

import msgspec

from kubesim.serve.errors import ServiceError

KUBECONFIG = ".kube/config"


class Home(msgspec.Struct, frozen=True):
    """A saved shell. `unchanged` are the files that it was given, and that the student has not edited."""

    files: dict[str, Any]
    history: list[str]
    unchanged: tuple[str, ...] = ()


class WithHome(msgspec.Struct, frozen=True):
    """The part of a checkpoint that is kept."""

    shell: Home | None = None


def file_name(course: str, step: str) -> str:
    """The name of the file for a step, which may be any text."""
    return sha256(f"{course} {step}".encode(errors="replace")).hexdigest()[:32]


def read_home(file: Path) -> Home | None:
    """The home directory in a checkpoint, or in the result of `encode_own_files`."""
    try:
        return msgspec.msgpack.decode(file.read_bytes(), type=WithHome).shell
    except FileNotFoundError:
        return None
    except (OSError, ValueError, msgspec.MsgspecError) as error:
        raise ServiceError(
            f"{file} cannot be read ({error}); move it away to start with an empty home directory"
        ) from None


def encode_own_files(home: Home) -> bytes:
    """What the student has written. An edited kubeconfig is renamed, because the next cluster needs a new one."""
    files = {path: file for path, file in home.files.items() if path not in home.unchanged}
    if KUBECONFIG in files:
        backups = (f"{KUBECONFIG}.{number}.bak" for number in count(1))
        files[next(each for each in backups if each not in files)] = files.pop(KUBECONFIG)
    return msgspec.msgpack.encode(WithHome(Home(files, home.history)))
