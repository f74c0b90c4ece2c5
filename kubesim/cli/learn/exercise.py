"""`kubesim exercise`: starts a broken cluster for a student to fix with kubectl, and checks the result."""

import math
from collections.abc import Callable
from pathlib import Path
from threading import Event
from typing import TYPE_CHECKING, Any

import click
import msgspec

from kubesim.cli.learn.library_list import list_options, print_library
from kubesim.cli.main import NO_VERDICT
from kubesim.cli.shared.built_in_names import note_ignored_directory
from kubesim.cli.shared.completion_items import exercise_names, profile_names
from kubesim.cli.shared.goal_results import exit_code_of, why_undecided
from kubesim.cli.shared.script_option import allow_scripts_option, note_allow_scripts
from kubesim.cli.shared.service_options import Number, classroom_options, data_dir_option, output_option, print_json
from kubesim.cli.visible import visible
from kubesim.serve.courses.hints import PROFILE, forget_hints, give_hint
from kubesim.serve.courses.profile_flag import with_profile_flag
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import CourseStep, Profile, Settings

if TYPE_CHECKING:
    from kubesim.cli.learn.exercise_texts import Texts
    from kubesim.lessons.exercise import Exercise, Task

ASK_SECONDS = 0.5
WAIT_SECONDS_MAX = 3600
Command = Callable[..., Any]


def exercise_options(command: Command) -> Command:
    """Adds -p, which defaults to a separate profile for exercises, and --data-dir."""
    option = click.option(
        "-p",
        "--profile",
        "profile_name",
        metavar="PROFILE",
        default=PROFILE,
        show_default=True,
        shell_complete=profile_names,
        help="The profile for the exercise; do not use it for anything else.",
    )
    return option(data_dir_option(command))


@click.group(short_help="Troubleshoot a broken cluster.", context_settings={"help_option_names": ["-h", "--help"]})
def exercise() -> None:
    """Troubleshooting exercises: you get a broken cluster and fix it with kubectl.

    \b
    Example:
      kubesim exercise list
      kubesim exercise start service-without-an-answer
      kubesim exercise check
    """


@exercise.command("list")
@list_options
def list_(topic: str, search: str, home: Path, output: str) -> None:
    """List the exercises by topic, with their level and a tick for those that you have solved.

    \b
    Example:
      kubesim exercise list
      kubesim exercise list --topic storage
      kubesim exercise list --search CrashLoopBackOff
    """
    print_library(("exercise",), topic, search, home, output)


@exercise.command()
@click.argument("name", metavar="FILE_OR_NAME", shell_complete=exercise_names)
@click.option("--replace", is_flag=True, help="Replace an unfinished exercise or a sandbox without asking.")
@click.option(
    "--allow-scripts", is_flag=True, callback=note_allow_scripts, help="Run the exercise's scripts without asking."
)
@classroom_options
@exercise_options
def start(
    name: str,
    profile_name: str,
    home: Path,
    mqtt: str | None,
    student: str | None,
    *,
    mqtt_trace: bool | None,
    replace: bool,
    allow_scripts: bool,
) -> None:
    """Create the cluster of an exercise and show the task.

    The exercise becomes kubectl's current context. You can also start a directory with a task.yaml, an assessment.json
    or a Killercoda index.json.

    \b
    Example:
      kubesim exercise start pending-for-lack-of-memory
      kubesim exercise start killercoda/canary-rollout/
    """
    from kubesim.cli.learn.exercise_cluster import confirm_scripts
    from kubesim.cli.shared.bus_options import classroom_settings
    from kubesim.lessons.exercise import Task
    from kubesim.serve.courses.script_environment import check_scripts_can_run

    profile = Profile(home, profile_name)
    refuse_other_clusters(profile)
    found = exercise_named(name)
    if isinstance(found, Task):
        check_scripts_can_run()
    if isinstance(found, Task) and not allow_scripts:
        scripts = [str(script.relative_to(found.folder)) for script in found.scripts()]
        confirm_scripts(f"The exercise in {found.folder} runs scripts", scripts)
    open_exercise(
        profile, found, None, replace=replace, **classroom_settings(mqtt, student, has_trace=bool(mqtt_trace))
    )
    print_for_profile(profile, "\n`kubesim exercise check` shows your progress; `kubesim exercise hint` gives a hint.")


