"""The `awk` interpreter: patterns, actions, fields, variables, arrays, `printf`, and string and numeric functions.

`awk_grammar.py` parses the program. Upstream: POSIX, "awk". User-defined functions, `getline` and pipes are not
supported and cause an error.
"""

import math
import operator
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from io import StringIO
from random import Random
from typing import Any

from kubesim.api.regexp import PatternError
from kubesim.api.regexp.searcher import Submatches, TooComplexError
from kubesim.containers.program import ERR, KEPT_BYTES, OUT, Program, Write
from kubesim.containers.shell.awk_grammar import Node, Rule, rules_of
from kubesim.containers.shell.errors import NotSimulatedError
from kubesim.containers.shell.patterns import Regex, substitute
from kubesim.containers.shell.tools import (
    Input,
    Shell,
    ToolError,
    append_to,
    check_program_length,
    check_size,
    now,
    options_of,
    width_of,
)
from kubesim.containers.shell.work import BYTES_PER_STEP, ITEM_BYTES, SCANNED_BYTES_PER_STEP, Working

NUMBER = re.compile(r"\s*[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?")
NUMERIC = re.compile(rf"{NUMBER.pattern}\s*")
CONVERSION = re.compile(r"%[-+ 0#]{0,8}\d{0,12}(?:\.\d{1,12})?[sdiufgexXoc%]")
REPLACEMENT = re.compile(r"\\&|\\\\|&|[^\\&]+|\\")
FIELDS_MAX = 100_000
NODE_STEPS = 2
TEXT_BYTES_PER_STEP = 256
OUTPUT_BYTES = 1 << 15  # Output is flushed at this size, or before waiting for input.
Value = Any  # A number (float) or a string; a `Field` can be either.


class Field(str):
    """A string from the input, which is compared as a number if it looks like one."""

    __slots__ = ()


