"""Prints the answer of `kubesim why`."""

import sys
from typing import Any

import click


def show(answer: dict[str, Any], *, verbose: bool = False) -> None:
    """Prints the sections of the answer, and with `verbose` the chain of causes as a timeline."""
    from kubesim.cli.shared.prose import prose_width, wrapped
    from kubesim.why.questions.answer_text import lines_of, sections_of

    width = prose_width(sys.stdout)
    if "snapshot" in answer:
        show(answer["snapshot"], verbose=verbose)
        click.echo()
    first, *others = sections_of(answer, verbose=verbose)
    for place, paragraph in enumerate(first.paragraphs):
        lines = lines_of(paragraph, lambda text: wrapped(text, width))
        click.echo(click.style("\n".join(lines), bold=place == 0 or None))
    for section in others:
        click.echo(f"\n{click.style(section.heading, bold=True)}")
        for paragraph in section.paragraphs:
            click.echo("- " + "\n  ".join(lines_of(paragraph, lambda text: wrapped(text, width - 2))))
    if verbose and answer["lines"]:
        click.echo()
        _show_timeline(answer["lines"])


def _show_timeline(lines: list[dict[str, Any]]) -> None:
    from kubesim.cli.shared.timeline import Timeline
    from kubesim.history.narration.events import Line

    times = {line["seconds"]: line["date"][11:19] for line in lines}
    timeline = Timeline(sys.stdout, time_of=times.__getitem__)
    for line in lines:
        timeline.show_line(Line(**{key: value for key, value in line.items() if key != "date"}))
