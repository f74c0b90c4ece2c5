"""The claims of the experiment rollout-limits."""

from tests.scenario.experiment.library.all_runs import ExperimentTests, falls, rises

FAILED = "Failed requests"
DURATION = "Duration of the rollout"


class TestRolloutLimits(ExperimentTests):
    name = "rollout-limits"

    def test_without_a_probe_pods_count_as_ready_before_they_can_answer(self):
        assert max(self.runs.values(DURATION, probe="none")) < 10 <= min(self.runs.values(DURATION, probe="http"))

    def test_without_a_probe_neither_limit_protects(self):
        assert min(self.runs.values(FAILED, probe="none")) > 250

    def test_max_surge_trades_extra_pods_for_speed(self):
        assert all(map(rises, self.runs.along("surge", "Most Pods at once", probe="http")))
        assert all(map(falls, self.runs.along("surge", DURATION, probe="http")))

    def test_max_unavailable_trades_capacity_for_speed(self):
        assert all(map(rises, self.runs.along("unavailable", FAILED, probe="http")))
        for surge in (0, 1, 2):  # With 4, all new Pods start at once anyway.
            assert falls(self.runs.values(DURATION, probe="http", surge=surge))

    def test_the_api_server_rejects_two_limits_of_zero(self):
        rejected = {key[:2]: each.rejection for key, each in self.runs.outcomes.items() if each.rejection}
        assert list(rejected) == [("surge=0", "unavailable=0")]
        assert all("may not be 0 when `maxSurge` is 0" in each for each in rejected.values())
