"""The scripts of the site and the workspace in a real browser, with stubs in place of a cluster and a recording."""

import json
from collections.abc import Iterator

import pytest

from kubesim.containers.program import LineEditing
from kubesim.containers.terminal import LineEditor
from kubesim.serve.dashboard.editor_library import editor_files, terminal_files
from kubesim.site.builder.bundle import write
from kubesim.site.builder.pages import index_page, page_files
from kubesim.web.report import live_page
from tests.e2e.support.browser import Browser
from tests.e2e.support.experiment_pages import DONE
from tests.e2e.support.visitor import EDITOR, SCREEN, Student, serving

pytestmark = [pytest.mark.e2e, pytest.mark.full("browser")]

PARTS = [{"title": title, "before": [], "prediction": None, "after": []} for title in ("First", "Second", "Third")]
TASK = {
    "title": "A practice",
    "goals": [],
    "hintsLeft": 3,
    "position": {"current": 0, "reached": 0, "answers": {}},
    "prose": {"parts": PARTS, "hints": []},
}
STUBS = {
    "lesson-drain.json": b'{"title": "One stop", "stops": [{"seconds": 30}]}',
    "film-drain.html": b'<html data-stop="1" data-seconds="30" data-is-last>',
    "lesson-quota.json": b'{"title": "No stops", "stops": []}',
    "film-quota.html": b'<html data-seconds="30">',
    "dashboard.html": b"",
    "invalid.js": b"let let;",
    "waiting.js": b"",
    "previews/sandbox.json": b"null",
    "previews/practice/quorum.json": b"null",
    "previews/practice/pod.json": json.dumps({"answers": {"about": {"text": []}, "do/exercise": TASK}}).encode(),
    "empty.html": b"""<link rel="stylesheet" href="style.css">
        <p id="bar"><p id="name"><p id="notice"><i id="notice-text"></i></p><main id="panels"></main>""",
    "site/loading.js": b"""export const SITE_CACHE = "", isRemembered = () => true, withCourse = (start) => start;
        const tab = { turn: () => '{"messages": [], "wait": 1}', kept: () => ({ toJs: () => "new", destroy() {} }) };
        export const loadKubesim = () => ({ openTab: () => tab, remember: async () => {} });""",
}
WORKER = """window.Worker = class {
  constructor() { top.worker = this; }
  postMessage({ path, body }) { if (path === "open") top.opened = body; }
  terminate() {}
}"""
WORKSPACE = """import("./workspace/workspace.js").then(async ({ Workspace }) => {
  Object.assign(window, { files: { "a.yaml": "a", "b.yaml": "b" }, runs: [], polls: [] });
  window.setInterval = (poll) => polls.push(poll);
  const prose = { question: [["p", {}, "Text"], ["pre", { isCommand: true }, "ls"]], hints: [] };
  window.answers = {
    about: () => ({ text: [] }),
    files: () => Object.keys(files),
    read: ({ path }) => files[path] ?? null,
    write: ({ path, text }) => { files[path] = text; },
    run: ({ text }) => runs.push(text),
    edited: (body) => { window.edited = body; },
    "do/exercise": () => ({ title: "T", goals: [], hintsLeft: 0, prose }),
  };
  const ask = async (path, body) => (path in answers ? answers[path](body) : []);
  await new Workspace({ ask, hearers: {}, addressOf: String, hasPackages: async () => true }).show("", "editor");
})"""
FAIL = "() => { throw new Error('the cluster is not running'); }"
STORED = "Object.values(localStorage).join()"


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    directory = tmp_path_factory.mktemp("pages")
    pages = {"index.html": index_page("."), "local.html": index_page(".", {"done": [], "results": []})}
    pages |= {f"{name}.html": live_page("", module=f"{name}.js").encode() for name in ("invalid", "missing", "waiting")}
    write(directory, page_files() | editor_files() | terminal_files() | STUBS | pages)
    with serving(directory) as (address, _):
        yield address


@pytest.fixture
def workspace(root: str, browser: Browser) -> Browser:
    browser.open(f"{root}empty.html")
    browser.run(WORKSPACE)
    Student(browser).until(f"({EDITOR}.focus(), {EDITOR}.getValue() === 'a')")
    return browser


@pytest.fixture
def student(browser: Browser) -> Student:
    browser.before_every_page(WORKER)
    return Student(browser)


def create_file(browser: Browser, name: str) -> None:
    browser.run(f"void (window.prompt = () => {json.dumps(name)})")
    browser.push("New file")


