"""The dashboard's terminal: one simulated shell per cluster, whose output all pages poll.

    POST terminal {"keys", "after", "shell"}    sends keys; returns the `text` since `after`, and a `file` to edit
    POST terminal {"run", …}                    also queues commands, which are entered one at a time
    POST terminal {"atOnce", …}                 also runs commands, in a second shell if the first is busy
    POST terminal/edited {"text"}               closes the editor; null discards
    POST terminal/files {}                      the `paths` in the home directory
    POST terminal/zip {"name"}                  the `archive` of those files in a directory, as base64
    POST terminal/read {"path"}                 the `text` of a file, or null
    POST terminal/write {"path", "text"}        saves a file
    POST terminal/problems {"text"}             the `problems` of a manifest

The shell is simulated and its files are in memory, so a page gets no more than the cluster. Of `kubesim` it has only
commands that ask this cluster, with no option that names a file, a program or another profile.
"""

import codecs
import json
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.api.errors import BadRequestError
from kubesim.api.session import STDIN, Frame, session_pair
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.importing.compose import ComposeError, Conversion, convert, load_project
from kubesim.importing.compose.project import Loader
from kubesim.kubectl import Kubectl, ManifestError, compose
from kubesim.kubectl.shell import Console, queued_commands
from kubesim.serve.courses.exercise import ServedExercise
from kubesim.serve.host_shell import run_kubesim, without_profile
from kubesim.serve.profiles.profile import Profile
from kubesim.serve.profiles.step_homes import KUBECONFIG, Home
from kubesim.serve.shell_commands import COMMANDS
from kubesim.serve.workspace.pod_letters import Letters, PodLetters
from kubesim.serve.workspace.problems import problems_in
from kubesim.serve.workspace.shell import EditorSession, new_shell, text_of
from kubesim.serve.workspace.ssh import run_ssh
from kubesim.sim import Tasks, next_turn
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.chance import new_secret

LETTERS_MAX = 100_000  # Older output is discarded, even if a page has not fetched it.
# The fields of a Compose file that cannot make the loader open another file.
PLAIN_PROJECT = frozenset({"version", "name", "services", "volumes", "networks"})
PLAIN_SERVICE = frozenset({
    "image", "command", "entrypoint", "environment", "ports", "expose", "volumes", "networks", "depends_on",
    "healthcheck", "deploy", "restart", "container_name", "labels", "user", "working_dir",
})  # fmt: skip
WELCOME = "A simulated shell with kubectl. The files in its home directory are saved.\r\n"
EDITED = "{path} has your earlier changes. To get the original, delete it and reset the cluster.\r\n"


