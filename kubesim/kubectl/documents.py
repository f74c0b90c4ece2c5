"""Reads the files of -f, with the real kubectl's error messages.

A scenario step uses `manifests` instead, whose errors name the file and line.
Only the server checks the types of finalizers and owner references.

Upstream: k8s.io/cli-runtime/pkg/resource/visitor.go, k8s.io/kubectl/pkg/validation.
"""

import json
import posixpath
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

import yaml

from kubesim.api import go_yaml, json_codec
from kubesim.api.files import encoding_of
from kubesim.api.go_json import syntax_error
from kubesim.api.regexp.limited import matching_names
from kubesim.api.stored import Object
from kubesim.kubectl.command import Command
from kubesim.kubectl.errors import KubectlError, PlainError, aggregate, format_errors
from kubesim.kubectl.manifests import (
    Manifest,
    ManifestError,
    is_list,
    json_pieces,
    read_manifests,
    with_final_newline,
)
from kubesim.kubectl.session import Session
from kubesim.kubectl.terminal import StepTerminal, Terminal
from kubesim.system.files import with_slashes

URLS = ("http://", "https://")
SUFFIXES = (".json", ".yaml", ".yml")
SEPARATOR = re.compile(r"(?<=\n)---[ \t\r]*(?:#.*)?(?:\n|\Z)")
INVALID_SEPARATOR = re.compile(r"^---[ \t]*([^\s#].*)", re.MULTILINE)
VALIDATION_OFF = "if you choose to ignore these errors, turn validation off with --validate=false"
GO_TYPES = {bool: "bool", int: "number", float: "number", str: "string", list: "array", dict: "object"}


class Document(NamedTuple):
    """One object of a file."""

    object: Object
    source: str
    place: int = 0
    manifest: Manifest | None = None


async def documents(session: Session) -> list[Document]:
    """The objects of -f. Read errors are recorded with `session.fail`."""
    if isinstance(session.terminal, StepTerminal):
        manifests = step_manifests(session.command, session.terminal)
        return [Document(each.object, each.source, manifest=each) for each in manifests]
    found: list[Document] = []
    for path in _paths(session.command, session.terminal):
        source = "STDIN" if path == "-" else path
        data = await session.read_stdin() if path == "-" else _read(session, path)
        try:
            for content in file_contents(data, source):
                if session.options.field_validation in ("Strict", "Warn"):
                    validate(content, source)
                try:
                    found += [Document(_sorted(obj), source, len(found)) for obj in objects_in(content, source)]
                except KubectlError as error:  # Unlike the errors above, this one does not end the file.
                    session.fail(error, len(found))
        except KubectlError as error:
            session.fail(error, len(found))
    return found


def step_manifests(command: Command, terminal: StepTerminal) -> list[Manifest]:
    """The objects of -f for a step."""
    names = command.values("filename")
    is_recursive = command.switch("recursive")
    found: list[Manifest] = []
    for path in _paths(command, terminal) if is_recursive else names:
        found += read_manifests(terminal.folder / path, terminal.consent, terminal.expand, allow_empty=is_recursive)
    if is_recursive and not found:
        raise ManifestError(f"{', '.join(names)}: the files contain no Kubernetes objects")
    return found


def _read(session: Session, path: str) -> bytes:
    return session.terminal.download(path) if path.startswith(URLS) else session.read_file(path)


def _sorted(obj: Object) -> Object:
    """Sorts the keys as Go does, because the server reports field errors in the order of the request."""
    return dict(json.loads(json.dumps(obj, sort_keys=True)))


def _paths(command: Command, terminal: Terminal) -> list[str]:
    names = command.values("filename")
    paths: list[str] = []
    missing = []
    for name in names:
        try:
            paths += _files(command, terminal, name)
        except KubectlError as error:
            missing.append(error)
    if missing:
        raise missing[0] if len(missing) == 1 else PlainError(format_errors(missing))
    if not paths:
        raise KubectlError(f"error reading [{' '.join(names)}]: recognized file extensions are [{' '.join(SUFFIXES)}]")
    return paths


def _files(command: Command, terminal: Terminal, name: str) -> Iterator[str]:
    """The files for one -f argument: a single file, the files of a directory, or those that match a pattern."""
    if name.startswith(URLS):
        yield name
        return
    name = with_slashes(name)
    entries = terminal.list_folder(name)
    for path in (posixpath.normpath(posixpath.join(name, entry)) for entry in entries or ()):
        if terminal.list_folder(path) is None:
            yield from [path] if path.endswith(SUFFIXES) else []
        elif command.switch("recursive"):
            yield from _files(command, terminal, path)
    if entries is not None:
        return
    folder, pattern = posixpath.split(name)
    beside = terminal.list_folder(folder or ".") or []
    if name == "-" or pattern in beside or folder.startswith("/dev"):
        yield name
        return
    matches = [posixpath.join(folder, entry) for entry in matching_names(pattern, beside)]
    if not matches:
        try:
            terminal.read_file(name)  # On macOS and Windows, the name may differ in case from the directory's entry.
        except OSError:
            raise KubectlError(f'the path "{name}" does not exist') from None
        yield name
    for match in matches:
        yield from _files(command, terminal, match)


