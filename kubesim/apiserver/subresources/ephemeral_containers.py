"""`pods/ephemeralcontainers`: adds a container to a running Pod (`kubectl debug`).

Only `spec.ephemeralContainers` of the request is used; the rest of the spec, the status and metadata such as labels
stay unchanged. Ephemeral containers can be added but not changed or removed, and they cannot have ports, probes or
resources.

Left out: upstream shows the status of the request to mutating admission, and records it in `managedFields`.
Upstream: podEphemeralContainersStrategy in pkg/registry/core/pod/strategy.go, ValidatePodEphemeralContainersUpdate
in pkg/apis/core/validation/validation.go.
"""

from collections.abc import Callable

from kubesim.api.errors import FieldError
from kubesim.api.meta import with_fields
from kubesim.api.services import MIRROR_POD
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.registry.patch import patch_with
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.strategy import reset_field, reset_object_meta_for_status
from kubesim.apiserver.registry.update import admit_and_validate, guaranteed_update, replace_with, request_object
from kubesim.apiserver.validation.go_pod import diff, internal_ephemeral_container
from kubesim.apiserver.validation.pod import validate_pod_spec

PATH = "spec.ephemeralContainers"


async def update_ephemeral(registry: Registry, context: RequestContext) -> Response:
    """Handles a PUT of a whole Pod, of which only the ephemeral containers are used."""
    return await guaranteed_update(registry, context, replace_with(request_object(registry, context)), _before_update)


async def patch_ephemeral(registry: Registry, context: RequestContext) -> Response:
    """Handles a PATCH, as sent by `kubectl debug`."""
    return await patch_with(registry, context, _before_update)


def _before_update(registry: Registry, context: RequestContext, requested: Object, old: Object) -> Object:
    return admit_spec_update(
        registry, context, requested, old, _drop_non_ephemeral_updates, validate_ephemeral_containers_update
    )


def _drop_non_ephemeral_updates(requested: Object, old: Object) -> Object:
    return with_fields(old, {"ephemeralContainers": requested.get("ephemeralContainers") or None})


def admit_spec_update(
    registry: Registry,
    context: RequestContext,
    requested: Object,
    old: Object,
    drop_other_updates: Callable[[Object, Object], Object],
    validate: Callable[[Object, Object], list[FieldError]],
) -> Object:
    """Admits an update of one part of a Pod's spec. `drop_other_updates` takes the requested and the old spec."""

    def prepare(pod: Object, old: Object) -> None:
        reset_object_meta_for_status(pod, old)
        pod["spec"] = drop_other_updates(pod.get("spec") or {}, old["spec"])
        registry.strategy.prepare_for_update(pod, old)

    decoded = registry.decoder.decode_update(requested, old, context)
    reset_field(decoded, old, "status")
    return admit_and_validate(registry, context, decoded, old, prepare, validate)


def validate_ephemeral_containers_update(pod: Object, old: Object) -> list[FieldError]:
    """Validates the Pod's spec, and that no ephemeral container of `old` was changed or removed."""
    if MIRROR_POD in (old["metadata"].get("annotations") or {}):
        return [forbidden("[]", "static pods do not support ephemeral containers")]
    problems = validate_pod_spec(pod["spec"], "spec")
    requested = {container.get("name"): container for container in pod["spec"].get("ephemeralContainers") or ()}
    for container in old["spec"].get("ephemeralContainers") or ():
        name = container["name"]
        present = requested.get(name)
        if present is None:
            problems.append(forbidden(PATH, f'existing ephemeral containers "{name}" may not be removed\n'))
        elif present != container:
            change = diff(internal_ephemeral_container(container), internal_ephemeral_container(present))
            message = f'existing ephemeral containers "{name}" may not be changed\n{change}'
            problems.append(forbidden(PATH, message))
    return problems
