"""Which EndpointSlices mirror an Endpoints object."""

import pytest

from kubesim.api.meta import with_fields
from kubesim.api.services import LAST_APPLIED
from kubesim.api.stored import Stored
from kubesim.controllers.endpoints import mirroring_plan as mirroring
from kubesim.controllers.endpoints.endpoint_slice_plan import ExistingSlice


def subset(ready=("10.0.0.1",), unready=(), port=80):
    ports = [{"name": f"p{port}", "port": port, "protocol": "TCP"}] if port else []
    return {
        "addresses": [{"ip": ip} for ip in ready],
        "notReadyAddresses": [{"ip": ip} for ip in unready],
        "ports": ports,
    }


def endpoints(*subsets, **metadata):
    metadata = {"name": "db", "namespace": "default", "uid": "e"} | metadata
    return Stored(1, {"metadata": metadata, "subsets": list(subsets or [subset()])})


def plan(source, *slices):
    return mirroring.plan_mirror(source, mirroring.desired_endpoints(source), slices)


def mirrored(name="db-1"):
    (obj,) = plan(endpoints()).create
    return ExistingSlice(Stored(1, with_fields(obj, {"name": name}, "metadata")))


@pytest.mark.parametrize(
    ("subsets", "groups"),
    [
        ([subset(), subset(port=443)], {("IPv4", 443, 80): {"10.0.0.1": True}}),
        ([subset(), subset(["10.0.0.2", "10.0.0.1"])], {("IPv4", 80): {"10.0.0.1": True, "10.0.0.2": True}}),
        ([subset([], ["10.0.0.1"]), subset()], {("IPv4", 80): {"10.0.0.1": False}}),
        ([subset(), subset([], ["10.0.0.1"])], {("IPv4", 80): {"10.0.0.1": False}}),
        (
            [subset(["10.0.0.1", "2001:DB8:0::1"], port=0)],
            {("IPv4",): {"10.0.0.1": True}, ("IPv6",): {"2001:db8::1": True}},
        ),
    ],
)
def test_subsets_are_repacked_and_split_by_address_type(subsets, groups):
    desired = mirroring.desired_endpoints(endpoints(*subsets))
    assert groups == {
        (group.address_type, *(port[2] for port in group.ports)): {
            each["addresses"][0]: each["conditions"]["ready"] for each in entries
        }
        for group, entries in desired.groups.items()
    }


def test_ready_addresses_come_first_within_the_limit():
    ready = [f"10.0.{number // 250}.{number % 250}" for number in range(999)]
    desired = mirroring.desired_endpoints(endpoints(subset([*ready, "invalid"], ["1.1.1.1", "1.1.1.2"])))
    (entries,) = desired.groups.values()
    assert (len(entries), entries[-1]["addresses"], desired.skipped, desired.invalid) == (1000, ["1.1.1.1"], 2, 1)


@pytest.mark.parametrize(
    ("source", "writes"),
    [
        (endpoints(), (0, 0, 0)),
        (endpoints(annotations={LAST_APPLIED: "{}"}), (0, 0, 0)),
        (endpoints(annotations={"a": "b"}), (0, 1, 0)),
        (endpoints(labels={"a": "b"}), (0, 1, 0)),
        (endpoints(uid="recreated"), (0, 1, 0)),
        (endpoints(subset(["10.0.0.2"])), (0, 1, 0)),
        (endpoints(subset(port=443)), (0, 1, 0)),
        (endpoints(subset(["::2"])), (1, 0, 1)),
        (endpoints(subset(["::2"]), deletionTimestamp="now"), (0, 0, 1)),
        (endpoints(subset(), subset(["10.0.0.2"], port=443)), (1, 0, 0)),
    ],
)
def test_a_slice_is_updated_instead_of_replaced_unless_its_address_type_changes(source, writes):
    result = plan(source, mirrored())
    assert tuple(map(len, result)) == writes
    assert all(each["metadata"]["name"] == "db-1" for each in result.update)


def test_a_duplicate_slice_is_deleted():
    assert [each.name for each in plan(endpoints(), mirrored(), mirrored("db-2")).delete] == ["db-2"]


@pytest.mark.parametrize(
    ("metadata", "is_mirrored"),
    [
        ({"labels": {mirroring.SKIP_MIRROR: "false"}}, True),
        ({"labels": {mirroring.SKIP_MIRROR: "true"}}, False),
        ({"annotations": {mirroring.LEADER: ""}}, False),
    ],
)
def test_endpoints_can_opt_out(metadata, is_mirrored):
    assert mirroring.should_mirror(endpoints(**metadata)) == is_mirrored
