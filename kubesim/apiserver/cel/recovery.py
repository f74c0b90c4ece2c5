"""How the parser goes on after a syntax error, so that it says what the parser of Kubernetes says.

cel-go's parser is made by ANTLR, whose way with errors decides their words:

- One token too many: `extraneous input 'b' expecting ')'`, and it is skipped.
- One token too few, and what follows fits: `missing ')' at '<EOF>'`, and it is imagined.
- Else `mismatched input`, or `no viable alternative` where several tokens had to be looked at. The rule ends, and all
  is skipped up to a token that may follow the rule, or one around it. Until a token fits, nothing more is said.

Upstream: DefaultErrorStrategy in github.com/antlr4-go/antlr, recoveryLimitErrorStrategy in cel-go parser/parser.go.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from kubesim.apiserver.cel.tokens import EOF, Token, escaped, shown, tokenize
from kubesim.apiserver.cel.tree import Source
from kubesim.apiserver.cel.values import CompileError

RECOVERIES_MAX = 30
ERRORS_MAX = 100


class UnexpectedTokenError(Exception):
    """A rule cannot go on; `message` is what to say of the token at `index`."""

    def __init__(self, index: int, message: str) -> None:
        super().__init__(message)
        self.index = index
        self.message = message


class TokenReader:
    """The tokens of an expression, read one by one."""

    def __init__(self, text: str) -> None:
        self.source = Source(text)
        self._tokens, unknown = tokenize(text)
        self._index = 0
        self.kind = self._tokens[0].kind
        self._unknown = unknown
        self._errors: list[tuple[int, str]] = []
        for token in unknown:
            self.fail(token.at, f"Syntax error: token recognition error at: '{escaped(token.text)}'")
        # What may follow each rule that is being read, the innermost last, and whether its own end may come there.
        self._follow: list[tuple[frozenset[str], bool]] = []
        self._recovering = False
        self._recoveries = 0
        self._failed: tuple[int, set[str]] = (-1, set())

    def fail(self, at: int, message: str) -> None:
        """Notes an error that is none of syntax."""
        self._errors.append(self.source.error(at, message))

    def finish(self) -> None:
        """CompileError with all that was wrong, in the order of the text."""
        if self._errors:
            ordered = [text for _, text in sorted(self._errors, key=lambda error: error[0])]
            raise CompileError("\n".join(ordered[:ERRORS_MAX]))

    def peek(self, distance: int) -> str:
        """The kind of a later token."""
        index = self._index + distance
        return self._tokens[index].kind if index < len(self._tokens) else EOF

    def take(self) -> Token:
        """The next token, which fits."""
        self._recovering = False
        return self._skip()

    def accept(self, kind: str) -> bool:
        """Takes the next token if it is such a one."""
        return self.kind == kind and bool(self.take())

    def match(self, kind: str, then: frozenset[str] | None = None) -> Token:
        """Takes a token of this kind. `then` is what comes after it; by default the rule ends."""
        if self.kind != kind:
            self._count_recovery()
            if self.peek(1) == kind:
                self._report_extraneous(frozenset((kind,)))
                self._skip()
            elif self.kind in (self._next_after_rule() if then is None else then):
                self._report(self._index, f"missing {shown(frozenset((kind,)))} at {self._shown_token()}")
                return Token(kind, "", self._tokens[self._index].at)
            else:
                raise self._mismatch(frozenset((kind,)))
        return self.take()

    def expect(self, kinds: frozenset[str]) -> None:
        """The next token must be one of these; one that is too many is skipped."""
        if self.kind in kinds:
            return
        if self.peek(1) not in kinds:
            raise self._mismatch(kinds)
        self._report_extraneous(kinds)
        self._skip()
        self._recovering = False

    def expect_more(self, kinds: frozenset[str]) -> None:
        """The same within a repetition, which skips as much as it must."""
        if self.kind not in kinds:
            self._report_extraneous(kinds)
            self._skip_until(kinds | self._all_following())

    def no_alternative(self, length: int) -> UnexpectedTokenError:
        """None of the alternatives fits to this token and the `length` after it."""
        first = self._tokens[self._index]
        last = self._tokens[min(self._index + length, len(self._tokens) - 1)]
        end = len(self.source.text) if last.kind == EOF else last.at + len(last.text)
        text = self.source.text[first.at : end]
        for token in self._unknown:
            if first.at < token.at < end:
                text = text.replace(token.text, "", 1)
        message = f"no viable alternative at input '{escaped(text)}'"
        if last.text in ("true", "false", "null") and end - first.at == len(last.text) + 1:
            message = f"mismatched input '{last.text}' expecting IDENTIFIER"
        return UnexpectedTokenError(min(self._index + length, len(self._tokens) - 1), message)

    @contextmanager
    def rule(self, name: str, *follow: str, ends: bool = False) -> Iterator[None]:
        """Reads a rule after which `follow` may come, or if it `ends` the one around it, what may follow that."""
        self._follow.append((frozenset(follow), ends))
        try:
            yield
        except UnexpectedTokenError as error:
            self._report(error.index, error.message)
            self._recover(name)
        finally:
            self._follow.pop()

    def _recover(self, rule: str) -> None:
        self._count_recovery()
        index, rules = self._failed
        if index == self._index and rule in rules:
            self._skip()
        if index != self._index:
            self._failed = (self._index, set())
        self._failed[1].add(rule)
        self._skip_until(self._all_following())

    def _count_recovery(self) -> None:
        self._recoveries += 1
        if self._recoveries > RECOVERIES_MAX:
            self._recovering = False
            self._report(self._index, f"error recovery attempt limit exceeded: {RECOVERIES_MAX}")
            self.finish()

    def _skip(self) -> Token:
        token = self._tokens[self._index]
        if token.kind != EOF:
            self._index += 1
            self.kind = self._tokens[self._index].kind
        return token

    def _skip_until(self, kinds: frozenset[str]) -> None:
        while self.kind != EOF and self.kind not in kinds:
            self._skip()

    def _all_following(self) -> frozenset[str]:
        return frozenset().union(*(kinds for kinds, _ in self._follow))

    def _next_after_rule(self) -> frozenset[str]:
        found: frozenset[str] = frozenset()
        for kinds, ends in reversed(self._follow):
            found |= kinds
            if not ends:
                break
        return found

    def _shown_token(self) -> str:
        return f"'{escaped(self._tokens[self._index].text)}'"

    def _mismatch(self, kinds: frozenset[str]) -> UnexpectedTokenError:
        return UnexpectedTokenError(self._index, f"mismatched input {self._shown_token()} expecting {shown(kinds)}")

    def _report_extraneous(self, kinds: frozenset[str]) -> None:
        self._report(self._index, f"extraneous input {self._shown_token()} expecting {shown(kinds)}")

    def _report(self, index: int, message: str) -> None:
        if not self._recovering:
            self._recovering = True
            self.fail(self._tokens[index].at, f"Syntax error: {message}")
