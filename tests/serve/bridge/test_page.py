"""The page of the classroom on a real socket, in wall time."""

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
def test_the_page_accepts_only_local_host_names(host: str, status: int) -> None:
    """This protects against DNS rebinding."""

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


def test_the_student_port_accepts_posts_for_its_room_and_exposes_no_data() -> None:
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


def test_a_student_with_an_undecided_goal_is_neither_finished_nor_stuck() -> None:
    roster = Roster("")
    student = {"schema": 1, "goals": [{"say": "Runs", "holds": False, "undecided": True}], "idleSeconds": 3600}
    roster.ingest("kubesim/ada/student", json.dumps(student).encode())
    (row,) = roster.rows()
    assert (row["solved"], row["stuck"], row["goals"][0]["undecided"]) == (False, False, True)
