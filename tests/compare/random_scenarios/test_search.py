"""The search for differences, with a second simulated cluster in the place of the real one."""

import io
from contextlib import contextmanager, nullcontext

import pytest

from kubesim.compare.random_scenarios import trials
from kubesim.compare.random_scenarios.case import (
    DAEMON_SET,
    DEPLOYMENT,
    IMAGE,
    JOB,
    RESOURCE_QUOTA,
    SHELL_IMAGE,
    STATEFUL_SET,
    TAINT,
    Case,
    Command,
    Nodes,
    Workload,
    for_older_release,
)
from kubesim.compare.random_scenarios.scenario_files import write_case
from kubesim.compare.random_scenarios.search import Search, Verdict
from kubesim.compare.random_scenarios.state import Fact, Measure, check_of, state_of
from kubesim.compare.random_scenarios.strategies import generate_case
from kubesim.compare.random_scenarios.trials import Plan, plan_case
from kubesim.compare.scenarios import lessons, simulating
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.request import RealRuns
from kubesim.controllers import replica_set
from kubesim.controllers.replica_set_status import count_replicas
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import LESSON, REPLAY
from kubesim.scenario import load_scenario
from kubesim.scenario.judging.check import parse_check
from kubesim.scenario.loading.outline import Outline
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.scenario.spec.schema import Check
from kubesim.sim import run

NAMES = ("node-1", "node-2")
NODES = [{"name": name, "images": [IMAGE, SHELL_IMAGE]} for name in NAMES]
SERVICE = {"Service": {"selector": {"app": "web"}, "ports": [{"port": 80}]}}
DELETE = Command("delete deployment/web --wait=false", DEPLOYMENT)
CASE = Case(
    (Workload(JOB), Workload(DEPLOYMENT, 2, {"minReadySeconds": 8}, companions=SERVICE)),
    (Command("cordon node-1"), DELETE, Command("uncordon node-1")),
)


@pytest.fixture(autouse=True)
def _few_runs(monkeypatch):
    monkeypatch.setattr(trials, "TRIALS", 2)
    monkeypatch.setattr(simulating, "SEEDS_FOR_FREQUENCIES", 1)
    monkeypatch.setattr(simulating, "SEEDS_IF_DIFFERENT", 1)
    monkeypatch.setattr(simulating, "SEEDS_IF_BY_CHANCE", 2)


def no_fault():
    return nullcontext([])


def no_collector():
    return nullcontext(["garbage-collector-controller"])


