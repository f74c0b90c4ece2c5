"""The last stops of a counterexample name its property, all its faults and a kubelet's stale copy, and count Pods."""

from pathlib import Path

import pytest
from hypothesis import settings
from hypothesis.stateful import invariant, rule

from kubesim.presentation.stops.counterexample.reads import Reads
from kubesim.scenario import load_scenario
from kubesim.scenario.judging.state_text import describe_state
from kubesim.testing import ClusterMachine, always, install_application, survives
from kubesim.testing.availability import drain
from tests.kubelet.test_late_objects import KUBELET, change, start, use
from tests.testing.applications.test_checks import WEB, deployment, service
from tests.testing.properties.counterexamples import test_race_stops
from tests.testing.properties.counterexamples.test_stops import stops_after, workload


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_the_last_stop_counts_the_pods_of_a_surge():
    async def body(cluster):
        await cluster.apply(workload(2))
        await cluster.run_for(10)
        always(lambda c: c.count("pods") <= 3)
        await cluster.kubectl("set image deployment/web web=nginx:1.28")
        await cluster.run_for(30)

    say = stops_after(body)[-1].words.say
    assert "Deployment web has 4 Pods for 2 replicas (2 ready, 2 up to date and 1 terminating)." in say


@pytest.mark.cluster(nodes=2)
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "DaemonSet"])
async def test_the_pods_that_are_up_to_date_are_counted_although_the_status_is_stale(cluster, kind):
    manifest = workload(2, kind)
    if kind == "DaemonSet":
        del manifest["spec"]["replicas"]
    await cluster.apply(manifest)
    await cluster.run_for(10)
    assert describe_state(cluster.observer.latest, Reads(("Pod",))) == f"{kind} web has 2 of 2 Pods ready."
    await cluster.faults.stop("controller-manager")
    await cluster.kubectl(f"set image {kind.lower()}/web web=nginx:1.28")
    await cluster.run_for(1)
    assert describe_state(cluster.observer.latest, Reads(("Pod",))).endswith("2 of 2 Pods ready and 0 up to date.")
    cluster.faults.restart("controller-manager")


@pytest.mark.parametrize("nodes", [["node-1"], ["node-1", "node-2"]])
def test_the_cause_lists_the_faults_if_there_are_several(nodes):
    async def body(cluster):
        await cluster.apply(workload(2))
        for node in nodes:
            await cluster.run_for(10)
            cluster.faults.crash(node)
        await cluster.run_for(60)
        assert cluster.count("pods", ready=True) == 2

    say = stops_after(body, nodes=2)[-2].words.say
    assert say.endswith("several faults. node-1 crashes (0:10). node-2 crashes (0:20).") == (len(nodes) == 2), say
    assert ("several faults" in say) == (len(nodes) == 2)


def test_the_end_of_a_fault_is_not_a_second_fault():
    async def body(cluster):
        await cluster.apply(workload(2))
        for seconds in (1, 0):
            cluster.faults.slow("node-1", "control-plane", seconds)
            await cluster.run_for(10)
        assert cluster.count("pods") == 1

    assert "several faults" not in stops_after(body, nodes=1)[-2].words.say


def test_the_cause_of_a_failure_of_survives_is_that_of_its_finding():
    async def body(cluster):
        await install_application(deployment(WEB), service(8080))
        await cluster.run_for(10)
        await survives(drain(cluster.pods()[0].object["spec"]["nodeName"]))

    words = stops_after(body, nodes=2, behavior="healthy")[-2].words
    assert words.say.endswith("has only one replica.")
    assert words.note.startswith("Possible fix: Change spec.replicas of Deployment")


@pytest.mark.parametrize(
    ("kind", "mounts", "staleness", "purpose"),
    [
        ("configmap", True, "showed ConfigMap conf with `data.V: old`", "the volume conf"),
        ("secret", False, "had an earlier version of Secret conf", "the environment of container web"),
    ],
)
def test_the_cause_names_the_pod_that_got_a_kubelets_stale_copy(kind, mounts, staleness, purpose):
    async def body(cluster):
        await use(cluster, kind, mounts=mounts)
        await change(cluster, kind)
        assert await start(cluster, "second", kind, mounts=mounts) == "new"

    say = test_race_stops.stops_after({(KUBELET, f"{kind}s"): 1}, body)[-2].words.say
    assert say.startswith(f"The cache of the kubelet on node-1 was stale: it still {staleness}")
    assert f"Meanwhile, the kubelet used that copy for {purpose} in Pod " in say


@settings(stateful_step_count=1)
class Empty(ClusterMachine):
    """No Pod ever exists."""

    @rule()
    def create(self):
        self.kubectl("run web --image=nginx")

    @invariant()
    def no_pods(self):
        assert not self.cluster.pods()


class Documented(Empty):
    """A Pod is created."""

    @invariant()
    def no_pods(self):
        """The cluster stays empty."""
        assert not self.cluster.pods()


class Described(Empty):
    """Creates a Pod."""


class TwoInvariants(Empty):
    """The cluster has nodes."""

    @invariant()
    def has_nodes(self):
        assert self.cluster.count("nodes")


@pytest.mark.parametrize(
    ("machine", "name"),
    [
        (Empty, "No Pod ever exists"),
        (Documented, "The cluster stays empty"),
        (Described, "No pods"),
        (TwoInvariants, "No pods"),
    ],
)
def test_the_docstring_of_a_machine_names_its_only_invariant(machine, name):
    with pytest.raises(AssertionError, match="saved as a scenario"):
        machine.run_seeds([0])
    (saved,) = Path(".kubesim").glob("*/*/scenario.yaml")
    assert load_scenario(saved).scenario.spec.counterexample.property == name
