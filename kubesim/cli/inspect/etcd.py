"""`kubesim etcd`: serves a standalone etcd, reads a cluster's keys, and manages snapshots."""

import json
import signal
from contextlib import suppress
from pathlib import Path
from typing import Any

import click

from kubesim.api.files import read_file
from kubesim.cli.main import FAILED, INTERRUPTED
from kubesim.cli.shared.etcd_options import check_packages
from kubesim.cli.shared.service_options import output_option, print_json, print_table, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.profile import existing_profile, write_atomically
from kubesim.system.processes import quote_path

# -- etcd snapshot -------------------------------------------------------------------------------------
# `kubesim etcd snapshot`: saves and restores snapshots in the file format of a real etcd.

FILE = click.Path(dir_okay=False, path_type=Path)


@click.group(context_settings={"help_option_names": ["-h", "--help"]})
def snapshot() -> None:
    """Save, inspect and restore etcd snapshots.

    The file format is that of etcdctl and etcdutl, so a snapshot of a simulated cluster can be restored into a real
    etcd, and vice versa.

    \b
    Example:
      kubesim etcd snapshot save backup.db
      kubesim etcd snapshot restore backup.db --data-dir restored.etcd
    """
    check_packages()


@snapshot.command()
@click.argument("file", type=FILE)
@click.option("--endpoint", default="127.0.0.1:2379", show_default=True, metavar="HOST:PORT", help="The etcd endpoint.")
def save(file: Path, endpoint: str) -> None:
    """Save a snapshot of a running etcd, simulated or real.

    \b
    Example:
      kubesim start --etcd-port 2379
      kubesim etcd snapshot save backup.db
    """
    from kubesim.etcd import EtcdError
    from kubesim.etcd.grpc.client import GrpcClient
    from kubesim.sim.real_time import run_in_wall_time

    if endpoint.startswith("https://"):
        raise click.UsageError("--endpoint: TLS is not supported; use `etcdctl snapshot save`")
    host, _, port = endpoint.removeprefix("http://").rpartition(":")
    if not host or not port.isdecimal() or int(port) > 65535:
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
        raise click.ClickException(f"cannot get a snapshot from the etcd at {endpoint}: {error}") from None
    try:
        write_atomically(file, content)  # Only its owner can read it, because it contains the Secrets.
    except OSError as error:
        raise click.ClickException(f"{file} cannot be written ({error.strerror})") from None
    click.echo(f"Snapshot saved at {file}")


