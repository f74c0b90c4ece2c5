"""The defaults of a Pod's `spec.resources`."""

from typing import Any

import pytest

from kubesim.api.resources import LIMIT_RANGES, PODS
from kubesim.api.stored import Object
from kubesim.apiserver.kinds.core.pod import compute_pod_qos
from kubesim.apiserver.kinds.core.pod_level_resources import default_pod_level_resources
from kubesim.sim import Simulation

ONE = {"cpu": "1"}
TWO = {"cpu": "2"}
THREE = {"cpu": "3"}
PAGES = {"hugepages-2Mi": "4Mi"}


@pytest.mark.parametrize(
    ("own", "containers", "expected"),
    [
        pytest.param({}, [{"requests": ONE}], {}, id="empty resources stay empty"),
        pytest.param({"limits": TWO}, [{}], {"limits": TWO, "requests": TWO}, id="request from the limit"),
        pytest.param(
            {"limits": THREE}, [{"requests": ONE}] * 2, {"limits": THREE, "requests": TWO}, id="request from containers"
        ),
        pytest.param(
            {"requests": {"memory": "1Gi"}},
            [{"requests": ONE}],
            {"requests": {"memory": "1Gi", **ONE}},
            id="request without any limit",
        ),
        pytest.param(
            {"requests": ONE}, [{"limits": ONE}] * 2, {"requests": ONE, "limits": TWO}, id="limit from containers"
        ),
        pytest.param({"requests": ONE}, [{"limits": ONE}, {}], {"requests": ONE}, id="a container without a limit"),
        pytest.param(
            {"requests": THREE}, [{"limits": ONE}], {"requests": THREE, "limits": THREE}, id="limit from the request"
        ),
        pytest.param(
            {"requests": ONE}, [{"limits": PAGES}, {}], {"requests": ONE | PAGES, "limits": PAGES}, id="huge pages"
        ),
    ],
)
def test_missing_requests_and_limits_are_defaulted(own: Object, containers: list[Object], expected: Object) -> None:
    spec = {"resources": own, "containers": [{"resources": each} for each in containers]}
    assert default_pod_level_resources(spec)["resources"] == expected


def test_empty_resources_do_not_determine_the_qos_class() -> None:
    assert compute_pod_qos({"resources": {}, "containers": [{"resources": {"requests": ONE}}]}) == "Burstable"


async def test_the_defaults_include_the_requests_from_a_limit_range(sim: Simulation, boot: Any) -> None:
    limits = [{"type": "Container", "defaultRequest": ONE}]
    async with boot(sim) as api:
        await api.create(LIMIT_RANGES, {"metadata": {"name": "a"}, "spec": {"limits": limits}})
        pod = await api.pod(resources={"limits": TWO})
    assert pod.object["spec"]["resources"] == {"limits": TWO, "requests": ONE}


@pytest.mark.parametrize("subresource", ["", "resize"])
async def test_an_update_that_omits_the_resources_keeps_them(sim: Simulation, boot: Any, subresource: str) -> None:
    async with boot(sim) as api:
        created = await api.pod(resources={"limits": TWO})
        updated = await api.patch(PODS, "web", {"spec": {"resources": None}}, subresource=subresource)
    assert updated.object["spec"] == created.object["spec"]
    assert updated.object["metadata"]["generation"] == 1


async def test_a_resize_sets_the_defaults(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod(resources={"limits": TWO})
        patch = {"spec": {"resources": {"limits": THREE, "requests": None}}}
        resized = await api.patch(PODS, "web", patch, subresource="resize")
    assert resized.object["spec"]["resources"] == {"limits": THREE, "requests": THREE}
