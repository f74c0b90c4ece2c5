"""`StudentShell`: an in-memory bash with kubectl, an editor and a home directory.

It does not use the operating system, so it behaves the same in `kubesim shell`, in the browser version and in tests.
"""

import asyncio
import re
from base64 import b64decode, b64encode
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from copy import copy
from functools import partial
from typing import Protocol

from kubesim.api.connection import ApiConnection, ConnectionFactory, Login
from kubesim.api.session import STDIN, Frame, Pipe, Session
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import to_yaml
from kubesim.client.client import Ended
from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.program import ERR, KEPT_BYTES, OUT, Program, Write
from kubesim.containers.shell import processes
from kubesim.containers.shell.files import Files, absolute_from, is_link
from kubesim.containers.shell.interactive import read_commands
from kubesim.containers.shell.shell import Shell
from kubesim.containers.sockets import ProgramNetwork
from kubesim.containers.terminal import INTERRUPT, Runner
from kubesim.kubectl import Kubectl, KubectlError
from kubesim.kubectl.shell.bash import Bash
from kubesim.kubectl.shell.console import Console, Keys, Main, read_file, write_file
from kubesim.kubectl.shell.help import KUBECTL_SUGGESTIONS, print_help
from kubesim.kubectl.shell.localhost import Localhost
from kubesim.kubectl.shell.queued_commands import AT_ONCE, AT_ONCE_ERASING, COMMANDS, QueueingTerminal
from kubesim.sim import Tasks
from kubesim.sim.clock import VIRTUAL_EPOCH

Editor = Callable[[str, str], Awaitable[str | None]]  # (path, text) → the new text, or None if it was not saved.
HOME = "/home/student"
VARIABLES = {"HOME": HOME, "USER": "student", "PATH": "/usr/local/bin:/usr/bin:/bin", "PS1": r"\w $ "}
EDITORS = ("edit", "nano", "vi", "vim")
HISTORY_LINES_MAX = 1000
OF_THE_MACHINE = ("exec", "tokenFile", "auth-provider")  # Fields of a kubeconfig's user.


class Notes(Protocol):
    """Explains failed commands, separately from their output."""

    def on_kubectl_error(self, words: Sequence[str], error: str) -> None:
        """Receives the arguments and the last error message of a failed kubectl command."""

    def take(self) -> str:
        """Returns the text to print before the next prompt."""