def test_the_editor_keeps_an_unsaved_text_and_does_not_apply_the_old_file(workspace: Browser) -> None:
    workspace.run(f"answers.write = {FAIL}; window.confirm = () => false; {EDITOR}.replaceSelection('new ')")
    workspace.push("Apply")
    create_file(workspace, "b.yaml")
    assert workspace.run(f"[{EDITOR}.getValue(), runs]") == ["new a", []]
    workspace.run("void (window.confirm = () => true)")
    create_file(workspace, "b.yaml")
    assert workspace.run(f"{EDITOR}.getValue()") == "b"


def test_the_editor_does_not_show_an_unread_file_as_empty(workspace: Browser) -> None:
    workspace.run(f"void (answers.read = {FAIL})")
    create_file(workspace, "b.yaml")
    assert workspace.run(f"{EDITOR}.getValue()") == "a"


def test_kubectl_edit_opens_at_the_spec_and_saves_the_folded_annotation(workspace: Browser) -> None:
    annotation = "    kubectl.kubernetes.io/last-applied-configuration: |\n      {copy}\n"
    text = f"# Please edit the object below.\n#\n#\n#\nmetadata:\n{annotation}spec:\n" + "  field: 1\n" * 80
    workspace.run(f"kubesim.hearers.edit({json.dumps({'path': 'edit.yaml', 'text': text})})")
    assert workspace.run(f"{EDITOR}.lineAtHeight({EDITOR}.getScrollInfo().top + 1, 'local')") == 7
    assert ("last-applied" in workspace.text(), "{copy}" in workspace.text()) == (True, False)
    workspace.push("Save and close")
    assert workspace.run("window.edited") == {"text": text}


@pytest.mark.parametrize(("script", "is_shown"), [("invalid", True), ("missing", True), ("waiting", False)])
def test_a_page_asks_for_a_newer_browser_only_if_its_script_has_failed(
    root: str, browser: Browser, script: str, is_shown: bool
) -> None:
    browser.open(f"{root}{script}.html")
    assert ("needs a browser from 2024" in browser.text()) == is_shown
    browser.complaints.clear()


def test_a_file_name_may_begin_with_a_tilde(workspace: Browser) -> None:
    create_file(workspace, "~/b.yaml")
    workspace.push("Apply")
    assert workspace.run("runs") == ["kubectl apply -f ~/b.yaml"]


def test_vi_discards_changes_only_when_forced_and_offers_that_only_for_a_commands_file(workspace: Browser) -> None:
    workspace.run("document.querySelector('[type=checkbox]').click()")
    offers_discarding = ":q! discards" in workspace.text()
    workspace.run("kubesim.hearers.edit({ path: 'web.yaml', text: 'web' })")
    assert ":q! discards" in workspace.text()
    workspace.strike("x:q\r")
    assert (offers_discarding, workspace.run("window.edited")) == (False, None)
    workspace.strike(":q!\r")
    assert workspace.run("edited") == {"text": None}
    workspace.strike(":w\r:q\r")
    assert workspace.run("edited") == {"text": "eb"}


def test_only_a_selection_within_a_command_prevents_running_it(workspace: Browser) -> None:
    workspace.run("getSelection().selectAllChildren(document.querySelector('[data-command] code'))")
    workspace.push("ls")
    assert workspace.run("runs") == []
    workspace.run("getSelection().selectAllChildren(document.querySelector('.prose p'))")
    box = workspace.run("document.querySelector('[data-command]').getBoundingClientRect().toJSON()")
    corner = (box["x"] + 3, box["y"] + 3)
    workspace.drag(corner, corner)
    assert workspace.run("runs") == ["ls"]


def test_polls_of_the_goals_do_not_overlap(workspace: Browser) -> None:
    """A browser has six connections to a server, and the terminal needs one."""
    workspace.run("window.pending = 0; answers['do/exercise'] = () => new Promise(() => pending++)")
    assert workspace.run("[...polls, ...polls].forEach((poll) => poll()); pending") == 1


def test_a_lesson_with_one_stop_is_completed_and_the_back_button_shows_that(root: str, student: Student) -> None:
    student.browser.open(f"{root}?course")
    student.sees("By topic")
    student.browser.open(f"{root}?lesson=drain")
    student.until(f"{DONE}.then((steps) => steps.includes('lesson/drain'))")
    student.browser.run("history.back()")
    student.sees("· 1 of")


def test_a_lesson_outside_the_course_does_not_replace_the_position(root: str, student: Student) -> None:
    student.browser.open(f"{root}?lesson=drain&course=control-plane")
    student.until("(frames[0].document.documentElement.dataset.stop = 2, location.search.includes('stop=2'))")
    assert "control-plane" not in student.browser.run(STORED)


