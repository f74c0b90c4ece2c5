"""The cluster of a course's step, and the dashboard's commands to go to another step.

POST course {}                                    all courses and topics, and which step this cluster is
POST course/go {"course": "ckad", "step": "…"}    replaces this cluster with that of another step
"""

import asyncio
import os
from pathlib import Path

import msgspec

from kubesim.api.errors import BadRequestError, ConflictError
from kubesim.api.stored import Object
from kubesim.lessons.course import LIBRARY, Catalog, is_scenario, overview
from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.exercise.files import write_given_files
from kubesim.lessons.exercise.results import is_missed
from kubesim.scenario import ScenarioError, load_scenario
from kubesim.scenario.setup.nodes import nodes_of
from kubesim.serve.checkpoint.reading import read_checkpoint
from kubesim.serve.control.client import ask
from kubesim.serve.courses.exercise_cluster import settings_of
from kubesim.serve.courses.hints import forget_hints
from kubesim.serve.courses.progress import (
    catalog_of,
    course_step,
    load_progress,
    loaded_step,
    mark_loaded_step_done,
    save_position,
)
from kubesim.serve.courses.step_files import step_consent
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.home import words_in
from kubesim.serve.profiles.profile import Profile, Settings, write_atomically
from kubesim.system.processes import Signal, send_signal
from kubesim.web.markdown import render_overview

LESSON_SECONDS = 75  # The real time that a live lesson takes: the same as the playback of a report.


def is_unfinished(profile: Profile) -> bool:
    """Whether replacing a course's cluster would lose work. A sandbox and "Try it yourself" are never finished."""
    settings = profile.settings()
    if not settings.exercise:
        has_run_by_itself = bool(settings.scenario) and settings.scenario_seconds is None
        return profile.has_state() and not has_run_by_itself
    if profile.pid() is None:
        return profile.has_state() and not _was_solved(profile)
    return any(map(is_missed, ask(profile, "GET", "exercise")["goals"]))


def _was_solved(profile: Profile) -> bool:
    """The last result of a stopped exercise. Its step's tick may be from an earlier attempt."""
    try:
        return read_checkpoint(profile).exercise.is_solved
    except ServiceError:
        return False


def mark_skipped(profile: Profile) -> None:
    """Records that the student has skipped the running exercise, whose cluster remains during the next lessons."""
    if run := _current_run(profile):
        write_atomically(profile.folder / "skipped", " ".join(run).encode())


def is_skipped(profile: Profile) -> bool:
    """Whether the running exercise was skipped, and has not been restarted since."""
    skipped = words_in(profile.folder / "skipped")
    return bool(skipped) and skipped == _current_run(profile)


def _current_run(profile: Profile) -> tuple[str, ...]:
    """The step and the start time of the running exercise; empty if there is none."""
    if profile.pid() is None or not profile.settings().exercise:
        return ()
    return loaded_step(profile), ask(profile, "GET", "exercise")["began"]


def course_overview(profile: Profile, _: Object) -> Object:
    """The course overview for the dashboard. Only an exercise's cluster may be replaced."""
    try:
        catalog = catalog_of(profile.settings())
    except ScenarioError as error:
        raise BadRequestError(str(error)) from None
    return overview_in(catalog, profile)


def overview_in(catalog: Catalog, profile: Profile) -> Object:
    """`course_overview` for a catalog that is already loaded."""
    found = render_overview(overview(load_progress(profile.home, catalog)))
    return {**found, "loaded": loaded_step(profile), "canGo": profile.exercise_file.exists()}


def go_to_step(profile: Profile, body: Object) -> Object:
    """Restarts the cluster with another step, after the response has been sent."""
    if not profile.exercise_file.exists():
        raise ConflictError(
            "this cluster is not part of a course and is not replaced; `kubesim course start NAME` creates a "
            "separate one"
        )
    try:
        learned = load_progress(profile.home, catalog_of(profile.settings()))
        learned = learned.going(str(body.get("course") or ""), str(body.get("step") or ""))
        profile.save_exercise(settings_for(learned.at, profile.settings(), learned.catalog))
        save_position(profile.home, learned)
    except (ScenarioError, ServiceError, OSError) as error:
        raise BadRequestError(str(error)) from None
    if loaded_step(profile).startswith("lesson/"):
        mark_loaded_step_done(profile)
    forget_hints(profile)
    asyncio.get_running_loop().call_soon(send_signal, os.getpid(), Signal.SIGHUP)
    return course_overview(profile, body)


def settings_for(step: str, before: Settings, catalog: Catalog = LIBRARY) -> Settings:
    """The settings for a step's cluster. The student's directory, kubeconfig and classroom are kept."""
    path = catalog.file_of(step)
    consent = step_consent(catalog, step)
    if is_scenario(step):
        scenario = load_scenario(path, consent=consent).scenario
        nodes = tuple(node.name for node in nodes_of(scenario))
        speed = max(1, round(scenario.spec.until / LESSON_SECONDS))
        made = Settings(nodes=nodes, scenario=str(path), seed=scenario.spec.seed, speed=speed)
    else:
        exercise = load_exercise(path, consent)
        write_given_files(exercise.spec.gives, Path(before.exercise_files))
        made = settings_of(exercise, Path(before.exercise_files))
    return msgspec.structs.replace(
        made, exercise_files=before.exercise_files, kubeconfig=before.kubeconfig, course=course_step(catalog, step)
    )
