"""Conditional expressions: `test`, `[ … ]` and bash's `[[ … ]]`.

`test` and `[` are commands, so they receive expanded arguments. `[[` is syntax: it also sees how a word was written,
which distinguishes an operator from a value, and a pattern from a quoted string.
"""

import operator
import re
from collections.abc import Callable, Sequence

from kubesim.api.regexp import PatternError
from kubesim.containers.environment import File, size_of
from kubesim.containers.program import ERR, KEPT_BYTES, Program, Write
from kubesim.containers.shell.errors import ScriptError
from kubesim.containers.shell.expand import Variables, glob_of, regex_of, text_of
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
# Special files, mode bits, owners, timestamps and shell options.
UNSIMULATED_OPERATORS = ("-S", "-p", "-b", "-k", "-u", "-g", "-O", "-G", "-N", "-o", "-nt", "-ot", "-ef")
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
        case [op, _] | [_, ("-nt" | "-ot" | "-ef") as op, _] if op in UNSIMULATED_OPERATORS:
            shell.notice(f"test: the operator {op}", "it is false")
            shell.skip_construct(f"the operator {op} of test")
            return False
        case [op, operand]:
            return _evaluate_unary(op, operand, shell)
        case [left, op, right] if op not in ("-a", "-o") and (left, right) != ("(", ")"):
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
    raise ConditionError(f"{op}: unknown operand")


def run_double_bracket(tokens: Sequence[str], shell: Variables) -> Program:
    """Evaluates `[[ … ]]`. The exit code is 0 if it is true, 1 if it is false, and 2 if it is invalid."""
    shell.uses_bash_feature("[[ ]]", is_in_ash=True)
    try:
        is_true = yield from DoubleBracket(tokens, shell).evaluate()
    except ConditionError as error:
        yield Write(ERR, f"{shell.name}: [[: {error}\n".encode())
        return 2
    return 0 if is_true else 1


class DoubleBracket:
    """Evaluates `[[ … ]]` by recursive descent, with one method for each level of precedence: `||`, `&&` and terms.

    With `skips`, a method only parses, because the result is already known. The methods are generators because
    expanding a word or matching a pattern can take long, and other tasks run in the meantime.
    """

    def __init__(self, tokens: Sequence[str], shell: Variables) -> None:
        self._tokens = tokens
        self._position = 0
        self._shell = shell

    def evaluate(self) -> Working[bool]:
        """Evaluates the whole condition."""
        result = yield from self._or_expression(skips=False)
        if self._position != len(self._tokens):
            raise ScriptError(SYNTAX_ERROR)
        return result

    def _or_expression(self, *, skips: bool) -> Working[bool]:
        result = yield from self._and_expression(skips=skips)
        while self._accept("||"):
            result |= yield from self._and_expression(skips=skips or result)
        return result

    def _and_expression(self, *, skips: bool) -> Working[bool]:
        result = yield from self._term(skips=skips)
        while self._accept("&&"):
            result &= yield from self._term(skips=skips or not result)
        return result

    def _term(self, *, skips: bool) -> Working[bool]:
        """Evaluates `! TERM`, `( EXPRESSION )`, a comparison, or anything else that `test` accepts."""
        if self._accept("!"):
            return not (yield from self._term(skips=skips))
        if self._accept("("):
            result = yield from self._or_expression(skips=skips)
            if not self._accept(")"):
                raise ScriptError(SYNTAX_ERROR)
            return result
        tokens = self._take_until("&&", "||", ")")
        if len(tokens) > 3:
            raise ScriptError(SYNTAX_ERROR)
        if skips:
            return False
        if len(tokens) == 3:
            return (yield from self._compare((yield from text_of(tokens[0], self._shell)), tokens[1], tokens[2]))
        if not tokens:
            raise ScriptError(SYNTAX_ERROR)
        return evaluate_test((*tokens[:-1], (yield from text_of(tokens[-1], self._shell))), self._shell)

    def _compare(self, left: str, op: str, right: str) -> Working[bool]:
        shell = self._shell
        if op == "=~":
            return (yield from self._match(left, (yield from regex_of(right, shell))))
        if op in ("=", "==", "!="):
            pattern = yield from glob_of(right, shell)
            return (yield from shell.processes.patterns.matches_glob(left, pattern)) is not (op == "!=")
        value = yield from text_of(right, shell)
        if op in INTEGER_OPERATORS:
            return INTEGER_OPERATORS[op](shell.calculate(left), shell.calculate(value))
        return evaluate_test((left, op, value), shell)

    def _match(self, text: str, pattern: str) -> Working[bool]:
        """Matches a regular expression, and stores the match and its groups in BASH_REMATCH."""
        try:
            regex = self._shell.processes.patterns.posix(pattern, extended=True)
        except PatternError:
            raise ScriptError(f"invalid regular expression `{pattern}'") from None
        found = yield from regex.search(text)
        if found is not None and (found.end - found.start) * (regex.group_count + 1) > 2 * KEPT_BYTES:
            yield from self._shell.work.run_out_of_memory()
        self._shell.arrays["BASH_REMATCH"] = (
            [] if found is None else list(map(found.group, range(regex.group_count + 1)))
        )
        return found is not None

    def _accept(self, op: str) -> bool:
        """Consumes the next token if it is this operator."""
        if self._position < len(self._tokens) and self._tokens[self._position] == op:
            self._position += 1
            return True
        return False

    def _take_until(self, *operators: str) -> Sequence[str]:
        """Consumes the tokens before the next of these operators."""
        start = self._position
        while self._position < len(self._tokens) and self._tokens[self._position] not in operators:
            self._position += 1
        return self._tokens[start : self._position]
