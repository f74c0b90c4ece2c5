"""The page of a lesson in a real browser: its stops, keys, URL, questions and figures."""

import re
from collections.abc import Callable
from functools import cache
from pathlib import Path
from xml.etree import ElementTree

import pytest
from PIL import Image

from kubesim.scenario import find_scenario
from kubesim.web.report import report_of
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.lesson_pages import MOVING, STOP, open_lesson, problems_of_stop, visit_stops
from tests.e2e.support.live_pages import open_workspace, run_all_parts, run_part, share_packages
from tests.e2e.support.picture_pages import serious_violations
from tests.e2e.support.visitor import FRAME, SCREEN, patiently
from tests.presentation.stops.lessons import rows_of

pytestmark = pytest.mark.e2e

FIGURE = "document.querySelector('#figure')"
LIVE_TEXT = f"{FRAME}.querySelector('#figure').textContent"
Report = Callable[..., Path]


@pytest.fixture(scope="module")
def report(tmp_path_factory: pytest.TempPathFactory) -> Report:
    @cache
    def write(name: str, *overrides: str) -> Path:
        page = tmp_path_factory.mktemp("report") / "lesson.html"
        page.write_text(report_of(rows_of(find_scenario(name), *overrides)), encoding="utf-8")
        return page

    return write


def test_the_checks_find_a_text_that_is_small_clipped_or_overlapping(browser: Browser, report: Report) -> None:
    browser.resize(1366, 768)
    open_lesson(browser, report("node-failure"))
    texts = f"[...{FIGURE}.querySelectorAll(':scope > text')]"
    browser.run(f"{texts}[0].style.fontSize = '10px'; {texts}[1].setAttribute('x', 2000)")
    browser.run(f"{FIGURE}.append({texts}[2].cloneNode(true)); document.querySelector('.is-highlighted').remove()")
    problems = " ".join(problems_of_stop(browser))
    assert all(word in problems for word in ("has only", "is clipped", "overlaps", "nothing is highlighted"))


def test_the_page_waits_for_the_keys_and_its_url_names_the_stop(browser: Browser, report: Report) -> None:
    browser.resize(1366, 768)
    open_lesson(browser, report("node-failure"))
    assert (browser.run(STOP), browser.run(MOVING)) == (1, False)
    for key, number in (("ArrowRight", 2), (" ", 3), ("ArrowLeft", 2), ("End", 12), ("Home", 1)):
        browser.press(key)
        assert (browser.run(STOP), browser.run("location.hash")) == (number, f"#stop={number}")
    for fragment, title in (("stop=8", "The toleration"), ("t=95", "The grace period"), ("play", "A healthy cluster")):
        open_lesson(browser, report("node-failure"), fragment)
        browser.reads("#stops h2", title)
    assert browser.complaints == []


def test_a_request_travels_before_the_change_that_it_causes(browser: Browser, report: Report) -> None:
    browser.before_every_page("window.time = 0; performance.now = () => time")
    browser.resize(1366, 768)
    open_lesson(browser, report("node-failure"), "stop=6")
    browser.press("ArrowRight")
    browser.run("time = 500")
    browser.reads("#figure", "add NoExecute taint")
    assert "taint: unreachable" not in browser.text()
    browser.run("time = 5000")
    browser.reads("#figure", "taint: unreachable")


def test_with_reduced_motion_a_stop_shows_its_end_at_once(browser: Browser, report: Report) -> None:
    browser.prefer_reduced_motion()
    browser.resize(1366, 768)
    open_lesson(browser, report("node-failure"), "stop=6")
    browser.press("ArrowRight")
    assert not browser.run(MOVING)
    assert all(words in browser.text() for words in ("add NoExecute taint", "taint: unreachable"))


def test_a_question_hides_what_would_answer_it(browser: Browser, report: Report) -> None:
    browser.resize(1366, 768)
    open_lesson(browser, report("node-failure"), "stop=3")
    browser.run("document.querySelector('[data-letter=C]').dispatchEvent(new Event('click', {bubbles: true}))")
    assert not any(words in browser.text() for words in ("Details", "toleration", "Eviction", "YAML"))
    browser.push("Within a few seconds")
    browser.reads(".reply", "Not quite. A node without power cannot report its failure. The answer: Later than that.")
    assert "Details" in browser.text()
    browser.press("Enter")
    assert browser.run(STOP) == 4


def test_enter_follows_a_link_in_an_answer(browser: Browser, report: Report) -> None:
    open_lesson(browser, report("node-failure"), "stop=3")
    browser.push("Within a few seconds")
    browser.run("const reply = document.querySelector('.reply'); reply.innerHTML = '<a href=#stop=9>x</a>'")
    browser.run("reply.firstChild.focus()")
    browser.press("Enter")
    browser.until(f"{STOP} === 9")


