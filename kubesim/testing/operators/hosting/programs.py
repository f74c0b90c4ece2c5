"""Runs an unmodified Python program as the operator, with any client library, in virtual time.

Use `simulate(operator="kopf run -A my_operator.py")` or `cluster.add("mine", program("python -m my_operator"))`.

The program runs in its own main thread in a `Container`. Its modules are reloaded at every start, so a crash clears its
memory. When it exits it is restarted, as by a kubelet: exiting is a valid way to handle an error.
Its output, exits and restarts are recorded in the trace.
"""

import asyncio
import inspect
import logging
import os
import re
import runpy
import sys
import textwrap
from collections.abc import Callable, Collection, Coroutine, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial
from importlib.metadata import EntryPoint, entry_points
from importlib.util import find_spec
from io import StringIO
from itertools import pairwise
from pathlib import Path
from threading import Thread
from typing import TYPE_CHECKING, Any

from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.history.recording.moments import PROGRAM
from kubesim.private_names.operator_libraries import kopf_functions, mark_closed
from kubesim.sim import Simulation
from kubesim.sim.threads import Call
from kubesim.system.worker_main import RECIPE
from kubesim.testing.conditions.over_time import present
from kubesim.testing.operators.hosting.client_defaults import ClientDefaults
from kubesim.testing.operators.hosting.commands import (
    INTERPRETER,
    KUBECONFIG,
    check_cluster_access,
    is_file_or_url,
    parse_command,
    with_placeholder,
)
from kubesim.testing.operators.hosting.container import Container, account_folder
from kubesim.testing.operators.hosting.interpreters import HiddenTestRunners, other_interpreter_notice
from kubesim.testing.operators.hosting.program_output import ProgramOutput
from kubesim.testing.test_run.errors import ExitError, MistakeError

if TYPE_CHECKING:
    import kopf

RESTART_SECONDS = 10.0
# SHORT_LIVES_MAX consecutive failures, each within SHORT_SECONDS of the start, are a crash loop.
SHORT_SECONDS = 5.0
SHORT_LIVES_MAX = 4
ERROR_LENGTH_MAX = 160
STANDARD_LIBRARY = (os.path.dirname(os.__file__), os.path.join(sys.base_prefix, "DLLs"))
PYTHON_OPTIONS = re.compile(r"-[bBEIOPqsu]*(?P<last>m|[WX].*|)")

Make = Callable[..., "Program"]


def program(
    command: str | Sequence[str] | Callable[[], object],
    *,
    env: Mapping[str, str] | None = None,
    allow_external: Collection[str] = (),
) -> Make:
    """Creates an operator from a command or from a function without parameters. `env` adds environment variables.

    A command is `python FILE`, `python -m MODULE`, or the script of an installed package, such as `kopf run`. It
    runs in this interpreter, whichever one it names. `allow_external` lists the values that may name another system,
    such as a mock's URL in `--master=URL`.
    """
    made = program_factory(command, dict(env or {}), allow_external)
    return with_recipe(made, partial(program, command, env=env, allow_external=allow_external))


def program_factory(
    command: str | Sequence[str] | Callable[[], object],
    variables: dict[str, str],
    allowed: Collection[str] | None = None,
) -> Make:
    """Parses a command. Its leading assignments are added to `variables`."""
    assigned, words = ({}, []) if callable(command) else parse_command(command)
    words = [with_placeholder(word) for word in words]
    variables = {name: with_placeholder(value) for name, value in (variables | assigned).items()}
    check_cluster_access(words, variables, is_file_or_url, allowed)
    if callable(command):
        name = getattr(command, "__name__", "operator")
        return operator_factory(name, command, [name], variables)
    notice = other_interpreter_notice(words[0])
    if INTERPRETER.fullmatch(Path(words[0]).name):
        words = without_python_options(words[1:])
    files, modules = sources_of(words)
    main: Callable[[], object]
    if words[:1] == ["-m"] and modules:
        main = partial(runpy.run_module, words[1], run_name="__main__", alter_sys=True)
    elif words and words[0].endswith(".py"):
        main = partial(runpy.run_path, str(files[0]), run_name="__main__")
    elif words and (scripts := entry_points(group="console_scripts", name=Path(words[0]).name)):
        main = partial(run_script, next(iter(scripts)))
    else:
        raise MistakeError(
            f'"{command}" is not a Python program: use `python FILE.py`, `python -m MODULE` or the script of an '
            "installed package; use `executable` for other programs"
        )
    name = next(iter([*(file.stem for file in files), *modules[-1:], Path(words[0]).name]))
    return operator_factory(name, main, words, variables, notice)


