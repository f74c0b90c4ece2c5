"""Checks the references of all objects in a namespace, also of those whose status reports no error."""

from collections.abc import Iterator

from kubesim.api.conditions import is_active
from kubesim.api.meta import controller_of, field
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Stored
from kubesim.sim import subject_name
from kubesim.why.facts.observations import is_selected
from kubesim.why.findings import Finding
from kubesim.why.past.history import History
from kubesim.why.references.names import PULL_SECRET, missing_names
from kubesim.why.references.network import ingress_references, named_ports, peer_references, selector_references
from kubesim.why.references.reference import ALWAYS, Unresolved
from kubesim.why.references.search import matching_workload
from kubesim.why.root_cause import PERMISSIONS, RootCause

# The status of the other kinds with references, such as a PVC or an HPA, reports those that do not resolve.
KINDS = (
    "Deployment", "StatefulSet", "DaemonSet", "CronJob", "Pod", "Service", "Ingress", "NetworkPolicy",
    "PodDisruptionBudget", "ServiceAccount", "RoleBinding", "ReplicaSet", "ReplicationController",
)  # fmt: skip


def reference_findings(past: History, namespace: str) -> Iterator[Finding]:
    """Yields the unresolved references that have an effect now, or will have one when the next Pod starts."""
    for kind in KINDS:
        for stored in past.living_in(kind, namespace):
            is_default = "kubernetes.io/bootstrapping" in stored.metadata.labels
            is_replica = kind in ("Pod", "ReplicaSet") and controller_of(stored.object) is not None
            if is_active(stored.object) and not is_default and not is_replica:
                yield from _findings(past, stored)


def _findings(past: History, stored: Stored) -> Iterator[Finding]:
    kind = stored.object["kind"]
    for each in _unresolved(past, stored):
        if PULL_SECRET in each.explains or kind == "ServiceAccount":  # The images may be public.
            yield Finding(each.text, (stored,), may_be_intended=True)
        elif each.explains == ALWAYS:
            yield Finding(each.text, (stored,), root=_meant_account(past, stored) or each.root)
        elif each.is_notable:  # Many StatefulSets need no DNS names. A headless Service shows that this one does.
            yield Finding(each.text, (stored,), may_be_intended=not _has_headless_service(past, stored), root=each.root)
        elif each.explains:
            is_off = field(stored.object, "spec.replicas") == 0 or bool(field(stored.object, "spec.suspend"))
            yield Finding(f"{each.text} A new Pod could not start.", (stored,), may_be_intended=is_off, root=each.root)
    if kind == "NetworkPolicy":  # A policy may allow clients that do not exist yet.
        yield from (Finding(each.text, (stored,), may_be_intended=True) for each in peer_references(past, stored))


def _meant_account(past: History, binding: Stored) -> RootCause | None:
    """The ServiceAccount of its namespace to which a broken RoleBinding should grant permissions."""
    names = [each["name"] for each in binding.object.get("subjects") or () if each["kind"] == "ServiceAccount"]
    account = past.get("ServiceAccount", f"{binding.namespace}/{names[0]}") if len(names) == 1 else None
    return None if account is None else RootCause(subject_name(account), PERMISSIONS)


def _has_headless_service(past: History, workload: Stored) -> bool:
    services = past.living_in("Service", workload.namespace)
    return any(field(each.object, "spec.clusterIP") == "None" and is_selected(each, workload) for each in services)


def _unresolved(past: History, stored: Stored) -> Iterator[Unresolved]:
    kind = stored.object["kind"]
    yield from missing_names(past, stored)
    if kind == "Service":
        yield from named_ports(past, stored)
    elif kind == "Ingress":
        yield from ingress_references(past, stored)
    elif kind in ("NetworkPolicy", "PodDisruptionBudget"):
        selector = field(stored.object, "spec.podSelector") or field(stored.object, "spec.selector")
        if not matching_workload(past, stored.namespace, label_selector(selector)):
            yield from selector_references(past, stored)
