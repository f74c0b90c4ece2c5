"""`kubesim fidelity`: replays recordings of a real control plane and counts the matches."""

import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from kubesim.cli.shared.output import output_option
from kubesim.cli.shared.service_options import print_json
from kubesim.serve.errors import ServiceError
from kubesim_fidelity.api.command import api
from kubesim_fidelity.kubectl import (
    Case,
    CaseResult,
    Player,
    PlayerError,
    TranscriptError,
    compare_case,
    read_transcripts,
)
from kubesim_fidelity.kubectl.transcripts import Answer
from kubesim_fidelity.timeline_command import timeline

if TYPE_CHECKING:
    from kubesim_fidelity.scheduler import StepResult

PROFILE = "fidelity"
VALUE_LENGTH_MAX = 60


@click.group(
    short_help="Measure kubesim against recordings of a real cluster.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def fidelity() -> None:
    """Replay recordings of a real control plane and count the matches.

    \b
    Example:
      kubesim fidelity api cases.jsonl.gz
      kubesim fidelity kubectl transcripts.json
      kubesim fidelity node tests/golden/node
      kubesim fidelity scheduler recordings.jsonl.gz
      kubesim fidelity timeline node-crash.jsonl.gz
    """


fidelity.add_command(api)
fidelity.add_command(timeline)


@fidelity.command("kubectl")
@click.argument("file", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path))
@click.option("--only", metavar="REGEX", default="", help="Run only the cases whose ID matches.")
@click.option("--kubeconfig", metavar="PATH", type=click.Path(path_type=Path), help="Run against this cluster instead.")
@click.option("--kubectl", "program", default="kubectl", show_default=True, help="The kubectl program.")
@click.option("--builtin", is_flag=True, help="Use kubesim's own kubectl and shell, in virtual time.")
@click.option(
    "--jobs", type=click.IntRange(1, 64), default=4, show_default=True, help="Number of cases to run in parallel."
)
@click.option("--verbose", "-v", is_flag=True, help="Show each difference line by line.")
@output_option
def kubectl(
    file: Path,
    only: str,
    kubeconfig: Path | None,
    program: str,
    jobs: int,
    *,
    builtin: bool,
    verbose: bool,
    output: str,
) -> int:
    """Replay kubectl transcripts and count the commands and cases whose output matches the real cluster's.

    The commands of FILE run in bash, with the installed kubectl, against a fresh cluster of three hollow
    nodes (or the one of --kubeconfig). Exit code 1 if anything differs.

    \b
    Example:
      kubesim fidelity kubectl transcripts.json --only '^quota' --verbose
    """
    if builtin and kubeconfig is not None:
        raise click.UsageError("--builtin uses its own cluster and cannot be combined with --kubeconfig")
    try:
        transcripts = read_transcripts(file, only)
        results: list[CaseResult] = []

        def done(nodes: Sequence[str], case: Case, answers: list[Answer]) -> None:
            results.append(compare_case(case, answers, recorded_nodes=transcripts.meta.nodes, nodes=nodes))
            if output == "text":
                print_case(results[-1], verbose)

        if builtin:
            from kubesim_fidelity.kubectl.builtin import NODES, play_case

            for case in transcripts.cases:
                done(NODES, case, play_case(case))
        else:
            with cluster(kubeconfig) as path, Player(path, program) as player:
                player.play(transcripts.cases, jobs, partial(done, player.nodes))
    except (TranscriptError, PlayerError, ServiceError) as error:
        raise click.ClickException(str(error)) from None
    return summarise(results, output)


@fidelity.command("scheduler")
@click.argument("files", metavar="FILE…", nargs=-1, required=True, type=click.Path(dir_okay=False, path_type=Path))
@click.option(
    "--limit", type=click.IntRange(min=0), default=20, show_default=True, help="Number of differences to show."
)
@click.option("--verbose", "-v", is_flag=True, help="Show all differences, in full.")
@output_option
def scheduler(files: tuple[Path, ...], limit: int, *, verbose: bool, output: str) -> int:
    """Repeat recorded decisions of a real kube-scheduler and count the matches.

    It compares the node (any with the highest total is right), every plugin's score of every feasible node, the
    text of FailedScheduling, and the victims of preemption. Exit code 1 if anything differs.

    \b
    Example:
      kubesim fidelity scheduler recordings.jsonl.gz --verbose
    """
    from kubesim_fidelity.scheduler import RecordingError, play, read_recordings, totals

    try:
        recordings = [recording for file in files for recording in read_recordings(file)]
    except RecordingError as error:
        raise click.ClickException(str(error)) from None
    results = [result for recording in recordings for result in play(recording)]
    counts = totals(results)
    differing = [result for result in results if result.differences]
    if output == "json":
        numbers = {kind: {"agreed": agreed, "compared": compared} for kind, (agreed, compared) in counts.items()}
        print_json({**numbers, "differences": msgspec.to_builtins(differing)})
    else:
        print_placements(differing, sys.maxsize if verbose else limit, verbose)
        click.echo(" ".join(f"{kind} {agreed}/{compared}" for kind, (agreed, compared) in counts.items()))
    return 1 if differing else 0


