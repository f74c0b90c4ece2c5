"""What a served cluster signs."""

from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID

from kubesim.api.certificates import make_request
from kubesim.serve.daemon.join import write_files
from kubesim.serve.daemon.signing import PURPOSES, Authority, key_pair_trust
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.certificates import ensure
from kubesim.serve.profiles.profile import Profile, Settings
from kubesim.serve.profiles.tls import server_context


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


def test_a_node_name_must_fit_into_the_certificate(profile: Profile) -> None:
    profile.save(Settings(port=1))
    ensure(profile.folder)
    write_files(profile, "a" * 52)
    with pytest.raises(ServiceError, match="at most 52"):
        write_files(profile, "a" * 53)


def test_an_encrypted_service_account_key_is_reported(tmp_path: Path) -> None:
    form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"a")
    (tmp_path / "key").write_bytes(ec.generate_private_key(ec.SECP256R1()).private_bytes(*form))
    with pytest.raises(ServiceError, match="without a passphrase"):
        key_pair_trust(tmp_path / "key", "")


def test_a_certificate_that_does_not_match_its_key_is_replaced(tmp_path: Path) -> None:
    files = ensure(tmp_path)
    files.server_key.write_bytes(files.admin_key.read_bytes())
    ensure(tmp_path)
    server_context(tmp_path)
