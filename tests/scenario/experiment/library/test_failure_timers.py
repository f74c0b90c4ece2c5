"""The claims of the experiment failure-timers."""

import pytest

from tests.scenario.experiment.library.all_runs import ExperimentTests, rises, stop_texts, time_of

FAILED = "Failed requests"


class TestFailureTimers(ExperimentTests):
    name = "failure-timers"

    def test_the_grace_period_decides_how_long_requests_fail(self):
        assert all(map(rises, self.runs.along("grace", FAILED)))

    def test_failures_end_when_the_node_is_marked_unknown(self):
        for outcome in self.runs.select().values():
            seconds, rate = outcome.cases[0].charts[0][""][0][-1]
            assert rate == 0
            assert abs(seconds - time_of(outcome, "Ready=Unknown")) <= 10

    def test_the_toleration_only_decides_when_pods_are_replaced(self):
        assert all(len(set(line)) == 1 for line in self.runs.along("toleration", FAILED))
        for line in self.runs.along("toleration", "Time until 6 Pods work again"):
            assert [each - line[0] for each in line] == pytest.approx([0, 30, 90, 300], abs=1)

    def test_both_timers_together_must_outlast_the_outage(self):
        """The grace period counts from the last heartbeat, and the kubelet needs some seconds to report again."""
        for grace in (20, 50, 120):
            for toleration in (0, 30, 90, 300):
                evicted = self.runs.values("Healthy Pods evicted", grace=f"{grace}s", toleration=toleration)
                assert evicted == ([0] if grace + toleration > 75 + 10 else [2])

    def test_an_immediate_eviction_names_all_its_pods_in_plain_words(self):
        texts = stop_texts(self.runs.loaded, "network", ("grace=20s", "toleration=0"))
        assert any("evicts Pods C and D at once, because they do not tolerate the taint" in each for each in texts)
