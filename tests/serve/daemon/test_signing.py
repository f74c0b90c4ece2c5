"""What a served cluster signs."""

from __future__ import annotations

from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID

from kubesim.api.certificates import make_request
from kubesim.serve.daemon.signing import PURPOSES, Authority
from kubesim.serve.profiles.certificates import ensure


def test_a_csr_is_signed_with_the_requested_usages(tmp_path: Path) -> None:
    authority = x509.load_pem_x509_certificate(ensure(tmp_path).authority.read_bytes())
    builder = x509.CertificateSigningRequestBuilder().subject_name(x509.Name.from_rfc4514_string("CN=ada"))
    request = builder.sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256())
    pem = request.public_bytes(serialization.Encoding.PEM).decode()
    signed = x509.load_pem_x509_certificate(Authority(tmp_path).sign(pem, 3600, ("signing", *PURPOSES)).encode())
    signed.verify_directly_issued_by(authority)
    purposes = list(signed.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value)
    assert purposes[:2] == [ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]
    assert len(set(purposes)) == len(PURPOSES)


@pytest.mark.parametrize(("requested", "valid"), [(600, 900), (8 * 3600, 8 * 3600)])
def test_backdating_does_not_shorten_a_short_lived_certificate(tmp_path: Path, requested: int, valid: int) -> None:
    ensure(tmp_path)
    pem = Authority(tmp_path).sign(make_request("ada", ["a.example"]), requested, ())
    signed = x509.load_pem_x509_certificate(pem.encode())
    assert (signed.not_valid_after_utc - signed.not_valid_before_utc).total_seconds() == valid
