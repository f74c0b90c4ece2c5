"""The CEL lexer, and the parsing of literals.

A token is the longest match of any rule. Unmatched text is an error that includes all that the lexer read: `a = b` has
the invalid token `= `. Numbers have 64 bits.

Upstream: the lexer rules in cel-go parser/gen/CEL.g4, parser/parser.go (the Visit methods), parser/unescape.go.
"""

import math
import re
from typing import Any, NamedTuple

from kubesim.apiserver.cel.values import INT_MAX, INT_MIN, UINT_MAX, UInt

EOF = "<EOF>"
# In the order in which errors list them. A name in capitals is a class of tokens, all else is the token itself.
KINDS = (
    EOF, "==", "!=", "in", "<", "<=", ">=", ">", "&&", "||", "[", "]", "{", "}", "(", ")", ".", ",", "-", "!", "?", ":",
    "+", "*", "/", "%", "true", "false", "null", "NUM_FLOAT", "NUM_INT", "NUM_UINT", "STRING", "BYTES", "IDENTIFIER",
    "ESC_IDENTIFIER",
)  # fmt: skip
_ORDER = {kind: order for order, kind in enumerate(KINDS)}
_KEYWORDS = frozenset(("in", "true", "false", "null"))

_ESCAPE = r"""\\(?:[abfnrtv"'\\?`]|[0-3][0-7]{2}|[xX][0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8})"""
_STRING = "|".join(
    (
        rf"\"\"\"(?:{_ESCAPE}|[^\\])*?\"\"\"",
        rf"'''(?:{_ESCAPE}|[^\\])*?'''",
        rf'"(?:{_ESCAPE}|[^\\"\n\r])*"',
        rf"'(?:{_ESCAPE}|[^\\'\n\r])*'",
        r"[rR](?:\"\"\".*?\"\"\"|'''.*?'''|\"[^\"\n\r]*\"|'[^'\n\r]*')",
    )
)
_TOKEN = re.compile(
    rf"""(?P<hidden>[\t \r\n\f]+|//[^\n]*)
    |(?P<BYTES>[bB](?:{_STRING}))
    |(?P<STRING>{_STRING})
    |(?P<IDENTIFIER>[A-Za-z_][A-Za-z0-9_]*)
    |(?P<NUM_FLOAT>[0-9]+\.[0-9]+(?:[eE][+-]?[0-9]+)?|[0-9]+[eE][+-]?[0-9]+|\.[0-9]+(?:[eE][+-]?[0-9]+)?)
    |(?P<NUM_UINT>(?:0x[0-9a-fA-F]+|[0-9]+)[uU])
    |(?P<NUM_INT>0x[0-9a-fA-F]+|[0-9]+)
    |(?P<ESC_IDENTIFIER>`[A-Za-z0-9_.\-/\ ]+`)
    |(?P<sign>==|!=|<=|>=|&&|\|\||[<>\[\]{{}}().,\-!?:+*/%])""",
    re.VERBOSE | re.DOTALL,
)
# Matches an incomplete token. The next character is the one that caused the error.
_PARTIAL_ESCAPE = r"(?:\\(?:[0-3][0-7]?|[xX][0-9a-fA-F]?|u[0-9a-fA-F]{0,3}|U[0-9a-fA-F]{0,7})?)?"
_BEGUN = re.compile(
    rf"""(?:"(?:{_ESCAPE}|[^\\"\n\r])*{_PARTIAL_ESCAPE}|'(?:{_ESCAPE}|[^\\'\n\r])*{_PARTIAL_ESCAPE}
    |`[A-Za-z0-9_.\-/\ ]*|=|&|\||)""",
    re.VERBOSE,
)
_WORDS = {"true": True, "false": False, "null": None}
_LITERAL_ESCAPE = re.compile(r"\\([0-3][0-7]{2}|[xX]..|u.{4}|U.{8}|.)", re.DOTALL)
_SIGNS = {"a": "\a", "b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}
_SURROGATES = range(0xD800, 0xE000)


class Token(NamedTuple):
    """`kind` is one of KINDS, `at` where it begins."""

    kind: str
    text: str
    at: int


def tokenize(text: str) -> tuple[list[Token], list[Token]]:
    """Returns the tokens, ending with EOF, and the unrecognized pieces of text."""
    tokens = []
    unknown = []
    at = 0
    while at < len(text):
        found = _TOKEN.match(text, at)
        if found is None:
            begun = _BEGUN.match(text, at)
            end = (begun.end() if begun else at) + 1
            unknown.append(Token("", text[at:end], at))
            at = end
            continue
        kind = found.lastgroup or ""
        value = found.group()
        if kind != "hidden":
            tokens.append(Token(value if kind == "sign" or value in _KEYWORDS else kind, value, at))
        at = found.end()
    tokens.append(Token(EOF, EOF, len(text)))
    return tokens, unknown


def escape_whitespace(text: str) -> str:
    """Escapes line breaks and tabs for error messages."""
    return text.replace("\n", "\\n").replace("\r", "\\r").replace("\t", "\\t")


def format_token_kinds(kinds: frozenset[str]) -> str:
    """Formats token kinds as `{'[', ']', IDENTIFIER}`, or a single one without braces."""
    names = [name if name.isupper() or name == EOF else f"'{name}'" for name in sorted(kinds, key=_ORDER.__getitem__)]
    return names[0] if len(names) == 1 else f"{{{', '.join(names)}}}"


def literal(token: Token, negative: bool = False) -> Any:
    """Returns the value of a literal. Raises ValueError with cel-go's message if it is invalid."""
    if token.kind in _WORDS:
        return _WORDS[token.kind]
    if token.kind == "STRING":
        return _unquote(token.text, _character)
    if token.kind == "BYTES":
        return _unquote(token.text[1:], _byte).encode("utf-8", "surrogateescape")
    if token.kind == "NUM_FLOAT":
        number = float(token.text)
        if math.isinf(number):
            raise ValueError("invalid double literal")
        return -number if negative else number
    digits = token.text.rstrip("uU")
    value = int(digits[2:], 16) if digits.startswith("0x") else _decimal(digits)
    if token.kind == "NUM_UINT":
        if value > UINT_MAX:
            raise ValueError("invalid uint literal")
        return UInt(value)
    value = -value if negative else value
    if not INT_MIN <= value <= INT_MAX:
        raise ValueError("invalid int literal")
    return value


def _decimal(digits: str) -> int:
    """Parses digits, capping numbers above 64 bits, because Python rejects very long integer strings."""
    significant = digits.lstrip("0")
    return int(significant or "0") if len(significant) < 21 else UINT_MAX + 1


def _unquote(text: str, meaning: Any) -> str:
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    is_raw = text[0] in "rR"
    text = text[1:] if is_raw else text
    quotes = 3 if len(text) >= 6 and text[:3] in ('"""', "'''") else 1
    text = text[quotes:-quotes]
    return text if is_raw or "\\" not in text else _LITERAL_ESCAPE.sub(lambda found: meaning(found[1]), text)


def _character(escape: str) -> str:
    if len(escape) == 1:
        return _SIGNS.get(escape, escape)
    code = int(escape[1:], 16) if escape[0] in "xXuU" else int(escape, 8)
    if code in _SURROGATES or code > 0x10FFFF:
        raise ValueError("invalid unicode code point")
    return chr(code)


def _byte(escape: str) -> str:
    """Decodes a byte escape. Non-ASCII bytes become surrogates, which encoding converts back."""
    if escape[0] in "uU":
        raise ValueError("unable to unescape string")
    code = ord(_character(escape))
    return chr(code) if code < 0x80 else chr(0xDC00 + code)
