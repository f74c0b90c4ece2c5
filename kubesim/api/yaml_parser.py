"""A YAML parser in Python that accepts what libyaml and Go's yaml package accept, with their error messages.

PyYAML has two parsers: libyaml, which is fast, and one in Python, which is the only one available in a browser. They
disagree about tabs, `?` and `:` in flow collections, and more. This subclass of the Python parser removes those
differences, so that a file means the same on the command line and in the browser version.
"""

import re
from typing import Any

import yaml
from yaml.composer import Composer, ComposerError
from yaml.parser import Parser, ParserError
from yaml.reader import Reader, ReaderError
from yaml.resolver import BaseResolver
from yaml.scanner import Scanner, ScannerError

BREAKS = "\r\n\x85\u2028\u2029"
SEPARATORS = f"\0 \t{BREAKS}"
BLANKS = re.compile(r"[ \t]*")
SPACES = re.compile(r" *")
COMMENT = re.compile(rf"(?:#[^\0{BREAKS}]*)?")
DOCUMENT_MARKER = re.compile(rf"(?:---|\.\.\.)[{SEPARATORS}]")
BLOCK_WORD = re.compile(rf"(?:[^:{SEPARATORS}]|:(?![{SEPARATORS}]))*+")
FLOW_WORD = re.compile(rf"(?:[^:,\[\]{{}}{SEPARATORS}]|:(?![{SEPARATORS}]))*+")
BLOCK_HEADER = re.compile(r"[+-][0-9]?|[0-9][+-]?|")
TAG = re.compile(r"(![0-9A-Za-z_-]*!|!)([0-9A-Za-z_;/?:@&=+$,.!~*'()\[\]%-]*)")
SURROGATE = re.compile("[\ud800-\udfff]")
BAD_ESCAPE = "found invalid Unicode character escape code"

# The beginning of PyYAML's message, and the message of libyaml and Go. The first match applies.
MESSAGES = {
    "while parsing a block collection": "did not find expected '-' indicator",
    "while parsing a block mapping": "did not find expected key",
    "while parsing a flow sequence": "did not find expected ',' or ']'",
    "while parsing a flow mapping": "did not find expected ',' or '}'",
    "expected the node content": "did not find expected node content",
    "expected '<document start>'": "did not find expected <document start>",
    "found character": "found character that cannot start any token",
    "sequence entries are not allowed": "block sequence entries are not allowed in this context",
    "mapping keys are not allowed": "mapping keys are not allowed in this context",
    "mapping values are not allowed": "mapping values are not allowed in this context",
    "expected alphabetic or numeric": "did not find expected alphabetic or numeric character",
    "expected escape sequence": "did not find expected hexdecimal number",
    "found unknown escape character": "found unknown escape character",
    "found unexpected document separator": "found unexpected document indicator",
    "found undefined tag handle": "found undefined tag handle",
}


