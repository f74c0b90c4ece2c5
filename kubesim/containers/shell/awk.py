"""`awk`: patterns, actions, fields, variables, arrays, `printf` and the functions on texts and numbers.

`awk_grammar.py` reads a program into nodes; here they run line by line. Upstream: POSIX, "awk". Left out: functions of
one's own, `getline` and pipes; a program that uses them says so.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from kubesim.containers.program import ERR, FILL_BYTES, KEPT_BYTES, OUT, Program, Write, filling
from kubesim.containers.shell.awk_grammar import Node, Rule, rules_of
from kubesim.containers.shell.patterns import regex
from kubesim.containers.shell.tools import Input, Shell, ToolError, narrowed, now, options_of

NUMERIC = re.compile(r"\s*[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?\s*")
ROUNDS_MAX = 1_000_000
FULL = "full"  # The jump of a program that holds more than is kept.
Value = Any  # A number (float) or a text; a `Field` is either.


class Field(str):
    """A text from outside: it is compared as a number if it looks like one."""

    __slots__ = ()


class Jump(Exception):  # noqa: N818 - it is no error
    """`next`, `exit`, `break` or `continue`."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.name = name


def text_of(value: Value, form: str = "%.6g") -> str:
    """As `print` shows it."""
    if isinstance(value, float):
        return str(int(value)) if value == int(value) and abs(value) < 1e16 else form % value
    return str(value)


def number_of(value: Value) -> float:
    """As arithmetic takes it: what a text begins with."""
    if isinstance(value, float):
        return value
    match = re.match(r"\s*[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?", value)
    return float(match[0]) if match else 0.0


