"""The stops of a counterexample that needs a delay show the stale cache or the slow write, and state only facts."""

import asyncio
import io
import json
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from kubesim.addons import Addons
from kubesim.addons.catalogue import ADDONS
from kubesim.api.resources import CONFIG_MAPS, PODS
from kubesim.client.informer import Informers
from kubesim.history.recording import decode_lines, read_recording
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, key_of
from kubesim.presentation.figures.late_watches import Difference, LateWatches, difference_of
from kubesim.presentation.picture.actors import USER_AGENTS
from kubesim.presentation.stops.counterexample.race_moments import race_moments
from kubesim.presentation.stops.counterexample.reads import Reads
from kubesim.presentation.stops.merged_order import MergedOrder
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario, run_scenario
from kubesim.sim import Record, Tasks, run
from kubesim.testing import always
from kubesim.testing.test_run.world import World
from kubesim.web.run_data import data_of

SAVED = Path(".kubesim/test_race_stops/belief")
MANAGER = "controller-manager"
NODES = ("node-1", "node-2", "node-3")
COST = "controller.kubernetes.io/pod-deletion-cost"


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def fail_with(timing, body, **options):
    """Returns the notes of the failure, whose counterexample is saved."""

    @settings(phases=[Phase.explicit], deadline=None)
    @example(None)
    @given(st.none())
    def belief(_):
        world = World({"seed": 7, "timing": timing, **options})
        try:
            world.run(body(world.cluster))
        except AssertionError as error:
            world.explain(error)
            raise
        finally:
            world.close()

    with pytest.raises(AssertionError, match="counterexample is saved") as failure:
        belief()
    return "\n".join(failure.value.__notes__)


def replayed():
    recording = io.BytesIO()
    run(lambda: run_scenario(load_scenario(SAVED / "scenario.yaml"), lambda _: None, trace_to=recording))
    return decode_lines(recording.getvalue().splitlines())


def stops_after(timing, body, *, is_scenario=True, **options):
    notes = fail_with(timing, body, **options)
    assert (SAVED / "scenario.yaml").exists() == is_scenario, notes
    rows = replayed() if is_scenario else read_recording(SAVED / "recording.jsonl.gz")
    stops, _ = stops_of(rows)
    assert [stop.words.title for stop in stops[-2:]] == ["Why this happens", "The property is broken"]
    assert not any("race" in text_of(stop).split() for stop in stops)
    return stops


def text_of(stop):
    return f"{stop.words.say} {stop.words.note}"


def titled(stops, title):
    (stop,) = (each for each in stops if each.words.title == title)
    return stop


def client(url):
    script = f"while true; do wget -q -T 1 -O /dev/null {url} && echo ok || echo lost; sleep 0.1; done"
    container = {"name": "client", "image": "busybox:1.36", "command": ["sh", "-c", script]}
    metadata = {"name": "client", "labels": {"app": "client"}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}}


async def annotate_and_scale_down(cluster):
    await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=2")
    await cluster.run_for(20)
    victim = cluster.pods()[1].name
    await cluster.kubectl(f"annotate pod {victim} {COST}=-100")
    await cluster.kubectl("scale deployment/web --replicas=1")
    await cluster.run_for(20)
    assert victim not in [pod.name for pod in cluster.pods()]


def test_a_stop_shows_the_stale_cache_beside_the_store_and_the_cause_begins_with_it():
    stops = stops_after({(MANAGER, "pods"): 0.01}, annotate_and_scale_down)
    titles = [stop.words.title for stop in stops]
    assert titles[:4] == ["kubectl create", "kubectl annotate", "A stale cache", "Pod deletion"]
    state = stops[2].frames[-1].state
    assert (stops[2].figure, state.client, state.watch) == ("list-and-watch", "Controller manager", "late")
    assert [(slot.stored.letter, slot.is_stale) for slot in state.slots] == [("B", True), ("A", False)]
    assert state.difference == Difference(f"annotation {COST}", "-100", "(unset)")
    assert stops[-2].words.say == (
        f"The cache of the controller manager was stale: it still showed Pod B without the annotation `{COST}: -100`. "
        "The watch event arrived 0.01 s late. Meanwhile, the ReplicaSet controller deleted Pod A."
    )
    assert "a real cluster may need a longer one" in stops[-2].words.note
    assert "the UID broke a tie" in stops[3].words.say


