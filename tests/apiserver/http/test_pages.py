"""Discovery, OpenAPI, health, version, metrics."""

import re
from typing import Any

import pytest
from google.protobuf.empty_pb2 import Empty
from google.protobuf.unknown_fields import UnknownFieldSet

from kubesim.apiserver.http.openapi_v2 import custom_schema_v2

AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json"


def test_discovery_lists_groups_versions_and_resources(served: Any) -> None:
    async def test(http: Any) -> None:
        assert (await http.get("/api"))["versions"] == ["v1"]
        groups = (await http.get("/apis"))["groups"]
        assert [group["name"] for group in groups][:2] == ["apiregistration.k8s.io", "apps"]
        assert (await http.get("/apis/autoscaling"))["preferredVersion"]["version"] == "v2"
        jobs = (await http.get("/apis/batch/v1"))["resources"]
        assert [r["name"] for r in jobs] == ["cronjobs", "cronjobs/status", "jobs", "jobs/status"]
        assert jobs[0]["storageVersionHash"] == "sd5LIXh4Fjs="  # As a real one says.

    served(test)


def test_aggregated_discovery_needs_only_two_requests(served: Any) -> None:
    async def test(http: Any) -> None:
        core = await http.get("/api", Accept=AGGREGATED)
        assert core["kind"] == "APIGroupDiscoveryList"
        pods = next(r for r in core["items"][0]["versions"][0]["resources"] if r["resource"] == "pods")
        assert (pods["scope"], pods["shortNames"]) == ("Namespaced", ["po"])
        assert "eviction" in [s["subresource"] for s in pods["subresources"]]
        apps = next(g for g in (await http.get("/apis", Accept=AGGREGATED))["items"] if g["metadata"]["name"] == "apps")
        assert apps["versions"][0]["resources"][0]["resource"] == "controllerrevisions"

    served(test)


def test_openapi_documents_are_complete_and_cached_by_hash(served: Any) -> None:
    async def test(http: Any) -> None:
        paths = (await http.get("/openapi/v3"))["paths"]
        url = paths["apis/apps/v1"]["serverRelativeURL"]
        async with http.session.get(http.base + url) as response:
            etag, document = response.headers["Etag"], await response.json()
        patch = document["paths"]["/apis/apps/v1/namespaces/{namespace}/deployments/{name}"]["patch"]
        assert "fieldValidation" in [parameter["name"] for parameter in patch["parameters"]]
        assert patch["x-kubernetes-group-version-kind"]["kind"] == "Deployment"
        for schema in document["components"]["schemas"].values():
            assert "$defs" not in str(schema)
        async with http.session.get(http.base + url, headers={"If-None-Match": etag}) as response:
            assert response.status == 304
        for path in paths:
            await http.get(f"/openapi/v3/{path}")

    served(test)


def test_health_says_which_check_fails(served: Any) -> None:
    async def test(http: Any) -> None:
        assert await http.call("GET", "/livez") == (200, "ok")
        _, text = await http.call("GET", "/readyz?verbose")
        assert text.splitlines()[0] == "[+]ping ok"
        assert text.splitlines()[-1] == "readyz check passed"
        _, text = await http.call("GET", "/livez?verbose&exclude=etcd&exclude=nosuch")
        assert "[+]etcd excluded: ok" in text
        assert 'warn: some health checks cannot be excluded: no matches for "nosuch"' in text
        assert await http.call("GET", "/livez/etcd") == (200, "ok")
        assert (await http.call("GET", "/livez/nosuch"))[0] == 404
        assert (await http.call("POST", "/healthz"))[0] == 405

    served(test)


def test_a_write_to_an_unknown_resource_is_not_found(served: Any) -> None:
    async def test(http: Any) -> None:
        for method in ("POST", "PUT", "PATCH", "DELETE"):
            for path in (
                "/api/v1/namespaces/default/foos/x",
                "/apis/apps/v9/deployments",
                "/apis/x.io/v1/foos/x",
                "/x",
            ):
                assert (await http.call(method, path))[0] == 404, (method, path)
            assert (await http.call(method, "/apis/apps/v1"))[0] == 405

    served(test)


