"""The note about numpy that `run` and `start` print for a large cluster."""

from importlib.util import find_spec

import click

from kubesim.extras import install_advice

MANY = 200  # With fewer nodes, the speedup is not worth a note.


def advise_numpy(nodes: int) -> None:
    """Recommends numpy if scheduling would be slow without it."""
    if nodes >= MANY and find_spec("numpy") is None:
        click.echo(
            f"Note: with {nodes} nodes, scheduling is several times faster with {install_advice('large')}",
            err=True,
        )
