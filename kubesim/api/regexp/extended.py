r"""Go's syntax with what grep, sed and awk need besides: capture groups, back-references and look-around.

`\<` matches where no word character precedes, and `\>` where none follows. A repetition may be repeated (`a**`).
"""

from functools import partial

from kubesim.api.regexp.syntax import Assertion, BackReference, LookAround, Mark, Node, Parser, PatternError, Sequence

LOOK_AROUND = ("(?=", "(?!", "(?<=", "(?<!")
WORD_EDGES = {"<": "no word before", ">": "no word after"}


class ExtendedParser(Parser):
    """Parses one pattern, and counts its capture groups."""

    def __init__(self, text: str, flags: str) -> None:
        super().__init__(text)
        self._flags = frozenset(flags)
        self.group_count = 0

    def _bracket(self, sign: str) -> None:
        opening = next((each for each in LOOK_AROUND if self._text.startswith(each, self._at)), "")
        is_named = self._text.startswith(("(?<", "(?P<"), self._at)
        captures = is_named or (sign == "(" and not self._text.startswith("(?", self._at))
        if opening:
            self._at += len(opening)
            self._open()
            self._groups[-1].wrap = partial(LookAround, is_behind="<" in opening, is_negated="!" in opening)
            return
        super()._bracket(sign)
        if captures:
            self.group_count += 1
            self._groups[-1].wrap = partial(_captured, self.group_count)

    def _repeat(self, least: int, most: int | None, start: int, before: int) -> None:
        del before
        super()._repeat(least, most, start, -1)

    def _backslash(self) -> None:
        sign = self._text[self._at + 1 : self._at + 2]
        if sign in WORD_EDGES:
            self._add(Assertion(WORD_EDGES[sign]))
        elif sign and sign in "123456789":
            if int(sign) > self.group_count:
                raise PatternError("invalid back reference", f"\\{sign}")
            self._add(BackReference(int(sign), ignores_case="i" in self._flags))
        else:
            super()._backslash()
            return
        self._at += 2


def _captured(group: int, part: Node) -> Node:
    return Sequence((Mark(2 * group), part, Mark(2 * group + 1)))
