"""The static files of a site, and a server to try them with.

    index.html, offline.js      stable file names
    manual/                     the manual, which is a separate static site (manual.py)
    kubesim-HASH/               everything else; the name is a content hash, so browsers cache it forever
        shared/, site/, …       the scripts of kubesim/web/page; live/server.js re-exports site/server.js
        dashboard.html          the figure page, as `kubesim dashboard` serves it
        film-NAME.html          the stops of a recorded lesson
        shared.html             the stops of a shared link
        lesson-NAME.json        its title, and the time and figure of each stop
        details-NAME.json       the rest of its recording, loaded when the reader selects Details or an object
        manifests-NAME.json     the YAML of its objects, loaded when one is opened
        experiment-NAME.json    an experiment, with the outcomes of all its combinations
        home*.json              the data of the home page
        others/                 Pyodide, xterm.js, CodeMirror, and the decoder of xz

The two large files are compressed with xz and unpacked by the page, since a plain server compresses nothing.
"""

from __future__ import annotations

import gzip
import json
import lzma
import os
import re
import shutil
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from hashlib import sha256
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import msgspec

from kubesim.lessons.course.catalog import LIBRARY
from kubesim.lessons.scenario import ScenarioError, load_scenario
from kubesim.lessons.scenario.library import experiments, library
from kubesim.serve.browser.build import own_files
from kubesim.serve.browser.site.bundle import bundle, empty_zip, write
from kubesim.serve.browser.site.experiments import all_outcomes, page_data
from kubesim.serve.browser.site.manual import build_manual
from kubesim.serve.browser.site.notices import license_notices
from kubesim.serve.browser.site.pages import (
    HOME_LESSON,
    home_figure,
    index_page,
    lesson_files,
    page_files,
    record_lesson,
)
from kubesim.serve.dashboard.editor_library import editor_files, terminal_files
from kubesim.serve.pinned_packages import (
    NPM,
    PYODIDE,
    WHEELS,
    Files,
    Progress,
    SiteError,
    cache_folder,
    npm_package,
    wheel,
)
from kubesim.sim.blocking_work import process_pool
from kubesim.web import live_page

CDN = f"https://cdn.jsdelivr.net/pyodide/v{PYODIDE}/full/"
FOLDER = re.compile(r"kubesim-[0-9a-f]{12}")
BUILDS_KEPT = 3
WORKERS_MAX = 8
# Keyed by file name in others/. Some servers do not serve .mjs as JavaScript.
OTHERS = {
    "xz.js": ("xz-decompress", "dist/package/xz-decompress.js"),
    "pyodide.js": ("pyodide", "pyodide.mjs"),
    "pyodide.asm.js": ("pyodide", "pyodide.asm.mjs"),
}


class BuildArtifacts(msgspec.Struct, frozen=True):
    """The artifacts that take a minute to build: the large files with their unpacked sizes, and each lesson's data."""

    packed: dict[str, tuple[bytes, int]]
    player_data: dict[str, bytes]
    recordings: dict[str, str]  # The SHA-256 of each lesson's recording.


def build_site(
    folder: Path,
    visit: Path,
    progress: Progress = lambda _: None,
    cdn: str = "",
    lessons: Sequence[str] = (),
    *,
    with_experiments: bool = True,
) -> int:
    """Writes a site, replacing an earlier one, and returns its size in bytes.

    `visit` is the program that selects the modules to compile; see `bundle`. `cdn` is the URL of an external Pyodide.
    `lessons` limits the recordings to these lessons and that of the home page; by default, all are recorded.
    Without `with_experiments`, the site lacks the data of their pages, which take minutes to compute.
    """
    index = folder / "index.html"
    try:
        if index.exists() and not FOLDER.search(index.read_text("utf-8", "replace")):
            raise SiteError(f"{index} is not a kubesim site and was not overwritten; choose another directory")
        folder.mkdir(parents=True, exist_ok=True)
        manual_size = build_manual(folder, LIBRARY.listed(), progress)
        slow = build_artifacts(visit, progress, lessons)
        site = site_files(slow, experiment_files(progress) if with_experiments else {}, cdn)
        write(folder, site)
        for old in folder.iterdir():
            if FOLDER.fullmatch(old.name) and f"{old.name}/site.json" not in site:
                shutil.rmtree(old)
    except OSError as error:
        raise SiteError(f"{error.filename or folder} cannot be written ({error.strerror})") from None
    return manual_size + sum(map(len, site.values()))


