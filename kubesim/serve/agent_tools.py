"""The tools of `kubesim mcp`. Their docstrings are the descriptions that the agent reads.

`kubectl` and `bash` take one command line, like the tools of other Kubernetes agents. They run in the simulated shell,
so an agent's commands never leave the simulation.
"""

import asyncio
import json
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib.util import find_spec
from typing import Any, Literal

from kubesim.api.session import STDIN, Frame, session_pair
from kubesim.extras import install_advice
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile

TOOLS = ("kubectl", "bash", "wait", "why", "clock", "fault", "check")
OF_A_CANDIDATE = ("kubectl", "bash", "wait")  # The others reveal the cause or the goals, or undo a fault.
READ_ONLY = ("why", "check")
SHELL_COMMAND = re.compile(r"\s*(cp|diff|set(?! +[a-z]))\b")  # These are also verbs of kubectl.
KUBECTL_CALL = re.compile(r"(?<![\w/=-])kubectl(?![\w:=-])")  # Not a part of a name or an image.
OUTPUT_BYTES_MAX = 100_000
SECONDS_DEFAULT = 45  # The TypeScript SDK cancels a call after 60 s, and its agent would get no output.
SECONDS_MAX = 600


def need_mcp() -> None:
    """Raises ServiceError unless the `mcp` extra is installed."""
    if find_spec("mcp") is None:
        raise ServiceError(f"this command needs {install_advice('mcp')}")


def parse_tools(names: str) -> list[str]:
    """Parses a list of tool names such as `kubectl,why`."""
    for name in names.split(","):
        if name not in TOOLS:
            raise ServiceError(f'unknown tool "{name}"; available: {", ".join(TOOLS)}')
    return list(dict.fromkeys(names.split(",")))


def client_settings(profile: Profile, tools: Sequence[str]) -> str:
    """The JSON configuration with which an MCP client starts the server for a profile."""
    words = ["-m", "kubesim.cli.main", "mcp", "-p", profile.name, "--data-dir", str(profile.home.absolute())]
    server = {"command": sys.executable, "args": [*words, "--tools", ",".join(tools)]}
    return json.dumps({"mcpServers": {"kubesim": server}}, indent=2)


class AgentTools:
    """The tools for one cluster. A tool raises ServiceError if it fails."""

    def __init__(self, profile: Profile) -> None:
        from kubesim.serve.host_shell import ProfileShell

        self._profile = profile
        self._profile_shell = ProfileShell(profile, ["ssh"])

    async def kubectl(self, command: str, timeout_seconds: float = SECONDS_DEFAULT) -> dict[str, Any]:
        """Run kubectl on the cluster, for instance `kubectl get pods -A`. Pipes and here-documents work."""
        from kubesim.kubectl.verbs import root

        first = next(iter(command.split()), "")
        is_argument = first.startswith("-") or (first in root().children and not SHELL_COMMAND.match(command))
        is_whole = KUBECTL_CALL.search(command) and not is_argument
        return await self.bash(command if is_whole else f"kubectl {command}", timeout_seconds)

    async def bash(self, command: str, timeout_seconds: float = SECONDS_DEFAULT) -> dict[str, Any]:
        """Run a script in a simulated bash with kubectl, grep, sed, awk and more, but no jq or internet access.

        Each call starts in the home directory, with the task's files. Files persist. A timeout exits with 124.
        `kubesim ssh NODE COMMAND` runs a command on a node.
        """
        printed, (ours, theirs), code = {1: bytearray(), 2: bytearray()}, session_pair(), 124

        def keep(frame: Frame | None) -> None:
            if frame is not None and len(printed[frame.channel]) <= OUTPUT_BYTES_MAX:
                printed[frame.channel] += frame.data

        ours.incoming.listen(keep)
        ours.end_channel(STDIN)
        with suppress(TimeoutError):
            async with asyncio.timeout(min(timeout_seconds, SECONDS_MAX)):
                code = await self._profile_shell.shell.attach(theirs, command, tty=False)
        self._profile_shell.hand_in()
        out, err = (
            data[:OUTPUT_BYTES_MAX].decode(errors="replace") + "\n[output truncated]" * (len(data) > OUTPUT_BYTES_MAX)
            for data in printed.values()
        )
        return {"stdout": out, "stderr": err, "exit_code": code}

    async def wait(self, seconds: float) -> dict[str, Any]:
        """Advance the cluster's clock by this many seconds, without waiting. Use it instead of `sleep`."""
        return ask(self._profile, "POST", "skip", {"seconds": seconds}, patient=True)

    async def why(self, name: str = "", namespace: str = "default", *, all_namespaces: bool = False) -> dict[str, Any]:
        """Explain the state of an object (`pod/web-0`, `deployment/web`, `node/node-2`) and what would change it.

        Without a name, list the problems of the namespace, or of all namespaces.
        """
        body = {"object": name, "namespace": namespace, "allNamespaces": all_namespaces}
        answer = ask(self._profile, "POST", "why", body)
        if "problems" in answer:  # The name was empty.
            return answer
        steps = [f"{line['date']} {line['actor']}: {line['text']}" for line in answer["lines"]]
        found = {"now": answer["now"], "because": answer["said"], "awaited": answer["awaited"], "history": steps}
        return found | {key: answer.get(key, []) for key in ("remedies", "decisions")}

    async def clock(self, action: Literal["read", "pause", "resume"] = "read") -> dict[str, Any]:
        """Read, pause or resume the cluster's clock. While it is paused, only `wait` advances it."""
        return ask(self._profile, "GET", "clock") if action == "read" else ask(self._profile, "POST", action)

    async def fault(self, fault: dict[str, Any]) -> dict[str, Any]:
        """Inject or undo a fault: {"crash": "node-2"}, {"restart": "node-2"}, {"stop": "scheduler"}."""
        return ask(self._profile, "POST", "fault", fault)

    async def check(self) -> dict[str, Any]:
        """Show the question of the cluster's exercise, and which of its goals are reached."""
        sheet = ask(self._profile, "GET", "exercise")
        return {key: sheet[key] for key in ("title", "question", "goals", "solved")}
