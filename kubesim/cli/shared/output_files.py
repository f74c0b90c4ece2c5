"""Writes recordings, and keeps them and reports from overwriting the user's source files."""

import gzip
import os
from collections.abc import Iterable
from pathlib import Path

import click

from kubesim.system.files import write_private

YAML_SUFFIXES = (".yaml", ".yml")
MARKDOWN_SUFFIXES = (".md", ".markdown")
UNSUPPORTED_SUFFIXES = (".png", ".jpg", ".jpeg", ".gif", ".webp", ".pdf", ".mp4", ".pptx", ".docx")
# Manifests, plugins and recordings. Steps and glob patterns can read them, so not all inputs are known in advance.
INPUT_SUFFIXES = (".json", ".py", ".jsonl", ".jsonl.gz")


def check_report_path(path: Path, inputs: Iterable[Path] = (), *, is_markdown: bool = False) -> None:
    """Raises UsageError if a report at this path could overwrite an input or a file of a lesson."""
    refuse_inputs(path, inputs)
    if path.suffix.lower() in YAML_SUFFIXES or (path.suffix.lower() in MARKDOWN_SUFFIXES and not is_markdown):
        raise click.UsageError(f"{path}: this report cannot be a {path.suffix} file; specify another file")
    is_lesson_text = path.name in ("lesson.md", "answers.md") and os.path.isfile(path.with_name("scenario.yaml"))
    if (is_lesson_text or path.name.lower().endswith(INPUT_SUFFIXES)) and os.path.isfile(path):
        raise click.UsageError(f"{path} exists and is not a report; specify another file")


def check_page_path(path: Path, inputs: Iterable[Path]) -> None:
    """Raises UsageError unless an HTML report can be written to this path."""
    check_report_path(path, inputs)
    refuse_unsupported_format(path)
    if path.suffix.lower() == ".svg":
        raise click.UsageError(f"{path}: this report is HTML; specify another file, or use `kubesim report`")
    check_can_write(path, "report")


def refuse_unsupported_format(path: Path) -> None:
    """Raises UsageError if the extension names a format that no report has."""
    if path.suffix.lower() in UNSUPPORTED_SUFFIXES:
        raise click.UsageError(
            f"{path}: a report cannot be a {path.suffix} file; for a PNG, write FILE.html and press Export in it"
        )


def check_trace_path(path: Path) -> None:
    """Raises UsageError if a recording at this path would overwrite a source file, or cannot be written."""
    check_can_write(path, "trace")
    if path.suffix.lower() in (*YAML_SUFFIXES, *MARKDOWN_SUFFIXES, ".json", ".py") and os.path.isfile(path):
        with path.open("rb") as file:
            first_line = file.readline()
        if first_line and b'"meta":' not in first_line:
            raise click.UsageError(f"{path} exists and is not a recording; specify another file")


def write_trace(path: Path, content: bytes) -> None:
    """Writes the recording. A .gz file has no timestamp, so that identical runs produce identical files."""
    try:
        if path.suffix == ".gz":
            content = gzip.compress(content, mtime=0)
        write_private(path, content)
    except OSError as error:
        raise click.UsageError(f"{path}: cannot write the trace ({error.strerror or error})") from None


def check_can_write(path: Path, what: str) -> None:
    """Raises UsageError if the file cannot be written. It changes nothing, because the command may yet fail."""
    is_new = not os.path.lexists(path)
    try:
        path.open("ab").close()
        if is_new:
            path.unlink()
    except OSError as error:
        raise click.UsageError(f"{path}: cannot write the {what} ({error.strerror or error})") from None


def refuse_inputs(path: Path, inputs: Iterable[Path]) -> None:
    """Raises UsageError if the path is one of the inputs, also under another name."""
    if os.path.isfile(path) and any(os.path.isfile(each) and path.samefile(each) for each in inputs):
        raise click.UsageError(f"{path} is the input; specify another file")
