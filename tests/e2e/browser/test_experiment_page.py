"""The page of an experiment in a browser. Its outcomes are written here, so nothing is simulated."""

from collections.abc import Iterator
from threading import Event

import msgspec
import pytest

from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.charts import CaseCharts, MarkedTimes
from kubesim.scenario.experiment.measurements import Result
from kubesim.scenario.experiment.outcomes import Outcome
from kubesim.scenario.library import experiments
from kubesim.serve.pinned_packages import Files
from kubesim.site.builder.drills import HOME_FILE, home_round
from kubesim.site.builder.experiments import page_data
from kubesim.site.builder.pages import page_files
from kubesim.web.report import pack_data
from tests.e2e.support.browser import Browser
from tests.e2e.support.experiment_pages import DONE, PROGRESS, choose, open_experiment, served_pages

pytestmark = pytest.mark.e2e

QUERY = "?experiment=failure-timers"
CHANGED = "set.grace=120s&set.toleration=0"
DATA = "experiment-failure-timers.json"
FITS = "page.scrollHeight <= page.clientHeight && page.scrollWidth <= page.clientWidth"
STORED = "Object.keys({ ...localStorage, ...sessionStorage }).filter((key) => key.startsWith('kubesim /'))"
RESULTS = f"{PROGRESS}.then((progress) => progress.allResults().map((each) => each.slice(1).join(': ')).sort())"


def outcome(seconds: int) -> Outcome:
    requests = {"": [[(30, 0)], [(30, 3)]]}
    pods = {"": [[(30, 4), (seconds, 6)], [(30, 2), (seconds, 0)], [(30, 0)]]}
    case = CaseCharts([MarkedTimes("<i>eviction</i>", [seconds])], [requests, pods])
    return Outcome([Result(seconds, f"{seconds} s", seconds < 150)] * 3, [case, case])


@pytest.fixture(scope="module")
def files() -> Files:
    outcomes = {"1-3": outcome(300), "1-2": outcome(120), "0-3": Outcome(rejection="Invalid value: <nil>")}
    outcomes |= {"0-0": outcome(200), "1-0": outcome(250), "2-0": outcome(260), "2-2": outcome(100)}
    data = page_data(load_scenario(experiments()["failure-timers"]), outcomes)
    return page_files() | {DATA: msgspec.json.encode(data)}


@pytest.fixture(scope="module")
def site(files: Files) -> Iterator[str]:
    with served_pages(files.get) as address:
        yield address


def try_three_settings(browser: Browser) -> None:
    """Leads from CHANGED to the initial settings."""
    for setting, value in (("grace", "20s"), ("grace", "50s"), ("toleration", "300")):
        assert ("button", "Show a solution") not in browser.controls()
        choose(browser, setting, value)


def test_an_experiment_is_solved_by_keyboard_and_continues_its_course(browser: Browser, site: str) -> None:
    browser.resize(1366, 768)
    open_experiment(browser, f"{site}{QUERY}&course=control-plane")
    assert "0 of 3 goals met" in browser.text()
    assert ("radio", "50 s default") in browser.controls()
    assert browser.run(DONE) == []
    for key in ("Tab", "Tab", "ArrowLeft"):
        browser.press(key)
    assert "You changed “Toleration” from 300 s to 90 s." in browser.text()
    assert "120 s was" not in browser.text()
    assert browser.run(DONE) == []
    for key in ("Tab", "Tab", "Enter"):
        browser.press(key)
    assert browser.run("document.activeElement.textContent").startswith("Your prediction was correct.")
    for text in ("120 s was 300 s", "2:00 <i>eviction</i>", "All goals are met. The grace period", "50 s · 300 s"):
        assert text in browser.text()
    assert "ready: 4 at 0:30, 6 at 2:00" in browser.run("document.querySelectorAll('.chart-plot')[1].ariaLabel")
    query = f"{QUERY}&course=control-plane&set.grace=50s&set.toleration=90"
    assert browser.run("location.search") == query
    assert browser.run("document.querySelector('.case-actions a').search") == f"{query}&watch=power"
    assert browser.run(DONE) == ["experiment/failure-timers"]
    assert browser.run(FITS)
    assert browser.out_of_view(".tried-runs thead th") == []
    assert browser.complaints == []
    browser.reads("#experiment > footer", "Continue")
    assert browser.run("document.querySelector('.continue-button').search").startswith("?lesson=")
    browser.run("sessionStorage.clear()")
    open_experiment(browser, site + QUERY)
    choose(browser, "toleration", "0")
    assert "250 s was 300 s" in browser.text(), "the prediction is asked once"


@pytest.mark.full("browser")
def test_a_phone_shows_invalid_settings_a_rejection_the_hint_and_a_solution(browser: Browser, site: str) -> None:
    browser.resize(390, 660)
    browser.prefer_reduced_motion()
    open_experiment(browser, f"{site}{QUERY}&theme=dark&set.grace=20s&set.toleration=7&set.x=1")
    for text in ("no setting “x”", "no value “7”, so the page uses 300 s", "these settings Invalid value: <nil>"):
        assert text in browser.text()
    assert ("link", "Watch this run") not in browser.controls()
    choose(browser, "toleration", "0")
    browser.push("Hint")
    assert "Hint for “Failed requests”: Requests fail" in browser.text()
    browser.push("Hint")
    choose(browser, "grace", "50s")
    choose(browser, "toleration", "300")
    assert "Change one setting at a time." in browser.text()
    browser.push("Show a solution")
    assert browser.run("document.getAnimations().length") == 0
    assert browser.out_of_view(".is-summary li") == []
    assert "node-2 is powered off Failed requests" in browser.text()
    assert "lost for 75 s Healthy Pods evicted" in browser.text()
    assert browser.pale_texts() == []
    assert browser.run("page.scrollWidth <= page.clientWidth")
    open_experiment(browser, browser.run("location.href"))
    assert "This solution was shown. To finish the step, try other settings" in browser.text()
    assert browser.run(RESULTS) == ["solution grace=50s toleration=90: shown", "solution: shown"]
    browser.push("20 s · 300 s")
    assert "Kubernetes rejects" in browser.text()


