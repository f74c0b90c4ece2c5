"""What the live figures must show, read from the cluster's hosts, its network and its etcd, without their code."""

import json
from collections import Counter

from kubesim.apiserver.kinds.core.pod_printer import status_column

STATUSES = {"True": "Ready", "False": "NotReady"}
ELECTED = ("scheduler", "controller-manager")


class Truth:
    """A cluster at one moment."""

    def __init__(self, cluster):
        network = cluster.sim.network
        self.seconds = cluster.sim.clock.now()
        self.hosts = {name for name, host in cluster.faults.hosts.items() if host.is_on}
        processes = [each for host in cluster.faults.hosts.values() for each in host.processes.values()]
        self.processes = {each.name for each in processes}
        self.running = {each.name for each in processes if each.is_running}
        if "control-plane" in self.hosts and not network.is_down(cluster.etcd.name):
            self.running.add("etcd")
        self.connected = {name for name in self.running if network.connects(name, "apiserver")}
        self.nodes = stored(cluster, "minions")
        self.pods = stored(cluster, "pods/default")
        self.renewed = {
            kv.key.decode().rpartition("/")[2]: cluster.sim.trace.origins[kv.mod_revision].time_ns / 1e9
            for kv in cluster.etcd.store.current_kvs()
            if kv.key.startswith(b"/registry/leases/kube-node-lease/")
        }

    def check(self, figure, state):
        """Raises an AssertionError if the state of a figure shows anything else."""
        assert {node["name"] for node in state["nodes"]} == set(self.nodes)
        homes = Counter(pod["spec"].get("nodeName") for pod in self.pods.values())
        for node in state["nodes"]:
            name = node["name"]
            assert node["status"] == STATUSES.get(readiness(self.nodes[name]), "Unknown"), name
            assert node["machine"] in self._machine_states(name, shows_agents=figure == "cluster"), name
            assert self._check_pods(node["pods"], name) + node.get("hiddenPods", 0) == homes[name]
        self._check_pods(state.get("unscheduled", ()), None)
        if figure == "cluster":
            assert state.get("unscheduledCount", 0) == homes[None]
            self._check_cluster(state)
        else:
            self._check_node_failure(state)

    def check_overview(self, picture):
        """Raises an AssertionError if the data of the panel and of `top` shows anything else."""
        powered = {key.removeprefix("Node "): node.has_power for key, node in picture.nodes.items()}
        assert powered == {name: name in self.hosts for name in self.nodes}
        for name in (*ELECTED, "etcd"):
            assert {name, "control-plane"}.isdisjoint(picture.whole.off) == (name in self.running), name
        for name in self.nodes:
            if {"apiserver", f"kubelet/{name}"} <= self.running:
                assert picture.nodes[f"Node {name}"].is_cut == (f"kubelet/{name}" not in self.connected), name

    def check_why(self, faults):
        """Raises an AssertionError if `why`, which replays the faults, disagrees about what runs."""
        for name in self.processes:
            stops = [each for each in faults.halts(name) if each.fields["verb"] != "pause"]
            assert bool(stops) == (name not in self.running), name

    def _machine_states(self, name, *, shows_agents):
        if name not in self.hosts:
            return ["powered off"]
        if f"kubelet/{name}" not in self.running:
            return ["kubelet stopped"]
        agents = ("runtime", "kube-proxy") if shows_agents else ()
        working = [f"{agent} stopped" for agent in agents if f"{agent}/{name}" not in self.running] or ["running"]
        if "apiserver" not in self.running:  # Then no message shows whether the link works.
            return [*working, "partitioned"]
        return working if f"kubelet/{name}" in self.connected else ["partitioned"]

    def _check_pods(self, places, node):
        views = list(filter(None, places))
        for view in views:
            pod = self.pods[view["key"].removeprefix("Pod default/")]
            assert pod["spec"].get("nodeName") == node
            assert view["state"] in pod_states(pod), view
        return len(views)

    def _check_cluster(self, state):
        components = state["components"]
        for name in (*ELECTED, "apiserver", "etcd"):
            assert (components[name].get("problem") != "stopped") == (name in self.running), name
        links = {name: components[name]["link"] for name in ELECTED}
        links |= {f"kubelet/{node['name']}": node["link"] for node in state["nodes"]}
        for name, link in links.items():
            assert (link.get("state") != "broken") == (name in self.connected), name
        (card,) = (each for each in state["objects"] if each["key"] == "Deployment default/web")
        ready = [name for name, pod in self.pods.items() if name.startswith("web-") and pod_states(pod) == ["ready"]]
        assert card["replicas"]["ready"] == len(ready)

    def _check_node_failure(self, state):
        assert state.get("areControllersStopped", False) == ("controller-manager" not in self.running)
        for node in state["nodes"]:
            if node["name"] in self.renewed:
                assert node["renewed"] == self.renewed[node["name"]], node["name"]
            if node["name"] not in self.hosts:
                assert all(pod["state"] == "stopped" for pod in node["containers"] if pod)


def stored(cluster, directory):
    prefix = f"/registry/{directory}/".encode()
    objects = [json.loads(kv.value) for kv in cluster.etcd.store.current_kvs() if kv.key.startswith(prefix)]
    return {each["metadata"]["name"]: each for each in objects}


def readiness(obj):
    return next((each["status"] for each in obj["status"].get("conditions", ()) if each["type"] == "Ready"), None)


def pod_states(pod):
    """The states that agree with `kubectl get pods`."""
    if "deletionTimestamp" in pod["metadata"]:
        return ["terminating"]
    if readiness(pod) == "True":
        return ["ready"]
    return {
        "Pending": ["starting"],
        "ContainerCreating": ["starting"],
        "Running": ["starting", "notReady"],
        "Completed": ["completed"],
    }.get(status_column(pod), ["stopped"])
