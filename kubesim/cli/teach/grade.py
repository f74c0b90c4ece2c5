"""`kubesim grade`: grades the solutions of many students or AI agents."""

import math
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

import click

from kubesim.cli.shared.built_in_names import note_ignored_directory
from kubesim.cli.shared.completion_items import exercise_names
from kubesim.cli.shared.goal_results import exit_code_of
from kubesim.cli.shared.script_option import note_allow_scripts
from kubesim.cli.shared.service_options import Number
from kubesim.cli.teach.grade_report import ignored_remarks, print_csv, print_grades
from kubesim.cli.visible import visible
from kubesim.serve.errors import ServiceError
from kubesim.system.processes import split_command

if TYPE_CHECKING:
    from kubesim.grading.attempts import Grade
    from kubesim.grading.jobs import Job
    from kubesim.grading.submissions.grading import Submission
    from kubesim.lessons.course import Catalog
    from kubesim.lessons.exercise import Exercise, Task

STUDENT_SECONDS = 60
AGENT_SECONDS = 600
LAB_CPU_SECONDS = 120
LAB_MEGABYTES = 2000
PARALLEL_MAX = 64


class Work(NamedTuple):
    """Whose solutions of exercises to grade, and the directory for Gradescope's results."""

    students: Path | None
    submission: Path | None
    agents: Sequence[str]
    times: int
    gradescope: Path | None


@click.command(short_help="Grade the work of students or AI agents.")
@click.argument("names", metavar="EXERCISE…", nargs=-1, required=True, shell_complete=exercise_names)
@click.option(
    "--students",
    metavar="DIR_OR_ZIP",
    type=click.Path(exists=True, path_type=Path),
    help="The submissions of a class: a script, manifests or a browser download from each student.",
)
@click.option(
    "--submission",
    metavar="DIR_OR_ZIP",
    type=click.Path(exists=True, path_type=Path),
    help="The submission of one student, instead of --students.",
)
@click.option(
    "--agent",
    "agents",
    metavar="COMMAND",
    multiple=True,
    help="An agent command, which receives the question on stdin.",
)
@click.option(
    "--times",
    metavar="N",
    type=click.IntRange(1, 1000),
    default=1,
    help="The number of attempts per exercise (default 1).",
)
@click.option(
    "--parallel",
    metavar="N",
    type=click.IntRange(1, PARALLEL_MAX),
    default=1,
    help="The number of clusters to run in parallel (default 1).",
)
@click.option(
    "--limit",
    metavar="SECONDS",
    type=Number(1, 86400),
    help=f"The time limit of a program [default: {STUDENT_SECONDS}, for agents and replays {AGENT_SECONDS}, "
    f"for each stage of a lab {LAB_CPU_SECONDS} of CPU time].",
)
@click.option(
    "--memory",
    metavar="MB",
    type=click.IntRange(500, 1_000_000),
    help=f"Labs only: the memory limit of a student's process [default: {LAB_MEGABYTES}].",
)
@click.option(
    "--gradescope",
    metavar="DIR",
    type=click.Path(file_okay=False, writable=True, path_type=Path),
    help="Write Gradescope's results.json to this directory, or for a class to DIR/STUDENT.",
)
@click.option(
    "--seed", type=int, metavar="NUMBER", help="Labs only: generate workloads that the students have not seen."
)
@click.option(
    "--allow-scripts",
    is_flag=True,
    callback=note_allow_scripts,
    help="Run the code of students, exercises and labs without asking.",
)
@click.option(
    "--output",
    "-o",
    type=click.Choice(["text", "json", "csv"]),
    default="text",
    help="json: one line per attempt; csv: for a gradebook.",
)
def grade(
    names: tuple[str, ...],
    students: Path | None,
    agents: tuple[str, ...],
    times: int,
    parallel: int,
    limit: float | None,
    *,
    allow_scripts: bool,
    output: str,
    submission: Path | None,
    memory: int | None,
    gradescope: Path | None,
    seed: int | None,
) -> int:
    """Grade exercises or labs. Every attempt gets a new cluster with different names and addresses.

    A course's name or directory selects all of its exercises and practices. A lab runs the students' code, which is
    not sandboxed.

    The exit code is 1 if any attempt misses a goal, and 2 if none does but a goal is undecided.

    \b
    Example:
      kubesim grade impatient-probe over-the-quota --students handed-in/
      kubesim grade first-class --students moodle-export.zip --output csv
      kubesim grade ./class-8 --students handed-in/
      kubesim grade scheduler store --students handed-in/ --gradescope results/
      kubesim grade tasks/* --agent "./my-agent --quiet" --parallel 4 --output json
    """
    if gradescope is not None:
        create_directory(gradescope)
    try:
        if labs := labs_named(names):
            from kubesim.cli.teach.grade_labs import LabOptions, grade_labs
            from kubesim.grading.labs.limits import Limits

            path = students or submission
            if path is None or (students and submission) or agents or times > 1:
                raise click.UsageError(
                    "for a lab, specify either --students or --submission, and no --agent or --times"
                )
            limits = Limits(math.ceil(limit or LAB_CPU_SECONDS), memory or LAB_MEGABYTES)
            options = LabOptions(
                path, students is None, limits, parallel, allow_scripts, output == "json", gradescope, seed
            )
            grades = grade_labs(labs, options)
        elif memory or seed is not None:
            raise click.UsageError("--memory and --seed are only for labs; see `kubesim lab list`")
        else:
            work = Work(students, submission, agents, times, gradescope)
            grades = grade_exercises(names, work, parallel, limit, allow_scripts=allow_scripts, output=output)
    except ServiceError as error:
        raise click.ClickException(str(error)) from None
    if output == "text":
        print_grades(grades)
    elif output == "csv":
        print_csv(grades)
    return exit_code_of([goal for each in grades for goal in each.goals])


