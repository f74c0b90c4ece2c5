"""The panel `requests` of the rolling-update figure: when the requests of each `traffic` entry have failed."""

from collections.abc import Sequence

from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.presentation.figures.cluster_state import View
from kubesim.sim import Record

ROWS_MAX = 3
SAMPLES_MAX = 24
PERIOD_SECONDS = 0.5


class TrafficRow(View, frozen=True):
    """The requests to one destination."""

    to: str
    failed: int = 0
    samples: Sequence[int] = ()  # The failures in each period with requests, from the oldest to the newest.


class TrafficRows:
    """Follows the first few streams of requests."""

    def __init__(self) -> None:
        self._rows: dict[tuple[str, str], TrafficRow] = {}
        self._periods: dict[tuple[str, str], float] = {}  # That of each row's newest sample.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        record = moment.source
        if not (isinstance(record, Record) and record.event == CLIENT_REQUEST and "failures" in record.fields):
            return
        fields = record.fields
        route = (fields["to"], fields["traffic"])
        if route in self._rows or len(self._rows) < ROWS_MAX:
            row = self._rows.get(route) or TrafficRow(fields["to"])
            period = moment.seconds // PERIOD_SECONDS
            samples = list(row.samples) if self._periods.get(route) == period else [*row.samples, 0]
            samples[-1] += fields["failures"] - row.failed
            self._periods[route] = period
            self._rows[route] = TrafficRow(row.to, fields["failures"], samples[-SAMPLES_MAX:])

    def rows(self) -> list[TrafficRow]:
        """Returns the rows in the order of their destinations."""
        return [self._rows[route] for route in sorted(self._rows)]
