"""The inside of the nodes: each kubelet's heartbeat, probes, waits and decisions.

    heartbeat/NODE    the time of the last Lease renewal
    probes/POD        the probes of a Pod that has any
    wait/POD/…        a decision of the kubelet that holds a Pod or its node back

Each decision of a kubelet is a step of its node. `services.py` adds the entries for kube-proxy.
"""

from collections.abc import Iterator
from typing import override

import msgspec

from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.api.traffic import PROXY_RULES
from kubesim.flags.extra_config import DEFAULTS, ExtraConfig
from kubesim.history.decision_text import describe_briefly, describe_decision
from kubesim.history.narration.events import What, name_of
from kubesim.history.recording.moments import Write
from kubesim.presentation.picture.actors import NODES, component_of
from kubesim.presentation.picture.component import ComponentBuilder, Step
from kubesim.presentation.picture.heartbeats import HEARTBEAT
from kubesim.presentation.picture.services import ProxyEntries
from kubesim.sim import DecisionRecord, Effect, Record
from kubesim.sim.outages import OutageChange

COUNTDOWN = "\0"  # Marks the place of the remaining time in a text.
# The rules that report a failing probe, and the kind of that probe unless the decision names it.
FAILING = {
    "kubelet.container.still-ready": "readiness",
    "kubelet.container.not-ready": "readiness",
    "kubelet.container.startup-failing": "startup",
    "kubelet.probe.liveness-failed": "liveness",
    "kubelet.probe.liveness-error": "liveness",
    "kubelet.probe.kill": "liveness",
}
Slot = tuple[str, str]  # A decision's topic and part.


class Probe(msgspec.Struct, frozen=True):
    """One probe of a running container. `state` is running (it passes), failed or waiting."""

    container: str
    kind: str
    state: str
    detail: str


class NodesBuilder(ComponentBuilder):
    """Builds the entries for `node_agents.js`."""

    name = NODES
    events = (HEARTBEAT, PROXY_RULES)

    def __init__(self, flags: ExtraConfig = DEFAULTS) -> None:
        super().__init__()
        self._overdue_seconds = flags.kubelet.overdue_seconds
        self._proxies = ProxyEntries(self.put)
        self._probed: dict[str, Object] = {}  # The Pods that have probes.
        self._latest: dict[str, dict[Slot, DecisionRecord]] = {}  # The kubelets' waits and probe failures, by object.
        self._has_heartbeats = False

    @override
    def on_write(self, write: Write) -> None:
        change = write.change
        if change.kind not in ("Pod", "Node"):
            return
        key = name_of(change.kind, change.new.name, change.new.namespace)
        if change.verb == "DELETED":
            for topic, part in self._latest.pop(key, ()):
                self.put(f"wait/{key}/{topic}/{part}", None)
            self._probed.pop(key, None)
            self.put(f"probes/{key}", None)
        elif change.kind == "Pod" and has_probes(change.object):
            self._probed[key] = change.object
            self._update_probes(key)

    @override
    def on_decision(self, record: DecisionRecord) -> None:
        program, _, node = record.by.partition("/")
        if program != "kubelet":
            return
        rule = record.rule
        slot = (rule.topic, record.decision.part)
        is_waiting = rule.effect is Effect.WAITS
        if is_waiting or rule.id in FAILING:
            self._latest.setdefault(record.subject, {})[slot] = record
        else:
            self._latest.get(record.subject, {}).pop(slot, None)
        if rule.topic == "kubelet.restart":  # The new container has no failures yet.
            self._latest.get(record.subject, {}).pop(("kubelet.probe", record.decision.part), None)
        self.put(f"wait/{record.subject}/{'/'.join(slot)}", wait_entry(record, node) if is_waiting else None)
        if record.subject in self._probed:
            self._update_probes(record.subject)
        if not rule.id.endswith(".wait-ended"):
            brief, text, _ = describe_decision(record)
            data = {"object": record.subject, "rule": rule.id, "brief": brief}
            self.add_step(Step(component_of(record.by), f"kubelet: {brief}", text, data, record.number))

    @override
    def on_record(self, record: Record) -> None:
        seconds = record.time_ns / 1e9
        if record.event == HEARTBEAT:
            self._has_heartbeats = True
            self.put(f"heartbeat/{record.fields['node']}", seconds)
        else:
            self._proxies.on_rules(record.fields, seconds)

    @override
    def on_outages(self, change: OutageChange) -> None:
        self._proxies.on_outages(change)

    @override
    def on_line(self, line: Object) -> None:
        if self._has_heartbeats or line.get("type") not in (What.HEARTBEAT_MISSED, What.HEARTBEAT_RESUMED):
            return
        is_missed = line["type"] == What.HEARTBEAT_MISSED
        node = line.get("actor", "").removeprefix("kubelet/")
        self.put(f"heartbeat/{node}", line["seconds"] - self._overdue_seconds if is_missed else None)

    def _update_probes(self, key: str) -> None:
        pod = self._probed[key]
        records = self._latest.get(key, {}).values()
        failed = (each for each in records if each.rule.id in FAILING)
        failures = {(each.decision.part, each.values.get("probe", FAILING[each.rule.id])): each for each in failed}
        probes = list(probes_of(pod, failures))
        self.put(
            f"probes/{key}", {"node": pod["spec"].get("nodeName"), "pod": key, "probes": probes} if probes else None
        )


def wait_entry(record: DecisionRecord, node: str) -> Object:
    """The entry for a wait. The page joins the parts of `text` with the time until `due`."""
    decision = msgspec.structs.replace(record.decision, values={**record.values, "wait": COUNTDOWN})
    brief = describe_briefly(msgspec.structs.replace(record, decision=decision))
    due = None if record.until_ns is None else record.until_ns / 1e9
    return {"node": node, "object": record.subject, "rule": record.rule.id, "text": brief.split(COUNTDOWN), "due": due}


def containers_of(pod: Object) -> list[Object]:
    """The init containers and the regular containers of a Pod."""
    spec = pod.get("spec") or {}
    return [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]


def has_probes(pod: Object) -> bool:
    """Whether any container of a Pod has a probe."""
    return any(field.endswith("Probe") for container in containers_of(pod) for field in container)


def probes_of(pod: Object, failures: dict[tuple[str, str], DecisionRecord]) -> Iterator[Probe]:
    """Yields the probes that the kubelet runs now. `failures` has the decisions about them by container and kind."""
    status = pod.get("status") or {}
    statuses = [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]
    running = {each["name"]: each for each in statuses if "running" in (each.get("state") or {})}
    for container in () if status.get("phase") in TERMINAL_PHASES else containers_of(pod):
        name = container["name"]
        if name not in running:
            continue
        kinds = ["readiness", "liveness"] if running[name].get("started", True) else ["startup"]
        if "deletionTimestamp" in pod["metadata"]:
            kinds = [kind for kind in kinds if kind == "readiness"]
        for kind in (kind for kind in kinds if container.get(f"{kind}Probe")):
            if failure := failures.get((name, kind)):
                yield Probe(name, kind, "failed", describe_failure(failure))
            elif kind == "liveness":
                yield Probe(name, kind, "running", "no failures")
            elif running[name].get("ready"):
                yield Probe(name, kind, "running", "passing")
            else:
                yield Probe(name, kind, "waiting", "not passing yet")


def describe_failure(record: DecisionRecord) -> str:
    """`failure 2 of 3: HTTP probe failed with statuscode: 500`."""
    values = record.values
    count = f"failure {values['failures']} of {values['threshold']}: " if "failures" in values else ""
    return f"{count}{values.get('error', '')}"
