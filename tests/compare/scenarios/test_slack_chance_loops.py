"""The verdict on written recordings without `timing`: slow containers, failed nodes, chance and loops."""

import pytest
from msgspec.structs import replace

from kubesim.compare.scenarios.container_waits import container_waits, seconds_by_stage
from kubesim.compare.scenarios.observing import outputs_of_steps
from kubesim.compare.scenarios.verdict import judge_lesson
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.recorded_run import run_of
from kubesim.history.compare.runs import as_object, compare_runs

READY = {"get": "deployment/web", "where": {"status.readyReplicas": 2}}
RUNNING = {"containerStatuses": [{"name": "main", "state": {"running": {}}}]}
IS_READY = {**RUNNING, "conditions": [{"type": "Ready", "status": "True"}]}
APPLY = {"kubectl": ["apply -f web.yaml"]}


def change(time, kind, name, verb="MODIFIED", metadata=(), **parts):
    obj = {"metadata": {"name": name, "namespace": "default", **dict(metadata)}, **parts}
    return {"t": time, "verb": verb, "kind": kind, "namespace": "default", "name": name, "object": obj}


def ready(time, count=2):
    return change(time, "Deployment", "web", status={"readyReplicas": count})


def pod(time, status, name="a", verb="MODIFIED", metadata=(), **container):
    spec = {"nodeName": "node-1", "containers": [{"name": "main", **container}]}
    return change(time, "Pod", name, verb, metadata, spec=spec, status=status)


def start(bound, running, name="a"):
    return [pod(bound, {}, name, "ADDED"), pod(running, IS_READY, name)]


def run(changes, *, real, expect=(), steps=((0, APPLY),)):
    lesson = {"expect": list(expect), "stepTimes": [time for time, _ in steps], "until": 200}
    meta = {"seed": -1, "replay": {"cluster": "minikube"}} if real else {"seed": 1}
    rows = [{"t": time, "step": step, "n": number} for number, (time, step) in enumerate(steps)]
    rows = sorted([*rows, *changes], key=lambda row: row["t"])
    rows = [{"t": 0, "meta": {**meta, "lesson": lesson}}, *rows, {"t": 200, "end": True}]
    return replace(run_of(rows, "run"), rows=tuple(rows))


def judged(real, simulated, **given):
    """Each side is a list of runs, and each run a list of changes."""
    a = [run(changes, real=True, **given) for changes in real]
    b = [run(changes, real=False, **given) for changes in simulated]
    return judge_lesson(compare_runs(a, b, Rules()), Rules())


def seconds_waited(*rows):
    return {stage.value: seconds for stage, seconds in seconds_by_stage(container_waits(rows)).items() if seconds}


def test_waits_that_overlap_count_once_and_one_that_never_ends_does_not_count():
    assert seconds_waited(*start(0, 4), *start(2, 5, "b"), pod(0, {}, "stuck")) == {"starting": 5}


def test_the_wait_for_containers_to_stop_ends_before_their_pod_is_removed():
    deleted = {"deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": 30}
    stopped = {"phase": "Succeeded"}
    rows = [pod(0, IS_READY, metadata=deleted), pod(9, stopped, metadata=deleted), pod(10, stopped, verb="DELETED")]
    assert seconds_waited(*rows) == {"stopping": 9, "removing": 1}


def test_a_timer_is_no_part_of_a_wait():
    probe = {"readinessProbe": {"initialDelaySeconds": 10}}
    assert seconds_waited(pod(0, RUNNING, **probe), pod(13, IS_READY, **probe)) == {"probing": 3}

    deleted = {"deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": 30}
    for gone, seconds in ((4, 4), (32, 2)):
        rows = pod(0, IS_READY, metadata=deleted), pod(gone, IS_READY, verb="DELETED", metadata=deleted)
        assert seconds_waited(*rows) == {"stopping": seconds}

    state = {"waiting": {"message": "back-off 1m20s restarting failed container=main"}}
    assert seconds_waited(pod(0, {"containerStatuses": [{"state": state}]}), pod(86, IS_READY)) == {"starting": 6}


@pytest.mark.parametrize(("running", "real", "status"), [(12, 22, "agrees"), (12, 24, "differs"), (1, 22, "differs")])
def test_a_real_cluster_may_be_as_much_later_as_its_containers_were(running, real, status):
    report = judged([[*start(0, running), ready(real)]], [[*start(0, 1), ready(9)]], expect=[{"eventually": READY}])
    assert report.status == status


