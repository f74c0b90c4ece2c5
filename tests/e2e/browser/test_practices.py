"""Every practice on a laptop screen. The page is the real workspace, and its cluster runs here in virtual time."""

import json
import re
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from kubesim.lessons.course import files
from kubesim.serve.dashboard.editor_library import editor_files, terminal_files
from kubesim.site.browser.links import pack_directory
from kubesim.web import part_of
from kubesim.web.assets import PAGE, STYLE, WORKSPACE_STYLE
from kubesim.web.report import workspace_page
from tests.e2e.support.browser import WAIT_SECONDS_MAX, Browser
from tests.e2e.support.visitor import EDITOR, READY, SCREEN, serving
from tests.site.browser.page import Page
from tests.site.browser.practice_outputs import EDITS, FILE_EDITS, OUTPUTS
from tests.site.conftest import visit as visit

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

ENTRY = "tests/e2e/support/bridged_workspace.js"
BLOCKS = "document.querySelectorAll('.parts [data-command]')"
MAIN_BUTTONS = "[...document.querySelectorAll('.exercise .is-main:not([hidden])')]"
MAIN_BUTTON_TEXTS = f"{MAIN_BUTTONS}.map((each) => each.textContent)"
IS_JUDGED = "Boolean(document.querySelector('.outcome'))"
IS_IN_TERMINAL = "Boolean(document.activeElement.closest('#terminal-panel'))"
RUN_LABEL = f"getComputedStyle({BLOCKS}[0], '::after').content"
POLLED_MILLISECONDS = 1500  # The page has then asked for its goals again.
IS_EDITING = "document.querySelector('.CodeMirror') && document.querySelector('.file-bar code').checkVisibility()"


class OpenPractice:
    """A practice in the browser. The cluster's time passes only in `run_until`."""

    def __init__(self, browser: Browser, address: str, page: Page) -> None:
        self.browser = browser
        self.page = page
        self._delivered = 0
        browser.resize(1366, 768)
        browser.open(address)
        self.run_until(f"{READY} && {SCREEN}.endsWith('$')", seconds=0)

    def run_until(self, script: str, seconds: float = 0.37) -> None:
        """Carries messages until an expression is true in the page. `seconds` of virtual time pass each time."""
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while not self.browser.run(f"Boolean({script})"):
            assert time.monotonic() < deadline, f"not {script}: {self.browser.text()} {self.browser.complaints}"
            messages = self.page.heard[self._delivered :]
            self._delivered = len(self.page.heard)
            requests = self.browser.run(f"exchange({json.dumps(messages)})")
            self.page.turn(*requests, seconds=seconds)

    def edit_file(self, path: str, old: str, new: str) -> None:
        """Replaces a text in the editor, and leaves the editor open."""
        self.browser.push("Editor")
        self.run_until(f"document.querySelector('.CodeMirror') && {EDITOR}.getValue().includes({json.dumps(old)})")
        assert self.browser.run("document.querySelector('#editor-panel select').value") == path
        self._replace((old, new))

    def _replace(self, edit: tuple[str, str]) -> None:
        self.browser.run(f"{EDITOR}.focus()")
        self.browser.run(f"{EDITOR}.setValue({EDITOR}.getValue().replace(...{json.dumps(edit)}))")

    def run_block(self, index: int, edit: tuple[str, str] | None = None) -> str:
        """Clicks a Run button of the current part. Returns the visible rows that it has added to the terminal."""
        before = len(self.page.screen)
        is_redrawn = f"{SCREEN} !== {json.dumps(self.browser.run(SCREEN))}"
        self.browser.run(f"{BLOCKS}[{index}].click()")
        has_run = f"{BLOCKS}[{index}].matches('.has-run')"
        if edit and "kubectl edit" in self.browser.run(f"{BLOCKS}[{index}].dataset.command"):
            self.run_until(f"{IS_EDITING} && {EDITOR}.getValue().includes({json.dumps(edit[0])})")
            self._replace(edit)
            self.browser.push("Save and close")
        self.run_until(has_run)
        printed = without_spaces(self.page.screen)
        self.run_until(f"{is_redrawn} && {json.dumps(printed)}.endsWith({SCREEN}.replace(/\\s/g, ''))", seconds=0)
        assert self.browser.out_of_view(".xterm-screen") == []
        assert self.browser.run("document.querySelector('iframe').checkVisibility()")
        rows: list[str] = self.browser.run(SCREEN).split("\n")
        added = without_spaces(f"~ $ {self.page.screen[before:]}")
        while not added.endswith(without_spaces("".join(rows))):
            del rows[0]
        return "\n".join(row.rstrip() for row in rows)


