"""Fairness between clients when many of them read large responses."""

from typing import Any

import pytest
import yaml

from kubesim.api import json_codec, protobuf
from kubesim.apiserver.http import encoding
from kubesim.apiserver.http.response_pacer import CHUNKS_PER_TURN, ResponsePacer
from kubesim.sim import Simulation, Tasks, next_turn
from kubesim.sim.wall_timers import WallTimers


async def test_a_short_request_waits_for_only_a_few_chunks_of_large_lists(sim: Simulation) -> None:
    bulk, sent = ResponsePacer(WallTimers(sim.loop)), [0]

    async def send_list() -> None:
        for _ in range(10):
            await bulk.wait_for_turn()
            sent[0] += 1

    async with Tasks("lists") as tasks:
        lists = [tasks.spawn(send_list(), "list") for _ in range(200)]
        await next_turn()
        for turn in range(1, 6):
            await next_turn()
            assert sent[0] <= turn * CHUNKS_PER_TURN
        gone = lists.pop()
        gone.cancel()
        for each in lists:
            await each
    assert 1990 <= sent[0] < 2000


@pytest.mark.parametrize("as_", ["", "Table", "PartialObjectMetadataList"])
def test_a_list_sent_in_chunks_equals_the_whole_list(served: Any, as_: str, monkeypatch: pytest.MonkeyPatch) -> None:
    path = "/api/v1/namespaces/default/configmaps"
    readers = {"json": json_codec.loads, "yaml": yaml.safe_load, "vnd.kubernetes.protobuf": protobuf.decode}

    async def test(http: Any) -> None:
        async def listed(media: str, piece_items: int) -> Any:
            monkeypatch.setattr(encoding, "CHUNK_ITEMS", piece_items)
            accept = f"application/{media}" + (f";as={as_};v=v1;g=meta.k8s.io" if as_ else "")
            async with http.session.get(http.base + path, headers={"Accept": accept}) as response:
                assert response.status == 200
                return readers[media](await response.read())

        http.sim.loop.pause()
        for number in range(7):
            await http.call("POST", path, {"metadata": {"name": f"c-{number}"}, "data": {"a": "two\nlines\n\n"}})
        whole = await listed("json", 100)
        assert len(whole["rows" if as_ == "Table" else "items"]) == 7
        assert await listed("json", 3) == await listed("yaml", 3) == whole
        if as_ != "Table":
            assert await listed("vnd.kubernetes.protobuf", 3) == await listed("vnd.kubernetes.protobuf", 100)
        http.sim.loop.pace(1.0)

    served(test)
