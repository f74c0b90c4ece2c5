"""Skipping idle time must not change a run: the same writes at the same times, apart from heartbeats."""

import io
import re
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from kubesim.addons import Addons
from kubesim.api import json_codec
from kubesim.api.resources import JOBS, LEASES, NODES
from kubesim.cluster import SimCluster
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.stored_past import StoredHistory
from kubesim.scenario import library, load_scenario
from kubesim.scenario.running import staged_run
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.sim import run

pytestmark = pytest.mark.slow  # The tests also simulate every heartbeat of days.

DAY = 86400
VERSIONS = re.compile(rb'"resourceVersion":"\d+"')
HEARTBEAT_TIMES = re.compile(rb'"lastHeartbeatTime":"[^"]*"')


def without_heartbeats(encoded_node):
    node = json_codec.loads(HEARTBEAT_TIMES.sub(b'"lastHeartbeatTime":""', encoded_node))
    return node | {"metadata": node["metadata"] | {"managedFields": []}}


class Writes:
    """All writes to a cluster's etcd that are not heartbeats, and the final state including heartbeats."""

    def __init__(self, cluster):
        self.found = []
        self.latest = {}
        self._cluster = cluster
        cluster.etcd.store.observe(self._stored)
        # The members of a replicated etcd create their stores later.
        cluster.observer.listen(self._observed, needs_heartbeats=False)

    def _stored(self, _revision, events):
        for event in events:
            key = event.kv.key
            value = VERSIONS.sub(b"", event.kv.value)
            before = self.latest.get(key, b"")
            self.latest[key] = value
            is_report = (
                b"/minions/" in key and before and value and without_heartbeats(value) == without_heartbeats(before)
            )
            is_renewal = b"/leases/" in key and before and value
            if not is_report and not is_renewal:
                self.found.append((self._cluster.sim.loop.now_ns, key, re.sub(rb'"time":"[^"]*"', b"", value)))

    def _observed(self, change):
        if change.kind not in ("Lease", "Node"):
            self.found.append((change.time_ns, change.new.key, VERSIONS.sub(b"", change.new.encoded)))

    def state(self):
        return {key: re.sub(rb'"time":"[^"]*"', b"", value) for key, value in self.latest.items()}


def skipped_seconds(cluster):
    return sum(end_ns - start_ns for start_ns, end_ns in cluster.sim.loop.idle.skips) / 1e9


def assert_same(skipping, plain):
    for one, other in zip(skipping, plain, strict=False):
        assert one == other
    assert len(skipping) == len(plain)


def deployment(name, replicas, probes=(), period=10, behavior=None):
    probe = {"httpGet": {"path": "/", "port": 80}, "periodSeconds": period}
    container = {"name": "web", "image": "nginx", **dict.fromkeys(probes, probe), **(behavior or {})}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}


def autoscaler(metric, name="web", **spec):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    spec = {"scaleTargetRef": target, "maxReplicas": 4, "metrics": [metric], **spec}
    return {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": name},
        "spec": spec,
    }


def resource_metric(name, average):
    return {"type": "Resource", "resource": {"name": name, "target": {"type": "AverageValue", "averageValue": average}}}


@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", list(library()))
def test_a_lesson_is_the_same_with_and_without_skipping(name, monkeypatch):
    monkeypatch.setattr(staged_run, "HEARTBEAT_RUN_SECONDS_MAX", 0)  # Otherwise only long scenarios skip.

    async def play(*, skips):
        lines = []
        lesson = ScenarioRun(load_scenario(library()[name]), lines.append)
        cluster = lesson.cluster
        cluster.sim.loop.skips_idle_time = skips
        writes = Writes(cluster)
        async with cluster:
            result = await lesson.play()
            await cluster.run_for(130)
            cluster.faults.crash(cluster.nodes[-1].name)
            await cluster.run_for(70)
            return writes.found, writes.state(), [(line.seconds, line.text) for line in lines], result.ok

    skipping = run(lambda: play(skips=True))
    plain = run(lambda: play(skips=False))
    assert_same(skipping[0], plain[0])
    assert skipping[1:] == plain[1:]


SCRIPT = "mkdir /www; echo ok > /www/index.html; httpd -p 80 -h /www; sleep 333; rm /www/index.html; sleep 9999"
WAITING_PODS = {
    "no node fits": {"nodeSelector": {"disk": "ssd"}},
    "a scheduling gate": {"schedulingGates": [{"name": "example.com/quota"}]},
    "a missing PVC": {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]},
}