def test_a_row_that_differs_names_its_cause_and_its_slack():
    (row,) = judged(
        [[*start(0, 4), ready(22)]], [[*start(0, 1), ready(9)]], expect=[{"eventually": READY}]
    ).expectations
    assert row.remark == (
        "22 s on minikube and 9 s on kubesim after the start of step 0; the tolerance is 2 s, plus 3 s of slack"
    )


def test_slow_simulated_containers_are_a_difference():
    report = judged([[*start(0, 1), ready(1)]], [[*start(0, 12), ready(12)]], expect=[{"eventually": READY}])
    assert report.status == "differs"


@pytest.mark.parametrize("later", [{"say": "Look."}, {"kubectl": ["get pods"]}, {"kubectl": ["label node-1 a=b"]}])
def test_a_timer_can_carry_a_slow_start_into_a_later_step(later):
    given = {"expect": [{"eventually": READY}], "steps": [(0, APPLY), (20, later)]}
    assert judged([[*start(0, 9), ready(39)]], [[*start(0, 1), ready(31)]], **given).status == "agrees"


def test_a_slow_start_does_not_excuse_a_later_step_with_other_containers():
    given = {"expect": [{"eventually": READY}], "steps": [(0, APPLY), (20, APPLY)]}
    second = start(20, 21, "b")
    report = judged([[*start(0, 9), *second, ready(39)]], [[*start(0, 1), *second, ready(31)]], **given)
    assert report.status == "differs"


def test_from_does_not_hide_that_kubesim_is_early():
    assert judged([[ready(21)]], [[ready(5)]], expect=[{"eventually": READY, "from": "20s"}]).status == "differs"


def test_how_a_step_is_timed_is_not_what_it_does():
    real = run([], real=True, steps=[(5, {**APPLY, "after": 5})])
    simulated = run([], real=False, steps=[(5, {**APPLY, "at": 5})])
    assert judge_lesson(compare_runs([real], [simulated], Rules()), Rules()).status == "agrees"


@pytest.mark.parametrize(
    ("heartbeat", "marked", "effect", "cause"),
    [(11, 66, 96, ""), (19, 69, 103, "node-2 stopped being Ready"), (19, 79, 109, "the last heartbeat of node-2")],
)
def test_a_node_failure_is_measured_from_the_last_heartbeat_and_then_from_its_detection(
    heartbeat, marked, effect, cause
):
    def failure(heartbeat, marked, effect):
        return [[{"t": marked, "lease_last": {"node": "node-2", "renewed_t": heartbeat}}, ready(effect)]]

    given = {"expect": [{"eventually": READY}], "steps": [(20, {"fault": {"crash": "node-2"}})]}
    (row,) = judged(failure(heartbeat, marked, effect), failure(19.5, 71, 101), **given).expectations
    assert row.status == ("differs" if cause else "agrees")
    assert cause in row.remark


@pytest.mark.parametrize(("recovers", "status"), [(False, "agrees"), (True, "differs")])
def test_a_moment_in_a_later_step_is_measured_from_a_failure_only_while_that_lasts(recovers, status):
    def failure(marked):
        recovery = [change(85, "Node", "node-2", status=IS_READY)] if recovers else []
        return [
            [{"t": marked, "lease_last": {"node": "node-2", "renewed_t": marked - 52}}, *recovery, ready(marked + 40)]
        ]

    given = {"expect": [{"eventually": READY}], "steps": [(20, {"fault": {"crash": "node-2"}}), (90, APPLY)]}
    assert judged(failure(63), failure(71), **given).status == status


def test_two_nodes_may_be_marked_in_another_order():
    def failures(second, third):
        rows = [
            {"t": marked, "lease_last": {"node": node, "renewed_t": marked - 52}}
            for node, marked in (("node-2", second), ("node-3", third))
        ]
        return [[*rows, ready(second)]]

    given = {"expect": [{"eventually": READY}], "steps": [(20, {"fault": {"crash": ["node-2", "node-3"]}})]}
    assert judged(failures(63, 68), failures(71, 66), **given).status == "agrees"


@pytest.mark.parametrize(
    ("component", "simulated", "status"),
    [("scheduler", 36, "explained"), ("scheduler", 44, "differs"), ("kubelet/node-1", 36, "differs")],
)
def test_the_leader_election_after_a_restart_is_a_known_difference_without_timing(component, simulated, status):
    given = {"expect": [{"eventually": READY}], "steps": [(20, {"fault": {"restart": component}})]}
    assert judged([[ready(23)]], [[ready(simulated)]], **given).status == status


