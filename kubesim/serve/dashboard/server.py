"""The dashboard of a served cluster: a live web page on loopback that can also inject faults.

    GET  /?token=…     the URL that `kubesim dashboard` opens: sets a cookie and redirects to /
    GET  /, /PATH.js   the workspace, which shows the figure page /dashboard.html in a frame
    GET  /others/…     xterm.js and CodeMirror; state.json says whether they are available
    GET  /cluster      the initial state
    GET  /events       later changes and the frames of `?figure=NAME`, as resumable server-sent events
    GET  /scenario.zip the user's actions, as a scenario
    POST /do/past      a figure at an earlier time
    POST /do/…         the control commands that the page has buttons for

Browsers do not trust the API server's certificate, so the dashboard has a separate port, opened on first use.
"""

import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import closing, suppress
from functools import cached_property
from pathlib import Path
from typing import Any

from aiohttp import web

from kubesim.api import json_codec
from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.serve.control.loopback_server import LoopbackServer
from kubesim.serve.control.request_body import body_of, send_in_chunks
from kubesim.serve.dashboard.editor_library import LibraryFetch
from kubesim.serve.dashboard.feed import FeedUpdates
from kubesim.serve.dashboard.feed_buffer import FeedPosition
from kubesim.serve.dashboard.guard import HEADERS, Guard
from kubesim.serve.dashboard.live_figures import FigureReader
from kubesim.serve.profiles.profile import write_atomically
from kubesim.sim import SimLoop
from kubesim.sim.blocking_work import off_loop
from kubesim.web import live_page, part_of
from kubesim.web.report import workspace_page
from kubesim.web.rule_sources import all_rule_sources

ASKED = (
    "course(/go)?|exercise(/hint|/position)?|about|terminal(/(edited|files|zip|read|write|problems))?"
    "|why|events|explain-schedule|last-attempt|trace-packet|lesson|logs|scale|actions|act|yaml"
)
ACTIONS = re.compile(rf"do/(pause|resume|step|skip|speed|fault|nodes/[^/]+/(stop|start)|{ASKED})")
FRAMED_HEADERS = HEADERS | {"X-Frame-Options": "SAMEORIGIN"}
LIBRARY_POLL_SECONDS = 0.2
BODY_BYTES_MAX = 4096
TYPED_BYTES_MAX = 1 << 20  # A manifest that is pasted or edited.
BATCH_SECONDS = 0.2  # Updates within this interval are sent together. Both are in real time.
QUIET_SECONDS = 15.0  # After this idle time, a keep-alive checks whether the browser is still connected.

Act = Callable[[str, object], Awaitable[dict[str, Any]]]


