"""Builds the scenario of a counterexample, and runs it to verify that it reaches the state of the failed test."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.api import yaml_writer
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.compare.real_cluster.plan import NOT_MARKED, why_not_replayable
from kubesim.defaults import STORAGE_PROVISIONER, Defaults
from kubesim.history.recording.facts import pod_state
from kubesim.history.scenario_writer import scenario_named, with_secrets_notice
from kubesim.kubelet import NodeConfig, default_nodes
from kubesim.scenario import Loaded, load_scenario
from kubesim.scenario.judging.state_facts import ZONE
from kubesim.scenario.loading.fingerprint import fingerprint_of
from kubesim.scenario.running.counterexample import follow_last_instant
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.spec.counterexample import Counterexample
from kubesim.scenario.spec.origin import PYTEST
from kubesim.scenario.spec.schema import ClusterSpec, NodeSpec
from kubesim.sim import run
from kubesim.sim.loop import nanoseconds
from kubesim.system.files import write_private_files
from kubesim.testing.properties.counterexamples.journal import Journal
from kubesim.testing.test_run.cluster import TestedCluster

SCENARIO = "scenario.yaml"
REGION = "topology.kubernetes.io/region"
SAME_OPTIONS = ("behavior", "etcd_members", "apiservers", *Defaults._fields)
CONVERTED_OPTIONS = ("nodes", "seed", "folder", "extra_config", "writes_policy")
CAPACITY_FIELDS = {"cpu": "cpu", "memory": "memory", "pods": "pods", "ephemeral-storage": "disk"}

PodStates = dict[str, tuple[str, str]]


class NoScenarioError(Exception):
    """No scenario repeats the test's run. The message says why."""


class InexpressibleError(NoScenarioError):
    """The test uses a `feature` that scenarios lack, such as `a custom behavior`."""

    def __init__(self, feature: str) -> None:
        super().__init__(feature)
        self.feature = feature

    def __str__(self) -> str:
        return f"a scenario cannot express {self.feature}"


def scenario_files(cluster: TestedCluster, journal: Journal, name: str, found: Counterexample) -> dict[str, str]:
    """The files of a verified scenario, by their relative paths. Raises NoScenarioError."""
    if cluster.custom_components:
        raise NoScenarioError(f"a scenario cannot run the component {cluster.custom_components[0]}")
    if cluster.nodes != journal.first_nodes and "cluster-autoscaler" not in cluster.addons:
        call = "add_node" if any(each not in journal.first_nodes for each in cluster.nodes) else "remove_node"
        raise InexpressibleError(f"{call} (draw the cluster's nodes with the test's argument cluster_options instead)")
    if journal.has_traffic_before_addons:
        raise InexpressibleError("traffic that begins before install_application starts the addon for disks")
    if journal.has_other_writes():
        raise InexpressibleError("writes through cluster.client")
    spec: Object = {
        "title": f'Counterexample to "{found.property}"',
        "replayable": False,
        "replay": {"minNodes": max(len(cluster.nodes), 1)},
        "seed": cluster.sim.chance.seed,
        "cluster": cluster_section(cluster, journal.options),
        "until": journal.now,
        "steps": merged(journal.steps) or [{"say": "The test does not change the cluster."}],
        "counterexample": found.model_dump(by_alias=True, exclude_defaults=True),
    }
    if cluster.clients:
        spec["traffic"] = [journal.traffic_section(each.load) for each in cluster.clients]
    if uses_host_path_storage(cluster):
        spec["replay"]["hostPathStorage"] = True

    def files() -> dict[str, str]:
        return {SCENARIO: yaml_writer.dump(scenario_named(name, spec, PYTEST), width=120), **journal.files}

    with TemporaryDirectory() as directory:
        write_private_files(Path(directory), {path: text.encode() for path, text in files().items()})
        loaded = verified(Path(directory), pod_states(cluster))
        spec["replayable"] = why_not_replayable(loaded) == NOT_MARKED
        spec["counterexample"]["fingerprint"] = fingerprint_of(loaded, spec["seed"])
    return with_secrets_notice(files(), spec, journal.objects)


def uses_host_path_storage(cluster: SimCluster) -> bool:
    """Whether a real cluster needs minikube's StorageClass for the same run."""
    return STORAGE_PROVISIONER in cluster.faults.addons and "network-disk" not in cluster.enabled_addons


