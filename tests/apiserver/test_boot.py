"""The objects that the API server stores about itself in a served cluster."""

import asyncio
import gzip
import json
from pathlib import Path
from typing import Any

from kubesim.api.resources import (
    API_SERVICES,
    CLUSTER_ROLE_BINDINGS,
    CLUSTER_ROLES,
    CONFIG_MAPS,
    FLOW_SCHEMAS,
    NAMESPACES,
    PRIORITY_LEVELS,
    RESOURCES,
    SERVICE_CIDRS,
)
from kubesim.api.stored import Object
from kubesim.apiserver.http.table import printer_for
from kubesim.sim import Simulation


async def test_a_served_cluster_has_api_services_and_flow_control_objects(sim: Simulation, boot: Any) -> None:
    async with boot(sim, writes_policy=True) as api:
        services = {stored.name: stored for stored in (await api.list(API_SERVICES)).items}
        assert services["v1."].object["spec"] == {"version": "v1", "groupPriorityMinimum": 18000, "versionPriority": 1}
        row = printer_for(API_SERVICES).cells(services["v2.autoscaling"].object, sim.clock.unix_ns())
        assert row[:3] == ["v2.autoscaling", "Local", "True"]
        schemas = [stored.object for stored in (await api.list(FLOW_SCHEMAS)).items]
        levels = {stored.name for stored in (await api.list(PRIORITY_LEVELS)).items}
        assert {schema["spec"]["priorityLevelConfiguration"]["name"] for schema in schemas} == levels
        assert (await api.get(SERVICE_CIDRS, "kubernetes")).object["spec"] == {"cidrs": ["10.96.0.0/12"]}
        names = {stored.name for stored in (await api.list(CONFIG_MAPS)).items}
        assert "extension-apiserver-authentication" in names


async def test_a_virtual_run_stores_no_api_services(sim: Simulation, boot: Any) -> None:
    """They would add about fifty irrelevant objects to the start of every trace."""
    async with boot(sim) as api:
        assert not (await api.list(API_SERVICES)).items


async def test_a_deleted_system_namespace_is_recreated_within_a_minute(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.delete(NAMESPACES, "kube-node-lease")
        namespace = (await api.get(NAMESPACES, "kube-node-lease")).object
        await api.update(NAMESPACES, {**namespace, "spec": {}}, subresource="finalize")
        assert len((await api.list(NAMESPACES)).items) == 3
        await asyncio.sleep(60)
        assert (await api.get(NAMESPACES, "kube-node-lease")).object["status"] == {"phase": "Active"}


def recorded_fields(obj: Object) -> Object:
    """The recorded server had no controller that fills in the rules of aggregated roles."""
    fields = {**obj, **obj["metadata"]}
    rules = "aggregationRule" if "aggregationRule" in obj else "rules"
    return {
        name: fields[name] for name in (rules, "subjects", "roleRef", "spec", "labels", "annotations") if name in fields
    }


async def test_the_bootstrap_objects_equal_those_of_a_real_api_server(sim: Simulation, boot: Any) -> None:
    recorded = json.loads(gzip.decompress((Path(__file__).parents[1] / "golden/bootstrap.json.gz").read_bytes()))
    resources = {resource.plural: resource for resource in RESOURCES}
    assert len(recorded) == 8
    async with boot(sim, writes_policy=True) as api:
        for plural, objects in recorded.items():
            items = (await api.list(resources[plural])).items
            assert {stored.key: recorded_fields(stored.object) for stored in items} == objects


async def test_a_restart_restores_bootstrap_permissions_unless_autoupdate_is_false(sim: Simulation, boot: Any) -> None:
    added = {"verbs": ["get"], "nonResourceURLs": ["/mine"]}
    protected = {"annotations": {"rbac.authorization.kubernetes.io/autoupdate": "false"}}
    async with boot(sim, writes_policy=True) as api:
        await api.patch(CLUSTER_ROLES, "system:auth-delegator", {"rules": [added]})
        await api.patch(CLUSTER_ROLE_BINDINGS, "system:discovery", {"subjects": None})
        last = await api.patch(CLUSTER_ROLE_BINDINGS, "system:basic-user", {"metadata": protected, "subjects": None})
    async with boot(sim, api.etcd, writes_policy=True) as api:
        kept, *restored = (await api.get(CLUSTER_ROLES, "system:auth-delegator")).object["rules"]
        assert kept == added
        assert [rule["resources"] for rule in restored] == [["tokenreviews"], ["subjectaccessreviews"]]
        assert "subjects" in (await api.get(CLUSTER_ROLE_BINDINGS, "system:discovery")).object
        assert (await api.list(CLUSTER_ROLES)).revision == last.revision + 2
