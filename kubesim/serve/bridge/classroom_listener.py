"""Receives the messages of a classroom in real time: from a broker, with reconnects, or as HTTP posts."""

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import msgspec
from aiohttp import web

from kubesim.serve.bridge.address import BrokerAddress
from kubesim.serve.bridge.roster import Roster
from kubesim.sim.clock import wall_seconds

if TYPE_CHECKING:
    import aiomqtt

POST_BYTES_MAX = 4 << 20  # About 10,000 Pods.
OnProblem = Callable[[str], None]


class Post(msgspec.Struct, frozen=True):
    """The body of a post: a cluster's retained messages, keyed by topic relative to the cluster."""

    cluster: str
    states: dict[str, dict[str, Any]]


async def listen(address: BrokerAddress, roster: Roster, on_problem: OnProblem) -> None:
    """Updates a roster until cancelled.

    `on_problem` receives the reason for a connection failure, and "" on recovery.
    """
    await (take_posts if address.is_teacher else subscribe)(address, roster, on_problem)


async def take_posts(address: BrokerAddress, roster: Roster, on_problem: OnProblem) -> None:
    """Accepts posts at the address. It serves no data: the page has a separate port on loopback."""
    runner = web.AppRunner(post_handler(address.prefix, roster), access_log=None, shutdown_timeout=1)
    await runner.setup()
    try:
        await web.TCPSite(runner, address.host, address.port).start()
        on_problem("")
        while True:
            await asyncio.sleep(1)
            roster.miss_the_silent(wall_seconds())
    except OSError as error:
        on_problem(str(error))
    finally:
        await runner.cleanup()


def post_handler(prefix: str, roster: Roster) -> web.Application:
    """The web app that accepts the posts for one room."""

    async def take(request: web.Request) -> web.Response:
        if request.match_info["room"] != prefix:
            return web.Response(status=404, text="there is no such room; compare the URL with the teacher's")
        if request.method == "GET":
            return web.Response(status=204)
        if request.content_type != "application/json":  # Other origins need a CORS preflight to send this.
            return web.Response(status=415, text="the content type must be application/json")
        try:
            post = msgspec.json.decode(await request.read(), type=Post)
        except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
            return web.Response(status=400, text=str(error))
        refused = roster.ingest_all(post.cluster, post.states, wall_seconds())
        return web.Response(status=409, text=refused) if refused else web.Response(status=204)

    app = web.Application(client_max_size=POST_BYTES_MAX)
    app.add_routes([web.post("/{room:.*}", take), web.get("/{room:.*}", take)])
    return app


async def subscribe(address: BrokerAddress, roster: Roster, on_problem: OnProblem) -> None:
    """Subscribes to the roster's topics on a broker, and reconnects with backoff."""
    from kubesim.serve.bridge.mqtt import BACK_OFF_SECONDS, BACK_OFF_SECONDS_MAX, Failures  # aiomqtt is an extra.

    back_off = BACK_OFF_SECONDS
    while True:
        try:
            async with client_of(address) as client:
                roster.reset_retained()
                for topic in roster.topics:
                    await client.subscribe(topic, qos=0)
                on_problem("")
                back_off = BACK_OFF_SECONDS
                async for message in client.messages:
                    if isinstance(message.payload, bytes):
                        roster.ingest(str(message.topic), message.payload)
        except Failures as error:
            on_problem(str(error) or type(error).__name__)
        await asyncio.sleep(back_off)
        back_off = min(2 * back_off, BACK_OFF_SECONDS_MAX)


async def remove_gone(address: BrokerAddress | None, roster: Roster) -> str:
    """Removes offline clusters, also from the broker, which would otherwise resend them. Returns any error."""
    topics = roster.forget_gone()
    if address is None or address.is_teacher or not topics:
        return ""
    from kubesim.serve.bridge.mqtt import Failures

    try:
        async with client_of(address) as client:
            for topic in topics:
                await client.publish(topic, b"", qos=1, retain=True)
    except Failures as error:
        return f"cannot remove them from the broker {address}: {error}"
    return ""


def client_of(address: BrokerAddress) -> aiomqtt.Client:
    """The teacher's MQTT client."""
    import aiomqtt

    from kubesim.serve.bridge.mqtt import SILENT

    return aiomqtt.Client(
        address.host,
        address.port,
        username=address.username,
        password=address.password,
        protocol=aiomqtt.ProtocolVersion.V311,
        tls_context=address.tls_context(),
        logger=SILENT,
    )