def test_a_delay_that_the_test_has_injected_itself_is_an_action_and_not_the_cause():
    async def body(cluster):
        cluster.faults.late_events("scheduler", 1, only="pods")
        await cluster.kubectl("create deployment web --image=nginx:missing")
        await cluster.run_for(20)
        assert cluster.count("pods", ready=True) == 1

    stops = stops_after({}, body)
    assert stops[0].words.say == "The scheduler receives watch events for Pods 1 s late."
    assert "nginx:missing" in stops[-2].words.say
    assert not any("late" in text_of(stop).split() or "stale" in text_of(stop) for stop in stops[1:])


async def three_short_waits(cluster):
    for name in ("a", "b", "c"):
        await cluster.kubectl(f"create deployment {name} --image=nginx:1.27")
        await cluster.run_for(1)
    assert cluster.count("pods", ready=True) == 4


def test_a_fault_that_the_limit_ends_replays_and_its_stops_have_only_the_applied_delay():
    stops = stops_after({(MANAGER, "deployments"): 1}, three_short_waits)
    faults = [step.fault.seconds for step in load_scenario(SAVED / "scenario.yaml").scenario.spec.steps if step.fault]
    assert faults == [1, 0, 1, 0, 1, 0, 1]
    assert not any(line.verb for stop in stops for line in stop.lines)
    assert "did not have Deployment c yet" in stops[-2].words.say
    assert "arrived 0.25 s late" in stops[-2].words.say
    other = titled(stops, "A stale cache").frames[-1].state.other
    assert (other.kind, other.name, other.is_stored, other.is_cached) == ("Deployment", "c", True, False)


def test_the_story_has_only_the_start_and_the_last_end_of_a_repeated_fault():
    notes = fail_with({(MANAGER, "deployments"): 1}, three_short_waits)
    assert [" ".join(line.split()) for line in notes.splitlines() if " fault " in line] == [
        "0:00.000 fault controller-manager receives watch events for Deployments 1 s late",
        "0:02.250 fault controller-manager receives watch events for Deployments on time again",
    ]


def test_an_event_that_is_still_held_back_has_no_number():
    async def body(cluster):
        await cluster.kubectl("run web --image=nginx:1.27")
        await cluster.run_for(10)
        await cluster.kubectl("delete pod web --wait=false")
        await cluster.run_for(0.5)
        assert not cluster.count("pods")

    stops = stops_after({(f"kubelet/{node}", "pods"): 1 for node in NODES}, body)
    assert stops[-2].words.say == (
        "The cache of the kubelet on node-2 was stale: it did not show yet that the test had deleted Pod A. "
        "The watch event had not arrived when the test failed."
    )


def test_all_bindings_with_a_stale_node_are_named():
    async def body(cluster):
        await cluster.kubectl("cordon node-2")
        await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=3")
        await cluster.run_for(20)
        assert "node-2" not in [pod.object["spec"]["nodeName"] for pod in cluster.pods()]

    stops = stops_after({("scheduler", "nodes"): 0.01}, body)
    scheduling = titled(stops, "Scheduling").words
    assert scheduling.say.endswith("which was out of date for Node node-2.")
    assert scheduling.note.startswith("The scheduler binds Pod A to node-2")
    say = stops[-2].words.say
    assert "Node node-2 without `spec.unschedulable: true`" in say
    assert "the scheduler bound Pods A, B and C to node-2, node-3 and node-1" in say


def test_a_late_kube_proxy_is_shown_with_the_request_that_fails():
    async def body(cluster):
        await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=2")
        await cluster.kubectl("expose deployment web --port=80")
        await cluster.run_for(20)
        await cluster.apply(client("http://web"))
        await cluster.run_for(10)
        await cluster.kubectl("scale deployment/web --replicas=1")
        await cluster.run_for(10)
        assert "lost" not in await cluster.client.logs("client")

    stops = stops_after({(f"kube-proxy/{node}", "endpointslices"): 1 for node in NODES}, body)
    say = stops[-2].words.say
    assert say.startswith("The cache of kube-proxy on node-1 was stale: it still showed EndpointSlice web-")
    assert "Meanwhile, a request from node-1 to `web` failed" in say
    assert titled(stops, "A stale cache").frames[-1].state.difference.name == "ready endpoints"


