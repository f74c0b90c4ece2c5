"""Builds the manual as a static site, with Zensical. Its figures and search need the browser version above it.

python -m kubesim.site.builder.manual SITE    # writes only SITE/manual/
"""

import json
import shutil
import sys
from collections.abc import Collection, Mapping
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec

from kubesim.lessons.course.catalog import LIBRARY
from kubesim.scenario.location import library_folder
from kubesim.serve.disk_cache import CacheEntry
from kubesim.serve.pinned_packages import Files, Progress, SiteError, call, installed
from kubesim.site.builder.bundle import write
from kubesim.site.builder.manual_sources import PageSource
from kubesim.site.builder.notices import own_text
from kubesim.site.manual import CONTENTS, absent_lessons, read_pages, table_of_contents
from kubesim.site.search.index import cached_index

THEME = Path(__file__).with_name("manual_theme")
STYLES = "kubesim.css"  # It also identifies a directory that a build may replace.
ZENSICAL = "import sys; sys.path.insert(0, sys.argv.pop(1)); from zensical.main import cli; cli()"
# They need the site's URL, which a build does not know.
UNUSED = ("404.html", "sitemap.xml", "objects.inv")


def check_replaceable(directory: Path) -> None:
    """Raises SiteError if the directory exists and is not a manual."""
    if directory.exists() and not (directory / STYLES).is_file():
        raise SiteError(f"{directory} is not kubesim's manual and was not overwritten; choose another directory")


def build_manual(site: Path, steps: Mapping[str, Path], progress: Progress = lambda _: None) -> int:
    """Writes or replaces the directory `manual` of a site that has these steps, and returns its size in bytes."""
    directory = site / "manual"
    check_replaceable(directory)
    project = project_files(library_folder("docs"), absent_lessons(steps))
    packages = installed("Zensical", THEME / "requirements.txt", progress)
    entry = CacheEntry("manual", Files, packages.name, project)
    files = entry.load_or_compute(partial(run_zensical, project, packages, progress))
    added = {
        "search.json": msgspec.json.encode(cached_index(read_pages(), steps)),
        "licenses.txt": license_notices(packages),
    }
    shutil.rmtree(directory, ignore_errors=True)
    write(directory, files | added)
    return sum(map(len, (files | added).values()))


def run_zensical(project: Files, packages: Path, progress: Progress) -> Files:
    """The pages and the theme's files."""
    progress("building the manual")
    with TemporaryDirectory() as name:
        write(Path(name), project)
        command = [sys.executable, "-I", "-S", "-c", ZENSICAL, str(packages), "build", "--strict"]
        call(command, Path(name), "the manual cannot be built")
        files = read_files(Path(name, "site"))
    return {path: content for path, content in files.items() if path not in UNUSED}


def project_files(docs: Path, absent: Collection[str] = ()) -> Files:
    """A Zensical project for the pages in `docs`. Raises SiteError if a link or a figure is broken."""
    pages = read_pages(docs)
    images = {path: content for path, content in read_files(docs).items() if not path.endswith(".md")}
    sources = {f"{name}.md": PageSource(page, pages, docs, absent) for name, page in pages.items()}
    files = images | {path: source.markdown().encode() for path, source in sources.items()}
    if problems := [problem for source in sources.values() for problem in source.problems]:
        raise SiteError("\n  ".join(["the manual has broken links:", *problems]))
    files[STYLES] = (THEME / STYLES).read_bytes()
    navigation = [
        {heading: [{label: f"{name}.md"} for name, label in listed.items()]}
        for heading, listed in table_of_contents(pages[CONTENTS]).items()
    ]
    nav = json.dumps([{"Contents": f"{CONTENTS}.md"}, *navigation])
    project = {f"docs/{path}": content for path, content in files.items()}
    project |= {f"overrides/{path}": content for path, content in read_files(THEME / "overrides").items()}
    return project | {"mkdocs.yml": (THEME / "mkdocs.yml").read_bytes() + f"nav: {nav}\n".encode()}


def license_notices(packages: Path) -> bytes:
    """The licenses of the pages, and of the theme and the icons that they include."""
    (theme,) = packages.glob("zensical_ui-*.dist-info/licenses/LICENSE")
    templates = packages / "zensical_ui" / "templates"
    parts = [b"== kubesim", own_text("NOTICE"), own_text("LICENSE"), b"== Zensical", theme.read_bytes()]
    parts += [(templates / "assets" / "javascripts" / "LICENSE").read_bytes(), b"== Lucide"]
    return b"\n\n".join([*parts, *(path.read_bytes() for path in templates.glob(".icons/lucide/LICENSE*"))])


def read_files(directory: Path) -> Files:
    """The files below a directory, by their relative paths."""
    paths = [path for path in sorted(directory.rglob("*")) if path.is_file()]
    return {path.relative_to(directory).as_posix(): path.read_bytes() for path in paths}


if __name__ == "__main__":
    try:
        build_manual(Path(sys.argv[1]), LIBRARY.listed(), print)
    except SiteError as error:
        sys.exit(f"Error: {error}")
