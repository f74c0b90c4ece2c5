"""Names the property that a test found broken, the test, and the directory of its counterexample."""

import inspect
import os
import re
import sys
from collections.abc import Callable
from contextlib import suppress
from hashlib import sha256
from itertools import takewhile
from pathlib import Path
from traceback import extract_tb, walk_stack, walk_tb
from typing import NamedTuple

from kubesim.cluster import NotReachedError
from kubesim.private_names import UnsupportedVersionError
from kubesim.private_names.hypothesis import functions_of_invariants
from kubesim.testing.test_run.errors import BROKEN_INVARIANTS, BrokenInvariantError

NAME_CHARACTERS_MAX = 80
COLOURS = re.compile(r"\x1b\[[\d;]*m")
# A docstring that says what a machine does, not what must hold: `Scales a Deployment`.
DESCRIPTION = re.compile(r"\w+s,? (an?|the|and|that|how|whether)\b|.*\b(state machine|model of)\b", re.IGNORECASE)
SAVED = "kubesim_counterexamples"  # An attribute of a test's function: the failures that its search has named.


class Failure(NamedTuple):
    """A broken property. `module` and `name` give the directory."""

    module: str
    name: str
    property: str
    message: str


def failure_of_test(error: BaseException, test: Callable[..., object], case: str) -> Failure:
    """The failure of a `@given` test. `case` identifies its pytest parameters."""
    name = re.sub(r"(?i)\btest_?", "", test.__qualname__.rpartition("<locals>.")[2])
    text, message = _property_and_message(error, test)
    if isinstance(error, BrokenInvariantError) and _summary_of(test) and not str(error).startswith(BROKEN_INVARIANTS):
        text = _summary_of(test)  # A condition's text is only a part of that.
        message = COLOURS.sub("", str(error))
    return Failure(_module_of(test), slug(f"{name} {case}"), text, message)


def failure_of_machine(error: BaseException, machine: type) -> Failure:
    """The failure of a state machine, in a rule, an invariant or `finish`."""
    frames = [frame for frame, _ in walk_tb(error.__traceback__) if isinstance(frame.f_locals.get("self"), machine)]
    names = (frame.f_code.co_name for frame in frames if not frame.f_globals["__name__"].startswith("hypothesis."))
    method = next((name for name in names if name != "teardown"), "")
    function = getattr(machine, method, machine)
    text, message = _property_and_message(error, function)
    name = slug(f"{machine.__name__} {text}")
    is_unnamed = method and not _summary_of(function) and text == _property_of(function)
    claim = "" if DESCRIPTION.match(_summary_of(machine)) else _summary_of(machine)
    if claim and is_unnamed and not _has_other_invariants(frames[0].f_locals["self"], method):
        text = claim
    return Failure(_module_of(machine), name, text, message)


def _has_other_invariants(machine: object, method: str) -> bool:
    """If so, the docstring of the class may state one of those. The check of every cluster does not count."""
    with suppress(UnsupportedVersionError):
        names = (each.__name__ for each in functions_of_invariants(machine))
        return any(name != method and not name.startswith("__") for name in names)
    return True


def node_id() -> str:
    """The running test as an argument for pytest in the current directory; "" if pytest does not run it."""
    current = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" (")[0]  # It ends with the phase: ` (call)`.
    path, separator, name = current.partition("::")
    if not separator:
        return ""
    # The path is relative to pytest's rootdir, which only the location of the test's module reveals.
    files = (Path(str(getattr(module, "__dict__", {}).get("__file__"))) for module in list(sys.modules.values()))
    modules = [file for file in files if file.as_posix().endswith(f"/{path}")]
    running = {Path(frame.f_code.co_filename) for frame, _ in walk_stack(None)}
    if modules:
        file = min(modules, key=lambda each: (each not in running, len(each.parts)))
        with suppress(ValueError):  # On Windows, it can be on another drive.
            file = Path(os.path.relpath(file))
        path = file.as_posix()
    return f"{path}::{name}"


def _property_and_message(error: BaseException, function: Callable[..., object]) -> tuple[str, str]:
    first, *rest = COLOURS.sub("", str(error)).splitlines() or [""]
    if first == BROKEN_INVARIANTS:
        return "The invariants of the cluster", "\n".join(rest)
    if isinstance(error, BrokenInvariantError) and first:
        return error.claim or first, "\n".join(rest)
    if isinstance(error, NotReachedError):
        return _property_of(function), "\n".join([f"{type(error).__name__}: {first}", *rest])
    if not isinstance(error, AssertionError):
        return _property_of(function), f"{type(error).__name__}: {first}"
    source = extract_tb(error.__traceback__)[-1].line
    if first in ("", "assert False", "assert not True"):
        return _property_of(function), source or first
    if first.startswith("assert ") and source and source != first:  # `assert 4 <= 3` does not say what was counted.
        first = f"{source}  # {first.removeprefix('assert ')}"
    # pytest appends the values of the expression, which contain memory addresses.
    written = takewhile(lambda line: not line.startswith(("assert ", " +", "  ")), rest)
    return _property_of(function), re.sub(r" at 0x\w+", "", "\n".join([first, *written]))


def _property_of(function: Callable[..., object]) -> str:
    """The first line of the docstring if that is a sentence, or else the name."""
    words = function.__name__.removeprefix("test_").replace("_", " ").strip()
    return _summary_of(function) or words[:1].upper() + words[1:]


def _summary_of(function: Callable[..., object]) -> str:
    summary = inspect.cleandoc(function.__doc__ or "").partition("\n")[0]
    return summary.removesuffix(".").replace("`", "") if summary.endswith(".") else ""


def _module_of(test: object) -> str:
    return test.__module__.rpartition(".")[2]


def slug(text: str) -> str:
    """A name for a scenario or a file. If much of the text is lost, a hash keeps the name unique."""
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", text)
    name = "-".join(re.findall(r"[a-z0-9]+", spaced.lower()))
    if not name[:1].isalpha():
        name = f"test-{name}".rstrip("-")
    if len(name) <= NAME_CHARACTERS_MAX and text.isascii():
        return name
    return f"{name[:NAME_CHARACTERS_MAX].rstrip('-')}-{sha256(ascii(text).encode()).hexdigest()[:6]}"