def test_a_shown_solution_finishes_the_step_when_the_student_selects_it(browser: Browser, site: str) -> None:
    open_experiment(browser, f"{site}{QUERY}&{CHANGED}")
    try_three_settings(browser)
    browser.push("Show a solution")
    open_experiment(browser, browser.run("location.href"))
    assert browser.run(DONE) == []
    open_experiment(browser, site + QUERY)
    choose(browser, "toleration", "90")
    assert "This solution was shown. All goals are met" in browser.text()
    assert browser.run(DONE) == ["experiment/failure-timers"]


def test_a_linked_solution_finishes_the_step_when_the_student_selects_it(browser: Browser, site: str) -> None:
    open_experiment(browser, f"{site}{QUERY}&set.grace=120s&set.toleration=90")
    assert "These settings came with the link. To finish the step" in browser.text()
    choose(browser, "toleration", "0")
    assert browser.run(DONE) == []
    choose(browser, "toleration", "90")
    assert browser.run(DONE) == ["experiment/failure-timers"]


def test_a_solution_counts_after_a_reload_during_its_computation(browser: Browser, files: Files) -> None:
    may_answer = Event()

    def content_of(name: str) -> bytes | None:
        if name != "outcome-failure-timers.2-1.json":
            return files.get(name)
        return msgspec.json.encode(outcome(100)) if may_answer.is_set() else None

    with served_pages(content_of) as site:
        open_experiment(browser, f"{site}{QUERY}&{CHANGED}")
        browser.run("document.querySelectorAll('input[name=toleration]')[1].click()")
        browser.reads(".cases", "Retry")
        may_answer.set()
        open_experiment(browser, browser.run("location.href"))
        browser.reads(".goal-status", "All goals are met")
        assert browser.run(DONE) == ["experiment/failure-timers"]


def test_a_solution_on_the_home_page_finishes_the_step(browser: Browser, files: Files) -> None:
    with served_pages((files | {HOME_FILE: home_round()}).get) as site:
        browser.open(site)
        browser.until("(document.querySelector('.experiment')?.scrollIntoView(), document.querySelector('.settings'))")
        choose(browser, "toleration", "90")
        open_experiment(browser, browser.run("document.querySelector('.experiment-controls > a').href"))
        assert "came with the link" not in browser.text()
        assert browser.run(DONE) == ["experiment/failure-timers"]


@pytest.mark.full("browser")
def test_an_outcome_on_demand_shows_progress_and_can_be_retried(browser: Browser, files: Files) -> None:
    answers = [None, msgspec.json.encode(outcome(400))]
    may_answer = Event()

    def content_of(name: str) -> bytes | None:
        if name != "outcome-failure-timers.2-3.json":
            return files.get(name)
        may_answer.wait()
        return answers.pop(0)

    with served_pages(content_of) as site:
        open_experiment(browser, site + QUERY)
        choose(browser, "grace", "120s")
        browser.push("Lower")
        assert "Running the simulation" in browser.text()
        assert browser.run("document.querySelector('.measured').textContent.includes('300')") is False
        may_answer.set()
        browser.push("Retry")
        browser.reads(".cases", "400 s was 300 s")
        assert "The result differs from your prediction" in browser.text()


@pytest.mark.full("browser")
def test_the_hint_is_available_after_a_failed_search(browser: Browser, files: Files) -> None:
    data = msgspec.json.decode(files[DATA])
    for solution in ("1-2", "2-2"):
        del data["outcomes"][solution]
    with served_pages((files | {DATA: msgspec.json.encode(data)}).get) as site:
        open_experiment(browser, f"{site}{QUERY}&{CHANGED}")
        try_three_settings(browser)
        browser.push("Show a solution")
        browser.reads(".goal-status", "The search failed")
        browser.push("Hint")
        assert "Which timer" in browser.text()


@pytest.mark.full("browser")
def test_an_embedded_shared_link_has_results_and_stores_no_runs(browser: Browser, site: str, files: Files) -> None:
    results = pack_data(msgspec.json.decode(files[DATA])).replace("+", "-")
    open_experiment(browser, f"{site}?embed&{CHANGED}#shared=x&results={results}")
    try_three_settings(browser)
    browser.push("Show a solution")
    assert "All goals are met" in browser.text()
    assert browser.run("home.href") == f"{site}?set.grace=50s&set.toleration=90#shared=x&results={results}"
    assert browser.run(STORED) == []


@pytest.mark.full("browser")
def test_the_home_page_loads_its_experiment_when_it_comes_into_view(browser: Browser, site: str) -> None:
    browser.resize(1366, 768)
    browser.open(site)
    browser.reads(".experiment", "Open the experiment")
    browser.picture()  # Waits for a frame.
    assert "experiment" not in browser.run("performance.getEntriesByType('resource').map(({ name }) => name).join()")
    browser.run("document.querySelector('.experiment').scrollIntoView()")
    browser.reads(".cases", "300 s")
    choose(browser, "toleration", "90")
    assert browser.run("document.querySelector('.experiment a').search") == f"{QUERY}&set.grace=50s&set.toleration=90"