class Jump(Exception):  # noqa: N818 - it is no error
    """`next`, `exit`, `break` or `continue`."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.name = name


def text_of(value: Value, form: str = "%.6g") -> str:
    """Converts a value to a string, as `print` does."""
    if isinstance(value, float):
        return str(int(value)) if abs(value) < 1e16 and value == int(value) else form % value
    return str(value)


def number_of(value: Value) -> float:
    """Converts a value to a number, using the numeric prefix of a string."""
    if isinstance(value, float):
        return value
    match = NUMBER.match(value)
    return float(match[0]) if match else 0.0


class Awk:
    """The state of a running awk program."""

    def __init__(self, shell: Shell, rules: Sequence[Rule], variables: dict[str, Value]) -> None:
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
        self._out: list[str] = []
        self._out_bytes = 0
        self._array_bytes: dict[str, int] = {}
        self.work = shell.work

    def held_bytes(self) -> int:
        """The approximate memory of its variables."""
        self.work.add(len(self.variables) // 4)
        texts = sum(len(value) for value in self.variables.values() if isinstance(value, str))
        return texts + sum(self._array_bytes.values()) + len(self._fields) * ITEM_BYTES + 2 * len(self._fields[0])

    def flush(self) -> Working[None]:
        """Writes what `print` has buffered."""
        text = "".join(self._out)
        self._out = []
        self._out_bytes = 0
        if text:
            yield Write(OUT, text.encode())

    def join(self, between: Value, texts: Sequence[str]) -> Working[str]:
        """Joins strings; runs out of memory if the result is too large."""
        separator = text_of(between)
        size = sum(map(len, texts)) + len(separator) * len(texts)
        if size > KEPT_BYTES:
            yield from self.work.run_out_of_memory()
        self.work.add(len(texts) // 8 + size // BYTES_PER_STEP)
        return separator.join(texts)

    def store(self, name: str, key: str, value: Value) -> None:
        """Sets an item of an array."""
        array = self.arrays.setdefault(name, {})
        before = _item_bytes(key, array[key]) if key in array else 0
        self._array_bytes[name] = self._array_bytes.get(name, 0) + _item_bytes(key, value) - before
        array[key] = value

    def clear(self, name: str) -> None:
        """Deletes all items of an array."""
        self.arrays[name] = {}
        self._array_bytes[name] = 0

    def only(self, name: str) -> Working[None]:
        """Runs the BEGIN or END rules."""
        for rule in self._rules:
            if rule.when == (name,):
                yield from self._do(rule.action)

    def line(self, text: str) -> Working[None]:
        """Runs the rules for one input line."""
        for counter in ("NR", "FNR"):
            self.variables[counter] = number_of(self.variables[counter]) + 1.0
        yield from self._split(text)
        try:
            for place, rule in enumerate(self._rules):
                self.work.add(1)
                if rule.when[:1] not in (("BEGIN",), ("END",)) and (yield from self._fits(place, rule)):
                    yield from self._do(rule.action)
        except Jump as jump:
            if jump.name != "next":
                raise

    def _fits(self, place: int, rule: Rule) -> Working[bool]:
        if len(rule.when) < 2:
            return not rule.when or (yield from self._is_true(rule.when[0]))
        if not self._within.get(place) and not (yield from self._is_true(rule.when[0])):
            return False
        self._within[place] = not (yield from self._is_true(rule.when[1]))
        return True

    def _split(self, text: str) -> Working[None]:
        self._fields = [text, *(yield from self.pieces(text, self.variables["FS"]))]
        self.variables["NF"] = float(len(self._fields) - 1)

    def pieces(self, text: str, between: Value) -> Working[list[str]]:
        """Splits a string into fields."""
        separator = text_of(between)
        if separator == " ":
            found = text.split(None, FIELDS_MAX)
        elif not text or not separator:
            found = list(text[: FIELDS_MAX + 1])
        elif len(separator) == 1:
            found = text.split(separator, FIELDS_MAX)
        else:
            regex = self.compile(separator)
            place = 0
            found = []
            match = yield from regex.search(text)
            while match is not None and len(found) <= FIELDS_MAX:
                if match.end > match.start:
                    found.append(text[place : match.start])
                    place = match.end
                match = yield from regex.search_next(match)
            found.append(text[place:])
        self.work.add(len(text) // SCANNED_BYTES_PER_STEP)
        _check_field(len(found))
        return found

    # -- statements -----------------------------------------------------------------------------------

    def _do(self, node: Node) -> Working[None]:
        yield from self.work.spend(NODE_STEPS)
        kind = node[0]
        if kind == "block":
            for each in node[1]:
                yield from self._do(each)
        elif kind == "do":
            yield from self.value(node[1])
        elif kind in ("print", "printf"):
            yield from self._print(kind, node[1], node[2])
        elif kind == "if":
            if (yield from self._is_true(node[1])):
                yield from self._do(node[2])
            elif node[3]:
                yield from self._do(node[3])
        elif kind == "while":
            while (yield from self._is_true(node[1])) and (yield from self._goes_on(node[2])):
                for step in node[3:]:
                    yield from self._do(step)
        elif kind == "each":
            self.work.add(len(self.arrays.get(node[2], ())) // 32)
            for key in list(self.arrays.get(node[2], ())):
                self.variables[node[1]] = Field(key)
                if not (yield from self._goes_on(node[3])):
                    break
        elif kind == "delete":
            if node[2] is None:
                self.clear(node[1])
            elif (key := (yield from self.text(node[2]))) in self.arrays.get(node[1], ()):
                before = _item_bytes(key, self.arrays[node[1]].pop(key))
                self._array_bytes[node[1]] = self._array_bytes.get(node[1], 0) - before
        else:
            if kind == "exit" and node[1]:
                self.code = int((yield from self.number(node[1]))) % 256
            raise Jump(kind)

    def _goes_on(self, body: Node) -> Working[bool]:
        """Runs one iteration of a loop; returns False after `break`."""
        try:
            yield from self._do(body)
        except Jump as jump:
            if jump.name not in ("break", "continue"):
                raise
            return jump.name == "continue"
        return True

    def _print(self, kind: str, values: list[Node], target: tuple[str, Node] | None) -> Working[None]:
        found = yield from self.values(values)
        if kind == "print":
            form = text_of(self.variables["OFMT"])
            if not CONVERSION.fullmatch(form) or form[-1] not in "fge" or width_of(form) > FIELDS_MAX:
                raise ToolError(f"invalid OFMT '{form}'", 2)
            shown = [text_of(each, form) for each in found] or [self._fields[0]]
            text = (yield from self.join(self.variables["OFS"], shown)) + text_of(self.variables["ORS"])
        else:
            text = yield from format_printf(self, found)
        path = (yield from self.text(target[1])) if target else "/dev/stdout"
        if path == "/dev/stdout":
            self._out.append(text)
            self._out_bytes += len(text) + 8
            if self._out_bytes > OUTPUT_BYTES:
                yield from self.flush()
        elif path == "/dev/stderr":
            yield from self.flush()
            yield Write(ERR, text.encode())
        else:
            yield from append_to(self.shell, path, text.encode())

    # -- values ---------------------------------------------------------------------------------------

    def text(self, node: Node) -> Working[str]:
        """Evaluates an expression as a string."""
        return text_of((yield from self.value(node)))

    def values(self, nodes: Sequence[Node]) -> Working[list[Value]]:
        """The values of several expressions."""
        found = []
        size = 0
        for node in nodes:
            found.append((yield from self.value(node)))
            size += len(found[-1]) if isinstance(found[-1], str) else 0
            if size > KEPT_BYTES:
                yield from self.work.run_out_of_memory()
        return found

    def number(self, node: Node) -> Working[float]:
        """Evaluates an expression as a number."""
        return number_of((yield from self.value(node)))

    def _is_true(self, node: Node) -> Working[bool]:
        value = yield from self.value(node)
        if isinstance(value, Field) and NUMERIC.fullmatch(value):
            return float(value) != 0
        return bool(value)

    def value(self, node: Node) -> Working[Value]:
        """Evaluates an expression."""
        kind = node[0]
        if kind in ("number", "text"):
            return node[1]
        if kind == "name":
            value = self.variables.get(node[1], "")
        else:
            value = yield from self._evaluate(node)
        yield from self.work.spend(NODE_STEPS + (len(value) // TEXT_BYTES_PER_STEP if isinstance(value, str) else 0))
        return value

    def _evaluate(self, node: Node) -> Working[Value]:
        kind = node[0]
        if kind == "field":
            place = int((yield from self.number(node[1])))
            return Field(self._fields[place]) if 0 <= place < len(self._fields) else ""
        if kind == "item":
            key = yield from self.text(node[2])
            if key not in self.arrays.get(node[1], ()):
                self.store(node[1], key, "")
            return self.arrays[node[1]][key]
        if kind == "regex":
            return float((yield from self.compile(node[1]).contains(self._fields[0])))
        if kind == "binary":
            return (yield from self._binary(node[1], node[2], node[3]))
        if kind == "unary":
            if node[1] == "!":
                return float(not (yield from self._is_true(node[2])))
            return (yield from self.number(node[2])) * (-1 if node[1] == "-" else 1)
        if kind == "choice":
            return (yield from self.value(node[2] if (yield from self._is_true(node[1])) else node[3]))
        if kind == "set":
            return (yield from self.set(node[1], (yield from self.value(node[2]))))
        if kind == "after":
            before = yield from self.number(node[1])
            yield from self.set(node[1], before + node[2])
            return before
        if kind == "in":
            return float((yield from self.text(node[1])) in self.arrays.get(node[2], ()))
        if kind == "joined":
            return (
                yield from self.join(
                    self.variables["SUBSEP"], [text_of(each) for each in (yield from self.values(node[1]))]
                )
            )
        return (yield from _call(self, node[1], node[2]))

    def set(self, target: Node, value: Value) -> Working[Value]:
        """Assigns a value to a variable, an array element or a field."""
        if target[0] == "name":
            self.variables[target[1]] = value
            if target[1] == "NF":
                count = _check_field(int(number_of(value)))
                self._fields = (self._fields + [""] * count)[: count + 1]
                self._fields[0] = yield from self.join(self.variables["OFS"], self._fields[1:])
        elif target[0] == "item":
            self.store(target[1], (yield from self.text(target[2])), value)
        elif target[0] != "field":
            raise ToolError("cmd. line:1: only a variable or a field can be assigned", 2)
        elif place := _check_field(int((yield from self.number(target[1])))):
            self._fields += [""] * (place + 1 - len(self._fields))
            self._fields[place] = text_of(value)
            self._fields[0] = yield from self.join(self.variables["OFS"], self._fields[1:])
            self.variables["NF"] = float(len(self._fields) - 1)
        else:
            yield from self._split(text_of(value))
        return value

    def _binary(self, sign: str, first: Node, second: Node) -> Working[Value]:
        if sign in ("&&", "||"):
            found = yield from self._is_true(first)
            return float(
                (found and (yield from self._is_true(second)))
                if sign == "&&"
                else (found or (yield from self._is_true(second)))
            )
        left = yield from self.value(first)
        if sign in ("~", "!~"):
            return float((yield from (yield from self.pattern(second)).contains(text_of(left))) is (sign == "~"))
        right = yield from self.value(second)
        if sign == "":
            return (yield from self.join("", (text_of(left), text_of(right))))
        if sign in COMPARING:
            return float(COMPARING[sign](*_comparable(left, right)))
        a = number_of(left)
        b = number_of(right)
        if sign in ("/", "%") and not b:
            raise ToolError("cmd. line:1: Division by zero", 2)
        return ARITHMETIC[sign](a, b)

    def pattern(self, node: Node) -> Working[Regex]:
        """Compiles a regular expression that is given as a literal or as a string."""
        return self.compile(node[1] if node[0] == "regex" else (yield from self.text(node)))

    def compile(self, pattern: str) -> Regex:
        """An extended regular expression; ToolError if it is invalid."""
        try:
            return self.shell.processes.patterns.posix(pattern, extended=True)
        except PatternError:
            raise ToolError(f"bad regex '{pattern}'", 2) from None


def _item_bytes(key: str, value: Value) -> int:
    return 2 * ITEM_BYTES + len(key) + (len(value) if isinstance(value, str) else 0)


def _check_field(number: int) -> int:
    if not 0 <= number <= FIELDS_MAX:
        raise ToolError(f"cmd. line:1: a line can have 0 to {FIELDS_MAX} fields", 2)
    return number


def _power(base: float, exponent: float) -> float:
    try:
        return math.pow(base, exponent)
    except OverflowError:
        return math.inf


ARITHMETIC: dict[str, Callable[[float, float], float]] = {
    "+": operator.add, "-": operator.sub, "*": operator.mul, "/": operator.truediv, "%": math.fmod, "^": _power,
}  # fmt: skip


def _comparable(left: Value, right: Value) -> tuple[Value, Value]:
    """Converts both operands to numbers if both look numeric, or else to strings."""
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


def format_printf(awk: Awk, values: Sequence[Value]) -> Working[str]:
    """Formats values as awk's `printf` does."""
    template = text_of(values[0]) if values else ""
    rest = iter(values[1:])
    out = StringIO()
    place = 0
    for match in CONVERSION.finditer(template):
        if out.tell() + width_of(match[0]) > KEPT_BYTES:
            yield from awk.work.run_out_of_memory()
        out.write(template[place : match.start()])
        out.write("%" if match[0][-1] == "%" else _converted(match[0], next(rest, "")))
        place = match.end()
        yield from awk.work.spend(2 * NODE_STEPS)
    return out.getvalue() + template[place:]


