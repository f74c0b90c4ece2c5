"""The files of a site that need neither Node.js nor the network. `kubesim course open` serves them, too."""

import json
from html import escape
from io import BytesIO
from pathlib import Path

import msgspec

from kubesim.api.stored import Object
from kubesim.history.recording import decode_lines
from kubesim.lessons.course import LIBRARY, Catalog, CourseProgress, overview, title_in
from kubesim.lessons.course.headers import level_titles
from kubesim.scenario import Loaded, load_scenario, run_scenario
from kubesim.scenario.spec.questions import result_name
from kubesim.serve.pinned_packages import Files
from kubesim.sim import run
from kubesim.web import data_of, live_page
from kubesim.web.assets import SITE, bundle_modules, bundle_styles, compact_text_of, page_paths, workspace_styles
from kubesim.web.manifests import manifests_of
from kubesim.web.markdown import render_overview
from kubesim.web.report import pack_data
from kubesim.web.rule_sources import all_rule_sources

RULES_FILE = "rules.json"
STOP_FIELDS = ("name", "title", "stops", "failures")


def index_page(folder: str, progress: Object | None = None, catalog: Catalog = LIBRARY) -> bytes:
    """index.html, which loads its files from `folder`. Only a local server knows the student's `progress`."""
    page = (SITE / "index.html").read_text("utf-8").replace("{{folder}}", folder).replace("{{course}}", catalog.name)
    return page.replace("{{local}}", escape(json.dumps(progress))).encode()


def page_files(catalog: Catalog = LIBRARY) -> Files:
    """The scripts, the styles and the lists of the catalog."""
    own = [f"site/{path.name}" for path in sorted(SITE.iterdir()) if path.suffix != ".html"]
    texts = {path: compact_text_of(path) for path in (*own, *page_paths(".js"))} | {
        "film.js": bundle_modules("lesson/main.js", is_served=True),
        "shared.html": film_page("Shared lesson", None),
        "style.css": bundle_styles(),
        "workspace.css": workspace_styles(),
    }
    return {name: text.encode() for name, text in texts.items()} | list_files(catalog)


def rules_file() -> bytes:
    """The source code of all rules. It is slow to create, and a page requests it only when a reader opens a rule."""
    return json.dumps(all_rule_sources()).encode()


def list_files(catalog: Catalog) -> Files:
    """The part of `page_files` that depends on the catalog."""
    everything = overview(CourseProgress(catalog=catalog))
    levels = {step: level_titles(path) for step, path in catalog.listed().items() if step.startswith("drill/")}
    drills = [each | {"levels": levels[each["id"]]} for each in everything["drills"]]
    return {
        "library.json": json.dumps(render_overview(everything) | {"levels": levels}).encode(),
        "home.json": json.dumps(list(map(course_summary, everything["courses"]))).encode(),
        "home-drills.json": json.dumps(drills).encode(),
    }


def course_summary(course: Object) -> Object:
    """The part of a course's outline that the home page needs."""
    chapters = [
        chapter | {"steps": [{"id": step["id"]} for step in chapter["steps"]]} for chapter in course["chapters"]
    ]
    return {field: course[field] for field in ("name", "title", "minutes")} | {"chapters": chapters}


def record_lesson(path: Path) -> bytes:
    """Runs a lesson like `kubesim run --report`, and returns its page data."""
    return msgspec.json.encode(data_of(decode_lines(run_lesson(load_scenario(path)).splitlines())))


def run_lesson(loaded: Loaded) -> bytes:
    """Runs a lesson, and returns its recording."""
    recording = BytesIO()
    run(lambda: run_scenario(loaded, lambda _: None, trace_to=recording))
    return recording.getvalue()


def lesson_files(name: str, player_data: bytes, catalog: Catalog = LIBRARY) -> Files:
    """What the page shows of a lesson without a cluster."""
    title = title_in(catalog.file_of(f"lesson/{name}"))
    data = json.loads(player_data)
    stops = [{field: stop[field] for field in ("seconds", "figure", "subject")} for stop in data["stops"]]
    questions = [
        {"stop": number, "part": result_name(stop["title"], stop["ask"]["question"])}
        for number, stop in enumerate(data["stops"], 1)
        if stop["ask"]
    ]
    first = first_page_data(name, data)
    manifests = f"manifests-{name}.json"
    return {
        f"lesson-{name}.json": json.dumps({"title": title, "stops": stops, "questions": questions}).encode(),
        f"film-{name}.html": film_page(title, first).encode(),
        first["detailsAddress"]: msgspec.json.encode(data | {"stops": [], "manifests": manifests}),
        manifests: msgspec.json.encode(manifests_of(data["changes"])),
    }


def film_page(title: str, data: Object | None) -> str:
    """The HTML page that shows the stops of a lesson."""
    return live_page(title, module="film.js", data=data)


def has_stops(path: Path) -> bool:
    """Whether the author of a scenario has written stops."""
    return load_scenario(path).scenario.spec.has_stops


def pack_for_link(data: Object) -> str:
    """Compresses data, and encodes it for the fragment of a URL."""
    return pack_data(data).replace("+", "-").replace("/", "_").rstrip("=")


def first_page_data(name: str, data: Object) -> Object:
    """The part of a lesson's data that its stops need."""
    return {field: data[field] for field in (*STOP_FIELDS, "marks", "end")} | {"detailsAddress": f"details-{name}.json"}
