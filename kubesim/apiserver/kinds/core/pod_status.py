"""Defaults and validation of a Pod status that a client writes, such as a custom scheduler or kubelet.

Left out: the status of resource claims, devices and container users, and restarts under `restartPolicyRules`.
Also the warning for a non-canonical IPv6 address, and the additional internal error for an invalid one of two IPs.
A client that omits an `observedGeneration` stays its owner in `managedFields`.
Upstream: podStatusStrategy in pkg/registry/core/pod, ValidatePodStatusUpdate in pkg/apis/core/validation.
"""

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, forbidden, invalid
from kubesim.api.validation.metadata import dns_subdomain, qualified_name
from kubesim.apiserver.defaulting import map_field_items
from kubesim.apiserver.validation.addresses import validate_ip

CONTAINER_STATUSES = ("containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses")
OBSERVED = "observedGeneration"


def default_pod_ips(status: Object) -> Object:
    """`podIP` is the first of `podIPs`. If they differ, the older field takes precedence."""
    single = status.get("podIP")
    first = (status.get("podIPs") or [{}])[0].get("ip")
    if single:
        return status if single == first else {**status, "podIPs": [{"ip": single}]}
    return {**status, "podIP": first} if first else status


def preserve_old_observed_generation(status: Object, old: Object) -> Object:
    """Keeps the `observedGeneration` of the status and of each condition if the client omits it."""

    def preserve(part: Object, before: Object) -> Object:
        return part if part.get(OBSERVED) or not before.get(OBSERVED) else {**part, OBSERVED: before[OBSERVED]}

    unmatched = list(old.get("conditions") or ())  # Conditions of the same type are paired in their order.

    def preserve_condition(condition: Object) -> Object:
        for index, before in enumerate(unmatched):
            if before.get("type") == condition.get("type"):
                return preserve(condition, unmatched.pop(index))
        return condition

    return preserve(map_field_items(status, "conditions", preserve_condition), old)


def validate_pod_status_update(status: Object, old: Object, spec: Object) -> list[FieldError]:
    """Validates the conditions, the nominated node, the container states and the IP addresses."""
    problems: list[FieldError] = []
    for index, condition in enumerate(status.get("conditions") or ()):
        path = f"status.conditions[{index}]"
        name = condition.get("type") or ""
        problems += _validate_observed_generation(condition, path)
        problems += each(f"{path}.Type", name, qualified_name(name))
    node = status.get("nominatedNodeName")
    if node and node != old.get("nominatedNodeName"):
        path = "status.nominatedNodeName"
        problems += each(path, node, dns_subdomain(node))
        if spec.get("nodeName"):
            problems.append(forbidden(path, "may not be set on pods that are already bound to a node"))
    problems += _validate_observed_generation(status, "status")
    problems += _validate_container_state_transitions(status, old, spec)
    problems += _validate_ips(status, old, "podIPs")
    if status.get("hostIPs") and (first := status["hostIPs"][0].get("ip", "")) != status.get("hostIP", ""):
        problems.append(invalid("status.hostIPs[0].ip", first, "must be equal to `hostIP`"))
    return problems + _validate_ips(status, old, "hostIPs")


def _validate_observed_generation(part: Object, path: str) -> list[FieldError]:
    generation = part.get(OBSERVED) or 0
    return [invalid(f"{path}.{OBSERVED}", generation, "must be a non-negative integer")] if generation < 0 else []


def _validate_container_state_transitions(status: Object, old: Object, spec: Object) -> list[FieldError]:
    """A terminated container can run again only if its restart policy allows it."""
    changed = [name for name in CONTAINER_STATUSES if status.get(name) != old.get(name)]
    containers = (*spec["containers"], *(spec.get("initContainers") or ()))
    if not changed or any(container.get("restartPolicyRules") for container in containers):
        return []
    policies = {container["name"]: container.get("restartPolicy", spec["restartPolicy"]) for container in containers}
    problems = []
    for name in changed:
        active = {container.get("name") for container in status.get(name) or () if _exit_code(container) is None}
        for index, container in enumerate(old.get(name) or ()):
            code = _exit_code(container)
            policy = policies.get(container.get("name"), "Never")
            restarts = policy == "Always" or (policy == "OnFailure" and code != 0)
            if code is not None and not restarts and container.get("name") in active:
                message = "may not be transitioned to non-terminated state"
                problems.append(forbidden(f"status.{name}[{index}].state", message))
    return problems


def _exit_code(container: Object) -> int | None:
    terminated = (container.get("state") or {}).get("terminated")
    return None if terminated is None else int(terminated.get("exitCode", 0))


def _validate_ips(status: Object, old: Object, name: str) -> list[FieldError]:
    if status.get(name) == old.get(name):
        return []
    addresses = [entry.get("ip", "") for entry in status.get(name) or ()]
    problems: list[FieldError] = []
    for index, address in enumerate(addresses):
        problems += validate_ip(address, f"status.{name}[{index}]")
    if len({":" in address for address in addresses}) < len(addresses):
        printed = [{"IP": address} for address in addresses]
        problems.append(invalid(f"status.{name}", printed, "may specify no more than one IP for each IP family"))
    return problems