@snapshot.command()
@click.argument("file", type=FILE)
@output_option
def status(file: Path, output: str) -> None:
    """Show the status of a snapshot file.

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
              show_default=True, metavar="DIR", help="A new data directory for `kubesim etcd serve`.")  # fmt: skip
def restore(file: Path, folder: Path) -> None:
    """Restore a snapshot into a new etcd data directory.

    \b
    Example:
      kubesim etcd snapshot restore backup.db --data-dir restored.etcd
      kubesim etcd serve --data-dir restored.etcd
    """
    from kubesim.etcd import EtcdError
    from kubesim.etcd.grpc.bolt import InvalidDatabaseError
    from kubesim.etcd.grpc.database import restore_into
    from kubesim.sim.real_time import run_in_wall_time

    content = content_of(file)
    if folder.exists() and any(folder.iterdir()):
        raise click.ClickException(f"{folder} is not empty; choose another with --data-dir")
    try:
        revision = run_in_wall_time(lambda sim: restore_into(sim, folder, content))
    except InvalidDatabaseError as error:
        raise no_snapshot(file, error) from None
    except (OSError, EtcdError) as error:
        raise click.ClickException(f"{folder} cannot be written ({error})") from None
    click.echo(f"Revision {revision} is restored; `kubesim etcd serve --data-dir {quote_path(folder)}` serves it")


SNAPSHOT_BYTES_MAX = 8 << 30  # The largest database size that etcd recommends.


def content_of(file: Path) -> bytes:
    """The contents of a file."""
    try:
        return read_file(file, SNAPSHOT_BYTES_MAX)
    except OSError as error:
        raise click.ClickException(f"{file} cannot be read ({error.strerror})") from None


def no_snapshot(file: Path, error: Exception) -> click.ClickException:
    """The error for a file that is damaged or not a snapshot."""
    return click.ClickException(f"{file} is not an etcd snapshot: {error}")


# -- etcd ----------------------------------------------------------------------------------------------

HELP = {"help_option_names": ["-h", "--help"]}
DEFAULT_PORT = 2379


@click.group(short_help="Read a cluster's etcd, or serve a standalone one.", context_settings=HELP)
def etcd() -> None:
    """Serve a standalone etcd for etcdctl and other v3 clients, or read the etcd of a cluster.

    \b
    Example:
      kubesim etcd serve
      etcdctl --endpoints=127.0.0.1:2379 put greeting hello
    """


etcd.add_command(snapshot)


@etcd.command()
@click.option("--port", type=click.IntRange(0, 65535), default=DEFAULT_PORT, show_default=True,
              help="The client port, on loopback only; 0 picks a free port.")  # fmt: skip
@click.option("--data-dir", "folder", type=click.Path(file_okay=False, path_type=Path), default="default.etcd",
              show_default=True, metavar="DIR", help="The data directory.")  # fmt: skip
@click.option("--cert-file", type=FILE, metavar="FILE", help="Serve TLS with this certificate.")
@click.option("--key-file", type=FILE, metavar="FILE", help="The private key of --cert-file.")
@click.option("--trusted-ca-file", type=FILE, metavar="FILE",
              help="Require client certificates signed by this CA.")  # fmt: skip
@click.option("--unsafe-no-fsync", is_flag=True, help="Do not fsync: faster, but a power failure can lose writes.")
@click.option("--discard-damaged", is_flag=True, help="Drop the unreadable part of damaged data.")
def serve(
    port: int, folder: Path, cert_file: Path | None, key_file: Path | None, trusted_ca_file: Path | None,
    unsafe_no_fsync: bool, discard_damaged: bool,
) -> int:  # fmt: skip
    """Serve one etcd member until Ctrl-C.

    \b
    Example:
      kubesim etcd serve --port 2379 --data-dir /tmp/my.etcd
    """
    check_packages()
    from kubesim.etcd.grpc.process import EtcdProcess, ServeError, Tls
    from kubesim.sim.real_time import run_in_wall_time

    tls = None
    if cert_file is not None and key_file is not None:
        tls = Tls(cert_file, key_file, trusted_ca_file)
    elif cert_file or key_file or trusted_ca_file:
        raise click.UsageError("TLS needs both --cert-file and --key-file")

    def say(url: str) -> None:
        click.echo(f"etcd is served at {url}; its data is in {folder}. Press Ctrl-C to stop.")

    process = EtcdProcess(folder, port, say, tls=tls, fsync=not unsafe_no_fsync, discards_damaged=discard_damaged)
    try:
        ended_by = run_in_wall_time(process.run)
    except ServeError as error:
        raise click.ClickException(str(error)) from None
    return INTERRUPTED if ended_by == signal.SIGINT else 0


@etcd.command()
@click.argument("key")
@click.option("--prefix", is_flag=True, help="Get all keys with the prefix KEY.")
@click.option("--keys-only", is_flag=True, help="Print only the keys.")
@click.option("--rev", "revision", type=click.IntRange(0), default=0, help="Read the keys as of this revision.")
@click.option("--limit", type=click.IntRange(0), default=0, help="The maximum number of keys.")
@output_option
@profile_options
def get(key: str, output: str, profile_name: str, home: Path, **wanted: Any) -> int:
    """Print a key and its value from the etcd of a running cluster. This does not need etcdctl.

    \b
    Example:
      kubesim etcd get /registry/ --prefix --keys-only
      kubesim etcd get /registry/namespaces/default
    """
    found = ask(existing_profile(home, profile_name), "POST", "etcd/get", {"key": key, **wanted})
    if output == "json":
        print_json(found)
    elif not found["kvs"]:
        hint = "" if wanted["prefix"] else "; add --prefix to get all keys with this prefix"
        click.echo(f'etcd has no key "{key}"{hint}', err=True)
    else:
        for kv in found["kvs"]:
            click.echo(printable(kv["key"]))
            if not wanted["keys_only"]:
                click.echo(format_value(kv["value"]))
    return 0 if found["kvs"] else FAILED


def format_value(value: str) -> str:
    """Formats a value, indented if it is JSON like the API server's values."""
    if value.startswith(("{", "[")):
        with suppress(ValueError):
            value = json.dumps(json.loads(value), indent=2, ensure_ascii=False)
    return printable(value)


def printable(text: str) -> str:
    """Escapes the characters that could control a terminal."""
    return "".join(c if c.isprintable() or c == "\n" else c.encode("unicode-escape").decode() for c in text)
