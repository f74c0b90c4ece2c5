"""The output of `kubesim course show`."""

from pathlib import Path
from typing import Any

import click

from kubesim.cli.learn.library_list import step_line
from kubesim.cli.shared.prose import print_prose
from kubesim.cli.shared.service_options import print_json, print_table
from kubesim.cli.visible import visible
from kubesim.lessons.course import Catalog, CourseProgress, overview
from kubesim.scenario import ScenarioError
from kubesim.serve.courses.progress import current_catalog, load_progress
from kubesim.serve.profiles.home import current_course_directory


def print_courses(home: Path, output: str) -> None:
    """Lists the built-in courses, and the teacher's course that the student is taking."""
    learned = load_progress(home)
    outlines = {each["name"]: each for each in overview(learned)["courses"]}
    if current_course_directory(home):
        try:
            learned = load_progress(home, current_catalog(home))
            outlines[learned.catalog.argument_for(learned.course)] = overview(learned)["courses"][0]
        except ScenarioError as error:
            learned = CourseProgress()
            click.echo(visible(f"Warning: {error}"), err=True)
    if output == "json":
        print_json(list(outlines.values()))
        return
    rows = [
        (name, hours(each["minutes"]), f"{each['done']}/{each['steps']}", each["title"])
        for name, each in outlines.items()
    ]
    print_table(("NAME", "HOURS", "DONE", "TITLE"), rows)
    if learned.course in learned.catalog.courses():
        print_position(learned)
    else:
        click.echo(f"\n`kubesim course start {next(iter(outlines))}` starts the course.")
    print_open_command(learned.catalog)


def print_course(home: Path, start: CourseProgress, output: str) -> None:
    """Prints one course. `start` is the progress at its first unfinished step."""
    catalog = start.catalog
    outline = next(each for each in overview(start)["courses"] if each["name"] == start.course)
    if output == "json":
        print_json(outline)
        return
    argument = visible(catalog.argument_for(start.course))
    learned = load_progress(home, catalog)
    if learned.course == start.course and current_course_directory(home) == catalog.directory:
        print_outline(outline, learned.at or start.at)
        print_position(learned)
    else:
        print_outline(outline, start.at)
        click.echo(f"\n`kubesim course start {argument}` starts the course.")
    if catalog.directory or start.course == "control-plane":
        print_open_command(catalog)


def print_open_command(catalog: Catalog) -> None:
    """Says how to open a teacher's course, or the built-in ones, in a browser."""
    if catalog.directory:
        click.echo(visible(f"`kubesim course open {catalog.argument_for(catalog.name)}` shows it in a browser."))
    else:
        click.echo("`kubesim course open` shows the courses in a browser.")


def print_position(learned: CourseProgress) -> None:
    """Says where the student is in the current course."""
    if set(learned.catalog.read_course(learned.course).steps) <= set(learned.done):
        click.echo(f"\nYou have completed all steps of {learned.course}.")
        return
    position = f"You are at {learned.at} in" if learned.at else "Your last step is no longer part of"
    click.echo(f"\n{position} {learned.course}. `kubesim course next` continues.")


def print_outline(outline: dict[str, Any], at: str) -> None:
    """Prints the chapters of a course with their durations and steps."""
    click.secho(visible(outline["title"]), bold=True)
    print_prose(" ".join([outline["about"], *outline["assumes"]]))
    width = max(len(step["id"]) for chapter in outline["chapters"] for step in chapter["steps"])
    minutes = 0
    for number, chapter in enumerate(outline["chapters"], 1):
        title = visible(chapter["title"])
        click.secho(f"\n{number}. {title} ({chapter['minutes']} minutes, from {hours(minutes)})", bold=True)
        minutes += chapter["minutes"]
        for step in chapter["steps"]:
            click.echo(step_line(step, f"{step['id']:<{width}}", is_at=step["id"] == at))


def hours(minutes: int) -> str:
    """Formats minutes as hours, such as `1:05`."""
    return f"{minutes // 60}:{minutes % 60:02}"
