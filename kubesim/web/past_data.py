"""Encodes the frames between a recording's stops for page/time/recorded_past.js.

Each frame is a patch to the previous one of its figure. A patch is `[value]` to replace a value, `[]` to delete it, or
an object with a patch for each changed field or index.
"""

from collections.abc import Iterable
from typing import Any

import msgspec

from kubesim.api.stored import Object
from kubesim.presentation.past.recorded import PastFrame


def past_rows(frames: Iterable[PastFrame]) -> list[Object]:
    """Returns the rows of `past` in a run's data."""
    latest: dict[str, Object] = {}
    rows = []
    for frame in frames:
        drawing = {"state": msgspec.to_builtins(frame.state), "sentences": frame.description.split(". ")}
        row = {"figure": frame.figure, "at": list(frame.position), "patch": patch_of(latest.get(frame.figure), drawing)}
        rows.append(row | {"outdated": list(frame.outdated)} if frame.outdated else row)
        latest[frame.figure] = drawing
    return rows


def patch_of(old: Any, new: Any) -> Object | list[Any]:
    """Computes the patch from one JSON value to another."""
    if isinstance(old, dict) and isinstance(new, dict):
        changed = (name for name in new if name not in old or old[name] != new[name])
        patch: Object = {str(name): patch_of(old.get(name), new[name]) for name in changed}
        return patch | {str(name): [] for name in old if name not in new}
    if isinstance(old, list | tuple) and isinstance(new, list | tuple):
        return patch_of(dict(enumerate(old)), dict(enumerate(new)))
    return [new]