def open_exercise(
    profile: Profile, found: Exercise | Task, course: CourseStep | None, *, replace: bool, **classroom: Any
) -> None:
    """Starts the exercise's cluster in the profile, and gives the student its question and files."""
    from kubesim.cli.learn.exercise_cluster import begin
    from kubesim.cli.learn.exercise_texts import location_notes
    from kubesim.serve.courses.task_run import PLACE

    confirm_replacement(profile, replace=replace)
    begin(profile, found, Path.cwd(), course, **classroom)
    forget_hints(profile)
    print_question(profile, 0)
    for line in location_notes(found, Path.cwd(), profile.folder / PLACE):
        click.echo(f"\n{visible(line)}")


def confirm_replacement(profile: Profile, *, replace: bool) -> None:
    """Raises ServiceError unless the profile's cluster may be replaced."""
    from kubesim.cli.learn.exercise_cluster import ask_before_replacing

    refuse_other_clusters(profile)
    if profile.exists() and not replace:
        ask_before_replacing(profile)


def print_for_profile(profile: Profile, text: str) -> None:
    """Prints a message, with this profile added to its kubesim commands."""
    click.echo(with_profile_flag(text, profile.name))


wait_option = click.option(
    "--wait",
    "seconds",
    metavar="N",
    type=Number(0, WAIT_SECONDS_MAX),
    default=0,
    help="Wait up to N seconds for the goals.",
)


@exercise.command()
@wait_option
@exercise_options
@output_option
def check(profile_name: str, home: Path, output: str, seconds: float) -> int:
    """Check which goals are reached.

    The exit code is 1 if a goal is missed, and 2 if none is missed but one is undecided.

    \b
    Example:
      kubesim exercise check
      kubesim exercise check --wait 30
    """
    profile = Profile(home, profile_name)
    step = step_of(profile)
    goals = check_goals(profile, seconds)
    code = exit_code_of(goals)
    solved = code == 0
    if output == "json":
        print_json({"solved": solved, "goals": goals})
        return code
    print_goals(goals)
    if step_of(profile) > step:
        print_question(profile, step + 1)
        click.echo()
    if solved:
        print_for_profile(profile, "Solved. `kubesim exercise solution` explains the cause.")
    elif code == NO_VERDICT:
        click.echo("No verdict: no goal is missed, but kubesim cannot decide those marked with ?.")
    elif any(goal["lost"] for goal in goals):
        print_for_profile(profile, "A goal can no longer be reached: `kubesim exercise reset` restarts the exercise.")
    elif any(goal.get("temporary") for goal in goals):
        click.echo("Not yet: the fix must also work for new Pods. The check did not change your cluster.")
    elif step_of(profile) == step:
        print_for_profile(profile, "Not yet. `kubesim exercise hint` gives a hint.")
        print_other_causes(profile, goals, seconds)
    return code


def print_other_causes(profile: Profile, goals: list[dict[str, Any]], waited_seconds: float) -> None:
    """Says why a correct solution may not count yet: kubectl uses another cluster, or the change needs time."""
    from kubesim.serve.control.client import ask
    from kubesim.serve.profiles.kubeconfig import current_context

    if (context := current_context()) not in ("", profile.name):
        command = f"kubectl config use-context {profile.name}"
        click.echo(visible(f'kubectl uses the context "{context}"; `{command}` selects this exercise.'), err=True)
    elif any(goal["lost"] for goal in goals):
        return
    elif ask(profile, "GET", "clock")["mode"] == "paused":
        advice = "The clock is paused, so the components cannot act. `kubesim resume` resumes it."
        click.echo(with_profile_flag(advice, profile.name), err=True)
    elif not waited_seconds:
        click.echo("If you have just changed something, add `--wait 60`: Pods need time to become available.", err=True)


