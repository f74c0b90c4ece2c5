"""The claims of the experiment autoscaling."""

from tests.scenario.experiment.library.all_runs import ExperimentTests, falls, rises, time_of

FAILED = "Failed requests"
COST = "Cost in Pod-minutes"
TOLERANCE = 1.1


class TestAutoscaling(ExperimentTests):
    name = "autoscaling"
    changes_max = 2

    def test_the_autoscaler_reacts_only_after_the_load_has_risen(self):
        for outcome in self.runs.select().values():
            assert time_of(outcome, "first scale-up") >= time_of(outcome, "first wave") + 15  # One sync period.

    def test_the_chart_shows_the_cpu_use_passing_the_target_when_the_hpa_scales_up(self):
        for target in (30, 50, 80):
            for outcome in self.runs.select(target=target).values():
                use, line = outcome.cases[0].charts[1][""]
                assert [percent for _, percent in line] == [target]
                assert max(percent for _, percent in use) <= 100
                passed = next(seconds for seconds, percent in use if percent > TOLERANCE * target)
                assert time_of(outcome, "first scale-up") == passed

    def test_a_slow_start_adds_to_the_delay(self):
        assert all(map(rises, self.runs.along("startup", FAILED)))

    def test_a_lower_target_keeps_spare_capacity(self):
        assert all(map(rises, self.runs.along("target", FAILED)))

    def test_the_wait_keeps_the_pods_for_the_second_wave(self):
        for key, outcome in self.runs.select().items():
            is_early = time_of(outcome, "first scale-down") < time_of(outcome, "second wave")
            assert is_early == ("window=0" in key)
        assert all(without > max(waiting) for without, *waiting in self.runs.along("window", FAILED))

    def test_the_only_solution_has_both_spare_capacity_and_a_wait(self):
        assert self.runs.solutions == [("target=50", "window=180", "startup=45s")]

    def test_both_cost_idle_pods(self):
        assert all(map(falls, self.runs.along("target", COST)))
        assert all(map(rises, self.runs.along("window", COST)))
