"""Conditional expressions: `test`, `[ … ]` and bash's `[[ … ]]`.

`test` and `[` are commands, so they receive expanded arguments. `[[` is syntax: it also sees how a word was written,
which distinguishes an operator from a value, and a pattern from a quoted string.
Not supported: `-nt`, `-ot` and `-ef`. In `[[`, both sides of `&&` and `||` are always evaluated.
"""

from __future__ import annotations

import operator
import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from kubesim.api.regexp import PatternError
from kubesim.containers.environment import File, size_of
from kubesim.containers.program import ERR, KEPT_BYTES, Program, Write
from kubesim.containers.shell.errors import ScriptError
from kubesim.containers.shell.expand import Variables, text_of
from kubesim.containers.shell.files import EXECUTE, READ, WRITE, Files, absolute_from, is_link
from kubesim.containers.shell.work import Working

STRING_OPERATORS: dict[str, Callable[[str, str], bool]] = {
    "=": operator.eq, "==": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt,
}  # fmt: skip
INTEGER_OPERATORS: dict[str, Callable[[int, int], bool]] = {
    "-eq": operator.eq, "-ne": operator.ne, "-lt": operator.lt, "-le": operator.le, "-gt": operator.gt,
    "-ge": operator.ge,
}  # fmt: skip
PERMISSION_OPERATORS = {"-r": READ, "-w": WRITE, "-x": EXECUTE}
UNSIMULATED_FILE_OPERATORS = ("-S", "-p", "-b", "-k", "-u", "-g")  # Sockets, pipes, block devices and mode bits.
PROGRAM_DIRECTORIES = ("/bin", "/usr/bin", "/sbin")
INTEGER = re.compile(r"\s*[-+]?\d{1,100}\s*")
ARGUMENTS_MAX = 200  # Limits the depth of the recursion.
SYNTAX_ERROR = "syntax error in conditional expression"


class ConditionError(Exception):
    """An invalid expression, with busybox's error message."""


def evaluate_test(arguments: Sequence[str], shell: Variables) -> bool:
    """Evaluates the arguments of `test`; raises ConditionError if they are invalid."""
    if len(arguments) > ARGUMENTS_MAX:
        raise ConditionError("too many arguments")
    match arguments:
        case []:
            return False
        case [word]:
            return bool(word)
        case ["!", *negated]:
            return not evaluate_test(negated, shell)
        case [op, operand]:
            return _evaluate_unary(op, operand, shell)
        case [left, op, right]:
            return _evaluate_binary(left, op, right)
        case ["(", *inner, ")"]:
            return evaluate_test(inner, shell)
        case _:
            return _evaluate_compound(arguments, shell)


def _evaluate_compound(arguments: Sequence[str], shell: Variables) -> bool:
    """Evaluates `A -o B` or `A -a B`."""
    for op in ("-o", "-a"):  # Splitting at -o first gives -a the higher precedence.
        if op in arguments[1:-1]:
            index = arguments.index(op, 1)
            # Both sides are evaluated, so that an error in either one is reported.
            left = evaluate_test(arguments[:index], shell)
            right = evaluate_test(arguments[index + 1 :], shell)
            return (left or right) if op == "-o" else (left and right)
    raise ConditionError(f"{arguments[1]}: unknown operand")


def _evaluate_binary(left: str, op: str, right: str) -> bool:
    """Evaluates `a = b` or `1 -lt 2`."""
    if op in STRING_OPERATORS:
        return STRING_OPERATORS[op](left, right)
    if op not in INTEGER_OPERATORS:
        raise ConditionError(f"{op}: unknown operand")
    for operand in (left, right):
        if not INTEGER.fullmatch(operand):
            raise ConditionError(f"{operand or op}: bad number")
    return INTEGER_OPERATORS[op](int(left), int(right))


def _evaluate_unary(op: str, operand: str, shell: Variables) -> bool:
    """Evaluates `-n WORD` or `-f PATH`."""
    match op:
        case "-n":
            return bool(operand)
        case "-z":
            return not operand
        case "-t":
            return shell.is_terminal
        case "-v":
            return shell.is_set(operand)
        case _:
            return _test_file(op, absolute_from(shell.directory, operand), shell.files)


