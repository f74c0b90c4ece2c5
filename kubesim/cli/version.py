"""`kubesim version`."""

from __future__ import annotations

from importlib import metadata

import click

from kubesim import KUBERNETES_VERSION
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
    ours = metadata.version("kubesim")
    if is_minikube():
        data = {"commit": f"kubesim-{ours}", "minikubeVersion": MINIKUBE_VERSION}
        text = MINIKUBE_VERSION if short else f"minikube version: {MINIKUBE_VERSION}\ncommit: {data['commit']}"
    else:
        data = {"kubesim": ours, "kubernetes": KUBERNETES_VERSION}
        text = ours if short else f"kubesim {ours} (Kubernetes {KUBERNETES_VERSION})"
    if output == "json":
        print_json(data)
    else:
        click.echo(text)
