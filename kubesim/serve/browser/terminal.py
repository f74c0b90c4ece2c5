"""The student's tools in the browser version: the terminal with its shell, the editor's files and `kubesim`."""

from __future__ import annotations

import asyncio
import codecs
from collections import deque
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.session import STDIN, Frame, session_pair
from kubesim.api.stored import Object
from kubesim.api.traffic import Addresses
from kubesim.cluster import SimCluster
from kubesim.containers.program import Dial, Lookup
from kubesim.containers.sockets import Sockets
from kubesim.kubectl import Kubectl, KubectlError
from kubesim.kubectl.shell import Console, StudentShell
from kubesim.kubectl.shell.queued_commands import COMMANDS
from kubesim.kubectl.shell.student import HOME
from kubesim.proxy.outside import OUTSIDE
from kubesim.serve.browser.generated_values import AdaptingKubectl, GeneratedValues
from kubesim.serve.browser.journal import Attempt
from kubesim.serve.control.nodes import machine_named
from kubesim.sim import Tasks

Post = Callable[[Object], None]
Ask = Callable[[str, str, Object], Awaitable[Object]]
# Runs `kubesim`, given its arguments, the responses so far, the files, the directory and the terminal's width.
CommandLine = Callable[[Sequence[str], Sequence[Object], Mapping[str, str], str, int], Attempt]


