"""Runs programs as virtual time passes, and connects them to the pipe or terminal of an exec or attach session.

Like the kernel's line discipline, a terminal echoes input, edits the line, and turns Ctrl-C into an interrupt and
Ctrl-D into end of input. At a shell prompt it adds cursor keys, history and completion, like readline. If a client
disconnects after writing to a pipe, the program still processes that input, as `tar` must for `kubectl cp`.
Not supported: window sizes, raw mode, Ctrl-Z.
"""

import asyncio
import posixpath
import re
from codecs import getincrementaldecoder
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager

from kubesim.api.session import CLOSE, STDIN, STDOUT, Frame, Session
from kubesim.containers.log import ContainerLog
from kubesim.containers.program import (
    PREEMPT,
    Await,
    Control,
    Dial,
    Effect,
    Interrupted,
    LineEditing,
    Lookup,
    Read,
    Sleep,
    Until,
    WaitAny,
    Write,
)
from kubesim.containers.sockets import ProgramNetwork
from kubesim.sim import next_turn

HUNG_UP = 129
INTERRUPTED = 130
STEPS_PER_TURN = 200
STEPS_ALONE_MAX = 1000  # The steps that a program may still run after its client has disconnected.


class Runner:
    """Performs the effects of programs. This base class has no input, and discards output by default."""

    def __init__(
        self, sockets: ProgramNetwork | None = None, control: Callable[[Control], None] = lambda _: None,
        write: Callable[[Write], None] = lambda _: None,
    ) -> None:  # fmt: skip
        self._sockets = sockets
        self._control = control
        self._write = write
        self._waiters: list[asyncio.Future[bool]] = []
        self._begun: dict[int, tuple[Effect, asyncio.Task[bytes | None]]] = {}  # The pending effects of a `WaitAny`.

    async def run[Result](self, program: Generator[Effect, bytes | None, Result]) -> Result:
        """Runs a program to completion and returns its result."""
        answer: bytes | None = None
        steps = 0
        try:
            while True:
                try:
                    effect = self.resume(program, answer)
                except StopIteration as end:
                    result: Result = end.value
                    return result
                answer = await self.perform(effect)
                steps += 1
                if not steps % STEPS_PER_TURN:
                    await next_turn()
        finally:
            self.drop()

    def resume[Result](self, program: Generator[Effect, bytes | None, Result], answer: bytes | None) -> Effect:
        """Returns the program's next effect; raises StopIteration if it has exited."""
        return program.send(answer)

    async def perform(self, effect: Effect) -> bytes | None:
        """Performs one effect and returns its result."""
        if isinstance(effect, Write):
            await self.write(effect)
        elif effect is PREEMPT:
            await self.woken(0.0)  # Unlike `next_turn`, a timer also ends the turn of a loop on virtual time.
        elif isinstance(effect, WaitAny):
            await self._first_of(effect)
        elif isinstance(effect, Sleep | Read | Lookup | Dial | Await):
            _, task = self._begun.pop(id(effect), (None, None))
            self.drop()
            return await (self.wait(effect) if task is None else task)
        else:
            assert not isinstance(effect, Until), "the session handles Until"
            self._control(effect)
        return None

    async def write(self, effect: Write) -> None:
        """Handles output."""
        self._write(effect)

    async def read(self, _: Read) -> bytes:
        """Reads a line of input; empty at the end of input."""
        return b""

    async def wait(self, effect: Effect) -> bytes | None:
        """Waits for a blocking effect to complete."""
        if isinstance(effect, Read):
            return await self.read(effect)
        if isinstance(effect, Sleep):
            await self.woken(effect.seconds)
        elif isinstance(effect, Lookup | Dial) and self._sockets is not None:
            await self._sockets.perform(effect)
        elif isinstance(effect, Await):
            await effect.begin()
        elif isinstance(effect, WaitAny):
            await self._first_of(effect)
        return None

    async def woken(self, seconds: float | None) -> bool:
        """Waits for the timeout or for `wake`; returns True on timeout."""
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[bool] = loop.create_future()
        timer = None if seconds is None else loop.call_later(seconds, _resolve, waiter, True)
        self._waiters.append(waiter)
        try:
            return await waiter
        finally:
            self._waiters.remove(waiter)
            if timer is not None:
                timer.cancel()

    def wake(self) -> None:
        """Wakes up all waiters."""
        for waiter in self._waiters:
            _resolve(waiter, False)

    def is_stopped(self) -> bool:
        """Whether waiting should be aborted."""
        return False

    async def _first_of(self, either: WaitAny) -> None:
        """Waits for the first of several effects. The others stay pending and may be yielded again."""
        for effect in either.effects:
            if not isinstance(effect, Sleep) and id(effect) not in self._begun:
                task = asyncio.get_running_loop().create_task(self.wait(effect))
                task.add_done_callback(self._has_come)
                self._begun[id(effect)] = (effect, task)
        wanted = {id(effect): place for place, effect in enumerate(either.effects)}
        for key in [key for key in self._begun if key not in wanted]:
            self._begun.pop(key)[1].cancel()
        now = asyncio.get_running_loop().time
        seconds = next((effect.seconds for effect in either.effects if isinstance(effect, Sleep)), None)
        due = None if seconds is None else now() + seconds
        while not either.answers and not self.is_stopped():
            for key, (_, task) in list(self._begun.items()):
                if task.done():
                    either.answers[wanted[key]] = self._begun.pop(key)[1].result()
            if not either.answers and await self.woken(None if due is None else max(0.0, due - now())):
                either.answers[len(either.effects) - 1] = None

    def _has_come(self, task: asyncio.Task[bytes | None]) -> None:
        if any(task is each for _, each in self._begun.values()):  # A cancelled effect must not end a later sleep.
            self.wake()

    def drop(self) -> None:
        """Cancels all pending effects."""
        for _, task in self._begun.values():
            task.cancel()
        self._begun.clear()


