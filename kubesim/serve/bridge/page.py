"""The classroom web page for a projector: the clusters with problems, and a card for each cluster.

It is served on loopback only. Other host names are rejected to prevent DNS rebinding.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from aiohttp import web
from aiohttp.typedefs import Handler

from kubesim.api import json_codec
from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.classroom_listener import listen, remove_gone
from kubesim.serve.bridge.roster import Roster
from kubesim.web import live_page, part_of

HOST = "127.0.0.1"
NAMES = (HOST, "localhost")  # On any port, because a tunnel may use a different one.
REFRESH_SECONDS = 0.5


async def serve_page(address: BrokerAddress, roster: Roster, port: int, say: Callable[[str], None]) -> None:
    """Serves until cancelled."""
    failure = [f"connecting to {address} …"]
    listening = asyncio.create_task(listen(address, roster, lambda text: failure.__setitem__(0, text)))
    runner = web.AppRunner(app_of(roster, failure, address), access_log=None, shutdown_timeout=1)
    await runner.setup()
    site = web.TCPSite(runner, HOST, port)
    try:
        await site.start()
        chosen = runner.addresses[0][1]
        say(f"The classroom of {address} is at http://{HOST}:{chosen}; press Ctrl-C to stop.")
        await asyncio.get_running_loop().create_future()
    finally:
        listening.cancel()
        await runner.cleanup()


def app_of(roster: Roster, failure: list[str], address: BrokerAddress | None = None) -> web.Application:
    """The web app: the page, and the rows as JSON and as server-sent events."""
    content = live_page("Classroom", "classroom/classroom.html", "classroom/classroom.js")

    def state() -> bytes:
        return json_codec.dumps({"failure": failure[0], "url": str(address or "URL"), "clusters": roster.by_need()})

    async def remove(_: web.Request) -> web.Response:  # DELETE, because other origins may not send it.
        return web.Response(text=await remove_gone(address, roster))

    async def page(_: web.Request) -> web.Response:
        return web.Response(text=content, content_type="text/html")

    async def part(request: web.Request) -> web.Response:
        if (found := part_of(request.match_info["name"])) is None:
            raise web.HTTPNotFound
        return web.Response(text=found[0], content_type=found[1], charset="utf-8")

    async def rows(_: web.Request) -> web.Response:
        return web.Response(body=state(), content_type="application/json")

    async def events(request: web.Request) -> web.StreamResponse:
        response = web.StreamResponse(headers={"Content-Type": "text/event-stream", "Cache-Control": "no-store"})
        await response.prepare(request)
        told = b""
        with suppress(ConnectionResetError):  # The page was closed.
            while True:
                if (now := state()) != told:
                    told = now
                    await response.write(b"data: " + now + b"\n\n")
                await asyncio.sleep(REFRESH_SECONDS)
        return response

    app = web.Application(middlewares=[require_local_host])
    app.add_routes([web.get("/", page), web.get("/clusters", rows), web.get("/events", events)])
    app.add_routes([web.delete("/gone", remove), web.get("/{name:.+}", part)])
    return app


@web.middleware
async def require_local_host(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Refuses requests whose Host is not this machine."""
    if request.host.partition(":")[0] not in NAMES:
        return web.Response(status=403, text=f"This page is at http://{HOST} and http://localhost only.\n")
    return await handler(request)
