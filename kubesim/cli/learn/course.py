"""`kubesim course`: guides a student through a sequence of lessons, experiments and exercises."""

import shlex
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
import msgspec

from kubesim.cli.learn import course_check, exercise
from kubesim.cli.main import INTERRUPTED
from kubesim.cli.shared.built_in_names import note_ignored_directory
from kubesim.cli.shared.completion_items import course_names
from kubesim.cli.shared.script_option import allow_scripts_option
from kubesim.cli.shared.service_options import classroom_options, data_dir_option, output_option
from kubesim.cli.visible import visible
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.home import current_course_directory, home_of_environment, progress_folder
from kubesim.serve.profiles.profile import Profile

if TYPE_CHECKING:
    from kubesim.lessons.course import CourseProgress

HOW_TO_CONTINUE = "`kubesim exercise question` shows the task, and `kubesim course next` checks it."
RESTORED = f"The step's cluster was stopped, and is running again with your work. {HOW_TO_CONTINUE}"
STILL_RUNNING = f"The step's cluster is still running with your work. {HOW_TO_CONTINUE}"
# What the page of a step shows, and when the step is done.
ON_A_PAGE = {
    "experiment": ("the experiment in a browser, with charts", "all goals are met"),
    "drill": ("the drill in a browser, with figures", "all levels are complete"),
}


class ShowsByDefault(click.Group):
    """A group whose command `show` may be left out."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Inserts `show` if the first argument is not a command."""
        is_command = bool(args) and args[0] in (*self.commands, *ctx.help_option_names)
        return super().parse_args(ctx, args if is_command or ctx.resilient_parsing else ["show", *args])


