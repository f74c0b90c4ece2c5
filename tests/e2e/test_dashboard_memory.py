"""The memory use of a dashboard that stays open. `make release-check` watches it for longer."""

from __future__ import annotations

import os
import threading
import time
from typing import Any

import pytest

from benchmarks.dashboard import watched
from kubesim.sim import run

MINUTES = float(os.environ.get("DASHBOARD_MINUTES", "1"))
CHANGES_A_SECOND = 300 / MINUTES  # The same number of changes in any time: the page resets after 4,000.
LOOKS = 30
CHANGES_PER_LOOK = 500  # Each third of the looks must include a reset of the page, however busy the machine is.

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(MINUTES * 60 + 600)]


def test_the_memory_of_an_open_dashboard_does_not_grow(browser: Any) -> None:
    changes = threading.Semaphore(0)

    def look(url: str) -> list[float]:
        browser.open(f"{url}#details")
        browser.until("document.querySelectorAll('.node').length === 3")
        found = []
        for _ in range(LOOKS):
            while changes.acquire(blocking=False):  # Changes during a slow measurement do not count for the next.
                pass
            time.sleep(MINUTES * 60 / LOOKS)
            assert all(changes.acquire(timeout=60) for _ in range(CHANGES_PER_LOOK))
            found.append(browser.megabytes())
        return found

    megabytes = run(lambda: watched(3, CHANGES_A_SECOND, look, changes.release))
    before, after = megabytes[LOOKS // 3 : 2 * LOOKS // 3], megabytes[2 * LOOKS // 3 :]
    assert min(after) < 1.2 * min(before), megabytes  # It goes up and down by half, as changes come and are forgotten.
    assert browser.complaints == []
