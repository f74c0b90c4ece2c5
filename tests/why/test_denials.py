"""The answer about a denied request begins with the binding or rule that nearly allows it."""

import re
from typing import Any

import pytest

from kubesim.cluster import SimCluster
from tests.explained import ask
from tests.why.test_questions import run_step
from tests.why.test_references import answer_after

pytestmark = pytest.mark.cluster(nodes=1)

AS_BOT = "--as=system:serviceaccount:default:bot"
LIST = {"refused": f"get pods {AS_BOT}"}
READER = "create role reader --verb=get,list --resource=pods"
BIND = "create rolebinding reads --role=reader"
TO_BOT = f"{BIND} --serviceaccount=default:bot"


def role(group: str, resource: str) -> dict[str, Any]:
    rules = [{"apiGroups": [group], "resources": [resource], "verbs": ["list"]}]
    return {"Role/reader": {"top": {"apiVersion": "rbac.authorization.k8s.io/v1", "rules": rules}}}


CAUSES: dict[str, tuple[list[Any], str]] = {
    "subject in another namespace": (
        [READER, f"{BIND} --serviceaccount=tools:bot", LIST],
        "RoleBinding reads grants this permission to ServiceAccount bot in namespace tools",
    ),
    "subject of another kind": ([READER, f"{BIND} --user=bot", LIST], "to User bot (subjects[0])"),
    "misspelt subject": ([READER, f"{BIND} --serviceaccount=default:bots", LIST], "to ServiceAccount bots"),
    "unrelated subject": ([READER, f"{BIND} --serviceaccount=default:other", LIST], "No role bound to"),
    "default account": (
        [READER, TO_BOT, {"refused": "get pods --as=system:serviceaccount:default:default"}],
        "which a Pod uses if it sets no spec.serviceAccountName",
    ),
    "missing role": (
        [READER.replace("reader", "readers"), TO_BOT, LIST],
        "no Role reader in namespace default; there is readers",
    ),
    "unbound role": ([READER, LIST], "Role reader would, but no binding refers to it"),
    "all namespaces": ([READER, TO_BOT, {"refused": f"get pods -A {AS_BOT}"}], "needs a ClusterRoleBinding"),
    "subresource": (
        [READER, TO_BOT, {"Pod/web": {}}, 10, {"refused": f"logs web {AS_BOT}"}],
        "the subresource pods/log needs a separate entry",
    ),
    "singular": ([role("", "pod"), TO_BOT, LIST], "lists pod, but the resource is named pods"),
    "API group": ([role("", "deployments"), TO_BOT, {"refused": f"get deploy {AS_BOT}"}], 'they are in "apps"'),
}


@pytest.mark.parametrize(("steps", "expected"), CAUSES.values(), ids=CAUSES)
async def test_the_closest_binding_or_rule_is_the_first_reason(
    cluster: SimCluster, steps: list[Any], expected: str
) -> None:
    answer = await answer_after(cluster, ["create sa bot", *steps], "refusal")
    assert expected in answer["reasons"][0]


async def test_the_advice_grants_only_the_denied_request(cluster: SimCluster) -> None:
    scale = f"scale deploy web --replicas=2 {AS_BOT}"
    steps = ["create ns shop", {"Deployment/web": {}}, {"Deployment/db": {}}, {"refused": f"get deploy web {AS_BOT}"}]
    (remedy,) = (await answer_after(cluster, steps, "refusal"))["remedies"]
    commands = re.findall("`kubectl (.*?)`", remedy)
    denied = [scale, *(f"get deploy {each} {AS_BOT}" for each in ("db", "web -n shop")), "get deploy web --as=ada"]
    assert "allowed now" in (await answer_after(cluster, commands, "refusal"))["reasons"][0]
    for command in denied:
        assert "allowed now" not in (await answer_after(cluster, [{"refused": command}], "refusal"))["reasons"][0]


async def test_no_advice_grants_anything_to_the_default_account(cluster: SimCluster) -> None:
    steps = [{"refused": "get pods --as=system:serviceaccount:default:default"}]
    assert (await answer_after(cluster, steps, "refusal"))["remedies"] == []


async def test_an_account_and_its_pods_lead_with_a_denial_until_it_is_fixed(cluster: SimCluster) -> None:
    steps = ["create sa bot", {"Deployment/web": {"pod": {"serviceAccountName": "bot"}}}, {"Pod/other": {}}, 10, LIST]
    denial = "RBAC denied a request of ServiceAccount bot to list pods in namespace default"
    assert denial in (await answer_after(cluster, steps, "sa/bot"))["reasons"][0]
    assert denial in (await answer_after(cluster, [], "deploy/web"))["reasons"][0]
    assert denial in (await answer_after(cluster, [], "web"))["reasons"][0]
    assert denial not in str(await answer_after(cluster, [], "pod/other"))
    assert denial not in str(await answer_after(cluster, [READER, TO_BOT], "sa/bot"))


async def test_a_workload_is_not_blamed_for_the_pods_of_one_with_a_longer_name(cluster: SimCluster) -> None:
    bot = {"pod": {"serviceAccountName": "bot"}}
    steps = ["create sa bot", {"Deployment/web": {"replicas": 0, **bot}}, {"Deployment/web-admin": bot}, 10, LIST]
    assert "RBAC denied" not in str(await answer_after(cluster, steps, "deploy/web"))


async def test_the_advice_works_for_a_second_object_and_for_a_user_with_a_space(cluster: SimCluster) -> None:
    for name, user in (("a", "ada"), ("b", "ada"), ("a", "'Jane Doe'")):
        await run_step(cluster, {"refused": f"get secret {name} --as={user}"}, [])
        for command in re.findall("`kubectl (.*?)`", ask(cluster, "refusal")["remedies"][0]):
            await cluster.kubectl.run(command)
        assert "allowed now" in ask(cluster, "refusal")["reasons"][0]


async def test_a_role_binding_is_not_said_to_allow_nodes_in_its_namespace(cluster: SimCluster) -> None:
    answer = await answer_after(cluster, [role("", "nodes"), TO_BOT, {"refused": f"get nodes {AS_BOT}"}], "refusal/bot")
    assert "has a matching rule, but a request at the cluster scope" in answer["reasons"][0]
