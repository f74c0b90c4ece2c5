"""The levels of the node controller: which nodes it marks Unknown, and which Pods are then evicted."""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from math import inf
from random import Random
from typing import NamedTuple

from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.api.stored import Object
from kubesim.cluster.readiness import is_ready
from kubesim.presentation.turns.row_turn import AskedRow, Reply, ask, row_turn
from kubesim.presentation.turns.rows import Axis, Lane, Mark, Row
from kubesim.presentation.turns.turn import Turn, require
from kubesim.scenario.drills.situation import (
    LETTERS,
    LevelFunction,
    Situation,
    pod_in_state,
    pod_manifest,
    pod_name,
    pod_row,
    pod_subject,
)
from kubesim.scenario.drills.timeline import GRACE_SECONDS, Action, Span, actions_during, run_timeline, spans_of
from kubesim.sim import NANOSECONDS_PER_SECOND, DecisionRecord, parse_timestamp

STOP_HEARTBEATS = {
    "off": "The node is powered off",
    "kubelet": "The kubelet is stopped; its Pods run",
    "cut": "No network to the control plane; its Pods run",
}
KEEP_HEARTBEATS = {
    "peers": "No network to the other worker nodes",
    "crash": "A container keeps crashing",
    "cordon": "It is cordoned, so it gets no new Pods",
    "proxy": "kube-proxy (Service routing) is stopped",
}
HEARTBEATS_SECONDS = 120
DOT_SECONDS = 4  # Heartbeats that are closer together share a dot.
OUTAGE_SECONDS = 510
UNREACHABLE = "node.kubernetes.io/unreachable"
DEFAULT_TOLERATION_SECONDS = 300


class Fault(NamedTuple):
    """A key of `STOP_HEARTBEATS` or `KEEP_HEARTBEATS`, and when it is active."""

    kind: str
    spans: Sequence[Span]


def _switches(cluster: Situation, kind: str, node: str) -> tuple[Action, Action]:
    """The actions that begin and end a fault."""
    faults = cluster.faults
    if process := {"off": node, "kubelet": f"kubelet/{node}", "proxy": f"kube-proxy/{node}"}.get(kind):
        return lambda: faults.crash(process), lambda: faults.restart(process)
    if kind == "cordon":
        return lambda: cluster.kubectl(f"cordon {node}"), lambda: cluster.kubectl(f"uncordon {node}")
    if kind == "crash":
        pod = pod_in_state(node[-1], "crashing", node=node)
        return lambda: cluster.apply(pod), lambda: cluster.client.delete(PODS, pod_name(node[-1]), "default")
    peers = [each.name for each in cluster.nodes if each.name != node] if kind == "peers" else ["control-plane"]

    def partition() -> None:
        for peer in peers:
            faults.partition(node, peer)

    def repair() -> None:
        for peer in peers:
            faults.repair(node, peer)

    return partition, repair


def _length(span: tuple[float, float]) -> str:
    """The length of a span, rounded to 10 s."""
    return f"{round(span[1] - span[0], -1):.0f} s"


def _lengths(spans: Sequence[Span]) -> str:
    return "for " + ", and later again for ".join(map(_length, spans))


# -- Heartbeats ----------------------------------------------------------------------------------------


async def heartbeats(rng: Random, seed: int) -> Turn:
    """Four nodes have a fault each. A fifth stays healthy, so that the controller never sees all nodes fail."""
    faults = {f"node-{number}": fault for number, fault in enumerate(_some_faults(rng), 1)}
    beats: dict[str, set[float]] = {node: set() for node in faults}
    unknown: dict[str, list[bool]] = {node: [] for node in faults}
    async with Situation(5, seed=seed) as cluster:
        await cluster.run_for(20)
        zero = cluster.sim.clock.unix_seconds()

        def sample() -> None:
            for node in faults:
                lease = cluster.existing(LEASES, f"kube-node-lease/{node}")
                beats[node].add(parse_timestamp(lease["spec"]["renewTime"]) - zero)
                unknown[node].append(not is_ready(cluster.existing(NODES, node)))

        actions = [
            action
            for node, (kind, spans) in faults.items()
            for action in actions_during(spans, *_switches(cluster, kind, node), HEARTBEATS_SECONDS)
        ]
        await run_timeline(cluster, actions, HEARTBEATS_SECONDS, sample)
    rows = [_node_row(cluster, node, faults[node], sorted(beats[node]), spans_of(unknown[node])) for node in faults]
    grace = Mark("span", 0, 0, GRACE_SECONDS, f"grace period: {GRACE_SECONDS} s")
    head = Row("head", "Node controller", [Lane(1, [grace])], says=f"its grace period is {GRACE_SECONDS} s")
    axis = Axis(HEARTBEATS_SECONDS, [(at, f"{at} s") for at in range(0, HEARTBEATS_SECONDS + 1, 30)])
    return row_turn(head, rows, axis, [Mark("beat", text="a heartbeat, shown after your answer")])


