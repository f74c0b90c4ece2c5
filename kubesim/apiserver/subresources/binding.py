"""`pods/binding`: the scheduler assigns a Pod to a node.

It is the only way to set `spec.nodeName` on an existing Pod, and it works only once. A second Binding gets a conflict,
so two schedulers cannot assign one Pod to two nodes. The PodScheduled condition becomes True.
The older resource `bindings` does the same, with the Pod's name in the body. RBAC and admission see it as a
separate resource, so it does not copy the node's topology labels.
Upstream: BindingREST and LegacyBindingREST in pkg/registry/core/pod/storage/storage.go.
"""

from typing import Any

import msgspec

from kubesim.api.errors import ApiError, BadRequestError, conflict, invalid
from kubesim.api.resources import BINDINGS, PODS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import each, not_supported, required
from kubesim.api.validation.metadata import dns_subdomain
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.admission.chain import AdmissionChain
from kubesim.apiserver.decoding import decode_unstored
from kubesim.apiserver.registry.object_meta import check_subresource_body, ensure_namespace_matches_request
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import guaranteed_update, precondition_error


async def bind_named_pod(admission: AdmissionChain, registry: Registry, context: RequestContext) -> Response:
    """Handles a POST to `bindings`. `admission` is the chain of that resource, and `registry` is that of Pods."""
    request = context.request
    body, warnings = decode_unstored(BINDINGS, request)
    metadata = dict(body.get("metadata") or {})
    ensure_namespace_matches_request(BINDINGS, metadata, request.namespace)
    if not metadata.get("name"):
        raise BadRequestError("Name parameter required.")
    metadata.pop("uid", None)  # As in any create. Only `pods/binding` keeps it as a precondition.
    body = {**body, "apiVersion": BINDINGS.api_version, "kind": BINDINGS.kind, "metadata": metadata}
    binding = await admission.admit_unstored(context, body)
    context.request = msgspec.structs.replace(request, resource=PODS, name=metadata["name"], subresource="binding")
    return await _apply_binding(registry, context, binding, warnings)


async def bind(registry: Registry, context: RequestContext) -> Response:
    """Assigns the Pod to the node of the Binding."""
    body, warnings = decode_unstored(BINDINGS, context.request)
    check_subresource_body(BINDINGS, body, context)
    binding = await registry.admission.admit_unstored(context, body)
    return await _apply_binding(registry, context, binding, warnings)


async def _apply_binding(
    registry: Registry, context: RequestContext, binding: Object, warnings: tuple[str, ...]
) -> Response:
    target = binding.get("target") or {}
    name = context.request.name
    if target.get("kind", "Node") not in ("Node", ""):
        raise invalid(BINDINGS, name, [not_supported("target.kind", target["kind"], ("Node", "<empty>"))])
    if not target.get("name"):
        raise invalid(BINDINGS, name, [required("target.name")])
    if problems := dns_subdomain(target["name"]):
        raise invalid(BINDINGS, name, each("target.name", target["name"], problems))
    metadata = binding.get("metadata") or {}

    def compute(current: Stored) -> Object:
        return assign_pod(registry, context, current, target["name"], metadata)

    await guaranteed_update(registry, context, compute, lambda _registry, _context, updated, _old: updated)
    status = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}
    return Response(201, status=status, warnings=(*warnings, *context.warnings))


def assign_pod(
    registry: Registry, context: RequestContext, current: Stored, node: str, binding_metadata: dict[str, Any]
) -> Object:
    """Returns the Pod with its nodeName and PodScheduled condition. Raises ConflictError if it cannot be bound."""
    pod = current.object
    spec = pod["spec"]
    status = pod.get("status") or {}
    for name, field in (("uid", "UID"), ("resourceVersion", "ResourceVersion")):
        given = binding_metadata.get(name)
        if given and given != pod["metadata"][name]:
            raise precondition_error(registry, context, field, given, pod["metadata"][name])
    why = ""
    if pod["metadata"].get("deletionTimestamp"):
        why = f"pod {current.name} is being deleted, cannot be assigned to a host"
    elif spec.get("nodeName"):
        why = f'pod {current.name} is already assigned to node "{spec["nodeName"]}"'
    elif spec.get("schedulingGates"):
        why = f"pod {current.name} has non-empty .spec.schedulingGates"
    if why:
        raise _binding_conflict(current.name, why)
    scheduled = {
        "type": "PodScheduled",
        "status": "True",
        "lastProbeTime": None,
        "lastTransitionTime": context.sim.clock.timestamp(),
    }
    conditions = list(status.get("conditions") or ())
    types = [condition["type"] for condition in conditions]
    index = types.index("PodScheduled") if "PodScheduled" in types else len(types)
    if index < len(conditions) and conditions[index].get("status") == "True":
        scheduled["lastTransitionTime"] = conditions[index].get("lastTransitionTime")
    conditions[index : index + 1] = [scheduled]
    metadata = dict(pod["metadata"])
    for name in ("annotations", "labels"):
        if added := binding_metadata.get(name):
            metadata[name] = {**(metadata.get(name) or {}), **added}
    status = {key: value for key, value in status.items() if key != "nominatedNodeName"}
    return {
        **pod,
        "metadata": metadata,
        "spec": {**spec, "nodeName": node},
        "status": {**status, "conditions": conditions},
    }


def _binding_conflict(name: str, why: str) -> ApiError:
    return conflict(Resource("", "v1", "Pod", "pods/binding"), name, why)
