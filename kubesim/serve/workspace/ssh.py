"""`kubesim ssh` in a page's terminal, which runs in the same process as the cluster."""

from collections.abc import Sequence

from kubesim.api.errors import ApiError
from kubesim.api.session import STDIN, session_pair
from kubesim.cluster import SimCluster
from kubesim.kubectl import KubectlError
from kubesim.kubectl.shell import Console
from kubesim.serve.control.nodes import machine_named
from kubesim.serve.workspace.ssh_arguments import ROOT_SHELLS, parse_ssh
from kubesim.sim import Tasks

USAGE = "Usage: kubesim ssh [[-n] NODE] [-- COMMAND…]\nThe default is a shell on the first node.\n"


async def run_ssh(cluster: SimCluster, words: Sequence[str], console: Console) -> int:
    """Runs a command on a node, or opens a shell there. Returns its exit code."""
    from kubesim.cluster.node_shell import run_shell
    from kubesim.kubectl.streams import relay_streams

    arguments = parse_ssh(words, [each.name for each in cluster.nodes])
    if arguments is None:
        console.err(USAGE)
        return 2
    try:
        node = machine_named(cluster, arguments.node or next((each.name for each in cluster.nodes), "node-1"))
    except ApiError as error:
        console.err(f"Error: {error}\n")
        return 2
    command = arguments.line
    if console.is_tty and command in ROOT_SHELLS:  # A shell would change the replay of earlier journals.
        console.err(f"The user on a node is already root; use `kubesim ssh {node.name}`.\n")
        return 2
    program = ["sh", "-c", command] if command else ["sh"]
    tty = console.is_tty and not command
    reads_input = tty or not console.is_tty  # Otherwise, input that is typed ahead is for the next command.
    ours, theirs = session_pair()
    if not reads_input:
        ours.end_channel(STDIN)
    async with Tasks("ssh") as tasks:
        tasks.spawn(run_shell(cluster, node, program, theirs, tty=tty), "shell")
        try:
            await relay_streams(ours, console, stdin=reads_input, tty=tty)
        except KubectlError as error:
            return error.code
    return 0
