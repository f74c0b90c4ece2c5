"""A fake of a real kubelet's HTTPS port: `kubelet_port.py KUBELET.yaml`. It echoes each request."""

import json
import ssl
import sys
from pathlib import Path

import yaml
from aiohttp import web

from kubesim.apiserver.http.spdy import SYN_STREAM, Framer
from kubesim.apiserver.http.spdy_transport import upgrade_to_spdy

SUCCESS = json.dumps({"metadata": {}, "status": "Success"}).encode()


async def logs(request: web.Request) -> web.Response:
    if request.query.get("previous") == "true":
        return web.Response(status=400, text="previous terminated container not found")
    return web.Response(text=f"{request.path} tail {request.query.get('tailLines')}\n")


async def stream(request: web.Request) -> web.StreamResponse:
    """As containerd: its WebSocket is v4, which has no end of input."""
    if "v4.channel.k8s.io" not in request.headers.get("Sec-WebSocket-Protocol", ""):
        return web.Response(status=403)
    socket = web.WebSocketResponse(protocols=["v4.channel.k8s.io"])
    await socket.prepare(request)
    await socket.send_bytes(b"\1" + asked(request))
    while request.query.get("input") == "1":
        await socket.send_bytes(b"\1" + (await socket.receive_bytes())[1:].upper())
    await socket.send_bytes(b"\3" + SUCCESS)
    await socket.close()
    return socket


async def spdy_stream(request: web.Request) -> web.StreamResponse:
    if request.query.get("command") == "refused":
        return web.Response(status=404, text="container not found")
    response, carrier = await upgrade_to_spdy(request, "v4.channel.k8s.io")
    framer, streams, typed = Framer(), dict[str, int](), b""
    while data := await carrier.receive():
        for frame in framer.feed(data):
            typed += frame.data
            if frame.kind == SYN_STREAM:
                streams[frame.headers["streamtype"]] = frame.stream
                await carrier.send(framer.reply(frame.stream))
            elif frame.is_last and frame.stream == streams["stdin"]:
                await carrier.send(framer.data(streams["stdout"], asked(request) + typed.upper()))
                await carrier.send(framer.data(streams["error"], SUCCESS))
                await carrier.close()
                return response
    return response


def asked(request: web.Request) -> bytes:
    return f"{request.path} {request.query.getall('command', [])}\n".encode()


async def port(request: web.Request) -> web.WebSocketResponse:
    socket = web.WebSocketResponse(protocols=["v4.channel.k8s.io"])
    await socket.prepare(request)
    for channel in (b"\0", b"\1"):
        await socket.send_bytes(channel + int(request.query["port"]).to_bytes(2, "little"))
    async for message in socket:
        await socket.send_bytes(message.data.upper())
    return socket


settings = yaml.safe_load(Path(sys.argv[1]).read_text())
context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=settings["authentication"]["x509"]["clientCAFile"])
context.load_cert_chain(settings["tlsCertFile"], settings["tlsPrivateKeyFile"])
context.verify_mode = ssl.CERT_REQUIRED
app = web.Application()
for path, handler in (("containerLogs", logs), ("exec", stream), ("attach", stream), ("portForward", port)):
    app.router.add_get(f"/{path}/{{rest:.*}}", handler)
app.router.add_post("/exec/{rest:.*}", spdy_stream)
web.run_app(app, host=settings["address"], port=settings["port"], ssl_context=context)