def _some_faults(rng: Random) -> list[Fault]:
    def long() -> list[Span]:
        start = rng.choice([10, 20, 30])
        return [(start, min(HEARTBEATS_SECONDS, start + rng.choice([80, 90, 120])))]

    def short() -> list[Span]:
        start = rng.choice([10, 30, 50, 70])
        return rng.choice([[(start, start + rng.choice([20, 30]))], [(10, 40), (70, 100)], [(15, 45), (80, 110)]])

    faults = [Fault(kind, long()) for kind in rng.sample(list(STOP_HEARTBEATS), rng.choice([1, 2, 2, 3]))]
    harmless = [Fault(rng.choice(["off", "kubelet"]), short())]
    harmless += [Fault(kind, long()) for kind in rng.sample(list(KEEP_HEARTBEATS), 2)]
    faults += rng.sample(harmless, 4 - len(faults))
    rng.shuffle(faults)
    return faults


def _node_row(cluster: Situation, node: str, fault: Fault, beats: list[float], unknown: list[Span]) -> AskedRow:
    gap = round(max(later - earlier for earlier, later in pairwise([*beats, HEARTBEATS_SECONDS])))
    require(abs(gap - GRACE_SECONDS) >= 8, "a gap between heartbeats is close to the grace period")
    marked = cluster.decided(f"Node {node}", "node.heartbeat.grace-period-expired")
    require(bool(marked) == bool(unknown), "a node is not ready for another reason")
    require(all(each.values["grace_seconds"] == GRACE_SECONDS for each in marked), "the grace period is another one")
    dots = [at for earlier, at in pairwise([-inf, *beats]) if at >= 0 and at - earlier >= DOT_SECONDS]
    text = (STOP_HEARTBEATS | KEEP_HEARTBEATS)[fault.kind]
    marks = [
        Mark("text", text=text),
        *(Mark("band", 1, *span, _length(span), "waiting") for span in fault.spans),
        *(Mark("band", 2, *span, "Unknown", "unknown", "solid", node) for span in unknown),
        *(Mark("beat", 2, round(at, 1), after=node) for at in dots),
    ]
    if marked:
        reason = (
            f"The node controller marked {node} Ready=Unknown, because it had received no heartbeat for the grace "
            f"period of {marked[0].values['grace_seconds']:g} s."
        )
        if beats[-1] > unknown[0][0]:
            reason += " It is Ready again only when its kubelet also reports the node's status."
        reply = Reply(f"{node} is marked Unknown.", reason)
    elif gap < 15:
        reason = "Its kubelet still sent a heartbeat to the API server every 10 s."
        reason += " Heartbeats do not go through kube-proxy." if fault.kind == "proxy" else ""
        reply = Reply(f"{node} stays Ready.", reason)
    else:
        reason = f"Its longest time without a heartbeat was {gap} s. Each heartbeat restarts the grace period."
        reply = Reply(f"{node} stays Ready.", reason)
    row = Row(node, node, [Lane(3, marks)], says=f"{text}. This lasts {_lengths(fault.spans)}")
    return ask(row, ["Leave Ready", "Mark Unknown"], "Mark Unknown" if marked else "Leave Ready", reply)


# -- A node that comes back ----------------------------------------------------------------------------


class TolerantPod(NamedTuple):
    """A Pod on the node that fails."""

    letter: str
    seconds: int | None  # For how long it tolerates the taint; None for ever.
    has_pdb: bool


async def outage(rng: Random, seed: int) -> Turn:
    """One node fails once or twice. Its four Pods tolerate the taint for different times."""
    kind = rng.choice(["off", "cut"])
    outages: list[Span] = []
    for length in rng.choice([[140], [200], [320], [380], [140, 140], [200, 140], [140, 200], [200, 200]]):
        start = outages[-1][1] + 40 if outages else 20
        outages.append((start, start + length))
    limits = rng.sample([30, 60, 120, 180, DEFAULT_TOLERATION_SECONDS, DEFAULT_TOLERATION_SECONDS, None], 4)
    pods = [TolerantPod(letter, limit, rng.random() < 0.25) for letter, limit in zip(LETTERS, limits, strict=False)]
    tainted: list[bool] = []
    async with Situation(3, seed=seed) as cluster:
        for pod in pods:
            name = pod_name(pod.letter)
            await cluster.apply(pod_manifest(pod.letter, "node-1", {"app": name}, tolerations=_tolerations(pod)))
            if pod.has_pdb:
                await cluster.kubectl(f"create pdb {name} --selector=app={name} --min-available=1")
        await cluster.run_for(10)
        zero_ns = cluster.sim.clock.now_ns()

        def sample() -> None:
            taints = cluster.existing(NODES, "node-1")["spec"].get("taints") or ()
            tainted.append(any((each["key"], each["effect"]) == (UNREACHABLE, "NoExecute") for each in taints))

        actions = actions_during(outages, *_switches(cluster, kind, "node-1"), OUTAGE_SECONDS)
        await run_timeline(cluster, actions, OUTAGE_SECONDS, sample)
    taints = spans_of(tainted)
    require(len(taints) == len(outages), "an outage does not have exactly one taint")
    axis = Axis(OUTAGE_SECONDS, [(at, f"{at} s") for at in range(0, OUTAGE_SECONDS, 120)], gutter=6)
    legend = [
        Mark("band", text="the taint unreachable:NoExecute", tone="unknown", style="solid"),
        Mark("band", text="a canceled timer", tone="running"),
        Mark("band", text="an expired timer", tone="failed"),
        Mark("cross", text="the eviction"),
    ]
    rows = [_tolerant_row(cluster, pod, taints, zero_ns) for pod in pods]
    return row_turn(_outage_head(Fault(kind, outages), taints), rows, axis, legend)


