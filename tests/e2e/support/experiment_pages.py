"""Serves and operates the page of an experiment, without building a site."""

import json
import mimetypes
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from urllib.parse import urlsplit

from kubesim.site.builder.pages import index_page
from tests.e2e.support.browser import Browser

PROGRESS = "import(new URL('progress.js', document.querySelector('script[type=module]').src))"
DONE = f"{PROGRESS}.then((progress) => progress.doneSteps().sort())"


@contextmanager
def served_pages(content_of: Callable[[str], bytes | None]) -> Iterator[str]:
    """Yields the URL of a site. `content_of` returns its files by name."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            path = urlsplit(self.path).path
            content = index_page("files") if path == "/" else content_of(path.removeprefix("/files/"))
            self.send_response(HTTPStatus.NOT_FOUND if content is None else HTTPStatus.OK)
            self.send_header("Content-Type", mimetypes.guess_type(path)[0] or "text/html")
            with suppress(ConnectionError):  # The browser has left the page.
                self.end_headers()
                self.wfile.write(content or b"")

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()


def open_experiment(browser: Browser, address: str) -> None:
    browser.open(address)
    browser.until("document.querySelector('.settings :checked')")


def choose(browser: Browser, setting: str, value: str) -> None:
    selector = f'input[name="{setting}"][value="{value}"]'
    browser.run(f"document.querySelector({json.dumps(selector)}).click()")
