"""The recordings for "Watch this run". Each is created in another process when it is requested."""

import re
from concurrent.futures import Executor, Future
from threading import Lock
from urllib.parse import parse_qsl

from kubesim.lessons.course import Catalog
from kubesim.serve.courses.step_files import current_version, step_consent
from kubesim.site.browser.experiment_runs import record_run

RUN_FILE = re.compile(r"runs/([\w-]+)/(.*)\.json")  # runs/failure-timers/grace=20s&case=power.json
RECORDINGS_KEPT = 8  # Each has a few megabytes.


class ExperimentRecordings:
    """Records the runs of experiments in `pool`, and keeps the latest ones."""

    def __init__(self, pool: Executor) -> None:
        self._pool = pool
        self._lock = Lock()
        self._recordings: dict[tuple[str, str], Future[bytes]] = {}  # By name and version, in the order of use.

    def get(self, catalog: Catalog, name: str) -> bytes | None:
        """The content of a file; None if there is no such file. Raises ScenarioError if its settings are wrong."""
        found = RUN_FILE.fullmatch(name)
        if not found or (step := f"experiment/{found[1]}") not in catalog.files():
            return None
        key = (name, current_version(catalog, step))
        with self._lock:
            recording = self._recordings.pop(key, None) or self._pool.submit(_record, catalog, step, found[2])
            self._recordings[key] = recording
            for old in list(self._recordings)[:-RECORDINGS_KEPT]:
                del self._recordings[old]
        return recording.result()


def _record(catalog: Catalog, step: str, query: str) -> bytes:
    settings = [f"{name}={value}" for name, value in parse_qsl(query, keep_blank_values=True)]
    return record_run(catalog.file_of(step), settings, consent=step_consent(catalog, step))
