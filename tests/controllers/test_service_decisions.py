"""The decisions about the endpoints of a Service, and about the disruptions that a PDB allows."""

from kubesim.api.resources import ENDPOINTS, POD_DISRUPTION_BUDGETS, SERVICES
from kubesim.controllers.disruption import DisruptionController
from kubesim.controllers.endpoints import EndpointSliceController, EndpointSliceMirroringController
from tests.controllers.requests import create, patch
from tests.decided import deciding

WEB = "Service default/web"
PDB = "PodDisruptionBudget default/web"


async def test_each_reason_for_missing_endpoints_has_its_rule(sim, plane):
    async with plane(sim, [EndpointSliceController]) as cluster:
        await cluster.node("a", beating=False)
        await create(cluster, SERVICES, "web", spec={"selector": {"app": "wbe"}, "ports": [{"port": 80}]})
        deciding(sim, WEB, "endpoints.no-pods", selector="app=wbe")
        await cluster.pod("one", "a", ready="False", ip="10.244.1.1")
        await cluster.pod("two")
        await cluster.at(1)
        deciding(sim, WEB, "endpoints.similar-labels", closest="app=web")
        await patch(cluster, SERVICES, "web", {"spec": {"selector": {"app": "web"}}})
        assert deciding(sim, WEB, "endpoints.none-ready").decision.waits_for == ("Pod default/one", "Pod default/two")
        await cluster.pod_status("one", "True")
        await cluster.at(2)
        assert deciding(sim, WEB, "endpoints.some-ready", ready=1).decision.waits_for == ("Pod default/two",)
        await cluster.pod_status("two", "False", phase="Failed")
        await cluster.at(3)
        deciding(sim, WEB, "endpoints.all-ready", ready=1)
        await patch(cluster, SERVICES, "web", {"spec": {"ports": [{"port": 80, "targetPort": "http"}]}})
        deciding(sim, WEB, "endpoints.named-port-missing", port="http", pods=1)


async def test_services_without_a_selector(sim, plane):
    async with plane(sim, [EndpointSliceController, EndpointSliceMirroringController]) as cluster:
        await create(cluster, SERVICES, "alias", spec={"type": "ExternalName", "externalName": "example.com"})
        deciding(sim, "Service default/alias", "endpoints.external-name", target="example.com")
        await create(cluster, SERVICES, "web", spec={"ports": [{"port": 80}]})
        deciding(sim, WEB, "endpoints.no-selector")
        await create(cluster, ENDPOINTS, "web", subsets=[{"addresses": [{"ip": "10.0.0.1"}], "ports": [{"port": 80}]}])
        deciding(sim, "Endpoints default/web", "endpoints.mirroring.mirror")
        await patch(cluster, SERVICES, "web", {"spec": {"selector": {"app": "web"}}})
        deciding(sim, "Endpoints default/web", "endpoints.mirroring.stop")


async def test_the_arithmetic_of_a_pdb(sim, plane):
    async with plane(sim, [DisruptionController]) as cluster:
        spec = {"selector": {"matchLabels": {"app": "web"}}, "minAvailable": 1}
        await create(cluster, POD_DISRUPTION_BUDGETS, "web", spec=spec)
        deciding(sim, PDB, "pdb.no-pods")
        await cluster.pod("one", ready="True")
        await cluster.at(1)
        deciding(sim, PDB, "pdb.requires-all-pods", required=1, expected=1)
        await cluster.pod("two", ready="False")
        await cluster.at(2)
        assert deciding(sim, PDB, "pdb.too-few-healthy", healthy=1).decision.waits_for == ("Pod default/two",)
        await cluster.pod_status("two", "True")
        await cluster.at(3)
        deciding(sim, PDB, "pdb.allows", allowed=1, setting="minAvailable: 1")
        await patch(cluster, POD_DISRUPTION_BUDGETS, "web", {"spec": {"minAvailable": "50%"}})
        deciding(sim, PDB, "pdb.no-expected-pods")
        job = {"apiVersion": "batch/v1", "kind": "Job", "name": "pi", "uid": "1", "controller": True}
        await cluster.pod("three", owners=[job])
        await cluster.at(4)
        deciding(sim, PDB, "pdb.sync-failed")


async def test_the_second_pdb_of_a_pod_does_not_claim_to_select_nothing(sim, plane):
    async with plane(sim, [DisruptionController]) as cluster:
        spec = {"selector": {"matchLabels": {"app": "web"}}, "minAvailable": 1}
        for name in ("all", "web"):
            await create(cluster, POD_DISRUPTION_BUDGETS, name, spec=spec)
        await cluster.pod("one", ready="True")
        await cluster.at(1)
        deciding(sim, PDB, "pdb.overlaps", chosen="all")
