"""Finds a line of a state machine whose command never succeeds, although the line ignores that."""

import linecache
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import FrameType

from kubesim.testing.test_run.errors import MistakeError
from kubesim.testing.test_run.places import place

REFUSALS_MIN = 5  # Fewer can be chance.
IGNORES_RESULT = ("self.kubectl(", "self.apply(")  # The start of such a line.

Line = tuple[str, int]


class Outcomes:
    """The outcomes of the commands in all runs of one search."""

    def __init__(self) -> None:
        self._refusals: Counter[Line] = Counter()
        self._errors: dict[Line, str] = {}
        self._succeeded: set[Line] = set()  # Only used for membership tests.

    def note(self, caller: FrameType, refusal: str) -> None:
        """Notes the outcome of a command. `refusal` is "" if it has succeeded."""
        line = (caller.f_code.co_filename, caller.f_lineno)
        if not refusal:
            self._succeeded.add(line)
        elif not caller.f_globals.get("__name__", "").startswith("kubesim."):
            self._refusals[line] += 1
            self._errors[line] = refusal

    def check(self) -> None:
        """Raises MistakeError for a line that has had no effect."""
        for line, count in self._refusals.items():
            is_ignored = linecache.getline(*line).lstrip().startswith(IGNORES_RESULT)
            if is_ignored and count >= REFUSALS_MIN and line not in self._succeeded:
                raise MistakeError(
                    f"{place(*line)}: this command failed in all {count} calls, so it tested nothing: "
                    f"{self._errors[line]}\nIf it must fail, write `assert not` before it."
                )


OUTCOMES: ContextVar[Outcomes | None] = ContextVar("kubesim_outcomes", default=None)


@contextmanager
def checking_outcomes() -> Iterator[None]:
    """Checks the outcomes of a search that has passed."""
    outcomes = Outcomes()
    with OUTCOMES.set(outcomes):
        yield
    outcomes.check()
