"""The one cluster of the pages: which step it runs, when it may be replaced, and the way to its dashboard."""

from collections.abc import Callable
from hashlib import sha256
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from threading import Lock
from typing import Annotated, Literal
from urllib.parse import urlsplit

import msgspec

from kubesim.lessons.course import LIBRARY, Catalog, title_in
from kubesim.scenario.setup.nodes import node_names
from kubesim.scenario.spec.parameters import CASE
from kubesim.serve.control.client import ask
from kubesim.serve.courses.course import is_unfinished, settings_for
from kubesim.serve.courses.hints import forget_hints
from kubesim.serve.courses.progress import course_step, loaded_course, loaded_step
from kubesim.serve.courses.step_files import current_version, has_failed_to_start, step_consent, update_consent
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.site.browser.experiment_runs import load_run
from kubesim.site.browser.tab_cluster import PLAIN


class ClusterRequest(msgspec.Struct, frozen=True, rename="camel"):
    """A step, or "" for the sandbox. A lesson starts at `seconds`. With `replace`, the student accepts losing work."""

    step: str
    seconds: Annotated[float, msgspec.Meta(ge=0)] = 0
    is_new: bool = False
    replace: bool = False
    settings: tuple[str, ...] = ()  # Of an experiment, with its case.
    keep: bool = False  # The student keeps the cluster although its step was edited.


class WorkInProgressError(ServiceError):
    """The cluster contains work that its replacement would lose.

    It is that of an "other" step, of a step "elsewhere" that these pages do not have, or of this step, now "edited".
    """

    def __init__(self, message: str, conflict: Literal["other", "elsewhere", "edited"]) -> None:
        super().__init__(message)
        self.conflict = conflict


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
        self._declined_version: str | None = None  # The edit for which the student did not want a new cluster.
        self._session: tuple[str, str] | None = None  # The dashboard's host, and the cookie for it.

    def identifier(self) -> str:
        """Part of the dashboard's URL, so that the page of an earlier step cannot act on a later step's cluster."""
        settings = self.profile.settings()
        origin = (settings.exercise, settings.scenario, settings.scenario_seconds, settings.scenario_overrides)
        return sha256(repr((loaded_course(self.profile), origin)).encode()).hexdigest()[:12]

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

    def open(self, request: ClusterRequest, catalog: Catalog = LIBRARY) -> None:
        """Starts or restores the requested cluster. Raises WorkInProgressError, ServiceError or ScenarioError."""
        seconds = request.seconds if request.step.startswith(("lesson/", "experiment/")) else None
        version = current_version(catalog, request.step) if request.step else ""
        with self._lock:
            if not self.has_page_in(catalog):
                update_consent(self.profile, catalog)  # The course may have been moved.
            before = self.profile.settings()
            if self.profile.exists() and not before.exercise and not self.profile.exercise_file.exists():
                raise ServiceError(f'profile "{self.profile.name}" is your own cluster, so it is not replaced')
            is_running = self.profile.pid() is not None
            is_requested = (loaded_step(self.profile), before.scenario_seconds) == (request.step, seconds)
            is_requested &= before.scenario_overrides == request.settings
            has_state = is_running or (self.profile.has_state() and not has_failed_to_start(before))
            if request.is_new or not has_state or not is_requested or not self.has_page_in(catalog):
                if has_state and not request.replace:
                    self._check_no_work_is_lost(before, catalog)
                self._start(self._settings(catalog, request.step, request.settings, seconds))
                forget_hints(self.profile)
                self._declined_version = None
            else:
                self._check_not_edited(before, version, keep=request.keep)
                if not is_running:
                    update_consent(self.profile, catalog)
                    self._resume(self.profile)
            self._left = ""
            self._session = self._log_in()

    def has_page_in(self, catalog: Catalog) -> bool:
        """Whether the cluster is the sandbox or a step of this catalog."""
        settings = self.profile.settings()
        directory = Path(settings.course.directory) if settings.course else None
        if directory != catalog.directory or loaded_course(self.profile) != catalog.name:
            return False
        step = loaded_step(self.profile)
        return step in catalog.listed() if step else not settings.exercise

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

    def _settings(self, catalog: Catalog, step: str, chosen: tuple[str, ...], seconds: float | None) -> Settings:
        common = {"exercise_files": str(self._files), "course": course_step(catalog, step)}
        if not step:
            return msgspec.structs.replace(PLAIN, **common)
        if chosen or step.startswith("experiment/"):
            settings = experiment_settings(catalog, step, chosen)
        else:
            settings = settings_for(step, Settings(exercise_files=str(self._files)), catalog)
        return msgspec.structs.replace(settings, **common, scenario_seconds=seconds, speed=1)

    def _check_not_edited(self, current: Settings, version: str, *, keep: bool) -> None:
        if keep:
            self._declined_version = version
        if current.course and version not in (current.course.version, self._declined_version):
            raise WorkInProgressError(
                "This step was edited after its cluster was created. "
                "A new cluster shows the edit, and your changes to the current one are lost. Your files are kept.",
                "edited",
            )

    def _check_no_work_is_lost(self, current: Settings, catalog: Catalog) -> None:
        if self._left == self.identifier() or not is_unfinished(self.profile):
            return
        name = "another exercise" if current.exercise else "the sandbox"
        if loaded_step(self.profile):
            name = f"“{title_in(Path(current.exercise or current.scenario))}”"
        if (course := loaded_course(self.profile)) != catalog.name:
            name += f" in the course {course}" if course else " in the built-in library"
        raise WorkInProgressError(
            f"The cluster of {name} still exists. A new cluster replaces it, and your changes to it are lost. "
            "Your files are kept, and you get them back when you return there.",
            "other" if self.has_page_in(catalog) else "elsewhere",
        )

    def _log_in(self) -> tuple[str, str]:
        address = urlsplit(ask(self.profile, "POST", "dashboard")["url"])
        connection = HTTPConnection(address.netloc)
        try:
            connection.request("GET", f"/?{address.query}")
            return address.netloc, connection.getresponse().headers["Set-Cookie"].partition(";")[0]
        finally:
            connection.close()


def experiment_settings(catalog: Catalog, step: str, chosen: tuple[str, ...]) -> Settings:
    """The settings of an experiment's cluster. Raises ScenarioError unless its page offers the `chosen` values."""
    path = catalog.file_of(step)
    scenario = load_run(path, chosen, step_consent(catalog, step)).scenario
    return Settings(
        nodes=tuple(node_names(scenario)), scenario=str(path), scenario_overrides=chosen, seed=scenario.spec.seed
    )
