"""Watches over HTTP: JSON lines, initial events, timeouts, and wall time versus virtual time."""

import json
from typing import Any

import pytest

from kubesim.sim import run
from kubesim.sim.wall_timers import wall_time

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json"


def config_map(name: str) -> dict[str, Any]:
    return {"metadata": {"name": name}}


async def lines(http: Any, query: str, **headers: str) -> list[Any]:
    """All events of a watch that ends by itself."""
    async with http.session.get(f"{http.base}{CONFIG_MAPS}?watch=1&{query}", headers=headers) as response:
        return [json.loads(line) for line in (await response.read()).splitlines()]


def test_a_watch_starts_with_existing_objects_and_ends_at_its_timeout(served: Any) -> None:
    async def test(http: Any) -> None:
        await http.call("POST", CONFIG_MAPS, config_map("a"))
        began = wall_time()
        events = await lines(http, "timeoutSeconds=1")
        assert [(e["type"], e["object"]["metadata"]["name"]) for e in events] == [("ADDED", "a")]
        assert wall_time() - began > 0.9

    served(test)


def test_a_watch_delivers_events_as_they_happen(served: Any) -> None:
    async def test(http: Any) -> None:
        async with http.session.get(f"{http.base}{CONFIG_MAPS}?watch=true") as response:
            for verb, path in (("POST", CONFIG_MAPS), ("DELETE", f"{CONFIG_MAPS}/a")):
                await http.call(verb, path, config_map("a") if verb == "POST" else None)
                event = json.loads(await response.content.readline())
                assert event["type"] == {"POST": "ADDED", "DELETE": "DELETED"}[verb]

    served(test)


def test_events_in_quick_succession_all_arrive_in_order(served: Any) -> None:
    async def test(http: Any) -> None:
        names = [f"c{number}" for number in range(50)]
        async with http.session.get(f"{http.base}{CONFIG_MAPS}?watch=true") as response:
            for name in names:
                await http.call("POST", CONFIG_MAPS, config_map(name))
            assert [json.loads(await response.content.readline())["object"]["metadata"]["name"] for _ in names] == names

    served(test)


def test_a_watch_as_a_table_names_its_columns_once(served: Any) -> None:
    async def test(http: Any) -> None:
        for name in "ab":
            await http.call("POST", CONFIG_MAPS, config_map(name))
        events = await lines(http, "timeoutSeconds=1", Accept=TABLE)
        assert [e["object"]["rows"][0]["cells"][:2] for e in events] == [["a", 0], ["b", 0]]
        assert [c["name"] for c in events[0]["object"]["columnDefinitions"]] == ["Name", "Data", "Age"]
        assert events[1]["object"]["columnDefinitions"] is None

    served(test)


def test_a_streaming_list_of_tables_ends_with_a_bookmark_row(served: Any) -> None:
    async def test(http: Any) -> None:
        query = "sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&timeoutSeconds=1"
        (event,) = await lines(http, query, Accept=TABLE)
        (row,) = event["object"]["rows"]
        assert row["object"]["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}

    served(test)


def test_a_streaming_list_ends_with_a_bookmark(served: Any) -> None:
    async def test(http: Any) -> None:
        await http.call("POST", CONFIG_MAPS, config_map("a"))
        query = "sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&timeoutSeconds=1"
        events = await lines(http, query)
        assert [e["type"] for e in events] == ["ADDED", "BOOKMARK"]
        assert events[1]["object"]["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}

    served(test)


def test_a_name_in_the_path_of_a_watch_is_a_selector(served: Any) -> None:
    async def test(http: Any) -> None:
        for name in "ab":
            await http.call("POST", CONFIG_MAPS, config_map(name))
        path = "/api/v1/watch/namespaces/default/configmaps/b?timeoutSeconds=1"
        async with http.session.get(http.base + path) as response:
            events = [json.loads(line) for line in (await response.read()).splitlines()]
        assert [e["object"]["metadata"]["name"] for e in events] == ["b"]

    served(test)


def test_an_idle_watch_is_closed_when_its_client_disconnects(served: Any) -> None:
    async def test(http: Any) -> None:
        cache = http.server.registries["", "configmaps"].cache
        before = len(list(cache._watchers))
        async with http.session.get(f"{http.base}{CONFIG_MAPS}?watch=1"):
            assert len(list(cache._watchers)) == before + 1
        for _ in range(50):
            await http.get("/healthz")
        assert len(list(cache._watchers)) == before

    served(test)


@pytest.mark.full("real-time")
@pytest.mark.parametrize("speed", [0.1, 1000.0])
def test_connection_timeouts_use_wall_time_at_any_speed(serve: Any, speed: float) -> None:
    async def main() -> None:
        async with serve(speed) as http:
            began = wall_time()
            await http.call("POST", CONFIG_MAPS, config_map("a"))
            assert [e["type"] for e in await lines(http, "timeoutSeconds=1")] == ["ADDED"]
            assert 0.9 < wall_time() - began < 5
            assert (await http.get(f"{CONFIG_MAPS}/a"))["metadata"]["name"] == "a"  # The connection was kept.

    run(main)


def test_a_paused_cluster_still_answers(served: Any) -> None:
    async def test(http: Any) -> None:
        http.sim.loop.pause()
        now = http.sim.clock.now_ns()
        code, _ = await http.call("POST", CONFIG_MAPS, config_map("a"))
        assert (code, http.sim.clock.now_ns()) == (201, now)
        http.sim.loop.pace(1.0)

    served(test)


def test_the_bookmarks_of_a_metadata_watch_are_partial_objects(served: Any) -> None:
    async def test(http: Any) -> None:
        query = "watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan"
        headers = {"Accept": TABLE.replace("Table", "PartialObjectMetadata")}
        async with http.session.get(f"{http.base}{CONFIG_MAPS}?{query}", headers=headers) as response:
            event = json.loads(await response.content.readline())
        assert (event["type"], event["object"]["kind"]) == ("BOOKMARK", "PartialObjectMetadata")

    served(test)