def test_an_exported_sentence_is_wrapped_also_without_spaces(browser: Browser, report: Report) -> None:
    open_lesson(browser, report("node-failure"))
    browser.run("document.querySelector('.say').innerHTML = 'one<br>two ' + '节点'.repeat(150)")
    browser.run("URL.createObjectURL = (blob) => { window.saved = blob; }")
    browser.run("document.querySelector('#export-svg').click()")
    texts = ElementTree.fromstring(browser.run("saved.text()")).findall(".//{*}text")
    lines = [line for text in texts if re.search("one|节", line := "".join(text.itertext()))]
    assert (lines[0][:7], len(lines) > 2) == ("one two", True)


def test_selecting_a_pod_shows_its_name_its_manifest_and_why_at_that_stop(browser: Browser, report: Report) -> None:
    browser.resize(1366, 768)
    open_lesson(browser, report("node-failure"), "stop=8")
    browser.run("document.querySelector('[data-letter=C]').focus()")
    browser.press("Enter")
    browser.reads("#panel-name", "web-")
    browser.reads("#panel", "is evicted in 4 min 40 s, because Node node-2 has the taint")
    browser.push("YAML")
    browser.reads("#panel pre", "kind: Pod")
    manifest = browser.run("document.querySelector('#panel pre').textContent")
    assert "nodeName: node-2" in manifest
    assert "deletionTimestamp" not in manifest
    assert serious_violations(browser) == []


def test_details_keeps_the_figure_and_the_slider_leaves_the_stop_until_it_closes(
    browser: Browser, report: Report
) -> None:
    browser.resize(1366, 768)
    open_lesson(browser, report("node-failure"), "stop=8")
    drawing = f"[{FIGURE}.textContent, {FIGURE}.getBoundingClientRect().toJSON()]"
    at_stop = browser.run(drawing)
    browser.push("Details")
    browser.reads("#panel", "Timers and back-offs")
    assert browser.run(drawing) == at_stop
    browser.run("document.querySelector('#marks [data-kind=fault]').click()")
    browser.reads("#clock", "1:00")
    assert "Unknown" not in browser.run(f"{FIGURE}.textContent")
    browser.press("Escape")
    browser.reads("#clock", "2:05")
    assert browser.run(drawing) == at_stop
    browser.press("End")
    browser.push("Start again")
    assert browser.run(STOP) == 1
    assert browser.complaints == []


def test_an_open_question_is_scrolled_to_and_passed_only_by_skipping_it(browser: Browser, report: Report) -> None:
    browser.resize(390, 700)
    open_lesson(browser, report("node-failure"), "stop=3")
    browser.push("Answer")
    for key in (" ", " ", "ArrowRight", "Enter"):
        browser.press(key)
    assert browser.run(STOP) == 3
    assert browser.out_of_view(".choice:enabled, .skip") == []
    browser.push("Skip question")
    assert browser.run(STOP) == 4
    open_lesson(browser, report("node-failure"), "stop=3&ask=0")
    browser.push("Next")
    assert browser.run(STOP) == 4


def test_a_report_names_the_expectations_that_were_not_met(browser: Browser, report: Report) -> None:
    open_lesson(browser, report("node-failure", "expect=[{never: {get: pods}, say: there is no Pod}]"))
    browser.reads("#lesson-failures", "✘ there is no Pod")


def test_a_large_cluster_is_summarised(browser: Browser, report: Report) -> None:
    browser.resize(1366, 768)
    for number in visit_stops(browser, report("node-failure", "cluster.nodes=200", "until=70s", "expect=[]")):
        assert "+198 nodes" in browser.text()
        assert [each for each in problems_of_stop(browser) if "highlighted" not in each] == [], number


@pytest.mark.parametrize("size", [(720, 480), (640, 360), (375, 500)], ids=str)
def test_in_a_frame_the_sentence_the_figure_and_next_are_visible(
    browser: Browser, report: Report, size: tuple[int, int]
) -> None:
    browser.resize(*size)
    open_lesson(browser, report("node-failure"), "embed&stop=4")
    assert browser.out_of_view("#stop-next, .say, #figure") == []


