"""`kubesim envtest`: writes the binaries that run the tests of Go operators on kubesim."""

from pathlib import Path

import click

from kubesim.system import IS_WINDOWS, needs_posix


@click.command(short_help="Run Go operators' envtest suites on kubesim.")
@click.argument("folder", type=click.Path(file_okay=False, path_type=Path), default=Path(".kubesim/envtest"))
def envtest(folder: Path) -> None:
    """Write the binaries that controller-runtime's envtest starts, and print their directory.

    They start a simulated cluster instead of a real etcd and kube-apiserver. With KUBESIM_NODES=3, the cluster also has
    nodes, a scheduler and controllers, which envtest lacks (see `kubesim manual pytest#envtest`).

    \b
    Example:
      export KUBEBUILDER_ASSETS=$(kubesim envtest)
      go test ./...
    """
    if IS_WINDOWS:
        raise click.ClickException(needs_posix("`kubesim envtest`", "the binaries that it writes are shell scripts"))
    from kubesim.testing.envtest import install

    try:
        install(folder)
    except OSError as error:
        raise click.ClickException(f"{folder}: cannot write there ({error.strerror or error})") from None
    click.echo(folder.resolve())
