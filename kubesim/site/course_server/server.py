"""The HTTP server of the pages. It listens on loopback, and admits browsers as the dashboard does.

GET  /?token=…         the URL that the command opens: sets a cookie and redirects
GET  /, /files/…       the page, and the files of a site
GET  /problems?step=…  applies the edits of a teacher's course; returns its errors, and those of the step
GET  /results?course=… the student's results
POST /results          stores the student's results
POST /position         stores the current step, and the stop of a lesson
POST /cluster          starts the cluster of a step, or the sandbox
GET  /cluster          redirects to the page of the running cluster
*    /cluster/ID/…     the dashboard of that cluster, whose buttons for other steps lead to their pages
"""

import re
import sys
from concurrent.futures import BrokenExecutor
from contextlib import suppress
from http import HTTPStatus
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock
from urllib.parse import parse_qsl, urlencode

import msgspec

from kubesim.scenario import ScenarioError
from kubesim.serve.courses.course import overview_in
from kubesim.serve.courses.progress import load_progress, load_stop, loaded_step, save_position
from kubesim.serve.dashboard.guard import Guard
from kubesim.serve.dashboard.server import FRAMED_HEADERS, TYPED_BYTES_MAX
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.home import progress_folder
from kubesim.serve.profiles.results import Result, results_in, save_result
from kubesim.site.builder.pages import index_page
from kubesim.site.course_server.cluster import ClusterRequest, CourseCluster, WorkInProgressError
from kubesim.site.course_server.files import PageFiles

GUARDED_HEADERS = ("Host", "Origin", "Sec-Fetch-Site", "Cookie")
FORWARDED_HEADERS = ("Content-Type", "Content-Disposition", "Content-Encoding")
TYPES = {"html": "text/html", "js": "text/javascript", "css": "text/css", "json": "application/json"}
DASHBOARD = re.compile(r"/cluster/(\w+)/(.*)")
UNKNOWN_BROWSER = b"""Run `kubesim course open`, and open its URL in this browser. Then reload this page.
Progress that is not saved yet is kept in this browser until then."""
SAFE_QUERY = re.compile(r"[\w=&./-]*", re.ASCII)


class Target(msgspec.Struct, frozen=True):
    """A step, optionally in a course, or the `page` "start" or "end" of a course."""

    step: str = ""
    course: str = ""
    page: str = ""
    stop: int = 0
    leaves: bool = False  # The student has pressed Next, and has confirmed it if the step is not solved.


class Results(msgspec.Struct, frozen=True):
    """A page's results. `course` is the name of a teacher's course, or "" for the library."""

    course: str
    results: list[Result]


class CourseServer(ThreadingHTTPServer):
    """Listens on `port`, or on a free one. Each request has a thread, so that a slow one delays no other."""

    request_queue_size = 128  # A page requests all its modules at once.
    allow_reuse_address = sys.platform != "win32"  # There, the option would also bind a port that is in use.

    def __init__(self, files: PageFiles, cluster: CourseCluster, port: int = 0) -> None:
        try:
            super().__init__(("127.0.0.1", port), Handler)
        except OSError as error:
            raise ServiceError(f"port {port} cannot be used ({error.strerror}); choose another with --port") from None
        self.files = files
        self.cluster = cluster
        self.guard = Guard(self.server_port)
        self.results_lock = Lock()  # Two tabs may send the same result at once.

    def address(self, query: str = "") -> str:
        """A single-use URL for the page with this query."""
        return f"http://{self.guard.hosts[0]}/?token={self.guard.token()}{query and '&'}{query}"


def step_query(step: str, course: str) -> str:
    """The query of a step's page."""
    kind, _, name = step.partition("/")
    return urlencode({kind: name} | ({"course": course} if course else {}))


