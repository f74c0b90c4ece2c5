"""`kubesim scenarios`: lists and shows the built-in scenarios, and saves new ones."""

from pathlib import Path

import click

from kubesim.api.files import encoding_of
from kubesim.cli.learn.library_list import list_options, print_library
from kubesim.cli.shared.built_in_names import directory_argument, note_ignored_directory
from kubesim.cli.shared.completion_items import scenario_names
from kubesim.cli.shared.service_options import profile_options
from kubesim.cli.visible import visible
from kubesim.scenario import ScenarioError, find_scenario
from kubesim.scenario.library import LIBRARIES
from kubesim.system.processes import quote_path


@click.group(short_help="List, show and save scenarios.", context_settings={"help_option_names": ["-h", "--help"]})
def scenarios() -> None:
    """List, show and save scenarios.

    \b
    Example:
      kubesim scenarios list
      kubesim scenarios show node-failure
    """


@scenarios.command("list")
@list_options
@click.option("--real", is_flag=True, help="Show whether each can run on a real cluster, and if not, why.")
def list_(topic: str, search: str, home: Path, output: str, *, real: bool) -> None:
    """List the lessons, experiments and drills by topic, with their level and a tick for those that you have completed.

    \b
    Example:
      kubesim scenarios list --topic storage
      kubesim scenarios list --search Raft
      kubesim scenarios list --real
      kubesim scenarios list --output json
    """
    if real:
        print_library(("lesson",), topic, search, home, output, on_a_real_cluster, told="onRealCluster")
        return
    print_library(tuple(LIBRARIES), topic, search, home, output, as_declared)


def as_declared(path: Path) -> dict[str, object]:
    """Whether the file of a built-in scenario says that it is replayable."""
    from kubesim.lessons.course.headers import read_short_fields

    return {"replayable": False} | read_short_fields(path, "replayable")


def on_a_real_cluster(path: Path) -> dict[str, object]:
    """Whether `kubesim replay` can run a lesson."""
    from kubesim.compare.real_cluster.plan import why_not_replayable
    from kubesim.scenario import load_scenario

    why = why_not_replayable(load_scenario(path, runs_code=False))
    return {"replayable": not why, "onRealCluster": f"no: {why}" if why else "yes"}


@scenarios.command("show")
@click.argument("name", metavar="NAME", shell_complete=scenario_names)
@click.option("--answers", is_flag=True, help="Show the answers to the lesson's questions instead.")
def show(name: str, *, answers: bool) -> None:
    """Show a scenario's lesson, its file and its parameters, without running it.

    \b
    Example:
      kubesim scenarios show node-failure
      kubesim scenarios show node-failure --answers
    """
    from kubesim.cli.shared.trust import consent_for
    from kubesim.scenario import load_scenario
    from kubesim.scenario.spec.parameters import as_text

    try:
        path = find_scenario(name)
        note_ignored_directory(name, path)
        consent = consent_for(path)
        loaded = load_scenario(path, runs_code=False, consent=consent)
        consent.check_read(path.parent / ("answers.md" if answers else "lesson.md"))
    except ScenarioError as error:
        raise click.UsageError(str(error)) from None
    if answers:
        file = path.parent / "answers.md"
        if not file.is_file():
            raise click.ClickException(f"{path.parent} has no answers.md")
        click.echo(printable_text(file), nl=False)
        return
    lesson = path.parent / "lesson.md"
    if lesson.is_file():
        click.echo(printable_text(lesson))
    click.echo(printable_text(path), nl=False)
    if loaded.parameters:  # As comments, so that the output still ends with a valid file.
        click.echo(f"\n# Change a parameter with: kubesim run {visible(quote_path(name))} --set NAME=VALUE")
    width = max(map(len, loaded.parameters), default=0)
    for key, each in loaded.parameters.items():
        title = " ".join(each.title.split())
        click.echo(visible(f"#   {key:<{width}}  {title}: {each.allowed} (default {as_text(each.default)})"))


def printable_text(path: Path) -> str:
    """The text of a file, which an editor on Windows may not have saved as UTF-8."""
    return visible(path.read_text(encoding=encoding_of(path.read_bytes()), errors="replace"))


@scenarios.command("save")
@click.argument("folder", metavar="FOLDER", type=click.Path(file_okay=False, path_type=Path))
@profile_options
def save(folder: Path, profile_name: str, home: Path) -> None:
    """Save the history of the running cluster as a scenario: the kubectl changes and faults, with their times.

    `kubesim run FOLDER` repeats them on a new cluster, with the same outcome. An HPA can scale at other times.

    \b
    Example:
      kubesim scenarios save my-lesson/
      kubesim run my-lesson/
    """
    from kubesim.history.scenario_writer import SECRETS_NOTICE, has_secrets_notice, write_files
    from kubesim.serve.control.client import ask
    from kubesim.serve.profiles.profile import existing_profile

    if folder.is_dir() and any(folder.iterdir()):
        raise click.ClickException(f"{folder} is not empty; choose a new directory")
    files: dict[str, str] = ask(existing_profile(home, profile_name), "POST", "scenario")["files"]
    try:
        write_files(files, folder)
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error.strerror})") from None
    click.echo(
        f"{folder / 'scenario.yaml'}: the actions since the cluster started; "
        f"`kubesim run {directory_argument(folder)}` repeats them"
    )
    if has_secrets_notice(files):
        click.echo(SECRETS_NOTICE)
