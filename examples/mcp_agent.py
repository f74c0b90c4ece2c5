"""A minimal agent for `kubesim grade`. It has no model, and runs the given commands through MCP.

    kubesim grade EXERCISE --agent "python DIRECTORY/mcp_agent.py {mcp} 'kubectl get pods'"

A real agent passes the task (standard input) and `list_tools()` to a model, and calls the tools that it requests.
"""

import asyncio
import json
import sys
from pathlib import Path

from mcp import Client, StdioServerParameters


async def work(server: StdioServerParameters, commands: list[str]) -> None:
    """Runs each command, prints its output, and waits 30 simulated seconds."""
    async with Client(server) as client:
        for command in commands:
            result = await client.call_tool("bash", {"command": command})
            print(result.structured_content["stdout"], end="")
            await client.call_tool("wait", {"seconds": 30})


if __name__ == "__main__":
    settings = json.loads(Path(sys.argv[1]).read_text())["mcpServers"]["kubesim"]
    asyncio.run(work(StdioServerParameters(**settings), sys.argv[2:]))
