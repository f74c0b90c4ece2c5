"""The certificates of a served cluster: the CA, the server certificate and the administrator's client certificate.

As in kubeadm, the administrator is CN=kubernetes-admin, O=system:masters, and the server certificate covers the
loopback addresses and the names of the `kubernetes` Service. The keys use elliptic curves because they are fast to
generate. Later starts reuse the certificates until they are about to expire, so kubeconfigs stay valid.

Left out: separate CAs for the front proxy, etcd and the kubelets. Upstream: cmd/kubeadm/app/phases/certs.
"""

from datetime import datetime, timedelta
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import write_atomically
from kubesim.serve.profiles.tls import Files as Files
from kubesim.serve.profiles.tls import files_of as files_of
from kubesim.serve.profiles.tls import server_context as server_context
from kubesim.sim.clock import wall_now

AUTHORITY_DAYS = 3650
LEAF_DAYS = 1095
RENEW_DAYS = 30  # Before expiry.
BACKDATED = timedelta(hours=24)  # Clocks of other machines may be behind.
SERVER_NAMES = (
    "localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local",
    "control-plane",
)  # fmt: skip
SERVER_ADDRESSES = ("127.0.0.1", "::1", "10.96.0.1", "192.168.49.2")


class Pair(NamedTuple):
    """A certificate and its key."""

    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey


def ensure(folder: Path) -> Files:
    """Generates the certificates that are missing or about to expire."""
    files = files_of(folder)
    now = wall_now()
    authority = load(files.authority, files.authority_key)
    renewed = authority is None or needs_renewal(authority, now)
    if authority is None or renewed:
        authority = make_authority(now)
        store(authority, files.authority, files.authority_key)
    makers = ((files.server, files.server_key, make_server), (files.admin, files.admin_key, make_admin))
    for certificate, key, make in makers:
        present = load(certificate, key)
        if renewed or present is None or needs_renewal(present, now):
            store(make(authority, now), certificate, key)
    return files


def issue_admin(folder: Path) -> tuple[bytes, bytes]:
    """Issues an administrator's certificate and key as PEM, without storing them."""
    files = files_of(folder)
    authority = load(files.authority, files.authority_key)
    if authority is None:
        raise ServiceError(f"{files.authority} or its key cannot be read; `kubesim delete` removes the profile")
    return pem_of(make_admin(authority, wall_now()))


def make_authority(now: datetime) -> Pair:
    """Creates a self-signed CA."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "kubesimCA")])
    builder = base(name, name, key, now, AUTHORITY_DAYS)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
    builder = builder.add_extension(usage(signs_certificates=True), critical=True)
    return Pair(builder.sign(key, hashes.SHA256()), key)


def make_server(authority: Pair, now: datetime) -> Pair:
    """The server's certificate."""
    names: list[x509.GeneralName] = [x509.DNSName(name) for name in SERVER_NAMES]
    names += [x509.IPAddress(ip_address(address)) for address in SERVER_ADDRESSES]
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "kube-apiserver")])
    return leaf(authority, name, now, ExtendedKeyUsageOID.SERVER_AUTH, names)


def make_admin(authority: Pair, now: datetime) -> Pair:
    """The certificate of the administrator."""
    name = x509.Name(
        [
            x509.NameAttribute(NameOID.ORGANIZATION_NAME, "system:masters"),
            x509.NameAttribute(NameOID.COMMON_NAME, "kubernetes-admin"),
        ]
    )
    return leaf(authority, name, now, ExtendedKeyUsageOID.CLIENT_AUTH, [])


def leaf(
    authority: Pair, name: x509.Name, now: datetime, purpose: x509.ObjectIdentifier, names: list[x509.GeneralName]
) -> Pair:
    """Issues a certificate signed by the CA."""
    key = ec.generate_private_key(ec.SECP256R1())
    issuer = authority.certificate
    issuer_key = issuer.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
    builder = base(name, issuer.subject, key, now, LEAF_DAYS)
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    builder = builder.add_extension(usage(signs_certificates=False), critical=True)
    builder = builder.add_extension(x509.ExtendedKeyUsage([purpose]), critical=False)
    identifier = x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(issuer_key)
    builder = builder.add_extension(identifier, critical=False)
    if names:
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
    return Pair(builder.sign(authority.key, hashes.SHA256()), key)


def base(
    subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePrivateKey, now: datetime, days: int
) -> x509.CertificateBuilder:
    """The fields that all certificates have."""
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - BACKDATED)
        .not_valid_after(now + timedelta(days=days))
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    )


def usage(*, signs_certificates: bool) -> x509.KeyUsage:
    """The key usage: certificate signing for a CA, otherwise authentication."""
    return x509.KeyUsage(
        digital_signature=True,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=signs_certificates,
        crl_sign=signs_certificates,
        encipher_only=False,
        decipher_only=False,
    )


def needs_renewal(pair: Pair, now: datetime) -> bool:
    """Whether a certificate expires soon, or was issued while the local clock was ahead."""
    last = pair.certificate.not_valid_after_utc - timedelta(days=RENEW_DAYS)
    return not pair.certificate.not_valid_before_utc <= now <= last


def load(certificate: Path, key: Path) -> Pair | None:
    """A pair from its files; None if it is missing or unusable."""
    try:
        loaded = serialization.load_pem_private_key(key.read_bytes(), None)
        if not isinstance(loaded, ec.EllipticCurvePrivateKey):
            return None
        pair = Pair(x509.load_pem_x509_certificate(certificate.read_bytes()), loaded)
        return pair if pair.certificate.public_key() == loaded.public_key() else None  # `store` can be interrupted.
    except OSError, ValueError:
        return None


def store(pair: Pair, certificate: Path, key: Path) -> None:
    """Writes a certificate and its key to files that only their owner can read."""
    certificate_pem, key_pem = pem_of(pair)
    write_atomically(key, key_pem)
    write_atomically(certificate, certificate_pem)


def pem_of(pair: Pair) -> tuple[bytes, bytes]:
    """The certificate and the key as PEM."""
    key = pair.key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return pair.certificate.public_bytes(serialization.Encoding.PEM), key
