"""`kubesim site` and `kubesim share` for the browser version, and `kubesim run` for its downloads."""

import re
import sys
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

import click

from kubesim.cli.main import FAILED
from kubesim.cli.visible import visible

if TYPE_CHECKING:
    from kubesim.lessons.course import Catalog

PORT = 8036  # Fixed, because a browser stores its clusters per origin.
LINK_LETTERS_SAFE = 8000
PHASES = {"fetching": "fetching packages", "running": "running the experiments"}  # By a progress line's first word.
ESCAPE = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")


def web_address(_: click.Context, __: click.Parameter, text: str | None) -> str | None:
    """The URL of a directory or of its index page. That of `kubesim course open` loses its token."""
    text = text and text.partition("?token=")[0]
    if text and not re.fullmatch(r"https?://[^\s/?#]+[^\s?#]*", text):
        raise click.BadParameter(f'"{text}" is not a URL such as https://example.com/kubesim/')
    return text if not text or text.endswith(("/", ".html")) else f"{text}/"


VISIT = Path(__file__).with_name("site_compiling.py")


@click.command(short_help="Build or serve the browser version.")
@click.argument("folder", required=False, type=click.Path(file_okay=False, path_type=Path))
@click.option(
    "--course",
    metavar="DIRECTORY",
    type=click.Path(path_type=Path),
    help="Publish your course instead of the built-in ones; FOLDER then defaults to DIRECTORY/public.",
)
@click.option("--serve", is_flag=True, help="Serve the site locally until Ctrl-C; FOLDER is then optional.")
@click.option(
    "--port",
    type=click.IntRange(0, 65535),
    default=PORT,
    show_default=True,
    help="The port to serve on; 0 picks a free port.",
)
@click.option("--cdn", is_flag=True, help="Load Pyodide from its public CDN instead of including it.")
def site(folder: Path | None, course: Path | None, port: int, *, serve: bool, cdn: bool) -> None:
    """Build the browser version: a static site with all lessons, experiments, exercises and courses, and the manual.

    The clusters run in the visitor's browser, so any web server can host it and no data is sent anywhere. The first
    build needs Node.js, npm, pip and network access, and takes a few minutes. See `kubesim manual browser` for GitHub
    Pages.

    With --course, or if FOLDER has a course.yaml, the site has only that course. Its steps follow the rules of
    `kubesim share`, and a rebuild runs only those that have changed.

    \b
    Example:
      kubesim site --serve
      kubesim site public/
      kubesim site public/ --course my-course/
    """
    from kubesim.serve.pinned_packages import SiteError, cache_folder
    from kubesim.site.builder.files import CDN, build_site, server_of

    folder, course = choose_directories(folder, course, serve=serve)
    catalog = catalog_of(course)
    content = f'the site of the course "{catalog.name}"' if course else "the site"
    try:
        folder = folder or cache_folder() / (f"served-{catalog.name}" if course else "served")
        with server_of(folder, port) if serve else nullcontext() as server:  # Fails early if the port is taken.
            try:
                progress = show_progress if sys.stderr.isatty() else partial(print_phase, set())
                size = build_site(folder, VISIT, progress, CDN if cdn else "", catalog=catalog, warn=warn)
            finally:
                show_progress("")
            if server is None:
                click.echo(
                    f"{folder} contains {content} ({size / 1000000.0:.1f} MB); use --serve or any web server to "
                    "serve it."
                )
                return
            click.echo(f"Open http://127.0.0.1:{server.server_port}/ (Ctrl-C stops the server).")
            server.serve_forever()
    except SiteError as error:
        raise click.ClickException("\n".join(map(visible, str(error).splitlines()))) from None


def choose_directories(folder: Path | None, course: Path | None, *, serve: bool) -> tuple[Path | None, Path | None]:
    """The site's directory, or None for the cache, and the course. A site is never written among a course's files."""
    from kubesim.lessons.course.catalog import course_directory
    from kubesim.site.builder.files import is_site

    if course is not None:
        course = course_directory(course) or course
    if folder is not None and course_directory(folder) and not is_site(folder):
        if course is not None and course.resolve() != folder.resolve():
            raise click.UsageError(f"{folder} contains a course; the order is `kubesim site FOLDER --course DIRECTORY`")
        course = folder
        folder = None
    if folder is not None or serve:
        return folder, course
    if course is None:
        raise click.UsageError("specify a FOLDER for the site, or use --serve")
    return course / "public", course


def catalog_of(course: Path | None) -> Catalog:
    """The course in a directory, or the built-in library."""
    from kubesim.lessons.course import LIBRARY, find_course
    from kubesim.scenario import ScenarioError

    if course is None:
        return LIBRARY
    if not course.exists() and str(course) in LIBRARY.courses():
        raise click.UsageError(f"{course} is built in: omit --course, and link to ?course={course}&start")
    try:
        return find_course(str(course.absolute()))[0]
    except ScenarioError as error:
        raise click.UsageError(str(error)) from None


def warn(message: str) -> None:
    """Prints a warning in place of the progress line."""
    show_progress("")
    click.echo(visible(f"Warning: {message}"), err=True)


def print_phase(printed: set[str], text: str) -> None:
    """Prints the phase that a progress line belongs to, unless it is in `printed`."""
    phase = PHASES.get(text.partition(" ")[0], text.partition(":")[0])
    if phase not in printed:
        printed.add(phase)
        click.echo(f"{phase} …", err=True)


