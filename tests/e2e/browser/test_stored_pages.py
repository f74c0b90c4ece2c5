"""What a student's browser has stored on a site, and a link to a drill. Never regenerate them."""

import gzip
import json
from collections.abc import Callable, Iterator
from urllib.parse import urlsplit

import msgspec
import pytest

from kubesim.lessons.course import Catalog
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.outcomes import run_experiment
from kubesim.scenario.experiment.settings import combinations
from kubesim.site.browser.links import pack_step
from kubesim.site.builder.drills import drill_data, drill_file
from kubesim.site.builder.experiments import page_data
from kubesim.site.builder.pages import index_page, lesson_files, page_files, record_lesson
from tests.e2e.browser.test_practices import OpenPractice
from tests.e2e.browser.test_practices import address as address
from tests.e2e.support.browser import Browser
from tests.e2e.support.experiment_pages import DONE, choose, open_experiment
from tests.e2e.support.visitor import Student, serving
from tests.site.browser.page import Page
from tests.site.conftest import visit as visit
from tests.stored import STORED

pytestmark = pytest.mark.e2e

RELEASE = STORED / "0.5.0"
COURSE = RELEASE / "class-9"


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Today's site of the stored course, without Python."""
    catalog = Catalog(COURSE)
    experiment = load_scenario(COURSE / "pod-counts/scenario.yaml")
    settings = combinations(experiment.parameters)
    outcomes = {key: run_experiment(experiment, settings[key]) for key in ("0-1", "1-1", "4-1")}
    files = page_files(catalog)
    files |= lesson_files("rollout-steps", record_lesson(COURSE / "rollout-steps/scenario.yaml"), catalog)
    files[drill_file("free-cpu")] = drill_data(load_scenario(COURSE / "free-cpu/scenario.yaml"))
    files["experiment-pod-counts.json"] = msgspec.json.encode(page_data(experiment, outcomes))
    directory = tmp_path_factory.mktemp("site")
    (directory / "index.html").write_bytes(index_page("files", catalog=catalog))
    for name, content in files.items():
        path = directory / "files" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    with serving(directory) as (found, _):
        yield found


@pytest.fixture
def student(browser: Browser, site: str) -> Student:
    """A student whose browser has the stored localStorage."""
    browser.open(f"{site}files/home.json")
    browser.run(f"void Object.assign(localStorage, {(RELEASE / 'local-storage.json').read_text('utf-8')})")
    return Student(browser)


def test_a_stored_link_opens_the_same_round_of_its_drill(browser: Browser, site: str) -> None:
    query = urlsplit((RELEASE / "free-cpu.link.txt").read_text("utf-8").strip()).query
    browser.open(f"{site}?{query}")
    browser.until("document.querySelector('.option')")
    figure = browser.run("document.querySelector('#figure').textContent")
    assert [text for text in ("requests 2 CPUs", "1 CPU free", "2.5 CPUs free") if text not in figure] == []
    assert browser.run("location.search") == f"?{query}"


def test_a_stored_level_is_still_complete(browser: Browser, site: str, student: Student) -> None:
    browser.open(f"{site}?drill=free-cpu")
    browser.until("document.querySelector('.option')")
    levels = browser.run("[...document.querySelectorAll('.levels button')].map((each) => each.ariaLabel)")
    assert levels == ["Level 1: Small Pods (complete)", "Level 2: Large Pods"]


def test_stored_levels_complete_a_drill_that_was_never_marked(browser: Browser, site: str, student: Student) -> None:
    """In 0.6.0, levels in two tabs led to this."""
    key = "localStorage['kubesim / course/class-9 results']"
    level = json.dumps(json.dumps(["drill/free-cpu", "Large Pods", "passed"]))
    browser.run(f"{key} = JSON.stringify([...JSON.parse({key}), {level}])")
    browser.run("""localStorage['kubesim / course/class-9 done'] = '["practice/scaling"]'""")
    browser.open(site)
    browser.until("document.querySelector('.outline')")
    assert browser.run(DONE) == ["drill/free-cpu", "practice/scaling"]


def test_results_under_separate_keys_and_a_streak_are_read(browser: Browser, site: str) -> None:
    browser.open(f"{site}files/home.json")
    for storage in ("local", "session"):
        stored = (STORED / f"0.7.0/{storage}-storage.json").read_text("utf-8")
        browser.run(f"void Object.assign({storage}Storage, {stored})")
    browser.open(f"{site}?drill=free-cpu")
    browser.push("Continue")
    browser.reads(".streak", "1 of 3 in a row")
    assert browser.run("location.search") == "?drill=free-cpu&level=2&round=1"
    assert browser.run(DONE) == ["experiment/pod-counts", "lesson/rollout-steps"]


def test_the_stored_theme_is_applied(browser: Browser, site: str) -> None:
    browser.open(f"{site}files/home.json")
    browser.run(f"void Object.assign(localStorage, {(STORED / '0.8.0/local-storage.json').read_text('utf-8')})")
    browser.open(site)
    browser.until("document.querySelector('.outline')")
    assert browser.run("document.documentElement.dataset.theme") == "dark"


def test_the_stored_missed_and_skipped_questions_are_asked_again(browser: Browser, site: str, student: Student) -> None:
    browser.open(f"{site}?course=class-9&end")
    student.sees("Missed in The steps of a rollout, stop 1")
    student.click("Next question")
    student.sees("Skipped in The steps of a rollout, stop 2")


def test_the_stored_stops_are_still_seen(browser: Browser, site: str, student: Student) -> None:
    browser.open(f"{site}?course=class-9&end")
    lesson = json.dumps({"stops": [{}] * 4})
    unseen = f"({{ LessonProgress }}) => new LessonProgress('lesson/rollout-steps', {lesson}).unseenStops"
    assert browser.run(f"import('./files/site/lesson_progress.js').then({unseen})") == [4]


def test_an_experiment_keeps_its_stored_prediction_and_solution(browser: Browser, site: str, student: Student) -> None:
    open_experiment(browser, f"{site}?experiment=pod-counts")
    choose(browser, "replicas", "2")
    browser.until("location.search.includes('set.replicas=2')")
    assert "Predict the result" not in browser.text()
    choose(browser, "replicas", "5")
    browser.reads(".goal-status", "This solution was shown.")


def test_a_stored_practice_keeps_its_part_its_answer_and_the_blocks_that_have_run(
    browser: Browser, address: str, visit: Callable[..., Page]
) -> None:
    kept = gzip.decompress((RELEASE / "scaling.kept.gz").read_bytes())
    files = pack_step(COURSE / "scaling/exercise.yaml")
    practice = OpenPractice(browser, address, visit("practice/scaling", kept, course="class-9", shared=files))
    practice.run_until("document.querySelector('.parts .count')")
    assert "Scale up 2 of 3" in browser.text()
    assert "The result differs from your prediction. It does." in browser.text()
