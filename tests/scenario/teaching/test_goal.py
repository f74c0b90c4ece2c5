"""The goal of a drill's level. Simulated students who do not think must not reach that of a built-in level."""

import json
from functools import cache
from itertools import product
from math import prod
from pathlib import Path

import pytest

from kubesim.scenario import ScenarioError, load_scenario
from kubesim.scenario.library import drills
from kubesim.scenario.teaching.goal import Attempt, Goal, goal_of, weakness_of
from kubesim.scenario.teaching.rounds import run_all_rounds, run_round
from kubesim.sim import Chance
from tests.manual_drill import write_drill

STUDENTS = 1000
ROUNDS = 30
SHARE_MAX = 0.05
CYCLES_TRIED = 3  # Of each period.
INTRODUCTION = ("deployment-controller", "A whole rollout")
LEVELS = {
    (name, level.title): number
    for name, path in drills().items()
    for number, level in enumerate(load_scenario(path).scenario.spec.levels)
}
each_level = pytest.mark.parametrize(("drill", "title"), [each for each in LEVELS if each != INTRODUCTION])
SHUFFLED = ("      rounds:\n", "      shuffle: true\n      rounds:\n")


class Question:
    """An answer has the place of the selected option in each group."""

    def __init__(self, played):
        groups = {}
        for number, turn in enumerate(played.turns):
            for option in turn.options:
                groups.setdefault((number, option.group), []).append(option.is_right)
        self.sizes = [len(each) for each in groups.values()]
        self.right = list(product(*([at for at, is_right in enumerate(each) if is_right] for each in groups.values())))
        self.refutes = played.refutes


@cache
def level_of(drill, title):
    loaded = load_scenario(drills()[drill])
    number = LEVELS[drill, title]
    level = loaded.scenario.spec.levels[number]
    rounds = [run_round(loaded, number, *run) for run in list(level.runs())[-len(level.rounds) :]]
    return goal_of(level, rounds), rounds


def rounds_needed(goal, questions, strategy, seed):
    """0 if the student does not complete the level. A strategy gets the question, the earlier ones and a generator."""
    rng = Chance(seed).stream("student")
    attempt = Attempt(goal, rng.random)
    seen = []
    while len(seen) + max(1, goal.streak - attempt.streak) <= ROUNDS and not attempt.is_reached:
        question = questions[attempt.next_round()]
        attempt.count(is_right=strategy(question, seen, rng) in question.right)
        seen.append(question)
    return len(seen) if attempt.is_reached else 0


def cycle_of(answers):
    return lambda question, seen, rng: answers[len(seen) % len(answers)]


def best_cycles(goal, questions, period):
    """Those whose answers can be assigned to the most sequences of different rounds. A streak needs one."""
    counts = {}
    for answer in (each for question in questions for each in question.right):
        counts[answer] = counts.get(answer, 0) + 1

    def sequences(cycle):
        answers = (cycle * goal.streak)[: goal.streak]
        return prod(max(0, counts[each] - answers[:place].count(each)) for place, each in enumerate(answers))

    return sorted(filter(sequences, product(counts, repeat=period)), key=sequences, reverse=True)[:CYCLES_TRIED]


def thoughtless_strategies(goal, questions):
    answers = sorted({each for question in questions for each in question.right})
    return {
        "fixed": [cycle_of(each) for each in best_cycles(goal, questions, 1)],
        "cycle": [cycle_of(each) for period in (2, 3) for each in best_cycles(goal, questions, period)],
        "copy": [
            lambda question, seen, rng, back=back: seen[-back].right[0] if len(seen) >= back else rng.choice(answers)
            for back in (1, 2, 3, 4)
        ],
        "guess": [
            lambda question, seen, rng: tuple(map(rng.randrange, question.sizes)),
            lambda question, seen, rng: rng.choice(rng.choice(questions).right),  # It knows the frequent answers.
        ],
    }


def share_of(goal, questions, strategy, students=STUDENTS):
    return sum(bool(rounds_needed(goal, questions, strategy, seed)) for seed in range(students)) / students


