"""The requests of a run's loads, as the timeline of a comparison draws them."""

from bisect import bisect_left
from collections.abc import Iterable, Iterator
from itertools import pairwise

from kubesim.api.stored import Object
from kubesim.history.recording.requests import RecordedRequests, recorded_requests

PAUSE_REQUESTS = 20  # After so many requests without a failure, none is drawn until the next.
PERIOD_REQUESTS = 50  # In one period with failures, so that its share is more than noise.


def request_lanes(rows: Iterable[Object]) -> list[Object]:
    """A lane for each load that has sent requests."""
    loads = recorded_requests(rows).values()
    return [{"name": each.name, "periods": _merged(_periods(each))} for each in loads if any(each.sent)]


def _periods(requests: RecordedRequests) -> Iterator[Object]:
    """Failures are drawn only from the first to the last one of an outage."""
    times = sorted(at for at, _ in requests.failed)
    edges = [requests.at]
    for first, last in _outages(requests, times):
        end = last + 1 / max(1, requests.sent_between(last - 1, last))  # When the next request was sent.
        parts = max(1, int(requests.sent_between(first, end) / PERIOD_REQUESTS))
        edges += [first + (end - first) * part / parts for part in range(parts + 1)]
    edges.append(max(edges[-1], requests.until or len(requests.sent)))
    for start, end in pairwise(round(each, 3) for each in edges):
        failed = bisect_left(times, end) - bisect_left(times, start)
        if sent := max(failed, int(round(requests.sent_between(start, end), 3))):
            yield {"from": start, "to": end, "sent": sent, "failed": failed}


def _outages(requests: RecordedRequests, times: list[float]) -> Iterator[tuple[float, float]]:
    """Yields the times of the first and the last failure of each."""
    first = 0
    for number, at in enumerate(times, 1):
        if number == len(times) or requests.sent_between(at, times[number]) > PAUSE_REQUESTS:
            yield times[first], at
            first = number


def _merged(periods: Iterable[Object]) -> list[Object]:
    """Joins neighbors with the same share."""
    merged: list[Object] = []
    for period in periods:
        last = merged[-1] if merged else None
        if last is not None and last["failed"] * period["sent"] == period["failed"] * last["sent"]:
            last |= {"to": period["to"], **{key: last[key] + period[key] for key in ("sent", "failed")}}
        else:
            merged.append(period)
    return merged
