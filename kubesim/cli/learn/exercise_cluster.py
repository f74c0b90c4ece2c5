"""Starts the cluster of an exercise, with the confirmation prompts before and the messages after."""

import shutil
import sys
from pathlib import Path
from typing import Any

import click
import msgspec

from kubesim.cli.cluster.start import hide_progress, prepare, show_progress, write_kubeconfig
from kubesim.cli.visible import visible
from kubesim.lessons.course import Catalog
from kubesim.lessons.exercise import Exercise, Task
from kubesim.lessons.exercise.files import write_given_files
from kubesim.phrases import join_names
from kubesim.scenario.library import NUMBER
from kubesim.serve.courses.course import is_unfinished, settings_for
from kubesim.serve.courses.exercise_cluster import renew, settings_of
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import daemon, kubeconfig
from kubesim.serve.profiles.profile import CourseStep, Profile, Settings

SCRIPTS_SHOWN = 5


def begin(
    profile: Profile, exercise: Exercise | Task, files: Path, course: CourseStep | None, **classroom: Any
) -> None:
    """Replaces the profile's cluster with the exercise's initial state, and points kubectl at it.

    `files` is the student's working directory.
    """
    path = kubeconfig.target(None)
    kubeconfig.check(path, profile.name)
    settings = msgspec.structs.replace(settings_of(exercise, files), kubeconfig=str(path), course=course)
    try:
        for name in write_given_files(exercise.spec.gives, files) if isinstance(exercise, Exercise) else ():
            click.echo(
                f"{name} already exists and was kept. To get the exercise's version, move it away and start again.",
                err=True,
            )
    except OSError as error:
        raise ServiceError(
            f"{error.filename} cannot be written ({error.strerror}); start in another directory"
        ) from None
    for problem in replace_cluster(profile, exercise, msgspec.structs.replace(settings, **classroom)):
        click.echo(visible(f"The exercise may not be set up as intended: {problem}"), err=True)
    click.echo(f'"{exercise.name}" is ready: kubectl uses context "{profile.name}" in {path}')
    if shutil.which("kubectl") is None:
        click.echo(f"kubectl is not installed. Type its commands in `kubesim shell -p {profile.name}`.", err=True)


def begin_lesson(profile: Profile, catalog: Catalog, step: str, files: Path) -> None:
    """Replaces the profile's cluster with one that runs a course's lesson, and points kubectl at it."""
    path = kubeconfig.target(None)
    kubeconfig.check(path, profile.name)
    settings = settings_for(step, Settings(exercise_files=str(files), kubeconfig=str(path)), catalog)
    replace_cluster(profile, None, settings)


def replace_cluster(profile: Profile, exercise: Exercise | Task | None, settings: Settings) -> list[str]:
    """Starts the new cluster and writes its kubeconfig. Returns the errors of a task's setup scripts."""
    profile.check_folder()
    problems = renew(profile, exercise, settings, show_progress)
    hide_progress()
    write_kubeconfig(profile, profile.settings().port, Path(settings.kubeconfig))
    return problems


def resume_cluster(profile: Profile) -> None:
    """Starts a stopped cluster with its stored objects, and points kubectl at it."""
    path = kubeconfig.target(None)
    lock = profile.lock()
    if lock is None:
        raise ServiceError(f'profile "{profile.name}" is being started by another command')
    settings = profile.settings()
    profile.save(msgspec.structs.replace(settings, kubeconfig=str(path)))
    ready = daemon.launch(profile, lock, lambda: prepare(profile), show_progress)
    hide_progress()
    for note in ready["found"]:
        click.echo(note, err=True)
    write_kubeconfig(profile, ready["port"], path)


def confirm_scripts(told: str, scripts: list[str]) -> None:
    """Asks whether the task's scripts may run. Raises ServiceError if declined or without a terminal."""
    if not scripts:
        return
    named = visible(join_names(scripts, limit=SCRIPTS_SHOWN))
    told = f"{told} on this machine, with your permissions: {named}."
    if not sys.stdin.isatty():
        raise ServiceError(f"{told} Read them, then allow them with --allow-scripts")
    click.echo(told, err=True)
    if not click.confirm("Run them?", err=True):
        raise ServiceError("nothing was started")


def ask_before_replacing(profile: Profile, override: str = "--replace") -> None:
    """Asks before replacing an unfinished exercise or a sandbox. Raises ServiceError if declined.

    Without a terminal it cannot ask, and the error recommends `override`.
    """
    if not is_unfinished(profile):
        return
    told = f"{name_of_work(profile.settings())} is in progress, and your changes to its cluster would be lost"
    if profile.pid() is None:
        told += f" (`kubesim start -p {profile.name}` restores it)"
    if not sys.stdin.isatty():
        raise ServiceError(f"{told}; use {override} to replace it, or -p NAME to start a second exercise")
    if not click.confirm(visible(f"{told}. Replace it?")):
        raise ServiceError("nothing was started")


def name_of_work(settings: Settings) -> str:
    """The quoted name of a cluster's exercise or lesson, or of the sandbox."""
    file = Path(settings.exercise or settings.scenario)
    is_named_by_file = settings.exercise and not settings.exercise_scripts and file.stem != "exercise"
    name = file.stem if is_named_by_file else NUMBER.sub("", file.parent.name)
    return f'"{name or "sandbox"}"'
