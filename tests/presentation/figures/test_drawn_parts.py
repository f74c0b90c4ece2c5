"""Marks are drawn on what they name, and a run reports those that are not drawn."""

import json
import subprocess
from pathlib import Path

import msgspec
import pytest

from kubesim.presentation.figures.catalog import FIGURES
from kubesim.presentation.figures.drawn_parts import drawn_parts
from kubesim.presentation.figures.whole_cluster.calls import COMPONENTS
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import find_scenario, load_scenario
from kubesim.scenario.library import library
from kubesim.scenario.teaching.live_stops import LiveStops
from tests.e2e.conftest import require
from tests.presentation.stops.lessons import final_state, lesson_rows, lesson_stops, rows_of

PAGE = (Path(__file__).parents[3] / "kubesim/web/page/figures").as_uri()
WEB = "create deployment web --image=nginx --replicas=2"


def warnings_without_drawing(path, rows):
    """Those of `kubesim run --strict`."""
    live = LiveStops(load_scenario(path))
    for row in rows:
        live.add(row)
    live.storyboard.take(is_complete=True)
    return live.storyboard.warnings


@pytest.fixture
def lesson(tmp_path):
    """Runs steps, which have one stop each, and returns the stops and the warnings."""

    def run(*steps, until="30s", **cluster):
        written = [step | {"stops": [{"title": "x", "say": "x"} | stop]} for step, stop in steps]
        spec = {"title": "x", "until": until, "cluster": {"nodes": 2} | cluster, "steps": written}
        head = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "x"}}
        path = tmp_path / "scenario.yaml"
        path.write_text(json.dumps(head | {"spec": spec}), encoding="utf-8")
        rows = rows_of(path)
        stops, warnings = stops_of(rows)
        assert warnings_without_drawing(path, rows) == warnings
        return stops, warnings

    return run


def test_the_page_draws_the_same_marks_and_objects_at_every_stop_of_every_lesson():
    require("node")
    stops = [stop for name in library() for stop in lesson_stops(name, seed=1)[0].values()]
    scenes = msgspec.json.encode([(stop.figure, final_state(stop), stop.seconds) for stop in stops]).decode()
    script = f"""import {{ FIGURES }} from "{PAGE}/catalog.js";
        import {{ allShapes }} from "{PAGE}/shapes.js";
        const scene = {{ messages: [], isNarrow: false, room: {{ width: 960, height: 620 }} }};
        const drawings = {scenes}.map(([figure, state, now]) => FIGURES[figure].draw(state, {{ ...scene, now }}));
        const parts = drawings.map(({{ shapes }}) => allShapes(shapes).flatMap((each) => each.part ?? []));
        console.log(JSON.stringify(parts));"""
    output = subprocess.check_output(["node", "--input-type=module"], input=script.encode(), timeout=120)
    for stop, on_page in zip(stops, json.loads(output), strict=True):
        marks = set(FIGURES[stop.figure].marks).difference(COMPONENTS if stop.figure == "cluster" else ())
        differing = drawn_parts(final_state(stop), stop.seconds).symmetric_difference(on_page)
        assert {part for part in differing if part in marks or " " in part} == set(), stop.words.title
        assert not set(stop.highlighted).isdisjoint(on_page), stop.words.title


def test_every_lesson_passes_without_drawing_too():
    for name in library():
        assert warnings_without_drawing(find_scenario(name), lesson_rows(name, 1)) == [], name


@pytest.mark.parametrize(
    "stop",
    [
        {"figure": "node-failure", "mark": "taint"},
        {"figure": "chart", "show": ["deployment/web", "replicas"], "mark": "load"},
        {"show": ["deployment/web", "replicas"], "mark": "requests"},
        {"figure": "scheduler", "mark": "anti-affinity"},
        {"figure": "scheduler", "mark": "freed"},
        {"figure": "kubelet", "mark": "exit"},
        {"figure": "kubelet", "mark": "service/web"},
        {"figure": "request", "mark": "check"},
        {"figure": "request-path", "mark": "failure"},
        {"figure": "rolling-update", "mark": "requests"},
        {"figure": "rolling-update", "mark": "service/web"},
        {"mark": "unscheduled"},
    ],
)
def test_a_mark_that_is_not_drawn_is_reported_and_nothing_else_is_highlighted(lesson, stop):
    [shown], [warning] = lesson(({"kubectl": [WEB, "expose deployment web --port=80"]}, {"after": "10s"} | stop))
    assert f"does not draw the mark {stop['mark']!r}" in warning
    assert shown.highlighted == ()


