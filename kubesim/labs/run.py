"""One run of a stage, as its script and its rules see it: a new cluster and the student's programs."""

import asyncio
import inspect
import re
import runpy
import sys
import threading
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import Future
from contextvars import Context, ContextVar, copy_context
from dataclasses import replace
from functools import partial
from types import ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any, overload

from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.history.recording.moments import FAULT, PROGRAM
from kubesim.labs.connection import Connection, stored_objects
from kubesim.labs.definition import CriRule, Lab, Rule, Stage, StudentProgram, Write
from kubesim.labs.errors import CRASH, ENDLESS_LOOP, NO_REQUESTS, POLLING, UNHANDLED_ERROR, LabError, RuleViolationError
from kubesim.labs.results import Crash
from kubesim.labs.run_log import RunLog
from kubesim.labs.submission import Submission
from kubesim.labs.watchdog import MESSAGE as ENDLESS_LOOP_MESSAGE
from kubesim.testing.operators.hosting.programs import Program, isolated_imports, program_factory
from kubesim.testing.test_run.errors import ExitError, MistakeError, PanicError

if TYPE_CHECKING:
    from kubesim.labs.student_executable import StudentExecutable

LAB = "lab"  # The actor of a script's steps in the timeline.
POLL_SECONDS = 0.25
ERROR_LENGTH_MAX = 400
CALLS_PER_SECOND_MAX = 10_000
# The end of the official client's ApiException. Its headers are long, and differ in every run.
API_RESPONSE = re.compile(r' HTTP response headers: .*?"message": ?"(.*?)", ?"(?:reason|details|code)".*')
IMPORTED_MODULE = "kubesim_lab_solution"  # The `__name__` of a file that `import_file` runs.

CURRENT: ContextVar[Run] = ContextVar("kubesim_lab_run")


