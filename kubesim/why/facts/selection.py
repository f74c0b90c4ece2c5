"""Facts about the Pods that a Service or an HPA selects, if they differ from what its manifest suggests."""

from collections.abc import Iterator

from kubesim.api.conditions import is_active
from kubesim.api.ownership import workload_of
from kubesim.api.stored import Stored
from kubesim.phrases import join_names
from kubesim.why.facts.observations import selected_pods
from kubesim.why.facts.ownership import is_blocked, is_controlled_by, matching_pods
from kubesim.why.past.history import History
from kubesim.why.statement import Statement

FOREIGN_PODS_REMEDY = "Give those Pods other labels, or create the workload with a more specific selector."


def scale_target(past: History, autoscaler: Stored) -> Stored | None:
    """The Deployment or StatefulSet that an HPA scales."""
    reference = autoscaler.object["spec"]["scaleTargetRef"]
    for kind in ("Deployment", "StatefulSet"):
        if reference["kind"] in (kind, kind.lower()):
            return past.get(kind, f"{autoscaler.namespace}/{reference['name']}")
    return None


def foreign_pods(past: History, autoscaler: Stored, _: list[Statement]) -> Iterator[Statement]:
    """Reports the Pods that an HPA measures although they do not belong to its target."""
    target = scale_target(past, autoscaler)
    if target is None:
        return
    if foreign := [pod.name for pod in matching_pods(past, target) if not is_controlled_by(past, pod, target)]:
        yield Statement(
            f"The selector of {target.object['kind']} {target.name} also matches Pods that it does not own: "
            f"{join_names(foreign)}. An HPA finds Pods by that selector, so it counts these too.",
            FOREIGN_PODS_REMEDY,
        )


def service_targets(past: History, service: Stored, reasons: list[Statement]) -> Iterator[Statement]:
    """Reports several selected workloads, the scope of a traffic policy, and an undeclared targetPort."""
    pods = [] if is_blocked(reasons) else [pod for pod in selected_pods(past, service) if is_active(pod.object)]
    workloads = [workload_of(pod, past.get) for pod in pods]
    names = list(dict.fromkeys(f"{each.object['kind']} {each.name}" for each in workloads))
    if len(names) > 1:
        yield Statement(f"Service {service.name} selects Pods by their labels alone, and matches {join_names(names)}.")
    policies = [service.object["spec"].get(name) for name in ("externalTrafficPolicy", "internalTrafficPolicy")]
    if pods and policies == ["Local", "Cluster"]:
        yield Statement(
            "Its externalTrafficPolicy Local applies only to traffic from outside the cluster. A connection from a "
            "Pod can reach an endpoint on any node; internalTrafficPolicy sets that for the cluster IP."
        )
    if service.object["spec"].get("clusterIP", "None") == "None":
        return  # A headless or ExternalName Service forwards no port.
    specs = [pod.object["spec"] for pod in pods]
    containers = [each for spec in specs for each in (*spec["containers"], *(spec.get("initContainers") or ()))]
    declared = sorted({port["containerPort"] for each in containers for port in each.get("ports") or ()})
    for port in service.object["spec"].get("ports") or ():
        target = port.get("targetPort")
        if declared and isinstance(target, int) and target not in declared:
            default = " (targetPort defaults to port)" if target == port["port"] else ""
            yield Statement(
                f"Service {service.name} forwards port {port['port']} to targetPort {target}{default}, and its Pods "
                f"declare only containerPort {join_names(list(map(str, declared)))}. A containerPort is only "
                f"informational: what matters is whether the program listens on {target}."
            )
