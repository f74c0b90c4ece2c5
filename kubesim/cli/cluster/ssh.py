"""`kubesim ssh`: opens a shell on a simulated node."""

import asyncio
import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from urllib.parse import quote, urlencode

import click

from kubesim.api.session import ERROR, STDERR, STDIN, Session, Status, session_pair
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.output import is_minikube
from kubesim.cli.shared.service_options import profile_options
from kubesim.serve.control.client import PREFIX, admin_context, ask
from kubesim.serve.profiles.profile import Profile, existing_profile
from kubesim.serve.workspace.ssh_arguments import ROOT_SHELLS, is_meant_as_node
from kubesim.system.terminal import raw_terminal, read_stdin

PAUSED = "The clock is paused: a command that takes time waits until you run `kubesim step` or `kubesim resume`."


@click.command(
    short_help="Open a shell on a node.",
    context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False},
)
@click.argument(
    "command", metavar="[NODE] [COMMAND…]", nargs=-1, type=click.UNPROCESSED, shell_complete=names_in("nodes")
)
@click.option(
    "-n",
    "--node",
    shell_complete=names_in("nodes"),
    help="The node, as in minikube; all arguments are then the command.",
)
@profile_options
def ssh(node: str | None, command: tuple[str, ...], profile_name: str, home: Path) -> int:
    """Run a command on a simulated node, or open a shell there.

    This is not a real SSH connection: the shell, its programs and its files are simulated. In addition to common tools,
    it has crictl (ps, pods, images, logs), systemctl and journalctl for the kubelet, and etcdctl and etcdutl for
    snapshots. The default is the first node. The exit code is the command's.

    \b
    Example:
      kubesim ssh node-1
      kubesim ssh -- ls /
      kubesim ssh -n node-2 -- crictl ps -a
      kubesim ssh node-2 'journalctl -u kubelet | tail -5'
    """
    profile = Profile(home, profile_name)
    if node is None and command and not is_minikube() and is_meant_as_node(command[0], profile.settings().nodes):
        node = command[0]
        command = command[1:]
    command = command[command[:1] == ("--",) :]
    if command and command[0].startswith("-"):
        raise click.UsageError(f"{command[0]} is not a command; the options -p and -n come before the node's name")
    if " ".join(command) in ROOT_SHELLS:
        command = ()
    existing_profile(home, profile_name)  # Reports a missing profile, unless the cause is a misplaced -p.
    node = node or next(iter(profile.settings().nodes), "node-1")
    path = f"nodes/{quote(node, safe='')}/ssh"
    ask(profile, "GET", path)  # Reports an unknown or powered-off node.
    if ask(profile, "GET", "clock")["mode"] == "paused":
        click.echo(PAUSED, err=True)
    is_terminal = not command and sys.stdin.isatty()
    words = ["sh", "-c", " ".join(command)] if command else ["bash"]
    query = [*(("command", word) for word in words), *([("tty", "true")] if is_terminal else [])]
    settings = profile.settings()
    port = settings.control_port or settings.port
    address = f"https://127.0.0.1:{port}{PREFIX}{path}?{urlencode(query)}"
    with asyncio.Runner() as runner, raw_terminal(is_terminal=is_terminal):
        return runner.run(relay_session(profile, address))


async def relay_session(profile: Profile, address: str) -> int:
    """Relays input and output until the shell exits, and returns its exit code."""
    import aiohttp

    from kubesim.client.http.sessions import PROTOCOLS, receive_output, send_input

    with suppress(aiohttp.ClientError):
        async with (
            aiohttp.ClientSession() as pool,
            pool.ws_connect(address, protocols=PROTOCOLS, ssl=admin_context(profile), max_msg_size=0) as socket,
        ):
            ours, theirs = session_pair()
            tasks = [asyncio.create_task(work(socket, theirs)) for work in (receive_output, send_input)]
            try:
                with forward_stdin(ours):
                    while (frame := await ours.receive()) is not None:
                        if frame.channel == ERROR:
                            return exit_code(json.loads(frame.data))
                        stream = sys.stderr if frame.channel == STDERR else sys.stdout
                        stream.buffer.write(frame.data)
                        stream.flush()
            finally:
                for task in tasks:
                    task.cancel()
    raise click.ClickException("the connection was lost; `kubesim status` shows whether the cluster is running")


@contextmanager
def forward_stdin(session: Session) -> Iterator[None]:
    """Forwards standard input to the session."""

    async def forward() -> None:
        while data := await read_stdin():
            session.send(STDIN, data)
        session.end_channel(STDIN)

    task = asyncio.create_task(forward())
    try:
        yield
    finally:
        task.cancel()


def exit_code(status: Status) -> int:
    """The exit code in the final Status of a session."""
    causes = (status.get("details") or {}).get("causes") or ()
    return next((int(each["message"]) for each in causes if each.get("reason") == "ExitCode"), 0)
