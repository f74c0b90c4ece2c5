"""The drills with rows in a browser. tests/scenario/drills judges their answers."""

import gzip
import json
from functools import cache

import pytest

from kubesim.lessons.course.outline import DRILLS
from kubesim.scenario import load_scenario
from kubesim.scenario.library import drills
from kubesim.site.builder.drills import HOME_FILE, drill_data, drill_file, home_round
from kubesim.site.builder.pages import page_files
from tests.e2e.support.experiment_pages import served_pages
from tests.e2e.support.picture_pages import serious_violations

pytestmark = pytest.mark.e2e

NAMES = [name for name, path in drills().items() if load_scenario(path).scenario.spec.levels[0].function]
REPLICA_SET = "replicaset-controller"
# Clicks every button of a round, and returns what does not fit.
PROBLEMS = """(() => {
  for (const button of document.querySelectorAll('.row-figure button')) button.click();
  const problems = [];
  for (const row of document.querySelectorAll('.turn-row')) {
    const box = row.getBoundingClientRect();
    if (box.right > innerWidth || (innerWidth > 900 && box.bottom > innerHeight)) problems.push(row.ariaLabel);
    for (const part of row.querySelectorAll('span, mark, button, strong, p:not(.heard)')) {
      const { left, right, width } = part.getBoundingClientRect();
      if (width && (left < box.left || right > box.right)) problems.push(part.textContent);
    }
  }
  return problems;
})()"""


@cache
def data_of(name):
    return drill_data(load_scenario(drills()[name]))


@pytest.fixture
def sent():
    return {}


@pytest.fixture
def site(sent):
    files = page_files()

    def content_of(name):
        drill = next((each for each in NAMES if drill_file(each) == name), None)
        sent[name] = data_of(drill) if drill else home_round() if name == HOME_FILE else files.get(name)
        return sent[name]

    with served_pages(content_of) as address:
        yield address


def open_drill(browser, site, name, query):
    data_of(name)
    browser.prefer_reduced_motion()
    browser.open(f"{site}?drill={name}&{query}")
    browser.until("document.querySelector('.row-figure')")


def groups_now(browser, level):
    index = browser.run("new URLSearchParams(location.search).get('round') - 1")
    groups = {}
    for option in json.loads(data_of(REPLICA_SET))["levels"][level - 1]["rounds"][index]["turns"][0]["options"]:
        groups.setdefault(option["group"], []).append(option)
    return list(groups.values())


def click(browser, option):
    browser.run(f"""document.querySelector('[data-key="{option["key"]}"]').click()""")


@pytest.mark.parametrize("name", NAMES)
def test_a_drill_is_small_and_its_rows_fit_a_laptop_and_a_phone(browser, site, sent, name):
    for level in range(1, len(json.loads(data_of(name))["levels"]) + 1):
        for theme, size in (("light", (1366, 768)), ("dark", (390, 844))):
            browser.resize(*size)
            open_drill(browser, site, name, f"level={level}&round=1")
            browser.run(f"document.documentElement.dataset.theme = '{theme}'")
            assert browser.run(PROBLEMS) == [], (level, size)
            assert (browser.pale_texts(), serious_violations(browser)) == ([], []), (level, theme)
    assert sum(len(gzip.compress(content or b"")) for content in sent.values()) < 200_000
    assert browser.complaints == []


