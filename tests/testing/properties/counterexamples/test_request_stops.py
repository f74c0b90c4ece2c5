"""A counterexample about lost requests is a scenario with that traffic, and explains the first failed request."""

import io
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from kubesim.history.recording import decode_lines, read_recording
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import run
from kubesim.testing import always
from kubesim.testing.test_run.world import World

SAVED = Path(".kubesim/test_request_stops/belief")
FIRST = "The first request fails"
SCALE_TO_0 = "scale deployment/web --replicas=0"
WITHOUT_HOOK = '[{"op": "remove", "path": "/spec/template/spec/containers/0/lifecycle"}]'


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def fail(body, saved_as="scenario", **options):
    """Returns the text of each stop, by its title."""

    @settings(phases=[Phase.explicit], deadline=None)
    @example(None)
    @given(st.none())
    def belief(_):
        world = World({"seed": 7, **options})
        try:
            world.run(body(world.cluster))
        except AssertionError as error:
            world.explain(error)
            raise
        finally:
            world.close()

    with pytest.raises(AssertionError, match=f"saved as a {saved_as}"):
        belief()
    rows = play()[1] if saved_as == "scenario" else read_recording(SAVED / "recording.jsonl.gz")
    stops, _ = stops_of(rows)
    assert len(stops) <= 10
    return {stop.words.title: f"{stop.words.say} {stop.words.note}".strip() for stop in stops}


def play():
    recording = io.BytesIO()
    result = run(lambda: run_scenario(load_scenario(SAVED / "scenario.yaml"), lambda _: None, trace_to=recording))
    return result, list(decode_lines(recording.getvalue().splitlines()))


