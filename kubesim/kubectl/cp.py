"""`kubectl cp`: the API has no copy operation, so this runs `tar` in the container, which must have it.

Upstream: k8s.io/kubectl/pkg/cmd/cp.
"""

import posixpath
import re
import tarfile
from io import BytesIO
from pathlib import PurePath

from kubesim.api.resources import PODS
from kubesim.api.session import STDERR, STDOUT
from kubesim.api.stored import Object
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.session import Session
from kubesim.kubectl.streams import run_in
from kubesim.kubectl.terminal import Terminal
from kubesim.system.files import with_slashes

PLACE = re.compile(r"(?:([^/:]*)/)?([^/:]+):(.*)|([^:]*)", re.DOTALL)


async def cp(session: Session) -> None:
    """Copies a file or a directory to or from a container."""
    if len(session.command.arguments) != 2:
        raise KubectlError("source and destination are required")
    source, target = map(PLACE.fullmatch, session.command.arguments)
    if source is None or target is None:
        raise KubectlError("filespec must match the canonical format: [[namespace/]pod:]file/path")
    if bool(source[2]) == bool(target[2]):
        raise KubectlError(f"one of src or dest must be a {'local' if source[2] else 'remote'} file specification")
    there, here = (source, target[4]) if source[2] else (target, source[4])
    if not there[3] or not here:
        raise KubectlError("filepath can not be empty")
    pod = await session.send("get", PODS, there[1] or session.namespace, there[2])
    try:
        await (_fetch if source[2] else _send)(session, pod, there[3], with_slashes(here))
    except (OSError, tarfile.TarError) as error:
        is_missing = isinstance(error, FileNotFoundError)
        raise KubectlError(f"{here} doesn't exist in local filesystem" if is_missing else f"{here}: {error}") from None


async def _send(session: Session, pod: Object, there: str, here: str) -> None:
    try:
        await run_in(session, pod, ["test", "-d", there], Terminal())
        folder, name = there, posixpath.basename(here.rstrip("/"))
    except KubectlError:
        folder, name = posixpath.split(there.rstrip("/"))
    packed = BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        _pack(session.terminal, archive, here, name)
    pipe = Terminal(stdin=packed.getvalue())
    try:
        await run_in(session, pod, ["tar", "-xmf", "-", "-C", folder or "."], pipe, stdin=True)
    finally:
        session.err(pipe.printed[STDERR].decode(errors="replace"))


def _pack(terminal: Terminal, archive: tarfile.TarFile, path: str, name: str) -> None:
    entry = tarfile.TarInfo(name)
    inside = terminal.list_folder(path)
    if inside is None:
        data = terminal.read_file(path)
        entry.size = len(data)
        entry.mode = 0o755 if data.startswith(b"#!") else 0o644
        archive.addfile(entry, BytesIO(data))
    elif not inside:
        entry.type = tarfile.DIRTYPE
        entry.mode = 0o755
        archive.addfile(entry)
    for each in inside or ():
        _pack(terminal, archive, f"{path}/{each}", f"{name}/{each}")


async def _fetch(session: Session, pod: Object, there: str, here: str) -> None:
    pipe = Terminal()
    try:
        await run_in(session, pod, ["tar", "cf", "-", there], pipe)
    finally:
        session.out(pipe.printed[STDERR].decode(errors="replace"))  # Upstream prints tar's errors on standard output.
    unpack(session, bytes(pipe.printed[STDOUT]), there, here)


def unpack(session: Session, packed: bytes, there: str, here: str) -> None:
    """Extracts `there` from an archive to `here`. The names come from the container, so none may escape `here`."""
    with tarfile.open(fileobj=BytesIO(packed), mode="r:") as archive:
        for entry in archive:
            below = posixpath.relpath(f"/{entry.name}", f"/{there.lstrip('/')}")
            path = posixpath.normpath(posixpath.join(here, below))
            if PurePath(below).anchor or ".." in PurePath(below).parts:  # On Windows, also `C:` and `..\`.
                session.err(f"warning: file {quoted(path)} is outside target destination, skipping\n")
            elif entry.issym() or entry.islnk():
                session.err(f"warning: skipping symlink: {quoted(path)} -> {quoted(entry.linkname)}\n")
            elif (content := archive.extractfile(entry)) is not None:
                session.write_file(path, content.read())
            elif entry.isdir():
                session.terminal.make_folder(path)
