"""`namespaces/finalize`: removes the finalizer of an empty namespace.

Upstream: FinalizeREST in pkg/registry/core/namespace/storage.
"""

from kubesim.api.stored import Object
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.kinds.core.namespace import NamespaceStrategy
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import admit_and_validate, guaranteed_update, replace_with, request_object


async def finalize(registry: Registry, context: RequestContext) -> Response:
    """Replaces `spec.finalizers`. A terminating namespace is deleted when the last one is removed."""
    return await guaranteed_update(registry, context, replace_with(request_object(registry, context)), _before_update)


def _before_update(registry: Registry, context: RequestContext, wanted: Object, old: Object) -> Object:
    strategy = registry.strategy
    assert isinstance(strategy, NamespaceStrategy), "only namespaces are finalized"
    decoded = registry.decoder.decode_update(wanted, old, context)
    return admit_and_validate(
        registry, context, decoded, old, strategy.prepare_for_finalize, strategy.validate_finalize
    )
