"""Helpers for the pages of a live cluster: its workspace, its figure, and the parts of a practice."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from tests.conftest import CACHE
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.visitor import Student

RUN_PART = """(() => {
  document.querySelector('.parts .choice')?.click();
  document.querySelectorAll('.parts [data-command]').forEach((each) => each.click());
  const forward = document.querySelector('.forward:not([hidden])');
  forward?.click();
  return Boolean(forward);
})()"""


def share_packages(served: Served) -> None:
    """Lets the clusters that start from now on find xterm.js and CodeMirror in the cache of the test run."""
    served.environment["XDG_CACHE_HOME"] = str(CACHE.parent)


@contextmanager
def local_course(served: Served, *arguments: str) -> Iterator[str]:
    """Runs `kubesim course open`, and yields the URL that it prints."""
    share_packages(served)
    command = (sys.executable, "-c", "from kubesim.cli.main import main; main()", "course", "open", "--url", *arguments)
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=served.environment, cwd=served.home) as server:
        try:
            yield server.stdout.readline().decode().strip()
        finally:
            server.terminate()


def open_workspace(browser: Browser, served: Served, *arguments: str, fragment: str = "") -> Student:
    """Opens `kubesim dashboard` on a laptop screen."""
    student = Student(browser)
    browser.resize(1366, 768)
    student.open(served.kubesim("dashboard", "--url", *arguments).strip() + fragment)
    return student


def open_figure(browser: Browser, served: Served, *arguments: str, fragment: str = "") -> None:
    """Opens the dashboard's figure page without the workspace around it."""
    address = served.kubesim("dashboard", "--url", *arguments).strip()
    browser.log_in(address)
    browser.open(f"{address.partition('?')[0]}dashboard.html{fragment}")


def run_part(browser: Browser) -> bool:
    """Answers the current part's prediction, runs its commands, and continues. Returns False at the last part."""
    return bool(browser.run(RUN_PART))


def run_all_parts(browser: Browser) -> None:
    """Runs the commands of a practice, from the current part to the last."""
    while run_part(browser):
        pass
