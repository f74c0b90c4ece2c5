"""How long a student waits for the pages of `kubesim course open`: at the first start, and after a restart."""

import json
import subprocess
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median

from benchmarks.measure import Figure, cpu_seconds_of
from benchmarks.user import KUBESIM, User, new_user

RESTARTS = 3
FIRST_LESSON = "lesson-desired-and-actual-state.json"  # The server records it in advance.


def course_pages() -> list[Figure]:
    """The CPU time of the server and its worker. The first start has an empty cache."""
    with new_user() as user:
        first = visit(user)
        later = [visit(user) for _ in range(RESTARTS)]
    figures = [Figure(f"course open: {what}, the first time", first[what], "CPU s") for what in first]
    figures.append(Figure("course open: the URL, after a restart", median(each["the URL"] for each in later), "CPU s"))
    # A cached page takes milliseconds, so it is too noisy to compare with the baseline.
    for what in PAGES:
        share = median(each[what] for each in later) / first[what]
        figures.append(Figure(f"course open: {what} after a restart, of the first time", share, "times", at_most=0.1))
    return figures


def visit(user: User) -> dict[str, float]:
    """Starts the server, and opens each page."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
    with course_server(user) as (pid, url):

        def get(name: str) -> bytes:
            return bytes(opener.open(f"{url.partition('?')[0]}files/{name}").read())

        seconds = {"the URL": cpu_seconds_with_workers(pid)}
        opener.open(url).read()
        get(FIRST_LESSON)
        for what, open_page in PAGES.items():
            before = cpu_seconds_with_workers(pid)
            open_page(get)
            seconds[what] = cpu_seconds_with_workers(pid) - before
    return seconds


def open_lesson(get: Callable[[str], bytes]) -> None:
    """Requests the first file of a lesson, which needs its recording."""
    get("lesson-node-failure.json")


def open_drill(get: Callable[[str], bytes]) -> None:
    """Requests what the page needs for its first round. The baseline may send all levels at once."""
    if "rounds" not in json.loads(get("drill-scheduler.json"))["levels"][0]:
        get("drill-scheduler.1.json")


PAGES = {"a lesson": open_lesson, "a drill": open_drill}


def cpu_seconds_with_workers(pid: int) -> float:
    """The CPU time of a process, and of the children of its main thread."""
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii").split()
    return sum(map(cpu_seconds_of, [pid, *map(int, children)]))


@contextmanager
def course_server(user: User) -> Iterator[tuple[int, str]]:
    """The server's process and its URL."""
    command = [*KUBESIM, "course", "open", "--url"]
    with subprocess.Popen(command, env=user.environment, cwd=user.home, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout is not None
        try:
            yield server.pid, server.stdout.readline().strip()
        finally:
            server.terminate()
