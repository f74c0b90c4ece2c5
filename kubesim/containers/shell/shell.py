"""The shell interpreter: runs lists, pipelines, `if`, `case`, loops, functions and redirections.

A `Shell` also gives the programs that it starts access to files, variables and input. It looks up built-ins and
programs through `Programs` (`programs.py`).
"""

import re
from collections.abc import Callable, Generator, Mapping, Sequence
from copy import copy
from typing import NamedTuple

from kubesim.api.regexp.searcher import TooComplexError
from kubesim.containers.environment import ContainerEnvironment
from kubesim.containers.program import (
    ENDS,
    ERR,
    KEPT_BYTES,
    OUT,
    SERVES,
    SUCCEEDS,
    Effect,
    Program,
    Read,
    Sleep,
    Until,
    Write,
)
from kubesim.containers.shell.conditions import run_double_bracket
from kubesim.containers.shell.errors import NotSimulatedError, ScriptError, ToolError, UnsupportedSyntaxError
from kubesim.containers.shell.expand import NOT_KEPT, Expanded, Variables, glob_of, text_of
from kubesim.containers.shell.files import FIRST_PID, Files
from kubesim.containers.shell.parse import (
    Arithmetic,
    Body,
    Case,
    Command,
    Condition,
    For,
    Function,
    Group,
    If,
    Joined,
    Pipeline,
    Redirected,
    Simple,
    While,
    parse,
)
from kubesim.containers.shell.processes import (
    INTERRUPTED,
    NEVER,
    OF_SIGNAL,
    PIDS_MAX,
    PIPE_SIGNAL,
    TOO_DEEP,
    BrokenPipe,
    Exit,
    Job,
    LoopControl,
    Pipe,
    Process,
    Processes,
    Return,
    Streams,
    WriteError,
)
from kubesim.containers.shell.redirections import nothing, redirect, redirected
from kubesim.containers.shell.script_analysis import is_infinite, last_commands
from kubesim.containers.shell.shell_options import set_options
from kubesim.containers.shell.tokens import tokens_of
from kubesim.containers.shell.unlisted import etcd_data_notice, is_node, missing_file_notice, node_program_notice
from kubesim.containers.shell.work import BYTES_PER_STEP, SCANNED_BYTES_PER_STEP, OutOfMemoryError, Working
from kubesim.containers.supplied_code import SkippedCode, UserFiles, supplied_language

Tool = Callable[["Shell", Sequence[str]], Program]

SHELLS = ("sh", "bash", "ash", "dash", "zsh")
COMMAND_STEPS = 12
FUNCTION_BYTES = 4096
DEPTH_MAX = 64  # The nesting limit for subshells, functions, `eval`, `sh -c` and similar commands.
ARGUMENTS_MAX, ARGUMENT_BYTES_MAX = 5000, 2 << 20
WITHOUT_ARGUMENT_LIMIT = (":", "echo", "printf", "set", "true")
NOT_EXECUTABLE, NOT_FOUND = 126, 127


class Programs(NamedTuple):
    """The functions with which a shell looks up and reads commands."""

    builtins: Mapping[str, Tool]
    find: Callable[[Shell, str], Tool | None]
    where: Callable[[Shell, str], str]  # The path of a program; "" if there is none.
    complete: Callable[[Shell, str], list[str]]  # The completions for the last word of a typed line.
    read_commands: Callable[[Shell, bool], Program]  # Runs the lines of standard input, with a prompt or without.
    take_notes: Callable[[], str] = str  # What to print before the next prompt.


