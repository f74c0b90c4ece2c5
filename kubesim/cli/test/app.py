"""`kubesim test app`: searches for disruptions that an application does not survive."""

import shutil
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

import click

from kubesim.cli.main import FAILED
from kubesim.cli.shared.completion_items import scenario_names
from kubesim.cli.shared.output import FORM, print_json
from kubesim.cli.shared.output_files import check_report_path
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.shared.service_options import Duration
from kubesim.cli.visible import visible

if TYPE_CHECKING:
    from kubesim.scenario import Loaded
    from kubesim.testing.applications.installing.nodes import ClusterShape
    from kubesim.testing.applications.model.findings import Report
    from kubesim.testing.applications.releases import Release
    from kubesim.testing.applications.reporting.report import Saved

NODES_MAX = 100
DIRECTORY = click.Path(file_okay=False, path_type=Path)


def parse_quorums(_ctx: click.Context, _: click.Parameter, values: Sequence[str]) -> dict[str, int | None]:
    """Parses the values of --quorum."""
    quorums: dict[str, int | None] = {}
    for value in values:
        name, equals, members = value.partition("=")
        if equals and not (members.isdecimal() and int(members)):
            raise click.BadParameter(f'"{value}": write NAME, or NAME=N with a number of Pods that is at least 1')
        quorums[name] = int(members) if equals else None
    return quorums


def check_quantity(_ctx: click.Context, _: click.Parameter, value: str | None) -> str | None:
    """Validates --cpu and --memory."""
    from kubesim.api.quantity import milli

    with suppress(ValueError):
        if value is None or milli(value) > 0:
            return value
    raise click.BadParameter(f'"{value}" is not a positive quantity, such as 4 or 16Gi')


def check_memory(ctx: click.Context, parameter: click.Parameter, value: str | None) -> str | None:
    """Validates --memory. A quantity without a unit is a number of bytes."""
    from kubesim.api.quantity import milli

    if (quantity := check_quantity(ctx, parameter, value)) is not None and milli(quantity) < milli("1Mi"):
        raise click.BadParameter(f'"{value}" is less than 1Mi; add a unit, as in 16Gi')
    return value


