"""Finds the latest failed attempt that involves an object, and places it among the object's reasons."""

import re
from collections.abc import Iterator
from itertools import islice

from msgspec.structs import replace

from kubesim.api.attempts import LISTENS_ON
from kubesim.api.conditions import condition
from kubesim.api.meta import field
from kubesim.api.ownership import WORKLOAD_DEPTH, controllers_of
from kubesim.api.stored import Stored
from kubesim.api.traffic import (
    AT_DNS,
    AT_EGRESS_POLICY,
    AT_INGRESS,
    AT_INGRESS_POLICY,
    AT_ROUTE,
    AT_SERVICE,
    REFUSED,
)
from kubesim.sim.clock import parse_timestamp_ns
from kubesim.why.attempts.case import Case, recorded_cases, target_pod, target_service
from kubesim.why.attempts.connections import running_since
from kubesim.why.attempts.explanation import Blockers, describe_attempt, explain_attempt, find_cause, root_of
from kubesim.why.attempts.ingresses import INGRESS_NAMESPACE, ingresses_for, serves_host
from kubesim.why.attempts.lookups import is_external, labels_of_name, service_of_name
from kubesim.why.attempts.policies import connection_of, isolating_policies
from kubesim.why.conclusion.diagnosis import WAITS_FOR_CONTAINER
from kubesim.why.conclusion.relevance import distinct
from kubesim.why.decisions.recent import RECENT_NS
from kubesim.why.facts.observations import is_selected
from kubesim.why.facts.reports import container_statuses
from kubesim.why.past.history import History
from kubesim.why.references.reference import pod_fields
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement, age

NETWORK_CLIENT = re.compile(r"curl|wget|\bnc\b|nslookup|isready|-cli|sql|python|\.sh\b")
EXIT_NS = 3 * 10**9
TIMEOUT_NS = 130 * 10**9  # The longest time that a client waits for a lost packet.
POD_KINDS = ("Pod", "Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job", "CronJob")
NAMED_KINDS = ("Service", "Pod", "Deployment", "StatefulSet")  # Clients look up their names.
NETWORK_KINDS = ("Service", "Ingress", "NetworkPolicy")


def with_attempts(past: History, stored: Stored, reasons: list[Statement], blockers: Blockers) -> list[Statement]:
    """Adds the latest failure that involves an object. One whose cause persists is preferred."""
    ended: list[Statement] = []
    cases = recorded_cases(past) if stored.object["kind"] in (*POD_KINDS, *NETWORK_KINDS) else []
    if stored.object["kind"] == "Ingress":  # A request for another host matters only if nothing else is wrong.
        own = [each for each in cases if each.attempt.ingress or serves_host(stored, each.attempt.host)]
        is_fine = all(each.decision and not each.is_blocking for each in reasons)
        cases = [*own, *(each for each in cases if is_fine and each not in own)]
    for case in cases:
        is_sender = _is_sender(past, case, stored)
        if (not is_sender and not _is_target(past, case, stored)) or _is_probe_before_ready(past, case):
            continue
        if case.has_recovered and any(each.is_explained and each.is_blocking for each in reasons):
            continue  # The object has another failure, whose cause is known.
        found, persists = explain_attempt(past, case, blockers)
        is_recent = past.now_ns - case.time_ns < RECENT_NS
        if persists and (is_recent or not case.has_recovered):
            return _place(past, stored, _with_symptom(past, case, found), reasons, case, is_sender=is_sender)
        if is_recent and not ended:
            ended = _with_symptom(past, case, found, has_ended=True)[:1]
    return [*reasons, *ended]


def with_awaited_attempt(past: History, pod: Stored, reasons: list[Statement], blockers: Blockers) -> list[Statement]:
    """Puts a failed attempt of a Pod first if the Pod waits or has crashed because of it."""
    for case in recorded_cases(past):
        if _is_sender(past, case, pod) and _is_blocked_by(past, case, reasons):
            found, persists = explain_attempt(past, case, blockers)
            if persists:
                return _place(past, pod, _with_symptom(past, case, found), reasons, case, is_sender=True)
    return reasons


