"""The TLS context of a served cluster, from the files that `certificates` writes. It does not import `cryptography`."""

from __future__ import annotations

import hashlib
import ssl
from pathlib import Path
from typing import NamedTuple


class Files(NamedTuple):
    """Where a profile keeps its certificates."""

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
    """The SHA-256 of the administrator's certificate, as `ClientCertificate.digest` has it."""
    return hashlib.sha256(ssl.PEM_cert_to_DER_cert(files_of(folder).admin.read_text(encoding="ascii"))).hexdigest()


def server_context(folder: Path) -> ssl.SSLContext:
    """TLS as a kube-apiserver speaks it: a client may bring a certificate of our authority, or none."""
    files = files_of(folder)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=str(files.authority))
    context.load_cert_chain(files.server, files.server_key)
    context.verify_mode = ssl.CERT_OPTIONAL
    context.set_ecdh_curve("prime256v1")  # Every client knows it. OpenSSL 3.0 takes three times as long to choose one.
    context.sslobject_class = AlertingSSLObject
    return context


class AlertingSSLObject(ssl.SSLObject):
    """Sends a TLS alert when a client certificate is rejected. asyncio would close the connection before sending it.

    A kube-apiserver ends the handshake and answers 401; Python's TLS cannot take a certificate without trusting it.
    """

    _refusal: ssl.SSLError | None = None

    def do_handshake(self) -> None:
        """Fails one step later than OpenSSL's."""
        if self._refusal is not None:
            raise self._refusal
        try:
            super().do_handshake()
        except ssl.SSLCertVerificationError as error:
            self._refusal = error
            raise ssl.SSLWantReadError from error  # Upon this asyncio sends what is waiting.
