"""A Hypothesis state machine over the whole cluster: random commands and faults, then a repair.

The invariants of `kubesim.testing` must hold after every step, and the repaired cluster must converge.
"""

import asyncio
import sys
from contextlib import closing, suppress

import pytest
from hypothesis import HealthCheck, Phase
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule

from kubesim.addons import Addons
from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import NODES, PODS, REPLICA_SETS
from kubesim.kubectl import KubectlError
from kubesim.testing.workloads import made, selected
from kubesim.testing.world import World
from kubesim.why import ClusterHistory
from tests.cluster.state_machine.convergence import violations
from tests.cluster.state_machine.workloads import CLAIM, NAMES, STORAGE_CLASS, choice, workloads
from tests.seeding import SEED, run_state_machine

NODE_NAMES = ("node-1", "node-2", "node-3")
CACHED = ("controller-manager", "scheduler")
PROCESSES = (*CACHED, "apiserver", STORAGE_CLASS, "kubelet/node-1", "kubelet/node-2")
COMMAND_SECONDS_MAX = 100
RECOVERY_SECONDS_MAX = 1500  # An eviction that has begun takes 300 s, a forced detach 360 s, and back-offs add more.

nodes = st.sampled_from(NODE_NAMES)
indexes = st.integers(0, 8)
pauses = choice(0, 0.001, 1, 4, 15)


class ClusterMachine(RuleBasedStateMachine):
    """Every rule ends with a short pause or none, so that the next one meets the controllers at work."""

    world = None

    @initialize(seed=st.integers(0, 3), data=st.data())
    def start(self, seed, data):
        kinds = data.draw(st.lists(st.sampled_from(list(NAMES)), min_size=1, max_size=2, unique=True))
        self.start_with(seed, [data.draw(workloads(kind)) for kind in kinds])

    def start_with(self, seed, manifests):
        self.world = World({"seed": seed, "without": ["leader-election"] if seed else []})
        self.cluster = self.world.cluster
        self.world.run(Addons(self.cluster).enable(STORAGE_CLASS))
        self.kinds = [manifest["kind"] for manifest in manifests]
        for manifest in manifests:
            self.attempt(self.cluster.apply(manifest))

    def attempt(self, request, pause=0):
        """Sends a request that the API server may reject, or fail to answer."""

        async def send():
            with suppress(ApiError, KubectlError, TransportError, TimeoutError):
                async with asyncio.timeout(COMMAND_SECONDS_MAX):
                    await request

        self.world.run(send())
        self.wait(pause)

    def kubectl(self, line, pause=0):
        self.attempt(self.cluster.kubectl.run(line), pause)

    def inject(self, verb, *arguments):
        async def act():
            getattr(self.cluster.faults, verb)(*arguments)

        self.world.run(act())

    def kind_at(self, index):
        return self.kinds[index % len(self.kinds)]

    @rule(seconds=choice(0.01, 1, 10, 60, 400))
    def wait(self, seconds):
        if seconds:
            self.world.run(self.cluster.run_for(seconds))

    @rule(index=indexes, data=st.data(), pause=pauses)
    def apply(self, index, data, pause):
        self.attempt(self.cluster.apply(data.draw(workloads(self.kind_at(index)))), pause)

    @rule(index=indexes, replicas=st.integers(0, 5), pause=pauses)
    def scale(self, index, replicas, pause):
        kind = self.kind_at(index)
        if kind == "Job":
            spec = f'{{"suspend": {str(not replicas).lower()}, "parallelism": {replicas or 1}}}'
            self.kubectl(f"""patch job work -p '{{"spec": {spec}}}'""", pause)
        else:
            self.kubectl(f"scale {kind} {NAMES[kind]} --replicas={replicas}", pause)

    @rule(
        index=indexes, pause=pauses,
        command=choice(
            "set env {target} VERSION=2", "set env {target} VERSION=3", "rollout undo {target}",
            "rollout restart {target}", "rollout pause {target}", "rollout resume {target}",
            "create service clusterip {name} --tcp=80", "create pdb {name} --selector=app={name} --min-available=1",
            "create pdb {name} --selector=app={name} --max-unavailable=50%", "create quota pods --hard=pods=60",
        ),
    )  # fmt: skip
    def change(self, index, command, pause):
        kind = self.kind_at(index)
        self.kubectl(command.format(target=f"{kind}/{NAMES[kind]}", name=NAMES[kind]), pause)

    @rule(
        index=indexes, pause=pauses,
        what=choice(
            "{target}", "{target} --cascade=orphan", "{target} --cascade=foreground", "replicasets -l app={name}",
            "pvc data-db-0", "pvc data-db-2",
        ),
    )  # fmt: skip
    def delete(self, index, what, pause):
        kind = self.kind_at(index)
        self.kubectl(f"delete {what.format(target=f'{kind}/{NAMES[kind]}', name=NAMES[kind])} --wait=false", pause)

    @rule(
        index=indexes, pause=pauses,
        command=choice(
            "evict", "delete pod {} --wait=false", "delete pod {} --force --grace-period=0 --wait=false",
            "label pod {} app-",
        ),
    )  # fmt: skip
    def disrupt_pod(self, index, command, pause):
        pods = [pod.name for pod in self.cluster.all(PODS) if pod.namespace == "default"]
        if not pods:
            return
        name = pods[index % len(pods)]
        if command == "evict":
            self.attempt(self.cluster.client.evict("default", name), pause)
        else:
            self.kubectl(command.format(name), pause)

    @rule(
        node=nodes, pause=pauses,
        command=choice(
            "cordon {}", "taint node {} test=true:NoExecute", "label node {} pool=a", "label node {} pool-",
            "delete node {} --wait=false",
        ),
    )  # fmt: skip
    def change_node(self, node, command, pause):
        self.kubectl(command.format(node), pause)

    @rule(node=nodes, verb=choice("crash", "restart", "partition", "repair"), pause=pauses)
    def fail_or_repair_node(self, node, verb, pause):
        self.inject(verb, node, *(["control-plane"] if verb in ("partition", "repair") else []))
        self.wait(pause)

    @rule(process=st.sampled_from(PROCESSES), seconds=choice(0.1, 5, 70))
    def restart_process(self, process, seconds):
        if process.startswith("kubelet/") and self.cluster.running(process) is None:
            return  # Its node is powered off.
        self.inject("crash", process)
        self.wait(seconds)
        self.inject("restart", process)

    @rule(process=st.sampled_from(CACHED), seconds=choice(0, 1, 5))
    def lag_cache(self, process, seconds):
        self.inject("lag", process, seconds)

    @invariant()
    def no_invariant_is_violated(self):
        self.world.check(settle=False)

    def repair(self):
        for process in CACHED:
            self.inject("lag", process, 0)
        for node in NODE_NAMES:
            self.inject("repair", node, "control-plane")
            if self.cluster.running(f"kubelet/{node}") is None:
                self.inject("restart", node)
        self.wait(70)
        for node in NODE_NAMES:
            if self.cluster.get(NODES, node) is None:  # A kubelet registers its node only when it starts.
                self.inject("crash", f"kubelet/{node}")
                self.inject("restart", f"kubelet/{node}")
        self.wait(5)
        assert len(self.cluster.all(NODES)) == len(NODE_NAMES)
        for node in NODE_NAMES:
            self.kubectl(f"uncordon {node}")
            self.kubectl(f"taint node {node} test-")
        self.kubectl("delete pods -l !app --wait=false")  # A released Pod blocks its name in a StatefulSet.
        self.kubectl("rollout resume deployment/web")
        self.kubectl("""patch job work -p '{"spec": {"suspend": false}}'""")

    def sync_stalled_stateful_set(self):
        """As upstream, the controller does not watch PVCs, so the deletion of a stale PVC triggers no sync."""
        decisions = ClusterHistory(self.cluster).decisions("StatefulSet default/db")
        if decisions and decisions[-1].rule.id == "statefulset.stale-pvc":
            self.kubectl(f"annotate statefulset db --overwrite sync={self.cluster.sim.clock.now()}")

    def undo_unresolved_scaling(self):
        """As upstream, a Recreate Deployment with two active ReplicaSets cannot be scaled, which stops its rollout."""
        decisions = ClusterHistory(self.cluster).decisions("Deployment default/web")
        rules = [each.rule.id for each in decisions if each.rule.topic == "deployment"]
        sets = [each.object for each in self.cluster.all(REPLICA_SETS) if each.name.startswith("web-")]
        active = [each for each in sets if each["spec"]["replicas"]]
        if rules[-1:] == ["deployment.scaling-unresolved"] and active:
            replicas = active[0]["metadata"]["annotations"]["deployment.kubernetes.io/desired-replicas"]
            self.kubectl(f"scale deployment web --replicas={replicas}")

    def assert_convergence(self):
        deadline = self.cluster.sim.clock.now() + RECOVERY_SECONDS_MAX
        self.wait(20)
        while violations(self.cluster) and self.cluster.sim.clock.now() < deadline:
            self.sync_stalled_stateful_set()
            self.undo_unresolved_scaling()
            self.wait(50)
        found = violations(self.cluster)
        assert not found, "\n".join([*found, self.world.story()])
        self.world.check()

    def teardown(self):
        if self.world is None:
            return
        try:
            if sys.exception() is None:
                self.repair()
                self.assert_convergence()
        finally:
            self.world.close()


