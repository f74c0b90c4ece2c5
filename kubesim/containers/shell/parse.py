"""The shell parser: the POSIX grammar, plus bash's `[[ ]]`, `(( ))`, arrays and `function`.

Words keep their quotes until `expand.py` expands them. A here-document follows its `<<` as one quoted word; `(( …
))` and arrays are also one word each.
"""

import re
from collections.abc import Callable
from functools import lru_cache
from typing import NamedTuple

from kubesim.containers.shell.errors import ScriptError, UnsupportedSyntaxError
from kubesim.containers.shell.tokens import OPERATORS, REDIRECTION, tokens_of

SEPARATORS = (";", "\n", "&")
RESERVED_ENDS = ("then", "do", "done", "fi", "elif", "else", "esac", "}", ")", ";;")
BRANCH_ENDS = (";;", "esac")
CACHED_LENGTH_MAX = 4096


# -- syntax tree -------------------------------------------------------------------------------------------


class Redirect(NamedTuple):
    """A redirection: a descriptor, `<`, `>`, `>>` or `<<`, and a word (`2>>file`) or a descriptor (`2>&1`)."""

    descriptor: int
    sign: str
    word: str


class Simple(NamedTuple):
    """A simple command: assignments, words and redirections."""

    assignments: tuple[tuple[str, str], ...]
    words: tuple[str, ...]
    redirects: tuple[Redirect, ...]
    line: int = 1  # Its line in the script.


class Pipeline(NamedTuple):
    """A pipeline: each command reads the output of the previous one."""

    commands: tuple[Command, ...]
    negated: bool


class Joined(NamedTuple):
    """A pipeline and the operator that joins it to the previous one: `;`, `&&` or `||`."""

    joint: str
    pipeline: Pipeline
    background: str = ""  # The text of a command that ends with `&` and runs in the background.


Body = tuple[Joined, ...]


class If(NamedTuple):
    """An `if` command with its `elif` and `else` branches."""

    branches: tuple[tuple[Body, Body], ...]
    otherwise: Body


class While(NamedTuple):
    """A `while` or `until` loop."""

    condition: Body
    body: Body
    until: bool
    step: Body = ()  # Runs after each iteration, also after `continue`.


class For(NamedTuple):
    """A `for` loop over words."""

    name: str
    words: tuple[str, ...]
    body: Body


class Case(NamedTuple):
    """A `case` command."""

    word: str
    branches: tuple[tuple[tuple[str, ...], Body], ...]


class Group(NamedTuple):
    """A command group: `{ … }`, or `( … )` in a subshell."""

    body: Body
    subshell: bool


class Function(NamedTuple):
    """`name() { … }`."""

    name: str
    command: Command


class Arithmetic(NamedTuple):
    """`(( … ))`."""

    text: str


class Condition(NamedTuple):
    """`[[ … ]]`."""

    tokens: tuple[str, ...]


class Redirected(NamedTuple):
    """A compound command with redirections."""

    command: Command
    redirects: tuple[Redirect, ...]


Command = Simple | If | While | For | Case | Group | Function | Arithmetic | Condition | Redirected


# -- the grammar ------------------------------------------------------------------------------------------


def parse(script: str, *, is_partial: bool = False) -> Body:
    """Parses a script, or raises ScriptError. If `is_partial`, the end of the text does not end a here-document."""
    try:
        return (_parse_cached if len(script) <= CACHED_LENGTH_MAX else _parse)(script, is_partial=is_partial)
    except RecursionError:
        raise ScriptError("syntax error: nesting is too deep") from None


def _parse(script: str, *, is_partial: bool) -> Body:
    parser = _Parser(tokens_of(script, is_partial=is_partial))
    body = parser.body(())
    if parser.peek() is not None:
        raise ScriptError(f'syntax error: unexpected "{parser.peek()}"')
    return body


_parse_cached = lru_cache(maxsize=1024)(_parse)