@each_level
def test_a_level_cannot_be_guessed(drill, title):
    goal, rounds = level_of(drill, title)
    questions = list(map(Question, rounds))
    shares = {
        name: max((share_of(goal, questions, each) for each in strategies), default=0)
        for name, strategies in thoughtless_strategies(goal, questions).items()
    }
    assert goal.is_shuffled
    assert max(shares.values()) <= SHARE_MAX, f"give the level `streak: {goal.streak + 1}`"
    assert weakness_of(goal, rounds) == ""


def test_each_kind_of_student_can_guess_a_short_streak():
    _, rounds = level_of("deployment-controller", "Single steps")
    short, questions = Goal(2, True, [()] * len(rounds)), list(map(Question, rounds))
    for name, strategies in thoughtless_strategies(short, questions).items():
        assert any(share_of(short, questions, each, students=100) > SHARE_MAX for each in strategies), name


@each_level
def test_no_listed_misconception_completes_a_level(drill, title):
    goal, rounds = level_of(drill, title)
    questions = list(map(Question, rounds))
    names = {name for each in questions for name in each.refutes}
    assert names

    def holding(name):
        return lambda question, seen, rng: None if name in question.refutes else question.right[0]

    assert [name for name in sorted(names) if share_of(goal, questions, holding(name), students=100)] == []


@each_level
def test_a_student_without_mistakes_needs_as_many_rounds_as_are_announced(drill, title):
    goal, _ = level_of(drill, title)
    for seed in range(STUDENTS):
        attempt = Attempt(goal, Chance(seed).stream("student").random)
        announced = attempt.length
        asked = set()
        while not attempt.is_reached:
            asked.add(attempt.next_round())
            attempt.count(is_right=True)
        assert goal.streak <= len(asked) == announced == attempt.length <= goal.streak + 3


def test_the_first_rollout_has_one_correct_answer_to_each_decision():
    goal, rounds = level_of(*INTRODUCTION)
    first = Attempt(goal, Chance(0).stream("student").random).next_round()
    assert (first, goal.streak, goal.is_shuffled) == (4, 3, False)
    assert len(Question(rounds[first]).right) == 1


@pytest.mark.parametrize("case", json.loads((Path(__file__).parents[2] / "js/drill_goal.json").read_text("utf-8")))
def test_a_terminal_has_the_rules_of_a_page(case):
    numbers = (pow(16807, power, 1009) / 1009 for power in range(1, 1000))
    goal = case["goal"]
    attempt = Attempt(Goal(goal["streak"], goal["isShuffled"], goal["refutes"], goal.get("first")), numbers.__next__)
    states = []
    for turns in case["tries"].split():
        index = attempt.next_round()
        for number, turn in enumerate(turns, 1):
            attempt.count(is_right=turn == "+", ends_round=number == len(turns))
        states.append(f"{index}: {attempt.streak}/{attempt.length}{'!' * attempt.is_reached}")
    assert ", ".join(states) == case["states"]


def goal_in_manual(directory, *changes):
    loaded = load_scenario(write_drill(directory, *changes))
    return goal_of(loaded.scenario.spec.levels[0], run_all_rounds(loaded)[0][1:])


def test_a_teachers_drill_keeps_its_order_and_its_goal_unless_it_is_shuffled(tmp_path):
    assert goal_in_manual(tmp_path) == Goal(3, False, [()] * 4)
    assert goal_in_manual(tmp_path, SHUFFLED) == Goal(7, True, [["node-1"], ["node-2"], ["no node"], ["node-1"]])
    listed = goal_in_manual(tmp_path, SHUFFLED, ("request: 1.5}", "request: 1.5, refutes: [a]}\n      streak: 4"))
    assert listed == Goal(4, True, [[], [], [], ["a"]])


@pytest.mark.parametrize(
    ("ending", "problem"),
    [
        (", refutes: [a]}", "levels.0.rounds.3: refutes needs `shuffle: true`"),
        (", refutes: a}\n      shuffle: true", "levels.0.rounds.3.refutes: expected a list of names"),
        ("}\n      firstRound: 5", "levels.0.firstRound: the last round has the number 4"),
    ],
)
def test_a_mistake_in_a_goal_is_reported_when_it_is_loaded(tmp_path, ending, problem):
    with pytest.raises(ScenarioError) as raised:
        load_scenario(write_drill(tmp_path, ("request: 1.5}", f"request: 1.5{ending}")))
    assert problem in str(raised.value)
