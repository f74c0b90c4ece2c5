"""Turns YAML text into nodes, with the same result on the command line and in a browser.

`yaml_parser.py` defines the syntax. libyaml is ten times as fast, so it reads a text first where it is available.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from itertools import accumulate
from typing import Any

import yaml
from yaml.parser import ParserError
from yaml.scanner import ScannerError

from kubesim.api.files import encoding_of

FastParser: Any = getattr(yaml, "CBaseLoader", None)  # The browser version has no libyaml.

REPARSED_CHARACTERS_MAX = 100_000  # Parsing a longer text again in Python would block the event loop.
# Syntax that libyaml accepts but reads differently: a byte-order mark inside, a directive, an unusual tag.
NEEDS_PORTABLE_PARSER = re.compile(r"(?s:.)\ufeff|(?:^|[\r\n])%|(?:^|[\s,\[{])!(?:(?!\S)|[^\s,\[\]]*+[,\[\]])")
ESCAPED_SLASH = re.compile(r"(?:[^\\]|\\[^/])*+\\/")
DEPTH_MAX = 10_000
TOO_DEEP = "exceeded max depth"
BRACKET = re.compile(r"[\[\]{}]")
DASHES = re.compile(rf"^ *(?:[-?:] +){{{DEPTH_MAX}}}", re.MULTILINE)
QUESTION_MARK_WARNING = "kubectl rejects the unquoted ? in {!r}; put the value in quotes"
ESCAPED_SLASH_WARNING = "kubectl rejects the escape \\/ in {!r}; write / instead"

_warn: ContextVar[Callable[[str], None] | None] = ContextVar("warn", default=None)


def decode(stream: str | bytes) -> str:
    """The text without its leading byte-order marks. Bytes are UTF-8, or UTF-16 if the mark says so."""
    if isinstance(stream, str):
        return stream.lstrip("\ufeff")
    try:
        return stream.decode(encoding_of(stream)).lstrip("\ufeff")
    except UnicodeDecodeError as error:
        raise yaml.reader.ReaderError("text", error.start, stream[error.start], error.encoding, error.reason) from None


def compose_all(text: str, resolvers: dict[Any, Any]) -> Iterator[yaml.Node]:
    """The root node of each document. `resolvers` give plain scalars their tags."""
    check_depth(text)
    is_short = len(text) <= REPARSED_CHARACTERS_MAX
    if FastParser is not None and not (is_short and _needs_portable_parser(text)):
        try:
            roots = _compose_with_libyaml(text, resolvers)
        except yaml.YAMLError, UnicodeError:
            if not is_short:
                raise
        else:
            yield from roots
            return
    yield from compose_portably(text, resolvers)


def compose_portably(text: str, resolvers: dict[Any, Any]) -> Iterator[yaml.Node]:
    """Like `compose_all`, but never uses libyaml, whose offsets count bytes or characters depending on its version."""
    from kubesim.api.yaml_parser import PortableParser  # Most runs outside a browser need only libyaml.

    try:
        yield from iter(PortableParser(text, resolvers).next_document, None)
    except RecursionError:
        raise yaml.constructor.ConstructorError(None, None, TOO_DEEP) from None


def _needs_portable_parser(text: str) -> bool:
    return any(sign in text for sign in "\ufeff%!") and NEEDS_PORTABLE_PARSER.search(text) is not None


def _compose_with_libyaml(text: str, resolvers: dict[Any, Any]) -> list[yaml.Node]:
    parser = FastParser(text)
    parser.yaml_implicit_resolvers = resolvers
    roots = []
    while parser.check_node():
        roots.append(parser.get_node())
    return roots


def events(stream: str | bytes) -> Iterator[yaml.Event]:
    """The events of libyaml up to the first syntax error, for checks that must run before any node is built."""
    if FastParser is not None:
        with suppress(yaml.YAMLError, UnicodeError):
            yield from yaml.parse(stream, Loader=FastParser)


def check_depth(text: str) -> None:
    """Rejects nesting that would overflow the stack of PyYAML's C code, which ends the process."""
    if len(text) < DEPTH_MAX:
        return
    depths = accumulate(1 if bracket in "[{" else -1 for bracket in BRACKET.findall(text))
    if max(depths, default=0) < DEPTH_MAX and not DASHES.search(text):
        return
    depth = 0  # The brackets may be inside quotes, so count them with the parser, which is not recursive.
    for event in events(text):
        if isinstance(event, yaml.CollectionStartEvent):
            depth += 1
        elif isinstance(event, yaml.CollectionEndEvent):
            depth -= 1
        if depth >= DEPTH_MAX:
            raise yaml.constructor.ConstructorError(None, None, TOO_DEEP, event.start_mark)  # type: ignore[arg-type]


@contextmanager
def lenient_syntax(warn: Callable[[str], None]) -> Iterator[None]:
    """Makes `check_go_syntax` warn instead of raising an error, for the files of a scenario or an exercise."""
    with _warn.set(warn):
        yield


def check_go_syntax(roots: Iterator[yaml.Node], text: str, source: str = "") -> Iterator[yaml.Node]:
    r"""Yields the documents, but rejects the valid YAML that Go rejects: an unquoted `?` in [ ] or { }, and `\/`."""
    checks_escapes = "\\/" in text and not text.lstrip().startswith("{")  # kubectl reads such a text as JSON.
    needs_check = checks_escapes or "?" in text
    for root in roots:
        for scalar, bracket in _scalars(root) if needs_check else ():
            start = scalar.start_mark
            error: yaml.YAMLError
            if bracket and not scalar.style and "?" in scalar.value:
                error = ParserError(None, None, f"did not find expected ',' or '{bracket}'", start)
                warning = QUESTION_MARK_WARNING
            elif (
                checks_escapes and scalar.style == '"' and ESCAPED_SLASH.match(text, start.index, scalar.end_mark.index)
            ):
                error = ScannerError(None, None, "found unknown escape character", start)
                warning = ESCAPED_SLASH_WARNING
            else:
                continue
            if (warn := _warn.get()) is None:
                raise error
            warn((f"{source}, line {start.line + 1}: " if source else "") + warning.format(scalar.value))
        yield root


def _scalars(root: yaml.Node) -> Iterator[tuple[yaml.ScalarNode, str]]:
    """Each scalar in document order, with the closing bracket of its collection if that is in flow style."""
    visited: set[yaml.Node] = set()
    waiting = [(root, "")]
    while waiting:
        node, bracket = waiting.pop()
        if node in visited:  # An alias.
            continue
        visited.add(node)
        if isinstance(node, yaml.ScalarNode):
            yield node, bracket
        elif isinstance(node, yaml.MappingNode):
            inner = "}" if node.flow_style else ""
            waiting += [(part, inner) for pair in reversed(node.value) for part in reversed(pair)]
        elif isinstance(node, yaml.SequenceNode):
            inner = "]" if node.flow_style else ""
            waiting += [(item, inner) for item in reversed(node.value)]
