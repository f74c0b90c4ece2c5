"""Detects the effects of a test beyond its cluster, which would be lost or would collide in worker processes.

`fingerprint` finds changes to the test's own variables, such as a list of calls. `EffectGuard` blocks changes to the
machine. Neither is a security boundary: they recognize what ordinary tests do.
"""

import hashlib
import io
import os
import sys
import sysconfig
import tempfile
from collections import deque
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache, partial
from itertools import chain, count
from queue import Queue
from threading import Event
from types import FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any
from weakref import WeakSet

from kubesim.system.worker_main import RECIPE

VALUES_MAX = 100_000
PLAIN = (str, bytes, int, float, type(None))

WRITING_FLAGS = os.O_WRONLY | os.O_RDWR | os.O_APPEND | os.O_CREAT | os.O_TRUNC
CACHES = ("__pycache__", ".hypothesis")
# Audit events. Those of files have the path as their first argument.
FILE_EVENTS = frozenset({"open", "os.remove", "os.rename", "os.mkdir", "os.rmdir", "shutil.rmtree", "sqlite3.connect"})
PROCESS_EVENTS = frozenset({"subprocess.Popen", "os.system", "os.exec", "os.posix_spawn", "os.spawn"})
TEMPORARY_EVENTS = frozenset({"tempfile.mkstemp", "tempfile.mkdtemp"})
SOCKET_EVENTS = frozenset({"socket.bind", "socket.connect", "socket.sendto"})
EVENTS = FILE_EVENTS | PROCESS_EVENTS | TEMPORARY_EVENTS | SOCKET_EVENTS


def fingerprint(*roots: object) -> str | None:
    """A hash of the user's data that is reachable from `roots`, equal in every process; None if that fails.

    It covers the variables of the user's modules and classes. Most objects of libraries count only by their type.
    """
    with suppress(Exception):  # Inspecting a proxy object can raise anything.
        return " ".join(map(hash_of, roots))
    return None


def hash_of(root: object) -> str:
    """Walks the values depth first, and each mutable one only once."""
    digest = hashlib.sha256()
    seen: dict[int, object] = {}  # It keeps the objects alive, so that their IDs stay unique.
    waiting = [root]
    for _ in range(VALUES_MAX):
        if not waiting:
            return digest.hexdigest()
        value = waiting.pop()
        if isinstance(value, PLAIN):
            digest.update(ascii(value).encode())
        elif isinstance(value, tuple) or id(value) not in seen:
            seen[id(value)] = value
            digest.update(type(value).__name__.encode())
            waiting += parts_of(value)
    raise OverflowError("too many values")


def parts_of(value: object) -> Iterable[object]:
    """The values that make up the state of an object."""
    if isinstance(value, dict):
        return chain.from_iterable(value.items())
    if isinstance(value, list | tuple | deque):
        return value
    if isinstance(value, set | frozenset):
        return sorted(repr(each) if isinstance(each, PLAIN) else "" for each in value)
    if isinstance(value, ModuleType):
        return variables_in(vars(value)) if is_users(value.__name__) else [value.__name__, *patches_in(value)]
    if isinstance(value, type):
        if is_users(value.__module__):
            return [*value.__bases__, *variables_in(vars(value))]
        return [value.__qualname__, *patches_in(value)]
    if isinstance(value, FunctionType):
        return parts_of_function(value)
    is_test_body = type(value).__module__ == "kubesim.testing.operators.fault_search.simulated"
    if is_test_body or is_users(type(value).__module__) or isinstance(value, SimpleNamespace):
        slots = [getattr(value, name, None) for name in getattr(type(value), "__slots__", ())]
        return [type(value), *slots, *variables_in(getattr(value, "__dict__", {}))]
    return parts_of_library_object(value)


def parts_of_function(function: FunctionType) -> list[object]:
    """A function's name and, if it is the user's, everything that it can refer to."""
    parts: list[object] = [function.__qualname__, vars(function).get(RECIPE), vars(function).get("__wrapped__")]
    if is_users(function.__module__):
        parts += [sys.modules.get(function.__module__), function.__defaults__, *variables_in(vars(function))]
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # The variable has no value yet.
                parts.append(cell.cell_contents)
    return parts


