"""A handler for the test server that observes and delays a site's downloads."""

from collections import Counter
from http.server import SimpleHTTPRequestHandler
from threading import Event
from typing import Any

from tests.e2e.support.visitor import PATIENCE_SECONDS

LARGE_FILES = ("kubesim.xz", "pyodide.wasm.xz")


class Requests:
    """Counts a server's requests by file name. It can refuse a file once, or hold back the large files."""

    def __init__(self, refused: str | None = None) -> None:
        self.counts: Counter[str] = Counter()
        self.may_send_large_files = Event()
        self.may_send_large_files.set()
        requests = self

        class Handler(SimpleHTTPRequestHandler):
            def send_head(self) -> Any:
                name = self.path.rpartition("/")[2]
                requests.counts[name] += 1
                if name in LARGE_FILES:
                    requests.may_send_large_files.wait(PATIENCE_SECONDS)
                if name == refused and requests.counts[name] == 1:
                    return self.send_error(503)
                return super().send_head()

        self.handler = Handler

    @property
    def of_large_files(self) -> list[int]:
        return [self.counts[name] for name in LARGE_FILES]
