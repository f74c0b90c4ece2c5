"""Runs every combination of a built-in experiment once per process, and checks what all experiments must satisfy."""

import math
import re
from functools import cache

import pytest

from kubesim.history.recording import decode_lines
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario
from kubesim.scenario.experiment.charts import layout_of
from kubesim.scenario.experiment.outcomes import load_case, run_experiment
from kubesim.scenario.experiment.settings import combinations, initial_settings, is_offered, settings_in
from kubesim.scenario.library import experiments
from kubesim.site.builder.pages import run_lesson

SOLUTIONS_MAX = 3
OTHER_SEEDS = (2, 3, 4)
STOPS = range(3, 10)  # Before the one with the results.
JARGON = re.compile(r"\dm CPU|dial tcp|context deadline|formula|pre-vote|term \d|NoExecute")


class Runs:
    def __init__(self, name):
        self.loaded = load_scenario(experiments()[name])
        self.settings = settings_in(self.loaded.parameters)
        self.titles = [each.title for each in self.loaded.experiment.measurements]
        self.outcomes = {
            each: run_experiment(self.loaded, each) for each in combinations(self.loaded.parameters).values()
        }
        self.offered = {key: each for key, each in self.outcomes.items() if is_offered(key, self.loaded.parameters)}
        self.solutions = [settings for settings, outcome in self.offered.items() if outcome.is_solution]

    def select(self, **fixed):
        """The outcomes with these settings that Kubernetes accepts."""
        wanted = {f"{name}={value}" for name, value in fixed.items()}
        found = {key: each for key, each in self.outcomes.items() if wanted <= set(key) and not each.rejection}
        assert found, f"no run has {fixed}"
        return found

    def values(self, title, **fixed):
        """A measurement in all runs with these settings."""
        return [each.results[self.titles.index(title)].value for each in self.select(**fixed).values()]

    def along(self, setting, title, **fixed):
        """For each combination of the other settings, a measurement in the order of one setting's values."""
        lines = {}
        for key, value in zip(self.select(**fixed), self.values(title, **fixed), strict=True):
            lines.setdefault(tuple(each for each in key if not each.startswith(f"{setting}=")), []).append(value)
        return list(lines.values())

    def scores(self, key):
        """The measurements of a run, signed so that lower is better. A state that was never reached is the worst."""
        outcome = self.outcomes[key]
        if outcome.rejection:
            return [math.inf] * len(self.titles)
        signs = [1 if each.at_least is None else -1 for each in self.loaded.experiment.measurements]
        return [
            math.inf if each.value is None else sign * each.value
            for sign, each in zip(signs, outcome.results, strict=True)
        ]

    def neighbours(self, key, index):
        """The offered combinations that differ from one only in the setting with this index."""
        return [each for each in self.offered if each != key and _without(each, index) == _without(key, index)]

    def improvements(self, key):
        """The changes of one setting that improve a measurement whose goal is missed."""
        missed = [index for index, each in enumerate(self.outcomes[key].results) if not each.is_met]
        changed = [each for index in range(len(key)) for each in self.neighbours(key, index)]
        return [each for each in changed if any(self.scores(each)[at] < self.scores(key)[at] for at in missed)]

    def has_cost(self, key, index):
        """Whether another value of the setting with this index is better in some measurement."""
        pairs = [zip(self.scores(each), self.scores(key), strict=True) for each in self.neighbours(key, index)]
        return any(other < own for pair in pairs for other, own in pair)


def _without(key, index):
    return key[:index] + key[index + 1 :]


@cache
def runs_of(name):
    return Runs(name)


def time_of(outcome, label, case=0):
    """The first time of a mark, or None."""
    return next((mark.times[0] for mark in outcome.cases[case].marks if mark.label == label), None)


def rises(values):
    return values == sorted(values) and values[0] < values[-1]


def falls(values):
    return rises(values[::-1])


def stop_texts(loaded, case, settings):
    recording = run_lesson(load_case(loaded, case, settings))
    stops, _ = stops_of(decode_lines(recording.splitlines()), draws=False)
    return [f"{stop.words.say} {stop.words.note}" for stop in stops]


@pytest.mark.timeout(900)  # The first test runs all combinations.
class ExperimentTests:
    """A subclass sets `name`, and adds a test for each claim of the conclusion."""

    name = ""
    changes_max = 3  # From the initial settings to a solution.

    @property
    def runs(self):
        return runs_of(self.name)

    def test_the_initial_settings_miss_a_goal(self):
        (outcome,) = self.runs.select(**{name: each.initial for name, each in self.runs.settings.items()}).values()
        assert not outcome.is_solution

    def test_no_combination_has_a_doubt(self):
        assert [doubt for each in self.runs.outcomes.values() for doubt in each.doubts] == []

    def test_few_combinations_meet_all_goals(self):
        assert 1 <= len(self.runs.solutions) <= SOLUTIONS_MAX

    def test_changes_that_each_improve_a_missed_measurement_lead_to_a_solution(self):
        reached = {initial_settings(self.runs.loaded.parameters)}
        for _ in range(self.changes_max):
            reached |= {each for key in reached for each in self.runs.improvements(key)}
        assert not reached.isdisjoint(self.runs.solutions)

    def test_no_offered_value_is_at_least_as_good_as_the_others_in_every_combination(self):
        for index, (name, setting) in enumerate(self.runs.settings.items()):
            costly = {key[index] for key in self.runs.offered if self.runs.has_cost(key, index)}
            assert setting.hidden or costly == {f"{name}={each}" for each in setting.choices}

    def test_every_setting_changes_whether_a_goal_is_met(self):
        for index, setting in enumerate(self.runs.settings):
            verdicts = {}
            for key, outcome in self.runs.select().items():
                others = _without(key, index)
                verdicts.setdefault(others, set()).add(tuple(each.is_met for each in outcome.results))
            assert any(len(each) > 1 for each in verdicts.values()), setting

    def test_every_goal_excludes_a_combination_that_meets_the_others(self):
        verdicts = [[each.is_met for each in outcome.results] for outcome in self.runs.select().values()]
        assert {each.index(False) for each in verdicts if each.count(False) == 1} == set(range(len(self.runs.titles)))

    def test_the_solutions_hold_with_other_seeds(self):
        for settings in self.runs.solutions:
            for seed in OTHER_SEEDS:
                outcome = run_experiment(self.runs.loaded, settings, seed=seed)
                assert outcome.is_solution, (settings, seed, outcome.results)

    def test_the_initial_and_the_solving_runs_have_few_stops_in_plain_words(self):
        loaded = self.runs.loaded
        for settings in (initial_settings(loaded.parameters), *self.runs.solutions):
            for case in loaded.experiment.cases or [""]:
                texts = stop_texts(loaded, case, settings)
                assert len(texts) in STOPS, (settings, case, texts)
                assert list(filter(JARGON.search, texts)) == []

    def test_no_line_leaves_its_chart(self):
        layouts = [layout_of(each) for each in self.runs.loaded.experiment.charts]
        for case in (case for outcome in self.runs.select().values() for case in outcome.cases):
            for layout, rows in zip(layouts, case.charts, strict=True):
                lines = [index for index, layer in enumerate(layout.layers) if layer.shape == "line"]
                values = [value for row in rows.values() for index in lines for _, value in row[index]]
                assert layout.max is None or max(values, default=0) <= layout.max, layout.title

    def test_every_mark_occurs_in_some_run(self):
        seen = {mark.label for outcome in self.runs.select().values() for case in outcome.cases for mark in case.marks}
        assert seen == {mark.label for mark in self.runs.loaded.experiment.marks}
