"""Builds the TLS context for a kubeconfig: the certificate authority and the client certificate.

An expired certificate is reported before connecting, because the server would only close the connection.
Upstream: k8s.io/client-go/transport/transport.go.
"""

import os
import ssl
import tempfile
from contextlib import suppress

from kubesim.client.kubeconfig.access import Access
from kubesim.client.kubeconfig.loading import KubeconfigError
from kubesim.sim.clock import wall_now
from kubesim.system.tls import client_context


def tls_context(access: Access, certificate: bytes, key: bytes, *, checks_dates: bool = True) -> ssl.SSLContext:
    """A context that trusts the cluster's CA (by default the system's), and presents `certificate` if given."""
    authority = access.authority.decode(errors="replace")
    try:
        context = client_context(cadata=authority or None)
    except ssl.SSLError, ValueError:
        raise KubeconfigError(f'cluster "{access.cluster}": certificate-authority-data holds no certificate') from None
    if access.insecure:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    if certificate and checks_dates:
        check_validity_period(access, certificate)
    if certificate:
        load_pair(context, access, certificate, key)
    return context


def load_pair(context: ssl.SSLContext, access: Access, certificate: bytes, key: bytes) -> None:
    """Loads certificate and key through a private temporary file, since OpenSSL reads keys from files only."""
    descriptor, path = tempfile.mkstemp(suffix=".pem")
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.write(certificate.rstrip() + b"\n" + key)
        # No prompt for an encrypted key's password: there may be no terminal.
        context.load_cert_chain(path, password=lambda: b"")
    except (ssl.SSLError, OSError) as error:
        why = getattr(error, "reason", None) or error
        raise KubeconfigError(
            f'user "{access.user}": the client certificate or its key cannot be used ({why})'
        ) from None
    finally:
        with suppress(FileNotFoundError):
            os.unlink(path)


def check_validity_period(access: Access, pem: bytes) -> None:
    """Raises KubeconfigError if the client certificate has expired or is not yet valid."""
    from cryptography import x509

    try:
        certificate = x509.load_pem_x509_certificate(pem)
    except ValueError:
        raise KubeconfigError(f'user "{access.user}": the client certificate is not a valid PEM certificate') from None
    now = wall_now()
    begins = certificate.not_valid_before_utc
    ends = certificate.not_valid_after_utc
    if now > ends:
        raise KubeconfigError(
            f'the client certificate of user "{access.user}" (context "{access.context}") has expired '
            f"on {ends:%Y-%m-%d %H:%M:%S} UTC; renew it, for instance by starting the cluster again"
        )
    if now < begins:
        raise KubeconfigError(
            f'the client certificate of user "{access.user}" (context "{access.context}") is valid only '
            f"from {begins:%Y-%m-%d %H:%M:%S} UTC; is this machine's clock right?"
        )
