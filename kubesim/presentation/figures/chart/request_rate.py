"""The plot of the requests that a scenario's `traffic` sends, and of those that fail."""

from collections import deque

from msgspec.structs import replace

from kubesim.presentation.figures.chart.history import Steps, plot_of
from kubesim.presentation.figures.chart.views import Cross, Plot

INTERVAL_SECONDS = 5
GAP_SECONDS = 30  # After this long without a failure, the next gets a cross. Without a sample, the lines end.
CROSSES_MAX = 8


class RequestRate:
    """The rates of one client, averaged over intervals that end at samples of its counters."""

    def __init__(self, name: str, now: float, results: int, failures: int) -> None:
        self.failed_at = float("-inf")
        self._name = name
        self._all = Steps()
        self._failed = Steps()
        self._start = (now, results, failures)  # Of the present interval.
        self._sampled_at = now
        self._failures = 0
        self._crosses: deque[Cross] = deque(maxlen=CROSSES_MAX)

    def add(self, now: float, results: int, failures: int) -> None:
        """Processes a sample, with the numbers of all results and failures so far."""
        if failures > self._failures:
            if now - self.failed_at > GAP_SECONDS:
                self._crosses.append(Cross("", (now, 0)))
            self.failed_at = now
        self._failures = failures
        self._sampled_at = now
        began, earlier_results, earlier_failures = self._start
        if now - began >= INTERVAL_SECONDS:
            self._all.set(began, round((results - earlier_results) / (now - began), 1))
            self._failed.set(began, round((failures - earlier_failures) / (now - began), 1))
            self._start = (now, results, failures)

    def plot(self, now: float) -> Plot:
        """Returns both rates. Their labels have no values, because the present interval is incomplete."""
        end = self._sampled_at if now - self._sampled_at > GAP_SECONDS else None
        series = [replace(self._all.series("", "area", "quiet", "requests"), label="all", end=end)]
        if self._failures:
            series.append(replace(self._failed.series("", "area", "failed", "requests"), label="failed", end=end))
        plot = plot_of(f"Requests per second from {self._name}", series, is_minor=True)
        return replace(plot, crosses=list(self._crosses))
