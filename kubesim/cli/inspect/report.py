"""`kubesim report`: exports a recorded run as HTML, SVG or Markdown."""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import click

from kubesim.cli.shared.output_files import check_report_path, refuse_unsupported_format
from kubesim.cli.shared.recording_file import rows_of, seconds_of
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.system.files import write_private

FORMS = {".svg": "svg", ".md": "markdown", ".markdown": "markdown"}


@click.command(short_help="Export a run as HTML, SVG or Markdown.")
@click.argument("recording", metavar="RUN", type=click.Path())  # A Path would turn ./drain into a built-in name.
@click.argument("page", metavar="[FILE]", required=False, type=click.Path(dir_okay=False, path_type=Path))
@click.option("--at", "seconds", metavar="TIME", callback=seconds_of, help="A time in the run (95, 80s, 2m).")
@click.option(
    "--output",
    "-o",
    type=click.Choice(["html", "svg", "markdown"]),
    help="The format [default: from the extension of FILE].",
)
@click.option(
    "--theme",
    type=click.Choice(["auto", "light", "dark"]),
    default="auto",
    help="The color theme of an SVG; auto follows the viewer's setting.",
)
@allow_scripts_option
def report(recording: str, page: Path | None, seconds: float | None, output: str | None, theme: str) -> int:
    """Export a run: a recording from `kubesim run --trace` or `kubesim replay --trace`, or a scenario.

    FILE.html is a self-contained page with a figure, the narration, the causes, and every object at any time.
    FILE.svg shows the cluster at the time given by --at, or else a 15-second animation. FILE.md is the narration as
    Markdown. Without FILE, the format given by --output is printed.

    \b
    Example:
      kubesim run node-failure --trace run.jsonl.gz
      kubesim report run.jsonl.gz node-failure.html
      kubesim report run.jsonl.gz --at 95 moment.svg
      kubesim report node-failure animation.svg --theme dark
      kubesim report run.jsonl.gz --output markdown
    """
    form = output or (FORMS.get(page.suffix.lower(), "html") if page else "html")
    if page is not None:
        check_report_path(page, [Path(recording)], is_markdown=form == "markdown")
        refuse_unsupported_format(page)
    if form == "html":
        if page is None:
            raise click.UsageError("specify a file (FILE.html, FILE.svg, FILE.md), or print it with --output markdown")
        if seconds is not None:
            raise click.UsageError(
                f"--at requires FILE.svg or FILE.md; to open a page at that time, use FILE.html#t={seconds:g}"
            )
        write_report(page, rows_of(recording, needs_verdict=True))
        return 0
    rows = rows_of(recording)
    what, text = figure_of(rows, form, seconds, theme)
    if page is not None:
        write_page(page, text, is_private=is_of_a_users_cluster(rows))
    click.echo(text if page is None else f"{what}: {page}\n", nl=False)
    return 0


def figure_of(rows: list[dict[str, Any]], form: str, seconds: float | None, theme: str) -> tuple[str, str]:
    """The description of the export, and the contents of its file."""
    from kubesim.web import data_of
    from kubesim.web.static_export import ANIMATION_SECONDS, animation_frames, frame_at, markdown_of, minutes, svg_of

    data = data_of(rows, has_slider=False)
    title = data["title"] or data["name"] or "A recorded run"
    if seconds is not None and seconds > data["end"]:
        raise click.UsageError(f"--at: the run ends after {data['end']:g} s")
    if form == "markdown":
        return "The narration as Markdown", markdown_of(data, title, data["end"] if seconds is None else seconds)
    if seconds is None:
        return f"The run as an animation of {ANIMATION_SECONDS} s", svg_of(animation_frames(data), title, theme)
    return f"The cluster at {minutes(seconds)}", svg_of([frame_at(data, seconds)], title, theme)


def write_report(path: Path, rows: Iterable[dict[str, Any]]) -> None:
    """Writes the HTML page for a recording and prints its path."""
    from kubesim.web import ReportError, report_of

    rows = list(rows)
    try:
        text = report_of(rows)
    except ReportError as error:
        raise click.ClickException(str(error)) from None
    write_page(path, text, is_private=is_of_a_users_cluster(rows))
    click.echo(f"The run as an HTML page: {path}")


def is_of_a_users_cluster(rows: list[dict[str, Any]]) -> bool:
    """Whether a recording shows a real, imported or saved cluster. Other reports are meant to be published."""
    from kubesim.history.imported import IMPORTED
    from kubesim.scenario.spec.origin import SAVE, command_in

    meta: dict[str, Any] = next((row["meta"] for row in rows if "meta" in row), {})
    is_real = meta.get("seed", -1) == -1 and not meta.get("simulated")
    title = meta.get("scenario", {}).get("about")
    return is_real or IMPORTED in meta or command_in(meta | {"title": title}) == SAVE


def write_page(path: Path, text: str, *, is_private: bool = False) -> None:
    """Writes the report, and turns an I/O error into a message."""
    try:
        if is_private:
            write_private(path, text.encode())
        else:
            path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise click.UsageError(f"{path}: cannot write the report ({error.strerror or error})") from None
