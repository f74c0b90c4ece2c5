"""API Priority and Fairness: the classification of requests, and the status of FlowSchemas."""

import asyncio
from typing import Any

import pytest

from kubesim.api.resources import FLOW_SCHEMAS, PRIORITY_LEVELS
from kubesim.api.stored import Object, Stored
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.auth.users import ANONYMOUS, API_SERVER, User, service_account_user
from kubesim.apiserver.flow_classification import classify, nominal_seats
from kubesim.apiserver.flow_control import flow_schemas, priority_levels
from kubesim.apiserver.http.flow_headers import FLOW_SCHEMA_UID, PRIORITY_LEVEL_UID
from kubesim.sim import Simulation

GROUP = "flowcontrol.apiserver.k8s.io/v1"
KUBELET = User("system:node:n1", ("system:nodes", "system:authenticated"))
LEVELS = [Stored(1, level) for level in priority_levels()]
LEVEL = {"metadata": {"name": "slow"}, "spec": {"type": "Limited", "limited": {"limitResponse": {"type": "Reject"}}}}


def flow_schema(level: str) -> Object:
    rule = {
        "subjects": [{"kind": "User", "user": {"name": "ann"}}],
        "nonResourceRules": [{"verbs": ["get"], "nonResourceURLs": ["/healthz/*"]}],
    }
    return {"metadata": {"name": "ann"}, "spec": {"priorityLevelConfiguration": {"name": level}, "rules": [rule]}}


@pytest.mark.parametrize(
    ("user", "request_", "expected"),
    [
        (API_SERVER, Attributes("list", resource="pods"), "exempt"),
        (ANONYMOUS, Attributes("get", path="/readyz/etcd"), "probes"),
        (ANONYMOUS, Attributes("post", path="/readyz"), "global-default"),
        (KUBELET, Attributes("patch", resource="nodes", subresource="status"), "system-node-high"),
        (KUBELET, Attributes("get", "a", resource="pods"), "system-nodes"),
        (
            service_account_user("kube-system", "a"),
            Attributes("get", "a", "coordination.k8s.io", "leases"),
            "system-leader-election",
        ),
        (
            service_account_user("kube-system", "a"),
            Attributes("get", "", "coordination.k8s.io", "leases"),
            "kube-system-service-accounts",
        ),
        (
            service_account_user("shop", "a"),
            Attributes("get", "a", "coordination.k8s.io", "leases"),
            "service-accounts",
        ),
    ],
)
def test_the_first_matching_flow_schema_classifies_a_request(user: User, request_: Attributes, expected: str) -> None:
    found = classify(user, request_, [Stored(1, schema) for schema in flow_schemas("")][::-1], LEVELS)
    assert found is not None
    assert found.flow_schema.name == expected


def test_seats_are_divided_by_shares() -> None:
    seats = nominal_seats(LEVELS)
    assert (seats["exempt"], seats["catch-all"], seats["workload-low"]) == (0, 13, 245)


async def test_a_flow_schema_is_dangling_while_its_priority_level_is_missing(sim: Simulation, boot: Any) -> None:
    async def reasons() -> list[str]:
        await asyncio.sleep(0.01)
        return [each["reason"] for each in (await api.get(FLOW_SCHEMAS, "ann")).object["status"]["conditions"]]

    async with boot(sim) as api:
        await api.create(FLOW_SCHEMAS, flow_schema("slow"))
        assert await reasons() == ["NotFound"]
        await api.create(PRIORITY_LEVELS, LEVEL)
        assert await reasons() == ["Found"]
        await api.delete(PRIORITY_LEVELS, "slow")
        assert await reasons() == ["NotFound"]
        await api.patch(FLOW_SCHEMAS, "ann", flow_schema("workload-low"))  # A default level, which is not stored here.
        assert await reasons() == ["Found"]


def test_a_response_names_the_flow_schema_and_priority_level(served: Any) -> None:
    async def test(http: Any) -> None:
        level_body = {"apiVersion": GROUP, "kind": "PriorityLevelConfiguration", **LEVEL}
        _, level = await http.call("POST", f"/apis/{GROUP}/prioritylevelconfigurations", level_body)
        schema_body = {"apiVersion": GROUP, "kind": "FlowSchema", **flow_schema("slow")}
        _, schema = await http.call("POST", f"/apis/{GROUP}/flowschemas", schema_body)
        async with http.session.get(f"{http.base}/healthz/ping", headers={"Impersonate-User": "ann"}) as response:
            assert response.headers[FLOW_SCHEMA_UID] == schema["metadata"]["uid"]
            assert response.headers[PRIORITY_LEVEL_UID] == level["metadata"]["uid"]
        async with http.session.get(f"{http.base}/healthz/ping", headers={"Impersonate-User": "bob"}) as response:
            assert FLOW_SCHEMA_UID not in response.headers
        assert 'apiserver_flowcontrol_nominal_limit_seats{priority_level="slow"} 600' in await http.get("/metrics")

    served(test)


def test_a_table_lists_flow_schemas_by_precedence_and_zero_means_the_default(served: Any) -> None:
    async def test(http: Any) -> None:
        for name, precedence in (("a", 0), ("b", 500)):
            spec = {**flow_schema("slow")["spec"], "matchingPrecedence": precedence}
            await http.call("POST", f"/apis/{GROUP}/flowschemas", {"metadata": {"name": name}, "spec": spec})
        table = await http.get(f"/apis/{GROUP}/flowschemas", Accept="application/json;as=Table;v=v1;g=meta.k8s.io")
        assert [row["cells"][2] for row in table["rows"]] == [500, 1000]

    served(test)
