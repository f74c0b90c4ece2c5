"""What-if questions about existing workloads: a node is drained or fails, or a workload is scaled."""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from itertools import islice

from msgspec.structs import replace

from kubesim.api.errors import ApiError
from kubesim.api.meta import controller_of
from kubesim.api.resources import DEPLOYMENTS, NODES, REPLICA_SETS, STATEFUL_SETS
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.flags.configuration import NodeLifecycleConfiguration
from kubesim.flags.delays import extra_delays
from kubesim.kubectl import KubectlError
from kubesim.phrases import pluralize
from kubesim.scenario import Loaded
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.testing.applications.model.disruptions import Blocked, crashed, drain_nodes
from kubesim.testing.applications.model.workloads import Workload, current, desired_replicas, workload_of
from kubesim.testing.what_if.answer import Answer, Move
from kubesim.testing.what_if.baseline import (
    describe_powered_off,
    has_application,
    has_changing_pods,
    missing_pods,
    pods_not_running,
)
from kubesim.testing.what_if.tracker import PodSnapshot, Tracker, pods_of

RETRY_SECONDS = 5.0  # The same as in kubectl drain.
SCALABLE = {"deployment": DEPLOYMENTS, "statefulset": STATEFUL_SETS, "replicaset": REPLICA_SETS}
SHORT = {"deploy": "deployment", "deployments": "deployment", "sts": "statefulset", "statefulsets": "statefulset",
         "rs": "replicaset", "replicasets": "replicaset"}  # fmt: skip


async def drain(cluster: SimCluster, nodes: tuple[str, ...], seconds: float) -> Answer:
    """Like `kubectl drain --ignore-daemonsets --force`: cordons, evicts, and retries evictions that a PDB blocks."""
    check_nodes(cluster, nodes)
    not_running = pods_not_running(cluster)
    is_empty = not has_application(cluster)
    tracker = Tracker(cluster)
    result = await drain_nodes(cluster, nodes, seconds)
    await wait_for_pods(cluster, max(seconds - tracker.seconds, RETRY_SECONDS))
    staying = sum(pod.node in nodes and not needs_eviction(pod) for pod in pods_of(cluster))
    notes = describe_powered_off(cluster)
    if staying:
        notes.append(describe_staying(staying))
    if result.error and all(each.seconds is not None for each in result.blocked):
        notes.append(f"the drain did not finish: {result.error}")
    moves = with_missing_replacements(cluster, tracker)
    return Answer(f"drain {' '.join(nodes)}", moves, result.blocked, tuple(notes), not_running, is_empty)


def with_missing_replacements(cluster: SimCluster, tracker: Tracker) -> tuple[Move, ...]:
    """Marks the Pods whose replacement is rejected or not yet created, or whose Job has failed."""
    moves = tracker.moves()
    problems = {each.owner: {"state": each.state, "why": each.why} for each in missing_pods(cluster)}
    for each in cluster.all(STATEFUL_SETS):
        if each.object["status"].get("replicas", 0) < desired_replicas(each.object):
            why = "its StatefulSet creates the replacement only when the earlier Pods are available"
            problems.setdefault(f"{each.namespace}/StatefulSet/{each.name}", {"state": "Pending", "why": why})
    problems |= {job: {"state": "Failed", "why": message} for job, message in tracker.failed_jobs.items()}
    return tuple(move if move.successor else replace(move, **problems.get(move.owner, {})) for move in moves)


def needs_eviction(pod: PodSnapshot) -> bool:
    """Whether a drain evicts a Pod. DaemonSet Pods would be recreated, and mirror Pods cannot be evicted."""
    owner = controller_of(pod.object)
    return not pod.is_mirror and (owner is None or owner["kind"] != "DaemonSet")


def describe_staying(count: int) -> str:
    """The note about the Pods that are not evicted."""
    return "1 DaemonSet or static Pod stays" if count == 1 else f"{count} DaemonSet or static Pods stay"


async def crash(cluster: SimCluster, nodes: tuple[str, ...], seconds: float) -> Answer:
    """Powers off nodes without notifying the control plane."""
    check_nodes(cluster, nodes)
    not_running = pods_not_running(cluster)
    is_empty = not has_application(cluster)
    notes = describe_powered_off(cluster)
    tracker = Tracker(cluster)
    with crashed(cluster, nodes):
        await cluster.run_for(seconds)
        await wait_until_settled(cluster, RETRY_SECONDS)
        moves = with_missing_replacements(cluster, tracker)
    moved = {move.pod for move in moves}
    staying = [pod for pod in tracker.before.values() if pod.node in nodes and pod.key not in moved]
    why = f"still bound to the failed node after {seconds:g} s and not replaced; see its tolerations, or increase --for"
    stranded = tuple(
        Move(pod.owner, pod.key, pod.node, state="Unknown", why=why)
        for pod in staying
        if needs_eviction(pod) and not pod.is_leaving
    )
    tolerating = sum(not needs_eviction(pod) for pod in staying)
    failed_nodes = "the failed node" if len(set(nodes)) == 1 else "the failed nodes"
    if tolerating:
        notes.append(f"{describe_staying(tolerating)} on {failed_nodes}")
    if stranded and cluster.extra_config.controller_manager.node_lifecycle != NodeLifecycleConfiguration():
        notes.append("the node controller has custom flags, which can delay or prevent evictions")
    if stranded and 2 * len(set(nodes)) > len(cluster.all(NODES)):
        notes.append("when most nodes fail, the node controller can stop evicting Pods, whatever their tolerations")
    return Answer(f"crash {' '.join(nodes)}", moves + stranded, (), tuple(notes), not_running, is_empty)


