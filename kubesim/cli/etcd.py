"""`kubesim etcd`: an etcd of its own, and a look into the one of a cluster."""

from __future__ import annotations

import json
import signal
from pathlib import Path
from typing import Any

import click

from kubesim.api.files import read_file
from kubesim.cli.etcd_options import check_packages
from kubesim.cli.main import FAILED, INTERRUPTED
from kubesim.cli.service_options import output_option, print_json, print_table, profile_options
from kubesim.serve.service.control.client import ask
from kubesim.serve.service.profile import existing

# -- etcd snapshot -------------------------------------------------------------------------------------
# `kubesim etcd snapshot`: the state of an etcd in a file that a real etcd takes, too.

FILE = click.Path(dir_okay=False, path_type=Path)


@click.group(context_settings={"help_option_names": ["-h", "--help"]})
def snapshot() -> None:
    """Save, look at and restore the state of an etcd.

    The files are those of etcdctl and etcdutl: what was saved from a simulated cluster makes a real etcd, and the
    reverse.

    \b
    Example:
      kubesim etcd snapshot save backup.db
      kubesim etcd snapshot restore backup.db --data-dir restored.etcd
    """
    check_packages()


@snapshot.command()
@click.argument("file", type=FILE)
@click.option(
    "--endpoint", default="127.0.0.1:2379", show_default=True, metavar="HOST:PORT", help="The address of the etcd."
)
def save(file: Path, endpoint: str) -> None:
    """Save the state of an etcd that is served, by kubesim or a real one.

    \b
    Example:
      kubesim start --etcd-port 2379
      kubesim etcd snapshot save backup.db
    """
    from kubesim.etcd import EtcdError
    from kubesim.etcd.grpc.client import GrpcClient
    from kubesim.sim.wall_timers import run_in_wall_time

    host, _, port = endpoint.removeprefix("http://").rpartition(":")
    if not host or not port.isdigit():
        raise click.UsageError(f'--endpoint: "{endpoint}" is not of the form HOST:PORT')

    async def fetch(_: object) -> bytes:
        client = GrpcClient(host, int(port))
        try:
            return await client.snapshot()
        finally:
            client.close()

    try:
        content = run_in_wall_time(fetch)
    except EtcdError as error:
        raise click.ClickException(f"the etcd at {endpoint} gives no snapshot: {error}") from None
    temporary = file.with_name(f"{file.name}.part")
    try:
        temporary.write_bytes(content)
        temporary.replace(file)
    except OSError as error:
        raise click.ClickException(f"{file} cannot be written ({error.strerror})") from None
    click.echo(f"Snapshot saved at {file}")


@snapshot.command()
@click.argument("file", type=FILE)
@output_option
def status(file: Path, output: str) -> None:
    """Show what is in a snapshot.

    \b
    Example:
      kubesim etcd snapshot status backup.db
    """
    from kubesim.etcd.grpc.bolt import InvalidDatabaseError
    from kubesim.etcd.grpc.database import status_of

    try:
        found = status_of(content_of(file))
    except InvalidDatabaseError as error:
        raise no_snapshot(file, error) from None
    if output == "json":
        print_json(
            {
                "hash": found.hash,
                "revision": found.revision,
                "totalKey": found.total_keys,
                "totalSize": found.total_bytes,
            }
        )
    else:
        row = (f"{found.hash:x}", str(found.revision), str(found.total_keys), f"{found.total_bytes} B")
        print_table(("HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"), [row])


@snapshot.command()
@click.argument("file", type=FILE)
@click.option("--data-dir", "folder", type=click.Path(file_okay=False, path_type=Path), default="default.etcd",
              show_default=True, metavar="DIR", help="A new folder for `kubesim etcd serve`.")  # fmt: skip
def restore(file: Path, folder: Path) -> None:
    """Make the data of a new etcd from a snapshot.

    \b
    Example:
      kubesim etcd snapshot restore backup.db --data-dir restored.etcd
      kubesim etcd serve --data-dir restored.etcd
    """
    from kubesim.etcd import EtcdError
    from kubesim.etcd.grpc.bolt import InvalidDatabaseError
    from kubesim.etcd.grpc.database import restore_into
    from kubesim.sim.wall_timers import run_in_wall_time

    content = content_of(file)
    if folder.exists() and any(folder.iterdir()):
        raise click.ClickException(f"{folder} is not empty; choose another with --data-dir")
    try:
        revision = run_in_wall_time(lambda sim: restore_into(sim, folder, content))
    except InvalidDatabaseError as error:
        raise no_snapshot(file, error) from None
    except (OSError, EtcdError) as error:
        raise click.ClickException(f"{folder} cannot be written ({error})") from None
    click.echo(f"Revision {revision} is restored; `kubesim etcd serve --data-dir {folder}` goes on from there")


SNAPSHOT_BYTES_MAX = 8 << 30  # The largest database that etcd advises.