def show_progress(text: str) -> None:
    """Updates the progress line, on a terminal only."""
    if sys.stderr.isatty():
        click.echo(f"\r\x1b[K{text and f'{text} …'}", err=True, nl=False)


@click.command(short_help="Print a link to your scenario or exercise.")
@click.argument("folder", type=click.Path(exists=True, path_type=Path))
@click.option(
    "--site", "address", metavar="URL", envvar="KUBESIM_SITE", default=f"http://127.0.0.1:{PORT}/",
    callback=web_address, help="The URL of your site [$KUBESIM_SITE; default: that of `kubesim site --serve`].",
)  # fmt: skip
@click.option("--embed", is_flag=True, help="Print a link for an iframe: a single panel that loads on demand.")
def share(folder: Path, address: str, *, embed: bool) -> None:
    """Print a link that contains a directory with a scenario.yaml or an exercise.yaml.

    The files are encoded in the URL fragment, so no server receives them. Anyone with the link can read them, including
    an exercise's solution. Hidden files and answers.md are not included. A directory with Python code is rejected.
    A lesson with stops is run once, and the link also contains its recorded stops. An experiment is run with
    every combination of its settings, and the link contains the results.

    \b
    Example:
      kubesim share my-exercise/ --site https://example.com/kubesim/
    """
    from kubesim.lessons.exercise import load_exercise
    from kubesim.scenario import ScenarioError, load_scenario
    from kubesim.site.browser.journal import OpeningError
    from kubesim.site.browser.links import MAIN_FILES, files_of, pack_directory, unpack
    from kubesim.site.builder.artifacts import shared_stops
    from kubesim.site.builder.pages import has_stops
    from kubesim.site.builder.secrets_notice import warn_about_secrets
    from kubesim.site.builder.steps import check_setup, warn_about_binary_files

    folder = folder.parent if folder.name in MAIN_FILES else folder
    if folder.is_file() and folder.suffix == ".json":
        raise click.UsageError(
            f'{folder} is not a directory. If "Download" has saved it, send the file itself: "Open" on the page where '
            "it was saved restores its cluster, and `kubesim run FILE` prints its terminal"
        )
    if not any((folder / name).is_file() for name in MAIN_FILES):
        raise click.UsageError(
            f"{folder} is not a directory with an {' or a '.join(MAIN_FILES)}; `kubesim new` creates one"
        )
    with TemporaryDirectory() as place:  # Validates the link's content, not the local directory.
        try:
            is_incomplete = warn_about_binary_files(folder, warn)
            main = unpack(text := pack_directory(folder), Path(place))
            warn_about_secrets(files_of(text), warn)
            if main.name == "exercise.yaml":
                check_setup(load_exercise(main), is_incomplete=is_incomplete)
            elif load_scenario(main).with_steps().experiment:
                text += f"&results={shared_results(main)}"
            elif has_stops(main):
                stops = shared_stops(main, lambda message: warn(message.replace(str(main.parent), str(folder))))
                text += f"&stops={stops}"
        except (OpeningError, ScenarioError) as error:
            raise click.UsageError(str(error).replace(f"{place}/", "")) from None
    click.echo(f"{address}{'?embed' if embed else ''}#shared={text}")
    if len(text) > LINK_LETTERS_SAFE:
        click.echo(
            f"Warning: chat and email programs may truncate a link of {len(text):,} characters; put it on a web page.",
            err=True,
        )


def shared_results(path: Path) -> str:
    """Runs every combination of an experiment, and encodes the data of its page for a link."""
    from kubesim.scenario import load_scenario
    from kubesim.site.builder.experiments import all_outcomes, page_data, review_outcomes
    from kubesim.site.builder.pages import pack_for_link

    try:
        outcomes = all_outcomes(path, show_progress if sys.stderr.isatty() else partial(click.echo, err=True))
    finally:
        show_progress("")
    loaded = load_scenario(path)
    for warning in review_outcomes(loaded, outcomes):
        warn(warning)
    return pack_for_link(page_data(loaded, outcomes))


def run_journal(path: Path, shared: Path | None, *, quiet: bool) -> int:
    """Replays a student's download: prints the terminal, the goals, and whether the final state matches."""
    from kubesim.cli.learn.exercise import print_goals
    from kubesim.cli.shared.goal_results import exit_code_of
    from kubesim.grading.journal_replay import read_journal, replay
    from kubesim.site.browser.journal import OpeningError

    try:
        ended = replay(read_journal(path, shared))
    except OpeningError as error:
        raise click.UsageError(str(error)) from None
    click.echo(visible(f"{path}: {ended.step or shared or 'three nodes'}, {ended.seconds:.0f} s of virtual time"))
    for line in [] if quiet else ESCAPE.sub("", ended.terminal).split("\n"):
        click.echo(visible(f"│ {line.rstrip().rpartition(chr(13))[2]}"))  # The shell redraws an edited line.
    code = exit_code_of(ended.sheet.get("goals", ()))
    if ended.sheet:
        print_goals(ended.sheet["goals"])
        click.echo(f"{('Solved', 'Not solved', 'No verdict')[code]}; hints used: {len(ended.sheet['hints'])}.")
    if ended.is_same:
        click.echo(f"The final etcd state is identical to the browser's (SHA-256 {ended.digest[:16]}).")
    for note in ended.notes():
        click.echo(visible(f"Note: {note}."))
    is_trusted = ended.is_same or ended.is_other_build
    return code if is_trusted else FAILED
