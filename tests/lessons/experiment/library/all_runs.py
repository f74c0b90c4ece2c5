"""Runs every combination of a built-in experiment once per process, and checks what all experiments must satisfy."""

from functools import cache

from kubesim.lessons.scenario import load_scenario
from kubesim.lessons.scenario.experiment.outcomes import run_experiment
from kubesim.lessons.scenario.experiment.settings import combinations, settings_in
from kubesim.lessons.scenario.library import experiments

SOLUTIONS_MAX = 3
OTHER_SEEDS = (2, 3, 4)


class Runs:
    def __init__(self, name):
        self.loaded = load_scenario(experiments()[name])
        self.settings = settings_in(self.loaded.parameters)
        self.titles = [each.title for each in self.loaded.experiment.measurements]
        self.outcomes = {
            each: run_experiment(self.loaded, each) for each in combinations(self.loaded.parameters).values()
        }
        self.solutions = [settings for settings, outcome in self.outcomes.items() if outcome.is_solution]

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


class ExperimentTests:
    """A subclass sets `name`, and adds a test for each claim of the conclusion."""

    name = ""

    @property
    def runs(self):
        return runs_of(self.name)

    def test_the_initial_settings_miss_a_goal(self):
        (outcome,) = self.runs.select(**{name: each.initial for name, each in self.runs.settings.items()}).values()
        assert not outcome.is_solution

    def test_few_combinations_meet_all_goals(self):
        assert 1 <= len(self.runs.solutions) <= SOLUTIONS_MAX

    def test_every_setting_changes_whether_a_goal_is_met(self):
        for index, setting in enumerate(self.runs.settings):
            verdicts = {}
            for key, outcome in self.runs.select().items():
                others = key[:index] + key[index + 1 :]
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

    def test_every_mark_occurs_in_some_run(self):
        seen = {mark.label for outcome in self.runs.select().values() for case in outcome.cases for mark in case.marks}
        assert seen == {mark.label for mark in self.runs.loaded.experiment.marks}
