"""`kubesim new`: creates a working course, lesson, experiment, exercise or Gradescope autograder."""

import os
import re
import shlex
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import click

from kubesim.cli.shared.built_in_names import directory_argument
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.shared.service_options import Command
from kubesim.cli.teach.new_templates import course_files, exercise_files, experiment_files, lesson_files
from kubesim.serve.errors import ServiceError
from kubesim.system.processes import quote_path

NAME = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")
LESSON_COMMANDS = """\
Created {file}. Edit it, and then:

  kubesim run {directory} --report {name}.html
      runs the lesson, and writes a page that you can open in a browser
  kubesim narrate {directory} --moments
      lists the moments at which it can stop
  kubesim share {directory} --site URL
      prints a link for your students

`kubesim manual writing-lessons` shows the tutorial."""
DRILL_COMMANDS = """\
Created {file}. Edit it, and then:

  kubesim run {directory}
      asks the questions of its levels

`kubesim manual drills` shows the guide."""
EXPERIMENT_COMMANDS = """\
Created {file}. Edit it, and then:

  kubesim run {directory}
      runs the experiment with its default settings
  kubesim sweep {directory} --again
      lists the results of all settings, from which you choose the goals

`kubesim manual experiments` shows the guide."""
APPLICATION_GUIDE = "\n`kubesim manual own-application` shows the guide."
EXERCISE_COMMANDS = "{file}: edit it; `kubesim exercise test {directory}` tests it"
COURSE_COMMANDS = """\
Created {file}. Edit it, and then:

  kubesim course open {directory}
      opens the course in your browser; reload the page to see an edit
  kubesim course check {directory}
      runs your lessons, experiments and exercises, and reports their problems
  kubesim site public --course {directory}
      builds a static website for your students in the directory `public`"""
AUTOGRADER = Path(__file__).with_name("autograder")
AUTOGRADER_MEGABYTES = 500  # Gradescope's default container has 768 MB, and kubesim's own processes need a part.
AUTOGRADER_STEPS = """\
Created setup.sh and run_autograder in {directory}. Next:

  1. Put kubesim's wheel in that directory. In a clone of kubesim, `pip wheel --no-deps .` builds it.
  2. Create a zip archive of the directory's contents, with setup.sh at the top level.
  3. Upload the archive on Gradescope's page "Configure Autograder".

With several exercises, tell the students to name each file after its exercise, such as over-the-quota.sh or
over-the-quota.yaml, or to submit a directory of that name.

The students' scripts and programs are not sandboxed. They can read the autograder's files and forge their results.\
"""


