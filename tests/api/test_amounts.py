"""The requests and limits of a whole Pod."""

import pytest

from kubesim.api.quota.amounts import pod_limits, pod_requests, texts, with_status_resources
from kubesim.api.scheduling import dominant_init_container
from kubesim.api.views import PodSpec, read


def cpu(request, limit):
    return {"requests": {"cpu": request}, "limits": {"cpu": limit}}


@pytest.mark.parametrize(
    ("reported", "reason", "request_", "limit"),
    [
        ({}, "", "2", "4"),
        ({"allocatedResources": {"cpu": "3"}}, "", "2", "4"),
        ({"resources": cpu("1", "5")}, "", "2", "5"),
        ({"resources": cpu("1", "3"), "allocatedResources": {"cpu": "3"}}, "Deferred", "3", "4"),
        ({"resources": cpu("1", "3")}, "Infeasible", "1", "3"),
    ],
)
def test_the_resources_in_the_status_count_during_a_resize(reported, reason, request_, limit):
    status = {
        "containerStatuses": [{"name": "web", **reported}],
        "conditions": [{"type": "PodResizePending", "reason": reason}] if reason else [],
    }
    pod = with_status_resources(
        {"spec": {"containers": [{"name": "web", "resources": cpu("2", "4")}]}, "status": status}
    )
    assert (texts(pod_requests(pod)), texts(pod_limits(pod))) == ({"cpu": request_}, {"cpu": limit})


def test_overhead_is_added_only_to_limits_that_are_not_zero():
    containers = [{"name": "web", "resources": {"limits": {"cpu": "0", "memory": "1Gi"}}}]
    pod = {"spec": {"containers": containers, "overhead": {"cpu": "1", "memory": "1Gi", "ephemeral-storage": "1Gi"}}}
    assert texts(pod_limits(pod)) == {"cpu": "0", "memory": "2Gi"}


def test_the_dominant_init_container_is_counted_with_the_sidecars_before_it():
    def container(name, request, **fields):
        return {"name": name, "resources": {"requests": {"cpu": request}}, **fields}

    init = [container("first", "700m"), container("proxy", "800m", restartPolicy="Always"), container("second", "500m")]
    for request, expected in (("100m", "second"), ("500m", "")):
        spec = read({"initContainers": init, "containers": [container("main", request)]}, PodSpec)
        assert dominant_init_container(spec, "cpu") == expected
