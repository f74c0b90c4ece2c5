"""The TLS context of a served cluster, from the files that `certificates` writes. It does not import `cryptography`."""

import hashlib
import ssl
from pathlib import Path
from typing import NamedTuple


class Files(NamedTuple):
    """The paths of a profile's certificates and keys."""

    authority: Path
    authority_key: Path
    server: Path
    server_key: Path
    admin: Path
    admin_key: Path


def files_of(folder: Path) -> Files:
    """The files in a profile's directory."""
    return Files(*(folder / f"{name}.{end}" for name in ("ca", "apiserver", "admin") for end in ("crt", "key")))


def admin_digest(folder: Path) -> str:
    """The SHA-256 of the administrator's certificate, in the format of `ClientCertificate.digest`."""
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(files_of(folder).admin.read_text(encoding="ascii"))).hexdigest()


def server_context(folder: Path) -> ssl.SSLContext:
    """The server's TLS context. As with kube-apiserver, a client may present a certificate from the CA, or none."""
    files = files_of(folder)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=str(files.authority))
    context.load_cert_chain(files.server, files.server_key)
    context.verify_mode = ssl.CERT_OPTIONAL
    # All clients support it. OpenSSL 3.0 takes three times as long to negotiate one.
    context.set_ecdh_curve("prime256v1")
    context.sslobject_class = AlertingSSLObject
    return context


class AlertingSSLObject(ssl.SSLObject):
    """Sends a TLS alert when a client certificate is rejected. asyncio would close the connection before sending it.

    kube-apiserver completes the handshake and returns 401, but Python's TLS cannot accept an untrusted certificate.
    """

    _refusal: ssl.SSLError | None = None

    def do_handshake(self) -> None:
        """Raises a verification error one call later than OpenSSL, so that the alert is sent first."""
        if self._refusal is not None:
            raise self._refusal
        try:
            super().do_handshake()
        except ssl.SSLCertVerificationError as error:
            self._refusal = error
            raise ssl.SSLWantReadError from error  # This makes asyncio flush the pending output.
