"""CertificateSigningRequests.

Upstream: k8s.io/api/certificates/v1/types.go.
"""

from kubesim.api.views.base import View
from kubesim.api.views.meta import ApiObject


class CertificateSigningRequestSpec(View, frozen=True):
    """The request (base64-encoded PEM), its signer, and the key usages."""

    expiration_seconds: int | None = None
    request: str = ""
    signer_name: str = ""
    usages: tuple[str, ...] = ()


class CertificateSigningRequestCondition(View, frozen=True):
    """Approved, Denied or Failed."""

    type: str = ""
    last_update_time: str = ""
    message: str = ""


class CertificateSigningRequestStatus(View, frozen=True):
    """The approval conditions and the issued certificate."""

    certificate: str = ""
    conditions: tuple[CertificateSigningRequestCondition, ...] = ()


class CertificateSigningRequest(ApiObject, frozen=True):
    """Asks a signer for a certificate."""

    spec: CertificateSigningRequestSpec = CertificateSigningRequestSpec()
    status: CertificateSigningRequestStatus = CertificateSigningRequestStatus()