def test_a_late_policy_agent_is_shown_with_a_kind_that_only_the_appendix_has():
    async def body(cluster):
        await cluster.kubectl("run web --image=nginx:1.27")
        await cluster.run_for(10)
        spec = {"podSelector": {"matchLabels": {"app": "client"}}, "policyTypes": ["Egress"]}
        policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"}}
        await cluster.apply(policy | {"spec": spec}, client(f"http://{cluster.pods()[0].object['status']['podIP']}"))
        await cluster.run_for(10)
        assert "ok" not in await cluster.client.logs("client")

    stops = stops_after({("network-policy/node-3", "networkpolicies"): 1}, body)
    say = stops[-2].words.say
    assert say.startswith(
        "The cache of the NetworkPolicy agent on node-3 was stale: it did not have NetworkPolicy deny"
    )
    assert say.endswith("reached Pod A.")
    assert titled(stops, "A stale cache").frames[-1].state.other.is_stale


class Workers:
    """Creates a Pod at each change of a ConfigMap, unless its cache has one."""

    def __init__(self, sim, client):
        self.client = client
        self.informers = Informers(sim, client)
        self.pods = self.informers.of(PODS, namespace="default")
        self.queue = asyncio.Queue()
        pools = self.informers.of(CONFIG_MAPS, label_selector="pool")
        pools.add_handler(on_add=self.queue.put_nowait, on_update=lambda _, new: self.queue.put_nowait(new))

    async def run(self):
        async with Tasks("workers") as tasks:
            tasks.spawn(self.informers.run(), "informers")
            while await self.queue.get():
                if not len(self.pods):
                    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"generateName": "pool-"}}
                    spec = {"containers": [{"name": "worker", "image": "nginx:1.27"}]}
                    await self.client.create(PODS, pod | {"spec": spec}, "default")


def test_the_recording_of_a_custom_controller_shows_that_its_cache_lacks_its_own_write():
    async def body(cluster):
        cluster.add("workers", lambda client: Workers(cluster.sim, client))
        await cluster.run_for(1)
        await cluster.kubectl("create configmap pool")
        await cluster.kubectl("label configmap pool pool=a")
        await cluster.run_for(0.5)
        await cluster.kubectl("label configmap pool team=a")
        await cluster.run_for(2)
        assert cluster.count("pods") == 1

    stops = stops_after({("workers", "pods"): 1}, body, is_scenario=False)
    assert stops[-2].words.say == (
        "The cache of the component workers was stale: it did not have Pod A yet, which that component had created. "
        "The watch event arrived 1 s late. Meanwhile, the component workers created Pod B."
    )
    slot, *_ = titled(stops, "A stale cache").frames[-1].state.slots
    assert (slot.stored.letter, slot.cached) == ("A", None)


def test_a_slow_write_is_shown_with_the_command_that_overtakes_it():
    async def body(cluster):
        await cluster.kubectl("run web --image=nginx:1.27")
        await cluster.run_for(0.005)
        await cluster.kubectl("cordon node-2")
        await cluster.run_for(10)
        assert cluster.pods()[0].object["spec"]["nodeName"] != "node-2"

    stops = stops_after({("scheduler", "writes"): 0.05}, body)
    assert titled(stops, "A slow write").seconds == 0.005
    assert stops[-2].words.say == (
        "The request of the scheduler to bind Pod A to node-2 took 0.05 s. Meanwhile, the test updated Node node-2."
    )


def test_a_write_that_has_not_arrived_is_named_by_its_request():
    async def body(cluster):
        await cluster.kubectl("run web --image=nginx:1.27")
        await cluster.run_for(0.005)
        assert cluster.pods()[0].object["spec"].get("nodeName")

    say = stops_after({("scheduler", "writes"): 0.05}, body)[-2].words.say
    assert say == "The request `create pods/binding` of the scheduler had not arrived when the test failed."


def test_of_several_stale_nodes_the_one_that_gets_the_pod_is_named():
    async def body(cluster):
        await cluster.kubectl("cordon node-1 node-2 node-3")
        await cluster.kubectl("run web --image=nginx:1.27")
        await cluster.run_for(10)
        assert not cluster.pods()[0].object["spec"].get("nodeName")

    say = stops_after({("scheduler", "nodes"): 0.01}, body)[-2].words.say
    assert "Node node-2 without" in say
    assert say.endswith("bound Pod A to node-2.")


