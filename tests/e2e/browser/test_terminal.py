"""The page's terminal beside the figure: the letters of Pods, long answers, and a rewound figure."""

import pytest

from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import open_workspace, share_packages
from tests.e2e.support.visitor import FRAME, SCREEN

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

PRESENT = "This terminal always shows the present."
ROWS = "document.querySelectorAll('.xterm-rows > div').length"
FIRST_ROW = """[...document.querySelectorAll('.xterm-rows > div, .is-plain > div > div')]
  .find((row) => row.getBoundingClientRect().top >= document.querySelector('#screen').getBoundingClientRect().top - 1)
  ?.textContent.replaceAll('\\u00a0', ' ')"""


def test_the_terminal_explains_a_pod_by_its_letter_and_says_that_it_shows_the_present(
    unstarted: Served, browser: Browser
) -> None:
    share_packages(unstarted)
    unstarted.kubesim("course", "start", "first-class", "parts")
    student = open_workspace(browser, unstarted, "-p", "exercise")
    student.until(f"{FRAME}.body.textContent.includes('web')")
    student.type("kubectl logs A", "kubectl logs web-")

    student.type("kubesim why A --verbose; seq 100")
    student.until(rf"/^~ \$ kubesim why A.*\nPod web-/.test({SCREEN})")
    student.sees("More ↓")
    rows = browser.run(ROWS)
    browser.resize(1366, 700)
    student.until(rf"{ROWS} < {rows} && /^~ \$ kubesim why A.*\nPod web-/.test({SCREEN})")
    student.type("echo $((6 * 7))", "42\n~ $")
    student.until("document.querySelector('#more-output').hidden")

    assert PRESENT not in browser.text()
    student.click("Step back", FRAME)
    student.sees(PRESENT)
    student.click("Back to live", FRAME)
    student.until("!document.querySelector('#present-note').checkVisibility()")

    student.type("kubectl scale deployment/web --replicas=12")
    student.sees("The figure is replaying recent changes.")
    student.click("Skip to now", FRAME)
    student.until("!document.querySelector('#ahead-note').checkVisibility()")
    assert browser.complaints == []


def paste(browser: Browser, line: str) -> None:
    """Pastes a line with its line break. xterm.js reads the clipboard event, and the plain screen its field."""
    browser.run(f"""(() => {{
      const field = document.activeElement;
      if (!field.closest('.xterm')) return document.execCommand('insertText', false, '{line}\\n');
      const clipboardData = new DataTransfer();
      clipboardData.setData('text/plain', '{line}\\n');
      return field.dispatchEvent(new ClipboardEvent('paste', {{ clipboardData }}));
    }})()""")


@pytest.mark.parametrize("has_xterm", [True, False])
def test_the_start_of_a_long_answer_stays_in_view_after_a_pasted_command(
    unstarted: Served, browser: Browser, has_xterm: bool
) -> None:
    if has_xterm:
        share_packages(unstarted)
    unstarted.kubesim("start")
    student = open_workspace(browser, unstarted)
    field = f"document.querySelector('{'.xterm' if has_xterm else '.is-plain'} textarea')"
    student.click("Show terminal")
    student.sees("~ $")
    student.until(f"({field}.focus(), document.activeElement === {field})")

    paste(browser, "kubesim why node/node-2; seq 100")
    student.until(f"{FIRST_ROW}.startsWith('~ $ kubesim why node/node-2')")
    paste(browser, "seq 200 300")
    student.until(f"/^2\\d\\d/.test({FIRST_ROW})")
