"""Validates the key in a PodCertificateRequest, and the certificate that a signer issues for it.

This module needs `cryptography`. Import it on first use.
Upstream: pkg/apis/certificates/validation. Left out: most of the syntax of email addresses.
"""

import re
from base64 import b64decode
from datetime import UTC, datetime, timedelta

from kubesim.api.errors import FieldError
from kubesim.api.pem import pem_blocks
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, required, too_long
from kubesim.apiserver.kinds.certificates.x509_contents import (
    Certificate,
    parse_certificate,
    parse_certificate_request,
)
from kubesim.apiserver.validation.common import invalid_without_value
from kubesim.apiserver.validation.signers import LIFETIME_SECONDS_MIN
from kubesim.sim import NANOSECONDS_PER_SECOND

STUB = "spec.stubPKCS10Request"
CHAIN = "status.certificateChain"
STUB_BYTES_MAX = 10 * 1024
CHAIN_BYTES_MAX = 100 * 1024
RSA_BITS = (3072, 4096)
CURVE_BITS = (256, 384, 521)
CLOCK_SKEW = timedelta(minutes=5)
REFRESH_MARGIN = timedelta(minutes=10)
EMAIL_ADDRESS = re.compile(r"[^@\s]+@[^@\s]+")
REQUIRED_TIMES = {
    "notBefore": "must be present and consistent with the issued certificate",
    "notAfter": "must be present and consistent with the issued certificate",
    "beginRefreshAt": "must be present and in the range [notbefore+10min, notafter-10min]",
}


def validate_stub_pkcs10_request(der: bytes) -> list[FieldError]:
    """The request must have a key of a supported type, and be signed with it."""
    if len(der) > STUB_BYTES_MAX:
        return [too_long(STUB, STUB_BYTES_MAX)]
    request = parse_certificate_request(der)
    if request is None:
        return [invalid_without_value(STUB, "must be a valid PKCS#10 CSR")]
    if not request.algorithm:
        return [invalid_without_value(STUB, "unknown public key type; supported types are Ed25519, ECDSA, and RSA")]
    if request.algorithm == "ECDSA" and request.key_bits not in CURVE_BITS:
        return [invalid(STUB, f"curve P-{request.key_bits}", "elliptic public keys must use curve P256, P384, or P521")]
    if request.algorithm == "RSA" and request.key_bits not in RSA_BITS:
        return [invalid(STUB, f"{request.key_bits}-bit modulus", "RSA keys must have modulus size 3072 or 4096")]
    return [] if request.has_valid_signature else [invalid_without_value(STUB, "invalid signature")]


def validate_issued_certificate(spec: Object, status: Object, now: str | None) -> list[FieldError]:
    """The chain must start with a certificate for the requested key, which agrees with the times in the status."""
    chain = status.get("certificateChain") or ""
    pem = chain.encode(errors="replace")
    if len(pem) > CHAIN_BYTES_MAX:
        return [too_long(CHAIN, CHAIN_BYTES_MAX)]
    blocks = pem_blocks(pem)
    if not blocks:
        return [invalid(CHAIN, chain, "issued certificate chain must contain at least one certificate")]
    if blocks[0].type != "CERTIFICATE":
        return [invalid(CHAIN, chain, "issued certificate chain must consist entirely of CERTIFICATE PEM blocks")]
    leaf = parse_certificate(blocks[0].content)
    if leaf is None:
        return [invalid(CHAIN, chain, "leaf certificate does not parse as valid X.509")]

    problems = _validate_names(leaf)
    request = parse_certificate_request(b64decode(spec["stubPKCS10Request"]))
    if request is None or request.public_key != leaf.public_key:
        return [*problems, invalid(CHAIN, chain, "leaf certificate was not issued to the requested public key")]
    problems += [required(f"status.{name}", rule) for name, rule in REQUIRED_TIMES.items() if not status.get(name)]
    if problems := problems or _validate_times(leaf, spec, status, now):
        return problems

    for block in blocks[1:]:
        if block.type != "CERTIFICATE":  # The misspelling below is upstream's.
            return [invalid(CHAIN, chain, "issued certificate chain must consist entirely of CERTFICATE PEM blocks")]
        if parse_certificate(block.content) is None:
            return [invalid(CHAIN, chain, "intermediate certificate does not parse as valid X.509")]
    return []


def _validate_names(leaf: Certificate) -> list[FieldError]:
    problems = []
    for name in leaf.dns_names:
        if not name:
            problems.append(invalid(CHAIN, name, "leaf certificate should not contain empty DNSName"))
        if ".." in name:
            problems.append(invalid(CHAIN, name, "leaf certificate's DNSName should not contain '..'"))
        if name != name.strip("."):
            problems.append(invalid(CHAIN, name, "leaf certificate's DNSName should not start or end with '.'"))
    return problems + [
        invalid(CHAIN, address, "leaf certificate should not contain invalid EmailAddress")
        for address in leaf.email_addresses
        if not EMAIL_ADDRESS.fullmatch(address)
    ]


def _validate_times(leaf: Certificate, spec: Object, status: Object, now: str | None) -> list[FieldError]:
    """Returns only the first error, as upstream."""

    def error(name: str, detail: str) -> list[FieldError]:
        return [invalid(f"status.{name}", f"{_time(status[name]):%Y-%m-%dT%H:%M:%SZ}", detail)]

    if _time(status["notBefore"]) != leaf.not_before:
        return error("notBefore", "must be set to the NotBefore time encoded in the leaf certificate")
    if now is not None and abs(leaf.not_before - _time(now)) >= CLOCK_SKEW:
        return error("notBefore", "must be set to within 5 minutes of kube-apiserver's current time")
    if _time(status["notAfter"]) != leaf.not_after:
        return error("notAfter", "must be set to the NotAfter time encoded in the leaf certificate")
    lifetime_seconds = int((leaf.not_after - leaf.not_before).total_seconds())
    lifetime_ns = lifetime_seconds * NANOSECONDS_PER_SECOND
    if lifetime_seconds < LIFETIME_SECONDS_MIN:
        return [invalid(CHAIN, lifetime_ns, "leaf certificate lifetime must be >= 1 hour")]
    if lifetime_seconds > spec["maxExpirationSeconds"]:
        message = f"leaf certificate lifetime must be <= spec.maxExpirationSeconds ({spec['maxExpirationSeconds']})"
        return [invalid(CHAIN, lifetime_ns, message)]
    if _time(status["beginRefreshAt"]) < leaf.not_before + REFRESH_MARGIN:
        return error("beginRefreshAt", "must be at least 10 minutes after status.notBefore")
    if _time(status["beginRefreshAt"]) > leaf.not_after - REFRESH_MARGIN:
        return error("beginRefreshAt", "must be at least 10 minutes before status.notAfter")
    return []


def _time(timestamp: str) -> datetime:
    return datetime.fromisoformat(timestamp).astimezone(UTC)
