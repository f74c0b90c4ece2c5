"""The claims of the experiment election-timeout."""

from tests.scenario.experiment.library.all_runs import ExperimentTests, falls

ELECTIONS = "Needless elections"
TIMEOUTS_MS = (500, 1000, 3000, 10000)
LONGEST_DELAY_MS = 2000


class TestElectionTimeout(ExperimentTests):
    name = "election-timeout"

    def test_the_timeout_must_outlast_the_delays_with_any_number_of_members(self):
        for line in self.runs.along("timeout", ELECTIONS):
            assert falls(line)
            assert [each == 0 for each in line] == [each > LONGEST_DELAY_MS for each in TIMEOUTS_MS]

    def test_a_failure_leaves_etcd_without_a_leader_for_about_the_timeout_or_longer(self):
        for timeout in TIMEOUTS_MS:
            for seconds in self.runs.values("Time to a new leader", timeout=timeout):
                assert 0.8 * timeout <= 1000 * seconds <= 2 * timeout

    def test_only_five_members_keep_a_quorum_after_two_failures(self):
        assert all(line == [1, 2] for line in self.runs.along("members", "Failures survived"))

    def test_the_chart_never_shows_two_leaders(self):
        for outcome in self.runs.select().values():
            for case in outcome.cases:
                leads = {}
                changes = [(*step, member) for member, layers in case.charts[0].items() for step in layers[0]]
                for _, is_leader, member in sorted(changes):
                    leads[member] = is_leader
                    assert sum(leads.values()) <= 1
