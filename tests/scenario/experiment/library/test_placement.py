"""The claims of the experiment placement."""

from kubesim.scenario.experiment.outcomes import run_experiment
from kubesim.scenario.experiment.settings import initial_settings
from tests.scenario.experiment.library.all_runs import OTHER_SEEDS, ExperimentTests

NODES = "Nodes in use"
SURVIVORS = "Pods of web that survive"


def placement(outcome):
    """The numbers of web Pods and mail Pods on each node before the failure."""
    return {node: (web[0][1], mail[0][1]) for node, (web, mail, _) in outcome.cases[0].charts[0].items()}


class TestPlacement(ExperimentTests):
    name = "placement"
    changes_max = 2

    def test_bin_packing_and_affinity_save_nodes(self):
        assert all(packed < spread for spread, packed in self.runs.along("scheduler", NODES))
        assert self.runs.values(NODES, scheduler="spreading", rule="none") == [2, 4, 4]
        assert self.runs.values(NODES, scheduler="spreading", rule="affinity") == [2, 2, 2]

    def test_each_way_to_save_nodes_improves_the_initial_run(self):
        initial = initial_settings(self.runs.loaded.parameters)
        changes = {change for key in self.runs.improvements(initial) for change in key if change not in initial}
        assert changes == {"scheduler=bin-packing", "rule=affinity", "replicas=1"}

    def test_web_is_lost_only_if_all_of_its_pods_are_on_the_failed_node(self):
        for outcome in self.runs.select().values():
            elsewhere = sum(web for node, (web, _) in placement(outcome).items() if node != "node-1")
            assert outcome.results[1].value == elsewhere

    def test_one_failure_then_stops_a_whole_application(self):
        assert set(self.runs.values(SURVIVORS, scheduler="bin-packing", rule="none")) == {0}
        assert set(self.runs.values(SURVIVORS, rule="affinity")) == {0}

    def test_anti_affinity_limits_the_loss_to_one_replica(self):
        assert self.runs.along("replicas", SURVIVORS, rule="anti-affinity") == [[0, 1, 2]] * 2

    def test_different_applications_still_share_nodes(self):
        for outcome in self.runs.select(scheduler="bin-packing", rule="anti-affinity").values():
            assert set(placement(outcome).values()) == {(0, 0), (1, 1)}

    def test_each_further_replica_costs_one_node(self):
        assert self.runs.values(NODES, scheduler="bin-packing", rule="anti-affinity") == [1, 2, 3]

    def test_all_pods_run_and_the_failed_node_has_the_most_web_pods(self):
        for replicas in (1, 2, 3):
            for outcome in self.runs.select(replicas=replicas).values():
                web, mail = zip(*placement(outcome).values(), strict=True)
                assert sum(web) == sum(mail) == replicas
                assert web[0] == max(web)

    def test_no_seed_keeps_a_single_replica_away_from_the_failure(self):
        for seed in OTHER_SEEDS:
            assert placement(run_experiment(self.runs.loaded, ["replicas=1"], seed=seed))["node-1"] == (1, 0)
