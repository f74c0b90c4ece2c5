"""`kubesim node`: manages the nodes of a cluster."""

from pathlib import Path

import click

from kubesim.cli.cluster.status import show_nodes
from kubesim.cli.shared.completion_items import names_in
from kubesim.cli.shared.output import is_minikube
from kubesim.cli.shared.service_options import checked_name, output_option, print_json, profile_options
from kubesim.serve.control.client import ask
from kubesim.serve.profiles.profile import Profile, existing_profile


@click.group(
    short_help="List, add, stop, start and delete nodes.", context_settings={"help_option_names": ["-h", "--help"]}
)
def node() -> None:
    """Manage the nodes of a cluster.

    \b
    Example:
      kubesim node list
      kubesim node stop node-2
    """


@node.command("list")
@profile_options
@output_option
def list_(profile_name: str, home: Path, output: str) -> None:
    """List the nodes, with their power state and the status that the control plane reports.

    \b
    Example:
      kubesim node list --output json
    """
    profile = existing_profile(home, profile_name)
    if output == "text" and is_minikube():
        for name, address in node_addresses(profile).items():
            click.echo(f"{name}\t{address}")
        return
    nodes = ask(profile, "GET", "nodes")["nodes"]
    if output == "json":
        print_json(nodes)
    elif nodes:
        show_nodes(nodes)
    else:
        click.echo("There are no nodes; `kubesim node add` adds one.", err=True)


def node_addresses(profile: Profile) -> dict[str, str]:
    """The address of each node. minikube also lists those of a stopped cluster."""
    if profile.pid() is not None:
        return {each["name"]: each["address"] for each in ask(profile, "GET", "nodes")["nodes"]}
    from kubesim.serve.control.saved_nodes import machines_of

    return {each.name: each.internal_ip() for each in machines_of(profile.settings(), {})}


@node.command("add")
@click.argument("name", required=False, default="")
@click.option("--worker", is_flag=True, hidden=True, expose_value=False)  # minikube's default.
@profile_options
def add(name: str, profile_name: str, home: Path) -> None:
    """Add a node. The default name is the next free node-N, or minikube-mNN in a cluster with minikube's names.

    \b
    Example:
      kubesim node add
    """
    added = ask(existing_profile(home, profile_name), "POST", "nodes", {"name": name})
    click.echo(f"node {added['name']} is added")


@node.command("stop")
@click.argument("name", callback=checked_name, shell_complete=names_in("nodes"))
@profile_options
def stop(name: str, profile_name: str, home: Path) -> None:
    """Shut down a node. The control plane notices when the node stops sending heartbeats.

    \b
    Example:
      kubesim node stop node-2
    """
    stopped = ask(existing_profile(home, profile_name), "POST", f"nodes/{name}/stop")
    click.echo(f"node {name} is stopped")
    if "note" in stopped:
        click.echo(stopped["note"], err=True)


@node.command("start")
@click.argument("name", callback=checked_name, shell_complete=names_in("nodes"))
@profile_options
def start(name: str, profile_name: str, home: Path) -> None:
    """Power on a node.

    \b
    Example:
      kubesim node start node-2
    """
    ask(existing_profile(home, profile_name), "POST", f"nodes/{name}/start")
    click.echo(f"node {name} is started")


@node.command()
@click.argument("name", callback=checked_name, shell_complete=names_in("nodes"))
@profile_options
def disconnect(name: str, profile_name: str, home: Path) -> None:
    """Cut the link between a node and the control plane. Its containers keep running, and other nodes reach them.

    \b
    Example:
      kubesim node disconnect node-2
    """
    ask(existing_profile(home, profile_name), "POST", f"nodes/{name}/disconnect")
    click.echo(f"node {name} is disconnected from the control plane")


@node.command()
@click.argument("name", callback=checked_name, shell_complete=names_in("nodes"))
@profile_options
def reconnect(name: str, profile_name: str, home: Path) -> None:
    """Restore the link between a node and the control plane.

    \b
    Example:
      kubesim node reconnect node-2
    """
    ask(existing_profile(home, profile_name), "POST", f"nodes/{name}/reconnect")
    click.echo(f"node {name} is connected to the control plane")


@node.command("crash-runtime")
@click.argument("name", callback=checked_name, shell_complete=names_in("nodes"))
@profile_options
def crash_runtime(name: str, profile_name: str, home: Path) -> None:
    """Crash a node's container runtime. Running containers survive (except with docker), but none can start.

    \b
    Example:
      kubesim node crash-runtime node-2
    """
    ask(existing_profile(home, profile_name), "POST", f"nodes/{name}/crash-runtime")
    click.echo(f"the container runtime of node {name} has crashed")


@node.command("start-runtime")
@click.argument("name", callback=checked_name, shell_complete=names_in("nodes"))
@profile_options
def start_runtime(name: str, profile_name: str, home: Path) -> None:
    """Restart a node's container runtime.

    \b
    Example:
      kubesim node start-runtime node-2
    """
    answer = ask(existing_profile(home, profile_name), "POST", f"nodes/{name}/start-runtime")
    if answer["machine"] != "running":
        raise click.ClickException(f"node {name} is powered off; its container runtime starts with the node")
    click.echo(f"the container runtime of node {name} is running")


@node.command("delete")
@click.argument("name", callback=checked_name, shell_complete=names_in("nodes"))
@profile_options
def delete(name: str, profile_name: str, home: Path) -> None:
    """Remove a node and delete its Node object. The node is not drained first.

    \b
    Example:
      kubesim node delete node-3
    """
    ask(existing_profile(home, profile_name), "DELETE", f"nodes/{name}")
    click.echo(f"node {name} is deleted")


@node.command()
@click.argument("name")
@click.option(
    "--port",
    type=click.IntRange(1, 65535),
    help="The kubelet's port (default 10250); rewrites its configuration.",
)
@profile_options
def join(name: str, port: int | None, profile_name: str, home: Path) -> None:
    """Write the files that a real kubelet on this machine needs to join, and print how to start it.

    \b
    Example:
      kubesim node join laptop
    """
    from kubesim.serve.daemon.join import write_files

    click.echo(write_files(existing_profile(home, profile_name), name, port))
