"""Finds the Ingress or the Service on the route of a failed attempt that was edited, created or deleted since."""

from collections.abc import Iterator

from kubesim.api.stored import Stored
from kubesim.api.traffic import AT_DNS, AT_INGRESS
from kubesim.why.attempts.case import Case, named, target_service
from kubesim.why.attempts.ingresses import ingresses_for
from kubesim.why.attempts.lookups import service_of_name
from kubesim.why.past.history import History


def edited_since(past: History, case: Case) -> str:
    """Names that object, as in `Ingress web`; "" if there is none, or if its earlier state is not known."""
    if not case.revision or case.time_ns < past.begins_ns:
        return ""
    then = past.as_of(case.revision)
    for kind, key in (*_route(then, case), *_route(past, case)):
        if _routing(then.get(kind, key)) != _routing(past.get(kind, key)):
            return named(kind, key)
    return ""


def _route(past: History, case: Case) -> Iterator[tuple[str, str]]:
    attempt = case.attempt
    hop = attempt.failure.hop
    if attempt.ingress or hop == AT_INGRESS:
        yield from (("Ingress", each.key) for each in ingresses_for(past, attempt))
    if hop == AT_DNS:
        alias = service_of_name(past, attempt)
        if alias is not None and alias.object["spec"]["type"] == "ExternalName":
            yield "Service", alias.key
    elif service := target_service(past, case):
        yield "Service", service.key


def _routing(stored: Stored | None) -> object:
    """The fields that decide where a request goes."""
    if stored is None:
        return None
    return stored.object["spec"], {key: value for key, value in stored.metadata.annotations.items() if "ingress" in key}