def test_a_lesson_without_stops_starts_a_cluster(root: str, student: Student) -> None:
    student.browser.open(f"{root}?lesson=quota")
    student.until("frames[0].document.documentElement.dataset.seconds")
    student.click("Try it yourself")
    assert student.until("opened")["start"]["seconds"] == 30


def test_a_cluster_may_start_at_second_zero(root: str, student: Student) -> None:
    student.browser.open(f"{root}?lesson=drain&stop=1&cluster=1&t=0")
    assert student.until("opened")["start"]["seconds"] == 0


def test_without_https_only_the_first_tab_stores_its_cluster(root: str, student: Student, browser: Browser) -> None:
    browser.before_every_page("delete Navigator.prototype.locks")
    browser.open(f"{root}?sandbox")
    assert student.until("opened")["keeps"]
    browser.before_every_page("window.setTimeout = () => {}")  # The second tab waits for the answer.
    browser.run("opened = null; document.body.appendChild(document.createElement('iframe')).src = '?sandbox&second'")
    assert not student.until("opened")["keeps"]


def test_before_the_start_every_position_is_stored_and_repeated_clicks_ask_for_one_hint(
    root: str, student: Student, browser: Browser
) -> None:
    browser.open(f"{root}?practice=pod")
    student.sees("First")
    for name in ("Continue", "Continue", "Hint 1", "Hint 1"):
        browser.push(name)
    inputs = json.loads(browser.run("localStorage.getItem('kubesim / unsaved practice/pod')"))
    assert [each["path"].removeprefix("do/exercise/") for each in inputs] == ["position", "position", "hint"]


def test_a_phone_shows_that_the_worker_of_a_preview_has_failed(root: str, student: Student, browser: Browser) -> None:
    browser.resize(390, 844)
    browser.open(f"{root}?practice=pod")
    student.sees("First")
    browser.run("worker.onerror({})")
    assert browser.run("document.elementFromPoint(50, notice.offsetTop + 20)?.id") == "notice-text"


def test_a_command_in_the_notice_is_code(root: str, browser: Browser) -> None:
    browser.open(f"{root}empty.html")
    browser.run("import('./workspace/panels.js').then(({ tell }) => tell('See `kubesim logs`.'))")
    browser.reads("#notice-text code", "kubesim logs")


def test_a_stored_cluster_that_cannot_be_read_is_not_overwritten(root: str, browser: Browser) -> None:
    browser.open(f"{root}empty.html")
    browser.run(f"window.said = []; postMessage = (all) => said.push(...all); IDBObjectStore.prototype.get = {FAIL}")
    browser.run("import('./site/worker.js')")
    for path in ("open", "keep"):
        browser.run(f"onmessage({{ data: {{ path: '{path}', body: {{ start: {{}}, key: 'plain', keeps: true }} }} }})")
    assert [message for message in browser.run("said") if "kept" in message] == []
    assert "not saved" in str(browser.run("said"))


def test_links_to_absent_steps_become_text(root: str, browser: Browser) -> None:
    browser.open(f"{root}empty.html")
    links = "".join(f'<a href="?{each}">x</a>' for each in ("lesson=no", "experiment=no", "experiment=placement"))
    browser.run(f"bar.innerHTML = '{links}'; import('./site/library.js').then((it) => it.unlinkAbsentLessons())")
    assert browser.run("[...document.links].map((link) => link.search)") == ["?experiment=placement"]


def test_the_commands_in_an_experiments_text_have_no_run_button(root: str, browser: Browser) -> None:
    browser.open(f"{root}empty.html")
    conclusion = [["ul", {}, ["li", {}, ["pre", {"isCommand": True}, "kubectl get pods"]]]]
    experiment = json.dumps({"conclusion": conclusion, "hint": [], "cases": [], "measurements": []})
    trials = f"{{ experiment: {experiment}, outcome: {{ results: [] }}, shown: new Set(), linked: new Set() }}"
    browser.run(f"import('./experiment/status_view.js').then((it) => {{ window.view = new it.StatusView({trials}); }})")
    assert browser.run("view.update(); view.element.querySelector('pre > code').textContent") == "kubectl get pods"
    assert browser.run("view.element.querySelectorAll('pre button, [data-command]').length") == 0


def test_the_back_button_shows_the_new_position_on_the_home_page(root: str, student: Student) -> None:
    student.browser.open(root)
    student.sees("Start the course")
    student.browser.open(f"{root}?practice=quorum&course=control-plane")
    student.until(f"{STORED}.includes('practice/quorum')")
    student.browser.run("history.back()")
    student.sees("Continue the course")


