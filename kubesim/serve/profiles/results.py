"""A student's results within steps, such as the completed levels of a drill. results.jsonl has a line for each."""

import json
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from kubesim.serve.profiles.home import append_line

FILE = "results.jsonl"
SKIPPED = "skipped"


class Result(NamedTuple):
    """`part` is a text that stays the same when a teacher reorders the step, such as the title of a level."""

    step: str
    part: str
    value: str


def results_in(folder: Path) -> list[Result]:
    """The latest result of each part, in a course's `progress_folder`. It skips a line that is damaged."""
    latest = {}
    with suppress(OSError):
        for line in (folder / FILE).read_text(encoding="utf-8", errors="replace").splitlines():
            with suppress(ValueError, TypeError):
                result = Result(**json.loads(line))
                if all(isinstance(field, str) for field in result):
                    latest[result.step, result.part] = result
    return list(latest.values())


def save_result(folder: Path, result: Result) -> str:
    """Stores a result, unless it is known. A skip replaces no answer. Returns the reason of a failure, or ""."""
    earlier = [each.value for each in results_in(folder) if (each.step, each.part) == (result.step, result.part)]
    if earlier and result.value in (SKIPPED, *earlier):
        return ""
    return append_line(folder / FILE, json.dumps(result._asdict()))
