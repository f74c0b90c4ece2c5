"""A simulated shell on an in-process cluster, for goals that run a command and for testing solutions.

It has the built-in kubectl, files that exist only in memory, and `kubesim ssh`. Nothing in it reaches this machine.
"""

import asyncio
from collections.abc import Mapping, Sequence
from functools import partial

from kubesim.api.session import STDIN, session_pair
from kubesim.client.client import Ended, ended
from kubesim.cluster import SimCluster
from kubesim.cluster.node_shell import run_shell
from kubesim.kubectl import Kubectl
from kubesim.kubectl.shell import Console, StudentShell

TIMED_OUT = 124  # The exit code of timeout(1).


def shell_on(cluster: SimCluster, files: Mapping[str, str] | None = None) -> StudentShell:
    """A new shell whose home has these files."""
    return StudentShell(
        Kubectl(cluster.client),
        files=files or {},
        clock=cluster.sim.clock.unix_ns,
        programs={"kubesim": partial(ssh, cluster)},
    )


async def run_within(shell: StudentShell, script: str, seconds: float) -> Ended:
    """Runs a script with a timeout in virtual seconds."""
    try:
        async with asyncio.timeout(seconds):
            return await shell.run(script)
    except TimeoutError:
        return Ended("", f"it did not finish within {seconds:g} seconds", TIMED_OUT)


async def ssh(cluster: SimCluster, words: Sequence[str], console: Console) -> int:
    """`kubesim ssh NODE COMMAND…`."""
    nodes = {node.name: node for node in cluster.nodes if cluster.faults.hosts[node.name].is_on}
    if len(words) < 3 or words[0] != "ssh" or words[1] not in nodes:
        console.err(f"only `kubesim ssh NODE COMMAND` is available here, for {', '.join(nodes)}\n")
        return 2
    theirs, ours = session_pair()
    theirs.end_channel(STDIN)
    await run_shell(cluster, nodes[words[1]], ["sh", "-c", " ".join(words[2:]).removeprefix("-- ")], ours, tty=False)
    result = await ended(theirs)
    console.out(result.stdout)
    console.err(result.stderr)
    return result.code
