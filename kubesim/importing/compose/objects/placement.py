"""Converts `deploy`: resource requests and limits, node placement and the update strategy."""

import re
from typing import Any

from kubesim.api.quantity import BINARY_SI, format_quantity
from kubesim.api.stored import Object
from kubesim.importing.compose.objects.context import Context, non_empty
from kubesim.importing.compose.schema import Service

CONSTRAINT = re.compile(r"\s*([\w./-]+)\s*(==|!=)\s*(\S+)\s*")
HOSTNAME = "kubernetes.io/hostname"
CONTROL_PLANE = "node-role.kubernetes.io/control-plane"
ARCHITECTURES = {"x86_64": "amd64", "x86-64": "amd64", "aarch64": "arm64"}


def resources_of(service: Service) -> Object:
    """Requests and limits of a container."""
    limits = service.deploy.resources.limits
    reserved = service.deploy.resources.reservations
    return non_empty(
        {
            "requests": _amounts(reserved.cpus, reserved.memory or service.mem_reservation),
            "limits": _amounts(limits.cpus or service.cpus, limits.memory or service.mem_limit),
        }
    )


def _amounts(cpus: float | None, memory: int | None) -> Object:
    return {
        **({"cpu": format_quantity(round(cpus * 1000))} if cpus else {}),
        **({"memory": format_quantity(memory * 1000, BINARY_SI)} if memory and memory > 0 else {}),
    }


def strategy_of(service: Service, *, has_claim: bool, replicas: int) -> Object:
    """The Deployment strategy. The default for a service with a PersistentVolumeClaim is Recreate."""
    update = service.deploy.update_config
    if update is None:
        return {"type": "Recreate"} if has_claim else {}
    if has_claim and replicas == 1 and update.order == "stop-first":
        return {"type": "Recreate"}  # A rolling update starts the new Pod while the old one is still terminating.
    at_once = update.parallelism or "100%"
    more, fewer = (at_once, 0) if update.order == "start-first" else (0, at_once)
    return {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": more, "maxUnavailable": fewer}}


def placement_of(context: Context, name: str) -> dict[str, Any]:
    """The fields of a Pod spec that constrain its node."""
    placement = context.services[name].deploy.placement
    selector: dict[str, str] = {}
    expressions = []
    tolerations = []
    for text in placement.constraints:
        found = CONSTRAINT.fullmatch(text)
        label = _label(found[1], found[3]) if found is not None else None
        if found is None or label is None:
            context.say(name, f'the constraint "{text}" is lost')
            continue
        key = label[0]
        value = label[1]
        same = (found[2] == "==") == label[2]
        if same:
            selector[key] = value
            if key == CONTROL_PLANE:
                tolerations.append({"key": key, "effect": "NoSchedule", "operator": "Exists"})
        elif value:
            expressions.append({"key": key, "operator": "NotIn", "values": [value]})
        else:
            expressions.append({"key": key, "operator": "DoesNotExist"})
    required = {"nodeSelectorTerms": [{"matchExpressions": expressions}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}} if expressions else {}
    if platform := context.services[name].platform:
        if platform in (*ARCHITECTURES, *ARCHITECTURES.values()):
            platform = f"linux/{platform}"
        system, _, processor = platform.partition("/")
        architecture, _, variant = processor.partition("/")
        architecture = ARCHITECTURES.get(architecture, architecture)
        selector |= non_empty({"kubernetes.io/os": system, "kubernetes.io/arch": architecture})
        if variant:
            context.say(name, f'the platform variant "{variant}" is lost: nodes have no label for it')
    spread = [_spread(context, name, each["spread"]) for each in placement.preferences if "spread" in each]
    return {
        "nodeSelector": selector,
        "affinity": affinity,
        "tolerations": tolerations,
        "topologySpreadConstraints": spread,
    }


def _label(field: str, value: str) -> tuple[str, str, bool] | None:
    """The node label for a constraint, its value, and whether `==` requires the label to be present."""
    if field == "node.hostname":
        return HOSTNAME, value.lower(), True
    if field == "node.role":
        return CONTROL_PLANE, "", value.lower() == "manager"
    if field in ("node.platform.os", "node.platform.arch"):
        return f"kubernetes.io/{field.rpartition('.')[2]}", ARCHITECTURES.get(value, value), True
    return (field.removeprefix("node.labels."), value, True) if field.startswith("node.labels.") else None


def _spread(context: Context, name: str, field: str) -> Object:
    label = _label(field, "")
    return {
        "maxSkew": 1,
        "topologyKey": label[0] if label is not None else field,
        "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": {"matchLabels": {"app": context.names[name]}},
    }