def parts_of_library_object(value: Any) -> list[object]:
    """The state of the standard library's objects that tests use for counting, or that wrap a function."""
    if isinstance(value, partial):
        return [value.func, value.args, value.keywords]
    if isinstance(value, MethodType):
        return [value.__func__, value.__self__]
    if isinstance(value, staticmethod | classmethod):
        return [value.__func__]
    if isinstance(value, count | bytearray):
        return [repr(value)]
    if isinstance(value, Queue):
        return [value.qsize()]
    if isinstance(value, Event):
        return [value.is_set()]
    if isinstance(value, io.StringIO) and not value.closed:
        return [value.tell()]
    return [len(value.mock_calls)] if type(value).__module__ == "unittest.mock" and hasattr(value, "mock_calls") else []


def patches_in(holder: ModuleType | type) -> list[str]:
    """The names in a library's module or class that a test has replaced with a mock or with its own function."""
    return [
        name
        for name, value in list(vars(holder).items())
        if type(value).__module__ == "unittest.mock" or (type(value) is FunctionType and is_users(value.__module__))
    ]


def variables_in(names: Mapping[str, object]) -> list[object]:
    """The values of a namespace, without those that Python and pytest add."""
    return [
        value for name, value in names.items() if isinstance(value, FunctionType) or not name.startswith(("__", "@"))
    ]


def is_users(module: str | None) -> bool:
    """Whether a module is the user's own code, and not part of Python, kubesim or an installed package."""
    package = (module or "builtins").partition(".")[0]
    if package == "kubesim" or package in sys.stdlib_module_names:
        return False
    file = getattr(sys.modules.get(module or ""), "__dict__", {}).get("__file__") or ""
    return "-packages" not in file and not file.startswith(library_directory())


@cache
def library_directory() -> str:
    """The directory of the standard library."""
    return sysconfig.get_path("stdlib")


class EffectGuard:
    """Makes this process fail to write files, start programs or use the network, from now until it exits.

    `effect` describes the first attempt. Temporary files, caches and the process's own sockets are allowed.
    """

    def __init__(self) -> None:
        self.effect = ""
        self._temporary: tuple[str, ...] = ()
        self._listeners: WeakSet[Any] = WeakSet()
        tempfile.gettempdir()  # Its first call writes a file.
        sys.addaudithook(self._audit)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event in EVENTS and (effect := self._effect_of(event, arguments)):
            self.effect = self.effect or effect
            raise PermissionError(f"the test {effect}, which is not allowed in a worker process")

    def _effect_of(self, event: str, arguments: tuple[Any, ...]) -> str:
        if event in PROCESS_EVENTS:
            return "starts a program"
        if event == "os.rename" and self._changes_shared_file(event, arguments[1:]):
            return f"writes {arguments[1]}"
        if event in FILE_EVENTS:
            return f"writes {arguments[0]}" if self._changes_shared_file(event, arguments) else ""
        if event in TEMPORARY_EVENTS:
            self._temporary += (os.fsdecode(arguments[0]),)
        elif event == "socket.bind":
            self._listeners.add(arguments[0])
        elif not any(each.fileno() >= 0 and each.getsockname()[:2] == arguments[1][:2] for each in self._listeners):
            return "uses the network"
        return ""

    def _changes_shared_file(self, event: str, arguments: tuple[Any, ...]) -> bool:
        if isinstance(arguments[0], int) or (event == "open" and not arguments[2] & WRITING_FLAGS):
            return False
        if event in ("os.remove", "os.rmdir") and arguments[1] not in (-1, None):
            return False  # It is a step of `shutil.rmtree`, which has been checked.
        path = os.fsdecode(arguments[0])
        is_private = path.startswith(self._temporary) or any(name in path for name in CACHES)
        return not is_private and path not in (os.devnull, ":memory:")
