"""`namespaces/finalize`: removes the finalizer of an empty namespace.

Upstream: FinalizeREST in pkg/registry/core/namespace/storage.
"""

from __future__ import annotations

from kubesim.api.errors import BadRequestError, invalid
from kubesim.api.stored import Object
from kubesim.api.validation.metadata import validate_metadata_update
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.kinds.core.namespace import NamespaceStrategy
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import guaranteed_update, prepare_metadata, replace_with


async def finalize(registry: Registry, context: RequestContext) -> Response:
    """Replaces `spec.finalizers`. A terminating namespace is deleted when the last one is removed."""
    body = context.request.body
    if not isinstance(body, dict):
        raise BadRequestError("the object provided is unrecognized (must be of type Namespace)")
    return await guaranteed_update(registry, context, replace_with(body), _before_update)


def _before_update(registry: Registry, context: RequestContext, wanted: Object, old: Object) -> Object:
    strategy = registry.strategy
    assert isinstance(strategy, NamespaceStrategy), "only namespaces are finalized"
    obj = prepare_metadata(registry, context, registry.decoder.decode_update(wanted, old, context), old)
    registry.tracker.track_update(context, obj, old)
    strategy.prepare_for_finalize(obj, old)
    if problems := validate_metadata_update(obj["metadata"], old["metadata"]):
        raise invalid(registry.resource, context.request.name, problems)
    return obj
