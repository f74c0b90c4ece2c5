"""Explains what the Ingress controller did with a request."""

from kubesim.addons.ingress_routes import matches_host
from kubesim.api.attempts import Attempt
from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.api.traffic import NO_TLS, UNTRUSTED
from kubesim.phrases import join_names
from kubesim.sim import Effect, subject_name
from kubesim.why.attempts.case import Cause, named
from kubesim.why.decisions.standing import latest_decisions
from kubesim.why.facts.state import ready_endpoints
from kubesim.why.past.history import History
from kubesim.why.references import find_unresolved

INGRESS_NAMESPACE = "ingress-nginx"
PROTOCOL = "nginx.ingress.kubernetes.io/backend-protocol"
REWRITE = "nginx.ingress.kubernetes.io/rewrite-target"
PROTOCOL_REMEDY = f"The annotation {PROTOCOL} selects HTTP (the default) or HTTPS for the backend."
REWRITE_REMEDY = f"If the backend expects another path, the annotation {REWRITE} sets it."


def _hosts(ingress: Stored) -> list[str]:
    """An Ingress without rules sends the requests for all hosts to its defaultBackend."""
    return [rule.get("host", "") for rule in field(ingress.object, "spec.rules") or ()] or [""]


def has_host(ingress: Stored, host: str) -> bool:
    """Whether a rule of an Ingress names a host, exactly or with a wildcard."""
    return any(each and matches_host(each, host.lower()) for each in _hosts(ingress))


def serves_host(ingress: Stored, host: str) -> bool:
    """Whether an Ingress has a rule for a host, or for all hosts."""
    return has_host(ingress, host) or "" in _hosts(ingress)


def ingresses_for(past: History, attempt: Attempt) -> list[Stored]:
    """The Ingress whose rule matched a request; else those for its host; else those for any host; else all."""
    if attempt.ingress:
        return list(filter(None, [past.get("Ingress", attempt.ingress)]))
    ingresses = list(past.living("Ingress"))
    for_host = [each for each in ingresses if has_host(each, attempt.host)]
    return for_host or [each for each in ingresses if "" in _hosts(each)] or ingresses


def controller_response(past: History, attempt: Attempt, revision: int) -> Cause:
    """Explains a response that the controller generated without contacting a backend."""
    ingresses = ingresses_for(past, attempt)
    if attempt.ingress:
        return _no_backend(past, attempt, ingresses)
    is_unchanged = all(not revision or each.revision <= revision for each in ingresses)
    if attempt.status == UNTRUSTED:
        return _untrusted(past, attempt, ingresses)._replace(persists=is_unchanged)
    if attempt.status != "HTTP 404":
        return Cause(f"The Ingress controller rejected it: {attempt.failure.reason}.", persists=is_unchanged)
    matching = [each for each in ingresses if serves_host(each, attempt.host)]
    for ingress in matching:
        if any(each.rule.effect is Effect.REFUSES for each in latest_decisions(past, subject_name(ingress))):
            return Cause("", blocked=ingress)
    if matching:
        paths = [each for ingress in matching for each in _paths(ingress, attempt.host)]
        text = f"No Ingress rule matches the path {attempt.path}; that host has {join_names(paths) or 'no paths'}."
    else:
        hosts = join_names(list(dict.fromkeys(host for each in ingresses for host in _hosts(each))))
        text = f"No Ingress rule has the host {attempt.host}, which the request's Host header names"
        text += f"; there are rules for {hosts}." if hosts else "."
    return Cause(text, persists=is_unchanged)


def _paths(ingress: Stored, host: str) -> list[str]:
    rules = field(ingress.object, "spec.rules") or ()
    own = [rule for rule in rules if rule.get("host") and matches_host(rule["host"], host.lower())]
    return [
        f"{path.get('path', '/')} (pathType {path['pathType']})"
        for rule in own or [rule for rule in rules if not rule.get("host")]
        for path in field(rule, "http.paths") or ()
    ]


def _missing(past: History, ingresses: list[Stored], target: str) -> Cause | None:
    """Describes the first reference of the Ingresses that does not resolve, to an object or a kind."""
    found = (each for ingress in ingresses for each in find_unresolved(past, ingress))
    return next(
        (Cause(each.text, root=each.root) for each in found if f"{each.target} ".startswith(f"{target} ")), None
    )


def _no_backend(past: History, attempt: Attempt, ingresses: list[Stored]) -> Cause:
    key = attempt.failure.service
    service = past.get("Service", key)
    if missing := _missing(past, ingresses, f"Service {key}"):
        return missing
    text = f"Its backend, {named('Service', key)}, had no ready endpoints."
    if service is None or ready_endpoints(past, service.object):
        return Cause(text, persists=False)
    if not field(service.object, "spec.selector"):
        return Cause(f"{text} That Service has no spec.selector.")
    return Cause(text, blocked=service)


def _untrusted(past: History, attempt: Attempt, ingresses: list[Stored]) -> Cause:
    text = f"The client did not accept the Ingress controller's certificate: {attempt.failure.reason}."
    own = [each for each in ingresses if has_host(each, attempt.host)]
    if not any(field(each.object, "spec.tls") for each in own):
        return Cause(
            f"No Ingress has spec.tls and a rule for the host {attempt.host}, so the default certificate is used.",
            details=(text,),
        )
    missing = _missing(past, own, "Secret")
    return missing._replace(details=(text,)) if missing else Cause(text)


def with_forwarding(past: History, attempt: Attempt, cause: Cause) -> Cause:
    """Adds to the cause of a backend's error how the request was passed on: its protocol or its path."""
    name = named("Ingress", attempt.ingress)
    if (ingress := past.get("Ingress", attempt.ingress)) is None:
        return cause
    protocol = ingress.metadata.annotations.get(PROTOCOL, "HTTP")
    if attempt.failure.status == NO_TLS or (attempt.failure.status == "HTTP 400" and "HTTPS" in attempt.failure.reason):
        return cause._replace(
            text=f"{name} connects to its backend with {protocol}. {cause.text}",
            remedy=PROTOCOL_REMEDY,
        )
    if attempt.failure.status != "HTTP 404":
        return cause
    if REWRITE in ingress.metadata.annotations:
        target = ingress.metadata.annotations[REWRITE]
        passed = f"{name} has the rewrite-target {target}, and sent {attempt.path} on as {attempt.backend_path}."
        return cause._replace(text=f"{passed} {cause.text}")
    return cause._replace(
        text=f"{name} passes the path on unchanged. {cause.text}",
        remedy="" if attempt.path == "/" else REWRITE_REMEDY,
    )