def run_script(script: EntryPoint) -> object:
    """Calls the function of an installed script, which may return its exit code."""
    result = script.load()()
    if isinstance(result, int | str):
        sys.exit(result)
    return result


def without_python_options(words: list[str]) -> list[str]:
    """Skips options such as -u, which cannot change an interpreter that is already running."""
    while words and (options := PYTHON_OPTIONS.fullmatch(words[0])):
        if options["last"] == "m":
            return ["-m", *words[1:]]
        words = words[2:] if options["last"] in ("W", "X") else words[1:]
    return words


def kopf_operator(handlers: str | Path | kopf.OperatorRegistry, **options: Any) -> Make:
    """Creates an operator from the kopf handlers in a file or a registry. `options` are passed to `kopf.operator`."""
    import kopf

    files = [str(Path(handlers).resolve())] if isinstance(handlers, str | Path) else []
    where: dict[str, Any] = {} if {"namespaces", "clusterwide"} & options.keys() else {"clusterwide": True}
    if not isinstance(handlers, str | Path):  # Unlike the default registry, it has no way to log in.
        kopf.on.login(registry=handlers, id="kubesim")(kopf.login_with_kubeconfig)
        where["registry"] = handlers

    def main() -> object:
        for file in files:
            runpy.run_path(file)
        return kopf.operator(**{"standalone": True, **where, **options})

    made = operator_factory(Path(files[0]).stem if files else "kopf-operator", main, ["kopf", "run", *files], {})
    return with_recipe(made, partial(kopf_operator, files[0] if files else handlers, **options))


def with_recipe(made: Make, recipe: Callable[[], Make]) -> Make:
    """Notes how a worker process can create the same factory, which cannot be pickled."""
    setattr(made, RECIPE, recipe)
    return made


def operator_factory(
    name: str, main: Callable[[], object], words: Sequence[str], variables: Mapping[str, str], notice: str = ""
) -> Make:
    """Returns the factory that `simulate` and `SimCluster.add` call at each start, with the client as last argument."""

    def operator(*arguments: Simulation | Client) -> Program:
        client = arguments[-1]
        assert isinstance(client, Client), "both pass one"
        made = Program(client, main, words, variables)
        made.notice = notice
        return made

    operator.__name__ = name
    vars(operator)["notice"] = notice
    return operator


class Program:
    """Runs a program and restarts it whenever it exits, until cancelled."""

    def __init__(
        self, client: Client, main: Callable[[], object], words: Sequence[str], variables: Mapping[str, str]
    ) -> None:
        self._cluster = present()
        self.informers = Informers(self._cluster.sim, client)  # None: it has its own.
        self.handlers = KopfHandlers()
        self.has_terminal = True  # Whether it uses the real standard streams, besides the trace.
        self.notice = ""  # Says that the command names another interpreter.
        self.may_use_kopf = True  # Preparing for kopf imports it, which takes a second.
        self.on_send: Callable[[bytes], None] | None = None  # See `Container`.
        self.on_output: Callable[[str], None] | None = None
        self.on_start: Callable[[], None] | None = None
        self.on_exit: Callable[[Exception | None], None] | None = None
        self._client = client
        self._main = main
        self._words = words
        self._variables = variables

    async def run(self) -> None:
        """Raises the program's error if it exits before its first request, or is in a crash loop."""
        HANDLERS.set(self.handlers)
        clock = self._cluster.sim.clock
        short_lives = 0
        if self.notice and self.has_terminal:
            self._record(self.notice, "warning")
        while True:
            container = Container(self._cluster, self._client)
            began = clock.now()
            container.arguments = [with_kubeconfig(word) for word in self._words[self._words[0] == "-m" :]]
            container.environment = {name: with_kubeconfig(value) for name, value in self._variables.items()}
            container.on_send = self.on_send
            self._capture_output(container)
            if self.on_start is not None:
                self.on_start()
            error = await self._run_once(container)
            self._record(describe_exit(error), "warning")
            if self.on_exit is not None:
                self.on_exit(error)
            short_lives = short_lives + 1 if error is not None and clock.now() - began < SHORT_SECONDS else 0
            if container.http_server is None or short_lives >= SHORT_LIVES_MAX:
                raise error or MistakeError(f"{self._client.name} exited without a request; is its main code missing?")
            await asyncio.sleep(RESTART_SECONDS)
            self._record("is restarted", "change")

    def _record(self, text: str, style: str) -> None:
        self._cluster.sim.trace.emit(PROGRAM, name=self._client.name, text=text, style=style)

    def _capture_output(self, container: Container) -> None:
        for name in ("stdout", "stderr"):
            output = ProgramOutput(getattr(sys, name), partial(self._record, style="output"), echoes=self.has_terminal)
            output.on_text = self.on_output
            container.streams[name] = output
            container.at_end.callback(output.end)
            container.at_end.callback(remove_log_handlers, output)
        if not self.has_terminal:
            container.streams["stdin"] = StringIO()

    async def _run_once(self, container: Container) -> Exception | None:
        """Runs the program once, and returns the error that ended it."""
        is_reloaded = any(sources_of(self._words))
        defaults = ClientDefaults()
        container.client_defaults = defaults
        container.main_globals = getattr(self._main, "__globals__", {})
        container.hidden_modules = HiddenTestRunners()

        def main() -> None:
            if not is_reloaded:  # A function may rely on a configuration that was loaded when its module was imported.
                defaults.inherit()
            error = outcome_of(self._main)
            if error is None:
                container.join()
            container.end(error)

        with isolated_imports(self._words, self._variables.get("PYTHONPATH", ""), may_use_kopf=self.may_use_kopf):
            async with container.entered(OF_LIBRARIES | kopf_patches()):
                Thread(target=main, name="MainThread").start()
                return await container.ended


