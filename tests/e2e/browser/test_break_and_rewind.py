"""A beginner breaks a node in the sandbox and rewinds to the failure, with only the mouse or only the keyboard.

Each step leaves a screenshot in the test's temporary directory.
"""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.browser import TABS_MAX, Browser
from tests.e2e.support.built_site import address as address
from tests.e2e.support.built_site import site as site
from tests.e2e.support.live_pages import local_course
from tests.e2e.support.visitor import FRAME, Student

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser"), pytest.mark.timeout(1200)]

FIGURE = f"{FRAME}.querySelector('#figure')"
SECONDS = f"Number({FIGURE}.dataset.seconds)"
LETTERS = f"[...new Set([...{FIGURE}.querySelectorAll('[data-letter]')].map((pod) => pod.dataset.letter))].sort()"
PRECEDES_FOCUS = """(element) => {
  const frame = element.ownerDocument.defaultView.frameElement;
  const target = frame && document.activeElement !== frame ? frame : element;
  return Boolean(target.ownerDocument.activeElement.compareDocumentPosition(target) & Node.DOCUMENT_POSITION_PRECEDING);
}"""


def control(name: str) -> str:
    """A script for the visible control, in the workspace or its frame, whose name begins so."""
    return f"""[document, {FRAME}].flatMap((page) => [...page.querySelectorAll('button, input, [role=button]')])
      .filter((each) => each.checkVisibility() && !each.ariaBusy && each.tabIndex >= 0)
      .find((each) => (each.ariaLabel ?? each.textContent).startsWith({json.dumps(name)}))"""


class MouseUser(Student):
    def use(self, name: str) -> None:
        point = self.point_on(name, 0.5)
        self.browser.drag(point, point)

    def rewind_to_start(self) -> None:
        self.browser.drag(self.point_on("Time", 0.9), self.point_on("Time", 0))

    def point_on(self, name: str, share: float) -> tuple[float, float]:
        """A point near the bottom of a control, where a node has its name."""
        return self.until(f"""((element) => {{
          const box = element.getBoundingClientRect();
          const frame = element.ownerDocument.defaultView.frameElement?.getBoundingClientRect() ?? {{ x: 0, y: 0 }};
          return [frame.x + box.x + box.width * {share}, frame.y + box.bottom - 10];
        }})({control(name)})""")


class KeyboardUser(Student):
    def use(self, name: str) -> None:
        self.tab_to(name)
        self.browser.press("Enter")

    def rewind_to_start(self) -> None:
        self.tab_to("Time")
        self.browser.press("Home")

    def tab_to(self, name: str) -> None:
        self.until(f"Boolean({control(name)})")
        for _ in range(2 * TABS_MAX):
            if self.browser.run(f"{control(name)}.matches(':focus')"):
                return
            self.browser.press("Tab", shift=self.browser.run(f"({PRECEDES_FOCUS})({control(name)})"))
        pytest.fail(f"Tab does not lead to {name}")


@pytest.fixture(params=["site", "local"])
def sandbox(request: pytest.FixtureRequest, unstarted: Served, browser: Browser) -> Iterator[str]:
    if request.param == "site":
        yield f"{request.getfixturevalue('address')}?sandbox"
        return
    with local_course(unstarted) as home:
        browser.open(home)
        yield f"{home.partition('?')[0]}?sandbox"


@pytest.mark.parametrize("kind", [MouseUser, KeyboardUser])
def test_a_beginner_powers_off_a_node_asks_why_and_rewinds_to_the_failure(
    sandbox: str, kind: type[MouseUser | KeyboardUser], browser: Browser, tmp_path: Path
) -> None:
    def photograph(step: str) -> None:
        user.until(f"!{FIGURE}.classList.contains('is-moving')")
        (tmp_path / f"{step}.png").write_bytes(browser.picture())

    user = kind(browser)
    browser.resize(1366, 768)
    user.open(sandbox)
    user.use("kubectl create deployment")
    user.sees("4/4", FRAME)
    photograph("1-created")

    user.use("Node node-2")
    user.use("Power off")
    user.sees("kubesim node stop node-2", FRAME)
    user.until(f"{FIGURE}.textContent.includes('powered off')")
    photograph("2-powered-off")

    user.use("Speed 1")
    user.use("Speed 10")
    user.until(f"{LETTERS}.includes('E') && {FIGURE}.textContent.includes('4/4')")
    user.use("Pause the cluster")
    user.sees("Paused", FRAME)
    photograph("3-replaced")

    user.use("Pod E")
    user.sees("node-2 was stopped", FRAME)
    photograph("4-why")
    present = browser.run(SECONDS)

    user.use("Go to: node-2")
    user.until(f"{LETTERS}.join('') === 'ABCD'")
    user.sees("does not exist", FRAME)
    photograph("5-rewound")
    assert "powered off" in browser.run(f"{FIGURE}.textContent")
    assert browser.run(SECONDS) < present - 300

    user.rewind_to_start()
    user.until(f"{LETTERS}.length === 0 && !{FIGURE}.textContent.includes('powered off')")
    photograph("6-start")
    user.use("Back to live")
    user.until(f"{LETTERS}.includes('E')")
    assert browser.complaints == []
