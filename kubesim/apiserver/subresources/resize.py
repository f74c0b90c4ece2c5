"""`pods/resize`: changes the resources of the containers of a running Pod.

Only `resources` and `resizePolicy` of the containers, and the Pod-level resources, are taken from the request. The main
resource rejects such changes. The kubelet then resizes the containers, or reports why it cannot.
Upstream: podResizeStrategy in pkg/registry/core/pod/strategy.go, ValidatePodResize in
pkg/apis/core/validation/validation.go.
"""

from kubesim.api.errors import FieldError
from kubesim.api.quantity import milli
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden, invalid
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.kinds.core.pod import compute_pod_qos
from kubesim.apiserver.kinds.core.pod_level_resources import default_pod_level_resources
from kubesim.apiserver.registry.patch import patch_with
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import guaranteed_update, replace_with, request_object
from kubesim.apiserver.subresources.ephemeral_containers import admit_spec_update
from kubesim.apiserver.validation.pod import validate_pod_spec

RESIZED = ("resources", "resizePolicy")
RESIZABLE = ("cpu", "memory")
LISTS = ("containers", "initContainers")


async def update_resize(registry: Registry, context: RequestContext) -> Response:
    """Handles a PUT of a whole Pod, of which only the resources are used."""
    return await guaranteed_update(registry, context, replace_with(request_object(registry, context)), _before_update)


async def patch_resize(registry: Registry, context: RequestContext) -> Response:
    """PATCH: `kubectl patch --subresource resize`."""
    return await patch_with(registry, context, _before_update)


def _before_update(registry: Registry, context: RequestContext, requested: Object, old: Object) -> Object:
    return admit_spec_update(registry, context, requested, old, drop_non_resize_updates, validate_resize)


def drop_non_resize_updates(requested: Object, old: Object) -> Object:
    """Returns the old spec with the requested resources. Added, removed or moved containers are left to validation."""
    if any(len(requested.get(name) or ()) != len(old.get(name) or ()) for name in ("containers", "initContainers")):
        return requested
    spec = dict(old)
    if requested.get("resources") is not None:
        spec["resources"] = requested["resources"]
    for name in ("containers", "initContainers"):
        if old.get(name):
            pairs = zip(requested[name], old[name], strict=True)
            spec[name] = [_resize_container(container, before) for container, before in pairs]
    return default_pod_level_resources(spec)


def _resize_container(requested: Object, old: Object) -> Object:
    if requested.get("name") != old["name"]:
        return requested
    container = {name: value for name, value in old.items() if name not in RESIZED}
    return container | {name: requested[name] for name in RESIZED if name in requested}


def validate_resize(pod: Object, old_pod: Object) -> list[FieldError]:
    """Validates the resize of a Pod."""
    spec = pod["spec"]
    old = old_pod["spec"]
    if MIRROR_POD in (old_pod["metadata"].get("annotations") or {}):
        return [forbidden("[]", "static pods cannot be resized")]
    if (old.get("os") or {}).get("name") == "windows":
        return [forbidden("[]", "windows pods cannot be resized")]
    problems = validate_pod_spec(spec, "spec")
    status = old_pod.get("status") or {}
    qos = compute_pod_qos(spec)
    old_qos = status.get("qosClass") or compute_pod_qos(old)
    if qos != old_qos:
        message = "Pod QOS Class may not change as a result of resizing"
        problems.append(invalid("spec", old_qos, message))
    if not _is_supported(status):
        problems.append(forbidden("spec", "Pod running on node without support for resize"))
    problems += _validate_pod_level_resize(spec, old)
    if wrong := [problem for name in LISTS for problem in _validate_container_ordering(spec, old, name)]:
        return problems + wrong
    pairs = {name: list(zip(spec.get(name) or (), old.get(name) or (), strict=True)) for name in LISTS}
    for name in reversed(LISTS):
        for index, (container, before) in enumerate(pairs[name]):
            problems += _validate_no_removals(container, before, f"spec.{name}[{index}].resources", "resource")
    for container, before in pairs["containers"]:
        if _without_resizable(container) != _without_resizable(before):
            problems.append(forbidden("spec", "only cpu and memory resources are mutable"))
    for index, (container, before) in enumerate(pairs["initContainers"]):
        problems += _validate_init_container(container, before, f"spec.initContainers[{index}]")
    return problems


def _validate_pod_level_resize(spec: Object, old: Object) -> list[FieldError]:
    """Validates a change of the Pod-level resources."""
    own = spec.get("resources")
    before = old.get("resources")
    problems = _validate_no_removals(spec, old, "spec.resources", "pod-level resource")
    if _without_resizable(own) != _without_resizable(before):
        problems.append(forbidden("spec", "only cpu and memory resources are mutable at pod-level"))
    return problems


def _validate_container_ordering(spec: Object, old: Object, name: str) -> list[FieldError]:
    names, before = ([each.get("name") for each in (source.get(name) or ())] for source in (spec, old))
    if len(names) != len(before):
        return [forbidden(f"spec.{name}", f"{name} may not be added or removed on resize")]
    return [
        forbidden(f"spec.{name}[{index}].name", f"{name} may not be renamed or reordered on resize")
        for index, pair in enumerate(zip(names, before, strict=True))
        if pair[0] != pair[1]
    ]


def _validate_init_container(container: Object, old: Object, path: str) -> list[FieldError]:
    """Validates the resize of an init or sidecar container."""
    problems = []
    if _without_resizable(container) != _without_resizable(old):
        message = "only cpu and memory resources for init or sidecar containers are mutable"
        problems.append(forbidden(path, message))
    if container != old and container.get("restartPolicy") != "Always":
        message = "non-sidecar init containers with a resize policy of RestartContainer cannot be resized"
        policies = container.get("resizePolicy") or ()
        problems += [
            forbidden(path, message) for policy in policies if policy.get("restartPolicy") == "RestartContainer"
        ]
    return problems


def _validate_no_removals(holder: Object, old: Object, path: str, what: str) -> list[FieldError]:
    """Limits and requests cannot be removed."""
    problems = []
    for kind in ("requests", "limits"):
        amounts, before = ((source.get("resources") or {}).get(kind) or {} for source in (holder, old))
        if not before.keys() <= amounts.keys():
            problems.append(forbidden(f"{path}.{kind}", f"{what} {kind} cannot be removed"))
    return problems


def _without_resizable(holder: Object | None) -> Object:
    """Returns a container or its resources without cpu and memory, which may change."""
    if holder is None:
        return {}
    resources: Object = dict(holder.get("resources") or {}) if "name" in holder else dict(holder)
    for kind in ("limits", "requests"):
        amounts = resources.pop(kind, None) or {}
        rest = {name: milli(amount) for name, amount in amounts.items() if name not in RESIZABLE}
        if rest:
            resources[kind] = rest
    return {**holder, "resources": resources} if "name" in holder else resources


def _is_supported(status: Object) -> bool:
    """Whether the node's kubelet supports resizing: it then reports the resources of every running container."""
    for container in status.get("containerStatuses") or ():
        if "running" in (container.get("state") or {}):
            return container.get("resources") is not None
    return True
