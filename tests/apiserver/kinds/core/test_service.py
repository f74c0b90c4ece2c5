"""Services: addresses and ports from the server's pools."""

from ipaddress import IPv4Address, IPv4Network
from random import Random
from typing import Any

import pytest

from kubesim.api.errors import ApiError, InvalidError
from kubesim.api.resources import BY_PLURAL, SERVICES
from kubesim.api.stored import Object
from kubesim.apiserver.kinds.core.service_allocation import AddressPool, Pool, PoolError
from kubesim.etcd import Member
from kubesim.sim import Simulation


def service(name: str = "web", **spec: Any) -> Object:
    return {"metadata": {"name": name}, "spec": {"selector": {"app": name}, "ports": [{"port": 80}], **spec}}


async def refusal_of(api: Any, name: str = "x", **spec: Any) -> str:
    with pytest.raises(InvalidError) as refusal:
        await api.create(SERVICES, service(name, **spec))
    return str(refusal.value)


async def test_a_service_gets_a_cluster_ip_from_the_service_cidr(sim: Simulation, boot: Any) -> None:
    """The range is 10.96.0.0/12, without the band that is reserved for static addresses."""
    async with boot(sim) as api:
        made = (await api.create(SERVICES, service())).object
        spec = made["spec"]
        assert IPv4Address(spec["clusterIP"]) in IPv4Network("10.96.0.0/12")
        assert IPv4Address(spec["clusterIP"]) > IPv4Address("10.96.1.0")
        assert spec == {
            "selector": {"app": "web"},
            "ports": [{"port": 80, "protocol": "TCP", "targetPort": 80}],
            "type": "ClusterIP",
            "sessionAffinity": "None",
            "internalTrafficPolicy": "Cluster",
            "clusterIP": spec["clusterIP"],
            "clusterIPs": [spec["clusterIP"]],
            "ipFamilies": ["IPv4"],
            "ipFamilyPolicy": "SingleStack",
        }
        assert made["status"] == {"loadBalancer": {}}
        assert "generation" not in made["metadata"]


