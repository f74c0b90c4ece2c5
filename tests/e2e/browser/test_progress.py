"""A student's results survive reloads, other tabs, double clicks, and restarts of `kubesim course open`."""

import json
import shutil
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from random import Random

import pytest

from kubesim.lessons.course import Catalog
from kubesim.scenario import load_scenario
from kubesim.serve.courses.progress import load_progress, load_stop
from kubesim.site.builder.drills import drill_data
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.experiment_pages import DONE, choose
from tests.e2e.support.live_pages import local_course
from tests.e2e.support.visitor import FRAME, Student, patiently
from tests.seeding import SEED, seeds
from tests.stored import STORED

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

COURSE = STORED / "0.5.0/class-9"
DRILL = "drill/free-cpu"
LESSON = "lesson/rollout-steps"
EXPERIMENT = "experiment/pod-counts"
PAGES = ("1", "2", LESSON, EXPERIMENT)  # The numbers are the levels of the drill.
NOTICE = "document.querySelector('#unsaved').textContent"
IS_AT_STOP = f"!onward.hidden && 'seconds' in {FRAME}.documentElement.dataset"
STREAK = "document.querySelectorAll('.streak .is-reached').length"


class Course:
    """`kubesim course open` without `--port`, and a student who knows the answers."""

    def __init__(self, served: Served, browser: Browser) -> None:
        self.directory = shutil.copytree(COURSE, served.home / "class-9")
        self.served = served
        self.browser = browser
        self.levels = json.loads(drill_data(load_scenario(COURSE / "free-cpu/scenario.yaml")))["levels"]
        self.root = ""
        self.is_running = False
        self._server = ExitStack()

    def start(self) -> str:
        """Returns the new URL, which the browser has not opened yet."""
        address = self._server.enter_context(local_course(self.served, str(self.directory)))
        assert address.startswith(self.root), "the port is the same"
        self.root = address.partition("?")[0]
        self.is_running = True
        return address

    def stop(self) -> None:
        self._server.close()
        self.is_running = False

    def open(self, address: str) -> None:
        """Waits until the page of a step has loaded all its files, so that the server can be stopped."""
        self.browser.open(address)
        Student(self.browser).until(f"!!document.querySelector('.option, .settings :checked') || {IS_AT_STOP}")

    def open_level(self, level: int) -> None:
        self.open(f"{self.root}?drill=free-cpu&course=class-9&level={level}")

    def reload(self) -> None:
        self.open(self.browser.run("location.href"))

    def answer(self, *, is_right: bool = True) -> None:
        """Answers the open round, or else the next one."""
        labels = "/Start|Continue|Next round|More rounds/"
        buttons = "[...document.querySelectorAll('.buttons button')]"
        for _ in range(2):  # "Continue" may lead to a round that has ended.
            self.browser.run(f"{buttons}.find((each) => {labels}.test(each.textContent))?.click()")
        level, index = self.browser.run(
            "['level', 'round'].map((name) => new URL(location).searchParams.get(name) - 1)"
        )
        [turn] = self.levels[level]["rounds"][index]["turns"]
        key = next(option["key"] for option in turn["options"] if option["isRight"] == is_right)
        option = f"document.querySelector('.option[data-object=\"{key}\"]')"
        self.browser.run(f"{option}.dispatchEvent(new Event('click', {{ bubbles: true }}))")

    def finish_level(self) -> None:
        for _ in range(10):
            self.answer()
            if "Level complete" in self.browser.text():
                return
        pytest.fail(self.browser.text())

    @property
    def done(self) -> set[str]:
        """What the terminal's commands read."""
        return set(load_progress(self.served.home / "profiles", Catalog(self.directory)).done)


@pytest.fixture
def course(unstarted: Served, browser: Browser) -> Iterator[Course]:
    course = Course(unstarted, browser)
    browser.prefer_reduced_motion()
    try:
        browser.open(course.start())
        yield course
    finally:
        course.stop()


