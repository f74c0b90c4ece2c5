"""The claims of the experiment autoscaling."""

import pytest

from tests.lessons.experiment.library.all_runs import ExperimentTests, falls, rises, time_of

pytestmark = pytest.mark.full("searches")
FAILED = "Failed requests"
COST = "Cost in Pod-minutes"


class TestAutoscaling(ExperimentTests):
    name = "autoscaling"

    def test_the_autoscaler_reacts_only_after_the_load_has_risen(self):
        for outcome in self.runs.select().values():
            assert time_of(outcome, "first scale-up") >= time_of(outcome, "first wave") + 15  # One sync period.

    def test_a_slow_start_adds_to_the_delay(self):
        assert all(map(rises, self.runs.along("startup", FAILED)))

    def test_a_lower_target_keeps_spare_capacity(self):
        assert all(map(rises, self.runs.along("target", FAILED)))

    def test_the_wait_keeps_the_pods_for_the_second_wave(self):
        for key, outcome in self.runs.select().items():
            is_early = time_of(outcome, "first scale-down") < time_of(outcome, "second wave")
            assert is_early == ("window=0" in key)
        assert all(without > max(waiting) for without, *waiting in self.runs.along("window", FAILED))

    def test_both_cost_idle_pods(self):
        assert all(map(falls, self.runs.along("target", COST)))
        assert all(map(rises, self.runs.along("window", COST)))
