"""Opens the stops of a report in a browser.

    python -m tests.e2e.support.lesson_pages REPORT.html DIRECTORY [WIDTHxHEIGHT] [dark]

saves a screenshot of every stop, and prints the problems that the browser test would find.
"""

import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.e2e.support.browser import Browser

CHECKS = (Path(__file__).parent / "lesson_checks.js").read_text("utf-8")
MOVING = "document.querySelector('#figure').classList.contains('is-moving')"
STOP = "Number(document.documentElement.dataset.stop)"


def open_lesson(browser: Browser, page: Path, fragment: str = "") -> None:
    browser.open("about:blank")
    browser.open(f"{page.absolute().as_uri()}#{fragment}")
    browser.until(STOP)


def count_stops(browser: Browser) -> int:
    return int(browser.run("document.querySelector('#stops .count').textContent").split()[-1])


def visit_stops(browser: Browser, page: Path, fragment: str = "") -> Iterator[int]:
    """Shows the end state of each stop in turn, and yields its number."""
    open_lesson(browser, page, fragment)
    for number in range(1, count_stops(browser) + 1):
        browser.run(f"void (location.hash = '{fragment}&stop={number}')")
        browser.until(f"{STOP} === {number}")
        yield number


def problems_of_stop(browser: Browser) -> list[str]:
    """What is clipped, overlaps or is too small. Text needs 14 px, and 12.5 px on a phone."""
    return browser.run(f"(() => {{ {CHECKS}; return lessonProblems(innerWidth > 900 ? 14 : 12.5); }})()")


def save_screenshots(page: str, directory: str, size: str = "1366x768", theme: str = "light") -> None:
    Path(directory).mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory(ignore_cleanup_errors=True) as profile, closing(Browser(Path(profile))) as browser:
        browser.resize(*map(int, size.split("x")))
        for number in visit_stops(browser, Path(page), f"theme={theme}"):
            Path(directory, f"{number:02}.png").write_bytes(browser.picture())
            for problem in problems_of_stop(browser):
                print(f"stop {number}: {problem}")
        for complaint in browser.complaints:
            print(complaint)


if __name__ == "__main__":
    save_screenshots(*sys.argv[1:])
