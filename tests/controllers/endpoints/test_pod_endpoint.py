"""Tests of kubesim.controllers.endpoints.pod_endpoint."""

from typing import Any

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import Pod, Service
from kubesim.api.views.discovery import EndpointPort
from kubesim.controllers.endpoints.pod_endpoint import (
    address_types,
    pod_endpoints_changed,
    pod_to_endpoints,
    port_key,
    port_objects,
    should_pod_be_in_endpoints,
)


def service(**spec: Any) -> Service:
    spec = {"clusterIP": "10.96.0.1", "ipFamilies": ["IPv4"], "selector": {"app": "web"}} | spec
    return msgspec.convert({"metadata": {"name": "web", "namespace": "default"}, "spec": spec}, Service)


def pod(*, ready: str = "True", ips: tuple[str, ...] = ("10.0.0.1",), phase: str = "Running", **more: Any) -> Stored:
    """A Pod on node-1; `more` goes into metadata or spec."""
    metadata = {"name": "web-1", "namespace": "default", "uid": "u", "labels": {"app": "web"}}
    metadata |= {key: value for key, value in more.items() if key == "deletionTimestamp"}
    spec = {"nodeName": "node-1", "containers": []}
    spec |= {key: value for key, value in more.items() if key != "deletionTimestamp"}
    status: dict[str, Any] = {"phase": phase, "conditions": [{"type": "Ready", "status": ready}]}
    if ips:
        status |= {"podIP": ips[0], "podIPs": [{"ip": ip} for ip in ips]}
    return Stored(1, {"metadata": metadata, "spec": spec, "status": status})


def only(stored: Stored, of: Service, zone: str = "") -> dict[str, Any]:
    (placed,) = pod_to_endpoints(stored.view(Pod), of, zone)
    return placed.endpoint


def test_an_endpoint_has_its_address_conditions_target_ref_node_and_zone() -> None:
    """The fields are in the same order as on a real cluster."""
    entry = only(pod(), service(), zone="eu-1")
    assert list(entry.items()) == [
        ("addresses", ["10.0.0.1"]),
        ("conditions", {"ready": True, "serving": True, "terminating": False}),
        ("targetRef", {"kind": "Pod", "namespace": "default", "name": "web-1", "uid": "u"}),
        ("nodeName", "node-1"),
        ("zone", "eu-1"),
    ]


def test_a_terminating_pod_serves_but_is_not_ready() -> None:
    leaving = pod(deletionTimestamp="2024-01-13T09:00:00Z")
    assert only(leaving, service())["conditions"] == {"ready": False, "serving": True, "terminating": True}


def test_publish_not_ready_addresses_marks_every_endpoint_as_ready() -> None:
    unready = pod(ready="False")
    assert only(unready, service())["conditions"]["ready"] is False
    published = only(unready, service(publishNotReadyAddresses=True))
    assert published["conditions"] == {"ready": True, "serving": False, "terminating": False}


def test_a_pod_of_the_services_subdomain_has_a_host_name() -> None:
    member = pod(hostname="db-0", subdomain="web")
    assert only(member, service(clusterIP="None"))["hostname"] == "db-0"
    assert "hostname" not in only(pod(hostname="db-0", subdomain="other"), service())


def test_a_terminated_pod_or_one_without_an_ip_has_no_endpoint() -> None:
    assert should_pod_be_in_endpoints(pod().view(Pod))
    assert not should_pod_be_in_endpoints(pod(phase="Succeeded").view(Pod))
    assert not should_pod_be_in_endpoints(pod(ips=()).view(Pod))


def test_each_address_type_has_separate_slices() -> None:
    dual = service(ipFamilies=["IPv4", "IPv6"])
    placed = pod_to_endpoints(pod(ips=("10.0.0.1", "fd00::1")).view(Pod), dual, "")
    assert [(p.group.address_type, p.key.addresses) for p in placed] == [
        ("IPv4", ("10.0.0.1",)),
        ("IPv6", ("fd00::1",)),
    ]
    assert pod_to_endpoints(pod().view(Pod), service(ipFamilies=["IPv6"]), "") == []


def test_without_ip_families_the_address_types_follow_from_the_cluster_ip() -> None:
    """Old Services have no ipFamilies. A headless one gets both address types."""
    assert address_types(service(ipFamilies=[])) == ("IPv4",)
    assert address_types(service(ipFamilies=[], clusterIP="fd00::1")) == ("IPv6",)
    assert address_types(service(ipFamilies=[], clusterIP="None")) == ("IPv4", "IPv6")


def test_a_target_port_is_a_number_or_a_named_port_of_the_pod() -> None:
    ports = [
        {"name": "http", "port": 80, "protocol": "TCP", "targetPort": 8080},
        {"name": "metrics", "port": 90, "protocol": "TCP", "targetPort": "metrics", "appProtocol": "http"},
        {"name": "missing", "port": 91, "protocol": "TCP", "targetPort": "nobody"},
    ]
    containers = [{"name": "c", "ports": [{"name": "metrics", "containerPort": 9090, "protocol": "TCP"}]}]
    (placed,) = pod_to_endpoints(pod(containers=containers).view(Pod), service(ports=ports), "")
    assert placed.group.ports == (("http", "TCP", 8080, ""), ("metrics", "TCP", 9090, "http"))
    sidecar = [
        {"name": "s", "restartPolicy": "Always", "ports": [{"name": "metrics", "containerPort": 7, "protocol": "TCP"}]}
    ]
    (placed,) = pod_to_endpoints(pod(initContainers=sidecar).view(Pod), service(ports=ports), "")
    assert placed.group.ports[1][2] == 7


def test_the_port_key_survives_a_round_trip_in_any_order() -> None:
    ports = (("a", "TCP", 1, ""), ("b", "UDP", 2, "http"))
    assert port_key(msgspec.convert(port_objects(ports), list[EndpointPort])) == ports
    assert port_key(msgspec.convert(port_objects(ports)[::-1], list[EndpointPort])) == ports
    assert port_key(()) == ()


def test_only_pod_changes_that_affect_the_endpoint_count() -> None:
    assert not pod_endpoints_changed(pod(), pod(restartPolicy="Always"))
    assert pod_endpoints_changed(pod(), pod(ready="False"))
    assert pod_endpoints_changed(pod(), pod(ips=("10.0.0.2",)))
    assert pod_endpoints_changed(pod(), pod(phase="Failed"))
    assert pod_endpoints_changed(pod(), pod(deletionTimestamp="2024-01-13T09:00:00Z"))
    assert pod_endpoints_changed(pod(), pod(nodeName="node-2"))


def test_ports_have_the_order_that_a_real_control_plane_gave_them() -> None:
    ports = (
        ("dns", "UDP", 53, ""),
        ("dns-tcp", "TCP", 53, ""),
        ("http", "TCP", 80, "http"),
        ("https", "TCP", 443, ""),
        ("metrics", "TCP", 9153, ""),
    )
    assert [port["name"] for port in port_objects(ports)] == ["dns", "https", "http", "dns-tcp", "metrics"]
