"""Finds the components and nodes that are down or cut off, from the injected faults and the nodes' heartbeats."""

from collections.abc import Iterator
from itertools import islice, takewhile

from msgspec.structs import replace

from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.flags.history import flags_at
from kubesim.history.decision_text import describe_decision
from kubesim.history.narration.words import describe_fault
from kubesim.history.recording.moments import BREAKS, RECOVERIES, REPAIRS
from kubesim.phrases import format_duration
from kubesim.sim import DecisionRecord, Effect, Record
from kubesim.why.outages.fault_text import describe_target, fault_statement, remedy_for, root_of, when
from kubesim.why.past.active_faults import APISERVER, ETCD, POWER_OFF, all_broken, host_of
from kubesim.why.past.history import History, shared
from kubesim.why.root_cause import NODES, RootCause
from kubesim.why.statement import Statement, age

CONTROLLER_MANAGER = "controller-manager"
SCHEDULER = "scheduler"
CONTROL_PLANE_PROCESSES = (APISERVER, ETCD, CONTROLLER_MANAGER, SCHEDULER)
HEARTBEAT = "node.heartbeat"
NOT_STORED = "so the API server cannot store changes"
FAILOVER_NS = 90 * 10**9  # By then, the requests and keep-alives to a failed server have timed out.
ELECTED = (SCHEDULER, CONTROLLER_MANAGER)  # They work only while they hold a leader election Lease.


def process_of(record: DecisionRecord) -> str:
    """Returns the process that made a decision, under the name that faults use."""
    return CONTROLLER_MANAGER if record.rule.module.startswith("kubesim.controllers") else record.by


def last_fault(past: History, process: str) -> Record | None:
    """Returns the last fault that stopped or started a process or its host."""
    return next(_faults_of(past, process), None)


def _faults_of(past: History, process: str) -> Iterator[Record]:
    faults = (each for each in past.faults if each.fields["name"] in (process, host_of(process)))
    return (each for each in faults if each.fields["verb"] in BREAKS + RECOVERIES)


@shared
def outage(past: History, process: str) -> Statement | None:
    """Reports a process that is down, that cannot reach the API server, or that is not the leader."""
    if found := _control_plane_node_outage(past, process) or broken_manifest(past, process):
        return found
    faults = past.active_faults
    if process == APISERVER:
        effect = "No API server is available." if len(faults.apiservers) > 1 else ""
        return fault_statement(past, all_broken(map(faults.halts, faults.apiservers)), effect)
    if process == ETCD:
        return _etcd_outage(past)
    if process.startswith("runtime/"):  # The kubelet calls it without the network, so a pause has no effect.
        return fault_statement(past, [each for each in faults.halts(process) if each.fields["verb"] in POWER_OFF])
    if halts := faults.halts(process):
        return fault_statement(past, halts)
    if cuts := faults.against_connection(process):
        return fault_statement(past, cuts, f"{describe_target(past, process)} cannot reach the API server.")
    return _lost_leadership(past, process) or _election_wait(past, process)


def disturbance(past: History, process: str) -> Statement | None:
    """Reports the faults that can delay a process. They may be harmless, so ask only if its work is overdue."""
    if api_outage(past):
        return None
    faults = past.active_faults
    name = describe_target(past, process)
    if lasting := faults.disturbances(process):
        return fault_statement(past, lasting, f"{name} gets late or no responses from the API server.")
    if _is_recovering(past):
        return None
    recent = [each for each in faults.failovers(process) if past.now_ns - each.time_ns < FAILOVER_NS]
    return fault_statement(past, recent, f"{name} is delayed until the control plane has failed over.")


def _is_recovering(past: History) -> bool:
    return any(each.fields["verb"] in REPAIRS and past.now_ns - each.time_ns < FAILOVER_NS for each in past.faults)


def broken_manifest(past: History, process: str) -> Statement | None:
    """Reports a control plane process that is down because its static Pod manifest was edited or removed."""
    manifest = past.inspection.manifests.get(process) if past.inspection else None
    faults = past.active_faults
    halts = faults.against_quorum(faults.cuts) if process == ETCD else faults.halts(process)
    if manifest is None or not any(each.fields["verb"] == "crash" for each in halts):
        return None
    text = f"{describe_target(past, process)} is not running. {manifest.text}"
    return Statement(text, manifest.remedy, is_cause=True, root=RootCause(process, "manifest"))


def _etcd_outage(past: History) -> Statement | None:
    faults = past.active_faults
    if found := faults.against_quorum(faults.cuts):
        state = "has no quorum" if len(faults.members) > 1 else "is not running"
        return fault_statement(past, found, f"etcd {state}, {NOT_STORED}.")
    if found := all_broken(faults.against_storage(each) for each in faults.apiservers if not faults.halts(each)):
        return fault_statement(past, found, f"etcd is unreachable, {NOT_STORED}.")
    for member in map(host_of, faults.members):
        alarms = [each for each in past.decisions(f"Member {member}") if each.rule.topic == "etcd.alarm"]
        if alarms and alarms[-1].rule.id == "etcd.alarm.nospace":
            alarm = describe_decision(alarms[-1])
            remedy = f"{alarm.remedy} In a scenario: `fault: {{free: {member}}}`."
            root = RootCause(ETCD, alarms[-1].rule.id)
            return Statement(f"etcd is full, {NOT_STORED}. {alarm.text}", remedy, is_cause=True, root=root)
    return None