async def expose_and_request(cluster):
    await cluster.kubectl("create deployment web --image=nginx:1.27")
    await cluster.run_for(20)
    await cluster.kubectl("expose deployment web --port=80")
    await cluster.apply(client("http://web"))
    await cluster.run_for(10)
    assert "lost" not in await cluster.client.logs("client")


def test_a_request_that_fails_during_the_delay_of_any_component_is_shown():
    words = stops_after({("dns", "services"): 1}, expose_and_request, addons=["dns"])[-2].words
    assert "Meanwhile, a request from node-2 to `web` failed (NXDOMAIN)." in words.say
    assert "Also" not in words.note


def test_a_request_that_fails_shortly_after_the_delay_is_shown():
    words = stops_after({(MANAGER, "services"): 0.1}, expose_and_request, nodes=1)[-2].words
    assert "Shortly afterwards, a request from node-1 to `web` failed" in words.say
    assert "Also" not in words.note


def test_a_pod_whose_name_is_used_again_keeps_its_letter():
    async def body(cluster):
        await cluster.kubectl("run db --image=nginx:1.27")
        await cluster.run_for(20)
        await cluster.kubectl("delete pod db --force --grace-period=0")
        await cluster.kubectl("run db --image=nginx:1.28")
        await cluster.run_for(0.5)
        assert cluster.count("pods", ready=True) == 1

    stops = stops_after({("kubelet/node-1", "pods"): 1}, body, nodes=1)
    assert "Pod `db`" in stops[-2].words.say
    assert stops[-2].words.say.endswith("Meanwhile, the test created Pod B.")
    state = titled(stops, "A stale cache").frames[-1].state
    assert (state.slots[0].stored.letter, state.slots[0].cached.letter) == ("B", "A")
    assert state.difference.name == "UID"


@pytest.mark.parametrize(
    ("status", "name"),
    [
        ("Ready", "status"),
        ({"conditions": ["Ready"]}, "status.conditions[0]"),
        ({"conditions": {"state": "Ready"}}, "status.conditions.state"),
        ({"conditions": [{"type": "Synced", "status": "Ready"}]}, "condition Synced"),
    ],
)
def test_the_status_of_a_custom_object_can_have_any_shape(status, name):
    widget = {"kind": "Widget", "metadata": {"name": "w"}}
    assert difference_of(widget | {"status": status}, widget) == Difference(name, "Ready", "(unset)")


@pytest.mark.parametrize(
    ("only", "seconds", "end"),
    [("pods", 1, "had not arrived when the watch ended."), ("writes", 0.05, "had not arrived when it was canceled.")],
)
def test_a_message_that_is_held_when_its_component_crashes_has_not_arrived(only, seconds, end):
    async def body(cluster):
        await cluster.kubectl("run web --image=nginx:1.27")
        await cluster.run_for(0.02)
        cluster.faults.crash("scheduler")
        await cluster.run_for(5)
        assert cluster.pods()[0].object["spec"].get("nodeName")

    assert end in stops_after({("scheduler", only): seconds}, body)[-2].words.say


def test_the_slow_write_of_an_addon_is_recognized_by_its_user_agent():
    async def body(cluster):
        await cluster.run_for(30)
        await cluster.kubectl("create ingress web --rule=/=web:80 --class=nginx")
        await cluster.run_for(90)
        assert not cluster.count("ingresses")

    say = stops_after({("ingress", "writes"): 0.05}, body, addons=["ingress"])[-2].words.say
    assert "to update the status of Ingress web took 0.05 s" in say


async def test_the_table_of_user_agents_has_the_names_that_the_addons_use(cluster, monkeypatch):
    clients = []
    create = cluster.client_for

    def client_for(name, *args, **options):
        clients.append((name, create(name, *args, **options)))
        return clients[-1][1]

    monkeypatch.setattr(cluster, "client_for", client_for)
    for name in ADDONS:
        await Addons(cluster).enable(name)
    await cluster.run_for(1)
    assert {name: each.name for name, each in clients if each.name != name} == USER_AGENTS


