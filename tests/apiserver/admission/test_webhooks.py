"""Admission webhooks, in virtual time: an endpoint of the simulated network answers for each."""

import asyncio
import base64
import ssl
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from kubesim.api import json_codec
from kubesim.api.certificates import make_certificate
from kubesim.api.errors import ApiError, BadRequestError, InternalError, InvalidError, TooManyRequestsError
from kubesim.api.resources import (
    BY_KIND,
    CONFIG_MAPS,
    CUSTOM_RESOURCE_DEFINITIONS,
    DEPLOYMENTS,
    HORIZONTAL_POD_AUTOSCALERS,
    MUTATING_WEBHOOKS,
    NAMESPACES,
    PODS,
    SERVICES,
    VALIDATING_WEBHOOKS,
)
from kubesim.api.stored import Object
from kubesim.api.wire import Request
from kubesim.apiserver.admission.webhook_call import decode_json
from kubesim.apiserver.admission.webhook_errors import SUCCESS_CODES, CallError, status_message
from kubesim.apiserver.admission.webhook_https import _post, _tls_context
from kubesim.sim import Simulation
from kubesim.sim.wall_timers import wall_time

RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["configmaps"]}
Answer = Callable[[Object], Object | Awaitable[Object]]


def listen(sim: Simulation, name: str, answer: Answer) -> list[Object]:
    """Makes a webhook answer at `https://NAME/`; the requests that it gets."""
    heard: list[Object] = []

    async def handle(review: Object) -> Object:
        heard.append(review["request"])
        response = answer(review["request"])
        if isinstance(response, Awaitable):
            response = await response
        response = {"uid": review["request"]["uid"], "allowed": True, **response}
        return {"kind": "AdmissionReview", "apiVersion": review["apiVersion"], "response": response}

    sim.network.attach(f"webhook/{name}", "elsewhere", handle)
    return heard


def patch(*operations: Object) -> Object:
    return {"patchType": "JSONPatch", "patch": base64.b64encode(json_codec.dumps(operations)).decode()}


def hook(name: str, **more: Any) -> Object:
    config = {"url": f"https://{name}/check"}
    return {"name": name, "rules": [RULE], "clientConfig": config, "sideEffects": "None",
            "admissionReviewVersions": ["v1"], **more}  # fmt: skip


async def configure(api: Any, resource: Any, *hooks: Object, name: str = "c") -> None:
    await api.create(resource, {"metadata": {"name": name}, "webhooks": list(hooks)})


async def refusal(call: Any) -> ApiError:
    with pytest.raises(ApiError) as caught:
        await call
    return caught.value


def config(name: str = "x", **data: str) -> Object:
    return {"metadata": {"name": name}, "data": data}


