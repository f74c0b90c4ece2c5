"""Reads what validation needs from X.509 certificates and PKCS#10 requests.

This module imports `cryptography`, which is slow to load and missing in the browser version. Import it on first use.
Upstream: crypto/x509 of Go.
"""

import warnings
from datetime import datetime
from typing import NamedTuple

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

GO_CURVES = ("secp224r1", "secp256r1", "secp384r1", "secp521r1")  # Go cannot parse a key of any other.
MALFORMED = (
    ValueError, UnsupportedAlgorithm, x509.InvalidVersion, x509.DuplicateExtension, x509.UnsupportedGeneralNameType,
)  # fmt: skip


class Certificate(NamedTuple):
    """The contents of a certificate."""

    public_key: object
    is_authority: bool
    not_before: datetime
    not_after: datetime
    dns_names: list[str]
    email_addresses: list[str]


class CertificateRequest(NamedTuple):
    """The contents of a PKCS#10 request."""

    public_key: object
    algorithm: str  # RSA, ECDSA, Ed25519, or "" for any other.
    key_bits: int
    has_valid_signature: bool


def parse_certificate(der: bytes) -> Certificate | None:
    """Returns None if the certificate is malformed."""
    try:
        with warnings.catch_warnings(action="ignore"):  # About the serial number 0, which Go accepts.
            certificate = x509.load_der_x509_certificate(der)
            extensions = [extension.value for extension in certificate.extensions]
        public_key = certificate.public_key()
    except MALFORMED:
        return None
    names = [name for each in extensions if isinstance(each, x509.SubjectAlternativeName) for name in each]
    return Certificate(
        public_key,
        is_authority=any(isinstance(each, x509.BasicConstraints) and each.ca for each in extensions),
        not_before=certificate.not_valid_before_utc,
        not_after=certificate.not_valid_after_utc,
        dns_names=[name.value for name in names if isinstance(name, x509.DNSName)],
        email_addresses=[name.value for name in names if isinstance(name, x509.RFC822Name)],
    )


def parse_certificate_request(der: bytes) -> CertificateRequest | None:
    """Returns None if the request is malformed."""
    try:
        request = x509.load_der_x509_csr(der)
        key = request.public_key()
        is_signed = request.is_signature_valid
    except MALFORMED:
        return None
    if isinstance(key, rsa.RSAPublicKey):
        return CertificateRequest(key, "RSA", key.key_size, is_signed)
    if isinstance(key, ec.EllipticCurvePublicKey):
        return CertificateRequest(key, "ECDSA", key.key_size, is_signed) if key.curve.name in GO_CURVES else None
    return CertificateRequest(key, "Ed25519" if isinstance(key, ed25519.Ed25519PublicKey) else "", 0, is_signed)
