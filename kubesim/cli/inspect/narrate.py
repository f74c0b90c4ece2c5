"""`kubesim narrate`: narrates a recording in the words of `kubesim run`, or lists what its stops can select."""

import click

from kubesim.cli.shared.narration_options import line_printer, tell_option
from kubesim.cli.shared.recording_file import rows_of
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.visible import visible


@click.command(short_help="Narrate a recording.")
@click.argument("file", type=click.Path())  # A Path would turn ./drain into the built-in name drain.
@tell_option
@click.option("--output", "-o", type=click.Choice(["text", "json"]), default="text", help="json: one object per line.")
@click.option("--moments", is_flag=True, help="List what a stop can select in each step. FILE can also be a scenario.")
@click.option("--see", metavar="MOMENT", default="", help="With --moments: print a stop at this moment, as YAML.")
@click.option("--figure", metavar="NAME", default="", help="With --moments: list the values and marks of this figure.")
@click.option(
    "--step", metavar="N", type=click.IntRange(0), help="With --moments: print this step's stops; the first is 0."
)
@click.option("--set", "overrides", metavar="K=V", multiple=True, help="With --moments: change a scenario's parameter.")
@allow_scripts_option
def narrate(
    file: str,
    tell: str,
    output: str,
    moments: bool,
    see: str,
    figure: str,
    step: int | None,
    overrides: tuple[str, ...],
) -> None:
    """Narrate a recording: which component did what, and why.

    `kubesim run --trace` and `kubesim record` write recordings (see `kubesim manual recordings`). A recording contains
    neither kubectl's output nor the scenario's expectations. Recordings of real clusters do not identify the actors.

    --moments prints an overview of the moments at which a lesson can stop. With --see, --step or --figure, it prints
    stops to paste into a scenario, with the values that their sentences can use. --tell everything adds the routine
    moments to each step: heartbeats, reads, the components' requests, bookkeeping, and the records of other figures.

    \b
    Example:
      kubesim run node-failure --trace run.jsonl.gz
      kubesim narrate run.jsonl.gz
      kubesim narrate run.jsonl.gz --tell everything --output json
      kubesim narrate node-failure --moments
      kubesim narrate node-failure --moments --see "deleted pod"
    """
    if moments and output != "text":
        raise click.UsageError("--moments cannot be combined with --output")
    given = {"--see": bool(see), "--figure": bool(figure), "--step": step is not None, "--set": bool(overrides)}
    for option, is_given in given.items():
        if is_given and not moments:
            raise click.UsageError(f"{option} requires --moments")
    if moments:
        print_moments(file, overrides, figure, step, see, lists_all=tell != "story")
        return
    from kubesim.history.narration.events import Line
    from kubesim.history.narration.formats import line_as_data
    from kubesim.history.narration.narrator import narrate_recording
    from kubesim.history.recording.moments import beginning

    lines = rows_of(file)
    show = line_printer(output, of_day=False)
    began_ns = beginning(lines)
    narration: list[Line] = []
    narrate_recording(lines, narration.append, tell)
    if any(row.get("stops") for row in lines):
        from kubesim.presentation.stops.commentary import place_commentary
        from kubesim.presentation.stops.storyboard import stops_of

        stops, _ = stops_of(lines, draws=False)
        for index, line in place_commentary(lines, stops, tuple(narration)):
            narration.insert(index, line)
    for line in narration:
        if line.ask is None:
            show(line_as_data(line, began_ns))


def print_moments(
    file: str, overrides: tuple[str, ...], figure: str, step: int | None, see: str, *, lists_all: bool
) -> None:
    """Lists the moments of a recording, or runs a scenario (a file, a directory or a name) and lists those."""
    from kubesim.history.where import CheckError
    from kubesim.presentation.figures.catalog import FIGURES
    from kubesim.presentation.stops.listing import list_moments, summarize_moments

    if figure and figure not in FIGURES:
        raise click.UsageError(f"--figure: unknown figure {figure!r} (there are {', '.join(FIGURES)})")
    rows = rows_of(file, overrides, needs_stops=False)
    if see or figure or step is not None:
        try:
            lines = list(list_moments(rows, figure, lists_all=lists_all, only_step=step, see=see))
        except CheckError as error:
            raise click.UsageError(f"--see: {str(error).removeprefix('see: ')}") from None
    elif lines := list(summarize_moments(rows, lists_all=lists_all)):
        lines.append('For a stop to paste, with the values for its sentence, add --step N --see "MOMENT".')
    if not lines and see:
        place = file if step is None else f"step {step}"
        raise click.UsageError(f'--see: no "{see}" happens in {place}; --moments alone lists what does')
    if not lines and step is not None:
        raise click.UsageError(f"--step: {file} has no step {step}; the first step is 0")
    if not lines:
        raise click.ClickException(f"{file} has no steps, and stops belong to the steps of a scenario")
    click.echo(visible("\n".join(lines)))
