"""Parses a pattern into a syntax tree, with Go's error messages.

Open groups are kept in a list, so parsing does not recurse. Go allows 1,000 levels of nesting; here the limit is what
Python's stack allows during compilation.

Upstream: regexp/syntax/parse.go.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable
from functools import lru_cache
from typing import NamedTuple

REPEAT_MAX = 1000
DEPTH_MAX = 200
_REPEAT = re.compile(r"\{(0|[1-9][0-9]*)(,(0|[1-9][0-9]*)?)?\}")
_FLAGS = re.compile(r"\(\?([imsU]*)(-[imsU]+)?([:)])")
_NAMED = re.compile(r"\(\?P?<.", re.DOTALL)
_POSIX = re.compile(r"\[:(\^?)([^:]*(?::(?!\])[^:]*)*):\]")
# The part of an invalid escape that Go reports: up to the digit that makes the number too large, or the first character
# that is not a digit.
_WRONG_ESCAPE = re.compile(r"x(?:\{0*(?:(?!10|0)[0-9A-Fa-f]{6}|[0-9A-Fa-f]{0,6}.?)|.{0,2})|.", re.DOTALL)
_SIGNS = {"a": "\a", "f": "\f", "n": "\n", "r": "\r", "t": "\t", "v": "\v"}
_ASSERTIONS = {"A": "begin of text", "z": "end of text", "b": "word boundary", "B": "no word boundary"}


class PatternError(ValueError):
    """The pattern is not a valid Go regular expression."""

    def __init__(self, what: str, where: str) -> None:
        super().__init__(f"error parsing regexp: {what}: `{where}`")


class Character(NamedTuple):
    """One character that passes a test."""

    test: Test


class Assertion(NamedTuple):
    """A zero-width assertion: `begin of line`, `word boundary` …"""

    place: str


class Sequence(NamedTuple):
    """A concatenation, which matches the empty string if it has no parts."""

    parts: tuple[Node, ...]


class Choice(NamedTuple):
    """An alternation; the first alternative that leads to a match wins."""

    options: tuple[Node, ...]


class Repeat(NamedTuple):
    """Repeats `least` to `most` times (None means unbounded), as often as possible if greedy."""

    part: Node
    least: int
    most: int | None
    greedy: bool


class Mark(NamedTuple):
    """The start or the end of a capture group. This node and the next two occur only in `extended.py`."""

    slot: int


class BackReference(NamedTuple):
    """The text that a capture group has matched."""

    group: int
    ignores_case: bool


class LookAround(NamedTuple):
    """A position at which `part` starts, or behind which it ends."""

    part: Node
    is_behind: bool
    is_negated: bool


type Node = Character | Assertion | Sequence | Choice | Repeat | Mark | BackReference | LookAround


class _Group:
    """An open group: its content so far, and the flags outside it."""

    def __init__(self, flags: frozenset[str]) -> None:
        self.flags = flags
        self.options: list[Sequence] = []
        self.parts: list[Node] = []
        self.wrap: Callable[[Node], Node] = lambda node: node

    def close(self) -> Node:
        self.options.append(Sequence(tuple(self.parts)))
        if len(self.options) == 1:
            return self.options[0]
        single = [option.parts[0] for option in self.options if len(option.parts) == 1]
        tests = [part.test for part in single if isinstance(part, Character)]
        if len(tests) == len(self.options):  # `a|b` is `[ab]`, which needs one instruction.
            return Character(one_of(tests))
        return Choice(tuple(self.options))


class Parser:
    """Parses one pattern."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._at = 0
        self._flags: frozenset[str] = frozenset()
        self._groups = [_Group(self._flags)]

    def parse(self) -> Node:
        """Returns the syntax tree. Raises PatternError if the pattern is invalid."""
        text = self._text
        repeated = -1
        while self._at < len(text):
            start = self._at
            sign = text[self._at]
            repeat = self._repetition(sign)
            if repeat is not None:
                self._repeat(*repeat, start, repeated)
                repeated = start
                continue
            repeated = -1
            if sign == "\\":
                self._backslash()
            elif sign == "[":
                self._add(self._class())
            elif sign in "(|)":
                self._bracket(sign)
            else:
                self._at += 1
                self._sign(sign)
        if len(self._groups) > 1:
            raise PatternError("missing closing )", text)
        return self._groups[0].close()

    def _add(self, part: Node | Test) -> None:
        self._groups[-1].parts.append(part if isinstance(part, tuple) else Character(part))

    def _literal(self, sign: str) -> None:
        self._add(in_any_case(sign.__eq__) if "i" in self._flags else sign.__eq__)

    def _sign(self, sign: str) -> None:
        if sign == ".":
            self._add((lambda _: True) if "s" in self._flags else "\n".__ne__)
        elif sign in "^$":
            side = "begin" if sign == "^" else "end"
            self._add(Assertion(f"{side} of {'line' if 'm' in self._flags else 'text'}"))
        else:
            self._literal(sign)

    def _bracket(self, sign: str) -> None:
        group = self._groups[-1]
        if sign == "(" and self._text.startswith("(?", self._at):
            self._perl_group()
            return
        self._at += 1
        if sign == "(":
            self._open()
        elif sign == "|":
            group.options.append(Sequence(tuple(group.parts)))
            group.parts = []
        elif len(self._groups) == 1:
            raise PatternError("unexpected )", self._text)
        else:
            self._groups.pop()
            self._flags = group.flags
            self._add(group.wrap(group.close()))

    def _open(self, flags: frozenset[str] | None = None) -> None:
        self._groups.append(_Group(self._flags))
        self._flags = self._flags if flags is None else flags
        if len(self._groups) > DEPTH_MAX:
            raise PatternError("expression nests too deeply", self._text)

    def _perl_group(self) -> None:
        """`(?i)`, `(?i:…)`, `(?:…)` or `(?P<name>…)`."""
        text = self._text
        start = self._at
        if named := _NAMED.match(text, start):
            first = text.index("<", start) + 1
            end = text.find(">", named.end() - 1)
            if end < 0:
                raise PatternError("invalid named capture", text[start:])
            if not re.fullmatch(r"[A-Za-z0-9_]+", text[first:end]):
                raise PatternError("invalid named capture", text[start : end + 1])
            self._at = end + 1
            self._open()
            return
        found = _FLAGS.match(text, start)
        if found is None:
            read = re.compile(r"\(\?[imsU]*(?:-[imsU]*)?").match(text, start)
            raise PatternError("invalid or unsupported Perl syntax", text[start : (read.end() if read else start) + 1])
        self._at = found.end()
        flags = (self._flags | set(found[1])) - set(found[2] or "")
        if found[3] == ":":
            self._open(flags)
        else:
            self._flags = flags

    def _repetition(self, sign: str) -> tuple[int, int | None] | None:
        """Consumes a repetition operator at the current position, if any, and returns (least, most)."""
        if sign in "*+?":
            self._at += 1
            return int(sign == "+"), 1 if sign == "?" else None
        found = _REPEAT.match(self._text, self._at) if sign == "{" else None
        if found is None:
            return None
        numbers = [int(digits) if len(digits) < 9 else REPEAT_MAX + 1 for digits in (found[1], found[3]) if digits]
        least = numbers[0]
        most = None if found[2] == "," else numbers[-1]
        if max(numbers) > REPEAT_MAX or (most is not None and least > most):
            raise PatternError("invalid repeat count", found.group())
        self._at = found.end()
        return least, most

    def _repeat(self, least: int, most: int | None, start: int, before: int) -> None:
        greedy = "U" not in self._flags
        if self._text.startswith("?", self._at):
            self._at += 1
            greedy = not greedy
        if before >= 0:
            raise PatternError("invalid nested repetition operator", self._text[before : self._at])
        parts = self._groups[-1].parts
        if not parts:
            raise PatternError("missing argument to repetition operator", self._text[start : self._at])
        parts[-1] = Repeat(parts[-1], least, most, greedy)
        if max(least, most or 0) > 1 and not _is_small(parts[-1], REPEAT_MAX):
            raise PatternError("invalid repeat count", self._text[start : self._at])

    def _backslash(self) -> None:
        text = self._text
        start = self._at
        after = text[start + 1 : start + 2]
        if after in _ASSERTIONS and after:
            self._at += 2
            self._add(Assertion(_ASSERTIONS[after]))
        elif after == "Q":
            literal = text[start + 2 :].partition("\\E")[0]
            for sign in literal:
                self._literal(sign)
            self._at = min(start + 2 + len(literal) + 2, len(text))
        elif test := self._named_class():
            self._add(test)
        else:
            self._literal(self._escape())

    def _fold(self, test: Test) -> Test:
        return in_any_case(test) if "i" in self._flags else test

    def _named_class(self) -> Test | None:
        r"""Parses a Perl class such as `\d`, or `\p{…}`, if there is one at the current position."""
        text = self._text
        start = self._at
        if text[start : start + 1] != "\\":
            return None
        letter = text[start + 1 : start + 2]
        if letter.lower() in PERL and letter:
            self._at += 2
            test = self._fold(PERL[letter.lower()].__contains__)
            return negated(test) if letter.isupper() else test
        if letter not in ("p", "P"):
            return None
        end = text.find("}", start) if text.startswith("{", start + 2) else start + 2
        if end < 0:
            raise PatternError("invalid character class range", text[start:])
        name = text[start + 2 : end + 1].strip("{}")
        found = unicode_class(name.removeprefix("^"))
        if found is None:
            raise PatternError("invalid character class range", text[start : end + 1])
        self._at = end + 1
        return negated(self._fold(found)) if (letter == "P") != name.startswith("^") else self._fold(found)

    def _escape(self) -> str:
        """The character that an escape sequence represents."""
        text = self._text
        start = self._at
        sign = text[start + 1 : start + 2]
        if not sign:
            raise PatternError("trailing backslash at end of expression", "")
        self._at = start + 2
        if sign in _SIGNS:
            return _SIGNS[sign]
        if sign.isascii() and not sign.isalnum():
            return sign
        if octal := re.compile(r"0[0-7]{0,2}|[1-7][0-7]{1,2}").match(text, start + 1):
            self._at = octal.end()
            return chr(int(octal.group(), 8))
        if found := re.compile(r"x(?:([0-9A-Fa-f]{2})|\{0*([0-9A-Fa-f]{1,6})\})").match(text, start + 1):
            code = int(found[1] or found[2], 16)
            if code <= 0x10FFFF:
                self._at = found.end()
                return chr(code)
        wrong = _WRONG_ESCAPE.match(text, start + 1)
        raise PatternError("invalid escape sequence", text[start : wrong.end() if wrong else None])

    def _class(self) -> Test:
        """Parses a character class, `[…]`."""
        text = self._text
        start = self._at
        self._at += 1
        is_negated = text.startswith("^", self._at)
        first = self._at = self._at + is_negated
        tests = list[Test]()
        while self._at == first or not text.startswith("]", self._at):
            if found := _POSIX.match(text, self._at):
                if found[2] not in POSIX:
                    raise PatternError("invalid character class range", found.group())
                self._at = found.end()
                test = self._fold(POSIX[found[2]].__contains__)
                tests.append(negated(test) if found[1] else test)
            else:
                tests.append(self._named_class() or self._range(start))
        self._at += 1
        return negated(one_of(tests)) if is_negated else one_of(tests)

    def _range(self, opening: int) -> Test:
        text = self._text
        start = self._at
        low = high = self._class_sign(opening)
        if text.startswith("-", self._at) and text[self._at + 1 : self._at + 2] not in ("", "]"):
            self._at += 1
            high = self._class_sign(opening)
            if high < low:
                raise PatternError("invalid character class range", text[start : self._at])
        return self._fold(lambda sign: low <= sign <= high)

    def _class_sign(self, opening: int) -> str:
        if self._at >= len(self._text):
            raise PatternError("missing closing ]", self._text[opening:])
        if self._text[self._at] == "\\":
            return self._escape()
        self._at += 1
        return self._text[self._at - 1]


