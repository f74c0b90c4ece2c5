"""The static files of a site, and a server to try them with.

    index.html, offline.js      stable file names
    serve_site.py               a server for a classroom
    manual/                     the manual, which is a separate static site (manual.py)
    kubesim-HASH/               everything else; the name is a content hash, so browsers cache it forever
        shared/, site/, …       the scripts of kubesim/web/page; live/server.js re-exports site/server.js
        dashboard.html          the figure page, as `kubesim dashboard` serves it
        film-NAME.html          the stops of a recorded lesson
        shared.html             the stops of a shared link
        lesson-NAME.json        its title, its questions, and the time and figure of each stop
        details-NAME.json       the rest of its recording, loaded when the reader selects Details or an object
        manifests-NAME.json     the YAML of its objects, loaded when one is opened
        experiment-NAME.json    an experiment, with the outcomes of all its combinations
        drill-NAME.json         a drill, with the answers of all its rounds
        previews/KIND/NAME.json the text and first figure of a practice or an exercise; also previews/sandbox.json
        runs/NAME/              its recordings for "Watch this run" (published_runs.py)
        steps/KIND/NAME.json    the files of a teacher's step, encoded as in a shared link
        home*.json              the data of the home page
        others/                 Pyodide, xterm.js, CodeMirror, and the decoder of xz

The two large files are compressed with xz and unpacked by the page, since a plain server compresses nothing.
"""

import gzip
import json
import re
import shutil
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from hashlib import sha256
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import msgspec

from kubesim.api.consent import is_inside
from kubesim.lessons.course import LIBRARY, Catalog
from kubesim.serve.build import build_id
from kubesim.serve.dashboard.editor_library import editor_files, terminal_files
from kubesim.serve.pinned_packages import (
    NPM,
    PYODIDE,
    WHEELS,
    Files,
    Progress,
    SiteError,
    npm_package,
    wheel,
)
from kubesim.site.builder import serve_site
from kubesim.site.builder.artifacts import LargeFiles, drill_files, large_files, preview_files, record_lessons
from kubesim.site.builder.bundle import empty_zip, write
from kubesim.site.builder.drills import HOME_FILE, home_round
from kubesim.site.builder.experiments import page_data, review_outcomes
from kubesim.site.builder.manual import build_manual, check_replaceable
from kubesim.site.builder.notices import license_notices
from kubesim.site.builder.pages import (
    RULES_FILE,
    index_page,
    lesson_files,
    page_files,
    rules_file,
)
from kubesim.site.builder.previews import PREVIEWED, SANDBOX
from kubesim.site.builder.published_runs import RUNS_MAX, publish_runs
from kubesim.site.builder.steps import PublishedStep, Warn, published_steps
from kubesim.web import live_page

CDN = f"https://cdn.jsdelivr.net/pyodide/v{PYODIDE}/full/"
FOLDER = re.compile(r"kubesim-[0-9a-f]{12}")
PACKED = (".xz", ".gzip")  # The page unpacks these files itself.
COURSE_IN_INDEX = re.compile(r'data-course="([a-z0-9-]+)"')
# Keyed by file name in others/. Some servers do not serve .mjs as JavaScript.
OTHERS = {
    "xz.js": ("xz-decompress", "dist/package/xz-decompress.js"),
    "pyodide.js": ("pyodide", "pyodide.mjs"),
    "pyodide.asm.js": ("pyodide", "pyodide.asm.mjs"),
}


class StepFiles(NamedTuple):
    """The files of a site's steps: those that a browser stores for offline use, and those that it loads on demand."""

    offline: Files
    on_demand: Files


def build_site(
    folder: Path,
    visit: Path,
    progress: Progress = lambda _: None,
    cdn: str = "",
    lessons: Sequence[str] = (),
    *,
    catalog: Catalog = LIBRARY,
    warn: Warn = lambda _: None,
    runs_max: int = RUNS_MAX,
) -> int:
    """Writes a site, replacing an earlier one, and returns its size in bytes. An invalid step changes nothing.

    `visit` is the program that selects the modules to compile; see `bundle`. `cdn` is the URL of an external Pyodide.
    With `lessons`, only these are recorded. Other steps need their IDs in it.
    An experiment with more than `runs_max` runs publishes only the initial and the solving ones.
    """
    try:
        check_destination(folder, catalog)
        with TemporaryDirectory() as scratch:
            steps = published_steps(catalog, Path(scratch).resolve(), warn)
            if lessons:
                steps = [each for each in steps if each.id.removeprefix("lesson/") in lessons]
            folder.mkdir(parents=True, exist_ok=True)
            for name in NPM:  # Reports a missing npm before the slow part.
                npm_package(name, progress)
            of_steps = step_files(catalog, steps, progress, warn, runs_max)
        site = site_files(catalog, large_files(visit, progress), of_steps, cdn)
        manual_size = build_manual(folder, catalog.listed(), progress)
        write(folder, site)
        for old in folder.iterdir():
            if FOLDER.fullmatch(old.name) and f"{old.name}/site.json" not in site:
                shutil.rmtree(old)
    except OSError as error:
        raise SiteError(f"{error.filename or folder} cannot be written ({error.strerror})") from None
    return manual_size + sum(map(len, site.values()))


def is_site(folder: Path) -> bool:
    """Whether an earlier build has written this directory."""
    return bool(FOLDER.search(_read_index(folder)))


def _read_index(folder: Path) -> str:
    try:
        return (folder / "index.html").read_text("utf-8", "replace")
    except OSError:
        return ""


