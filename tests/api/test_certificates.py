"""How OpenSSL and Go verify certificates."""

from datetime import UTC, datetime, timedelta

import pytest

from kubesim.api.certificates import (
    EXPIRED,
    NO_ISSUER,
    SELF_SIGNED,
    SELF_SIGNED_IN_CHAIN,
    curl_name_problem,
    go_problem,
    make_certificate,
    openssl_problem,
)

NOW = datetime(2026, 1, 1, tzinfo=UTC)
AUTHORITY = make_certificate("7", "authority", now=NOW, is_authority=True, days=3650)
SHOP = make_certificate("7", "shop", ["shop.default.svc", "*.shop.test", "10.0.0.1"], now=NOW, issuer=AUTHORITY)
OLD = make_certificate("7", "old", now=NOW)  # Without alternative names, as `openssl req -x509 -subj /CN=old` makes it.


def test_a_certificate_is_trusted_only_with_its_ca_and_before_it_expires() -> None:
    later = NOW + timedelta(days=366)
    verdicts = [
        openssl_problem(SHOP.certificate, "", NOW),
        openssl_problem(OLD.certificate, "", NOW),
        openssl_problem(SHOP.certificate + AUTHORITY.certificate, "", NOW),
        openssl_problem(SHOP.certificate, AUTHORITY.certificate, NOW),
        openssl_problem(OLD.certificate, OLD.certificate, NOW),
        openssl_problem(SHOP.certificate, AUTHORITY.certificate, later),
    ]
    assert verdicts == [NO_ISSUER, SELF_SIGNED, SELF_SIGNED_IN_CHAIN, "", "", EXPIRED]


@pytest.mark.parametrize(
    ("pem", "host", "curl", "go"),
    [
        (SHOP.certificate, "shop.default.svc", "", ""),
        (SHOP.certificate, "a.shop.test", "", ""),
        (SHOP.certificate, "10.0.0.1", "", ""),
        (
            SHOP.certificate, "shop", "SSL: no alternative certificate subject name matches target hostname 'shop'",
            "x509: certificate is valid for shop.default.svc, *.shop.test, not shop",
        ),
        (OLD.certificate, "old", "", "x509: certificate relies on legacy Common Name field, use SANs instead"),
        (
            OLD.certificate, "new", "SSL: certificate subject name 'old' does not match target hostname 'new'",
            "x509: certificate is not valid for any names, but wanted to match new",
        ),
    ],
)  # fmt: skip
def test_a_certificate_is_valid_only_for_its_host_names(pem: str, host: str, curl: str, go: str) -> None:
    """curl still accepts the common name. Go, and therefore Kubernetes, does not."""
    assert curl_name_problem(pem, host) == curl
    assert go_problem(pem, AUTHORITY.certificate + OLD.certificate, host, NOW) == go


def test_only_a_ca_certificate_can_sign_another_one() -> None:
    chain = make_certificate("7", "other", now=NOW, issuer=SHOP).certificate + SHOP.certificate
    assert openssl_problem(chain, AUTHORITY.certificate, NOW) == "invalid CA certificate"


def test_go_names_a_ca_that_has_the_right_name_but_another_key() -> None:
    regenerated = make_certificate("8", "authority", now=NOW, is_authority=True)
    assert go_problem(SHOP.certificate, regenerated.certificate, "10.0.0.1", NOW) == (
        'x509: certificate signed by unknown authority (possibly because of "x509: Ed25519 verification failure" '
        'while trying to verify candidate authority certificate "authority")'
    )