def print_goals(goals: list[dict[str, Any]]) -> None:
    """Prints the status of each goal, with points if the goals have different weights."""
    from kubesim.lessons.exercise.results import Result, points_of, undecided_points_of

    for goal in goals:
        if goal.get("undecided"):
            click.echo(visible(f"? {goal['say']} (undecided: {why_undecided(goal)})"))
            continue
        seen = f" (now {goal['seen']})" if goal["seen"] else ""
        if goal.get("temporary") or (seen and goal["lost"]):
            seen = f": {goal['seen']}"
        click.echo(f"{'✔' if goal['holds'] else '✘'} {visible(goal['say'] + seen)}")
    if any(goal["points"] != 1 for goal in goals):
        results = [Result(**goal) for goal in goals]
        undecided = f", and {points} undecided" if (points := undecided_points_of(results)) else ""
        click.echo(f"{points_of(results)} of {sum(goal['points'] for goal in goals)} points{undecided}")


def check_goals(profile: Profile, seconds: float) -> list[dict[str, Any]]:
    """The result of every goal. Polls until the timeout while the rest can still be reached."""
    from kubesim.cli.cluster.step_progress import ask_with_progress

    if seconds and exercise_settings(profile).exercise_scripts:  # The scripts are slow, so they run only once.
        ask_with_progress(profile, "skip", {"seconds": seconds})
        seconds = 0
    for tries_left in range(math.ceil(seconds / ASK_SECONDS), -1, -1):
        goals = goals_now(profile)
        solved = all(goal["holds"] for goal in goals)
        if solved or any(goal["lost"] for goal in goals) or not tries_left:
            break
        Event().wait(ASK_SECONDS)
    return goals


def goals_now(profile: Profile) -> list[dict[str, Any]]:
    """The current result of every goal. Runs the verification scripts, if there are any."""
    from kubesim.serve.control.client import ask

    settings = exercise_settings(profile)
    if settings.exercise_scripts:
        from kubesim.serve.courses.task_run import task_run

        for problem in task_run(profile).check():
            click.echo(visible(problem), err=True)
    goals: list[dict[str, Any]] = ask(profile, "GET", "exercise")["goals"]
    return goals


@exercise.command()
@exercise_options
def question(profile_name: str, home: Path) -> None:
    """Show the task again.

    \b
    Example:
      kubesim exercise question
    """
    profile = Profile(home, profile_name)
    print_question(profile, step_of(profile))


@exercise.command()
@exercise_options
def hint(profile_name: str, home: Path) -> None:
    """Show the hints so far and the next one.

    \b
    Example:
      kubesim exercise hint
    """
    profile = Profile(home, profile_name)
    texts = current_hints(profile)
    given = give_hint(profile, len(texts.hints))
    texts.print_hints(given)
    if not given:
        click.echo("This exercise has no hints.")
    elif given == len(texts.hints):
        print_for_profile(profile, "That was the last hint; `kubesim exercise solution` shows the solution.")


@exercise.command()
@exercise_options
def solution(profile_name: str, home: Path) -> None:
    """Show the commands that solve the exercise, with an explanation.

    \b
    Example:
      kubesim exercise solution
    """
    profile = Profile(home, profile_name)
    current_texts(profile).print_solution()


@exercise.command()
@exercise_options
def reset(profile_name: str, home: Path) -> None:
    """Restart the exercise. Your changes to the cluster are lost; your files are kept.

    \b
    Example:
      kubesim exercise reset
    """
    profile = Profile(home, profile_name)
    settings = exercise_settings(profile)
    from kubesim.serve.profiles import daemon

    needs_setup = settings.exercise_scripts or is_file_edited(profile)
    if settings.course:
        from kubesim.serve.courses.step_files import is_edited

        needs_setup = is_edited(settings)  # An edit can change the nodes, the addons and the student's files.
    if not needs_setup and daemon.reset_exercise_cluster(profile):
        from kubesim.cli.cluster.start import write_kubeconfig

        write_kubeconfig(profile, settings.port, Path(settings.kubeconfig))
        click.echo("The cluster is back in its initial state. The files in your directory are unchanged.")
        return
    from kubesim.cli.learn.exercise_cluster import begin

    course = settings.course and msgspec.structs.replace(settings.course, version="")
    begin(profile, current_exercise(profile), Path(settings.exercise_files), course)


