"""Helpers for the pages of a live cluster: its tables, and the parts of a practice."""

from __future__ import annotations

from tests.e2e.browser import Browser
from tests.e2e.conftest import Served

RUN_PART = """(() => {
  document.querySelector('.parts .choice')?.click();
  document.querySelectorAll('.parts [data-command]').forEach((each) => each.click());
  const forward = document.querySelector('.forward:not([hidden])');
  forward?.click();
  return Boolean(forward);
})()"""


def open_details(browser: Browser, served: Served, *arguments: str) -> None:
    """Opens the dashboard with its tables instead of its figure."""
    browser.open(served.kubesim("dashboard", "--url", *arguments).strip() + "#details")


def run_part(browser: Browser) -> bool:
    """Answers the current part's prediction, runs its commands, and continues. Returns False at the last part."""
    return bool(browser.run(RUN_PART))


def run_all_parts(browser: Browser) -> None:
    """Runs the commands of a practice, from the current part to the last."""
    while run_part(browser):
        pass
