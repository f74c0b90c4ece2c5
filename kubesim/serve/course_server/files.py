"""The static files of the pages. A lesson is recorded in another process when it is first requested."""

from __future__ import annotations

import re
from concurrent.futures import Executor, Future
from functools import cached_property
from threading import Lock

from kubesim.lessons.scenario.library import library
from kubesim.serve.browser.site.pages import HOME_LESSON, home_figure, lesson_files, page_files, record_lesson
from kubesim.serve.course_server.manual import manual_files
from kubesim.serve.pinned_packages import Files

LESSON_FILE = re.compile(r"(?:lesson|film|details|manifests)-([\w-]+)\.(?:json|html)")


class PageFiles:
    """Creates each file once, for any thread. `pool` records the lessons."""

    def __init__(self, pool: Executor) -> None:
        self._pool = pool
        self._lock = Lock()
        self._lessons: dict[str, Future[Files]] = {}
        self._lesson(HOME_LESSON)  # This also starts the pool's processes, before the server has any threads.
        self._pages = page_files()

    def get(self, name: str) -> bytes | None:
        """The content of a file; None if there is no such file."""
        if name == "home-figure.json":
            return self._lesson(HOME_LESSON).result()[name]
        if name.startswith("manual/"):
            return self._manual.get(name)
        if (found := LESSON_FILE.fullmatch(name)) and found[1] in library():
            return self._lesson(found[1]).result().get(name)
        return self._pages.get(name)

    @cached_property
    def _manual(self) -> Files:
        return manual_files()

    def _lesson(self, name: str) -> Future[Files]:
        with self._lock:
            if name not in self._lessons:
                self._lessons[name] = self._pool.submit(record_files, name)
            return self._lessons[name]


def record_files(name: str) -> Files:
    """Runs a lesson, and returns the files that are created from its recording."""
    data, _ = record_lesson(library()[name])
    return lesson_files(name, data) | ({"home-figure.json": home_figure(data)} if name == HOME_LESSON else {})
