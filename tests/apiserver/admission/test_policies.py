"""Validating and mutating admission policies."""

import asyncio
from typing import Any

import pytest

from kubesim.api.errors import ApiError, ForbiddenError, InvalidError
from kubesim.api.resources import (
    BY_PLURAL,
    CONFIG_MAPS,
    CUSTOM_RESOURCE_DEFINITIONS,
    DEPLOYMENTS,
    MUTATING_POLICIES,
    MUTATING_POLICY_BINDINGS,
    MUTATING_WEBHOOKS,
    NAMESPACES,
    NODES,
    PODS,
    ROLE_BINDINGS,
    SERVICE_ACCOUNTS,
    SERVICES,
    VALIDATING_POLICIES,
    VALIDATING_POLICY_BINDINGS,
)
from kubesim.api.stored import Object
from kubesim.api.wire import BearerToken, Request
from kubesim.apiserver.http.api import to_storage_version
from kubesim.apiserver.kinds.admissionregistration.policy_binding import VALIDATING_POLICY_BINDING
from kubesim.sim import Simulation
from tests.apiserver.admission.test_webhooks import add, configure, hook, listen

DEPLOYMENT_RULE = {
    "apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
    "resources": ["deployments", "deployments/scale"],
}  # fmt: skip
MAP_RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["configmaps"]}


async def bind(api: Any, policy: str, actions: list[str] | None = None, **spec: Any) -> None:
    body = {"policyName": policy, "validationActions": actions or ["Deny"], **spec}
    await api.create(VALIDATING_POLICY_BINDINGS, {"metadata": {"name": f"{policy}-binding"}, "spec": body})


async def rule(api: Any, *validations: Object, rules: list[Object] | None = None, **spec: Any) -> None:
    match = {"resourceRules": rules or [MAP_RULE]}
    body = {"matchConstraints": match, "validations": list(validations), **spec}
    await api.create(VALIDATING_POLICIES, {"metadata": {"name": "p"}, "spec": body})


async def refusal(call: Any) -> ApiError:
    with pytest.raises(ApiError) as caught:
        await call
    return caught.value


def config(name: str, **data: str) -> Object:
    return {"metadata": {"name": name}, "data": data}


async def test_a_denial_names_policy_and_binding(sim: Simulation, boot: Any) -> None:
    """The reason is Invalid although the message says forbidden, and there is one cause without a field."""
    async with boot(sim) as api:
        await rule(api, {"expression": "object.spec.replicas <= 5"}, rules=[DEPLOYMENT_RULE])
        await api.deployment("before", replicas=9)  # A policy without a binding does nothing.
        await bind(api, "p")
        await api.deployment("small")
        error = await refusal(api.deployment("big", replicas=6))
        text = "ValidatingAdmissionPolicy 'p' with binding 'p-binding' denied request: "
        message = text + "failed expression: object.spec.replicas <= 5"
        assert isinstance(error, InvalidError)
        assert error.message == f'deployments.apps "big" is forbidden: {message}'
        assert error.details == {
            "name": "big",
            "group": "apps",
            "kind": "deployments",
            "causes": [{"message": message}],
        }
        scale = {"spec": {"replicas": 7}}
        error = await refusal(api.patch(DEPLOYMENTS, "small", scale, subresource="scale"))
        assert error.message.endswith(message)
        await api.delete(DEPLOYMENTS, "before")  # The rule says nothing of deletions.