def content_of(file: Path) -> bytes:
    """What is in a file."""
    try:
        return read_file(file, SNAPSHOT_BYTES_MAX)
    except OSError as error:
        raise click.ClickException(f"{file} cannot be read ({error.strerror})") from None


def no_snapshot(file: Path, error: Exception) -> click.ClickException:
    """Says that a file is something else, or damaged."""
    return click.ClickException(f"{file} is no snapshot of etcd: {error}")


# -- etcd ----------------------------------------------------------------------------------------------

HELP = {"help_option_names": ["-h", "--help"]}
DEFAULT_PORT = 2379


@click.group(short_help="Read a cluster's etcd, or serve a standalone one.", context_settings=HELP)
def etcd() -> None:
    """An etcd that etcdctl and clients of etcd v3 use, and a look into the one of a cluster.

    \b
    Example:
      kubesim etcd serve
      etcdctl --endpoints=127.0.0.1:2379 put greeting hello
    """


etcd.add_command(snapshot)


@etcd.command()
@click.option("--port", type=click.IntRange(0, 65535), default=DEFAULT_PORT, show_default=True,
              help="Where clients connect, on this machine only; 0 for any free port.")  # fmt: skip
@click.option("--data-dir", "folder", type=click.Path(file_okay=False, path_type=Path), default="default.etcd",
              show_default=True, metavar="DIR", help="The folder for its data.")  # fmt: skip
@click.option("--cert-file", type=FILE, metavar="FILE", help="Serve TLS with this certificate.")
@click.option("--key-file", type=FILE, metavar="FILE", help="The certificate's key.")
@click.option("--trusted-ca-file", type=FILE, metavar="FILE",
              help="Ask clients for a certificate signed by this authority.")  # fmt: skip
@click.option(
    "--unsafe-no-fsync", is_flag=True, help="Do not wait for the disk: quicker, but a power cut loses writes."
)
@click.option("--discard-damaged", is_flag=True, help="Drop the unreadable part of damaged data.")
def serve(
    port: int, folder: Path, cert_file: Path | None, key_file: Path | None, trusted_ca_file: Path | None,
    unsafe_no_fsync: bool, discard_damaged: bool,
) -> int:  # fmt: skip
    """Serves one etcd member until Ctrl-C.

    \b
    Example:
      kubesim etcd serve --port 2379 --data-dir /tmp/my.etcd
    """
    check_packages()
    from kubesim.etcd.grpc.process import EtcdProcess, ServeError, Tls
    from kubesim.sim.wall_timers import run_in_wall_time

    tls = None
    if cert_file is not None and key_file is not None:
        tls = Tls(cert_file, key_file, trusted_ca_file)
    elif cert_file or key_file or trusted_ca_file:
        raise click.UsageError("TLS needs both --cert-file and --key-file")

    def say(url: str) -> None:
        click.echo(f"etcd is served at {url}; its data is in {folder}. Ctrl-C ends it.")

    process = EtcdProcess(folder, port, say, tls=tls, fsync=not unsafe_no_fsync, discards_damaged=discard_damaged)
    try:
        ended_by = run_in_wall_time(process.run)
    except ServeError as error:
        raise click.ClickException(str(error)) from None
    return INTERRUPTED if ended_by == signal.SIGINT else 0


@etcd.command()
@click.argument("key")
@click.option("--prefix", is_flag=True, help="All keys that begin with KEY.")
@click.option("--keys-only", is_flag=True, help="Print no values.")
@click.option("--rev", "revision", type=click.IntRange(0), default=0, help="Read the keys as of this revision.")
@click.option("--limit", type=click.IntRange(0), default=0, help="The maximum number of keys.")
@output_option
@profile_options
def get(key: str, output: str, profile_name: str, home: Path, **wanted: Any) -> int:
    """Print what the etcd of a running cluster has under a key. No etcdctl is needed.

    \b
    Example:
      kubesim etcd get /registry/ --prefix --keys-only
      kubesim etcd get /registry/namespaces/default
    """
    found = ask(existing(home, profile_name), "POST", "etcd/get", {"key": key, **wanted})
    if output == "json":
        print_json(found)
    elif not found["kvs"]:
        hint = "" if wanted["prefix"] else "; --prefix finds those that begin so"
        click.echo(f'etcd has no key "{key}"{hint}', err=True)
    else:
        for kv in found["kvs"]:
            click.echo(printable(kv["key"]))
            if not wanted["keys_only"]:
                click.echo(readable(kv["value"]))
    return 0 if found["kvs"] else FAILED


def readable(value: str) -> str:
    """A value, laid out if it is JSON, as the apiserver's are."""
    try:
        return printable(json.dumps(json.loads(value), indent=2, ensure_ascii=False))
    except ValueError:
        return printable(value)


def printable(text: str) -> str:
    """Text that cannot steer a terminal."""
    return "".join(c if c.isprintable() or c == "\n" else c.encode("unicode-escape").decode() for c in text)