async def serve(cluster, replicas, *, sleep=0, annotations=None, kind="Deployment", **container):
    labels = {"app": "web"}
    container |= {
        "name": "web",
        "image": "nginx",
        "lifecycle": {"preStop": {"sleep": {"seconds": sleep}}} if sleep else {},
    }
    template = {"metadata": {"labels": labels, "annotations": annotations or {}}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    await cluster.apply({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": spec})
    await cluster.kubectl("create service clusterip web --tcp=80")
    await cluster.kubectl(f"rollout status {kind.lower()}/web")


async def lose_requests_in_a_rollout(cluster):
    await serve(cluster, 2)
    users = cluster.traffic("web", rate=20)
    await cluster.kubectl("rollout restart deployment/web")
    await cluster.kubectl("rollout status deployment/web")
    await users.stop()
    assert users.failed == 0


def test_a_rollout_names_the_terminating_pod_and_the_hook():
    stops = fail(lose_requests_in_a_rollout)
    pod = stops[FIRST].partition("still has a rule for ")[2].partition(",")[0]
    assert pod in ("Pod A", "Pod B")
    assert stops["Why this happens"].startswith("The first failure was at 0:0")
    assert f"It went to {pod}, which " in stops["Why this happens"]
    assert "Possible fix: A preStop hook" in stops["Why this happens"]
    assert stops["Why this happens"].count("It went to") == 1
    assert "requests to web failed" in stops["The property is broken"]
    assert "Traffic summary" not in stops


def test_commands_that_race_with_the_controllers_give_a_scenario():
    """The UIDs of the Pods, and so the first one that is deleted, depend on the order of all requests."""

    async def body(cluster):
        await cluster.kubectl("create deployment web --image=nginx")
        await cluster.kubectl("scale deployment/web --replicas=2")
        uids = []
        cluster.observer.listen(lambda change: uids.append(change.new.uid) if change.kind == "Pod" else None)
        await cluster.run_for(10)
        seen.append(set(uids))
        assert not cluster.pods()

    seen = []
    fail(body)
    assert seen[-1] == {
        row["object"]["metadata"]["uid"] for row in play()[1] if row.get("kind") == "Pod" and row["verb"] == "ADDED"
    }


def test_a_fixed_manifest_does_not_reach_the_state_because_no_request_fails():
    async def body(cluster):
        await serve(cluster, 6)
        users = cluster.traffic("web", rate=20)
        await cluster.kubectl("scale deployment/web --replicas=1")
        await cluster.run_for(20)
        assert users.failed == 0

    fail(body)
    assert play()[0].has_failed
    manifest = SAVED / "manifests/deployment-web.yaml"
    manifest.write_text(manifest.read_text().replace("lifecycle: {}", "lifecycle: {preStop: {sleep: {seconds: 5}}}"))
    result, rows = play()
    assert not result.has_failed
    assert "Traffic/users has failed: 0 instead of" in rows[-1]["stop"]["say"]


def test_the_traffic_of_a_broken_always_runs_until_its_last_instant():
    async def body(cluster):
        await serve(cluster, 3, sleep=5)
        users = cluster.traffic("web")
        always(lambda _: users.failed == 0)
        cluster.faults.crash("node-2")
        await cluster.run_for(60)

    stops = fail(body)
    assert "is on node-2, which is down" in stops[FIRST]
    assert "timed out" in stops["Why this happens"]
    assert "Node node-2 crashed" in stops["Why this happens"]
    assert ". 1 of " in stops["The property is broken"]


def test_an_overload_is_the_first_reason():
    async def body(cluster):
        behavior = {"kubesim.dev/behavior": '{"requestCpu": "100ms"}'}
        await serve(cluster, 1, annotations=behavior, resources={"limits": {"cpu": "500m"}})
        users = cluster.traffic("web", rate=[(0, 1), (5, 1), (6, 6)])
        await cluster.run_for(30)
        await users.stop()
        assert users.failed == 0

    stops = fail(body)
    assert "(timed out), because Pod A is overloaded" in stops[FIRST]
    assert "timed out. The cause then: Pod A was overloaded" in stops["Why this happens"]


def test_a_race_names_the_late_deletion_of_the_pod_that_refused():
    """The latency also ends while `drain` waits, so the scenario needs a step with `meanwhile`."""

    async def body(cluster):
        await serve(cluster, 2, sleep=1)
        await cluster.run_for(5)
        users = cluster.traffic("web", rate=20)
        await cluster.kubectl("drain node-2")
        await users.stop()
        assert users.failed == 0

    stops = fail(body, timing={("controller-manager", "pods"): 1})
    cause = stops["Why this happens"]
    assert "It went to Pod A, which had just terminated. Its preStop hook did not keep it serving" in cause
    assert "did not show yet that the test had deleted Pod A" in cause
    assert "meanwhile: true" in (SAVED / "scenario.yaml").read_text()


def test_a_recording_also_has_the_first_failed_request():
    stops = fail(lose_requests_in_a_rollout, "recording", without=["leader-election"])
    assert "still has a rule for Pod" in stops[FIRST]
    assert "has no preStop hook" in stops["Why this happens"]


def test_a_failure_that_is_about_something_else_does_not_begin_with_a_request():
    async def body(cluster):
        await serve(cluster, 1)
        users = cluster.traffic("web")
        await cluster.kubectl("scale deployment/web --replicas=0")
        await cluster.run_for(5)
        assert users.failed > 0
        await cluster.run_for(5)
        assert cluster.count("pods") == 1

    assert FIRST not in fail(body)


async def lose_requests(cluster, command, to="web", seconds=8):
    users = cluster.traffic(to, rate=20)
    await cluster.kubectl(command)
    await cluster.run_for(seconds)
    await users.stop()
    assert users.failed == 0


def test_a_pod_of_a_statefulset_is_not_confused_with_its_successor():
    async def body(cluster):
        await serve(cluster, 2, kind="StatefulSet")
        await lose_requests(cluster, "rollout restart statefulset/web")

    stops = fail(body)
    assert "a rule for the deleted predecessor of Pod C" in stops[FIRST]
    assert "It went to Pod `web-1`, which had just terminated" in stops["Why this happens"]
    assert "Possible fix: A preStop hook" in stops["Why this happens"]


def test_an_ingress_also_loses_requests_unless_the_pods_have_a_hook():
    async def body(cluster):
        await serve(cluster, 2, sleep=2)
        await cluster.kubectl("create ingress web --class=nginx --rule=web.test/*=web:80")
        await cluster.run_for(30)
        await lose_requests(cluster, "rollout restart deployment/web", "http://web.test/")
        await cluster.kubectl(f"patch deployment/web --type=json -p '{WITHOUT_HOOK}'")
        await cluster.run_for(15)
        await lose_requests(cluster, "scale deployment/web --replicas=1", "http://web.test/")

    stops = fail(body, addons=["ingress"])
    assert "because the Ingress controller sent it to the endpoint 10.244." in stops[FIRST]
    assert "which had just terminated" in stops["Why this happens"]
    assert "has no preStop hook" in stops["Why this happens"]


@pytest.mark.parametrize(("command", "is_replaced"), [("delete pods -l app=web", True), (SCALE_TO_0, False)])
def test_the_deletion_of_the_last_ready_pod_is_the_cause_of_a_service_without_endpoints(command, is_replaced):
    async def body(cluster):
        await serve(cluster, 1, sleep=1, readinessProbe={"tcpSocket": {"port": 80}, "initialDelaySeconds": 5})
        await lose_requests(cluster, command)

    cause = fail(body)["Why this happens"]
    assert ("Pod A was deleted before another Pod was Ready" in cause) == is_replaced
    assert ("at least two replicas" in cause) == is_replaced


def test_a_slow_start_suggests_a_readiness_probe():
    async def body(cluster):
        await serve(cluster, 1, sleep=5, annotations={"kubesim.dev/behavior": '{"readyAfter": "5s"}'})
        await lose_requests(cluster, "get pods", seconds=1)

    assert "Possible fix: With a readinessProbe" in fail(body)["Why this happens"]


def test_of_two_clients_the_one_that_was_read_last_is_explained():
    async def body(cluster):
        await serve(cluster, 2)
        strangers = cluster.traffic("missing")
        await cluster.run_for(2)
        users = cluster.traffic("web", rate=20)
        await cluster.kubectl("scale deployment/web --replicas=1")
        await cluster.run_for(3)
        assert strangers.failed > 0
        assert users.failed == 0

    assert fail(body)[FIRST].startswith("A request to web fails")


def test_of_two_conditions_the_client_of_the_broken_one_is_explained():
    async def body(cluster):
        await serve(cluster, 2)
        strangers = cluster.traffic("missing")
        users = cluster.traffic("web", rate=20)
        always(lambda _: users.failed == 0)
        always(lambda _: strangers.failed < 100)
        await cluster.run_for(2)
        await cluster.kubectl("scale deployment/web --replicas=1")
        await cluster.run_for(3)

    assert fail(body)[FIRST].startswith("A request to web fails")


def test_a_rolling_update_of_all_pods_at_once_suggests_max_unavailable():
    async def body(cluster):
        await serve(cluster, 3, sleep=1, readinessProbe={"tcpSocket": {"port": 80}, "initialDelaySeconds": 2})
        await cluster.kubectl("""patch deploy/web -p '{"spec":{"strategy":{"rollingUpdate":{"maxUnavailable":3}}}}'""")
        await lose_requests(cluster, "rollout restart deployment/web", seconds=3)

    assert "maxUnavailable is less than the replicas" in fail(body)["Why this happens"]