@click.command("app", short_help="Test whether an application stays available.")
@click.argument("files", metavar="FILE…", nargs=-1, type=click.Path(allow_dash=True, path_type=Path))
@click.option(
    "--from",
    "previous",
    metavar="OLD",
    multiple=True,
    type=click.Path(allow_dash=True, path_type=Path),
    help="The previous release: test the upgrade from it, and report only what is new or worse. Can be repeated.",
)
@click.option(
    "--baseline",
    metavar="FILE",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Do not report the findings in this file, unless they are worse.",
)
@click.option("--update-baseline", is_flag=True, help="Write the current findings to the baseline, and accept them.")
@click.option("--nodes", type=click.IntRange(1, NODES_MAX), help="The number of nodes [default: 3, or as needed].")
@click.option(
    "--zones",
    type=click.IntRange(1, NODES_MAX),
    help="The number of zones [default: 3 if Pods refer to zones, else 1].",
)
@click.option(
    "--cpu", metavar="QUANTITY", callback=check_quantity, help="The CPUs of each node [default: 4, or as needed]."
)
@click.option(
    "--memory",
    metavar="QUANTITY",
    callback=check_memory,
    help="The memory of each node [default: 16Gi, or as needed].",
)
@click.option(
    "--on",
    metavar="CLUSTER",
    shell_complete=scenario_names,
    help="Use this cluster: a scenario, or the output of `kubesim import`. Without FILE, test its workloads.",
)
@click.option(
    "--max-downtime", type=Duration(), default="0s", show_default=True, help="Tolerated downtime per disruption."
)
@click.option("--allow-single-replica", is_flag=True, help="Tolerate any downtime of workloads with one replica.")
@click.option(
    "--quorum",
    "quorums",
    metavar="NAME[=N]",
    multiple=True,
    callback=parse_quorums,
    help="A workload that needs a majority of its Pods, or N of them. Can be repeated.",
)
@click.option(
    "--depth",
    type=click.IntRange(1, 5),
    default=2,
    show_default=True,
    help="The maximum number of disruptions in a sequence.",
)
@click.option("--exhaustive", is_flag=True, help="Also run similar sequences of a large application.")
@click.option(
    "--strict-images/--no-strict-images",
    default=None,
    help="Report an impossible tag or a typo of a well-known image, such as nginx:1.161 (default: yes).",
)
@click.option("--seed", type=click.IntRange(0), help="The random seed, which breaks ties between nodes.")
@click.option(
    "--save",
    "save_to",
    metavar="DIR",
    type=DIRECTORY,
    default=".kubesim/findings",
    show_default=True,
    help="Save each finding as a scenario in this directory.",
)
@click.option(
    "--output", "-o", type=click.Choice(["text", "json", "yaml", "junit"]), default="text", help="The output format."
)
@click.option("--junit", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path), help="Also write JUnit XML.")
@click.option("-v", "--verbose", is_flag=True, help="Also list the assumptions and the accepted findings.")
@allow_scripts_option
def app(files: tuple[Path, ...], on: str | None, seed: int | None, save_to: Path, **options: Any) -> int:
    """Test whether an application stays available during rollouts, drains, node crashes and zone losses.

    FILE is a manifest, a directory, or - for standard input. Each finding has the shortest sequence that reveals it,
    its cause and the field to change. The exit code is 1 if there are findings, or if something was not tested.

    \b
    Example:
      kubesim test app manifests/ --nodes 6 --zones 3
      helm template CHART | kubesim test app - --quorum etcd
      kubesim test app new.yaml --from old.yaml --baseline baseline.yaml
    """
    from kubesim.testing.applications.installing.manifests import read_application
    from kubesim.testing.applications.releases import Release
    from kubesim.testing.applications.reporting.acceptance import (
        Review,
        read_annotations,
        unannotated_mistakes,
        untested_entries,
    )
    from kubesim.testing.applications.reporting.baseline import describe_additions, read_baseline, write_baseline
    from kubesim.testing.applications.searching.search import SearchOptions

    check_usage(files, on, options)
    limits = SearchOptions(
        depth=options["depth"],
        max_downtime_seconds=options["max_downtime"],
        allows_single_replicas=options["allow_single_replica"],
        quorums=options["quorums"],
        is_exhaustive=options["exhaustive"],
    )
    with bad_input_as_errors(), tempfile.TemporaryDirectory(prefix="kubesim-test-app-") as directory:
        cluster = choose_cluster(on, options)
        path = options["baseline"]
        baseline = read_baseline(path, may_be_missing=options["update_baseline"]) if path else {}
        objects = read_application(files, ignored=path)
        previous = read_application(options["previous"], ignored=path)
        release = Release(objects, previous, cluster, Path(directory), seed, strict_images=options["strict_images"])
        installation = release.environment.installation
        annotations = read_annotations([*installation.objects, *installation.inspected])
        with Progress() as progress:
            report = release.test(limits, progress.show)
        if options["update_baseline"] and report.sequences:
            mistakes = untested_entries(baseline, report) | unannotated_mistakes(report, annotations)
            write_baseline(path, mistakes, baseline)
            written = read_baseline(path)
            heading = f"Wrote the baseline {path}. Each entry has a field for your reason."
            click.echo(visible("\n".join((heading, *describe_additions(written, baseline)))), err=True)
            baseline = written
        report = Review(annotations, baseline, release.previous).apply(report)
        print_report(report, save_or_warn(report, release, save_to), options)
    return 0 if report.is_success else FAILED