def _is_small(node: Node, copies: int) -> bool:
    """Whether nested repetitions expand to at most `copies` copies of the innermost expression."""
    if isinstance(node, Repeat):
        count = node.least if node.most is None else node.most
        if node.most == 0:
            return True
        return count <= copies and _is_small(node.part, copies // (count or 1))
    if isinstance(node, Sequence):
        return all(_is_small(part, copies) for part in node.parts)
    return not isinstance(node, Choice) or all(_is_small(option, copies) for option in node.options)


# -- characters ----------------------------------------------------------------------------------------
# Tests for a single character: `a`, `.`, `[a-z]`, `\d`, `[[:alpha:]]`, `\p{Greek}`.
#
# Perl and POSIX classes are ASCII only. Not supported: three pairs of Greek letters and ligatures that are
# case-insensitively equal only since Unicode 10.
# Upstream: regexp/syntax (perl_groups.go, parse.go), and the tables of the unicode package.

type Test = Callable[[str], bool]

_DIGITS = "0123456789"
_LOWER = "abcdefghijklmnopqrstuvwxyz"
_UPPER = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
WORD = frozenset(_DIGITS + _LOWER + _UPPER + "_")
PERL = {"d": frozenset(_DIGITS), "s": frozenset("\t\n\f\r "), "w": WORD}
_ASCII = [chr(code) for code in range(128)]
POSIX = {
    "alnum": WORD - {"_"},
    "alpha": frozenset(_LOWER + _UPPER),
    "ascii": frozenset(_ASCII),
    "blank": frozenset("\t "),
    "cntrl": frozenset(sign for sign in _ASCII if not sign.isprintable()),
    "digit": frozenset(_DIGITS),
    "graph": frozenset(sign for sign in _ASCII if sign.isprintable() and sign != " "),
    "lower": frozenset(_LOWER),
    "print": frozenset(sign for sign in _ASCII if sign.isprintable()),
    "punct": frozenset(sign for sign in _ASCII if sign.isprintable() and not sign.isalnum() and sign != " "),
    "space": frozenset("\t\n\v\f\r "),
    "upper": frozenset(_UPPER),
    "word": WORD,
    "xdigit": frozenset(_DIGITS + "abcdefABCDEF"),
}
# Long names of Unicode categories, in lower case and without separators.
_CATEGORIES = {
    "other": "C", "control": "Cc", "cntrl": "Cc", "format": "Cf", "unassigned": "Cn", "privateuse": "Co",
    "surrogate": "Cs", "letter": "L", "casedletter": "LC", "lowercaseletter": "Ll", "modifierletter": "Lm",
    "otherletter": "Lo", "titlecaseletter": "Lt", "uppercaseletter": "Lu", "mark": "M", "combiningmark": "M",
    "spacingmark": "Mc", "enclosingmark": "Me", "nonspacingmark": "Mn", "number": "N", "decimalnumber": "Nd",
    "digit": "Nd", "letternumber": "Nl", "othernumber": "No", "punctuation": "P", "punct": "P",
    "connectorpunctuation": "Pc", "dashpunctuation": "Pd", "closepunctuation": "Pe", "finalpunctuation": "Pf",
    "initialpunctuation": "Pi", "otherpunctuation": "Po", "openpunctuation": "Ps", "symbol": "S",
    "currencysymbol": "Sc", "modifiersymbol": "Sk", "mathsymbol": "Sm", "othersymbol": "So", "separator": "Z",
    "lineseparator": "Zl", "paragraphseparator": "Zp", "spaceseparator": "Zs",
}  # fmt: skip
_SHORT = {name.lower(): name for name in (*_CATEGORIES.values(), "LC")}
# Case variants that cannot be found by converting the other letter to upper or lower case.
_ODD_LETTERS = (
    "\u212a\u017f\xb5\u212b\u1e9e\u01c5\u01c8\u01cb\u01f2\u0345\u1fbe\u03d0\u03f5\u03d1\u03f4\u03f0\u03d6\u03f1"
    "\u03c2\u03d5\u2126\u1c80\u1c81\u1c82\u1c83\u1c84\u1c85\u1c86\u1c87\u1c88\u1e9b\u1f88\u1f89\u1f8a\u1f8b\u1f8c"
    "\u1f8d\u1f8e\u1f8f\u1f98\u1f99\u1f9a\u1f9b\u1f9c\u1f9d\u1f9e\u1f9f\u1fa8\u1fa9\u1faa\u1fab\u1fac\u1fad\u1fae"
    "\u1faf\u1fbc\u1fcc\u1ffc"
)


def _lower(sign: str) -> str:
    """The case-folded form of a letter."""
    if sign == "\u0131":  # The dotless i does not fold to i.
        return sign
    upper = sign.upper()
    lower = (upper if len(upper) == 1 else sign).lower()
    return lower if len(lower) == 1 else sign


@lru_cache(1)
def _odd_letters() -> dict[str, set[str]]:
    found = defaultdict(set)
    for letter in _ODD_LETTERS:
        found[_lower(letter)].add(letter)
    return found


def in_any_case(test: Test) -> Test:
    """The test for `(?i)`, which passes if any case variant of the letter passes."""

    def passes(sign: str) -> bool:
        lower = _lower(sign)
        upper = lower.upper()
        forms = {sign, lower, upper if len(upper) == 1 else lower, *_odd_letters().get(lower, ())}
        return any(map(test, forms))

    return passes


def negated(test: Test) -> Test:
    """All other characters."""
    return lambda sign: not test(sign)


def one_of(tests: list[Test]) -> Test:
    """The union of several character classes."""
    return lambda sign: any(test(sign) for test in tests)


def unicode_class(name: str) -> Test | None:
    """`Lu`, `Letter`, `Greek`, `Any`; None if there is none of that name."""
    plain = name.lower().replace("_", "").replace("-", "").replace(" ", "")
    if plain == "any":
        return lambda _sign: True
    if plain == "ascii":
        return str.isascii
    if plain == "assigned":
        return lambda sign: unicodedata.category(sign) != "Cn"
    category = _SHORT.get(plain) or _CATEGORIES.get(plain)
    if category == "LC":
        return lambda sign: unicodedata.category(sign) in ("Lu", "Ll", "Lt")
    if category:
        return lambda sign: unicodedata.category(sign).startswith(category)
    return _script(plain) if plain.isascii() and plain.isalpha() else None


def _script(name: str) -> Test | None:
    """The test for a Unicode script. It uses pydantic's regex engine, because Python has no table of scripts."""
    from pydantic_core import SchemaError, SchemaValidator, core_schema

    try:
        return SchemaValidator(core_schema.str_schema(pattern=rf"^\p{{sc={name}}}$")).isinstance_python
    except SchemaError:
        return None
