"""The drills with an SVG in a browser. A second rule, which reads only the figure's texts, judges every choice."""

import json
import re
from functools import cache
from pathlib import Path
from threading import Event

import pytest

from kubesim.scenario import find_scenario, load_scenario
from kubesim.scenario.library import drills
from kubesim.site.builder.drills import drill_data, drill_file, drill_outline
from kubesim.site.builder.pages import page_files
from tests.e2e.support import drill_strategies as student
from tests.e2e.support.experiment_pages import DONE, served_pages
from tests.e2e.support.lesson_pages import CHECKS
from tests.e2e.support.picture_pages import serious_violations

pytestmark = pytest.mark.e2e

PLAYER = (Path(__file__).parents[1] / "support" / "drill_checks.js").read_text("utf-8")
SHORTENED = "document.querySelector('#figure').textContent.match(/.{9}…/g) ?? []"
LAYOUT = f"() => figureProblems(innerWidth > 900 ? 14 : 12.5).concat({SHORTENED})"
IN_ORDER = "-in-order"  # The suffix of a copy of each drill, which asks the rounds in the order of their list.
DRILLS = {name: drills()[name] for name in ("scheduler", "deployment-controller")}
NOTICE = "document.querySelector('#notice-text').textContent"
NUMBER = r"([\d.]+)"
# The sentence for each filter that a node fails.
REJECTIONS = {
    "CPU": r"{node.name} has {node.cpu:g} CPUs? free, but Pod H requests {pod.cpu:g} CPUs?\.",
    "memory": r"{node.name} has {node.memory:g} GiB of memory free, but Pod H requests {pod.memory:g} GiB\.",
    "node affinity": r"Pod H requires disk={pod.disk}, but {node.name} has disk={node.disk}\.",
    "taints": r"{node.name} has the taint dedicated={node.taint}, which Pod H does not tolerate\.",
    "Pod affinity": r"Pod H requires a Pod with app={pod.needs}, but {node.name} has none\.",
    "anti-affinity": r"Pod [A-G] on {node.name} has app={pod.avoids}, ",
}


@cache
def files():
    found = page_files()
    for name, path in DRILLS.items():
        found[drill_file(name)] = drill_data(load_scenario(path))
        drill = json.loads(found[drill_file(name)])
        for level in drill["levels"]:
            level["goal"] |= {"isShuffled": False, "first": 0}
        found[drill_file(name + IN_ORDER)] = json.dumps(drill).encode()
    return found


@pytest.fixture
def site():
    with served_pages(files().get) as address:
        yield address


def tries_of(browser, site, drill, level, places, inspect="() => []"):
    """For each turn of a level, the result of each of these options as the first try."""
    rounds = len(load_scenario(find_scenario(drill)).scenario.spec.levels[level - 1].rounds)
    browser.prefer_reduced_motion()
    browser.open(f"{site}?drill={drill}{IN_ORDER}&level={level}")
    browser.until("document.querySelector('.option')")
    script = f"{json.dumps(list(places))}.map((place) => tryInEachTurn({rounds}, place, {inspect}))"
    return list(zip(*browser.run(f"(() => {{ {CHECKS}; {PLAYER}; return {script}; }})()"), strict=True))


def find(pattern, texts, default=""):
    return next((found[1] for text in texts if (found := re.search(pattern, text))), default)


def check_shortcuts(drill, level, rounds):
    """A round lists exactly the misconceptions that it refutes, and no shortcut is correct in a whole streak."""
    goal = json.loads(files()[drill_file(drill)])["levels"][level - 1]["goal"]
    listed = {name for names in goal["refutes"] for name in names}
    refuted = student.refuted_shortcuts(rounds)
    for name in listed:
        assert {index for index, names in enumerate(goal["refutes"]) if name in names} == refuted[name], name
    for name, indexes in refuted.items():
        passed = [names for index, names in enumerate(goal["refutes"]) if index not in indexes]
        assert len(passed) < goal["streak"] or set().union(*passed) < listed, name


