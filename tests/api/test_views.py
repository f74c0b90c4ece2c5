from types import NoneType
from typing import Any, get_args, get_origin

import msgspec
import pytest

import kubesim.api.views as views
from kubesim.api.stored import Stored
from kubesim.api.types import is_struct, shown, underlying
from kubesim.api.views import Deployment, EndpointSlice, Event, Node, Pod, Service, View, deref, read
from kubesim.api.views.base import wire_name, without_nulls
from kubesim.api.views.meta import ApiObject
from tests.rows import assert_for_each

PLAIN = {
    "string": {str}, "meta.v1.Time": {str}, "meta.v1.MicroTime": {str}, "meta.v1.Duration": {str},
    "bool": {bool}, "int32": {int}, "int64": {int},
    "resource.Quantity": {str, int, float}, "intstr.IntOrString": {str, int}, "runtime.RawExtension": {dict[str, Any]},
    "[]byte": {str},
}  # fmt: skip
VERSIONS = {"autoscaling": ("v2", "v1"), "metrics": ("v1beta1",)}  # All others are v1.


def view_of(obj):
    return getattr(views, obj["kind"], None)


def test_every_recorded_object_of_a_viewed_kind_converts(recorded):
    kinds = set()
    for obj in recorded:
        type_ = view_of(obj)
        if type_ is not None:
            assert read(obj, type_).metadata.name == obj["metadata"]["name"]
            kinds.add(obj["kind"])
    assert kinds >= {
        "Pod",
        "Node",
        "Deployment",
        "ReplicaSet",
        "Service",
        "EndpointSlice",
        "Event",
        "Job",
        "StatefulSet",
    }


def test_an_absent_field_reads_as_empty_and_a_pointer_as_none():
    pod = read({"metadata": {"name": "web"}}, Pod)
    assert pod.spec.node_name == ""
    assert pod.spec.containers == ()
    assert pod.spec.node_selector == {}
    assert pod.spec.priority is None
    assert pod.spec.host_network is False
    assert pod.spec.affinity is None
    assert pod.status.phase == ""
    assert pod.metadata.deletion_timestamp == ""
    assert pod.metadata.generation == 0


def test_a_null_reads_like_an_absent_field():
    obj = {"metadata": {"name": "e", "creationTimestamp": None}, "eventTime": None, "firstTimestamp": None, "count": 2}
    event = read(obj, Event)
    assert (event.event_time, event.first_timestamp, event.metadata.creation_timestamp, event.count) == ("", "", "", 2)
    assert read({"metadata": {"name": "s"}, "endpoints": None, "ports": None}, EndpointSlice).endpoints == ()
    condition = {"type": "Ready", "status": "True", "lastProbeTime": None, "lastTransitionTime": None}
    pod = read({"metadata": {"name": "p"}, "status": {"conditions": [condition]}}, Pod)
    assert pod.status.conditions[0].last_transition_time == ""


def test_zero_is_not_the_same_as_absent_where_go_has_a_pointer():
    assert read({"spec": {"replicas": 0}}, Deployment).spec.replicas == 0
    assert read({"spec": {}}, Deployment).spec.replicas is None


@pytest.mark.parametrize(
    ("attribute", "name"),
    [
        ("pod_ip", "podIP"), ("pod_ips", "podIPs"), ("host_ip", "hostIP"), ("host_ips", "hostIPs"),
        ("cluster_ip", "clusterIP"), ("cluster_ips", "clusterIPs"), ("external_ips", "externalIPs"),
        ("load_balancer_ip", "loadBalancerIP"), ("provider_id", "providerID"), ("pod_cidr", "podCIDR"),
        ("container_id", "containerID"), ("image_id", "imageID"), ("host_pid", "hostPID"), ("uid", "uid"),
        ("node_name", "nodeName"), ("http_get", "httpGet"), ("qos_class", "qosClass"), ("name", "name"),
    ],
)  # fmt: skip
def test_attributes_are_the_wire_names_in_snake_case(attribute, name):
    assert wire_name(attribute) == name


def all_views(base=View):
    """Every view of a Go struct, however it is imported."""
    children = [child for child in base.__subclasses__() for child in (child, *all_views(child))]
    return [child for child in children if child is not ApiObject]


