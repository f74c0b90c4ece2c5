"""Objects over HTTP: create, read, update, delete, and the error responses."""

import io
import json
from typing import Any

import pytest

from kubesim.api.http_requests import body_of
from kubesim.api.wire import Request

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


def config_map(name: str, **data: str) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}


def test_http_methods_create_get_update_and_delete_an_object(served: Any) -> None:
    async def test(http: Any) -> None:
        code, made = await http.call("POST", CONFIG_MAPS, config_map("a", x="1"))
        assert (code, made["data"], made["kind"]) == (201, {"x": "1"}, "ConfigMap")
        headers = {"Content-Type": "application/merge-patch+json"}
        code, made = await http.call("PATCH", f"{CONFIG_MAPS}/a", data=b'{"data":{"y":"2"}}', headers=headers)
        assert (code, made["data"]) == (200, {"x": "1", "y": "2"})
        code, made = await http.call("PUT", f"{CONFIG_MAPS}/a", config_map("a", z="3"))
        assert (code, made["data"]) == (200, {"z": "3"})
        code, status = await http.call("DELETE", f"{CONFIG_MAPS}/a")
        assert (code, status["status"], status["details"]["name"]) == (200, "Success", "a")
        code, status = await http.call("GET", f"{CONFIG_MAPS}/a")
        assert (code, status["reason"], status["message"]) == (404, "NotFound", 'configmaps "a" not found')

    served(test)


def test_list_items_omit_kind_and_api_version(served: Any) -> None:
    async def test(http: Any) -> None:
        await http.call("POST", CONFIG_MAPS, config_map("a"))
        found = await http.get(CONFIG_MAPS)
        assert (found["kind"], found["apiVersion"]) == ("ConfigMapList", "v1")
        assert int(found["metadata"]["resourceVersion"]) > 0
        assert all("kind" not in item and "apiVersion" not in item for item in found["items"])

    served(test)


def test_a_paginated_list_has_a_continue_token(served: Any) -> None:
    async def test(http: Any) -> None:
        for name in "abc":
            await http.call("POST", CONFIG_MAPS, config_map(name))
        first = await http.get(f"{CONFIG_MAPS}?limit=2")
        assert first["metadata"]["remainingItemCount"] == 1
        rest = await http.get(f"{CONFIG_MAPS}?limit=2&continue={first['metadata']['continue']}")
        assert [item["metadata"]["name"] for item in first["items"] + rest["items"]] == ["a", "b", "c"]

    served(test)


def test_yaml_is_read_and_dates_stay_text(served: Any) -> None:
    async def test(http: Any) -> None:
        text = "kind: ConfigMap\napiVersion: v1\nmetadata: {name: dated, annotations: {day: 2024-01-01}}\n"
        code, made = await http.call("POST", CONFIG_MAPS, data=text, headers={"Content-Type": "application/yaml"})
        assert (code, made["metadata"]["annotations"]) == (201, {"day": "2024-01-01"})

    served(test)


@pytest.mark.parametrize(
    ("content_type", "body", "code"),
    [
        ("application/json", b"{", 400),
        ("application/json", b"[" * 10_000, 400),
        ("application/json", b'"text"', 400),
        ("application/json", b"", 400),
        ("application/yaml", b"a: [", 400),
        ("application/yaml", b"[" * 10_000, 400),
        ("application/yaml", b"a: &x [1]\nb: *x", 400),
        ("text/csv", b"a,b", 415),
        ("application/vnd.kubernetes.protobuf", b"nonsense", 400),
        ("application/vnd.kubernetes.protobuf", b"k8s\x00\xff\xff\xff", 400),
        ("application/json", b'{"a":"' + b"x" * (3 << 20) + b'"}', 413),
    ],
)
def test_a_bad_body_is_refused_and_nothing_stored(served: Any, content_type: str, body: bytes, code: int) -> None:
    async def test(http: Any) -> None:
        before = (await http.get(CONFIG_MAPS))["metadata"]["resourceVersion"]
        got, status = await http.call(
            "POST", CONFIG_MAPS, data=io.BytesIO(body), headers={"Content-Type": content_type}
        )
        assert (got, status["kind"], status["code"]) == (code, "Status", code)
        assert (await http.get(CONFIG_MAPS))["metadata"]["resourceVersion"] == before

    served(test)


