"""The claims of the experiment liveness-probe."""

import pytest

from tests.scenario.experiment.library.all_runs import ExperimentTests, rises, time_of

RESTARTS = "Needless restarts"
OVERLOADED = 1
ERROR_SECONDS = 8


class TestLivenessProbe(ExperimentTests):
    name = "liveness-probe"

    def test_a_timeout_above_the_response_time_protects_a_slow_container(self):
        for key, outcome in self.runs.select().items():
            failure = time_of(outcome, "probe fails", OVERLOADED)
            fails_while_slow = failure is not None and failure < time_of(outcome, "errors", OVERLOADED)
            assert fails_while_slow == ("timeout=1" in key)

    def test_the_timeout_does_not_help_against_errors(self):
        assert self.runs.values(RESTARTS, period=2, threshold=3) == [1, 1, 1]

    def test_the_period_and_the_threshold_together_must_outlast_the_errors(self):
        for period in (2, 5, 10):
            for threshold in (3, 6):
                _, *with_long_timeouts = self.runs.values(RESTARTS, period=period, threshold=threshold)
                assert set(with_long_timeouts) == {0 if period * (threshold - 1) > ERROR_SECONDS else 1}

    def test_raising_any_setting_leaves_a_hung_container_running_for_longer(self):
        for setting in self.runs.settings:
            assert all(map(rises, self.runs.along(setting, "Time until it is killed")))

    def test_the_restart_fixes_the_hung_container(self):
        for outcome in self.runs.select().values():
            seconds, failures = outcome.cases[0].charts[0][""][0][-1]
            assert failures == 0
            assert seconds == pytest.approx(time_of(outcome, "fails again: killed") + 30, abs=5)