def merged(steps: Sequence[Object]) -> list[Object]:
    """Joins the actions of one instant where a step can hold them, because components run between two steps."""
    result: list[Object] = []
    for step in steps:
        last = result[-1] if result else {}
        if last.keys() != {"at", "kubectl"} or last["at"] != step["at"] or step.keys() - {"at", "kubectl", "fault"}:
            result.append(dict(step))
        elif "fault" in step:
            last["fault"] = step["fault"]
        elif isinstance(last["kubectl"], str):
            last["kubectl"] = [last["kubectl"], step["kubectl"]]
        else:
            last["kubectl"].append(step["kubectl"])
    return result


def cluster_section(cluster: TestedCluster, changed: Object | None = None) -> Object:
    """The cluster's options in the form of a scenario. The test has `changed` some of them after the boot."""
    options = cluster.options
    for name, value in options.items():
        if value and name not in (*SAME_OPTIONS, *CONVERTED_OPTIONS):
            raise InexpressibleError(f"the option {name}")
    if not isinstance(cluster.behavior, str):
        raise InexpressibleError("a custom behavior")
    nodes = options.get("nodes", 3)
    if not isinstance(nodes, int):
        nodes = len(nodes) if tuple(nodes) == default_nodes(len(nodes)) else list(map(node_spec, nodes))
    fields = {name: options[name] for name in SAME_OPTIONS if name in options}
    fields |= {"nodes": nodes, "addons": cluster.addons, "extra_config": cluster.extra_config.flags, **(changed or {})}
    return {"nodes": nodes} | ClusterSpec.model_validate(fields).model_dump(by_alias=True, exclude_defaults=True)


def node_spec(node: NodeConfig) -> NodeSpec:
    """A node in the form of a scenario."""
    topology = {label: value for label, value in ((REGION, node.region), (ZONE, node.zone)) if value}
    fields = {
        "name": node.name,
        **{CAPACITY_FIELDS[name]: amount for name, amount in node.capacity.items() if name in CAPACITY_FIELDS},
        "resources": {name: amount for name, amount in node.capacity.items() if name not in CAPACITY_FIELDS},
        "allocatable": node.allocatable or {},
        "labels": {**topology, **node.labels},
        "taints": node.taints,
        "images": node.images,
        "runtime": None if node.runtime == "containerd" else node.runtime,
        "parallelPulls": 1 if node.serialize_image_pulls else node.max_parallel_image_pulls,
    }
    if node.configuration != NodeConfig(node.name).configuration:
        raise NoScenarioError(f"{node.name} has a custom kubelet configuration")
    try:
        return NodeSpec.model_validate(fields)
    except ValueError as error:
        raise InexpressibleError(f"the configuration of {node.name}") from error


def verified(directory: Path, pods: PodStates) -> Loaded:
    """Loads and runs the scenario. It must fail, and have the test's Pods on the same nodes."""
    try:
        loaded = load_scenario(directory / SCENARIO)
        with ThreadPoolExecutor(1) as thread:  # The test's event loop may be running in this thread.
            is_same = thread.submit(run, lambda: reaches(loaded, pods)).result()
    except Exception as error:  # It may be the test's own failure, such as the crash of a component.
        problem = str(error).partition("\n")[0].replace(str(directory), ".")
        raise NoScenarioError(f"the scenario does not run to its end ({problem})") from error
    if not is_same:
        raise NoScenarioError("the test's commands and faults alone lead to another state")
    return loaded


async def reaches(loaded: Loaded, pods: PodStates) -> bool:
    """Whether a run ends in the counterexample's state, with these Pods."""
    played = ScenarioRun(loaded, lambda _: None)
    cluster = played.cluster
    seen: list[PodStates] = []

    async def follow() -> None:
        played.on_step = None
        end_ns = played.origin_ns + nanoseconds(loaded.scenario.spec.until)
        follow_last_instant(cluster.observer, end_ns, lambda _: seen.append(pod_states(cluster)))

    played.on_step = follow
    async with cluster:
        result = await played.play()
    return result.has_failed and pods in seen


def pod_states(cluster: SimCluster) -> PodStates:
    """The node and the state of each Pod."""
    pods = cluster.observer.latest.get("Pod", {})
    return {key: (field(pod.object, "spec.nodeName"), pod_state(pod.object)) for key, pod in pods.items()}
