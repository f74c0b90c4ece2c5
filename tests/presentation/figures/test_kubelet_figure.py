"""The figure `kubelet`."""

import json
from types import SimpleNamespace

import pytest

from kubesim.api.node_records import NODE_RECORDS
from kubesim.presentation.figures.kubelet.container_history import ContainerHistory
from kubesim.presentation.figures.kubelet.job_lanes import _scheduled_times
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario
from kubesim.serve.dashboard.live_figures import FigureReader, LiveFigures
from tests.presentation.stops.lessons import final_state, labels_of, lesson_rows, lesson_stops, rows_of

PROBES = "eager-liveness-probe"
SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: test}
spec:
  title: Test
  cluster: {nodes: 1}
  until: 20s
  steps:
    - {at: 0s, kubectl: "create deployment app --replicas=%d --image=busybox:1.36 -- sleep 8", stops: []}
    - at: 5s
      fault: {crash: %s}
      stops: [{after: 10s, figure: kubelet, show: [deployment/app, api], title: End, say: End.}]
"""


def stop_at(name, title):
    return lesson_stops(name, seed=1)[0][title]


def lanes_at(name, title):
    return final_state(stop_at(name, title)).groups[-1].lanes


def waits_of(lane):
    return [(span.brief, round(span.ended - span.began)) for span in lane.spans if span.kind == "wait"]


def state_after_crash(tmp_path, target, replicas=1):
    path = tmp_path / "scenario.yaml"
    path.write_text(SCENARIO % (replicas, target))
    return final_state(stops_of(rows_of(path))[0][-1])


def test_the_kubelet_receives_a_pod_starts_its_container_and_reports_it():
    assert labels_of(stop_at(PROBES, "A slow start")) == ["Pod A is bound to node-1", "start", "Pod A: Ready"]


def test_probes_and_signals_end_a_run_before_the_application_has_started():
    (lane,) = lanes_at(PROBES, "The third failure")
    assert [(each.result, each.at) for each in lane.checks] == [("failed", 5), ("failed", 10), ("failed", 15)]
    assert [(each.label, each.at) for each in lane.actions[1:]] == [("SIGTERM", 15), ("SIGKILL", 17)]
    assert [(each.label, each.at) for each in lane.exits] == [("killed", 17)]
    assert [(each.label, round(each.ended - each.began)) for each in lane.brackets] == [("needs 40 s to start", 40)]


@pytest.mark.parametrize(("then", "seconds"), [("touch /up", 30), ("touch /other", 0), ("rm /up", 0), ("echo done", 0)])
def test_a_sleep_is_a_slow_start_only_before_the_probed_file_is_created(then, seconds):
    spec = {"command": ["sh", "-c", f"sleep 30; {then}"], "livenessProbe": {"exec": {"command": ["cat", "/up"]}}}
    container = ContainerHistory(spec, is_init=False)
    container.start(0, 0, ready_after=0)
    assert container.running.startup_seconds == seconds


def test_a_startup_probe_has_a_deadline_and_passed_probes_are_merged():
    assert lanes_at(PROBES, "Time to load")[1].brackets[0].ended == 300
    last = lanes_at(PROBES, "The liveness probe passes")[1].checks[-1]
    assert (last.result, last.at, last.until, last.period) == ("passed", 225, 270, 5)


def test_the_axis_and_the_lanes_stay_in_place_during_a_stop():
    for stop in lesson_stops(PROBES, seed=1)[0].values():
        states = [frame.state for frame in stop.frames]
        assert len({(each.begin, each.end, *(lane.key for lane in each.groups[-1].lanes)) for each in states}) == 1


def test_a_container_exits_on_its_node_although_no_kubelet_reports_it(tmp_path):
    api, node = state_after_crash(tmp_path, "kubelet/node-1").groups
    assert (api.lanes[0].pod.state, api.lanes[0].is_stale) == ("ready", True)
    assert [each.label for each in node.lanes[0].exits] == ["exit 0"]
    assert [(each.label, each.began, each.ended) for each in node.outages] == [("kubelet is down", 5, None)]


def test_a_power_failure_ends_all_runs_and_pods_without_room_are_counted(tmp_path):
    state = state_after_crash(tmp_path, "node-1", replicas=5)
    assert [each.at for lane in state.groups[-1].lanes for each in lane.exits] == [5, 5, 5]
    assert (state.groups[-1].down, state.hidden) == (["actor", "runtime"], "+2 Pods")


def test_the_experiment_shows_the_kill_above_the_failed_requests():
    _, node, clients = final_state(stops_of(rows_of(find_scenario("liveness-probe")))[0][-1]).groups
    assert [(each.label, each.is_failure) for each in node.lanes[0].exits] == [("killed", True)]
    assert [each.label for each in clients.lanes[0].spans] == ["succeed", "fail", "succeed"]


def test_without_the_records_of_the_node_the_runs_come_from_the_status():
    rows = [row for row in lesson_rows("crash-loop", 1) if row.get("record") not in NODE_RECORDS]
    stop = next(each for each in stops_of(rows)[0] if each.words.title == "The delay doubles")
    (lane,) = final_state(stop).groups[-1].lanes
    assert lane.exits == lanes_at("crash-loop", "The delay doubles")[0].exits
    assert lane.actions == []


def test_each_back_off_is_drawn_to_scale():
    (lane,) = lanes_at("crash-loop", "The longest delay")
    assert waits_of(lane) == [(f"{seconds} s", seconds) for seconds in (10, 20, 40, 80, 160, 300)]


def test_the_grace_period_cuts_a_hook_short_and_two_seconds_follow():
    late = lanes_at("graceful-termination", "SIGKILL")[2]
    assert [(each.began, each.ended) for each in late.hooks] == [(30, 35)]
    assert [(each.label, each.ended) for each in late.brackets] == [("grace period 5 s", 35), ("+2 s", 37)]


def test_the_back_off_of_a_job_belongs_to_its_controller():
    (group,) = final_state(stop_at("job-retries", "The limit is reached")).groups
    assert (group.actor, group.lanes[0].tally) == ("Job controller", ["failed"] * 4)
    assert [label for label, _ in waits_of(group.lanes[0])] == ["10 s", "20 s", "40 s"]


def test_a_late_job_belongs_to_the_last_missed_time():
    (lane,) = lanes_at("cronjob-catch-up", "One missed run starts")
    assert [each.label for each in lane.checks if each.result == "passed"] == ["9:05", "9:25"]


def test_a_static_pod_has_one_run_and_a_question_hides_its_manifest():
    api, node = final_state(stop_at("static-pod", "A static Pod")).groups
    assert ([each.at for each in api.lanes[0].exits], node.lanes[0].exits) == ([10], [])
    assert node.manifest == "/etc/kubernetes/manifests"
    assert final_state(stop_at("static-pod", "Draining does not help")).groups[1].manifest == ""


def test_a_node_is_powered_off_only_after_its_graceful_shutdown():
    nodes = [
        final_state(stop_at("node-shutdown", each)).groups[1]
        for each in ("The kubelet reports it", "A quick replacement")
    ]
    assert [each.outages[-1].label for each in nodes] == ["shutting down", "powered off"]


def test_a_sidecar_runs_before_the_regular_container():
    lanes = lanes_at("sidecar", "A sidecar")
    assert [(each.detail, len(each.actions)) for each in lanes] == [("sidecar", 1), ("container", 0)]


def test_a_sidecar_from_the_status_is_ready_when_the_status_says_so():
    sidecar = ContainerHistory({"restartPolicy": "Always", "startupProbe": {"periodSeconds": 1}}, is_init=True)
    sidecar.follow_status(0, {"state": {"running": {}}, "ready": True})
    assert sidecar.running.readiness[-1] == (0, True)


def test_the_lanes_of_a_job_follow_its_parallelism_its_sidecar_and_all_restart_rules(tmp_path):
    rules = [{"action": "Restart", "exitCodes": {"operator": "In", "values": [code]}} for code in (1, 2)]
    app = {"name": "app", "image": "busybox:1.36", "command": ["sh", "-c", "sleep 5; exit 3"]}
    pod = {
        "initContainers": [app | {"name": "side", "command": ["sleep", "99"], "restartPolicy": "Always"}],
        "containers": [app | {"restartPolicy": "Never", "restartPolicyRules": rules}],
        "restartPolicy": "Never",
        "terminationGracePeriodSeconds": 1,
    }
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "work"}}
    (tmp_path / "job.yaml").write_text(json.dumps(job | {"spec": {"parallelism": 2, "template": {"spec": pod}}}))
    stop = {"figure": "kubelet", "title": "T", "say": "{replicas}.", "show": ["job/work", "pod/*"], "mark": "plan"}
    written = [stop | {"after": "4s"}, stop | {"after": "12s", "mark": "exit"}]
    step = {"at": "0s", "kubectl": "apply -f job.yaml", "stops": written}
    spec = {"title": "T", "cluster": {"nodes": 1}, "until": "17s", "steps": [step]}
    scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "t"}, "spec": spec}
    (tmp_path / "scenario.yaml").write_text(json.dumps(scenario))
    stops, warnings = stops_of(rows_of(tmp_path / "scenario.yaml"))
    assert warnings == []
    running, failed = map(final_state, stops)
    sidecar, container = running.groups[1].lanes[:2]
    assert running.groups[0].lanes[0].detail == "0 of 2 succeeded"
    assert [each.label for each in (*sidecar.actions, *container.actions)] == ["no hook: SIGTERM"]
    assert container.rule == "exit 1 → Restart; exit 2 → Restart"
    assert failed.groups[0].lanes[0].exits[0].label == "exit 3"


@pytest.mark.parametrize("schedule", ["* * * * *", "1,2 * * * *", "1,20-59 * * * *", "@every 50s"])
def test_half_of_the_times_of_a_schedule_are_in_the_past(schedule):
    values = {"schedule": schedule, "time_zone": "UTC", "next_run": "2026-01-01T09:01:00Z"}
    times = _scheduled_times(SimpleNamespace(values=values, until_ns=60e9), now=20_000)
    assert [at <= 20_000 for at in times] == [True] * 8 + [False] * 8


@pytest.fixture
async def live(cluster):
    figures = LiveFigures(cluster, lambda: None)
    yield lambda subject, figure="kubelet": FigureReader(figures, figure, subject).read()
    figures.stop()


def first_lane(update):
    return update["frames"][-1]["state"]["groups"][0]["lanes"][0]


async def test_a_manual_run_stays_in_its_cron_job_and_shows_how_long_its_pod_was_pending(cluster, live):
    await cluster.kubectl.run("cordon -l kubernetes.io/os")
    await cluster.kubectl.run("create cronjob backup --image=busybox:1.36 --schedule=@hourly -- true")
    await cluster.kubectl.run("create job now --from=cronjob/backup")
    await cluster.run_for(6)
    await cluster.kubectl.run("uncordon node-1")
    await cluster.run_for(6)
    assert "last result done" in live("cronjob/backup")["description"]
    assert [each["kind"] for each in first_lane(live("job/now"))["spans"]] == ["starting", "running"]


async def test_an_adopted_pod_belongs_to_its_controller_and_is_not_ready_during_its_hook(cluster, live):
    container = {"name": "web", "image": "nginx:1.27", "lifecycle": {"postStart": {"sleep": {"seconds": 20}}}}
    pod = {"metadata": {"name": "web", "labels": {"app": "web"}}, "spec": {"containers": [container]}}
    await cluster.apply({"apiVersion": "v1", "kind": "Pod", **pod})
    await cluster.run_for(5)
    await cluster.apply({"apiVersion": "v1", "kind": "ReplicationController", **pod, "spec": {"template": pod}})
    await cluster.run_for(1)
    assert "(Pod A: 10Mi)" in live("rc/web,memory", "chart")["description"]
    assert first_lane(live("rc/web"))["pod"]["state"] == "starting"


async def test_each_start_of_a_missing_program_is_a_failed_run(cluster, live):
    await cluster.kubectl.run("run web --image=busybox:1.36 --command -- typo")
    await cluster.run_for(20)
    lane = first_lane(live("pod/web"))
    assert [each["label"] for each in lane["exits"]] == ["StartError"] * 3
    assert [each["brief"] for each in lane["spans"] if each["kind"] == "wait"] == ["10 s", "20 s"]


@pytest.mark.parametrize(
    "image",
    [
        """a --overrides='{"spec": {"containers": [{"name": "a", "image": "Nginx"}]}}'""",
        "team/app:1 --image-pull-policy=Never",
    ],
)
def test_a_lane_shows_that_an_image_cannot_be_pulled_even_without_an_attempt(stops, image):
    (stop,) = stops((f"run a --image={image}", {"figure": "kubelet"}))
    assert [each.brief for each in final_state(stop).groups[-1].lanes[0].spans] == ["no image"]
