"""The names in a certificate request, compared with those that `cryptography` has written."""

from __future__ import annotations

from base64 import encodebytes
from contextlib import suppress
from ipaddress import ip_address

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding
from hypothesis import given
from hypothesis import strategies as st

from kubesim.api.certificate_request import MALFORMED, requested_names

ALTERNATIVES = [
    x509.DNSName("a.example.com"),
    x509.RFC822Name("jane@example.com"),
    x509.UniformResourceIdentifier("spiffe://example.com/jane"),
    x509.IPAddress(ip_address("10.0.0.1")),
    x509.IPAddress(ip_address("fd00::1")),
]


def request_of(subject: list[tuple[int, str]], *, is_critical: bool = False) -> x509.CertificateSigningRequest:
    name = x509.Name(x509.NameAttribute(x509.ObjectIdentifier(f"2.5.4.{number}"), text) for number, text in subject)
    builder = x509.CertificateSigningRequestBuilder(name).add_attribute(x509.oid.AttributeOID.CHALLENGE_PASSWORD, b"a")
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    builder = builder.add_extension(x509.SubjectAlternativeName(ALTERNATIVES), critical=is_critical)
    return builder.sign(Ed25519PrivateKey.from_private_bytes(bytes(32)), None)


def pem_of(der: bytes) -> bytes:
    return b"-----BEGIN CERTIFICATE REQUEST-----\n" + encodebytes(der) + b"-----END CERTIFICATE REQUEST-----\n"


@given(st.lists(st.tuples(st.sampled_from([3, 7, 10, 11]), st.text(min_size=1, max_size=16))), st.booleans())
def test_a_request_has_the_names_that_were_written(subject: list[tuple[int, str]], is_critical: bool) -> None:
    names = requested_names(request_of(subject, is_critical=is_critical).public_bytes(Encoding.PEM))
    assert names.subject == subject
    assert [type_ for type_, _ in names.alternatives] == ["DNS", "Email", "URI", "IP", "IP"]
    assert [name for _, name in names.alternatives] == [str(each.value) for each in ALTERNATIVES]


def test_a_damaged_request_raises_only_value_error() -> None:
    der = request_of([(3, "jane")]).public_bytes(Encoding.DER)
    for place in range(len(der)):
        with pytest.raises(ValueError, match=MALFORMED):
            requested_names(pem_of(der[:place]))
        for byte in (b"\x00", b"\xff"):
            with suppress(ValueError):
                requested_names(pem_of(der[:place] + byte + der[place + 1 :]))
