"""The errors that kubesim raises in a test. Their messages are complete, so failures show no traceback."""

import sys
import traceback
from collections.abc import Collection

from kubesim.api.stored import NotADictError
from kubesim.kubectl import ManifestError
from kubesim.private_names import UnsupportedVersionError
from kubesim.sim.tasks import origin_of
from kubesim.testing.test_run.evidence import NoVerdictError
from kubesim.testing.test_run.own_errors import is_error_in_test, is_mistyped_command

BROKEN_INVARIANTS = "broken invariants:"
DRAWING_OPTIONS = '@given(cluster_options=st.fixed_dictionaries({"nodes": st.integers(1, 5)}))'
PARSERS = ("msgspec", "pydantic", "yaml")  # The libraries that kubesim calls with a test's values.


class BrokenInvariantError(AssertionError):
    """An invariant of the cluster or the operator was violated."""

    claim = ""  # What a test's condition states.
    cause = ""  # If the check knows why it has failed.
    fix = ""
    traffic_reads: dict[str, float] | None = None  # At the failure. Other conditions can read more in that instant.


class MistakeError(AssertionError):
    """The test itself is set up incorrectly. This says nothing about the operator."""

    def __str__(self) -> str:
        return f"test setup error: {self.args[0]}"


class UnknownOptionError(MistakeError, TypeError):
    """A test passes an argument that its cluster does not have."""


class SimulatorError(Exception):
    """kubesim itself has failed. This says nothing about the operator, so it ends the search and is no finding."""

    def __init__(self, cause: BaseException, request: str = "") -> None:
        during = f" while handling {request}" if request else ""
        super().__init__(f"internal error{during}, not a finding about the operator: {type(cause).__name__}: {cause}")
        self.__cause__ = cause


class ThreadCrashError(BrokenInvariantError):
    """A thread of the operator ended with an uncaught exception, which is this error's `__cause__`."""


class CrashLoopError(BrokenInvariantError):
    """The operator's process exits right after each start."""


class ExitError(RuntimeError):
    """The operator exited with a status other than 0."""

    def __init__(self, status: object) -> None:
        super().__init__(f"the operator exits with {status}")
        self.status = status


class PanicError(ExitError):
    """A Go program has exited with a panic."""

    def __init__(self, status: int, message: str, location: str) -> None:
        super().__init__(status)
        self.message = message
        self.location = location


def is_finding(error: BaseException) -> bool:
    """Whether an error fails a property, unlike a mistake in the test, a skip or an example that was discarded."""
    kind = type(error)
    if isinstance(error, MistakeError | NoVerdictError | UnsupportedVersionError):
        return False
    if kind.__module__.startswith(("hypothesis.", "unittest.")):
        return False
    return isinstance(error, Exception) or kind.__name__ == "Failed"  # That of `pytest.fail`.


def is_raised_in_kubesim(error: BaseException) -> bool:
    """Whether kubesim has failed, or has rejected an argument. Such an error says nothing about a property.

    The errors with which kubesim reports what the cluster did, such as NotFoundError, are not of this kind.
    """
    if isinstance(error.__cause__, StopIteration):  # Python replaces this error when it leaves a coroutine.
        error = error.__cause__
    frames = traceback.walk_tb(error.__traceback__)
    packages = (frame.f_globals.get("__name__", "").partition(".")[0] for frame, _ in frames)
    callers = [name for name in packages if name not in sys.stdlib_module_names and name not in PARSERS]
    if isinstance(error, NotADictError):
        callers.pop()  # `Stored` only words the error.
    if callers[-1:] != ["kubesim"] or isinstance(error, TimeoutError) or str(error).startswith(BROKEN_INVARIANTS):
        return False
    is_rejection = isinstance(error, LookupError | TypeError | ValueError | ManifestError | SimulatorError)
    return is_rejection or not type(error).__module__.startswith("kubesim.")


def is_crash_of(error: BaseException, components: Collection[str]) -> bool:
    """Whether the user's code in one of these components has crashed, possibly in a function of kubesim."""
    origin = origin_of(error)
    packages = {name.partition(".")[0] for name in origin.modules}
    return origin.process in components and bool(packages - sys.stdlib_module_names - {"kubesim", *PARSERS})


def is_counterexample(error: BaseException) -> bool:
    """Whether an error shows that the test's property does not hold."""
    is_mistake = is_raised_in_kubesim(error) or is_error_in_test(error) or is_mistyped_command(error)
    return is_finding(error) and not is_mistake


def is_internal(error: BaseException) -> bool:
    """Whether kubesim raised an error unintentionally, and no code of the operator or the test was involved."""
    frames = traceback.walk_tb(error.__traceback__)
    modules = {frame.f_globals.get("__name__", "") for frame, _ in frames}
    packages = {name.partition(".")[0] for name in modules}
    # The errors of a Python program, such as a SyntaxError, pass through `programs`.
    if packages - sys.stdlib_module_names != {"kubesim"} or "kubesim.testing.operators.hosting.programs" in modules:
        return False
    if type(error) is AssertionError:
        return (traceback.extract_tb(error.__traceback__)[-1].line or "").startswith("assert ")
    return isinstance(error, Exception) and not type(error).__module__.startswith("kubesim.")
