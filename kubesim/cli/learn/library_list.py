"""Lists lessons, experiments and exercises by topic and level, and marks the completed ones."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import click

from kubesim.cli.shared.service_options import Command, data_dir_option, output_option, print_json
from kubesim.cli.visible import visible


def list_options(command: Command) -> Command:
    """Adds --topic, --search, --data-dir and --output."""
    topic = click.option("--topic", metavar="TOPIC", default="", help="List only this topic, such as storage.")
    search = click.option(
        "--search", metavar="WORDS", default="", help="Search the tags, titles and names for these words."
    )
    return topic(search(data_dir_option(output_option(command))))


def print_library(
    kinds: tuple[str, ...],
    topic: str,
    search: str,
    home: Path,
    output: str,
    more: Callable[[Path], Mapping[str, Any]] = lambda _: {},
    told: str = "",
) -> None:
    """Lists the steps of these kinds. In JSON they keep their numeric order, and have the fields from `more`.

    `told` names the field that is shown instead of the title.
    """
    from kubesim.lessons.course import LIBRARY, matches_search, outline
    from kubesim.serve.courses.done import steps_done

    files = LIBRARY.files()
    all_topics = outline.topics()
    all_items = outline.list_items(files, all_topics, steps_done(home, LIBRARY))
    topics = {each["name"]: each for each in outline.group_by_topic(all_items, all_topics)}
    if topic and topic not in topics:
        from kubesim.kubectl.command import unknown

        problem = unknown(f'topic "{topic}"', topic, list(topics))
        raise click.UsageError(problem if problem.endswith("?") else f"{problem}; the topics are: {', '.join(topics)}")
    chosen = [topic] if topic else list(topics)
    items = {item["id"]: item for name in chosen for item in topics[name]["items"] if item["kind"] in kinds}
    items = {step: item for step, item in items.items() if matches_search(item, search)}
    if output == "json":
        print_json([{**items[step], **more(files[step])} for step in files if step in items])
        return
    if search and not items:
        click.echo(f'No {kinds[0]} matches "{search}". Try a Kubernetes term, such as RBAC, PDB or CrashLoopBackOff.')
        return
    for item in items.values():
        if item["kind"] != kinds[0]:
            item["title"] = f"{item['kind'].capitalize()}: {item['title']}"
    if search:  # Otherwise tags are hidden, because those of an exercise can reveal its cause.
        items = {
            step: {**item, "title": f"{item['title']} [{', '.join(item['tags'])}]"} for step, item in items.items()
        }
    if told:
        items = {step: {**item, "title": more(files[step])[told]} for step, item in items.items()}
    width = max((len(item["name"]) for item in items.values()), default=0)
    for name in chosen:
        if lines := [step_line(item, f"{item['name']:<{width}}") for item in items.values() if item["topic"] == name]:
            click.echo("\n".join([f"{click.style(topics[name]['title'], bold=True)} ({name})", *lines, ""]))
    done = sum(item["done"] for item in items.values())
    click.echo(f"{done} of {len(items)} done. `kubesim course` lists the guided courses.")


def step_line(item: Mapping[str, Any], name: str, *, is_at: bool = False) -> str:
    """A step with its tick, level and title."""
    from kubesim.lessons.course import LEVELS

    mark = click.style("✔", fg="green") if item["done"] else " "
    level = click.style(f"{LEVELS.get(item['level'], ''):<6}", dim=True)
    return f"{'→' if is_at else ' '}{mark} {name}  {level}  {visible(item['title'])}"