class Run:
    """The argument of scripts and rules.

    Attributes:
        cluster: The running `SimCluster`.
        connection: Counts the programs' requests, and injects faults into their watches and writes.
        rules: The rules that judge each write. A script can add more.
        cri_rules: The same for calls to a container runtime.
        after_cri_call: Awaited before a CRI call that changes something returns, with its method and whether it failed.
        settings: The lab's settings, with the student's values.
        state: Free for a script and its rules to share.
        score: The measurements of the lab's `score` script, by name.
        submission: The student's files.
        must_keep_running: As in `Stage`. A script can change it, for a part of the stage.
    """

    cluster: SimCluster
    connection: Connection
    _context: Context

    def __init__(self, lab: Lab, stage: Stage, submission: Submission, *, is_built_in: bool = False) -> None:
        self.rules: list[Rule] = [*lab.rules, *stage.rules]
        self.cri_rules: list[CriRule] = [*lab.cri_rules]
        self.after_cri_call: list[Callable[[str, bool], Awaitable[None]]] = []
        self.settings = submission.settings
        self.state: dict[str, Any] = {}
        self.score: dict[str, str] = {}
        self.submission = submission
        self.must_keep_running = stage.must_keep_running
        self.crashes: list[Crash] = []  # Those that a fault explains.
        self.is_built_in = is_built_in  # The built-in components run instead of the student's programs.
        self.grace_seconds = 0.0  # Added to every deadline.
        self.replicas: dict[str, str] = {}  # By program: the name of a second replica that starts with it.
        self.error: BaseException | None = None  # What ended the run.
        self.last_crash: Exception | None = None
        self.started: list[str] = []  # The processes of the student's programs.
        self.on_started: dict[str, Callable[[], None]] = {}  # By process.
        self.log = RunLog(submission, lambda: self.now)
        self._last_exit = ""
        self._calls = Counter[int]()  # Of `call_blocking`, by virtual second.
        self._programs = {each.name: each for each in lab.programs_of(stage)}
        self._modules_before = set(sys.modules)

    def attach(self, cluster: SimCluster) -> None:
        """Called by the checker, in the run's main task, before the cluster boots."""
        self.cluster = cluster
        self.connection = Connection(cluster, self.submission, self._judge, self.fail)
        self._context = copy_context()

    # -- driving the cluster --------------------------------------------------------------------------

    @property
    def now(self) -> float:
        """The virtual seconds since the cluster booted."""
        return (self.cluster.sim.clock.now_ns() - self.cluster.booted_ns) / 1e9

    async def start(self, *names: str) -> None:
        """Starts the named programs, or all of them, and gives them one second to connect."""
        if self.submission.commands and not self._programs:
            raise LabError("the lab has an error: a stage has no program to start; check the names in its `programs`")
        for name in names or self._programs:
            self.start_replica(name, name)
            if name in self.replicas:
                self.start_replica(name, self.replicas[name])
        await asyncio.sleep(1)

    def start_replica(self, name: str, replica: str, *, host: str = "") -> None:
        """Starts the program `name` as the process `replica`, which is also its $HOSTNAME. `host` moves it."""
        definition = self._programs[name]
        definition = replace(definition, host=host or definition.host)
        if self.is_built_in:
            if definition.replaces in self.cluster.faults.targets():  # A controller is no separate process.
                self.connection.intercept(definition.replaces)
                self.cluster.faults.restart(definition.replaces)
            return
        self.connection.intercept(replica)
        self.note(f"starts {replica}")
        self.cluster.add(replica, partial(self._make_program, definition), host=definition.host)
        self.started.append(replica)
        if replica in self.on_started:
            self.on_started[replica]()

    def note(self, text: str) -> None:
        """Adds a step of the script to the timeline: `note("creates Pod web")`."""
        self.cluster.sim.trace.emit(PROGRAM, name=LAB, text=text, style="step")

    def note_fault(self, text: str) -> None:
        """Adds a fault that the script injects by itself to the timeline. After a fault, a program may crash."""
        verb, _, rest = text.partition(" ")
        self.cluster.sim.trace.emit(FAULT, verb=verb, name=rest)

    async def kubectl(self, command: str) -> list[str]:
        """Runs a kubectl command, notes it in the timeline, and returns the printed lines."""
        self.note(f"kubectl {command}")
        return await self.cluster.kubectl.run(command)

    async def wait(self, seconds: float) -> None:
        """Lets virtual time pass."""
        await asyncio.sleep(seconds)

    # -- checking -------------------------------------------------------------------------------------

    def objects(self, resource: Resource) -> list[Object]:
        """All objects of a resource, including the write that a rule is judging. Do not modify them."""
        return [stored.object for stored in stored_objects(self.cluster, resource)]

    def get(self, resource: Resource, key: str) -> Object | None:
        """One object, by "namespace/name" or "name", or None if it does not exist."""
        return next((each.object for each in stored_objects(self.cluster, resource) if each.key == key), None)

    async def within(self, seconds: float, rule: str, expected: str, problem: Callable[[], str | None]) -> None:
        """Waits until `problem()` returns nothing. If that takes longer than `seconds`, `rule` is broken.

        The message is "Expected within 10 s: EXPECTED. But PROBLEM."
        """
        seconds += self.grace_seconds
        deadline = self.now + seconds
        while True:
            await asyncio.sleep(POLL_SECONDS)
            if not (found := problem()):
                return
            if self.now >= deadline:
                raise self.missed_deadline(seconds, rule, expected, found)

    def missed_deadline(self, seconds: float, rule: str, expected: str, problem: str) -> RuleViolationError:
        """The error of `within`, for a script that keeps several deadlines at once."""
        return RuleViolationError(rule, f"Expected within {seconds:g} s: {expected}. But {problem}.{self._clues()}")

    async def expect_no_polling(self, seconds: float, reads_max: int) -> None:
        """Lets time pass. More than `reads_max` get, list and watch requests break the rule `polling`."""
        self.note(f"changes nothing for {seconds:g} s")
        before = self.connection.requests.copy()
        await asyncio.sleep(seconds)
        sent = self.connection.requests - before
        if (reads := sent["list"] + sent["get"] + sent["watch"]) > reads_max:
            message = f"Nothing changed for {seconds:g} s, but your program sent {reads} read requests."
            raise RuleViolationError(POLLING, f"{message} The limit is {reads_max}.")

    def fail(self, error: BaseException) -> None:
        """Ends the run from any task or thread, even if the caller catches all exceptions. The first error counts."""
        if self.error is None:
            self.error = error
            loop = self.cluster.sim.loop
            loop.call_soon(loop.call_exception_handler, {"message": "", "exception": error}, context=self._context)

    # -- for labs in which the student's code does not only use the API --------------------------------

    def import_file(self, name: str) -> SimpleNamespace:
        """Runs one of the student's files afresh, and returns its global names. It runs on the cluster's thread."""
        path = self.submission.directory / name
        if not path.is_file():
            raise LabError(f"there is no file {path}")
        self.unload_student_modules()
        with isolated_imports([str(path)], "", may_use_kopf=False):
            names = runpy.run_path(str(path), run_name=IMPORTED_MODULE)
            sys.modules[IMPORTED_MODULE] = ModuleType(IMPORTED_MODULE)
            vars(sys.modules[IMPORTED_MODULE]).update(names)
            modules = self._student_modules()
        # Until the run ends, the student's functions can import modules, and `pickle` can find their classes.
        sys.modules.update(modules)
        sys.path = [*sys.path, str(path.parent)]
        return SimpleNamespace(**names)

    def caller_location(self) -> str:
        """The student's line that called the current function, as `file.py:12`."""
        return self.submission.location_in_stack(inspect.currentframe())

    @overload
    def call_blocking[Result](self, function: Callable[[], Awaitable[Result]]) -> Result: ...

    @overload
    def call_blocking[Result](self, function: Callable[[], Result]) -> Result: ...

    def call_blocking[Result](self, function: Callable[[], Awaitable[Result] | Result]) -> Result:
        """Called in a thread of a student's program: runs `function` in the cluster, and blocks until it is done."""
        outcome = Future[Result]()
        is_done = threading.Event()

        async def call() -> None:
            try:
                self._count_call()
                result = function()
                outcome.set_result(await result if isinstance(result, Awaitable) else result)
            except RuleViolationError as violation:
                violation.location = violation.location or location
                self.fail(violation)
                return
            except Exception as error:
                outcome.set_exception(error)
            is_done.set()

        location = self.caller_location()
        task = self.cluster.sim.loop.create_task(call(), context=self._context.copy())
        try:
            is_done.wait()
        finally:
            task.cancel()  # The program may have been killed.
        return outcome.result()

    def _count_call(self) -> None:
        """The watchdog misses a loop of such calls, because the thread waits for each of them."""
        second = int(self.now)
        self._calls[second] += 1
        if self._calls[second] > CALLS_PER_SECOND_MAX:
            raise RuleViolationError(ENDLESS_LOOP, ENDLESS_LOOP_MESSAGE)

    # -- the student's programs -----------------------------------------------------------------------

    def _make_program(self, definition: StudentProgram, client: Client) -> Program | StudentExecutable:
        is_python = definition.name not in self.submission.executables
        try:
            made = self._make_python(definition, client) if is_python else self._make_executable(definition, client)
        except MistakeError as error:
            raise LabError(f"cannot start {definition.name}: {error.args[0]}") from None
        made.on_output = partial(self.log.write, client.name)
        made.on_exit = partial(self._program_exited, client.name)
        return made

    def _make_executable(self, definition: StudentProgram, client: Client) -> StudentExecutable:
        from kubesim.labs.student_executable import StudentExecutable  # It needs aiohttp.

        executable = self.submission.executables[definition.name]
        return StudentExecutable(client, executable, definition.env, self.submission)

    def _make_python(self, definition: StudentProgram, client: Client) -> Program:
        directory = self.submission.directory / definition.directory
        environment = {"PYTHONPATH": str(directory), "NODE_NAME": definition.host, **definition.env}
        made = program_factory(self.submission.commands[definition.name], environment)(client)
        made.has_terminal = False
        made.may_use_kopf = False
        made.on_send = self.connection.note_sender
        made.on_start = self.unload_student_modules
        return made

    def unload_student_modules(self) -> None:
        """A new process imports its own modules, even if a running one has loaded modules with the same names."""
        for name in self._student_modules():
            del sys.modules[name]

    def _student_modules(self) -> dict[str, ModuleType]:
        return {
            name: sys.modules[name]
            for name in sys.modules.keys() - self._modules_before
            if self.submission.owns(getattr(sys.modules[name], "__file__", None) or "")
            and name.partition(".")[0] != "kubesim"
        }

    def _program_exited(self, process: str, error: Exception | None) -> None:
        """A program may exit and be restarted, but an exception that no fault explains is a bug."""
        has_sent_request = process in self.connection.senders
        self.connection.senders.discard(process)
        if error is not None and not isinstance(error, ExitError):
            self.log.write_traceback(error)
        follows_fault = any(record.event == FAULT for record in self.cluster.sim.trace.records)
        if follows_fault and self.must_keep_running:
            self.fail(unhandled_error(error, self.submission))
        if error is None:
            self._last_exit = f"Your program exited at {self.now:g} s, and is restarted 10 s after each exit."
            if not has_sent_request and not (follows_fault and self.connection.requests):  # A fault can block it.
                self.fail(RuleViolationError(NO_REQUESTS, "Your program exited without sending a request."))
            return
        crash = crash_violation(error, self.submission)
        self.last_crash = error
        self._last_exit = crash.message
        if follows_fault:
            self.crashes.append(Crash(crash.message, crash.location))
        else:
            self.fail(crash)

    def _judge(self, write: Write) -> None:
        if not self.is_built_in:
            apply_rules(self.rules, self, write)

    def _clues(self) -> str:
        """What may explain a missed deadline."""
        clues = [self._last_exit]
        if self.connection.last_error:
            clues.append(f"The last failed request: {self.connection.last_error}")
        return "".join(f"\n{clue}" for clue in clues if clue)


