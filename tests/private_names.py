"""Finds the uses of private names of libraries (ADR 63)."""

import ast
import inspect
import re
import sys
from contextlib import suppress

# These change only with Python's version, and `make pythons` tests each one.
OF_THE_STANDARD_LIBRARY = """
    _args _asdict _check_closed _Compress _create _create_worker_context _csock _current_frames _field_defaults _fields
    _get_running_loop _getframe _initargs _initializer _make _max_workers _process_events _processes _PySimpleQueue
    _replace _result_queue _run_exitfuncs _set_running_loop _ssl_buffer _ssl_buffer_view _ssl_protocol _stopping
    _thread_name_prefix _writer
"""
PRIVATE = re.compile(r"_[A-Za-z]\w*")
PRIVATE_MODULE = re.compile(r"_pytest\b.*|(?!kubesim|os\.)[a-z]\w*(\.\w+)*\._[A-Za-z]\w*(\.\w+)*(:[\w.]+)?")


def definitions(nodes):
    """The names that the code defines on its own classes and modules. An annotation alone defines nothing."""
    annotated = {node.target for node in nodes if isinstance(node, ast.AnnAssign) and node.value is None}
    for node in set(nodes) - annotated:
        match node:
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name) | ast.ClassDef(name) | ast.Name(name, ast.Store()):
                yield name
            case ast.Attribute(ast.Name("self"), name, ast.Store()):
                yield name


def foreign_names(nodes, known):
    """The private attributes that are not `known`, and the private modules and imports of libraries."""
    for node in nodes:
        match node:
            case ast.Attribute(_, name) | ast.Call(
                ast.Name("getattr" | "setattr" | "hasattr" | "delattr"), [_, ast.Constant(str(name)), *_]
            ):
                if PRIVATE.fullmatch(name) and name not in known:
                    yield name
            case ast.Constant(str(text)) if PRIVATE_MODULE.fullmatch(text):
                yield text
            case ast.ImportFrom(module, aliases) if module.partition(".")[0] not in sys.stdlib_module_names:
                yield from filter(PRIVATE_MODULE.fullmatch, (f"{module}.{alias.name}" for alias in aliases))
            case ast.Import(aliases):
                yield from filter(PRIVATE_MODULE.fullmatch, (alias.name for alias in aliases))


def is_from_a_library(cls):
    package = cls.__module__.partition(".")[0]
    if package in {"kubesim", __name__.partition(".")[0], *sys.stdlib_module_names}:
        return False
    with suppress(OSError, TypeError):  # A class that is compiled or generated has no source.
        return bool(inspect.getsource(cls))
    return False


def inherited_private_names(cls):
    """The private names that a class shares with a base class from a library."""

    def names_in(each):
        return set(re.findall(r"(?:self\.|cls\.|def )(_[a-z]\w*)", inspect.getsource(each)))

    bases = [base for base in cls.__mro__ if is_from_a_library(base)]
    return names_in(cls) & set().union(*map(names_in, bases)) if bases else set()
