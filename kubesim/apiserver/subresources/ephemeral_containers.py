"""`pods/ephemeralcontainers`: adds a container to a running Pod (`kubectl debug`).

Only `spec.ephemeralContainers` of the request is used; all other fields stay unchanged. Ephemeral containers can be
added but not changed or removed, and they cannot have ports, probes or resources.
Upstream: podEphemeralContainersStrategy in pkg/registry/core/pod/strategy.go, ValidatePodEphemeralContainersUpdate
in pkg/apis/core/validation/validation.go.
"""

from __future__ import annotations

from kubesim.api.errors import FieldError, invalid
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.registry.patch import patch_with
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import guaranteed_update, prepare_metadata, replace_with, request_object
from kubesim.apiserver.validation.containers import (
    validate_ephemeral_containers,
)
from kubesim.apiserver.validation.go_pod import diff, internal_ephemeral_container
from kubesim.apiserver.validation.pod import pod_context

PATH = "spec.ephemeralContainers"


async def update_ephemeral(registry: Registry, context: RequestContext) -> Response:
    """Handles a PUT of a whole Pod, of which only the ephemeral containers are used."""
    return await guaranteed_update(registry, context, replace_with(request_object(registry, context)), _before_update)


async def patch_ephemeral(registry: Registry, context: RequestContext) -> Response:
    """Handles a PATCH, as sent by `kubectl debug`."""
    return await patch_with(registry, context, _before_update)


def _before_update(registry: Registry, context: RequestContext, requested: Object, old: Object) -> Object:
    decoded = registry.decoder.decode_update(requested, old, context)
    ephemeral = (decoded.get("spec") or {}).get("ephemeralContainers")
    spec = {name: value for name, value in old["spec"].items() if name != "ephemeralContainers"}
    if ephemeral:
        spec["ephemeralContainers"] = ephemeral
    return admit_spec_update(
        registry, context, decoded, old, spec, validate_ephemeral_containers_update(spec, old["spec"])
    )


def admit_spec_update(
    registry: Registry, context: RequestContext, decoded: Object, old: Object, spec: Object, problems: list[FieldError]
) -> Object:
    """Admits the old Pod with a new spec. Shared by the subresources that update a part of the spec."""
    if problems:
        raise invalid(registry.resource, context.request.name, problems)
    obj = prepare_metadata(registry, context, {**old, "metadata": decoded.get("metadata") or {}}, old)
    obj["metadata"] = dict(old["metadata"])  # The resourceVersion has been checked; metadata changes are ignored.
    obj["spec"] = spec
    if context.managed_fields_updated:
        obj["metadata"]["managedFields"] = decoded["metadata"].get("managedFields")
    else:
        registry.tracker.track_update(context, obj, old, same_metadata=True)
    obj = registry.admission.mutate(context, obj, old)
    registry.strategy.prepare_for_update(obj, old)
    registry.admission.validate(context, obj, old)
    return obj


def validate_ephemeral_containers_update(spec: Object, old: Object) -> list[FieldError]:
    """Validates the ephemeral containers of `spec`, and that none of those in `old` was changed or removed."""
    pod = pod_context(spec, {volume.get("name", ""): volume for volume in spec.get("volumes") or ()})
    problems = validate_ephemeral_containers(spec, "spec", pod)
    requested = {container.get("name"): container for container in spec.get("ephemeralContainers") or ()}
    for container in old.get("ephemeralContainers") or ():
        name = container["name"]
        present = requested.get(name)
        if present is None:
            problems.append(forbidden(PATH, f'existing ephemeral containers "{name}" may not be removed\n'))
        elif present != container:
            change = diff(internal_ephemeral_container(container), internal_ephemeral_container(present))
            message = f'existing ephemeral containers "{name}" may not be changed\n{change}'
            problems.append(forbidden(PATH, message))
    return problems
