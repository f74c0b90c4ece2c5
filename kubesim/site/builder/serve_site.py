"""Serves the directory of this file, a site of kubesim, to the local network. It needs only Python.

`python -m http.server` takes the types of files from the registry on Windows, where .js can be text/plain. Browsers do
not run such a script.
"""

import argparse
from contextlib import suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

TYPES = {
    ".css": "text/css",
    ".html": "text/html",
    ".js": "text/javascript",
    ".json": "application/json",
    ".svg": "image/svg+xml",
}


class TypedHandler(SimpleHTTPRequestHandler):
    """Sends the same content types on every system."""

    extensions_map = TYPES


class Server(ThreadingHTTPServer):
    """A server for pages that request all their modules at once."""

    request_queue_size = 128


def main() -> None:
    """Serves until Ctrl-C."""
    parser = argparse.ArgumentParser(description="Serve this site.")
    parser.add_argument("port", type=int, nargs="?", default=8000, help="default: 8000")
    parser.add_argument("--bind", metavar="ADDRESS", default="", help="default: all addresses of this computer")
    options = parser.parse_args()
    try:
        server = Server((options.bind, options.port), partial(TypedHandler, directory=str(Path(__file__).parent)))
    except (OSError, OverflowError) as error:
        parser.error(f"port {options.port} cannot be opened ({error}); choose another")
    with server, suppress(KeyboardInterrupt):
        print(f"Open http://{options.bind or 'localhost'}:{server.server_port}/ (Ctrl-C stops the server).", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    main()
