"""CertificateSigningRequests.

Upstream: k8s.io/api/certificates/v1/types.go.
"""

from kubesim.api.views.base import View
from kubesim.api.views.meta import ApiObject


class CertificateSigningRequestSpec(View, frozen=True):
    """The request in PEM and base64, its signer, and what the certificate is for."""

    expiration_seconds: int | None = None
    request: str = ""
    signer_name: str = ""
    usages: tuple[str, ...] = ()


class CertificateSigningRequestCondition(View, frozen=True):
    """Approved, Denied or Failed."""

    type: str = ""


class CertificateSigningRequestStatus(View, frozen=True):
    """The decision and the certificate."""

    certificate: str = ""
    conditions: tuple[CertificateSigningRequestCondition, ...] = ()


class CertificateSigningRequest(ApiObject, frozen=True):
    """Asks a signer for a certificate."""

    spec: CertificateSigningRequestSpec = CertificateSigningRequestSpec()
    status: CertificateSigningRequestStatus = CertificateSigningRequestStatus()
