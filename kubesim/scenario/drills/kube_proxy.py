"""The levels of kube-proxy: which Pods are in the rules of node-1 for a Service."""

from collections.abc import Mapping, Sequence
from functools import partial
from random import Random
from typing import NamedTuple

from kubesim.api.resources import ENDPOINT_SLICES, PODS
from kubesim.api.stored import Object
from kubesim.api.traffic import CLIENT_REQUEST, PROGRAM_REQUEST, PROXY_RULES, LazyPaths
from kubesim.cluster.readiness import is_ready
from kubesim.presentation.turns.row_turn import AskedRow, Reply, ask, row_turn
from kubesim.presentation.turns.rows import Axis, Lane, Mark, PodState, Row, Words
from kubesim.presentation.turns.turn import Turn, require
from kubesim.scenario.drills.situation import (
    CRASHING_NOTE,
    LETTERS,
    PROBE,
    SELECTOR,
    LevelFunction,
    Situation,
    label_chips,
    missing_labels,
    pod_in_state,
    pod_manifest,
    pod_name,
    pod_row,
    some_labels,
)
from kubesim.scenario.drills.timeline import GRACE_SECONDS, Span, actions_during, run_timeline, spans_of
from kubesim.sim.trace import Record
from kubesim.why.network.packet import trace_packet

FORWARD, LEAVE_OUT = BUTTONS = ("Forward", "Leave out")
CONNECTIONS = 60


class ServiceRules:
    """Follows the recorded rules of node-1 for Service web."""

    def __init__(self, cluster: Situation) -> None:
        self._cluster = cluster
        self._tables: dict[str, dict[str, str]] = {}  # By node. The nodes that are up to date share the table "".
        cluster.sim.trace.enable_details([PROXY_RULES, CLIENT_REQUEST, PROGRAM_REQUEST])
        cluster.sim.trace.subscribe(self._observe)

    def _observe(self, record: Record) -> None:
        if record.event != PROXY_RULES:
            return
        node = record.fields.get("node", "")
        services = record.fields["services"]
        if services is None:
            self._tables.pop(node, None)
        elif "default/web" in services:
            self._tables[node] = {pod[-1].upper(): address for address, pod in services["default/web"]["endpoints"]}

    def addresses(self) -> Mapping[str, str]:
        """The letter of each Pod in the rules → its address."""
        return self._tables.get("node-1", self._tables.get("", {}))

    async def connect(self) -> dict[str, bool]:
        """Checks the rules with connections. Returns the letter of each Pod in them → whether it responds."""
        addresses = self.addresses()
        require(addresses, "the Service has no endpoints")
        responds = {}
        for _ in range(CONNECTIONS):
            paths: LazyPaths = []
            packet = await trace_packet(self._cluster, "node-1", "web", paths=paths)
            responds[paths[-1]().target] = packet.arrived
        require(set(responds) == set(addresses.values()), "the connections do not reach the Pods in the rules")
        return {letter: responds[address] for letter, address in addresses.items()}