def _tolerations(pod: TolerantPod) -> list[Object]:
    if pod.seconds == DEFAULT_TOLERATION_SECONDS:
        return []  # The API server adds it.
    toleration: Object = {"key": UNREACHABLE, "operator": "Exists", "effect": "NoExecute"}
    return [toleration | {"tolerationSeconds": pod.seconds} if pod.seconds else toleration]


def _outage_head(fault: Fault, taints: Sequence[Span]) -> Row:
    marks = [
        *(Mark("band", 0, *span, _length(span), "waiting") for span in fault.spans),
        *(Mark("band", 1, *span, _length(span), "unknown", "solid") for span in taints),
    ]
    if fault.kind == "off":
        label, state, note = "powered off", "powered off", "Its containers stop."
    else:
        label, state, note = "no network", "cut off from the control plane", "Its containers still run."
    says = f"It is {state} {_lengths(fault.spans)}. It has the taint {_lengths(taints)}"
    return Row("head", "node-1", [Lane(2, marks, [label, "tainted"])], [note], says=says)


def _tolerant_row(cluster: Situation, pod: TolerantPod, taints: Sequence[Span], zero_ns: int) -> AskedRow:
    letter, limit, has_pdb = pod
    require(all(abs(end - start - (limit or 0)) >= 10 for start, end in taints), "a toleration ends with the taint")
    records = cluster.decided(pod_subject(letter), "taint-eviction.")
    evicted = next((each for each in records if each.rule.id.endswith("toleration-expired")), None)
    ends = round((evicted.time_ns - zero_ns) / NANOSECONDS_PER_SECOND, 1) if evicted else OUTAGE_SECONDS
    marks = [Mark("shade", 0, *span, tone="unknown") for span in taints]
    for start, end in taints:
        if limit and start < ends:
            timer = (start, min(end, ends))
            fits = timer[1] - start > 70
            text = _length(timer) if fits else ""
            marks.append(Mark("band", 0, *timer, text, "failed" if ends < end else "running", after=letter))
            if not fits:
                marks.append(Mark("text", 0, timer[1] + 25, text=_length(timer), after=letter))
    if evicted:
        marks.append(Mark("cross", 0, ends, after=letter))
        reply = Reply(f"Pod {letter} is evicted.", _reason_for_eviction(pod, evicted))
    else:
        kept = next(each for each in records if each.rule.id.endswith("taint-removed" if limit else "node-failure"))
        reply = Reply(f"Pod {letter} stays.", _reason_for_staying(pod, kept, taints))
    toleration = f"toleration: **{limit} s**" if limit else "toleration: **no limit**"
    note = "has a PDB" if has_pdb else "the default" if limit == DEFAULT_TOLERATION_SECONDS else ""
    row = pod_row(letter, "ready", [Lane(1, marks)], toleration, note)
    return ask(row, ["Keep", "Evict"], "Evict" if evicted else "Keep", reply)


def _reason_for_eviction(pod: TolerantPod, record: DecisionRecord) -> str:
    """The toleration is in seconds, as in the figure."""
    reason = (
        f"The taint eviction controller deleted Pod {pod.letter}, because {record.values['node']} had the taint "
        f"unreachable:NoExecute and the Pod's toleration of {record.values['seconds']} s had expired."
    )
    return f"{reason} PodDisruptionBudgets do not apply to this deletion." if pod.has_pdb else reason


def _reason_for_staying(pod: TolerantPod, record: DecisionRecord, taints: Sequence[Span]) -> str:
    node = record.values["node"]
    if pod.seconds is None:
        return (
            f"The taint eviction controller does not evict Pod {pod.letter} from {node}, because the Pod tolerates the "
            "unreachable taint without a time limit."
        )
    longest = max(taints, key=lambda span: span[1] - span[0])
    reason = (
        f"{node} no longer has a NoExecute taint, so the timer of Pod {pod.letter} is canceled. "
        f"The timer reached only {_length(longest)} of {pod.seconds} s."
    )
    return f"{reason} It started from 0 with each taint." if len(taints) > 1 else reason


LEVELS: Mapping[str, LevelFunction] = {"heartbeats": heartbeats, "outage": outage}
