"""Finds NetworkPolicies that allow the port of a Service instead of the port of its Pods.

NetworkPolicies are not installed, because the cluster may have further ones and the clients are unknown. This mistake
does not depend on either.
"""

from collections.abc import Iterator, Sequence

from kubesim.api.selectors import label_selector
from kubesim.api.services import selects
from kubesim.api.stored import Object
from kubesim.testing.applications.model.findings import FindingKind, Fix, Mistake, subject_of
from kubesim.testing.applications.model.workloads import RESOURCES, containers_of, labels_of, pod_template


def blocked_ports(objects: Sequence[Object], policies: Sequence[Object]) -> Iterator[Mistake]:
    """One mistake for each port of a Service that the policies block although they name it."""
    for service in (obj for obj in objects if obj["kind"] == "Service"):
        namespace = service["metadata"]["namespace"]
        near = [obj for obj in objects if obj["kind"] in RESOURCES and obj["metadata"]["namespace"] == namespace]
        for template in map(pod_template, near):
            if selects(service, namespace, labels_of(template)):
                selecting = [each for each in policies if _selects(each, namespace, template)]
                yield from _mistakes(service, template, selecting)


def _selects(policy: Object, namespace: str, template: Object) -> bool:
    spec = policy["spec"]
    is_near = policy["metadata"]["namespace"] == namespace and "Ingress" in (spec.get("policyTypes") or ["Ingress"])
    return is_near and label_selector(spec.get("podSelector") or {}).matches(labels_of(template))


def _mistakes(service: Object, template: Object, policies: Sequence[Object]) -> Iterator[Mistake]:
    declared = [port for container in containers_of(template) for port in container.get("ports") or ()]
    for port in service["spec"].get("ports") or ():
        target = port.get("targetPort") or port["port"]
        served = [each for each in declared if target in (each["containerPort"], each.get("name"))]
        if not served and isinstance(target, int):
            served = [{"containerPort": target}]
        if not served or any(each["containerPort"] == port["port"] for each in declared):
            continue
        if any(_allows(rule, served[0]) for policy in policies for rule in _rules(policy)):
            continue
        number = served[0]["containerPort"]
        for policy in (each for each in policies if port["port"] in _named_ports(each)):
            subject = subject_of(service)
            yield Mistake(
                FindingKind.PARTIAL_OUTAGE,
                subject,
                f"{subject_of(policy)} blocks port {port['port']} of {subject}",
                f"It allows port {port['port']}, but a policy applies to the port of the Pod, which is {number}.",
                Fix(subject_of(policy), "spec.ingress[].ports", f"Allow port {number}."),
            )


def _rules(policy: Object) -> list[Object]:
    return [rule or {} for rule in policy["spec"].get("ingress") or ()]


def _named_ports(policy: Object) -> list[object]:
    return [each.get("port") for rule in _rules(policy) for each in rule.get("ports") or ()]


def _allows(rule: Object, port: Object) -> bool:
    """Whether an ingress rule lets any client reach a container's port. The protocol is not compared."""
    number = port["containerPort"]
    return not rule.get("ports") or any(
        each.get("port") in (None, number, port.get("name"))
        or (isinstance(each["port"], int) and each["port"] <= number <= (each.get("endPort") or 0))
        for each in rule["ports"]
    )
