"""The dashboard on a real socket."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from kubesim.apiserver.auth.users import MASTERS, User
from kubesim.cluster import SimCluster
from kubesim.serve.control.loopback_server import LoopbackServer
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.sim import SimLoop, Simulation
from kubesim.web.report import ON_ERROR, digest

ADMIN = User("kubernetes-admin", (MASTERS,))


class Browser:
    """A browser that `kubesim dashboard` has opened."""

    def __init__(self, session: aiohttp.ClientSession, base: str, control: Control) -> None:
        self.session = session
        self.base = base
        self.control = control

    async def get(self, path: str) -> tuple[int, str]:
        async with self.session.get(self.base + path) as response:
            return response.status, await response.text()

    async def post(self, path: str, body: Any = None) -> tuple[int, Any]:
        headers = {"Origin": self.base.rstrip("/")}
        async with self.session.post(self.base + path, json=body or {}, headers=headers) as response:
            return response.status, await response.json()

    async def faults(self) -> list[str]:
        """Those that the page tells of when it is opened now."""
        lines = json.loads((await self.get("cluster"))[1])["lines"]
        return [line["text"] for line in lines if line["style"] == "fault"]


@asynccontextmanager
async def opened(cluster: SimCluster) -> AsyncIterator[Browser]:
    loop, control = cluster.sim.loop, Control(cluster, name="lesson")
    assert isinstance(loop, SimLoop)
    loop.pace(1.0, work_takes_time=False)  # Else a busy machine makes heartbeats late.
    url = (await control.handle(ADMIN, "POST", f"{PREFIX}dashboard", None))["url"]
    jar = aiohttp.CookieJar(unsafe=True)  # That is: also from an address without a name.
    try:
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None), cookie_jar=jar) as session:
            async with session.get(url) as response:
                assert response.status == 200
            yield Browser(session, url.partition("?")[0], control)
    finally:
        await control.stop()
        await loop.shutdown_default_executor()  # On virtual time nobody would wait for its end.
        loop.virtual()


async def event(response: aiohttp.ClientResponse) -> tuple[str, Any]:
    """The id and the data of the next event."""
    fields: dict[str, str] = {}
    async for line in response.content:
        name, _, value = line.decode().strip().partition(": ")
        if not name and fields:
            return fields.get("id", ""), json.loads(fields["data"])
        fields[name] = value
    raise AssertionError("the stream has ended")


async def test_a_request_without_a_cookie_gets_401_and_instructions(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None)) as stranger:
            for path in ("", "cluster", "events", "live.js"):
                async with stranger.get(browser.base + path) as response:
                    assert (response.status, await response.text()) == (
                        401,
                        "Run `kubesim dashboard` to open this page.\n",
                    )
        assert (await browser.get(""))[0] == 200


async def test_the_page_and_its_modules_are_served_and_nothing_else(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:
        code, page = await browser.get("")
        assert code == 200
        assert "<title>lesson · kubesim</title>" in page
        assert "script-src 'self'; style-src 'self' 'unsafe-inline'; connect-src 'self'" in page
        policy = f"script-src 'self' '{digest(ON_ERROR)}'; style-src 'self'; connect-src 'self'"
        assert policy in (await browser.get("dashboard.html"))[1]
        for path, framing in (("", "DENY"), ("dashboard.html", "SAMEORIGIN")):
            async with browser.session.get(browser.base + path) as response:
                assert response.headers["X-Frame-Options"] == framing
        for path in ("live/live.js", "details/run.js", "style.css"):
            assert (await browser.get(path))[0] == 200
        for path in ("index.html", "page.py", "%2e%2e/report.py", "..%2freport.js", "nothing.js"):
            assert (await browser.get(path))[0] == 404


async def test_the_event_stream_resumes_after_a_lost_connection(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:
        place = json.loads((await browser.get("cluster"))[1])["place"]
        await cluster.kubectl.run("create deployment web --image=nginx")
        lines: list[str] = []
        while "ReplicaSet" not in "".join(lines):
            async with browser.session.get(f"{browser.base}events", headers={"Last-Event-ID": place}) as response:
                assert response.content_type == "text/event-stream"
                place, news = await event(response)
            lines += [line["text"] for line in news["lines"]]
            await asyncio.sleep(0.05)  # Time passes only while the loop waits, and lines are held back for a moment.
        assert lines[0] == "Deployment web is created with 1 replica"
        assert len(lines) == len(set(lines))


async def test_a_step_in_which_nothing_happens_moves_the_clock_of_the_page(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:
        await browser.post("do/pause")
        place = json.loads((await browser.get("cluster"))[1])["place"]
        async with browser.session.get(f"{browser.base}events?after={place}") as response:
            await event(response)
            await browser.post("do/step", {"seconds": 0.01})
            _, news = await event(response)
        assert news["clock"]["seconds"] == cluster.sim.clock.now()


async def test_the_page_shows_the_history_from_before_it_was_opened(cluster: SimCluster) -> None:
    await cluster.kubectl.run("create deployment web --image=nginx")
    cluster.faults.crash("node-3")
    await cluster.run_for(60)
    async with opened(cluster) as browser:
        begin = json.loads((await browser.get("cluster"))[1])
        told = [line["text"] for line in begin["lines"]]
        first = told.index("Deployment web is created with 1 replica")
        lost = told.index("Node node-3 is now Ready=Unknown (NodeStatusUnknown)")
        assert told.index("crash node-3") < lost
        assert begin["lines"][lost]["because"].startswith("no heartbeat for 5")
        revisions = {row["rev"]: row for row in begin["changes"]}
        [revision] = begin["lines"][first]["revisions"]
        assert (revisions[revision]["verb"], revisions[revision]["by"]) == ("ADDED", "kubectl")
        assert begin["off"] == []


async def test_a_page_that_has_fallen_behind_gets_a_reset_event(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:
        for place in ("9-9", "nonsense"):
            async with browser.session.get(f"{browser.base}events?after={place}") as response:
                assert await response.text() == "event: reset\ndata: {}\n\n"


async def test_only_the_actions_of_the_dashboard_buttons_are_allowed(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:
        assert (await browser.post("do/speed", {"speed": 50}))[1]["speed"] == 50
        code, node = await browser.post("do/nodes/node-2/stop")
        assert (code, node["machine"]) == (200, "stopped")
        assert await browser.faults() == ["stop node-2"]
        code, refusal = await browser.post("do/nodes/node-9/stop")
        assert (code, refusal["message"]) == (404, 'there is no node "node-9"; available: node-1, node-2, node-3')
        for path in ("do/nodes", "do/registry", "do/dashboard", "do/nodes/node-1/stop/x", "do/../pause"):
            assert (await browser.post(path))[0] == 404
        assert (await browser.post("do/speed", {"speed": "x" * 5000}))[0] == 400
        await browser.post("do/nodes/node-2/start")
        await cluster.run_for(30)


async def test_a_request_may_arrive_in_pieces(cluster: SimCluster) -> None:
    async def pieces() -> AsyncIterator[bytes]:
        yield b'{"spe'
        await asyncio.sleep(0.1)
        yield b'ed": 50}'

    async with opened(cluster) as browser:
        headers = {"Origin": browser.base.rstrip("/")}
        async with browser.session.post(f"{browser.base}do/speed", data=pieces(), headers=headers) as response:
            assert (response.status, (await response.json())["speed"]) == (200, 50)


async def test_a_control_plane_component_can_be_crashed_and_restarted(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:
        assert (await browser.post("do/fault", {"crash": "scheduler"}))[0] == 200
        assert await browser.faults() == ["crash scheduler"]
        await browser.post("do/fault", {"restart": "scheduler"})
        code, refusal = await browser.post("do/fault", {"crash": "cheduler"})
        assert (code, refusal["message"].partition(";")[0]) == (404, 'unknown fault target "cheduler"')
        code, refusal = await browser.post("do/fault", {"explode": "scheduler"})
        assert code == 400
        assert 'a fault has no field "explode"' in refusal["message"]


async def test_the_control_endpoint_serves_the_same_feed(cluster: SimCluster) -> None:
    async with opened(cluster) as browser:

        async def news(after: str) -> dict[str, Any]:
            return await browser.control.handle(ADMIN, "POST", f"{PREFIX}dashboard/news", {"after": after})

        begin = await news("")
        page = json.loads((await browser.get("cluster"))[1])
        assert begin.keys() == page.keys()
        assert begin["changes"] == page["changes"]
        await cluster.kubectl.run("create deployment web --image=nginx --replicas=0")
        await cluster.run_for(0.1)
        after = await news(begin["place"])
        assert after["changes"][0]["name"] == "web"
        assert (await news(after["place"]))["changes"] == []
        assert (await news("nonsense")).keys() == begin.keys()


@pytest.mark.parametrize(("has_left", "logged"), [(True, []), (False, [KeyError])])
async def test_a_client_that_disconnects_during_the_stream_logs_no_traceback(
    sim: Simulation, caplog: pytest.LogCaptureFixture, has_left: bool, logged: list[type]
) -> None:
    async def stream(request: web.BaseRequest) -> web.StreamResponse:
        response = web.StreamResponse()
        await response.prepare(request)
        if has_left:
            request.transport.close()
        await response.write(b"news")
        raise KeyError("a bug")

    sim.loop.pace(1.0)
    server = LoopbackServer(sim.loop, stream)
    reader, writer = await asyncio.open_connection("127.0.0.1", await server.start())
    writer.write(b"GET /events HTTP/1.1\r\nHost: here\r\n\r\n")
    await reader.read()
    writer.close()
    await server.stop()
    await sim.loop.shutdown_default_executor()
    sim.loop.virtual()
    assert [record.exc_info[0] for record in caplog.records if record.exc_info] == logged