def test_unknown_fields_are_warned_about_or_refused(served: Any) -> None:
    async def test(http: Any) -> None:
        body = {**config_map("a"), "dta": {}}
        async with http.session.post(http.base + CONFIG_MAPS + "?fieldValidation=Warn", json=body) as response:
            assert (response.status, response.headers["Warning"]) == (201, '299 - "unknown field \\"dta\\""')
        body["metadata"] = {"name": "b"}
        code, status = await http.call("POST", CONFIG_MAPS + "?fieldValidation=Strict", body)
        assert (code, 'unknown field "dta"' in status["message"]) == (400, True)
        code, status = await http.call("POST", CONFIG_MAPS + "?fieldValidation=Perhaps", body)
        assert code == 422

    served(test)


def test_strict_validation_rejects_a_duplicate_field(served: Any) -> None:
    async def test(http: Any) -> None:
        path, json = CONFIG_MAPS + "?fieldValidation=Strict", {"Content-Type": "application/json"}
        yaml = {"Content-Type": "application/apply-patch+yaml"}
        body = b'{"metadata": {"name": "a"}, "dta": {}, "data": {"k": "1", "k": "2"}}'
        code, status = await http.call("POST", path, data=io.BytesIO(body), headers=json)
        assert (code, status["message"].partition("strict ")[2]) == (
            400, 'decoding error: unknown field "dta", duplicate field "data.k"'
        )  # fmt: skip
        body = b"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\ndata:\n  k: '1'\n  k: '2'\n"
        path = f"{CONFIG_MAPS}/a?fieldValidation=Strict&fieldManager=me"
        code, status = await http.call("PATCH", path, data=io.BytesIO(body), headers=yaml)
        assert (code, status["message"].endswith('line 7: key "k" already set in map')) == (400, True)

    served(test)


@pytest.mark.parametrize(
    ("path", "is_known_version"),
    [
        ("/nosuch", False),
        ("/api/v2/pods", False),
        ("/apis/example.com/v1/vases", False),
        ("/apis/apps/v1/nosuch", True),
        ("/api/v1/pods/name-without-namespace", True),
    ],
)
def test_an_unknown_path_is_not_found(served: Any, path: str, is_known_version: bool) -> None:
    """Under a served version the response is a Status. Anywhere else it is a plain 404 page."""

    async def test(http: Any) -> None:
        code, answer = await http.call("GET", path)
        message = answer["message"] if is_known_version else answer
        words = "the server could not find the requested resource" if is_known_version else "404 page not found\n"
        assert (code, message) == (404, words)

    served(test)


def test_a_review_cannot_be_returned_as_a_table(served: Any) -> None:
    async def test(http: Any) -> None:
        path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
        body = {"spec": {"nonResourceAttributes": {"path": "/", "verb": "get"}}}
        accept = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}
        code, _ = await http.call("POST", path, body, headers=accept)
        assert code == 406
        code, answer = await http.call("POST", path, body, headers={"Accept": f"{accept['Accept']},application/json"})
        assert (code, answer["kind"]) == (201, "SelfSubjectAccessReview")

    served(test)


def test_large_responses_are_gzipped_if_the_client_accepts_it(served: Any) -> None:
    """The threshold is 128 KiB."""

    async def test(http: Any) -> None:
        await http.call("POST", CONFIG_MAPS, config_map("big", text="x" * 200_000))
        headers = {"Accept-Encoding": "gzip"}
        async with http.session.get(http.base + CONFIG_MAPS, headers=headers) as response:
            assert response.headers["Content-Encoding"] == "gzip"
            assert len((await response.json())["items"][0]["data"]["text"]) == 200_000
        async with http.session.get(http.base + CONFIG_MAPS, headers={"Accept-Encoding": ""}) as response:
            assert "Content-Encoding" not in response.headers

    served(test)