async def test_a_denial_has_the_code_reason_and_message_of_the_webhook(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        denial = {"allowed": False, "status": {"message": "not today", "code": 418}}
        heard = listen(sim, "a.b.c", lambda request: denial if request["name"] == "bad" else {})
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c"))
        error = await refusal(api.create(CONFIG_MAPS, config("bad")))
        assert (str(error), error.code) == ('admission webhook "a.b.c" denied the request: not today', 418)
        await api.create(CONFIG_MAPS, {"metadata": {"name": "good"}})
        assert heard[-1]["object"]["metadata"]["uid"]  # It sees what will be stored.
        await api.patch(CONFIG_MAPS, "good", {"data": {"k": "v"}})
        assert (heard[-1]["operation"], "data" in heard[-1]["oldObject"]) == ("UPDATE", False)
        await api.delete(CONFIG_MAPS, "good")
        assert (heard[-1]["operation"], heard[-1]["object"]) == ("DELETE", None)


async def test_a_denial_has_the_error_class_of_its_code(sim: Simulation, boot: Any) -> None:
    """`kubectl drain` retries an eviction that a webhook denies with 429."""
    async with boot(sim) as api:
        listen(sim, "a.b.c", lambda _request: {"allowed": False, "status": {"code": 429}})
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c"))
        with pytest.raises(TooManyRequestsError):
            await api.create(CONFIG_MAPS, config())


async def test_a_mutating_webhook_changes_creates_and_updates(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        operations = patch({"op": "add", "path": "/metadata/labels", "value": {"seen": "yes"}})
        heard = listen(sim, "a.b.c", lambda _request: {**operations, "warnings": ["labelled"]})
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c"))
        made = await api.call("create", CONFIG_MAPS, "", config(k="1"))
        assert made.stored.object["metadata"]["labels"] == {"seen": "yes"}
        assert made.warnings == ("labelled",)
        changed = await api.patch(CONFIG_MAPS, "x", {"data": {"k": "2"}, "metadata": {"labels": None}})
        assert changed.object["metadata"]["labels"] == {"seen": "yes"}
        assert changed.object["data"] == {"k": "2"}
        assert len(heard) == 2


async def test_a_webhook_is_called_again_after_a_write_conflict(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config(k="1"))

        async def think(request: Object) -> Object:
            await asyncio.sleep(2)
            return patch({"op": "add", "path": "/data/seen", "value": request["object"]["data"]["k"]})

        heard = listen(sim, "a.b.c", think)
        rule = {**RULE, "operations": ["UPDATE"]}
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c", rules=[rule]))
        slow = asyncio.create_task(api.patch(CONFIG_MAPS, "x", {"data": {"slow": "yes"}}))
        await asyncio.sleep(1)
        quick = asyncio.create_task(api.patch(CONFIG_MAPS, "x", {"data": {"k": "2"}}))
        await slow
        await quick
        data = (await api.get(CONFIG_MAPS, "x")).object["data"]
        assert data == {"k": "2", "slow": "yes", "seen": "2"}
        assert len(heard) == 3


async def test_a_webhook_that_hangs_fails_after_its_timeout(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:

        async def hang(_request: Object) -> Object:
            await asyncio.sleep(100)
            return {}

        listen(sim, "a.b.c", hang)
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c", timeoutSeconds=3))
        before = sim.clock.now()
        error = await refusal(api.create(CONFIG_MAPS, config()))
        assert sim.clock.now() - before == 3
        assert isinstance(error, InternalError)
        why = 'failed to call webhook: Post "https://a.b.c/check?timeout=3s": context deadline exceeded'
        assert error.message == f'Internal error occurred: failed calling webhook "a.b.c": {why}'
        await api.delete(VALIDATING_WEBHOOKS, "c")
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c", timeoutSeconds=3, failurePolicy="Ignore"))
        await api.create(CONFIG_MAPS, config())


async def test_a_webhook_with_a_missing_service_or_no_endpoints_fails_the_request(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        service = {"service": {"name": "guard", "namespace": "default"}}
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c", clientConfig=service))
        error = await refusal(api.create(CONFIG_MAPS, config()))
        called = 'failed calling webhook "a.b.c": failed to call webhook: '
        post = 'Post "https://guard.default.svc:443/?timeout=10s": service "guard" not found'
        assert error.message == f"Internal error occurred: {called}{post}"
        await api.create(SERVICES, {"metadata": {"name": "guard"}, "spec": {"ports": [{"port": 443}]}})
        error = await refusal(api.create(CONFIG_MAPS, config()))
        assert error.message.endswith('no endpoints available for service "guard"')
        await api.patch(SERVICES, "guard", {"spec": {"ports": [{"port": 8443}]}})
        error = await refusal(api.create(CONFIG_MAPS, config()))
        assert error.message.endswith('no service port 443 found for service "guard"')
        listen(sim, "guard.default.svc", lambda _request: {})
        await api.create(CONFIG_MAPS, config())


async def test_reinvocation_if_needed_calls_a_webhook_again(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        first = listen(sim, "first.b.c", lambda _request: {})
        second = listen(sim, "second.b.c", lambda _request: patch({"op": "add", "path": "/data/late", "value": "1"}))
        hooks = hook("first.b.c", reinvocationPolicy="IfNeeded"), hook("second.b.c")
        await configure(api, MUTATING_WEBHOOKS, *hooks)
        await api.create(CONFIG_MAPS, config(k="v"))
        assert [request["object"]["data"] for request in first] == [{"k": "v"}, {"k": "v", "late": "1"}]
        assert len(second) == 1


async def test_match_conditions_skip_a_webhook_and_a_dry_run_is_passed_to_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        heard = listen(sim, "a.b.c", lambda _request: {})
        condition = {"name": "only", "expression": "object.metadata.name == 'asked'"}
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c", matchConditions=[condition]))
        await api.create(CONFIG_MAPS, config("other"))
        await api.create(CONFIG_MAPS, config("asked"), dry_run=True)
        assert [request["dryRun"] for request in heard] == [True]


INVALID: list[tuple[Object, str]] = [
    ({"name": "short"}, 'webhooks[0].name: Invalid value: "short": should be a domain with at least three segments'),
    ({"sideEffects": None}, "webhooks[0].sideEffects: Required value: must specify one of None, NoneOnDryRun"),
    ({"sideEffects": "Some"}, 'Unsupported value: "Some": supported values: "None", "NoneOnDryRun"'),
    ({"admissionReviewVersions": []}, "admissionReviewVersions: Required value: must specify one of v1, v1beta1"),
    ({"timeoutSeconds": 31}, "Invalid value: 31: the timeout value must be between 1 and 30 seconds"),
    ({"failurePolicy": ""}, 'failurePolicy: Unsupported value: ""'),
    ({"clientConfig": {"url": "https://a.b:port"}}, 'invalid port ":port" after host'),
    ({"matchPolicy": ""}, 'matchPolicy: Unsupported value: ""'),
    ({"rules": [{**RULE, "scope": ""}]}, 'scope: Unsupported value: ""'),
    ({"clientConfig": {"url": "https://{host}"}}, 'invalid character "{" in host name'),
    ({"clientConfig": {"service": {"name": "a"}}}, "service.name: Required value"),
    ({"clientConfig": {"service": {"name": "a", "namespace": "b", "path": "/a//b"}}}, "segment[1] may not be empty"),
    ({"admissionReviewVersions": ["v1", "v1"]}, '[1]: Invalid value: "v1": duplicate version'),
    ({"clientConfig": {}}, "clientConfig: Required value: exactly one of url or service is required"),
    (
        {"clientConfig": {"url": "http://a.b"}},
        "clientConfig.url: Invalid value: \"http\": 'https' is the only allowed URL scheme; desired format: "
        "https://host[/path]",
    ),
    (
        {"rules": [{**RULE, "resources": ["*", "pods"]}]},
        "if '*' is present, must not specify other resources without subresources",
    ),
]


@pytest.mark.parametrize(("change", "text"), INVALID, ids=[text[:40] for _, text in INVALID])
async def test_an_invalid_webhook_configuration_is_rejected(
    sim: Simulation, boot: Any, change: Object, text: str
) -> None:
    async with boot(sim) as api:
        made = {name: value for name, value in {**hook("a.b.c"), **change}.items() if value is not None}
        error = await refusal(configure(api, VALIDATING_WEBHOOKS, made))
        assert not isinstance(error, BadRequestError)
        assert text in error.message


async def test_a_webhook_can_deny_attach(sim: Simulation, boot: Any) -> None:
    """For exec and attach, the operation is CONNECT and the object holds the client's options."""
    async with boot(sim) as api:
        heard = listen(sim, "a.b.c", lambda _: {"allowed": False, "status": {"message": "hands off"}})
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CONNECT"], "resources": ["pods/attach"]}
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c", rules=[rule]))
        await api.pod()
        request = Request("create", PODS, "default", "web", "attach", {"stdin": True}, credential=api.credential)
        error = await refusal(api.server.connect(request))
        assert str(error) == 'admission webhook "a.b.c" denied the request: hands off'
        assert (heard[0]["operation"], heard[0]["kind"]["kind"]) == ("CONNECT", "PodAttachOptions")


async def test_what_a_webhook_adds_to_a_custom_object_is_pruned_and_validated(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        schema = {"type": "object", "properties": {"known": {"type": "string"}}}
        version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
        names = {"plural": "vases", "kind": "Vase"}
        spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
        definition = {"metadata": {"name": "vases.example.com"}, "spec": spec}
        await api.create(CUSTOM_RESOURCE_DEFINITIONS, definition, namespace="")
        await asyncio.sleep(0.01)
        additions = [{"op": "add", "path": f"/{name}", "value": "x"} for name in ("known", "unknown")]
        listen(sim, "a.b.c", lambda _: patch(*additions))
        rule = {"apiGroups": ["example.com"], "apiVersions": ["v1"], "operations": ["*"], "resources": ["vases"]}
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c", rules=[rule]))
        made = await api.create(api.server.catalogue.find("example.com/v1", "vases"), {"metadata": {"name": "a"}})
        assert {name for name in made.object if name.endswith("known")} == {"known"}
        vases = api.server.catalogue.find("example.com/v1", "vases")
        for path, value, text in (
            ("/known", None, 'must be of type string: "null"'),
            ("/metadata/labels", {"a": 1}, "cannot unmarshal number"),
        ):
            additions[:] = [{"op": "add", "path": path, "value": value}]
            assert text in (await refusal(api.create(vases, {"metadata": {"name": "b"}}))).message


async def test_a_mutating_webhook_changes_the_options_of_exec(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        listen(sim, "a.b.c", lambda _: patch({"op": "add", "path": "/container", "value": "other"}))
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c", rules=[{**RULE, "resources": ["pods/exec"]}]))
        await api.pod()
        request = Request("create", PODS, "default", "web", "exec", {"command": ["ls"]}, credential=api.credential)
        assert str(await refusal(api.server.connect(request))) == "container other is not valid for pod web"


async def test_a_webhook_receives_an_eviction_once(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        heard = listen(sim, "a.b.c", lambda _: {})
        await api.pod()
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c", rules=[{**RULE, "resources": ["pods/*"]}]))
        await api.server.handle(
            Request(
                "create", PODS, "default", "web", "eviction", {"metadata": {"name": "web"}}, credential=api.credential
            )
        )
        assert [(each["operation"], each["kind"]["kind"]) for each in heard] == [("CREATE", "Eviction")]
        metadata = {"name": "web", "namespace": "default"}
        assert heard[0]["object"] == {"kind": "Eviction", "apiVersion": "policy/v1", "metadata": metadata}


async def test_a_mutating_webhook_changes_the_delete_options_of_an_eviction(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        operation = {"op": "add", "path": "/deleteOptions", "value": {"gracePeriodSeconds": 7}}
        listen(sim, "a.b.c", lambda _: patch(operation))
        await api.pod(node="n1")
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c", rules=[{**RULE, "resources": ["pods/eviction"]}]))
        await api.server.handle(
            Request(
                "create", PODS, "default", "web", "eviction", {"metadata": {"name": "web"}}, credential=api.credential
            )
        )
        assert api.server.latest(PODS, "web", "default").object["metadata"]["deletionGracePeriodSeconds"] == 7


def add(path: str, value: Any) -> Object:
    return patch({"op": "add", "path": path, "value": value})


async def test_an_unusable_response_fails_the_request_with_its_cause(sim: Simulation, boot: Any) -> None:
    rows: list[tuple[Object, str]] = [
        ({"allowed": "true"}, "AdmissionResponse.response.allowed of type bool"),
        ({"allowed": False, "status": "no"}, "AdmissionResponse.response.status of type v1.Status"),
        ({"patchType": "JSONPatch", "patch": "[{}]"}, "illegal base64 data at input byte 0"),
        ({"patchType": "JSONPatch", "patch": "e30="}, "cannot unmarshal object into Go value of type jsonpatch.Patch"),
        (add("/metadata/labels/a", "b"), 'add operation does not apply: doc is missing path: "/metadata/labels/a"'),
        (add("/metadata/labels", {"a": "b c"}), 'metadata.labels: Invalid value: "b c"'),
        ({"warnings": "careful"}, "response.warnings of type []string"),
        ({"status": {"code": "403"}}, "response.status.code of type int32"),
        ({"allowed": False, "uid": "other"}, "expected response.uid="),
        ({"allowed": False, "patchType": "JSONPatch"}, "returned response.patchType but not response.patch"),
        (patch({"op": "Add", "path": "/data/a", "value": "b"}), "Unexpected kind: Add"),
        (add("/metadata/managedFields/5", {}), "Unable to access invalid index: 5"),
        (add("/metadata/namespace", "other"), "does not match the namespace sent on the request"),
    ]
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config(row=""))
        listen(sim, "a.b.c", lambda request: rows[int(request["object"]["data"]["row"])][0])
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c"))
        for index, (_, text) in enumerate(rows):
            assert text in (await refusal(api.patch(CONFIG_MAPS, "x", {"data": {"row": str(index)}}))).message


async def test_validating_webhooks_run_in_parallel_and_may_not_return_a_patch(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        listen(sim, "slow.b.c", lambda _: asyncio.sleep(3, {"allowed": False}))
        listen(sim, "fast.b.c", lambda _: asyncio.sleep(2, add("/data", {})))
        await configure(api, VALIDATING_WEBHOOKS, hook("slow.b.c"), hook("fast.b.c"))
        before = sim.clock.now()
        error = await refusal(api.create(CONFIG_MAPS, config()))
        assert error.message.endswith("validating webhook may not return response.patch")
        assert sim.clock.now() - before == 3


async def test_a_webhook_is_matched_at_its_turn_and_not_reinvoked_for_its_own_patch(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        first = listen(sim, "first.b.c", lambda _: add("/data/a", "b"))
        second = listen(sim, "second.b.c", lambda _: {})
        unmatched = hook(
            "none.b.c",
            reinvocationPolicy="IfNeeded",
            matchConditions=[{"name": "a", "expression": "has(object.data.a)"}],
        )
        last = hook("second.b.c", matchConditions=[{"name": "a", "expression": "object.data.a == 'b'"}])
        await configure(api, MUTATING_WEBHOOKS, unmatched, hook("first.b.c", reinvocationPolicy="IfNeeded"), last)
        await api.create(CONFIG_MAPS, config(k="v"))
        assert len(first) == len(second) == 1


async def test_a_webhook_receives_the_options_of_the_operation_and_can_warn_on_delete(
    sim: Simulation, boot: Any
) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config())
        heard = listen(sim, "a.b.c", lambda _: {"warnings": ["careful"]})
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c"))
        await api.patch(CONFIG_MAPS, "x", {"data": {"k": "v"}})
        assert heard[-1]["options"]["kind"] == "UpdateOptions"
        response = await api.delete(CONFIG_MAPS, "x", {"dryRun": ["All"], "gracePeriodSeconds": 0})
        assert response.warnings == ("careful",)
        assert heard[-1]["dryRun"]
        assert heard[-1]["options"]["gracePeriodSeconds"] == 0
        await api.call("deletecollection", CONFIG_MAPS)
        assert "name" not in heard[-1]


def test_a_ca_bundle_without_a_certificate_is_a_call_error() -> None:
    with pytest.raises(CallError, match="unable to parse bytes as PEM block"):
        _tls_context("Cg==")


def test_an_http_error_has_the_message_of_client_go() -> None:
    assert 201 in SUCCESS_CODES
    assert status_message(403, b"denied\n") == "denied"
    assert status_message(503, b"") == "the server is currently unable to handle the request"
    assert status_message(500, b"it's bad").startswith("""an error on the server ("it's bad")""")


def test_a_serving_certificate_is_verified_as_in_go(tmp_path: Path) -> None:
    issued = datetime(2020, 1, 1, tzinfo=UTC)
    authority = make_certificate("s", "ca", now=issued, days=36500, is_authority=True)  # It has no key usage.
    serving = make_certificate("s", "localhost", ["127.0.0.1"], now=issued, days=36500, issuer=authority)
    (tmp_path / "tls.pem").write_text(serving.certificate + serving.key, encoding="ascii")
    server_context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server_context.load_cert_chain(tmp_path / "tls.pem")

    def handshake(bundle: str, host: str) -> None:
        to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
        context = _tls_context(base64.b64encode(bundle.encode()).decode())
        client = context.wrap_bio(to_client, to_server, server_hostname=host)
        for side in (client, server_context.wrap_bio(to_server, to_client, server_side=True)):
            with suppress(ssl.SSLWantReadError):
                side.do_handshake()
        client.do_handshake()

    handshake(authority.certificate, "127.0.0.1")
    handshake(serving.certificate, "127.0.0.1")
    with pytest.raises(ssl.SSLCertVerificationError, match="mismatch"):
        handshake(authority.certificate, "localhost")
    with pytest.raises(ssl.SSLCertVerificationError, match="issuer"):
        handshake(make_certificate("s", "other", now=issued, is_authority=True).certificate, "127.0.0.1")


def test_a_rejected_certificate_gives_the_error_of_go(monkeypatch: pytest.MonkeyPatch) -> None:
    def connect(_connection: object) -> None:
        error = ssl.SSLCertVerificationError()
        error.verify_message = "Hostname mismatch"
        raise error

    serving = make_certificate("s", "a.invalid", now=datetime(2020, 1, 1, tzinfo=UTC), days=36500)
    monkeypatch.setattr("http.client.HTTPSConnection.connect", connect)
    monkeypatch.setattr("ssl.get_server_certificate", lambda *_, **__: serving.certificate)
    with pytest.raises(CallError, match="x509: certificate relies on legacy Common Name field, use SANs instead"):
        _post("https://a.invalid/", b"", None, wall_time() + 300)


@pytest.mark.parametrize(
    ("body", "problem"),
    [(b"OK", "json: cannot unmarshal string into Go value of type struct"), (b"{'a': 1}", "invalid character '")],
)
def test_a_response_that_is_not_json_gives_the_error_of_go(body: bytes, problem: str) -> None:
    with pytest.raises(CallError, match=f"json parse error: {problem}"):
        decode_json(body)


def test_a_server_without_tls_gives_the_error_of_go(monkeypatch: pytest.MonkeyPatch) -> None:
    def connect(_connection: object) -> None:
        error = ssl.SSLError()
        error.reason = "WRONG_VERSION_NUMBER"
        raise error

    monkeypatch.setattr("http.client.HTTPSConnection.connect", connect)
    with pytest.raises(CallError, match="server gave HTTP response to HTTPS client"):
        _post("https://a.invalid/", b"", None, wall_time() + 300)


async def test_a_v1beta1_response_needs_no_kind_uid_or_patch_type(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        review = {"response": {"allowed": True, "patch": add("/data", {"a": "b"})["patch"]}}
        sim.network.attach("webhook/a.b.c", "elsewhere", lambda _: asyncio.sleep(0, review))
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c", admissionReviewVersions=["v1beta1"]))
        assert (await api.create(CONFIG_MAPS, config())).object["data"] == {"a": "b"}


async def test_a_webhook_for_scale_matches_and_patches_the_scale(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.deployment("web")
        await api.patch(DEPLOYMENTS, "web", {"metadata": {"labels": {"a": "b"}}})
        requests = listen(sim, "a.b.c", lambda _: add("/spec", {"replicas": 7}))
        rules = [{**RULE, "apiGroups": ["apps"], "resources": ["*/scale"]}]
        unmatched = hook("none.b.c", rules=rules, objectSelector={"matchLabels": {"a": "b"}})
        await configure(api, MUTATING_WEBHOOKS, unmatched, hook("a.b.c", rules=rules))
        await api.patch(DEPLOYMENTS, "web", {"spec": {"replicas": 1}}, subresource="scale")
        assert (await api.get(DEPLOYMENTS, "web")).object["spec"]["replicas"] == 7
        assert requests[0]["object"]["status"]["selector"]


async def test_a_rule_matches_an_equivalent_built_in_version(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        listen(sim, "a.b.c", lambda _: {"allowed": False})
        rules = [{**RULE, "apiGroups": ["autoscaling"], "resources": ["pods", "*"]}]
        await configure(
            api, MUTATING_WEBHOOKS, hook("none.b.c", rules=rules, matchPolicy="Exact"), hook("a.b.c", rules=rules)
        )
        error = await refusal(api.create(HORIZONTAL_POD_AUTOSCALERS, {"metadata": {"name": "x"}}))
        assert '"a.b.c" denied' in error.message


async def test_a_namespace_selector_applies_to_the_status_of_a_namespace(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        requests = listen(sim, "a.b.c", lambda _: {})
        rules = [{**RULE, "resources": ["namespaces/status"]}]
        selector = {"matchLabels": {"kubernetes.io/metadata.name": "default"}}
        await configure(api, VALIDATING_WEBHOOKS, hook("a.b.c", rules=rules, namespaceSelector=selector))
        for name in ("default", "kube-system"):
            await api.patch(NAMESPACES, name, {}, subresource="status")
        assert [each["name"] for each in requests] == ["default"]


async def test_a_name_that_is_reserved_for_static_manifests_is_rejected(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(InvalidError, match="reserved for static manifest-based configurations"):
            await api.create(VALIDATING_WEBHOOKS, {"metadata": {"name": "a.static.k8s.io"}})


async def test_a_rule_for_a_review_gets_a_warning_and_has_no_effect(sim: Simulation, boot: Any) -> None:
    rule = {"operations": ["*"], "apiGroups": ["authentication.k8s.io"], "apiVersions": ["*"]}
    hook = {
        "name": "reviews.example.com",
        "clientConfig": {"service": {"namespace": "default", "name": "missing"}},
        "rules": [{**rule, "resources": ["selfsubjectreviews"]}, {**rule, "resources": ["*"]}],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    async with boot(sim) as api:
        response = await api.call("create", VALIDATING_WEBHOOKS, "", {"metadata": {"name": "a"}, "webhooks": [hook]})
        assert response.warnings == (
            "webhooks[0].rules[0]: selfsubjectreviews.authentication.k8s.io is excluded from admission webhooks; "
            "this rule will have no effect",
        )
        review = await api.call("create", BY_KIND["authentication.k8s.io/v1", "SelfSubjectReview"], body={})
        assert review.status["status"]["userInfo"]["username"] == "kubernetes-admin"
