"""Terminal output: colors on a terminal, plain text elsewhere, and the width of wrapped text."""

from __future__ import annotations

import os
import textwrap
from typing import NoReturn

from rich.console import Console

from kubesim.cli.visible import visible


class Terminal(Console):
    """Rich's console, except that `main` handles a closed pipe."""

    def on_broken_pipe(self) -> NoReturn:
        """Re-raises the BrokenPipeError that is being handled."""
        raise


WIDTH_MIN = 60
WIDTH_MAX = 120  # Longer lines are hard to read.
WIDTH_ELSEWHERE = 100  # In a file or a pipe, so that the same text is written everywhere.


def prose_width(console: Console) -> int:
    """The width for wrapped text: that of the terminal (or COLUMNS), within limits."""
    if not console.file.isatty() and "COLUMNS" not in os.environ:
        return WIDTH_ELSEWHERE
    return min(max(console.width, WIDTH_MIN), WIDTH_MAX)


def wrapped(text: str, width: int, first: str = "", rest: str = "") -> list[str]:
    """Wraps text to `width` characters. `first` is the prefix of the first line, and `rest` that of the others."""
    lines = textwrap.wrap(visible(text), width, initial_indent=first, subsequent_indent=rest, break_on_hyphens=False)
    return [line.rstrip() for line in lines] or [first]  # Older Pythons leave a space before a word that is too long.
