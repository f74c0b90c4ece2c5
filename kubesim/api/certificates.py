"""TLS certificates in the simulation: creates them, and verifies them with the errors of OpenSSL and Go.

A simulated TLS connection has no handshake. The server presents its certificate chain as PEM, and the client verifies
it before the request is handled, so a server never sees a request that a real client would not send. The certificates
are real, and `openssl x509` can read them. Those created here have Ed25519 keys derived from a seed, so that runs are
reproducible.

Upstream: crypto/x509/x509_vfy.c of OpenSSL, crypto/x509/verify.go of Go. Left out: certificates that are not yet valid
(the clock of a paused cluster is behind), revocation, name constraints, and key usages.
"""

from base64 import b64decode
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import cache, lru_cache
from hashlib import sha256
from importlib.util import find_spec
from ipaddress import ip_address
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:  # Imported lazily: most runs need no certificate, and the package is slow to load.
    from cryptography import x509
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

SELF_SIGNED = "self-signed certificate"
SELF_SIGNED_IN_CHAIN = "self-signed certificate in certificate chain"
NO_ISSUER = "unable to get local issuer certificate"
EXPIRED = "certificate has expired"
INVALID_CA = "invalid CA certificate"
SIGNED = "signed"  # A placeholder for certificates signed by a CA that is only simulated.
VERIFY_CODES = {EXPIRED: 10, SELF_SIGNED: 18, SELF_SIGNED_IN_CHAIN: 19, NO_ISSUER: 20, INVALID_CA: 79}
CHAIN_MAX = 10
DAYS = 365


class Names(NamedTuple):
    """The names that a certificate is valid for."""

    common_name: str
    dns: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()

    def fit(self, host: str) -> bool:
        """Whether one of the subject alternative names matches this host."""
        if is_ip(host):
            return host in self.addresses
        return any(matches(name, host) for name in self.dns)


@cache
def has_cryptography() -> bool:
    """Whether the package `cryptography` is installed. The browser version lacks it."""
    return find_spec("cryptography") is not None


def is_ip(host: str) -> bool:
    """Whether a host is an IP address."""
    try:
        ip_address(host)
    except ValueError:
        return False
    return True


def matches(pattern: str, host: str) -> bool:
    """Whether a certificate name, which may start with `*.`, matches a host."""
    pattern = pattern.lower().rstrip(".")
    host = host.lower().rstrip(".")
    first, dot, rest = host.partition(".")
    return pattern == host or bool(first and dot and pattern == f"*.{rest}")


@lru_cache(maxsize=256)
def loaded(pem: str) -> tuple[x509.Certificate, ...]:
    """The certificates in a PEM file; none if it is invalid."""
    if "-----BEGIN" not in pem:
        return ()  # Handled without importing `cryptography`, which the browser version lacks.
    from cryptography import x509

    try:
        return tuple(x509.load_pem_x509_certificates(pem.encode()))
    except ValueError:
        return ()


def bundle_of(text: str) -> str:
    """Decodes a base64 `caBundle` to PEM; "" if it is invalid."""
    try:
        return b64decode(text).decode()
    except ValueError:
        return ""


def names_of(certificate: x509.Certificate) -> Names:
    """The names in a certificate."""
    from cryptography import x509

    common = [str(each.value) for each in certificate.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)]
    try:
        other = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return Names(common[-1] if common else "")
    addresses = tuple(str(each) for each in other.get_values_for_type(x509.IPAddress))
    return Names(common[-1] if common else "", tuple(other.get_values_for_type(x509.DNSName)), addresses)


def uris_of(certificate: x509.Certificate) -> list[str]:
    """The URIs among a certificate's alternative names, such as a SPIFFE identity."""
    from cryptography import x509

    alternative = (each.value for each in certificate.extensions if isinstance(each.value, x509.SubjectAlternativeName))
    return [uri for names in alternative for uri in names.get_values_for_type(x509.UniformResourceIdentifier)]


# -- trust ------------------------------------------------------------------------------------------------


