"""`kubesim report`: a recorded run as a page, a drawing, a film or Markdown."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import click

from kubesim.cli.recording_file import played, seconds_of

FORMS = {".svg": "svg", ".md": "markdown", ".markdown": "markdown"}


@click.command(short_help="Export a run as HTML, SVG or Markdown.")
@click.argument("recording", metavar="RUN", type=click.Path(path_type=Path))
@click.argument("page", metavar="[FILE]", required=False, type=click.Path(dir_okay=False, path_type=Path))
@click.option("--at", "seconds", metavar="TIME", callback=seconds_of, help="A moment of the run (95, 80s, 2m).")
@click.option("--output", "-o", type=click.Choice(["html", "svg", "markdown"]), help="[default: as FILE ends]")
@click.option(
    "--theme", type=click.Choice(["auto", "light", "dark"]), default="auto", help="Of an SVG; auto follows the reader."
)
def report(recording: Path, page: Path | None, seconds: float | None, output: str | None, theme: str) -> int:
    """Show a run: a recording of `kubesim run --trace` or `kubesim replay --trace`, or a scenario's name or folder.

    FILE.html is a page that needs no network: the story, a timeline, the causes, and every object at any moment.
    FILE.svg is the cluster --at a moment, or else a film of fifteen seconds. FILE.md is the story as Markdown. Without
    a FILE, --output is printed.

    \b
    Example:
      kubesim run node-failure --trace run.jsonl.gz
      kubesim report run.jsonl.gz node-failure.html
      kubesim report run.jsonl.gz --at 95 moment.svg
      kubesim report node-failure film.svg --theme dark
      kubesim report run.jsonl.gz --output markdown
    """
    form = output or (FORMS.get(page.suffix.lower(), "html") if page else "html")
    if page is not None and page.resolve() == recording.resolve():
        raise click.UsageError(f"{page} is the run itself; name another file")
    if form == "html":
        if page is None:
            raise click.UsageError("name a file (FILE.html, FILE.svg, FILE.md), or print it with --output markdown")
        if seconds is not None:
            raise click.UsageError(f"--at goes with FILE.svg or FILE.md; a page opens there as FILE.html#t={seconds:g}")
        write_report(page, rows_of(recording))
        return 0
    what, text = figure_of(rows_of(recording), form, seconds, theme)
    if page is not None:
        write_page(page, text)
    click.echo(text if page is None else f"{what}: {page}\n", nl=False)
    return 0


def rows_of(run: Path) -> list[dict[str, Any]]:
    """The rows of a recording, or of the run of a scenario."""
    from kubesim.history.compare.recorded_run import RecordingError, checked_lines

    if run.is_dir() or not (run.suffix or run.exists()):
        return played(str(run))
    try:
        return list(checked_lines(run))
    except RecordingError as error:
        raise click.ClickException(str(error)) from None


def figure_of(rows: list[dict[str, Any]], form: str, seconds: float | None, theme: str) -> tuple[str, str]:
    """What it is, and the text of its file."""
    from kubesim.history.web import data_of
    from kubesim.history.web.figures import FILM_SECONDS, film_frames, frame_at, markdown_of, minutes, svg_of

    data = data_of(rows)
    title = data["title"] or data["name"] or "A recorded run"
    if seconds is not None and seconds > data["end"]:
        raise click.UsageError(f"--at: the run ends after {data['end']:g} s")
    if form == "markdown":
        return "The story as Markdown", markdown_of(data, title, data["end"] if seconds is None else seconds)
    if seconds is None:
        return f"The run as a film of {FILM_SECONDS} s", svg_of(film_frames(data), title, theme)
    return f"The cluster at {minutes(seconds)}", svg_of([frame_at(data, seconds)], title, theme)


def write_report(path: Path, rows: Iterable[dict[str, Any]]) -> None:
    """Writes the page for the rows of a recording, and says where it is."""
    from kubesim.history.web import ReportError, report_of

    try:
        text = report_of(rows)
    except ReportError as error:
        raise click.ClickException(str(error)) from None
    write_page(path, text)
    click.echo(f"The run as a page, for any browser: {path}")


def write_page(path: Path, text: str) -> None:
    """Writes the report, or says why not."""
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise click.UsageError(f"{path}: cannot write the report ({error.strerror or error})") from None
