"""What surrounds the dashboard's figure, on a laptop screen: task pane, terminal, editor and questions."""

import shlex
from pathlib import Path

import pytest

from tests.cli.learn.test_exercise_solutions import EXISTS, SUCCEEDED, UNKNOWN, exercise
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.live_pages import open_workspace, run_all_parts, share_packages
from tests.e2e.support.picture_pages import serious_violations
from tests.e2e.support.visitor import EDITOR, FRAME, READY, SCREEN, Student

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

ASKS_BEFORE_LEAVING = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"


@pytest.fixture(autouse=True)
def _packages(unstarted: Served) -> None:
    share_packages(unstarted)


def open_practice(unstarted: Served, browser: Browser, name: str) -> Student:
    unstarted.kubesim("course", "start", "first-class", name)
    student = open_workspace(browser, unstarted, "-p", "exercise")
    student.until(f"{SCREEN}.includes('$')")
    return student


def test_the_run_button_enters_one_command_at_a_time(unstarted: Served, browser: Browser) -> None:
    open_practice(unstarted, browser, "parts")
    assert browser.out_of_view(".parts [data-command], .forward") == []
    assert browser.run("document.querySelector('iframe').offsetHeight") == 560

    browser.resize(1366, 1200)
    browser.push("Continue")
    browser.push("kubesim component stop")
    browser.until(rf"/~ \$ kubectl get pods\nNAME[^$]+Pending[^$]+Pending[^$]+\$/.test({SCREEN})")
    assert "~ $ kubectl scale deployment/web --replicas=5\ndeployment.apps/web scaled\n" in browser.run(SCREEN)

    width = "document.querySelector('#text-panel').offsetWidth"
    before = browser.run(width)
    browser.run("document.querySelector('#text-panel .splitter').focus()")
    browser.press("ArrowRight")
    assert browser.run(width) == before + 24
    browser.press("Enter")
    assert browser.run(width) == before
    assert browser.complaints == []


def test_an_object_is_edited_with_vi_keys(unstarted: Served, browser: Browser) -> None:
    open_practice(unstarted, browser, "manifests")
    assert browser.run("window.CodeMirror === undefined")
    run_all_parts(browser)
    browser.reads("#editor-panel .cm-atom", "apiVersion")
    browser.run("document.querySelector('#editor-panel [type=checkbox]').click()")
    browser.strike("o\x1bu:%s/nginx:1.27/nginx:1.28/\r:%s/ replicas: 1/ replicas: 2/\r:wq\r")
    browser.reads(".solved", "Solved.")
    assert browser.out_of_view(".goals li, .next") == []
    assert browser.complaints == []


def test_an_exercise_has_16_rows_and_its_goals_are_checked_off(
    unstarted: Served, browser: Browser, tmp_path: Path
) -> None:
    folder = tmp_path / "half"
    unstarted.kubesim("new", "exercise", str(folder))
    file = folder / "exercise.yaml"
    file.write_text(file.read_text().replace("has too few", "has <b>too</b> few"))
    unstarted.kubesim("exercise", "start", str(folder))
    student = open_workspace(browser, unstarted, "-p", "exercise")
    student.sees("A Deployment has <b>too</b> few replicas goals met: 1 of 2")
    assert student.until("document.querySelectorAll('.xterm-rows > div').length") >= 16
    assert serious_violations(browser) == []
    browser.run("document.querySelector('#text').focus()")
    browser.tab_to("Hint")
    browser.press("Enter")
    browser.reads(".exercise .hints", "Which field sets the number of Pods?")
    assert "Which field sets the number" in unstarted.kubesim("exercise", "hint")
    unstarted.kubectl("scale", "deployment/web", "--replicas=4")
    student.sees("Solved.")
    unstarted.kubesim("exercise", "reset")
    student.sees("few replicas goals met: 1 of 2")
    assert browser.pale_texts() == []


def test_an_undecided_goal_has_its_reason_and_is_not_solved(
    unstarted: Served, browser: Browser, tmp_path: Path
) -> None:
    unstarted.kubesim("exercise", "start", exercise(tmp_path, EXISTS, SUCCEEDED))
    student = open_workspace(browser, unstarted, "-p", "exercise")
    unstarted.kubectl(*shlex.split(UNKNOWN))
    student.sees("A report goals met: 1 of 2, 1 undecided")
    browser.reads("[data-holds=undecided]", "Undecided: kubesim did not run")
    browser.reads(".solved", "You can continue.")
    assert (serious_violations(browser), browser.pale_texts(), browser.complaints) == ([], [], [])


def test_a_users_cluster_shows_only_the_figure_until_a_command_needs_more(unstarted: Served, browser: Browser) -> None:
    unstarted.kubesim("start")
    student = open_workspace(browser, unstarted, fragment="#figure=scheduler")
    panels = "[...document.querySelectorAll('#panels > section:not([hidden])')].map((panel) => panel.ariaLabel)"
    assert browser.run(panels) == ["Figure"]
    student.sees("Create a Pod", FRAME)
    browser.press("Escape")
    student.until("!location.hash.includes('scheduler')")
    browser.run("location.hash = 'figure=scheduler'")
    student.sees("Create a Pod", FRAME)

    browser.run("kubesim.run('kubectl create deployment web --image=nginx; kubectl rollout status deploy/web')")
    student.sees("successfully rolled out")
    student.type("kubectl exec -it deploy/web -- sh", "#")
    student.type("echo in $HOSTNAME; exit", "in web-")
    student.until(f"{SCREEN}.endsWith('~ $')")
    student.type("kubectl edit deployment web")
    student.until(f"{EDITOR}.hasFocus()")
    assert serious_violations(browser) == []
    browser.run(f"{EDITOR}.setValue({EDITOR}.getValue().replace('cas: 1', 'cas: 3'))")
    student.click("Save and close")
    student.sees("web edited")
    assert browser.run(panels) == ["Figure", "Terminal"]
    assert browser.complaints == []