def remove_log_handlers(output: ProgramOutput) -> None:
    """Removes the handlers that write to the output of a program that has ended, so that its next start adds them."""
    for logger in list(logging.root.manager.loggerDict.values()):
        if isinstance(logger, logging.Logger):
            logger.handlers = [each for each in logger.handlers if getattr(each, "stream", None) is not output]


def with_kubeconfig(word: str) -> str:
    """Replaces the placeholder with the path of the simulated cluster's kubeconfig."""
    return word.replace(KUBECONFIG, str(account_folder() / "kubeconfig"))


def describe_exit(error: Exception | None) -> str:
    """The narration of a program's exit."""
    if error is None:
        return "exits"
    if isinstance(error, ExitError):
        return f"exits with {error.status}"
    summary = textwrap.shorten(str(error), ERROR_LENGTH_MAX, placeholder=" …")
    return f"crashes with {type(error).__name__}: {summary}".removesuffix(": ")


def outcome_of(main: Callable[[], object]) -> Exception | None:
    """Calls a main function, which may be a coroutine function."""
    try:
        if inspect.iscoroutine(work := main()):
            with asyncio.Runner() as runner:
                runner.run(work)
    except SystemExit as error:
        return ExitError(error.code) if error.code else None
    except Exception as error:
        return error
    return None


def sources_of(words: Sequence[str]) -> tuple[list[Path], list[str]]:
    """The files and the modules that a command names."""
    files = [Path(word).resolve() for word in words if word.endswith(".py") and not word.startswith("-")]
    for file in files:
        if not file.is_file():
            raise MistakeError(f"there is no file {file}")
    modules = [name for flag, name in pairwise(words) if flag in ("-m", "--module")]
    return files, modules + [word.removeprefix("--module=") for word in words if word.startswith("--module=")]


@cache
def script_modules(program_name: str) -> list[str]:
    """The module of an installed package's script; none if there is no such script."""
    return [each.module for each in entry_points(group="console_scripts", name=Path(program_name).name)]


@contextmanager
def isolated_imports(words: Sequence[str], python_path: str, *, may_use_kopf: bool) -> Iterator[None]:
    """On exit, unloads the program's modules and resets its kopf handlers and logging configuration."""
    files, modules = sources_of(words)
    folders = [str(file.parent) for file in files] + [str(Path.cwd())] * bool(modules)
    folders += [str(Path(each).resolve()) for each in python_path.split(os.pathsep) if each]
    packages = {name.partition(".")[0] for name in (*modules, *script_modules(words[0]))} - {"kopf", "kubesim"}
    with ExitStack() as undoing:
        if may_use_kopf and find_spec("kopf") and (files or modules or packages):
            import kopf

            undoing.callback(kopf.set_default_registry, before := kopf.get_default_registry())
            kopf.set_default_registry(type(before)())
        undoing.callback(setattr, logging.root, "handlers", logging.root.handlers.copy())
        undoing.callback(logging.root.setLevel, logging.root.level)
        undoing.callback(setattr, sys, "path", sys.path)
        sys.path = [*folders, *sys.path]
        project = (*folders, os.getcwd()) if files else tuple(folders)
        known = set(sys.modules)
        try:
            yield
        finally:
            for name in sys.modules.keys() - known:
                top = name.partition(".")[0]
                file = getattr(sys.modules[name], "__file__", None) or ""
                if top in packages or (file.startswith(project) and not is_library(file) and top != "kubesim"):
                    unload(name)