class Terminal(Runner):
    """Connects one program to a streaming session."""

    def __init__(
        self, session: Session, *, stdin: bool, tty: bool, log: ContainerLog | None = None,
        unix_ns: Callable[[], int] = lambda: 0, sockets: ProgramNetwork | None = None,
        control: Callable[[Control], None] = lambda _: None,
    ) -> None:  # fmt: skip
        super().__init__(sockets, control)
        self.is_hung_up = False
        self._steps_left: int | None = None  # None while the client is connected.
        self._session = session
        self._tty = tty
        self._log = log  # Process 1 writes to the log of its container too.
        self._unix_ns = unix_ns
        self._buffer = b""  # An incomplete line from a pipe.
        self._lines: list[bytes] = []
        self._editor = LineEditor(lambda text: session.send(STDOUT, text.encode()))
        self._ended = not stdin
        self._interrupted = False
        session.incoming.listen(self._receive)

    def resume[Result](self, program: Generator[Effect, bytes | None, Result], answer: bytes | None) -> Effect:
        """Resumes the program unless the client has disconnected; Ctrl-C interrupts it."""
        if self._steps_left is not None:
            self._steps_left -= 1
            self.is_hung_up = self.is_hung_up or self._steps_left < 0
        if self.is_hung_up:
            program.close()
            raise StopIteration(HUNG_UP)
        if not self._interrupted:
            return program.send(answer)
        self._interrupted = False
        try:
            return program.throw(Interrupted())
        except Interrupted:
            raise StopIteration(INTERRUPTED) from None

    async def write(self, effect: Write) -> None:
        """Sends output to the client and, for process 1, to the container's log."""
        data = effect.data.replace(b"\n", b"\r\n") if self._tty else effect.data
        stream = STDOUT if self._tty else effect.stream
        self._session.send(stream, data)
        if self._log is not None:
            self._log.append(self._unix_ns(), stream, data)
        await self._session.outgoing.drain()

    async def wait(self, effect: Effect) -> bytes | None:
        """Waits for an effect, Ctrl-C or a disconnect."""
        if isinstance(effect, Read):
            return await self.read(effect)
        if isinstance(effect, Sleep):
            now = asyncio.get_running_loop().time
            left = effect.seconds
            due = now() + (left or 0)
            while self._steps_left is None and not self.is_stopped() and not await self.woken(left):
                left = None if left is None else max(0.0, due - now())  # Typed input does not end the sleep.
            self.is_hung_up = self.is_hung_up or self._steps_left is not None  # The client has disconnected.
            return None
        task = asyncio.get_running_loop().create_task(super().wait(effect))
        task.add_done_callback(lambda _: self.wake())
        try:
            while not (task.done() or self.is_stopped()):
                await self.woken(None)
            return task.result() if task.done() else None
        finally:
            task.cancel()

    def is_stopped(self) -> bool:
        """Whether Ctrl-C was pressed or the client has disconnected."""
        return self._interrupted or self.is_hung_up

    async def read(self, effect: Read) -> bytes:
        """Reads a line that the client typed or sent."""
        self._editor.begin(effect.editing)
        if effect.editing is not None and not self._lines:
            self._editor.repeat_text()
        while not (self._lines or self._ended or self.is_stopped()):
            await self.woken(None)
        self._editor.begin(None)
        if self._lines:
            return self._lines.pop(0)
        rest = self._buffer
        self._buffer = b""
        return rest

    def hang_up(self) -> None:
        """Ends the input because the container has exited or the client has disconnected."""
        self._ended = self.is_hung_up = True
        self.wake()

    def _receive(self, frame: Frame | None) -> None:
        if frame is None and (self._ended or self._tty):
            self.hang_up()
        elif frame is None:
            self._ended = True
            self._steps_left = STEPS_ALONE_MAX
        elif frame.channel == STDIN:
            if self._tty:
                for event in self._editor.type(frame.data):
                    self._interrupted |= event == INTERRUPT
                    # ^D ends the input of one reader, as after `cat > FILE`; ^C drops what was typed ahead.
                    self._lines = [] if event == INTERRUPT else [*self._lines, b"" if event == END else event]
            elif not self._ended:
                self._buffer += frame.data
                *lines, self._buffer = self._buffer.split(b"\n")
                self._lines += [line + b"\n" for line in lines]
        elif frame.channel == CLOSE and frame.data[:1] == bytes((STDIN,)):
            self._ended = True
        if self._lines or self._ended or self._interrupted:
            self.wake()