class Awk:
    """A program that runs."""

    def __init__(self, shell: Shell, rules: Sequence[Rule], variables: dict[str, Value]) -> None:
        self.out: list[
            tuple[str, str]
        ] = []  # What is printed, each with the file that it goes to; "": standard output.
        self.code = 0
        self.shell = shell
        self.variables: dict[str, Value] = {
            "FS": " ", "OFS": " ", "ORS": "\n", "RS": "\n", "NR": 0.0, "NF": 0.0, "FNR": 0.0, "SUBSEP": "\x1c",
            "RSTART": 0.0, "RLENGTH": -1.0, "FILENAME": "", "OFMT": "%.6g", **variables,
        }  # fmt: skip
        self.arrays: dict[str, dict[str, Value]] = {
            "ENVIRON": {name: Field(value) for name, value in shell.environment_variables().items()}
        }
        self.chance = Random(0)
        self._rules = rules
        self._within: dict[int, bool] = {}
        self._fields: list[str] = [""]  # The line, and its fields.
        self._rounds = 0
        self._held_bytes = 0  # In arrays.

    def only(self, name: str) -> None:
        """Does what belongs to BEGIN or END."""
        for rule in self._rules:
            if rule.when == (name,):
                self._do(rule.action)

    def line(self, text: str) -> None:
        """Does what belongs to a line."""
        self.variables["NR"] += 1.0
        self.variables["FNR"] += 1.0
        self._split(text)
        try:
            for place, rule in enumerate(self._rules):
                if rule.when[:1] not in (("BEGIN",), ("END",)) and self._fits(place, rule):
                    self._do(rule.action)
        except Jump as jump:
            if jump.name != "next":
                raise

    def _fits(self, place: int, rule: Rule) -> bool:
        if len(rule.when) < 2:
            return not rule.when or self._is_true(rule.when[0])
        if not self._within.get(place) and not self._is_true(rule.when[0]):
            return False
        self._within[place] = not self._is_true(rule.when[1])
        return True

    def _split(self, text: str) -> None:
        self._fields = [text, *self.pieces(text, self.variables["FS"])]
        self.variables["NF"] = float(len(self._fields) - 1)

    def pieces(self, text: str, between: Value) -> list[str]:
        """The fields of a text."""
        if between == " ":
            return text.split()
        if not text:
            return []
        return (
            text.split(between)
            if len(between) == 1 and between not in "|.^$*+?"
            else (text.split(between) if len(between) == 1 else re.split(regex(between, extended=True), text))
        )

    # -- statements -----------------------------------------------------------------------------------

    def _do(self, node: Node) -> None:
        self._rounds += 1
        if self._rounds > ROUNDS_MAX:
            raise ToolError("the program does not end", 2)
        kind = node[0]
        if kind == "block":
            for each in node[1]:
                self._do(each)
        elif kind == "do":
            self.value(node[1])
        elif kind in ("print", "printf"):
            self._print(kind, node[1], node[2])
        elif kind == "if":
            if self._is_true(node[1]):
                self._do(node[2])
            elif node[3]:
                self._do(node[3])
        elif kind == "while":
            while self._is_true(node[1]) and self._goes_on(node[2]):
                for step in node[3:]:
                    self._do(step)
        elif kind == "each":
            for key in list(self.arrays.get(node[2], ())):
                self.variables[node[1]] = Field(key)
                if not self._goes_on(node[3]):
                    break
        elif kind == "delete":
            if node[2] is None:
                self.arrays.pop(node[1], None)
            else:
                self.arrays.get(node[1], {}).pop(self.text(node[2]), None)
        else:
            if kind == "exit" and node[1]:
                self.code = int(number_of(self.value(node[1]))) % 256
            raise Jump(kind)

    def _goes_on(self, body: Node) -> bool:
        """One round of a loop; False if it leaves the loop."""
        try:
            self._do(body)
        except Jump as jump:
            if jump.name not in ("break", "continue"):
                raise
            return jump.name == "continue"
        return True

    def _print(self, kind: str, values: list[Node], target: tuple[str, Node] | None) -> None:
        if kind == "print":
            shown = [text_of(self.value(each), self.variables["OFMT"]) for each in values] or [self._fields[0]]
            text = self.variables["OFS"].join(shown) + self.variables["ORS"]
        else:
            text = formatted([self.value(each) for each in values])
        self.out.append((text, self.text(target[1]) if target else ""))

    # -- values ---------------------------------------------------------------------------------------

    def text(self, node: Node) -> str:
        """A value as a text."""
        return text_of(self.value(node))

    def _is_true(self, node: Node) -> bool:
        value = self.value(node)
        if isinstance(value, Field) and NUMERIC.fullmatch(value):
            return float(value) != 0
        return bool(value)

    def value(self, node: Node) -> Value:
        """What an expression is."""
        kind = node[0]
        if kind in ("number", "text"):
            return node[1]
        if kind == "field":
            place = int(number_of(self.value(node[1])))
            return Field(self._fields[place]) if 0 <= place < len(self._fields) else ""
        if kind == "name":
            return self.variables.get(node[1], "")
        if kind == "item":
            return self.arrays.setdefault(node[1], {}).setdefault(self.text(node[2]), "")
        if kind == "regex":
            return float(re.search(regex(node[1], extended=True), self._fields[0]) is not None)
        if kind == "binary":
            return self._binary(node[1], node[2], node[3])
        if kind == "unary":
            if node[1] == "!":
                return float(not self._is_true(node[2]))
            return number_of(self.value(node[2])) * (-1 if node[1] == "-" else 1)
        if kind == "choice":
            return self.value(node[2] if self._is_true(node[1]) else node[3])
        if kind == "set":
            return self.set(node[1], self.value(node[2]))
        if kind == "after":
            before = number_of(self.value(node[1]))
            self.set(node[1], before + node[2])
            return before
        if kind == "in":
            return float(self.text(node[1]) in self.arrays.get(node[2], ()))
        if kind == "joined":
            return self.variables["SUBSEP"].join(self.text(each) for each in node[1])
        return PLAYED[node[1]](self, node[2])

    def set(self, target: Node, value: Value) -> Value:
        """Gives a variable, an item of an array or a field a value."""
        if target[0] == "name":
            self.variables[target[1]] = value
            if target[1] == "NF":
                count = int(number_of(value))
                self._fields = (self._fields + [""] * count)[: count + 1]
                self._fields[0] = self.variables["OFS"].join(self._fields[1:])
        elif target[0] == "item":
            array, key = self.arrays.setdefault(target[1], {}), self.text(target[2])
            self._held_bytes += len(str(value)) - len(str(array.get(key, "")))
            if self._held_bytes > FILL_BYTES:
                raise Jump(FULL)
            array[key] = value
        elif place := int(number_of(self.value(target[1]))):
            self._fields += [""] * (min(place, 9999) + 1 - len(self._fields))
            self._fields[place] = text_of(value)
            self._fields[0] = self.variables["OFS"].join(self._fields[1:])
            self.variables["NF"] = float(len(self._fields) - 1)
        else:
            self._split(text_of(value))
        return value

    def _binary(self, sign: str, first: Node, second: Node) -> Value:
        if sign in ("&&", "||"):
            found = self._is_true(first)
            return float((found and self._is_true(second)) if sign == "&&" else (found or self._is_true(second)))
        left = self.value(first)
        if sign in ("~", "!~"):
            return float((re.search(self.pattern(second), text_of(left)) is not None) is (sign == "~"))
        right = self.value(second)
        if sign == "":
            if len(joined := text_of(left) + text_of(right)) > KEPT_BYTES:
                raise Jump(FULL)  # `s = s s` in a loop.
            return joined
        if sign in COMPARING:
            return float(COMPARING[sign](*_comparable(left, right)))
        a, b = number_of(left), number_of(right)
        if sign in ("/", "%") and not b:
            raise ToolError("cmd. line:1: Division by zero", 2)
        return (
            {"+": a + b, "-": a - b, "*": a * b}.get(sign)
            if sign in "+-*"
            else (a / b if sign == "/" else math.fmod(a, b) if sign == "%" else a**b)
        )

    def pattern(self, node: Node) -> str:
        """A regular expression, written as one or as a text."""
        return regex(node[1] if node[0] == "regex" else self.text(node), extended=True)