def test_a_view_matches_the_go_struct_of_the_same_name():
    """A misspelled field in a view would silently read as absent."""
    assert_for_each(all_views(), check_view)


def check_view(view):
    group = view.__module__.rpartition(".")[2].partition("_")[0]
    structs = [f"{group}.{version}.{view.__name__}" for version in VERSIONS.get(group, ("v1",))]
    struct = next(filter(is_struct, structs))
    known = shown(struct)
    for field in msgspec.structs.fields(view):
        assert field.encode_name in known, f"{struct} has no field {field.encode_name}"
        go_type = known[field.encode_name].type
        assert fits(field.type, go_type), f"{struct}.{field.encode_name} is {go_type}, not {field.type}"


def fits(type_, go_type):
    """Whether a view may give a field of this Go type as `type_`."""
    kind = underlying(go_type.removeprefix("*"))
    parts = set(get_args(type_) or (type_,))
    if kind in PLAIN:
        must_tell_absent_from_zero = go_type.startswith("*") and PLAIN[kind] <= {int, bool}
        return parts - {NoneType} == PLAIN[kind] and (NoneType in parts or not must_tell_absent_from_zero)
    if kind.startswith("[]"):
        return get_origin(type_) is tuple and fits(get_args(type_)[0], kind[2:])
    if kind.startswith("map["):
        return dict in {get_origin(part) for part in (type_, *parts)}
    return dict[str, Any] in (type_, *parts) or kind.rpartition(".")[2] in {part.__name__ for part in parts}


def test_views_are_frozen_and_hold_tuples():
    """All readers of a cache share one view, so it must be immutable."""
    pod = read({"metadata": {"name": "web"}, "spec": {"containers": [{"name": "c"}]}}, Pod)
    with pytest.raises(AttributeError):
        pod.metadata.name = "other"
    assert isinstance(pod.spec.containers, tuple)


def test_a_stored_object_caches_its_views():
    stored = Stored(7, {"metadata": {"name": "n1"}, "spec": {"podCIDR": "10.0.0.0/24"}})
    node = stored.view(Node)
    assert stored.view(Node) is node
    assert node.spec.pod_cidr == "10.0.0.0/24"


def test_the_metadata_of_any_kind_is_read_in_one_way():
    owners = [{"kind": "Site", "name": "a", "uid": "1"}, {"kind": "Job", "name": "b", "uid": "2", "controller": True}]
    stored = Stored(7, {"kind": "Vase", "metadata": {"name": "v", "ownerReferences": owners}, "spec": {"size": None}})
    assert stored.metadata is stored.metadata
    assert stored.metadata.controller is not None
    assert (stored.metadata.controller.kind, stored.metadata.controller.uid) == ("Job", "2")
    assert Stored(8, {"metadata": {"name": "v", "ownerReferences": owners[:1]}}).metadata.controller is None


def test_an_optional_field_has_the_default_of_the_api():
    assert deref(read({"spec": {}}, Deployment).spec.replicas, 1) == 1
    assert deref(read({"spec": {"replicas": 0}}, Deployment).spec.replicas, 1) == 0


def test_int_or_string_fields_and_quantities_accept_numbers_and_strings():
    spec = {"clusterIP": "10.0.0.1", "ports": [{"port": 80, "targetPort": "http"}, {"port": 81, "targetPort": 8081}]}
    service = read({"spec": spec}, Service)
    assert [port.target_port for port in service.spec.ports] == ["http", 8081]
    assert service.spec.cluster_ip == "10.0.0.1"
    assert read({"status": {"allocatable": {"cpu": 4, "memory": "1Gi"}}}, Node).status.allocatable["cpu"] == 4


def test_dropping_nulls_keeps_list_items_and_leaves_the_original_alone():
    obj = {"a": None, "b": [{"c": None, "d": 1}, None]}
    assert without_nulls(obj) == {"b": [{"d": 1}, None]}
    assert obj["a"] is None
    assert "a" in obj


def test_a_field_of_the_wrong_type_is_still_an_error():
    with pytest.raises(msgspec.ValidationError):
        read({"spec": {"replicas": "three"}}, Deployment)