def _converted(conversion: str, value: Value) -> str:
    form = conversion.replace("i", "d").replace("u", "d")
    if form[-1] == "c":
        return chr(int(value)) if isinstance(value, float) else text_of(value)[:1]
    if form[-1] == "s":
        return form % text_of(value)
    return form % (int(number_of(value)) if form[-1] in "dxXo" else number_of(value))


# -- functions ------------------------------------------------------------------------------------------


def _call(awk: Awk, name: str, nodes: list[Node]) -> Working[Value]:
    if len(nodes) < ARGUMENTS_MIN.get(name, 0):
        raise ToolError(f"cmd. line:1: Too few arguments to `{name}'", 2)
    if name in ON_NODES:
        return (yield from ON_NODES[name](awk, nodes))
    values = yield from awk.values(nodes)
    return (yield from format_printf(awk, values)) if name == "sprintf" else ON_VALUES[name](awk, values)


def _length(awk: Awk, nodes: list[Node]) -> Working[Value]:
    if nodes and nodes[0][0] == "name" and nodes[0][1] in awk.arrays:
        return float(len(awk.arrays[nodes[0][1]]))
    return float(len((yield from awk.text(nodes[0] if nodes else LINE))))


def _substr(_: Awk, values: list[Value]) -> Value:
    text = text_of(values[0])
    begin = round(number_of(values[1]))
    end = begin + round(number_of(values[2])) if len(values) > 2 else len(text) + 1
    return text[max(begin, 1) - 1 : max(end - 1, 0)]


