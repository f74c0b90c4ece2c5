"""Keeps the reports and recordings that commands write from overwriting the user's source files."""

from __future__ import annotations

import os
from collections.abc import Iterable
from pathlib import Path

import click

YAML_SUFFIXES = (".yaml", ".yml")
MARKDOWN_SUFFIXES = (".md", ".markdown")
# Manifests, plugins and recordings. Steps and glob patterns can read them, so not all inputs are known in advance.
INPUT_SUFFIXES = (".json", ".py", ".jsonl", ".jsonl.gz")


def check_report_path(path: Path, inputs: Iterable[Path] = (), *, is_markdown: bool = False) -> None:
    """Raises UsageError if a report at this path could overwrite an input or a file of a lesson."""
    refuse_inputs(path, inputs)
    if path.suffix.lower() in YAML_SUFFIXES or (path.suffix.lower() in MARKDOWN_SUFFIXES and not is_markdown):
        raise click.UsageError(f"{path}: this report cannot be a {path.suffix} file; specify another file")
    if path.name.lower().endswith(INPUT_SUFFIXES) and os.path.isfile(path):
        raise click.UsageError(f"{path} exists and is not a report; specify another file")


def check_trace_path(path: Path) -> None:
    """Raises UsageError if a recording at this path would overwrite a YAML or Markdown file."""
    if path.suffix.lower() in (*YAML_SUFFIXES, *MARKDOWN_SUFFIXES) and os.path.isfile(path):
        raise click.UsageError(f"{path} exists and is not a recording; specify another file")


def refuse_inputs(path: Path, inputs: Iterable[Path]) -> None:
    """Raises UsageError if the path is one of the inputs, also under another name."""
    if os.path.isfile(path) and any(os.path.isfile(each) and path.samefile(each) for each in inputs):
        raise click.UsageError(f"{path} is the input; specify another file")
