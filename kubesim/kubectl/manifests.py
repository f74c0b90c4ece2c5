"""Reads manifests, and keeps the line number of each object and field for error messages.

It accepts everything that kubectl accepts: YAML, concatenated JSON objects, lists of any kind, UTF-8, and UTF-16 with a
byte-order mark as Windows PowerShell writes it.

Upstream: k8s.io/cli-runtime/pkg/resource/visitor.go, k8s.io/apimachinery/pkg/util/yaml/decoder.go.
"""

import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import yaml

from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.files import encoding_of, read_file, read_stream
from kubesim.api.go_yaml import NULL_TAG, Loader, StrictLoader

if TYPE_CHECKING:
    from kubesim.api.stored import Object

PATH_PART = re.compile(r"[^.\[\]]+")
WORD = re.compile(r"\S")
USUAL_MISTAKES = (
    (re.compile(r"^ *\t"), "this line is indented with a tab; YAML requires spaces"),
    (re.compile(r"^\s*```"), "this ``` was copied from a Markdown page; remove this line"),
    (re.compile(r"[{,]\s*[\w.]+\[[^\]]*\][^\s:]*:"), "a key with [ ] inside { } needs quotes"),
    (re.compile(r"(?<!\$)[{\[][^\"']*\$\{"), "a string with ${ } inside { } or [ ] needs quotes"),
)
HINTED_LENGTH_MAX = 1000  # Those patterns take quadratic time on a long line.
QUESTION_MARK = "an unquoted ? is not allowed inside { } or [ ]; put the value in quotes"
NO_BREAK_SPACE = re.compile(r"^[ -]*([\w./-]+:)?\xa0", re.MULTILINE)
JSON = json.JSONDecoder()
# JSON writes a character above U+FFFF as two escapes (a surrogate pair), and YAML as one.
ESCAPE = re.compile(r"\\(?:u([dD][89abAB]\w\w)\\u([dD][c-fC-F]\w\w)|.)", re.DOTALL)
RAW_ONLY_IN_JSON = {code: f"\\u{code:04x}" for code in (*range(0x7F, 0xA0), 0x2028, 0x2029)}
WORDS = {str: "text", list: "a list", dict: "an object", bool: "a boolean"}


class ManifestError(Exception):
    """A manifest cannot be read; the message says which file, which line, and what is wrong."""


class Manifest(NamedTuple):
    """One object of a manifest, and its location."""

    object: Object
    source: str
    node: yaml.MappingNode

    @property
    def line(self) -> int:
        """The line on which the object begins."""
        return int(self.node.start_mark.line) + 1

    def locate(self, field: str) -> str:
        """`FILE, line N` of a field such as `spec.template.spec.containers[0].image`, or of its nearest parent."""
        return f"{self.source}, line {self.line_of(field)}"

    def line_of(self, field: str) -> int:
        """The line of a field, or of its nearest parent."""
        return self.line_at(PATH_PART.findall(field))

    def line_at(self, path: Iterable[str]) -> int:
        """The line of the value at these keys, or of its nearest parent. A key may contain dots."""
        node: yaml.Node = self.node
        line = self.line
        for part in path:
            if isinstance(node, yaml.SequenceNode) and len(node.value) == 1 and not part.isdigit():
                node = node.value[0]  # Some messages omit the list index; here only one item is possible.
            child = _child(node, part)
            if child is None and part == "0":
                continue  # A single item is written in place of a list.
            if child is None:
                break
            line, node = child
        return line


def read_manifests(
    path: Path, consent: Consent = TRUSTED, expand: Callable[[str], str] = str, *, allow_empty: bool = False
) -> list[Manifest]:
    """All objects in a file, or in every .yaml, .yml and .json file of a directory, sorted by file name."""
    consent.check_read(path)
    files = [path]
    if path.is_dir():
        files = sorted((file for file in path.iterdir() if file.suffix in (".yaml", ".yml", ".json")), key=str)
        if not files:
            raise ManifestError(f"{path}: the directory contains no .yaml, .yml or .json file")
    manifests = []
    for file in files:
        consent.check_read(file)
        manifests += parse_manifests(expand(read_text(file)), str(file))
    if not manifests and not allow_empty:
        raise ManifestError(f"{path}: the file contains no Kubernetes objects")
    return manifests


def read_text(path: Path) -> str:
    """The text of a file, or of standard input for `-`."""
    try:
        data = read_stream(sys.stdin.buffer) if str(path) == "-" else read_file(path)
    except OSError as error:
        raise ManifestError(f"{path}: cannot read this file ({error.strerror or error})") from None
    try:
        return data.decode(encoding_of(data))
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        raise ManifestError(f"{path}, line {line}: this is not UTF-8 text; save the file as UTF-8") from None


def parse_manifests(text: str, source: str = "manifest") -> list[Manifest]:
    """All objects in a text, with lists flattened. A ManifestError names `source` and the line."""
    nodes, contents = compose(with_final_newline(text), source, Loader)
    return [found for node, content in zip(nodes, contents, strict=True) for found in _objects(node, content, source)]


