"""webhook: what it admits, refuses and changes."""

import base64
import json
from typing import Any

import pytest

from kubesim.api.errors import ApiError

pytestmark = pytest.mark.cluster(nodes=1, behavior="plausible")
MARK = "webhook-e2e-test"


def review(obj: dict[str, Any], operation: str = "CREATE") -> dict[str, Any]:
    request = {"uid": "u-1", "operation": operation, "object": obj, "oldObject": obj}
    return {"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "request": request}


@pytest.mark.parametrize(
    ("path", "obj", "said"),
    [
        ("/always-deny", {}, {"message": "this webhook denies all requests"}),
        (
            "/configmaps",
            {"data": {MARK: "webhook-disallow"}},
            {"reason": "the configmap contains unwanted key and value"},
        ),
        (
            "/pods",
            {"metadata": {"labels": {MARK: "webhook-disallow"}}},
            {"message": "the pod contains unwanted label;"},
        ),
        ("/crd", {"metadata": {"labels": {MARK: "webhook-disallow"}}}, {"message": "the crd contains unwanted label"}),
    ],
)
async def test_the_webhook_denies_marked_objects(
    agnhost: Any, path: str, obj: dict[str, Any], said: dict[str, str]
) -> None:
    await agnhost.start("hook", "webhook", "--port=8444", "-v=4")
    answer = json.loads((await agnhost.get("hook", path, 8444, review(obj)))[1])
    assert (answer["apiVersion"], answer["response"]["uid"]) == ("admission.k8s.io/v1", "u-1")
    assert answer["response"]["allowed"] is False
    assert answer["response"]["status"].items() >= said.items()


async def test_the_webhook_mutates_objects_with_a_json_patch(agnhost: Any) -> None:
    await agnhost.start("hook", "webhook")
    answer = json.loads((await agnhost.get("hook", "/add-label", 443, review({"metadata": {"labels": {"a": "b"}}})))[1])
    assert json.loads(base64.b64decode(answer["response"]["patch"])) == [
        {"op": "add", "path": "/metadata/labels/added-label", "value": "yes"}
    ]


async def test_the_apiserver_calls_the_webhook_through_its_service(agnhost: Any) -> None:
    await agnhost.start("hook", "webhook", "--port=8444")
    client = {"service": {"name": "hook", "namespace": "default", "path": "/configmaps"}, "caBundle": "Q0E="}
    hook = {
        "name": "deny.example.com", "clientConfig": client, "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]}],
    }  # fmt: skip
    configuration = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
                     "metadata": {"name": "deny"}, "webhooks": [hook]}  # fmt: skip
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "hook"},
               "spec": {"selector": {"app": "hook"}, "ports": [{"port": 443, "targetPort": 8444}]}}  # fmt: skip
    await agnhost.cluster.apply(service)
    await agnhost.cluster.run_for(5)
    await agnhost.cluster.apply(configuration)
    config_map = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "a"},
        "data": {MARK: "webhook-disallow"},
    }
    with pytest.raises(ApiError) as error:
        await agnhost.cluster.apply(config_map)
    words = "the configmap contains unwanted key and value"
    assert error.value.message == f'admission webhook "deny.example.com" denied the request: {words}'
    client["caBundle"] = ""
    await agnhost.cluster.apply(configuration)
    with pytest.raises(ApiError) as error:
        await agnhost.cluster.apply(config_map)
    assert error.value.message.endswith("x509: certificate signed by unknown authority")
