"""Schedules the processes of one session: a shell, the commands of its pipelines, and its background jobs.

Each process runs until it blocks on time, the network or a pipe, or until its time slice ends (`work.py`). `run` is
itself a program, which blocks only when all processes do. So a pipeline needs no task or thread, and its order is
deterministic.
Upstream: pipe(7), signal(7).
"""

from collections.abc import Callable, Generator
from functools import partial
from inspect import GEN_RUNNING, getgeneratorstate
from typing import NamedTuple

from kubesim.api.regexp.searcher import TooComplexError
from kubesim.containers.program import (
    ERR,
    FILL_BYTES,
    FILL_SECONDS,
    FOR_EVER,
    KEPT_BYTES,
    NOTICE,
    PREEMPT,
    Await,
    Dial,
    Effect,
    Interrupted,
    Lookup,
    Program,
    Read,
    ResourceUse,
    Sleep,
    Until,
    WaitAny,
    Write,
)
from kubesim.containers.shell.errors import ScriptError
from kubesim.containers.shell.files import FIRST_PID, Files
from kubesim.containers.shell.leak import LeakDetector
from kubesim.containers.shell.patterns import Patterns
from kubesim.containers.shell.work import BYTES_PER_STEP, MEMORY_BYTES_MAX, OutOfMemoryError, Work, Working
from kubesim.sim import NANOSECONDS_PER_SECOND

PIPE_BYTES = 1 << 16  # A writer blocks once a pipe holds this much.
PREDICTION_ROUNDS = 30  # Iterations of a busy loop: enough to detect that it doubles a string each time.
PREDICTION_GROWTH_BYTES = 20  # More than the digits that counters gain in those rounds.
FREE_ROUNDS = 1000
ROUND_SECONDS = 0.1
REQUEST_SECONDS = 0.01
INTERRUPT_SIGNAL = 2
KILL_SIGNAL = 9
PIPE_SIGNAL = 13
OF_SIGNAL = 128  # A process killed by a signal exits with this code plus the signal's number.
INTERRUPTED = OF_SIGNAL + INTERRUPT_SIGNAL
NEVER = float("inf")
TOO_DEEP = "nesting is too deep"
PIDS_MAX = 1024  # Per container.
EFFECT_STEPS = 4
FORK_STEPS = 40
# Output with more lines than this is written in chunks.
OUTPUT_LINES_MAX = 2048
OUTPUT_PIECE_BYTES = 2048
NOTICES_MAX = 100  # For one script, or one line at a prompt.
NOTICE_LENGTH_MAX = 400
OUTSIDE = (Read, Lookup, Dial, Await, WaitAny)  # Effects whose duration is not known in advance.
BLOCKING = (Sleep, *OUTSIDE)


class BrokenPipe(Exception):  # noqa: N818 - SIGPIPE is not an error
    """SIGPIPE, raised in a program that writes to a pipe without a reader."""


class WriteError(Exception):
    """Thrown into a program whose output cannot be written; the text says why."""


class ControlFlowExit(Exception):  # noqa: N818 - it is no error
    """Unwinds a part of a script with an exit code."""

    def __init__(self, code: int = 0) -> None:
        super().__init__(code)
        self.code = code


class Exit(ControlFlowExit):
    """`exit`: leaves the shell."""


class Return(ControlFlowExit):
    """`return`: leaves the function."""


class LoopControl(ControlFlowExit):
    """`break N` or `continue N`."""

    def __init__(self, *, depth: int, continues: bool) -> None:
        super().__init__()
        self.depth = depth
        self.continues = continues

    def ends_loop(self) -> bool:
        """Whether the loop that caught this ends; re-raises it if it targets an outer loop."""
        if self.depth > 1:
            self.depth -= 1
            raise self
        return not self.continues