class StudentShell:
    """One student's files and history, shared by any number of terminals.

    `files` are keyed by their path relative to the home directory. `programs` are custom commands, by name. `sockets`
    lets curl reach hosts other than localhost; `clock` returns the Unix time in nanoseconds for `date`.
    `suggestions` are the commands that `help` lists, each with its purpose.
    """

    def __init__(
        self, kubectl: Kubectl, *, files: Mapping[str, str | bytes] | None = None, editor: Editor | None = None,
        programs: Mapping[str, Main] | None = None, variables: Mapping[str, str] | None = None,
        sockets: ProgramNetwork | None = None, clock: Callable[[], int] | None = None,
        suggestions: Mapping[str, str] = KUBECTL_SUGGESTIONS, notes: Notes | None = None,
    ) -> None:  # fmt: skip
        self.history: list[str] = []
        self._kubectl = copy(kubectl)
        if kubectl.make_connection is not None:
            self._kubectl.make_connection = partial(_enclosed, kubectl.make_connection)
        self._editor = editor
        self._notes = notes
        self._help = partial(print_help, suggestions)
        self._programs: dict[str, Main] = {"kubectl": self._run_kubectl, **dict.fromkeys(EDITORS, self._edit)}
        self._programs |= programs or {}
        self._variables = VARIABLES | dict(variables or {})
        self._localhost = Localhost(sockets)
        self._clock = clock or _virtual_now_ns
        self._files = Files()
        self._scripts = self._new_shell([], is_terminal=False)
        self._one_script = asyncio.Lock()
        self._files.show(self._scripts.environment)
        self._files.make_directory("/tmp")
        self.write(".kube/config", to_yaml(kubectl.config))
        for path, content in (files or {}).items():
            self.write(path, content)

    async def run(self, script: str, stdin: str = "") -> Ended:
        """Runs commands to completion, then ends their background jobs. The directory and variables persist."""
        shell = self._scripts
        printed = {OUT: bytearray(), ERR: bytearray()}

        def keep(effect: Write) -> None:
            kept = printed.get(effect.stream)
            if kept is not None and len(kept) <= KEPT_BYTES:
                kept += effect.data
                if len(kept) > KEPT_BYTES:
                    printed[ERR] += f"kubesim: output beyond {KEPT_BYTES >> 20} MiB is discarded\n".encode()

        runner = Runner(self._localhost, write=keep)
        async with self._one_script:
            shell.streams[0] = processes.Pipe(stdin.encode())
            shell.jobs = []
            code = await _to_its_end(runner, shell.processes.run(shell.script(script), shell.streams))
        return Ended(printed[OUT].decode(errors="replace"), printed[ERR].decode(errors="replace"), code)

    async def attach(self, session: Session, script: str | None = None, *, tty: bool = True) -> int:
        """Serves a terminal until `exit` or a disconnect, or only runs `script` if given. Returns the exit code.

        Keys arrive on STDIN, and commands on COMMANDS and AT_ONCE. All output goes to STDOUT.
        """
        keys: Keys = []
        shell = self._new_shell(keys, is_terminal=tty)
        typed = Pipe()
        terminal = QueueingTerminal(Session(typed, session.outgoing), keys, tty=tty, sockets=self._localhost)
        keyboard = Keyboard(self._kubectl, shell, typed, keys, self._localhost)
        program = _logged_in(shell) if script is None else shell.script(script)
        try:
            async with Tasks("shell") as tasks:

                def run_at_once(command: Frame) -> None:
                    tasks.spawn(terminal.run_at_once(command, self.run), "command")

                tasks.spawn(keyboard.carry(session, terminal, run_at_once), "keyboard")
                return await _to_its_end(terminal, shell.processes.run(program, shell.streams))
        finally:
            session.finish()

    def _new_shell(self, keys: Keys, *, is_terminal: bool) -> Shell:
        def start(main: Main, shell: Shell, words: Sequence[str]) -> Program:
            return Console(shell, self._localhost, keys).as_program(main, words)

        programs = {f"/usr/bin/{name}": partial(start, main) for name, main in self._programs.items()}
        environment = ContainerEnvironment(
            "kubesim", "192.168.49.1", self._variables, working_dir=HOME, host_network=True, programs=programs
        )
        shell = Bash(environment, self._files, self._clock, is_terminal=is_terminal)
        shell.name = "bash"
        shell.programs = shell.programs._replace(builtins={**shell.programs.builtins, "help": self._help})
        if self._notes is not None:
            shell.programs = shell.programs._replace(take_notes=self._notes.take)
        shell.aliases["k"] = "kubectl"
        if is_terminal:
            shell.history = self.history
        return shell

    async def _run_kubectl(self, words: Sequence[str], console: Console) -> int:
        await console.buffer_stdin(words)
        code = await self._kubectl.main(words, console)
        if code and self._notes is not None:
            self._notes.on_kubectl_error(words, console.last_error.decode(errors="replace"))
        return code

    async def _edit(self, words: Sequence[str], console: Console) -> int:
        """Implements `vi FILE` and all other editors with the editor that was passed to the shell."""
        paths = [console.absolute(word) for word in words if not word.startswith(("-", "+"))]
        if self._editor is None or not paths:
            console.err(
                "Specify a file to edit.\n"
                if self._editor
                else "No editor is available here; use `sed -i` to change a file.\n"
            )
            return 1
        for path in paths:
            try:
                text = await self._editor(path, self.read(path) if self._files.exists(path) else "")
                if text is not None:
                    self.write(path, text)
            except OSError as error:
                console.err(f"{path}: {error}\n")
                return 1
        return 0

    # -- files ----------------------------------------------------------------------------------------

    def read(self, path: str) -> str:
        """The text of a file; raises OSError."""
        return read_file(self._files, absolute_from(HOME, path)).decode(errors="replace")

    def write(self, path: str, content: str | bytes) -> None:
        """Writes a file and creates its parent directories; raises OSError. A script with `#!` is executable."""
        data = content.encode() if isinstance(content, str) else content
        path = absolute_from(HOME, path)
        write_file(self._files, path, data)
        if data.startswith(b"#!"):
            self._files.change(path, 0o755)

    def paths(self) -> list[str]:
        """The relative paths of all files in the home directory that are not hidden."""
        return [path for path, _ in self._walk("") if not path.endswith("/") and "/." not in f"/{path}"]

    def save(self) -> Object:
        """The home directory and the history, as JSON data."""
        files = {path: {"data": b64encode(file.data).decode(), "mode": file.mode} for path, file in self._walk("")}
        return {"version": 1, "files": files, "history": self.history[-HISTORY_LINES_MAX:]}

    def restore(self, saved: Object) -> None:
        """Restores the result of `save` over the current state. Invalid data raises ValueError and changes nothing."""
        try:
            files = {path: File(b64decode(each["data"]), int(each["mode"])) for path, each in saved["files"].items()}
            self.history[:] = [str(line) for line in saved["history"]]
        except KeyError, TypeError, AttributeError, ValueError:
            raise ValueError("this is not a saved shell state") from None
        for name, file in files.items():
            path = absolute_from(HOME, name)
            stays_directory = name.endswith("/") and self._files.is_directory(path)
            if self._files.exists(path) and not stays_directory:
                self._files.remove(path)  # It may have another type.
            if is_link(file):
                self._files.link(path, file.data.decode(errors="replace"))
                continue
            if name.endswith("/"):
                self._files.make_directory(path)
            else:
                self.write(path, file.data)
            self._files.change(path, file.mode)

    def _walk(self, folder: str) -> Iterator[tuple[str, File]]:
        for name in self._files.entries(absolute_from(HOME, folder)):
            path = absolute_from(HOME, folder + name)
            file = self._files.status(path, follows=False) or File()
            is_folder = not is_link(file) and self._files.is_directory(path)
            yield folder + name + "/" * is_folder, file
            if is_folder:
                yield from self._walk(f"{folder}{name}/")