def create_directory(directory: Path) -> None:
    """Creates the directory for the results before the grading, whose results an error would lose."""
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise click.ClickException(f"cannot write {directory}: {error.strerror}") from None


def labs_named(names: Sequence[str]) -> list[Path]:
    """The lab.py of each name or directory, or nothing if the names are those of exercises."""
    from kubesim.scenario.library import files_in
    from kubesim.scenario.location import library_folder

    built_in = files_in(library_folder("labs"), "lab.py")
    paths = [lab_file(name, built_in) for name in names]
    labs = [path.resolve() for path in paths if path is not None]
    if labs and None in paths:
        raise click.UsageError(f"{names[paths.index(None)]} is not a lab; grade labs and exercises separately")
    return list(dict.fromkeys(labs))


def lab_file(name: str, built_in: Mapping[str, Path]) -> Path | None:
    """The lab.py of a built-in lab or a directory. An exercise or a course may have the name of a lab."""
    if is_exercise_directory(name) or os.path.isfile(Path(name, "course.yaml")):
        return None
    own = Path(name, "lab.py")
    return built_in.get(name) or (own if os.path.isfile(own) else None)


def is_exercise_directory(name: str) -> bool:
    """Whether it contains an exercise. A directory with an exercise's name may contain submissions instead."""
    from kubesim.lessons.exercise.formats import READERS
    from kubesim.lessons.exercise.library import FILE

    return any(os.path.isfile(Path(name, file)) for file in (FILE, *READERS))


def grade_exercises(
    names: Sequence[str],
    work: Work,
    parallel: int,
    limit: float | None,
    *,
    allow_scripts: bool,
    output: str,
) -> list[Grade]:
    """Grades the students or the agents in each exercise."""
    from kubesim.cli.teach.gradescope import exercise_report, write_gradescope
    from kubesim.grading.jobs import agent_jobs, student_jobs
    from kubesim.lessons.course import LIBRARY

    path = work.students or work.submission
    if (path is None) == (not work.agents) or (work.students and work.submission):
        raise click.UsageError("specify either --students DIR or --agent COMMAND, or --submission DIR for one student")
    if work.agents and work.gradescope:
        raise click.UsageError("--gradescope needs --students or --submission")
    if work.times > 1 and not work.agents:
        click.echo("Warning: --times applies only to agents; each submission is graded once.", err=True)
    for command in work.agents:
        if not command.strip():
            raise click.UsageError("--agent needs a command")
        try:
            split_command(command)
        except ValueError as error:
            raise click.UsageError(f"--agent {command}: {error}") from None
    for name, file in LIBRARY.courses().items():
        if name in names:
            note_ignored_directory(name, file)
    exercises = exercises_named(names)
    with TemporaryDirectory(prefix="kubesim-submissions-") as scratch:
        if path is None:
            jobs = agent_jobs(exercises, work.agents, work.times, limit or AGENT_SECONDS)
        else:
            courses = course_names(names)
            submissions = read_class(
                exercises, courses, path, Path(scratch), is_one_student=not work.students, allow_scripts=allow_scripts
            )
            jobs = student_jobs(submissions, limit)
        if not allow_scripts:
            ask_before_scripts(exercises, jobs)
        grades = run(jobs, parallel, output)
    if work.gradescope is not None:
        write_gradescope(work.gradescope, list(map(exercise_report, grades)), is_one_student=not work.students)
    return grades