class Dashboard:
    """Serves the dashboard of one cluster. `act` executes the commands of its buttons.

    `earlier` has the last narrated lines of earlier runs. `browsers` is the file that stores the port and the session
    cookies, so that open pages reconnect when the cluster restarts.
    """

    def __init__(
        self, cluster: SimCluster, name: str, act: Act, earlier: Sequence[Object] = (), browsers: Path | None = None
    ) -> None:
        loop = cluster.sim.loop
        assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
        self._name = name
        self._act = act
        self._browsers = browsers
        self._server = LoopbackServer(loop, self._answer)
        self.guard: Guard | None = None
        self._news = FeedUpdates(cluster, name, self.wake, earlier, draws=True)
        self._news_of_top = FeedUpdates(cluster, name, earlier=earlier)  # `kubesim top` needs no figures.

    async def address(self) -> str:
        """A single-use URL for the page. The first call opens the port."""
        if self.guard is None:
            self.guard = Guard(await self._server.start())
        return f"http://{self.guard.hosts[0]}/?token={self.guard.token()}"

    async def reopen(self) -> None:
        """Reopens the port of an earlier run for its browsers. Does nothing if the port is in use."""
        assert self._browsers is not None, "an earlier run has remembered its browsers"
        with suppress(OSError, ValueError, TypeError, KeyError):
            known = json_codec.loads(self._browsers.read_bytes())
            self.guard = Guard(await self._server.start(known["port"]), known["sessions"])

    async def stop(self) -> None:
        """Closes the connections of all browsers."""
        self._news.stop()
        self._news_of_top.stop()
        await self._server.stop()

    def pod_letters(self) -> dict[str, str]:
        """The key of each Pod, by its letter in the figure."""
        return self._news.pod_letters()

    def wake(self) -> None:
        """Notifies the event streams that there may be updates."""
        self._server.wake()

    # -- requests -------------------------------------------------------------------------------------

    async def _answer(self, request: web.BaseRequest) -> web.StreamResponse:
        guard = self.guard
        assert guard is not None, "its port is open"
        if not guard.is_own(request.method, request.headers):
            return plain(403, "Cross-origin requests are not allowed.")
        if request.method == "GET" and (token := request.query.get("token")):
            cookie = guard.redeem(token)
            if cookie is not None and self._browsers is not None:
                with suppress(OSError):  # The session then lasts only for this run.
                    write_atomically(self._browsers, json_codec.dumps({"port": guard.port, "sessions": guard.sessions}))
            return token_response(cookie, is_known=guard.is_known(request.headers))
        if not guard.is_known(request.headers):
            return plain(401, "Run `kubesim dashboard` to open this page.")
        try:
            return await self._known(request)
        except ApiError as error:
            return as_json(error.status(), error.code)

    async def _known(self, request: web.BaseRequest) -> web.StreamResponse:
        path = request.path.removeprefix("/")
        if request.method == "POST":
            most = TYPED_BYTES_MAX if path.startswith(("do/terminal", "do/yaml")) else BODY_BYTES_MAX
            return as_json(await self._do(path, await body_of(request, most)))
        if path in ("", "dashboard.html"):
            return self._page(path)
        if path == "cluster":
            return await send_in_chunks(request, await self._news.everything(), HEADERS)
        if path == "rules.json":
            return as_json(await off_loop(all_rule_sources))
        if path == "events":
            return await self._events(request)
        if path == "scenario.zip":
            return await self._scenario()
        if path.startswith("others/"):
            return await self._library_file(path)
        if (part := part_of(path)) is not None:
            return page_file(*part)
        raise NotFoundError(f"there is no /{path}")

    def _page(self, path: str) -> web.Response:
        if not path:
            return page_file(workspace_page(self._name), "text/html")
        return web.Response(text=live_page(self._name), content_type="text/html", headers=FRAMED_HEADERS)

    @cached_property
    def _libraries(self) -> LibraryFetch:
        return LibraryFetch()

    async def _library_file(self, path: str) -> web.Response:
        """The first request starts the fetch. A page polls the state, and then requests the files."""
        libraries = self._libraries
        if path == "others/state.json":
            if libraries.state() == "fetching":
                await self._server.real_seconds(LIBRARY_POLL_SECONDS)
            return as_json({"state": libraries.state()})
        while libraries.state() == "fetching":
            await self._server.real_seconds(LIBRARY_POLL_SECONDS)
        if path in libraries.files:
            return page_file(libraries.files[path].decode(), "text/css" if path.endswith(".css") else "text/javascript")
        if libraries.failure:
            return plain(503, libraries.failure)
        raise NotFoundError(f"there is no /{path}")

    async def _do(self, path: str, body: object) -> Any:
        if path == "do/past":
            return await self._news.past(body)
        if not ACTIONS.fullmatch(path):
            raise NotFoundError(f"the page has no button for /{path}")
        return await self._act(path.removeprefix("do/"), body)

    async def _scenario(self) -> web.Response:
        from kubesim.serve.control.saved_scenario import zipped

        files = (await self._act("scenario", {}))["files"]
        headers = {**HEADERS, "Content-Disposition": f'attachment; filename="{self._name}.zip"'}
        return web.Response(body=zipped(files, self._name), content_type="application/zip", headers=headers)

    # -- updates --------------------------------------------------------------------------------------

    async def news(self, after: str) -> Object:
        """The updates since the `place` of an earlier response, or the full state if that is unknown."""
        return await self._news_of_top.since(after)

    async def _events(self, request: web.BaseRequest) -> web.StreamResponse:
        place = FeedPosition.of(request.headers.get("Last-Event-ID") or request.query.get("after", ""))
        response = web.StreamResponse(headers={**HEADERS, "Content-Type": "text/event-stream"})
        await response.prepare(request)
        if place is not None:
            choice = request.query.get("figure", ""), request.query.get("subject", "")
            with closing(await self._news.read_figure(*choice)) as figure:
                await self._stream(response, place, figure)
        await response.write(b"event: reset\ndata: {}\n\n")  # The page reloads the full state.
        return response

    async def _stream(self, response: web.StreamResponse, place: FeedPosition, figure: FigureReader) -> None:
        """Sends updates until the page's position is no longer buffered."""
        clock: Mapping[str, Any] = {}
        while (found := self._news.feed().after(place)) is not None:
            next_, news = found
            frames = figure.read()
            pace = self._news.clock()
            if not pace["isPaused"]:
                del pace["seconds"]  # The page advances a running clock itself.
            if next_ != place or pace != clock or frames:
                content = json_codec.dumps({**news, "clock": self._news.clock(), "figure": frames})
                await response.write(b"id: %s\ndata: %s\n\n" % (str(next_).encode(), content))
                place = next_
                clock = pace
            elif not await self._server.news(QUIET_SECONDS):
                await response.write(b":\n\n")
            await self._server.real_seconds(BATCH_SECONDS)


def token_response(cookie: str | None, *, is_known: bool) -> web.Response:
    """The response to a login token: a redirect to the page, or 401."""
    if cookie is None and not is_known:
        return plain(401, "This URL was already used or has expired: run `kubesim dashboard` again.")
    headers = {**HEADERS, "Location": "/"} | ({"Set-Cookie": cookie} if cookie is not None else {})
    return web.Response(status=303, headers=headers)


def plain(status: int, text: str) -> web.Response:
    """A plain-text response."""
    return web.Response(status=status, text=f"{text}\n", headers=HEADERS)


def as_json(answer: object, status: int = 200) -> web.Response:
    """A JSON response."""
    return web.Response(status=status, body=json_codec.dumps(answer), content_type="application/json", headers=HEADERS)


def page_file(text: str, kind: str) -> web.Response:
    """A response with one of the page's static files."""
    return web.Response(text=text, content_type=kind, charset="utf-8", headers=HEADERS)
