"""Finds the values that the student's store still holds, by following its references."""

import gc
import re
import sys
from collections import deque
from collections.abc import Iterable
from types import CellType, FunctionType, MethodType, SimpleNamespace

from kubesim.labs import Run

TRACED = re.compile(r"version-\d+")
CONTAINERS = (dict, list, tuple, set, frozenset, deque, SimpleNamespace, CellType, MethodType)


def traced_value(number: int) -> str:
    """A value that can be recognized in any copy of it, such as a record of the log."""
    return f"version-{number}"


def traced_values_in(run: Run, store: object) -> set[str]:
    """The traced values that are reachable from the store, its class or their module. The disk does not count."""
    found: set[str] = set()
    seen = {id(store): store}
    pending = [store]
    while pending:
        current = pending.pop()
        if isinstance(current, str | bytes | bytearray):
            found.update(TRACED.findall(current if isinstance(current, str) else current.decode("latin-1")))
        for each in references_of(run, current):
            if id(each) not in seen:
                seen[id(each)] = each
                pending.append(each)
    return found


def references_of(run: Run, value: object) -> Iterable[object]:
    """What a container or one of the student's objects refers to. Objects of libraries and of the lab are opaque."""
    if isinstance(value, FunctionType):
        if not run.submission.owns(value.__code__.co_filename):
            return ()
        global_values = [each for name, each in value.__globals__.items() if name != "__builtins__"]
        return [value.__closure__, value.__defaults__, *global_values]
    if isinstance(value, CONTAINERS):
        return gc.get_referents(value)
    if isinstance(value, type):
        return [*vars(value).values(), *value.__bases__] if is_student_class(run, value) else ()
    return [type(value), *gc.get_referents(value)] if is_student_class(run, type(value)) else ()


def is_student_class(run: Run, cls: type) -> bool:
    """A module that is no longer loaded is one of the student's."""
    module = sys.modules.get(cls.__module__)
    return module is None or run.submission.owns(getattr(module, "__file__", None) or "")
