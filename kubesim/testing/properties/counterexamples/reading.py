"""Notes what a test reads in its final run: objects from its calls, and fields from the source of the calling code.

The test gets the cluster's own objects. Proxies would see every access, but could change what the test does.
"""

import ast
import inspect
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from linecache import getlines
from types import CodeType, FrameType, MethodType
from typing import Any, NamedTuple

from kubesim.api.resources import PODS, Resource
from kubesim.api.stored import Stored
from kubesim.client.observer import kind_name
from kubesim.cluster.kinds import UnknownKindError, kind_named
from kubesim.cluster.reader import ClusterReader
from kubesim.history.where import CheckError, target_of
from kubesim.kubectl import KubectlError, parse_command
from kubesim.signatures import signature_of

RECENT_SECONDS = 1.0  # Reads that precede the last one by more than this only prepare the test.
FIELDS_MAX = 20
READING_VERBS = ("get", "describe", "wait", "rollout status")
# A read in these modules is the test's if the test has called them. Any other module of kubesim reads for itself.
FORWARDING = (__name__, "kubesim.testing.availability")
LIBRARIES = ("kubesim.", "hypothesis.", "asyncio.", "contextlib", "unittest.")
FIELD_NAME = re.compile(r"[a-z][A-Za-z]+")
SECTIONS = ("metadata", "spec", "status", "items")


class Caller(NamedTuple):
    """A function of the test, from the line on at which it has read an object."""

    code: CodeType
    line: int
    namespace: dict[str, Any]


class ReadLog:
    """Follows the reads through `cluster.get`, `all`, `count` and `pods`, through `cluster.client`, and by kubectl."""

    def __init__(self, cluster: ClusterReader) -> None:
        self._observer = cluster.observer
        self._clock = cluster.observer.sim.clock
        self._objects: dict[str, float] = {}  # Each with the time of its last read, in that order.
        self._fields: dict[str, float] = {}
        self._no_fields = set(SECTIONS)  # Also the kinds in calls such as `cluster.get("jobs", key)`.
        self._callers: dict[tuple[CodeType, int], tuple[float, Caller]] = {}
        for owner, names in (
            (cluster, ("get", "all", "all_ready", "count", "pods")),
            (cluster.client, ("get", "list")),
        ):
            for name in names:
                self._follow(owner, name)

    @property
    def objects(self) -> list[str]:
        """The kinds and objects that the test read last, the latest first."""
        return [key for key, seconds in reversed(self._objects.items()) if self.is_recent(seconds)]

    @property
    def fields(self) -> list[str]:
        """The names of the fields that the code around these reads looks up."""
        names = [name for name, seconds in self._fields.items() if self.is_recent(seconds)]
        for seconds, caller in self._callers.values():
            names += _fields_in(caller, set()) if self.is_recent(seconds) else ()
        kept = (name for name in dict.fromkeys(names) if FIELD_NAME.fullmatch(name) and name not in self._no_fields)
        return list(kept)[:FIELDS_MAX]

    def is_recent(self, seconds: float) -> bool:
        """Whether a read at this time of the clock is one of the test's last reads."""
        return seconds >= max(self._objects.values(), default=0) - RECENT_SECONDS

    def note_command(self, line: str) -> None:
        """Notes the objects of a command that reads them, and the fields in its flags."""
        with suppress(KubectlError, CheckError):
            command = parse_command(line)
            words = command.arguments
            if " ".join(command.verb.path) not in READING_VERBS or not words:
                return
            flags = " ".join(value for name in ("output", "field-selector", "for") for value in command.values(name))
            fields = re.findall(r"(?<=\.)\w+", flags) + (["nodeName"] if flags == "wide" else [])
            namespace = [*command.values("namespace"), "default"][0]
            for kind in words[0].split(","):
                resource, name = target_of(kind if "/" in kind else "/".join([kind, *words[1:2]]))
                self._note(resource, f"{namespace}/{name}" if name and resource.namespaced else name, fields)
            self._note_callers(inspect.currentframe(), is_direct=False)

    def _follow(self, owner: object, name: str) -> None:
        """Replaces a method with one of the same name, which pytest prints in a failed assertion."""
        method = getattr(owner, name)

        def read(_: object, /, *arguments: Any, **named: Any) -> object:
            return self._read(method, *arguments, **named)

        read.__name__ = name
        setattr(owner, name, MethodType(read, owner))

    def _read(self, method: Callable[..., object], *arguments: Any, **named: Any) -> object:
        result = method(*arguments, **named)
        if not self._note_callers(inspect.currentframe(), is_direct=True):
            return result
        given = signature_of(method).bind(*arguments, **named).arguments
        resource = given.get("resource", PODS)
        if isinstance(resource, str):
            self._no_fields.add(resource)
            try:
                resource = kind_named(resource, self._observer.resources)
            except UnknownKindError:  # The client's coroutine raises it when the test awaits the result.
                return result
        key = given.get("key") or given.get("name", "")
        if isinstance(result, Stored):
            key = result.key
        elif key and resource.namespaced and "/" not in key:
            key = f"{given.get('namespace') or 'default'}/{key}"
        self._note(resource, key, ["deletionTimestamp"] if "resource" not in given else list(given.get("status", ())))
        return result

    def _note(self, resource: Resource, key: str, fields: list[str]) -> None:
        name = f"{kind_name(resource)} {key}".strip()
        self._objects.pop(name, None)
        self._objects[name] = self._clock.now()
        self._fields |= dict.fromkeys(fields, self._clock.now())

    def _note_callers(self, frame: FrameType | None, *, is_direct: bool) -> bool:
        """Notes the test's functions on the stack. Returns whether there are any."""
        while frame is not None and _module_of(frame).startswith(FORWARDING if is_direct else LIBRARIES):
            frame = frame.f_back
        is_by_test = False
        while frame is not None and not _module_of(frame).startswith(LIBRARIES):
            caller = Caller(frame.f_code, frame.f_lineno, frame.f_globals)
            self._callers[caller.code, caller.line] = self._clock.now(), caller
            is_by_test = True
            frame = frame.f_back
        return is_by_test