def test_an_earlier_cluster_can_be_chosen_again_after_the_back_button(root: str, student: Student) -> None:
    student.browser.before_every_page("""localStorage.setItem('kubesim / kept', '["lesson/drain/1/1"]')""")
    student.browser.open(f"{root}?lesson=drain")
    student.until("!earlier.hidden")
    student.browser.run("earlier.selectedIndex = 1; earlier.onchange()")
    student.until("location.search.includes('cluster=1')")
    student.browser.run("history.back()")
    student.until("!earlier.hidden")
    assert student.browser.run("earlier.selectedIndex") == 0


@pytest.mark.parametrize(("query", "leads_on"), [("", True), ("&embed", False)])
def test_an_embedded_step_has_no_button_for_the_next(root: str, browser: Browser, query: str, leads_on: bool) -> None:
    browser.open(f"{root}empty.html?practice=quorum{query}")
    assert browser.run("import('./site/library.js').then((it) => it.look().canGo)") == leads_on


def test_a_local_page_says_that_its_server_has_stopped(root: str, student: Student) -> None:
    student.browser.open(f"{root}local.html?lesson=quota")
    student.until("frames[0].document.documentElement.dataset.seconds")
    student.browser.run("void (window.fetch = () => Promise.reject(new TypeError('Failed to fetch')))")
    student.click("Try it yourself")
    student.sees("Check that kubesim course open is still running.")


def test_only_an_input_stores_the_cluster(root: str, browser: Browser) -> None:
    browser.open(f"{root}empty.html")
    browser.run("window.saves = 0; setTimeout = () => saves++; import('./site/worker.js')")
    requests = ("{ path: 'do/why' }", "{ path: 'do/fault', serial: 1 }")
    assert [browser.run(f"onmessage({{ data: {request} }}); saves") for request in requests] == [0, 1]


def test_vi_opens_each_file_in_normal_mode(workspace: Browser) -> None:
    workspace.run(f"document.querySelector('[type=checkbox]').click(); {EDITOR}.focus()")
    workspace.strike("i")
    workspace.run("kubesim.hearers.edit({ path: 'web.yaml', text: 'web' })")
    workspace.strike("x")
    assert workspace.run(f"{EDITOR}.getValue()") == "eb"


def test_a_command_that_wraps_can_be_edited_in_its_first_row(root: str, browser: Browser) -> None:
    browser.open(f"{root}empty.html")
    browser.run("""import("./workspace/terminal_xterm.js").then(async ({ loadXterm }) => {
      window.view = await loadXterm({ addressOf: (name) => `/${name}`, ask() {} }, (keys) => { window.sent = keys; });
      document.body.appendChild(view.element).style = "width: 400px; height: 300px; line-height: 20px";
      view.fit();
      view.focus();
    })""")
    editor = LineEditor(lambda text: browser.run(f"view.write({json.dumps(text)})"))
    editor.begin(LineEditing(prompt="", history=["x" * 99, "y" * 200], complete=lambda _: []))
    editor.type(b"\x1b[A\x1b[A\x01#")
    browser.until(f"{SCREEN}.replace(/\\s/g, '') === '#' + 'x'.repeat(99)")
    browser.press("Enter")
    editor.type(browser.run("sent").encode() + b"z")
    browser.until(f"{SCREEN}.replace(/\\s/g, '') === '#' + 'x'.repeat(99) + 'z'")


def test_reset_in_a_second_tab_says_why_it_does_nothing(root: str, student: Student, browser: Browser) -> None:
    browser.open(f"{root}?sandbox")
    student.until("window.opened?.keeps")
    with browser.second_tab():
        browser.before_every_page(WORKER)
        browser.open(f"{root}?sandbox")
        student.click("Reset")
        student.sees("This cluster cannot be reset This cluster is also open in another tab")


def test_a_page_asks_before_it_is_left_while_its_inputs_cannot_be_stored(root: str, student: Student) -> None:
    asks = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    student.browser.open(f"{root}?sandbox")
    student.until("window.opened")
    student.browser.run("import('./site/cluster.js').then(({ ask }) => void ask('keys', { text: 'ls' }))")
    for message, is_asked in (({"trouble": "The storage is full."}, True), ({"kept": {}}, False)):
        student.browser.run(f"worker.onmessage({{ data: [{json.dumps(message)}] }})")
        assert student.browser.run(asks) == is_asked