def test_an_anonymous_user_can_read_only_public_paths(served: Any) -> None:
    async def test(http: Any) -> None:
        nobody = {"Nobody": "1"}
        codes = {}
        for path in ("/healthz", "/version", "/api", "/metrics", CONFIG_MAPS, "/openapi/v3"):
            codes[path] = (await http.call("GET", path, headers=nobody))[0]
        assert codes == {"/healthz": 200, "/version": 200, "/api": 403, "/metrics": 403, CONFIG_MAPS: 403,
                         "/openapi/v3": 403}  # fmt: skip
        code, status = await http.call("GET", "/api", headers={"Authorization": "Bearer nonsense"})
        assert (code, status["reason"]) == (401, "Unauthorized")

    served(test)


def test_an_admin_can_impersonate_another_user(served: Any) -> None:
    async def test(http: Any) -> None:
        code, status = await http.call("GET", CONFIG_MAPS, headers={"Impersonate-User": "joe"})
        assert code == 403
        assert status["message"] == (
            'configmaps is forbidden: User "joe" cannot list resource "configmaps" in API group "" in the namespace '
            '"default"'
        )
        code, status = await http.call("GET", "/metrics", headers={"Impersonate-User": "joe"})
        assert (code, status["message"]) == (403, 'forbidden: User "joe" cannot get path "/metrics"')
        both = {"Impersonate-User": "ann", "Impersonate-Group": "system:masters"}
        assert (await http.call("GET", CONFIG_MAPS, headers=both))[0] == 200

    served(test)


def test_a_self_subject_access_review_is_answered_and_not_stored(served: Any) -> None:
    async def test(http: Any) -> None:
        path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
        body = {"spec": {"resourceAttributes": {"verb": "create", "resource": "pods", "namespace": "default"}}}
        code, answer = await http.call("POST", path, body)
        assert (code, answer["status"]) == (201, {"allowed": True})
        code, answer = await http.call("POST", path, body, headers={"Impersonate-User": "joe"})
        assert (code, answer["status"]) == (201, {"allowed": False})
        code, answer = await http.call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {})
        assert answer["status"]["userInfo"]["username"] == "kubernetes-admin"

    served(test)


def test_an_hpa_is_served_in_two_versions(served: Any) -> None:
    async def test(http: Any) -> None:
        path = "/apis/autoscaling/{}/namespaces/default/horizontalpodautoscalers"
        target = {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}
        spec = {"scaleTargetRef": target, "maxReplicas": 3, "targetCPUUtilizationPercentage": 70}
        code, made = await http.call("POST", path.format("v1"), {"metadata": {"name": "h"}, "spec": spec})
        assert (code, made["apiVersion"], made["spec"]["targetCPUUtilizationPercentage"]) == (201, "autoscaling/v1", 70)
        stored = await http.get(path.format("v2") + "/h")
        assert stored["spec"]["metrics"][0]["resource"]["target"] == {"type": "Utilization", "averageUtilization": 70}

    served(test)


def test_the_kubesim_cause_header_is_recorded_in_the_trace(served: Any) -> None:
    async def test(http: Any) -> None:
        headers = {"Kubesim-Cause": "4, a timer", "User-Agent": "teacher/1.0 (linux)"}
        _, made = await http.call("POST", CONFIG_MAPS, config_map("a"), headers=headers)
        origin = http.sim.trace.origins[int(made["metadata"]["resourceVersion"])]
        assert (origin.by, origin.causes) == ("teacher", (4, "a timer"))

    served(test)


TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
AUTOSCALERS = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers"
EVENTS = "/apis/events.k8s.io/v1/namespaces/default/events"
JSON_PATCH = {"Content-Type": "application/json-patch+json"}
MERGE_PATCH = {"Content-Type": "application/merge-patch+json"}


