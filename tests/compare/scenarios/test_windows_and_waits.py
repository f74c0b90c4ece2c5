"""The verdict at the edges of an expectation's window, and the waits that excuse a delay."""

import pytest
from msgspec.structs import replace

from kubesim.compare.scenarios.simulating import with_times_of
from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import run_of
from kubesim.history.compare.runs import compare_runs
from kubesim.scenario import load_scenario

READY = {"get": "deployment/web", "where": {"status.readyReplicas": 2}}
REAL = {"seed": -1, "replay": {"cluster": "minikube"}}
SIMULATED = {"seed": 1}


def change(time, kind, **content):
    obj = {"metadata": {"name": "web", "namespace": "default"}, **content}
    return {"t": time, "verb": "MODIFIED", "kind": kind, "namespace": "default", "name": "web", "object": obj}


def pod(time, *, is_ready, **container):
    status = {
        "phase": "Running",
        "containerStatuses": [{"name": "web", "state": {"running": {}}}],
        "conditions": [{"type": "Ready", "status": str(is_ready)}],
    }
    return change(time, "Pod", spec={"nodeName": "node-1", "containers": [{"name": "web", **container}]}, status=status)


def run_with(expect, meta, times, steps, others):
    """At `times`, the Deployment alternately becomes ready and stops being ready."""
    rows = [
        {"t": 0, "meta": {**meta, "lesson": {"expect": [expect], "stepTimes": list(steps), "until": 100}}},
        *({"t": time, "step": {"kubectl": ["apply"]}, "n": number} for number, time in enumerate(steps)),
        *(change(time, "Deployment", status={"readyReplicas": 2 - n % 2}) for n, time in enumerate(times)),
        *others,
        {"t": 100, "end": True},
    ]
    rows.sort(key=lambda row: row["t"])
    return replace(run_of(rows, "run"), rows=tuple(rows))


def row_of(expect, real, simulated, steps=(0,), pods=((), ())):
    runs = [run_with(expect, REAL, real, steps, pods[0])], [run_with(expect, SIMULATED, simulated, steps, pods[1])]
    (row,) = judge_lesson(compare_runs(*runs, Rules()), Rules()).expectations
    return row


@pytest.mark.parametrize("kind", ["eventually", "stays"])
@pytest.mark.parametrize(("simulated", "status"), [(21, "agrees"), (31, "differs")])
def test_the_times_decide_if_only_kubesim_misses_a_deadline(kind, simulated, status) -> None:
    assert row_of({kind: READY, "by": "20s"}, [21], [simulated]).status == status


def test_a_row_that_differs_shows_the_times_that_were_compared() -> None:
    assert row_of({"eventually": READY, "from": "29s"}, [30], [20]).cells == ("≠ 0:30", "≠ 0:20")


@pytest.mark.parametrize(
    ("real", "simulated", "status"),
    [
        ([5, 25, 30], [5], "differs"), ([5, 25, 30], [5, 25, 30], "agrees"), ([25], [5], "agrees"),
        ([21], [21], "agrees"), ([5], [30], "differs"), ([], [5], "differs"),
        ([5, 20.5, 21], [5, 19, 19.5], "agrees"), ([5, 20.5, 60], [5, 19, 19.5], "differs"),
    ],
)  # fmt: skip
def test_the_slack_of_an_always_ends_when_the_real_cluster_reaches_the_state(real, simulated, status) -> None:
    assert row_of({"always": READY, "from": "20s"}, real, simulated).status == status


@pytest.mark.parametrize(
    ("real", "simulated", "status"),
    [
        ([5, 20, 36, 37, 52, 53, 68], [5, 20, 36, 37, 52, 53, 68], "agrees"),
        ([5, 20, 36, 37, 52, 53, 68], [5, 20, 32, 33, 44, 45, 56], "differs"),
        ([5, 60, 65, 75, 80, 90, 95], [5, 62, 67, 77, 82, 92, 97, 99], "not recorded"),
    ],
)
def test_a_rollout_that_has_ended_is_not_a_loop(real, simulated, status) -> None:
    assert row_of({"stays": READY}, real, simulated).status == status


@pytest.mark.parametrize(("period", "status"), [(10, "agrees"), (2, "differs")])
def test_kubesim_may_be_later_by_one_period_of_a_probe(period, status) -> None:
    probe = {"readinessProbe": {"periodSeconds": period}}
    pods = [[pod(1, is_ready=False, **probe), pod(ready, is_ready=True, **probe)] for ready in (2, 11)]
    assert row_of({"eventually": READY}, [2], [11], pods=pods).status == status


@pytest.mark.parametrize(("started", "status"), [(25, "agrees"), (31, "differs")])
def test_a_delay_from_before_a_step_counts_if_a_pod_was_still_waiting(started, status) -> None:
    first = [(1, False), (12, True)], [(1, False), (2, True)]
    pods = [[pod(time, is_ready=is_ready) for time, is_ready in own] for own in first]
    for own in pods:
        own += [{**pod(time, is_ready=time == 35), "name": "second"} for time in (started, 35)]
    assert row_of({"eventually": READY}, [60], [50], steps=(0, 30), pods=pods).status == status


def test_a_step_after_a_condition_keeps_its_distance_in_the_simulated_run(tmp_path) -> None:
    (tmp_path / "scenario.yaml").write_text(
        """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: waits}
spec:
  title: Waits
  until: 100s
  steps:
    - {after: 1s, kubectl: run web --image=nginx}
    - {when: {get: pod/web}, kubectl: get pods}
    - {after: 20s, kubectl: get pods}
    - {at: 60s, kubectl: get pods}
""",
        encoding="utf-8",
    )
    rows = [{"t": time, "step": {}} for time in (2, 9, 30, 61)]
    steps = with_times_of(rows, load_scenario(tmp_path / "scenario.yaml")).scenario.spec.steps
    assert [(step.at, step.after) for step in steps] == [(2, None), (None, None), (None, 21), (61, None)]


@pytest.mark.parametrize(("silences", "status"), [((50.1, 54.9), "agrees"), ((40.1, 44.9), "differs")])
def test_more_seeds_do_not_widen_the_tolerance_for_a_failed_node(silences, status) -> None:
    def failing(silence, meta):
        failure = {"t": 10 + silence, "lease_last": {"node": "node-1", "renewed_t": 10}}
        return run_with({"eventually": READY}, meta, [10 + silence], (0,), [failure])

    report = compare_runs([failing(50.4, REAL)], [failing(each, SIMULATED) for each in silences], Rules())
    assert judge_lesson(report, Rules()).status == status


@pytest.mark.parametrize(("back", "status"), [(50.5, "agrees"), (55, "differs")])
def test_a_brief_gap_in_one_run_does_not_restart_a_lasting_state(back, status) -> None:
    assert row_of({"inTheEnd": READY}, [5, 50, back], [5]).status == status


@pytest.mark.parametrize(("rules", "status"), [([{"action": "Restart"}], "agrees"), ([], "differs")])
def test_a_restart_by_a_rule_is_a_wait_although_the_policy_is_never(rules, status) -> None:
    def versions(restarted):
        rows = [pod(time, is_ready=time != 10, restartPolicyRules=rules) for time in (1, 10, restarted)]
        rows[1]["object"]["status"]["containerStatuses"][0]["state"] = {"terminated": {}}
        for row in rows:
            row["object"]["spec"]["restartPolicy"] = "Never"
        return rows

    assert row_of({"eventually": READY}, [16], [11], pods=(versions(16), versions(11))).status == status