def _module_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))


def _fields_in(caller: Caller, visited: set[CodeType]) -> Iterator[str]:
    """Yields the constant keys that a function looks up, and those of the test's functions that it calls."""
    visited.add(caller.code)
    for node in _nodes_of(caller):
        match node:
            case (
                ast.Subscript(slice=ast.Constant(str(key)), ctx=ast.Load())
                | ast.Call(func=ast.Attribute(attr="get"), args=[ast.Constant(str(key)), *_])
                | ast.Compare(left=ast.Constant(str(key)), ops=[ast.In() | ast.NotIn()])
                | ast.Call(func=ast.Name("field"), args=[_, ast.Constant(str(key))])
            ):
                yield key.rpartition(".")[2]
            case ast.Attribute(value=ast.Attribute(attr="metadata" | "spec" | "status"), attr=key):  # Of a view.
                yield re.sub(r"_(\w)", lambda found: found[1].upper(), key)
            case ast.Name(name) if inspect.isfunction(called := caller.namespace.get(name)):
                if called.__code__ not in visited and not str(called.__module__).startswith(LIBRARIES):
                    yield from _fields_in(Caller(called.__code__, 0, called.__globals__), visited)


def _nodes_of(caller: Caller) -> list[ast.expr]:
    """The expressions of a function, from the statement with the read on. There are none without its source."""
    try:
        nodes = list(ast.walk(ast.parse("".join(getlines(caller.code.co_filename)))))
    except SyntaxError:  # The file has changed since it was imported.
        return []
    simple = (node for node in nodes if isinstance(node, ast.stmt) and not hasattr(node, "body"))
    around = (node.lineno for node in simple if node.lineno <= caller.line <= (node.end_lineno or 0))
    first = max(min(around, default=caller.line), caller.code.co_firstlineno)
    last = max((end or 0 for _, end, _, _ in caller.code.co_positions()), default=0)
    return [node for node in nodes if isinstance(node, ast.expr) and first <= node.lineno <= last]