@contextmanager
def early_availability():
    """Pods become available after a quarter of minReadySeconds."""

    def count_early(active, terminating, labels, min_ready_seconds, now):
        return count_replicas(active, terminating, labels, min_ready_seconds // 4, now)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(replica_set, "count_replicas", count_early)
        yield []


def run_with(fault, loaded, recording=None):
    """Returns the result and the final objects. A fault yields the components that the cluster lacks."""

    async def main():
        async with cluster_of(loaded.scenario, 50, loaded.folder, without=without) as cluster:
            played = ScenarioRun(loaded, lambda _: None, cluster=cluster, trace_to=recording)
            played.recording_meta = {REPLAY: {}, LESSON: Outline.of(loaded).as_object()}
            return await played.play(), dict(cluster.observer.latest)

    with fault() as without:
        return run(main)


@pytest.fixture
def search_with(tmp_path, monkeypatch):
    """Each run of the other cluster has the next of the given faults; the last one repeats."""

    def make(*faults):
        remaining = list(faults)

        def replay(comparison, names):
            for name in names:
                recording = io.BytesIO()
                run_with(remaining.pop(0) if len(remaining) > 1 else remaining[0], comparison._lessons[name], recording)
                comparison._save(name, recording.getvalue())

        def compare(scenarios):
            directories = {name: loaded.folder for name, loaded in scenarios.items()}
            return lessons.LessonComparison(RealRuns(), scenarios, Rules(), directories, print).run()

        monkeypatch.setattr(lessons.LessonComparison, "_replay", replay)
        return Search(NODES, compare, Rules(), tmp_path / "workspace", print)

    return make


def unplanned(case, folder, seconds=1):
    return load_scenario(write_case(Plan(case, [seconds] * len(case.steps)), NODES, folder / "random"))


def planned(case, folder):
    return plan_case(case, unplanned(case, folder))


def test_equal_clusters_agree_in_every_step(search_with):
    (comparison,) = search_with(no_fault).compare({"random": CASE})
    assert (comparison.verdict, comparison.plan.case) == (Verdict.SAME, CASE)
    assert {row.status for row in comparison.report.expectations} == {"agrees"}


@pytest.mark.parametrize(
    ("fault", "smallest_case", "subject"),
    [
        (no_collector, Case((Workload(DEPLOYMENT),), (DELETE,)), "number of pods with app=web,version=v1 becomes none"),
        (
            early_availability,
            Case((Workload(DEPLOYMENT, spec={"minReadySeconds": 8}),)),
            "status.availableReplicas of deployment/web becomes 1",
        ),
    ],
)
def test_a_difference_is_shrunk_and_saved_as_a_scenario_that_only_the_other_cluster_passes(
    fault, smallest_case, subject, search_with, tmp_path
):
    search = search_with(fault)
    (comparison,) = search.compare({"random": CASE})
    assert comparison.verdict is Verdict.DIFFERENT
    smallest = search.shrink(comparison)
    assert smallest.plan.case == smallest_case
    assert subject in [difference.subject for difference in smallest.differences]
    saved = load_scenario(search.save(smallest, tmp_path / "random-1"))
    assert run_with(fault, saved)[0].ok
    assert run_with(no_fault, saved)[0].has_failed


def test_a_saved_scenario_is_valid_if_the_other_cluster_already_had_a_value_before_its_step(search_with, tmp_path):
    search = search_with(no_collector)
    case = Case((Workload(DEPLOYMENT),), (DELETE, Command("apply -f manifests/web.yaml", DEPLOYMENT)))
    (comparison,) = search.compare({"random": case})
    saved = load_scenario(search.save(comparison, tmp_path / "random-1"))
    assert run_with(no_collector, saved)[0].ok
    assert run_with(no_fault, saved)[0].has_failed


def test_a_difference_that_does_not_repeat_is_a_race(search_with):
    (comparison,) = search_with(no_collector, no_fault).compare({"random": CASE})
    assert comparison.verdict is Verdict.RACE
    assert {difference.step for difference in comparison.differences} == {2, 3}


def test_a_step_lasts_until_its_timers_have_expired_and_a_case_ends_after_about_a_minute(tmp_path):
    toleration = {"key": TAINT, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 8}
    taint = Command(f"taint node node-1 node-2 {TAINT}=true:NoSchedule {TAINT}=true:NoExecute")
    workload = Workload(DEPLOYMENT, pod_spec={"tolerations": [toleration]})
    plan = planned(Case((workload,), (taint, *[Command("cordon node-1")] * 20)), tmp_path)
    assert plan.durations_seconds == [6, 14, *[5] * 11]
    assert "step 1: eviction of pods with app=web,version=v1 begins" in [moment.text for moment in plan.moments]


def test_a_case_ends_before_a_step_that_depends_on_where_a_daemon_set_rollout_begins(tmp_path):
    template = '{"metadata":{"labels":{"version":"broken"}},"spec":{"readinessGates":[{"conditionType":"a.b/c"}]}}'
    rollout = Command(f"""patch ds agent -p '{{"spec":{{"template":{template}}}}}'""")
    case = Case((Workload(DAEMON_SET),), (rollout, Command("delete pods --field-selector spec.nodeName=node-1")))
    assert planned(case, tmp_path).case.commands == (rollout,)


def test_nothing_is_compared_that_waits_for_the_retry_of_a_failed_sync(tmp_path):
    """The ReplicaSet notices a higher quota, and the end of minReadySeconds, only at its next retry."""
    raise_quota = Command("""patch quota/pods -p '{"spec":{"hard":{"pods":4}}}'""", RESOURCE_QUOTA)
    blocked = Case((Workload(DEPLOYMENT, 4),), (raise_quota,), quota_pods=3)
    assert planned(blocked, tmp_path).case == Case(blocked.workloads, quota_pods=3)
    delayed = Case((Workload(DEPLOYMENT, 4, {"minReadySeconds": 3}),), (raise_quota,), quota_pods=3)
    assert planned(delayed, tmp_path).case == Case(delayed.workloads)


def test_an_older_release_gets_min_ready_seconds_except_in_a_stateful_set():
    delayed = Workload(DEPLOYMENT, spec={"minReadySeconds": 3})
    case = Case((delayed, Workload(STATEFUL_SET, spec={"minReadySeconds": 3, "revisionHistoryLimit": 1})))
    assert for_older_release(case).workloads == (delayed, Workload(STATEFUL_SET, spec={"revisionHistoryLimit": 1}))


def test_the_check_of_a_fact_passes_only_for_its_value(tmp_path):
    budget = {"PodDisruptionBudget": {"selector": {"matchLabels": {"app": "db"}}, "minAvailable": 1}}
    case = Case((Workload(DEPLOYMENT, 2, companions=SERVICE), Workload(STATEFUL_SET, companions=budget)), quota_pods=5)
    _, world = run_with(no_fault, unplanned(case, tmp_path, 10))
    state = state_of(world)

    def holds(fact, value):
        return parse_check(Check.model_validate(check_of(fact, value))).holds(world)

    assert {fact.measure for fact in state} == set(Measure) - {Measure.EVICTION}
    for fact, value in state.items():
        assert holds(fact, value), fact
        assert not holds(fact, None), fact
        assert not holds(fact, value * 2), fact
    for absent in (
        Fact(Measure.FIELD, "poddisruptionbudget/db", detail="status.disruptionsAllowed"),
        Fact(Measure.EVICTION, "pods", "app=web"),
    ):
        assert holds(absent, None)
        assert not holds(absent, 1)


def test_a_seed_gives_one_valid_case_that_disrupts_only_what_is_allowed(tmp_path):
    careful = Nodes(NAMES, disruptable=NAMES, empty=("node-2",))
    cases = [generate_case(careful, seed) for seed in range(40)]
    for seed, case in enumerate(cases):
        unplanned(case, tmp_path)
        assert not [line for line in generate_case(Nodes(NAMES), seed).steps if "node" in line.split()[1]]
    assert generate_case(careful, 24) == cases[24]
    lines = [line for case in cases for line in case.steps]
    verbs = {"create", "scale", "patch", "rollout", "delete", "taint", "cordon", "drain"}
    assert {line.split()[0] for line in lines} >= verbs
    assert not [line for line in lines if "NoExecute" in line and "node-1" in line]
    fields = "minReadySeconds progressDeadlineSeconds activeDeadlineSeconds backoffLimit tolerationSeconds NoExecute"
    assert [field for field in fields.split() if field not in repr(cases)] == []


def test_generated_steps_issue_no_warnings(search_with, recwarn):
    lines = ("set env deployment/web A=1", "rollout pause deployment/web", "rollout undo deployment/web")
    case = Case((Workload(DEPLOYMENT),), tuple(Command(line, DEPLOYMENT) for line in lines))
    search_with(no_fault).compare({"random": case})
    assert not recwarn


def test_a_node_that_cannot_be_simulated_is_an_error(tmp_path):
    with pytest.raises(ComparisonError, match="is reserved"):
        Search([{"name": "control-plane"}], None, Rules(), tmp_path, print).compare({"random": Case((Workload(JOB),))})