class Pipe:
    """A pipe between two processes. Also used to read a file or a string, and to capture output."""

    def __init__(
        self, data: bytes = b"", *, limit: float = PIPE_BYTES, make: Callable[[], bytes] | None = None
    ) -> None:
        self.readers = self.writers = 0
        self._data = bytearray(data)
        self._start = 0  # The data before this offset has been read.
        self._limit = limit
        self._make = make  # Generates the data of an endless device.
        self.held_bytes = 0  # For captured output: the total bytes written.

    def write(self, data: bytes) -> None:
        """Appends data. Captured output beyond `KEPT_BYTES` is only counted."""
        if self.held_bytes <= KEPT_BYTES:
            self._data += data
        if self._limit == NEVER:
            self.held_bytes += len(data)

    def size(self) -> int:
        """How many bytes it stores."""
        return len(self._data)

    def has_room(self) -> bool:
        """Whether a writer can continue without blocking."""
        return len(self._data) - self._start < self._limit or not self.readers

    def has_data(self, *, whole: bool) -> bool:
        """Whether a read would not block: a line (with `whole`, any data) or the end of input is available."""
        if not self.writers or self._make is not None:
            return True
        if not whole and self.has_room():  # A full pipe returns a partial line, to avoid a deadlock.
            return self._data.find(b"\n", self._start) >= 0
        return len(self._data) > self._start

    def take(self, *, whole: bool) -> bytes:
        """Reads a line, or with `whole` all buffered data; empty at the end of input."""
        if self._make is not None and len(self._data) == self._start:
            self._data = bytearray(self._make())
            self._start = 0
        end = len(self._data) if whole else self._data.find(b"\n", self._start) + 1
        end = end or len(self._data)
        found = bytes(self._data[self._start : end])
        self._start = end
        if self._start > PIPE_BYTES or end == len(self._data):
            del self._data[: self._start]
            self._start = 0
        return found


class OutputFile:
    """A file that output is redirected to."""

    def __init__(self, files: Files, path: str) -> None:
        self._files = files
        self._path = path

    def steps(self) -> int:
        """The work of one write, which copies the file."""
        return self._files.access_steps() + len(self._files.read(self._path) or b"") // BYTES_PER_STEP // 8

    def write(self, data: bytes) -> str:
        """Appends data; returns an error message, or ""."""
        return self._files.write(self._path, data, append=True)


# By file descriptor. A number is a stream of the session's runner, and None is empty input.
Streams = dict[int, "int | Pipe | OutputFile | None"]


class Process:
    """One process of a session."""

    def __init__(self, pid: int, program: Program, streams: Streams, text: str, files: Files) -> None:
        self.pid = pid
        self.text = text
        self.code: int | None = None  # None while it runs.
        self.streams = streams
        self.program = program
        self.pending: Effect | None = None  # The effect that it is blocked on.
        self.due = 0.0
        self.answer: bytes | None = None
        self.thrown: Exception | None = None
        self._files = files
        self._held = [(pipe, number == 0) for number, pipe in streams.items() if isinstance(pipe, Pipe)]
        self._hold(1)

    def is_runnable(self) -> bool:
        """Whether the process is neither blocked nor terminated."""
        return self.pending is None and self.code is None

    def held_bytes(self) -> int:
        """The data in the pipes that it reads."""
        return sum(pipe.size() for pipe, is_read in self._held if is_read)

    def _hold(self, change: int) -> None:
        self._files.process_count += change
        for pipe, is_read in self._held:
            if is_read:
                pipe.readers += change
            else:
                pipe.writers += change

    def end(self, code: int) -> None:
        """Terminates the process with an exit code, unless it has already exited."""
        if self.code is None:
            self.code = code
            self._hold(-1)
            self._held = []
            if getgeneratorstate(self.program) != GEN_RUNNING:  # A process can kill itself.
                self.program.close()


class Job(NamedTuple):
    """A background job."""

    number: int
    process: Process


def format_job(job: Job, *, is_current: bool) -> str:
    """Formats a job as `[1]+ Running sleep 100 &`."""
    code = job.process.code
    state = "Running" if code is None else "Done" if not code else "Terminated" if code > OF_SIGNAL else f"Exit {code}"
    return (
        f"[{job.number}]{'+' if is_current else '-'}  {state:<24}{job.process.text}{'' if code is not None else ' &'}\n"
    )