def test_a_level_is_saved_after_a_restart_and_the_page_says_so_until_then(course: Course, browser: Browser) -> None:
    course.open_level(1)
    course.finish_level()
    browser.push("Next level")
    course.stop()
    course.finish_level()
    browser.reads("#unsaved", "Your progress is not saved yet: the server does not answer")
    address = course.start()
    browser.reads("#unsaved", "the server was restarted")
    browser.run("document.querySelector('#onward').click()")
    assert browser.run("import('./files/site/library.js').then(({ leadOn }) => leadOn().action())") == {}
    assert "Level complete" in browser.text()
    assert course.done == set()

    with browser.second_tab():
        browser.before_every_page("for (const end = Date.now() + 3000; Date.now() < end; );")  # Longer than a retry.
        browser.open(address)
        assert browser.run(DONE) == [DRILL]
    browser.until(f"!{NOTICE}")
    assert course.done == {DRILL}
    assert f"✔ {DRILL}" in course.served.kubesim("course", "show", str(course.directory))


def test_a_lesson_that_was_seen_without_a_server_is_saved_by_a_later_page(course: Course, browser: Browser) -> None:
    course.open(f"{course.root}?lesson=rollout-steps&course=class-9")
    course.stop()
    Student(browser).see_all_stops()
    browser.reads("#unsaved", "Your progress is not saved yet")
    browser.open("about:blank")
    browser.open(course.start())
    assert patiently(lambda: course.done == {LESSON})


def test_the_course_continues_at_the_last_stop_with_its_correct_answers(course: Course, browser: Browser) -> None:
    student = Student(browser)
    course.open(f"{course.root}?lesson=rollout-steps&course=class-9")
    student.click("Authorization", FRAME)
    student.click("Next", FRAME)
    assert patiently(lambda: load_stop(course.served.home / "profiles", Catalog(course.directory)) == 2)
    browser.open(course.root)
    student.click("Continue the course")
    student.sees("2 of", FRAME)
    student.click("Back", FRAME)
    student.sees("Already answered.", FRAME)
    assert "Show answer" not in browser.run(f"{FRAME}.body.innerText")


def test_stored_unsent_results_complete_a_drill_whose_level_was_renamed_since(course: Course, browser: Browser) -> None:
    shutil.copytree(
        STORED / "0.7.0/course-progress", course.served.home / "profiles/course_progress/class-9", dirs_exist_ok=True
    )
    file = course.directory / "free-cpu/scenario.yaml"
    file.write_text(file.read_text("utf-8").replace("Large Pods", "Big Pods"), "utf-8")
    browser.open(f"{course.root}files/home.json")
    browser.run(f"void Object.assign(localStorage, {(STORED / '0.7.0/local-storage-unsent.json').read_text('utf-8')})")
    course.open_level(2)
    assert patiently(lambda: course.done == {DRILL, EXPERIMENT, LESSON})
    assert browser.run(DONE) == [DRILL, EXPERIMENT, LESSON]


def test_levels_in_two_tabs_complete_their_drill(course: Course, browser: Browser) -> None:
    course.open_level(1)
    with browser.second_tab():
        course.open_level(2)
        course.finish_level()
    course.finish_level()
    assert patiently(lambda: course.done == {DRILL})
    assert patiently(lambda: browser.run(DONE) == [DRILL])


def test_a_reload_keeps_a_streak_and_undoes_no_mistake(course: Course, browser: Browser) -> None:
    course.open_level(1)
    course.answer()
    for _ in range(2):
        course.reload()
        assert browser.run(STREAK) == 1
    browser.push("Next round")
    course.reload()
    assert browser.run(STREAK) == 1
    course.answer(is_right=False)
    course.reload()
    course.answer()
    assert browser.run(STREAK) == 0
    course.answer()
    course.open_level(1)
    course.answer()
    assert browser.run(STREAK) == 2


def test_a_double_click_on_next_round_keeps_the_streak(course: Course, browser: Browser) -> None:
    box = "document.querySelector('.buttons button').getBoundingClientRect().toJSON()"
    for size in ((1366, 768), (844, 390), (390, 844)):
        browser.resize(*size)
        browser.run("sessionStorage.clear()")
        course.open_level(1)
        course.answer()
        browser.run("document.querySelector('.is-main').scrollIntoView()")
        main = browser.run(box)
        browser.double_click(".buttons .is-main")
        assert "Show answer" in browser.text()
        assert browser.run(STREAK) == 1
        assert browser.run(box)["right"] < main["left"], size


