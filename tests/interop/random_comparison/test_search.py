"""The search for differences, with a second simulated cluster in the place of the real one."""

import pytest

from kubesim.interop.random_comparison import search as searching
from kubesim.interop.random_comparison.case import (
    DAEMON_SET,
    DEPLOYMENT,
    JOB,
    STATEFUL_SET,
    Case,
    Command,
    Nodes,
    Workload,
)
from kubesim.interop.random_comparison.prediction import Difference, StepResult, differences, predict
from kubesim.interop.random_comparison.running import run_predicted, simulate
from kubesim.interop.random_comparison.scenario_files import write_case, write_difference
from kubesim.interop.random_comparison.search import Search, Verdict
from kubesim.interop.random_comparison.state import Fact, Measure, checks_of
from kubesim.interop.random_comparison.strategies import generate_case
from kubesim.interop.realcluster.errors import RealClusterError
from kubesim.lessons.scenario import load_scenario
from kubesim.lessons.scenario.check import parse_check
from kubesim.lessons.scenario.nodes import cluster_of
from kubesim.lessons.scenario.runner import ScenarioRun
from kubesim.lessons.scenario.schema import Check
from kubesim.sim import run

pytestmark = pytest.mark.full("searches")

NAMES = ("node-1", "node-2")
NODES = [{"name": name} for name in NAMES]
NO_COLLECTOR = ["garbage-collector-controller"]
SERVICE = {"Service": {"selector": {"app": "web"}, "ports": [{"port": 80}]}}
DELETE = Command("delete deployment/web --wait=false", DEPLOYMENT)
CASE = Case(
    (Workload(JOB), Workload(DEPLOYMENT, 2, {"revisionHistoryLimit": 1}, companions=SERVICE)),
    (Command("cordon node-1"), DELETE, Command("uncordon node-1")),
)


@pytest.fixture(autouse=True)
def _few_runs(monkeypatch):
    monkeypatch.setattr(searching, "SIMULATED_RUNS", 2)
    monkeypatch.setattr(searching, "SIMULATED_RUNS_TO_CONFIRM", 3)


def other_cluster(*withouts):
    """Each run lacks the next of these lists of components; the last one repeats."""
    remaining = list(withouts)

    def run_case(loaded, predictions, *, careful):
        without = remaining.pop(0) if len(remaining) > 1 else remaining[0]

        async def main():
            async with cluster_of(loaded.scenario, 1, loaded.folder, without=without) as cluster:
                return await run_predicted(cluster, loaded, predictions, careful=careful)

        return run(main)

    return run_case


def passes(path, without):
    loaded = load_scenario(path)

    async def main():
        async with cluster_of(loaded.scenario, 1, loaded.folder, without=without) as cluster:
            return await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()

    return run(main).ok


def test_equal_clusters_agree_in_every_step():
    verdict, comparison = Search(NODES, other_cluster([]), print).compare(CASE)
    assert verdict is Verdict.SAME
    assert comparison.case == CASE


def test_a_difference_is_shrunk_and_saved_as_a_scenario_that_only_the_other_cluster_passes(tmp_path):
    search = Search(NODES, other_cluster(NO_COLLECTOR), print)
    verdict, comparison = search.compare(CASE)
    assert verdict is Verdict.DIFFERENT
    smallest = search.shrink(comparison)
    assert smallest.case == Case((Workload(DEPLOYMENT),), (DELETE,))
    assert smallest.differences[0].text == (
        "number of pods with app=web,version=v1: 1 on the real cluster, none in kubesim"
    )
    path = search.save(smallest, tmp_path / "random-1")
    assert passes(path, NO_COLLECTOR)
    assert not passes(path, [])


def test_a_difference_that_does_not_repeat_is_a_race():
    verdict, _ = Search(NODES, other_cluster(NO_COLLECTOR, NO_COLLECTOR, []), print).compare(CASE)
    assert verdict is Verdict.RACE


def test_only_what_all_simulated_runs_agree_on_is_predicted():
    count = Fact(Measure.COUNT, "pods", "app=web")
    nodes = Fact(Measure.NODES, "pods", "app=web")
    first = [StepResult("", {count: 1, nodes: ["node-1"]}, 0), StepResult("", {}, 0)]
    second = [StepResult("", {count: 1, nodes: ["node-2"]}, 0), StepResult("timed out", {}, 0)]
    (prediction,) = predict([first, second])
    assert differences(prediction, "", {count: 1, nodes: ["node-3"]}) == []
    assert differences(prediction, "", {count: 2}) == [(count, 2, 1)]
    assert differences(prediction, "forbidden", {count: 1}) == [(None, "forbidden", "")]
    (pinned, _) = predict([first])
    assert differences(pinned, "", {count: 1, nodes: ["node-2"]}) == [(nodes, ["node-2"], ["node-1"])]
    assert differences(pinned, "", {count: 2, nodes: ["node-1", "node-2"]}) == [(count, 2, 1)]


