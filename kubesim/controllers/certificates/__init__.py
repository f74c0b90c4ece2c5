"""The controllers that sign CertificateSigningRequests, publish the CA, and delete old PodCertificateRequests.

Upstream: pkg/controller/certificates.
"""

from kubesim.controllers.certificates.pod_certificate_cleaner import PodCertificateRequestCleaner
from kubesim.controllers.certificates.root_ca_publisher import RootCACertificatePublisher
from kubesim.controllers.certificates.signer import CertificateSigningController

__all__ = ["CertificateSigningController", "PodCertificateRequestCleaner", "RootCACertificatePublisher"]
