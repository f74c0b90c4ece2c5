"""Explains the state of a Pod or a node: why it is Pending, not Ready, still Terminating, or without Pods."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from kubesim.api.quantity import BINARY_SI, DECIMAL_SI, format_quantity, milli
from kubesim.api.stored import Object
from kubesim.client.leader_election import LEASE_SECONDS, RETRY_SECONDS
from kubesim.history.narration.events import name_of
from kubesim.history.narration.meaning import termination_reasons
from kubesim.history.narration.narrator import HEARTBEAT_OVERDUE_SECONDS
from kubesim.history.narration.words import (
    describe_fault,
    describe_reasons,
    format_duration,
    join_with_and,
    number,
)
from kubesim.history.recording import ATTEMPT, condition
from kubesim.history.why.past import History

PULLING = ("ErrImagePull", "ImagePullBackOff")
NONE_FITS = "nodes are available: "
BREAKS = ("stop", "crash", "pause")
ELECTED = ("scheduler", "controller-manager")  # With leader election, only the replica that holds the Lease is active.
NO_REASONS = ("ContainerCreating", "PodInitializing")


def pod_now(pod: Object) -> str:
    """`is Running and ready on node-3`."""
    status = pod.get("status") or {}
    node = (pod.get("spec") or {}).get("nodeName")
    ready = condition(pod, "Ready").get("status") == "True"
    phase = str(status.get("phase") or "Pending")
    how = f" ({status['reason']})" if status.get("reason") else ""
    readiness = "" if phase not in ("Running",) else " and ready" if ready else ", but not ready,"
    ending = " and is being deleted" if "deletionTimestamp" in pod["metadata"] else ""
    where = f" on {node}" if node else " and not scheduled yet"
    return f"is {phase}{how}{readiness}{where}{ending}"


def pod_scheduled(past: History, pod: Object, *, is_gone: bool = False) -> str:
    """Explains why a Pod was scheduled to its node."""
    node = (pod.get("spec") or {}).get("nodeName")
    attempt = past.last_attempt(pod)
    runs = "It ran" if is_gone else "It runs"
    if attempt is None or attempt.get("chosen") != node:
        return f"{runs} on {node}, but this scheduler did not place it there."
    nodes = attempt["nodes"]
    feasible = attempt.get("feasible", 1)
    out = describe_rejections(attempt)
    others = f" ({out})" if out else ""
    if feasible <= 1:
        return f"{runs} on {node} because that was the only one of {number(nodes, 'node')} that fit{others}."
    return f"{runs} on {node} because the scheduler chose that node from {describe_feasible(feasible, nodes)}{others}."


def pod_troubles(past: History, pod: Object) -> Iterator[str]:
    """Explains why a Pod is not running, not ready, or still Terminating."""
    metadata = pod["metadata"]
    status = pod.get("status") or {}
    node = (pod.get("spec") or {}).get("nodeName", "")
    if "deletionTimestamp" not in metadata and condition(pod, "Ready").get("status") == "True":
        return
    silent = node_trouble(past, node)
    if "deletionTimestamp" in metadata:
        if metadata.get("finalizers"):
            yield f"It still exists because it has finalizers: {', '.join(metadata['finalizers'])}."
        elif silent:
            yield f"It still exists because only its kubelet can confirm that it has terminated, and {silent}."
        return
    if status.get("phase") in ("Succeeded", "Failed"):
        return
    if not node:
        told = explain_unscheduled(past, pod)
        claims = unbound_claims(past, pod) if "persistentvolumeclaim" in told.lower() else ()
        yield from list(claims) or [told]
        return
    if silent:
        yield f"It is not ready because {silent}."
        return
    yield from containers(past, pod)
    for gate in (pod.get("spec") or {}).get("readinessGates") or ():
        if condition(pod, gate["conditionType"]).get("status") != "True":
            yield f"It is not ready because its readiness gate {gate['conditionType']} is not True."


def explain_unscheduled(past: History, pod: Object) -> str:
    """Why no node was chosen."""
    spec = pod.get("spec") or {}
    if gates := [gate["name"] for gate in spec.get("schedulingGates") or ()]:
        return f"It is not scheduled because it has scheduling gates: {', '.join(gates)}."
    attempt = past.last_attempt(pod)
    if attempt is None:
        is_usual = spec.get("schedulerName") == "default-scheduler"
        if is_usual and (trouble := process_trouble(past, "scheduler", "the scheduler")):
            return f"It is not scheduled because {trouble}."
        return f"It is not scheduled because its scheduler, {spec.get('schedulerName')}, has not processed it."
    tries = number(attempt["attempt"], "attempt")
    told = attempt.get("message") or attempt.get("error") or "a node was selected, but the binding is not stored yet"
    if out := told.partition(NONE_FITS)[2].partition(". ")[0]:  # The rest of the message is about preemption.
        return (
            f"It is not scheduled because none of {number(attempt['nodes'], 'node')} fits: {out.rstrip('.')} ({tries})."
        )
    return f"It is not scheduled after {tries}: {told.rstrip('.')}."


def unbound_claims(past: History, pod: Object) -> Iterator[str]:
    """Reports the missing or unbound PersistentVolumeClaims that a Pod waits for."""
    for volume in (pod.get("spec") or {}).get("volumes") or ():
        name = (volume.get("persistentVolumeClaim") or {}).get("claimName")
        claim = past.get("PersistentVolumeClaim", f"{pod['metadata']['namespace']}/{name}") if name else None
        if name and claim is None:
            yield f"It is not scheduled because PersistentVolumeClaim {name} does not exist."
        elif claim is not None and (claim.object.get("status") or {}).get("phase") != "Bound":
            told = last_warning(past, claim.object, anything=True)
            reason = f": {told}" if told else ""
            yield f"It is not scheduled because its PersistentVolumeClaim {name} is not bound{reason}."


def containers(past: History, pod: Object) -> Iterator[str]:
    """Which containers are not ready, and what they wait for."""
    status = pod.get("status") or {}
    for entry in [*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())]:
        if entry.get("ready"):
            continue
        state = entry.get("state") or {}
        waiting = state.get("waiting") or {}
        reason = waiting.get("reason", "")
        message = waiting.get("message", "")
        if reason in PULLING:
            refused = message.rpartition('": ')[2].rstrip(".") or reason
            yield f"Its image {entry['image']} cannot be pulled: {refused}."
            continue
        if state.get("terminated"):
            if "exitCode" in state["terminated"] and state["terminated"]["exitCode"]:
                yield f"Its container {entry['name']} exited with code {state['terminated']['exitCode']}."
        elif reason and reason not in NO_REASONS:
            last = (entry.get("lastState") or {}).get("terminated") or {}
            ended = f"; it exited with code {last['exitCode']} ({last.get('reason')})" if "exitCode" in last else ""
            kills = past.kills(name_of("Pod", pod["metadata"]["name"], pod["metadata"]["namespace"]), 0)
            if entry["name"] in kills and kills[entry["name"]].explains(last):
                ended = f"; {describe_reasons(termination_reasons(entry['name'], last, kills))}"
            yield f"Its container {entry['name']} is not running: {reason}{f': {message}' if message else ''}{ended}."
        elif warning := last_warning(past, pod):
            yield f"Its container {entry['name']} is not ready: {warning}."
        else:
            yield f"Its container {entry['name']} is {'starting' if reason else 'not ready yet'}."


def node_trouble(past: History, name: str) -> str:
    """Describes what is wrong with a node; "" if it is healthy."""
    if not name:
        return ""
    node = past.get("Node", name)
    if node is None:
        return f"Node {name} no longer exists"
    ready = condition(node.object, "Ready").get("status")
    renewed = past.last_heartbeat_ns(name, past.now_ns)
    silent = 0.0 if renewed is None else (past.now_ns - renewed) / 1e9
    if ready == "Unknown" or silent > HEARTBEAT_OVERDUE_SECONDS:
        return f"{name} has sent no heartbeat for {silent:.1f} s"
    if ready != "True":
        return f"{name} is not Ready: {condition(node.object, 'Ready').get('message', '')}"
    parts = {
        name: name,
        f"kubelet/{name}": f"the kubelet of {name}",
        f"runtime/{name}": f"the container runtime of {name}",
    }
    return next(filter(None, (process_trouble(past, process, called) for process, called in parts.items())), "")


def process_trouble(past: History, name: str, called: str) -> str:
    """Describes a process that is down, or that waits for the leader Lease after a restart; otherwise "".

    For example: `the kubelet of node-2 was stopped 1.5 s ago`.
    """
    fault = next((each for each in past.faults if each.fields["name"] == name), None)
    ago = 0.0 if fault is None else (past.now_ns - fault.time_ns) / 1e9
    if fault is not None and fault.fields["verb"] in BREAKS:
        return f"{called} {describe_fault(fault.fields['verb'])} {format_duration(ago)} ago"
    if fault is not None and name in ELECTED and ago <= LEASE_SECONDS + RETRY_SECONDS:
        until = f"waits up to {LEASE_SECONDS} s for the previous leader's Lease to expire"
        return f"{called} was started {format_duration(ago)} ago and {until}"
    return ""


def last_warning(past: History, obj: Object, *, anything: bool = False) -> str:
    """The last Warning event about an object; with `anything` the last event."""
    name = name_of(obj["kind"], obj["metadata"]["name"], obj["metadata"].get("namespace", ""))
    for event in past.events(name):
        if anything or event.get("type") == "Warning":
            return f"{event.get('reason')}: {str(event.get('message', '')).strip().rstrip('.')}"
    return ""


def describe_feasible(feasible: int, nodes: int) -> str:
    """`2 of 3 nodes`, `all 3 nodes`."""
    return f"all {nodes} nodes" if feasible == nodes else f"{feasible} of {nodes} nodes"


def describe_rejections(attempt: dict[str, Any]) -> str:
    """Describes why the other nodes were filtered out: `1 node(s) had untolerated taint(s)`."""
    return ", ".join(f"{count} {reason}" for reason, count in (attempt.get("rejected") or {}).items())


FULL = 0.9


def node_now(past: History, node: Object) -> str:
    """`is Ready, with 3 Pods`."""
    ready = condition(node, "Ready").get("status", "Unknown")
    name = node["metadata"]["name"]
    pods = len(pods_on(past, name))
    state = {"True": "is Ready", "False": "is not Ready"}.get(ready, "is not Ready (Ready=Unknown)")
    return f"{state}, with {number(pods, 'Pod')}"


def node_troubles(past: History, node: Object) -> Iterator[str]:
    """Explains why Pods are not scheduled to a node."""
    name = node["metadata"]["name"]
    spec = node.get("spec") or {}
    if trouble := node_trouble(past, name):
        yield f"{trouble[0].upper()}{trouble[1:]}." if not trouble.startswith(name) else f"{trouble}."
    if spec.get("unschedulable"):
        yield f"It gets no new Pods because it is cordoned; `kubectl uncordon {name}` makes it schedulable."
    taints = [format_taint(taint) for taint in spec.get("taints") or () if taint["effect"] != "PreferNoSchedule"]
    if taints := [taint for taint in taints if not taint.startswith("node.kubernetes.io/unschedulable")]:
        yield f"It only accepts Pods that tolerate {join_with_and(taints)}."
    yield from exhausted_resources(past, node)
    if not (trouble or spec.get("unschedulable") or taints):
        yield from explain_empty_node(past, name)


def explain_empty_node(past: History, name: str) -> Iterator[str]:
    """Explains that a healthy node has no Pods because the scheduler chose other nodes."""
    if pods_on(past, name):
        return
    tried = next(
        (each.fields for each in reversed(past.records) if each.event == ATTEMPT and each.fields.get("chosen")), None
    )
    if tried:
        namespace, _, pod = tried["pod"].partition("/")
        yield (
            f"It is schedulable, but the scheduler chose other nodes; "
            f"`kubesim explain-schedule {pod} -n {namespace}` shows its latest decision."
        )


def format_taint(taint: Object) -> str:
    """`dedicated=gpu:NoSchedule`."""
    value = f"={taint['value']}" if taint.get("value") else ""
    return f"{taint['key']}{value}:{taint['effect']}"


def exhausted_resources(past: History, node: Object) -> Iterator[str]:
    """Reports the resources that Pod requests have almost used up."""
    allocatable = (node.get("status") or {}).get("allocatable") or {}
    there_now = pods_on(past, node["metadata"]["name"])
    pods = [pod for pod in there_now if (pod.get("status") or {}).get("phase") not in ("Succeeded", "Failed")]
    for resource in ("cpu", "memory"):
        there = milli(allocatable.get(resource, "0"))
        asked = sum(
            milli(((container.get("resources") or {}).get("requests") or {}).get(resource, "0"))
            for pod in pods
            for container in pod["spec"].get("containers") or ()
        )
        if there and asked >= FULL * there:
            style = BINARY_SI if resource == "memory" else DECIMAL_SI
            some = format_quantity(asked, style)
            all_ = format_quantity(there, style)
            yield f"Its Pods request {some} of {all_} allocatable {resource}, so little is left for another Pod."
    if len(pods) >= int(allocatable.get("pods", "110")):
        yield f"It is full: it has reached its limit of {number(len(pods), 'Pod')}."


def pods_on(past: History, node: str) -> list[Object]:
    """The Pods that are bound to a node."""
    named = (pod.object for pod in past.living("Pod", naming=f'"{node}"'))
    return [pod for pod in named if (pod.get("spec") or {}).get("nodeName") == node]
