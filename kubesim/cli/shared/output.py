"""`--output`: text, JSON or YAML, and minikube's formats for tools that run kubesim as minikube."""

import os
from collections.abc import Callable
from typing import Any

import click

Command = Callable[..., Any]
FORM = "kubesim.output"  # A key in a context's meta: the value of --output.
MINIKUBE = "minikube"
MINIKUBE_ENV = "KUBESIM_MINIKUBE_ENV"  # Set by `kubesim minikube-env`: the directory of its programs and kubeconfig.


def output_option(command: Command, *others: str) -> Command:
    """Adds --output. The command gets "text" or "json"; for YAML, `print_json` converts the same data."""

    def remember(ctx: click.Context, _: click.Parameter, form: str) -> str:
        ctx.meta[FORM] = form
        return "text" if form == "text" else "json"

    forms = click.Choice(["text", "json", "yaml", *others])
    words = "The output format" + ("; minikube is JSON as minikube prints it." if others else ".")
    return click.option("--output", "-o", type=forms, default="text", callback=remember, help=words)(command)


def minikube_output_option(command: Command) -> Command:
    """Adds --output to a command whose data minikube prints in another form."""
    return output_option(command, MINIKUBE)


def is_minikube() -> bool:
    """Whether to use minikube's output and exit codes: when invoked as minikube, or with --output minikube."""
    ctx = click.get_current_context()
    return MINIKUBE in (ctx.find_root().info_name, ctx.meta.get(FORM))


def is_minikube_env() -> bool:
    """Whether the user typed `minikube` in a terminal that has applied `kubesim minikube-env`."""
    return click.get_current_context().find_root().info_name == MINIKUBE and bool(os.environ.get(MINIKUBE_ENV))


def print_json(value: object) -> None:
    """Prints a value as JSON, or as YAML with `--output yaml`."""
    from kubesim.api import json_codec

    ctx = click.get_current_context(silent=True)
    encoded = json_codec.dumps(value, indent=ctx is None or not is_minikube())  # Scripts grep minikube's one line.
    if ctx is None or ctx.meta.get(FORM) != "yaml":
        click.echo(encoded)
        return
    from kubesim.api import yaml_writer

    click.echo(yaml_writer.dump(json_codec.loads(encoded)), nl=False)