def _is_blocked_by(past: History, case: Case, reasons: list[Statement]) -> bool:
    """Whether the sender of an attempt may be blocked by its failure."""
    pod = past.get("Pod", case.attempt.pod)
    is_waiting = pod is not None and (
        _holds_init_container(past, case, pod, reasons) or _holds_readiness(past, case, pod, reasons)
    )
    return not case.has_recovered and (is_waiting or _precedes_exit(past, case, reasons))


def _holds_init_container(past: History, case: Case, pod: Stored, reasons: list[Statement]) -> bool:
    """Whether the init container that still runs has made an attempt."""
    started = running_since(pod.object) if any(each.rule in WAITS_FOR_CONTAINER for each in reasons) else ""
    return bool(started) and parse_timestamp_ns(started) <= past.began_unix_ns + case.time_ns


def _holds_readiness(past: History, case: Case, pod: Stored, reasons: list[Statement]) -> bool:
    """Whether a readiness probe may fail because of a recent attempt of its command, or of the program."""
    commands = [each.value for each in pod_fields(pod, "containers[].readinessProbe.exec.command")]
    if past.now_ns - case.time_ns > TIMEOUT_NS or _is_probe(past, case):
        return False
    return any(map(_is_program_unready, reasons)) and (not commands or bool(NETWORK_CLIENT.search(str(commands))))


def _is_probe(past: History, case: Case) -> bool:
    """Whether an exec probe, such as `redis-cli ping`, may have connected to its own Pod, and not to a wrong port."""
    pod = past.get("Pod", case.attempt.pod) if case.attempt.address == "127.0.0.1" else None
    if pod is None:
        return False
    # With several containers, the open ports can be those of a sidecar while the server is still starting.
    is_wrong_port = LISTENS_ON in case.attempt.failure.reason and len(pod.object["spec"]["containers"]) == 1
    return not is_wrong_port and any(pod_fields(pod, "containers[].startupProbe|readinessProbe|livenessProbe.exec"))


def _is_probe_before_ready(past: History, case: Case) -> bool:
    """Whether an attempt may be that of an exec probe while the Pod was starting, and the Pod is ready now."""
    pod = past.get("Pod", case.attempt.pod) if _is_probe(past, case) else None
    ready = condition(pod.object, "Ready") if pod is not None else {}
    if ready.get("status") != "True":
        return False
    return past.began_unix_ns + case.time_ns < parse_timestamp_ns(ready["lastTransitionTime"])


def _is_program_unready(statement: Statement) -> bool:
    """Whether a readiness probe fails, but not because it has the wrong port or path."""
    if statement.decision is None or statement.rule != "kubelet.container.not-ready":
        return False
    values = statement.decision.values
    return not values.get("listens") and "statuscode: 4" not in str(values.get("error"))


def _with_symptom(past: History, case: Case, found: list[Statement], *, has_ended: bool = False) -> list[Statement]:
    """Joins the symptom and the first statement about its cause."""
    symptom = f"{age(case.time_ns, past.now_ns).capitalize()}, {describe_attempt(case.attempt)}."
    first, *others = found or [Statement("")]
    cause, newline, quotation = first.text.partition("\n")
    text = f"{symptom} {cause}".rstrip()
    if case.has_recovered or has_ended:
        text += " A later attempt succeeded." if case.has_recovered else " That may no longer apply."
    return [replace(first, text=f"{text}{newline}{quotation}", concise=None, time_ns=case.time_ns), *others]


