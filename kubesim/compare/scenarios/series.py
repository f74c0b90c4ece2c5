"""The values that something took during a run, such as a counter or the result of a check."""

from bisect import bisect_left, bisect_right
from collections.abc import Hashable, Sequence

LOOP_JITTER = 1.25


class Series[Value: Hashable]:
    """A value over time, in seconds from the start of the run."""

    def __init__(self, initial: Value) -> None:
        self._times = [-1.0]
        self._values = [initial]

    def add(self, seconds: float, value: Value) -> None:
        """Notes the value at a time that is not before the last one."""
        if value != self._values[-1]:
            self._times.append(seconds)
            self._values.append(value)

    def values_between(self, start: float, end: float) -> set[Value]:
        """The values from `start` until just before `end`."""
        return set(self._values[max(0, bisect_right(self._times, start) - 1) : bisect_left(self._times, end)])

    def times_of(self, value: Value) -> list[float]:
        """When it changed to this value."""
        return [time for time, each in zip(self._times[1:], self._values[1:], strict=True) if each == value]

    def periods_of(self, value: Value, end: float) -> list[tuple[float, float]]:
        """From when until when it had this value, in a run that ends at `end`."""
        periods = zip(self._times, [*self._times[1:], end], self._values, strict=True)
        return [(max(0, start), until) for start, until, each in periods if each == value and until > 0]

    def loops_at(self, seconds: float, step_times: Sequence[float]) -> bool:
        """Whether it has changed to one value three times, not because of the steps, and is due to do so again."""
        for value in set(self._values):
            times = [time for time in self.times_of(value) if time <= seconds]
            if len(times) < 3:
                continue
            first, second, third = times[-3:]
            steps = sum(first < time <= third for time in step_times)
            if steps <= 1 and seconds - third <= _next_interval_max(second - first, third - second):
                return True
        return False


def _next_interval_max(before: float, last: float) -> float:
    """How long a loop may take to repeat after these two intervals. A back-off at most doubles."""
    expected = max(before, last + 2 * (last - before))
    return min(expected * LOOP_JITTER, 2 * last) + 1
