"""The page's "Open": replays a download, and returns the state from which the page continues after a reload.

The file supplies only inputs. The step, its files and its settings are always those of the page.
"""

from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from kubesim.serve.build import build_id
from kubesim.serve.checkpoint.state import encode
from kubesim.site.browser.generated_values import GeneratedValues
from kubesim.site.browser.journal import Journal, OpeningError, Snapshot, Start, StoredState
from kubesim.site.browser.links import files_id
from kubesim.site.browser.replay import parse_journal, replay_segments
from kubesim.site.browser.tab import SHOWN_LETTERS_MAX, Tab, enable_garbage_collection

OTHER_BUILD = "It was saved by another build of kubesim."
OTHER_FILES = "It was saved with another version of this step."
SAME_STATE = "Its commands lead to the same cluster here."
OTHER_STATE = "Its commands were run again, and Pod names, placement and timing may differ."
ASK_AGAIN = 'press "Download" again where it was saved'
NAME_LETTERS_MAX = 80


class Opened(NamedTuple):
    """The state for the browser to store, and what the user should know about it."""

    kept: bytes
    note: str


def open_file(start: str, name: str, text: str) -> tuple[bytes, str, str]:
    """For the worker, whose link is a `Start` as JSON. Returns the state to store, a note, and an error or ""."""
    enable_garbage_collection()
    try:
        return *open_download(text, name, msgspec.json.decode(start, type=Start)), ""
    except OpeningError as error:
        return b"", "", str(error)


def open_download(text: str, name: str, page: Start) -> Opened:
    """Replays the file `name` on the page's step. Raises OpeningError."""
    try:
        saved = parse_journal(text, name)
    except OpeningError as error:
        raise OpeningError(f"{error}; choose another file, or download it again") from None
    try:
        _check_origin(saved, name, page)
        start = replace(page, seconds=saved.start.seconds, ends_lesson=saved.start.ends_lesson)
        return _replay(Journal(saved.format, start, saved.segments), name)
    except OpeningError:
        raise
    except Exception as error:  # An edited file can contain times and inputs that no page records.
        raise OpeningError(f"{name} is damaged ({type(error).__name__}); {ASK_AGAIN}") from error


def _replay(journal: Journal, name: str) -> Opened:
    ended = replay_segments(journal, None, None)
    segment = ended.differing or journal.segments[-1]
    notes = []
    if segment.build != build_id():
        notes.append(OTHER_BUILD)
    if journal.start.course and segment.files != files_id(journal.start.shared):
        notes.append(OTHER_FILES)
    if notes and ended.differing:
        notes += filter(None, (OTHER_STATE, segment.origin.explain_difference()))
        ended = replay_segments(journal, None, GeneratedValues())
    elif notes:
        notes.append(SAME_STATE)
    elif ended.differing:
        raise OpeningError(f"{name} is damaged: its commands do not lead to the cluster that it recorded; {ASK_AGAIN}")
    kept = encode(StoredState(journal, ended.first and _shortened(ended.first), _shortened(ended.last)))
    with TemporaryDirectory() as folder, closing(Tab(None, journal.start, Path(folder), kept)):
        return Opened(kept, " ".join(notes))  # The next page does the same, so it cannot fail.


def _shortened(snapshot: Snapshot) -> Snapshot:
    return replace(snapshot, terminal=f"{snapshot.terminal[-SHOWN_LETTERS_MAX:]}\r\n")


def _check_origin(saved: Journal, name: str, page: Start) -> None:
    start = saved.start
    if (start.step, start.settings) != (page.step, page.settings):
        origin = _describe(start)
        raise OpeningError(f"{name} was saved in {origin}, and this is {_describe(page)}; open it on that page")
    if start.course != page.course and (saved.segments[-1].files or page.shared):
        course = f'the course "{start.course[:NAME_LETTERS_MAX]}"' if start.course else "the built-in courses"
        raise OpeningError(f"{name} was saved on the site of {course}; open it there")
    if not page.step and files_id(start.shared) != files_id(page.shared):
        origin = "another shared link" if start.shared and page.shared else _describe(start)
        raise OpeningError(f"{name} was saved in {origin}; open it on that page")


def _describe(start: Start) -> str:
    if not start.step:
        return "a shared link" if start.shared else "the sandbox"
    kind, _, name = start.step[:NAME_LETTERS_MAX].partition("/")
    settings = ", ".join(start.settings)[:NAME_LETTERS_MAX]
    return f'the {kind} "{name}" with {settings}' if settings else f'the {kind} "{name}"'
