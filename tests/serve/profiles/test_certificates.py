"""The certificate authority (CA) and the certificates that it signs."""

import ssl
from datetime import timedelta

import pytest
from cryptography import x509
from cryptography.x509.oid import NameOID

from kubesim.serve.profiles import certificates
from kubesim.serve.profiles.profile import Profile
from kubesim.sim.clock import wall_now


def test_the_admin_is_in_system_masters_and_the_server_certificate_has_its_names(profile: Profile) -> None:
    profile.make_folder()
    files = certificates.ensure(profile.folder)
    admin = x509.load_pem_x509_certificate(files.admin.read_bytes())
    assert [name.value for name in admin.subject.get_attributes_for_oid(NameOID.COMMON_NAME)] == ["kubernetes-admin"]
    assert [name.value for name in admin.subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)] == [
        "system:masters"
    ]
    server = x509.load_pem_x509_certificate(files.server.read_bytes())
    names = server.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert {"localhost", "kubernetes.default.svc"} <= set(names.get_values_for_type(x509.DNSName))
    assert "127.0.0.1" in map(str, names.get_values_for_type(x509.IPAddress))
    assert all(path.stat().st_mode & 0o777 == 0o600 for path in files)


def test_client_and_server_complete_a_mutual_tls_handshake(profile: Profile) -> None:
    profile.make_folder()
    files = certificates.ensure(profile.folder)
    client_context = ssl.create_default_context(cafile=str(files.authority))
    client_context.verify_flags |= ssl.VERIFY_X509_STRICT
    client_context.load_cert_chain(files.admin, files.admin_key)
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    server = certificates.server_context(profile.folder).wrap_bio(to_server, to_client, server_side=True)
    client = client_context.wrap_bio(to_client, to_server, server_hostname="127.0.0.1")
    for _ in range(4):
        for side in (client, server):
            try:
                side.do_handshake()
            except ssl.SSLWantReadError:
                continue
    certificate = server.getpeercert()
    assert certificate is not None
    assert (("commonName", "kubernetes-admin"),) in certificate["subject"]


def test_certificates_are_reused_until_they_are_about_to_expire(
    profile: Profile, monkeypatch: pytest.MonkeyPatch
) -> None:
    profile.make_folder()
    files = certificates.ensure(profile.folder)
    before = [path.read_bytes() for path in files]
    assert [path.read_bytes() for path in certificates.ensure(profile.folder)] == before
    later = wall_now() + timedelta(days=certificates.LEAF_DAYS - 1)
    monkeypatch.setattr(certificates, "wall_now", lambda: later)
    after = [path.read_bytes() for path in certificates.ensure(profile.folder)]
    assert after[:2] == before[:2]  # The authority lives longer.
    assert all(new != old for new, old in zip(after[2:], before[2:], strict=True))


def test_a_damaged_ca_is_replaced_together_with_its_certificates(profile: Profile) -> None:
    profile.make_folder()
    files = certificates.ensure(profile.folder)
    before = [path.read_bytes() for path in files]
    files.authority.write_text("nonsense")
    assert all(new.read_bytes() != old for new, old in zip(certificates.ensure(profile.folder), before, strict=True))


def test_certificates_that_are_not_valid_yet_are_reissued(profile: Profile, monkeypatch: pytest.MonkeyPatch) -> None:
    profile.make_folder()
    with monkeypatch.context() as ahead:
        ahead.setattr(certificates, "wall_now", lambda: wall_now() + timedelta(days=4000))
        certificates.ensure(profile.folder)
    for file in certificates.ensure(profile.folder)[::2]:
        assert x509.load_pem_x509_certificate(file.read_bytes()).not_valid_before_utc < wall_now()