# -- line editing -----------------------------------------------------------------------------------------

INTERRUPT = b"\x03"
END = b"\x04"
KEY = re.compile(r"\033(?:\[[0-9;]*[A-Za-z~]|O[A-Z]|.)|\r\n?|.", re.DOTALL)
KEYS = {  # Maps terminal escape sequences to the equivalent Ctrl keys.
    "\033[A": "\x10", "\033[B": "\x0e", "\033[C": "\x06", "\033[D": "\x02", "\033[H": "\x01", "\033[F": "\x05",
    "\033[1~": "\x01", "\033[4~": "\x05", "\033[3~": "\x04", "\033OA": "\x10", "\033OB": "\x0e", "\033OC": "\x06",
    "\033OD": "\x02", "\033OH": "\x01", "\033OF": "\x05", "\x08": "\x7f",
}  # fmt: skip


class LineEditor:
    """Edits one line of input and echoes it to the terminal through `show`."""

    def __init__(self, show: Callable[[str], None]) -> None:
        self._show = show
        self._decoder = getincrementaldecoder("utf-8")("replace")
        self._key = ""  # An incomplete escape sequence.
        self._text = ""
        self._place = 0  # The cursor position.
        self._editing: LineEditing | None = None
        self._back = 0  # The position in the history, counted from its end.

    def begin(self, editing: LineEditing | None) -> None:
        """Starts a new line. Without `editing`, only the kernel's editing keys work."""
        self._editing = editing
        self._back = 0

    def repeat_text(self) -> None:
        """Shows what was typed during the previous command again, after the prompt."""
        if self._text:
            self._show(self._text)
            self._move(len(self._text), self._place)

    @contextmanager
    def keeping_text(self) -> Iterator[None]:
        """Restores the unfinished line afterwards. The next prompt shows it again."""
        before = self._text, self._place
        yield
        self._text, self._place = before

    def type(self, data: bytes) -> list[bytes]:
        """Processes keystrokes; returns the completed lines, and `INTERRUPT` and `END` events."""
        text = self._decoder.decode(data)
        if match := re.search(r"\033(?:O|\[[0-9;]*)?$", self._key + text):  # The escape sequence is incomplete.
            text = (self._key + text)[: match.start()]
            self._key = match[0]
        else:
            text = self._key + text
            self._key = ""
        events = [self._press(KEYS.get(key, key)) for key in KEY.findall(text)]
        return [event for event in events if event is not None]

    def _press(self, key: str) -> bytes | None:
        if key in ("\r", "\n", "\r\n"):
            self._show("\r\n")
            line = f"{self._text}\n".encode()
            self._text = ""
            self._place = 0
            return line
        if key == "\x03":
            self._show("^C\r\n")
            self._text = ""
            self._place = 0
            return INTERRUPT
        if key == "\x04" and not self._text:
            return END
        if key == "\x7f" and self._place:
            self._change(self._text[: self._place - 1] + self._text[self._place :], self._place - 1)
        elif key in ("\x15", "\x17"):  # ^U, ^W
            keep = 0 if key == "\x15" else len(self._text[: self._place].rstrip().rpartition(" ")[0])
            keep += key == "\x17" and keep > 0
            self._change(self._text[:keep] + self._text[self._place :], keep)
        elif key >= " " and key[0] != "\033" and key != "\x7f":
            self._change(self._text[: self._place] + key + self._text[self._place :], self._place + len(key))
        elif self._editing is not None:
            self._edit(key, self._editing)
        return None

    def _edit(self, key: str, editing: LineEditing) -> None:
        """Handles the editing keys that work only at a prompt."""
        if key in "\x01\x02\x05\x06":  # ^A, ^B, ^E, ^F and the cursor keys.
            place = {"\x01": 0, "\x02": self._place - 1, "\x05": len(self._text)}.get(key, self._place + 1)
            self._change(self._text, min(max(place, 0), len(self._text)))
        elif key == "\x04":
            self._change(self._text[: self._place] + self._text[self._place + 1 :], self._place)
        elif key == "\x0b":  # ^K
            self._change(self._text[: self._place], self._place)
        elif key == "\x0c":  # ^L
            self._show(f"\033[H\033[J{editing.prompt}{self._text}" + "\b" * (len(self._text) - self._place))
        elif key in "\x10\x0e":  # ^P and ^N: up and down.
            self._back = min(max(self._back + (1 if key == "\x10" else -1), 0), len(editing.history))
            text = editing.history[-self._back] if self._back else ""
            self._change(text, len(text))
        elif key == "\t":
            self._complete(editing)

    def _complete(self, editing: LineEditing) -> None:
        """Inserts the common prefix of all completions, or lists them."""
        before = self._text[: self._place]
        word = before.rpartition(" ")[2]
        found = editing.complete(before)
        more = common_prefix(found)[len(word) :] if found else ""
        if len(found) == 1 and not found[0].endswith(("/", "=")):
            more += " "
        if more:
            self._change(before + more + self._text[self._place :], self._place + len(more))
        elif found:
            names = "  ".join(posixpath.basename(each.rstrip("/")) + "/" * each.endswith("/") for each in found)
            self._show(f"\r\n{names}\r\n{editing.prompt}{self._text}" + "\b" * (len(self._text) - self._place))

    def _change(self, text: str, place: int) -> None:
        """Updates the line, redrawing only the part that has changed."""
        same = len(common_prefix((text, self._text)))
        if text != self._text:
            end = " " * max(0, len(self._text) - len(text))
            self._move(self._place, same)
            self._show(text[same:] + end)
            self._move(len(text) + len(end), place, text)
        else:
            self._move(self._place, place)
        self._text = text
        self._place = place

    def _move(self, begin: int, end: int, text: str = "") -> None:
        """Moves the cursor: left with backspaces, right by rewriting the text."""
        if end != begin:
            self._show("\b" * (begin - end) if end < begin else (text or self._text)[begin:end])


def common_prefix(texts: Sequence[str]) -> str:
    """The longest common prefix of the texts."""
    return posixpath.commonprefix(list(texts))


def _resolve(waiter: asyncio.Future[bool], value: bool) -> None:
    if not waiter.done():
        waiter.set_result(value)
