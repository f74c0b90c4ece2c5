"""How request bodies are decoded, and how their metadata is checked against the URL and the stored object."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest

from kubesim.api.errors import BadRequestError, InvalidError
from kubesim.api.resources import CONFIG_MAPS, CUSTOM_RESOURCE_DEFINITIONS, DEPLOYMENTS, SECRETS, Resource
from kubesim.api.wire import APPLY_PATCH, JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubesim.apiserver.http.duplicate_fields import duplicate_fields
from kubesim.sim import Simulation

PATH = "/api/v1/namespaces/default/configmaps"
OWNER = {"apiVersion": "v1", "kind": "Pod", "name": "web", "uid": "1"}


@asynccontextmanager
async def send(http: Any, method: str, path: str, body: str, content_type: str) -> AsyncIterator[Any]:
    async with http.session.request(method, http.base + path, data=body, headers={"Content-Type": content_type}) as got:
        yield got


def test_an_applied_configuration_is_yaml_so_it_may_have_a_trailing_comma(served: Any) -> None:
    async def test(http: Any) -> None:
        body = '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a",}, "data": {"k": "1", "k": "2",},}'
        async with send(http, "PATCH", f"{PATH}/a?fieldManager=me", body, APPLY_PATCH) as response:
            assert (response.status, (await response.json())["data"]) == (201, {"k": "2"})
            assert response.headers["Warning"] == '299 - "line 1: key \\"k\\" already set in map"'

    served(test)


def test_an_error_response_has_the_warnings_of_the_request(served: Any) -> None:
    async def test(http: Any) -> None:
        body = json.dumps({"metadata": {"name": "A"}, "dta": {}})
        async with send(http, "POST", PATH, body, "application/json") as response:
            assert (response.status, response.headers["Warning"]) == (422, '299 - "unknown field \\"dta\\""')

    served(test)


@pytest.mark.parametrize("path", [PATH, "/version"])
def test_the_timeout_parameter_must_be_a_duration(served: Any, path: str) -> None:
    async def test(http: Any) -> None:
        code, status = await http.call("GET", f"{path}?timeout=soon")
        message = 'invalid timeout specified in the request URL - time: invalid duration "soon"'
        assert (code, status["message"]) == (400, message)
        await http.get(f"{path}?timeout=1m30s")

    served(test)


def test_a_status_from_an_external_client_gets_its_zero_values(served: Any) -> None:
    async def test(http: Any) -> None:
        await http.call("POST", "/api/v1/nodes", {"metadata": {"name": "a"}})
        body = json.dumps({"status": {"addresses": [{"address": "192.0.2.1"}]}})
        async with send(http, "PATCH", "/api/v1/nodes/a/status", body, MERGE_PATCH) as response:
            assert (await response.json())["status"]["addresses"] == [{"address": "192.0.2.1", "type": ""}]

    served(test)


async def test_a_null_in_a_map_is_an_empty_value(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        secret = await api.create(SECRETS, {"metadata": {"name": "a"}, "data": {"word": None}})
        assert secret.object["data"] == {"word": ""}


@pytest.mark.parametrize(
    ("patch_type", "patch", "error", "message"),
    [
        (MERGE_PATCH, {"metadata": {"name": "b"}}, BadRequestError, r"\(b\) does not match the name on the URL \(a\)"),
        (JSON_PATCH, [{"op": "remove", "path": "/metadata/name"}], BadRequestError, "name must be provided"),
        (MERGE_PATCH, {"metadata": {"namespace": "b"}}, BadRequestError, "does not match the namespace sent"),
        (STRATEGIC_MERGE_PATCH, {"metadata": {"uid": "b"}}, InvalidError, 'uid: .*"b": field is immutable'),
    ],
)  # fmt: skip
async def test_a_patch_cannot_change_the_identity_of_an_object(
    sim: Simulation, boot: Any, patch_type: str, patch: Any, error: type[Exception], message: str
) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        with pytest.raises(error, match=message):
            await api.patch(CONFIG_MAPS, "a", patch, patch_type)


async def test_duplicate_owner_references_are_removed_with_a_warning(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        body = {"metadata": {"name": "a", "ownerReferences": [OWNER, OWNER]}}
        response = await api.call("create", CONFIG_MAPS, body=body)
        assert response.stored.object["metadata"]["ownerReferences"] == [OWNER]
        assert response.warnings[0].endswith("duplicate UID(s) observed: 1")


async def test_a_finalizer_without_a_domain_is_only_a_warning_for_a_custom_resource(sim: Simulation, boot: Any) -> None:
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    names = {"plural": "vases", "kind": "Vase"}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    vases = Resource("example.com", "v1", "Vase", "vases", custom=True)
    body = {"metadata": {"name": "a", "finalizers": ["keep"]}}
    async with boot(sim) as api:
        await api.create(CUSTOM_RESOURCE_DEFINITIONS, {"metadata": {"name": "vases.example.com"}, "spec": spec})
        await asyncio.sleep(5)
        assert (await api.call("create", vases, body=body)).warnings == (
            'metadata.finalizers: "keep": prefer a domain-qualified finalizer name to avoid accidental conflicts with '
            "other finalizer writers",
        )
        patch = {"metadata": {"finalizers": ["keep", "keep.example.com"]}}
        (warning,) = (await api.call("patch", vases, "a", patch, patch_type=MERGE_PATCH)).warnings
        assert '"keep.example.com": prefer a domain-qualified finalizer name including a path (/)' in warning
        with pytest.raises(InvalidError, match="neither a standard finalizer name nor is it fully qualified"):
            await api.create(CONFIG_MAPS, body)


@pytest.mark.parametrize(("labels", "printed"), [({}, "{}"), (None, "null")])
async def test_an_error_prints_an_empty_map_and_an_absent_one_differently(
    sim: Simulation, boot: Any, labels: Any, printed: str
) -> None:
    async with boot(sim) as api:
        await api.deployment()
        patch = [{"op": "replace", "path": "/spec/template/metadata/labels", "value": labels}]
        with pytest.raises(InvalidError, match=f"Invalid value: {printed}: `selector` does not match"):
            await api.patch(DEPLOYMENTS, "web", patch, JSON_PATCH)


def test_an_unknown_field_in_a_json_patch_is_reported() -> None:
    body = b'[{"op": "add", "path": "/data/a", "valeu": "1"}]'
    assert duplicate_fields(body, "application/json-patch+json", "Warn") == ('json patch unknown field "[0].valeu"',)


def test_the_error_for_a_malformed_body_names_the_kind_and_quotes_the_body(served: Any) -> None:
    async def test(http: Any) -> None:
        for body, end in (("{'a': 1}", "key string ({'a': 1})"), ("a: 1", "beginning of value (613a2031)")):
            async with send(http, "POST", PATH, body, "application/json") as response:
                message = (await response.json())["message"]
            assert message.startswith("the object provided is unrecognized (must be of type ConfigMap): couldn't get")
            assert message.endswith(end)

    served(test)


def test_empty_delete_options_in_the_body_override_the_query(served: Any) -> None:
    async def test(http: Any) -> None:
        for name, body, kind in (("a", {}, "Status"), ("b", None, "ConfigMap")):
            await http.call("POST", PATH, {"metadata": {"name": name}})
            assert (await http.call("DELETE", f"{PATH}/{name}?propagationPolicy=Foreground", body))[1]["kind"] == kind

    served(test)


def test_a_client_that_expects_100_continue_receives_it(served: Any) -> None:
    async def test(http: Any) -> None:
        async with asyncio.timeout(20):
            assert (await http.call("POST", PATH, {"metadata": {"name": "a"}}, expect100=True))[0] == 201

    served(test)


@pytest.mark.parametrize(
    ("content_type", "body", "message"),
    [
        (MERGE_PATCH, '{"data": ', "invalid JSON patch"),
        (STRATEGIC_MERGE_PATCH, "", "invalid JSON patch"),
        (APPLY_PATCH, "data: [", "error encoding patch: yaml: "),
        (APPLY_PATCH, '{"data": [', "error decoding patch: error converting YAML to JSON: yaml: "),
    ],
)
def test_a_malformed_patch_is_rejected(served: Any, content_type: str, body: str, message: str) -> None:
    async def test(http: Any) -> None:
        async with send(http, "PATCH", f"{PATH}/a?fieldManager=me", body, content_type) as response:
            assert response.status == 400
            assert (await response.json())["message"].startswith(message)

    served(test)