async def scale(cluster: SimCluster, target: str, replicas: int, namespace: str, seconds: float) -> Answer:
    """Scales a workload."""
    kind, _, name = target.partition("/")
    row = SCALABLE.get(SHORT.get(kind.lower(), kind.lower()))
    if row is None or not name:
        raise WhatIfError(f'"{target}" cannot be scaled; write deployment/NAME, statefulset/NAME or replicaset/NAME')
    if cluster.get(row, f"{namespace}/{name}") is None:
        raise WhatIfError(f'{row.plural}.{row.group} "{name}" not found in the namespace "{namespace}"')
    not_running = pods_not_running(cluster)
    tracker = Tracker(cluster)
    try:
        await cluster.kubectl.run(f"scale {row.singular}/{name} --replicas={replicas} -n {namespace}")
    except (ApiError, KubectlError) as error:
        raise WhatIfError(str(error)) from None
    await wait_for_pods(cluster, seconds)
    blocked = tuple(islice(scaling_problems(cluster, Workload(row.kind, namespace, name), replicas), 1))
    moves = tracker.moves()
    is_empty = not moves and not blocked and not cluster.pods(name)
    return Answer(
        f"scale {target} to {replicas}", moves, blocked, tuple(describe_powered_off(cluster)), not_running, is_empty
    )


def scaling_problems(cluster: SimCluster, workload: Workload, replicas: int) -> Iterator[Blocked]:
    """Why a workload does not have the requested number of Pods."""
    if (actual := desired_replicas(current(cluster, workload))) != replicas:
        yield Blocked(workload.key, f"its HorizontalPodAutoscaler or owner changed the replicas to {actual}", None)
    owners = [f"{workload.namespace}/{workload.kind}/{workload.name}"]
    replica_sets = [each for each in cluster.all(REPLICA_SETS) if workload_of(cluster, each) == workload]
    owners += [f"{each.namespace}/ReplicaSet/{each.name}" for each in replica_sets]
    yield from (Blocked(workload.key, each.why, None) for each in missing_pods(cluster) if each.owner in owners)
    count = sum(pod.owner in owners and not pod.is_leaving for pod in pods_of(cluster))
    sizes = [size for each in replica_sets if (size := desired_replicas(each.object))]
    expected = sum(sizes) if len(sizes) > 1 else replicas  # An unfinished rollout adds its surge.
    if count != expected and workload.kind != "StatefulSet":  # Its moves show the Pod that it waits for.
        yield Blocked(workload.key, f"it has {pluralize(count, 'Pod')} at the time limit; increase --for", None)


def check_nodes(cluster: SimCluster, nodes: tuple[str, ...]) -> None:
    """Raises WhatIfError if a node does not exist."""
    for name in nodes:
        if cluster.get(NODES, name) is None:
            there = ", ".join(node.name for node in cluster.all(NODES))
            raise WhatIfError(f'nodes "{name}" not found; available nodes: {there}')


# The error for an invalid question.


class WhatIfError(Exception):
    """The node or workload does not exist, or the file contains nothing to schedule."""


# -- cluster copy --------------------------------------------------------------------------------------
# Builds a copy of a cluster by running its scenario to the end, and answers a question on that copy.
#
# The copy runs in virtual time in this process: ten minutes take about a second, and the original cluster is not
# changed.

type Question[T] = Callable[[SimCluster], Awaitable[T]]
QUIET_SECONDS = 30.0
CALM_SECONDS_MAX = 600.0


async def ask[T](loaded: Loaded, question: Question[T], seed: int | None = None) -> T:
    """Answers a question on a copy of the cluster, on the running SimLoop."""
    seed = loaded.scenario.spec.seed if seed is None else seed
    async with cluster_of(loaded.scenario, seed, loaded.folder) as cluster:
        await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
        await wait_for_pods(cluster, CALM_SECONDS_MAX)
        return await question(cluster)


async def wait_for_pods(cluster: SimCluster, seconds: float) -> None:
    """Waits until the cluster has settled. It is also idle while a Pod waits for a probe or its grace period."""
    deadline = cluster.sim.clock.now() + seconds
    await wait_until_settled(cluster, seconds)
    while has_changing_pods(cluster) and (remaining := deadline - cluster.sim.clock.now()) >= 1:
        await cluster.run_for(min(RETRY_SECONDS, remaining))
        await wait_until_settled(cluster, max(0, remaining - RETRY_SECONDS))


async def wait_until_settled(cluster: SimCluster, seconds: float) -> None:
    """Waits until the cluster stops changing, with a limit because some clusters never settle."""
    with suppress(NotReachedError):
        quiet_seconds = QUIET_SECONDS + extra_delays(cluster.extra_config).polling
        await cluster.settle(min(quiet_seconds, seconds), timeout_seconds=seconds)
