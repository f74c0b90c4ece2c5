"""`kubesim course`: guides a student through a sequence of lessons, experiments and exercises."""

from __future__ import annotations

import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from kubesim.cli import exercise
from kubesim.cli.completion_items import course_names
from kubesim.cli.library_list import step_line
from kubesim.cli.main import INTERRUPTED
from kubesim.cli.service_options import classroom_options, data_dir_option, output_option, print_json, print_table
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.home import home_of_environment, mark_step_done
from kubesim.serve.profiles.profile import Profile

if TYPE_CHECKING:
    from kubesim.lessons.course import CourseProgress

RESTORED = (
    "The step's cluster was stopped, and is running again with your work. `kubesim exercise question` shows the task, "
    "and `kubesim course next` checks it."
)


class ShowsByDefault(click.Group):
    """A group whose command `show` may be left out."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Inserts `show` if the first argument is not a command."""
        is_command = bool(args) and args[0] in (*self.commands, *ctx.help_option_names)
        return super().parse_args(ctx, args if is_command or ctx.resilient_parsing else ["show", *args])


@click.group(
    cls=ShowsByDefault,
    short_help="Follow a course: first class, control plane, CKAD or CKA.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def course() -> None:
    """Follow a course: a sequence of lessons, experiments and exercises. Your progress is saved.

    \b
    Example:
      kubesim course
      kubesim course open
      kubesim course start first-class
      kubesim course next
    """


@course.command()
@click.argument("name", metavar="[NAME]", default="", shell_complete=course_names)
@data_dir_option
@output_option
def show(name: str, home: Path, output: str) -> None:
    """List the courses, or the chapters of one. The word `show` is optional.

    \b
    Example:
      kubesim course show ckad
    """
    from kubesim.lessons.course import overview
    from kubesim.serve.courses.progress import load_progress

    learned = load_progress(home)
    first_open = move_to_step(learned, name).at if name else ""
    courses = {each["name"]: each for each in overview(learned)["courses"]}
    if output == "json":
        print_json(courses[name] if name else list(courses.values()))
        return
    is_under_way = learned.course in ([name] if name else courses)
    if name:
        print_outline(courses[name], learned.at if is_under_way else first_open)
    else:
        rows = [
            (key, hours(each["minutes"]), f"{each['done']}/{each['steps']}", each["title"])
            for key, each in courses.items()
        ]
        print_table(("NAME", "HOURS", "DONE", "TITLE"), rows)
    if is_under_way:
        click.echo(f"\nYou are at {learned.at} in {learned.course}. `kubesim course next` continues.")
    else:
        click.echo(f"\n`kubesim course start {name or next(iter(courses))}` starts the course.")
    if name in ("", "control-plane"):
        click.echo("`kubesim course open` shows the courses in a browser.")


@course.command()
@click.argument("name", metavar="NAME", shell_complete=course_names)
@click.argument("step", metavar="[STEP]", default="")
@click.option("--replace", is_flag=True, help="Replace an unfinished exercise or a sandbox without asking.")
@click.option("--dashboard", "in_dashboard", is_flag=True, help="Take the course in the browser, lessons included.")
@classroom_options
@exercise.exercise_options
def start(
    name: str,
    step: str,
    mqtt: str | None,
    student: str | None,
    profile_name: str,
    home: Path,
    *,
    replace: bool,
    in_dashboard: bool,
) -> None:
    """Start a course at your first unfinished step, or at STEP: the name of a step or the number of a chapter.

    \b
    Example:
      kubesim course start first-class
      kubesim course start control-plane --dashboard
      kubesim course start cka 3
    """
    from kubesim.cli.bus_options import classroom_settings
    from kubesim.lessons.course import is_scenario
    from kubesim.serve.courses.progress import load_progress

    learned = move_to_step(load_progress(home), name, step)
    if mqtt and is_scenario(learned.at):
        raise click.UsageError(f"{learned.at} has no cluster that could join a classroom; specify an exercise as STEP")
    profile = Profile(home, profile_name)
    if in_dashboard and is_scenario(learned.at):
        serve_lesson(profile, learned, replace=replace)
    elif not (replace or mqtt) and is_stopped_at(profile, learned):
        restore_step(profile, learned)
    else:
        start_step(profile, learned, replace=replace, **classroom_settings(mqtt, student))
    if in_dashboard:
        from kubesim.cli.course_pages import open_in_background

        open_in_background(profile, learned)


@course.command("open")
@click.argument("name", metavar="[NAME]", default="", shell_complete=course_names)
@click.option("--url", "only_url", is_flag=True, help="Print the URL instead of opening a browser.")
@click.option("--port", type=click.IntRange(1024, 65535), help="The port on 127.0.0.1 [default: a free one].")
@exercise.exercise_options
def open_(name: str, port: int | None, profile_name: str, home: Path, *, only_url: bool) -> int:
    """Open the home page, or the course NAME, in a browser. The pages are served on this machine until Ctrl-C.

    Practices, exercises and the sandbox run in the profile's cluster. As with `kubesim course start`, kubectl is then
    pointed at it, and an exercise's files are written to the current directory.

    \b
    Example:
      kubesim course open
      kubesim course open first-class --port 8080
    """
    from kubesim.cli.course_pages import open_in_foreground
    from kubesim.serve.courses.progress import load_progress

    if name:
        move_to_step(load_progress(home), name)  # Rejects an unknown course.
    profile = Profile(home, profile_name)
    exercise.refuse_other_clusters(profile)
    with suppress(KeyboardInterrupt):  # It is the regular way to stop the server, and needs no message.
        open_in_foreground(profile, f"course={name}&start" if name else "", only_url=only_url, port=port or 0)
    return INTERRUPTED


@course.command("next")
@click.option("--skip", is_flag=True, help="Continue even if this step is not done. Work in the cluster is lost.")
@exercise.wait_option
@exercise.exercise_options
def next_(profile_name: str, home: Path, seconds: float, *, skip: bool) -> int:
    """Check the current step and continue with the next one. The exit code is 1 if the step is not done yet.

    \b
    Example:
      kubesim course next
      kubesim course next --skip
    """
    from kubesim.lessons.course import is_scenario, read_course
    from kubesim.serve.courses.course import mark_skipped
    from kubesim.serve.courses.progress import load_progress, loaded_step

    profile = Profile(home, profile_name)
    learned = load_progress(home)
    if not learned.course:
        raise ServiceError("no course was started; `kubesim course` lists the courses")
    move_to_step(learned, learned.course)
    loaded = loaded_step(profile)
    steps = read_course(learned.course).steps
    if not skip and loaded == learned.at and profile.pid() and profile.settings().exercise:
        if not finish(profile, seconds):
            return 1
    elif not skip and is_stopped_at(profile, learned):
        restore_step(profile, learned)
        return 0
    elif not skip and learned.at.startswith("experiment/") and learned.at not in learned.done:
        click.echo(f"Not yet: no run has met all goals. `kubesim run {learned.at}` lists the settings.")
        explain_experiment(profile)
        return 1
    elif not skip and learned.at not in learned.done:  # It was interrupted, or its cluster was deleted.
        learned = move_to_step(learned, "", learned.at)
        restart = f"`kubesim course start {learned.course} {learned.at} -p {profile.name} --replace`"
        protect_work(profile, learned.at, restart if learned.at in steps else "--skip")
        start_step(profile, learned, replace=True)
        return 0
    if step := learned.next_step():
        if not skip and (loaded != learned.at or not profile.settings().exercise):
            protect_work(profile, step, "--skip")
        elif skip and loaded == learned.at and is_scenario(step):
            mark_skipped(profile)
        start_step(profile, learned.going("", step), replace=True)
        return 0
    left = len(set(steps) - set(load_progress(home).done))
    back = f" Steps left: {left}; `kubesim course start {learned.course}` opens the first one." if left else ""
    click.echo(f"\nThat was the last step of {learned.course}.{back or ' You have completed all steps.'}")
    return 0


def protect_work(profile: Profile, step: str, override: str) -> None:
    """Asks before a step replaces unfinished work that was not skipped. A scenario replaces nothing."""
    from kubesim.cli.exercise_cluster import ask_before_replacing
    from kubesim.lessons.course import is_scenario
    from kubesim.serve.courses.course import is_skipped

    if not is_scenario(step) and profile.exists() and not is_skipped(profile):
        exercise.refuse_other_clusters(profile)
        ask_before_replacing(profile, override)


def is_stopped_at(profile: Profile, learned: CourseProgress) -> bool:
    """Whether the profile has the stopped cluster of the current step, with unfinished work."""
    from kubesim.serve.courses.progress import loaded_step

    is_unfinished = loaded_step(profile) == learned.at and learned.at not in learned.done
    return is_unfinished and bool(profile.settings().exercise) and profile.pid() is None


def restore_step(profile: Profile, learned: CourseProgress) -> None:
    """Starts the current step's stopped cluster again."""
    from kubesim.cli.exercise_cluster import resume_cluster
    from kubesim.serve.courses.progress import save_position

    resume_cluster(profile)
    save_position(profile.home, learned)
    exercise.print_for_profile(profile, RESTORED)


def move_to_step(learned: CourseProgress, name: str, step: str = "") -> CourseProgress:
    """The progress after moving to another step. Raises ServiceError for an unknown course or step."""
    from kubesim.lessons.scenario import ScenarioError

    try:
        return learned.going(name, step)
    except ScenarioError as error:
        raise ServiceError(str(error)) from None


def start_step(profile: Profile, learned: CourseProgress, *, replace: bool, **classroom: str) -> None:
    """Runs a lesson or an experiment, or starts the cluster of an exercise."""
    from kubesim.cli.exercise_texts import print_prose
    from kubesim.cli.run import run
    from kubesim.lessons.course import file_of, read_course
    from kubesim.serve.courses.progress import save_position

    for number, chapter in enumerate(read_course(learned.course).chapters, 1):
        if learned.at in chapter.steps:
            place = chapter.steps.index(learned.at)
            click.secho(f"\n{number}. {chapter.title} (step {place + 1} of {len(chapter.steps)})", bold=True)
            if chapter.about and not place:
                print_prose(chapter.about)
            click.echo()
    kind, _, name = learned.at.partition("/")
    if kind == "lesson":
        save_position(profile.home, learned)
        click.get_current_context().invoke(run, scenario=name)
        mark_step_done(profile.home, learned.at)
        exercise.print_for_profile(profile, "\n`kubesim course next` continues.")
        return
    if kind == "experiment":
        save_position(profile.home, learned)
        click.get_current_context().invoke(run, scenario=learned.at)
        explain_experiment(profile)
        return
    exercise.open_exercise(profile, exercise.exercise_named(str(file_of(learned.at))), replace=replace, **classroom)
    save_position(profile.home, learned)
    exercise.print_for_profile(
        profile, "\n`kubesim course next` checks your work and continues; `kubesim exercise hint` gives a hint."
    )
    exercise.print_for_profile(profile, "`kubesim dashboard` shows these instructions next to the cluster.")


def explain_experiment(profile: Profile) -> None:
    """Says how to continue from an experiment."""
    click.echo()
    if profile.home != home_of_environment():
        click.echo(f"Set KUBESIM_HOME to {profile.home}, so that `kubesim run` stores your progress there.")
    exercise.print_for_profile(profile, "`kubesim course open` shows the experiment in a browser, with charts.")
    exercise.print_for_profile(
        profile, "When all goals are met, `kubesim course next` continues; `--skip` does so now."
    )


def serve_lesson(profile: Profile, learned: CourseProgress, *, replace: bool) -> None:
    """Starts a cluster that runs the current lesson or experiment live, for kubectl and `kubesim dashboard`."""
    from kubesim.cli.exercise_cluster import begin_lesson
    from kubesim.serve.courses.progress import save_position

    exercise.confirm_replacement(profile, replace=replace)
    begin_lesson(profile, learned.at, Path.cwd())
    save_position(profile.home, learned)


def finish(profile: Profile, seconds: float) -> bool:
    """Checks a profile's exercise. If it is solved, prints the explanation and asks its questions."""
    from kubesim.cli.exercise_texts import print_prose
    from kubesim.cli.timeline import Quiz, Timeline
    from kubesim.lessons.exercise import load_exercise

    goals, solved = exercise.check_goals(profile, seconds)
    exercise.print_goals(goals)
    if not solved:
        way = "reset` restarts the exercise" if any(goal["lost"] for goal in goals) else "hint` gives a hint"
        exercise.print_for_profile(profile, f"Not yet. `kubesim exercise {way}; `kubesim course next --skip` skips it.")
        exercise.print_other_causes(profile, goals, seconds)
        return False
    spec = load_exercise(Path(profile.settings().exercise)).spec
    click.echo()
    print_prose(spec.because)
    for question in spec.ask:
        if sys.stdin.isatty() and sys.stdout.isatty():
            Quiz(Timeline(sys.stdout)).ask(question)
        else:
            click.echo()
            print_prose(f"{question.question} {question.reply('').text}")
    return True


def print_outline(outline: dict[str, Any], at: str) -> None:
    """Prints the chapters of a course with their durations and steps."""
    from kubesim.cli.exercise_texts import print_prose

    click.secho(outline["title"], bold=True)
    print_prose(" ".join([outline["about"], *outline["assumes"]]))
    width = max(len(step["id"]) for chapter in outline["chapters"] for step in chapter["steps"])
    minutes = 0
    for number, chapter in enumerate(outline["chapters"], 1):
        click.secho(f"\n{number}. {chapter['title']} ({chapter['minutes']} minutes, from {hours(minutes)})", bold=True)
        minutes += chapter["minutes"]
        for step in chapter["steps"]:
            click.echo(step_line(step, f"{step['id']:<{width}}", is_at=step["id"] == at))


def hours(minutes: int) -> str:
    """Formats minutes as hours, such as `1:05`."""
    return f"{minutes // 60}:{minutes % 60:02}"
