"""`kubesim fidelity timeline`: replays scenarios recorded on a real control plane, and compares the changes."""

import gzip
import os
import re
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from kubesim.api import json_codec
from kubesim.cli.shared.output import output_option
from kubesim.cli.shared.service_options import print_json

if TYPE_CHECKING:
    from kubesim.api.stored import Object
    from kubesim.cluster import SimCluster
    from kubesim_fidelity.timeline import Trial

SEEDS_MAX = 100
SEEDS = re.compile(r"(\d+)(?:-(\d+))?")
JOBS_MAX = 4


def parse_seeds(context: click.Context, parameter: click.Parameter, value: str) -> tuple[int, ...]:
    """One seed (`3`) or a range of them (`1-8`)."""
    match = SEEDS.fullmatch(value)
    if match is None:
        raise click.BadParameter(f"{value!r} is neither a seed nor a range such as 1-8", context, parameter)
    first = int(match[1])
    last = int(match[2] or match[1])
    if not first <= last < first + SEEDS_MAX:
        raise click.BadParameter(
            f"{value!r} must be an ascending range of at most {SEEDS_MAX} seeds", context, parameter
        )
    return tuple(range(first, last + 1))


@click.command("timeline")
@click.argument("files", metavar="FILE…", nargs=-1, required=True, type=click.Path(dir_okay=False, path_type=Path))
@click.option(
    "--seed", "--seeds", "seeds", metavar="N[-M]", callback=parse_seeds, default="1", show_default=True,
    help="Seeds for random choices that the recording does not determine; the first matching replay counts.",
)  # fmt: skip
@click.option(
    "--in-process", is_flag=True, help="Emulate kubectl instead of running it: faster, but supports fewer commands."
)
@click.option("--kubectl", "program", default="kubectl", show_default=True, help="The kubectl program.")
@click.option(
    "--jobs", type=click.IntRange(1, 64), default=None, help="Number of parallel replays [default: one per core]."
)
@click.option(
    "--keep",
    metavar="FOLDER",
    type=click.Path(file_okay=False, path_type=Path),
    help="Write kubesim's recordings to this directory, under the same names.",
)
@click.option("--verbose", "-v", is_flag=True, help="Show every difference.")
@output_option
def timeline(
    files: tuple[Path, ...],
    seeds: tuple[int, ...],
    *,
    in_process: bool,
    program: str,
    jobs: int | None,
    keep: Path | None,
    verbose: bool,
    output: str,
) -> int:
    """Replay the scenario of each recording on a simulated cluster and compare the changes.

    The steps run in bash with the installed kubectl against an HTTPS endpoint of the cluster. Virtual time jumps from
    step to step, and passes as fast as real time while a command runs. It compares all recorded changes, by content,
    number, order and time (see `kubesim manual recordings`). Exit code 1 if anything differs.

    \b
    Example:
      kubesim fidelity timeline node-crash.jsonl.gz preemption.jsonl.gz --verbose
      kubesim fidelity timeline recorded/*.jsonl.gz --keep ours/
    """
    from kubesim_fidelity.timeline import TimelineError, read_timeline
    from kubesim_fidelity.timeline.kubectl_program import KubectlMissingError, KubectlProgram

    try:
        for file in files:
            read_timeline(file)
        if not in_process:
            KubectlProgram(program)
    except (TimelineError, KubectlMissingError) as error:
        raise click.ClickException(str(error)) from None
    if keep is not None:
        make_folder(keep, files)
    trials = []
    for trial in replay_all(files, seeds, "" if in_process else program, jobs, keep):
        trials.append(trial)
        if output == "text":
            print_trial(trial, verbose)
    return summarise(trials, output)


def replay_all(
    files: Sequence[Path], seeds: Sequence[int], program: str, jobs: int | None, keep: Path | None
) -> Iterator[Trial]:
    """Replays all recordings in parallel, and yields the results in order."""
    workers = min(jobs or min(os.cpu_count() or 1, JOBS_MAX), len(files))
    if program:
        from kubesim.serve.profiles.certificates import ensure
    with tempfile.TemporaryDirectory(prefix="kubesim-fidelity-") as folder:
        if program:
            ensure(Path(folder))
        if workers == 1:
            for file in files:
                yield play(file, seeds, program, Path(folder), keep)
            return
        from kubesim.sim.blocking_work import process_pool

        with process_pool(workers) as pool:
            futures = [pool.submit(play, file, seeds, program, Path(folder), keep) for file in files]
            for future in futures:
                yield future.result()