def test_a_result_that_some_seeds_have_is_no_difference_and_is_counted():
    met, unmet = [ready(5)], [ready(5, 1)]
    report = judged([unmet] * 2, [met] * 4 + [unmet] * 2, expect=[{"inTheEnd": READY}])
    assert (report.status, report.unchecked) == ("agrees", [])
    assert (
        report.expectations[0].remark == "it depends on chance: met in 0 of 2 runs on minikube and in 4 of 6 on kubesim"
    )
    assert as_object(report)["byChance"] == [
        'After step 0, "readyReplicas" of Deployment/web is 1 in 2 of 2 runs on minikube and in 2 of 6 on kubesim.'
    ]
    assert judged([unmet] * 2, [met] * 6, expect=[{"inTheEnd": READY}]).status == "differs"


def loop(first):
    """A replica is lost every six seconds, for three seconds."""
    return [row for time in range(first, 200, 6) for row in (ready(time, 1), ready(time + 3)) if row["t"] < 200]


def test_a_loop_on_both_sides_is_not_compared_at_one_instant():
    report = judged([loop(0)], [loop(3)], expect=[{"inTheEnd": READY}])
    assert (report.status, report.looping, len(report.unchecked)) == ("agrees", ("Deployment/web",), 1)


def test_a_loop_on_one_side_differs_also_if_it_ends_in_the_same_state():
    def pods(times):
        owned = {"generateName": "web-"}
        return [
            pod(time + offset, {}, f"web-{time}", verb, owned)
            for time in times
            for offset, verb in ((0, "ADDED"), (1, "DELETED"))
        ]

    (item,) = judged([pods(range(1, 190, 6))], [pods([1])]).differences
    assert (item.finding.what, item.finding.expected, item.finding.found) == ("Pods created during the run", "32", "1")


@pytest.mark.parametrize(("simulated", "status"), [(49, "agrees"), (45, "differs")])
def test_a_state_that_changes_as_a_step_ends_may_lag_by_the_tolerance(simulated, status):
    steps = [(0, APPLY), (50, APPLY)]
    assert judged([[ready(1, 1), ready(50.5)]], [[ready(1, 1), ready(simulated)]], steps=steps).status == status


@pytest.mark.parametrize(("seconds", "status"), [(0.03, "agrees"), (1, "differs")])
def test_a_real_state_that_a_controller_corrects_at_once_violates_nothing(seconds, status):
    real = [ready(1), ready(50, 1), ready(50 + seconds)]
    assert judged([real], [[ready(1)]], expect=[{"always": READY, "from": "5s"}]).status == status


def test_an_orphaned_replica_set_is_identified_without_its_hash():
    def orphan(template, replicas):
        metadata = {
            "labels": {"pod-template-hash": template},
            "annotations": {"deployment.kubernetes.io/revision": "1"},
        }
        return [[change(1, "ReplicaSet", f"web-{template}", metadata=metadata, status={"replicas": replicas})]]

    assert judged(orphan("abc", 2), orphan("xyz", 2)).status == "agrees"
    assert judged(orphan("abc", 2), orphan("xyz", 3)).status == "differs"


def test_a_countdown_of_the_narration_is_no_output_of_a_command():
    lines = [{"text": "node/node-1 tainted"}, {"text": "in 8 s Pod web is evicted", "due": 8}]
    rows = [{"t": 0, "step": APPLY, "n": 0}, *({"t": 0, "line": {"style": "output", **line}} for line in lines)]
    assert outputs_of_steps(rows) == ["node/node-1 tainted"]


def test_a_difference_beside_a_failing_replica_set_says_that_its_retry_may_be_chance():
    failing = change(1, "ReplicaSet", "web", status={"conditions": [{"type": "ReplicaFailure", "status": "True"}]})
    reports = [
        judged([[failing, ready(19)]], [[failing, ready(at)]], expect=[{"eventually": READY}]) for at in (19, 26)
    ]
    assert ["may be chance" in report.basis for report in reports] == [False, True]


@pytest.mark.parametrize(("kind", "is_met"), [("eventually", True), ("never", False)])
def test_the_state_that_starts_a_step_is_seen_although_the_step_ends_it_at_once(kind, is_met):
    def side(delay, *, real):
        recorded = run([ready(5)], real=real, expect=[{kind: READY}])
        step = {"t": 5 + delay, "step": {**APPLY, "when": READY}, "n": 1}
        rows = (*recorded.rows[:-1], step, ready(5 + 2 * delay, 1), recorded.rows[-1])
        return [replace(run_of(rows, "run"), rows=rows)]

    (row,) = judge_lesson(compare_runs(side(0.01, real=True), side(0, real=False), Rules()), Rules()).expectations
    assert (row.status, row.a.is_met, row.b.is_met) == ("agrees", is_met, is_met)