def test_the_node_on_which_a_daemon_set_rollout_begins_is_not_predicted(tmp_path):
    template = '{"metadata":{"labels":{"version":"broken"}},"spec":{"readinessGates":[{"conditionType":"a.b/c"}]}}'
    case = Case((Workload(DAEMON_SET),), (Command(f"""patch ds agent -p '{{"spec":{{"template":{template}}}}}'"""),))
    created, stuck = simulate(load_scenario(write_case(case, NODES, tmp_path)), 2)
    assert created.varying == set()
    assert stuck.varying == {Fact(Measure.NODES, "pods", f"app=agent,version={each}") for each in ("v1", "broken")}


def test_a_race_between_the_requests_of_one_command_and_a_controller_is_not_predicted(tmp_path):
    """The revision of the new ReplicaSet depends on whether it is created between the two deletions."""
    revisions = set()
    for version in ("v2", "v3", "v4"):  # kubectl deletes in the order of the names, which are hashes.
        commands = (Command(f"set env deployment/web VERSION={version}"), Command("delete replicasets -l app=web"))
        last = simulate(load_scenario(write_case(Case((Workload(DEPLOYMENT),), commands), NODES, tmp_path)), 3)[-1]
        revisions |= {fact.get for fact in last.varying if "revision" in fact.detail}
    assert "deployment/web" in revisions


def test_the_checks_of_a_fact_pass_only_for_its_value(tmp_path):
    budget = {"PodDisruptionBudget": {"selector": {"matchLabels": {"app": "db"}}, "minAvailable": 1}}
    case = Case((Workload(DEPLOYMENT, 2, companions=SERVICE), Workload(STATEFUL_SET, companions=budget)))
    loaded = load_scenario(write_case(case, NODES, tmp_path))

    async def main():
        async with cluster_of(loaded.scenario, 1, loaded.folder) as cluster:
            (result,) = await run_predicted(cluster, loaded, predictions, careful=False)
            return result.state, dict(cluster.observer.latest)

    predictions = simulate(loaded, 1)
    state, world = run(main)

    def holds(fact, value):
        return all(parse_check(Check.model_validate(check)).holds(world) for check in checks_of(fact, value))

    assert {fact.measure for fact in state} == set(Measure)
    for fact, value in state.items():
        assert holds(fact, value), fact
        assert not holds(fact, None), fact
        assert not holds(fact, value * 2), fact
    assert holds(Fact(Measure.FIELD, "poddisruptionbudget/db", detail="status.disruptionsAllowed"), None)
    every_difference = [Difference(fact, real, None) for fact, value in state.items() for real in (value, None)]
    results = [predictions[0].result]
    load_scenario(write_difference(case, NODES, tmp_path / "saved", results, results, every_difference))


def test_a_seed_gives_one_valid_case_that_disrupts_only_what_is_allowed(tmp_path):
    careful = Nodes(NAMES, disruptable=NAMES, empty=("node-2",))
    lines = []
    for seed in range(25):
        case = generate_case(careful, seed)
        load_scenario(write_case(case, NODES, tmp_path))
        lines += case.steps
        assert not [line for line in generate_case(Nodes(NAMES), seed).steps if "node" in line.split()[1]]
    assert generate_case(careful, 24) == case
    assert {line.split()[0] for line in lines} >= {"scale", "patch", "rollout", "delete", "taint", "cordon", "drain"}
    assert {line.split()[2] for line in lines if "NoExecute" in line} == {"node-2"}


def test_generated_steps_issue_no_warnings(tmp_path, recwarn):
    lines = ("set env deployment/web A=1", "rollout pause deployment/web", "rollout undo deployment/web")
    case = Case((Workload(DEPLOYMENT),), tuple(Command(line, DEPLOYMENT) for line in lines))
    simulate(load_scenario(write_case(case, NODES, tmp_path)), 1)
    assert not recwarn


def test_a_node_that_cannot_be_simulated_is_an_error_of_the_real_cluster():
    with pytest.raises(RealClusterError, match="is reserved"):
        Search([{"name": "control-plane"}], None, print).compare(Case((Workload(JOB),)))