def build_artifacts(visit: Path, progress: Progress = lambda _: None, lessons: Sequence[str] = ()) -> BuildArtifacts:
    """Builds the slow artifacts, or loads them from the cache if kubesim and its library are unchanged."""
    for name in NPM:
        npm_package(name, progress)
    sources = {name: content for name, content in own_files().items() if "/page/" not in name}
    paths = {name: library()[name] for name in (HOME_LESSON, *lessons)} if lessons else library()
    sources["recorded lessons"] = " ".join(paths).encode()
    kept = cache_folder() / f"made-{hash_of(sources)}"
    with suppress(OSError, msgspec.MsgspecError):
        return msgspec.msgpack.decode(kept.read_bytes(), type=BuildArtifacts)
    wasm = npm_package("pyodide")["pyodide.asm.wasm"]
    large = {"kubesim.xz": bundle(visit, progress), "others/pyodide.wasm.xz": wasm}
    found = BuildArtifacts({}, {}, {})
    with process_pool(min(os.cpu_count() or 1, WORKERS_MAX)) as pool:
        packing = {name: pool.submit(compressed, each) for name, each in large.items()}
        progress("compressing")
        for name, recorded in zip(paths, pool.map(record_lesson, paths.values()), strict=True):
            found.player_data[name], found.recordings[name] = recorded
            progress(f"recording the lessons: {len(found.player_data)} of {len(paths)}")
        found.packed.update({name: (each.result(), len(large[name])) for name, each in packing.items()})
    with suppress(OSError):  # The next build is only slower.
        kept.write_bytes(msgspec.msgpack.encode(found))
        for old in sorted(kept.parent.glob("made-*"), key=os.path.getmtime)[:-BUILDS_KEPT]:
            old.unlink(missing_ok=True)
    return found


def experiment_files(progress: Progress) -> Files:
    """The complete data of each built-in experiment."""
    found = {}
    for name, path in experiments().items():
        try:
            data = page_data(load_scenario(path), all_outcomes(path, progress))
        except ScenarioError as error:
            raise SiteError(f"{name}: {error}") from None
        found[f"experiment-{name}.json"] = msgspec.json.encode(data)
    return found


def compressed(content: bytes) -> bytes:
    """Compresses with xz, using a checksum that the page's decoder supports.

    `pb` is 0 as the code is not word-aligned.
    """
    return lzma.compress(
        content, check=lzma.CHECK_CRC32, filters=[{"id": lzma.FILTER_LZMA2, "preset": 6, "pb": 0, "lc": 4}]
    )


def site_files(slow: BuildArtifacts, experiment_data: Files, cdn: str) -> Files:
    """Every file by its path."""
    packages = {name: npm_package(name) for name in NPM}
    page = page_files() | {f"others/{name}": packages[package][path] for name, (package, path) in OTHERS.items()}
    page |= terminal_files()
    offline = page.pop("site/offline.js")
    page |= experiment_data  # It is small enough to be stored for offline use.
    page |= {
        "live/server.js": b'export * from "../site/server.js";\n',
        "dashboard.html": live_page("Cluster").encode(),
        "home-figure.json": home_figure(slow.player_data[HOME_LESSON]),
        "others/empty.zip": empty_zip(),
    }
    packed = dict(slow.packed)
    if cdn:
        del page["others/pyodide.js"], page["others/pyodide.asm.js"], packed["others/pyodide.wasm.xz"]
    large = [{"name": name, "bytes": len(content), "length": length} for name, (content, length) in packed.items()]
    page["site.json"] = json.dumps({"cdn": cdn, "large": large, "offline": [*page, "site.json"]}).encode()
    page |= {name: content for name, (content, _) in packed.items()} | editor_files()
    for name, data in slow.player_data.items():
        page |= lesson_files(name, data)
    page["others/licences.txt"] = license_notices(packages | {name: wheel(name) for name in WHEELS})
    folder = f"kubesim-{hash_of(page)}"
    top = {".nojekyll": b"", "offline.js": offline, "index.html": index_page(folder)}
    return {f"{folder}/{name}": content for name, content in page.items()} | top


def hash_of(found: Files) -> str:
    """A 12-digit hash of all names and contents."""
    return sha256(msgspec.msgpack.encode(found, order="sorted")).hexdigest()[:12]


class SiteHandler(SimpleHTTPRequestHandler):
    """Serves a directory without logging. Immutable files are compressed and cacheable, as on public hosts."""

    def do_GET(self) -> None:
        """Handles one request."""
        path = Path(self.translate_path(self.path))
        takes_gzip = "gzip" in self.headers.get("Accept-Encoding", "")
        with suppress(ConnectionError):  # The browser has navigated to another page.
            if not (takes_gzip and FOLDER.search(str(path)) and path.suffix != ".xz" and path.is_file()):
                super().do_GET()
                return
            content = gzip.compress(path.read_bytes(), 6)
            self.send_response(200)
            self.send_header("Content-Type", self.guess_type(path))
            self.send_header("Content-Encoding", "gzip")
            self.send_header("Content-Length", str(len(content)))
            self.send_header("Cache-Control", "max-age=31536000, immutable")
            self.end_headers()
            self.wfile.write(content)

    def log_message(self, *_: object, **__: object) -> None:
        """Suppresses the request log."""


def server_of(folder: Path, port: int, handler: type[SimpleHTTPRequestHandler] = SiteHandler) -> ThreadingHTTPServer:
    """A server on loopback that is not started yet."""
    try:
        server = ThreadingHTTPServer(("127.0.0.1", port), partial(handler, directory=str(folder)))
    except OSError as error:
        raise SiteError(f"port {port} cannot be opened ({error.strerror}); choose another with --port") from None
    server.socket.listen(128)  # A page requests all its modules at once.
    return server
