"""Serves the pages of the courses and opens them in a browser: until Ctrl-C, or in a background process."""

import os
import signal
import subprocess
import sys
import webbrowser
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from threading import Event, Thread

import click
import msgspec

from kubesim.cli.learn.exercise_cluster import replace_cluster, resume_cluster
from kubesim.lessons.course import LIBRARY, Catalog, CourseProgress
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import kubeconfig
from kubesim.serve.profiles.home import words_in
from kubesim.serve.profiles.profile import Profile, Settings, write_atomically
from kubesim.sim.blocking_work import kill_pool, process_pool
from kubesim.site.course_server.cluster import CourseCluster
from kubesim.site.course_server.files import PageFiles
from kubesim.site.course_server.server import CourseServer, step_query
from kubesim.system.processes import detached

PORT_FILE = "course_port.txt"
POLL_SECONDS = 1.0
STOPPED_POLLS_MAX = 3  # A cluster is also briefly absent while it is replaced.


@contextmanager
def course_server(profile: Profile, catalog: Catalog, port: int = 0) -> Iterator[CourseServer]:
    """A server for this profile that is listening, but not yet serving."""
    pool = process_pool(1)
    try:
        # Ctrl-C reaches the pool's process, too. This also starts that process, before the server has any threads.
        pool.submit(signal.signal, signal.SIGINT, signal.SIG_IGN)
        cluster = CourseCluster(profile, partial(start_cluster, profile), resume_cluster, Path.cwd())
        with closing(PageFiles(pool, catalog)) as files, listen(files, cluster, port) as server:
            yield server
    finally:
        kill_pool(pool)  # A teacher's lesson may never finish.


def listen(files: PageFiles, cluster: CourseCluster, port: int) -> CourseServer:
    """Without a `port`, prefers the last one: a browser keeps unsaved results for the address that it had.

    If that port is in use, the one that replaces it is not stored.
    """
    port_file = cluster.profile.home / PORT_FILE
    try:
        server = CourseServer(files, cluster, port or int(*words_in(port_file)[:1]))
    except ServiceError:
        if port:
            raise
        return CourseServer(files, cluster)
    except ValueError, OverflowError:  # The file has no valid port.
        server = CourseServer(files, cluster)
    with suppress(OSError):  # The page reports a directory that cannot be written.
        port_file.parent.mkdir(parents=True, exist_ok=True)
        write_atomically(port_file, str(server.server_port).encode())
    return server


def start_cluster(profile: Profile, settings: Settings) -> None:
    """Replaces the profile's cluster, and points kubectl at it."""
    path = kubeconfig.target(None)
    kubeconfig.check(path, profile.name)
    replace_cluster(profile, None, msgspec.structs.replace(settings, kubeconfig=str(path)))


def open_in_foreground(profile: Profile, catalog: Catalog, query: str, *, only_url: bool, port: int = 0) -> None:
    """Serves the pages until Ctrl-C."""
    with course_server(profile, catalog, port) as server:
        address = server.address(query)
        if only_url:
            click.echo(address)
        else:
            Thread(target=show_in_browser, args=(address,), daemon=True).start()  # Some browsers block until they exit.
        if catalog.directory:
            click.echo("After you edit a file of the course, reload the page.", err=True)
        click.echo("Ctrl-C stops the server. Your progress is saved.", err=True)
        try:
            server.serve_forever()
        finally:
            if profile.pid():
                click.echo(f"\nThe cluster keeps running; `kubesim stop -p {profile.name}` stops it.", err=True)


def open_in_background(profile: Profile, learned: CourseProgress) -> None:
    """Opens the current step. Its pages are served for as long as the profile's cluster runs."""
    arguments = [str(profile.home), profile.name, step_query(learned.at, learned.course)]
    if learned.catalog.directory:
        arguments += [str(learned.catalog.directory), *learned.catalog.granted]
    with profile.log_file.open("ab") as log:
        process = subprocess.Popen(
            [sys.executable, "-P", "-m", __name__, *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=log,
            **detached(),
        )
    assert process.stdout is not None, "it was created with a pipe"
    with process.stdout:
        address = process.stdout.readline().decode().strip()
    process.returncode = 0  # It keeps running; this avoids a ResourceWarning.
    if not address:
        raise ServiceError(f"the course's pages cannot be served; `kubesim logs -p {profile.name}` may show the cause")
    show_in_browser(address)


def show_in_browser(address: str) -> None:
    """Opens the URL, or prints it if there is no browser."""
    if webbrowser.open(address):
        click.echo("The course is open in your browser.")
    else:
        click.echo(f"No browser was found. Open this single-use URL:\n{address}")


def serve_while_cluster_runs(profile: Profile, catalog: Catalog, query: str) -> None:
    """Prints a URL, and serves until the cluster is stopped or a later process serves the profile's pages."""
    owner_file = profile.folder / "pages.pid"
    own_id = str(os.getpid())
    write_atomically(owner_file, own_id.encode())
    pipe = os.dup(sys.stdout.fileno())
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # A course's Python may print, and only the URL is read.
    with course_server(profile, catalog) as server:
        os.write(pipe, f"{server.address(query)}\n".encode())
        Thread(target=server.serve_forever, daemon=True).start()
        stopped_polls = 0
        while stopped_polls < STOPPED_POLLS_MAX and words_in(owner_file) == (own_id,):
            Event().wait(POLL_SECONDS)
            stopped_polls = 0 if profile.pid() is not None else stopped_polls + 1
        server.shutdown()


def main(home: str, profile_name: str, query: str, directory: str = "", *granted: str) -> None:
    """The entry point of the background process."""
    catalog = Catalog(Path(directory), granted) if directory else LIBRARY
    serve_while_cluster_runs(Profile(Path(home), profile_name), catalog, query)


if __name__ == "__main__":
    main(*sys.argv[1:])