class Walk:
    """Random actions in two tabs, and a model of what the student has solved."""

    def __init__(self, course: Course, random: Random) -> None:
        self.course = course
        self.browser = course.browser
        self.random = random
        self.solved: set[str] = set()
        self.pages = ["", ""]  # That of the tab in front is first.
        self.address = ""  # The URL of a restarted server, until the browser has opened it.
        self.log: list[str] = []

    @property
    def is_connected(self) -> bool:
        return self.course.is_running and not self.address

    @property
    def can_solve(self) -> bool:
        """The server computes the runs of an experiment."""
        page = self.pages[0]
        return page not in ("", *self.solved) and (page != EXPERIMENT or self.is_connected)

    def act(self) -> None:
        """A restart takes most of the time, so the server stops only before a page that can still be solved."""
        actions = [self.switch_tab]
        if not self.course.is_running:
            actions.append(self.start)
        if self.address:
            actions += [self.log_in] * 2
        if self.is_connected:
            actions += [self.stop] * 2 if self.can_solve else [self.open_step] * 4
        if self.pages[0]:
            actions.append(self.reload)
        if self.can_solve:
            actions += [self.solve] * (2 if self.is_connected else 6)
        action = self.random.choice(actions)
        self.log.append(f"{action.__name__} {self.pages[0]}")
        action()

    def switch_tab(self) -> None:
        self.browser.switch_tab()
        self.pages.reverse()

    def stop(self) -> None:
        self.course.stop()
        self.address = ""

    def start(self) -> None:
        self.address = self.course.start()

    def log_in(self) -> None:
        self.browser.open(self.address)
        self.address = ""
        self.pages[0] = ""

    def reload(self) -> None:
        if self.is_connected:
            self.course.reload()
        else:  # The browser shows an error in place of the page.
            self.browser.open(self.course.root)
            self.pages[0] = ""

    def open_step(self) -> None:
        page = self.pages[0] = self.random.choice([each for each in PAGES if each not in self.solved])
        if page in (LESSON, EXPERIMENT):
            self.course.open(f"{self.course.root}?{page.replace('/', '=')}&course=class-9")
        else:
            self.course.open_level(int(page))

    def solve(self) -> None:
        page = self.pages[0]
        if page == LESSON:
            Student(self.browser).see_all_stops()
        elif page == EXPERIMENT:
            choose(self.browser, "replicas", "5")
            self.browser.run("document.querySelector('.prediction-answers :last-child')?.click()")
            Student(self.browser).sees("All goals are met")
        else:
            self.course.finish_level()
        self.solved.add(page)

    @property
    def done(self) -> set[str]:
        return self.solved - {"1", "2"} | ({DRILL} if {"1", "2"} <= self.solved else set())


@pytest.mark.property
@pytest.mark.parametrize(
    "seed", [SEED, *(pytest.param(1 + each, marks=pytest.mark.full("browser")) for each in seeds(3))]
)
def test_after_random_reloads_tabs_and_restarts_done_is_what_was_solved(course: Course, seed: int) -> None:
    walk = Walk(course, Random(seed))
    with course.browser.second_tab():
        while len(walk.solved) < len(PAGES) - seed % 2:  # With an odd seed, one page stays unsolved.
            walk.act()
            assert course.done <= walk.done, walk.log
    course.stop()
    course.browser.open("about:blank")
    course.browser.open(course.start())
    course.browser.until("document.querySelector('.outline')")
    assert course.browser.run(DONE) == sorted(walk.done), walk.log
    course.browser.until("!Object.keys(localStorage).some((key) => key.includes(' unsent '))")
    assert course.done == walk.done, walk.log
    lines = _result_lines(course.served.home)
    assert len(lines) == len(set(lines)), walk.log
    passed = {json.loads(line)["part"] for line in lines if json.loads(line)["value"] == "passed"}
    assert passed == {course.levels[int(level) - 1]["title"] for level in walk.solved & {"1", "2"}}, walk.log


def _result_lines(home: Path) -> list[str]:
    return [line for file in home.rglob("results.jsonl") for line in file.read_text("utf-8").splitlines()]