def is_file_edited(profile: Profile) -> bool:
    """Whether the exercise's file was changed or removed since its start. Loading it would slow down every reset."""
    try:
        return Path(profile.settings().exercise).stat().st_mtime > profile.exercise_file.stat().st_mtime
    except OSError:
        return True


@exercise.command("test")
@click.argument("name", metavar="FILE_OR_NAME", shell_complete=exercise_names)
@allow_scripts_option
def test_(name: str) -> int:
    """Test an exercise: its initial state must fail the goals, and its solution must reach them.

    Its other solutions must also reach them, and its mistakes must not. This takes a few seconds and needs no running
    cluster. The exit code is 1 if a check fails, and 2 if there is no verdict.

    \b
    Example:
      kubesim exercise test my-exercise/
    """
    from kubesim.cli.learn.exercise_solutions import try_solutions
    from kubesim.cli.shared.trust import consent_for
    from kubesim.cluster import NotReachedError
    from kubesim.lessons.exercise import find_exercise, load_exercise, read_task
    from kubesim.scenario import ScenarioError
    from kubesim.sim import SimulationError

    try:
        path = find_exercise(name)
        note_ignored_directory(name, path)
        if read_task(path) is not None:
            raise ScenarioError(f"{path}: only an exercise.yaml has a solution that can be tested")
        return try_solutions(load_exercise(path, consent_for(path)))
    except (NotReachedError, ScenarioError, SimulationError) as error:
        raise click.ClickException(str(error)) from None


def exercise_settings(profile: Profile) -> Settings:
    """The settings of an exercise's profile. Raises ServiceError if it has no exercise."""
    refuse_other_clusters(profile)
    if not profile.settings().exercise:
        raise ServiceError("no exercise was started; `kubesim exercise list` lists the exercises")
    return profile.settings()


def current_exercise(profile: Profile) -> Exercise | Task:
    """A profile's exercise. Raises ServiceError if it has none."""
    from kubesim.serve.courses.exercise import read_exercise, stored_consent
    from kubesim.serve.courses.step_files import checked_settings

    settings = checked_settings(exercise_settings(profile))
    return read_exercise(Path(settings.exercise), stored_consent(settings))


def exercise_named(name: str) -> Exercise | Task:
    """The exercise with that name or path. Raises ServiceError if it does not exist."""
    from kubesim.cli.shared.trust import consent_for
    from kubesim.lessons.exercise import find_exercise
    from kubesim.scenario import ScenarioError
    from kubesim.serve.courses.exercise import read_exercise

    try:
        path = find_exercise(name)
        note_ignored_directory(name, path)
        return read_exercise(path, consent_for(path))
    except ScenarioError as error:
        raise ServiceError(str(error)) from None


def refuse_other_clusters(profile: Profile) -> None:
    """Rejects a profile with a regular cluster, because an exercise would replace it."""
    if profile.exists() and not profile.settings().exercise and not profile.exercise_file.exists():
        raise ServiceError(f'profile "{profile.name}" is a regular cluster, not an exercise; choose another with -p')


def step_of(profile: Profile) -> int:
    """How many steps of a task the student has done."""
    if not exercise_settings(profile).exercise_scripts:
        return 0
    from kubesim.serve.courses.task_run import TaskProgress

    return TaskProgress.of(profile).step


def current_texts(profile: Profile) -> Texts:
    """The texts of the student's current step."""
    from kubesim.cli.learn.exercise_texts import texts_of

    return texts_of(current_exercise(profile), step_of(profile), profile.name)


def current_hints(profile: Profile) -> Texts:
    """Like `current_texts`, but faster for a built-in exercise, of which it returns only the hints."""
    from kubesim.cli.learn.exercise_texts import built_in_hints
    from kubesim.lessons.exercise.library import exercises, practices

    path = Path(exercise_settings(profile).exercise)
    if path in (*exercises().values(), *practices().values()):
        return built_in_hints(path, profile.name)
    return current_texts(profile)


def print_question(profile: Profile, step: int) -> None:
    """Prints the question of a step."""
    from kubesim.cli.learn.exercise_texts import texts_of

    click.echo()
    texts_of(current_exercise(profile), step, profile.name).print_question()
