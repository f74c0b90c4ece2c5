"""Checks that the metadata of a request body agrees with the URL, and removes duplicate owner references.

Upstream: k8s.io/apiserver/pkg/endpoints/handlers/rest.go, and pkg/registry/rest/meta.go.
"""

from kubesim.api.errors import BadRequestError
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.apiserver.access import RequestContext


def ensure_namespace_matches_request(resource: Resource, metadata: Object, namespace: str) -> None:
    """Sets the object's namespace from the URL. Raises BadRequestError if the object names a different one."""
    if not resource.namespaced:
        metadata.pop("namespace", None)  # Many ClusterRole manifests have one, and upstream drops it.
        return
    in_body = metadata.setdefault("namespace", namespace) or namespace
    if in_body != namespace:
        raise BadRequestError("the namespace of the provided object does not match the namespace sent on the request")
    if not namespace:
        raise BadRequestError("an empty namespace may not be set during creation")
    metadata["namespace"] = namespace


def check_name(metadata: Object, name: str) -> None:
    """Raises BadRequestError unless the object has the name that is in the URL."""
    in_body = metadata.get("name")
    if not in_body:
        raise BadRequestError(f"the name of the object ({name} based on URL) was undeterminable: name must be provided")
    if in_body != name:
        raise BadRequestError(f"the name of the object ({in_body}) does not match the name on the URL ({name})")


def check_subresource_body(resource: Resource, body: Object, context: RequestContext) -> None:
    """Raises BadRequestError unless a Binding or an Eviction names the Pod that is in the URL."""
    metadata = dict(body.get("metadata") or {})
    ensure_namespace_matches_request(resource, metadata, context.request.namespace)
    if metadata.get("name") != context.request.name:
        raise BadRequestError(f"name in URL does not match name in {resource.kind} object")


def dedup_owner_references(metadata: Object, context: RequestContext, *, after_admission: bool) -> None:
    """Removes repeated owner references in place, and warns the client."""
    references = metadata.get("ownerReferences")
    if not references or len(references) == 1:
        return
    unique: dict[tuple[object, ...], Object] = {}
    repeated = []
    for reference in references:
        key = tuple(sorted(reference.items()))
        if key in unique:
            repeated.append(reference.get("uid", ""))
        unique.setdefault(key, reference)
    if repeated:
        metadata["ownerReferences"] = list(unique.values())
        when = " after mutating admission happens" if after_admission else ""
        context.warnings.append(
            f".metadata.ownerReferences contains duplicate entries{when}; API server dedups owner references in 1.20+, "
            "and may reject such requests as early as 1.24; please fix your requests; duplicate UID(s) observed: "
            + ", ".join(repeated)
        )
