"""The condition Unused of a PVC."""

from kubesim.api.conditions import condition
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PODS
from tests.controllers.requests import delete
from tests.controllers.test_storage_decisions import CONTROLLERS, USES_DATA, add_claim, add_volume, pvc
from tests.decided import deciding


async def unused(cluster):
    found = condition(await cluster.get(PERSISTENT_VOLUME_CLAIMS, "data"), "Unused")
    return (found["status"], found["reason"], found["lastTransitionTime"][-3:-1]) if found else None


async def test_a_bound_pvc_is_unused_unless_a_pod_that_has_not_terminated_references_it(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await add_volume(cluster, "disk")
        await add_claim(cluster, "data")
        await cluster.at(10)
        assert await unused(cluster) == ("True", "NoPodsUsingPVC", "00")
        await cluster.pod("unscheduled", volumes=USES_DATA)
        await cluster.pod("job", "node-1", volumes=USES_DATA)
        await cluster.at(20)
        deciding(sim, pvc("data"), "pvc-usage.used", pod="unscheduled")
        await delete(cluster, PODS, "unscheduled")
        await cluster.at(30)
        assert await unused(cluster) == ("False", "PodUsingPVC", "10")
        await cluster.pod_status("job", "False", phase="Succeeded")
        await cluster.at(40)
        assert await unused(cluster) == ("True", "NoPodsUsingPVC", "30")
        deciding(sim, pvc("data"), "pvc-usage.unused")


async def test_a_pending_pvc_has_no_condition(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await add_claim(cluster, "data")
        await cluster.pod("web", volumes=USES_DATA)
        await cluster.at(10)
        assert await unused(cluster) is None


async def test_the_condition_of_a_deleted_pvc_is_not_updated(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await add_volume(cluster, "disk")
        await cluster.pod("job", "node-1", volumes=USES_DATA)
        await add_claim(cluster, "data")
        await delete(cluster, PERSISTENT_VOLUME_CLAIMS, "data")
        await cluster.pod_status("job", "False", phase="Succeeded")
        await cluster.at(10)
        assert await unused(cluster) == ("False", "PodUsingPVC", "00")


async def test_a_pod_that_is_not_in_the_cache_yet_counts(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await add_volume(cluster, "disk")
        await cluster.at(1)
        cluster.before("list", PODS, lambda: cluster.pod("web", volumes=USES_DATA))
        await add_claim(cluster, "data")
        await cluster.at(10)
        rules = [record.rule.id for record in sim.decisions.by_subject[pvc("data")]]
        assert {rule for rule in rules if rule.startswith("pvc-usage.")} == {"pvc-usage.used"}
