"""Runs one Python program: Monty interprets it, and this module performs its I/O.

The program runs until it needs to wait, for example to sleep or for a request. Its state is then saved as a snapshot
of a few kilobytes, which frees the interpreter for other programs. Random numbers are seeded with the Pod's name and
the start time.
"""

import builtins
from collections.abc import Generator
from functools import cache
from traceback import format_exception_only
from typing import TYPE_CHECKING, Any, NamedTuple

from kubesim.api.traffic import ANSWERED, CONNECTED, REFUSED, HttpCall
from kubesim.containers.http_message import HttpAnswer, HttpRequest
from kubesim.containers.program import ERR, OUT, Effect, Exit, HttpHandling, Program, ServeHttp, Sleep, Write
from kubesim.containers.python.modules import is_in_container
from kubesim.containers.python.source import instrument
from kubesim.containers.shell.net_tools import dial, look_up, parse_url
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import use_cpu_forever
from kubesim.containers.shell.work import SLICE_STEPS

if TYPE_CHECKING:
    from pydantic_monty import ExternalExceptionData, ExternalReturnValue, Monty, MontyRuntimeError, MontySyntaxError

    Answer = ExternalReturnValue | ExternalExceptionData

MEMORY_LIMIT = "/sys/fs/cgroup/memory.max"
MEMORY_BYTES_MAX = 256 << 20  # The limit on the interpreter's real memory, whatever the container's limit.
OWN_BYTES = 10 << 20  # The interpreter's memory overhead.
KILLED = 137
OOM_KILLED = "OOMKilled"
# A loop of a million iterations without a pause is treated as infinite.
TURNS = 50_000
BREATHS_MAX = 20
SLICE_ITERATIONS = 10_000  # The loop iterations and calls after which the program is preempted.
STATE_BYTES_PER_ITERATION = 16  # Each preemption saves the state, so a program with a large one gets longer slices.
COMPUTING_SECONDS_MAX = 2.0  # The real-time limit for work that counts no steps, such as one built-in call.
BUSY_SECONDS = 0.01
CALL_STEPS = 200  # The work of one call to the container, so that a loop of them takes time.
IDLE_SECONDS_MIN = 0.001  # A shorter sleep counts as such a call.
PRELUDE = f"""
import _container
_turns = 0
_kubesim_steps_left = {SLICE_ITERATIONS}
def _kubesim_step():
    global _kubesim_steps_left
    _kubesim_steps_left -= 1
    if not _kubesim_steps_left:
        _kubesim_steps_left = {SLICE_ITERATIONS}
        try:
            _kubesim_steps_left = _container.preempt()
        except Exception:  # Monty cannot pause inside of a built-in function that calls back, such as `sorted`.
            pass
    return True
def _turn():
    global _turns
    _turns += 1
    if _turns % {TURNS} == 0:
        _container.breathe()
    return _kubesim_step()
"""
NOTHING: Answer = {"return_value": None}
STREAMS = {"stdout": OUT, "stderr": ERR}


class UnsupportedProgramError(Exception):
    """The program uses a feature that the interpreter does not support."""


class StepResult(NamedTuple):
    """A program's output and the call that it is waiting for; no call means that it has exited."""

    printed: tuple[tuple[int, bytes], ...]
    effect: str = ""
    arguments: tuple[Any, ...] = ()
    error: MontyRuntimeError | MontySyntaxError | None = None


@cache
def interpreters() -> Monty:
    """The pool of two interpreter processes, which live as long as the current process."""
    from pydantic_monty import Monty

    return Monty(max_processes=2).__enter__()


