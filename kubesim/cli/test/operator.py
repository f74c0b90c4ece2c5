"""`kubesim test operator`: the fault search of `simulate` without pytest, and the replay of its failures."""

import math
import shlex
import shutil
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, override

import click

from kubesim.cli.cluster.start import ComponentsType
from kubesim.cli.main import FAILED
from kubesim.cli.shared.output import output_option, print_json
from kubesim.cli.shared.service_options import SPEED, Number
from kubesim.cli.visible import visible
from kubesim.phrases import pluralize

if TYPE_CHECKING:
    from kubesim.testing.operators.fault_search.failure_file import FailureFile
    from kubesim.testing.operators.fault_search.search import Progress, Search

ARGUMENTS = "kubesim.arguments"  # A key in a context's meta: the command line, which failure files store.
MANIFESTS = click.Path(exists=True, path_type=Path)
FAIL_ON = click.Choice(["leftovers", "changes", "detours", "framework-bugs"])
LOG_LINES = 10  # Of progress, if standard error is not a terminal.
TRACEBACK_FRAMES = 4
NO_WRITES = "the operator made no writes: check that it watches the kinds and the namespace of the test's objects"


class ReplayableCommand(click.Command):
    """A command that remembers its arguments."""

    @override
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta[ARGUMENTS] = shlex.join(args)
        return super().parse_args(ctx, args)


@click.command(
    cls=ReplayableCommand,
    short_help="Search for the faults that break an operator.",
    context_settings={"allow_interspersed_args": False},
)
@click.option("--crd", type=MANIFESTS, multiple=True, help="A file or directory with the operator's CRDs.")
@click.option("--apply", type=MANIFESTS, multiple=True, help="Objects to apply. Repeat it for later changes.")
@click.option("--rbac", type=MANIFESTS, multiple=True, help="The operator's roles. A forbidden request is a finding.")
@click.option("--webhooks", type=MANIFESTS, multiple=True, help="The manifests of the operator's webhooks.")
@click.option(
    "--webhook-port",
    type=click.IntRange(1, 65535),
    metavar="N",
    help="The fixed port on which the operator serves its webhooks (default 9443).",
)
@click.option(
    "--seconds",
    type=Number(0, min_open=True),
    metavar="N",
    default=60,
    help="Stop exploring after this much CPU time (default 60). A run is never cut short.",
)
@click.option(
    "--runs",
    type=click.IntRange(min=1),
    metavar="N",
    help="Stop exploring after this many runs instead, but not before a fault has hit a write.",
)
@click.option(
    "--workers",
    type=click.IntRange(1, 256),
    metavar="N",
    help="Share the runs among N processes [default: automatic for Python, 1 for a binary].",
)
@click.option(
    "--skip",
    metavar="FAMILY",
    multiple=True,
    help="Do not try this fault family, such as deleted_objects; see `kubesim manual faults`.",
)
@click.option(
    "--fail-on", type=FAIL_ON, multiple=True, help="Fail on this, which the summary otherwise only asks about."
)
@click.option(
    "--keep", metavar="KIND", multiple=True, help="Allow only objects of this kind to outlive their custom resource."
)
@click.option("--nodes", type=click.IntRange(1, 100), metavar="N", default=3, help="The number of nodes (default 3).")
@click.option(
    "--without",
    metavar="COMPONENTS",
    type=ComponentsType(),
    help="Disable these built-in components, as for `kubesim start`.",
)
@click.option("--speed", type=SPEED, metavar="N", help="Run the operator as a child process, at N times real time.")
@click.option(
    "--allow-external",
    metavar="VALUE",
    multiple=True,
    help="Allow this URL or kubeconfig in COMMAND, because it names a mock or another system.",
)
@output_option
@click.argument("command", nargs=-1, required=True)
@click.pass_context
def operator(ctx: click.Context, /, output: str, **options: Any) -> None:
    """Run the operator COMMAND again and again, each time with a different fault.

    COMMAND is a Python program or an unmodified Go binary, and may begin with NAME=value. Each run starts a new
    cluster, applies the files a minute apart, and deletes their objects. With crashes, lost responses or stale caches,
    the operator must reach the same state as without them. Without --apply, objects are generated from the CRDs.

    The operator gets the simulated cluster's $KUBECONFIG; {kubeconfig} in COMMAND is that path. Go runs in virtual time
    on Linux on x86-64, and elsewhere in slower, paced time. See `kubesim manual operator-tests`.

    A Python program runs in kubesim's interpreter, whichever one COMMAND names, so install both in one environment.
    With --speed it runs as a child process with its own interpreter, in paced time.

    With --webhooks, the API server calls the operator's admission and conversion webhooks on loopback. In COMMAND,
    {webhook-certs} is a directory with tls.crt and tls.key, and {webhook-port} is a free port.

    The exit code is 1 if there are findings, 2 if the test cannot run, and 3 for a bug in kubesim.

    \b
    Example:
      kubesim test operator --crd config/crd/bases --apply sample.yaml -- bin/manager
    """
    from kubesim.testing.operators.fault_search.failure_file import COMMAND

    with searching(**options) as search:
        try:
            has_failed = search.find([{}]) is not None
        except KeyboardInterrupt:
            if search.findings and output == "text":
                print_result(COMMAND + ctx.meta[ARGUMENTS], search, has_failed=True)
            raise
    if output == "json":
        print_json(as_data(COMMAND + ctx.meta[ARGUMENTS], search, has_failed=has_failed))
    else:
        print_result(COMMAND + ctx.meta[ARGUMENTS], search, has_failed=has_failed)
    ctx.exit(FAILED if has_failed else 0)