@click.group(
    short_help="Create a course, a lesson, an exercise or an autograder.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def new() -> None:
    """Create a directory with a small working course, lesson, experiment, exercise or autograder that you can edit.

    \b
    Example:
      kubesim new exercise broken-shop
      kubesim exercise test broken-shop
    """


def folder_argument(command: Command) -> Command:
    """Adds FOLDER, whose last component is the name. In the library it has a numeric prefix: 71-mine."""
    return click.argument("folder", metavar="FOLDER", type=click.Path(path_type=Path))(command)


def from_option(kinds: str) -> Callable[[Command], Command]:
    """Adds --from."""
    return click.option("--from", "source", metavar="NAME", help=f"Start from a copy of this built-in {kinds}.")


def application_option(kind: str) -> Callable[[Command], Command]:
    """Adds a --from that also takes an application."""
    text = f"Write it about the application in this Compose file or these manifests, or copy this built-in {kind}."
    return click.option("--from", "source", metavar="PATH|NAME", help=text)


@new.command()
@folder_argument
@from_option("course")
def course(folder: Path, source: str | None) -> None:
    """Create a course: a lesson, an experiment and an exercise that you can edit, mixed with built-in steps.

    \b
    Example:
      kubesim new course class-8
      kubesim new course class-9 --from first-class
    """
    from kubesim.cli.teach.new_copies import copy_of_course
    from kubesim.lessons.course.catalog import FILE, short_path
    from kubesim.lessons.course.schema import name_from

    check_is_empty(folder)
    name = name_from(folder.resolve().name) or "my-course"
    write(folder, course_files(name) if source is None else copy_of_course(source, name))
    click.echo(COURSE_COMMANDS.format(file=folder / FILE, directory=quote_path(short_path(folder.resolve()))))


@new.command()
@folder_argument
@from_option("exercise or practice")
def exercise(folder: Path, source: str | None) -> None:
    """Create an exercise: a broken initial state, goals, hints, a solution, and alternative fixes to test the goals.

    \b
    Example:
      kubesim new exercise broken-shop
      kubesim new exercise stuck-shop --from rollout-that-hangs
    """
    create_step(folder, "exercise", source, exercise_files, EXERCISE_COMMANDS)


@new.command()
@folder_argument
@application_option("lesson")
def scenario(folder: Path, source: str | None) -> None:
    """Create a lesson: timed steps, stops that explain them, a question and an expectation.

    With a Compose file, or a file or directory of manifests, the lesson is about a node failure in that application.

    \b
    Example:
      kubesim new scenario my-lesson
      kubesim new scenario shop --from docker-compose.yml
      kubesim new scenario power-cut --from node-failure
    """
    create_step(folder, "lesson", source, lesson_files, LESSON_COMMANDS)


@new.command()
@folder_argument
@application_option("experiment")
def experiment(folder: Path, source: str | None) -> None:
    """Create an experiment: settings that a student changes until the measurements meet their goals.

    With a Compose file, or a file or directory of manifests, the experiment scales that application under load.

    \b
    Example:
      kubesim new experiment drain-budget
      kubesim new experiment rush --from docker-compose.yml
      kubesim new experiment my-timers --from failure-timers
    """
    create_step(folder, "experiment", source, experiment_files, EXPERIMENT_COMMANDS)


def create_step(
    folder: Path, kind: str, source: str | None, template: Callable[[str], dict[str, str]], next_commands: str
) -> None:
    """Writes the template, a draft about an application or a copy of a built-in step, and prints what to do next."""
    from kubesim.cli.teach.new_copies import COMMANDS, built_in_step, copy_of_step, is_application
    from kubesim.lessons.course.load import STEP_FILES

    name = name_of(folder)
    if source is None:
        write(folder, template(name))
    elif kind != "exercise" and is_application(source, COMMANDS[kind]):
        from kubesim.cli.teach.new_drafts import write_draft

        write_draft(folder, name, kind, Path(source))
        next_commands = next_commands.rpartition("\n")[0] + APPLICATION_GUIDE
    else:
        step = built_in_step(source, COMMANDS[kind])
        kind = step.partition("/")[0]
        write(folder, copy_of_step(step, name, folder))
    if kind == "drill":
        next_commands = DRILL_COMMANDS
    directory = directory_argument(folder)
    click.echo(next_commands.format(file=folder / STEP_FILES[kind], directory=directory, name=name))
    print_course_line(folder.resolve(), kind)


def print_course_line(folder: Path, kind: str) -> None:
    """If the new step is in the directory of a course, says how to add it to the course."""
    from kubesim.lessons.course import Catalog
    from kubesim.lessons.course.catalog import FILE, short_path
    from kubesim.scenario import ScenarioError
    from kubesim.scenario.library import NUMBER

    if not (folder.parent / FILE).is_file():
        return
    file = short_path(folder.parent / FILE)
    step = f"{kind}/{NUMBER.sub('', folder.name)}"
    with suppress(ScenarioError):  # The teacher may be editing it.
        if step in Catalog(folder.parent).own():
            click.echo(f"\n{file} already lists {step}, so the course now uses this directory.")
            return
    click.echo(f"\nTo add it to the course, put this line in the `steps` of a chapter in {file}:\n\n      - {step}")


@new.command()
@folder_argument
@click.argument("names", metavar="NAME…", nargs=-1, required=True)
@allow_scripts_option
def autograder(folder: Path, names: tuple[str, ...]) -> None:
    """Create the setup.sh and run_autograder of a Gradescope autograder for labs, or for exercises.

    A NAME is a built-in lab, exercise or course, or the directory of your own, which is copied. Files outside that
    directory are not.

    \b
    Example:
      kubesim new autograder scheduler-lab scheduler
    """
    from kubesim.cli.teach.grade import exercises_named, labs_named

    check_is_empty(folder)
    is_for_labs = bool(labs_named(names))
    if not is_for_labs:
        try:
            exercises_named(names)
        except ServiceError as error:
            raise click.ClickException(str(error)) from None
    own = {name: Path(name).resolve() for name in names if is_custom(Path(name))}
    if len({path.name for path in own.values()}) < len(set(own.values())):
        raise click.UsageError("the directories must have different names, because they are copied side by side")
    for name, path in own.items():
        if not path.is_dir() or folder.resolve().is_relative_to(path):
            raise click.UsageError(f"{name} must be a directory that does not contain {folder}")
    listed = shlex.join(f"./{own[name].name}" if name in own else name for name in names)
    scripts = autograder_scripts(listed, is_for_labs=is_for_labs)
    write(folder, scripts)
    try:
        for name in scripts:
            (folder / name).chmod(0o755)
        for path in dict.fromkeys(own.values()):
            copy_for_grading(path, folder / path.name)
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error})") from None
    click.echo(AUTOGRADER_STEPS.format(directory=folder))


