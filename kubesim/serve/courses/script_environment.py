"""The environment of an exercise's scripts in a profile's cluster; see `kubesim.lessons.exercise.script`."""

import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from kubesim.lessons.exercise.script import ScriptEnvironment
from kubesim.lessons.exercise.virtual_time import SPEED
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import kubeconfig
from kubesim.serve.profiles.profile import Profile
from kubesim.system import IS_WINDOWS, needs_posix


def check_scripts_can_run() -> None:
    """Raises ServiceError on Windows."""
    if IS_WINDOWS:
        raise ServiceError(needs_posix("scripts of exercises and solutions", "they need bash and its tools"))


def make_place(profile: Profile, name: str, contexts: Sequence[str]) -> ScriptEnvironment:
    """Recreates HOME/PROFILE/NAME. Its kubeconfig has the cluster under each of the contexts; the first is current.

    The kubeconfig has a separate certificate, which grants full access to the Kubernetes API but none to the control
    API.
    """
    from kubesim.serve.profiles.certificates import issue_admin  # Lazy: the browser has no cryptography.

    place = ScriptEnvironment(profile.folder / name)
    shutil.rmtree(place.folder, ignore_errors=True)
    place.make(real_kubectl(), str(profile.folder))
    parts = [(profile.folder / "ca.crt").read_bytes(), *issue_admin(profile.folder)]
    server = f"https://127.0.0.1:{profile.settings().port}"
    for context in reversed(contexts):  # The last one that is written becomes the current one.
        kubeconfig.merge(place.kubeconfig, kubeconfig.Access(context, str(profile.folder), server, *parts))
    return place


@contextmanager
def speed_up_clock(profile: Profile) -> Iterator[None]:
    """Speeds up the cluster's clock while scripts run, even if it was paused."""
    before: dict[str, Any] = ask(profile, "GET", "clock")
    ask(profile, "POST", "speed", {"speed": max(SPEED, before["speed"])})
    ask(profile, "POST", "resume")
    try:
        yield
    finally:
        if profile.pid():  # A script can stop the cluster.
            ask(profile, "POST", "speed", {"speed": before["speed"]})
            if before["mode"] == "paused":
                ask(profile, "POST", "pause")


def real_kubectl() -> str:
    """The path of the user's kubectl. Raises ServiceError if it is not installed."""
    found = shutil.which("kubectl")
    if found is None:
        raise ServiceError("the scripts of this exercise need kubectl, and it is not installed")
    return found