@pytest.mark.parametrize("npm", ["", "while kill -0 $PPID; do /bin/sleep 1; done"], ids=["missing", "hanging"])
def test_the_plain_terminal_and_editor_work_without_npm(
    unstarted: Served, browser: Browser, tmp_path: Path, npm: str
) -> None:
    if npm:
        (tmp_path / "npm").write_text(f"#!/bin/sh\n{npm}\n")
        (tmp_path / "npm").chmod(0o755)
    unstarted.environment |= {"PATH": str(tmp_path), "XDG_CACHE_HOME": str(tmp_path / "cache")}
    unstarted.kubesim("start")
    student = open_workspace(browser, unstarted)
    browser.push("Show terminal")
    browser.type("vi mine.yaml; kubectl apply -f mine.yaml\n")
    student.until("document.activeElement.matches('.code-editor > textarea')")
    browser.type("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: mine}\nata: {}")
    browser.push('Line 4: unknown field "ata"')
    browser.type("d")
    assert browser.run(ASKS_BEFORE_LEAVING)
    browser.push("Save and close")
    browser.reads("#screen.is-plain", "configmap/mine created")
    assert not browser.run(ASKS_BEFORE_LEAVING)
    student.sees("Shift-Tab leaves the terminal")
    hint, screen = (f"document.querySelector('{each}').getBoundingClientRect()" for each in ("#leave-hint", "#screen"))
    assert browser.run(f"{hint}.bottom <= {screen}.top")
    browser.type("clear\n")
    student.until("document.querySelector('#screen').innerText.trim() === '~ $'")
    state = browser.run("fetch('others/state.json').then((response) => response.json())")["state"]
    assert state == ("fetching" if npm else "unavailable")
    assert serious_violations(browser) == []
    assert browser.complaints == []


def test_next_replaces_the_cluster_and_a_lesson_waits_at_its_question(unstarted: Served, browser: Browser) -> None:
    student = open_practice(unstarted, browser, "parts")
    title = browser.run("document.querySelector('.next').textContent").removeprefix("Next: ")
    browser.run("window.confirm = () => true; document.querySelector('.next').click()")
    student.until(f"{READY} && document.title.startsWith({title!r})")

    browser.run("kubesim.ask('do/course/go', {step: 'lesson/missing-volume'})")
    student.click("It waits for the ConfigMap")
    student.sees("Correct.")
    assert "paused" in unstarted.kubesim("clock", "-p", "exercise")
    assert "0/1" in unstarted.kubectl("get", "pods")
    assert "creates no container" not in browser.text()  # The next stop.
    student.click("Continue")
    student.sees("creates no container")


# The editor's requests wait for `release()`, as on a slow machine.
HOLD_EDITOR = """{
  const { promise, resolve } = Promise.withResolvers(), send = fetch;
  window.release = resolve;
  window.fetch = async (url, options) => (/terminal.files/.test(url) && await promise, send(url, options));
}"""


def has_text(path: str, text: str) -> str:
    return f"kubesim.ask('read', {{path: {path!r}}}).then((text) => text === {text!r})"


@pytest.mark.parametrize("new_file", ["new.txt", ""])
def test_typing_before_the_editor_has_loaded_changes_no_existing_file(
    unstarted: Served, browser: Browser, new_file: str
) -> None:
    unstarted.kubesim("exercise", "start", "who-eats-the-memory")
    browser.before_every_page(HOLD_EDITOR)
    student = open_workspace(browser, unstarted, "-p", "exercise")
    existing = "a.yaml" if new_file else "manifest.yaml"
    browser.run(f"kubesim.ask('write', {{path: {existing!r}, text: 'old'}})")
    student.click("Editor")
    student.until(f"({EDITOR}.focus(), window.prompt = () => {new_file!r}, true)")
    if new_file:
        browser.push("New file")
        student.until(f"document.querySelector('.file-bar select').value === {new_file!r}")
        assert "Apply" not in browser.text()
        student.until(f"{EDITOR}.hasFocus()")  # Keys that go to the button are lost.
    browser.type("typed")
    browser.run("release()")
    student.until(has_text(new_file or "unsaved-manifest.yaml", "typed"))
    assert browser.run(has_text(existing, "old"))


def test_w_writes_the_file_and_a_reload_shows_it(unstarted: Served, browser: Browser) -> None:
    student = open_practice(unstarted, browser, "parts")
    student.type("vi big.txt")
    student.until(f"{EDITOR}.hasFocus()")
    browser.run("document.querySelector('#editor-panel [type=checkbox]').click()")
    browser.strike("imine\x1b:w\r")
    student.until(has_text("big.txt", "mine"))
    student.until(f"!({ASKS_BEFORE_LEAVING})")
    student.open(browser.run("location.origin"))
    student.until(f"{EDITOR}.getValue() === 'mine' && document.body.innerText.includes('Save and close')")


def test_a_run_button_asks_before_it_overwrites_a_file(unstarted: Served, browser: Browser) -> None:
    student = open_practice(unstarted, browser, "manifests")
    browser.run("kubesim.ask('write', {path: 'greeter.yaml', text: 'mine'})")
    browser.run("void (window.confirm = (question) => !(window.question = question))")
    browser.run("document.querySelector('.parts [data-command]').click()")
    assert "overwrite your greeter.yaml" in student.until("window.question")
    assert browser.run(has_text("greeter.yaml", "mine"))
    browser.run("window.confirm = () => true; document.querySelector('.parts [data-command]').click()")
    student.until("kubesim.ask('read', {path: 'greeter.yaml'}).then((text) => text.includes('apiVersion'))")
