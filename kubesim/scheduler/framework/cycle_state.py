"""State that plugins share within one scheduling attempt, such as data that PreFilter computes for Filter.

Upstream: pkg/scheduler/framework/cycle_state.go.
"""

from collections.abc import Container
from typing import Any


class CycleState:
    """A key-value store for one attempt. Each plugin uses its own name as the key."""

    __slots__ = ("_data", "skip_filter", "skip_score")

    def __init__(self) -> None:
        self._data: dict[str, Any] = {}
        self.skip_filter: set[str] = set()  # Plugins whose PreFilter returned Skip. Never iterated.
        self.skip_score: set[str] = set()

    def write(self, key: str, value: Any) -> None:
        """Stores `value` until the attempt ends."""
        self._data[key] = value

    def read(self, key: str) -> Any:
        """Returns the stored value, or None."""
        return self._data.get(key)

    def clone(self, only: Container[str] | None = None) -> CycleState:
        """Returns a copy for a dry run. Values with a `clone` method are cloned, unless `only` omits their keys."""
        copy = CycleState()
        copy._data = {
            key: value.clone() if (only is None or key in only) and hasattr(value, "clone") else value
            for key, value in self._data.items()
        }
        copy.skip_filter = set(self.skip_filter)
        copy.skip_score = set(self.skip_score)
        return copy