class Handler(BaseHTTPRequestHandler):
    """Handles one request."""

    server: CourseServer

    def do_GET(self) -> None:
        """Checks the request's origin and cookie, and answers it."""
        guard = self.server.guard
        headers = {name: self.headers[name] for name in GUARDED_HEADERS if name in self.headers}
        with suppress(ConnectionError):  # The browser has left the page.
            if not guard.is_own(self.command, headers):
                self._send(HTTPStatus.FORBIDDEN, b"Cross-origin requests are not allowed.")
            elif self.command == "GET" and self.path.startswith("/?token="):
                self._redeem_token(is_known=guard.is_known(headers))
            elif not guard.is_known(headers):
                self._send(HTTPStatus.UNAUTHORIZED, UNKNOWN_BROWSER)
            else:
                self._answer()

    def do_POST(self) -> None:
        """As `do_GET`."""
        self.do_GET()

    def log_message(self, *_: object, **__: object) -> None:
        """Suppresses the request log."""

    def _redeem_token(self, *, is_known: bool) -> None:
        token, _, query = self.path.removeprefix("/?token=").partition("&")
        cookie = self.server.guard.redeem(token)
        if cookie is None and not is_known:
            self._send(HTTPStatus.UNAUTHORIZED, b"This URL was already used or has expired: run `kubesim course open`.")
            return
        location = f"/?{query}" if query and SAFE_QUERY.fullmatch(query) else "/"
        self._send(HTTPStatus.SEE_OTHER, headers={"Location": location} | ({"Set-Cookie": cookie} if cookie else {}))

    def _answer(self) -> None:
        try:
            length = int(self.headers.get("Content-Length") or 0)
            if not 0 <= length <= TYPED_BYTES_MAX:
                raise ValueError("the request is too large")
            body = self.rfile.read(length)
            if found := DASHBOARD.fullmatch(self.path):
                self._dashboard(found[1], found[2], body)
            elif self.command == "POST":
                self._post(body)
            else:
                self._get(self.path.partition("?")[0])
        except WorkInProgressError as error:
            self._send(HTTPStatus.CONFLICT, str(error).encode(), headers={"Kubesim-Conflict": error.conflict})
        except BrokenExecutor:
            self._send(HTTPStatus.SERVICE_UNAVAILABLE, b"the recorder has stopped; run `kubesim course open` again")
        except ConnectionError:
            raise
        except (ServiceError, ScenarioError, msgspec.MsgspecError, ValueError, OSError) as error:
            self._send(HTTPStatus.BAD_REQUEST, str(error).encode())

    def _get(self, path: str) -> None:
        profile = self.server.cluster.profile
        query = dict(parse_qsl(self.path.partition("?")[2]))
        if path == "/":
            self._send(HTTPStatus.OK, self._index_page(), "html")
        elif path == "/problems":
            self._send_json(self.server.files.problems(query.get("step", "")))
        elif path == "/results":
            course = self.server.files.catalog.name
            self._send_json(
                results_in(progress_folder(profile.home, course)) if query.get("course", "") == course else []
            )
        elif path == "/cluster":
            progress = load_progress(profile.home, self.server.files.catalog)
            step = loaded_step(profile)
            page = step_query(step, progress.course) if step else "sandbox"
            if start := self.server.cluster.start_query():
                page += f"&{urlencode(start)}"
            self._send(HTTPStatus.SEE_OTHER, headers={"Location": f"/?{page}"})
        elif (content := self.server.files.get(path.removeprefix("/files/"))) is not None:
            self._send(HTTPStatus.OK, content, path.rpartition(".")[2])
        else:
            self._send(HTTPStatus.NOT_FOUND, b"There is no such page.")

    def _index_page(self) -> bytes:
        with suppress(ScenarioError):  # The page requests /problems, and shows the error.
            self.server.files.reload()
        catalog = self.server.files.catalog
        progress = load_progress(self.server.cluster.profile.home, catalog)
        stop = load_stop(self.server.cluster.profile.home, catalog)
        position = {"course": progress.course, "step": progress.at} | ({"stop": stop} if stop else {})
        local = {"done": progress.done, "position": position, "isEditable": catalog.directory is not None}
        results = results_in(progress_folder(self.server.cluster.profile.home, catalog.name))
        return index_page("files", local | {"results": results}, catalog)

    def _post(self, body: bytes) -> None:
        cluster = self.server.cluster
        home = cluster.profile.home
        catalog = self.server.files.catalog
        if self.path == "/cluster":
            cluster.open(msgspec.json.decode(body, type=ClusterRequest), catalog)
            self._send_json({"address": f"cluster/{cluster.identifier()}/"})
        elif self.path == "/results":
            self._save_results(msgspec.json.decode(body, type=Results))
        elif self.path == "/position":
            target = msgspec.json.decode(body, type=Target, strict=False)  # A page may send the stop as a string.
            with self.server.results_lock:  # A held key sends several stops at once.
                save_position(home, load_progress(home, catalog).going(target.course, target.step), target.stop)
            self._send_json({})
        else:
            self._send(HTTPStatus.NOT_FOUND, b"There is no such command.")

    def _save_results(self, sent: Results) -> None:
        """The page sends them again until it gets 200. Those of a removed step are kept, in case it is added again."""
        catalog = self.server.files.catalog
        if sent.course != catalog.name:
            self._send(HTTPStatus.CONFLICT, b"the server now has another course. Open this course again.")
            return
        folder = progress_folder(self.server.cluster.profile.home, catalog.name)
        with self.server.results_lock:
            reasons = [save_result(folder, result) for result in sent.results]
        if reason := next(filter(None, reasons), ""):
            advice = f"{folder} cannot be written ({reason}). Check its permissions and the free space."
            self._send(HTTPStatus.INSUFFICIENT_STORAGE, advice.encode())
        else:
            self._send_json({})

    def _dashboard(self, identifier: str, path: str, body: bytes) -> None:
        cluster = self.server.cluster
        if identifier != cluster.identifier():
            self._send(HTTPStatus.UNAUTHORIZED, b"Another page has replaced this cluster. Reload to start it again.")
        elif (self.command, path) == ("POST", "do/course"):
            self._send_json(overview_in(self.server.files.catalog, cluster.profile) | {"hasPages": True})
        elif (self.command, path) == ("POST", "do/course/go"):
            self._send_json({"address": f"/?{self._leave_for(msgspec.json.decode(body, type=Target))}"})
        else:
            self._forward(path, body)

    def _leave_for(self, target: Target) -> str:
        """Returns the query of the target's page."""
        cluster = self.server.cluster
        if target.leaves:
            cluster.leave()
        if target.page:
            return urlencode({"course": target.course, target.page: ""})
        return step_query(target.step, target.course)

    def _forward(self, path: str, body: bytes) -> None:
        """If the dashboard does not answer, the connection is closed, and the page says that it is not running."""
        with suppress(OSError, HTTPException), self.server.cluster.send(self.command, path, body) as response:
            headers = {name: response.headers[name] for name in FORWARDED_HEADERS if name in response.headers}
            self._send_headers(response.status, headers)
            while chunk := response.read1():
                self.wfile.write(chunk)

    def _send_json(self, answer: object) -> None:
        self._send(HTTPStatus.OK, msgspec.json.encode(answer), "json")

    def _send(self, status: int, content: bytes = b"", kind: str = "", headers: dict[str, str] | None = None) -> None:
        content_type = f"{TYPES.get(kind, 'text/plain')}; charset=utf-8"
        self._send_headers(
            status, {"Content-Type": content_type, "Content-Length": str(len(content))} | (headers or {})
        )
        self.wfile.write(content)

    def _send_headers(self, status: int, headers: dict[str, str]) -> None:
        self.send_response(status)
        for name, value in (FRAMED_HEADERS | headers).items():
            self.send_header(name, value)
        self.end_headers()
