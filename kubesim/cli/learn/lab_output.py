"""Prints the results of `kubesim lab check`."""

import textwrap
from collections.abc import Iterator, Sequence

import click

from kubesim.cli.visible import visible
from kubesim.history.narration.formats import clock
from kubesim.labs.results import Failure, ScoreRow, StageResult, TimelineLine
from kubesim.labs.timeline import OMITTED

COLORS = {"fault": "red", "warning": "yellow", "request": "cyan"}
MESSAGE_WIDTH = 100


def print_verdict(stage: StageResult) -> None:
    """Prints one line for a stage, and one for each crash that did not fail it."""
    verdict = click.style("PASS", fg="green") if stage.failure is None else click.style("FAIL", fg="red", bold=True)
    runs = f" ({stage.runs} runs)" if stage.runs > 1 else ""
    click.echo(f"{verdict}  {stage.number}  {visible(stage.title)}{runs}")
    for crash in stage.crashes if stage.failure is None else ():
        location = f" [{crash.location}]" if crash.location else ""
        text = textwrap.shorten(visible(crash.message), 2 * MESSAGE_WIDTH, placeholder=" …")
        click.secho(f"         Restarted after an injected fault: {text}{location}", fg="yellow")


def print_notice(text: str) -> None:
    """Prints a warning that is no verdict."""
    click.echo(textwrap.fill(visible(f"Warning: {text}."), MESSAGE_WIDTH, break_on_hyphens=False), err=True)


def print_failure(failure: Failure) -> None:
    """Prints the broken rule, the student's line and the timeline."""
    click.echo("\n".join(failure_lines(failure)))


def failure_lines(failure: Failure) -> Iterator[str]:
    """The text of a failure, with ANSI styles."""
    yield click.style(visible(f"\nBroken rule: {failure.rule}"), bold=True)
    for paragraph in visible(failure.message).splitlines():
        yield textwrap.fill(paragraph, MESSAGE_WIDTH, break_on_hyphens=False)
    if failure.location:
        yield visible(f"\n  {failure.location}: {failure.source}")
    if failure.faults:
        yield f"\nInjected fault: {'; '.join(failure.faults)}"
    if failure.example:
        seed = "" if failure.seed is None else f" (seed {failure.seed})"
        yield f"\nA generated workload that breaks this rule{seed}:"
    for number, step in enumerate(failure.example, 1):
        yield visible(f"  {number:>2}. {step}")
    if failure.timeline:
        yield "\nThe last events (| marks your program's output):"
    width = max((len(line.actor) for line in failure.timeline), default=0)
    for line in failure.timeline:
        yield click.style(visible(format_timeline_line(line, width)), fg=COLORS.get(line.style))


def format_timeline_line(line: TimelineLine, actor_width: int) -> str:
    """Formats one event."""
    if line.style == OMITTED:
        return f"  ({line.text})"
    text = f"| {line.text}" if line.style == "output" else line.text
    return f"  {clock(line.seconds)}  {line.actor:<{actor_width}}  {text}"


def print_score(score: Sequence[ScoreRow]) -> None:
    """Prints the student's measurements beside those of the built-in component."""
    if not score:
        return
    rows = [ScoreRow("", "YOURS", "BUILT-IN"), *score]
    name_width = max(len(row.name) for row in rows)
    student_width = max(len(row.student) for row in rows)
    click.echo()
    for row in rows:
        click.echo(visible(f"{row.name:<{name_width}}   {row.student:<{student_width}}   {row.built_in}"))
