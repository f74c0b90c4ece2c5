"""Parses nginx's configuration files into a tree of directives. Errors have nginx's own messages.

Upstream: ngx_conf_file.c.
"""

import posixpath
import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from kubesim.api.regexp.limited import matching_names
from kubesim.containers.web_servers import Readable

PREFIX = "/etc/nginx"  # Relative paths start here.
TOKEN = re.compile(
    r"""
      \s+ | \#[^\n]*                            # Whitespace and comments.
    | (?P<punctuation> [{};] )
    | " (?P<double_quoted> (?:\\.|[^"\\])* ) "
    | ' (?P<single_quoted> (?:\\.|[^'\\])* ) '
    | (?P<word> (?:\$\{\w+\}|[^\s;{}])+ )       # The braces of ${name} are part of the word.
    """,
    re.VERBOSE,
)
ESCAPES = {"n": "\n", "t": "\t", "r": "\r"}
MAY_HAVE_BLOCK = (
    "events", "http", "server", "location", "upstream", "map", "types", "if", "stream", "geo", "limit_except",
    "charset_map", "mail", "split_clients",
)  # fmt: skip
NEEDS_BLOCK = ("server", "location", "http", "events")  # Only checked without arguments: `upstream` has `server HOST;`.
INCLUDES_MAX = 20


class ConfigurationError(Exception):
    """An invalid configuration, with nginx's error message."""


class Directive(NamedTuple):
    """A simple directive (`root /www;`) or a block directive (`location / { … }`)."""

    words: tuple[str, ...]
    block: tuple[Directive, ...] = ()
    position: str = ""  # FILE:LINE.

    def all(self, name: str) -> list[Directive]:
        """The child directives with this name."""
        return [each for each in self.block if each.words[0] == name]

    def value(self, name: str, default: str = "") -> str:
        """The first argument of the last child directive with this name, or `default`."""
        for each in reversed(self.block):
            if each.words[0] == name:
                return each.words[1] if len(each.words) > 1 else default
        return default


class Token(NamedTuple):
    """A word or one of `{`, `}` and `;`. A quoted `";"` is a word."""

    text: str
    is_punctuation: bool
    line: int


class ConfigurationReader:
    """Reads a configuration file and the files that it includes."""

    def __init__(self, files: Readable) -> None:
        self.texts: dict[str, str] = {}  # The content of each file that was read.
        self._files = files
        self._include_count = 0

    def read(self, path: str) -> Directive:
        """The main context. Each `include` is replaced with the directives of its files."""
        data = self._files.read(path)
        if data is None:
            raise ConfigurationError(f'open() "{path}" failed (2: No such file or directory)')
        return Directive(("main",), self._parse_file(data, path))

    def _parse_file(self, data: bytes, path: str) -> tuple[Directive, ...]:
        text = self.texts[path] = data.decode(errors="replace")
        return tuple(self._expand_includes(parse(text, path)))

    def _expand_includes(self, directives: Sequence[Directive]) -> Iterator[Directive]:
        for directive in directives:
            if directive.words[0] == "include" and len(directive.words) > 1:
                yield from self._include(directive.words[1])
            else:
                yield directive._replace(block=tuple(self._expand_includes(directive.block)))

    def _include(self, pattern: str) -> Iterator[Directive]:
        self._include_count += 1
        if self._include_count > INCLUDES_MAX:  # A file may include itself.
            return
        directory, _, name_pattern = posixpath.join(PREFIX, pattern).rpartition("/")
        for name in matching_names(name_pattern, list(self._files.entries(directory))):
            path = f"{directory}/{name}"
            if (data := self._files.read(path)) is not None:
                yield from self._parse_file(data, path)


@lru_cache(maxsize=256)
def parse(text: str, path: str) -> tuple[Directive, ...]:
    """Parses one file; raises ConfigurationError if it is invalid."""
    last_line = text.count("\n") + 1
    return _parse_block(_tokenize(text), path, last_line, is_top_level=True)


def _tokenize(text: str) -> Iterator[Token]:
    line = 1
    for match in TOKEN.finditer(text):  # Every character is part of a match.
        if match.lastgroup is not None:
            content = match[match.lastgroup]
            if match.lastgroup.endswith("quoted"):
                content = re.sub(r"\\(.)", lambda escape: ESCAPES.get(escape[1], escape[1]), content)
            yield Token(content, match.lastgroup == "punctuation", line)
        line += match[0].count("\n")


def _parse_block(tokens: Iterator[Token], path: str, last_line: int, *, is_top_level: bool) -> tuple[Directive, ...]:
    """Consumes tokens up to the block's `}`, or up to the end of the file at the top level."""
    directives: list[Directive] = []
    words: list[str] = []
    for token in tokens:
        if not token.is_punctuation:
            words.append(token.text)
            continue
        position = f"{path}:{token.line}"
        if token.text == "}" and not words and not is_top_level:
            return tuple(directives)
        if token.text == "{" and words and words[0] in MAY_HAVE_BLOCK:
            block = _parse_block(tokens, path, last_line, is_top_level=False)
            directives.append(Directive(tuple(words), block, position))
        elif token.text == ";" and words:
            if len(words) == 1 and words[0] in NEEDS_BLOCK:
                raise ConfigurationError(f'directive "{words[0]}" has no opening "{{" in {position}')
            directives.append(Directive(tuple(words), position=position))
        else:
            raise ConfigurationError(f'unexpected "{token.text}" in {position}')
        words = []
    if words or not is_top_level:
        raise ConfigurationError(f'unexpected end of file, expecting "}}" in {path}:{last_line}')
    return tuple(directives)