class Workspace:
    """The student's terminal, shell and editor.

    `attempts` is the journal's list: existing entries are replayed, and new ones are appended. `values` adapts the
    inputs of a replay to the names and UIDs of its cluster.
    """

    def __init__(
        self,
        cluster: SimCluster,
        ask: Ask,
        post: Post,
        attempts: list[Attempt],
        files: Mapping[str, str],
        values: GeneratedValues | None = None,
    ) -> None:
        self.columns = 80
        self.command_line: CommandLine | None = None  # None during a replay, because a journal is untrusted.
        self._cluster = cluster
        self._ask = ask
        self._post = post
        self._attempts = attempts
        self._known = deque(attempts)
        self._keyboard, _ = session_pair()
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._edited: asyncio.Future[str | None] | None = None
        self._opened_text = ""  # The text that the editor was opened with.
        self._values = values
        kubectl = Kubectl(cluster.client) if values is None else AdaptingKubectl(cluster, values)
        self._new_shell = partial(
            StudentShell, kubectl, editor=self._edit, programs={"kubesim": self._kubesim},
            sockets=StudentNetwork(cluster.sim.network, OUTSIDE), clock=cluster.sim.clock.unix_ns,
        )  # fmt: skip
        self.shell = self._new_shell(files=files)

    async def run(self) -> None:
        """Serves the terminal, and starts a new shell after `exit`."""
        while True:
            self._keyboard, theirs = session_pair()
            self._keyboard.incoming.listen(self._show)
            try:
                await self.shell.attach(theirs)
            except Exception as error:  # An error ends only the shell, not the cluster.
                self._post({"out": f"{describe_error(error)}\r\n"})
            self._post({"out": "The shell has exited. Press any key to start a new one.\r\n"})
            self._keyboard, waiting = session_pair()
            await waiting.receive()

    def restore(self, saved: Object) -> None:
        """Replaces the shell with one that has only the files of a snapshot."""
        self.shell = self._new_shell()
        self.shell.restore(saved)

    def take(self, path: str, body: Object) -> Object:
        """Handles an input: keystrokes, commands to run, a saved file, or the closing of a command's editor."""
        if path == "keys":
            self._keyboard.send(STDIN, body["text"].encode())
        elif path == "run":
            self._keyboard.send(COMMANDS, body["text"].encode())
        elif path == "write":
            self.shell.write(body["path"], self._adapted(body["text"], self.text_of(body["path"]) or ""))
        elif path == "edited" and self._edited is not None and not self._edited.done():
            text = body.get("text")
            self._edited.set_result(text and self._adapted(text, self._opened_text))
        else:
            raise NotFoundError(f'no command is waiting for "{path}"')
        return {}

    def text_of(self, path: str) -> str | None:
        """The content of a student's file; None if it does not exist."""
        try:
            return self.shell.read(path)
        except OSError:
            return None

    def _adapted(self, saved: str, before: str) -> str:
        return saved if self._values is None else self._values.in_manifest(saved, before)

    def _show(self, frame: Frame | None) -> None:
        if frame is not None:
            self._post({"out": self._decoder.decode(frame.data)})

    async def _edit(self, path: str, text: str) -> str | None:
        if self._edited is not None:
            raise OSError("the editor has another file open")
        self._edited = self._cluster.sim.loop.create_future()
        self._opened_text = text
        self._post({"edit": {"path": path, "text": text}})
        try:
            return await self._edited
        finally:
            self._edited = None
            self._post({"edit": None})

    # -- the program kubesim --------------------------------------------------------------------------

    async def _kubesim(self, words: Sequence[str], console: Console) -> int:
        words = list(words)
        if words[:1] == ["ssh"] and words[1:] and not words[1].startswith("-"):
            return await self._ssh(words[1:], console)
        applies = words[:2] == ["compose", "up"] and "--help" not in words
        ended = await self._to_its_end(["compose", "convert", *words[2:]] if applies else words, console)
        console.err(ended.err)
        if applies and not ended.code:
            return await Kubectl(self._cluster.client).main(["apply", "-f", console.keep(".yaml", ended.out)], console)
        console.out(ended.out)
        return ended.code

    async def _ssh(self, words: Sequence[str], console: Console) -> int:
        from kubesim.cluster.node_shell import run_shell
        from kubesim.kubectl.streams import relay_streams

        (name, *command), (ours, theirs) = words, session_pair()
        program = ["sh", "-c", " ".join(command)] if command else ["sh"]
        tty = console.is_tty and not command
        types = tty or not console.is_tty  # Otherwise, input that is typed ahead is for the next command.
        if not types:
            ours.end_channel(STDIN)
        try:
            node = machine_named(self._cluster, name)
        except ApiError as error:
            console.err(f"Error: {error}\n")
            return 2
        async with Tasks("ssh") as tasks:
            tasks.spawn(run_shell(self._cluster, node, program, theirs, tty=tty), "shell")
            try:
                await relay_streams(ours, console, stdin=types, tty=tty)
            except KubectlError as error:
                return error.code
        return 0

    async def _to_its_end(self, words: Sequence[str], console: Console) -> Attempt:
        """Runs a command to completion.

        The command line cannot await, so the command is rerun with each new response until it makes no more requests.
        """
        answers: list[Object] = []
        while (attempt := self._attempt(words, answers, console)).request is not None:
            try:
                answers.append(await self._ask(*attempt.request))
            except (ApiError, TransportError) as error:
                if self._values is not None:
                    self._values.has_replaced |= self._skip_recorded_success()
                return Attempt(err=f"Error: {error}\n", code=2)
        return attempt

    def _skip_recorded_success(self) -> bool:
        """Skips the recorded result of a command that fails only in the replay, so the next command does not get it."""
        is_success = bool(self._known) and self._known[0].request is None and self._known[0].code == 0
        if is_success:
            self._known.popleft()
        return is_success

    def _attempt(self, words: Sequence[str], answers: list[Object], console: Console) -> Attempt:
        if self.command_line is None:
            return self._known.popleft() if self._known else Attempt(code=2)
        paths = self.shell.paths() if words[:1] == ["compose"] else []
        files = {f"{HOME}/{path}": text for path in [*paths, ".env"] if (text := self.text_of(path)) is not None}
        self._attempts.append(self.command_line(words, answers, files, console.absolute("."), self.columns))
        return self._attempts[-1]


class StudentNetwork(Sockets):
    """The network for the student's curl: node ports and load balancers are reachable by address, without DNS."""

    async def perform(self, wanted: Dial | Lookup) -> None:
        """Performs a connection or a DNS lookup for curl, wget or nc."""
        if isinstance(wanted, Lookup):
            wanted.found = Addresses(reason="NXDOMAIN")
        else:
            await super().perform(wanted)


def describe_error(error: BaseException | None) -> str:
    """The message for an unhandled exception."""
    if isinstance(error, ModuleNotFoundError):
        return f"this needs the package {error.name}, which the browser version does not have; install kubesim"
    return f"this is a bug in kubesim: {type(error).__name__}: {error}"
