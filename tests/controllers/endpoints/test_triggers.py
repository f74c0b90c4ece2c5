"""Which changes sync the endpoints of a Service, and what happens when a write fails."""

from kubesim.api.resources import ENDPOINT_SLICES, ENDPOINTS, NODES, PODS, SERVICES
from kubesim.api.services import LAST_CHANGE_TRIGGER_TIME, SERVICE_NAME, ZONE
from kubesim.controllers import endpoints as controllers
from kubesim.controllers.endpoints.mirroring_plan import LEADER
from tests.controllers.requests import create, delete, patch

SLICES = (controllers.EndpointSliceController,)
BOTH = (controllers.EndpointSliceController, controllers.EndpointsController)
SPEC = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
SUBSETS = [{"addresses": [{"ip": "10.1.0.1"}], "ports": [{"port": 80}]}]


async def slices(cluster):
    return [
        each.object
        for each in (await cluster.client.list(ENDPOINT_SLICES, "default")).items
        if each.name != "kubernetes"
    ]


async def zones(cluster):
    (only,) = await slices(cluster)
    return {each["targetRef"]["name"]: each.get("zone") for each in only["endpoints"] or ()}


async def add_pod(cluster, name, node="a"):
    await cluster.pod(name, node, ready="True", ip=f"10.0.0.{ord(name)}")
    await cluster.at(cluster.sim.clock.now() + 0.1)


async def test_the_next_sync_reads_the_node_of_every_pod(sim, plane):
    async with plane(sim, SLICES) as cluster:
        await create(cluster, SERVICES, "web", spec=SPEC)
        for name in "ab":
            await cluster.node(name, beating=False)
            await add_pod(cluster, name, name)
        await patch(cluster, NODES, "a", {"metadata": {"labels": {ZONE: "east"}}})
        await delete(cluster, NODES, "b")
        assert await zones(cluster) == {"a": None, "b": None}
        await add_pod(cluster, "c")
        assert await zones(cluster) == {"a": "east", "c": "east"}
        error = "skipping Pod b for Service default/web: Node b Not Found"
        message = f"Error updating Endpoint Slices for Service default/web: {error}"
        assert await cluster.events("FailedToUpdateEndpointSlices") == [("web", "Warning", message, 1)]
        await cluster.node("b", beating=False)
        await cluster.at(2)
        assert "b" in await zones(cluster)


async def test_a_slice_whose_labels_no_longer_name_the_service_is_replaced(sim, plane):
    async with plane(sim, SLICES) as cluster:
        await create(cluster, SERVICES, "web", spec=SPEC)
        (first,) = await slices(cluster)
        await cluster.at(5)
        await patch(cluster, ENDPOINT_SLICES, first["metadata"]["name"], {"metadata": {"labels": {SERVICE_NAME: "x"}}})
        await cluster.at(10)
        assert cluster.sent("create", ENDPOINT_SLICES) == [0, 6]


async def test_a_failed_write_is_reported_and_retried(sim, plane):
    async with plane(sim, BOTH) as cluster:
        await cluster.node("a", beating=False)
        for resource in (ENDPOINT_SLICES, ENDPOINTS):
            cluster.refuse("create", resource)
            cluster.refuse("update", resource)
        await create(cluster, SERVICES, "web", spec=SPEC)
        await cluster.at(5)
        await add_pod(cluster, "a")
        await cluster.at(10)
        assert list(await zones(cluster)) == ["a"]
        assert cluster.sent("create", ENDPOINT_SLICES) == [0, 1]
        prefix = "Error updating Endpoint Slices for Service default/web: failed to"
        name = (await slices(cluster))[0]["metadata"]["name"]
        assert sorted(message for _, _, message, _ in await cluster.events()) == [
            f"{prefix} create EndpointSlice for Service default/web: refused",
            f"{prefix} update {name} EndpointSlice for Service default/web: refused",
            "Failed to create endpoint for service default/web: refused",
            "Failed to update endpoint default/web: refused",
        ]


async def test_the_first_trigger_time_is_the_creation_of_the_service(sim, plane):
    async def trigger_times():
        objects = [*await slices(cluster), await cluster.get(ENDPOINTS, "web")]
        return {each["metadata"].get("annotations", {}).get(LAST_CHANGE_TRIGGER_TIME) for each in objects}

    async with plane(sim, BOTH) as cluster:
        await cluster.node("a", beating=False)
        await add_pod(cluster, "a")
        await cluster.at(10)
        await create(cluster, SERVICES, "web", spec=SPEC)
        assert await trigger_times() == {"2024-01-13T09:00:10Z"}
        await cluster.at(20)
        await add_pod(cluster, "b")
        assert await trigger_times() == {"2024-01-13T09:00:20Z"}
        await delete(cluster, PODS, "b")
        assert await trigger_times() == {None}
        (subset,) = (await cluster.get(ENDPOINTS, "web"))["subsets"]
        assert [each["targetRef"]["name"] for each in subset["addresses"]] == ["a"]
        await patch(cluster, PODS, "a", {"metadata": {"labels": {"app": "other"}}})
        assert "subsets" not in await cluster.get(ENDPOINTS, "web")
        await patch(cluster, SERVICES, "web", {"metadata": {"labels": {"a": "b"}}})
        assert (await cluster.get(ENDPOINTS, "web"))["metadata"]["labels"]["a"] == "b"


async def test_endpoints_without_a_service_are_deleted_only_when_the_controller_starts(sim, plane):
    async with plane(sim, [controllers.EndpointsController]) as cluster:
        await cluster.at(1)
        await create(cluster, ENDPOINTS, "leftover", subsets=SUBSETS)
        await create(cluster, ENDPOINTS, "lock", {"annotations": {LEADER: "{}"}})
        before = await cluster.names(ENDPOINTS)
        assert "leftover" in before
        cluster.manager.controllers[0].background(cluster.tasks)
        await cluster.at(2)
        assert set(before) - set(await cluster.names(ENDPOINTS)) == {"leftover"}


async def test_a_mirrored_slice_is_restored_and_ends_with_a_selector(sim, plane):
    async with plane(sim, [controllers.EndpointSliceMirroringController]) as cluster:
        await create(cluster, ENDPOINTS, "db", subsets=SUBSETS)
        assert await slices(cluster) == []
        await create(cluster, SERVICES, "db", spec={"ports": [{"port": 80}]})
        (first,) = await slices(cluster)
        await patch(cluster, ENDPOINT_SLICES, first["metadata"]["name"], {"endpoints": []})
        assert (await slices(cluster))[0]["endpoints"] == first["endpoints"]
        await patch(cluster, ENDPOINTS, "db", {"subsets": None})
        assert await slices(cluster) == []
        cluster.refuse("create", ENDPOINT_SLICES)
        await patch(cluster, ENDPOINTS, "db", {"subsets": SUBSETS})
        await cluster.at(2)
        assert len(await slices(cluster)) == 1
        await patch(cluster, SERVICES, "db", {"spec": {"selector": {"app": "db"}}})
        assert await slices(cluster) == []
        assert await cluster.events() == []
