"""The file format of API recordings: gzip-compressed JSON lines.

The first line lists the fixtures, the only requests that store anything. Each further line is one case: a valid object
with a few edits, sent with `dryRun=All`, and the normalized response of a real API server.
"""

import gzip
import zlib
from collections.abc import Collection
from pathlib import Path
from typing import Any, Literal

import msgspec

Edit = tuple[list[str | int], Any]  # A path in the object, and the new value or REMOVE.
Cause = tuple[str, str, str]  # Field, reason and message.

REMOVE = "<remove>"


class RecordingError(Exception):
    """The file is not an API recording, or has no case that matches."""


class RecordedRequest(msgspec.Struct, frozen=True):
    """An HTTP request. `path` includes the query. A PUT has no body: it sends the stored object with the edits."""

    method: str
    path: str
    body: Any = None
    patch: Literal["", "merge", "json", "strategic", "apply"] = ""


class Outcome(msgspec.Struct, frozen=True, omit_defaults=True):
    """A normalized response. `warnings` are whole Warning headers; `owners` is managedFields by manager."""

    code: int
    warnings: list[str] = []
    message: str = ""
    causes: list[Cause] = []
    object: dict[str, Any] = {}
    owners: dict[str, Any] = {}

    @property
    def accepted(self) -> bool:
        """Whether the request succeeded."""
        return 200 <= self.code < 300


class Case(msgspec.Struct, frozen=True):
    """One generated request and its real outcome. `mode` is create, update or a patch type."""

    seed: int
    kind: str
    mode: str
    edits: list[Edit]
    request: RecordedRequest
    real: Outcome


class Header(msgspec.Struct, frozen=True):
    """The first line of a recording."""

    format: Literal["api"]
    fixtures: list[RecordedRequest]


class Recording(msgspec.Struct, frozen=True):
    """The fixtures and the cases of one file."""

    fixtures: list[RecordedRequest]
    cases: list[Case]


def read_recording(path: Path, kinds: Collection[str] = (), seeds: Collection[range] = ()) -> Recording:
    """Reads a file. If `kinds` or `seeds` are given, only the cases that match them are returned."""
    try:
        first, _, rest = gzip.decompress(path.read_bytes()).partition(b"\n")
        header = msgspec.json.decode(first, type=Header)
        cases = msgspec.json.Decoder(Case).decode_lines(rest)
    except (gzip.BadGzipFile, EOFError, zlib.error, msgspec.DecodeError, UnicodeDecodeError) as error:
        raise RecordingError(f"{path} is not an API recording: {error}") from None
    except OSError as error:
        raise RecordingError(f"{path} cannot be read: {error.strerror or error}") from None
    recorded_kinds = {case.kind.lower(): case.kind for case in cases}
    for kind in kinds:
        if kind.lower() not in recorded_kinds:
            known = ", ".join(sorted(recorded_kinds.values()))
            raise RecordingError(f'{path} has no case of the kind "{kind}"; its kinds are {known}')
    if kinds:
        wanted = {kind.lower() for kind in kinds}
        cases = [case for case in cases if case.kind.lower() in wanted]
    if seeds:
        cases = [case for case in cases if any(case.seed in each for each in seeds)]
    if not cases:
        raise RecordingError(f"{path} has no case that matches")
    return Recording(header.fixtures, cases)