def file_contents(data: bytes, source: str) -> Iterator[Any]:
    """The documents of a file of -f."""
    return contents(with_final_newline(data.decode(encoding_of(data), errors="replace")), source)


def contents(text: str, source: str, loader: type[go_yaml.Loader] = go_yaml.Loader) -> Iterator[Any]:
    """Yields the non-empty documents of a text, up to the first that is not valid YAML."""
    for piece in json_pieces(text):
        for part in SEPARATOR.split(piece):
            if invalid := INVALID_SEPARATOR.search(part):
                raise KubectlError(f"error parsing {source}: invalid Yaml document separator: {invalid[1].strip()}")
            try:
                content = from_yaml(part, loader)
            except ValueError as error:
                words = _no_json(part) or f"error converting YAML to JSON: {error}"
                raise KubectlError(f"error parsing {source}: {words}") from None
            if content is not None:
                yield content


def _no_json(text: str) -> str:
    """The syntax error in a text that starts like JSON."""
    try:
        if text.lstrip().startswith("{"):
            json.loads(text)
    except json.JSONDecodeError as error:
        return f"json: offset {error.pos + 1}: {syntax_error(text)}" if text[error.pos :].strip() else "unexpected EOF"
    except RecursionError:
        return "exceeded max depth"
    return ""


def from_yaml(text: str, loader: type[go_yaml.Loader] = go_yaml.Loader) -> Any:
    """Parses one document. Raises ValueError with Go's message, which counts lines from 0 for parser errors."""
    try:
        return next(go_yaml.load_all(text, loader), None)
    except yaml.MarkedYAMLError as error:
        is_syntax = not isinstance(error, yaml.composer.ComposerError)  # Go reports no line for an unknown anchor.
        line = error.problem_mark.line if error.problem_mark and is_syntax else 0
        where = f"line {line + (not isinstance(error, yaml.parser.ParserError))}: " if line else ""
        raise ValueError(f"yaml: {where}{error.problem}") from None
    except (yaml.YAMLError, RecursionError) as error:
        raise ValueError(f"yaml: {getattr(error, 'reason', 'exceeded max depth')}") from None


def validate(content: Any, source: str) -> None:
    """kubectl's own minimal validation; the server validates the fields."""
    problems = ["invalid object to validate"]
    if isinstance(content, dict):
        problems = [
            f"{name} not set" if content.get(name) is None else f"{name} isn't string type"
            for name in ("apiVersion", "kind")
            if not isinstance(content.get(name), str)
        ]
    if problems:
        raise KubectlError(
            f'error validating "{source}": error validating data: {aggregate(problems)}; {VALIDATION_OFF}'
        )


def objects_in(content: Any, source: str) -> Iterator[Object]:
    """The object of a document, or those of a list."""
    if problem := _undecodable(content):
        raise KubectlError(f'unable to decode "{source}": {problem}')
    if not is_list(content) or not isinstance(content.get("items") or [], list) or "spec" in content:
        yield {**content, "metadata": content.get("metadata") or {}}
        return
    known = {"apiVersion": content.get("apiVersion", ""), "kind": content["kind"].removesuffix("List")}
    for item in content.get("items") or ():
        yield from objects_in(known | item if isinstance(item, dict) else item, source)


def _undecodable(content: Any) -> str:
    """Why Go cannot read the kind and the metadata of a document; "" if it can."""
    if not isinstance(content, dict):
        found = GO_TYPES.get(type(content), "null")
        return f"json: cannot unmarshal {found} into Go value of type unstructured.detector"
    if not content.get("kind") or not isinstance(content["kind"], str):
        return f"Object 'Kind' is missing in '{json_codec.dumps(content, sort_keys=True).decode()}'"
    for value, wanted, field, go_type in _typed_fields(content):
        if value is not None and not isinstance(value, wanted):
            return f"json: cannot unmarshal {GO_TYPES[type(value)]} into Go struct field {field} of type {go_type}"
    return ""


def _typed_fields(content: Object) -> Iterator[tuple[Any, type, str, str]]:
    """The fields that kubectl itself decodes, each after its parent."""
    yield content.get("apiVersion"), str, "metadataOnlyObject.TypeMeta.apiVersion", "string"
    yield content.get("metadata"), dict, "metadataOnlyObject.metadata", "v1.ObjectMeta"
    metadata = content.get("metadata") or {}
    for name in ("annotations", "labels"):
        yield metadata.get(name), dict, f"ObjectMeta.metadata.{name}", "map[string]string"
        for value in (metadata.get(name) or {}).values():
            yield value, str, f"ObjectMeta.metadata.{name}", "string"
    for name in ("generateName", "name", "namespace", "resourceVersion"):
        yield metadata.get(name), str, f"ObjectMeta.metadata.{name}", "string"