def _test_file(op: str, path: str, files: Files) -> bool:
    if op in ("-e", "-a"):
        return files.exists(path)
    if op == "-d":
        return files.is_directory(path)
    if op == "-f":
        return files.read(path) is not None
    if op == "-s":
        return files.read(path) is not None and size_of(files.status(path) or File()) > 0
    if op in ("-L", "-h"):
        return is_link(files.status(path, follows=False))
    if op == "-c":
        return files.exists(path) and path.startswith("/dev/")
    if op == "-x" and path.rpartition("/")[0] in PROGRAM_DIRECTORIES:
        return True  # Simulated programs have no files.
    if op in PERMISSION_OPERATORS:
        return files.exists(path) and files.may(path, PERMISSION_OPERATORS[op])
    if op in UNSIMULATED_FILE_OPERATORS:
        return False
    raise ConditionError(f"{op}: unknown operand")


class Word(NamedTuple):
    """A word between `[[` and `]]`."""

    source: str  # As written, with its quotes.
    value: str  # After expansion.


def run_double_bracket(tokens: Sequence[str], shell: Variables) -> Program:
    """Expands and evaluates `[[ … ]]`. The exit code is 0 if it is true, 1 if it is false, and 2 if it is invalid."""
    words: list[Word] = []
    total_length = 0
    for token in tokens:
        value = yield from text_of(token, shell)
        words.append(Word(token, value))
        total_length += len(value)
        if total_length > 2 * KEPT_BYTES:
            yield from shell.work.run_out_of_memory()
    try:
        is_true = yield from DoubleBracket(words, shell).evaluate()
    except ConditionError as error:
        yield Write(ERR, f"{shell.name}: [[: {error}\n".encode())
        return 2
    return 0 if is_true else 1


class DoubleBracket:
    """Evaluates `[[ … ]]` by recursive descent, with one method for each level of precedence: `||`, `&&` and terms.

    The methods are generators because matching a pattern can take long, and other tasks run in the meantime.
    """

    def __init__(self, words: Sequence[Word], shell: Variables) -> None:
        self._words = words
        self._position = 0
        self._shell = shell

    def evaluate(self) -> Working[bool]:
        """Evaluates the whole condition."""
        result = yield from self._or_expression()
        if self._position != len(self._words):
            raise ScriptError(SYNTAX_ERROR)
        return result

    def _or_expression(self) -> Working[bool]:
        result = yield from self._and_expression()
        while self._accept("||"):
            right = yield from self._and_expression()
            result = result or right
        return result

    def _and_expression(self) -> Working[bool]:
        result = yield from self._term()
        while self._accept("&&"):
            right = yield from self._term()
            result = result and right
        return result

    def _term(self) -> Working[bool]:
        """Evaluates `! TERM`, `( EXPRESSION )`, a comparison, or anything else that `test` accepts."""
        if self._accept("!"):
            return not (yield from self._term())
        if self._accept("("):
            result = yield from self._or_expression()
            if not self._accept(")"):
                raise ScriptError(SYNTAX_ERROR)
            return result
        words = self._take_until("&&", "||", ")")
        if len(words) == 3:
            left, op, right = words
            return (yield from self._compare(left.value, op.source, right))
        return evaluate_test([word.value for word in words], self._shell)

    def _compare(self, left: str, op: str, right: Word) -> Working[bool]:
        patterns = self._shell.processes.patterns
        if op == "=~":
            try:
                regex = patterns.posix(right.value, extended=True)
            except PatternError:
                raise ScriptError(f"invalid regular expression `{right.value}'") from None
            return (yield from regex.contains(left))
        is_quoted = right.source.startswith(("'", '"'))
        if op in ("=", "==", "!=") and not is_quoted:  # An unquoted right side is a glob pattern.
            matches = yield from patterns.matches_glob(left, right.value)
            return not matches if op == "!=" else matches
        return _evaluate_binary(left, op, right.value)

    def _accept(self, op: str) -> bool:
        """Consumes the next word if it is this operator."""
        if self._position < len(self._words) and self._words[self._position].source == op:
            self._position += 1
            return True
        return False

    def _take_until(self, *operators: str) -> Sequence[Word]:
        """Consumes the words before the next of these operators."""
        start = self._position
        while self._position < len(self._words) and self._words[self._position].source not in operators:
            self._position += 1
        return self._words[start : self._position]