def test_by_keyboard_only_rounds_without_a_mistake_complete_a_level(browser, site):
    open_drill(browser, site, REPLICA_SET, "level=1&round=1")
    streaks = []
    while "Level complete" not in browser.text():
        browser.tab_to("Count")
        for number, options in enumerate(groups_now(browser, 1)):
            is_right = (len(streaks), number) != (1, 2)
            place = next(place for place, option in enumerate(options) if option["isRight"] == is_right)
            for key in ["ArrowDown"] * bool(number) + ["ArrowRight"] * place + ["Enter"]:
                browser.press(key)
            reply = " ".join(browser.run("document.querySelector('.turn-reply').innerText").split())
            assert reply.startswith(f"{'Correct' if is_right else 'Not quite'}. {options[0]['heading']}")
        assert ("1 row was wrong. Select another row" in reply) == (len(streaks) == 1)
        streaks.append(browser.run("document.querySelectorAll('.streak .is-reached').length"))
        assert len(streaks) < 10
        if "Level complete" not in browser.text():
            browser.press("Enter")  # The main button has the focus.
    assert streaks == [1, *range(len(streaks) - 1)]
    open_drill(browser, site, REPLICA_SET, "")
    browser.until("location.search.endsWith('level=2')")
    assert browser.complaints == []


def test_an_answer_reveals_its_marks_and_a_second_click_only_repeats_the_reason(browser, site):
    open_drill(browser, site, REPLICA_SET, "level=1&round=1")
    shown = "[...document.querySelectorAll('[data-after]')].filter((each) => each.checkVisibility()).length"
    assert browser.run(shown) == 0
    groups = groups_now(browser, 1)
    for options in groups:
        click(browser, next(option for option in options if option["isRight"]))
    assert browser.run(shown) == sum(options[0]["isRight"] for options in groups[:-1])
    click(browser, next(option for option in groups[0] if not option["isRight"]))
    assert "Correct. Pod A" in " ".join(browser.text().split())
    assert browser.run("document.querySelectorAll('.streak .is-reached').length") == 1


def test_a_double_click_answers_once_and_a_reload_keeps_the_answered_rows(browser, site):
    statuses = "[...document.querySelectorAll('.row-figure button')].map((each) => each.dataset.status)"
    open_drill(browser, site, REPLICA_SET, "level=1&round=1")
    browser.double_click(".turn-options button")
    answered = browser.run(statuses)
    assert answered.count("right") == 1
    open_drill(browser, site, REPLICA_SET, "level=1&round=1")
    assert browser.run(statuses) == answered


def test_on_a_phone_a_reply_does_not_cover_the_last_row(browser, site):
    browser.resize(390, 844)
    open_drill(browser, site, "kubelet", "level=1&round=1")
    rows = "[...document.querySelectorAll('.turn-row:has(button)')]"
    footer = "document.querySelector('.drill footer').getBoundingClientRect().top"
    for index in range(browser.run(f"{rows}.length")):
        browser.run(f"{rows}[{index}].querySelector('button').click()")
        assert browser.run(f"{rows}.at(-1).getBoundingClientRect().top + 40 <= {footer}"), index


def test_a_wrong_row_leaves_the_others_open_until_the_answer_is_shown(browser, site):
    open_drill(browser, site, REPLICA_SET, "level=3&round=1")
    statuses = "[...document.querySelectorAll('.row-figure button')].map((each) => each.dataset.status).sort()"
    (options,) = groups_now(browser, 3)
    click(browser, next(option for option in options if not option["isRight"]))
    assert browser.run(statuses) == ["open"] * 4 + ["wrong"]
    browser.push("Show answer")
    assert browser.run(statuses) == ["passed"] * 3 + ["right", "wrong"]


def test_the_home_page_and_the_library_list_all_drills_in_the_order_of_a_pods_life(browser, site):
    names = sorted(drills(), key=lambda name: list(DRILLS).index(f"drill/{name}"))
    browser.open(site)
    browser.until("document.querySelector('.drills')")
    links = browser.run("[...document.querySelectorAll('.drills a')].map((each) => each.search)")
    assert links == [f"?drill={name}" for name in names]
    browser.open(f"{site}?course")
    browser.until("document.querySelector('.chapters li')")
    browser.push("Drills")
    titles = browser.run("[...document.querySelectorAll('.chapters li span')].map((each) => each.textContent)")
    assert titles == [load_scenario(drills()[name]).scenario.spec.title for name in names]
