"""A terminal that enters queued commands one at a time, for the run button of a lesson's or exercise's text.

Lines that are pasted together are echoed at once, between the output of earlier commands. Here each line waits for
its prompt instead. The editor's Apply does not wait: it runs beside a command such as `kubectl get --watch`.
"""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable

from kubesim.api.session import STDIN, Frame, Session
from kubesim.client.client import Ended
from kubesim.containers.program import ERR, OUT, Effect, Read, Write
from kubesim.containers.sockets import ProgramNetwork
from kubesim.containers.terminal import Terminal
from kubesim.kubectl.shell.bash import describe_error
from kubesim.kubectl.shell.console import Keys
from kubesim.sim import Mode, SimLoop

COMMANDS = 100  # The session channel for lines to queue. It is not part of Kubernetes' streaming protocols.
AT_ONCE = 101  # Likewise, for a command that must not wait for the one that is running.
AT_ONCE_ERASING = 102  # As AT_ONCE, but erases a half-typed command. Journals up to release 0.7.0 rely on that.
PAUSE_SECONDS = 0.5  # Between two commands, so that controllers react to the first, as they do for a person who types.
CLEAR_LINE = b"\x05\x15"
CONTINUATION_PROMPT = "> "
REMOTE_PROMPTS = (b"$ ", b"# ", b"> ")  # The prompt of `kubectl exec -it` is known only from its output.


class QueueingTerminal(Terminal):
    """The student's terminal. `keys` are the inputs of programs in raw mode, such as a shell in a container."""

    def __init__(self, session: Session, keys: Keys, *, tty: bool, sockets: ProgramNetwork) -> None:
        super().__init__(session, stdin=True, tty=tty, sockets=sockets)
        self._keys = keys
        self._queue: deque[bytes] = deque()
        self._is_at_prompt = False
        self._prompt = ""
        self._last_output = b""
        self._timer: asyncio.TimerHandle | None = None

    def enqueue(self, commands: bytes) -> None:
        """Queues lines. The first is entered immediately if a prompt is waiting."""
        was_idle = not self._queue
        self._queue.extend(commands.strip().expandtabs().splitlines())
        if was_idle:
            self._enter_next()

    async def run_at_once(self, command: Frame, run_separately: Callable[[str], Awaitable[Ended]]) -> None:
        """Enters a command at the prompt. If the shell is busy, runs it in another one and prints its output.

        What the student has begun to type stays.
        """
        is_idle = self._is_at_prompt and not self._queue and not self._lines
        if is_idle and command.channel == AT_ONCE_ERASING:
            self.enqueue(command.data)
        elif is_idle and self._prompt != CONTINUATION_PROMPT:
            with self._editor.keeping_text():
                self.enqueue(command.data)
        else:
            line = command.data.decode(errors="replace").strip()
            ended = await run_separately(line)
            await super().write(Write(OUT, f"\n[second shell] {line}\n{ended.stdout}{ended.stderr}\n".encode()))
            if self._is_at_prompt:
                await super().write(Write(OUT, self._prompt.encode()))
                self._editor.repeat_text()

    def clear_queue(self) -> None:
        """Discards the lines that were not entered yet."""
        self._queue.clear()

    async def read(self, effect: Read) -> bytes:
        """Reads a line, which at a prompt is the next queued one."""
        self._is_at_prompt = effect.editing is not None
        if effect.editing is not None:
            self._prompt = effect.editing.prompt
            self._schedule_next(0 if effect.editing.prompt == CONTINUATION_PROMPT else PAUSE_SECONDS)
        try:
            return await super().read(effect)
        finally:
            self._is_at_prompt = False

    async def wait(self, effect: Effect) -> bytes | None:
        """An error in kubesim, such as during a connection, interrupts the command instead of ending the shell."""
        try:
            return await super().wait(effect)
        except Exception as error:
            if not self._tty:
                raise
            await self.write(Write(ERR, f"kubesim: {describe_error(error)}\n".encode()))
            self._interrupted = True
            return None

    async def write(self, effect: Write) -> None:
        """Sends output, which may be the prompt of a remote shell."""
        await super().write(effect)
        self._last_output = effect.data
        if self._is_at_remote_prompt():
            self._schedule_next(PAUSE_SECONDS)

    def _is_at_remote_prompt(self) -> bool:
        return bool(self._keys) and self._last_output.endswith(REMOTE_PROMPTS)

    def _schedule_next(self, seconds: float) -> None:
        if not self._queue:
            return
        if self._timer is not None:
            self._timer.cancel()
        loop = asyncio.get_running_loop()
        is_paused = isinstance(loop, SimLoop) and loop.mode is Mode.PAUSED  # The pause would never end.
        if is_paused or not seconds:
            loop.call_soon(self._enter_next)
        else:
            self._timer = loop.call_later(seconds, self._enter_next)

    def _enter_next(self) -> None:
        if not self._queue:
            return
        if self._is_at_remote_prompt():
            self._last_output = b""
            self._keys[-1].put_nowait(CLEAR_LINE + self._queue.popleft() + b"\r")
        elif self._is_at_prompt and not self._lines:
            self._receive(Frame(STDIN, CLEAR_LINE + self._queue.popleft() + b"\r"))
