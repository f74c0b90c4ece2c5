"""GET and LIST: selectors, pages, and which revision is shown."""

import asyncio
import base64
from types import SimpleNamespace
from typing import Any

import pytest

from kubesim.api import json_codec
from kubesim.api.errors import BadRequestError, ExpiredError, InvalidError, NotFoundError, ServerTimeoutError
from kubesim.api.resources import CONFIG_MAPS, NODES, PODS, Resource
from kubesim.etcd import Member
from kubesim.sim import Simulation


async def config_maps(api: Any, *names: str, namespace: str = "default") -> None:
    for name in names:
        await api.create(CONFIG_MAPS, {"metadata": {"name": name}}, namespace=namespace)


def names(response: Any) -> list[str]:
    return [item.key for item in response.items]


async def every_page(api: Any, resource: Resource, **options: Any) -> list[list[str]]:
    pages, token = [], ""
    while True:
        page = await api.list(resource, continue_=token, **options)
        pages.append(names(page))
        token = page.continue_
        if not token:
            return pages


async def test_a_list_is_in_the_order_of_etcds_keys(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await config_maps(api, "c", "a", "b")
        await config_maps(api, "z", namespace="kube-system")
        await config_maps(api, "y", namespace="kube-public")
        assert names(await api.list(CONFIG_MAPS)) == [
            "default/a", "default/b", "default/c", "kube-public/y", "kube-system/z",
        ]  # fmt: skip
        assert names(await api.list(CONFIG_MAPS, namespace="kube-public")) == ["kube-public/y"]
        await api.delete(CONFIG_MAPS, "b")
        listed = await api.list(CONFIG_MAPS, namespace="default")
        assert names(listed) == ["default/a", "default/c"]
        assert listed.revision == await api.server.registries["", "configmaps"].storage.revision()


async def test_a_list_excludes_namespaces_that_only_share_a_prefix(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        for namespace in ("a", "a-b"):
            await api.create(Resource("", "v1", "Namespace", "namespaces", False), {"metadata": {"name": namespace}})
            await config_maps(api, "x", namespace=namespace)
        assert names(await api.list(CONFIG_MAPS, namespace="a")) == ["a/x"]
        assert names(await api.list(CONFIG_MAPS)) == ["a-b/x", "a/x"]


async def test_label_selectors_choose_objects(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        for name, labels in (("a", {"app": "web"}), ("b", {"app": "web", "tier": "x"}), ("c", {"app": "db"})):
            await api.pod(name, labels=labels)
        for selector, found in (("app=web", ["a", "b"]), ("app=web,!tier", ["a"]), ("app in (db)", ["c"]),
                                ("tier", ["b"]), ("app!=web", ["c"])):  # fmt: skip
            assert [p.name for p in (await api.list(PODS, label_selector=selector)).items] == found, selector


async def test_field_selectors_support_only_declared_fields(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await api.pod("a", node="n1")
        await api.pod("b", node="n2")
        await api.pod("c")
        for selector, found in (
            ("spec.nodeName=n1", ["a"]),
            ("spec.nodeName=", ["c"]),
            ("spec.nodeName!=n1", ["b", "c"]),
            ("metadata.name=b", ["b"]),
            ("status.phase=Pending,spec.nodeName=n2", ["b"]),
        ):
            assert [p.name for p in (await api.list(PODS, field_selector=selector)).items] == found, selector
        with pytest.raises(BadRequestError) as refusal:
            await api.list(PODS, field_selector="spec.hostname=x")
        assert str(refusal.value) == "field label not supported: spec.hostname"
        with pytest.raises(BadRequestError):
            await api.list(PODS, label_selector="a in b")


async def test_a_long_list_is_paginated(sim: Simulation, boot: Any) -> None:
    """The remaining item count is reported only without a selector."""
    async with boot(sim) as api:
        await config_maps(api, *"edcba")
        first = await api.list(CONFIG_MAPS, limit=2)
        assert (names(first), first.remaining_item_count) == (["default/a", "default/b"], 3)
        second = await api.list(CONFIG_MAPS, limit=2, continue_=first.continue_)
        assert (names(second), second.remaining_item_count) == (["default/c", "default/d"], 1)
        last = await api.list(CONFIG_MAPS, limit=2, continue_=second.continue_)
        assert (names(last), last.remaining_item_count, last.continue_) == (["default/e"], None, "")
        assert first.revision == second.revision == last.revision
        assert (await api.list(CONFIG_MAPS, limit=5)).continue_ == ""
        assert len((await api.list(CONFIG_MAPS, limit=2, resource_version="0")).items) == 5, "any state is a whole one"


async def test_the_limit_counts_only_objects_that_match_the_selector(sim: Simulation, boot: Any) -> None:
    """The server does not know whether more objects will match, so the last page may be empty."""
    async with boot(sim) as api:
        for number in range(9):
            await api.pod(f"p{number}", labels={"odd": str(number % 2)})
        first = await api.list(PODS, limit=3, label_selector="odd=0")
        assert (names(first), first.remaining_item_count) == (["default/p0", "default/p2", "default/p4"], None)
        pages = await every_page(api, PODS, limit=2, namespace="default", label_selector="odd=1")
        assert pages == [["default/p1", "default/p3"], ["default/p5", "default/p7"], []]


async def test_later_pages_are_read_at_the_revision_of_the_first(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await config_maps(api, *"abc")
        first = await api.list(CONFIG_MAPS, limit=1)
        token = json_codec.loads(base64.urlsafe_b64decode(first.continue_ + "=="))
        assert token == {"v": "meta.k8s.io/v1", "rv": first.revision, "start": "default/a\0"}
        await api.delete(CONFIG_MAPS, "b")
        await config_maps(api, "bb")
        rest = await api.list(CONFIG_MAPS, continue_=first.continue_)
        assert names(rest) == ["default/b", "default/c"]
        assert rest.revision == first.revision


async def test_a_continue_token_expires_after_compaction(sim: Simulation, boot: Any) -> None:
    etcd = Member(sim)
    async with boot(sim, etcd) as api:
        await config_maps(api, *"abc")
        first = await api.list(CONFIG_MAPS, limit=1)
        await api.patch(CONFIG_MAPS, "b", {"data": {"k": "v"}})
        await etcd.compact(await api.server.registries["", "configmaps"].storage.revision())
        with pytest.raises(ExpiredError) as refusal:
            await api.list(CONFIG_MAPS, limit=1, continue_=first.continue_)
        assert str(refusal.value).startswith(
            "The provided continue parameter is too old to display a consistent list result. You can start a new list"
        )
        assert refusal.value.code == 410
        with pytest.raises(ExpiredError) as refusal:
            await api.list(CONFIG_MAPS, resource_version=str(first.revision), resource_version_match="Exact")
        assert str(refusal.value) == "The resourceVersion for the provided list is too old."


async def test_a_list_can_read_an_exact_older_revision(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        await config_maps(api, "a")
        then = (await api.get(CONFIG_MAPS, "a")).revision
        await config_maps(api, "b")
        await api.patch(CONFIG_MAPS, "a", {"data": {"k": "v"}})
        past = await api.list(CONFIG_MAPS, resource_version=str(then), resource_version_match="Exact")
        assert (names(past), past.revision) == (["default/a"], then)
        assert "data" not in past.items[0].object
        newer = await api.list(CONFIG_MAPS, resource_version=str(then), resource_version_match="NotOlderThan")
        assert names(newer) == ["default/a", "default/b"]


async def test_listing_a_future_revision_times_out(sim: Simulation, boot: Any) -> None:
    """The server waits three seconds for the revision."""
    async with boot(sim) as api:
        begin = sim.clock.now()
        with pytest.raises(ServerTimeoutError, match=r"^Timeout: Too large resource version: 1000, current: \d+$"):
            await api.list(CONFIG_MAPS, resource_version="1000")
        assert sim.clock.now() == begin + 3.0
        with pytest.raises(ServerTimeoutError, match=r"^Timeout: Too large resource version: 1000"):
            await api.list(CONFIG_MAPS, resource_version="1000", resource_version_match="Exact")


async def test_a_list_waits_until_the_cache_reaches_the_requested_revision(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.create(CONFIG_MAPS, {"metadata": {"name": "a"}})
        assert names(await api.list(CONFIG_MAPS, resource_version="0")) == []
        assert names(await api.list(CONFIG_MAPS, resource_version=str(made.revision))) == ["default/a"]


async def test_invalid_list_options_are_rejected(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        with pytest.raises(InvalidError) as refusal:
            await api.list(PODS, resource_version_match="Exact")
        assert str(refusal.value) == (
            'ListOptions.meta.k8s.io "" is invalid: resourceVersionMatch: Forbidden: '
            "resourceVersionMatch is forbidden unless resourceVersion is provided"
        )
        with pytest.raises(InvalidError, match='Unsupported value: "Later"'):
            await api.list(PODS, resource_version="1", resource_version_match="Later")
        with pytest.raises(InvalidError, match='"exact" is forbidden for resourceVersion "0"'):
            await api.list(PODS, resource_version="0", resource_version_match="Exact")
        with pytest.raises(BadRequestError, match=r"^invalid continue token: continue key is not valid"):
            await api.list(PODS, continue_="garbage")
        with pytest.raises(BadRequestError, match="not allowed when using continue"):
            await api.list(PODS, continue_="x", resource_version="3")
        with pytest.raises(BadRequestError, match='parsing "x": invalid syntax'):
            await api.list(PODS, resource_version="x")


async def test_a_get_reads_etcd_unless_the_resource_version_is_0(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        made = await api.node("n1")
        assert (await api.get(NODES, "n1")) is made
        with pytest.raises(NotFoundError, match=r'^nodes "n1" not found$'):
            await api.get(NODES, "n1", resource_version="0")


async def test_a_get_waits_for_its_resource_version(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        node = await api.node()
        assert (await api.get(NODES, "n1", resource_version=str(node.revision))).uid == node.uid
        with pytest.raises(ServerTimeoutError, match=r"^Timeout: Too large resource version: 1000,"):
            await api.get(NODES, "n1", resource_version="1000")


async def test_a_list_reads_etcd_if_the_watch_cache_does_not_catch_up(sim: Simulation, boot: Any) -> None:
    async with boot(sim) as api:
        cache = api.server.registries["", "nodes"].cache
        api.server.registries["", "nodes"].cache = SimpleNamespace(
            corrupt={}, revision=0, wait_until_fresh=lambda _: asyncio.sleep(60), close=cache.close
        )
        await api.node()
        assert [node.name for node in (await api.list(NODES)).items] == ["n1"]