def check_destination(folder: Path, catalog: Catalog) -> None:
    """Raises SiteError if a site would overwrite other files, or become part of a step."""
    index = folder / "index.html"
    if index.exists() and not is_site(folder):
        raise SiteError(f"{index} is not a kubesim site and was not overwritten; choose another directory")
    if catalog.directory is None and (course := COURSE_IN_INDEX.search(_read_index(folder))):
        raise SiteError(
            f'{folder} contains the site of the course "{course[1]}"; add --course DIRECTORY, or delete {index} to '
            "replace it with the built-in courses"
        )
    check_replaceable(folder / "manual")
    for step, file in catalog.own().items():
        if is_inside(folder, file.parent):
            raise SiteError(f"{folder} is in the directory of {step}; choose another directory")


def step_files(
    catalog: Catalog, steps: Sequence[PublishedStep], progress: Progress, warn: Warn, runs_max: int = RUNS_MAX
) -> StepFiles:
    """Records the lessons, computes the experiments and drills, and draws the previews of the other steps."""
    files = StepFiles({}, {})
    lessons = [step for step in steps if step.id.startswith("lesson/")]
    for name, recording in record_lessons(lessons, progress, warn).items():
        files.on_demand.update(lesson_files(name, recording.player_data, catalog))
    if catalog.directory is None:
        files.offline[HOME_FILE] = home_round()
    files.offline.update(drill_files([step for step in steps if step.id.startswith("drill/")], progress))
    live_steps = [step for step in steps if step.id.startswith(PREVIEWED)]
    files.offline.update(preview_files([SANDBOX, *live_steps], progress))
    for step in steps:
        if step.id.startswith("experiment/"):
            of_experiment = experiment_files(step, progress, warn, runs_max)
            files.offline.update(of_experiment.offline)
            files.on_demand.update(of_experiment.on_demand)
        if step.packed:
            files.offline[f"steps/{step.id}.json"] = msgspec.json.encode(step.packed)
    return files


def experiment_files(step: PublishedStep, progress: Progress, warn: Warn, runs_max: int = RUNS_MAX) -> StepFiles:
    """The complete data of an experiment's page, and its published runs."""
    with step.reporting_errors():
        loaded = step.load()
        runs = publish_runs(step.name, loaded, progress, runs_max)
        for warning in review_outcomes(loaded, runs.outcomes) if step.packed else ():
            warn(step.locate(warning))
    data = page_data(loaded, runs.outcomes) | {"runs": runs.paths}
    return StepFiles({f"experiment-{step.name}.json": msgspec.json.encode(data)}, runs.files)


def site_files(catalog: Catalog, large: LargeFiles, steps: StepFiles, cdn: str) -> Files:
    """Every file by its path. index.html is the last, so that it never names files that are not written yet."""
    packages = {name: npm_package(name) for name in NPM}
    page = page_files(catalog) | {RULES_FILE: rules_file()} | terminal_files() | steps.offline
    page |= {f"others/{name}": packages[package][path] for name, (package, path) in OTHERS.items()}
    offline = page.pop("site/offline.js")
    page |= {
        "live/server.js": b'export * from "../site/server.js";\n',
        "dashboard.html": live_page("Cluster").encode(),
        "others/empty.zip": empty_zip(),
    }
    packed = {name: content for name, (content, _) in large.items()}
    if cdn:
        del page["others/pyodide.js"], page["others/pyodide.asm.js"], packed["others/pyodide.wasm.xz"]
    loaders = {name: page[name] for name in ("site/python.js", "site/loading.js")}
    description = {
        "cdn": cdn,
        "large": [{"name": name, "bytes": len(content), "length": large[name][1]} for name, content in packed.items()],
        # A browser keeps its stored Python until this changes, so an edit of a course costs no large download.
        "python": f"{build_id()} {hash_of(loaders)} {cdn}",
        "course": catalog.name,
        "offline": [*page, "site.json"],
    }
    page["site.json"] = json.dumps(description).encode()
    page |= packed | editor_files() | steps.on_demand
    page["others/licences.txt"] = license_notices(packages | {name: wheel(name) for name in WHEELS})
    folder = f"kubesim-{hash_of(page)}"
    top = {
        ".nojekyll": b"",
        "offline.js": offline,
        "serve_site.py": Path(serve_site.__file__).read_bytes(),
        "index.html": index_page(folder, catalog=catalog),
    }
    return {f"{folder}/{name}": content for name, content in page.items()} | top


def hash_of(found: Files) -> str:
    """A 12-digit hash of all names and contents."""
    return sha256(msgspec.msgpack.encode(found, order="sorted")).hexdigest()[:12]


class SiteHandler(SimpleHTTPRequestHandler):
    """Serves a directory without logging. Immutable files are compressed and cacheable, as on public hosts."""

    extensions_map = serve_site.TYPES

    def do_GET(self) -> None:
        """Handles one request."""
        path = Path(self.translate_path(self.path))
        takes_gzip = "gzip" in self.headers.get("Accept-Encoding", "")
        with suppress(ConnectionError):  # The browser has navigated to another page.
            if not (takes_gzip and FOLDER.search(str(path)) and path.suffix not in PACKED and path.is_file()):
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

    def end_headers(self) -> None:
        """Lets browsers revalidate the files that the next build may change."""
        if not FOLDER.search(self.requestline):
            self.send_header("Cache-Control", "no-cache")
        super().end_headers()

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
