"""Explains an Ingress that no controller serves, or whose backends cannot take requests."""

from collections.abc import Callable

from kubesim.api.services import balancer_addresses
from kubesim.api.stored import Stored
from kubesim.history.imported import Source
from kubesim.sim import subject_name
from kubesim.why.facts.state import ready_endpoints
from kubesim.why.past.history import History
from kubesim.why.references.network import backends
from kubesim.why.statement import Statement

BACKENDS_MAX = 3


def with_backends(
    past: History, ingress: Stored, reasons: list[Statement], blockers: Callable[[Stored], list[Statement]]
) -> list[Statement]:
    """Adds to the reasons of an Ingress what keeps requests from its Pods."""
    is_simulated = past.has_decisions and past.source is not Source.SNAPSHOT
    if is_simulated and not balancer_addresses(ingress.object) and not past.decisions(subject_name(ingress)):
        unserved = Statement(
            f"No Ingress controller has given Ingress {ingress.name} an address. Kubernetes has no built-in one, and "
            "without one an Ingress has no effect.",
            "If the cluster has no such controller, run `kubesim addons enable ingress`.",
        )
        return [unserved, *reasons]
    services = {service.key: service for _, service in backends(past, ingress)}
    unready = [each for each in services.values() if not ready_endpoints(past, each.object)]
    found = [statement for each in unready[:BACKENDS_MAX] for statement in blockers(each)]
    settled = [each for each in reasons if each.decision is not None and not each.is_blocking]
    return [*(each for each in reasons if each not in settled), *found, *settled]
