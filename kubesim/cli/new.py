"""`kubesim new`: a folder that works, to be changed into one's own."""

from __future__ import annotations

import io
import re
from pathlib import Path

import click

from kubesim.cli.schema import with_schema
from kubesim.cli.service_options import Command

NAME = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?")
HEAD = """\
apiVersion: kubesim.dev/v1alpha1
kind: {kind}
metadata:
  name: "{name}"
spec:
"""
START = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
        - name: web
          image: nginx:1.27
"""
EXERCISE = """\
  title: Half of the web is missing
  question: |
    "There should be four Pods of web, and I see two. Can you help?"
  cluster:
    nodes: 2
  until: 1m  # How old the cluster is when the student gets it.
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true  # The goals must also hold in a copy of the cluster whose Pods are replaced.
  expect:
    - say: Four Pods of web are available
      now:
        get: deployment/web
        where: {status.availableReplicas: 4}
    - say: At least two of them were available all the while
      always:
        get: deployment/web
        where: {status.availableReplicas: {atLeast: 2}}
  hints:
    - Who decides how many Pods there are?
    - "`kubectl scale` changes the number in a Deployment."
  solution: scale deployment/web --replicas=4
  because: A Deployment keeps as many Pods as its field replicas says.
  otherSolutions:  # Students find other ways. The goals must take them …
    - say: The manifest is changed
      run: "sed 's/replicas: 2/replicas: 4/' start.yaml | kubectl apply -f -"
    - say: One Pod at a time
      run: [kubectl scale deployment/web --replicas=3, kubectl scale deployment/web --replicas=4]
  mistakes:  # … and refuse these.
    - say: Two Pods that nothing replaces
      run: kubectl run a --image=nginx --labels=app=web && kubectl run b --image=nginx --labels=app=web
      misses: Four Pods
    - say: The Deployment is made anew
      run: [kubectl delete deployment web, kubectl create deployment web --image=nginx --replicas=4]
      misses: At least two
"""
SCENARIO = """\
  title: A Pod is deleted, and another one comes
  about: |
    What a class reads before it sees the run.
  cluster:
    nodes: 2
  until: 1m
  steps:
    - at: 0s
      say: Two web servers.
      kubectl: apply -f start.yaml
    - at: 30s
      say: All of them are deleted.
      ask:
        - question: What happens?
          choices:
            - {text: The web is gone, say: The Deployment still wants two Pods.}
            - {text: Two new Pods come, right: true}
        - question: Which object has made the new Pods?
          after: 10s
          accept: [ReplicaSet]
          answer: The ReplicaSet of the Deployment.
      kubectl: delete pods -l app=web
  expect:
    - say: In the end there are two again
      inTheEnd:
        get: deployment/web
        where: {status.availableReplicas: 2}
"""
LESSON = """\
# A Pod is deleted, and another one comes

    kubesim run {name}

## What to look for

- The new Pods have other names than the old ones.

## Questions

1. How do you get rid of these Pods for good?

The answers are in [answers.md](answers.md).
"""
ANSWERS = """\
# Answers: A Pod is deleted, and another one comes

1. Scale the Deployment to 0, or delete it.
"""


@click.group(
    short_help="Create a scenario or an exercise from a template.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def new() -> None:
    """Make a folder with a small scenario or exercise that works. Change it into your own.

    \b
    Example:
      kubesim new exercise broken-shop
      kubesim exercise test broken-shop
    """


def folder_argument(command: Command) -> Command:
    """Adds FOLDER, whose last part is the name. In the library a number stands before it: 71-mine."""
    return click.argument("folder", metavar="FOLDER", type=click.Path(path_type=Path))(command)


@new.command()
@folder_argument
def exercise(folder: Path) -> None:
    """Make an exercise: a broken start, goals, hints, a solution, and other repairs to try the goals with.

    \b
    Example:
      kubesim new exercise broken-shop
    """
    name = name_of(folder)
    write(folder, {**with_schema("exercise", HEAD.format(kind="Exercise", name=name) + EXERCISE), "start.yaml": START})
    click.echo(f"{folder / 'exercise.yaml'}: change it; `kubesim exercise test {folder}` tries it")


@new.command()
@folder_argument
def scenario(folder: Path) -> None:
    """Make a scenario: steps at their times, questions, what must come true, and the texts of its lesson.

    \b
    Example:
      kubesim new scenario my-lesson
    """
    name = name_of(folder)
    write(folder, {**with_schema("scenario", HEAD.format(kind="Scenario", name=name) + SCENARIO), "start.yaml": START})
    write(folder, {"lesson.md": LESSON.format(name=name), "answers.md": ANSWERS, "narration.txt": narration(folder)})
    click.echo(f"{folder / 'scenario.yaml'}: change it; `kubesim run {folder}` plays it")


def name_of(folder: Path) -> str:
    """The name for what is made in a folder. The folder must be empty, so that nothing that is there is touched."""
    name = folder.resolve().name.lstrip("0123456789").removeprefix("-")
    if not NAME.fullmatch(name):
        raise click.UsageError(f'"{folder.name}" cannot be its name: use lower case letters, digits and "-"')
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise click.ClickException(f"{folder} is not empty; choose a new folder")
    return name


def narration(folder: Path) -> str:
    """What the scenario tells. The tests of the library compare every run with this file."""
    from kubesim.cli.timeline import Timeline
    from kubesim.lessons.scenario import load_scenario, run_scenario
    from kubesim.sim import run

    loaded, told = load_scenario(folder / "scenario.yaml"), io.StringIO()
    timeline = Timeline(told)
    timeline.title(loaded.scenario, loaded.scenario.spec.seed)
    run(lambda: run_scenario(loaded, timeline.show_line))
    return told.getvalue()


def write(folder: Path, files: dict[str, str]) -> None:
    """Writes files by name."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            (folder / name).write_text(text, encoding="utf-8")
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error.strerror})") from None
