"""Properties that hold with ideal timing, and fail in a race. test_false_beliefs.py runs each in its own project."""

import asyncio
from typing import ClassVar

from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from kubesim.api.resources import CONFIG_MAPS, PODS
from kubesim.client.informer import Informers
from kubesim.sim import Tasks
from kubesim.testing import ClusterMachine


@given(replicas=st.integers(2, 4), index=st.integers(0, 1))
async def test_deletion_cost(cluster, replicas, index):
    """Scaling down removes the Pod that was just given the lowest deletion cost."""
    await cluster.kubectl(f"create deployment web --image=nginx:1.27 --replicas={replicas}")
    await cluster.run_for(20)
    victim = cluster.pods(owner="web")[index].name
    await cluster.kubectl(f"annotate pod {victim} controller.kubernetes.io/pod-deletion-cost=-100")
    await cluster.kubectl(f"scale deployment/web --replicas={replicas - 1}")
    await cluster.run_for(20)
    assert victim not in [pod.name for pod in cluster.pods(owner="web")]


@given(replicas=st.integers(1, 2))
async def test_network_policy(cluster, replicas):
    """A Pod that is created after its deny-all NetworkPolicy never reaches a server."""
    await cluster.kubectl(f"create deployment web --image=nginx:1.27 --replicas={replicas}")
    await cluster.run_for(30)
    address = cluster.pods(owner="web")[0].object["status"]["podIP"]
    spec = {"podSelector": {"matchLabels": {"run": "client"}}, "policyTypes": ["Egress"]}
    await cluster.apply(
        {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"}, "spec": spec}
    )
    script = f"while true; do wget -q -T 1 -O /dev/null http://{address} && echo ok || echo lost; sleep 0.2; done"
    await cluster.kubectl(f"run client --image=busybox:1.36 -- sh -c '{script}'")
    await cluster.run_for(20)
    assert set((await cluster.client.logs("client")).split()) & {"ok", "lost"} == {"lost"}


@given(replicas=st.integers(1, 2))
async def test_config_map(cluster, replicas):
    """A Pod that is created after a ConfigMap has changed gets the new value."""
    await cluster.kubectl("create configmap conf --from-literal=V=old")
    await cluster.kubectl("create deployment web --image=nginx:1.27 --replicas=0")
    await cluster.kubectl("set env deployment/web --from=configmap/conf")
    await cluster.kubectl("cordon node-2 node-3")
    await cluster.kubectl(f"scale deployment/web --replicas={replicas}")
    await cluster.run_for(30)
    await cluster.kubectl("""patch configmap conf -p '{"data": {"V": "new"}}'""")
    await cluster.kubectl("rollout restart deployment/web")
    await cluster.run_for(30)
    for pod in cluster.pods():
        assert await cluster.kubectl(f"exec {pod.name} -- printenv V") == "new\n"


class Pool:
    """Creates Pods until its cache has as many as each ConfigMap's `size`."""

    def __init__(self, sim, client):
        self.client = client
        self.informers = Informers(sim, client)
        self.changed = asyncio.Event()
        for resource in (CONFIG_MAPS, PODS):
            self.informers.of(resource).add_handler(on_add=lambda _: self.changed.set())

    async def run(self):
        pod = {"metadata": {"generateName": "worker-"}, "spec": {"containers": [{"name": "c", "image": "nginx:1.27"}]}}
        async with Tasks("pool") as tasks:
            tasks.spawn(self.informers.run(), "informers")
            while await self.changed.wait():
                await asyncio.sleep(0.005)
                self.changed.clear()
                sizes = (each.object.get("data", {}).get("size", 0) for each in self.informers.of(CONFIG_MAPS).list())
                for _ in range(len(self.informers.of(PODS).list()), sum(map(int, sizes))):
                    await self.client.create(PODS, pod, "default")


@given(size=st.integers(1, 3))
async def test_own_controller(cluster, size):
    """A controller that counts Pods in its cache creates no more than it needs."""
    cluster.add("pool", lambda client: Pool(cluster.sim, client))
    for name in "ab":
        await cluster.kubectl(f"create configmap {name} --from-literal=size={size}")
        await cluster.run_for(0.05)
    await cluster.run_for(10)
    assert cluster.count("pods") == 2 * size


@settings(max_examples=20, stateful_step_count=4)
class Cordon(ClusterMachine):
    """No Pod is scheduled to a node after it has been cordoned."""

    options: ClassVar = {"nodes": 1}

    @initialize()
    def cordon(self):
        self.kubectl("cordon node-1")

    @rule(name=st.sampled_from("ab"))
    def run(self, name):
        self.kubectl(f"delete pod {name} --ignore-not-found")
        self.kubectl(f"run {name} --image=nginx:1.27")

    @invariant()
    def no_pod_is_bound(self):
        assert not [pod.name for pod in self.cluster.pods() if pod.object["spec"].get("nodeName")]


@settings(max_examples=10, stateful_step_count=2)
class Impatient(ClusterMachine):
    """A Deployment has its ReplicaSet directly after the command."""

    @initialize()
    def create(self):
        self.kubectl("create deployment web --image=nginx:1.27")

    @rule()
    def wait_a_second(self):
        self.wait(1)

    @invariant()
    def has_a_replica_set(self):
        assert self.cluster.count("replicasets") == 1


TestCordon = Cordon.TestCase
TestImpatient = Impatient.TestCase
