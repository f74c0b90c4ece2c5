"""The consequences of running a Python operator in kubesim's interpreter: its packages, and its loaded modules."""

import os
import re
import shutil
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from pathlib import Path
from types import ModuleType

from kubesim.testing.test_run.errors import MistakeError

TESTING = Path(__file__).parents[2]
PACKAGE = TESTING.parent
SHEBANG = re.compile(rb"#! *(?:\S*/env +)?(\S*python[\d.]*)\s")
ANY_VERSION = ("python", "python3", "python{}.{}".format(*sys.version_info))
TEST_RUNNERS = ("unittest", "pytest")
SAME_ENVIRONMENT = "install kubesim in the operator's environment and run it from there"
CHILD_PROCESS = "run the operator as a child process in paced time with executable(COMMAND)"


def other_interpreter_notice(name: str) -> str:
    """Says that the interpreter which a shell would use for this program is not used; "" if it is kubesim's."""
    other = other_interpreter(name)
    if not other:
        return ""
    return (
        f"{other} is not used: a Python operator runs in kubesim's interpreter, {sys.executable}, with the packages "
        f"installed there. To use that environment, {SAME_ENVIRONMENT}, or {CHILD_PROCESS}."
    )


def other_interpreter(name: str) -> str:
    """The interpreter or script that a command's first word selects, if it is outside kubesim's environment."""
    found = shutil.which(name) or name
    with suppress(OSError), open(found, "rb") as file:
        if shebang := SHEBANG.match(file.readline(1000)):
            name = os.fsdecode(shebang[1])
            found = shutil.which(name) or name
    if name.endswith(".py"):
        return ""
    environment = virtual_environment_of(Path(found))
    if environment is not None:
        return "" if environment == Path(sys.prefix).resolve() else found
    if name == Path(name).name:  # A name from the PATH, as when kubesim's virtual environment is not activated.
        is_other_version = name.startswith("python") and name.removesuffix(".exe") not in ANY_VERSION
        return found if is_other_version else ""
    is_own = sys.prefix == sys.base_prefix and Path(found).resolve() == Path(sys.executable).resolve()
    return "" if is_own else found


def virtual_environment_of(program: Path) -> Path | None:
    """The virtual environment that contains a program. Its interpreter is a symlink, which must not be followed."""
    prefix = program.absolute().parent.resolve().parent
    return prefix if program.is_file() and (prefix / "pyvenv.cfg").is_file() else None


def check_imports(failure: BaseException) -> None:
    """Raises an error if a Python program has failed at an import, also in a thread or in a kopf handler."""
    error = failure.__cause__ if isinstance(failure, AssertionError) else failure
    if not isinstance(error, ImportError):
        return
    frames = [each for each in traceback.extract_tb(error.__traceback__) if not each.filename.startswith("<")]
    importer = Path(frames[-1].filename) if frames else TESTING
    if importer.is_relative_to(PACKAGE) and not importer.is_relative_to(TESTING):
        raise MistakeError(
            f"kubesim cannot import a package that it needs: {error}\nThe operator's packages have probably "
            f"replaced it with an older version. Install kubesim again, or {CHILD_PROCESS}."
        ) from error
    where = "" if importer.is_relative_to(TESTING) else f" ({frames[-1].filename}:{frames[-1].lineno})"
    raise MistakeError(
        f"the operator fails with {type(error).__name__}: {error}{where}\nA Python operator runs in kubesim's "
        f"interpreter, {sys.executable}. Install its dependencies there, or {SAME_ENVIRONMENT}. If their versions "
        f"conflict with kubesim's, {CHILD_PROCESS}."
    ) from error


class HiddenTestRunners:
    """Hides unittest and pytest from a program, because many programs load no configuration if they find them."""

    def __init__(self) -> None:
        import_module("time_machine")  # It imports both.
        self._outer = modules_of_test_runners()
        self._own: dict[str, ModuleType] = {}  # If the program imports them itself.
        self._is_installed = False

    @contextmanager
    def installed(self) -> Iterator[None]:
        """Hides them for one turn of the program's threads."""
        if self._is_installed:  # A new thread takes its first turn inside that of the thread that starts it.
            yield
            return
        self._is_installed = True
        outer = {name: sys.modules.pop(name) for name in self._outer if name in sys.modules}
        sys.modules.update(self._own)
        try:
            yield
        finally:
            self._is_installed = False
            if any(name in sys.modules for name in TEST_RUNNERS):
                self._own = {name: sys.modules.pop(name) for name in modules_of_test_runners()}
            sys.modules.update(outer)


def modules_of_test_runners() -> list[str]:
    """The names of their loaded modules."""
    return [name for name in sys.modules if name.partition(".")[0] in TEST_RUNNERS]
