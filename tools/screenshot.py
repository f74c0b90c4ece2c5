"""Takes the README's screenshot: one reconcile of the Deployment controller during a rolling update.

`make screenshot`, or `python -m tools.screenshot`; needs chromium.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from pathlib import Path

from tests.e2e.browser import Browser

PICTURE = Path(__file__).parents[1] / "docs" / "rolling-update.png"
ROLLOUT_SECOND = 60
DECISION = "scale old to 5"
STEPS_MAX = 40


def step_to_decision(browser: Browser) -> None:
    """Steps forward until the controller manager shows DECISION."""
    for _ in range(STEPS_MAX):
        browser.press("ArrowRight")
        if DECISION in browser.run("document.querySelector('.cm-reconcile').textContent"):
            return
    raise SystemExit(f'no reconcile decided "{DECISION}"; choose another DECISION')


def main() -> None:
    """Runs the lesson, steps to the decision in its report, and saves a screenshot."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        page = Path(folder) / "run.html"
        kubesim = (sys.executable, "-m", "kubesim.cli.main", "run", "rolling-update", "--quiet")
        subprocess.run((*kubesim, "--report", str(page)), check=True, stdout=subprocess.DEVNULL)
        browser = Browser(Path(folder) / "browser")
        try:
            browser.resize(1440, 860)
            browser.open(f"{page.as_uri()}#details&t={ROLLOUT_SECOND}&theme=light")
            browser.until("document.querySelector('.cm-reconcile')")
            step_to_decision(browser)
            browser.run("new Promise((end) => setTimeout(end, 500))")  # Animations have finished.
            PICTURE.write_bytes(browser.picture())
        finally:
            browser.close()
    print(f"{PICTURE} was updated")


if __name__ == "__main__":
    main()
