"""The figure `chart`."""

import json

import pytest

from kubesim.presentation.figures.chart.history import STEPS_MAX, Steps, value_at
from kubesim.presentation.figures.chart.views import Band, Refusal
from kubesim.presentation.stops.figure_choice import figure_for
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.serve.dashboard.live_figures import FigureReader, LiveFigures
from tests.presentation.stops.lessons import final_state, labels_of, lesson_rows, lesson_stops, rows_of
from tests.serve.dashboard.test_live_figure import Viewer

WEB = "create deployment web --image=nginx:1.27 --replicas="


def stop_of(lesson, title):
    return lesson_stops(lesson, seed=1)[0][title]


def live_state(cluster, subject):
    return Viewer(cluster, "chart", subject=subject).state


def series_of(plot):
    return {each.label: each.points for each in plot.series}


def blocks_of(column):
    return [(each.label, each.amount, each.verdict) for each in column.blocks]


@pytest.fixture
def record(tmp_path):
    def rows(commands, *stops, **spec):
        steps = [{"at": "0s", "kubectl": commands, "stops": [{"title": "T", "say": "S.", **each} for each in stops]}]
        spec = {"title": "T", "cluster": {"nodes": 1}, "until": "30s", "steps": steps, **spec}
        scenario = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "t"}, "spec": spec}
        (tmp_path / "scenario.yaml").write_text(json.dumps(scenario))
        return rows_of(tmp_path / "scenario.yaml")

    return rows


def test_the_replicas_follow_the_need_after_the_stabilization_window():
    total, average, replicas = final_state(stop_of("autoscaler-load-wave", "Scaling down")).plots
    assert series_of(total) == {"total: 60": [(0, 60), (120, 300), (300, 60)]}
    assert list(series_of(average)) == ["measured: 30", "target: 30"]
    assert series_of(replicas) == {
        "max: 12": [(0, 12)],
        "replicas: 2": [(0, 2), (120, 4), (135, 8), (150, 10), (585, 2)],
        "needed: 2": [(0, 2), (120, 10), (300, 2)],
        "min: 2": [(0, 2)],
    }
    assert replicas.bands == [Band("stabilization window: 5 min", end=585, seconds=300)]


def test_a_metric_changes_in_the_same_frame_as_the_need_that_it_causes():
    plots = [frame.state.plots for frame in stop_of("autoscaler-load-wave", "The load rises").frames]
    pairs = {(metric.series[0].label, replicas.series[2].label) for _, metric, replicas in plots}
    assert pairs == {("measured: 30", "needed: 2"), ("measured: 150", "needed: 10")}


def test_a_question_hides_the_stabilization_window_and_its_timer():
    asking = stop_of("autoscaler-load-wave", "The load drops")
    assert not any(frame.state.plots[-1].bands or frame.state.cards[0].timer for frame in asking.frames)
    assert "window" not in asking.description
    assert final_state(stop_of("autoscaler-load-wave", "The stabilization window")).cards[0].timer.due == 585


def test_the_cpu_metric_and_the_ready_pods_follow_the_load_with_a_delay():
    def labels(title):
        _, metric, replicas = final_state(stop_of("autoscaler-load-wave", title)).plots
        return [metric.series[0].label, replicas.series[1].label, replicas.series[3].label]

    assert labels("Target utilization") == ["measured: 50%", "replicas: 2", "ready: 2"]
    assert labels("The metric is delayed") == ["measured: 50%", "replicas: 2", "ready: 2"]
    assert labels("The Pods are starting") == ["measured: 93%", "replicas: 4", "ready: 2"]
    assert labels("Spare capacity") == ["measured: 50%", "replicas: 4", "ready: 4"]


def test_each_oom_kill_is_a_cross_on_the_limit_and_each_back_off_a_band():
    (plot,) = final_state(stop_of("memory-leak", "A slow crash loop")).plots
    assert [each.point for each in plot.crosses] == [(64.982, 96), (129.232, 96), (203.482, 96)]
    assert [round(each.end - each.begin) for each in plot.bands] == [10, 20]
    assert list(series_of(plot)) == ["Pod A", "limit: 96Mi", "request: 48Mi"]


def test_a_pod_is_evicted_when_the_stack_has_crossed_the_threshold_of_its_node():
    chart = final_state(stop_of("memory-pressure", "A waiting period"))
    plot = chart.plots[0]
    assert [each.label for each in plot.series[-2:]] == ["node: 2048Mi", "evict at 1948Mi"]
    assert [(each.label, round(each.point[1], -1)) for each in plot.crosses] == [("C evicted", 2020)]
    assert plot.series[-3].points[-1][1] == 256 + 10 + 10
    assert plot.bands == [Band("MemoryPressure", 200)]
    assert chart.cards[1].remark == "taint: memory-pressure"