class PortableParser(Reader, Scanner, Parser, Composer, BaseResolver):
    """Composes the nodes of a text. `resolvers` give plain scalars their tags."""

    # Go also accepts `\'`. Only PyYAML's type stubs declare this table as final.
    ESCAPE_REPLACEMENTS = Scanner.ESCAPE_REPLACEMENTS | {"'": "'"}  # type: ignore[misc]

    def __init__(self, text: str, resolvers: dict[Any, Any]) -> None:
        try:
            Reader.__init__(self, text)
        except ReaderError as error:
            error.reason = "control characters are not allowed"
            raise
        Scanner.__init__(self)
        Parser.__init__(self)
        Composer.__init__(self)
        BaseResolver.__init__(self)
        self.yaml_implicit_resolvers = resolvers

    def next_document(self) -> yaml.Node | None:
        """The root of the next document, or None at the end of the text."""
        try:
            return self.get_node() if self.check_node() else None
        except yaml.MarkedYAMLError as error:
            for beginning, message in MESSAGES.items():
                if (error.problem or "").startswith(beginning) or error.context == beginning:
                    error.problem = message
                    break
            raise

    def compose_node(self, parent: yaml.Node | None, index: yaml.Node | int | None) -> yaml.Node:
        """An anchor may be defined again; an alias refers to its latest definition."""
        event: Any = self.peek_event()
        if isinstance(event, yaml.ScalarEvent) and event.tag == "!":
            event.implicit = (False, False)  # A bare `!` marks a string.
        if not isinstance(event, yaml.AliasEvent):
            self.anchors.pop(event.anchor, None)
        elif event.anchor not in self.anchors:
            mark: Any = event.start_mark
            raise ComposerError(None, None, f"unknown anchor '{event.anchor}' referenced", mark)
        return super().compose_node(parent, index)

    def process_directives(self) -> Any:
        """Only %YAML and %TAG exist."""
        token = self.peek_token()
        if isinstance(token, yaml.DirectiveToken) and token.name not in ("YAML", "TAG"):
            mark: Any = token.start_mark
            raise ParserError(None, None, "found unknown directive name", mark)
        return Parser.process_directives(self)

    def scan_to_next_token(self) -> None:
        """Skips blanks, comments and line breaks. A tab separates tokens, but does not indent."""
        while True:
            may_be_indentation = self.allow_simple_key and not self.flow_level
            self._take(SPACES if may_be_indentation else BLANKS)
            self._take(COMMENT)
            if not self.scan_line_break():
                return
            if not self.flow_level:
                self.allow_simple_key = True

    def fetch_stream_end(self) -> None:
        """Errors at the end of the text are reported on the line after it."""
        if self.column:
            self.line += 1
            self.column = 0
        super().fetch_stream_end()

    def fetch_flow_collection_end(self, token_class: type[yaml.Token]) -> None:
        """A stray closing bracket does not open a flow context."""
        super().fetch_flow_collection_end(token_class)
        self.flow_level = max(self.flow_level, 0)

    def scan_plain(self) -> yaml.ScalarToken:
        """An unquoted scalar, with its lines folded."""
        start = end = self.get_mark()
        parts: list[str] = []
        separator = ""
        while self.peek() != "#" and not (self.column == 0 and DOCUMENT_MARKER.match(self.buffer, self.pointer)):
            word = self._take(FLOW_WORD if self.flow_level else BLOCK_WORD)
            if not word:
                break
            parts += [separator, word]
            end = self.get_mark()
            self.allow_simple_key = False
            separator = self._scan_separator(start)
            if not separator or (not self.flow_level and self.column <= self.indent):
                break
        return yaml.ScalarToken("".join(parts), True, start, end)

    def _scan_separator(self, start: yaml.Mark) -> str:
        """The white space after a word of a plain scalar: blanks are kept, line breaks are folded."""
        blanks = self._take(BLANKS)
        breaks = []
        while line_break := self.scan_line_break():
            breaks.append(line_break)
            self.allow_simple_key = True
            self._take(SPACES)
            if self.peek() == "\t" and self.column <= self.indent:
                raise self._error("found a tab character that violates indentation", start)
            self._take(BLANKS)
        if not breaks:
            return blanks
        if breaks[0] == "\n":
            return "".join(breaks[1:]) or " "
        return "".join(breaks)

    def scan_flow_scalar(self, style: str) -> yaml.ScalarToken:
        """A quoted scalar. Its escapes must be Unicode characters."""
        start = self.get_mark()
        try:
            token: yaml.ScalarToken = super().scan_flow_scalar(style)
        except ValueError, OverflowError:
            raise self._error(BAD_ESCAPE, start) from None
        if SURROGATE.search(token.value):
            raise self._error(BAD_ESCAPE, start)
        return token

    def scan_tag(self) -> yaml.TagToken:
        """A tag such as `!Ref` or `!!str`."""
        if self.peek(1) == "<":
            verbatim: yaml.TagToken = super().scan_tag()
            return verbatim
        start = self.get_mark()
        found = TAG.match(self._take(TAG))
        assert found is not None, "a tag begins with an exclamation mark"
        handle, suffix = found.groups()
        if handle != "!" and not suffix:
            raise self._error("did not find expected tag URI", start)
        if self.peek() not in SEPARATORS:
            raise self._error("did not find expected whitespace or line break", start)
        return yaml.TagToken((handle, suffix) if suffix else (None, "!"), start, self.get_mark())

    def scan_block_scalar_indicators(self, start: yaml.Mark) -> tuple[bool | None, int | None]:
        """Whether trailing line breaks are kept, and the explicit indentation, after `|` or `>`."""
        header = self._take(BLOCK_HEADER)
        digit = header.strip("+-")
        if digit == "0":
            raise self._error("found an indentation indicator equal to 0", start)
        keeps = {"+": True, "-": False}.get(header.strip("123456789"))
        return keeps, int(digit) if digit else None

    def scan_block_scalar_ignored_line(self, start: yaml.Mark) -> None:
        """The rest of the line of `|` or `>`."""
        self._take(BLANKS)
        self._take(COMMENT)
        if not self.scan_line_break() and self.peek() != "\0":
            raise self._error("did not find expected comment or line break", start)

    def scan_block_scalar_indentation(self) -> Any:
        """The empty lines before the first line of a block scalar, which determines its indentation."""
        found = super().scan_block_scalar_indentation()
        self._reject_tab()
        return found

    def scan_block_scalar_breaks(self, indent: int) -> Any:
        """The empty lines and the indentation before the next line of a block scalar."""
        found = super().scan_block_scalar_breaks(indent)
        if self.column < indent:
            self._reject_tab()
        return found

    def _reject_tab(self) -> None:
        if self.peek() == "\t":
            raise self._error("found a tab character where an indentation space is expected", self.get_mark())

    def _take(self, pattern: re.Pattern[str]) -> str:
        """Consumes what `pattern` matches at the current position. No pattern matches a line break."""
        found = pattern.match(self.buffer, self.pointer)
        text = found[0] if found else ""
        self.pointer += len(text)
        self.index += len(text)
        self.column += len(text)
        return text

    def _error(self, problem: str, start: yaml.Mark) -> ScannerError:
        return ScannerError("while scanning a token", start, problem, self.get_mark())
