"""Limits the work of an evaluator that cannot yield to the event loop: Go templates and JSONPath.

A user's template may loop or multiply its output without bound. It gets a fixed number of steps, and more in proportion
to its input, so that a simple template still works on a list of any length. Upstream has no such limit.
"""

from typing import Any

BASE_STEPS = 50_000
STEPS_PER_VALUE = 2
CHARACTERS_PER_STEP = 32


class WorkLimitError(Exception):
    """An evaluation has used all of its steps."""


class WorkLimit:
    """The steps that are left for one evaluation over `data`."""

    def __init__(self, data: Any) -> None:
        self._data = data
        self._remaining = BASE_STEPS
        self._has_counted_data = False

    def spend(self, steps: int) -> None:
        """Consumes steps. Raises WorkLimitError if there are not enough."""
        self._remaining -= steps
        if self._remaining < 0 and not self._has_counted_data:  # Most evaluations never need to walk their input.
            self._has_counted_data = True
            self._remaining += STEPS_PER_VALUE * size_of(self._data)
        if self._remaining < 0:
            raise WorkLimitError(
                "kubesim's limit on loops and output is exceeded; simplify it, or select fewer objects"
            )


def size_of(value: Any) -> int:
    """The number of values in a JSON value; a long string counts as several."""
    if isinstance(value, dict):
        return 1 + sum(map(size_of, value.values()))
    if isinstance(value, list):
        return 1 + sum(map(size_of, value))
    return 1 + len(value) // CHARACTERS_PER_STEP if isinstance(value, str) else 1