def openssl_problem(chain: str, authorities: str, now: datetime) -> str:
    """Why OpenSSL does not trust a chain; "" if one of the `authorities` (PEM) has signed it or is part of it."""
    presented = loaded(chain)
    trusted = loaded(authorities)
    if not presented:  # A server without a known certificate is assumed to use a self-signed one.
        if authorities:
            return ""
        return NO_ISSUER if chain == SIGNED else SELF_SIGNED
    current = presented[0]
    path = [presented[0]]
    while current not in trusted:
        issuer = next((each for each in (*trusted, *presented[1:]) if _has_signed(each, current)), None)
        if issuer is None or issuer is current or len(path) > CHAIN_MAX:
            if not _has_signed(current, current):
                return NO_ISSUER
            return SELF_SIGNED if len(path) == 1 else SELF_SIGNED_IN_CHAIN
        current = issuer
        path.append(current)
    if not all(_is_authority(each) for each in path[1:]):
        return INVALID_CA
    return EXPIRED if any(each.not_valid_after_utc < now for each in path) else ""


def _is_authority(certificate: x509.Certificate) -> bool:
    from cryptography import x509

    try:
        return certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    except x509.ExtensionNotFound:
        return certificate.version == x509.Version.v1  # That version has no extensions.


def _has_signed(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    from cryptography.exceptions import InvalidSignature

    if issuer.subject != certificate.issuer:
        return False
    try:
        certificate.verify_directly_issued_by(issuer)
    except InvalidSignature, TypeError, ValueError:
        return False
    return True


def curl_name_problem(chain: str, host: str) -> str:
    """Why curl rejects a certificate for `host`; "" if it does not. curl also accepts the common name."""
    if not (presented := loaded(chain)):
        return ""
    names = names_of(presented[0])
    if names.dns or names.addresses:
        what = "ipv4 address" if is_ip(host) else "hostname"
        words = f"SSL: no alternative certificate subject name matches target {what} '{host}'"
        return "" if names.fit(host) else words
    words = f"SSL: certificate subject name '{names.common_name}' does not match target hostname '{host}'"
    return "" if matches(names.common_name, host) else words


def openssl_summary(chain: str) -> list[str]:
    """What curl -v shows of a server's certificate."""
    if not (presented := loaded(chain)):
        return []
    certificate = presented[0]
    dates = [f"{each:%b} {each.day:2} {each:%H:%M:%S %Y} GMT"
             for each in (certificate.not_valid_before_utc, certificate.not_valid_after_utc)]  # fmt: skip
    return [
        "Server certificate:", f"  subject: {_one_line(certificate.subject)}", f"  start date: {dates[0]}",
        f"  expire date: {dates[1]}", f"  issuer: {_one_line(certificate.issuer)}",
    ]  # fmt: skip


def _one_line(name: x509.Name) -> str:
    return "; ".join(f"{attribute.rfc4514_attribute_name}={attribute.value!s}" for attribute in name)


def go_problem(chain: str, authorities: str, host: str, now: datetime) -> str:
    """Why a Go program does not trust a chain for `host`; "" if it does."""
    if not (presented := loaded(chain)):
        return "" if authorities else "x509: certificate signed by unknown authority"
    certificate = presented[0]
    names = names_of(presented[0])
    if (ends := certificate.not_valid_after_utc) < now:
        moments = f"{now:%Y-%m-%dT%H:%M:%SZ} is after {ends:%Y-%m-%dT%H:%M:%SZ}"
        return f"x509: certificate has expired or is not yet valid: current time {moments}"
    if not names.fit(host):
        if not names.dns and not names.addresses and matches(names.common_name, host):
            return "x509: certificate relies on legacy Common Name field, use SANs instead"
        if is_ip(host) and not names.addresses:
            return f"x509: cannot validate certificate for {host} because it doesn't contain any IP SANs"
        valid = ", ".join(names.addresses if is_ip(host) else names.dns)
        if not valid:
            return f"x509: certificate is not valid for any names, but wanted to match {host}"
        return f"x509: certificate is valid for {valid}, not {host}"
    if not openssl_problem(chain, authorities, now):
        return ""
    return "x509: certificate signed by unknown authority" + _go_authority_hint(certificate, authorities)


def _go_authority_hint(certificate: x509.Certificate, authorities: str) -> str:
    """What Go adds if a trusted CA has the issuer's name but another key, as with an outdated `caBundle`."""
    from cryptography.hazmat.primitives.asymmetric import ec, rsa

    for authority in loaded(authorities):
        if authority.subject == certificate.issuer and not _has_signed(authority, certificate):
            error = "x509: Ed25519 verification failure"
            if isinstance(authority.public_key(), rsa.RSAPublicKey):
                error = "crypto/rsa: verification error"
            elif isinstance(authority.public_key(), ec.EllipticCurvePublicKey):
                error = "x509: ECDSA verification failure"
            name = names_of(authority).common_name
            return f' (possibly because of "{error}" while trying to verify candidate authority certificate "{name}")'
    return ""


# -- making them ------------------------------------------------------------------------------------------


class Pair(NamedTuple):
    """A certificate and its private key, as PEM."""

    certificate: str
    key: str


def make_certificate(
    seed: str, common_name: str, names: Sequence[str] = (), *, now: datetime, issuer: Pair | None = None,
    organization: str = "", is_authority: bool = False, days: int = DAYS,
) -> Pair:  # fmt: skip
    """Creates a certificate deterministically from the arguments. Without `issuer` it is self-signed."""
    from cryptography import x509
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    key = _key(f"{seed}/{common_name}")
    attributes = [x509.NameAttribute(x509.NameOID.ORGANIZATION_NAME, organization)] if organization else []
    subject = x509.Name([*attributes, x509.NameAttribute(x509.NameOID.COMMON_NAME, common_name)])
    signer = key
    signed_by = subject
    if issuer is not None:
        loaded_key = serialization.load_pem_private_key(issuer.key.encode(), None)
        assert isinstance(loaded_key, Ed25519PrivateKey), "the certificate was created here"
        signer = loaded_key
        signed_by = loaded(issuer.certificate)[0].subject
    now = now.astimezone(UTC).replace(microsecond=0)
    builder = (
        x509.CertificateBuilder().subject_name(subject).issuer_name(signed_by).public_key(key.public_key())
        .serial_number(int.from_bytes(sha256(f"{seed}/{common_name}/{now}".encode()).digest()[:15], "big") + 1)
        .not_valid_before(now).not_valid_after(now + timedelta(days=days))
        .add_extension(x509.BasicConstraints(ca=is_authority, path_length=None), critical=True)
    )  # fmt: skip
    if names:
        builder = builder.add_extension(_alternative(names), critical=False)
    certificate = builder.sign(signer, None).public_bytes(serialization.Encoding.PEM)
    form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    return Pair(certificate.decode(), key.private_bytes(*form).decode())


def copy_of(chain: str, host: str, now: datetime) -> str:
    """A certificate with the same names (or `host`) to present to real clients, with its key, as one PEM file.

    It is self-signed and uses ECDSA, because browsers do not accept Ed25519.
    """
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    presented = loaded(chain)
    names = names_of(presented[0]) if presented else Names(host or "localhost")
    subject = presented[0].subject if presented else x509.Name(
        [x509.NameAttribute(x509.NameOID.COMMON_NAME, names.common_name)]
    )  # fmt: skip
    key = ec.derive_private_key(int.from_bytes(sha256(chain.encode()).digest()[:31], "big") + 1, ec.SECP256R1())
    builder = (
        x509.CertificateBuilder().subject_name(subject).issuer_name(subject).public_key(key.public_key())
        .serial_number(int.from_bytes(sha256(f"{chain}{now}".encode()).digest()[:15], "big") + 1)
        .not_valid_before(now - timedelta(days=1)).not_valid_after(now + timedelta(days=DAYS))
    )  # fmt: skip
    if names.dns or names.addresses:
        builder = builder.add_extension(_alternative((*names.dns, *names.addresses)), critical=False)
    form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    certificate = builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
    return (key.private_bytes(*form) + certificate).decode()


def make_request(common_name: str, names: Sequence[str]) -> str:
    """Creates a certificate signing request as PEM, and discards its private key."""
    from cryptography import x509
    from cryptography.hazmat.primitives import serialization

    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, common_name)])
    builder = x509.CertificateSigningRequestBuilder().subject_name(subject)
    request = builder.add_extension(_alternative(names), critical=False).sign(_key(common_name), None)
    return request.public_bytes(serialization.Encoding.PEM).decode()


def _key(seed: str) -> Ed25519PrivateKey:
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

    return Ed25519PrivateKey.from_private_bytes(sha256(seed.encode()).digest())


def _alternative(names: Sequence[str]) -> x509.SubjectAlternativeName:
    from cryptography import x509

    return x509.SubjectAlternativeName(
        [x509.IPAddress(ip_address(name)) if is_ip(name) else x509.DNSName(name) for name in names]
    )