def with_final_newline(text: str) -> str:
    """kubectl ends every line that it reads, so a block scalar at the end of a file gets its newline too."""
    return text if text.endswith("\n") else f"{text}\n"


def compose(text: str, source: str, loader: type[Loader] = StrictLoader) -> tuple[list[yaml.Node], list[Any]]:
    """The documents of a YAML or JSON text, as nodes with line numbers and as data."""
    nodes: list[yaml.Node] = []
    contents: list[Any] = []
    try:
        for piece in json_pieces(text):
            reader = loader(piece)
            reader.source = source
            for node in reader.documents():
                if node.tag != NULL_TAG:
                    nodes.append(node)
                    contents.append(reader.construct_document(node))
    except (yaml.YAMLError, ValueError) as error:
        mark = getattr(error, "problem_mark", None)
        line = f", line {mark.line + 1}" if mark else ""
        problem = getattr(error, "problem", None) or str(error)
        written = "".join(text.split("\n")[mark.line : mark.line + 1]) if mark else ""
        if problem.startswith("did not find expected ','") and "?" in written and loader.follows_go_syntax:
            problem = QUESTION_MARK
        problem = next((cause for sign, cause in USUAL_MISTAKES if sign.search(written[:HINTED_LENGTH_MAX])), problem)
        if mark and (hidden := NO_BREAK_SPACE.search("\n".join(text.split("\n")[: mark.line + 1]))):
            line = f", line {len(text[: hidden.end()].splitlines())}"
            problem = (
                "this line has a no-break space (U+00A0), probably copied from a web page; YAML requires plain spaces"
            )
        raise ManifestError(f"{source}{line}: this is not valid YAML: {problem}") from None
    return nodes, contents


def json_pieces(text: str) -> Iterator[str]:
    """Each JSON object at the beginning of a text, then the rest; empty lines before each keep its line numbers."""
    end = 0
    while (found := WORD.search(text, end)) is not None and found[0] == "{":
        begin = found.start()
        try:
            _, end = JSON.raw_decode(text, begin)
        except ValueError, RecursionError:  # YAML can also start with a brace.
            break
        yield "\n" * text.count("\n", 0, begin) + ESCAPE.sub(_one_escape, text[begin:end]).translate(RAW_ONLY_IN_JSON)
    yield "\n" * text.count("\n", 0, end) + text[end:]


def _one_escape(found: re.Match[str]) -> str:
    high, low = found.groups()
    return found[0] if high is None else bytes.fromhex(high + low).decode("utf-16-be")


def _objects(node: yaml.Node, content: Any, source: str, known: Object | None = None) -> Iterator[Manifest]:
    """The object of a node, or the items of a list. `known` has the fields that the list implies for its items."""
    where = f"{source}, line {node.start_mark.line + 1}"
    if not isinstance(content, dict) or not isinstance(node, yaml.MappingNode):
        raise ManifestError(f"{where}: expected a Kubernetes object, found {WORDS.get(type(content), 'a number')}")
    content = {**(known or {}), **content}
    kind = str(content.get("kind"))
    if not is_list(content):
        yield Manifest(_checked(content, where), source, node)
        return
    items = content.get("items")
    found = _child(node, "items")
    if not items or found is None:
        return
    if not isinstance(items, list):
        raise ManifestError(f"{where}: the items of this {kind} are not a list")
    known = {"apiVersion": content.get("apiVersion"), "kind": kind.removesuffix("List")} if kind != "List" else None
    for item_node, item in zip(found[1].value, items, strict=True):
        yield from _objects(item_node, item, source, known)


def is_list(content: Object) -> bool:
    """Whether a document is a list of objects. The name of a custom kind can also end with `List`."""
    kind = str(content.get("kind"))
    return kind == "List" or (kind.endswith("List") and "items" in content)


def _child(node: yaml.Node, part: str) -> tuple[int, yaml.Node] | None:
    """The line of the key, and the value, of one step of a path."""
    if isinstance(node, yaml.SequenceNode) and part.isdigit() and int(part) < len(node.value):
        item = node.value[int(part)]
        return item.start_mark.line + 1, item
    if isinstance(node, yaml.MappingNode):
        for key, value in reversed(node.value):  # The last of duplicate keys wins.
            if key.value == part:
                return key.start_mark.line + 1, value
    return None


def _checked(item: Object, where: str) -> Object:
    for name in ("apiVersion", "kind"):
        if not isinstance(item.get(name), str) or not item[name]:
            raise ManifestError(f"{where}: {name} is missing; every object needs apiVersion and kind")
    metadata = item.get("metadata")
    if not isinstance(metadata, dict) or (metadata.get("name") in (None, "") and not metadata.get("generateName")):
        raise ManifestError(f"{where}: metadata.name is missing from this {item['kind']}")
    return item
