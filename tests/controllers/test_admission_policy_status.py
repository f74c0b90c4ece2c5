"""The status of admission policies: type checking of their expressions."""

from typing import Any

from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, VALIDATING_POLICIES
from kubesim.api.stored import Object
from kubesim.cluster import ADMIN, SimCluster
from tests.decided import deciding


def policy(name: str, *expressions: str, **rule: Any) -> Object:
    rules = {
        "apiGroups": ["apps"],
        "apiVersions": ["v1"],
        "operations": ["CREATE"],
        "resources": ["deployments"],
        **rule,
    }
    spec = {
        "matchConstraints": {"resourceRules": [rules]},
        "validations": [{"expression": expression} for expression in expressions],
    }
    return {"metadata": {"name": name}, "spec": spec}


async def test_expressions_are_checked_against_the_schema(cluster: SimCluster) -> None:
    """A type error is only a warning, because the policy may be valid for other versions."""
    client = cluster.client_for("test", ADMIN)
    good = "object.spec.template.spec.containers.all(c, c.image.startsWith('x/'))"
    await client.create(VALIDATING_POLICIES, policy("p", good, "object.spec.replica > 1"))
    await client.create(VALIDATING_POLICIES, policy("any", "object.spec.nosuch == 1", apiGroups=["*"]))
    await cluster.run_for(seconds=5)
    status = (await client.get(VALIDATING_POLICIES, "p")).object["status"]
    warning = (
        "apps/v1, Kind=Deployment: ERROR: <input>:1:12: undefined field 'replica'\n"
        " | object.spec.replica > 1\n | ...........^\n"
    )
    found = [{"fieldRef": "spec.validations[1].expression", "warning": warning}]
    assert status == {"observedGeneration": 1, "typeChecking": {"expressionWarnings": found}}
    status = (await client.get(VALIDATING_POLICIES, "any")).object["status"]
    assert status == {"observedGeneration": 1, "typeChecking": {}}
    deciding(cluster.sim, "ValidatingAdmissionPolicy p", "admission-policy-status.type-check", warnings=1)
    await client.merge_patch(VALIDATING_POLICIES, "p", policy("p", good))
    await cluster.run_for(seconds=1)
    fixed = (await client.get(VALIDATING_POLICIES, "p")).object
    assert fixed["status"] == {"observedGeneration": 2, "typeChecking": {}}


async def test_a_map_of_quantities_is_reported_as_undefined(cluster: SimCluster) -> None:
    expression = "object.spec.template.spec.containers.all(c, has(c.resources.limits))"
    await cluster.client.create(VALIDATING_POLICIES, policy("p", expression))
    await cluster.run_for(seconds=5)
    status = (await cluster.client.get(VALIDATING_POLICIES, "p")).object["status"]
    assert "undefined field 'limits'" in status["typeChecking"]["expressionWarnings"][0]["warning"]


async def test_expressions_are_checked_against_the_schema_of_a_crd(cluster: SimCluster) -> None:
    spec = {"type": "object", "properties": {"size": {"type": "integer"}}}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    definition = {
        "group": "example.com", "scope": "Namespaced", "names": {"plural": "vases", "kind": "Vase"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }  # fmt: skip
    await cluster.client.create(
        CUSTOM_RESOURCE_DEFINITIONS, {"metadata": {"name": "vases.example.com"}, "spec": definition}
    )
    await cluster.run_for(seconds=1)
    expressions = ("object.spec.size > 1 && 'app' in object.metadata.labels", "object.spec.color == 'red'")
    await cluster.client.create(
        VALIDATING_POLICIES, policy("p", *expressions, apiGroups=["example.com"], resources=["vases"])
    )
    with_params = policy("q", "params.spec.size > 1", "params.spec.color == 'red'")
    with_params["spec"]["paramKind"] = {"apiVersion": "example.com/v1", "kind": "Vase"}
    await cluster.client.create(VALIDATING_POLICIES, with_params)
    await cluster.run_for(seconds=5)
    status = (await cluster.client.get(VALIDATING_POLICIES, "q")).object["status"]
    (found,) = status["typeChecking"]["expressionWarnings"]
    assert "undefined field 'color'" in found["warning"]
    (found,) = (await cluster.client.get(VALIDATING_POLICIES, "p")).object["status"]["typeChecking"][
        "expressionWarnings"
    ]
    assert found["fieldRef"] == "spec.validations[1].expression"
    assert found["warning"].startswith("example.com/v1, Kind=Vase: ERROR: <input>:1:12: undefined field 'color'")