def _split(awk: Awk, nodes: list[Node]) -> Working[Value]:
    if nodes[1][0] != "name":
        raise ToolError("cmd. line:1: the second argument of `split' must be an array", 2)
    between = awk.variables["FS"]
    if len(nodes) > 2:
        between = nodes[2][1] if nodes[2][0] == "regex" else (yield from awk.text(nodes[2]))
    found = yield from awk.pieces((yield from awk.text(nodes[0])), between)
    awk.clear(nodes[1][1])
    for place, each in enumerate(found, 1):
        awk.store(nodes[1][1], str(place), Field(each))
        yield from awk.work.spend(NODE_STEPS)
    return float(len(found))


def _substitute(awk: Awk, nodes: list[Node], *, everywhere: bool) -> Working[Value]:
    target = nodes[2] if len(nodes) > 2 else LINE
    new = yield from awk.text(nodes[1])
    if new.count("&") + new.count("\\") > FIELDS_MAX:
        raise ToolError("cmd. line:1: the replacement is too long", 2)
    parts = REPLACEMENT.findall(new)
    copies = parts.count("&")

    def replace(match: Submatches) -> str:
        check_size(copies * (match.end - match.start))
        awk.work.add(len(parts))
        return "".join(match.group() if part == "&" else {"\\&": "&", "\\\\": "\\"}.get(part, part) for part in parts)

    regex = yield from awk.pattern(nodes[0])
    text, count = yield from substitute(regex, (yield from awk.text(target)), replace, awk.work, everywhere=everywhere)
    if count:
        yield from awk.set(target, text)
    return float(count)


