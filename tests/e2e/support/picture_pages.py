"""Helpers for the browser tests of the panel."""

import subprocess
from pathlib import Path

from tests.e2e.support.browser import Browser

JS_TOOLS = Path(__file__).parents[3] / "tools" / "js"
AXE = JS_TOOLS / "node_modules" / "axe-core" / "axe.min.js"


def open_picture(browser: Browser, page: Path, fragment: str = "") -> None:
    """Opens the panel of a report, and adds the functions of picture_checks.js as `checks`."""
    browser.open("about:blank")
    browser.open(f"{page.as_uri()}#details&{fragment}")
    browser.until("document.querySelector('#panel-name')")
    browser.run((Path(__file__).parent / "picture_checks.js").read_text("utf-8"))


def text_of(browser: Browser, selector: str) -> str:
    return " ".join(browser.run(f"document.querySelector('{selector}')?.innerText ?? ''").split())


def serious_violations(browser: Browser) -> list[str]:
    """Returns the serious and critical accessibility problems that axe-core finds on the page."""
    if not AXE.exists():
        subprocess.run(["npm", "ci", "--silent", "--prefix", str(JS_TOOLS)], check=True, timeout=120)
    if browser.run("!globalThis.axe"):
        browser.run(f"{AXE.read_text('utf-8')}; 0")
    found = browser.run("axe.run({ preload: false, resultTypes: ['violations'] }).then((all) => all.violations)")
    serious = (each for each in found if each["impact"] in ("serious", "critical"))
    return [f"{each['id']}: {node['html']} {node['failureSummary']}" for each in serious for node in each["nodes"]]
