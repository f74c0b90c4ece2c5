"""Decodes a download and replays all its segments, for grading and for the page's "Open". The file is untrusted."""

from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import msgspec

from kubesim.api.stored import Object
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.simulation import collecting_rarely
from kubesim.site.browser.generated_values import GeneratedValues
from kubesim.site.browser.journal import Journal, OpeningError, Segment, Snapshot
from kubesim.site.browser.tab_cluster import TabCluster

DAYS_MAX = 31  # In virtual time.

Judge = Callable[[TabCluster], Object]


class Replay(NamedTuple):
    """The end of a replay. Each snapshot has the terminal's output until then."""

    first: Snapshot | None  # The start of the last segment.
    last: Snapshot
    digest: str
    # The first segment that did not reach its recorded state. It also changes the snapshot of all later ones.
    differing: Segment | None
    sheet: Object  # The result of the judge.


def parse_journal(text: str, name: str) -> Journal:
    """Decodes a download. Raises OpeningError, whose message refers to the file as `name`."""
    try:
        journal = msgspec.json.decode(text, type=Journal)
    except (msgspec.MsgspecError, RecursionError) as error:
        raise not_a_download(name, error) from None
    last_ns = sum(map(last_time_ns, journal.segments))
    if not journal.segments or last_ns > DAYS_MAX * 86400 * NANOSECONDS_PER_SECOND:
        raise OpeningError(f"{name} contains no run, or one longer than {DAYS_MAX} days")
    return journal


def not_a_download(name: str, error: Exception) -> OpeningError:
    """The error for a file that cannot be decoded."""
    return OpeningError(f'{name} is incomplete, or is not a file saved by "Download" in the browser version ({error})')


def last_time_ns(segment: Segment) -> int:
    """The latest virtual time that a replay of the segment reaches."""
    return max(0, segment.end_ns, *(each.time_ns for each in segment.inputs), *map(max, segment.skips))


def replay_segments(
    journal: Journal, file: Path | None, values: GeneratedValues | None, judge: Judge | None = None
) -> Replay:
    """Replays every segment, each from the final snapshot of the previous one.

    `file` overrides the journal's `start`, `values` adapts its inputs, and `judge` gets the cluster at the end.
    """
    shown: list[Object] = []
    last: Snapshot | None = None
    sheet: Object = {}
    differing = None
    for segment in journal.segments:
        first = last
        with TemporaryDirectory() as folder, collecting_rarely():
            running = TabCluster(journal.start, Path(folder), shown.append, segment, first, file=file, values=values)
            terminal = "".join(each.get("out", "") for each in shown)
            last = msgspec.structs.replace(running.snapshot(), terminal=terminal)
            digest = running.digest()
            if differing is None and digest != segment.digest:
                differing = segment
            if judge is not None and segment is journal.segments[-1]:
                sheet = judge(running)
            running.close()
            shown[:] = [{"out": terminal}]
    assert last is not None, "a journal has a segment"
    return Replay(first, last, digest, differing, sheet)
