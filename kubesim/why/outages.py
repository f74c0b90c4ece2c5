"""Finds the components and nodes that are down, from the injected faults and the nodes' heartbeats."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from kubesim.flags.history import flags_at
from kubesim.history.decision_text import format_seconds
from kubesim.history.narration.words import describe_fault
from kubesim.history.recording.moments import BREAKS, RECOVERIES
from kubesim.sim import DecisionRecord, Record
from kubesim.why.past import History
from kubesim.why.statement import Statement, age

CONTROL_PLANE = "control-plane"
CONTROLLER_MANAGER = "controller-manager"
SCHEDULER = "scheduler"
APISERVER = "apiserver"
ETCD = "etcd"
CONTROL_PLANE_PROCESSES = (APISERVER, ETCD, CONTROLLER_MANAGER, SCHEDULER)
POWER_OFF = ("stop", "crash")
ELECTED = (SCHEDULER, CONTROLLER_MANAGER)  # They work only while they hold a leader election Lease.


def process_of(record: DecisionRecord) -> str:
    """Returns the process that made a decision, under the name that faults use."""
    return CONTROLLER_MANAGER if record.rule.module.startswith("kubesim.controllers") else record.by


def last_fault(past: History, process: str) -> Record | None:
    """Returns the last fault that stopped or started a process or its host."""
    return next(_faults_of(past, process), None)


def _faults_of(past: History, process: str) -> Iterator[Record]:
    host = process.partition("/")[2] if process.startswith(("kubelet/", "runtime/")) else CONTROL_PLANE
    faults = (each for each in past.faults if each.fields["name"] in (process, host))
    return (each for each in faults if each.fields["verb"] in BREAKS + RECOVERIES)


def outage(past: History, process: str) -> Statement | None:
    """Reports a process that is down, or that may still wait for the leader election Lease after a crash."""
    if found := _control_plane_node_outage(past, process):
        return found
    if process == ETCD and past.inspection is not None and (etcd := past.inspection.etcd_outage):
        return Statement(etcd.text, etcd.remedy, is_cause=True)
    fault = last_fault(past, process)
    if fault is None:
        return None
    name = fault.fields["name"]
    verb = fault.fields["verb"]
    seconds = (past.now_ns - fault.time_ns) / 1e9
    ago = _when(past, fault)
    if verb == "crash" and past.inspection is not None and (manifest := past.inspection.manifests.get(name)):
        return Statement(f"The {name} is not running. {manifest.text}", manifest.remedy, is_cause=True)
    if verb in BREAKS:
        return Statement(
            f"{_describe_process(past, name)} {describe_fault(verb)} {ago}.", _remedy(past, name, verb), is_cause=True
        )
    faults = list(islice(_faults_of(past, process), 2))
    if process not in ELECTED or [each.fields["verb"] for each in faults] != ["restart", "crash"]:
        return None
    previous = flags_at(past.flag_changes, faults[1].time_ns).leader_election(process)
    if previous.leader_elect and past.flags.leader_election(process).leader_elect and seconds < previous.lease_duration:
        wait = f"waits up to {previous.lease_duration:g} s for the previous leader's Lease to expire"
        return Statement(f"The {process} was started {ago} and {wait}.")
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
    text = f"Node {node}, which runs the control plane, {describe_fault(verb)} {_when(past, fault)}."
    return Statement(text, _remedy(past, node, verb), is_cause=True)


def _when(past: History, fault: Record) -> str:
    restarted_ns = past.inspection.restarted_ns if past.inspection else None
    if restarted_ns is not None and fault.time_ns <= restarted_ns:
        return "before the cluster was restarted"
    return age(fault.time_ns, past.now_ns)


def node_outage(past: History, node: str) -> Statement | None:
    """Reports a node whose machine, kubelet or container runtime is down, or whose heartbeats have stopped."""
    found = outage(past, f"kubelet/{node}") or outage(past, f"runtime/{node}")
    renewed_ns = past.last_heartbeat_ns(node, past.now_ns)
    seconds = 0.0 if renewed_ns is None else (past.now_ns - renewed_ns) / 1e9
    if seconds <= past.flags.kubelet.overdue_seconds:
        return found
    if found is not None:
        return Statement(
            f"{found.text} The last heartbeat was {format_seconds(seconds)} ago.", found.remedy, is_cause=True
        )
    if (found := api_outage(past)) is not None:
        return Statement(f"{found.text} The kubelet of {node} cannot report its status.", found.remedy, is_cause=True)
    return Statement(
        f"Node {node} has sent no heartbeat for {format_seconds(seconds)}.",
        f"The kubelet of {node} must be running and able to reach the API server.",
        is_cause=True,
    )


def _describe_process(past: History, name: str) -> str:
    process, _, node = name.partition("/")
    if process == "kubelet":
        return f"The kubelet of {node}"
    if process == "runtime":
        return f"The container runtime of {node}"
    return f"Node {name}" if past.revisions(f"Node {name}") else f"The {name}"


def _remedy(past: History, name: str, verb: str) -> str:
    if verb == "pause":
        return f"Resume {name}."
    group = "node" if past.revisions(f"Node {name}") else "component"
    arguments = name.replace("runtime/", "container-runtime/").replace("/", " ")
    return f"Start {name} again: `kubesim {group} start {arguments}`."