@click.group(
    cls=ShowsByDefault,
    short_help="Follow a course: a built-in one, or your teacher's.",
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


course.add_command(course_check.check)


@course.command()
@click.argument("name", metavar="[NAME_OR_DIRECTORY]", default="", shell_complete=course_names)
@data_dir_option
@output_option
def show(name: str, home: Path, output: str) -> None:
    """List the courses, or the chapters of a built-in course or a teacher's directory. The word `show` is optional.

    \b
    Example:
      kubesim course show ckad
      kubesim course show ./my-course
    """
    from kubesim.cli.learn.course_outline import print_course, print_courses

    if name:
        print_course(home, progress_in(home, name), output)
    else:
        print_courses(home, output)


@course.command()
@click.argument("name", metavar="NAME_OR_DIRECTORY", shell_complete=course_names)
@click.argument("step", metavar="[STEP]", default="")
@click.option("--replace", is_flag=True, help="Replace an unfinished exercise or a sandbox without asking.")
@click.option("--dashboard", "in_dashboard", is_flag=True, help="Take the course in the browser, lessons included.")
@classroom_options
@exercise.exercise_options
@allow_scripts_option
def start(
    name: str,
    step: str,
    mqtt: str | None,
    student: str | None,
    profile_name: str,
    home: Path,
    *,
    mqtt_trace: bool | None,
    replace: bool,
    in_dashboard: bool,
) -> None:
    """Start a course at your first unfinished step, or at STEP: the name of a step or the number of a chapter.

    \b
    Example:
      kubesim course start first-class
      kubesim course start control-plane --dashboard
      kubesim course start cka 3
      kubesim course start ./my-course
    """
    from kubesim.cli.shared.bus_options import classroom_settings
    from kubesim.lessons.course import is_scenario
    from kubesim.serve.courses.progress import load_progress

    learned = with_consent(progress_in(home, name, step))
    if mqtt and is_scenario(learned.at):
        raise click.UsageError(f"{learned.at} has no cluster that could join a classroom; specify an exercise as STEP")
    profile = Profile(home, profile_name)
    changes_course = current_course_directory(home) != learned.catalog.directory
    changes_course |= load_progress(home, learned.catalog).course != learned.course
    can_continue = has_work_at(profile, learned) and (changes_course or in_dashboard or profile.pid() is None)
    if in_dashboard and is_scenario(learned.at):
        serve_lesson(profile, learned, replace=replace)
    elif can_continue and not (replace or mqtt):
        continue_step(profile, learned)
    else:
        start_step(profile, learned, replace=replace, **classroom_settings(mqtt, student, has_trace=bool(mqtt_trace)))
    if in_dashboard:
        from kubesim.cli.learn.course_pages import open_in_background

        open_in_background(profile, learned)


@course.command("open")
@click.argument("name", metavar="[NAME_OR_DIRECTORY]", default="", shell_complete=course_names)
@click.option("--url", "only_url", is_flag=True, help="Print the URL instead of opening a browser.")
@click.option(
    "--port",
    type=click.IntRange(1024, 65535),
    help="The port on 127.0.0.1 [default: the previous port, or a free one].",
)
@click.option("--untrusted", is_flag=True, help="Reject a course that uses Python or files outside its directory.")
@click.option("--review", is_flag=True, help="Open the course's last page, which asks missed questions again.")
@exercise.exercise_options
@allow_scripts_option
def open_(
    name: str, port: int | None, profile_name: str, home: Path, *, only_url: bool, untrusted: bool, review: bool
) -> int:
    """Open the home page, or a course, in a browser. The pages are served on this machine until Ctrl-C.

    Practices, exercises and the sandbox run in the profile's cluster. As with `kubesim course start`, kubectl is then
    pointed at it, and an exercise's files are written to the current directory.

    For a course in a directory, reloading a page shows your edits, or their errors with the file and line.

    \b
    Example:
      kubesim course open
      kubesim course open first-class --port 8080
      kubesim course open ./my-course
    """
    from kubesim.cli.learn.course_pages import open_in_foreground
    from kubesim.lessons.course import CourseProgress

    if review and not name:
        raise click.UsageError("--review requires the name or the directory of a course")
    learned = with_consent(progress_in(home, name), refuses=untrusted) if name else CourseProgress()
    page = "end" if review else "start"
    query = f"course={learned.course}&{page}" if name else ""
    profile = Profile(home, profile_name)
    exercise.refuse_other_clusters(profile)
    with suppress(KeyboardInterrupt):  # It is the regular way to stop the server, and needs no message.
        open_in_foreground(profile, learned.catalog, query, only_url=only_url, port=port or 0)
    return INTERRUPTED


@course.command("next")
@click.option("--skip", is_flag=True, help="Continue even if this step is not done. Work in the cluster is lost.")
@exercise.wait_option
@exercise.exercise_options
@allow_scripts_option
def next_(profile_name: str, home: Path, seconds: float, *, skip: bool) -> int:
    """Check the current step and continue with the next one. The exit code is 1 if the step is not done yet.

    \b
    Example:
      kubesim course next
      kubesim course next --skip
    """
    from kubesim.lessons.course import is_scenario
    from kubesim.serve.courses.course import mark_skipped
    from kubesim.serve.courses.progress import current_catalog, is_loaded, load_progress

    profile = Profile(home, profile_name)
    with as_service_error():
        catalog = current_catalog(home)
        learned = load_progress(home, catalog)
        if not learned.course:
            raise ServiceError("no course was started; `kubesim course` lists the courses")
        steps = catalog.read_course(learned.course).steps
    learned = with_consent(learned)
    start_command = f"kubesim course start {catalog.argument_for(learned.course)}"
    has_cluster = is_loaded(profile, catalog, learned.at)
    is_open = bool(learned.at) and not has_shown_solution(home, learned)  # The teacher may have removed the step.
    must_finish = is_open and not skip
    if must_finish and has_cluster and profile.pid() and profile.settings().exercise:
        if not finish(profile, catalog.file_of(learned.at), seconds):
            return 1
    elif must_finish and has_work_at(profile, learned):
        continue_step(profile, learned)
        return 0
    elif must_finish and learned.at.startswith("experiment/") and learned.at not in learned.done:
        command = shlex.join(["kubesim", "run", scenario_argument(learned)])
        click.echo(f"Not yet: you have not found settings that meet all goals. `{command}` lists the settings.")
        explain_page(profile, learned)
        return 1
    elif must_finish and learned.at.startswith("drill/") and learned.at not in learned.done:
        command = shlex.join(["kubesim", "run", scenario_argument(learned)])
        click.echo(f"Not yet: a level is still open. `{command}` continues the drill.")
        explain_page(profile, learned)
        return 1
    elif must_finish and learned.at not in learned.done:  # It was interrupted, or its cluster was deleted.
        with as_service_error():
            learned = learned.going("", learned.at)
        restart = f"`{start_command} {learned.at} -p {profile.name} --replace`"
        protect_work(profile, learned.at, restart if learned.at in steps else "--skip")
        start_step(profile, learned, replace=True)
        return 0
    if step := learned.next_step():
        if not skip and not (has_cluster and profile.settings().exercise):
            protect_work(profile, step, "--skip")
        elif skip and has_cluster and is_scenario(step):
            mark_skipped(profile)
        start_step(profile, learned.going("", step), replace=True)
        return 0
    print_end(profile, learned, steps)
    return 0


def print_end(profile: Profile, learned: CourseProgress, steps: Sequence[str]) -> None:
    """Says what remains after the last step: unfinished steps, and questions to review."""
    from kubesim.cli.shared.quiz import MISSED
    from kubesim.serve.courses.progress import load_progress
    from kubesim.serve.profiles.results import SKIPPED, results_in

    argument = learned.catalog.argument_for(learned.course)
    left = len(set(steps) - set(load_progress(profile.home, learned.catalog).done))
    back = f" Steps left: {left}; `kubesim course start {argument}` opens the first one." if left else ""
    click.echo(f"\nThat was the last step of {learned.course}.{back or ' You have completed all steps.'}")
    lessons = {step for step in steps if step.startswith("lesson/")}
    results = results_in(progress_folder(profile.home, learned.catalog.name))
    if any(each.step in lessons and each.value in (MISSED, SKIPPED) for each in results):
        command = f"kubesim course open {argument} --review"
        exercise.print_for_profile(profile, f"`{command}` asks your missed and skipped questions again, in a browser.")


def has_shown_solution(home: Path, learned: CourseProgress) -> bool:
    """Whether the page has shown a solution of the current step."""
    from kubesim.serve.profiles.results import Result, results_in

    return Result(learned.at, "solution", "shown") in results_in(progress_folder(home, learned.catalog.name))


def protect_work(profile: Profile, step: str, override: str) -> None:
    """Asks before a step replaces unfinished work that was not skipped. A scenario replaces nothing."""
    from kubesim.cli.learn.exercise_cluster import ask_before_replacing
    from kubesim.lessons.course import is_scenario
    from kubesim.serve.courses.course import is_skipped

    if not is_scenario(step) and profile.exists() and not is_skipped(profile):
        exercise.refuse_other_clusters(profile)
        ask_before_replacing(profile, override)


def has_work_at(profile: Profile, learned: CourseProgress) -> bool:
    """Whether the profile has the cluster of the current step, with unfinished work."""
    from kubesim.serve.courses.progress import is_loaded
    from kubesim.serve.courses.step_files import has_failed_to_start

    is_unfinished = is_loaded(profile, learned.catalog, learned.at) and learned.at not in learned.done
    return is_unfinished and bool(profile.settings().exercise) and not has_failed_to_start(profile.settings())


def continue_step(profile: Profile, learned: CourseProgress) -> None:
    """Returns to the current step's cluster, and starts it if it is stopped."""
    from kubesim.cli.learn.exercise_cluster import resume_cluster
    from kubesim.serve.courses.progress import save_position
    from kubesim.serve.courses.step_files import update_consent

    update_consent(profile, learned.catalog)
    is_stopped = profile.pid() is None
    if is_stopped:
        resume_cluster(profile)
    save_position(profile.home, learned)
    exercise.print_for_profile(profile, RESTORED if is_stopped else STILL_RUNNING)


@contextmanager
def as_service_error() -> Iterator[None]:
    """Reports an invalid or unknown course or step as the other errors of these commands."""
    from kubesim.scenario import ScenarioError

    try:
        yield
    except ScenarioError as error:
        raise ServiceError(str(error)) from None


def progress_in(home: Path, name_or_directory: str, step: str = "") -> CourseProgress:
    """The student's progress in a course, moved to `step` or to the first unfinished one."""
    from kubesim.lessons.course import find_course
    from kubesim.serve.courses.progress import load_progress

    with as_service_error():
        catalog, name = find_course(name_or_directory)
        note_ignored_directory(name_or_directory, catalog.courses()[name])
        return load_progress(home, catalog).going(name, step)


def with_consent(learned: CourseProgress, *, refuses: bool = False) -> CourseProgress:
    """Asks once about a teacher's course, because its pages and its clusters cannot ask."""
    from kubesim.cli.shared.trust import with_course_consent

    with as_service_error():
        return msgspec.structs.replace(learned, catalog=with_course_consent(learned.catalog, refuses=refuses))


def scenario_argument(learned: CourseProgress) -> str:
    """How `kubesim run` names the current scenario."""
    from kubesim.lessons.course.catalog import short_path

    own = learned.catalog.own().get(learned.at)
    return short_path(own.parent) if own else learned.at


def start_step(profile: Profile, learned: CourseProgress, *, replace: bool, **classroom: Any) -> None:
    """Runs a scenario, or starts the cluster of an exercise."""
    from kubesim.cli.learn.run import run
    from kubesim.cli.shared.prose import print_prose
    from kubesim.serve.courses.progress import course_step, mark_done, save_position

    catalog = learned.catalog
    for number, chapter in enumerate(catalog.read_course(learned.course).chapters, 1):
        if learned.at in chapter.steps:
            place = chapter.steps.index(learned.at)
            click.secho(f"\n{number}. {visible(chapter.title)} (step {place + 1} of {len(chapter.steps)})", bold=True)
            if chapter.about and not place:
                print_prose(chapter.about)
            click.echo()
    kind = learned.at.partition("/")[0]
    if kind == "lesson":
        save_position(profile.home, learned)
        click.get_current_context().invoke(run, scenario=scenario_argument(learned))
        mark_done(profile.home, catalog, learned.at)
        exercise.print_for_profile(profile, "\n`kubesim course next` continues.")
        return
    if kind in ON_A_PAGE:
        save_position(profile.home, learned)
        click.get_current_context().invoke(run, scenario=scenario_argument(learned))
        explain_page(profile, learned)
        return
    if learned.at in catalog.own():  # If the teacher's exercise cannot be started, `next --skip` must get past it.
        exercise.confirm_replacement(profile, replace=replace)
        replace = True
        save_position(profile.home, learned)
    found = exercise.exercise_named(str(catalog.file_of(learned.at)))
    exercise.open_exercise(profile, found, course_step(catalog, learned.at), replace=replace, **classroom)
    save_position(profile.home, learned)
    exercise.print_for_profile(
        profile, "\n`kubesim course next` checks your work and continues; `kubesim exercise hint` gives a hint."
    )
    exercise.print_for_profile(profile, "`kubesim dashboard` shows these instructions next to the cluster.")


def explain_page(profile: Profile, learned: CourseProgress) -> None:
    """Says how to continue from an experiment or a drill, which the last run may have completed."""
    from kubesim.serve.courses.progress import load_progress

    shown, condition = ON_A_PAGE[learned.at.partition("/")[0]]
    click.echo()
    if profile.home != home_of_environment():
        click.echo(f"Set KUBESIM_HOME to {profile.home}, so that `kubesim run` stores your progress there.")
    command = "kubesim course open"
    if learned.catalog.directory:
        command += f" {learned.catalog.argument_for(learned.course)}"
    exercise.print_for_profile(profile, f"`{command}` shows {shown}.")
    if learned.at in load_progress(profile.home, learned.catalog).done:
        exercise.print_for_profile(profile, "This step is done. `kubesim course next` continues.")
    else:
        exercise.print_for_profile(profile, f"When {condition}, `kubesim course next` continues; `--skip` does so now.")


def serve_lesson(profile: Profile, learned: CourseProgress, *, replace: bool) -> None:
    """Starts a cluster that runs the current lesson or experiment live, for kubectl and `kubesim dashboard`."""
    from kubesim.cli.learn.exercise_cluster import begin_lesson
    from kubesim.cli.shared.trust import load_with_consent
    from kubesim.serve.courses.progress import save_position

    with as_service_error():
        load_with_consent(scenario_argument(learned), needs_steps=False)
    exercise.confirm_replacement(profile, replace=replace)
    begin_lesson(profile, learned.catalog, learned.at, Path.cwd())
    save_position(profile.home, learned)


def finish(profile: Profile, path: Path, seconds: float) -> bool:
    """Checks a profile's exercise. If no goal is missed, prints the explanation and asks the questions in `path`."""
    from kubesim.cli.shared.prose import print_prose
    from kubesim.cli.shared.quiz import Quiz
    from kubesim.cli.shared.timeline import Timeline
    from kubesim.cli.shared.trust import consent_for
    from kubesim.lessons.exercise import load_exercise
    from kubesim.lessons.exercise.results import is_missed

    goals = exercise.check_goals(profile, seconds)
    exercise.print_goals(goals)
    if any(map(is_missed, goals)):
        way = "reset` restarts the exercise" if any(goal["lost"] for goal in goals) else "hint` gives a hint"
        exercise.print_for_profile(profile, f"Not yet. `kubesim exercise {way}; `kubesim course next --skip` skips it.")
        if not any(goal.get("temporary") for goal in goals):
            exercise.print_other_causes(profile, goals, seconds)
        return False
    with as_service_error():
        spec = load_exercise(path, consent_for(path)).spec
    click.echo()
    print_prose(spec.because)
    for question in spec.ask:
        if sys.stdin.isatty() and sys.stdout.isatty():
            Quiz(Timeline(sys.stdout)).ask(question)
        else:
            click.echo()
            print_prose(f"{question.question} {question.reply('').text}")
    return True