def exercises_named(names: Sequence[str]) -> list[Exercise | Task]:
    """The exercises, practices and courses with these names or paths, each exercise once."""
    from kubesim.cli.learn.exercise import exercise_named
    from kubesim.lessons.course import LIBRARY, is_scenario

    library = LIBRARY.files()
    found: list[Exercise | Task] = []
    for name in names:
        if catalog := own_course(name):
            found += exercises_of_course(catalog)
        elif os.path.isfile(name) or is_exercise_directory(name) or f"exercise/{name}" in library:
            found.append(exercise_named(name))
        else:
            steps = LIBRARY.read_course(name).steps if name in LIBRARY.courses() else [name, f"practice/{name}"]
            paths = [str(library[step]) for step in steps if step in library and not is_scenario(step)]
            found += map(exercise_named, paths or [name])
    exercises = list({path_of(each): each for each in found}.values())
    for name in (each.name for each in exercises):
        files = [str(path_of(each)) for each in exercises if each.name == name]
        if len(files) > 1:
            raise ServiceError(f'{" and ".join(files)} are both named "{name}"; grade them separately')
    return exercises


def own_course(name: str) -> Catalog | None:
    """The teacher's course that an argument names, if any. Raises ServiceError if it is invalid."""
    from kubesim.lessons.course.catalog import LIBRARY, Catalog, course_directory
    from kubesim.scenario import ScenarioError

    directory = course_directory(Path(name))
    if directory is None or name in LIBRARY.courses():
        return None
    try:
        return Catalog(directory)
    except ScenarioError as error:
        raise ServiceError(str(error)) from None


def exercises_of_course(catalog: Catalog) -> list[Exercise | Task]:
    """Its exercises and practices, in order. Each gets the name of its step, which is the one that students see."""
    from kubesim.cli.learn.exercise import exercise_named

    steps = graded_steps(catalog)
    if not steps:
        raise ServiceError(f"the course {catalog.name} has no exercises or practices to grade")
    return [exercise_named(str(file))._replace(name=name) for name, file in steps]


def graded_steps(catalog: Catalog) -> list[tuple[str, Path]]:
    """The name and the file of each exercise and practice."""
    from kubesim.lessons.course import is_scenario

    return [(step.partition("/")[2], file) for step, file in catalog.listed().items() if not is_scenario(step)]


def course_names(names: Sequence[str]) -> dict[str, str]:
    """Exercise → the name of its course, for the teacher's courses among the arguments."""
    catalogs = filter(None, map(own_course, names))
    return {name: catalog.name for catalog in catalogs for name, _ in graded_steps(catalog)}


def path_of(exercise: Exercise | Task) -> Path:
    """The file that defines it."""
    from kubesim.lessons.exercise import Task

    return (exercise.path if isinstance(exercise, Task) else exercise.start.path).resolve()


def read_class(
    exercises: Sequence[Exercise | Task],
    courses: Mapping[str, str],
    path: Path,
    scratch: Path,
    *,
    is_one_student: bool,
    allow_scripts: bool,
) -> list[Submission]:
    """A submission for each student and exercise. Reports the files that belong to no student."""
    from kubesim.grading.submissions.grading import read_submissions

    submissions, ignored = read_submissions(
        path, exercises, scratch, is_one_student=is_one_student, courses=courses, allow_scripts=allow_scripts
    )
    for remark in ignored_remarks([each._asdict() for each in ignored]):
        click.echo(visible(remark), err=True)
    if not submissions:
        raise ServiceError(f"{path} has no directories, zip archives or downloads; expected one per student")
    return submissions


def ask_before_scripts(exercises: Sequence[Exercise | Task], jobs: Sequence[Job]) -> None:
    """Asks before running third-party scripts: those of tasks, and those that students have submitted."""
    from kubesim.cli.learn.exercise_cluster import confirm_scripts
    from kubesim.lessons.exercise import Task

    scripts = [script for job in jobs for script in job.scripts]
    scripts += [str(script) for each in exercises if isinstance(each, Task) for script in each.scripts()]
    confirm_scripts("This runs scripts", scripts)


def run(jobs: Sequence[Job], parallel: int, output: str) -> list[Grade]:
    """Grades all attempts in parallel. JSON results are printed in order as they become available."""
    from kubesim.api import json_codec
    from kubesim.cli.cluster.start import hide_progress, show_progress
    from kubesim.grading.jobs import run_jobs

    def show(grade: Grade, count: int) -> None:
        if output == "json":
            hide_progress()
            click.echo(json_codec.dumps(grade._asdict()))
        show_progress(f"{count} of {len(jobs)} graded")

    show_progress(f"0 of {len(jobs)} graded")
    try:
        return run_jobs(jobs, parallel, show)
    finally:
        hide_progress()