class Shell(Variables):
    """One shell.

    `unknown` is the assumed behaviour of a program that is not simulated: "ends", "serves" or "succeeds". With "",
    the shell reports that the program is not simulated.
    """

    def __init__(
        self, environment: ContainerEnvironment, files: Files, clock: Callable[[], int], programs: Programs, *,
        is_terminal: bool = False, unknown: str = "", is_predicting: bool = False,
    ) -> None:  # fmt: skip
        processes = Processes(clock, files, has_oom_killer=bool(unknown or environment.image))
        super().__init__(environment, files, clock, "sh", (), self.output_of_script, processes)
        self.programs = programs
        self.is_terminal = is_terminal
        self.unknown = unknown
        self.is_predicting = is_predicting  # Whether an endless loop may be left after its first round.
        self.pid = 1 if unknown in (ENDS, SERVES) else FIRST_PID
        self.functions: dict[str, Command] = {}
        self.aliases: dict[str, str] = {}
        self.traps: dict[str, str] = {}
        self.jobs: list[Job] = []
        self.history: list[str] = []  # The command history of an interactive shell.
        self.is_interactive = False  # Whether it reads its commands at a prompt.
        self.is_last = False  # Whether the program that is started is the last one of the script.
        self.started_script = ""  # The path of the script whose `#!` line names the program that is started.
        self._successor: Shell | None = None  # The shell that its last command has started in its place.
        self._depth = 0
        self._tails: tuple[Simple, ...] = ()  # The commands that may run last in the script.
        self._tested = 0  # `set -e` does not apply inside conditions.

    # -- entry points ---------------------------------------------------------------------------------

    def command(self, words: Sequence[str]) -> Program:
        """Runs one command and its child processes directly, without shell expansion."""
        return self.processes.run(self._alone(words), self.streams)

    def _alone(self, words: Sequence[str]) -> Program:
        self.files.show(self.environment)
        if words[0].rpartition("/")[2] in SHELLS:
            self.name = words[0]
            return (yield from self.shell(words[1:]))
        return (yield from self._program(words, is_last=True))

    def trapped(self, signal: str, number: int) -> Program:
        """Runs the trap for a signal, concurrently with the script."""
        handler = self.traps.get(signal) or self.traps.get(f"SIG{signal}") or self.traps.get(str(number), "")
        if not handler and self._successor is not None:
            return self._successor.trapped(signal, number)
        child = self._child()
        child.variables = self.variables  # The script's loop may test a flag that the trap sets.
        child.processes, child.streams, child.unknown = self._new_session(), {}, SUCCEEDS
        return child.processes.run(child.script(handler), child.streams)

    def _new_session(self) -> Processes:
        return Processes(self.unix_ns, self.files, has_oom_killer=self.work.has_oom_killer)

    def run_in(self, environment: ContainerEnvironment, files: Files, words: Sequence[str]) -> Program:
        """Runs a command with a different environment and file system."""
        inside = Shell(environment, files, self.unix_ns, self.programs, is_terminal=self.is_terminal)
        inside.processes, inside.streams = self.processes, self.streams
        inside._depth = self._depth
        return inside._alone(words)

    def output_of(
        self, words: Sequence[str], *, with_errors: bool = False
    ) -> Generator[Effect, bytes | None, tuple[bytes, int]]:
        """Runs a command in a new session; returns its output (`with_errors`: both streams) and exit code."""
        kept, child = Pipe(limit=NEVER), self._child()
        kept.readers, child.processes = 1, self._new_session()
        child.streams = {0: None, OUT: kept, ERR: kept if with_errors else ERR}
        code = yield from child.processes.run(child.run_words(words), child.streams)
        return kept.take(whole=True), code

    def shell(self, rest: Sequence[str]) -> Program:
        """`sh -c SCRIPT`, `sh FILE`, or a shell that reads commands."""
        try:
            flags, words = set_options(self, rest, "cis")
        except NotSimulatedError as error:
            self.processes.notice(error.notice(self.name))
            self.skip_construct("an option of the shell")
            return self._code_of_skipped_construct()
        if "c" in flags:
            if not words:
                yield self.complaint("-c requires an argument")
                return 2
            self.script_name, self.arguments = "".join(words[1:2]), words[2:]
            return (yield from self.script(words[0]))
        if words and "s" not in flags:
            data = self.files.read(self.path(words[0]))
            if data is None and self.unknown and self.files.may_be_there(self.path(words[0])):
                return (yield from self._program([self.path(words[0])], is_last=True))
            if data is None:
                yield self.complaint(f"can't open '{words[0]}': No such file or directory")
                return 2
            self.script_name, self.arguments = words[0], words[1:]
            return (yield from self.script(data.decode(errors="replace")))
        self.arguments = words
        return (yield from self.programs.read_commands(self, self.is_terminal or "i" in flags))

    def script(self, text: str) -> Program:
        """Runs a whole script, to its end or to `exit`."""
        try:
            body = yield from self.parse(text)
            if self.unknown:
                self._tails = last_commands(body)
            with self.work.holding(self.held_bytes):
                self.code = yield from self.body(body)
        except LoopControl:
            self.code = 0
        except UnsupportedSyntaxError as error:
            yield from self.report(error)
            if self.unknown == SERVES and (self.is_last or not self._depth):
                yield Sleep(None)  # Like any program that is not simulated.
            self.code = self._code_of_skipped_construct()
        except (ScriptError, TooComplexError) as error:
            yield from self.report(error)
            self.code = 2
        except (Exit, Return) as leaving:
            self.code = leaving.code
        return (yield from self._leave(self.code))

    def _code_of_skipped_construct(self) -> int:
        return 0 if self._lets_construct_succeed() else 2

    def _lets_construct_succeed(self) -> bool:
        """It does not fail process 1, a probe or a hook. As a condition it is false, so that `while` ends."""
        return bool(self.unknown) and not self._tested

    def _leave(self, code: int) -> Program:
        """Runs the EXIT trap."""
        self.code = code
        if handler := self.traps.pop("EXIT", ""):
            yield from self.script(handler)
        return code

    def parse(self, text: str, *, is_partial: bool = False) -> Working[Body]:
        """Parses a script, and counts that work."""
        yield from self.work.spend(len(text) // SCANNED_BYTES_PER_STEP + text.count(" ") // 4 + text.count("\n"))
        return parse(text, is_partial=is_partial)

    def held_bytes(self) -> int:
        """The approximate memory of its variables and definitions."""
        texts = (*self.aliases, *self.aliases.values(), *self.traps, *self.traps.values(), *self.functions)
        self.work.add(len(texts) // 16)
        return super().held_bytes() + sum(map(len, texts)) + len(self.functions) * FUNCTION_BYTES

    # -- commands -------------------------------------------------------------------------------------

    def body(self, body: Body) -> Program:
        """Runs a list of pipelines in order."""
        for index, joined in enumerate(body):
            if (joined.joint == "&&" and self.code) or (joined.joint == "||" and not self.code):
                continue
            if joined.background:
                yield from self._send_aside(joined)
                continue
            pipeline = joined.pipeline
            is_tested = index + 1 < len(body) and body[index + 1].joint in ("&&", "||")
            self._tested += is_tested or pipeline.negated
            try:
                self.code = yield from self._pipeline(pipeline)
            finally:
                self._tested -= is_tested or pipeline.negated
            if self.code and "e" in self.options and not (self._tested or is_tested or pipeline.negated):
                raise Exit(self.code)
        return self.code

    def _send_aside(self, joined: Joined) -> Program:
        """Starts a background job: `command &`."""
        self.processes.check_fork(1)
        yield from self.work.spend(COMMAND_STEPS)
        if len(self.jobs) > 2 * PIDS_MAX:
            self.jobs = [job for job in self.jobs[:PIDS_MAX] if job.process.code is None] + self.jobs[PIDS_MAX:]
        process = self._start(
            (joined._replace(joint=";", background=""),), {**self.streams, 0: None}, joined.background
        )
        number = self.jobs[-1].number + 1 if self.jobs else 1
        self.jobs.append(Job(number, process))
        self.last_job, self.code = str(process.pid), 0
        if self.is_terminal and self.is_bash:
            yield Write(ERR, f"[{number}] {process.pid}\n".encode())
        return 0

    def _start(self, body: Body, streams: Streams, text: str = "") -> Process:
        """Starts part of a script as a separate process."""
        child = self._child()
        child.streams = streams
        return self.processes.start(child.subshell(body), streams, text)

    def _condition(self, body: Body) -> Program:
        self._tested += 1
        try:
            return (yield from self.body(body))
        finally:
            self._tested -= 1

    def _pipeline(self, pipeline: Pipeline) -> Program:
        """Runs the commands of a pipeline concurrently, each reading the output of the previous one."""
        if len(pipeline.commands) == 1:
            code = yield from self._command(pipeline.commands[0])
            return int(not code) if pipeline.negated else code
        self.processes.check_fork(len(pipeline.commands))
        started: list[Process] = []
        source = self.streams.get(0, 0)
        for index, command in enumerate(pipeline.commands):
            streams: Streams = {**self.streams, 0: source}
            if index + 1 < len(pipeline.commands):
                streams[OUT] = source = Pipe()
            started.append(self._start((Joined(";", Pipeline((command,), negated=False)),), streams))
        codes = yield from self.wait_for(started)
        code = codes[-1]
        if "pipefail" in self.options:
            code = next((each for each in reversed(codes) if each), 0)
        return int(not code) if pipeline.negated else code

    def wait_for(self, processes: Sequence[Process]) -> Generator[Effect, bytes | None, list[int]]:
        """Waits for processes and returns their exit codes. An interrupt also terminates them."""
        try:
            yield Until(lambda: all(each.code is not None for each in processes))
        except BaseException:
            for process in processes:
                process.end(INTERRUPTED)
            raise
        return [process.code or 0 for process in processes]

    def _command(self, command: Command) -> Program:
        yield from self.work.spend(COMMAND_STEPS)
        match command:
            case Simple():
                return (yield from self._simple(command))
            case If():
                for condition, body in command.branches:
                    if not (yield from self._condition(condition)):
                        return (yield from self.body(body))
                self.code = 0
                return (yield from self.body(command.otherwise))
            case While():
                return (yield from self._while(command))
            case For():
                return (yield from self._for(command))
            case Case():
                return (yield from self._case(command))
            case Group(body, subshell):
                return (yield from (self._child().subshell(body) if subshell else self.body(body)))
            case Function(name, body):
                self.functions[name] = body
                return 0
            case Arithmetic(text):
                self.uses_bash_feature("(( ))")
                inside = yield from text_of(text, self)
                return int(not self.calculate(inside))
            case Condition():
                return (yield from run_double_bracket(command.tokens, self))
            case Redirected():
                return (yield from redirected(self, self._command(command.command), command.redirects))

    def _while(self, command: While) -> Program:
        code, rounds = 0, 0
        while True:
            before = self.processes.waited()
            if bool((yield from self._condition(command.condition))) is not command.until:
                return code
            try:
                code = yield from self.body(command.body)
            except LoopControl as leaving:
                if leaving.ends_loop():
                    return 0
            yield from self._condition(command.step)
            rounds += 1
            yield from self.processes.end_round(before, rounds, is_infinite(command), is_predicting=self.is_predicting)

    def _for(self, command: For) -> Program:
        words = yield from self.all_words(command.words)
        code = 0
        for word in words:
            self.assign(command.name, word)
            try:
                code = yield from self.body(command.body)
            except LoopControl as leaving:
                if leaving.ends_loop():
                    return 0
        return code

    def _case(self, command: Case) -> Program:
        word = yield from text_of(command.word, self)
        for patterns, body in command.branches:
            for pattern in patterns:
                if (yield from self.processes.patterns.matches_glob(word, (yield from glob_of(pattern, self)))):
                    self.code = 0
                    return (yield from self.body(body))
        return 0

    def subshell(self, body: Body) -> Program:
        """Runs part of a script with this shell as a subshell, so `exit` ends only the subshell."""
        before = dict(self.streams)
        try:
            with self.work.holding(self.held_bytes):
                return (yield from self._leave((yield from self.body(body))))
        except (Exit, Return) as leaving:
            return (yield from self._leave(leaving.code))
        except LoopControl:
            return 0
        except (ScriptError, TooComplexError) as error:
            if isinstance(error, OutOfMemoryError):
                raise
            yield from self.report(error)
            return self._code_of_skipped_construct() if isinstance(error, UnsupportedSyntaxError) else 2
        finally:
            self.streams.clear()
            self.streams.update(before)

    def _child(self) -> Shell:
        """A copy of this shell whose changes do not affect the parent."""
        child = copy(self)
        child.output = child.output_of_script
        child.variables, child.exported = dict(self.variables), dict(self.exported)
        child.arrays = dict(self.arrays)
        child.is_interactive = False
        child._depth += 1
        child.options, child.functions, child.aliases = dict(self.options), dict(self.functions), dict(self.aliases)
        child.traps, child.jobs, child.arguments, child.hidden = {}, [], self.arguments, {}
        self.work.add(COMMAND_STEPS + (len(self.variables) + len(self.functions)) // 32)
        return child

    def _simple(self, command: Simple) -> Program:
        raws = command.words
        if raws and raws[0] in self.aliases:
            raws = (*tokens_of(self.aliases[raws[0]]), *raws[1:])
        words = yield from self.all_words(raws, is_command=True)
        if not words or words == ["exec"]:
            self.code = 0  # A command substitution in an assignment overwrites it.
            for name, raw in command.assignments:
                yield from self.set(name, raw)
            if words:  # `exec > FILE` redirects permanently.
                return (yield from redirect(self, command.redirects))
            return (yield from redirected(self, nothing(self.code), command.redirects))
        before = {name: (self.variables.get(name), name in self.exported) for name, _ in command.assignments}
        for name, raw in command.assignments:
            yield from self.set(name, raw)
            self.exported[name] = None
        if "x" in self.options:
            yield Write(ERR, f"+ {' '.join(words)}\n".encode())
        self.line = command.line if self.line else 0
        is_last = any(command is tail for tail in self._tails)
        try:
            return (yield from redirected(self, self.run_words(words, is_last=is_last), command.redirects))
        finally:
            for name, (value, was_exported) in before.items():
                if value is None:
                    self.variables.pop(name, None)
                else:
                    self.variables[name] = value
                if not was_exported:
                    self.exported.pop(name, None)

    def run_words(self, words: Sequence[str], *, is_last: bool = False) -> Program:
        """Runs one command: a function, a built-in or a program. `is_last`: the script ends with it."""
        self._descend()
        try:
            if (function := self.functions.get(words[0])) is not None:
                return (yield from self._call(function, words[1:]))
            if (builtin := self.programs.builtins.get(words[0])) is not None:
                return (yield from self._run_tool(builtin, words))
        finally:
            self._depth -= 1
        return (yield from self._program(words, is_last=is_last))

    def _descend(self) -> None:
        if self._depth >= DEPTH_MAX:
            raise ScriptError(TOO_DEEP)
        self._depth += 1

    def _program(self, words: Sequence[str], *, is_last: bool) -> Program:
        """Resolves a program: a script file, a tool, another shell, or one that is not simulated."""
        self.work.add(COMMAND_STEPS)
        program = self.programs.find(self, words[0])
        if program is None:
            is_file = "/" in words[0] and self.files.exists(self.path(words[0]))
            yield self.complaint(f"{words[0]}: {'Permission denied' if is_file else 'not found'}")
            if is_node(self.environment) and "/" not in words[0]:
                self.processes.notice(node_program_notice(words))
            return NOT_EXECUTABLE if is_file else NOT_FOUND
        self.is_last = is_last
        self._descend()
        try:
            code = yield from self._run_tool(program, words)
            notice = missing_file_notice(self.environment, self.files, words[1:]) if code else ""
            if notice := notice or etcd_data_notice(self.environment, words):
                self.processes.notice(notice)
            return code
        except BrokenPipe:
            return OF_SIGNAL + PIPE_SIGNAL
        finally:
            self._depth -= 1

    def _run_tool(self, tool: Tool, words: Sequence[str]) -> Program:
        """Runs a program or a built-in command, and reports its errors."""
        name = words[0].rpartition("/")[2]
        size = sum(map(len, words))
        yield from self.work.spend(len(words) + size // SCANNED_BYTES_PER_STEP)
        if (len(words) > ARGUMENTS_MAX or size > ARGUMENT_BYTES_MAX) and name not in WITHOUT_ARGUMENT_LIMIT:
            yield self.complaint(f"{words[0]}: Argument list too long")
            return NOT_EXECUTABLE
        try:
            return (yield from tool(self, words[1:]))
        except NotSimulatedError as error:
            is_assumed = bool(self.unknown)
            if name in self.programs.builtins:
                self.skip_construct(f"this use of the built-in {name}")
                is_assumed = self._lets_construct_succeed()
            elif self.supplied_language(words):
                self.skip(SkippedCode(f"this use of {name} is not simulated"))  # `name` is that of a simulated program.
            self.processes.notice(error.notice(name) + " Assuming exit code 0." * is_assumed)
            return 0 if is_assumed else 2
        except ToolError as error:
            problem, code = str(error), error.code
        except WriteError as error:
            problem, code = f"write error: {error}", 1
        except TooComplexError as error:
            problem, code = str(error), 2
        except (ValueError, ArithmeticError) as error:  # Python rejects a number, a date or a format of the user's.
            problem, code = f"invalid argument: {error}", 1
        yield Write(ERR, f"{name}: {problem}\n".encode())
        return code

    def supplied_language(self, words: Sequence[str]) -> str:
        """The language of the user's code that a command runs; "" if it runs none."""
        files = UserFiles(
            lambda path: self.files.has_text(self.path(path)),
            lambda path: self.files.entries(self.path(path)),
            has_input=isinstance(self.streams.get(0), Pipe),
        )
        language = supplied_language(words, files)
        is_interpreter = self.started_script and self.started_script in words[1:]
        return language or ("interpreted" if is_interpreter else "")

    def run_program(self, words: Sequence[str]) -> Program:
        """Runs a program, bypassing functions and built-ins."""
        return self._program(words, is_last=self.is_last)

    def start_program(self, words: Sequence[str]) -> Process:
        """Starts a program as a new process."""
        self.processes.check_fork(1)
        child = self._child()
        child.streams = dict(self.streams)
        return self.processes.start(child.run_program(words), child.streams, " ".join(words))

    def start_shell(self, name: str, words: Sequence[str]) -> Program:
        """Runs another shell as a child process, which inherits only exported variables."""
        child = self._child()
        child.name, child.functions, child.aliases, child.arrays, child.options = name, {}, {}, {}, {}
        child.variables, child.code, child.script_name = self.environment_variables(), 0, ""
        child.constants, child.is_in_function = frozenset(), False
        child.started_script = ""
        if self.is_last:
            child._successor = None
            self._successor = child
        return child.shell(words)

    def _call(self, function: Command, arguments: Sequence[str]) -> Program:
        before, self.arguments = self.arguments, list(arguments)
        outer, self.hidden = self.hidden, {}
        was_in_function, self.is_in_function = self.is_in_function, True
        try:
            return (yield from self._command(function))
        except Return as leaving:
            return leaving.code
        finally:
            self.arguments, self.is_in_function = before, was_in_function
            self.restore_shadowed(outer)

    # -- streams --------------------------------------------------------------------------------------

    def read_line(self) -> Generator[Effect, bytes | None, bytes]:
        """Reads a line from standard input or a pipe; empty at the end of input."""
        line = b""
        while part := (yield Read()):
            line += part
            if part.endswith(b"\n"):
                break
            if len(line) > KEPT_BYTES:
                yield from self.work.run_out_of_memory()
            yield from self.work.spend(len(line) // BYTES_PER_STEP // 8)
        return line

    def output_of_script(self, script: str) -> Expanded:
        """Runs a script and returns what it printed."""
        kept, before = Pipe(limit=NEVER), self.streams.get(OUT, OUT)
        kept.readers, self.streams[OUT] = 1, kept
        try:
            body = yield from self.parse(re.sub(r"^\s*<(?![<(])", "cat <", script))
            with self.work.holding(kept.size):
                self.code = yield from self._child().subshell(body)
        finally:
            self.streams[OUT] = before
        if kept.held_bytes > KEPT_BYTES:
            return NOT_KEPT
        return kept.take(whole=True).decode(errors="replace").rstrip("\n")