def _lost_leadership(past: History, process: str) -> Statement | None:
    """Reports what keeps a process from holding its leader election Lease: faults, or an admission plugin."""
    latest_first = reversed(past.decisions(f"Lease kube-system/kube-{process}"))
    since_elected = takewhile(lambda each: each.rule.id != "leader-election.acquired", latest_first)
    lost = next((each for each in since_elected if each.rule.id == "leader-election.renewal.failed"), None)
    if lost is None:
        return None
    if (found := disturbance(past, process)) or api_outage(past):
        return found
    rejection = _rejected_heartbeat(past)
    if rejection is None:
        return None
    text = f"The {process} stopped leading {age(lost.time_ns, past.now_ns)}, because it could not renew its Lease."
    return replace(rejection, text=f"{text} {rejection.text}")


def _rejected_heartbeat(past: History) -> Statement | None:
    """Reports the API server's refusal to renew a node's Lease, if no node has renewed its Lease since."""
    nodes = [each.name for each in past.living("Node")]
    renewed_ns = max((_renewed_ns(past, each) for each in nodes), default=0)
    for node in nodes:
        for record in past.decisions(f"Lease {NODE_LEASE_NAMESPACE}/{node}")[-1:]:
            if record.rule.effect is Effect.REFUSES and record.time_ns > renewed_ns:
                refusal = describe_decision(record)
                return Statement(refusal.text, refusal.remedy, is_cause=True, root=RootCause(NODES, HEARTBEAT))
    return None


def _renewed_ns(past: History, node: str) -> int:
    """When a node last renewed its Lease. Unlike `last_heartbeat_ns`, it ignores the updates of the node's status."""
    last = next((each for each in reversed(past.heartbeats(node)) if each.time_ns <= past.now_ns), None)
    if last is None:
        return 0
    return past.now_ns if last.goes_on else last.time_ns


def _election_wait(past: History, process: str) -> Statement | None:
    """Reports a process that may still wait for the leader election Lease after a crash."""
    faults = list(islice(_faults_of(past, process), 2))
    if process not in ELECTED or [each.fields["verb"] for each in faults] != ["restart", "crash"]:
        return None
    seconds = (past.now_ns - faults[0].time_ns) / 1e9
    previous = flags_at(past.flag_changes, faults[1].time_ns).leader_election(process)
    if previous.leader_elect and past.flags.leader_election(process).leader_elect and seconds < previous.lease_duration:
        wait = f"waits up to {previous.lease_duration:g} s for the previous leader's Lease to expire"
        return Statement(f"The {process} was started {when(past, faults[0])} and {wait}.", root=root_of(faults[0]))
    return None


def api_outage(past: History) -> Statement | None:
    """Reports why no client can write to the API."""
    return outage(past, APISERVER) or outage(past, ETCD)


def _control_plane_node_outage(past: History, process: str) -> Statement | None:
    """Reports the powered-off node of the control plane, whose processes cannot be started separately."""
    node = past.inspection.control_plane_node if past.inspection else ""
    if not node or process not in (*CONTROL_PLANE_PROCESSES, f"kubelet/{node}"):
        return None
    fault = next((each for each in _faults_of(past, node) if each.fields["name"] == node), None)
    if fault is None or (verb := fault.fields["verb"]) not in POWER_OFF:
        return None
    text = f"Node {node}, which runs the control plane, {describe_fault(verb)} {when(past, fault)}."
    return Statement(text, remedy_for(past, fault), is_cause=True, root=root_of(fault))


def node_outage(past: History, node: str) -> Statement | None:
    """Reports a node whose machine, kubelet or container runtime is down, or whose heartbeats have stopped."""
    found = _kubelet_or_runtime_outage(past, node)
    if not _is_heartbeat_overdue(past, node):
        return found
    seconds = _seconds_since_heartbeat(past, node)
    if found is not None:
        return replace(
            found, text=f"{found.text} The last heartbeat was {format_duration(seconds)} ago.", is_cause=True
        )
    if (found := api_outage(past)) is not None:
        return replace(found, text=f"{found.text} The kubelet of {node} cannot report its status.")
    silence = f"Node {node} has sent no heartbeat for {format_duration(seconds)}."
    if (found := disturbance(past, f"kubelet/{node}")) is not None:
        return replace(found, text=f"{silence} {found.text}")
    root = RootCause(f"Node {node}", HEARTBEAT)
    remedy = f"The kubelet of {node} must be running and able to reach the API server."
    if _is_recovering(past):
        silence += " A fault has just ended, and the kubelet keeps retrying."
        remedy = ""
    elif rejection := _rejected_heartbeat(past):
        return replace(rejection, text=f"{silence} {rejection.text}")
    elif _are_all_silent(past):
        root = RootCause(NODES, HEARTBEAT)
        silence += " No node has renewed its Lease recently. Check the API server, etcd and the network."
    return Statement(silence, remedy, is_cause=True, root=root)


def is_reconnecting(past: History, node: str) -> bool:
    """Whether a node's outage has ended, but its kubelet has not sent a heartbeat yet."""
    if not _is_heartbeat_overdue(past, node) or not _is_recovering(past):
        return False
    return not (_kubelet_or_runtime_outage(past, node) or api_outage(past) or disturbance(past, f"kubelet/{node}"))


def _kubelet_or_runtime_outage(past: History, node: str) -> Statement | None:
    return outage(past, f"kubelet/{node}") or outage(past, f"runtime/{node}")


def _is_heartbeat_overdue(past: History, node: str) -> bool:
    return _seconds_since_heartbeat(past, node) > past.flags.kubelet.overdue_seconds


def _seconds_since_heartbeat(past: History, node: str) -> float:
    renewed_ns = past.last_heartbeat_ns(node, past.now_ns)
    return 0.0 if renewed_ns is None else (past.now_ns - renewed_ns) / 1e9


def _are_all_silent(past: History) -> bool:
    nodes = past.living("Node")
    return len(nodes) > 1 and all(_is_heartbeat_overdue(past, each.name) for each in nodes)