def _precedes_exit(past: History, case: Case, reasons: list[Statement]) -> bool:
    """Whether an attempt was made during a run that ended with an error, and no other cause of that error is known."""
    pod = past.last_state("Pod", case.attempt.pod)
    if pod is None or not any(each.is_exit for each in reasons) or reasons[0].root is not None:
        return False
    attempt_ns = past.began_unix_ns + case.time_ns
    for container in container_statuses(pod.object):
        for end in filter(None, (field(container, f"{each}.terminated") for each in ("state", "lastState"))):
            if end.get("exitCode") and end.get("startedAt") and end.get("finishedAt"):
                lasted_ns = parse_timestamp_ns(end["finishedAt"]) - parse_timestamp_ns(end["startedAt"])
                # A restarted container that has not yet outlasted its last run is expected to repeat it.
                starts = filter(None, (end["startedAt"], field(container, "state.running.startedAt")))
                if any(0 <= attempt_ns - parse_timestamp_ns(each) <= lasted_ns + EXIT_NS for each in starts):
                    return True
    return False


def _with_exit(lead: Statement, ended: Statement) -> Statement:
    """States a crash and a failed attempt together. Only the program knows whether the failure made it exit."""
    crash, newline, log = ended.text.partition("\n")
    text = f"{crash} {lead.text}" + f"{newline}{log}" * ("\n" not in lead.text and not lead.origin)
    return replace(lead, text=text, root=lead.root and replace(lead.root, crash=crash))


def _place(
    past: History, stored: Stored, found: list[Statement], reasons: list[Statement], case: Case, *, is_sender: bool
) -> list[Statement]:
    """What blocks a Pod explains more than a failed attempt does, unless the Pod may be blocked by that failure."""
    blocking = [each for each in reasons if each.is_blocking]
    if blocking and stored.object["kind"] in POD_KINDS:
        if not is_sender or not _is_blocked_by(past, case, reasons):
            return distinct([*reasons, *(found if is_sender else found[:1])])
        reasons = [replace(each, remedy="") if each.rule.endswith("pod.init-container") else each for each in reasons]
    elif (blocking and case.has_recovered) or _is_superseded(found[0], reasons, case):
        return distinct([*reasons, *found[:1]])
    lead = replace(found[0], is_cause=True)
    if is_sender and not case.has_recovered and _precedes_exit(past, case, reasons):
        ended = next(each for each in reasons if each.is_exit)
        lead = _with_exit(lead, ended)
        reasons = [each for each in reasons if each is not ended]
    return distinct([lead, *found[1:], *(each for each in reasons if each.text not in lead.text)])


def _is_superseded(lead: Statement, reasons: list[Statement], case: Case) -> bool:
    """Whether something else has gone wrong since the attempt."""
    if any(each.text in lead.text for each in reasons):
        return False
    return any(
        each.time_ns > case.time_ns and (each.is_blocking or each.rule.startswith("kubelet.restart."))
        for each in reasons
    )


def _controls(past: History, owner: Stored, pod: Stored | None) -> bool:
    """Whether an object is a Pod or one of its controllers."""
    if pod is None:
        return False
    controllers = islice(controllers_of(pod.object, past.last_state), WORKLOAD_DEPTH)
    return any(each is not None and each.uid == owner.uid for each in (pod, *(one.found for one in controllers)))


def _is_sender(past: History, case: Case, stored: Stored) -> bool:
    key = case.attempt.pod
    if stored.object["kind"] not in POD_KINDS or not key.startswith(f"{stored.namespace}/"):
        return False
    return _controls(past, stored, past.get("Pod", key, case.revision))


