"""`kubesim version`."""

import click

from kubesim import KUBERNETES_VERSION, __version__
from kubesim.cli.shared.output import is_minikube, minikube_output_option, print_json

MINIKUBE_VERSION = "v1.38.1"  # The version whose behavior was recorded.


@click.command(short_help="Print the version.")
@click.option("--short", is_flag=True, help="Print only the version number.")
@minikube_output_option
def version(short: bool, output: str) -> None:
    """Print kubesim's version and the Kubernetes version that it emulates.

    \b
    Example:
      kubesim version
    """
    if is_minikube():
        data = {"commit": f"kubesim-{__version__}", "minikubeVersion": MINIKUBE_VERSION}
        text = MINIKUBE_VERSION if short else f"minikube version: {MINIKUBE_VERSION}\ncommit: {data['commit']}"
    else:
        data = {"kubesim": __version__, "kubernetes": KUBERNETES_VERSION}
        text = __version__ if short else f"kubesim {__version__} (Kubernetes {KUBERNETES_VERSION})"
    if output == "json":
        print_json(data)
    else:
        click.echo(text)
