"""From requests to paths, queries and bodies, as client-go writes them, and from responses to objects."""

from typing import Any

import pytest

from kubesim.api import json_codec
from kubesim.api.errors import BadRequestError
from kubesim.api.extension import custom_metric_of, external_metric
from kubesim.api.http_answers import response_of
from kubesim.api.http_requests import http_request, session_query
from kubesim.api.resources import DEPLOYMENTS, LEASES, NODES, PODS
from kubesim.api.wire import MERGE_PATCH, Options, Request
from kubesim.apiserver.http.api import command_of
from kubesim.sim.causes import UserCommand


@pytest.mark.parametrize(
    ("request_", "line"),
    [
        (Request("get", NODES, name="node-1"), "GET /api/v1/nodes/node-1"),
        (Request("list", PODS), "GET /api/v1/pods"),
        (Request("list", PODS, "default"), "GET /api/v1/namespaces/default/pods"),
        (Request("create", PODS, "a", "p", "binding", {}), "POST /api/v1/namespaces/a/pods/p/binding"),
        (Request("update", LEASES, "a", "l", body={}), "PUT /apis/coordination.k8s.io/v1/namespaces/a/leases/l"),
        (Request("patch", DEPLOYMENTS, "a", "d", "scale"), "PATCH /apis/apps/v1/namespaces/a/deployments/d/scale"),
        (Request("delete", NODES, name="a/b"), "DELETE /api/v1/nodes/a%2Fb"),
        (Request("deletecollection", PODS, "a"), "DELETE /api/v1/namespaces/a/pods"),
        (Request("get", NODES, name="system:node:x"), "GET /api/v1/nodes/system:node:x"),
    ],
)
def test_a_request_has_its_method_and_path(request_: Request, line: str) -> None:
    http = http_request(request_)
    assert f"{http.method} {http.path}" == line


def test_each_verb_sends_its_own_options() -> None:
    options = Options(
        label_selector="a=b", field_selector="c=d", limit=5, continue_="x", resource_version="7",
        resource_version_match="Exact", timeout_seconds=9, allow_watch_bookmarks=True, send_initial_events=True,
        dry_run=True, field_manager="me", field_validation="Strict", force=True,
    )  # fmt: skip
    queries = {
        verb: dict(http_request(Request(verb, PODS, "a", "p", options=options)).query)
        for verb in ("get", "watch", "patch")
    }
    assert queries == {
        "get": {},
        "watch": {
            "watch": "true", "labelSelector": "a=b", "fieldSelector": "c=d", "resourceVersion": "7",
            "resourceVersionMatch": "Exact", "continue": "x", "limit": "5", "timeoutSeconds": "9",
            "allowWatchBookmarks": "true", "sendInitialEvents": "true",
        },
        "patch": {"dryRun": "All", "fieldManager": "me", "fieldValidation": "Strict", "force": "true"},
    }  # fmt: skip
    deleted = http_request(Request("delete", PODS, "a", "p", body={"gracePeriodSeconds": 0}, options=options))
    assert json_codec.loads(deleted.body or b"") == {"gracePeriodSeconds": 0, "dryRun": ["All"]}


def test_a_patch_sends_its_type_as_the_content_type() -> None:
    request = Request("patch", PODS, "a", "p", body={}, patch_type=MERGE_PATCH, user_agent="me", causes=(7, "timer x"))
    assert http_request(request).headers == {
        "Accept": "application/json",
        "User-Agent": "me",
        "Kubesim-Cause": "7,timer x",
        "Content-Type": "application/merge-patch+json",
    }


def test_the_server_reads_the_kubectl_command_that_a_request_names() -> None:
    command = UserCommand("kubectl delete", "1")
    assert command_of(http_request(Request("delete", PODS, "a", "p", command=command)).headers) == command


def test_a_list_option_of_a_session_becomes_repeated_query_parameters() -> None:
    options: dict[str, Any] = {"command": ["ls", "-l"], "stdout": True, "tailLines": 3, "container": None}
    assert session_query(options) == [("command", "ls"), ("command", "-l"), ("stdout", "true"), ("tailLines", "3")]


@pytest.mark.parametrize("verb", ["get", "update", "patch", "delete"])
def test_a_request_with_an_empty_name_is_not_sent_to_the_whole_collection(verb: str) -> None:
    with pytest.raises(BadRequestError, match="resource name may not be empty"):
        http_request(Request(verb, PODS, "a", ""))


@pytest.mark.parametrize(
    "request_", [Request("get", custom_metric_of(PODS), "a", "*", "qps"), Request("list", external_metric("qps"), "a")]
)
def test_the_values_of_a_metric_are_a_list_of_items_without_metadata(request_: Request) -> None:
    body = json_codec.dumps({"kind": request_.resource.kind, "metadata": {}, "items": [{"value": "5"}]})
    assert [item.object["value"] for item in response_of(request_, 200, body).items] == ["5"]


@pytest.mark.parametrize("kind", ["Order", "Status"])
def test_a_named_object_is_neither_a_list_nor_a_status(kind: str) -> None:
    body = json_codec.dumps({"kind": kind, "metadata": {"name": "p"}, "items": []})
    assert response_of(Request("get", PODS, "a", "p"), 200, body).stored is not None