def test_unusual_urls_and_options_get_the_responses_of_a_real_server(served: Any) -> None:
    bob = {"Impersonate-User": "bob"}
    watched = "/api/v1/watch/namespaces/default/configmaps/a?timeoutSeconds=1"
    pod = "/api/v1/namespaces/default/pods/web"
    rows: list[tuple[str, str, dict[str, str], int, str]] = [
        ("GET", f"{CONFIG_MAPS}/a?dryRun=x&fieldValidation=x", {}, 200, "ConfigMap"),
        ("GET", f"{CONFIG_MAPS}/a?export=true", {}, 400, "no longer supported"),
        ("GET", f"{watched}&fieldSelector=metadata.name=b", {}, 400, "match requested name"),
        ("GET", f"{CONFIG_MAPS}?includeObject=x", {"Accept": TABLE}, 400, "Unable to convert to Table"),
        ("GET", f"{CONFIG_MAPS}?includeObject=None", {"Accept": TABLE}, 200, "'object': None"),
        ("GET", CONFIG_MAPS, {"Accept": TABLE.replace("v1", "v2")}, 406, "media types"),
        ("GET", "/api/v1/namespaces/default/status/x", {}, 404, "could not find"),
        ("GET", "/apis/example.com/v1/widgets", bob, 403, 'cannot list resource "widgets" in API group "example.com"'),
        ("GET", "/apis/example.com/v1/widgets", {}, 404, "404 page not found"),
        ("GET", f"{pod}/proxy", bob, 403, "pods/proxy"),
        ("GET", EVENTS, bob, 403, 'in API group "events.k8s.io"'),
        ("GET", f"{pod}/exec?dryRun=All", {}, 400, "dryRun is not supported"),
        ("GET", f"{EVENTS}?fieldSelector=involvedObject.name=a", {}, 400, "not supported: involvedObject.name"),
        ("GET", f"{EVENTS}?fieldSelector=reason=a%5C,b", {}, 200, "EventList"),
        ("GET", f"{EVENTS}?fieldSelector=foo", {}, 400, "invalid selector"),
        ("POST", f"{CONFIG_MAPS}?fieldValidation=x", {}, 422, 'Unsupported value: "x": supported values: "", "Ignore"'),
        ("DELETE", f"{CONFIG_MAPS}/a?dryRun=All", {"Content-Type": "text/plain"}, 200, "Success"),
        ("DELETE", f"{CONFIG_MAPS}/a?uid=other", {}, 409, "precondition"),
        ("DELETE", f"{CONFIG_MAPS}/a?dryRun=All&fieldValidation=x", {}, 200, "Success"),
        ("DELETE", watched, {}, 405, "does not allow"),
        ("DELETE", "/api/v1/configmaps", {}, 405, "does not allow"),
        ("POST", "/api/v1/configmaps", {}, 405, "does not allow"),
    ]

    async def test(http: Any) -> None:
        _, created = await http.call("POST", CONFIG_MAPS, config_map("a"))
        assert await http.get(f"{CONFIG_MAPS}/a?watch=1&timeoutSeconds=1") == created
        for method, path, headers, expected, words in rows:
            code, body = await http.call(method, path, headers=headers, allow_redirects=False)
            assert (code, words in str(body)) == (expected, True), (method, path, body)

    served(test)


def test_custom_resources_keep_their_kind_in_lists_and_their_warning_in_errors(served: Any) -> None:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    columns = [{"name": "Host", "type": "string", "jsonPath": ".hosts[*]"}]
    version = {"name": "v1", "served": True, "storage": True, "schema": schema, "additionalPrinterColumns": columns}
    version |= {"deprecated": True, "deprecationWarning": 'use "v2"'}
    spec = {"group": "a.io", "scope": "Cluster", "names": {"plural": "sites", "kind": "Site"}, "versions": [version]}
    sites = "/apis/a.io/v1/sites"

    async def test(http: Any) -> None:
        definition = {"metadata": {"name": "sites.a.io"}, "spec": spec}
        await http.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
        while (await http.call("GET", sites))[0] == 404:
            pass
        for name, hosts in (("a", ["x", "y"]), ("b", [None])):
            site = {"apiVersion": "a.io/v1", "kind": "Site", "metadata": {"name": name}, "hosts": hosts}
            await http.call("POST", sites, site)
        for method, path, body, words in (
            ("POST", sites, {"metadata": {"name": "c"}}, "Object 'Kind' is missing"),
            ("PUT", f"{sites}/a", {"kind": "Site"}, "the API version in the data () does not match"),
            ("PATCH", f"{sites}/a", {}, "application/merge-patch+json, application/apply-patch+yaml"),
        ):
            assert words in (await http.call(method, path, body))[1]["message"]
        resource = http.server.catalogue.find("a.io/v1", "sites")
        sent, _ = body_of(Request("create", resource, body={"metadata": {"name": "c"}}))
        assert (await http.call("POST", f"{sites}?dryRun=All", json.loads(sent or "")))[0] == 201
        assert (await http.get(sites))["metadata"]["continue"] == ""
        assert (await http.get(sites))["items"][0] == await http.get(f"{sites}/a")
        assert (await http.get(sites, Accept="application/yaml")).count("kind: Site\n") == 2
        assert [row["cells"][1] for row in (await http.get(sites, Accept=TABLE))["rows"]] == ["x", "<no value>"]
        for suffix in ("/absent", "?watch=1"):
            async with http.session.get(http.base + sites + suffix) as response:
                assert response.headers["Warning"] == r'299 - "use \"v2\""'

    served(test)