def scheduling_of(drawn):
    texts = drawn["texts"][: drawn["texts"].index("node-1")]
    pod = student.Pod(
        cpu=float(find(f"{NUMBER} CPU", texts)),
        memory=float(find(f"{NUMBER} GiB", texts, 0)),
        disk=find("Node affinity: disk=(.+)", texts),
        tolerates=find("Tolerates: dedicated=(.+)", texts),
        needs=find("Pod affinity: app=(.+)", texts),
        avoids=find("Pod anti-affinity: app=(.+)", texts),
    )
    nodes = [
        student.Node(
            name,
            cpu=float(find(f"{NUMBER} CPUs? free", row)),
            memory=float(find(f"{NUMBER} GiB free", row, 0)),
            size=float(find(f"^{NUMBER} CPUs,", row, 1)),
            disk=find("disk=(.+)", row),
            taint=find("taint: dedicated=(.+)", row),
            apps=tuple(text.removeprefix("app=") for text in row if text.startswith("app=")),
        )
        for name, row in drawn["rows"].items()
        if name != student.NO_NODE
    ]
    return pod, nodes


def true_reasons(key, pod, nodes):
    feasible = student.feasible(pod, nodes)
    if key == student.NO_NODE:
        return ["At least one node passes all filters" if feasible else "Every node fails a filter"]
    node = next(each for each in nodes if each.name == key)
    if node not in feasible:
        failed = [name for name, passes in student.FILTERS.items() if not passes(pod, node)]
        return [REJECTIONS[name].format(pod=pod, node=node) for name in failed]
    if len(feasible) == 1:
        return [f"Only {key} passes all filters"]
    left = f"{node.cpu - pod.cpu:g} of {node.size:g} CPUs"
    return [f"{key} gets {int(student.points(pod, node))} points, because it would have {left} left"]


@pytest.mark.parametrize("level", [1, 2, 3, 4])
def test_the_figure_decides_each_choice_of_the_scheduler_and_no_shortcut_completes_a_level(browser, site, level):
    rounds = []
    for tries in tries_of(browser, site, "scheduler", level, range(5)):
        pod, nodes = scheduling_of(tries[0])
        right = student.best_nodes(pod, nodes)
        assert {each["key"] for each in tries if each["isRight"]} == right, (pod, nodes)
        for each in tries:
            assert any(re.search(reason, each["words"]) for reason in true_reasons(each["key"], pod, nodes)), each
        scores = sorted({student.points(pod, node) for node in student.feasible(pod, nodes)})
        assert scores[-1] - scores[-2] >= 12 if level == 4 else len(student.feasible(pod, nodes)) <= 1
        rounds.append((right, student.scheduler_shortcuts(level, pod, nodes)))
    check_shortcuts("scheduler", level, rounds)
    assert any(len(right) > 1 for right, _ in rounds) == (level == 4)
    assert browser.complaints == []


def rollout_of(drawn):
    settings = [int(find(rf"^{name}: (\d+)", drawn["texts"])) for name in ("replicas", "maxSurge", "maxUnavailable")]
    return student.Rollout(*settings, *map(drawn["pods"].count, ("r1", "r2", "r2?")))


def true_objections(move, state):
    new = state.ready + state.starting
    total = rf"{state.old + new} Pods? exists?, and the maximum is {state.replicas + state.surge}\."
    available = (
        rf"{state.old + state.ready} Pods? \w+ available, and the minimum is {state.replicas - state.unavailable}\."
    )
    if move == "wait":
        return [{"up": total, "down": available}[each] for each in student.moves(state)]
    if move == "up" and new == state.replicas:
        return [f"full size. It already has {new} replicas"]
    return [f"exceeds maxSurge. {total}" if move == "up" else f"exceeds maxUnavailable. {available}"]


@pytest.mark.parametrize("level", [1, 2])
def test_the_figure_decides_each_step_of_a_rollout_and_no_shortcut_completes_the_single_steps(browser, site, level):
    rounds = []
    for tries in tries_of(browser, site, "deployment-controller", level, range(3)):
        state = rollout_of(tries[0])
        assert {each["key"] for each in tries if each["isRight"]} == student.moves(state), state
        for each in (one for one in tries if not one["isRight"]):
            assert any(re.search(reason, each["words"]) for reason in true_objections(each["key"], state)), each
        rounds.append((student.moves(state), student.rollout_shortcuts(state)))
    if level == 1:
        assert {"up", "down"} in [right for right, _ in rounds]
    else:
        check_shortcuts("deployment-controller", level, rounds)


