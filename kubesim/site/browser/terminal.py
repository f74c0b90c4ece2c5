"""The student's tools in the browser version: the terminal with its shell, the editor's files and `kubesim`."""

import codecs
from collections import deque
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from posixpath import relpath

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.session import STDIN, Frame, session_pair
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.kubectl import Kubectl
from kubesim.kubectl.shell import Console
from kubesim.kubectl.shell.bash import describe_error
from kubesim.kubectl.shell.queued_commands import AT_ONCE, AT_ONCE_ERASING, COMMANDS
from kubesim.kubectl.shell.student import HOME
from kubesim.serve.workspace.context_namespace import with_context_namespace
from kubesim.serve.workspace.pod_letters import PodLetters
from kubesim.serve.workspace.shell import EditorSession, new_shell, text_of
from kubesim.serve.workspace.ssh import run_ssh
from kubesim.serve.workspace.ssh_arguments import parse_ssh
from kubesim.site.browser.generated_values import AdaptingKubectl, GeneratedValues
from kubesim.site.browser.journal import Attempt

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
        self.pod_letters = PodLetters(cluster)  # A replay has no figure. Its attempts already contain the names.
        self._cluster = cluster
        self._ask = ask
        self._post = post
        self._attempts = attempts
        self._known = deque(attempts)
        self._keyboard, _ = session_pair()
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._editor = EditorSession(lambda file: post({"edit": file}))
        self._values = values
        kubectl = Kubectl(cluster.client) if values is None else AdaptingKubectl(cluster, values)
        self._new_shell = partial(new_shell, cluster, kubectl, self._editor, self._kubesim, self.pod_letters)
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
            at_once = AT_ONCE if body.get("keepsLine") else AT_ONCE_ERASING
            self._keyboard.send(at_once if body.get("atOnce") else COMMANDS, body["text"].encode())
        elif path == "write":
            self.shell.write(body["path"], self._adapted(body["text"], self.text_of(body["path"]) or ""))
        elif path == "edited" and self._editor.file is not None:
            text = body.get("text")
            self._editor.close(text and self._adapted(text, self._editor.file["text"]))
        else:
            raise NotFoundError(f'no command is waiting for "{path}"')
        return {}

    def text_of(self, path: str) -> str | None:
        """The content of a student's file; None if it does not exist."""
        return text_of(self.shell, path)

    def _adapted(self, saved: str, before: str) -> str:
        return saved if self._values is None else self._values.in_manifest(saved, before)

    def _show(self, frame: Frame | None) -> None:
        if frame is not None:
            self._post({"out": self._decoder.decode(frame.data)})

    # -- the program kubesim --------------------------------------------------------------------------

    async def _kubesim(self, words: Sequence[str], console: Console) -> int:
        words = with_context_namespace(self.pod_letters.in_kubesim(words), console)
        if words[:1] == ["ssh"] and parse_ssh(words[1:]) and not self._replays_failed_ssh(words[1:]):
            return await run_ssh(self._cluster, words[1:], console)
        applies = words[:2] == ["compose", "up"] and {"-h", "--help"}.isdisjoint(words)
        ended = await self._to_its_end(["compose", "convert", *words[2:]] if applies else words, console)
        console.err(ended.err)
        if applies and not ended.code:
            return await Kubectl(self._cluster.client).main(["apply", "-f", console.keep(".yaml", ended.out)], console)
        console.out(ended.out)
        return ended.code

    def _replays_failed_ssh(self, words: Sequence[str]) -> bool:
        """In earlier releases, `ssh` failed unless its first argument was a node. Their journals have that attempt."""
        if words and not words[0].startswith("-"):
            return False
        request = self._known[0].request if self._known else None
        return request is not None and request[1].endswith("/ssh")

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
        paths = []
        if words[:1] == ["compose"]:  # It reads a copy of the home directory, including hidden files such as .env.
            paths = list(self.shell.save()["files"])
            words = [relpath(word, console.absolute(".")) if word.startswith(HOME) else word for word in words]
        files = {f"{HOME}/{path}": text for path in paths if (text := self.text_of(path)) is not None}
        self._attempts.append(self.command_line(words, answers, files, console.absolute("."), self.columns))
        return self._attempts[-1]