def is_library(file: str) -> bool:
    """Whether a source file belongs to Python or to an installed package."""
    return "-packages" in file or file.startswith((*STANDARD_LIBRARY, "<frozen"))


def unload(name: str) -> None:
    """Also removes a module from its package, which stays loaded if it has no `__init__.py`."""
    del sys.modules[name]
    package, _, attribute = name.rpartition(".")
    variables = getattr(sys.modules.get(package), "__dict__", {})
    if not variables.get("__file__"):
        variables.pop(attribute, None)


class KopfHandlers:
    """Tracks failing handlers. kopf logs their exceptions and retries forever, so they would not fail a test."""

    def __init__(self) -> None:
        self.failing: dict[str, Exception] = {}  # The last error of each handler that has never succeeded.
        self.is_started = False  # Whether the program has started kopf.
        self._answered: set[str] = set()  # Only used for membership tests.

    @property
    def has_run(self) -> bool:
        """Whether kopf has called a handler successfully."""
        return bool(self._answered)

    async def invoke(self, real: Call, **named: Any) -> Any:
        """Calls a handler as kopf does, and notes how that went."""
        name = named["handler"].id
        try:
            result = await real(**named)
        except Exception as error:
            kopf = sys.modules["kopf"]
            is_answer = isinstance(error, kopf.TemporaryError | kopf.PermanentError)  # A handler answers with these.
            if not is_answer and name not in self._answered:
                self.failing[name] = error
            raise
        self.failing.pop(name, None)
        self._answered.add(name)
        return result


def connector(container: Container, real: Call, made: object, *arguments: Any, **named: Any) -> None:
    """Closes an aiohttp pool with its process, so that it does not cause a warning in a later test."""
    real(made, *arguments, **named)
    container.at_end.callback(mark_closed, made)


def register(container: Container, real: Call, registry: Any, metric: object) -> None:
    """Unregisters a metric with its process, because the next start defines it again."""
    real(registry, metric)

    @container.at_end.callback
    def unregister() -> None:
        with suppress(KeyError):  # The program has unregistered it.
            registry.unregister(metric)


def register_at_exit(_: Container, real: Call, function: Any, /, *arguments: Any, **named: Any) -> Any:
    """Drops the program's own exit handlers. They would run outside the container, with the user's real kubeconfig."""
    handler = function.func if isinstance(function, partial) else function
    is_own = hasattr(handler, "__code__") and not is_library(handler.__code__.co_filename)
    return function if is_own else real(function, *arguments, **named)


def start_kopf(_: Container, real: Call, **named: Any) -> Any:
    """Records that the program is built on kopf."""
    HANDLERS.get().is_started = True
    return real(**named)


def spawn(container: Container, real: Call, scheduler: object, coro: Coroutine[Any, Any, Any], **named: Any) -> Any:
    """Closes a coroutine that is still in kopf's queue when the process is killed, so that it causes no warning."""
    container.at_end.callback(lambda: inspect.getcoroutinestate(coro) == inspect.CORO_CREATED and coro.close())
    return real(scheduler, coro, **named)


def kopf_patches() -> dict[str, Call]:
    """The patches for the internals of kopf that the imported version has."""
    return {place: OF_KOPF[name] for name, place in kopf_functions().items()}


OF_LIBRARIES: dict[str, Call] = {
    "aiohttp:BaseConnector.__init__": connector,
    "atexit:register": register_at_exit,
    "prometheus_client:CollectorRegistry.register": register,
}
HANDLERS: ContextVar[KopfHandlers] = ContextVar("kubesim_kopf_handlers")
OF_KOPF: dict[str, Call] = {
    "invoke_handler": lambda _, real, **named: HANDLERS.get().invoke(real, **named),
    "spawn_tasks": start_kopf,
    "spawn": spawn,
}
