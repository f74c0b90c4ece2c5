"""The `python` command: `-c`, a script file, `-m http.server`, `-m pip install` and `--version`.

If the interpreter does not support a program, the log gives the reason, and the container keeps running or, where an
exit is expected, completes. Not supported: the interactive prompt, other modules with `-m`.
"""

import re
import sys
from collections.abc import Generator, Sequence
from functools import cache
from importlib.util import find_spec
from itertools import takewhile
from typing import NamedTuple

from kubesim.containers.known_images import KnownImage
from kubesim.containers.program import ENDS, ERR, MOMENT_SECONDS, OUT, SERVES, Effect, Program, Sleep, Write
from kubesim.containers.python.modules import (
    failing_import,
    imports_beyond_image,
    is_complete,
    is_in_container,
    is_in_image,
    python_version,
)
from kubesim.containers.python.pip import pip
from kubesim.containers.python.source import Import, missing_module
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import input_of
from kubesim.containers.supplied_code import SkippedCode, not_interpreted
from kubesim.extras import EXTRAS, install_instruction
from kubesim.sim.loop import IS_IN_BROWSER

NAMES = ("python", "python3")
OPTIONS = re.compile(r"-[BEIOqsSu]*c?")  # Apart from -c, they do not change what a program does here.
WEB_FRAMEWORK = re.compile(r"\b(?:bottle|flask|uvicorn)\b.*\brun\(", re.DOTALL)


class NotRun(NamedTuple):
    """Why a program is not run. The log shows `detail`, which may quote the program or its values."""

    detail: str
    code: SkippedCode = not_interpreted("Python")


def code_in(words: Sequence[str]) -> str | None:
    """The code passed with `-c`; None if there is none."""
    rest = list(words)
    while rest and rest[0].startswith("-") and not rest[0].startswith("--"):
        if rest[0].endswith("c"):
            return rest[1] if len(rest) > 1 else ""
        rest.pop(0)
    return None


def is_runnable(known: KnownImage | None, words: Sequence[str]) -> bool:
    """Whether the command line alone suggests that the program runs, or fails at an import. A file is checked later."""
    if "-m" in words:
        return _installs(words)
    code = code_in(words) or ""
    if imports_beyond_image(known, code):
        return True
    module = missing_module(code)
    return not module or not is_in_image(known, module)


def why_not_runnable(words: Sequence[str]) -> SkippedCode:
    """The reason for a user's program that is not `is_runnable`."""
    module = missing_module(code_in(words) or "")
    return _needs(module) if module else not_interpreted("Python")


def _needs(module: str) -> SkippedCode:
    """Names only a standard module, because any other name is text of the user's."""
    package = module.partition(".")[0]
    is_standard = package in sys.stdlib_module_names
    return SkippedCode(f"it needs the module {package}" if is_standard else "it needs a module that is not simulated")


def reads_file(words: Sequence[str]) -> bool:
    """Whether the program is in a file."""
    return code_in(words) is None and any(not word.startswith("-") for word in words) and "-m" not in words


def starts_web_framework(words: Sequence[str]) -> bool:
    """Whether the code after `-c` starts the server of a well-known package."""
    return WEB_FRAMEWORK.search(code_in(words) or "") is not None


def _installs(words: Sequence[str]) -> bool:
    return list(words[:2]) == ["-m", "pip"] and "install" in words


def python(shell: Shell, words: Sequence[str]) -> Program:
    """Runs a program."""
    if words and words[0] in ("-V", "--version"):
        yield Write(OUT, f"Python {python_version(shell.environment.known)}\n".encode())
        return 0
    if _installs(words):
        return (yield from pip(shell, words[2:]))
    if "-m" in words:
        return (yield from _without(shell, words, NotRun("this use of -m is not supported")))
    options = list(takewhile(lambda word: word.startswith("-"), words))
    if option := next((word for word in options if not OPTIONS.fullmatch(word)), ""):
        return (yield from _without(shell, words, NotRun(f"the option {option} is not simulated")))
    code = code_in(words)
    name = "<string>"
    if code is None:
        files = [word for word in words if not word.startswith("-")]
        if not files or "-" in options:
            if shell.is_terminal or not isinstance(shell.streams.get(0, 0), int):
                raise NotSimulatedError("a program on standard input", "Use `python -c` or a file.")
            return 0  # An interactive interpreter without input exits.
        name = files[0]
        data, problem = input_of(shell, name)
        if problem and is_complete(shell.environment.known) and not shell.files.may_be_there(shell.path(name)):
            where = shell.path(name)
            yield Write(ERR, f"python: can't open file '{where}': [Errno 2] {problem}\n".encode())
            return 2
        if problem:
            return (yield from _without(shell, words, NotRun(f"the content of {name} is unknown")))
        code = data.decode(errors="replace")
    if not code.strip():
        return 0
    result = yield from _run(shell, code, name)
    return (yield from _without(shell, words, result)) if isinstance(result, NotRun) else result


@cache
def has_interpreter() -> bool:
    """Whether Monty is installed. It has no wheels for Windows on Arm, and no conda package."""
    return find_spec("pydantic_monty") is not None


def _run(shell: Shell, code: str, name: str) -> Generator[Effect, bytes | None, int | NotRun]:
    """Returns the program's exit code, or why it cannot be run."""
    if failing := failing_import(shell, name, code):
        yield Write(ERR, _traceback(failing, code, name).encode())
        return 1
    module = missing_module(code)
    if module and is_in_container(shell, name, module):
        return NotRun(f"it needs the module {module}", _needs(module))
    if IS_IN_BROWSER:
        why = "the browser version has no interpreter for it"
        return NotRun(why, SkippedCode(why, "use an installed kubesim"))
    if not has_interpreter():
        why = "it needs the `python` extra"
        return NotRun(why, SkippedCode(why, install_instruction(EXTRAS["python"])))
    from kubesim.containers.python.process import PythonProcess, UnsupportedProgramError

    try:
        return (yield from PythonProcess(shell, code, name).main())
    except UnsupportedProgramError as error:
        return NotRun(str(error))


def _traceback(failing: Import, code: str, name: str) -> str:
    statement = code.splitlines()[failing.line - 1].strip()
    return (
        f'Traceback (most recent call last):\n  File "{name}", line {failing.line}, in <module>\n    {statement}\n'
        f"ModuleNotFoundError: No module named '{failing.module.partition('.')[0]}'\n"
    )


def _without(shell: Shell, words: Sequence[str], not_run: NotRun) -> Program:
    """Logs why a program is not run, and behaves like an unknown program."""
    if shell.supplied_language(("python", *words)):
        shell.skip(not_run.code)
    shell.files.has_unknown_writer = True
    why = "; ".join(filter(None, (not_run.detail, not_run.code.remedy)))
    yield Write(ERR, f"kubesim: this Python program cannot be simulated: {why}\n".encode())
    if shell.unknown == SERVES:
        yield Sleep(None)
    yield Sleep(MOMENT_SECONDS if shell.unknown == ENDS else 0.0)
    return 0 if shell.unknown else 1