def waiting_pod(name, reason):
    spec = {"containers": [{"name": "web", "image": "nginx"}], **WAITING_PODS[reason]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


WORKLOADS = {
    "probes": deployment("probes", 3, ["readinessProbe", "livenessProbe"]),
    "rare probes": deployment("rare", 2, ["livenessProbe"], period=97),
    "a script that breaks its probe": deployment(
        "script", 1, ["livenessProbe"], behavior={"image": "busybox", "command": ["sh", "-c", SCRIPT]}
    ),
    "cronjob": "create cronjob tick --image=busybox --schedule='*/7 * * * *' -- sleep 50",
    "job": "create job long --image=busybox -- sleep 444",
    "autoscaler": autoscaler(resource_metric("cpu", "8m"), "probes"),
    "quota": "create quota limits --hard=pods=20",
    "service": "create service clusterip probes --tcp=80",
    "missing image": "run broken --image=nginx:nope",
    "pending": waiting_pod("pending", "no node fits"),
    "gated": waiting_pod("gated", "a scheduling gate"),
}
TARGETS = [
    "node-1",
    "kubelet/node-1",
    "runtime/node-1",
    "controller-manager",
    "scheduler",
    "apiserver",
    "control-plane",
]
FAULTS = st.one_of(
    st.tuples(st.sampled_from(["crash", "pause"]), st.sampled_from(TARGETS)),
    st.tuples(st.sampled_from(["partition", "drop", "skew", "delete", "drain"]), st.just("node-1")),
)


async def inject(cluster, verb, target, seconds):
    """Injects a fault, and repairs it after `seconds`."""
    faults = cluster.faults
    if verb in ("delete", "drain"):
        await cluster.kubectl.run(f"delete node {target}" if verb == "delete" else f"taint node {target} a:NoExecute")
    elif verb in ("partition", "drop"):
        getattr(faults, verb)(target, "control-plane", *([0.3] if verb == "drop" else []))
    else:
        getattr(faults, verb)(target, *([-70] if verb == "skew" else []))
    await cluster.run_for(seconds)
    if verb in ("crash", "pause"):
        (faults.restart if verb == "crash" else faults.resume)(target)
    faults.repair("node-1", "control-plane")


@pytest.mark.full("searches")
@pytest.mark.timeout(1800)
@settings(max_examples=25, phases=[Phase.explicit, Phase.generate])
@given(
    seed=st.integers(0, 1000),
    nodes=st.integers(1, 4),
    workloads=st.lists(st.sampled_from(list(WORKLOADS)), unique=True, max_size=3),
    addons=st.lists(st.sampled_from(["metrics-server", "dns"]), unique=True, max_size=1),
    fault=FAULTS,
    idle_seconds=st.one_of(st.integers(60, 800), st.floats(60, 800)),
    fault_seconds=st.integers(1, 500),
)
@example(0, 3, ["a script that breaks its probe", "probes"], [], ("crash", "node-1"), 700, 450)
@example(1, 3, ["probes", "autoscaler"], ["metrics-server"], ("crash", "node-1"), 790, 480)
@example(78, 4, [], [], ("skew", "node-1"), 727, 100)  # The skipped report must not count as the last heartbeat.
@example(363, 2, [], [], ("drop", "node-1"), 589.3309353722716, 164)  # The skipped report moves a bookmark.
def test_a_fault_during_idle_time_has_the_same_effects(
    seed, nodes, workloads, addons, fault, idle_seconds, fault_seconds
):
    async def play(*, skips):
        cluster = SimCluster(nodes, seed=seed)
        cluster.sim.loop.skips_idle_time = skips
        writes = Writes(cluster)
        async with cluster:
            for name in addons:
                await Addons(cluster).enable(name)
            for workload in map(WORKLOADS.get, workloads):
                await (cluster.kubectl.run(workload) if isinstance(workload, str) else cluster.apply(workload))
            await cluster.run_for(idle_seconds)
            await inject(cluster, *fault, fault_seconds)
            await cluster.run_for(200)
            decisions = [(each.time_ns, each.subject, each.decision) for each in cluster.sim.decisions.current()]
            return writes.found, writes.state(), decisions

    skipping = run(lambda: play(skips=True))
    plain = run(lambda: play(skips=False))
    assert_same(skipping[0], plain[0])
    assert skipping[1:] == plain[1:]


def compare_runs(setup, seconds, flags=None):
    """Asserts that a cluster does the same with and without skipping. Returns the writes and the skipped seconds."""

    async def play(*, skips):
        cluster = SimCluster(2, extra_config=flags)
        cluster.sim.loop.skips_idle_time = skips
        writes = Writes(cluster)
        async with cluster:
            await setup(cluster)
            await cluster.run_for(seconds)
            decisions = [(each.time_ns, each.subject, each.decision) for each in cluster.sim.decisions.current()]
            return writes.found, decisions, skipped_seconds(cluster)

    skipping = run(lambda: play(skips=True))
    plain = run(lambda: play(skips=False))
    assert_same(skipping[0], plain[0])
    assert skipping[1] == plain[1]
    return skipping[0], skipping[2]


@pytest.mark.parametrize(
    ("image", "port"), [("luksa/kubia-unhealthy", 8080), ("jakousa/dwk-app8:v3", 3541), ("jakousa/dwk-app8:v4", 3541)]
)
def test_probes_are_not_skipped_if_the_responses_of_an_image_change(image, port):
    probe = {"httpGet": {"path": "/", "port": port}, "failureThreshold": 1}
    web = deployment("web", 1, behavior={"image": image, "livenessProbe": probe})
    writes, _ = compare_runs(lambda cluster: cluster.apply(web), 200)
    assert any(b'"restartCount":1' in value for _, _, value in writes)


@pytest.mark.parametrize(
    ("behavior", "metric", "skipped_min"),
    [
        ({"usage": [{"afterSeconds": 1000, "cpuMilli": 150}]}, resource_metric("cpu", "100m"), 500),
        (
            {"usage": [{"afterSeconds": 900, "cpuMilli": 10}, {"afterSeconds": 1500, "cpuMilli": 150, "ramp": True}]},
            resource_metric("cpu", "100m"),
            400,
        ),
        ({"leakBytesPerSecond": 30}, resource_metric("memory", "19500Ki"), 0),
    ],
    ids=["step", "ramp", "leak"],
)
def test_an_autoscaler_sees_usage_that_changes_without_a_timer(behavior, metric, skipped_min):
    async def setup(cluster):
        await Addons(cluster).enable("metrics-server")
        web = deployment("web", 1)
        web["spec"]["template"]["metadata"]["annotations"] = {
            "kubesim.dev/behavior": json_codec.dumps(behavior).decode()
        }
        await cluster.apply(web, autoscaler(metric, behavior={"scaleUp": {"tolerance": "0.052"}}))

    writes, skipped = compare_runs(setup, 2000)
    rescaled = [time_ns for time_ns, _, value in writes if b"SuccessfulRescale" in value]
    assert rescaled[0] > 900e9
    assert skipped >= skipped_min


def test_an_autoscaler_sees_a_change_of_usage_that_is_scraped_almost_a_minute_later():
    async def setup(cluster):
        await Addons(cluster).enable("metrics-server")
        web = deployment("web", 1)
        behavior = '{"usage": [{"afterSeconds": 665, "cpuMilli": 150}]}'
        web["spec"]["template"]["metadata"]["annotations"] = {"kubesim.dev/behavior": behavior}
        await cluster.apply(web, autoscaler(resource_metric("cpu", "100m")))

    writes, skipped = compare_runs(setup, 900, {"metrics-server.metric-resolution": "60s"})
    assert any(b"SuccessfulRescale" in value for _, _, value in writes)
    assert skipped > 0


@pytest.mark.parametrize(
    "behavior",
    [
        None,
        {"scaleDown": {"stabilizationWindowSeconds": 900}},
        {"scaleUp": {"stabilizationWindowSeconds": 500}},
        {
            "scaleDown": {
                "stabilizationWindowSeconds": 0,
                "policies": [{"type": "Pods", "value": 2, "periodSeconds": 700}],
            }
        },
    ],
    ids=["default", "slow scale-down", "slow scale-up", "rate limit"],
)
def test_an_autoscaler_keeps_its_windows_across_a_skip(behavior):
    target = {"type": "AverageValue", "averageValue": "10"}
    metric = {"type": "External", "external": {"metric": {"name": "queue"}, "target": target}}

    async def setup(cluster):
        await Addons(cluster).enable("custom-metrics")
        await cluster.kubectl.run("create configmap external-metrics --from-literal=queue=40")
        await cluster.apply(deployment("web", 1), autoscaler(metric, behavior=behavior))
        await cluster.run_for(1607)
        await cluster.kubectl.run("""patch configmap external-metrics -p '{"data": {"queue": "1"}}'""")

    writes, skipped = compare_runs(setup, 1200)
    assert any(b"New size: 4" in value for _, _, value in writes)
    assert any(b"New size: 1" in value for _, _, value in writes)
    assert skipped > 300


@pytest.mark.parametrize(
    ("reasons", "skipped_min"),
    [
        (["no node fits"], 1300),
        (["a scheduling gate"], 1700),
        (["a missing PVC"], 1300),
        (["no node fits", "a scheduling gate", "a missing PVC"], 1000),
    ],
)
def test_the_time_between_the_attempts_to_schedule_a_pod_is_skipped(reasons, skipped_min):
    async def setup(cluster):
        for number, reason in enumerate(reasons):
            await cluster.apply(waiting_pod(f"waiting-{number}", reason))
            await cluster.run_for(70)
        await cluster.run_for(1850)  # Every 30 minutes, the number of attempts is written to the Event.
        await cluster.kubectl.run("label node node-1 disk=ssd")

    _, skipped = compare_runs(setup, 10)
    assert skipped > skipped_min


def test_an_idle_week_is_skipped_and_ends_with_fresh_heartbeats():
    async def main():
        async with SimCluster(3) as cluster:
            await cluster.apply(WORKLOADS["probes"])
            await cluster.run_for(7 * DAY)
            clock = cluster.sim.clock
            assert skipped_seconds(cluster) > 7 * DAY - 600
            assert all(clock.since(lease.object["spec"]["renewTime"]) < 11 for lease in cluster.all(LEASES))
            for node in cluster.all(NODES):
                assert clock.since(node.object["status"]["conditions"][0]["lastHeartbeatTime"]) < 313

    run(main)


def test_periodic_node_reports_have_a_constant_interval():
    """The kubelet reports 4091904Ki and the API server stores 3996Mi, which must not count as a change."""

    async def main():
        async with SimCluster(1) as cluster:
            await cluster.run_for(500)
            times = []
            cluster.observer.listen(lambda change: change.kind == "Node" and times.append(change.time_ns))
            await cluster.run_for(1000)
            return times

    first, second, third = run(main)[:3]
    assert 300e9 <= second - first == third - second < 311e9


async def watch_leases(cluster):
    return (await cluster.client.watch(LEASES)).close


async def watch_nodes(cluster):
    return (await cluster.client.watch(NODES)).close


async def listen(cluster):
    return cluster.observer.listen(lambda _: None)


async def lose_messages(cluster):
    cluster.faults.drop("node-1", "control-plane", 0.001)
    return lambda: cluster.faults.repair("node-1", "control-plane")


@pytest.mark.parametrize("observe", [watch_leases, watch_nodes, listen, lose_messages])
def test_nothing_is_skipped_while_it_could_be_noticed(observe):
    async def main():
        async with SimCluster(1) as cluster:
            stop = await observe(cluster)
            await cluster.run_for(200)
            assert skipped_seconds(cluster) == 0
            stop()
            await cluster.run_for(400)
            assert skipped_seconds(cluster) > 200

    run(main)


def test_a_condition_on_the_clock_is_checked_at_every_heartbeat():
    async def main():
        async with SimCluster(1) as cluster:
            await cluster.run_until(lambda: cluster.sim.clock.now() > 300)
            assert cluster.sim.clock.now() < 303

    run(main)


def test_a_skip_is_not_narrated_as_missing_heartbeats_but_a_crash_is():
    async def main():
        async with SimCluster(2) as cluster:
            await cluster.run_for(DAY)
            cluster.faults.crash("node-2")
            await cluster.run_for(DAY)
            cluster.faults.restart("node-2")
            await cluster.run_for(DAY)
            return narrate_moments(StoredHistory(cluster))

    lines = [line for line in run(main) if line.type in ("heartbeat_missed", "heartbeat_resumed")]
    assert [(line.nodes, int(line.seconds // DAY)) for line in lines] == [(("node-2",), 1), (("node-2",), 2)]


WEEK = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: week}
spec:
  title: A week of nightly backups
  until: 7d
  steps:
    - kubectl: create cronjob backup --image=busybox --schedule='0 3 * * *' -- sleep 600
    - when: {get: jobs, count: 2}
      say: The second backup has started.
    - {at: 3d, fault: {crash: node-2}}
    - {after: 1h, fault: {restart: node-2}}
"""


def test_a_scenario_can_span_a_week_and_its_recording_has_only_real_gaps(tmp_path):
    path = tmp_path / "scenario.yaml"
    path.write_text(WEEK)
    recording = io.BytesIO()
    lines = []

    async def main():
        lesson = ScenarioRun(load_scenario(path), lines.append, trace_to=recording)
        async with lesson.cluster as cluster:
            await lesson.play()
            assert skipped_seconds(cluster) > 0.99 * 7 * DAY
            assert len(cluster.all(JOBS)) == 3

    run(main)
    rows = [json_codec.loads(line) for line in recording.getvalue().splitlines()]
    assert len({row["name"] for row in rows if row.get("kind") == "Job"}) == 7
    assert [(row["lease_gap"]["node"], row["lease_gap"]["seconds"] // 100) for row in rows if "lease_gap" in row] == [
        ("node-2", 36)
    ]
    assert [line.nodes for line in lines if line.type == "heartbeat_missed"] == [("node-2",)]


def test_the_example_of_a_week_with_daily_load_is_mostly_skipped():
    async def main():
        lesson = ScenarioRun(load_scenario(Path(__file__).parents[2] / "examples/week/scenario.yaml"), lambda _: None)
        async with lesson.cluster as cluster:
            assert (await lesson.play()).ok
            assert skipped_seconds(cluster) > 0.97 * 7 * DAY

    run(main)
