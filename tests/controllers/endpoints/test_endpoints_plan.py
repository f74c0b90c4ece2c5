"""The Endpoints object of a Service."""

import pytest

from kubesim.api.services import HEADLESS_SERVICE
from kubesim.api.stored import Stored
from kubesim.api.views import Service
from kubesim.controllers.endpoints.endpoints_plan import (
    MANAGED_BY,
    MANAGER,
    OVER_CAPACITY,
    desired_subsets,
    plan_endpoints,
    truncate_endpoints,
)

PORTS = [{"name": "http", "port": 80, "protocol": "TCP", "targetPort": "web", "appProtocol": "h2c"}]
SUBSETS = [{"addresses": [{"ip": "10.0.0.1"}]}]


def service(**spec):
    metadata = {"name": "web", "namespace": "default", "labels": {"tier": "front"}}
    return Stored(1, {"metadata": metadata, "spec": {"clusterIP": "10.96.0.1", "ports": PORTS} | spec})


def pod(ips=("10.0.0.1", "fd00::1"), ready="True", phase="Running", port="web", subdomain="other", **metadata):
    containers = [{"name": "c", "ports": [{"name": port, "containerPort": 8080, "protocol": "TCP"}]}]
    spec = {"nodeName": "a", "hostname": "host", "subdomain": subdomain, "containers": containers}
    status = {"phase": phase, "podIPs": [{"ip": ip} for ip in ips], "conditions": [{"type": "Ready", "status": ready}]}
    return Stored(
        1, {"metadata": {"name": "p", "namespace": "default", "uid": "u", **metadata}, "spec": spec, "status": status}
    )


@pytest.mark.parametrize(
    ("spec", "stored", "expected"),
    [
        ({}, pod(), {"addresses": "10.0.0.1"}),
        ({}, pod(ready="False"), {"notReadyAddresses": "10.0.0.1"}),
        ({"ipFamilies": ["IPv6"]}, pod(), {"addresses": "fd00::1"}),
        ({}, pod(ips=["fd00::1"]), {}),
        ({}, pod(ips=[]), {}),
        ({}, pod(phase="Failed"), {}),
        ({}, pod(port="other"), {}),
        ({}, pod(deletionTimestamp="now"), {}),
        ({"publishNotReadyAddresses": True}, pod(ready="False", deletionTimestamp="now"), {"addresses": "10.0.0.1"}),
        ({"ports": []}, pod(), {}),
        ({"ports": [], "clusterIP": "None"}, pod(), {"addresses": "10.0.0.1"}),
        ({"ports": [PORTS[0] | {"protocol": "UDP"}]}, pod(), {}),
        ({"clusterIP": "None"}, pod(port="other"), {}),
    ],
)
def test_which_address_of_a_pod_is_listed(spec, stored, expected):
    subsets = desired_subsets(service(**spec).view(Service), [stored])
    assert {name: each[0]["ip"] for subset in subsets for name, each in subset.items() if name != "ports"} == expected


@pytest.mark.parametrize(("subdomain", "hostname"), [("web", {"hostname": "host"}), ("other", {})])
def test_an_address_has_a_hostname_only_in_the_subdomain_of_the_service(subdomain, hostname):
    reference = {"kind": "Pod", "namespace": "default", "name": "p", "uid": "u"}
    assert desired_subsets(service().view(Service), [pod(subdomain=subdomain)]) == [
        {
            "addresses": [{"ip": "10.0.0.1", **hostname, "nodeName": "a", "targetRef": reference}],
            "ports": [{"name": "http", "port": 8080, "protocol": "TCP", "appProtocol": "h2c"}],
        }
    ]


@pytest.mark.parametrize(
    ("labels", "annotations", "subsets", "is_written"),
    [
        ({}, {"a": "b"}, SUBSETS, False),
        ({HEADLESS_SERVICE: ""}, {}, SUBSETS, False),
        ({}, {}, [], True),
        ({"extra": ""}, {}, SUBSETS, True),
        ({MANAGED_BY: "other"}, {}, SUBSETS, True),
        ({}, {OVER_CAPACITY: "truncated"}, SUBSETS, True),
    ],
)
def test_endpoints_are_written_only_if_they_differ(labels, annotations, subsets, is_written):
    metadata = {"name": "web", "labels": {"tier": "front", MANAGED_BY: MANAGER}}
    existing = {
        "metadata": metadata | {"labels": metadata["labels"] | labels, "annotations": annotations},
        "subsets": subsets,
    }
    desired = {"apiVersion": "v1", "kind": "Endpoints", "metadata": metadata, "subsets": SUBSETS}
    assert plan_endpoints(service(), SUBSETS, Stored(1, existing), "") == (desired if is_written else None)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ([(600, 400)], [(600, 400)]),
        ([(1000, 1)], [(1000, 0)]),
        ([(300, 600), (300, 200)], [(300, 300), (300, 100)]),
        ([(1001, 5), (1001, 0), (1001, 0)], [(334, 0), (334, 0), (332, 0)]),
    ],
)
def test_subsets_are_truncated_proportionally_and_unready_addresses_first(before, after):
    subsets = [{"addresses": [{}] * ready, "notReadyAddresses": [{}] * unready} for ready, unready in before]
    sizes = [(len(each["addresses"]), len(each.get("notReadyAddresses", ()))) for each in truncate_endpoints(subsets)]
    assert sizes == after
    annotations = plan_endpoints(service(), subsets, None, "")["metadata"].get("annotations")
    assert annotations == (None if before == after else {OVER_CAPACITY: "truncated"})


def test_ports_are_in_the_order_that_kubernetes_gives_them():
    """The expected order is the output of RepackSubsets in Kubernetes v1.36."""
    numbers = {"dns-tcp": 53, "metrics": 9153, "http": 80, "https": 443, "admin": 8081}
    ports = [{"name": name, "port": number, "protocol": "TCP"} for name, number in numbers.items()]
    ports.append({"name": "dns", "port": 53, "protocol": "UDP"})
    ports.append({"name": "grpc", "port": 9000, "protocol": "TCP", "appProtocol": "kubernetes.io/h2c"})
    (subset,) = desired_subsets(service(ports=ports).view(Service), [pod()])
    assert [port["name"] for port in subset["ports"]] == ["admin", "grpc", "http", "https", "metrics", "dns-tcp", "dns"]