@pytest.mark.full("real-time")
def test_a_practice_shows_the_figure_of_its_live_cluster(unstarted: Served, browser: Browser) -> None:
    share_packages(unstarted)
    unstarted.kubesim("course", "start", "control-plane", "heartbeats")
    student = open_workspace(browser, unstarted, "-p", "exercise")
    student.sees("3 desired", FRAME)
    student.until(f"{SCREEN}.includes('$')")
    run_part(browser)
    assert browser.run("document.querySelector('.forward').disabled && !document.querySelector('[data-command]')")
    browser.push("No, it is marked")
    assert "your prediction." not in browser.text()
    browser.push("kubesim pause")
    student.sees("The result differs from your prediction. It still shows as Ready.")
    browser.push("Continue")
    student.sees("node-2 kubelet stopped", FRAME)
    student.until(rf"/Lease: [34]\d s old/.test({LIVE_TEXT})")
    run_part(browser)
    student.sees("until eviction", FRAME)
    student.sees("grace period", FRAME)
    student.sees("…-", FRAME)
    assert browser.run("document.querySelector('iframe').getBoundingClientRect().bottom <= innerHeight")
    assert browser.run(f"{FRAME}.documentElement.scrollHeight <= {FRAME}.defaultView.innerHeight")
    assert serious_violations(browser) == []
    student.click("Details", FRAME)
    student.sees("Timers and back-offs", FRAME)
    assert browser.complaints == []


def test_a_practice_draws_the_list_and_the_watch_of_the_student(unstarted: Served, browser: Browser) -> None:
    share_packages(unstarted)
    unstarted.kubesim("course", "start", "control-plane", "watch-events")
    student = open_workspace(browser, unstarted, "-p", "exercise")
    student.sees("Controller manager", FRAME)
    student.until(f"{SCREEN}.includes('$')")
    run_all_parts(browser)
    student.sees("watch closed", FRAME)
    drawn = browser.run(LIVE_TEXT)
    assert all(each in drawn for each in ("kubectl is here", "watch Pods from", "MODIFIED ")), drawn
    assert browser.complaints == []


def test_a_stop_is_saved_as_pictures_and_embedded_alone(browser: Browser, report: Report, tmp_path: Path) -> None:
    browser.resize(1366, 768)
    browser.save_to(tmp_path)
    open_lesson(browser, page := report("node-failure"), "stop=5&theme=dark")
    texts = browser.run(f"[...{FIGURE}.querySelectorAll('text')].map((each) => each.textContent)")
    for button in ("Export", "Save as SVG", "Save as PNG"):
        browser.push(button)
    svg, png = tmp_path / "node-failure-5.svg", tmp_path / "node-failure-5.png"
    assert patiently(lambda: svg.exists() and png.exists())
    assert {*texts, "Ready=Unknown", "ready Pod"} <= {*ElementTree.parse(svg).getroot().itertext(), ""}
    assert not re.search(r"var\(|color\(| style=|class=|pathLength", svg.read_text("utf-8"))
    with Image.open(png) as picture:
        assert (picture.width, picture.getpixel((0, 0))) == (2400, (0x14, 0x17, 0x1C, 255))
    assert f'src="{page.name}#stop=5&amp;embed=stop"' in browser.run("document.querySelector('#export-code').value")

    # Each text has the same place within its group as on the page.
    places = "[...document.querySelectorAll('{} text')].map((each) => Math.round(each.getBBox().y))"
    on_page = browser.run(places.format("#figure"))
    browser.open(svg.as_uri())
    assert browser.run(places.format("svg > g > g:first-of-type")) == pytest.approx(on_page, abs=1)

    browser.resize(960, 690)
    open_lesson(browser, page, "stop=5&embed=stop")
    browser.press("ArrowRight")
    assert browser.run(STOP) == 5
    assert browser.text().startswith("Ready=Unknown After 50 s")
    assert browser.run("[...document.querySelectorAll('button')].some((each) => each.checkVisibility())") is False
    assert browser.complaints == []


def test_the_main_button_submits_a_typed_answer(browser: Browser, report: Report) -> None:
    open_lesson(browser, report("node-failure-new-case"), "stop=1")
    for typed, reply in (("", "Type an answer, or skip"), ("4 minutes", "Give exactly one"), ("4 of 5", "Correct.")):
        browser.run(f"void (document.querySelector('.asked input').value = '{typed}')")
        browser.push("Answer")
        browser.reads(".asked", reply)
    assert browser.run("document.querySelector('#stop-next').textContent") == "Next"


def test_on_a_phone_the_buttons_do_not_cover_the_feedback(browser: Browser, report: Report) -> None:
    browser.resize(390, 700)
    for name, stop in (("desired-and-actual-state", 5), ("node-failure-new-case", 1)):
        open_lesson(browser, report(name), f"stop={stop}")
        browser.push("Show answer")
        assert browser.out_of_view(".reply") == [], name


def test_the_chosen_theme_survives_a_reload_and_replaces_that_of_the_url(browser: Browser, report: Report) -> None:
    open_lesson(browser, report("node-failure"), "theme=light")
    for theme in ("dark", None):  # The second click returns to the system's theme.
        browser.run("document.querySelector('#lesson-theme').click(); location.reload()")
        browser.wait_for_page()
        browser.reads("#stops h2", "A healthy cluster")
        assert browser.run("document.documentElement.dataset.theme") == theme
