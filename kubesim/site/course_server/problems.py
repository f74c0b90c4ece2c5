"""The errors and warnings of a teacher's course as a page shows them: the place, the message and the lines there."""

import os
import re
from pathlib import Path

import msgspec

from kubesim.api.consent import is_inside

CONTEXT_LINES = 2
LINE_LENGTH_MAX = 300


class Problem(msgspec.Struct, frozen=True):
    """`file` is relative to the course. `excerpt` has the numbers and texts of the lines around `line`."""

    message: str
    file: str = ""
    line: int = 0
    excerpt: list[tuple[int, str]] = []


def problems_in(text: str, directory: Path) -> list[Problem]:
    """Splits the message of a ScenarioError, in which each problem begins with its file."""
    prefix = re.escape(f"{directory}{os.sep}")
    return [_problem(part, directory) for part in re.split(rf"\n(?={prefix})", text) if part]


def _problem(text: str, directory: Path) -> Problem:
    prefix = f"{directory}{os.sep}"
    # An error in a manifest follows the place of the command that applies it, so the last place is the one to edit.
    for start in reversed(list(re.finditer(re.escape(prefix), text))):
        if found := re.fullmatch(r"([^\n:]+), line (\d+)(?:, column \d+)?: (.*)", text[start.end() :], re.DOTALL):
            line = int(found[2])
            file = os.path.normpath(found[1])
            return Problem(found[3].replace(prefix, ""), file, line, _excerpt(directory, found[1], line))
    return Problem(text.replace(prefix, ""))


def _excerpt(directory: Path, file: str, line: int) -> list[tuple[int, str]]:
    path = directory / file
    if not os.path.isfile(path) or not is_inside(path, directory):
        return []
    try:
        lines = path.read_text("utf-8-sig", errors="replace").splitlines()
    except OSError:
        return []
    numbered = enumerate(lines, 1)
    return [(number, text[:LINE_LENGTH_MAX]) for number, text in numbered if abs(number - line) <= CONTEXT_LINES]