class PageTerminal:
    """The shell, its output, and the file that is being edited.

    `saved` is the shell of this cluster's previous run. Without it, the shell has the step's `files`, and those that
    were `kept` from the step's previous cluster.
    """

    def __init__(
        self,
        cluster: SimCluster,
        profile: Profile,
        exercise: ServedExercise | None = None,
        files: Mapping[str, str] | None = None,
        saved: Object | None = None,
        letters: Letters = dict,
        *,
        kept: Home | None = None,
    ) -> None:
        self._editor = EditorSession(self._show_file)
        self._pod_letters = PodLetters(cluster, letters)
        self.shell = new_shell(cluster, Kubectl(cluster.client), self._editor, self._kubesim, self._pod_letters)
        self._given = {KUBECONFIG: self.shell.read(KUBECONFIG), **(files or {})}
        self._text = WELCOME
        if saved is not None:
            self.shell.restore(saved)
        else:
            self._fill_home(kept)
        if exercise is not None:
            exercise.accept_answers_from(self.shell)
        self._cluster = cluster
        self._profile = profile
        self._name = new_secret()  # Identifies this shell, so that a page resets its offset after a restart.
        self._printed = len(self._text)
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._file: Object | None = None
        self._edits = 0
        self._tasks = Tasks("terminal")
        self._log_in()

    def save(self) -> Object:
        """The shell, as a `Home`."""
        unchanged = [path for path, text in self._given.items() if text_of(self.shell, path) == text]
        return {**self.shell.save(), "unchanged": unchanged}

    async def exchange(self, body: Object) -> Object:
        """Sends keys, and returns the new output."""
        keys = body.get("keys", "")
        after = body.get("after") if body.get("shell") == self._name else 0
        if not isinstance(keys, str) or not isinstance(after, int):
            raise BadRequestError('"keys" must be a string, and "after" must be the "next" of the last response')
        inputs = {
            STDIN: keys,
            queued_commands.COMMANDS: str(body.get("run") or ""),
            queued_commands.AT_ONCE: str(body.get("atOnce") or ""),
        }
        for channel, sent in inputs.items():
            if sent:
                if self._keyboard.incoming.is_closed:  # After `exit`.
                    self._log_in()
                self._keyboard.send(channel, sent.encode(errors="replace"))
                await next_turn()  # Waits for the echo.
        text = self._text[max(0, len(self._text) - self._printed + after) :]
        return {"shell": self._name, "text": text, "next": self._printed, "file": self._file}

    async def serve_editor(self, body: Object, request: str) -> Object:
        """Handles a request of the editor panel."""
        match request, body:
            case "files", _:
                return {"paths": self.shell.paths()}
            case "zip", {"name": str(name)}:
                return {"archive": b64encode(self._zipped(name)).decode()}
            case "read", {"path": str(path)}:
                return {"text": text_of(self.shell, path)}
            case "problems", {"text": str(text)}:
                return {"problems": await off_loop(lambda: problems_in(text))}
            case "edited", _:
                self._editor.close(None if body.get("text") is None else str(body["text"]))
            case "write", {"path": str(path), "text": str(text)}:
                try:
                    self.shell.write(path, text)
                except OSError as error:
                    raise BadRequestError(str(error)) from None
            case _:
                raise BadRequestError(f'terminal/{request} does not exist, or needs the strings "path" or "text"')
        return {}

    def _fill_home(self, kept: Home | None) -> None:
        for path, text in self._given.items():
            self.shell.write(path, text)
        if kept is not None:
            self.shell.restore({"files": kept.files, "history": kept.history})
            self._text += "".join(EDITED.format(path=path) for path in self._given if path in kept.files)

    def _zipped(self, directory: str) -> bytes:
        from kubesim.serve.control.saved_scenario import zipped

        files = self.shell.save()["files"]
        return zipped({path: b64decode(files[path]["data"]) for path in self.shell.paths()}, directory)

    def _log_in(self) -> None:
        self._keyboard, theirs = session_pair()
        self._keyboard.incoming.listen(self._show)
        self._tasks.spawn(self.shell.attach(theirs), "shell")

    def _show(self, frame: Frame | None) -> None:
        text = "The shell has ended. Enter starts another.\r\n" if frame is None else self._decoder.decode(frame.data)
        self._text = (self._text + text)[-LETTERS_MAX:]
        self._printed += len(text)

    def _show_file(self, file: Object | None) -> None:
        if file is not None:
            self._edits += 1
        self._file = file and {"number": self._edits, **file}

    async def _kubesim(self, given: Sequence[str], console: Console) -> int:
        words = self._pod_letters.in_kubesim(without_profile(given, self._profile))
        if words[:1] == ["ssh"]:
            return await run_ssh(self._cluster, words[1:], console)
        if words[:-1] in (["compose", "convert"], ["compose", "up"]) and not words[-1].startswith("-"):
            return await self._compose(words[-1], console, applies=words[1] == "up")
        return await run_kubesim(self._profile, COMMANDS, words, console, also="ssh, compose convert|up FILE, ")

    async def _compose(self, path: str, console: Console, *, applies: bool) -> int:
        try:
            conversion = convert_compose_file(self.shell.read(console.absolute(path)), path)
        except OSError as error:
            console.err(f"Error: {path}: {error}\n")
            return 2
        except (ComposeError, ManifestError) as error:
            console.err(f"Error: {error}\n")
            return 2
        for service, notes in conversion.notes.items():
            console.err("".join(f"{service or path}: {note}\n" for note in notes))
        if applies:
            return await Kubectl(self._cluster.client).main(
                ["apply", "-f", console.keep(".yaml", conversion.text())], console
            )
        console.out(conversion.text())
        return 0


def convert_compose_file(text: str, source: str) -> Conversion:
    """Converts a self-contained Compose file, without access to local files or environment variables."""
    project = next(iter(compose(text, source, Loader)[1]), None)
    services = project.get("services") if isinstance(project, dict) else None
    if not project or not isinstance(services, dict) or not all(isinstance(each, dict) for each in services.values()):
        raise ComposeError(f"{source}: a Compose file must have services, and each must be a mapping")
    others = [field for field in project if field not in PLAIN_PROJECT]
    others += [field for service in services.values() for field in service if field not in PLAIN_SERVICE]
    if others:
        raise ComposeError(f'{source}: for "{others[0]}", run `kubesim compose` in a terminal on your machine')
    with TemporaryDirectory() as folder:
        file = Path(folder, "project", "compose.yaml")  # The directory is the default name of the project.
        file.parent.mkdir()
        # The validated data, not the original text.
        file.write_text(json.dumps(project, default=str), encoding="utf-8")
        try:
            loaded = load_project([file], {})
            conversion = convert(loaded)
        except ComposeError as error:
            raise ComposeError(str(error).replace(f"{file}, line 1", source).replace(str(file), source)) from None
    for name, service in loaded.services.items():
        for mount in service.volumes:
            if Path(mount.source).is_relative_to(loaded.folder):
                note = f"{mount.target}: the files of this shell are not mounted; use a ConfigMap"
                conversion.notes.setdefault(name, []).append(note)
    return conversion
