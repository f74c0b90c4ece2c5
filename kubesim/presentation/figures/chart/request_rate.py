"""The plot of the requests that a scenario's clients send, and of those that fail."""

from __future__ import annotations

from collections import deque

from msgspec.structs import replace

from kubesim.presentation.figures.chart.history import Steps, plot_of
from kubesim.presentation.figures.chart.views import Cross, Plot

INTERVAL_SECONDS = 10
OUTAGE_GAP_SECONDS = 30  # A failure after this long without one gets a cross.
CROSSES_MAX = 8


class RequestRate:
    """Counts requests in intervals. The plot has the complete intervals."""

    def __init__(self) -> None:
        self._rates = {"sent": Steps(), "failed": Steps()}
        self._counts = dict.fromkeys(self._rates, 0)
        self._began: float | None = None  # The present interval.
        self._failed_at = float("-inf")
        self._crosses: deque[Cross] = deque(maxlen=CROSSES_MAX)

    def add(self, now: float, *, has_failed: bool) -> None:
        """Counts a request."""
        self._advance(now)
        if self._began is None:
            self._began = now
        self._counts["sent"] += 1
        if has_failed:
            self._counts["failed"] += 1
            if now - self._failed_at > OUTAGE_GAP_SECONDS:
                self._crosses.append(Cross("", (now, 0)))
            self._failed_at = now

    def plot(self, now: float) -> Plot:
        """Returns both rates."""
        self._advance(now)
        sent = self._rates["sent"].series("sent", "area", "quiet", "requests")
        failed = self._rates["failed"].series("failed", "area", "failed", "requests")
        if self._counts["failed"] and not self._rates["failed"].value:
            failed = replace(failed, label="first failures")
        return replace(plot_of("Requests per second", [sent, failed], is_minor=True), crosses=list(self._crosses))

    def _advance(self, now: float) -> None:
        while self._began is not None and now >= self._began + INTERVAL_SECONDS:
            for name, steps in self._rates.items():
                steps.set(self._began, self._counts[name] / INTERVAL_SECONDS)
            self._began = self._began + INTERVAL_SECONDS if self._counts["sent"] else None
            self._counts = dict.fromkeys(self._rates, 0)
