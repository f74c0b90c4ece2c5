"""Replays a student's downloaded journal natively, applying its inputs to the teacher's copy of the exercise.

A browser can be manipulated to show anything, but a journal holds only keystrokes and button presses. The result
depends only on the replay; comparing its final state with the browser's shows how exact the replay was.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import msgspec

from kubesim.api.stored import Object
from kubesim.grading.attempts import LOOKS_MAX, WAIT_SECONDS
from kubesim.lessons.exercise.files import decode_text
from kubesim.serve.browser.build import build_id
from kubesim.serve.browser.generated_values import GeneratedValues
from kubesim.serve.browser.journal import Journal, OpeningError, Segment
from kubesim.serve.browser.links import pack_directory
from kubesim.serve.browser.tab_cluster import TabCluster
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.simulation import collecting_rarely

DAYS_MAX = 31  # In virtual time.
OTHER_BUILD = "recorded by another build of kubesim, so the result comes from replaying its commands"
EDITED = "the replay's final state differs from the browser's: the download or the exercise has been edited since"


class ReplayResult(NamedTuple):
    """The terminal output, the exercise's status ({} without one), and whether etcd's state matches the browser's."""

    step: str
    terminal: str
    sheet: Object
    seconds: float
    digest: str
    is_same: bool
    is_other_build: bool
    replaced_names: Mapping[str, str]

    def notes(self) -> list[str]:
        """What a teacher should know about a replay that was not exact."""
        if self.is_same:
            return []
        notes = [OTHER_BUILD if self.is_other_build else EDITED]
        notes += [f"{typed} is called {name} in the replay" for typed, name in self.replaced_names.items()]
        if self.is_other_build and not self.sheet.get("solved", True):
            notes.append("generated names, Pod placement and timing may differ from what the student saw")
        return notes


def read_journal(path: Path, shared: Path | None) -> Journal:
    """Reads a downloaded journal. If it started from a share link, `shared` replaces the files that it contains."""
    try:
        journal = decode_journal(path.read_bytes(), str(path))
    except OSError as error:
        raise OpeningError(f"{path} cannot be read ({error.strerror})") from None
    if shared is None and journal.start.shared:
        raise OpeningError(
            f"{path} was started from a `kubesim share` link; pass your copy of that directory with --shared FOLDER"
        )
    if shared is None:
        return journal
    start = msgspec.structs.replace(journal.start, step="", shared=pack_directory(shared))
    return msgspec.structs.replace(journal, start=start)


def decode_journal(content: bytes, name: str) -> Journal:
    """Decodes a journal. Raises OpeningError, whose message refers to the file as `name`."""
    try:
        journal = msgspec.json.decode(decode_text(content), type=Journal)
    except msgspec.MsgspecError as error:
        raise OpeningError(f'{name} is not a file saved by "Download" in the browser version ({error})') from None
    last_ns = sum(map(last_time_ns, journal.segments))
    if not journal.segments or last_ns > DAYS_MAX * 86400 * NANOSECONDS_PER_SECOND:
        raise OpeningError(f"{name} contains no run, or one longer than {DAYS_MAX} days")
    return journal


def last_time_ns(segment: Segment) -> int:
    """The latest virtual time that a replay of the segment reaches."""
    return max(0, segment.end_ns, *(each.time_ns for each in segment.inputs), *map(max, segment.skips))


def replay(journal: Journal, exercise_file: Path | None = None) -> ReplayResult:
    """Replays a journal. `exercise_file` overrides the journal's `start`."""
    values = GeneratedValues()
    adapted = replay_segments(journal, exercise_file, values)
    if adapted.is_same or not values.has_replaced:
        return adapted
    # If the replay generates the same names as the browser, a name that does not exist was a typing error.
    literal = replay_segments(journal, exercise_file, None)
    return literal if literal.is_same else adapted


def replay_segments(journal: Journal, exercise_file: Path | None, values: GeneratedValues | None) -> ReplayResult:
    """Replays every segment, each from the final snapshot of the previous one."""
    shown: list[Object] = []
    snapshot = None
    sheet: Object = {}
    differing = []
    for segment in journal.segments:
        with TemporaryDirectory() as folder, collecting_rarely():
            running = TabCluster(
                journal.start, Path(folder), shown.append, segment, snapshot, file=exercise_file, values=values
            )
            snapshot = running.snapshot()
            digest = running.digest()
            if digest != segment.digest:
                differing.append(segment)
            terminal = "".join(each.get("out", "") for each in shown)
            if segment is journal.segments[-1]:
                sheet = judge(running)
            running.close()
            shown[:] = [{"out": terminal}]
    return ReplayResult(
        step=journal.start.step,
        terminal=terminal,
        sheet=sheet,
        seconds=sum(segment.end_ns for segment in journal.segments) / NANOSECONDS_PER_SECOND,
        digest=digest,
        is_same=not differing,
        # A segment that differs also changes the snapshot of all later ones.
        is_other_build=bool(differing) and differing[0].build != build_id(),
        replaced_names=values.names if values is not None else {},
    )


def judge(running: TabCluster) -> Object:
    """The exercise's status. The goals get as much time as after a script."""
    if running.described.exercise is None:
        return {}
    running.fast_forward()
    for _ in range(LOOKS_MAX):
        sheet = running.loop.run_until_complete(running.ask("POST", "exercise", {}))
        if all(goal["holds"] or goal["lost"] for goal in sheet["goals"]):
            break
        running.loop.run_until_complete(running.cluster.run_for(WAIT_SECONDS))
    return sheet