def save_or_warn(report: Report, release: Release, directory: Path) -> list[Saved]:
    """Saves the findings. If that fails, they are still reported."""
    from kubesim.testing.applications.reporting.report import save_findings

    try:
        return save_findings(report, release.save, directory)
    except OSError as error:
        problem = f"the findings cannot be saved in {directory}: {error.strerror}"
        click.echo(visible(f"Warning: {problem}. To replay them, choose another directory with --save."), err=True)
        return [(finding, None) for finding in report.findings]


def check_usage(files: Sequence[Path], on: str | None, options: dict[str, Any]) -> None:
    """Raises a UsageError if the arguments do not fit together."""
    if not files and (on is None or options["previous"]):
        raise click.UsageError("specify the application's manifests: a file, a directory, or - for standard input")
    if [*files, *options["previous"]].count(Path("-")) > 1:
        raise click.UsageError("standard input can be read only once; save one release in a file")
    if options["update_baseline"] and options["baseline"] is None:
        raise click.UsageError("--update-baseline needs the file to write: add --baseline FILE")
    if options["junit"] is not None:
        check_report_path(options["junit"], [*files, *options["previous"]])


def choose_cluster(on: str | None, options: dict[str, Any]) -> ClusterShape | Loaded:
    """The scenario of --on, or else the shape of a new cluster."""
    from kubesim.cli.shared.trust import load_with_consent
    from kubesim.testing.applications.installing.nodes import ClusterShape

    given = {name: options[name] for name in ("nodes", "zones", "cpu", "memory") if options[name] is not None}
    if on is not None and given:
        raise click.UsageError(f"--on defines the nodes; omit --{next(iter(given))}")
    if on is not None:
        return load_with_consent(on)
    shape = ClusterShape(**given)
    if shape.zones is not None and shape.nodes is not None and shape.zones > shape.nodes:
        raise click.UsageError(f"{shape.zones} zones need at least as many nodes; pass --nodes {shape.zones}")
    return shape


@contextmanager
def bad_input_as_errors() -> Iterator[None]:
    """Ends the command with exit code 2 if the application, the cluster or a path is unusable."""
    from kubesim.cluster import NotReachedError
    from kubesim.kubectl import ManifestError
    from kubesim.scenario import ScenarioError
    from kubesim.sim import SimulationError
    from kubesim.testing.applications.searching.application import ApplicationError

    try:
        yield
    except (ApplicationError, ManifestError, NotReachedError, ScenarioError, SimulationError) as error:
        raise click.ClickException(str(error)) from None
    except BrokenPipeError:
        raise
    except OSError as error:
        raise click.ClickException(f"{error.filename}: {error.strerror}") from None


class Progress:
    """Shows the current run in one line of standard error, if that is a terminal."""

    def __init__(self) -> None:
        self._is_shown = sys.stderr.isatty()
        self._count = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._replace_line("")

    def show(self, description: str) -> None:
        """Shows the run that is about to begin."""
        self._count += 1
        self._replace_line(f"Run {self._count}: {description}")

    def _replace_line(self, text: str) -> None:
        if self._is_shown:
            click.echo(f"\r\x1b[K{text[: shutil.get_terminal_size().columns - 1]}", nl=False, err=True)


def print_report(report: Report, saved: Sequence[Saved], options: dict[str, Any]) -> None:
    """Prints the report in the requested format, and writes the JUnit file."""
    from kubesim.testing.applications.reporting.junit import as_junit
    from kubesim.testing.applications.reporting.report import as_data, as_text

    output = options["output"]
    if output == "text":
        click.echo(visible("\n".join(as_text(report, saved, is_verbose=options["verbose"]))))
    elif output == "junit":
        click.echo(as_junit(report, saved), nl=False)
    else:
        click.get_current_context().meta[FORM] = output
        print_json(as_data(report, saved))
    if (junit := options["junit"]) is not None:
        junit.parent.mkdir(parents=True, exist_ok=True)
        junit.write_text(as_junit(report, saved), encoding="utf-8")