def test_an_autoscaler_is_validated_and_patched_in_the_requested_version(served: Any) -> None:
    spec = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 3}
    target = "targetCPUUtilizationPercentage"
    web = f"{AUTOSCALERS}/web"

    async def test(http: Any) -> None:
        body = {"metadata": {"name": "web"}, "spec": {**spec, "metrics": []}}
        code, status = await http.call("POST", f"{AUTOSCALERS}?fieldValidation=Strict", body)
        assert (code, 'unknown field "spec.metrics"' in str(status)) == (400, True)
        assert (await http.call("POST", AUTOSCALERS, {**body, "apiVersion": "autoscaling/v2"}))[0] == 400
        async with http.session.post(http.base + AUTOSCALERS, json=body) as response:
            assert "spec.metrics" in response.headers["Warning"]
        patch = [{"op": "replace", "path": f"/spec/{target}", "value": 9}]
        assert (await http.call("PATCH", web, patch, headers=JSON_PATCH))[1]["spec"][target] == 9
        patch = [{"op": "replace", "path": "/spec", "value": {**spec, target: 33}}]
        assert (await http.call("PATCH", web, patch, headers=JSON_PATCH))[1]["spec"][target] == 33
        assert (await http.call("PATCH", web, {"spec": {target: None}}, headers=MERGE_PATCH))[1]["spec"][target] == 80
        newer = {"apiVersion": "autoscaling/v1", "kind": "HorizontalPodAutoscaler", "spec": {"behavior": {}}}
        for query, headers, expected, words in (
            ("fieldValidation=Strict", MERGE_PATCH, 422, "strict decoding error: unknown field"),
            ("fieldManager=a", {"Content-Type": "application/apply-patch+yaml"}, 500, "not declared in schema"),
            ("", MERGE_PATCH, 200, "spec.behavior"),
        ):
            async with http.session.patch(f"{http.base}{web}?{query}", json=newer, headers=headers) as response:
                assert response.status == expected
                assert words in response.headers.get("Warning", await response.text())
        assert "behavior" not in (await http.get(web.replace("v1", "v2")))["spec"]
        status = {"currentReplicas": 1, "desiredReplicas": 2, "currentCPUUtilizationPercentage": 3}
        await http.call("PATCH", f"{web}/status", {"status": status}, headers=MERGE_PATCH)
        assert (await http.get(web))["status"] == status

    served(test)


def test_selectors_and_json_patches_use_the_field_names_of_the_events_group(served: Any) -> None:
    async def test(http: Any) -> None:
        involved = {"namespace": "default", "name": "regarding"}
        event = {"metadata": {"name": "a"}, "involvedObject": involved, "message": "hello"}
        await http.call("POST", "/api/v1/namespaces/default/events", event)
        assert (await http.get(f"{EVENTS}?fieldSelector=regarding.name=regarding"))["items"]
        patch = [{"op": "test", "path": "/note", "value": "hello"}]
        assert (await http.call("PATCH", f"{EVENTS}/a", patch, headers=JSON_PATCH))[0] == 200

    served(test)


def test_only_a_core_event_has_empty_reporter_fields(served: Any) -> None:
    async def test(http: Any) -> None:
        _, core = await http.call("POST", "/api/v1/namespaces/default/events", {"metadata": {"name": "a"}})
        assert core["reportingInstance"] == ""
        assert not {"reportingController", "reportingInstance"} & set(await http.get(f"{EVENTS}/a"))

    served(test)