@pytest.mark.property
def test_a_repaired_cluster_converges():
    phases = [Phase.generate, Phase.shrink] if SEED else [Phase.generate]  # Shrinking takes minutes.
    run_state_machine(
        ClusterMachine, max_examples=25, phases=phases, stateful_step_count=20, report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
    )  # fmt: skip


def test_a_stateful_set_that_waited_for_a_stale_pvc_converges_after_its_next_sync():
    spec = selected("db", volumeClaimTemplates=[CLAIM], persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"})
    machine = ClusterMachine()
    machine.start_with(0, [made("apps/v1", "StatefulSet", "db", spec)])
    with closing(machine.world):
        machine.wait(4)
        machine.scale(0, replicas=0, pause=0)
        machine.scale(0, replicas=1, pause=60)
        assert "StatefulSet db has 0 Pods instead of 1" in violations(machine.cluster)
        machine.assert_convergence()


def test_a_deployment_that_switches_to_recreate_while_it_is_scaled_converges_after_the_remedy():
    machine = ClusterMachine()
    machine.start_with(0, [made("apps/v1", "Deployment", "web", selected("web", replicas=4, minReadySeconds=10))])
    with closing(machine.world):
        machine.wait(20)
        machine.kubectl("rollout restart deployment/web", pause=1)
        spec = '{"replicas": 1, "strategy": {"type": "Recreate", "rollingUpdate": null}}'
        machine.kubectl(f"""patch deployment web -p '{{"spec": {spec}}}'""", pause=60)
        assert "Deployment web has replicas 5 instead of 1" in violations(machine.cluster)
        machine.assert_convergence()
