"""The `approval` subresource of a CertificateSigningRequest, which `kubectl certificate approve` and `deny` write.

Upstream: ApprovalREST in pkg/registry/certificates/certificates/storage.
"""

from kubesim.api.stored import Object
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.kinds.certificates.signing_request import CertificateSigningRequestStrategy
from kubesim.apiserver.registry.patch import patch_with
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import admit_and_validate, guaranteed_update, replace_with, request_object


async def update_approval(registry: Registry, context: RequestContext) -> Response:
    """Handles a PUT."""
    return await guaranteed_update(registry, context, replace_with(request_object(registry, context)), _before_approval)


async def patch_approval(registry: Registry, context: RequestContext) -> Response:
    """Handles a PATCH."""
    return await patch_with(registry, context, _before_approval)


def _before_approval(registry: Registry, context: RequestContext, requested: Object, old: Object) -> Object:
    strategy = registry.strategy
    assert isinstance(strategy, CertificateSigningRequestStrategy), "no other kind has this subresource"
    decoded = registry.decoder.decode_status(requested, old, context)
    return admit_and_validate(
        registry, context, decoded, old, strategy.prepare_for_approval, strategy.validate_approval
    )