class Marker:
    """Annotates a ConfigMap unless its cache shows the annotation, and looks again shortly afterwards."""

    def __init__(self, sim, client):
        self.client = client
        self.informers = Informers(sim, client)
        self.maps = self.informers.of(CONFIG_MAPS, namespace="default")
        self.queue = asyncio.Queue()
        self.maps.add_handler(on_add=self.queue.put_nowait)

    async def run(self):
        async with Tasks("marker") as tasks:
            tasks.spawn(self.informers.run(), "informers")
            while (added := await self.queue.get()).name != "route":
                pass
            for number in "12":
                if "id" not in self.maps.get(added.key).object["metadata"].get("annotations", {}):
                    await self.client.patch(
                        CONFIG_MAPS, "route", {"metadata": {"annotations": {"id": number}}}, "default"
                    )
                await asyncio.sleep(0.005)


@pytest.mark.parametrize("timing", [{("marker", "configmaps"): 0.01}, {}])
def test_the_writes_of_a_custom_controller_are_not_those_of_the_test(timing):
    async def body(cluster):
        cluster.add("marker", lambda client: Marker(cluster.sim, client))
        await cluster.run_for(1)
        await cluster.kubectl("create configmap route")
        await cluster.run_for(1)
        assert "annotations" not in cluster.get("configmaps", "route").object["metadata"]

    fail_with(timing, body)
    rows = list(read_recording(SAVED / "recording.jsonl.gz"))
    stops, _ = stops_of(rows)
    assert not any("The test changes" in text_of(stop) for stop in stops)
    assert [stop.words.title for stop in stops[: 1 + len(timing)]] == ["kubectl create", "A stale cache"][
        : 1 + len(timing)
    ]
    (failure,) = data_of(rows, has_slider=False)["failures"]
    assert failure.startswith("✘ This is false: ")


def workload(kind, selector):
    template = {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"containers": [{"name": "web", "image": "nginx:1.27"}]},
    }
    spec = {"replicas": 1, "selector": selector, "template": template}
    version = "v1" if kind == "ReplicationController" else "apps/v1"
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}


async def scale_up_and_orphan(cluster):
    await cluster.apply(workload("ReplicaSet", {"matchLabels": {"app": "web"}}))
    await cluster.run_for(20)
    await cluster.kubectl("scale replicaset/web --replicas=2")
    await cluster.run_for(0.001)
    await cluster.kubectl("delete replicaset web --cascade=orphan")
    await cluster.run_for(30)
    assert len(cluster.pods()) == 2


def test_the_stale_object_that_the_component_acts_on_later_is_preferred():
    assert stops_after({(MANAGER, "pods"): 0.01}, scale_up_and_orphan)[-2].words.say == (
        "The cache of the controller manager was stale: it did not have Pod B yet, which the ReplicaSet controller had "
        "created. The watch event arrived 0.01 s late. Meanwhile, the garbage collector removed the owner reference of "
        "Pod A. Shortly afterwards, the garbage collector deleted Pod B."
    )


def test_the_figure_delivers_the_events_that_have_waited_behind_a_late_one():
    fail_with({(MANAGER, "pods"): 0.01}, scale_up_and_orphan)
    rows = list(replayed())
    order = MergedOrder(0)
    for row in rows:
        order.add(row)
    late = LateWatches(ClusterState())
    keys = ()
    deliveries = []
    for moment in race_moments(order, rows, Reads(delays=(f"{MANAGER} pods",))):
        late.observe(moment)
        source = moment.source
        if isinstance(source, Write) and source.change.kind == "Pod" and source.change.verb == "ADDED":
            keys = (key_of(source),)
        elif keys and isinstance(source, Record) and (writes := late.delivered(MANAGER, keys, source)):
            deliveries.append([each.change.verb for each in writes])
    assert deliveries.count(["ADDED", "MODIFIED", "MODIFIED"]) == 2


