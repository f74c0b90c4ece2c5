"""Lists what is wrong in a namespace: one problem for each root cause, with the objects that it affects.

`health.py` selects the objects whose status shows trouble, and `why` explains one object of each. `connectivity.py`,
`overload.py` and `references/namespace.py` find the faults that no status shows.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

import msgspec

from kubesim.api.meta import field
from kubesim.api.resources import find_resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.auth.attributes import forbidden_message
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX
from kubesim.history.decision_text import format_list
from kubesim.history.narration.formats import date
from kubesim.plurals import pluralize
from kubesim.why.answer import why
from kubesim.why.attempts import unresolved_attempts
from kubesim.why.connectivity import network_findings
from kubesim.why.findings import Finding
from kubesim.why.health import CHECKED_KINDS, WORKLOADS, Health, Suspect
from kubesim.why.node_network import node_network
from kubesim.why.outages import CONTROL_PLANE_PROCESSES, api_outage, disturbance, node_outage, outage
from kubesim.why.overload import overload_findings
from kubesim.why.past import History
from kubesim.why.references.namespace import reference_findings
from kubesim.why.references.permissions import REFUSED, Denial, request_of
from kubesim.why.state import describe_state

EXPLAINED_MAX = 20  # Further objects are only named, which bounds the time of an overview.
NAMESPACES_MAX = 20  # Of the other namespaces, this many are searched for objects in trouble.
REFUSAL_SECONDS = 600
ROUTING_KINDS = ("Service", "Ingress")  # They can have a separate fault while their Pods are failing.
NUMBERS = re.compile(r"\d+(?: min \d+)?(?= ?(?:s|min|m|h|times?)\b)")


class Problem(msgspec.Struct):
    """One root cause. Objects are named as kubectl names them: `deployment/web`."""

    cause: str
    objects: list[str]  # Those that it affects; the first one has the details.
    now: str = ""  # The state of the first object.
    namespace: str = ""  # That of the first object, if it is another one.
    remedy: str = ""  # Only for a fault of the cluster, which may have no object to ask about.


def overview(past: History, namespace: str) -> Object:
    """Returns the problems of a namespace as data for JSON."""
    health = Health(past, namespace)
    suspects = list(health.suspects())
    findings = _new_findings(past, health, suspects, namespace)
    faults = [each for each in findings if not each.may_be_intended]
    faults += overload_findings(past, namespace)
    problems = [
        *_status_problems(past, suspects),
        *(_problem_of(past, health, each, namespace) for each in faults[:EXPLAINED_MAX]),
    ]
    listed = {name for problem in problems for name in problem.objects}
    attempts = [each for each in _failed_attempts(past, namespace) if each.objects[0] not in listed]
    problems += [each for each in attempts if not any(fault.text in each.cause for fault in faults)]
    problems += _refusals(past, namespace)
    unexplained = [each.objects[0] for each in suspects[EXPLAINED_MAX:]]
    unexplained += [each.objects[0] for each in faults[EXPLAINED_MAX:]]
    starting = [] if past.inspection is None else past.inspection.starting
    return {
        "namespace": namespace,
        "date": date(past.began_unix_ns, past.now_ns / 1e9),
        "seconds": past.now_ns / 1e9,
        "pods": len(health.pods),
        "problems": msgspec.to_builtins(problems),
        "possiblyIntended": [each.text for each in findings if each.may_be_intended][:EXPLAINED_MAX],
        "unexplained": list(map(_argument, unexplained)),
        "progressing": _workloads(health, [*health.progressing, *starting]),
        "unchecked": [kind for kind in CHECKED_KINDS if not past.knows(kind, namespace)],
        "limits": list(_limits(past, health, listed)),
        "otherNamespaces": [] if problems else _troubled_namespaces(past, namespace),
    }


def _new_findings(past: History, health: Health, suspects: list[Suspect], namespace: str) -> list[Finding]:
    """Returns one finding for each object that is not listed for its status, with all that its findings affect."""
    listed = {each.uid for suspect in suspects for each in suspect.objects if each.object["kind"] not in ROUTING_KINDS}
    listed |= {suspect.evidence.uid for suspect in suspects}
    dependents = {each.uid for suspect in suspects for each in suspect.objects}
    findings = [*node_network(past, namespace), *network_findings(past), *reference_findings(past, namespace)]
    found: dict[str, Finding] = {}
    for finding in sorted(findings, key=lambda each: (each.may_be_intended, bool(each.objects))):
        key = health.owner_of(finding.objects[0]).uid if finding.objects else finding.text
        if key in listed or (finding.is_blocked and key in dependents):
            continue
        first = found.setdefault(key, finding)
        if first is not finding and not finding.may_be_intended:
            found[key] = first._replace(objects=(*first.objects, *finding.objects[1:]))
    return list(found.values())


def _problem_of(past: History, health: Health, finding: Finding, namespace: str) -> Problem:
    if not finding.objects:
        return Problem(finding.text, [], remedy=finding.remedy)
    first = finding.objects[0]
    cause = f"{finding.text} {_cause_of(past, first, [])}" if finding.is_blocked else finding.text
    elsewhere = "" if first.namespace == namespace else first.namespace
    return Problem(cause, _workloads(health, finding.objects), namespace=elsewhere)


def _workloads(health: Health, objects: Iterable[Stored]) -> list[str]:
    """Names some objects. A workload stands for its Pods."""
    return list(dict.fromkeys(_argument(health.owner_of(each)) for each in objects))


def _limits(past: History, health: Health, listed: set[str]) -> Iterator[str]:
    """Yields what could not be checked, as phrases."""
    inspection = past.inspection
    if inspection is None:
        yield "connections to Services, Ingresses and DNS, which need the current state of a running simulation"
        return
    if names := _workloads(health, inspection.not_run):
        yield f"the connections that the programs of {format_list(names)} open, because kubesim does not run them"
    if names := [each for each in _workloads(health, inspection.untried) if each not in listed]:
        yield f"the responses of {format_list(names)} (try `kubesim why URL`)"
    if past.living_in("NetworkPolicy", inspection.namespace):
        yield "whether the NetworkPolicies allow the right clients (try `kubesim why URL --from POD`)"
    if not health.pods and (names := sorted({pod.namespace for pod in past.living("Pod")} - {"kube-system"})):
        yield f"the connections in the namespaces that do have Pods ({format_list(names)})"
    if inspection.skipped_pods:
        yield f"the ports of {pluralize(inspection.skipped_pods, 'more Pod')}"


def _troubled_namespaces(past: History, namespace: str) -> list[str]:
    """The other namespaces in which the status or a reference of an object shows trouble."""
    kinds = ("Pod", "Service", "Ingress", "PersistentVolumeClaim", *WORKLOADS)
    used = {key.partition("/")[0] for kind in kinds for key in past.keys(kind)}
    others = [name for name in sorted(used - {namespace}) if past.knows("Deployment", name)]
    return [name for name in others[:NAMESPACES_MAX] if _has_trouble(past, name)]


def _has_trouble(past: History, namespace: str) -> bool:
    faults = (each for each in reference_findings(past, namespace) if not each.may_be_intended)
    return any(Health(past, namespace).suspects()) or any(faults) or any(overload_findings(past, namespace))


def _status_problems(past: History, suspects: list[Suspect]) -> list[Problem]:
    """Returns the outages of the control plane, and the objects in trouble grouped by their cause."""
    down = [found for name in CONTROL_PLANE_PROCESSES if (found := outage(past, name))]
    outages = [each.text for each in down]
    groups: dict[object, Problem] = {each.text: Problem(each.text, [], remedy=each.remedy) for each in down}
    silence = _common_silence(past)
    for suspect in suspects[:EXPLAINED_MAX]:
        is_silent = silence and suspect.evidence.object["kind"] == "Node"
        cause = silence if is_silent else _cause_of(past, suspect.evidence, outages)
        key = cause if is_silent or cause in outages else _gist(cause, suspect)
        problem = groups.setdefault(key, Problem(cause, []))
        problem.now = problem.now or _state_of(past, suspect.objects[0])
        problem.objects = list(dict.fromkeys([*problem.objects, *map(_argument, suspect.objects)]))
    return list(groups.values())


def _common_silence(past: History) -> str:
    """The cause that the nodes share if all of them run, but no heartbeat is stored; otherwise ""."""
    nodes = [each.name for each in past.living("Node")]
    if len(nodes) < 2 or not all(node_outage(past, name) and not outage(past, f"kubelet/{name}") for name in nodes):
        return ""
    if found := api_outage(past):
        return found.text
    if any(disturbance(past, f"kubelet/{name}") or outage(past, f"runtime/{name}") for name in nodes):
        return ""
    return "No node has renewed its Lease recently. Check the API server, etcd and the network."


def _cause_of(past: History, stored: Stored, outages: list[str]) -> str:
    resource = find_resource(stored.object["kind"].lower())
    answer = None if resource is None else why(past, resource, stored.key, attempts=resource.kind == "Pod")
    if answer is None:
        return _state_of(past, stored)
    shared = (text for text in outages if any(text in each.text for each in answer.reasons))
    return next(shared, "") or answer.headline.removeprefix(answer.now).strip() or _state_of(past, stored)


def _state_of(past: History, stored: Stored) -> str:
    return f"{stored.object['kind']} {stored.name} {describe_state(past, stored.object)}."


def _argument(stored: Stored) -> str:
    return f"{stored.object['kind'].lower()}/{stored.name}"


def _gist(cause: str, suspect: Suspect) -> tuple[str, str]:
    """The key that equal causes share. Containers that have run share a cause only if they run the same program."""
    pod = suspect.evidence.object
    if pod["kind"] != "Pod":
        return cause, ""
    containers = [*pod["spec"]["containers"], *(pod["spec"].get("initContainers") or ())]
    names = "|".join(re.escape(each["name"]) for each in containers)
    own_name = rf"(?<!ConfigMap )(?<!Secret )(?<!image )\b{re.escape(suspect.evidence.name)}\b"
    text = re.sub(rf"(?<=ontainer )(?:{names})\b|{own_name}", "", cause)
    has_run = field(pod, "status.phase") != "Pending" or "Init" in str(field(pod, "status.containerStatuses"))
    programs = [list(map(each.get, ("image", "command", "args"))) for each in containers if has_run]
    return NUMBERS.sub("", text), repr(programs)


def _failed_attempts(past: History, namespace: str) -> Iterator[Problem]:
    for name, statement in unresolved_attempts(past, namespace):
        yield Problem(
            statement.text.partition("\n")[0], [f"{name.partition(' ')[0].lower()}/{name.rpartition('/')[2]}"]
        )


def _refusals(past: History, namespace: str) -> Iterator[Problem]:
    """Yields the latest request of each user that was denied recently, if it would still be denied."""
    since_ns = past.now_ns - REFUSAL_SECONDS * 10**9
    records = [each for each in past.records if each.event == REFUSED and each.time_ns >= since_ns]
    latest = {each.fields["user"]: each for each in records}
    for record in reversed(latest.values()):
        user, attributes = request_of(record)
        is_user = not user.name.startswith("system:") or user.name.startswith(SERVICE_ACCOUNT_PREFIX)
        is_here = attributes.namespace == namespace or user.name.startswith(f"{SERVICE_ACCOUNT_PREFIX}{namespace}:")
        if is_user and is_here and not Denial(past, record).decision.allowed:
            yield Problem(f"{forbidden_message(user, attributes)}.", [f"refusal/{user.name}"])
