"""`kubesim course check`: reports the problems of a teacher's course.yaml and of the steps in its directory."""

import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kubesim.cli.main import FAILED
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.shared.service_options import output_option, print_json
from kubesim.cli.visible import visible

if TYPE_CHECKING:
    from kubesim.lessons.course import Catalog
    from kubesim.lessons.exercise import Exercise

Report = dict[str, Any]  # Of a step or of course.yaml, as `--output json` prints it.
SIGNS = {"passed": "✔", "failed": "✘", "built-in": "-"}


@click.command()
@click.argument("directory", metavar="[DIRECTORY]", default=".", type=click.Path(path_type=Path))
@click.option("--untrusted", is_flag=True, help="Fail a step that runs Python or kubesim, or reads outside the course.")
@output_option
@allow_scripts_option
def check(directory: Path, output: str, *, untrusted: bool) -> int:
    """Check your course: run its lessons, experiments and exercises, except the built-in ones.

    The exit code is 1 for an invalid file, an omitted stop, an unknown placeholder, a failed expectation, an exercise
    that fails `kubesim exercise test`, or an experiment without a solution. Warnings do not change it.

    \b
    Example:
      kubesim course check ./class-8
    """
    from kubesim.lessons.course.catalog import course_directory

    found = course_directory(directory)
    if found is None:
        raise click.UsageError(f"there is no {directory / 'course.yaml'}; `kubesim new course DIRECTORY` creates one")
    reports = []
    for report in check_course(found.resolve(), untrusted=untrusted):
        reports.append(report)
        if output == "text":
            print_report(report)
    errors = sum(len(each["errors"]) for each in reports)
    warnings = sum(len(each["warnings"]) for each in reports)
    if output == "text":
        click.echo(f"\nErrors: {errors}. Warnings: {warnings}.")
    else:
        print_json({"passed": not errors, "course": reports[0], "steps": reports[1:]})
    return FAILED if errors else 0


def check_course(directory: Path, *, untrusted: bool) -> Iterator[Report]:
    """Yields the report of course.yaml, and then those of the steps. If it is invalid, each subdirectory is a step."""
    from kubesim.lessons.course import Catalog
    from kubesim.lessons.course.catalog import FILE
    from kubesim.lessons.course.load import own_files, step_of
    from kubesim.scenario import ScenarioError
    from kubesim.scenario.loading.documents import read_document

    own = own_files(directory)
    try:
        catalog = Catalog(directory)
    except ScenarioError as error:
        yield report_of(FILE, directory / FILE, str(error).splitlines(), [])
        steps = [(step_of(file), file) for file in own if not file.parent.is_symlink()]
    else:
        if not untrusted:
            ask_once(catalog)
        unlisted = [file for file in own if file not in catalog.own().values()]
        warnings = [f"{file.parent.name}/ is not listed; its step is {step_of(file)}" for file in unlisted]
        read_document(directory / FILE, "course", warn=warnings.append)
        yield report_of(FILE, directory / FILE, [], warnings)
        steps = list(catalog.listed().items())
    for number, (step, file) in enumerate(steps, 1):
        if file in own:
            yield check_step(step, file, f"[{number}/{len(steps)}]", untrusted=untrusted)
        else:
            yield report_of(step, file, [], []) | {"status": "built-in"}


def ask_once(catalog: Catalog) -> None:
    """Ends the command if the user does not trust the course. Otherwise each step would ask again."""
    from kubesim.cli.learn.solution_shell import shell_for
    from kubesim.cli.shared.trust import has_terminal, with_course_consent
    from kubesim.scenario import ScenarioError

    if not has_terminal():
        return
    try:
        with_course_consent(catalog)
        for exercise in valid_exercises(catalog):
            shell_for(exercise)
    except ScenarioError as error:
        raise click.ClickException(str(error)) from None


def valid_exercises(catalog: Catalog) -> Iterator[Exercise]:
    """Loads the course's own exercises and practices. Their errors and warnings are reported when they run."""
    from kubesim.cli.shared.trust import consent_for
    from kubesim.lessons.course import is_scenario
    from kubesim.lessons.exercise import load_exercise
    from kubesim.scenario import ScenarioError

    for step, file in catalog.own().items():
        if not is_scenario(step):
            with suppress(ScenarioError):
                yield load_exercise(file, consent_for(file)._replace(warn=lambda _: None))


def check_step(step: str, file: Path, position: str, *, untrusted: bool) -> Report:
    """Runs a step. A terminal shows the progress."""
    from kubesim.cli.cluster.start import hide_progress, show_progress
    from kubesim.cli.learn.course_check_steps import StepCheck

    def progress(text: str) -> None:
        show_progress(visible(f"{position} {text}"))

    checked = StepCheck(step, file, progress)
    progress(f"running {step}")
    try:
        checked.run(untrusted=untrusted)
    finally:
        hide_progress()
    return report_of(step, file, checked.errors, checked.warnings)


def report_of(name: str, file: Path, errors: list[str], warnings: list[str]) -> Report:
    """The result for one file."""
    return {
        "name": name,
        "status": "failed" if errors else "passed",
        "errors": list(located(errors, file)),
        "warnings": list(located(warnings, file)),
    }


def located(problems: Iterable[str], file: Path) -> Iterator[dict[str, Any]]:
    """Separates the file and the line from each problem, and drops repetitions. `file` is the default."""
    location = re.compile(rf"({re.escape(str(file.parent))}[^:(]*?)(?:, line (\d+))?: (.*)", re.DOTALL)
    for problem in dict.fromkeys(problems):
        found = location.fullmatch(problem)
        path, line, message = found.groups() if found else (str(file), "", problem.removeprefix(f"{file} "))
        message = " ".join(message.splitlines())
        yield {"file": relative(path), "line": int(line) if line else None, "message": relative(message)}


def relative(text: str) -> str:
    """Shortens the paths below the working directory."""
    return text.replace(f"{Path.cwd()}{os.sep}", "") if Path.cwd().name else text


def print_report(report: Report) -> None:
    """Prints one line, and one more for each problem."""
    remark = " (built in)" if report["status"] == "built-in" else ""
    click.echo(visible(f"{SIGNS[report['status']]} {report['name']}{remark}"))
    for label, problems in (("Error", report["errors"]), ("Warning", report["warnings"])):
        for each in problems:
            line = f", line {each['line']}" if each["line"] else ""
            click.echo(visible(f"    {label}: {each['file']}{line}: {each['message']}"))
