"""The recordings for "Watch this run". Each is created in another process when it is requested."""

from __future__ import annotations

import re
from concurrent.futures import Executor, Future
from functools import lru_cache
from urllib.parse import parse_qsl

from kubesim.lessons.scenario.library import experiments
from kubesim.serve.browser.experiment_runs import record_run

RUN_FILE = re.compile(r"runs/([\w-]+)/(.*)\.json")  # runs/failure-timers/grace=20s&case=power.json
RECORDINGS_KEPT = 8  # Each has a few megabytes.


class ExperimentRecordings:
    """Records the runs of built-in experiments in `pool`, and keeps the latest ones."""

    def __init__(self, pool: Executor) -> None:
        self._pool = pool
        self._recording = lru_cache(RECORDINGS_KEPT)(self._submit)

    def get(self, name: str) -> bytes | None:
        """The content of a file; None if there is no such file. Raises ScenarioError if its settings are wrong."""
        found = RUN_FILE.fullmatch(name)
        if not found or found[1] not in experiments():
            return None
        return self._recording(found[1], found[2]).result()

    def _submit(self, experiment: str, query: str) -> Future[bytes]:
        settings = [f"{name}={value}" for name, value in parse_qsl(query, keep_blank_values=True)]
        return self._pool.submit(record_run, experiments()[experiment], settings)
