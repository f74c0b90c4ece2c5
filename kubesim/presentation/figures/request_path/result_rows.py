"""The rows of results below the figure: the period that they share, and whether a row has only a sample of it."""

import math
from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.traffic import REPEATS_MAX, SAMPLE_WINDOW_SECONDS, SOURCE_RECORDS_MAX, WINDOW_RECORDS_MAX
from kubesim.presentation.figures.client_requests import Result

RESULTS_MAX = 20


class Place(NamedTuple):
    """When a result was recorded. The calls of a request of `traffic` have the place of that request."""

    number: int
    seconds: float


BEGINNING = Place(0, -math.inf)


class Row(NamedTuple):
    """The results of a flow that are drawn."""

    results: list[Result]
    is_sample: bool  # The recording may lack other requests of the same period.
    is_before_period: bool  # It has no request in the period, and shows its last one.


class ResultLog:
    """The latest results of one flow."""

    def __init__(self) -> None:
        self.entries: deque[tuple[Place, Result]] = deque()
        self.dropped = BEGINNING  # Of the newest result that it has no room for.
        self.sampled_until_seconds = -math.inf  # From then on, every request has been recorded.

    def add(self, place: Place, result: Result) -> None:
        """Adds the newest result."""
        self.entries.append((place, result))
        if len(self.entries) > RESULTS_MAX:
            self.dropped = self.entries.popleft()[0]

    def row(self, begin: Place, travelling: int) -> Row:
        """Returns the results after `begin`, apart from those of the request with the number `travelling`."""
        if self.entries and self.entries[-1][0] <= begin:
            place, result = self.entries[-1]
            return Row([result], self.sampled_until_seconds >= place.seconds, is_before_period=True)
        results = [result for place, result in self.entries if place > begin and place.number != travelling]
        return Row(results, self.sampled_until_seconds > begin.seconds, is_before_period=False)


def rows_of(logs: Sequence[ResultLog], travelling: int = 0) -> list[Row]:
    """Returns the rows for the longest period until now whose results fit into each of them."""
    begin = max((each.dropped for each in logs), default=BEGINNING)
    return [each.row(begin, travelling) for each in logs]


class RecordLimits:
    """Notices when the records of programs reach a limit of `proxy/path_log.py`, which then omits requests."""

    def __init__(self) -> None:
        self._records: deque[tuple[float, str, ResultLog]] = deque(maxlen=WINDOW_RECORDS_MAX)

    def add(self, now: float, source: str, log: ResultLog) -> list[ResultLog]:
        """Counts a record. Returns the flows whose next requests may be missing."""
        records = self._records
        records.append((now, source, log))
        while records[0][0] <= now - SAMPLE_WINDOW_SECONDS:
            records.popleft()
        if len(records) == WINDOW_RECORDS_MAX:
            return [each for _, _, each in records]
        of_source = [each for _, sender, each in records if sender == source]
        if len(of_source) >= SOURCE_RECORDS_MAX:
            return of_source
        return [log] if of_source.count(log) >= REPEATS_MAX else []