class _Parser:
    """Recursive descent over the tokens."""

    def __init__(self, tokens: list[str]) -> None:
        self._tokens = tokens
        self._place = 0
        # The line of the token at `_counted`.
        self._line = 1
        self._counted = 0

    def peek(self, ahead: int = 0) -> str | None:
        place = self._place + ahead
        return self._tokens[place] if place < len(self._tokens) else None

    def next(self) -> str:
        token = self.peek()
        if token is None:
            raise ScriptError("syntax error: unexpected end of file")
        self._place += 1
        return token

    def expect(self, word: str) -> None:
        token = self.peek()
        if token is None:
            raise ScriptError(f'syntax error: unexpected end of file (expecting "{word}")')
        if self.next() != word:
            raise ScriptError(f'syntax error: unexpected "{token}" (expecting "{word}")')

    def skip(self, signs: tuple[str, ...]) -> None:
        while self.peek() in signs:
            self._place += 1

    def body(self, ends: tuple[str, ...]) -> Body:
        """Parses commands up to one of the terminating words, which is not consumed."""
        found: list[Joined] = []
        joint = ";"
        begin = self._place
        first = 0
        while True:
            self.skip(("\n",))
            if joint == ";":
                begin = self._place
                first = len(found)
            token = self.peek()
            if token is None or token in ends:
                if joint != ";":
                    raise ScriptError(f'syntax error: unexpected "{token or "end of file"}"')
                return tuple(found)
            if token in RESERVED_ENDS or token in SEPARATORS:
                expected = f' (expecting "{ends[-1]}")' if ends else ""
                raise ScriptError(f'syntax error: unexpected "{token}"{expected}')
            pipeline = self.pipeline()
            sign = self.peek()
            found.append(Joined(joint, pipeline))
            joint = ";"
            if sign == "&":  # The whole `&&` and `||` list runs in the background.
                whole = pipeline if len(found) == first + 1 else _in_subshell(tuple(found[first:]))
                found[first:] = [Joined(joint, whole, " ".join(self._tokens[begin : self._place]))]
            if sign in ("&&", "||"):
                joint = self.next()
            elif sign in SEPARATORS:
                self.next()
            elif sign is not None and sign not in ends and sign not in RESERVED_ENDS:
                raise ScriptError(f'syntax error: unexpected "{sign}"')

    def pipeline(self) -> Pipeline:
        negated = self.peek() == "!"
        if negated:
            self.next()
        commands = [self.command()]
        while self.peek() in ("|", "|&"):
            if self.next() == "|&":
                commands[-1] = Redirected(commands[-1], (Redirect(2, "&", "1"),))
            self.skip(("\n",))
            commands.append(self.command())
        return Pipeline(tuple(commands), negated)

    def command(self) -> Command:
        compounds: dict[str, Callable[[], Command]] = {
            "if": self.if_, "while": self.while_, "until": self.while_, "for": self.for_, "{": self.group,
            "(": self.group, "case": self.case, "[[": self.condition, "function": self.function,
        }  # fmt: skip
        token = self.peek() or ""
        if token in ("select", "coproc"):
            raise UnsupportedSyntaxError(f"`{token}`")
        compound = compounds.get(token)
        if compound is None and token.startswith("((") and token.endswith("))"):
            compound = self.arithmetic
        if compound is None and (self.peek(1), self.peek(2)) == ("(", ")") and re.fullmatch(r"[\w.:-]+", token):
            compound = self.function
        if compound is None:
            return self.simple()
        command = compound()
        redirects = self.redirects()
        return Redirected(command, redirects) if redirects else command

    def if_(self) -> If:
        branches = []
        self.next()
        while True:
            condition = self.filled("then")
            self.expect("then")
            branches.append((condition, self.filled("elif", "else", "fi")))
            word = self.next()
            if word == "elif":
                continue
            otherwise: Body = ()
            if word == "else":
                otherwise = self.filled("fi")
                self.expect("fi")
            return If(tuple(branches), otherwise)

    def filled(self, *ends: str) -> Body:
        """A body that must not be empty."""
        body = self.body(ends)
        if self.peek() is None:
            raise ScriptError(f'syntax error: unexpected end of file (expecting "{ends[-1]}")')
        if not body:
            raise ScriptError(f'syntax error: unexpected "{self.peek()}"')
        return body

    def while_(self) -> While:
        until = self.next() == "until"
        condition = self.filled("do")
        return While(condition, self.do(), until)

    def for_(self) -> Command:
        self.next()
        name = self.next()
        words = ['"$@"']
        if name.startswith("(("):
            return self.counting(name)
        if not re.fullmatch(r"[A-Za-z_]\w*", name):
            raise ScriptError("syntax error: bad for loop variable")
        self.skip(("\n",))
        if self.peek() == "in":
            self.next()
            words = []
            while self.peek() not in (";", "\n", None):
                words.append(self.next())
        self.skip((";", "\n"))
        return For(name, tuple(words), self.do())

    def counting(self, text: str) -> Command:
        """Parses `for ((i = 0; i < 3; i++))` into an equivalent `while` loop."""
        first, _, rest = text[2:-2].partition(";")
        condition, _, step = rest.partition(";")
        self.skip((";", "\n"))
        parts = (Arithmetic(part.strip() or "1") for part in (first, condition, step))
        start, test, end = (Joined(";", Pipeline((part,), negated=False)) for part in parts)
        loop = While((test,), self.do(), until=False, step=(end,))
        return Group((start, Joined(";", Pipeline((loop,), negated=False))), subshell=False)

    def do(self) -> Body:
        self.skip(("\n", ";"))
        self.expect("do")
        body = self.filled("done")
        self.expect("done")
        return body

    def case(self) -> Case:
        self.next()
        word = self.next()
        self.skip(("\n",))
        self.expect("in")
        branches = []
        self.skip(("\n",))
        while self.peek() != "esac":
            if self.peek() == "(":
                self.next()
            patterns = [self.next()]
            while self.peek() == "|":
                self.next()
                patterns.append(self.next())
            self.expect(")")
            branches.append((tuple(patterns), self.body(BRANCH_ENDS)))
            if self.peek() == ";;":
                self.next()
            self.skip(("\n",))
        self.next()
        return Case(word, tuple(branches))

    def group(self) -> Group:
        closing = {"{": "}", "(": ")"}[self.next()]
        body = self.filled(closing)
        self.expect(closing)
        return Group(body, closing == ")")

    def function(self) -> Function:
        if self.peek() == "function":
            self.next()
        name = self.next()
        if self.peek() == "(":
            self.next()
            self.expect(")")
        self.skip(("\n",))
        return Function(name, self.command())

    def arithmetic(self) -> Arithmetic:
        return Arithmetic(self.next()[2:-2])

    def condition(self) -> Condition:
        self.next()
        tokens = []
        while (token := self.next()) != "]]":
            tokens.append(token)
        return Condition(tuple(tokens))

    def redirects(self) -> tuple[Redirect, ...]:
        found: list[Redirect] = []
        while (token := self.peek()) and (match := REDIRECTION.fullmatch(token)):
            self.next()
            descriptor = int(match[1] or (0 if "<" in match[0] else 1))
            if match[2]:
                found.append(Redirect(descriptor, "&", match[3]))
                continue
            word = self.peek()
            if word is None or word in OPERATORS:
                raise ScriptError(f'syntax error: unexpected "{word or "end of file"}"'.replace("\n", "newline"))
            if match[4].startswith("&>"):
                found += [Redirect(1, match[4][1:], self.next()), Redirect(2, "&", "1")]
            elif match[4] == "<<<":
                found.append(Redirect(descriptor, "<<", f'{self.next()}"\n"'))
            else:
                found.append(Redirect(descriptor, match[4].rstrip("-|") or ">", self.next()))
        return tuple(found)

    def simple(self) -> Simple:
        line = self.line()
        assignments: list[tuple[str, str]] = []
        words: list[str] = []
        redirects = self.redirects()
        while (token := self.peek()) is not None and token not in OPERATORS:
            if not words and (match := re.match(r"([A-Za-z_]\w*(?:\[[^\]]*\])?\+?)=", token)):
                assignments.append((match[1], token[match.end() :]))
            else:
                words.append(token)
            self.next()
            redirects += self.redirects()
        if token == "(" and words[-1:] == ["!"]:
            raise UnsupportedSyntaxError("the extended pattern !(…)")
        if not (assignments or words or redirects):
            raise ScriptError(f'syntax error: unexpected "{self.peek() or "end of file"}"')
        return Simple(tuple(assignments), tuple(words), redirects, line)

    def line(self) -> int:
        """The line number of the next token."""
        passed = self._tokens[self._counted : self._place]
        self._line += sum(
            token.count("\n") + (before.lstrip("0") in ("<<", "<<-"))
            for before, token in zip(["", *passed], passed, strict=False)
        )
        self._counted = self._place
        return self._line


def _in_subshell(body: Body) -> Pipeline:
    return Pipeline((Group(body, subshell=True),), negated=False)
