"""The objects that the API server stores about itself in a served cluster."""

from __future__ import annotations

import asyncio
from typing import Any

from kubesim.api.resources import API_SERVICES, CONFIG_MAPS, FLOW_SCHEMAS, NAMESPACES, PRIORITY_LEVELS, SERVICE_CIDRS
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
