"""A client may write an incomplete condition. The component that owns the condition must accept it."""

import pytest

from kubesim.api.errors import InvalidError
from kubesim.api.resources import CUSTOM_RESOURCE_DEFINITIONS, DEPLOYMENTS, HORIZONTAL_POD_AUTOSCALERS, NODES, PODS
from kubesim.api.wire import MERGE_PATCH
from tests.testing.operators.sites import DEFINITION


@pytest.mark.parametrize(
    "resource",
    [CUSTOM_RESOURCE_DEFINITIONS, DEPLOYMENTS, HORIZONTAL_POD_AUTOSCALERS, NODES, PODS],
    ids=lambda resource: resource.plural,
)
@pytest.mark.parametrize("fields", [("type", "status"), ("type",), ("status",)], ids="-".join)
async def test_the_owner_of_a_condition_writes_a_complete_one_again(cluster, resource, fields):
    await cluster.apply(DEFINITION)
    await cluster.kubectl.run("create deployment web --image=nginx")
    await cluster.kubectl.run("autoscale deployment web --max=3")
    await cluster.run_for(20)
    namespace = "default" if resource.namespaced else ""
    stored = (await cluster.client.list(resource, namespace)).items[0]
    conditions = [{name: each[name] for name in fields} for each in stored.object["status"]["conditions"]]
    patch = {"status": {"conditions": conditions}}
    write = cluster.client.patch(resource, stored.name, patch, namespace, subresource="status", patch_type=MERGE_PATCH)
    if resource is PODS and "type" not in fields:
        with pytest.raises(InvalidError, match="name part must be non-empty"):
            await write
        return
    await write
    for node in cluster.nodes:  # A kubelet reads the conditions of its Pods when it starts.
        cluster.faults.crash(f"kubelet/{node.name}")
        cluster.faults.restart(f"kubelet/{node.name}")
    await cluster.run_for(500)
    assert any(
        each.get("lastTransitionTime") for each in cluster.get(resource, stored.key).object["status"]["conditions"]
    )