@pytest.mark.parametrize("size", [(1366, 768), (390, 844)])
def test_no_text_of_a_figure_is_small_clipped_or_covered(browser, site, size):
    browser.resize(*size)
    problems = {
        (name, level, problem)
        for name, path in DRILLS.items()
        for level in range(1, len(load_scenario(path).scenario.spec.levels) + 1)
        for tries in tries_of(browser, site, name, level, [2], LAYOUT)
        for each in tries
        for problem in each["problems"]
    }
    assert problems == set()
    assert (browser.pale_texts(), serious_violations(browser)) == ([], [])


def test_by_keyboard_a_miss_ends_the_streak_and_all_levels_complete_the_step(browser, site):
    levels = json.loads(files()[drill_file("deployment-controller")])["levels"]

    def answer(turn, *, is_right=True):
        place = next(place for place, option in enumerate(turn["options"]) if option["isRight"] == is_right)
        browser.tab_to(turn["options"][0]["text"])
        for key in ["ArrowRight"] * place + ["Enter"]:
            browser.press(key)

    browser.open(f"{site}?drill=deployment-controller&course=control-plane&level=2&round=1")
    browser.until("document.querySelector('.option')")
    for streak in (1, 2, 0, 1, 2, 3, 4, 5, 6, 7):
        index = browser.run("new URLSearchParams(location.search).get('round') - 1")
        [turn] = levels[1]["rounds"][index]["turns"]
        if not streak:
            answer(turn, is_right=False)
        answer(turn)
        assert ("Level complete" if streak == 7 else f"{streak} of 7") in browser.text()
        browser.press("Enter")  # The main button has the focus.
    assert not browser.run(DONE)

    browser.open(f"{site}?drill=deployment-controller&course=control-plane")
    browser.until("location.search.endsWith('level=1')")
    browser.push("Start")
    for turn in levels[0]["rounds"][4]["turns"]:
        assert not browser.run(DONE)
        answer(turn)
    assert browser.run(DONE)
    assert browser.complaints == []


class LevelServer:
    """Sends the scheduler's drill level by level, as `kubesim course open` does."""

    def __init__(self):
        self.requested = []
        self.is_running = True
        self.may_answer = Event()
        self.may_answer.set()

    def get(self, name):
        drill = json.loads(files()[drill_file("scheduler")])
        if name == drill_file("scheduler"):
            return drill_outline(DRILLS["scheduler"])
        if found := re.fullmatch(r"drill-scheduler\.(\d)\.json", name):
            self.requested.append(int(found[1]))
            self.may_answer.wait(60)
            return json.dumps(drill["levels"][int(found[1]) - 1]).encode() if self.is_running else None
        return files().get(name)


def select_level(browser, number):
    browser.run(f"document.querySelectorAll('.levels button')[{number - 1}].click()")


def test_the_page_requests_its_level_first_and_the_others_after_the_start(browser):
    server = LevelServer()
    with served_pages(server.get) as address:
        browser.open(f"{address}?drill=scheduler&level=3")
        browser.until("document.querySelector('.option')")
        assert server.requested == [3]
        browser.run("document.querySelector('.buttons .is-main').click()")
        browser.until("performance.getEntriesByType('resource').some(({name}) => name.endsWith('scheduler.2.json'))")
        assert server.requested == [3, 4, 1, 2]


def test_a_level_opens_when_it_arrives_unless_another_one_was_selected_since(browser):
    server = LevelServer()
    with served_pages(server.get) as address:
        browser.open(f"{address}?drill=scheduler")
        browser.until("document.querySelector('.option')")
        server.may_answer.clear()
        select_level(browser, 2)
        assert browser.run(NOTICE) == "Recording the level …"
        select_level(browser, 1)
        assert browser.run(NOTICE) == ""
        select_level(browser, 4)
        server.may_answer.set()
        browser.until("performance.getEntriesByType('resource').some(({name}) => name.endsWith('scheduler.2.json'))")
        browser.until(f"location.search.endsWith('level=4') && !{NOTICE}")
        server.is_running = False
        select_level(browser, 3)
        browser.until(f"{NOTICE}.includes('cannot be loaded')")
        server.is_running = True
        select_level(browser, 3)
        browser.until(f"location.search.endsWith('level=3') && !{NOTICE}")