def current_run() -> Run:
    """The run that the calling code belongs to. It also works in the threads of a student's program."""
    run = CURRENT.get(None)
    if run is None:
        raise LabError("this works only inside a lab: run your program with `kubesim lab check`")
    return run


def apply_rules[Change](rules: Sequence[Callable[[Run, Change], None]], run: Run, change: Change) -> None:
    """Calls each rule with a write or a CRI call."""
    for rule in tuple(rules):
        if inspect.iscoroutinefunction(rule):  # Calling it would check nothing.
            raise LabError("the lab has an error: a rule must be defined with `def`, not `async def`")
        rule(run, change)


def crash_violation(error: BaseException, submission: Submission) -> RuleViolationError:
    """Reports an exception in the student's code."""
    if isinstance(error, PanicError):
        return RuleViolationError(CRASH, f"Your program crashed with {error.message}", error.location)
    if isinstance(error, ExitError):
        status = f'the message "{error.status}"' if isinstance(error.status, str) else error.status
        return RuleViolationError(CRASH, f"Your program exited with {status}.")
    message = f"Your program crashed with {describe_error(error)}"
    return RuleViolationError(CRASH, message, submission.location_of_error(error))


def unhandled_error(error: Exception | None, submission: Submission) -> RuleViolationError:
    """Reports a crash or an exit in a stage whose task is to handle an error."""
    task = "In this stage it must handle errors and keep running."
    if error is None:
        return RuleViolationError(UNHANDLED_ERROR, f"Your program exited. {task}")
    crash = crash_violation(error, submission)
    return RuleViolationError(UNHANDLED_ERROR, f"{crash.message}\n{task}", crash.location)


def describe_error(error: BaseException) -> str:
    """An exception's type and message in one line."""
    summary = " ".join(str(error).split())
    summary = API_RESPONSE.sub(lambda match: ": " + re.sub(r'\\+"', '"', match[1]), summary)
    if len(summary) > ERROR_LENGTH_MAX:
        summary = f"{summary[:ERROR_LENGTH_MAX]} …"
    return f"{type(error).__name__}: {summary}".removesuffix(": ")
