"""A protobuf client, which is the default in Go programs, compared with a JSON client."""

from typing import Any

import pytest

from kubesim.api.protobuf import MAGIC, decode, encode, encode_message, envelope
from kubesim.api.protobuf.message import fields, message
from kubesim.apiserver.http import protobuf
from kubesim.apiserver.http.negotiation import PARTIAL, PROTOBUF_TYPE, TABLE, negotiate, wants_protobuf

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
PODS = "/api/v1/namespaces/default/pods"
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
VASES = "/apis/example.com/v1/namespaces/default/vases"
AS_TABLE, AS_PARTIAL = (f"as={form};v=v1;g=meta.k8s.io" for form in ("Table", "PartialObjectMetadata"))
GO = {"Accept": PROTOBUF_TYPE, "Content-Type": PROTOBUF_TYPE}
CRD = {
    "kind": "CustomResourceDefinition",
    "apiVersion": "apiextensions.k8s.io/v1",
    "metadata": {"name": "vases.example.com"},
    "spec": {
        "group": "example.com",
        "names": {"plural": "vases", "kind": "Vase"},
        "scope": "Namespaced",
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {
                    "openAPIV3Schema": {"type": "object", "properties": {"spec": {"type": "object", "default": {}}}}
                },
            }
        ],
    },
}


async def ask(http: Any, method: str, path: str, obj: Any = None, **headers: str) -> tuple[int, Any]:
    """Code and object of a request whose answer must be protobuf."""
    data = None if obj is None else encode(obj)
    async with http.session.request(method, http.base + path, data=data, headers=GO | headers) as response:
        assert response.headers["Content-Type"] == PROTOBUF_TYPE, await response.read()
        return response.status, decode(await response.read())


def pod() -> dict[str, Any]:
    rules = [{"action": "Restart", "exitCodes": {"operator": "In", "values": [42]}}]
    container = {"name": "c", "image": "nginx", "restartPolicy": "Never", "restartPolicyRules": rules}
    return {"kind": "Pod", "apiVersion": "v1", "metadata": {"name": "p"}, "spec": {"containers": [container]}}


def test_delete_options_can_have_the_api_version_of_a_custom_resource() -> None:
    raw = encode_message({"apiVersion": "v1", "kind": "DeleteOptions", "dryRun": ["All"]})
    assert protobuf.decode(envelope("example.com/v1", "DeleteOptions", raw))["dryRun"] == ["All"]


def test_both_clients_get_the_same_objects(served: Any) -> None:
    async def test(http: Any) -> None:
        account = {"kind": "ServiceAccount", "apiVersion": "v1", "metadata": {"name": "default"}}
        assert (await ask(http, "POST", "/api/v1/namespaces/default/serviceaccounts", account))[0] == 201
        code, made = await ask(http, "POST", PODS, pod())
        assert code == 201
        assert (
            made["spec"]["containers"][0]["restartPolicyRules"] == pod()["spec"]["containers"][0]["restartPolicyRules"]
        )
        assert made == await http.get(f"{PODS}/p") == (await ask(http, "GET", f"{PODS}/p"))[1]
        assert (await ask(http, "GET", PODS))[1] == await http.get(PODS)
        # Protobuf cannot tell an empty list from none.
        assert (await ask(http, "GET", CONFIG_MAPS))[1] == {**await http.get(CONFIG_MAPS), "items": None}
        assert await ask(http, "GET", f"{PODS}/q") == await http.call("GET", f"{PODS}/q")
        options = {"kind": "DeleteOptions", "apiVersion": "v1", "gracePeriodSeconds": 0}
        assert (await ask(http, "DELETE", f"{PODS}/p", options))[0] == 200
        assert (await http.get(PODS))["items"] == []

    served(test)


def test_discovery_supports_protobuf(served: Any) -> None:
    async def test(http: Any) -> None:
        for path in ("/api", "/apis", "/api/v1", "/apis/apps", "/apis/apps/v1"):
            assert (await ask(http, "GET", path))[1] == await http.get(path)

    served(test)


