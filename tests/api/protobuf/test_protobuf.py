"""Protobuf bodies, byte by byte."""

import pytest

from kubesim.api.protobuf import MAGIC, DecodeError, NoMessageError, decode, encode, watch_frame


def field(number: int, value: bytes | str | int) -> bytes:
    """One field of a message."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(data)) + data


def varint(value: int) -> bytes:
    value &= (1 << 64) - 1
    out = b""
    while value > 0x7F:
        out += bytes([value & 0x7F | 0x80])
        value >>= 7
    return out + bytes([value])


def body(api_version: str, kind: str, message: bytes) -> bytes:
    return MAGIC + field(1, field(1, api_version) + field(2, kind)) + field(2, message)


def test_a_map_is_a_list_of_entries() -> None:
    message = field(1, field(1, "cfg") + field(2, "")) + field(2, field(1, "a") + field(2, "1"))
    assert decode(body("v1", "ConfigMap", message)) == {
        "kind": "ConfigMap",
        "apiVersion": "v1",
        "metadata": {"name": "cfg"},
        "data": {"a": "1"},
    }


def test_a_zero_is_kept_only_where_go_has_a_pointer() -> None:
    """`replicas: 0` is kept and `minReadySeconds: 0` is dropped. Fields that Go never omits are kept too."""
    spec = field(1, 0) + field(5, 0)  # replicas, minReadySeconds
    assert decode(body("apps/v1", "Deployment", field(2, spec)))["spec"] == {
        "replicas": 0,
        "selector": None,
        "template": {"metadata": {}, "spec": {"containers": None}},
        "strategy": {},
    }


def test_special_types_look_like_their_json() -> None:
    port = field(3, 80) + field(4, field(1, 1) + field(3, "web"))
    service = decode(body("v1", "Service", field(2, field(1, port))))
    # A protocol "" is absent, so that it is defaulted.
    assert service["spec"]["ports"] == [{"port": 80, "targetPort": "web"}]
    quota = decode(body("v1", "ResourceQuota", field(2, field(1, field(1, "pods") + field(2, field(1, "5"))))))
    assert quota["spec"]["hard"] == {"pods": "5"}
    secret = decode(
        body("v1", "Secret", field(1, field(8, field(1, 60))) + field(2, field(1, "k") + field(2, b"\xff")))
    )
    assert (secret["data"], secret["metadata"]) == ({"k": "/w=="}, {"creationTimestamp": "1970-01-01T00:01:00Z"})
    assert decode(body("scheduling.k8s.io/v1", "PriorityClass", field(2, -5)))["value"] == -5


def test_inline_messages_become_the_parents_fields() -> None:
    source = field(19, field(1, field(1, "c")))
    pod = decode(body("v1", "Pod", field(2, field(1, field(1, "v") + field(2, source)))))
    assert pod["spec"]["volumes"] == [{"name": "v", "configMap": {"name": "c"}}]


@pytest.mark.parametrize("data", [b"", b"{}", MAGIC + b"\xff", MAGIC + b"\x0a\xff\xff\x03", MAGIC + b"\x0a\x01"])
def test_a_malformed_body_is_rejected(data: bytes) -> None:
    with pytest.raises(DecodeError):
        decode(data)


@pytest.mark.parametrize(
    "message",
    [
        field(1, 7),  # metadata is no number,
        field(2, field(1, b"\xff")),  # a key is UTF-8,
        field(2, b"\x0a\x05a"),  # and a string is as long as it says.
    ],
)
def test_a_field_with_the_wrong_wire_type_is_rejected(message: bytes) -> None:
    with pytest.raises(DecodeError):
        decode(body("v1", "ConfigMap", message))


def test_an_unknown_field_is_dropped() -> None:
    assert decode(body("v1", "ConfigMap", field(99, "new") + field(98, 7))) == {
        "kind": "ConfigMap",
        "apiVersion": "v1",
        "metadata": {},
    }


def test_a_custom_resource_has_no_protobuf_message() -> None:
    with pytest.raises(NoMessageError, match=r"Vase in example\.com/v1"):
        decode(body("example.com/v1", "Vase", b""))


def test_deeply_nested_messages_exceed_the_depth_limit() -> None:
    schema = b""
    for _ in range(5000):
        schema = field(28, schema)  # not
    version = field(4, field(1, schema))
    with pytest.raises(DecodeError, match="exceeded max depth"):
        decode(body("apiextensions.k8s.io/v1", "CustomResourceDefinition", field(2, field(7, version))))


def test_the_encoding_is_byte_for_byte_that_of_go() -> None:
    """Go writes non-pointer fields even when they are empty, in the order of their field numbers."""
    names = [field(number, "") for number in (2, 3, 4, 5, 6)]
    metadata = field(1, "a") + b"".join(names) + field(7, 0) + field(8, b"")
    config_map = {"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "a"}, "data": {"b": "2", "a": "1"}}
    entries = field(2, field(1, "a") + field(2, "1")) + field(2, field(1, "b") + field(2, "2"))
    assert encode(config_map) == body("v1", "ConfigMap", field(1, metadata) + entries) + field(3, "") + field(4, "")


def test_a_watch_event_has_a_length_prefix() -> None:
    assert watch_frame("ADDED", b"pod") == bytes((0, 0, 0, 14)) + field(1, "ADDED") + field(2, field(1, "pod"))


def test_invalid_utf_8_in_a_string_is_replaced() -> None:
    assert decode(body("v1", "ConfigMap", field(2, field(1, "a") + field(2, b"\xff"))))["data"] == {"a": "\ufffd"}
