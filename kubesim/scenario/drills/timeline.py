"""For levels that draw time: runs a cluster second by second, and turns its samples into intervals."""

from collections.abc import Callable, Iterable, Sequence
from inspect import isawaitable
from itertools import groupby

from kubesim.cluster import SimCluster

GRACE_SECONDS = 50  # The default of --node-monitor-grace-period.

Span = tuple[int, int]  # From one second to another.
Action = Callable[[], object]  # Its result is awaited, if possible.


async def run_timeline(
    cluster: SimCluster, actions: Sequence[tuple[int, Action]], seconds: int, sample: Callable[[], None]
) -> None:
    """Calls each action at its second, and `sample` at every second from 0 to `seconds`."""
    for second in range(seconds + 1):
        for at, action in actions:
            if at == second and isawaitable(result := action()):
                await result
        sample()
        await cluster.run_for(1 if second < seconds else 0.1)


def actions_during(spans: Iterable[Span], begin: Action, end: Action, seconds: int) -> list[tuple[int, Action]]:
    """The actions that keep a fault active in each span. One that lasts until `seconds` does not end."""
    return [(at, action) for span in spans for at, action in zip(span, (begin, end), strict=True) if at < seconds]


def spans_of(samples: Sequence[bool]) -> list[Span]:
    """The intervals in which a series with one sample for each second is true."""
    runs = (list(seconds) for holds, seconds in groupby(range(len(samples)), samples.__getitem__) if holds)
    return [(each[0], min(each[-1] + 1, len(samples) - 1)) for each in runs]
