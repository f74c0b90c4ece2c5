"""Conditional expressions: `test`, `[ … ]` and bash's `[[ … ]]`."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence

from kubesim.api.regexp import PatternError
from kubesim.containers.environment import File, size_of
from kubesim.containers.program import ERR, KEPT_BYTES, Program, Write
from kubesim.containers.shell.errors import ScriptError
from kubesim.containers.shell.expand import Variables, text_of
from kubesim.containers.shell.files import EXECUTE, READ, WRITE, Files, absolute_from, is_link
from kubesim.containers.shell.work import Working

NUMBERS: dict[str, Callable[[int, int], bool]] = {
    "-eq": lambda a, b: a == b, "-ne": lambda a, b: a != b, "-lt": lambda a, b: a < b, "-le": lambda a, b: a <= b,
    "-gt": lambda a, b: a > b, "-ge": lambda a, b: a >= b,
}  # fmt: skip
WORDS_MAX = 200
MODES = {"-r": READ, "-w": WRITE, "-x": EXECUTE}
OTHER_KINDS = ("-S", "-p", "-b", "-k", "-u", "-g")  # Sockets and other kinds of files that are not simulated.


class BadTestError(Exception):
    """An invalid expression, with busybox's error message."""


def binary_test(left: str, sign: str, right: str) -> bool:
    """Evaluates `a = b` or `1 -lt 2`."""
    if sign in ("=", "==", "!="):
        return (left == right) is (sign != "!=")
    if sign in ("<", ">"):
        return left < right if sign == "<" else left > right
    if sign not in NUMBERS:
        raise BadTestError(f"{sign}: unknown operand")
    for each in (left, right):
        if not re.fullmatch(r"\s*[-+]?\d{1,100}\s*", each):
            raise BadTestError(f"{each or sign}: bad number")
    return NUMBERS[sign](int(left), int(right))


def unary_test(sign: str, word: str, path: str, files: Files) -> bool:
    """Evaluates `-n WORD` or `-f PATH`."""
    if sign in ("-n", "-z"):
        return bool(word) is (sign == "-n")
    if sign == "-d":
        return files.is_directory(path)
    if sign in ("-f", "-s"):
        return files.read(path) is not None and (sign == "-f" or size_of(files.status(path) or File()) > 0)
    if sign == "-x" and path.rpartition("/")[0] in ("/bin", "/usr/bin", "/sbin"):
        return True
    if sign in MODES:
        return files.exists(path) and files.may(path, MODES[sign])
    if sign in ("-L", "-h"):
        return is_link(files.status(path, follows=False))
    if sign in ("-e", "-a", "-c", *OTHER_KINDS):
        return files.exists(path) and sign not in OTHER_KINDS and (sign != "-c" or path.startswith("/dev/"))
    raise BadTestError(f"{sign}: unknown operand")


def evaluate_test(words: Sequence[str], shell: Variables) -> bool:
    """Evaluates the arguments of `test`; raises BadTestError if they are invalid."""
    if len(words) > WORDS_MAX:
        raise BadTestError("too many arguments")
    if words and words[0] == "!" and len(words) > 1:
        return not evaluate_test(words[1:], shell)
    if len(words) > 3 and words[0] == "(" and words[-1] == ")":
        return evaluate_test(words[1:-1], shell)
    for joint in ("-o", "-a"):
        if joint in words[1:-1] and len(words) > 3:
            place = words.index(joint, 1)
            left = evaluate_test(words[:place], shell)
            right = evaluate_test(words[place + 1 :], shell)
            return (left or right) if joint == "-o" else (left and right)
    if len(words) == 3:
        return binary_test(*words)
    if len(words) == 2 and words[0] == "-t":
        return shell.is_terminal
    if len(words) == 2 and words[0] == "-v":
        return shell.is_set(words[1])
    if len(words) == 2:
        return unary_test(words[0], words[1], absolute_from(shell.directory, words[1]), shell.files)
    if len(words) > 3:
        raise BadTestError(f"{words[1]}: unknown operand")
    return len(words) == 1 and bool(words[0])


def double_bracket(tokens: Sequence[str], shell: Variables) -> Program:
    """The exit code of `[[ … ]]`."""
    words: list[tuple[str, str]] = []
    size = 0
    for token in tokens:
        meaning = yield from text_of(token, shell)
        words.append((token, meaning))
        size += len(meaning)
        if size > 2 * KEPT_BYTES:
            yield from shell.work.run_out_of_memory()
    try:
        return int(not (yield from DoubleBracket(words, shell).value()))
    except BadTestError as error:
        yield Write(ERR, f"{shell.name}: [[: {error}\n".encode())
        return 2


class DoubleBracket:
    """`[[ … ]]` with its words already expanded: right sides of `==` are patterns unless they were quoted."""

    def __init__(self, words: Sequence[tuple[str, str]], shell: Variables) -> None:
        self._words = words  # Each word as written and as expanded.
        self._place = 0
        self._shell = shell

    def value(self) -> Working[bool]:
        """Evaluates the condition."""
        found = yield from self._any()
        if self._place != len(self._words):
            raise ScriptError("syntax error in conditional expression")
        return found

    def _next_is(self, sign: str) -> bool:
        if self._place < len(self._words) and self._words[self._place][0] == sign:
            self._place += 1
            return True
        return False

    def _any(self) -> Working[bool]:
        found = yield from self._all()
        while self._next_is("||"):
            found = (yield from self._all()) or found
        return found

    def _all(self) -> Working[bool]:
        found = yield from self._one()
        while self._next_is("&&"):
            found = (yield from self._one()) and found
        return found

    def _one(self) -> Working[bool]:
        if self._next_is("!"):
            return not (yield from self._one())
        if self._next_is("("):
            found = yield from self._any()
            if not self._next_is(")"):
                raise ScriptError("syntax error in conditional expression")
            return found
        end = self._place
        while end < len(self._words) and self._words[end][0] not in ("&&", "||", ")"):
            end += 1
        words = self._words[self._place : end]
        self._place = end
        if len(words) == 3:
            return (yield from self._compared(words[0][1], words[1][0], *words[2]))
        return evaluate_test([meaning for _, meaning in words], self._shell)

    def _compared(self, left: str, sign: str, raw: str, right: str) -> Working[bool]:
        if sign == "=~":
            try:
                regex = self._shell.processes.patterns.posix(right, extended=True)
            except PatternError:
                raise ScriptError(f"invalid regular expression `{right}'") from None
            return (yield from regex.contains(left))
        if sign in ("=", "==", "!=") and raw[:1] not in ("'", '"'):
            return (yield from self._shell.processes.patterns.matches_glob(left, right)) is (sign != "!=")
        return binary_test(left, sign, right)
