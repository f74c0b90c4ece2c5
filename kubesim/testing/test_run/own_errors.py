"""Separates the errors in a test's own code from those that show what the cluster did.

A missing object or field is a finding: `pods()[0]` without a Pod, or `["nodeName"]` before scheduling. A misspelled
name or a wrong type fails on every cluster.
"""

import ast
import difflib
import re
import sys
from collections import defaultdict
from collections.abc import Iterable
from functools import cache
from linecache import getlines
from traceback import walk_tb
from types import FrameType

from kubesim.api.errors import ApiError
from kubesim.api.meta import field
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, RESOURCES
from kubesim.api.schema import Node, Schema
from kubesim.api.schema.node import ANY, MAP
from kubesim.api.stored import NotADictError, Object
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError
from kubesim.kubectl.command import parse_command, parse_words

# These errors need the API server, but a correct command never gets them.
MISSPELLINGS = re.compile(
    "doesn't have a resource type|no matches for kind|strict decoding error|unknown (field|kind|resource)"
)
USAGE_ERRORS = re.compile(r"unknown (command|flag|shorthand flag)|--help' for usage|-h' for help")
MISSING_VALUE = re.compile(r"NoneType(?!.*(not callable|'await'|awaited|context manager))")
MISSING_ITEM = re.compile("values to unpack|empty|not in list|not found")
FIELD_NAME = re.compile("[a-z][A-Za-z_]*")
SECTIONS = ("metadata", "spec", "status")
ROOT = "object"  # As in `stored.object`.
ANY_KEY = "*"

Fields = dict[str, set[str]]  # By the name of a field, the keys that it can contain in any kind.


def is_error_in_test(error: BaseException, definitions: Iterable[Object] = ()) -> bool:
    """Whether code outside kubesim has a programming error. `definitions` are the CustomResourceDefinitions."""
    frames = [each for each in walk_tb(error.__traceback__) if _package_of(each[0]) not in sys.stdlib_module_names]
    if isinstance(error, NotADictError):
        frames.pop()  # That of `Stored`, which only words the error.
    if not frames or _package_of(frames[-1][0]) == "kubesim":
        return False
    frame, line = frames[-1]
    nodes = _nodes_at(frame.f_code.co_filename, line)
    if any(isinstance(node, ast.Raise) for node in nodes):
        return False  # The test reports a failure.
    subscripts = [node for node in nodes if isinstance(node, ast.Subscript)]
    match error:
        case AttributeError():
            return error.obj is not None
        case TypeError():
            return not MISSING_VALUE.search(str(error)) or any(map(_subscripts_stored, subscripts))
        case KeyError(args=(str(key),)):
            parents = [_name_of(each.value) for each in subscripts if _literal_key(each) == key]
            return bool(parents) and not _can_contain(parents, key, definitions)
        case ValueError():
            return not MISSING_ITEM.search(str(error))
    return isinstance(error, NameError | ImportError | SyntaxError | RecursionError | FileNotFoundError)


def definitions_in(cluster: SimCluster) -> list[Object]:
    """The CustomResourceDefinitions, for `is_error_in_test`."""
    server = cluster.apiserver
    return [] if server is None else [each.object for each in server.all_latest(CUSTOM_RESOURCE_DEFINITIONS)]


def is_mistyped_command(error: BaseException) -> bool:
    """Whether kubectl or the API server has rejected a command or a manifest for its syntax or spelling."""
    if not isinstance(error, KubectlError | ApiError):
        return False
    codes = {frame.f_code for frame, _ in walk_tb(error.__traceback__)}
    is_unparsed = not codes.isdisjoint((parse_command.__code__, parse_words.__code__))
    return is_unparsed or any(pattern.search(str(error)) for pattern in (MISSPELLINGS, USAGE_ERRORS))


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", "")).partition(".")[0]


def _nodes_at(file: str, line: int) -> list[ast.expr | ast.stmt]:
    """The statements and expressions around a line. pytest gives all parts of an `assert` its first line."""
    try:
        tree = ast.parse("".join(getlines(file)))
    except SyntaxError:  # The file has changed since it was imported.
        return []
    nodes = [node for node in ast.walk(tree) if isinstance(node, ast.expr | ast.stmt)]
    around = [node for node in nodes if node.lineno <= line <= (node.end_lineno or 0)]
    asserted = [part for node in around if isinstance(node, ast.Assert) for part in ast.walk(node)]
    return [*around, *(part for part in asserted if isinstance(part, ast.expr))]


def _subscripts_stored(node: ast.Subscript) -> bool:
    """`cluster.get(kind, key)[…]` also fails if the object exists. `dict.get` with a default is not None."""
    match node.value:
        case ast.Call(func=ast.Attribute(attr="get"), args=[_, _]):
            return True
    return False


def _literal_key(node: ast.Subscript) -> object:
    return node.slice.value if isinstance(node.slice, ast.Constant) else None


def _name_of(node: ast.expr) -> str:
    """The field that an expression probably stands for: `containers` for `spec["containers"][0]`; "" if it is unknown.

    Most names of variables prove nothing: `conditions` may be a dict that the test has built.
    """
    match node:
        case ast.Subscript(slice=ast.Constant(str(name))):
            return name
        case ast.Attribute(attr=name) | ast.Name(name) if name in (ROOT, *SECTIONS):
            return name
        case ast.Subscript(slice=ast.Constant(int())):
            return _name_of(node.value)
    return ""


def _can_contain(parents: list[str], key: str, definitions: Iterable[Object]) -> bool:
    """Whether an API object can have this key in a field with one of these names.

    In an unknown place, such as a dict of Pods by their names, only a misspelled field is impossible.
    """
    custom: Fields = defaultdict(set)
    for definition in definitions:
        for version in definition["spec"]["versions"]:
            _add_custom_fields(custom, ROOT, field(version, "schema.openAPIV3Schema") or {})
    tables = (_built_in_fields(), custom)
    keys = {each for table in tables for parent in parents for each in table.get(parent, ())}
    if keys:
        return key in keys or ANY_KEY in keys
    if any(ANY_KEY in custom.get(name, ()) for name in SECTIONS) or not FIELD_NAME.fullmatch(key):
        return True
    known = {each for table in tables for names in table.values() for each in names}
    spelling = key.replace("_", "").lower()
    return key in known or not difflib.get_close_matches(spelling, [each.lower() for each in known], cutoff=0.85)


@cache
def _built_in_fields() -> Fields:
    fields: Fields = defaultdict(set)
    pending: list[tuple[str, Node | None]] = [(ROOT, Schema.load().node(resource)) for resource in RESOURCES]
    visited: set[tuple[str, str]] = set()
    while pending:
        name, node = pending.pop()
        if node is None or (name, node.go_type) in visited:
            continue
        visited.add((name, node.go_type))
        if node.kind in (MAP, ANY):
            fields[name].add(ANY_KEY)
        elif node.item is not None:
            pending.append((name, node.item))
        else:
            fields[name].update(node.fields)
            pending += node.fields.items()
    return fields


def _add_custom_fields(fields: Fields, name: str, schema: Object) -> None:
    if "items" in schema:
        _add_custom_fields(fields, name, schema["items"])
    if schema.get("x-kubernetes-preserve-unknown-fields") or "additionalProperties" in schema:
        for each in (ROOT, "spec", "status") if name == ROOT else (name,):
            fields[each].add(ANY_KEY)
    for key, child in (schema.get("properties") or {}).items():
        fields[name].add(key)
        _add_custom_fields(fields, key, child)