def _comparable(left: Value, right: Value) -> tuple[Value, Value]:
    """Both as numbers if both look like such, else as texts."""
    numbers = [
        isinstance(each, float) or (isinstance(each, Field) and NUMERIC.fullmatch(each)) for each in (left, right)
    ]
    if all(numbers) or (any(numbers) and "" in (left, right)):
        return number_of(left), number_of(right)
    return text_of(left), text_of(right)


COMPARING: dict[str, Callable[[Any, Any], bool]] = {
    "<": lambda a, b: a < b, "<=": lambda a, b: a <= b, "==": lambda a, b: a == b, "!=": lambda a, b: a != b,
    ">": lambda a, b: a > b, ">=": lambda a, b: a >= b,
}  # fmt: skip


def formatted(values: Sequence[Value]) -> str:
    """`printf`."""
    rest = list(values[1:])

    def put(match: re.Match[str]) -> str:
        if match[0] == "%%":
            return "%"
        value = rest.pop(0) if rest else ""
        form = narrowed(match[0]).replace("i", "d").replace("u", "d")
        if form[-1] == "c":
            return chr(int(value)) if isinstance(value, float) else text_of(value)[:1]
        if form[-1] == "s":
            return form % text_of(value)
        return form % (int(number_of(value)) if form[-1] in "dxXo" else number_of(value))

    return re.sub(r"%[-+ 0#]*\d*(?:\.\d+)?[sdiufgexXoc%]", put, text_of(values[0]) if values else "")


# -- functions ------------------------------------------------------------------------------------------


def _length(awk: Awk, nodes: list[Node]) -> Value:
    if nodes and nodes[0][0] == "name" and nodes[0][1] in awk.arrays:
        return float(len(awk.arrays[nodes[0][1]]))
    return float(len(awk.text(nodes[0] if nodes else ("field", ("number", 0.0)))))


def _substr(awk: Awk, nodes: list[Node]) -> Value:
    text, begin = awk.text(nodes[0]), round(number_of(awk.value(nodes[1])))
    end = begin + round(number_of(awk.value(nodes[2]))) if len(nodes) > 2 else len(text) + 1
    return text[max(begin, 1) - 1 : max(end - 1, 0)]


def _split(awk: Awk, nodes: list[Node]) -> Value:
    between = (
        nodes[2][1]
        if len(nodes) > 2 and nodes[2][0] == "regex"
        else (awk.text(nodes[2]) if len(nodes) > 2 else awk.variables["FS"])
    )
    found = awk.pieces(awk.text(nodes[0]), between)
    awk.arrays[nodes[1][1]] = {str(place): Field(each) for place, each in enumerate(found, 1)}
    return float(len(found))


