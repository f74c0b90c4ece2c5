"""Durations that agree with the clock of the page."""

import math

CLOCK_TOLERANCE_SECONDS = 0.001  # As in `clock` of web/page/shared/words.js.


def elapsed_on_clock(began: float, seconds: float) -> float:
    """From one second on, the difference of the two times as the page's clock shows them, without their fractions."""
    if seconds - began < 1:
        return seconds - began
    return math.floor(seconds + CLOCK_TOLERANCE_SECONDS) - math.floor(began + CLOCK_TOLERANCE_SECONDS)