def test_a_refused_pod_is_above_the_quota_until_that_is_raised():
    chart = final_state(stop_of("quota", "The API server refuses"))
    assert blocks_of(chart.plots[0].columns[0]) == [("A", 1, ""), ("B", 1, ""), ("C", 1, ""), ("new Pod", 1, "refused")]
    assert (chart.plots[0].limit, chart.plots[0].top, chart.cards[0].missing_pods) == (3, 10, 2)
    assert chart.refusal == Refusal("403 Forbidden", "ReplicaSet team/web-567cd74cd7")
    assert final_state(stop_of("quota", "A Pod without a request")).refusal == Refusal("403 Forbidden", "client", 1)
    assert final_state(stop_of("quota", "The quota is raised")).refusal is None


def test_a_question_hides_the_error_that_a_controller_has_received():
    stop = stop_of("quota", "Pods are missing")
    assert labels_of(stop) == []
    assert "ReplicaSet" not in stop.description


def test_a_budget_grants_evictions_above_its_minimum_and_refuses_the_others():
    stop = stop_of("drain", "The next eviction")
    (plot,) = final_state(stop).plots
    columns = [(each.caption, len(each.blocks)) for each in plot.columns]
    assert columns == [("6 ready", 6), ("G evicted", 6), ("F refused", 5), ("J ready", 6), ("F evicted", 6)]
    assert (plot.limit, labels_of(stop)) == (5, ["evict Pod F"])
    sent = next(index for index, frame in enumerate(stop.frames) if frame.messages)
    tops = [blocks_of(frame.state.plots[0].columns[-1])[-1] for frame in stop.frames[sent - 1 : sent + 1]]
    assert tops == [("F", 1, ""), ("F", 1, "granted")]


def test_pending_requests_exceed_the_capacity_while_nodes_boot():
    requests, nodes = final_state(stop_of("growing-cluster", "Nodes are ordered")).plots
    assert list(series_of(requests)) == ["scheduled: 1.8", "Pending: 3.6", "allocatable: 2"]
    assert list(series_of(nodes)) == ["+2 ordered", "nodes: 1"]
    nodes = final_state(stop_of("growing-cluster", "The cluster shrinks")).plots[1]
    assert nodes.bands == [Band("booting", 70, 115), Band("unneeded", 370, 970)]


def test_the_chart_draws_the_panels_of_the_cluster_figure_with_its_placeholders(record):
    say = "{ready} on {node}, {restarts} restarts."
    rows = record(
        WEB + "1",
        {"see": "pod_ready pod", "show": ["deployment/web", "pod/web-*", "memory"], "mark": "memory", "say": say},
        {"show": ["replicas"], "mark": "replicas"},
        {"mark": "scheduler"},
    )
    stops, warnings = stops_of(row for row in rows if row.get("record") != "node_memory")
    drawn = [(each.figure, *each.highlighted) for each in stops]
    assert (drawn, warnings) == ([("chart", "memory"), ("chart", "replicas"), ("cluster", "scheduler")], [])
    assert stops[0].words.say == "1 on node-1, 0 restarts."
    assert stops[0].description == "Chart: Memory. Deployment web (Pod A: 10Mi). Deployment web: Pod A (Ready)."


def test_the_request_rate_includes_the_requests_that_a_recording_leaves_out(record):
    traffic = [{"name": "users", "from": "node-1", "to": "missing", "at": "1s", "rate": 20}]
    stop = {"after": "12s", "figure": "chart", "show": ["requests"]}
    (only,), _ = stops_of(record(WEB + "1", stop, traffic=traffic, until="13s"))
    assert series_of(final_state(only).plots[0]) == {"all": [(1, 20)], "failed": [(1, 20)]}


async def test_a_live_chart_has_the_containers_that_started_before_it(cluster):
    await cluster.kubectl.run(WEB + "1")
    await cluster.run_for(10)
    figures = LiveFigures(cluster, lambda: None)
    assert "Deployment web (Pod A: 10Mi)" in FigureReader(figures, "chart", "memory").read()["description"]
    figures.stop()


@pytest.mark.parametrize(("signal", "is_chart"), [("memory.available", True), ("nodefs.available", False)])
def test_only_memory_pressure_gets_a_chart(signal, is_chart):
    assert (
        figure_for("kubelet.pressure.threshold-met", {"container_memory"}, {"signal": signal}) == "chart"
    ) is is_chart


def test_an_automatic_stop_draws_the_node_in_all_frames_of_an_eviction():
    rows = ({key: value for key, value in row.items() if key != "stops"} for row in lesson_rows("memory-pressure", 1))
    frames = [frame for stop in stops_of(rows)[0] if stop.figure == "chart" for frame in stop.frames]
    assert {frame.state.plots[0].title for frame in frames} == {"All Pods on node-1"}