def test_a_crd_created_in_protobuf_serves_its_objects_only_in_json(served: Any) -> None:
    async def test(http: Any) -> None:
        code, made = await ask(http, "POST", CRDS, CRD)
        assert code == 201
        assert made["spec"]["versions"] == CRD["spec"]["versions"]
        while (await http.call("GET", VASES))[0] != 200:
            await http.sim.sleep(0.1)
        vase = {"kind": "Vase", "apiVersion": "example.com/v1", "metadata": {"name": "ming"}}
        assert (await http.call("POST", VASES, vase))[0] == 201
        code, refusal = await ask(http, "GET", VASES)
        assert (code, refusal["reason"]) == (406, "NotAcceptable")
        assert (await http.get(VASES, Accept=f"{PROTOBUF_TYPE}, */*"))["kind"] == "VaseList"
        _, partial = await ask(http, "GET", f"{VASES}/ming", Accept=f"{PROTOBUF_TYPE};{AS_PARTIAL}")
        assert (partial["kind"], partial["metadata"]["name"]) == ("PartialObjectMetadata", "ming")
        body = envelope("example.com/v1", "Vase", b"")
        code, refusal = await http.call("POST", VASES, data=body, headers={"Content-Type": PROTOBUF_TYPE})
        words = "there is no protobuf message of Vase in example.com/v1; send application/json"
        assert (code, refusal["message"]) == (400, f'Vase in version "v1" cannot be handled as a Vase: {words}')

    served(test)


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (b"nonsense", "the object provided is unrecognized (must be of type ConfigMap): provided data does not appear"
         " to be a protobuf message, expected prefix [107 56 115 0] (6e6f6e73656e7365)"),
        (MAGIC, "the object provided is unrecognized (must be of type ConfigMap): empty body (6b387300)"),
        (MAGIC + b"\xff\xff",
         "the object provided is unrecognized (must be of type ConfigMap): unexpected EOF (6b387300ffff)"),
        (envelope("v1", "ConfigMap", b"\x0a\xff"),
         'ConfigMap in version "v1" cannot be handled as a ConfigMap: unexpected EOF'),
    ],
)  # fmt: skip
def test_an_invalid_message_is_rejected_with_the_upstream_error(served: Any, body: bytes, message: str) -> None:
    async def test(http: Any) -> None:
        code, refusal = await http.call("POST", CONFIG_MAPS, data=body, headers={"Content-Type": PROTOBUF_TYPE})
        assert (code, refusal["message"]) == (400, message)

    served(test)


def test_an_envelope_without_a_kind_is_decoded_as_the_kind_of_the_path(served: Any) -> None:
    async def test(http: Any) -> None:
        body = envelope("", "", message("core.v1.ConfigMap").encode({"metadata": {"name": "a"}}))
        code, made = await http.call("POST", CONFIG_MAPS, data=body, headers={"Content-Type": PROTOBUF_TYPE})
        assert (code, made["kind"], made["metadata"]["name"]) == (201, "ConfigMap", "a")

    served(test)


def test_a_watch_is_a_stream_of_length_prefixed_frames(served: Any) -> None:
    async def test(http: Any) -> None:
        made = await http.call("POST", CONFIG_MAPS, {"metadata": {"name": "a"}, "data": {"k": "v"}})
        accept = {"Accept": f"{PROTOBUF_TYPE};stream=watch"}
        async with http.session.get(f"{http.base}{CONFIG_MAPS}?watch=1", headers=accept) as response:
            assert response.headers["Content-Type"] == f"{PROTOBUF_TYPE};stream=watch"
            event = await response.content.readexactly(int.from_bytes(await response.content.readexactly(4), "big"))
        found = dict(fields(event))
        raw = dict(fields(found[2]))[1]
        assert (found[1], raw[:4], decode(raw)) == (b"ADDED", MAGIC, made[1])
        async with http.session.get(
            f"{http.base}{CONFIG_MAPS}?watch=1&resourceVersion=999999", headers=accept
        ) as response:
            assert response.status in (200, 504)

    served(test)


@pytest.mark.parametrize(
    ("accept", "messages", "media", "form"),
    [
        ("application/vnd.kubernetes.protobuf, */*", True, PROTOBUF_TYPE, ""),
        ("application/vnd.kubernetes.protobuf, */*", False, "application/json", ""),
        ("application/vnd.kubernetes.protobuf;q=0.5,application/json;q=0.9", True, "application/json", ""),
        ("*/*,application/yaml", True, "application/yaml", ""),
        ("*/*;q=0.5,application/vnd.kubernetes.protobuf;q=0.4", True, PROTOBUF_TYPE, ""),
        ("application/json;q=x,application/yaml;q=0.1", True, "application/yaml", ""),
        (
            f"application/vnd.kubernetes.protobuf;{AS_TABLE},application/json;{AS_TABLE}",
            True,
            "application/json",
            TABLE,
        ),
        (f"application/vnd.kubernetes.protobuf;{AS_PARTIAL}", False, PROTOBUF_TYPE, PARTIAL),
        ("application/vnd.kubernetes.protobuf;stream=other,application/json", True, "application/json", ""),
    ],
)
def test_negotiation_picks_the_most_preferred_supported_media_type(
    accept: str, messages: bool, media: str, form: str
) -> None:
    """Quality values come first, then specificity. Tables have no protobuf message."""
    found = negotiate(accept, messages=messages)
    assert (found.media, found.as_) == (media, form)


def test_an_accept_header_without_a_supported_type_falls_back_to_json() -> None:
    assert not wants_protobuf("text/html, application/vnd.kubernetes.protobuf;as=Vase")
    assert wants_protobuf("text/html, application/vnd.kubernetes.protobuf")
    assert message("meta.v1.Status").decode(b"") == {"metadata": {}}
