"""ServiceCIDRs: additional ranges of cluster IPs, and their protection from deletion."""

import asyncio
from ipaddress import IPv4Network
from random import Random

import pytest

from kubesim.api.errors import InvalidError, NotFoundError
from kubesim.api.resources import SERVICE_CIDRS, SERVICES
from kubesim.apiserver.kinds.core.service_allocation import AddressPool, PoolError
from kubesim.controllers.service_cidr import ServiceCidrController
from tests.decided import decided, deciding


async def create_cidr(client, name, network):
    await client.create(SERVICE_CIDRS, {"metadata": {"name": name}, "spec": {"cidrs": [network]}})
    await asyncio.sleep(1)


async def create_service(client, name, address):
    spec = {"clusterIP": address, "ports": [{"port": 80}]}
    await client.create(SERVICES, {"metadata": {"name": name, "namespace": "default"}, "spec": spec})


async def ready_status(client, name):
    return [each["status"] for each in (await client.get(SERVICE_CIDRS, name)).object["status"]["conditions"]]


async def test_a_deleted_range_stays_until_its_last_service_is_deleted(sim, plane):
    async with plane(sim, [ServiceCidrController]) as cluster:
        client = cluster.client
        with pytest.raises(InvalidError, match="does not match the current range"):
            await create_service(client, "web", "10.20.0.5")
        await create_cidr(client, "extra", "10.20.0.0/24")
        assert await ready_status(client, "extra") == ["True"]
        deciding(sim, "ServiceCIDR extra", "servicecidr.ready")
        await create_service(client, "web", "10.20.0.5")

        await client.delete(SERVICE_CIDRS, "extra")
        await asyncio.sleep(60)
        assert await ready_status(client, "extra") == ["False"]
        assert list(deciding(sim, "ServiceCIDR extra", "servicecidr.in-use").decision.waits_for) == [
            "Service default/web"
        ]
        with pytest.raises(InvalidError, match="does not match the current range"):
            await create_service(client, "other", "10.20.0.6")

        await client.delete(SERVICES, "web", "default")
        await asyncio.sleep(1)
        decided(sim, "ServiceCIDR extra", "servicecidr.unused")
        with pytest.raises(NotFoundError):
            await client.get(SERVICE_CIDRS, "extra")


async def test_a_range_that_another_one_covers_is_deleted_after_ten_seconds(sim, plane):
    async with plane(sim, [ServiceCidrController]) as cluster:
        client = cluster.client
        await create_cidr(client, "small", "10.20.0.0/24")
        await create_service(client, "web", "10.20.0.5")
        await client.delete(SERVICE_CIDRS, "small")
        await create_cidr(client, "large", "10.20.0.0/16")
        await asyncio.sleep(7)
        deciding(sim, "ServiceCIDR small", "servicecidr.grace-period")
        await asyncio.sleep(2.5)
        assert [each.name for each in (await client.list(SERVICE_CIDRS)).items] == ["large"]
        with pytest.raises(InvalidError, match="already allocated"):
            await create_service(client, "other", "10.20.0.5")


def test_addresses_come_from_an_additional_range_when_the_default_one_is_full():
    pool = AddressPool(IPv4Network("10.0.0.0/30"), Random(1))
    pool.set_additional_networks([IPv4Network("10.0.0.0/30"), IPv4Network("10.1.0.0/30")])
    assert [pool.allocate_next() for _ in range(4)] == ["10.0.0.2", "10.0.0.1", "10.1.0.2", "10.1.0.1"]
    with pytest.raises(PoolError, match="range is full"):
        pool.allocate_next()


async def test_a_terminating_range_still_covers_another_one(sim, plane):
    async with plane(sim, [ServiceCidrController]) as cluster:
        client = cluster.client
        await create_cidr(client, "first", "10.20.0.0/24")
        await create_cidr(client, "second", "10.20.0.0/24")
        await create_service(client, "web", "10.20.0.5")
        await client.delete(SERVICE_CIDRS, "first")
        await asyncio.sleep(5)
        await client.delete(SERVICE_CIDRS, "second")
        await asyncio.sleep(20)
        assert await cluster.names(SERVICE_CIDRS) == ["second"]
