"""The page of the classroom on a real socket, in wall time."""

from __future__ import annotations

import asyncio
import json

import pytest
from aiohttp.test_utils import TestClient, TestServer

from kubesim.serve.bridge.classroom_listener import post_handler
from kubesim.serve.bridge.page import app_of
from kubesim.serve.bridge.roster import Roster


@pytest.mark.parametrize(
    ("host", "status"),
    [("127.0.0.1:8088", 200), ("localhost:9000", 200), ("localhost", 200), ("example.com:8088", 403)],
)
def test_the_page_answers_only_to_the_names_of_this_machine(host: str, status: int) -> None:
    """Teaches: a strange site may give its name this machine's address, and a browser would let it read."""

    async def main() -> None:
        roster = Roster("")
        roster.ingest("kubesim/ada/bridge", b'{"schema": 1, "state": "online"}')
        async with TestClient(TestServer(app_of(roster, [""]))) as client:
            for path in ("/", "/clusters"):
                async with client.get(path, headers={"Host": host}) as answer:
                    assert answer.status == status
                    text = await answer.text()
            if status == 200:
                assert json.loads(text)["clusters"][0]["cluster"] == "ada"

    with asyncio.Runner() as runner:
        runner.run(main())


def test_the_students_port_takes_posts_for_its_room_and_shows_nothing() -> None:
    """Teaches: students see neither the page nor each other."""

    async def main() -> None:
        roster, post = Roster("room/"), {"cluster": "ada", "states": {"student": {"schema": 1, "goals": "odd"}}}
        async with TestClient(TestServer(post_handler("room/", roster))) as client:
            assert (await client.post("/other/", json=post)).status == 404
            assert (await client.post("/room/", json=[])).status == 400
            assert (await client.post("/room/", data=json.dumps(post))).status == 415
            assert roster.rows() == []
            assert (await client.post("/room/", json=post)).status == 204
            assert (await client.get("/clusters")).status == 404
        assert [row["cluster"] for row in roster.rows()] == ["ada"]

    with asyncio.Runner() as runner:
        runner.run(main())