def test_pods_that_become_ready_one_by_one_get_a_line(record):
    commands = [WEB + "0"]
    scale = [
        {"at": f"{count}s", "kubectl": f"scale deploy web --replicas={count}", "stops": []} for count in range(1, 7)
    ]
    scale[-1]["stops"] = [{"title": "T", "say": "S.", "after": "5s", "figure": "chart", "show": ["replicas"]}]
    probe = {
        "name": "nginx",
        "readinessProbe": {"tcpSocket": {"port": 80}, "initialDelaySeconds": 2, "periodSeconds": 1},
    }
    patch = json.dumps({"spec": {"template": {"spec": {"containers": [probe]}}}})
    commands.append(f"patch deploy web -p '{patch}'")
    (only,), _ = stops_of(record([], steps=[{"at": "0s", "kubectl": commands, "stops": []}, *scale], until="12s"))
    assert list(series_of(final_state(only).plots[0])) == ["replicas: 6", "ready: 6"]


def test_the_oom_kills_of_a_node_are_in_the_order_of_time(record):
    commands = [WEB + "0", "set resources deploy web --limits=memory=30Mi", "scale deploy web --replicas=2"]
    stop = {"after": "15s", "figure": "chart", "show": ["node/node-1"]}
    cluster = {"nodes": 1, "images": {"nginx:1.27": {"leak": "5Mi"}}}
    (only,), _ = stops_of(record(commands, stop, cluster=cluster, until="16s"))
    times = [each.point[0] for each in final_state(only).plots[0].crosses]
    assert (len(times), times) == (4, sorted(times))


def test_a_line_has_a_value_before_between_and_after_its_points():
    assert [value_at([(1, 5), (1, 6), (3, 10)], 1, seconds) for seconds in range(5)] == [5, 6, 8, 10, 11]


def test_a_history_is_bounded_and_keeps_the_last_value_of_an_instant():
    steps = Steps()
    for seconds in range(2 * STEPS_MAX):
        steps.set(seconds, -1)
        steps.set(seconds, seconds)
    assert list(steps.points) == [(each, each) for each in range(STEPS_MAX, 2 * STEPS_MAX)]


async def test_a_named_autoscaler_chooses_its_target_and_the_first_metric_of_a_resource(cluster):
    await cluster.kubectl.run(WEB + "0")
    await cluster.kubectl.run("create deployment later --image=nginx:1.27 --replicas=0")
    targets = [{"type": "Utilization", "averageUtilization": each} for each in (50, 90)]
    metrics = [{"type": "Resource", "resource": {"name": "cpu", "target": each}} for each in targets]
    for name, kind in {"first": "Deployment", "second": "deployment"}.items():
        target = {"apiVersion": "apps/v1", "kind": kind, "name": "web"}
        head = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": name}}
        await cluster.apply(head | {"spec": {"scaleTargetRef": target, "maxReplicas": 3, "metrics": metrics}})
    await cluster.run_for(1)
    assert live_state(cluster, "hpa/first,memory")["cards"][0]["title"] == "Deployment web"
    chart = live_state(cluster, "hpa/second")
    assert chart["plots"][0]["series"][-1]["label"] == "target: 50%"
    assert (chart["title"], chart["cards"][0]["title"]) == ("HorizontalPodAutoscaler second", "Deployment web")


async def test_finished_pods_and_debug_containers_use_nothing(cluster, monkeypatch):
    monkeypatch.setattr("kubesim.presentation.figures.chart.quota.PODS_MAX", 1)
    figures = LiveFigures(cluster, lambda: None)
    await cluster.kubectl.run("run done --image=busybox:1.36 --restart=Never -- true")
    await cluster.kubectl.run("run web --image=nginx:1.27")
    await cluster.kubectl.run("create quota team --hard=pods=3")
    await cluster.kubectl.run("debug web --image=busybox:1.36 -c shell -- sleep 1")
    await cluster.run_for(10)
    assert "container shell (empty)" in FigureReader(figures, "chart", "pod/web").read()["description"]
    assert live_state(cluster, "quota/team")["plots"][0]["columns"][0]["blocks"][0]["label"] == "B"


def test_a_static_pod_has_a_memory_curve(record, tmp_path):
    spec = {"containers": [{"name": "web", "image": "nginx:1.27"}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec}
    (tmp_path / "web.yaml").write_text(json.dumps(pod))
    cluster = {"nodes": [{"name": "node-1", "kubelet": {"staticPods": ["web.yaml"]}}]}
    stop = {"after": "5s", "figure": "chart", "show": ["pod/web-node-1"]}
    (only,), _ = stops_of(record("get pods", stop, cluster=cluster, until="6s"))
    assert "(Pod A: 10Mi)" in only.description


@pytest.mark.parametrize(
    ("commands", "targets"),
    [
        (["create pdb a --selector=run=a --min-available=1"], []),
        (["run b --image=nginx", "run c --image=nginx"], ["pod/*"]),
    ],
)
def test_the_request_rate_is_drawn_above_the_main_plot(record, commands, targets):
    traffic = [{"name": "users", "from": "node-1", "to": "missing", "at": "1s", "rate": 1}]
    stop = {"after": "8s", "figure": "chart", "show": [*targets, "requests"]}
    (only,), _ = stops_of(record(["run a --image=nginx", *commands], stop, traffic=traffic, until="9s"))
    assert [each.title for each in final_state(only).plots[:2]] == ["Requests per second from users", "Pod a"]
