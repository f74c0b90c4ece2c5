"""`kubesim fidelity api`: replays generated API requests and lists the most frequent differences."""

import json
import re
from collections import Counter
from pathlib import Path

import click
import msgspec

from kubesim.cli.shared.output import output_option
from kubesim.cli.shared.service_options import print_json
from kubesim_fidelity.api.comparison import Category, Difference, compare, group
from kubesim_fidelity.api.recording import RecordingError, read_recording


def _parse_seeds(_context: click.Context, _parameter: click.Parameter, values: tuple[str, ...]) -> list[range]:
    seeds = []
    for value in values:
        match = re.fullmatch(r"(\d{1,18})(?:-(\d{1,18}))?", value)
        if match is None:
            raise click.BadParameter(f'"{value}" is neither a number nor a range such as 1-500')
        seeds.append(range(int(match[1]), int(match[2] or match[1]) + 1))
    return seeds


@click.command("api")
@click.argument("file", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path))
@click.option("--kind", "kinds", metavar="KIND", multiple=True, help="Run only the cases of this kind. Repeatable.")
@click.option(
    "--seed",
    "seeds",
    metavar="N[-M]",
    multiple=True,
    callback=_parse_seeds,
    help="Run only the cases with these seeds. Repeatable.",
)
@click.option(
    "--limit", type=click.IntRange(min=0), default=40, show_default=True, help="Number of differences to show."
)
@click.option("--verbose", "-v", is_flag=True, help="Show the request and both responses of each case that differs.")
@output_option
def api(file: Path, kinds: tuple[str, ...], seeds: list[range], limit: int, *, verbose: bool, output: str) -> int:
    """Replay generated API requests and compare the responses with those of a real API server.

    It compares the status code, the errors, the warnings, the returned object and its managedFields. The most
    frequent differences come first: `-` marks text of the real server, `+` text of kubesim. Exit code 1 if
    anything differs.

    \b
    Example:
      kubesim fidelity api cases.jsonl.gz --kind Service
      kubesim fidelity api cases.jsonl.gz --seed 3050 --verbose
    """
    from kubesim_fidelity.api.player import play

    try:
        recording = read_recording(file, kinds, seeds)
        outcomes = play(recording)
    except RecordingError as error:
        raise click.ClickException(str(error)) from None
    differences = [found for found in map(compare, recording.cases, outcomes, strict=True) if found is not None]
    counts = Counter(difference.category for difference in differences)
    categories = {category.value: counts[category] for category in Category if counts[category]}
    cases = len(outcomes)
    identical = cases - len(differences)
    if output == "json":
        totals = {"cases": cases, "casesIdentical": identical, "categories": categories}
        print_json({**totals, "differences": msgspec.to_builtins(differences)})
        return int(bool(differences))
    for difference in differences if verbose else ():
        _print_case(difference)
    _print_groups(differences, limit)
    summary = [f"identical {identical}/{cases} ({identical / cases:.1%})"]
    summary += [f"{category} {count}" for category, count in categories.items()]
    click.echo("; ".join(summary))
    return int(bool(differences))


def _print_case(difference: Difference) -> None:
    case = difference.case
    click.echo(f"✘ seed {case.seed}: {case.kind}, {case.mode}: {difference.category}")
    parts = {"edits": case.edits, "request": case.request, "real": case.real, "kubesim": difference.kubesim}
    for name, part in parts.items():
        click.echo(f"    {name:8} {json.dumps(msgspec.to_builtins(part), ensure_ascii=False)}")


def _print_groups(differences: list[Difference], limit: int) -> None:
    groups = group(differences)
    for each in groups[:limit]:
        click.echo(f"{len(each.seeds):5}  {each.category}: {each.detail}  (seed {each.seeds[0]})")
    if len(groups) > limit:
        click.echo(f"… {len(groups) - limit} more (--limit)")