def _match(awk: Awk, nodes: list[Node]) -> Working[Value]:
    regex = yield from awk.pattern(nodes[1])
    match = yield from regex.search((yield from awk.text(nodes[0])))
    awk.variables["RSTART"] = float(match.start + 1 if match else 0)
    awk.variables["RLENGTH"] = float(match.end - match.start if match else -1)
    return awk.variables["RSTART"]


def _seeded(awk: Awk, _: list[Value]) -> Value:
    awk.chance = Random(awk.shell.unix_ns())
    return 0.0


def _strftime(awk: Awk, values: list[Value]) -> Value:
    if not values:
        return f"{now(awk.shell)}"
    return now(awk.shell).strftime(check_program_length(text_of(values[0])))


LINE: Node = ("field", ("number", 0.0))
ON_NODES: dict[str, Callable[[Awk, list[Node]], Working[Value]]] = {  # They take a pattern, an array or a target.
    "gsub": partial(_substitute, everywhere=True),
    "length": _length,
    "match": _match,
    "split": _split,
    "sub": partial(_substitute, everywhere=False),
}
ON_VALUES: dict[str, Callable[[Awk, list[Value]], Value]] = {
    "index": lambda _, values: float(text_of(values[0]).find(text_of(values[1])) + 1),
    "int": lambda _, values: float(int(number_of(values[0]))),
    "rand": lambda awk, _: awk.chance.random(),
    "sqrt": lambda _, values: math.sqrt(max(0.0, number_of(values[0]))),
    "srand": _seeded,
    "strftime": _strftime,
    "substr": _substr,
    "systime": lambda awk, _: float(int(now(awk.shell).timestamp())),
    "tolower": lambda _, values: text_of(values[0]).lower(),
    "toupper": lambda _, values: text_of(values[0]).upper(),
}
ARGUMENTS_MIN = {
    **dict.fromkeys(("int", "sqrt", "tolower", "toupper"), 1),
    **dict.fromkeys(("gsub", "index", "match", "split", "sub", "substr"), 2),
}


def awk(shell: Shell, words: Sequence[str]) -> Program:
    """`awk -F: '$3 > 10 {print $1}' FILE`."""
    options = options_of(words, "F:v:", leading=True)
    if not options.words:
        raise ToolError("Usage: awk [OPTIONS] [AWK_PROGRAM] [FILE]...")
    text, *paths = options.words
    if unknown := re.search(r"\b(?:ARG[CV]|IGNORECASE|RS)\b", " ".join([text, *options.all("v")])):
        shell.notice(f"awk: the variable {unknown[0]}", "it has no effect")
    if (len(paths) > 1 and "FNR" in text) or any("=" in path for path in paths):
        raise NotSimulatedError("FNR with several files, or an assignment among the files,")
    variables: dict[str, Value] = {"FS": options.get("F", " ").replace("\\t", "\t")}
    variables |= {name: Field(value) for name, _, value in (each.partition("=") for each in options.all("v"))}
    yield from shell.work.spend(2 * len(text))
    rules = rules_of(check_program_length(text))
    running = Awk(shell, rules, variables)
    source = Input(shell, "awk", paths)
    with shell.work.holding(running.held_bytes):
        try:
            with suppress(Jump):
                yield from running.only("BEGIN")
                yield from running.flush()
                reads = any(rule.when != ("BEGIN",) for rule in rules)
                while reads and (lines := (yield from source.lines())):
                    running.variables["FILENAME"] = source.path if paths else ""
                    for line in lines:
                        yield from running.line(line.decode(errors="replace").removesuffix("\n"))
                    yield from running.flush()
            with suppress(Jump):
                yield from running.only("END")
        except ToolError, TooComplexError:
            yield from running.flush()
            raise
        yield from running.flush()
    return running.code or source.code * 2
