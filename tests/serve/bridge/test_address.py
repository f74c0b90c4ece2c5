import ssl

import pytest

from kubesim.serve.bridge.address import AddressError, parse_address


def test_a_url_names_broker_prefix_and_user() -> None:
    address = parse_address("mqtt://ada:secret@broker.example:1884/school/room-3/", {})
    assert (address.host, address.port, address.prefix) == ("broker.example", 1884, "school/room-3/")
    assert (address.username, address.password, address.tls) == ("ada", "secret", False)


def test_the_password_may_come_from_the_environment_and_is_never_shown() -> None:
    address = parse_address("mqtts://ada@broker/room", {"KUBESIM_MQTT_PASSWORD": "secret"})
    assert (address.password, address.port) == ("secret", 8883)
    assert "secret" not in f"{address} {address!r}"
    assert str(address) == "mqtts://broker:8883/room"


@pytest.mark.parametrize(
    ("url", "sentence"),
    [
        ("ftp://broker", '"ftp://broker" is not a broker URL; use mqtt://HOST:1883/classroom, or mqtts:// for TLS'),
        ("mqtt://", "mqtt:// has no host; use mqtt://HOST:1883/classroom"),
        ("mqtt://a:b@host:99999", "the port in mqtt://a@host:99999 must be a number from 1 to 65535"),
        ("mqtt://a:b#c@host:1883", 'in a password, write "/" as %2F, "?" as %3F and "#" as %23'),
        ("mqtt://host:0/a", "the port in mqtt://host:0/a must be a number from 1 to 65535"),
        ("mqtt://host/a/%23", '"a/#" is not a valid topic prefix: use at most 1024 bytes, without "+" or "#"'),
        ("mqtt://:pw@host", "mqtt://@host has a password but no user; use mqtt://USER:PASSWORD@HOST"),
        ("mqtt://host?cafile=x", "mqtt://host?cafile=x does not use TLS, so it takes no cafile; use mqtts://"),
        ("mqtts://host?x=1", '"x" is not an option of mqtts://host?x=1; available: cafile, certfile, keyfile'),
        ("mqtts://host?keyfile=k", "mqtts://host?keyfile=k has a keyfile but no certfile"),
    ],
)
def test_a_url_that_names_no_broker_is_refused(url: str, sentence: str) -> None:
    with pytest.raises(AddressError) as refused:
        parse_address(url, {})
    assert str(refused.value) == sentence


def test_unreadable_certificates_are_reported_immediately() -> None:
    with pytest.raises(AddressError, match=r"the certificates of mqtts://host:8883 \(/nowhere\.crt\) cannot be read"):
        parse_address("mqtts://host?cafile=/nowhere.crt", {}).tls_context()


@pytest.mark.parametrize("url", ["tcp://a:secret@host", "a:secret@host", "mqtt://a:[secret@host", "mqtt://a..b"])
def test_a_malformed_url_is_rejected_without_its_password(url: str) -> None:
    with pytest.raises(AddressError) as refused:
        parse_address(url, {})
    assert "secret" not in str(refused.value)


def test_a_ca_without_a_key_usage_is_accepted() -> None:
    """Python's default flags reject it."""
    context = parse_address("mqtts://broker.example/room", {}).tls_context()
    assert context.verify_flags == ssl.VERIFY_X509_TRUSTED_FIRST | ssl.VERIFY_X509_PARTIAL_CHAIN
    assert (context.verify_mode, context.check_hostname) == (ssl.CERT_REQUIRED, True)
