"""Replaces a profile's cluster with that of an exercise, keeping the port and the certificates."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from kubesim.api.consent import RUNS_PYTHON, Consent
from kubesim.defaults import STORAGE_ADDONS
from kubesim.lessons.exercise import Exercise, Task
from kubesim.scenario.setup.nodes import nodes_of, scheduler_of
from kubesim.serve.courses.task_run import TaskRun, task_run
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import daemon
from kubesim.serve.profiles.profile import Profile, Settings

TASK_ADDONS = (*STORAGE_ADDONS, "dns", "metrics-server")  # Tasks in other formats expect them.


def settings_of(exercise: Exercise | Task, files: Path, seed: int = 0) -> Settings:
    """The settings for an exercise's cluster. `files` is the student's working directory."""
    nodes: tuple[str, ...]
    addons: tuple[str, ...]
    if isinstance(exercise, Task):
        nodes = exercise.nodes
        addons = TASK_ADDONS
        path = exercise.path
    else:
        nodes = tuple(node.name for node in nodes_of(exercise.start.scenario))
        addons = tuple(exercise.spec.cluster.addons)
        path = exercise.start.path
    return Settings(
        nodes=nodes,
        addons=addons,
        exercise=str(path.absolute()),
        exercise_files=str(files),
        exercise_scripts=isinstance(exercise, Task),
        exercise_may_run_python=isinstance(exercise, Exercise) and runs_python(exercise),
        control_plane_pods=isinstance(exercise, Exercise) and exercise.spec.control_plane_pods,
        seed=seed,
    )


def runs_python(exercise: Exercise) -> bool:
    """Whether the scheduler of an exercise, which has been loaded with consent, has plugins in Python."""
    actions = []
    start = exercise.start
    scheduler_of(start.scenario, start.folder, Consent(start.folder, lambda action, _: actions.append(action)))
    return RUNS_PYTHON in actions


def renew(
    profile: Profile,
    exercise: Exercise | Task | None,
    settings: Settings,
    progress: Callable[[str], None] = lambda _: None,
) -> list[str]:
    """Replaces the profile's cluster with the exercise's initial state, or with the lesson that the settings name.

    Returns the errors of a task's setup scripts, one sentence each.
    """
    if profile.pid() and profile.settings().exercise_scripts:
        with suppress(ServiceError):  # The directory of the previous task may no longer exist.
            task_run(profile).clean_up()
    profile.save_exercise(settings)
    if not daemon.reset_exercise_cluster(profile):
        launch(profile, progress)
    if not isinstance(exercise, Task):
        return []
    progress("the exercise is being prepared")
    return TaskRun(profile, exercise, Path(settings.exercise_files)).begin()


def launch(profile: Profile, progress: Callable[[str], None]) -> None:
    """Starts a background process for the exercise."""
    from kubesim.serve.profiles import certificates  # The browser imports `settings_of`, but has no cryptography.

    daemon.stop(profile)
    lock = profile.lock()
    if lock is None:
        raise ServiceError(f'profile "{profile.name}" is being started by another command')
    profile.begin_exercise()
    daemon.launch(profile, lock, lambda: certificates.ensure(profile.folder), progress)