def without_spaces(text: str) -> str:
    return "".join(text.split())


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Serves the workspace with an empty figure, whose height does not depend on its content."""
    directory = tmp_path_factory.mktemp("workspace")
    contents = editor_files() | terminal_files()
    contents["index.html"] = workspace_page("practice").replace("workspace/dashboard.js", ENTRY).encode()
    contents["dashboard.html"] = b"<!doctype html>"
    contents[ENTRY] = (Path(__file__).parents[1] / "support" / "bridged_workspace.js").read_bytes()
    for name in (STYLE, WORKSPACE_STYLE):
        style = part_of(name)
        assert style is not None
        contents[name] = style[0].encode()
    for name, content in contents.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content)
    (directory / "kubesim").symlink_to(PAGE.parents[1])
    with serving(directory) as (found, _):
        yield found


@pytest.mark.parametrize("step", [step for step in files() if step.startswith("practice/")])
def test_the_output_that_a_practice_refers_to_is_in_view(
    browser: Browser, address: str, visit: Callable[..., Page], step: str
) -> None:
    practice = OpenPractice(browser, address, visit(step))
    outputs: list[str] = []
    while True:
        is_prediction = browser.run("Boolean(document.querySelector('.parts .choice'))")
        browser.run("document.querySelector('.parts .choice')?.click()")
        for index in range(browser.run(f"{BLOCKS}.length")):
            assert browser.run(f"{MAIN_BUTTONS}.map((each) => [...{BLOCKS}].indexOf(each))") == [index]
            assert not browser.run(IS_JUDGED)
            if file_edit := FILE_EDITS.get((step, len(outputs))):
                practice.edit_file(*file_edit)
            outputs.append(practice.run_block(index, EDITS.get(step)))
        assert browser.run(IS_JUDGED) == is_prediction
        if browser.run("document.querySelector('.forward').hidden"):
            break
        assert browser.run(MAIN_BUTTON_TEXTS) == ["Continue"]
        browser.push("Continue")

    for patterns, visible in zip(OUTPUTS[step], outputs, strict=True):
        assert re.search("(?s:.*?)".join(patterns), visible), f"{patterns} is not in:\n{visible}"
    assert browser.complaints == []


def test_a_prediction_is_judged_when_its_typed_commands_have_finished_and_after_a_reload(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    practice = OpenPractice(browser, address, visit("practice/quorum"))
    browser.push("No, every member")
    browser.run("document.querySelector('.xterm textarea').focus()")
    browser.strike("kubesim component stop etcd etcd-0\r")
    practice.run_until(f"{SCREEN}.includes('is stopped') && {SCREEN}.endsWith('$')")
    practice.page.wait(3)
    assert not browser.run(IS_JUDGED)
    browser.strike("kubectl  create configmap one-down\r")
    practice.run_until(IS_JUDGED)
    assert "The result differs from your prediction. It does." in browser.text()

    OpenPractice(browser, address, visit("practice/quorum", practice.page.tab.kept()))
    assert browser.run(IS_JUDGED)
    assert browser.run(MAIN_BUTTON_TEXTS) == ["Continue"]


def test_a_prediction_without_commands_is_judged_when_the_student_asks(
    browser: Browser, address: str, visit: Callable[..., Page], tmp_path: Path
) -> None:
    directory = tmp_path / "mine"
    directory.mkdir()
    text = files()["practice/filter-and-score"].read_text("utf-8")
    (directory / "exercise.yaml").write_text(text.replace("```sh", "```text", 1), "utf-8")
    OpenPractice(browser, address, visit(shared=pack_directory(directory)))
    browser.push("To node-3")
    assert not browser.run(IS_JUDGED)
    browser.push("Check your prediction")
    assert "Your prediction was correct." in browser.text()


def test_goals_that_are_reached_early_end_a_practice_only_after_its_last_block(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    practice = OpenPractice(browser, address, visit("practice/compose"))
    for _ in range(3):
        practice.run_block(0)
        practice.page.wait(30)
        practice.run_until(f"(window.until ??= Date.now() + {POLLED_MILLISECONDS}) < Date.now() && delete window.until")
        assert "solved" not in browser.text().lower()
        browser.push("Continue")
    assert "solved" not in browser.text().lower()
    practice.run_block(0)
    practice.run_until("document.querySelector('.solved')")
    assert browser.run(MAIN_BUTTON_TEXTS) == ["Quiz"]
    browser.push("Quiz")
    browser.until("document.querySelector('.room').scrollTop > 0")
    assert "Quiz" not in browser.text()
    assert browser.out_of_view(".solved") == []


def test_a_practice_that_the_student_solves_by_typing_shows_its_summary(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    practice = OpenPractice(browser, address, visit("practice/change-the-spec"))
    for _ in range(2):
        browser.run("document.querySelector('.parts .choice')?.click()")
        practice.run_block(0)
        browser.push("Continue")
    practice.page.type("kubectl scale deployment/web --replicas=5")
    practice.run_until("document.querySelector('.solved')")
    browser.until("document.querySelector('.help').hidden")
    assert browser.out_of_view(".solved") == []


def test_enter_alone_leads_through_a_practice_and_only_the_focused_button_offers_it(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    practice = OpenPractice(browser, address, visit("practice/image"))
    for part in range(3):
        assert browser.run(f"[document.activeElement === {BLOCKS}[0], {RUN_LABEL}]") == [True, '"Run ⏎"']
        browser.press("Enter")
        assert browser.run(IS_IN_TERMINAL)
        if part < 2:
            practice.run_until("document.activeElement.textContent === 'Continue'")
            browser.press("Enter")
    practice.run_until("document.querySelector('.solved') && document.activeElement.matches('.acts .is-main')")
    assert browser.complaints == []


def test_typing_in_a_practice_goes_to_the_terminal_and_shift_tab_returns_to_the_main_button(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    practice = OpenPractice(browser, address, visit("practice/image"))
    browser.strike("echo one two\r")
    practice.run_until(f"{SCREEN}.includes('\\none two')")
    assert browser.run(f"[{IS_IN_TERMINAL}, {RUN_LABEL}]") == [True, '"Run"']
    browser.press("Tab", shift=True)
    browser.press("Enter")
    browser.strike("ls")
    practice.run_until(f"{BLOCKS}[0].matches('.has-run')")
    assert browser.run(IS_IN_TERMINAL)
    browser.press("Tab", shift=True)
    assert browser.run("document.activeElement.textContent") == "Continue"


def test_run_first_runs_the_parts_that_were_skipped_and_a_phone_shows_the_solution_beside_the_terminal(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    practice = OpenPractice(browser, address, visit("practice/image"))
    browser.resize(390, 844)
    browser.push("Instructions")
    browser.push("Continue")
    browser.push("Continue")
    assert "solved" not in browser.text()
    browser.run(f"{BLOCKS}[0].click()")
    practice.run_until("document.querySelector('.solved')")
    assert re.findall(r"\$ kubectl run (\w+)", practice.page.screen) == ["hello", "typo"]
    assert browser.run("document.querySelector('#choose-terminal').ariaPressed") == "true"
    assert "solved" in browser.text()
    assert browser.out_of_view("#solved-badge, #choose-terminal") == []


def test_a_student_who_types_and_has_skipped_a_part_is_led_back_to_it(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    practice = OpenPractice(browser, address, visit("practice/image"))
    browser.push("Continue")
    browser.push("Continue")
    for line, output in (("kubectl run typo --image=ngnix", "created"), ("kubectl get pods", "READY")):
        browser.strike(f"{line}\r")
        practice.run_until(f"{SCREEN}.includes('{output}') && {SCREEN}.endsWith('$')")
    browser.reads(".skipped", "Run an image")
    browser.push("Go to that part")
    practice.run_block(0)
    browser.push("Continue")
    browser.push("Continue")
    practice.run_block(0)
    practice.run_until("document.querySelector('.solved')")


def test_ctrl_c_leaves_the_parts_that_were_waiting_to_be_caught_up_again(
    browser: Browser, address: str, visit: Callable[..., Page], tmp_path: Path
) -> None:
    directory = tmp_path / "mine"
    directory.mkdir()
    exercise = yaml.safe_load(files()["practice/image"].read_text("utf-8"))
    commands = ("sleep 99999", "echo second$?", "ls")
    exercise["spec"]["question"] = "".join(f"## {command[:2]}\n\n```sh\n{command}\n```\n\n" for command in commands)
    (directory / "exercise.yaml").write_text(yaml.safe_dump(exercise), "utf-8")
    practice = OpenPractice(browser, address, visit(shared=pack_directory(directory)))
    browser.push("Continue")
    browser.push("Continue")
    browser.run(f"{BLOCKS}[0].click()")
    practice.run_until(f"{SCREEN}.includes('sleep')")
    browser.strike("\x03")
    practice.run_until(f"{SCREEN}.endsWith('$')")
    practice.run_block(0)
    assert "second130" in practice.page.screen