def _is_target(past: History, case: Case, stored: Stored) -> bool:
    attempt = case.attempt
    hop = attempt.failure.hop
    kind = stored.object["kind"]
    if kind == "Ingress":
        return (hop == AT_INGRESS or bool(attempt.ingress)) and stored in ingresses_for(past, attempt)
    if kind == "NetworkPolicy":
        is_denied = hop in (AT_EGRESS_POLICY, AT_INGRESS_POLICY)
        return is_denied and any(
            each["metadata"]["uid"] == stored.uid for each in isolating_policies(past, *connection_of(past, case))
        )
    if hop == AT_DNS:
        return kind in NAMED_KINDS and _is_looked_up(past, case, stored)
    if not attempt.port and kind == "Service" and _is_looked_up(past, case, stored):
        return True  # No DNS server responded to a query for its name.
    service = target_service(past, case)
    if kind == "Service":
        return stored.key == (service.key if service else "") or _is_near_port(past, case, stored, service)
    if hop in (AT_SERVICE, AT_ROUTE) and service is not None:
        return is_selected(service, stored)
    return _controls(past, stored, target_pod(past, case))


def _is_looked_up(past: History, case: Case, stored: Stored) -> bool:
    """Whether a lookup has the name of an object, and is not for a Service in another namespace."""
    labels = labels_of_name(case.attempt.host)
    if stored.name not in labels[:2] or is_external(past, case.attempt.host):
        return False
    is_namespace = labels[1:] == [stored.namespace] and labels[0] != stored.name
    if is_namespace and past.get("Pod", f"{stored.namespace}/{labels[0]}") is None:
        return False  # In `redis.shop`, `shop` is the namespace, and not the object of that name.
    service = service_of_name(past, case.attempt)
    return service is None or service.key == stored.key


def _is_near_port(past: History, case: Case, service: Stored, matched: Stored | None) -> bool:
    """Whether an attempt that no Service matched was meant for this one."""
    failure = case.attempt.failure
    if failure.service:  # An Ingress names a Service that is not in its namespace.
        return matched is None and failure.service.partition("/")[2] == service.name
    if (pod := target_pod(past, case)) is not None:
        return field(service.object, "spec.clusterIP") == "None" and is_selected(service, pod)
    if matched is not None or failure.status != REFUSED:
        return False
    # A node refused the port of a Service. That names the Service only if it has a nodePort, or is the only such one.
    ports = [(each.uid, port) for each in past.living("Service") for port in field(each.object, "spec.ports") or ()]
    near = [(uid, port) for uid, port in ports if failure.port in (port["port"], port.get("targetPort"))]
    return any(uid == service.uid and ("nodePort" in port or len(near) == 1) for uid, port in near)


def unresolved_attempts(past: History, namespace: str) -> Iterator[tuple[Stored, RootCause]]:
    """Yields the recent failures in a namespace whose cause persists and is not the state of another object."""
    for case in recorded_cases(past):
        attempt = case.attempt
        is_over = case.has_recovered or past.now_ns - case.time_ns >= RECENT_NS
        is_client_error = attempt.failure.status.startswith("HTTP 4") and attempt.failure.pod and not attempt.ingress
        # A Service that leads to a closed port fails for every client, also after `kubectl run --rm` has ended.
        is_closed_port = attempt.failure.status == REFUSED and attempt.failure.pod
        is_client_gone = attempt.pod and past.get("Pod", attempt.pod) is None
        if is_over or is_client_error or (is_client_gone and not is_closed_port) or _is_probe(past, case):
            continue
        subject = next((each for each in _subjects(past, case) if each.namespace == namespace), None)
        if subject is not None and (cause := find_cause(past, case)).persists and cause.blocked is None:
            text = _with_symptom(past, case, [Statement(cause.text)])[0].text.partition("\n")[0]
            yield subject, replace(root_of(past, case, cause), text=text)


def _subjects(past: History, case: Case) -> Iterator[Stored]:
    attempt = case.attempt
    target = target_pod(past, case)
    if attempt.ingress or attempt.failure.hop == AT_INGRESS or (target and target.namespace == INGRESS_NAMESPACE):
        yield from ingresses_for(past, attempt)
    if attempt.port:
        yield from filter(None, [target_service(past, case)])
    yield from filter(None, [past.get("Pod", attempt.pod) if attempt.pod else None])
