"""`kubesim new`: creates a working scenario, exercise or Gradescope autograder from a template."""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path

import click

from kubesim.cli.schema import with_schema
from kubesim.cli.service_options import Command
from kubesim.system.processes import quote_path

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
  title: A Deployment has too few replicas
  question: |
    "The web Deployment should have four Pods, but I only see two. Can you help?"
  cluster:
    nodes: 2
  until: 1m  # How old the cluster is when the student gets it.
  steps:
    - kubectl: apply -f start.yaml
  checkDurability: true  # The goals must also hold in a copy of the cluster whose Pods are replaced.
  expect:
    - say: Four web Pods are available
      now:
        get: deployment/web
        where: {status.availableReplicas: 4}
    - say: At least two of them were available at all times
      always:
        get: deployment/web
        where: {status.availableReplicas: {atLeast: 2}}
  hints:
    - Which field sets the number of Pods?
    - "`kubectl scale` changes the replica count of a Deployment."
  solution: scale deployment/web --replicas=4
  because: A Deployment keeps spec.replicas Pods running.
  otherSolutions:  # Students find other solutions. The goals must accept these …
    - say: The manifest is changed
      run: "sed 's/replicas: 2/replicas: 4/' start.yaml | kubectl apply -f -"
    - say: One Pod at a time
      run: [kubectl scale deployment/web --replicas=3, kubectl scale deployment/web --replicas=4]
  mistakes:  # … and reject these.
    - say: Two bare Pods without a controller
      run: kubectl run a --image=nginx --labels=app=web && kubectl run b --image=nginx --labels=app=web
      misses: Four web Pods
    - say: The Deployment is deleted and recreated
      run: [kubectl delete deployment web, kubectl create deployment web --image=nginx --replicas=4]
      misses: At least two
"""
SCENARIO = """\
  title: A ReplicaSet replaces deleted Pods
  about: A Deployment keeps its number of Pods, even if a user deletes them.
  cluster:
    nodes: 2
  until: 1m  # The length of the run, in virtual time.
  steps:  # A step does something to the cluster. Its stops explain the result, one for each press of Next.
    - at: 0s
      kubectl: apply -f start.yaml
      stops:
        - see: deployment.complete  # The moment to stop at. `kubesim narrate DIRECTORY --moments` lists them all.
          figure: cluster  # The figure of this stop and the following ones.
          mark: deployment/web  # What the figure highlights; by default, the moment's object.
          title: A Deployment
          say: The **Deployment** {name} runs {replicas:#Pod}.  # The run fills in the values in braces.
    - at: 30s
      kubectl: delete pods -l app=web
      stops:
        - see: deleted pod
          all: true  # Stops at the last such moment of the step, and {pods} lists them all.
          title: Deletion
          say: The user deletes {pods:?Pod|Pods} {pods}.  # `?` chooses the singular or the plural.
          ask:  # The reader predicts the next stop.
            question: What happens next?
            choices:
              - text: The Deployment stays without Pods
                say: Deleting a Pod does not change the desired number of replicas.  # The feedback on this choice.
              - text: New Pods are created
                right: true
        - see: created pod
          all: true
          title: Replacement
          say: The **ReplicaSet** controller finds too few Pods, and creates {pods:?Pod|Pods} {pods}.
          note: A Deployment manages its Pods through a ReplicaSet.  # Smaller text below the sentence.
        - see: pod_ready pod
          all: true
          after: 1s  # Stops this long after the moment.
          title: Recovery
          say: The new Pods are scheduled and started, so {ready} of {replicas:#Pod} are ready again.
  expect:  # `kubesim run` fails if the cluster does not behave as the lesson says.
    - say: The Deployment is available at the end
      inTheEnd:
        get: deployment/web
        where:
          status.conditions[Available].status: "True"
"""
NEXT_COMMANDS = """\
Created {file}. Edit it, and then:

  kubesim run {directory} --report {name}.html
      runs the lesson, and writes a page that you can open in a browser
  kubesim narrate {directory} --moments
      lists the moments at which it can stop
  kubesim share {directory} --site URL
      prints a link for your students

`kubesim manual writing-lessons` shows the tutorial."""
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
LESSON = """\
# A ReplicaSet replaces deleted Pods

    kubesim run {name}

## Questions

1. How do you remove these Pods permanently?

The answers are in [answers.md](answers.md).
"""
ANSWERS = """\
# Answers: A ReplicaSet replaces deleted Pods

1. Scale the Deployment to 0, or delete it.
"""


@click.group(
    short_help="Create a scenario, an exercise or an autograder.",
    context_settings={"help_option_names": ["-h", "--help"]},
)
def new() -> None:
    """Create a directory with a small working scenario, exercise or autograder that you can edit.

    \b
    Example:
      kubesim new exercise broken-shop
      kubesim exercise test broken-shop
    """


def folder_argument(command: Command) -> Command:
    """Adds FOLDER, whose last component is the name. In the library it has a numeric prefix: 71-mine."""
    return click.argument("folder", metavar="FOLDER", type=click.Path(path_type=Path))(command)


@new.command()
@folder_argument
def exercise(folder: Path) -> None:
    """Create an exercise: a broken initial state, goals, hints, a solution, and alternative fixes to test the goals.

    \b
    Example:
      kubesim new exercise broken-shop
    """
    name = name_of(folder)
    write(folder, {**with_schema("exercise", HEAD.format(kind="Exercise", name=name) + EXERCISE), "start.yaml": START})
    click.echo(f"{folder / 'exercise.yaml'}: edit it; `kubesim exercise test {quote_path(folder)}` tests it")


@new.command()
@folder_argument
def scenario(folder: Path) -> None:
    """Create a lesson: timed steps, stops that explain them, a question and an expectation.

    \b
    Example:
      kubesim new scenario my-lesson
    """
    name = name_of(folder)
    write(folder, {**with_schema("scenario", HEAD.format(kind="Scenario", name=name) + SCENARIO), "start.yaml": START})
    write(folder, {"lesson.md": LESSON.format(name=name), "answers.md": ANSWERS})
    click.echo(NEXT_COMMANDS.format(file=folder / "scenario.yaml", directory=quote_path(folder), name=name))


@new.command()
@folder_argument
@click.argument("names", metavar="NAME…", nargs=-1, required=True)
def autograder(folder: Path, names: tuple[str, ...]) -> None:
    """Create the setup.sh and run_autograder of a Gradescope autograder for labs, or for exercises.

    A NAME is a built-in lab, exercise or course, or the directory of your own lab or exercise, which is copied.

    \b
    Example:
      kubesim new autograder scheduler-lab scheduler
    """
    from kubesim.cli.grade import exercises_named, labs_named

    check_is_empty(folder)
    is_for_labs = bool(labs_named(names))
    if not is_for_labs:
        exercises_named(names)
    own = {name: Path(name).resolve() for name in names if Path(name).exists()}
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
            shutil.copytree(path, folder / path.name)
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error})") from None
    click.echo(AUTOGRADER_STEPS.format(directory=folder))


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
    name = folder.resolve().name.lstrip("0123456789").removeprefix("-")
    if not NAME.fullmatch(name):
        raise click.UsageError(f'"{folder.name}" is not a valid name: use lowercase letters, digits and "-"')
    check_is_empty(folder)
    return name


def write(folder: Path, files: dict[str, str]) -> None:
    """Writes files by name."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            (folder / name).write_text(text, encoding="utf-8", newline="\n")
    except OSError as error:
        raise click.ClickException(f"{folder} cannot be written ({error.strerror})") from None
