"""The status and the timestamps of DeviceTaintRules, StorageVersionMigrations and CSINodes."""

import asyncio

import pytest

from kubesim.api.errors import InvalidError
from kubesim.api.resources import CSI_NODES, DEVICE_TAINT_RULES, STORAGE_VERSION_MIGRATIONS
from kubesim.apiserver.http.table import printer_for
from tests.pod_signer import outcome

NAME = {"metadata": {"name": "a"}}
RULE = {**NAME, "spec": {"taint": {"key": "broken", "effect": "None"}}}


async def test_a_taint_gets_a_new_time_only_if_its_effect_changes(sim, boot):
    async with boot(sim) as api:
        await api.create(DEVICE_TAINT_RULES, RULE)
        created = sim.clock.timestamp()
        await asyncio.sleep(5)
        rule = await api.patch(DEVICE_TAINT_RULES, "a", {"spec": {"taint": {"value": "fan"}}})
        assert rule.object["spec"]["taint"]["timeAdded"] == created
        rule = await api.patch(DEVICE_TAINT_RULES, "a", {"spec": {"taint": {"effect": "NoExecute"}}})
        row = printer_for(DEVICE_TAINT_RULES).cells(rule.object, sim.clock.unix_ns())
        assert row == ["a", "broken", "fan", "NoExecute", "0s", "5s"]


async def test_a_condition_needs_a_time_and_a_reason(sim, boot):
    async with boot(sim) as api:
        await api.create(DEVICE_TAINT_RULES, RULE)
        status = {"conditions": [{"type": "EvictionInProgress", "status": "True"}]}
        with pytest.raises(InvalidError, match=r"lastTransitionTime: Required value, .*reason: Required value"):
            await api.patch(DEVICE_TAINT_RULES, "a", {"status": status}, subresource="status")


async def test_the_success_and_the_resource_version_of_a_migration_are_final(sim, boot):
    async def set_status(status):
        return await api.patch(STORAGE_VERSION_MIGRATIONS, "a", {"status": status}, subresource="status")

    async with boot(sim) as api:
        await api.create(STORAGE_VERSION_MIGRATIONS, {**NAME, "spec": {"resource": {"resource": "secrets"}}})
        with pytest.raises(InvalidError, match="resource version is not well formed: 07"):
            await set_status({"resourceVersion": "07"})
        done = await set_status(outcome("Succeeded", resourceVersion="7"))
        assert printer_for(STORAGE_VERSION_MIGRATIONS).cells(done.object, 0) == ["a", "secrets", "Succeeded"]
        with pytest.raises(InvalidError, match="field is immutable"):
            await set_status({"resourceVersion": "8"})
        with pytest.raises(InvalidError, match="Success condition cannot be set to false once it is true"):
            await set_status(outcome("Running"))


async def test_the_status_of_a_csi_node_stays_empty(sim, boot):
    async with boot(sim) as api:
        await api.create(CSI_NODES, {**NAME, "spec": {"drivers": []}})
        status = {"storageHealth": [{"name": "disks.example"}]}
        assert (await api.patch(CSI_NODES, "a", {"status": status}, subresource="status")).object["status"] == {}
