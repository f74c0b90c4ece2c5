"""Bounded histories of values and periods, from which plots over time are built."""

from collections import deque
from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from kubesim.presentation.figures.chart.views import Band, Plot, Point, Series, Style

STEPS_MAX = 200
BANDS_MAX = 8
MEBIBYTE = 1 << 20


class Steps:
    """The latest changes of a value. Of several at one instant, only the last is kept."""

    def __init__(self) -> None:
        self.points: deque[Point] = deque(maxlen=STEPS_MAX)

    @property
    def value(self) -> float:
        """The present value."""
        return self.points[-1][1] if self.points else 0

    def set(self, seconds: float, value: float) -> None:
        """Records the value from a time on."""
        point = (round(seconds, 3), round(value, 3))
        if self.points and self.points[-1][0] >= point[0]:
            self.points.pop()
        if not self.points or self.value != point[1]:
            self.points.append(point)

    def series(self, name: str, style: Style, colour: str, part: str = "", unit: str = "") -> Series:
        """Returns the steps, labelled with their name and present value."""
        return Series(name and f"{name}: {self.value:g}{unit}", list(self.points), style, colour, part)


class Periods:
    """The latest periods in which something was true."""

    def __init__(self, label: str) -> None:
        self._label = label
        self.bands: deque[Band] = deque(maxlen=BANDS_MAX)

    def set(self, seconds: float, *, is_true: bool) -> None:
        """Begins or ends a period."""
        is_open = bool(self.bands) and self.bands[-1].end is None
        if is_true and not is_open:
            self.bands.append(Band(self._label, seconds))
        elif is_open and not is_true:
            self.bands[-1] = replace(self.bands[-1], end=seconds)


def value_at(points: Sequence[Point], slope: float, seconds: float) -> float:
    """Returns the value of a line that continues with `slope` after its last point."""
    since, amount = points[0]
    if seconds < since:
        return amount
    for later, next_amount in points:
        if later > seconds:
            slope = (next_amount - amount) / (later - since)
            break
        since = later
        amount = next_amount
    return amount + slope * (seconds - since)


def plot_of(
    title: str, series: Sequence[Series], unit: str = "", bands: Iterable[Band] = (), *, is_minor: bool = False
) -> Plot:
    """Returns a plot of the series that have points."""
    top = max((value for each in series for _, value in each.points), default=0)
    return Plot(title, top, unit, is_minor, [each for each in series if each.points], list(bands))
