"""`kubesim mcp`: exposes a cluster to an AI agent as Model Context Protocol tools."""

import inspect
from collections.abc import Awaitable, Callable
from functools import wraps
from pathlib import Path
from typing import Any

import click

from kubesim import __version__
from kubesim.cli.shared.service_options import profile_options
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import existing_profile


@click.command(short_help="Serve a cluster to an AI agent over MCP.")
@click.option(
    "--tools", metavar="NAMES", help="Enable only these tools: kubectl, bash, wait, why, clock, fault, check."
)
@click.option("--config", is_flag=True, help="Print the JSON configuration for an MCP client.")
@profile_options
def mcp(tools: str | None, config: bool, profile_name: str, home: Path) -> None:
    """Serve a running cluster over the Model Context Protocol on standard input and output.

    The agent's commands run in a simulated shell that has no access to this machine. Needs the `mcp` extra.

    \b
    Example:
      kubesim mcp --config --tools kubectl,why
    """
    from kubesim.serve.agent_tools import READ_ONLY, TOOLS, AgentTools, client_settings, need_mcp, parse_tools

    need_mcp()
    profile = existing_profile(home, profile_name)
    names = parse_tools(tools) if tools is not None else TOOLS
    if config:
        click.echo(client_settings(profile, names))
        return
    from mcp.server.mcpserver import MCPServer
    from mcp.types import ToolAnnotations

    server = MCPServer("kubesim", version=__version__, log_level="WARNING")
    offered = AgentTools(profile)
    for name in names:
        tool = getattr(offered, name)
        hints = ToolAnnotations(read_only_hint=name in READ_ONLY, open_world_hint=False)
        server.add_tool(with_tool_errors(tool), description=inspect.getdoc(tool), annotations=hints)
    server.run()


def with_tool_errors(tool: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[Any]]:
    """Converts errors to the SDK's error type, because it hides the message of any other."""
    from mcp.server.mcpserver.exceptions import ToolError

    @wraps(tool)
    async def called(**arguments: Any) -> Any:
        try:
            return await tool(**arguments)
        except ServiceError as error:
            raise ToolError(str(error)) from None

    return called
