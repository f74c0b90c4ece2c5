"""How the total resource requests of a Pod are calculated."""

from typing import Any

import pytest

from kubesim.api.views import PodSpec, read
from kubesim.scheduler.pod_info import add, non_zero_pod_requests, pod_requests, subtract

MIB = 1024 * 1024


def spec(**fields: Any) -> PodSpec:
    return read(fields, PodSpec)


def container(cpu: str = "", memory: str = "", **fields: Any) -> dict[str, Any]:
    requests = {"cpu": cpu, "memory": memory}
    return {"name": "c", "resources": {"requests": {k: v for k, v in requests.items() if v}}} | fields


def test_the_requests_of_containers_add_up() -> None:
    pod = spec(containers=[container("250m", "64Mi"), container("1", "1G")])
    assert pod_requests(pod) == {"cpu": 1250, "memory": 64 * MIB + 10**9}


def test_the_largest_init_container_counts_if_it_exceeds_the_containers() -> None:
    pod = spec(containers=[container("500m", "1Gi")], initContainers=[container("1"), container("200m", "2Gi")])
    assert pod_requests(pod) == {"cpu": 1000, "memory": 2048 * MIB}


def test_a_sidecar_adds_to_later_init_containers_and_to_the_containers() -> None:
    sidecar = container("300m", restartPolicy="Always")
    pod = spec(containers=[container("500m")], initContainers=[container("900m"), sidecar, container("600m")])
    assert pod_requests(pod)["cpu"] == 900  # 300 + 600, the same as the first alone; 300 + 500 is less.


def test_pod_overhead_is_added() -> None:
    assert pod_requests(spec(containers=[container("1")], overhead={"cpu": "50m"}))["cpu"] == 1050


def test_pod_level_resources_replace_the_sum() -> None:
    pod = spec(containers=[container("1", "1Gi")], resources={"requests": {"cpu": "3"}})
    assert pod_requests(pod) == {"cpu": 3000, "memory": 1024 * MIB}
    assert non_zero_pod_requests(pod)["cpu"] == 3000


def test_containers_without_requests_get_defaults_for_scoring() -> None:
    pod = spec(containers=[container(), container("1")])
    assert pod_requests(pod) == {"cpu": 1000}
    assert non_zero_pod_requests(pod) == {"cpu": 1100, "memory": 400 * MIB}


def test_extended_resources_are_counted_in_whole_units() -> None:
    gpu = {"name": "c", "resources": {"requests": {"example.com/gpu": "2"}}}
    assert pod_requests(spec(containers=[gpu, gpu])) == {"example.com/gpu": 4}


@pytest.mark.parametrize("less", [{"cpu": 5}, {"cpu": 2, "gpu": 1}])
def test_subtracting_added_resources_leaves_no_zero_entries(less: dict[str, int]) -> None:
    total = {"cpu": 5}
    add(total, less)
    subtract(total, less)
    assert total == {"cpu": 5}
    subtract(total, {"cpu": 5})
    assert total == {}