class PythonProcess:
    """A running Python program; `name` appears in its tracebacks."""

    def __init__(self, shell: Shell, code: str, name: str) -> None:
        self._shell = shell
        self._code = code
        self._name = name
        self._seed = f"{shell.environment.hostname}/{shell.unix_ns()}"
        self._state = b""
        self._breaths = 0
        self._is_busy = False

    def main(self) -> Program:
        """Runs the program. A server is resumed for each request."""
        effect, arguments = yield from self._until("accept", NOTHING)
        if effect != "accept":
            return int(arguments[0])
        yield ServeHttp(arguments[0], self._answer, host=str(arguments[-1]))
        yield Sleep(None)
        return 0

    def _answer(self, request: HttpRequest) -> HttpHandling:
        """Passes a request to the program. Requests are handled one at a time."""
        while self._is_busy:
            yield Sleep(BUSY_SECONDS)
        self._is_busy = True
        idle_state = self._state
        asked = (request.client, request.method, request.path, dict(request.headers), request.body)
        try:
            effect, said = yield from self._until("reply", {"return_value": asked})
            if effect == "reply":
                effect, arguments = yield from self._until("accept", NOTHING)
                self._is_busy = False
                if effect == "accept":
                    return HttpAnswer(said[0], dict(said[1]), said[2])
                said = arguments
        except GeneratorExit:  # The client has timed out. The server must accept the next request.
            self._state = idle_state
            self._is_busy = False
            raise
        yield Exit(int(said[0]))
        return HttpAnswer(500, {}, b"")

    def _until(self, wanted: str, answer: Answer) -> Generator[Effect, bytes | None, tuple[str, tuple[Any, ...]]]:
        """Runs until the program makes the given call; returns "exit" and the exit code if it exits first."""
        while True:
            turn = self._turn(answer)
            for stream, data in turn.printed:
                yield Write(stream, data)
            if turn.error is not None:
                return "exit", ((yield from self._failed(turn.error)),)
            if turn.effect in ("", wanted):
                return (turn.effect, turn.arguments) if turn.effect else ("exit", (0,))
            if turn.effect == "exit":
                return "exit", ((yield from self._left(turn.arguments)),)
            answer = yield from self._do(turn.effect, turn.arguments)

    # -- execution ------------------------------------------------------------------------------------

    def _turn(self, answer: Answer) -> StepResult:
        """Runs until the program makes a call that has to wait."""
        from pydantic_monty import (
            CollectStreams,
            FunctionSnapshot,
            MontyComplete,
            MontyError,
            MontyRuntimeError,
            MontySyntaxError,
        )

        from kubesim.containers.python.container_os import ContainerOS

        around = ContainerOS(self._shell)
        output = CollectStreams()
        with interpreters().checkout(**self._settings()) as session:
            try:
                if self._state:
                    waiting = session.load_snapshot(self._state, print_callback=output, os=around)
                    assert isinstance(waiting, FunctionSnapshot), "its state is kept while it waits for an answer"
                    snapshot = waiting.resume(answer)
                else:
                    session.feed_run(PRELUDE)
                    snapshot = session.feed_start(
                        instrument(self._code), print_callback=output, os=around, cwd=self._shell.directory
                    )
                while not isinstance(snapshot, MontyComplete):
                    if isinstance(snapshot, FunctionSnapshot):
                        name = snapshot.function_name
                        if name == "time.sleep" or name.startswith("_container."):
                            self._state = snapshot.dump()
                            return StepResult(_printed(output.output), name.rpartition(".")[2], snapshot.args)
                    snapshot = snapshot.resume_auto()
            except (MontyRuntimeError, MontySyntaxError) as error:
                return StepResult(_printed(output.output), error=error)
            except MontyError as error:  # The interpreter itself has failed.
                raise UnsupportedProgramError(str(error)) from None
        return StepResult(_printed(output.output))

    def _settings(self) -> dict[str, Any]:
        from pydantic_monty import ExternalModule

        calls = ("accept", "breathe", "complain", "connect", "exit", "fetch", "flush", "getpid", "hostname",
                 "preempt", "read", "reply", "resolve", "run", "write")  # fmt: skip
        return {
            "script_name": self._name,
            "limits": {"max_memory": self._memory(), "max_turn_duration_secs": COMPUTING_SECONDS_MAX},
            "os_policy": {"datetime": "call_host", "sleep": "call_host", "random_start": {"seed": self._seed}},
            "external_modules": {"_container": ExternalModule(dict.fromkeys(calls, _unanswered))},
            "print_flush_interval": 0,
        }

    def _memory(self) -> int:
        """The memory available to the program: the cgroup limit minus the interpreter's overhead."""
        limit = (self._shell.files.read(MEMORY_LIMIT) or b"").decode().strip()
        return min(max(int(limit) - OWN_BYTES, 1 << 20), MEMORY_BYTES_MAX) if limit.isdigit() else MEMORY_BYTES_MAX

    # -- calls from the program -----------------------------------------------------------------------

    def _do(self, effect: str, arguments: tuple[Any, ...]) -> Generator[Effect, bytes | None, Answer]:
        """Performs a call for the program; returns the result or the exception to raise in it."""
        if effect != "sleep" or float(arguments[0]) < IDLE_SECONDS_MIN:
            yield from self._shell.work.spend(CALL_STEPS)
        if effect == "sleep":
            self._breaths = 0
            yield Sleep(float(arguments[0]))
        elif effect == "preempt":
            yield from self._shell.work.spend(SLICE_STEPS)
            return {"return_value": max(SLICE_ITERATIONS, len(self._state) // STATE_BYTES_PER_ITERATION)}
        elif effect == "breathe":
            self._breaths += 1
            yield from use_cpu_forever(self._shell) if self._breaths >= BREATHS_MAX else (Sleep(0.0),)
        elif effect in ("write", "complain"):
            yield Write(OUT if effect == "write" else ERR, str(arguments[0]).encode())
            return {"return_value": len(arguments[0])}
        elif effect == "read":
            if arguments:
                yield Write(OUT, str(arguments[0]).encode())
            line = yield from self._shell.read_line()
            if not line:
                return {"exc_type": "OSError", "message": "EOF when reading a line"}
            return {"return_value": line.decode().rstrip("\n")}
        elif effect == "run":
            printed, code = yield from self._shell.output_of(arguments[0])
            return {"return_value": (code, printed)}
        elif effect in ("resolve", "connect", "fetch"):
            return (yield from self._ask(effect, arguments))
        return {"return_value": {"getpid": 1, "hostname": self._shell.environment.hostname}.get(effect)}

    def _ask(self, effect: str, arguments: tuple[Any, ...]) -> Generator[Effect, bytes | None, Answer]:
        """Performs a DNS lookup, a connection or an HTTP request."""
        url = parse_url(arguments[1]) if effect == "fetch" else None
        host = url.host if url is not None else str(arguments[0])
        found = yield from look_up(self._shell, host)
        if not found.addresses:
            return {"exc_type": "OSError", "message": "[Errno -2] Name or service not known"}
        if effect == "resolve":
            return {"return_value": found.addresses[0]}
        port = url.port if url is not None else int(arguments[1])
        seconds = float(arguments[-1] or 0)
        call = None
        if url is not None:
            headers = {"host": url.authority, "user-agent": "Python-urllib/3.14", "connection": "close"}
            headers |= {name.lower(): str(value) for name, value in arguments[2].items()}
            call = HttpCall(arguments[0], url.path, headers, arguments[3], tls=url.scheme == "https")
        reply = yield from dial(self._shell, found.addresses[0], port, data=call, seconds=seconds)
        if reply.outcome == REFUSED:
            return {"exc_type": "OSError", "message": "[Errno 111] Connection refused"}
        if reply.outcome not in (ANSWERED, CONNECTED):
            return {"exc_type": "TimeoutError", "message": "timed out"}
        return {"return_value": (reply.code, dict(reply.headers), reply.body) if effect == "fetch" else None}

    # -- termination ----------------------------------------------------------------------------------

    def _left(self, arguments: tuple[Any, ...]) -> Program:
        """Handles `sys.exit(…)` with a number, None or a message."""
        code = arguments[0] if arguments else None
        if code is None or isinstance(code, int):
            return int(code or 0) % 256
        yield Write(ERR, f"{code}\n".encode())
        return 1

    def _failed(self, error: MontyRuntimeError | MontySyntaxError) -> Program:
        """Handles an uncaught exception: a traceback and exit code 1, an OOM kill, or UnsupportedProgramError."""
        exception = error.exception()
        words = str(exception)
        limit = self._shell.files.read(MEMORY_LIMIT)
        if isinstance(exception, MemoryError) and (limit is None or self._memory() < MEMORY_BYTES_MAX):
            yield Exit(KILLED, OOM_KILLED)
            return KILLED
        if isinstance(exception, SystemExit):
            return 0
        quoted = words.split("'")[1] if "'" in words else ""
        if isinstance(exception, ModuleNotFoundError) and quoted and is_in_container(self._shell, self._name, quoted):
            raise UnsupportedProgramError(f"it needs the module {quoted}")
        if (
            isinstance(exception, MemoryError | NotImplementedError)
            or (isinstance(exception, TimeoutError) and words != "timed out")  # The interpreter's, and not a socket's.
            or (isinstance(exception, NameError) and quoted in vars(builtins))
            or ("onty" in words or "not supported in this environment" in words or words.startswith("module '"))
        ):
            raise UnsupportedProgramError(words)
        lines = self._code.split("\n")
        text = "" if isinstance(exception, SyntaxError) else "Traceback (most recent call last):\n"
        for frame in error.traceback():
            is_own = frame.filename.startswith("<python-input")
            text += f'  File "{self._name if is_own else frame.filename}", line {frame.line}'
            text += "\n" if isinstance(exception, SyntaxError) else f", in {frame.function_name or '<module>'}\n"
            text += f"    {lines[frame.line - 1].strip()}\n" if is_own and frame.line <= len(lines) else ""
        yield Write(ERR, (text + "".join(format_exception_only(exception))).encode())
        return 1


def _printed(output: list[tuple[Any, str]]) -> tuple[tuple[int, bytes], ...]:
    return tuple((STREAMS[stream], text.encode()) for stream, text in output)


def _unanswered(*_: Any) -> None:
    """Never called: the program is suspended at the call, and `PythonProcess` provides the result."""
