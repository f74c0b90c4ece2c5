"""The one cluster of the pages: which step it runs, when it may be replaced, and the way to its dashboard."""

from __future__ import annotations

from collections.abc import Callable
from hashlib import sha256
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from threading import Lock
from typing import Annotated
from urllib.parse import urlsplit

import msgspec

from kubesim.lessons.course import file_of, title_in
from kubesim.lessons.scenario.load import node_names
from kubesim.lessons.scenario.parameters import CASE
from kubesim.serve.browser.experiment_runs import load_run
from kubesim.serve.browser.tab_cluster import PLAIN
from kubesim.serve.control.client import ask
from kubesim.serve.courses.course import is_unfinished, settings_for
from kubesim.serve.courses.hints import forget_hints
from kubesim.serve.courses.progress import loaded_step
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings


class ClusterRequest(msgspec.Struct, frozen=True, rename="camel"):
    """A step, or "" for the sandbox. A lesson starts at `seconds`. With `replace`, the student accepts losing work."""

    step: str
    seconds: Annotated[float, msgspec.Meta(ge=0)] = 0
    is_new: bool = False
    replace: bool = False
    settings: tuple[str, ...] = ()  # Of an experiment, with its case.


class WorkInProgressError(ServiceError):
    """The cluster contains work that its replacement would lose."""


class CourseCluster:
    """A profile's cluster. `start` replaces it, `resume` restarts it, and `files` is the student's directory."""

    def __init__(
        self, profile: Profile, start: Callable[[Settings], object], resume: Callable[[Profile], object], files: Path
    ) -> None:
        self.profile = profile
        self._start = start
        self._resume = resume
        self._files = files
        self._lock = Lock()
        self._left = ""  # The identifier of the cluster that the student has left for the next step.
        self._session: tuple[str, str] | None = None  # The dashboard's host, and the cookie for it.

    def identifier(self) -> str:
        """Part of the dashboard's URL, so that the page of an earlier step cannot act on a later step's cluster."""
        settings = self.profile.settings()
        origin = (settings.exercise, settings.scenario, settings.scenario_seconds, settings.scenario_overrides)
        return sha256(repr(origin).encode()).hexdigest()[:12]

    def start_query(self) -> dict[str, object]:
        """The parameters with which the page of this cluster's step shows the cluster."""
        settings = self.profile.settings()
        if settings.scenario_seconds is None:
            return {}
        if not loaded_step(self.profile).startswith("experiment/"):
            return {"cluster": 1, "t": settings.scenario_seconds}
        chosen = dict(each.split("=", 1) for each in settings.scenario_overrides)
        case = chosen.pop(CASE, "")
        return {**{f"set.{name}": value for name, value in chosen.items()}, "try": case, "t": settings.scenario_seconds}

    def open(self, request: ClusterRequest) -> None:
        """Starts or restores the requested cluster. Raises WorkInProgressError or ServiceError."""
        seconds = request.seconds if request.step.startswith(("lesson/", "experiment/")) else None
        with self._lock:
            before = self.profile.settings()
            if self.profile.exists() and not before.exercise and not self.profile.exercise_file.exists():
                raise ServiceError(f'profile "{self.profile.name}" is your own cluster, so it is not replaced')
            is_running = self.profile.pid() is not None
            is_requested = (loaded_step(self.profile), before.scenario_seconds) == (request.step, seconds)
            is_requested &= before.scenario_overrides == request.settings
            is_own_exercise = bool(before.exercise) and not loaded_step(self.profile)
            has_state = is_running or self.profile.has_state()
            if request.is_new or not has_state or not is_requested or is_own_exercise:
                if has_state and not request.replace:
                    self._check_no_work_is_lost(before)
                self._start(self._settings(request.step, request.settings, seconds))
                forget_hints(self.profile)
            elif not is_running:
                self._resume(self.profile)
            self._left = ""
            self._session = self._log_in()

    def leave(self) -> None:
        """Notes that the student has finished with this cluster."""
        self._left = self.identifier()

    def send(self, method: str, path: str, body: bytes) -> HTTPResponse:
        """Sends a request to the dashboard. Raises OSError if it does not answer."""
        if self._session is None:
            raise ConnectionError("no cluster has been opened")
        host, cookie = self._session
        connection = HTTPConnection(host)
        headers = {"Cookie": cookie, "Origin": f"http://{host}", "Connection": "close"}
        connection.request(method, f"/{path}", body or None, headers)
        return connection.getresponse()

    def _settings(self, step: str, chosen: tuple[str, ...], seconds: float | None) -> Settings:
        if not step:
            return msgspec.structs.replace(PLAIN, exercise_files=str(self._files))
        if chosen or step.startswith("experiment/"):
            settings = experiment_settings(file_of(step), chosen)
        else:
            settings = settings_for(step, Settings(exercise_files=str(self._files)))
        return msgspec.structs.replace(settings, exercise_files=str(self._files), scenario_seconds=seconds, speed=1)

    def _check_no_work_is_lost(self, current: Settings) -> None:
        if self._left == self.identifier() or not is_unfinished(self.profile):
            return
        step = loaded_step(self.profile)
        unnamed = "another exercise" if current.exercise else "the sandbox"
        name = f"“{title_in(file_of(step))}”" if step else unnamed
        raise WorkInProgressError(
            f"The cluster of {name} still exists. A new cluster replaces it, and your changes to it are lost."
        )

    def _log_in(self) -> tuple[str, str]:
        address = urlsplit(ask(self.profile, "POST", "dashboard")["url"])
        connection = HTTPConnection(address.netloc)
        try:
            connection.request("GET", f"/?{address.query}")
            return address.netloc, connection.getresponse().headers["Set-Cookie"].partition(";")[0]
        finally:
            connection.close()


def experiment_settings(path: Path, chosen: tuple[str, ...]) -> Settings:
    """The settings of an experiment's cluster. Raises ScenarioError unless its page offers the `chosen` values."""
    scenario = load_run(path, chosen).scenario
    return Settings(
        nodes=tuple(node_names(scenario)), scenario=str(path), scenario_overrides=chosen, seed=scenario.spec.seed
    )
