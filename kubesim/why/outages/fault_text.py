"""Describes injected faults, and how to end them."""

from collections.abc import Sequence

from kubesim.history.narration.latencies import describe_latency
from kubesim.history.narration.words import describe_fault
from kubesim.phrases import format_duration
from kubesim.sim import Record
from kubesim.sim.network import ANY
from kubesim.why.past.active_faults import CONTROL_PLANE, amount_of
from kubesim.why.past.history import History
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement, age

PROCESSES = {
    "kubelet": "The kubelet of",
    "runtime": "The container runtime of",
    "kube-proxy": "The kube-proxy of",
    "network-policy": "The NetworkPolicy agent of",
    "etcd": "The etcd member",
    "disk": "The disk of",
    "apiserver": "The API server on",
}
COMPONENTS = ("apiserver", "controller-manager", "etcd", "scheduler")  # `kubesim component start` takes these.


def fault_statement(past: History, faults: Sequence[Record], effect: str = "") -> Statement | None:
    """Reports some faults as a cause, after the sentence about their `effect`; None if there are none."""
    if not faults:
        return None
    texts = dict.fromkeys(_describe(past, each) for each in faults)
    remedies = dict.fromkeys(remedy_for(past, each) for each in faults)
    return Statement(" ".join([effect, *texts]).strip(), " ".join(remedies), is_cause=True, root=root_of(faults[0]))


def root_of(fault: Record) -> RootCause:
    """The identity of a fault."""
    return RootCause(f"{fault.fields['name']} {fault.fields.get('target', '')}".strip(), fault.fields["verb"])


def when(past: History, fault: Record) -> str:
    """The age of a fault."""
    restarted_ns = past.inspection.restarted_ns if past.inspection else None
    if restarted_ns is not None and fault.time_ns <= restarted_ns:
        return "before the cluster was restarted"
    return age(fault.time_ns, past.now_ns)


def describe_target(past: History, name: str) -> str:
    """Names a host or a process at the start of a sentence."""
    process, _, host = name.partition("/")
    if host and process in PROCESSES:
        return f"{PROCESSES[process]} {host}"
    if past.revisions(f"Node {name}"):
        return f"Node {name}"
    if name == CONTROL_PLANE or name.startswith(("etcd-", "apiserver-")):
        return f"The host {name}"
    return name if name == "etcd" else f"The {name}"


def describe_link(fault: Record) -> str:
    """`between node-1 and apiserver`, `from node-1 to all other hosts`."""
    if fault.fields["name"] == fault.fields["target"] == ANY:
        return "between all hosts"
    source, target = (fault.fields[end].replace(ANY, "all other hosts") for end in ("name", "target"))
    return f"from {source} to {target}" if fault.fields.get("one_way") else f"between {source} and {target}"


def _describe(past: History, fault: Record) -> str:
    name = fault.fields["name"]
    amount = amount_of(fault)
    seconds = format_duration(abs(amount))
    ago = when(past, fault)
    match fault.fields["verb"]:
        case "partition":
            return f"A network partition {describe_link(fault)} began {ago}."
        case "hold":
            return f"All messages {describe_link(fault)} are held by a fault that began {ago}."
        case "drop":
            return f"The network {describe_link(fault)} began to drop {amount:.0%} of the messages {ago}."
        case "slow":
            return f"The network {describe_link(fault)} became slow {ago}: each message takes {seconds}."
        case "lag" if "only" in fault.fields:
            sentence = describe_latency(_in_sentence(describe_target(past, name)), fault.fields["only"], amount)
            return f"{sentence[0].upper()}{sentence[1:]}."
        case "lag":
            return f"The watch events for {name} arrive up to {seconds} late."
        case "skew":
            return f"The clock of {name} has a skew: it is {seconds} {'ahead' if amount > 0 else 'behind'}."
        case "corrupt":
            return f"The etcd member {name} did not start, because its disk was corrupted {ago}."
        case "wipe":
            return f"The disk of {name} was wiped {ago}, so that member needs a quorum to rejoin."
    return f"{describe_target(past, name)} {describe_fault(fault.fields['verb'])} {ago}."


def _in_sentence(target: str) -> str:
    return f"the {target.removeprefix('The ')}" if target.startswith("The ") else target


def remedy_for(past: History, fault: Record) -> str:
    """The command that ends a fault, or else the step of a scenario that does."""
    name = fault.fields["name"]
    is_to_control_plane = fault.fields.get("target", "").startswith((CONTROL_PLANE, "apiserver"))
    if fault.fields["verb"] == "partition" and is_to_control_plane and _is_node(past, name):
        return f"Restore the link: `kubesim node reconnect {name}`."
    if "target" in fault.fields:
        ends = f"{name}, {fault.fields['target']}".replace(ANY, f'"{ANY}"')
        return f"Repair the link: `fault: {{repair: [{ends}]}}`."
    match fault.fields["verb"]:
        case "pause":
            return f"Resume {name}: `fault: {{resume: {name}}}`."
        case "skew":
            return f"Correct the clock: `fault: {{skew: {name}, seconds: 0}}`. A wait that has begun can still last."
        case "lag" if "only" in fault.fields:
            return f"End the delay: `fault: {{lateEvents: {name}, seconds: 0, only: {fault.fields['only']}}}`."
        case "lag":
            return f"End the delay: `fault: {{lateEvents: {name}, seconds: 0}}`. Earlier events still arrive late."
        case "corrupt" | "wipe":
            return f"If the other members cannot form a quorum without {name}, restore a snapshot of etcd."
    return f"Start {name} again: `{_start_command(past, name)}`."


def _is_node(past: History, name: str) -> bool:
    return bool(past.revisions(f"Node {name}"))


def _start_command(past: History, name: str) -> str:
    process, _, host = name.partition("/")
    if _is_node(past, name):
        return f"kubesim node start {name}"
    if name in COMPONENTS or process == "apiserver":
        return f"kubesim component start {process}"
    if process in PROCESSES and process != "disk":
        return f"kubesim component start {process.replace('runtime', 'container-runtime')} {host}"
    return f"fault: {{restart: {name}}}"
