"""Wraps text to the width of the terminal. It does not use Rich, which is slow to import."""

import os
import re
import shutil
import sys
import textwrap
from typing import TextIO

import click

from kubesim.cli.visible import visible

WIDTH_MIN = 60
WIDTH_MAX = 120  # Longer lines are hard to read.
WIDTH_ELSEWHERE = 100  # In a file or a pipe, so that the same text is written everywhere.
FENCED_BLOCK = r"^ *```[^`\n]*\n(?s:.*?)^ *``` *$"
# A fenced block, an indented block, or a table.
VERBATIM = re.compile(rf"({FENCED_BLOCK}|(?<=\n\n)(?: {{4}}.*\n*)+|(?:^\|.*\|$\n?)+)", re.MULTILINE)
FENCE = re.compile(r"^ *```.*$", re.MULTILINE)
BEFORE_LIST_ITEM = re.compile(r"\n(?= *(?:[-*]|\d\d?\.) )")


def print_prose(text: str, first: str = "") -> None:
    """Prints paragraphs and lists wrapped to the terminal's width. `first` is the prefix of the first line.

    Code begins in the first column and is never wrapped, so that it can be pasted.
    """
    width = prose_width(sys.stdout)
    indent = " " * len(first)
    lines: list[str] = []
    for number, part in enumerate(VERBATIM.split(text)):
        if number % 2:
            if first and not lines:
                lines.append(first.rstrip())
            lines += [render_code(part), ""]
            continue
        for paragraph in filter(str.strip, part.split("\n\n")):
            for item in BEFORE_LIST_ITEM.split(textwrap.dedent(paragraph).strip()):
                nested = indent + " " * (len(item) - len(item.lstrip()))
                lines += wrapped(" ".join(item.split()), width, nested if lines else first, nested)
            lines.append("")
    click.echo("\n".join(lines[:-1]))


def render_code(block: str) -> str:
    """A code block without its fences and indentation."""
    code = textwrap.dedent(FENCE.sub("", block)).strip("\n")
    return click.style(visible(code), fg="cyan")


def prose_width(out: TextIO) -> int:
    """The width for wrapped text: that of the terminal (or COLUMNS), within limits."""
    if not out.isatty() and "COLUMNS" not in os.environ:
        return WIDTH_ELSEWHERE
    return min(max(shutil.get_terminal_size().columns, WIDTH_MIN), WIDTH_MAX)


def wrapped(text: str, width: int, first: str = "", rest: str = "") -> list[str]:
    """Wraps text to `width` characters. `first` is the prefix of the first line, and `rest` that of the others."""
    lines = textwrap.wrap(visible(text), width, initial_indent=first, subsequent_indent=rest, break_on_hyphens=False)
    return lines or [first]