class Processes:
    """The processes of one session, in the order in which they were started."""

    def __init__(self, unix_ns: Callable[[], int], files: Files, *, has_oom_killer: bool) -> None:
        self.running: list[Process] = []
        self.work = Work(unix_ns, has_oom_killer=has_oom_killer)
        self.patterns = Patterns(self.work)
        self._leak = LeakDetector(unix_ns, self.work.held_bytes)
        self._first_round_bytes = 0  # The memory after the first iteration of an infinite loop.
        self._files = files
        self._busy_until = 0.0  # Processes that compute share one core.
        self._pauses = self._requests = self._reads = 0  # Counts of sleeps, network requests and pipe reads.
        self._unix_ns = unix_ns
        self._now = 0.0  # Seconds since the session began; advances only while a process waits.
        self._last_pid = FIRST_PID
        self._notices: set[str] = set()
        self._unprinted: list[str] = []

    def notice(self, text: str) -> None:
        """Reports that something is not simulated, once. Redirections do not apply, so `2>/dev/null` cannot hide it."""
        text = text[:NOTICE_LENGTH_MAX]
        if text not in self._notices and len(self._notices) < NOTICES_MAX:
            self._notices.add(text)
            self._unprinted.append(text)

    def begin_command(self) -> None:
        """Starts counting the work and the notices of a new script or typed line."""
        self.work.reset()
        self._notices.clear()

    def start(self, program: Program, streams: Streams, text: str = "") -> Process:
        """Starts a program as a new process."""
        self._last_pid += 1
        process = Process(self._last_pid, program, streams, text, self._files)
        self.running.append(process)
        self.work.add(FORK_STEPS)
        return process

    def check_fork(self, count: int) -> None:
        """Raises ScriptError if `count` more processes would exceed the container's limit."""
        if self._files.process_count + count > PIDS_MAX:
            raise ScriptError("can't fork: Resource temporarily unavailable")

    def find(self, pid: int) -> Process | None:
        """The running process with this PID, if any."""
        return next((process for process in self.running[1:] if process.pid == pid and process.code is None), None)

    def waited(self) -> tuple[int, int, int]:
        """The counts of sleeps, network requests and pipe reads, which `end_round` compares."""
        return self._pauses, self._requests, self._reads

    def end_round(
        self, before: tuple[int, int, int], rounds: int, is_infinite: bool, *, is_predicting: bool
    ) -> Generator[Effect, bytes | None]:
        """Makes a loop iteration take virtual time if nothing in it did, so that the clock always advances.

        A loop that neither sleeps nor uses the network keeps a core busy after its first thousand iterations.
        """
        paused, asked, read = (now > then for now, then in zip(self.waited(), before, strict=True))
        keeps_forking = len(self.running) > PREDICTION_ROUNDS  # It ends at the limit of processes.
        if is_predicting and is_infinite and not paused and self._loop_leaks(rounds):
            yield ResourceUse(0.0)  # Its exit cannot be predicted, so the program has to run live.
        if is_predicting and is_infinite and (paused or (rounds > PREDICTION_ROUNDS and not keeps_forking)):
            yield from () if paused else (FOR_EVER,)
            yield Sleep(None)
        if asked and not paused:
            yield Sleep(REQUEST_SECONDS)
        elif not paused and (is_infinite or not read) and rounds > FREE_ROUNDS:
            yield ResourceUse(ROUND_SECONDS)
            yield Sleep(ROUND_SECONDS)
            if is_infinite and self._leak.observe(ROUND_SECONDS):
                yield from self.work.run_out_of_memory()

    def _loop_leaks(self, rounds: int) -> bool:
        """Whether the memory has grown during the iterations that are run to predict an infinite loop."""
        if rounds == 1:
            self._first_round_bytes = self.work.held_bytes()
        return rounds > PREDICTION_ROUNDS and self.work.held_bytes() > self._first_round_bytes + PREDICTION_GROWTH_BYTES

    def run(self, program: Program, streams: Streams) -> Program:
        """Runs a program and its child processes. When the program exits, the others are terminated."""
        main = Process(1, program, streams, "", self._files)
        self.begin_command()
        self._leak.reset()
        self.running.append(main)
        try:
            while main.code is None:
                try:
                    yield from self._turn()
                except Interrupted as interrupt:
                    main.thrown = interrupt
                    main.pending = None
            return main.code
        finally:
            for process in self.running:
                process.end(OF_SIGNAL)
            self.running.clear()

    def _turn(self) -> Generator[Effect, bytes | None]:
        """Runs every process that is ready, or waits if there is none."""
        ready = [process for process in self.running if self._is_ready(process)]
        for process in ready:
            if process.code is None and self._is_ready(process):
                yield from self._advance(process)
        self.running = [process for process in self.running if process.code is None]
        if self.work.spend(len(self.running)) and self.running:
            yield from self._end_slice()
        if not ready:
            yield from self._wait()

    def _end_slice(self) -> Working[None]:
        """Lets the event loop run, checks the memory, and delays the runnable processes while the work takes time."""
        held_bytes = self.work.held_bytes() + self.patterns.held_bytes()
        if held_bytes + sum(each.held_bytes() for each in self.running) > MEMORY_BYTES_MAX:
            yield from self._run_out_of_memory()
        seconds = self.work.end_slice()
        if seconds:
            self._busy_until = max(self._busy_until, self._now) + seconds
            for process in filter(Process.is_runnable, self.running):
                process.pending = Sleep(seconds)
                process.due = self._busy_until
            yield ResourceUse(seconds)
            if self._leak.observe(seconds):
                yield from self._run_out_of_memory()
        yield PREEMPT

    def _run_out_of_memory(self) -> Working[None]:
        """OOM-kills the container. Without an OOM killer, the first process gets an error and the others exit."""
        try:
            yield from self.work.run_out_of_memory()
        except OutOfMemoryError as error:
            main, *others = self.running
            for process in others:
                process.end(OF_SIGNAL + KILL_SIGNAL)
            main.thrown = error
            main.pending = None

    def _is_ready(self, process: Process) -> bool:
        pending = process.pending
        if isinstance(pending, Until):
            return pending.holds()
        return pending is None or (isinstance(pending, Sleep) and process.due <= self._now)

    def _advance(self, process: Process) -> Working[None]:
        """Runs one process until it ends, has to wait, or has used up the time slice."""
        if isinstance(process.pending, Until):
            process.answer = process.pending.answer()
        process.pending = None
        while process.is_runnable():
            effect = yield from self._resume(process)
            while self._unprinted:
                yield Write(ERR, f"{NOTICE}{self._unprinted.pop(0)}\n".encode())
            if effect is not None and effect is not PREEMPT:
                yield from self._perform(process, effect)
            if self.work.spend(EFFECT_STEPS):
                return (yield from self._end_slice())
        return None

    def _resume(self, process: Process) -> Working[Effect | None]:
        """The next effect of a process; None if it has ended."""
        answer = process.answer
        thrown = process.thrown
        process.answer = process.thrown = None
        try:
            effect = process.program.send(answer) if thrown is None else process.program.throw(thrown)
        except StopIteration as end:
            process.end(int(end.value))
        except (Interrupted, BrokenPipe) as signal:
            process.end(OF_SIGNAL + (PIPE_SIGNAL if isinstance(signal, BrokenPipe) else INTERRUPT_SIGNAL))
        except (ScriptError, WriteError, TooComplexError, RecursionError) as error:
            process.end(2)
            yield Write(ERR, f"sh: {TOO_DEEP if isinstance(error, RecursionError) else error}\n".encode())
        else:
            return effect
        return None

    def _perform(self, process: Process, effect: Effect) -> Working[None]:
        """Performs an effect: sets its result, or records that the process is blocked on it."""
        if isinstance(effect, Write):
            yield from self._write(process, effect)
        elif isinstance(effect, Until):
            if effect.holds():
                process.answer = effect.answer()
            else:
                process.pending = effect
        elif isinstance(effect, Read) and not isinstance(source := process.streams.get(0, 0), int):
            self._reads += 1
            if not isinstance(source, Pipe):
                process.answer = b""
            elif source.has_data(whole=effect.whole):
                process.answer = source.take(whole=effect.whole)
            else:
                whole = effect.whole
                process.pending = Until(partial(source.has_data, whole=whole), partial(source.take, whole=whole))
        elif isinstance(effect, BLOCKING) and effect != PREEMPT:
            self._requests += isinstance(effect, Lookup | Dial | Await)
            self._pauses += not isinstance(effect, Lookup | Dial | Await)
            if len(self.running) > 1:
                process.pending = effect
                process.due = self._due(effect)
            else:
                process.answer = yield effect
        else:
            yield effect

    def _write(self, process: Process, effect: Write) -> Working[None]:
        target = process.streams.get(effect.stream, effect.stream)
        self.work.add(len(effect.data) // BYTES_PER_STEP)
        if isinstance(target, int):
            yield from self._print(target, effect.data)
        elif isinstance(target, Pipe):
            if not target.readers:
                process.thrown = BrokenPipe()
                return
            if target.held_bytes > KEPT_BYTES and not self.work.has_oom_killer:
                process.thrown = OutOfMemoryError()
                return
            yield from write_to_pipe(target, effect.data)
            if not target.has_room():
                process.pending = Until(target.has_room)
        elif target is not None:
            self.work.add(target.steps())
            if problem := target.write(effect.data):
                process.thrown = WriteError(problem)

    def _print(self, stream: int, data: bytes) -> Working[None]:
        """Writes to a stream of the runner, whose work grows with the number of lines."""
        lines = data.count(b"\n") + data.count(b"\r")
        self.work.add(2 * lines)
        start = 0
        while lines > OUTPUT_LINES_MAX and len(data) - start > 2 * OUTPUT_PIECE_BYTES:
            middle = start + OUTPUT_PIECE_BYTES
            end = data.find(b"\n", middle, middle + OUTPUT_PIECE_BYTES) + 1 or middle
            yield Write(stream, data[start:end])
            yield PREEMPT
            start = end
        yield Write(stream, data[start:])

    def _due(self, effect: Effect) -> float:
        return self._now + effect.seconds if isinstance(effect, Sleep) and effect.seconds is not None else NEVER

    def _wait(self) -> Generator[Effect, bytes | None]:
        """Waits for a timer or an external effect while all processes are blocked."""
        waiting = [process for process in self.running if isinstance(process.pending, OUTSIDE)]
        due = min((process.due for process in self.running if isinstance(process.pending, Sleep)), default=NEVER)
        pause = Sleep(None if due == NEVER else due - self._now)
        if not waiting:
            yield pause
            self._now = min(due, self._now if due == NEVER else due)
            return
        if len(waiting) > 1 or due < NEVER:
            before_ns = self._unix_ns()
            either = WaitAny((*(process.pending for process in waiting if isinstance(process.pending, OUTSIDE)), pause))
            yield either
            for place, answer in either.answers.items():
                if place < len(waiting):
                    waiting[place].answer = answer
                    waiting[place].pending = None
            passed = (self._unix_ns() - before_ns) / NANOSECONDS_PER_SECOND
            self._now = due if len(waiting) in either.answers else min(due, self._now + passed)
            if either.answers:
                return
        first = waiting[0]
        assert isinstance(first.pending, OUTSIDE), "only processes with an external effect are selected"
        first.answer = yield first.pending
        first.pending = None


def write_to_pipe(pipe: Pipe, data: bytes) -> Generator[Effect, bytes | None]:
    """Writes to a pipe. Output captured by `$(…)` takes memory and, as in `exhaust_memory`, time."""
    before = pipe.held_bytes
    pipe.write(data)
    if pipe.held_bytes > KEPT_BYTES and before // KEPT_BYTES < pipe.held_bytes // KEPT_BYTES:
        yield ResourceUse(0.0, pipe.held_bytes)
        yield Sleep(FILL_SECONDS * KEPT_BYTES / FILL_BYTES)