@fidelity.command("node")
@click.argument("folder", type=click.Path(file_okay=False, exists=True, path_type=Path))
@click.option("--only", metavar="REGEX", default="", help="Run only the cases whose name matches.")
@click.option("--verbose", "-v", is_flag=True, help="Also show the lines that only kubesim has.")
@click.option("--output", "-o", type=click.Choice(["text", "json"]), default="text", help="Output format.")
def node(folder: Path, only: str, *, verbose: bool, output: str) -> int:
    """Replay Pods recorded on real nodes and compare their events and statuses.

    FOLDER has cases/NAME.yaml and timelines/NAME.json. Exit code 1 if a recorded line is missing.

    \b
    Example:
      kubesim fidelity node tests/golden/node --only '^image' --verbose
    """
    from kubesim_fidelity.node import CaseError, play, read_cases

    try:
        results = [result for case in read_cases(folder, only) for result in play(case)]
    except CaseError as error:
        raise click.ClickException(str(error)) from None
    lines = sum(each.lines for each in results)
    missing = sum(len(each.only_real) for each in results)
    whole = sum(not each.only_real for each in results)
    more = sum(len(each.only_ours) for each in results)
    if output == "json":
        counts = {"pods": len(results), "podsIdentical": whole, "lines": lines, "linesIdentical": lines - missing}
        print_json({**counts, "linesOnlyOurs": more, "results": msgspec.to_builtins(results)})
        return int(bool(missing))
    for each in results:
        shown = [
            *(f"real  {line}" for line in each.only_real),
            *(f"ours  {line}" for line in each.only_ours if verbose),
        ]
        if shown:
            click.echo("\n    ".join((f"{'✘' if each.only_real else '·'} {each.pod}", *shown)))
    click.echo(f"pods {whole}/{len(results)} lines {lines - missing}/{lines} only ours {more}")
    return int(bool(missing))


def print_placements(differing: Sequence[StepResult], limit: int, verbose: bool) -> None:
    """Prints the first differences, one line each; in full mode, also both values."""
    shown = 0
    for result in differing:
        for difference in result.differences:
            if shown == limit:
                click.echo(f"… {sum(len(result.differences) for result in differing) - shown} more (--verbose)")
                return
            shown += 1
            head = f"✘ seed {result.seed} {result.pod}: {difference.kind}: {difference.what}"
            if verbose:
                click.echo(f"{head}\n    real  {difference.real}\n    ours  {difference.ours}")
            else:
                click.echo(f"{head}: real {shorten(difference.real)}, ours {shorten(difference.ours)}")


def shorten(text: str) -> str:
    """Truncates a text so that two fit on one line."""
    return text if len(text) <= VALUE_LENGTH_MAX else text[: VALUE_LENGTH_MAX - 1] + "…"


@contextmanager
def cluster(kubeconfig: Path | None) -> Iterator[Path]:
    """Provides the kubeconfig of the cluster to use: an existing one, or a temporary served cluster."""
    if kubeconfig is not None:
        yield kubeconfig
        return
    from kubesim.cli.cluster.start import prepare, write_kubeconfig
    from kubesim.defaults import STORAGE_CLASS
    from kubesim.serve.control.client import ask
    from kubesim.serve.profiles import daemon
    from kubesim.serve.profiles.profile import Profile, Settings

    with tempfile.TemporaryDirectory(prefix="kubesim-fidelity-") as folder:
        profile = Profile(Path(folder), PROFILE)
        settings = Settings(behavior="hollow")
        lock = profile.lock()
        assert lock is not None, "the directory is private to this process"
        profile.save(settings)
        ready = daemon.launch(profile, lock, lambda: prepare(profile), lambda _: None)
        try:
            ask(profile, "POST", f"addons/{STORAGE_CLASS}/disable")  # The recorded cluster has no StorageClass.
            path = Path(folder) / "kubeconfig"
            write_kubeconfig(profile, ready["port"], path)
            yield path
        finally:
            daemon.stop(profile)


def print_case(result: CaseResult, verbose: bool) -> None:
    """Prints one case that differs."""
    if not result.differences:
        return
    first = result.differences[0]
    counts = f"{len(result.differences)}/{result.commands} commands differ"
    click.echo(f"✘ {result.id} [{result.group}]: {counts}; first: {first.cmd[:90]!r} ({', '.join(first.fields)})")
    for difference in result.differences if verbose else ():
        click.echo(f"  $ {difference.cmd}")
        for line in difference.lines:
            click.echo(f"    {line}")


def summarise(results: list[CaseResult], output: str) -> int:
    """Prints the totals. Returns 1 if anything differs."""
    commands = sum(result.commands for result in results)
    identical = sum(result.identical for result in results)
    cases = sum(not result.differences for result in results)
    if output == "json":
        counts = {"cases": len(results), "casesIdentical": cases, "commands": commands, "commandsIdentical": identical}
        print_json({**counts, "results": msgspec.to_builtins(results)})
    else:
        click.echo(f"cases {cases}/{len(results)} commands {identical}/{commands}")
    return 0 if identical == commands else 1