def test_a_decision_from_a_stale_cache_is_not_given_as_a_fact():
    async def body(cluster):
        common = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
        volume = common | {"capacity": {"storage": "1Gi"}, "hostPath": {"path": "/data"}}
        claim = common | {"volumeName": "disk", "resources": {"requests": {"storage": "1Gi"}}}
        for kind, name, spec in (("PersistentVolume", "disk", volume), ("PersistentVolumeClaim", "data", claim)):
            await cluster.apply({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, "spec": spec})
        await cluster.run_for(5)
        assert cluster.count("pvc", phase="Bound") == 1

    stops = stops_after({(MANAGER, "persistentvolumes"): 0.01}, body)
    assert titled(stops, "PersistentVolumeClaim").words.say.endswith(
        "which does not exist. This was according to the cache of the controller manager, which was out of date for "
        "PersistentVolume disk."
    )
    assert "which does not exist, according to the stale cache of the controller manager." in stops[-2].words.note


def test_a_controller_acts_on_a_stale_object_that_its_decision_names():
    async def body(cluster):
        await cluster.kubectl("taint nodes node-1 new=true:NoExecute")
        await cluster.kubectl("run web --image=nginx:1.27")
        await cluster.run_for(15)
        await cluster.kubectl("taint nodes node-1 new-")
        await cluster.run_for(30)
        assert cluster.count("pods", ready=True) == 1

    stops = stops_after({(MANAGER, "nodes"): 0.01}, body, nodes=1)
    assert titled(stops, "Eviction").words.say.endswith("which was out of date for Node node-1.")
    assert stops[-2].words.say == (
        "The cache of the controller manager was stale: it still showed Node node-1 with `new` in `spec.taints`, "
        "although that item had been removed. The watch event arrived 0.01 s late. Meanwhile, the taint eviction "
        "controller deleted Pod A."
    )


def test_a_release_and_its_replacement_are_named_and_both_pods_are_counted():
    async def body(cluster):
        await cluster.apply(workload("ReplicationController", {"app": "web"}))
        await cluster.run_for(20)
        await cluster.kubectl("label pods -l app=web hash=a")
        patch = {"spec": {"selector": {"hash": "a"}, "template": {"metadata": {"labels": {"hash": "a"}}}}}
        await cluster.kubectl(f"patch rc web -p '{json.dumps(patch)}'")
        await cluster.run_for(0.005)
        assert len(cluster.pods()) == 1

    stops = stops_after({(MANAGER, "pods"): 0.01}, body)
    assert stops[-2].words.say.endswith("controller removed the owner reference of Pod A and created Pod B.")
    assert "that have no controller: 1 of 1 ready." in stops[-1].words.say


def test_a_drain_is_shown_by_its_evictions_and_the_budget_that_allowed_them():
    async def body(cluster):
        await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=3")
        await cluster.kubectl("create pdb web --selector=app=web --max-unavailable=1")
        await cluster.run_for(40)
        await cluster.kubectl("scale deployment/web --replicas=4")
        await cluster.run_for(0.001)
        always(lambda c: c.count("pods", ready=True) >= 3)
        await cluster.kubectl("drain node-1 --ignore-daemonsets --timeout=120s")

    stops = stops_after({(MANAGER, "pods"): 0.01}, body)
    say = stops[-2].words.say
    assert "Meanwhile, the test evicted Pod" in say
    assert say.endswith("required 2 healthy Pods and had 3, so it allowed 1 disruption.")
    assert "the command is still running when the test ends" in [line.text for stop in stops for line in stop.lines]


OWNER = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}


@pytest.mark.parametrize(
    ("stored", "cached", "difference"),
    [
        ({}, {"ownerReferences": [OWNER]}, ("metadata.ownerReferences", "(removed)", "ReplicaSet web")),
        ({"finalizers": ["b"]}, {"finalizers": ["a", "b"]}, ("metadata.finalizers", "(removed)", "a")),
        ({"finalizers": ["b"]}, {"finalizers": ["a"]}, ("metadata.finalizers[0]", "b", "a")),
    ],
)
def test_a_removed_item_of_a_list_is_one_difference(stored, cached, difference):
    assert difference_of(*({"kind": "Pod", "metadata": each} for each in (stored, cached))) == Difference(*difference)


def test_the_last_stop_has_the_state_that_the_test_read_after_a_command_had_waited():
    async def body(cluster):
        await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=2")
        await cluster.kubectl("rollout status deployment/web")
        assert cluster.get("deployments", "web").object["status"]["availableReplicas"] == 3

    fail_with({}, body)
    stops, _ = stops_of(list(replayed()), draws=False)
    assert "availableReplicas: 2" in stops[-1].words.say
