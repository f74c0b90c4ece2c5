"""`kubesim lab`: write a component of Kubernetes, and check it stage by stage."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubesim.cli.shared.output import output_option, print_json
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.visible import visible
from kubesim.grading.labs.launcher import SpareWorker
from kubesim.system.processes import quote_path

# The commands import `kubesim.labs` themselves, so that `check` can start its worker before that slow import.
if TYPE_CHECKING:
    from kubesim.labs.library import LoadedLab

REPORT_FILE = "report.html"

directory_argument = click.argument(
    "directory", default=".", type=click.Path(exists=True, file_okay=False, path_type=Path)
)


@click.group(short_help="Write a scheduler, a controller or a kubelet.")
def lab() -> None:
    """Write a component of Kubernetes. kubesim runs it instead of the built-in one, and checks every write.

    \b
    Example:
      kubesim lab start scheduler
      cd scheduler
      kubesim lab check --watch
    """


@lab.command("list")
@output_option
def list_labs(output: str) -> int:
    """List the built-in labs, in the recommended order.

    \b
    Example:
      kubesim lab list
    """
    from kubesim.labs.library import library, read_text, title_of

    labs = library()
    rows = []
    for name, path in labs.items():
        stage_texts = list(path.with_name("stages").glob("*.md"))  # Running lab.py would import the simulator.
        title = title_of(read_text(path.with_name("README.md")))
        rows.append({"name": name, "stages": len(stage_texts), "title": title})
    if output == "json":
        print_json(rows)
        return 0
    width = max(map(len, labs))
    click.echo(f"{'NAME':<{width}}   STAGES   TITLE")
    for row in rows:
        click.echo(f"{row['name']:<{width}}   {row['stages']:<6}   {row['title']}")
    return 0


@lab.command()
@click.argument("name", metavar="LAB")
@click.argument("directory", required=False, type=click.Path(path_type=Path))
@allow_scripts_option
def start(name: str, directory: Path | None) -> int:
    """Create a directory with the starter code and the text of the first stage.

    LAB is a built-in lab or a lab's directory. DIRECTORY is the lab's name by default.

    \b
    Example:
      kubesim lab start scheduler
      kubesim lab start ./teachers-lab my-solution
    """
    from kubesim.labs import workspace
    from kubesim.labs.checker import check_dependencies
    from kubesim.labs.library import find_lab

    with reporting_errors():
        loaded = load_with_consent(find_lab(name))
        check_dependencies(loaded)
        directory = directory or Path(loaded.name)
        if directory.resolve() == loaded.directory:
            raise click.UsageError(f"{directory} is the lab itself; name a new directory as the second argument")
        workspace.create_workspace(loaded, directory)
        first_stage = workspace.write_stage_text(loaded, directory, 1)
    click.echo(visible(f"Created {directory}. Read README.md and {first_stage.name} there, then run:\n"))
    click.echo(visible(f"  cd {quote_path(directory)}\n  kubesim lab check --watch"))
    return 0


@lab.command()
@directory_argument
@click.option("--stage", "stages", type=int, multiple=True, metavar="NUMBER", help="Check only this stage. Repeatable.")
@click.option("--watch", "-w", is_flag=True, help="Check again whenever you save a file.")
@click.option("--report", is_flag=True, help=f"Write the last run to {REPORT_FILE} and open it in the browser.")
@click.option("--seed", type=int, metavar="NUMBER", help="The random seed that generates the workloads [default: 1].")
@output_option
@allow_scripts_option
def check(directory: Path, stages: Sequence[int], seed: int | None, output: str, *, watch: bool, report: bool) -> int:
    """Run your program through the stages, until one fails.

    For a failed stage it prints the broken rule, the line of your code, and a timeline that includes your program's
    output. The exit code is then 1. In a terminal, `breakpoint()` in your program opens the debugger.

    \b
    Example:
      kubesim lab check
      kubesim lab check --watch
      kubesim lab check --stage 3 --report
    """
    if watch and output != "text":
        raise click.UsageError("--watch prints text; remove --output")
    if report and output != "text":
        raise click.UsageError("--report prints text; remove --output")
    with SpareWorker(has_terminal=sys.stdin.isatty() and sys.stderr.isatty()) as workers, reporting_errors():
        from kubesim.cli.learn.lab_check import Checker
        from kubesim.labs import workspace
        from kubesim.labs.checker import check_dependencies

        loaded = load_with_consent(workspace.lab_of(directory))
        check_dependencies(loaded)
        report_file = directory / REPORT_FILE if report else None
        checker = Checker(loaded, directory, workers, stages=stages, seed=seed, report=report_file)
        if watch:
            checker.watch()
        result = checker.check_as_json() if output == "json" else checker.check()
    return 0 if result.failed_stage is None else 1


@lab.command()
@directory_argument
@allow_scripts_option
def hint(directory: Path) -> int:
    """Show a hint for the rule that the last check found broken. Run it again for a more specific one.

    \b
    Example:
      kubesim lab hint
    """
    from kubesim.labs import workspace

    with reporting_errors():
        rule, hints, total = workspace.next_hints(load_with_consent(workspace.lab_of(directory)), directory)
    if not hints:
        click.echo(visible(f"This lab has no hints for the rule {rule}."))
    for number, text in enumerate(hints, 1):
        click.secho(visible(f"Hint {number} of {total} for {rule}"), bold=True)
        click.echo(visible(text) + "\n")
    if len(hints) < total:
        click.echo("Run `kubesim lab hint` again for the next hint.")
    return 0


def load_with_consent(path: Path) -> LoadedLab:
    """Loads a lab. One that is not built in needs the user's consent, because it is Python code."""
    from kubesim.cli.shared.trust import consent_for
    from kubesim.labs.library import load_lab

    return load_lab(str(path), consent_for(path))


@contextmanager
def reporting_errors() -> Iterator[None]:
    """Reports a problem with a lab or a student's directory as bad input."""
    from kubesim.labs.errors import LabError
    from kubesim.scenario import ScenarioError

    try:
        yield
    except (LabError, ScenarioError) as error:
        raise click.ClickException(str(error)) from None
