"""The TLS context of a client: trusted CAs and the client certificate."""

import ssl
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from kubesim.client.kubeconfig import Access, KubeconfigError
from kubesim.client.kubeconfig.tls import tls_context

ACCESS = Access("main", "c", "jane", "https://10.0.0.1:6443")


def pair(begins: timedelta, ends: timedelta) -> tuple[bytes, bytes]:
    """A certificate that is valid from now + begins until now + ends, and its key."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "jane")])
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(1)
        .not_valid_before(now + begins)
        .not_valid_after(now + ends)
        .sign(key, hashes.SHA256())
    )
    form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    return certificate.public_bytes(serialization.Encoding.PEM), key.private_bytes(*form)


HOUR = timedelta(hours=1)


def test_loading_a_key_pair_leaves_no_temporary_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """OpenSSL reads keys only from files, so a temporary one is written."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    tls_context(ACCESS, *pair(-HOUR, HOUR))
    assert not list(tmp_path.iterdir())


def test_an_expired_certificate_is_found_before_anything_is_sent() -> None:
    """The server would only close the connection, without giving a reason."""
    with pytest.raises(KubeconfigError, match=r'^the client certificate of user "jane" .* has expired on \d{4}-'):
        tls_context(ACCESS, *pair(-2 * HOUR, -HOUR))


def test_a_certificate_that_is_not_yet_valid_suggests_checking_the_clock() -> None:
    with pytest.raises(KubeconfigError, match=r"is valid only from .* is this machine's clock right\?$"):
        tls_context(ACCESS, *pair(HOUR, 2 * HOUR))


def test_an_invalid_certificate_or_a_mismatched_key_is_refused() -> None:
    certificate, _ = pair(-HOUR, HOUR)
    _, other = pair(-HOUR, HOUR)
    with pytest.raises(KubeconfigError, match=r'^user "jane": the client certificate is not a valid PEM certificate$'):
        tls_context(ACCESS, b"x", b"y")
    with pytest.raises(KubeconfigError, match=r'^user "jane": the client certificate or its key cannot be used'):
        tls_context(ACCESS, certificate, other)
    with pytest.raises(KubeconfigError, match=r'^cluster "c": certificate-authority-data holds no certificate$'):
        tls_context(Access("main", "c", "u", "https://a", authority=b"x"), b"", b"")


def test_insecure_skip_tls_verify_disables_verification() -> None:
    context = tls_context(Access("main", "c", "u", "https://a", insecure=True), b"", b"")
    assert (context.check_hostname, context.verify_mode) == (False, ssl.CERT_NONE)


def test_a_ca_bundle_can_have_comments_that_are_not_ascii() -> None:
    certificate, _ = pair(-HOUR, HOUR)
    access = Access("main", "c", "u", "https://a", authority="# Universität\n".encode() + certificate)
    assert tls_context(access, b"", b"").cert_store_stats()["x509"] == 1


def test_an_intermediate_ca_is_trusted_without_its_root() -> None:
    certificate, _ = pair(-HOUR, HOUR)
    access = Access("main", "c", "u", "https://a", authority=certificate)
    assert tls_context(access, b"", b"").verify_flags & ssl.VERIFY_X509_PARTIAL_CHAIN
