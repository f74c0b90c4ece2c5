"""Runs what an unknown program with a dedicated ServiceAccount is assumed to do: set up its webhooks' certificates.

It polls, and also reacts at once to an empty caBundle, as the watch of a real operator does.
"""

import asyncio
from collections.abc import Awaitable, Callable

from kubesim.api.resources import RESOURCES
from kubesim.api.stored import Object
from kubesim.containers.program import Program
from kubesim.containers.shell.installers import TRUSTING, inject_authority, operator, without_authority
from kubesim.containers.shell.shell import Shell
from kubesim.runtime.cluster_view import ClusterView
from kubesim.sim import Tasks

WATCHED = [row for row in RESOURCES if (row.group, row.plural) in TRUSTING and row.version == "v1"]
Run = Callable[[Callable[[Shell], Program]], Awaitable[None]]  # Runs a program in the operator's container.


async def run_operator(run: Run, namespace: str, cluster: ClusterView | None) -> None:
    """Returns when the container exits, or when the operator has found that it lacks the permissions."""
    has_work = asyncio.Event()

    def on_object(obj: Object) -> None:
        if without_authority(obj, namespace):
            has_work.set()

    async def react() -> None:
        while await has_work.wait():
            has_work.clear()
            await run(inject_authority)

    tasks = Tasks("operator")
    try:
        if cluster is not None:
            tasks.spawn(cluster.watch(WATCHED, on_object), "watch")
            tasks.spawn(react(), "inject")
        await run(operator)
    finally:
        tasks.cancel()