def is_custom(path: Path) -> bool:
    """Whether a path defines something to grade. The directory of `lab start` only has the name of a built-in lab."""
    from kubesim.lessons.exercise.formats import READERS

    definitions = ("lab.py", "exercise.yaml", "course.yaml", *READERS)
    return path.is_file() or any((path / name).is_file() for name in definitions)


def copy_for_grading(source: Path, target: Path) -> None:
    """Students' scripts can read the copy, so it omits the other files of a course, such as earlier submissions."""
    from kubesim.lessons.course.catalog import course_directory

    unneeded = shutil.ignore_patterns(".git", ".#*")  # The lock file of an editor is a broken link.
    for path in needed_parts(source) if course_directory(source) else [source]:
        copy = target / path.relative_to(source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.is_dir():
            shutil.copytree(path, copy, ignore=unneeded, dirs_exist_ok=True)
        else:
            shutil.copy(path, copy)


def needed_parts(course: Path) -> list[Path]:
    """Its course.yaml, the directories of its steps, and its other files that the exercises read or may import."""
    from kubesim.cli.shared.trust import consent_for
    from kubesim.lessons.course import Catalog, is_scenario
    from kubesim.lessons.course.catalog import FILE
    from kubesim.lessons.course.versions import step_inputs

    paths = [course / FILE]
    for step, file in Catalog(course).own().items():
        paths.append(file.parent)
        if not is_scenario(step):
            inputs = [Path(os.path.normpath(path)) for path in step_inputs(file, consent_for(file))]
            paths += [path for path in inputs if not path.is_relative_to(file.parent)]
    return [path for path in paths if path.is_relative_to(course)]


def autograder_scripts(names: str, *, is_for_labs: bool) -> dict[str, str]:
    """The scripts by file name. Only labs need Go and accept a memory limit."""
    setup = (AUTOGRADER / "setup.sh").read_text(encoding="utf-8")
    run = (AUTOGRADER / "run_autograder").read_text(encoding="utf-8")
    packages = ', "go-nocgo"' if is_for_labs else ""
    options = f" --memory {AUTOGRADER_MEGABYTES}" if is_for_labs else ""
    return {
        "setup.sh": setup.replace("@PACKAGES@", packages),
        "run_autograder": run.replace("@OPTIONS@", options).replace("@NAMES@", names),
    }


def check_is_empty(folder: Path) -> None:
    """Raises an error if writing to the directory could overwrite something."""
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise click.ClickException(f"{folder} is not empty; choose a new directory")


def name_of(folder: Path) -> str:
    """The name of the new scenario or exercise. The directory must be empty, so that nothing is overwritten."""
    from kubesim.scenario.library import NUMBER

    name = NUMBER.sub("", folder.resolve().name)
    if not NAME.fullmatch(name):
        raise click.UsageError(f'"{folder.name}" is not a valid name: use lowercase letters, digits and "-"')
    check_is_empty(folder)
    return name


def write(folder: Path, files: dict[str, str]) -> None:
    """Writes files by their relative paths."""
    try:
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, encoding="utf-8", newline="\n")
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error.strerror})") from None