async def test_addresses_are_the_same_for_the_same_seed(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as one:
        first = (await one.create(SERVICES, service())).object["spec"]["clusterIP"]
    async with boot(Simulation(7)) as two:
        assert (await two.create(SERVICES, service())).object["spec"]["clusterIP"] == first
    async with boot(Simulation(8)) as three:
        assert (await three.create(SERVICES, service())).object["spec"]["clusterIP"] != first


async def test_a_specific_cluster_ip_can_be_requested(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(SERVICES, service(clusterIP="10.96.0.10"))
        assert await refusal_of(api, clusterIP="10.96.0.10") == (
            'Service "x" is invalid: spec.clusterIPs: Invalid value: ["10.96.0.10"]: failed to allocate IP 10.96.0.10: '
            "provided IP is already allocated"
        )
        assert await refusal_of(api, clusterIP="1.2.3.4") == (
            'Service "x" is invalid: spec.clusterIPs: Invalid value: ["1.2.3.4"]: failed to allocate IP 1.2.3.4: '
            "the provided network does not match the current range"
        )
        await api.delete(SERVICES, "web")
        await api.create(SERVICES, service("other", clusterIP="10.96.0.10"))


async def test_a_rejected_service_releases_its_cluster_ip(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(SERVICES, service())
        with pytest.raises(Exception, match='services "web" already exists'):
            await api.create(SERVICES, service(clusterIP="10.96.0.11"))
        await api.create(SERVICES, service("dry", clusterIP="10.96.0.11"), dry_run=True)
        await api.create(SERVICES, service("real", clusterIP="10.96.0.11"))


async def test_a_headless_service_has_no_cluster_ip(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        spec = (await api.create(SERVICES, service(clusterIP="None"))).object["spec"]
        assert (spec["clusterIP"], spec["clusterIPs"]) == ("None", ["None"])
        await api.create(SERVICES, service("b", clusterIP="None"))


async def test_a_cluster_ip_is_immutable(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(SERVICES, service())
        changed = await api.update(SERVICES, service(ports=[{"port": 81}]))
        assert changed.object["spec"]["clusterIP"] == made.object["spec"]["clusterIP"]
        with pytest.raises(InvalidError, match="may not change once set"):
            await api.patch(SERVICES, "web", {"spec": {"clusterIP": "10.96.0.77", "clusterIPs": ["10.96.0.77"]}})


async def test_node_ports_come_from_30000_to_32767(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = (await api.create(SERVICES, service(type="NodePort"))).object["spec"]["ports"][0]["nodePort"]
        assert 30000 <= made <= 32767
        await api.create(SERVICES, service("b", type="LoadBalancer", ports=[{"port": 80, "nodePort": 30001}]))
        assert await refusal_of(api, type="NodePort", ports=[{"port": 80, "nodePort": 30001}]) == (
            'Service "x" is invalid: spec.ports[0].nodePort: Invalid value: 30001: provided port is already allocated'
        )
        assert await refusal_of(api, type="NodePort", ports=[{"port": 80, "nodePort": 80}]) == (
            'Service "x" is invalid: spec.ports[0].nodePort: Invalid value: 80: provided port is not in the valid '
            "range. The range of valid ports is 30000-32767"
        )
        await api.patch(SERVICES, "b", {"metadata": {"labels": {"a": "b"}}})
        await api.delete(SERVICES, "b")
        await api.create(SERVICES, service("c", type="NodePort", ports=[{"port": 80, "nodePort": 30001}]))


async def test_allocations_are_rebuilt_from_services_after_a_restart(sim: Simulation, boot: Any) -> None:
    etcd = Member(sim)
    async with boot(sim, etcd) as api:
        await api.create(SERVICES, service(clusterIP="10.96.0.10"))
    async with boot(sim, etcd) as api:
        assert "provided IP is already allocated" in await refusal_of(api, clusterIP="10.96.0.10")


async def test_service_ports_are_validated(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        assert await refusal_of(api, ports=[]) == 'Service "x" is invalid: spec.ports: Required value'
        assert await refusal_of(api, ports=[{"port": 80}, {"port": 81}]) == (
            'Service "x" is invalid: [spec.ports[0].name: Required value, spec.ports[1].name: Required value]'
        )
        assert await refusal_of(api, ports=[{"name": "a", "port": 80}, {"name": "a", "port": 81}]) == (
            'Service "x" is invalid: spec.ports[1].name: Duplicate value: "a"'
        )
        assert await refusal_of(api, "1bad", ports=[{"port": 0}]) == (
            'Service "1bad" is invalid: [spec.ports[0].port: Invalid value: 0: must be between 1 and 65535, inclusive, '
            "spec.ports[0].targetPort: Invalid value: 0: must be between 1 and 65535, inclusive]"
        )
        assert await refusal_of(api, ports=[{"port": 80, "targetPort": "no way"}]) == (
            'Service "x" is invalid: spec.ports[0].targetPort: Invalid value: "no way": '
            "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)"
        )
        assert await refusal_of(api, ports=[{"port": 80, "protocol": "ICMP"}], sessionAffinity="Maybe") == (
            'Service "x" is invalid: [spec.ports[0].protocol: Unsupported value: "ICMP": supported values: "SCTP", '
            '"TCP", "UDP", spec.sessionAffinity: Unsupported value: "Maybe": supported values: "ClientIP", "None"]'
        )
        assert await refusal_of(api, type="Bogus") == (
            'Service "x" is invalid: spec.type: Unsupported value: "Bogus": supported values: "ClusterIP", '
            '"ExternalName", "LoadBalancer", "NodePort"'
        )
        assert await refusal_of(api, type="ExternalName", ports=[]) == (
            'Service "x" is invalid: spec.externalName: Required value'
        )


def test_a_nearly_full_pool_finds_the_last_free_number() -> None:
    pool = Pool(1, 5, 3, Random(1))
    assert sorted(pool.allocate_next() for _ in range(5)) == [1, 2, 3, 4, 5]
    with pytest.raises(PoolError, match=r"^range is full$"):
        pool.allocate_next()
    pool.release(2)
    assert pool.allocate_next() == 2


def test_an_invalid_cluster_ip_is_rejected() -> None:
    pool = AddressPool(IPv4Network("10.0.0.0/28"), Random(1))
    with pytest.raises(PoolError, match="is not valid"):
        pool.allocate("web")
    assert pool.allocate_next() in {f"10.0.0.{number}" for number in range(1, 15)}


async def patched(api: Any, **spec: Any) -> Object:
    """What a merge patch of the spec makes of the Service web."""
    made = await api.patch(SERVICES, "web", {"spec": spec})
    spec_made: Object = made.object["spec"]
    return spec_made


async def test_changing_the_type_from_node_port_releases_the_node_ports(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(SERVICES, service(type="LoadBalancer", loadBalancerClass="x.io/y"))
        spec = await patched(api, type="ClusterIP")
        assert spec["ports"] == [{"port": 80, "protocol": "TCP", "targetPort": 80}]
        assert not {"externalTrafficPolicy", "allocateLoadBalancerNodePorts", "loadBalancerClass"} & set(spec)


async def test_an_external_name_service_has_no_cluster_ip(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(SERVICES, service())
        spec = await patched(api, type="ExternalName", externalName="a.example.com")
        assert not {"clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"} & set(spec)
        assert (await patched(api, type="ClusterIP", externalName=None))["clusterIP"].startswith("10.")


async def test_an_update_that_omits_the_node_port_keeps_it(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = (await api.create(SERVICES, service(type="NodePort"))).object
        spec = await patched(api, ports=[{"port": 81}])
        assert spec["ports"][0]["nodePort"] == made["spec"]["ports"][0]["nodePort"]


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"externalTrafficPolicy": "Local"}, "may only be set for externally-accessible services"),
        ({"healthCheckNodePort": 30001}, "may only be set when `type` is 'LoadBalancer' and"),
        ({"loadBalancerSourceRanges": ["10.0.0.0/8"]}, "spec.LoadBalancerSourceRanges: Forbidden: may only be used"),
        ({"loadBalancerClass": "x.io/y"}, "spec.loadBalancerClass: Forbidden: may only be used when `type` is"),
        ({"ports": [{"port": 80, "nodePort": 30001}]}, "may not be used when `type` is 'ClusterIP'"),
        ({"ports": [{"name": "a", "port": 80}, {"name": "b", "port": 80}]}, 'Duplicate value: {"Name":"","Protocol"'),
        ({"ipFamilyPolicy": "RequireDualStack"}, "this cluster is not configured for dual-stack services"),
        ({"type": "NodePort", "clusterIP": "None"}, "may not be set to 'None' for NodePort services"),
        ({"type": "ExternalName", "externalName": "x", "clusterIP": "None"}, "may not be set for ExternalName"),
    ],
)
async def test_a_type_allows_only_its_own_fields(sim: Simulation, boot: Any, spec: Object, words: str) -> None:
    async with boot(sim) as api:
        assert words in await refusal_of(api, **spec)


async def test_the_load_balancer_class_is_immutable(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(SERVICES, service(type="LoadBalancer"))
        with pytest.raises(InvalidError, match="may not change once set"):
            await patched(api, loadBalancerClass="x.io/y")


async def test_only_a_load_balancer_service_can_have_an_ingress_status(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = (await api.create(SERVICES, service(type="LoadBalancer"))).object
        status = {"loadBalancer": {"ingress": [{"ip": "1.2.3.4"}]}}
        changed = (await api.update(SERVICES, {**made, "status": status}, subresource="status")).object
        assert changed["status"]["loadBalancer"]["ingress"] == [{"ip": "1.2.3.4", "ipMode": "VIP"}]
        other = (await api.create(SERVICES, service("plain"))).object
        with pytest.raises(InvalidError, match=r"may only be used when `spec\.type` is"):
            await api.update(SERVICES, {**other, "status": status}, subresource="status")


async def test_changing_the_type_from_load_balancer_clears_the_ingress_status(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = (await api.create(SERVICES, service(type="LoadBalancer"))).object
        status = {"loadBalancer": {"ingress": [{"ip": "1.2.3.4"}]}}
        await api.update(SERVICES, {**made, "status": status}, subresource="status")
        changed = await api.patch(SERVICES, "web", {"spec": {"type": "ClusterIP"}})
        assert changed.object["status"] == {"loadBalancer": {}}


async def test_validating_admission_sees_the_allocated_values_and_a_denial_releases_them(
    sim: Simulation, boot: Any
) -> None:
    version = "admissionregistration.k8s.io/v1"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["services"]}
    expression = "object.spec.clusterIP != 'None' && object.metadata.name == 'web'"
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": expression}]}
    binding = {"policyName": "p", "validationActions": ["Deny"]}
    ports = [{"port": 80, "nodePort": 30001}]
    async with boot(sim) as api:
        for plural, spec in (("validatingadmissionpolicies", policy), ("validatingadmissionpolicybindings", binding)):
            await api.create(BY_PLURAL[version, plural], {"metadata": {"name": "p"}, "spec": spec})
        with pytest.raises(ApiError, match="failed expression"):
            await api.create(SERVICES, service("other", type="NodePort", ports=ports))
        await api.create(SERVICES, service(type="NodePort", ports=ports))


async def test_a_service_that_gets_too_few_node_ports_releases_everything(
    sim: Simulation, boot: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("NODE_PORT_LAST", "NODE_PORT_FIRST_DYNAMIC"):
        monkeypatch.setattr(f"kubesim.apiserver.kinds.core.service.{name}", 30000)
    ports = [{"name": "a", "port": 80}, {"name": "b", "port": 81}]
    async with boot(sim) as api:
        with pytest.raises(ApiError, match="failed to allocate a nodePort: range is full"):
            await api.create(SERVICES, service(type="NodePort", clusterIP="10.96.0.50", ports=ports))
        await api.create(SERVICES, service(type="NodePort", clusterIP="10.96.0.50"))


async def test_an_update_cannot_use_a_node_port_twice_for_one_protocol(sim: Simulation, boot: Any) -> None:
    first = {"name": "a", "port": 80, "nodePort": 30001}
    second = {"name": "b", "port": 81, "nodePort": 30001}
    async with boot(sim) as api:
        await api.create(SERVICES, service(type="NodePort", ports=[first]))
        with pytest.raises(ApiError, match=r"^duplicate nodePort: \{TCP 30001\}$"):
            await api.patch(SERVICES, "web", {"spec": {"ports": [first, second]}})
        await api.patch(SERVICES, "web", {"spec": {"ports": [first, {**second, "protocol": "UDP"}]}})