class Keyboard:
    """Sends keys to the line editor or to a program in raw mode, and handles Tab after `kubectl`.

    The line editor cannot wait for the cluster. So a first Tab only captures the current line, and the editor gets a
    second Tab once the completions have arrived.
    """

    def __init__(self, kubectl: Kubectl, shell: Shell, typed: Pipe, keys: Keys, localhost: Localhost) -> None:
        self._kubectl = kubectl
        self._console = partial(Console, shell, localhost, keys)
        self._typed = typed
        self._keys = keys
        self._asked: list[str] = []
        self._answers: list[list[str] | None] = []
        self._complete_others = shell.programs.complete
        shell.programs = shell.programs._replace(complete=self._complete)

    async def carry(self, session: Session, terminal: QueueingTerminal, run_at_once: Callable[[Frame], None]) -> None:
        """Forwards keys until the other end disconnects."""
        while (frame := await session.receive()) is not None:
            if frame.channel == COMMANDS:
                terminal.enqueue(frame.data)
                continue
            if frame.channel in (AT_ONCE, AT_ONCE_ERASING):
                run_at_once(frame)
                continue
            if INTERRUPT in frame.data:
                terminal.clear_queue()
            if self._keys and frame.channel == STDIN and frame.data:
                self._keys[-1].put_nowait(frame.data)
                continue
            for piece in filter(None, re.split(rb"(\t)", frame.data)):
                self._typed.put(Frame(frame.channel, piece))
                if self._asked:
                    words = self._asked
                    self._asked = []
                    self._answers = [await self._kubectl.complete(words, self._console())]
                    self._typed.put(Frame(STDIN, b"\t"))
        self._typed.close()

    def _complete(self, shell: Shell, line: str) -> list[str]:
        program, *words = re.split(" +", re.split(r"[;|&(]", line)[-1].lstrip())
        program, *first = shell.aliases.get(program, program).split() or [""]
        if program == "kubectl" and words:
            if not self._answers:
                self._asked = [*first, *words]
                return []
            if (found := self._answers.pop()) is not None:
                return found
        return self._complete_others(shell, line)


def _logged_in(shell: Shell) -> Program:
    yield from shell.script("if [ -f ~/.bashrc ]; then . ~/.bashrc; fi")
    return (yield from read_commands(shell, prompt=shell.is_terminal))


async def _to_its_end(runner: Runner, program: Program) -> int:
    try:
        return await runner.run(program)
    finally:
        program.close()  # Cancelling the shell also ends its kubectl commands.


def _enclosed(make_connection: ConnectionFactory, login: Login) -> ApiConnection:
    """Prevents a kubeconfig in the shell from running programs or reading files on the real machine."""
    for field in OF_THE_MACHINE:
        if login.user.get(field):
            raise KubectlError(f'in this shell a user cannot have "{field}"; give it a token or a certificate')
    return make_connection(login)


def _virtual_now_ns() -> int:
    return int(VIRTUAL_EPOCH.timestamp()) * 10**9 + round(asyncio.get_running_loop().time() * 1e9)