def replay_failure(recorded: FailureFile, until: float | None) -> int:
    """Replays a failure file of this command, and returns the exit code."""
    from kubesim.testing.operators.fault_search.failure_file import COMMAND
    from kubesim.testing.operators.fault_search.simulated import replay
    from kubesim.testing.test_run.errors import MistakeError

    click.echo(f"replaying {visible(recorded.test)}", err=True)
    try:
        options = operator.make_context("operator", shlex.split(recorded.test.removeprefix(COMMAND))).params
    except (click.UsageError, ValueError) as error:
        reason = error.format_message() if isinstance(error, click.UsageError) else error
        raise click.ClickException(f"{reason} Replay it in the directory where the test ran.") from None
    del options["output"]
    with searching(**options, shows_progress=False) as search:
        try:
            replay(recorded, search, {}, 1, math.inf if until is None else until, show)
        except MistakeError:
            raise
        except AssertionError as failure:
            show(f"\n{failure}")
            return FAILED
    return 0


@contextmanager
def searching(
    seconds: float, runs: int | None, workers: int | None, *, shows_progress: bool = True, **options: Any
) -> Iterator[Search]:
    """Prepares the search, shows its progress, and turns mistakes in the input into errors of the command."""
    from kubesim.api.errors import ApiError
    from kubesim.kubectl import KubectlError
    from kubesim.kubectl.manifests import ManifestError
    from kubesim.sim import collecting_rarely
    from kubesim.testing.operators.fault_search.operator_command import OperatorCommand, with_option_names
    from kubesim.testing.operators.fault_search.search import Search
    from kubesim.testing.test_run.errors import MistakeError

    line = ProgressLine()
    try:
        test = OperatorCommand(**options)
        on_progress = line.show if shows_progress else None
        search = Search(test.subject(), test.exploration(), seconds, runs, workers=workers, on_progress=on_progress)
        if search.notice:
            click.echo(visible(with_option_names(search.notice)), err=True)
        with collecting_rarely():
            baseline = search.play((), {})
            if not baseline.reason and not baseline.run.seen.writes:
                raise click.ClickException(f"{NO_WRITES}\n{baseline.run.story}")
            yield search
    except MistakeError as error:
        raise click.ClickException(with_option_names(error.args[0])) from None
    except (ManifestError, KubectlError, ApiError) as error:
        raise click.ClickException(str(error)) from None
    finally:
        line.clear()


class ProgressLine:
    """The progress on standard error: one changing line on a terminal, and a few lines in a log."""

    def __init__(self) -> None:
        self._is_terminal = sys.stderr.isatty()
        self._logged = -1

    def show(self, progress: Progress) -> None:
        """Shows the run that is about to start."""
        faults = " and ".join(map(str, progress.faults)) or "no faults"
        findings = pluralize(progress.findings, "finding")
        text = f"{progress.share:4.0%}  run {progress.runs}, {findings}: {faults}"
        if self._is_terminal:
            click.echo(f"\r\x1b[K{text[: shutil.get_terminal_size().columns - 1]}", nl=False, err=True)
        elif int(progress.share * LOG_LINES) > self._logged:
            self._logged = int(progress.share * LOG_LINES)
            click.echo(text, err=True)

    def clear(self) -> None:
        """Removes the line from the terminal."""
        if self._is_terminal:
            click.echo("\r\x1b[K", nl=False, err=True)


def print_result(test: str, search: Search, *, has_failed: bool) -> None:
    """Prints the findings or the coverage, and a verdict."""
    from kubesim.sim import SimulationError
    from kubesim.testing.operators.fault_search.report import report_findings

    if not has_failed:
        show(str(search.coverage("passed")))
        return
    reason = search.findings[0].reason
    if isinstance(reason, Exception) and not isinstance(reason, AssertionError | SimulationError):  # The operator's.
        show("".join(traceback.format_exception(reason, limit=-TRACEBACK_FRAMES)))
    show(report_findings(test, search.findings))
    if search.skipped:
        show(f"\n{search.skipped}")
    show(f"\nfailed: {pluralize(len(search.findings), 'finding')} in {pluralize(search.runs, 'run')}")


def as_data(test: str, search: Search, *, has_failed: bool) -> dict[str, Any]:
    """The result for `--output json`."""
    from kubesim.testing.operators.fault_search.operator_command import with_option_names
    from kubesim.testing.operators.fault_search.report import findings_as_data

    coverage = search.coverage(test).as_data()
    del coverage["text"]
    coverage["questions"] = [with_option_names(each) for each in coverage["questions"]]
    return {
        "passed": not has_failed,
        "time": "paced" if search.is_paced else "virtual",
        "findings": findings_as_data(test, search.findings),
        "coverage": coverage,
    }


def show(text: str) -> None:
    """Prints a message of the search, which may contain the operator's output."""
    from kubesim.testing.operators.fault_search.operator_command import with_option_names

    click.echo(visible(with_option_names(text)))