async def test_a_validation_can_use_a_message_expression_a_reason_and_variables(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await rule(
            api,
            {
                "expression": "variables.count < 2",
                "message": "too many",
                "messageExpression": "'has ' + string(variables.count)",
                "reason": "Forbidden",
            },
            variables=[{"name": "count", "expression": "size(object.data)"}],
        )
        await bind(api, "p")
        error = await refusal(api.create(CONFIG_MAPS, config("x", a="1", b="2")))
        assert isinstance(error, ForbiddenError)
        assert error.message.endswith("denied request: has 2")
        error = await refusal(api.create(CONFIG_MAPS, {"metadata": {"name": "x"}}))
        expected = "expression 'variables.count < 2' resulted in error: "
        assert error.message.endswith(expected + 'composited variable "count" fails to evaluate: no such key: data')


async def test_the_warn_action_adds_a_warning_to_the_response(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await rule(api, {"expression": "has(object.data)", "message": "no data"})
        await bind(api, "p", ["Warn", "Audit"])
        response = await api.call("create", CONFIG_MAPS, "", {"metadata": {"name": "x"}})
        text = "Validation failed for ValidatingAdmissionPolicy 'p' with binding 'p-binding': no data"
        assert response.warnings == (text,)


async def test_evaluation_errors_follow_the_failure_policy(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await rule(api, {"expression": "object.data.x == '1'"}, failurePolicy="Ignore")
        await bind(api, "p")
        await api.create(CONFIG_MAPS, {"metadata": {"name": "no-data"}})
        await refusal(api.create(CONFIG_MAPS, config("wrong", x="2")))


async def test_match_conditions_and_selectors_limit_which_requests_are_evaluated(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(NAMESPACES, {"metadata": {"name": "free", "labels": {"free": "yes"}}})
        await rule(
            api,
            {"expression": "false"},
            matchConditions=[{"name": "not-mine", "expression": "request.userInfo.username != 'me'"}],
            matchConstraints={
                "resourceRules": [MAP_RULE],
                "excludeResourceRules": [{**MAP_RULE, "resourceNames": ["spared"]}],
                "namespaceSelector": {"matchExpressions": [{"key": "free", "operator": "DoesNotExist"}]},
                "objectSelector": {"matchLabels": {"checked": "yes"}},
            },
        )
        await bind(api, "p")
        checked = {"labels": {"checked": "yes"}}
        await api.create(CONFIG_MAPS, config("unlabelled"))
        await api.create(CONFIG_MAPS, {"metadata": {"name": "spared", **checked}})
        await api.create(CONFIG_MAPS, {"metadata": {"name": "x", **checked}}, namespace="free")
        error = await refusal(api.create(CONFIG_MAPS, {"metadata": {"name": "x", **checked}}))
        assert error.message.endswith("failed expression: false")


async def test_a_delete_request_has_only_an_old_object(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config("kept", keep="yes"))
        condition = "request.operation != 'DELETE' || (object == null && oldObject.data.keep != 'yes')"
        await rule(api, {"expression": condition, "message": "keep it"})
        await bind(api, "p")
        assert (await refusal(api.delete(CONFIG_MAPS, "kept"))).message.endswith("denied request: keep it")
        await api.patch(CONFIG_MAPS, "kept", {"data": {"keep": "no"}})
        await api.delete(CONFIG_MAPS, "kept")


async def test_parameters_are_objects_of_any_kind(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await rule(
            api,
            {"expression": "object.spec.replicas <= int(params.data.max)"},
            rules=[DEPLOYMENT_RULE],
            paramKind={"apiVersion": "v1", "kind": "ConfigMap"},
        )
        ref = {"name": "limits", "namespace": "default", "parameterNotFoundAction": "Deny"}
        await bind(api, "p", paramRef=ref)
        error = await refusal(api.deployment())
        words = "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction"
        assert error.message.endswith(words)
        await api.create(CONFIG_MAPS, config("limits", max="3"))
        await api.deployment()
        await refusal(api.deployment("four", replicas=4))


async def test_a_policy_can_query_the_authorizer(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        question = "authorizer.group('apps').resource('deployments').namespace('default').check('create').allowed()"
        await rule(api, {"expression": question})
        await bind(api, "p")
        assert (await api.create(CONFIG_MAPS, config("x"))).name == "x"  # The administrator may.


INVALID: list[tuple[Object, str]] = [
    (
        {"validations": [{"expression": "object.x +"}]},
        'spec.validations[0].expression: Invalid value: "object.x +": compilation failed: ERROR: <input>:1:11: Syntax '
        "error: mismatched input '<EOF>'",
    ),
    (
        {"validations": [{"expression": "request.nosuch == 1"}]},
        'spec.validations[0].expression: Invalid value: "request.nosuch == 1": compilation failed: ERROR: <input>:1:8: '
        "undefined field 'nosuch'",
    ),
    (
        {"validations": [{"expression": "'text'"}]},
        "spec.validations[0].expression: Invalid value: \"'text'\": must evaluate to bool but got string",
    ),
    (
        {"validations": [{"expression": "params.x == 1"}]},
        "undeclared reference to 'params' (in container '')",
    ),
    ({"validations": [{"expression": "true", "reason": "Bad"}]}, 'supported values: "Forbidden", "Invalid"'),
    ({"validations": [{"expression": "true", "reason": "Unauthorized"}]}, 'Unsupported value: "Unauthorized"'),
    ({"validations": [{"expression": "true", "message": "a\nb"}]}, ": must not contain line breaks"),
    ({"paramKind": {"apiVersion": "v1", "kind": "K" * 64}}, "may have mixed case, but should otherwise match"),
    ({"variables": [{"name": "a", "expression": "variables.z"}]}, "undefined field 'z'"),
    ({}, "spec.validations: Required value: validations or auditAnnotations must contain at least one item"),
    (
        {"validations": [{"expression": "true"}], "variables": [{"name": "a-b", "expression": "1"}]},
        'spec.variables[0].name: Invalid value: "a-b": must be a valid CEL identifier',
    ),
    (
        {"validations": [{"expression": "variables.b == 1"}], "variables": [{"name": "a", "expression": "1"}]},
        "undefined field 'b'",
    ),
    ({"validations": [{"expression": "true"}], "failurePolicy": "Maybe"}, 'supported values: "Fail", "Ignore"'),
    (
        {
            "validations": [{"expression": "true"}],
            "matchConstraints": {"resourceRules": [{**MAP_RULE, "operations": ["CREATE", "*"]}]},
        },
        "if '*' is present, must not specify other operations",
    ),
]


@pytest.mark.parametrize(("spec", "text"), INVALID, ids=[text[:50] for _, text in INVALID])
async def test_an_invalid_policy_is_rejected(sim: Simulation, boot: Any, spec: Object, text: str) -> None:
    async with boot(sim) as api:
        body = {"matchConstraints": {"resourceRules": [MAP_RULE]}, **spec}
        error = await refusal(api.create(VALIDATING_POLICIES, {"metadata": {"name": "p"}, "spec": body}))
        assert text in error.message


async def test_an_invalid_binding_is_rejected(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        error = await refusal(bind(api, "p", ["Deny", "Warn"]))
        assert "must not contain both Deny and Warn" in error.message
        error = await refusal(bind(api, "p", paramRef={"name": "x", "selector": {}}))
        assert "name and selector are mutually exclusive" in error.message
        spec = {"policyName": "m", "matchResources": {"resourceRules": [{**MAP_RULE, "operations": ["DELETE"]}]}}
        error = await refusal(api.create(MUTATING_POLICY_BINDINGS, {"metadata": {"name": "b"}, "spec": spec}))
        assert 'Unsupported value: "DELETE"' in error.message


async def test_a_policy_gets_its_defaults(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await rule(api, {"expression": "true"})
        spec = (await api.get(VALIDATING_POLICIES, "p")).object["spec"]
        assert spec["failurePolicy"] == "Fail"
        match = spec["matchConstraints"]
        assert (match["matchPolicy"], match["namespaceSelector"], match["resourceRules"][0]["scope"]) == (
            "Equivalent", {}, "*",
        )  # fmt: skip


async def mutation(api: Any, name: str, *mutations: Object, policy: str = "Never", **spec: Any) -> None:
    body = {
        "matchConstraints": {"resourceRules": [{**MAP_RULE, "operations": ["CREATE", "UPDATE"]}]},
        "reinvocationPolicy": policy,
        "mutations": list(mutations),
        **spec,
    }
    await api.create(MUTATING_POLICIES, {"metadata": {"name": name}, "spec": body})
    await api.create(MUTATING_POLICY_BINDINGS, {"metadata": {"name": f"{name}-b"}, "spec": {"policyName": name}})


def apply(expression: str) -> Object:
    return {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}


def json_patch(expression: str) -> Object:
    return {"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}


async def test_a_mutating_policy_changes_objects(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await mutation(
            api,
            "m",
            apply("Object{metadata: Object.metadata{labels: {'by': request.userInfo.username}}}"),
            json_patch(
                "[JSONPatch{op: 'add', path: '/metadata/labels/' + jsonpatch.escapeKey('a/b'), "
                "value: object.metadata.labels.by}]"
            ),
        )
        made = await api.create(CONFIG_MAPS, config("x", c="d"))
        assert made.object["metadata"]["labels"] == {"by": "kubernetes-admin", "a/b": "kubernetes-admin"}


async def test_items_of_lists_are_merged_by_their_keys(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        path = "Object.spec.template.spec"
        pod_spec = f"{path}{{containers: [{path}.containers{{name: 'proxy', image: 'proxy:1'}}]}}"
        piece = f"Object{{spec: Object.spec{{template: Object.spec.template{{spec: {pod_spec}}}}}}}"
        rules = [{**DEPLOYMENT_RULE, "resources": ["deployments"]}]
        await mutation(api, "m", apply(piece), matchConstraints={"resourceRules": rules})
        made = await api.deployment()
        containers = made.object["spec"]["template"]["spec"]["containers"]
        assert [one["name"] for one in containers] == ["c", "proxy"]
        assert containers[1]["imagePullPolicy"] == "IfNotPresent"  # Defaults come after the change.


async def test_a_mutation_that_cannot_be_applied_denies_the_request(sim: Simulation, boot: Any) -> None:
    """The message has no "is forbidden" prefix."""
    async with boot(sim) as api:
        await mutation(api, "m", apply("Object{spec: Object.spec{x: 1}}"))
        error = await refusal(api.create(CONFIG_MAPS, config("x")))
        assert isinstance(error, ForbiddenError)
        assert error.message.startswith("policy 'm' with binding 'm-b' denied request: error applying patch: ")
        assert ".spec: field not declared in schema" in error.message
        assert error.reason == "Invalid"


async def test_reinvocation_if_needed_lets_a_policy_see_later_mutations(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        seen = "Object{metadata: Object.metadata{annotations: {'seen': object.?data.late.orValue('no')}}}"
        await mutation(api, "a", apply(seen), policy="IfNeeded")
        await mutation(api, "b", json_patch("[JSONPatch{op: 'add', path: '/data/late', value: 'yes'}]"))
        made = await api.create(CONFIG_MAPS, config("x", k="v"))
        assert made.object["metadata"]["annotations"] == {"seen": "yes"}


async def test_a_mutating_policy_must_give_an_object_or_patches(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        error = await refusal(mutation(api, "m", apply("{'a': 'b'}")))
        assert "must evaluate to Object but got map(string, string)" in error.message
        error = await refusal(
            mutation(api, "m", apply("Object{}"), variables=[{"name": "a", "expression": "Object{}"}])
        )
        assert "undeclared reference to 'Object'" in error.message
        error = await refusal(mutation(api, "m", {"patchType": "JSONPatch"}))
        assert (
            "spec.mutations[0].jsonPatch: Required value: must be specified when patchType is JSONPatch"
            in error.message
        )


async def test_a_policy_sees_the_uid_and_extra_of_the_user(sim: Simulation, boot: Any) -> None:
    """A policy can restrict a Pod's token to objects that are named after the Pod's node."""
    async with boot(sim) as api:
        await api.pod(node="n1")
        request = {"spec": {"boundObjectRef": {"kind": "Pod", "name": "web"}}}
        response = await api.call("create", SERVICE_ACCOUNTS, "default", request, subresource="token")
        token = BearerToken(response.status["status"]["token"])
        subjects = [{"kind": "ServiceAccount", "name": "default", "namespace": "default"}]
        role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"}
        await api.create(ROLE_BINDINGS, {"metadata": {"name": "b"}, "subjects": subjects, "roleRef": role})
        node = "request.userInfo.extra['authentication.kubernetes.io/node-name'][0]"
        await rule(
            api, {"expression": f"request.userInfo.uid != '' && {node} == object.metadata.name", "message": "no"}
        )
        await bind(api, "p")
        await asyncio.sleep(0.01)
        await api.create(CONFIG_MAPS, config("n1"), credential=token)
        # Admission runs before the check that a new object has no resourceVersion.
        other = {"metadata": {"name": "n2", "resourceVersion": "1"}}
        assert (await refusal(api.create(CONFIG_MAPS, other, credential=token))).message.endswith("denied request: no")


@pytest.mark.parametrize(
    ("resource", "subresource", "operation", "kind"),
    [
        (PODS, "exec", "CONNECT", "PodExecOptions"),
        (PODS, "attach", "CONNECT", "PodAttachOptions"),
        (PODS, "portforward", "CONNECT", "PodPortForwardOptions"),
        (PODS, "proxy", "CONNECT", "PodProxyOptions"),
        (SERVICES, "proxy", "CONNECT", "ServiceProxyOptions"),
        (NODES, "proxy", "CONNECT", "NodeProxyOptions"),
        (PODS, "eviction", "CREATE", "Eviction"),
        (PODS, "binding", "CREATE", "Binding"),
        (SERVICE_ACCOUNTS, "token", "CREATE", "TokenRequest"),
    ],
)
async def test_a_policy_denies_requests_that_store_no_object(sim, boot, resource, subresource, operation, kind) -> None:
    async with boot(sim) as api:
        await api.create(SERVICE_ACCOUNTS, {"metadata": {"name": "web"}})
        match = {**MAP_RULE, "operations": [operation], "resources": [f"{resource.plural}/{subresource}"]}
        await rule(api, {"expression": "false", "messageExpression": "request.kind.kind"}, rules=[match])
        await bind(api, "p")
        namespace = "default" if resource.namespaced else ""
        body = {} if operation == "CONNECT" else {"metadata": {"name": "web"}}
        request = Request("create", resource, namespace, "web", subresource, body, credential=api.credential)
        send = api.server.connect if operation == "CONNECT" else api.server.handle
        assert (await refusal(send(request))).message.endswith(f"denied request: {kind}")


async def test_the_result_of_a_mutation_is_decoded(sim: Simulation, boot: Any) -> None:
    rows = [
        (json_patch("[JSONPatch{op: 'add', path: '/data/a', value: 1}]"), "ConfigMap.data of type string"),
        (
            json_patch("[JSONPatch{op: 'add', path: '/extra', value: 1}]"),
            'strict decoding error: unknown field "extra"',
        ),
        (json_patch("[JSONPatch{op: 'test', path: '/x/a', value: 1}]"), "JSON Patch: test operation does not apply"),
        (json_patch("[JSONPatch{op: 'add', path: '/data/a', value: quantity('1')}]"), "could not marshal to JSON"),
        (json_patch("[JSONPatch{op: 'add', path: '/a', value: Object.a{b: Object.c{}}}]"), "unexpected type name"),
        (apply("Object{data: {'a': Object.b{}}}"), 'unexpected type name "Object.b", expected "Object.data"'),
        (apply("Object{data: {'a': 1}}"), ".data.a: expected string"),
    ]
    async with boot(sim) as api:
        await mutation(api, "m", apply("Object{}"))
        for change, text in rows:
            await api.patch(MUTATING_POLICIES, "m", {"spec": {"mutations": [change]}})
            assert text in (await refusal(api.create(CONFIG_MAPS, config("x", k="v")))).message


async def test_a_test_operation_sees_the_earlier_operations(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        first = "JSONPatch{op: 'add', path: '/data/a', value: request.name}"
        second = "JSONPatch{op: 'test', path: '/data/a', value: 'x'}"
        await mutation(api, "m", json_patch(f"[{first}, {second}]"))
        assert "a" in (await api.create(CONFIG_MAPS, config("x", k="v"))).object["data"]
        assert "a" not in (await api.create(CONFIG_MAPS, config("y", k="v"))).object["data"]


async def test_a_policy_is_reinvoked_once_after_the_webhooks(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await mutation(api, "m", apply("Object{data: {'k': object.data.k + 'p'}}"), policy="IfNeeded")
        listen(sim, "a.b.c", lambda request: add("/data/k", request["object"]["data"]["k"] + "w"))
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c"))
        assert (await api.create(CONFIG_MAPS, config("x", k=""))).object["data"] == {"k": "pwp"}


async def test_policies_use_the_versions_schema_and_scale_of_a_custom_resource(sim: Simulation, boot: Any) -> None:
    tags = {"type": "array", "x-kubernetes-list-type": "set", "items": {"type": "string"}}
    fields = {"type": "object", "properties": {"size": {"type": "integer"}, "tags": tags}}
    shared = {
        "served": True,
        "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": fields}}},
        "subresources": {"scale": {"specReplicasPath": ".spec.size", "statusReplicasPath": ".status.size"}},
    }
    versions = [{"name": name, "storage": name == "v1", **shared} for name in ("v1", "v2")]
    spec = {"group": "a.io", "scope": "Namespaced", "names": {"plural": "vases", "kind": "Vase"}, "versions": versions}
    match = {"apiGroups": ["a.io"], "apiVersions": ["v2"], "operations": ["*"], "resources": ["vases"]}
    async with boot(sim) as api:
        await api.create(CUSTOM_RESOURCE_DEFINITIONS, {"metadata": {"name": "vases.a.io"}, "spec": spec})
        await asyncio.sleep(0.01)
        vases = api.server.catalogue.find("a.io/v1", "vases")
        change = apply("Object{spec: Object.spec{tags: [object.apiVersion]}}")
        await mutation(api, "m", change, matchConstraints={"resourceRules": [match]})
        body = {"apiVersion": "a.io/v1", "kind": "Vase", "metadata": {"name": "x"}, "spec": {"size": 1, "tags": ["a"]}}
        assert (await api.create(vases, body)).object["spec"]["tags"] == ["a", "a.io/v2"]
        await rule(api, {"expression": "object.spec.replicas < 5"}, rules=[{**match, "resources": ["vases/scale"]}])
        await bind(api, "p")
        await api.patch(vases, "x", {"spec": {"replicas": 4}}, subresource="scale")
        error = await refusal(api.patch(vases, "x", {"spec": {"replicas": 5}}, subresource="scale"))
        assert "failed expression" in error.message
        validations = [{"expression": "params.apiVersion == 'a.io/v2'"}]
        await api.patch(
            VALIDATING_POLICIES,
            "p",
            {"spec": {"paramKind": {"apiVersion": "a.io/v2", "kind": "Vase"}, "validations": validations}},
        )
        ref = {"name": "x", "parameterNotFoundAction": "Deny"}
        await api.patch(VALIDATING_POLICY_BINDINGS, "p-binding", {"spec": {"paramRef": ref}})
        await api.patch(vases, "x", {"spec": {"replicas": 5}}, subresource="scale")


async def test_a_policy_can_check_webhook_configurations_and_non_resource_urls(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        check = "authorizer.serviceAccount('a', 'b').path('/openid/v1/' + request.name).check('get').allowed()"
        await rule(api, {"expression": check}, rules=[{**MAP_RULE, "apiGroups": ["*"], "resources": ["*"]}])
        await bind(api, "p")
        await api.create(CONFIG_MAPS, config("jwks"))
        assert "failed expression" in (await refusal(configure(api, MUTATING_WEBHOOKS))).message


def named(**expressions: str) -> list[Object]:
    return [{"name": name, "expression": expression} for name, expression in expressions.items()]


async def test_a_denial_reports_what_failed(sim: Simulation, boot: Any) -> None:
    check = "authorizer.serviceAccount('a', 'b').path('/version').check('get')"
    rows: list[tuple[str, Object, str]] = [
        ("true", {"paramKind": {"apiVersion": "v1", "kind": "Vase"}}, "paramKind: '/v1, Kind=Vase'"),
        ("true", {"matchConditions": named(a="object.a == 1", b="object.b == 1")}, "no such key: b]"),
        ("true", {"auditAnnotations": [{"key": "a", "valueExpression": "string(object.a)"}]}, "request: expression '"),
        ("false", {"matchConditions": named(a="namespaceObject == null")}, "failed expression"),
        ("variables.a.b == 1", {"variables": named(a="request.userInfo")}, "no such key: b"),
        ("variables.a == 'b'", {"variables": named(a="object.?a")}, "failed expression"),
        ("variables.a[0].b == 1", {"variables": named(a="[request.userInfo]")}, "no such key: b"),
        ("variables.a.name != ''", {"variables": named(a="object.?metadata")}, "no such key: name"),
        ("variables.a.?name.hasValue()", {"variables": named(a="object.?metadata")}, "failed expression"),
        ("namespaceObject.metadata.creationTimestamp.getFullYear() > 0", {}, "no such overload"),
        ("variables.a > 1", {"variables": named(a="quantity('1')")}, "no such overload"),
        (f"!{check}.reason().startsWith('RBAC: allowed by')", {}, "failed expression"),
    ]
    async with boot(sim) as api:
        await bind(api, "p")
        for expression, spec, text in rows:
            await rule(api, {"expression": expression}, **spec)
            assert text in (await refusal(api.create(CONFIG_MAPS, config("x")))).message
            await api.delete(VALIDATING_POLICIES, "p")


async def test_the_validations_of_a_policy_share_a_budget_of_ten_million(sim: Simulation, boot: Any) -> None:
    """An authorization check costs 350,000."""
    validation = {"expression": "authorizer.path('/').check('get').allowed()"}
    async with boot(sim) as api:
        await rule(api, *[validation] * 28)
        await bind(api, "p")
        await api.create(CONFIG_MAPS, config("x"))
        await api.patch(VALIDATING_POLICIES, "p", {"spec": {"validations": [validation] * 29}})
        assert "cost" in (await refusal(api.create(CONFIG_MAPS, config("y")))).message


async def test_a_policy_for_a_namespace_reads_parameters_in_that_namespace(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config("limits", a="b"))
        rules = [{**MAP_RULE, "resources": ["namespaces"]}]
        kind = {"apiVersion": "v1", "kind": "ConfigMap"}
        await rule(api, {"expression": "params.data.a != 'b'"}, rules=rules, paramKind=kind)
        await bind(api, "p", paramRef={"name": "limits", "parameterNotFoundAction": "Deny"})
        assert "failed expression" in (await refusal(api.patch(NAMESPACES, "default", {}))).message


async def test_mutating_webhooks_run_before_validating_policies_on_delete(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config("x"))
        await rule(api, {"expression": "false"})
        await bind(api, "p")
        listen(sim, "a.b.c", lambda _: {"allowed": False})
        await configure(api, MUTATING_WEBHOOKS, hook("a.b.c"))
        assert (await refusal(api.delete(CONFIG_MAPS, "x"))).message.startswith("admission webhook")


async def test_a_policy_that_did_not_match_is_not_reinvoked(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        conditions = named(a="has(object.data.b)")
        await mutation(api, "a", apply("Object{data: {'a': ''}}"), policy="IfNeeded", matchConditions=conditions)
        await mutation(api, "b", apply("Object{data: {'b': ''}}"))
        assert (await api.create(CONFIG_MAPS, config("x", k=""))).object["data"] == {"k": "", "b": ""}


async def test_a_whole_double_can_be_patched_into_an_integer_field(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        change = json_patch("[JSONPatch{op: 'add', path: '/spec/replicas', value: 1.5 * 4.0}]")
        await mutation(api, "m", change, matchConstraints={"resourceRules": [DEPLOYMENT_RULE]})
        assert (await api.deployment()).object["spec"]["replicas"] == 6


@pytest.mark.parametrize(("ref", "text"), [({"name": "a"}, "*/a"), ({"selector": {}}, "&LabelSelector{")])
def test_the_table_of_bindings_shows_the_parameter_reference(ref, text):
    assert VALIDATING_POLICY_BINDING.printer.own_cells({"spec": {"paramRef": ref}}, None)[1].startswith(text)


async def test_an_exact_rule_matches_the_requested_version_of_a_built_in_kind(sim: Simulation, boot: Any) -> None:
    v1, v2 = (BY_PLURAL[f"autoscaling/{version}", "horizontalpodautoscalers"] for version in ("v1", "v2"))
    spec = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 3}
    body = {"metadata": {"generateName": "web-"}, "spec": spec}
    rules = [{**MAP_RULE, "apiGroups": [v1.group], "resources": [v1.plural]}]
    async with boot(sim) as api:
        await rule(api, {"expression": "false"}, matchConstraints={"resourceRules": rules, "matchPolicy": "Exact"})
        await bind(api, "p")
        await api.create(v2, body)
        request = to_storage_version(Request("create", v1, "default", body=body, credential=api.credential))
        assert "denied request" in (await refusal(api.server.handle(request))).message


async def test_resource_names_do_not_match_the_deletion_of_a_collection(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(CONFIG_MAPS, config("x"))
        await rule(api, {"expression": "false"}, rules=[{**MAP_RULE, "resourceNames": ["x"]}])
        await bind(api, "p")
        await refusal(api.delete(CONFIG_MAPS, "x"))
        assert [each.name for each in (await api.call("deletecollection", CONFIG_MAPS)).items] == ["x"]