def test_version_and_metrics_have_their_real_names(served: Any) -> None:
    async def test(http: Any) -> None:
        assert (await http.get("/version"))["gitVersion"] == "v1.37.0"
        await http.get("/api/v1/pods")
        _, text = await http.call("GET", "/metrics")
        assert 'apiserver_storage_objects{resource="namespaces"} 4.0' in text
        assert 'apiserver_request_total{code="200",component="apiserver",dry_run="",group="",resource="pods"' in text

    served(test)


def test_request_metrics_have_the_upstream_verb_and_scope_labels(served: Any) -> None:
    """The verb is the HTTP method, except for LIST, WATCH, APPLY and CONNECT."""
    path = "/api/v1/namespaces/default/configmaps"

    async def test(http: Any) -> None:
        await http.call("POST", path, {"metadata": {"name": "a"}})
        await http.call("PUT", f"{path}/a", {"metadata": {"name": "a"}})
        apply = {"Content-Type": "application/apply-patch+yaml"}
        config_map = b'{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}'
        await http.call("PATCH", f"{path}/a?fieldManager=me", config_map, data=config_map, headers=apply)
        await http.call("GET", path)
        await http.call("GET", "/api/v1/configmaps")
        await http.call("DELETE", f"{path}/a")
        _, text = await http.call("GET", "/metrics")
        lines = re.findall(r'^apiserver_request_total{(.*resource="configmaps".*)}', text, re.MULTILINE)
        counted = [dict(re.findall(r'(\w+)="([^"]*)"', line)) for line in lines]
        found = {(labels["verb"], labels["scope"], labels["code"]) for labels in counted}
        assert found == {
            ("POST", "resource", "201"), ("PUT", "resource", "200"), ("APPLY", "resource", "200"),
            ("LIST", "namespace", "200"), ("LIST", "cluster", "200"), ("DELETE", "resource", "200"),
        }  # fmt: skip
        assert 'verb="POST",version="v1"} 1.0' in text
        assert 'le="1",resource="configmaps"' in text
        assert "_created" not in text

    served(test)


def test_a_custom_kind_is_discovered_documented_and_printed(served: Any) -> None:
    version = {
        "name": "v1", "served": True, "storage": True, "deprecated": True,
        "subresources": {"status": {}},
        "additionalPrinterColumns": [
            {"name": "Size", "type": "integer", "jsonPath": ".spec.size"},
            {"name": "Ready", "type": "string", "jsonPath": '.status.conditions[?(@.type=="Ready")].status'},
        ],
        "schema": {"openAPIV3Schema": {"type": "object", "properties": {
            "spec": {"type": "object", "properties": {"size": {"type": "integer", "description": "How big"}}}}}},
    }  # fmt: skip
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "vases.example.com"},
        "spec": {"group": "example.com", "scope": "Namespaced", "versions": [version],
                 "names": {"plural": "vases", "kind": "Vase", "shortNames": ["va"], "categories": ["all"]}},
    }  # fmt: skip

    async def test(http: Any) -> None:
        before = (await http.get("/openapi/v3"))["paths"]
        await http.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
        while "apis/example.com/v1" not in (paths := (await http.get("/openapi/v3"))["paths"]):
            assert paths.keys() == before.keys()
        (entry, status) = (await http.get("/apis/example.com/v1"))["resources"]
        assert (entry["shortNames"], entry["categories"], entry["verbs"][0]) == (["va"], ["all"], "delete")
        assert (status["name"], status["kind"]) == ("vases/status", "Vase")
        document = await http.get("/openapi/v3/apis/example.com/v1")
        kind = document["components"]["schemas"]["com.example.v1.Vase"]
        assert kind["properties"]["spec"]["properties"]["size"]["description"] == "How big"
        one = "/apis/example.com/v1/namespaces/{namespace}/vases/{name}"
        assert "application/strategic-merge-patch+json" not in document["paths"][one]["patch"]["requestBody"]["content"]
        assert "patch" in document["paths"][f"{one}/status"]
        vase = {"apiVersion": "example.com/v1", "kind": "Vase", "metadata": {"name": "a"}, "spec": {"size": 3}}
        await http.call("POST", "/apis/example.com/v1/namespaces/default/vases", vase)
        listed = await http.get("/apis/example.com/v1/vases", Accept="application/json;as=Table;v=v1;g=meta.k8s.io")
        assert [column["name"] for column in listed["columnDefinitions"]] == ["Name", "Size", "Ready"]
        assert listed["rows"][0]["cells"] == ["a", 3, None]
        async with http.session.get(f"{http.base}/apis/example.com/v1/vases") as response:
            assert response.headers["Warning"] == '299 - "example.com/v1 Vase is deprecated"'

    served(test)


