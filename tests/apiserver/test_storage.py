"""Objects with a TTL, an API server whose connection to etcd is slow, and values written with etcdctl."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from kubesim.api.errors import AlreadyExistsError, ApiError, ExpiredError, InvalidError, NotFoundError
from kubesim.api.resources import CONFIG_MAPS, EVENTS, POD_DISRUPTION_BUDGETS, PODS, SECRETS, SERVICES
from kubesim.api.wire import DELETED
from kubesim.apiserver.storage import OBJECTS_MAX, LeaseManager
from kubesim.etcd import Member
from kubesim.etcd.messages import DeleteRangeRequest, PutRequest, RangeRequest, WatchResponse, prefix_end
from kubesim.history.stored_past import decode_if_object
from kubesim.sim import Simulation


async def test_an_event_expires_after_an_hour(sim: Simulation, boot: Any, drained: Any) -> None:
    """The etcd lease lasts one minute longer, because it is reused for that long."""
    async with boot(sim) as api:
        made = await api.create(EVENTS, {"metadata": {"name": "e"}, "involvedObject": {"kind": "Pod"}})
        stream = await api.watch(EVENTS, resource_version=str(made.revision))
        await asyncio.sleep(3600)
        await api.get(EVENTS, "e")
        await asyncio.sleep(120)
        with pytest.raises(NotFoundError):
            await api.get(EVENTS, "e")
        (event,) = await drained(stream)
        assert (event.type, event.stored.name) == (DELETED, "e")
        assert event.stored.revision > made.revision
        assert (await api.list(EVENTS)).items == []


async def test_updating_an_event_renews_its_ttl(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.create(EVENTS, {"metadata": {"name": "e"}, "involvedObject": {"kind": "Pod"}, "count": 1})
        await asyncio.sleep(3000)
        await api.patch(EVENTS, "e", {"count": 2})
        await asyncio.sleep(3000)
        assert (await api.get(EVENTS, "e")).object["count"] == 2


async def test_an_etcd_lease_is_reused_for_a_minute_and_a_thousand_objects(sim: Simulation) -> None:
    manager = LeaseManager(Member(sim), sim.clock, 3600)
    first = await manager.lease()
    assert {await manager.lease() for _ in range(OBJECTS_MAX - 1)} == {first}
    second = await manager.lease()
    assert second != first
    await asyncio.sleep(61)
    assert await manager.lease() not in (first, second)


class SlowEtcd:
    """A connection to etcd whose responses can be delayed, and whose watches can be paused."""

    def __init__(self, member: Member) -> None:
        self.member = member
        self.delay_seconds = 0
        self.watching = asyncio.Event()
        self.watching.set()
        self.is_compacted = False

    async def txn(self, request: Any) -> Any:
        return await asyncio.sleep(self.delay_seconds, await self.member.txn(request))

    async def range(self, request: Any) -> Any:
        return await asyncio.sleep(self.delay_seconds, await self.member.range(request))

    def watch(self, request: Any) -> Any:
        watch = self.member.watch(request)

        async def next_response() -> WatchResponse:
            response = await watch.next()
            await self.watching.wait()
            if self.is_compacted:
                self.is_compacted = False
                return WatchResponse(response.revision, compact_revision=response.revision)
            return response

        return SimpleNamespace(
            next=next_response,
            push_to=lambda _: asyncio.sleep(0),
            cancel=watch.cancel,
            request_progress=watch.request_progress,
        )


async def test_a_late_response_does_not_overwrite_a_newer_watch_event(sim: Simulation, boot: Any) -> None:
    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        await slow.create(CONFIG_MAPS, {"metadata": {"name": "recreated"}})
        etcd.delay_seconds = 2
        writes = asyncio.gather(
            slow.create(CONFIG_MAPS, {"metadata": {"name": "deleted"}}), slow.delete(CONFIG_MAPS, "recreated")
        )
        await asyncio.sleep(1)
        await other.delete(CONFIG_MAPS, "deleted")
        await other.create(CONFIG_MAPS, {"metadata": {"name": "recreated"}})
        await writes
        assert [each.name for each in slow.server.all_latest(CONFIG_MAPS)] == ["recreated"]


async def test_a_late_watch_event_does_not_restore_a_deleted_object(sim: Simulation, boot: Any) -> None:
    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        etcd.watching.clear()
        await other.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        await slow.delete(CONFIG_MAPS, "a")
        etcd.watching.set()
        await asyncio.sleep(1)
        assert not slow.server.all_latest(CONFIG_MAPS)


async def test_a_watch_that_starts_during_a_relist_has_no_gap(sim: Simulation, boot: Any, events_of: Any) -> None:
    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        await asyncio.sleep(1)
        etcd.is_compacted = True
        etcd.delay_seconds = 2
        await other.create(CONFIG_MAPS, {"metadata": {"name": "missed"}})
        await asyncio.sleep(1)
        stream = await slow.watch(CONFIG_MAPS, resource_version="0")
        await asyncio.sleep(2)
        await other.create(CONFIG_MAPS, {"metadata": {"name": "later"}})
        assert await events_of(stream) == []
        assert await stream.next() == ()


async def test_a_relist_updates_the_allocated_node_ports(sim: Simulation, boot: Any) -> None:
    def service(name: str, port: int) -> Any:
        return {"metadata": {"name": name}, "spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": port}]}}

    etcd = SlowEtcd(Member(sim))
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        await other.create(SERVICES, service("old", 30001))
        await asyncio.sleep(1)
        etcd.watching.clear()
        await other.delete(SERVICES, "old")
        await other.create(SERVICES, service("new", 30002))
        etcd.is_compacted = True
        etcd.watching.set()
        await asyncio.sleep(2)
        await slow.create(SERVICES, service("free", 30001))
        with pytest.raises(InvalidError, match="already allocated"):
            await slow.create(SERVICES, service("taken", 30002))


async def test_evictions_do_not_conflict_with_each_other_or_with_a_stale_pdb(sim: Simulation, boot: Any) -> None:
    """`kubectl drain` evicts all Pods of a node at once, and does not retry after a conflict."""
    etcd = SlowEtcd(Member(sim))
    names = [f"web-{index}" for index in range(25)]
    ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    allowed = {"observedGeneration": 1, "disruptionsAllowed": 30}
    async with boot(sim, etcd) as slow, boot(sim, etcd.member, name="other") as other:
        for name in names:
            await slow.pod(name, "n1")
            await slow.patch(PODS, name, {"status": ready}, subresource="status")
        await slow.create(POD_DISRUPTION_BUDGETS, {"metadata": {"name": "all"}, "spec": {"selector": {}}})
        await slow.patch(POD_DISRUPTION_BUDGETS, "all", {"status": allowed}, subresource="status")
        etcd.watching.clear()
        await other.patch(POD_DISRUPTION_BUDGETS, "all", {"metadata": {"labels": {"a": "b"}}})
        etcd.delay_seconds = 1
        await asyncio.gather(
            *(slow.call("create", PODS, name, {"metadata": {"name": name}}, subresource="eviction") for name in names)
        )
        assert (await other.get(POD_DISRUPTION_BUDGETS, "all")).object["status"]["disruptionsAllowed"] == 5


CORRUPT_VALUES = (
    b"hello",
    b"",
    b"k8s\0\xff",
    b"[]",
    b'{"metadata": {}}',
    b'{"metadata": {"name": "copied", "namespace": "default"}}',
    b'{"metadata": {"name": "a", "namespace": "default"}, "data": {"number": 1}}',
    b'{"metadata": {"name": "a", "namespace": "default"}, "kind": "Pod"}',
)


async def test_an_undecodable_value_fails_only_the_requests_for_its_key(
    sim: Simulation, boot: Any, events_of: Any
) -> None:
    key = b"/registry/configmaps/default/a"
    async with boot(sim) as api:
        before = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        stream = await api.watch(CONFIG_MAPS, resource_version=str(before.revision))
        for value in CORRUPT_VALUES:
            await api.etcd.put(PutRequest(key, value))
            assert decode_if_object((await api.etcd.range(RangeRequest(key))).kvs[0]) is None
            for verb in ("get", "update", "delete"):
                with pytest.raises(ApiError, match="cannot decode the value of the etcd key /registry/configmaps/"):
                    await api.call(verb, CONFIG_MAPS, "a", before.object)
            with pytest.raises(AlreadyExistsError):
                await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
            listed = await api.list(CONFIG_MAPS)
            assert (listed.items, len(listed.warnings)) == ([before], 1)
        await api.etcd.put(PutRequest(key + b"\xff", b"hello"))
        await api.etcd.put(PutRequest(b"/registry/customresourcedefinitions/a", b'{"metadata": {"name": "a"}}'))
        async with boot(sim, api.etcd, name="restarted") as restarted:
            listed = await restarted.list(CONFIG_MAPS)
            assert (listed.items, len(listed.warnings)) == ([], 2)
            assert not (await restarted.list(CONFIG_MAPS, namespace="other")).warnings
            assert not (await restarted.list(CONFIG_MAPS, resource_version=str(listed.revision), limit=1)).items
            with pytest.raises(ExpiredError):
                await events_of(await restarted.watch(CONFIG_MAPS, resource_version=str(before.revision)))
            await api.etcd.delete_range(DeleteRangeRequest(key, prefix_end(key)))
            assert not (await restarted.list(CONFIG_MAPS)).warnings
        assert await events_of(stream) == [(DELETED, "a")]


async def test_an_object_written_by_hand_is_defaulted_and_can_be_deleted(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        value = b'{"metadata": {"name": "a", "namespace": "default"}}'
        await api.etcd.put(PutRequest(b"/registry/secrets/default/a", value))
        assert (await api.get(SECRETS, "a")).object["type"] == "Opaque"
        await api.patch(SECRETS, "a", {"metadata": {"labels": {"a": "b"}}})
        await api.delete(SECRETS, "a")