@pytest.mark.parametrize(("figure", "part"), [("rolling-update", "now"), ("request", "etcd")])
def test_a_stop_can_mark_the_object_that_its_figure_is_about(lesson, figure, part):
    [shown], warnings = lesson(({"kubectl": WEB}, {"after": "10s", "figure": figure, "mark": "deployment/web"}))
    assert (list(shown.highlighted), warnings) == ([part], [])


def test_a_chart_of_memory_can_mark_its_workload(lesson):
    stop = {"after": "10s", "figure": "chart", "show": ["deployment/web", "memory"], "mark": "deployment/web"}
    [shown], warnings = lesson(({"kubectl": WEB}, stop))
    assert shown.highlighted
    assert warnings == []


def test_a_warning_also_names_the_mark_of_a_choice(lesson):
    choices = [{"text": "a", "mark": "taint"}, {"text": "b", "mark": "machine", "right": True}]
    _, [warning] = lesson(({"kubectl": WEB}, {"figure": "node-failure", "ask": {"question": "?", "choices": choices}}))
    assert "does not draw the mark 'taint'" in warning


def test_a_stop_at_the_first_taint_of_a_failed_node_draws_it(lesson):
    stop = {"see": "node_tainted node", "figure": "node-failure", "mark": "taint"}
    [shown], warnings = lesson(({"fault": {"crash": "node-2"}}, stop), until="70s")
    assert [node.taint for node in final_state(shown).nodes] == ["", "NoSchedule"]
    assert (list(shown.highlighted), warnings) == (["taint Node node-2"], [])


def test_the_load_of_a_resource_metric_is_its_measured_value(lesson):
    commands = [WEB, "set resources deployment web --requests=cpu=100m", "autoscale deployment web --max=3 --cpu=60%"]
    stop = {"after": "50s", "figure": "chart", "show": ["hpa/web"], "mark": "load"}
    [shown], warnings = lesson(({"kubectl": commands}, stop), until="1m", addons=["metrics-server"])
    series = [each for plot in final_state(shown).plots for each in plot.series]
    assert [each.label.partition(":")[0] for each in series if each.part == "load"] == ["measured"]
    assert warnings == []


def test_an_old_attempt_is_not_drawn_over_the_present_nodes(lesson):
    big = ["create deployment big --image=nginx --replicas=0", "set resources deployment big --requests=cpu=1500m"]
    first = {"see": "pod_bound pod/big-*", "after": "2s", "figure": "scheduler"}
    commands = {"kubectl": [*big, "scale deployment big --replicas=3"]}
    nodes = [{"name": "a", "cpu": 2}, {"name": "b", "cpu": 2}]
    [plain], _ = lesson((commands, first), nodes=nodes)
    [marked], warnings = lesson((commands, first | {"mark": "resources"}), nodes=nodes)
    assert [node.verdict for node in final_state(plain).nodes] == ["", ""]
    assert [node.verdict for node in final_state(marked).nodes] == ["resources", "resources"]
    assert (final_state(marked).is_bound, warnings) == (False, [])


def test_a_pod_names_its_workload_for_the_legend(lesson):
    [shown], _ = lesson(({"kubectl": [WEB, "run client --image=nginx"]}, {"after": "5s"}))
    assert {pod.app for node in final_state(shown).nodes for pod in node.pods if pod} == {"web", "client"}


@pytest.mark.parametrize(
    ("say", "expected"),
    [
        ("{workload} has {current_replicas}.", "Deployment web has 2."),
        ("{target} has {current}.", "Deployment web has 2."),
        ("CPU is at {current} against a target of {target}.", None),
    ],
)
def test_the_replicas_of_an_autoscaler_are_not_taken_for_its_metric(lesson, say, expected):
    commands = {"kubectl": [WEB, "autoscale deployment web --min=3 --max=4"]}
    [shown], warnings = lesson((commands, {"see": "hpa.out-of-range", "say": say}))
    if expected:
        assert (shown.words.say, warnings) == (expected, [])
    else:
        assert "the metric has {usage} and {target_value}" in warnings[0]


def test_an_automatic_stop_describes_the_state_at_the_end_of_an_instant(tmp_path):
    commands = [
        "create pdb web --selector=app=web --min-available=3",
        "create deployment web --image=nginx --replicas=3",
    ]
    spec = {"title": "x", "until": "20s", "steps": [{"kubectl": commands}]}
    head = {"apiVersion": "kubesim.dev/v1alpha1", "kind": "Scenario", "metadata": {"name": "x"}}
    path = tmp_path / "scenario.yaml"
    path.write_text(json.dumps(head | {"spec": spec}), encoding="utf-8")
    [stop] = [each for each in stops_of(rows_of(path))[0] if "expected total" in each.words.say]
    assert stop.words.say.endswith("an expected total of 3.")
    assert "healthy 0 of 3" in stop.description