def test_responses_have_no_server_header(served: Any) -> None:
    """A real API server sends none, and some tools use the header to detect what they are talking to."""

    async def test(http: Any) -> None:
        for path in ("/version", "/api/v1/pods", "/nothing"):
            async with http.session.get(http.base + path) as response:
                assert "Server" not in response.headers

    served(test)


@pytest.mark.parametrize(
    ("schema", "shown"),
    [
        ({"type": "object", "x-kubernetes-preserve-unknown-fields": True, "properties": {"a": {}}}, {"type": "object"}),
        ({"type": "object", "properties": {"a": {"type": "string", "nullable": True}}, "required": ["a"]},
         {"type": "object", "properties": {"a": {}}, "required": []}),
        ({"type": "object", "properties": {"a": {"type": "array", "items": {"type": "integer", "not": {}}}}},
         {"type": "object", "properties": {"a": {"type": "array", "items": {"type": "integer"}}}}),
    ],
)  # fmt: skip
def test_openapi_v2_omits_what_it_cannot_express_of_a_crd_schema(schema: dict[str, Any], shown: dict[str, Any]) -> None:
    """Otherwise a kubectl that validates with OpenAPI v2 would reject valid manifests."""
    assert custom_schema_v2(schema) == shown


def test_health_checks_are_also_served_as_metrics(served: Any) -> None:
    async def test(http: Any) -> None:
        lines = (await http.get("/metrics/slis")).splitlines()
        assert 'kubernetes_healthcheck{name="etcd",type="readyz"} 1' in lines

    served(test)


def test_openapi_v2_in_protobuf_has_the_schemas_of_custom_kinds(served: Any) -> None:
    def fields(message: bytes, number: int) -> list[bytes]:
        return [field.data for field in UnknownFieldSet(Empty.FromString(message)) if field.field_number == number]

    def by_name(message: bytes) -> dict[bytes, bytes]:
        return {fields(entry, 1)[0]: fields(entry, 2)[0] for entry in fields(message, 1)}

    async def test(http: Any) -> None:
        schema = {"type": "object", "required": ["size"], "properties": {"size": {"type": "integer"}}}
        version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
        spec = {"group": "a.io", "scope": "Cluster", "names": {"plural": "bs", "kind": "B"}, "versions": [version]}
        crd = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": spec}
        path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
        await http.call("POST", path, {**crd, "metadata": {"name": "bs.a.io"}})
        accept = {"Accept": "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"}
        async with http.session.get(f"{http.base}/openapi/v2", headers=accept) as response:
            definitions = by_name(fields(await response.read(), 9)[0])
        kind = definitions[b"io.a.v1.B"]
        properties = by_name(fields(kind, 25)[0])
        assert fields(kind, 19) == [b"size"]
        assert fields(fields(properties[b"size"], 22)[0], 1) == [b"integer"]
        assert fields(properties[b"metadata"], 1)[0].removeprefix(b"#/definitions/") in definitions
        assert [fields(extension, 1) for extension in fields(kind, 31)] == [[b"x-kubernetes-group-version-kind"]]

    served(test)


def test_operation_ids_and_storage_hashes_are_those_of_a_real_server(served: Any) -> None:
    async def test(http: Any) -> None:
        resources = {each["name"]: each for each in (await http.get("/api/v1"))["resources"]}
        assert resources["configmaps"]["storageVersionHash"] == "qFsyl6wFWjQ="
        core = (await http.get("/openapi/v3/api/v1"))["paths"]
        assert "delete" not in core["/api/v1/namespaces"]
        assert core["/api/v1/nodes/{name}/proxy"]["get"]["operationId"] == "connectCoreV1GetNodeProxy"
        rbac = await http.get("/openapi/v3/apis/rbac.authorization.k8s.io/v1")
        assert "deleteRbacAuthorizationV1CollectionClusterRole" in str(rbac["paths"])
        async with http.session.get(http.base) as response:
            assert '\n    "/openapi/v2",\n' in await response.text()

    served(test)
