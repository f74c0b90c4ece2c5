"""The processes of one session, side by side: a shell, the commands of its pipelines, and its background jobs.

Each goes on until it has to wait: for time, for the network, for a line, for room in a pipe. `run` is a program itself:
to whoever runs it all of them together look like one, which waits only when all wait. So a pipeline costs no task and
no thread, and its order is always the same. Upstream: pipe(7), signal(7).
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from functools import partial
from typing import NamedTuple

from kubesim.containers.foresight import FOR_EVER
from kubesim.containers.program import (
    FILL_BYTES,
    FILL_SECONDS,
    KEPT_BYTES,
    Await,
    Dial,
    Effect,
    Either,
    Interrupted,
    Lookup,
    Program,
    Read,
    Sleep,
    Until,
    Use,
    Write,
)
from kubesim.containers.shell.files import Files
from kubesim.sim import NANOSECONDS_PER_SECOND

PIPE_BYTES = 1 << 16  # A writer waits once so much is in a pipe.
FIRST_PID = 7
FORESEEN_ROUNDS = 30  # Of a busy loop: enough to see that it doubles a text each time.
FREE_ROUNDS, ROUND_SECONDS, REQUEST_SECONDS = 1000, 0.1, 0.01
INTERRUPT_SIGNAL, PIPE_SIGNAL = 2, 13
OF_SIGNAL = 128  # The exit code of a process that a signal has ended, less the signal's number.
NEVER, BREATH = float("inf"), Sleep(0.0)
OUTSIDE = (Read, Lookup, Dial, Await, Either)  # What comes when it comes.
BLOCKING = (Sleep, *OUTSIDE)


class BrokenPipe(Exception):  # noqa: N818 - it is no error: who wrote has written enough
    """Thrown into a program that writes to a pipe which nobody reads any more: SIGPIPE."""


class WriteError(Exception):
    """Thrown into a program whose output cannot be written; the text says why."""


class Leaving(Exception):  # noqa: N818 - it is no error
    """The way out of a part of a script, with an exit code."""

    def __init__(self, code: int = 0) -> None:
        super().__init__(code)
        self.code = code


class ToolError(Exception):
    """Ends a program with a complaint, which begins with its name, and an exit code."""

    def __init__(self, text: str, code: int = 1) -> None:
        super().__init__(text)
        self.code = code


class Exit(Leaving):
    """`exit`: leaves the shell."""


class Return(Leaving):
    """`return`: leaves the function."""


class Skip(Leaving):
    """`break N`, `continue N`: leaves the loop, or its round."""

    def __init__(self, *, depth: int, goes_on: bool) -> None:
        super().__init__()
        self.depth = depth
        self.goes_on = goes_on

    def ends_loop(self) -> bool:
        """Whether the loop that has caught this ends; one further out hears of it too."""
        if self.depth > 1:
            self.depth -= 1
            raise self
        return not self.goes_on


class Pipe:
    """What one process writes and another reads; also a file or a text that is read, and output that is kept."""

    def __init__(
        self, data: bytes = b"", *, limit: float = PIPE_BYTES, make: Callable[[], bytes] | None = None
    ) -> None:
        self.readers = self.writers = 0
        self._data = bytearray(data)
        self._start = 0  # What is before it was read.
        self._limit = limit
        self._make = make  # Of a device that never ends.
        self.held_bytes = 0  # Of output that is kept: all that was written.

    def write(self, data: bytes) -> None:
        """Adds to its end. Of output that is kept, only the count grows beyond `KEPT_BYTES`."""
        if self.held_bytes <= KEPT_BYTES:
            self._data += data
        if self._limit == NEVER:
            self.held_bytes += len(data)

    def has_room(self) -> bool:
        """Whether a writer may go on."""
        return len(self._data) - self._start < self._limit or not self.readers

    def has_data(self, *, whole: bool) -> bool:
        """Whether a reader gets a line (`whole`: anything at all), or the end."""
        if not self.writers or self._make is not None:
            return True
        return len(self._data) > self._start if whole else self._data.find(b"\n", self._start) >= 0

    def take(self, *, whole: bool) -> bytes:
        """A line, or with `whole` all that is there; nothing at the end."""
        if self._make is not None and len(self._data) == self._start:
            self._data, self._start = bytearray(self._make()), 0
        end = len(self._data) if whole else self._data.find(b"\n", self._start) + 1
        end = end or len(self._data)
        found = bytes(self._data[self._start : end])
        self._start = end
        if self._start > PIPE_BYTES or end == len(self._data):
            del self._data[: self._start]
            self._start = 0
        return found


class Target:
    """A file that is written to."""

    def __init__(self, files: Files, path: str) -> None:
        self._files = files
        self._path = path

    def write(self, data: bytes) -> str:
        """Adds to its end; returns what is wrong, "" if nothing is."""
        return self._files.write(self._path, data, append=True)


# By descriptor. A number is a stream of whoever runs the session, None an input without anything in it.
Streams = dict[int, "int | Pipe | Target | None"]


class Process:
    """One of them."""

    def __init__(self, pid: int, program: Program, streams: Streams, text: str) -> None:
        self.pid = pid
        self.text = text
        self.code: int | None = None  # None while it runs.
        self.streams = streams
        self.program = program
        self.wish: Effect | None = None  # What it waits for.
        self.due = 0.0
        self.answer: bytes | None = None
        self.thrown: Exception | None = None
        self._held = [(pipe, number == 0) for number, pipe in streams.items() if isinstance(pipe, Pipe)]
        self._hold(1)

    def _hold(self, change: int) -> None:
        for pipe, is_read in self._held:
            if is_read:
                pipe.readers += change
            else:
                pipe.writers += change

    def end(self, code: int) -> None:
        """It has ended, or is ended now."""
        if self.code is None:
            self.code = code
            self._hold(-1)
            self.program.close()


class Job(NamedTuple):
    """What was sent to the background."""

    number: int
    process: Process


def shown_job(job: Job, *, is_current: bool) -> str:
    """`[1]+  Running                 sleep 100 &`"""
    code = job.process.code
    state = "Running" if code is None else "Done" if not code else "Terminated" if code > OF_SIGNAL else f"Exit {code}"
    return (
        f"[{job.number}]{'+' if is_current else '-'}  {state:<24}{job.process.text}{'' if code is not None else ' &'}\n"
    )


class Processes:
    """All that run in one session, in the order in which they were started."""

    def __init__(self, unix_ns: Callable[[], int]) -> None:
        self.running: list[Process] = []
        self._pauses = self._requests = self._reads = 0  # How often one has waited, asked the network, read a pipe.
        self._unix_ns = unix_ns
        self._now = 0.0  # Seconds since the session began, as far as somebody waits for time.
        self._last_pid = FIRST_PID

    def start(self, program: Program, streams: Streams, text: str = "") -> Process:
        """A program that goes on by itself."""
        self._last_pid += 1
        process = Process(self._last_pid, program, streams, text)
        self.running.append(process)
        return process

    def find(self, pid: int) -> Process | None:
        """The process with a number, if it runs."""
        return next((process for process in self.running[1:] if process.pid == pid and process.code is None), None)

    def waited(self) -> tuple[int, int, int]:
        """What `end_round` compares."""
        return self._pauses, self._requests, self._reads

    def end_round(
        self, before: tuple[int, int, int], rounds: int, is_eternal: bool, *, foresees: bool
    ) -> Generator[Effect, bytes | None, None]:
        """Lets a round of a loop take time if nothing in it has, so that no script stands still in time.

        A loop that neither waits nor asks keeps a core busy after its first thousand rounds.
        """
        paused, asked, read = (now > then for now, then in zip(self.waited(), before, strict=True))
        if foresees and is_eternal and (paused or rounds > FORESEEN_ROUNDS):
            yield from () if paused else (FOR_EVER,)
            yield Sleep(None)
        if asked and not paused:
            yield Sleep(REQUEST_SECONDS)
        elif not paused and (is_eternal or not read) and rounds > FREE_ROUNDS:
            yield Use(ROUND_SECONDS)
            yield Sleep(ROUND_SECONDS)

    def run(self, program: Program, streams: Streams) -> Program:
        """Runs a program and all that it starts, until it ends itself; the others are ended then."""
        main = Process(1, program, streams, "")
        self.running.append(main)
        try:
            while main.code is None:
                try:
                    yield from self._turn()
                except Interrupted as interrupt:
                    main.thrown, main.wish = interrupt, None
            return main.code
        finally:
            for process in self.running:
                process.end(OF_SIGNAL)
            self.running.clear()

    def _turn(self) -> Generator[Effect, bytes | None, None]:
        """Lets each go on that need not wait; if there is none, waits."""
        ready = [process for process in self.running if self._is_ready(process)]
        for process in ready:
            if process.code is None:
                yield from self._advance(process)
        self.running = [process for process in self.running if process.code is None]
        if not ready:
            yield from self._wait()

    def _is_ready(self, process: Process) -> bool:
        wish = process.wish
        if isinstance(wish, Until):
            return wish.holds()
        return wish is None or (isinstance(wish, Sleep) and process.due <= self._now)

    def _advance(self, process: Process) -> Generator[Effect, bytes | None, None]:
        """Lets one go on until it ends or has to wait."""
        answer, thrown = process.answer, process.thrown
        if isinstance(process.wish, Until):
            answer = process.wish.answer()
        process.answer = process.thrown = process.wish = None
        while True:
            try:
                effect = process.program.send(answer) if thrown is None else process.program.throw(thrown)
            except StopIteration as end:
                return process.end(int(end.value))
            except (Interrupted, BrokenPipe) as signal:
                return process.end(OF_SIGNAL + (PIPE_SIGNAL if isinstance(signal, BrokenPipe) else INTERRUPT_SIGNAL))
            answer = thrown = None
            if isinstance(effect, Write):
                target = process.streams.get(effect.stream, effect.stream)
                if isinstance(target, int):
                    yield effect if target == effect.stream else Write(target, effect.data)
                elif isinstance(target, Pipe):
                    if not target.readers:
                        thrown = BrokenPipe()
                        continue
                    yield from holding(target, effect.data)
                    if not target.has_room():
                        process.wish = Until(target.has_room)
                        return None
                elif target is not None and (problem := target.write(effect.data)):
                    thrown = WriteError(problem)
            elif isinstance(effect, Until):
                if not effect.holds():
                    process.wish = effect
                    return None
                answer = effect.answer()
            elif isinstance(effect, Read) and not isinstance(source := process.streams.get(0, 0), int):
                self._reads += 1
                if source is None or isinstance(source, Target):
                    answer = b""
                elif source.has_data(whole=effect.whole):
                    answer = source.take(whole=effect.whole)
                else:
                    whole = effect.whole
                    process.wish = Until(partial(source.has_data, whole=whole), partial(source.take, whole=whole))
                    return None
            elif isinstance(effect, BLOCKING) and effect != BREATH:
                self._requests += isinstance(effect, Lookup | Dial | Await)
                self._pauses += not isinstance(effect, Lookup | Dial | Await)
                if len(self.running) > 1:
                    process.wish, process.due = effect, self._due(effect)
                    return None
                answer = yield effect
            else:
                yield effect

    def _due(self, effect: Effect) -> float:
        return self._now + effect.seconds if isinstance(effect, Sleep) and effect.seconds is not None else NEVER

    def _wait(self) -> Generator[Effect, bytes | None, None]:
        """All wait: for time, or for what comes from outside."""
        waiting = [process for process in self.running if isinstance(process.wish, OUTSIDE)]
        due = min((process.due for process in self.running if isinstance(process.wish, Sleep)), default=NEVER)
        pause = Sleep(None if due == NEVER else due - self._now)
        if not waiting:
            yield pause
            self._now = min(due, self._now if due == NEVER else due)
            return
        if len(waiting) > 1 or due < NEVER:
            before_ns = self._unix_ns()
            either = Either((*(process.wish for process in waiting if isinstance(process.wish, OUTSIDE)), pause))
            yield either
            for place, answer in either.answers.items():
                if place < len(waiting):
                    waiting[place].answer, waiting[place].wish = answer, None
            passed = (self._unix_ns() - before_ns) / NANOSECONDS_PER_SECOND
            self._now = due if len(waiting) in either.answers else min(due, self._now + passed)
            if either.answers:
                return
        first = waiting[0]
        assert isinstance(first.wish, OUTSIDE), "it was chosen for that"
        first.answer = yield first.wish
        first.wish = None


def holding(pipe: Pipe, data: bytes) -> Generator[Effect, bytes | None, None]:
    """Writes to a pipe. `$(…)` keeps what it gets, which takes memory and, as in `filling`, time."""
    before = pipe.held_bytes
    pipe.write(data)
    if pipe.held_bytes > KEPT_BYTES and before // KEPT_BYTES < pipe.held_bytes // KEPT_BYTES:
        yield Use(0.0, pipe.held_bytes)
        yield Sleep(FILL_SECONDS * KEPT_BYTES / FILL_BYTES)
