"""Words a failed attempt and its cause."""

from collections.abc import Callable

from msgspec.structs import replace

from kubesim.api.attempts import MASK, Attempt
from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.api.traffic import (
    AT_CALLER,
    AT_DNS,
    AT_EGRESS_POLICY,
    AT_INGRESS,
    AT_INGRESS_POLICY,
    LOST,
    NO_TLS,
    REFUSED,
    RESET,
    UNTRUSTED,
)
from kubesim.api.urls import DEFAULT_PORTS
from kubesim.phrases import join_names
from kubesim.proxy.outside import OUTSIDE
from kubesim.why.attempts.case import Case, Cause, named, target_pod, target_service
from kubesim.why.attempts.connections import failed_connection
from kubesim.why.attempts.edits import edited_since
from kubesim.why.attempts.ingresses import (
    controller_response,
    ingresses_for,
    with_forwarding,
)
from kubesim.why.attempts.lookups import DNS_SERVICE, missing_dns_service, service_of_name, unknown_name
from kubesim.why.attempts.policies import denied_connection
from kubesim.why.conclusion.diagnosis import continued, workload_name
from kubesim.why.facts.observations import ROOT_CAUSE
from kubesim.why.past.history import History
from kubesim.why.root_cause import SPEC, RootCause
from kubesim.why.statement import Statement

OUTCOMES = {
    LOST: "timed out",
    REFUSED: "was refused",
    RESET: "was reset",
    UNTRUSTED: "failed the TLS verification",
    NO_TLS: "failed in the TLS handshake",
}

# Returns the reasons for the state of an object if something blocks it, and otherwise none.
Blockers = Callable[[Stored], list[Statement]]


def describe_sender(node: str, pod: str) -> str:
    """`Pod client`, `node-1`, `outside the cluster`."""
    if pod:
        return named("Pod", pod)
    return "outside the cluster" if node == OUTSIDE else node


def describe_attempt(attempt: Attempt) -> str:
    """`a request from Pod client to http://web/api got HTTP 503`."""
    sender = describe_sender(attempt.node, attempt.pod)
    if not attempt.port:
        return f"a DNS lookup of {attempt.host} from {sender} failed ({attempt.status})"
    outcome = (
        OUTCOMES.get(attempt.status) or f"{'got' if attempt.status.startswith('HTTP') else 'was'} {attempt.status}"
    )
    if not attempt.path:
        return f"a connection from {sender} to {attempt.host}:{attempt.port} {outcome}"
    scheme = "https" if attempt.tls else "http"
    port = "" if attempt.port == DEFAULT_PORTS[scheme] else f":{attempt.port}"
    return f"a request from {sender} to {scheme}://{attempt.host}{port}/{attempt.path.removeprefix('/')} {outcome}"


def find_cause(past: History, case: Case) -> Cause:
    """Explains an attempt with the current objects, or with those of its time if its route was edited since."""
    edited = edited_since(past, case)
    if not edited:
        return _cause_at_hop(past, case)
    earlier = _cause_at_hop(past.as_of(case.revision), case).text
    text = f"{edited} has changed since."
    return Cause(f"{text} The cause at that time: {earlier}" if earlier else text, persists=False)


def _cause_at_hop(past: History, case: Case) -> Cause:
    """Compares what the failed hop needed with the objects."""
    attempt = case.attempt
    hop = attempt.failure.hop
    if attempt.call is not None:
        return _cause_at_last_call(past, case)
    if attempt.host == MASK and hop in (AT_DNS, AT_INGRESS) and not attempt.ingress:
        namespace, _, pod = attempt.pod.partition("/")
        return Cause(
            "The name is masked, because it is in a Secret of that Pod.",
            f"Check the name in the Secret. `kubesim why NAME --from {pod} -n {namespace}` explains why it fails.",
        )
    if not attempt.port and past.get("Service", DNS_SERVICE) is None:
        deleted = past.last_state("Service", DNS_SERVICE)
        if deleted is not None and field(deleted.object, "spec.clusterIP") == attempt.failure.address:
            return missing_dns_service()
    if hop == AT_DNS:
        return unknown_name(past, attempt)
    if hop == AT_INGRESS:
        return controller_response(past, attempt, case.revision)
    if hop in (AT_EGRESS_POLICY, AT_INGRESS_POLICY):
        return denied_connection(past, case)
    cause = failed_connection(past, case)
    return with_forwarding(past, attempt, cause) if attempt.ingress else cause


def _cause_at_last_call(past: History, case: Case) -> Cause:
    """Explains a request that failed because a call of its server did, perhaps through several tiers."""
    calls = case.attempt.calls()
    last = case._replace(attempt=calls[-1])
    callers = [named("Pod", each.pod) for each in calls]
    if last.attempt.failure.hop == AT_CALLER:
        return _endless_calls(past, last, callers)
    cause = find_cause(past, last)
    text = f"It reached {' and then '.join(callers)}, but {describe_attempt(last.attempt)}. {cause.text}"
    return cause._replace(text=text.rstrip(), root=root_of(past, last, cause))


def _endless_calls(past: History, case: Case, callers: list[str]) -> Cause:
    attempt = case.attempt
    text = f"It passed through {join_names(list(dict.fromkeys(callers)))}."
    text += f" The call to {attempt.host}:{attempt.port} was not made, because {attempt.failure.reason}."
    pod = past.get("Pod", attempt.pod)
    root = None if pod is None else RootCause(workload_name(past, pod), SPEC)
    return Cause(text, "Remove one of these calls from `calls` or `proxy_pass`.", persists=pod is not None, root=root)


def explain_attempt(past: History, case: Case, blockers: Blockers) -> tuple[list[Statement], bool]:
    """Returns the statements about the cause, the most specific first, and whether that cause persists."""
    cause = find_cause(past, case)
    deeper = [] if cause.blocked is None else blockers(cause.blocked)
    persists = cause.persists and (cause.blocked is None or bool(deeper))
    details = list(map(Statement, cause.details))
    if cause.blocked is not None and (found := continued(past, cause.text, cause.blocked, deeper)):
        return [replace(found[0], remedy=found[0].remedy or cause.remedy), *found[1:], *details], persists
    own = Statement(cause.text, cause.remedy if persists else "", depth=ROOT_CAUSE, root=root_of(past, case, cause))
    return [own, *details] if cause.text else details, persists


def root_of(past: History, case: Case, cause: Cause) -> RootCause:
    """The identity of a cause that is not the state of another object."""
    attempt = case.attempt
    if cause.root is not None:
        return replace(cause.root, distance=1)
    if attempt.failure.hop == AT_DNS:
        alias = service_of_name(past, attempt)
        ends = [alias if alias is not None and field(alias.object, "spec.externalName") else None]
    elif attempt.failure.hop == AT_INGRESS or (attempt.ingress and attempt.failure.status != REFUSED):
        ends = list(ingresses_for(past, attempt))
    else:
        ends = [target_service(past, case), target_pod(past, case)]
    subject = next((workload_name(past, each) for each in ends if each is not None), f"Host {attempt.host}")
    is_unrouted = attempt.failure.hop == AT_INGRESS and not attempt.ingress  # That is no fault of a backend.
    return RootCause(subject, "spec.rules" if is_unrouted else SPEC, distance=1)