def make_folder(folder: Path, files: Sequence[Path]) -> None:
    """Creates the output directory, so that an error is reported before any replay."""
    if any((folder / file.name).resolve() == file.resolve() for file in files):
        raise click.ClickException(f"{folder} contains the input recordings; choose another output directory")
    if len({file.name for file in files}) < len(files):
        raise click.ClickException(
            "two recordings have the same name, so their output files would overwrite each other"
        )
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error.strerror})") from None


def play(file: Path, seeds: Sequence[int], program: str, certificates: Path, keep: Path | None) -> Trial:
    """Replays one recording, and writes kubesim's recording to the directory `keep` if it is given."""
    trial = play_with(file, seeds, program, certificates)
    if keep is not None:
        lines = b"".join(json_codec.dumps(line) + b"\n" for line in trial.played)
        (keep / file.name).write_bytes(gzip.compress(lines, mtime=0) if file.suffix == ".gz" else lines)
    return msgspec.structs.replace(trial, played=())


def play_with(file: Path, seeds: Sequence[int], program: str, certificates: Path) -> Trial:
    """Plays one recording: with a kubectl if one is named."""
    from kubesim_fidelity.timeline import best_attempt, read_timeline

    lines: Sequence[Object] = read_timeline(file)
    if not program:
        return best_attempt(lines, seeds)
    from kubesim.serve.daemon.temporary_endpoint import served
    from kubesim_fidelity.timeline.bash import real_shell
    from kubesim_fidelity.timeline.kubectl_program import KubectlProgram

    def serve(cluster: SimCluster, kubeconfig: Path, namespace: str) -> AbstractAsyncContextManager[None]:
        return served(cluster, certificates, kubeconfig, namespace)

    return best_attempt(lines, seeds, real_shell(serve, KubectlProgram(program)))


def print_trial(trial: Trial, verbose: bool) -> None:
    """Prints the result of one recording: a line, and what differs."""
    comparison = trial.comparison
    counts = [f"{comparison.count('agrees')}/{comparison.entries} entries agree"]
    counts += [f"{number} {word}" for word in ("differs", "missing", "extra") if (number := comparison.count(word))]
    counts += [f"{len(comparison.settled)} counters differ"] if comparison.settled else []
    counts += [f"{trial.unplayed} steps not replayed"] if trial.unplayed else []
    click.echo(f"{'✔' if trial.agrees else '✘'} {trial.name}: {', '.join(counts)} (seed {trial.seed})")
    for note in trial.notes:
        click.echo(f"    note: {note}")
    differences = [each for verdict in comparison.verdicts for each in verdict.differences] + list(comparison.settled)
    for difference in differences if verbose else ():
        click.echo(f"    {difference}")


def summarise(trials: Sequence[Trial], output: str) -> int:
    """Prints the totals. Returns 1 if anything differs."""
    agreeing = sum(trial.agrees for trial in trials)
    entries = sum(trial.comparison.entries for trial in trials)
    agreed = sum(trial.comparison.count("agrees") for trial in trials)
    if output == "json":
        counts = {"timelines": len(trials), "timelinesAgreeing": agreeing, "entries": entries}
        print_json({**counts, "entriesAgreeing": agreed, "results": [as_object(trial) for trial in trials]})
    else:
        click.echo(f"timelines {agreeing}/{len(trials)} entries {agreed}/{entries}")
    return 0 if agreeing == len(trials) else 1


def as_object(trial: Trial) -> dict[str, object]:
    """The result for one recording, as JSON."""
    comparison = trial.comparison
    return {
        "name": trial.name,
        "seed": trial.seed,
        "agrees": trial.agrees,
        "entries": {
            "recorded": comparison.entries,
            **{word: comparison.count(word) for word in ("agrees", "differs", "missing", "extra")},
        },
        "unplayedSteps": trial.unplayed,
        "notes": trial.notes,
        "differences": msgspec.to_builtins([each for verdict in comparison.verdicts for each in verdict.differences]),
        "counters": msgspec.to_builtins(comparison.settled),
    }
