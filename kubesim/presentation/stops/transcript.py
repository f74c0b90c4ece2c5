"""Shortens the output of an automatic stop's commands to what fits beside the figure on a laptop."""

from collections.abc import Sequence
from textwrap import wrap

from kubesim.phrases import pluralize

# The text column at 1366 x 768, measured in rows and characters of the output's font.
COLUMN_ROWS = 28
ROW_LENGTH = 34
SENTENCE_ROW_LENGTH = 16  # A sentence has a larger font.
OUTPUT_ROWS_MIN = 4


def fitting_output(output: Sequence[str], command: str, say: str, note: str) -> list[str]:
    """Returns the first lines, and counts the others. A long line is wrapped, so it needs several rows."""
    used = _rows_of(f"$ {command}") + len(say) // SENTENCE_ROW_LENGTH + len(note) // ROW_LENGTH + 2
    room = max(OUTPUT_ROWS_MIN, COLUMN_ROWS - used)
    if sum(map(_rows_of, output)) <= room:
        return list(output)
    room -= 1  # For the count.
    kept: list[str] = []
    for line in output:
        if _rows_of(line) > room:
            break
        room -= _rows_of(line)
        kept.append(line)
    if not kept:
        kept = [f"{output[0][: (room - 1) * ROW_LENGTH]}…"]
    omitted = len(output) - len(kept)
    return [*kept, f"… {pluralize(omitted, 'more line')}"] if omitted else kept


def _rows_of(line: str) -> int:
    return max(1, len(wrap(line, ROW_LENGTH)))
