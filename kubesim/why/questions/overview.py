"""Lists what is wrong in namespaces: one problem for each root cause, with the objects that it affects.

`health.py` selects the objects whose status shows trouble, and `why` explains one object of each. `connectivity.py`,
`overload.py` and `references/namespace.py` find the faults that no status shows, and `signs.py` what no check covers.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from kubesim.api.resources import find_resource
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.auth.attributes import forbidden_message
from kubesim.apiserver.auth.users import SERVICE_ACCOUNT_PREFIX
from kubesim.history.narration.formats import date
from kubesim.phrases import join_names, pluralize
from kubesim.sim import subject_name
from kubesim.why.attempts import unresolved_attempts
from kubesim.why.conclusion.diagnosis import workload_name
from kubesim.why.containers.overload import overload_findings
from kubesim.why.facts.custom_status import NO_CONTROLLERS, with_unwritten_status
from kubesim.why.facts.state import describe_state
from kubesim.why.findings import Finding
from kubesim.why.network.connectivity import network_findings
from kubesim.why.outages.components import CONTROL_PLANE_PROCESSES, outage
from kubesim.why.outages.node_network import node_network
from kubesim.why.past.history import History
from kubesim.why.questions.answer import why
from kubesim.why.questions.health import CHECKED_KINDS, WORKLOADS, Damage, Health, Suspect
from kubesim.why.questions.signs import long_waits, recurring_warnings
from kubesim.why.references.namespace import reference_findings
from kubesim.why.references.permissions import REFUSED, Denial, request_of
from kubesim.why.root_cause import PERMISSIONS, RootCause

EXPLAINED_MAX = 20  # Further objects are only named, which bounds the time of an overview.
NAMESPACES_MAX = 20  # Of the other namespaces, this many are searched for objects in trouble.
REFUSAL_SECONDS = 600
CRASHES_MAX = 2  # Of the workloads that one problem affects, this many have their crash quoted.
ROUTING_KINDS = ("Service", "Ingress")  # They can have a separate fault while their Pods are failing.


class Symptom(NamedTuple):
    """Objects that are affected by one root cause."""

    cause: RootCause
    objects: Sequence[Stored]
    now: str = ""  # The state of the first object, if its status shows the trouble.


class Problem(msgspec.Struct):
    """One root cause. Objects are named as kubectl names them: `deployment/web`."""

    cause: str
    objects: list[str]  # Those that it affects; the first one has the details.
    now: str = ""  # The state of the first object.
    namespace: str = ""  # That of the first object, if it is another one.
    remedy: str = ""  # Only for a fault of the cluster, which may have no object to ask about.
    recovered: list[str] = []  # Those of the objects whose Pods on a broken node have been replaced.


class Survey:
    """What the checks find in one namespace. With `is_one_of_all`, the names of objects include their namespace."""

    def __init__(self, past: History, namespace: str, *, is_one_of_all: bool = False) -> None:
        self.past = past
        self.health = health = Health(past, namespace, all_nodes=is_one_of_all and namespace == "default")
        self.is_one_of_all = is_one_of_all
        suspects = list(health.suspects())
        findings = _new_findings(past, health, suspects, namespace)
        faults = [each for each in findings if not each.may_be_intended]
        faults += overload_findings(past, namespace)
        self.symptoms = list(_outages(past))
        for suspect in suspects[:EXPLAINED_MAX]:
            now = _state_of(past, suspect.objects[0])
            self.symptoms.append(Symptom(_cause_of(past, suspect.evidence), suspect.objects, now))
        self.symptoms += (_symptom_of(past, each) for each in faults[:EXPLAINED_MAX])
        self.unexplained = [each.objects[0] for each in suspects[EXPLAINED_MAX:]]
        self.unexplained += [each.objects[0] for each in faults[EXPLAINED_MAX:]]
        self.listed = set(self.names(each for suspect in suspects for each in suspect.objects))
        self.listed.update(self.names(each for symptom in self.symptoms for each in symptom.objects))
        # While the status of a Service or an Ingress shows trouble, that explains the requests to it.
        troubled = {each.uid for suspect in suspects for each in suspect.objects}
        for stored, cause in unresolved_attempts(past, namespace):
            if stored.uid not in troubled:
                self._add(cause, stored)
        for stored, text in islice(recurring_warnings(past, health), EXPLAINED_MAX):
            if self.name(stored) not in self.listed:  # If its cause is that of another problem, it joins that one.
                cause = _cause_of(past, stored)
                self._add(replace(cause, text=text, distance=cause.distance + 1), stored)
        self.progressing = [*health.progressing, *(past.inspection.starting if past.inspection else ())]
        self.intended = list(self._intended(findings))

    def name(self, stored: Stored) -> str:
        """Names an object, or for a Pod its workload."""
        prefix = f"{stored.namespace}/" if self.is_one_of_all and stored.namespace else ""
        return prefix + _argument(self.health.owner_of(stored))

    def names(self, objects: Iterable[Stored]) -> list[str]:
        """Names some objects, each workload once."""
        return list(dict.fromkeys(map(self.name, objects)))

    def _add(self, cause: RootCause, stored: Stored) -> None:
        self.symptoms.append(Symptom(cause, [stored]))
        self.listed.add(self.name(stored))

    def _intended(self, findings: list[Finding]) -> Iterator[str]:
        """Yields what may be deliberate, unless a problem states it."""
        stated = " ".join(each.cause.text for each in self.symptoms)
        for finding in findings:
            is_stated = finding.text in stated or self.listed.intersection(self.names(finding.objects[:1]))
            if finding.may_be_intended and not is_stated:
                yield finding.text
        if not self.symptoms:  # Otherwise most waits are consequences of a problem.
            moving = self.names(self.progressing)
            yield from (text for each, text in long_waits(self.past, self.health) if self.name(each) not in moving)


def overview(past: History, namespace: str) -> Object:
    """Returns the problems of a namespace as data for JSON."""
    data = _as_data([Survey(past, namespace)], namespace)
    return data | {"otherNamespaces": [] if data["problems"] else _troubled_namespaces(past, namespace)}


def overview_of_all(histories: Mapping[str, History]) -> Object:
    """Returns the problems of several namespaces, given the history of each. A cause that they share is one problem."""
    surveys = [Survey(past, namespace, is_one_of_all=True) for namespace, past in histories.items()]
    return _as_data(surveys, "") | {"otherNamespaces": []}


def namespaces_of(past: History) -> list[str]:
    """The namespaces that exist or have objects. There is at least one."""
    return sorted({"default", *_used_namespaces(past), *(each.name for each in past.living("Namespace"))})


def _used_namespaces(past: History) -> list[str]:
    kinds = ("Pod", "Service", "Ingress", "PersistentVolumeClaim", *WORKLOADS)
    return sorted({key.partition("/")[0] for kind in kinds for key in past.keys(kind)})


def _as_data(surveys: list[Survey], namespace: str) -> Object:
    past = surveys[0].past
    problems = [*_problems(surveys, namespace), *_refusals(past, surveys)]
    unchecked = [kind for kind in CHECKED_KINDS if not past.knows(kind, namespace)]
    return {
        "namespace": namespace,
        "date": date(past.began_unix_ns, past.now_ns / 1e9),
        "seconds": past.now_ns / 1e9,
        "pods": sum(len(each.health.pods) for each in surveys),
        "problems": msgspec.to_builtins(problems),
        "possiblyIntended": list(dict.fromkeys(text for each in surveys for text in each.intended))[:EXPLAINED_MAX],
        "unexplained": [name for each in surveys for name in each.names(each.unexplained)],
        "progressing": [name for each in surveys for name in each.names(each.progressing) if name not in each.listed],
        "unchecked": unchecked,
        "limits": list(dict.fromkeys(text for each in surveys for text in _limits(each))),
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


def _symptom_of(past: History, finding: Finding) -> Symptom:
    if finding.is_blocked:
        cause = _cause_of(past, finding.objects[0])
        return Symptom(replace(cause, text=f"{finding.text} {cause.text}"), finding.objects)
    root = finding.root or RootCause(workload_name(past, finding.objects[0]))
    return Symptom(replace(root, text=finding.text, remedy=finding.remedy), finding.objects)


def _problems(surveys: list[Survey], namespace: str) -> list[Problem]:
    """Returns one problem for each root cause. Those from which every workload has recovered come last."""
    causes = {each.cause.subject: each.cause for survey in surveys for each in survey.symptoms}
    groups: dict[tuple[str, str], list[tuple[Survey, Symptom]]] = {}
    for survey in surveys:
        for symptom in survey.symptoms:
            cause = _awaited_cause(symptom.cause, causes)
            groups.setdefault(cause.identity, []).append((survey, symptom._replace(cause=cause)))
    problems = [_problem(group, namespace) for group in groups.values()]
    return sorted(problems, key=lambda each: bool(each.recovered) and each.recovered == each.objects[1:])


def _awaited_cause(cause: RootCause, causes: Mapping[str, RootCause]) -> RootCause:
    """Follows the objects that a decision waits for, as long as they are the subject of another cause."""
    seen = [cause.subject]
    while cause.decision is not None and cause.decision.subject == cause.subject:
        name = next((each for each in cause.decision.decision.waits_for if each in causes and each not in seen), None)
        if name is None:
            break
        seen.append(name)
        cause = replace(causes[name], distance=causes[name].distance + len(seen))
    return cause


def _problem(group: list[tuple[Survey, Symptom]], namespace: str) -> Problem:
    """The symptom that is closest to the cause describes it. What is still down is named before what has recovered."""
    symptoms = sorted(group, key=lambda each: each[1].cause.distance)
    closest = symptoms[0][1]
    crashes = dict.fromkeys(each.cause.crash for _, each in symptoms if each.cause.crash not in closest.cause.text)
    text = " ".join([closest.cause.text, *islice(crashes, CRASHES_MAX)])
    affected = [(survey, each) for survey, symptom in symptoms for each in symptom.objects]
    if not affected:
        return Problem(text, [], remedy=closest.cause.remedy)
    damage = {survey.name(each): survey.health.damage_of(survey.health.owner_of(each)) for survey, each in affected}
    first, *others = damage
    if any(each.object["kind"] == "Node" for _, each in affected):
        others.sort(key=damage.__getitem__)
        recovered = [name for name in others if damage[name] is Damage.RECOVERED]
    else:
        recovered = []
    now = next(each.now for _, each in symptoms if each.objects)
    elsewhere = affected[0][1].namespace if affected[0][1].namespace != namespace else ""
    return Problem(text, [first, *others], now, elsewhere, "" if closest.objects else closest.cause.remedy, recovered)


def _limits(survey: Survey) -> Iterator[str]:
    """Yields what could not be checked, as phrases."""
    past = survey.past
    inspection = past.inspection
    if inspection is None:
        yield "connections to Services, Ingresses and DNS, which need the current state of a running simulation"
        return
    if names := survey.names([*inspection.not_run, *(pod for pod, _ in inspection.skipped_programs)]):
        yield f"what the programs of {join_names(names)} do, because kubesim does not run them"
    if names := survey.names(with_unwritten_status(past, inspection.namespace)):
        yield f"{join_names(names)}, whose status no controller has written ({NO_CONTROLLERS})"
    if names := [each for each in survey.names(inspection.untried) if each not in survey.listed]:
        yield f"the responses of {join_names(names)} (try `kubesim why URL`)"
    if past.living_in("NetworkPolicy", inspection.namespace):
        yield "whether the NetworkPolicies allow the right clients (try `kubesim why URL --from POD`)"
    is_empty = not survey.health.pods and not survey.symptoms and not survey.is_one_of_all
    if is_empty and (names := sorted({pod.namespace for pod in past.living("Pod")} - {"kube-system"})):
        yield f"the connections in the namespaces that do have Pods ({join_names(names)})"
    if inspection.skipped_pods:
        yield f"the ports of {pluralize(inspection.skipped_pods, 'more Pod')}"


def _troubled_namespaces(past: History, namespace: str) -> list[str]:
    """The other namespaces in which the status or a reference of an object shows trouble."""
    others = [name for name in _used_namespaces(past) if name != namespace and past.knows("Deployment", name)]
    return [name for name in others[:NAMESPACES_MAX] if _has_trouble(past, name)]


def _has_trouble(past: History, namespace: str) -> bool:
    faults = (each for each in reference_findings(past, namespace) if not each.may_be_intended)
    return any(Health(past, namespace).suspects()) or any(faults) or any(overload_findings(past, namespace))


def _outages(past: History) -> Iterator[Symptom]:
    for name in CONTROL_PLANE_PROCESSES:
        if (found := outage(past, name)) and found.root:
            yield Symptom(replace(found.root, text=found.text, remedy=found.remedy), [])


def _cause_of(past: History, stored: Stored) -> RootCause:
    resource = find_resource(stored.object["kind"].lower())
    answer = None if resource is None else why(past, resource, stored.key, attempts=False)
    return (answer and answer.cause) or RootCause(subject_name(stored), "status", text=_state_of(past, stored))


def _state_of(past: History, stored: Stored) -> str:
    return f"{stored.object['kind']} {stored.name} {describe_state(past, stored.object)}."


def _argument(stored: Stored) -> str:
    return f"{stored.object['kind'].lower()}/{stored.name}"


def _refusals(past: History, surveys: list[Survey]) -> Iterator[Problem]:
    """Yields the latest request of each user that was denied recently, would still be denied, and is not listed."""
    listed = [each.cause.identity for survey in surveys for each in survey.symptoms]
    namespace = surveys[0].health.namespace
    since_ns = past.now_ns - REFUSAL_SECONDS * 10**9
    records = [each for each in past.records if each.event == REFUSED and each.time_ns >= since_ns]
    latest = {each.fields["user"]: each for each in records}
    for record in reversed(latest.values()):
        user, attributes = request_of(record)
        is_user = not user.name.startswith("system:") or user.name.startswith(SERVICE_ACCOUNT_PREFIX)
        is_here = attributes.namespace == namespace or user.name.startswith(f"{SERVICE_ACCOUNT_PREFIX}{namespace}:")
        account = f"ServiceAccount {user.name.removeprefix(SERVICE_ACCOUNT_PREFIX).replace(':', '/')}"
        is_new = (is_here or surveys[0].is_one_of_all) and (account, PERMISSIONS) not in listed
        if is_user and is_new and not Denial(past, record).decision.allowed:
            yield Problem(f"{forbidden_message(user, attributes)}.", [f"refusal/{user.name}"])
