"""The controllers that sign CertificateSigningRequests and publish the cluster's CA certificate.

Upstream: pkg/controller/certificates.
"""

from kubesim.controllers.certificates.root_ca_publisher import RootCACertificatePublisher
from kubesim.controllers.certificates.signer import CertificateSigningController

__all__ = ["CertificateSigningController", "RootCACertificatePublisher"]