def _service(selector: Mapping[str, str]) -> Object:
    spec = {"selector": dict(selector), "ports": [{"port": 80}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec}


# -- Endpoints -----------------------------------------------------------------------------------------

NOT_ENDPOINTS = (  # The state, whether the labels match, and the namespace.
    ("unready", True, "default"),
    ("terminating", True, "default"),
    ("crashing", True, "default"),
    ("ready", False, "default"),
    ("ready", False, "default"),
    ("ready", True, "shop"),
)


class Candidate(NamedTuple):
    """A Pod that the Service may select."""

    letter: str
    state: str
    labels: dict[str, str]
    namespace: str


async def endpoints(rng: Random, seed: int) -> Turn:
    """Five Pods differ in their labels, namespaces and states. At least one is a ready endpoint."""
    cases = [("ready", True, "default")] * rng.choice([1, 2, 2, 3])
    cases += rng.sample(NOT_ENDPOINTS, len(LETTERS) - len(cases))
    rng.shuffle(cases)
    pods = [
        Candidate(letter, state, some_labels(rng, matches=matches), namespace)
        for letter, (state, matches, namespace) in zip(LETTERS, cases, strict=True)
    ]
    async with Situation(2, seed=seed) as cluster:
        rules = ServiceRules(cluster)
        await cluster.kubectl("create namespace shop")
        await cluster.run_for(1)
        manifests = (pod_in_state(pod.letter, pod.state, labels=pod.labels, namespace=pod.namespace) for pod in pods)
        await cluster.apply(_service(SELECTOR), *manifests)
        await cluster.run_for(110)
        for pod in pods:
            if pod.state == "terminating":
                await cluster.client.delete(PODS, pod_name(pod.letter), "default")
        await cluster.run_for(3)
        statuses = [await cluster.pod_status(pod.letter, pod.namespace) for pod in pods]
        in_rules = await rules.connect()
        slices = [each.object for each in cluster.all(ENDPOINT_SLICES) if each.name.startswith("web-")]
    listed = {each["targetRef"]["name"]: each["conditions"] for part in slices for each in part["endpoints"]}
    rows = []
    for pod, (status, symbol) in zip(pods, statuses, strict=True):
        require(status != "Error", "a status lasts only a moment")
        note = CRASHING_NOTE if pod.state == "crashing" else ""
        row = pod_row(pod.letter, symbol, [label_chips(pod.labels), _namespace(pod.namespace)], f"**{status}**", note)
        is_in = pod.letter in in_rules
        heading = f"Pod {pod.letter} gets {'' if is_in else 'no '}new connections."
        reply = Reply(heading, _endpoint_reason(pod, listed.get(pod_name(pod.letter))))
        rows.append(ask(row, BUTTONS, FORWARD if is_in else LEAVE_OUT, reply))
    return row_turn(Row("head", "Service web", [label_chips(SELECTOR, "selector"), _namespace("default")]), rows)


def _namespace(name: str) -> Words:
    return Words([name], "namespace", is_narrow=True)


def _endpoint_reason(pod: Candidate, conditions: Object | None) -> str:
    if conditions is None:
        if missing := missing_labels(pod.labels):
            return f"It is not in the EndpointSlice, because it lacks the label {missing}."
        return "It is not in the EndpointSlice, because a Service selects only Pods in its own namespace."
    if conditions["ready"]:
        return "It has every label of the selector and is ready, so the EndpointSlice lists it as ready."
    if conditions["terminating"]:
        return "It still runs, but the EndpointSlice lists it as terminating. kube-proxy uses the ready Pods instead."
    return "It has every label of the selector, but the EndpointSlice lists it as not ready."


# -- Out-of-date rules ---------------------------------------------------------------------------------

NOW = 120  # The last second of the figure.
DISCONNECTS = (None, (50, NOW), (60, NOW), (70, NOW), (100, NOW), (15, 60), (15, 70), (60, 105))
TONES = {"ready": "running", "not ready": "quiet", "node off": "failed"}
CONNECTED_TONE = "pod-2"


class Change(NamedTuple):
    """What happens to a Pod."""

    before: str
    after: str
    symbol: PodState
    sentence: str  # The change as the API server stores it.


STARTS = Change("not ready", "ready", "ready", "The Pod became ready")
FAILS = Change("ready", "not ready", "starting", "The Pod became not ready")
DELETED = Change("ready", "deleted", "terminating", "The Pod was deleted")
NODE_OFF = Change("ready", "node off", "stopped", "The node controller marked the Pod not ready after the grace period")


class ChangingPod(NamedTuple):
    """A Pod on a separate node, which changes once."""

    letter: str
    change: Change
    at: int


async def stale_rules(rng: Random, seed: int) -> Turn:
    """Four Pods change in two minutes, during which kube-proxy may be disconnected from the API server."""
    cut = rng.choice(DISCONNECTS)
    changes = rng.sample([STARTS, STARTS, FAILS, DELETED, NODE_OFF, NODE_OFF], 4)
    pods = [ChangingPod(LETTERS[index], change, rng.choice([25, 35, 85, 90])) for index, change in enumerate(changes)]
    _require_clear_times(pods, cut)
    history: list[Mapping[str, str]] = []
    async with Situation(6, seed=seed) as cluster:
        rules = ServiceRules(cluster)
        faults = cluster.faults
        await cluster.apply(_service({"app": "web"}))
        link = ("kube-proxy/node-1", "apiserver")
        disconnect = partial(faults.partition, *link)
        reconnect = partial(faults.repair, *link)
        actions = actions_during([cut] if cut else [], disconnect, reconnect, NOW)
        for number, (letter, change, at) in enumerate(pods, 2):
            node = f"node-{number}"
            since_start = f"{at + 8}s"  # The container starts about 8 s before the figure.
            behavior = {STARTS: {"readyAfter": since_start}, FAILS: {"readyFor": since_start}}.get(change)
            await cluster.apply(pod_manifest(letter, node, behavior=behavior, container={"readinessProbe": PROBE}))
            if change is DELETED:
                actions.append((at, partial(cluster.client.delete, PODS, pod_name(letter), "default")))
            elif change is NODE_OFF:
                actions.append((at, partial(faults.crash, node)))
        await cluster.run_for(10)
        await run_timeline(cluster, actions, NOW, lambda: history.append(rules.addresses()))
        responds = await rules.connect()
        ready = {each.name for each in cluster.all(PODS) if is_ready(each.object)}
    rows = []
    for pod in pods:
        is_in = pod.letter in responds
        reason = _stale_reason(pod, cut, is_in=is_in, is_listed=pod_name(pod.letter) in ready)
        if is_in and not responds[pod.letter]:
            reason += " Connections to this Pod fail."
        reply = Reply(f"Pod {pod.letter} is {'' if is_in else 'not '}in the rules.", reason)
        in_rules = spans_of([pod.letter in each for each in history])
        rows.append(_changing_row(pod, cut, in_rules, FORWARD if is_in else LEAVE_OUT, reply))
    axis = Axis(NOW, [(0, "120 s ago"), (30, "90"), (60, "60"), (90, "30"), (NOW, "now")], has_lines=True)
    legend = [
        Mark("band", text="connected to the API server", tone=CONNECTED_TONE),
        Mark("band", text="disconnected", tone="waiting"),
        Mark("band", text="your rule, shown after your answer", tone="accent", style="solid"),
    ]
    return row_turn(_connection_row(cut), rows, axis, legend)


def _require_clear_times(pods: Sequence[ChangingPod], cut: Span | None) -> None:
    require(len({(pod.change, pod.at) for pod in pods}) == len(pods), "two rows are equal")
    last_update = cut[0] if cut and cut[1] == NOW else NOW
    for _, change, at in pods:
        require(all(abs(at - edge) >= 10 for edge in cut or ()), "a change is close to a disconnect")
        is_clear = change is not NODE_OFF or abs(at + GRACE_SECONDS - last_update) >= 10
        require(is_clear, "a grace period ends close to the last update")


def _stale_reason(pod: ChangingPod, cut: Span | None, *, is_in: bool, is_listed: bool) -> str:
    """`is_listed` says whether the API server has the Pod as ready."""
    _, change, at = pod
    if change is NODE_OFF and is_in and cut and cut[0] < at and cut[1] == NOW:
        return "kube-proxy was disconnected before the node was powered off, so it still has the old rules."
    if is_in != is_listed:
        return f"{change.sentence}. kube-proxy was already disconnected, so it still has the old rules."
    if change is NODE_OFF and is_in:
        return "The API server still lists the Pod as ready, because the grace period of its node has not expired."
    when = ""
    if cut and change is not NODE_OFF and at < cut[1]:
        when = " before it was disconnected" if at < cut[0] else " when it reconnected"
    return f"{change.sentence}, and kube-proxy received that change{when}."


def _changing_row(pod: ChangingPod, cut: Span | None, in_rules: Sequence[Span], right: str, reply: Reply) -> AskedRow:
    letter, change, at = pod
    marks = [Mark("shade", 0, *cut, tone="waiting")] if cut else []
    track = 0
    says = f"{change.before} until {NOW - at} s ago, then {change.after}"
    if change is NODE_OFF:
        ends = at + GRACE_SECONDS
        marks.append(Mark("span", 0, at, min(NOW, ends), "grace period", style="open" if ends > NOW else ""))
        track = 1
        says += f" (the grace period is {GRACE_SECONDS} s)"
    marks.append(Mark("band", track, 0, at, change.before, TONES[change.before]))
    if change is DELETED:
        marks.append(Mark("text", track, at + 1.5, text=change.after, tone="failed"))
    else:
        marks.append(Mark("band", track, at, NOW, change.after, TONES[change.after]))
    for start, end in in_rules:
        text = "in the rules" if end - start > 24 else ""
        marks.append(Mark("band", track + 1, start, end, text, "accent", "solid", letter))
    return ask(pod_row(letter, change.symbol, [Lane(track + 2, marks)], says=says), BUTTONS, right, reply)


def _connection_row(cut: Span | None) -> Row:
    connected = [(0, cut[0]), (cut[1], NOW)] if cut else [(0, NOW)]
    marks = [
        Mark("band", 0, start, end, "connected" if end - start > 25 else "", CONNECTED_TONE)
        for start, end in connected
        if start < end
    ]
    says = "always connected to the API server"
    if cut:
        start, end = cut
        marks.append(Mark("band", 0, start, end, "disconnected" if end - start > 35 else "", "waiting"))
        until = "now" if end == NOW else f"{NOW - end} s ago"
        says = f"disconnected from the API server from {NOW - start} s ago until {until}"
    return Row("head", "kube-proxy", [Lane(1, marks)], ["on node-1"], says=says)


LEVELS: Mapping[str, LevelFunction] = {"endpoints": endpoints, "stale_rules": stale_rules}
