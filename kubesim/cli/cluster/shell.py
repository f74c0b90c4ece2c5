"""`kubesim shell`: runs the simulated shell in this terminal, connected to a cluster."""

import asyncio
import json
import os
import posixpath
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kubesim.api.session import STDERR, STDIN, Frame, session_pair
from kubesim.cli.cluster.ssh import forward_stdin
from kubesim.cli.shared.service_options import profile_options
from kubesim.cli.visible import visible
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, existing_profile, write_atomically
from kubesim.system.event_loop import EventLoop
from kubesim.system.processes import Signal
from kubesim.system.terminal import current_mode, raw_terminal, terminal_mode

if TYPE_CHECKING:
    from kubesim.kubectl.shell import StudentShell

SAVED = "shell.json"
COPIED_BYTES_MAX = 16 << 20


@click.command(short_help="Open a simulated shell with a built-in kubectl.")
@click.option("-c", "script", metavar="COMMANDS", help="Run these commands and exit with their exit code.")
@click.option(
    "--files", "folder", type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Copy the files of this directory, except hidden ones, into the shell's home.",
)  # fmt: skip
@profile_options
def shell(script: str | None, folder: Path | None, profile_name: str, home: Path) -> int:
    """Open a simulated bash with the built-in kubectl, pipes, common tools, history and tab completion.

    Its file system is simulated, so even `rm -rf /` is harmless. Its home directory and history are stored with the
    cluster. `vi FILE` and `kubectl edit` open your $EDITOR on a temporary copy.

    \b
    Example:
      kubesim shell --files manifests/
      kubesim shell -c 'kubectl get pods -w | head -3'
    """
    with asyncio.Runner(loop_factory=EventLoop) as runner:
        return runner.run(run_shell(existing_profile(home, profile_name), script, folder))


async def run_shell(profile: Profile, script: str | None, folder: Path | None) -> int:
    """Loads the saved home directory, runs the shell, and saves the changes."""
    from kubesim.serve.host_shell import ProfileShell
    from kubesim.serve.shell_commands import COMMANDS

    is_terminal = sys.stdin.isatty() and sys.stdout.isatty()
    path = profile.folder / SAVED
    editor = partial(edit, current_mode()) if is_terminal else None
    profile_shell = ProfileShell(profile, ["ssh", "exercise check", "exercise hint", *COMMANDS], editor)
    student = profile_shell.shell
    exercise = profile.settings().exercise
    try:
        before = load_saved_home(path)
        student.restore(home_for(exercise, profile_shell.exercise_paths, before))
    except ValueError, KeyError, AttributeError:
        raise ServiceError(f"{path} is damaged; move it away to start with an empty home directory") from None
    try:
        for name, data in files_in(folder) if folder else ():
            student.write(name, data)
    except OSError as error:
        raise ServiceError(f"{folder} cannot be copied: {error}") from None
    if is_terminal and script is None:
        click.echo(
            f'A simulated shell on "{profile.name}", with a separate file system. Try `kubectl get nodes`; `exit` '
            "closes it."
        )
    try:
        return await relay_terminal(student, script, is_terminal=is_terminal)
    finally:
        if profile.exists():
            after = {**student.save(), "exercise": exercise}
            write_atomically(path, json.dumps(merge_homes(before, after, load_saved_home(path))).encode())
        with suppress(ServiceError):  # The cluster may have stopped.
            profile_shell.hand_in()


async def relay_terminal(student: StudentShell, script: str | None, *, is_terminal: bool) -> int:
    """Relays input and output until the shell exits or its terminal is closed."""
    ours, theirs = session_pair()

    def show(frame: Frame | None) -> None:
        if frame is not None:
            stream = sys.stderr if frame.channel == STDERR else sys.stdout
            stream.buffer.write(frame.data)
            stream.flush()

    def hang_up() -> None:
        ours.end_channel(STDIN)
        ours.close()

    ours.incoming.listen(show)
    for number in (Signal.SIGHUP, Signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, hang_up)
    with raw_terminal(is_terminal=is_terminal), forward_stdin(ours):
        return await student.attach(theirs, script, tty=is_terminal)


async def edit(usual_mode: object, path: str, text: str) -> str | None:
    """Opens the user's editor. It blocks the loop on purpose, so that no other task reads keys or prints meanwhile."""
    extension = posixpath.splitext(path)[1]
    try:
        editor = os.environ.get("KUBE_EDITOR")
        with terminal_mode(usual_mode):
            return click.edit(text, editor, extension=extension if extension[1:].isalnum() else ".txt")
    except click.ClickException as error:
        raise OSError(f"{error.message}; set $EDITOR to use another editor") from None


def files_in(folder: Path) -> Iterator[tuple[str, bytes]]:
    """The regular files below a directory, by relative path."""
    total = 0
    for path in folder.rglob("*"):
        name = path.relative_to(folder).as_posix()
        if "/." not in f"/{name}" and path.is_file() and not path.is_symlink():
            if (total := total + path.stat().st_size) > COPIED_BYTES_MAX:
                raise OSError(
                    f"it is larger than {COPIED_BYTES_MAX >> 20} MiB; specify the directory with the manifests"
                )
            yield name, path.read_bytes()


def load_saved_home(path: Path) -> Any:
    """The files that earlier shells saved."""
    return json.loads(path.read_bytes()) if path.exists() else {"files": {}, "history": []}


def home_for(exercise: str, paths: list[str], saved: dict[str, Any]) -> dict[str, Any]:
    """The saved home directory. After another exercise, files at `paths` are renamed and the kubeconfig is reset."""
    from kubesim.kubectl.shell.student import HOME

    if saved.get("exercise", exercise) == exercise:
        return saved
    files = {name: file for name, file in saved["files"].items() if name != ".kube/config"}
    for name in sorted(files.keys() & {path.removeprefix(f"{HOME}/") for path in paths}):
        backups = (f"{name}.{number}.bak" for number in count(1))
        backup = next(each for each in backups if each not in files)
        files[backup] = files.pop(name)
        click.echo(visible(f"{name} from an earlier exercise is renamed to {backup}."), err=True)
    return saved | {"files": files}


def merge_homes(before: dict[str, Any], after: dict[str, Any], meanwhile: dict[str, Any]) -> dict[str, Any]:
    """Applies this shell's changes on top of what another shell has saved in the meantime."""
    old = before["files"]
    new = after["files"]
    theirs = {name: file for name, file in meanwhile["files"].items() if name in new or file != old.get(name)}
    ours = {name: file for name, file in new.items() if file != old.get(name)}
    history = meanwhile["history"] if after["history"] == before["history"] else after["history"]
    return {**after, "files": dict(sorted((theirs | ours).items())), "history": history}
