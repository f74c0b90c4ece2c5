"""What `run` and `start` say about a large cluster."""

from __future__ import annotations

from importlib.util import find_spec

import click

MANY = 200  # With fewer nodes the gain is not worth a line.


def advise_numpy(nodes: int) -> None:
    """Says what to install, if scheduling would be slow without it."""
    if nodes >= MANY and find_spec("numpy") is None:
        click.echo(
            f"Note: with {nodes} nodes, Pods are scheduled several times as fast with the package numpy; "
            "`pip install '.[large]'` in kubesim's checkout brings it",
            err=True,
        )