def _substitute(awk: Awk, nodes: list[Node], *, count: int) -> Value:
    target = nodes[2] if len(nodes) > 2 else ("field", ("number", 0.0))
    new = re.sub(
        r"\\&|\\\\|&|[^\\&]+|\\",
        lambda match: {"&": "\\g<0>", "\\&": "&"}.get(match[0], match[0].replace("\\", "\\\\")),
        awk.text(nodes[1]),
    )
    text, hits = re.subn(awk.pattern(nodes[0]), new, awk.text(target), count=count)
    if hits:
        awk.set(target, text)
    return float(hits)


def _match(awk: Awk, nodes: list[Node]) -> Value:
    match = re.search(awk.pattern(nodes[1]), awk.text(nodes[0]))
    awk.variables["RSTART"] = float(match.start() + 1 if match else 0)
    awk.variables["RLENGTH"] = float(match.end() - match.start() if match else -1)
    return awk.variables["RSTART"]


def _seeded(awk: Awk) -> Value:
    awk.chance = Random(awk.shell.unix_ns())
    return 0.0


PLAYED: dict[str, Callable[[Awk, list[Node]], Value]] = {
    "gsub": lambda awk, nodes: _substitute(awk, nodes, count=0),
    "index": lambda awk, nodes: float(awk.text(nodes[0]).find(awk.text(nodes[1])) + 1),
    "int": lambda awk, nodes: float(int(number_of(awk.value(nodes[0])))),
    "length": _length,
    "match": _match,
    "rand": lambda awk, _: awk.chance.random(),
    "split": _split,
    "sprintf": lambda awk, nodes: formatted([awk.value(each) for each in nodes]),
    "sqrt": lambda awk, nodes: math.sqrt(max(0.0, number_of(awk.value(nodes[0])))),
    "srand": lambda awk, _: _seeded(awk),
    "strftime": lambda awk, nodes: now(awk.shell).strftime(awk.text(nodes[0])) if nodes else f"{now(awk.shell)}",
    "sub": lambda awk, nodes: _substitute(awk, nodes, count=1),
    "substr": _substr,
    "systime": lambda awk, _: float(int(now(awk.shell).timestamp())),
    "tolower": lambda awk, nodes: awk.text(nodes[0]).lower(),
    "toupper": lambda awk, nodes: awk.text(nodes[0]).upper(),
}


def awk(shell: Shell, words: Sequence[str]) -> Program:
    """`awk -F: '$3 > 10 {print $1}' FILE`."""
    options = options_of(words, "F:v:f:", leading=True)
    if not options.words:
        raise ToolError("Usage: awk [OPTIONS] [AWK_PROGRAM] [FILE]...")
    text, *paths = options.words
    variables: dict[str, Value] = {"FS": options.get("F", " ").replace("\\t", "\t")}
    variables |= {name: Field(value) for name, _, value in (each.partition("=") for each in options.all("v"))}
    running = Awk(shell, rules_of(text), variables)
    source = Input(shell, "awk", paths)
    try:
        running.only("BEGIN")
        yield from _printed(shell, running)
        if any(rule.when != ("BEGIN",) for rule in running._rules):
            while lines := (yield from source.lines()):
                running.variables["FILENAME"] = source.path if paths else ""
                for line in lines:
                    running.line(line.decode(errors="replace").removesuffix("\n"))
                yield from _printed(shell, running)
        running.only("END")
    except Jump as jump:
        if jump.name == FULL:
            yield from filling()
        if jump.name == "exit":
            yield from _printed(shell, running)
            running.only("END") if not running.code else None
    yield from _printed(shell, running)
    return running.code or source.code * 2


def _printed(shell: Shell, running: Awk) -> Program:
    """What it has printed goes where it belongs."""
    out, running.out = running.out, []
    for text, path in out:
        if path in ("", "/dev/stdout", "/dev/stderr"):
            yield Write(ERR if path == "/dev/stderr" else OUT, text.encode())
        else:
            shell.files.write(shell.path(path), text.encode(), append=True)
    return 0
