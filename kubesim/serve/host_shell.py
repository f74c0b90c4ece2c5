"""The simulated shell for `kubesim shell` and agents, which runs outside the cluster's process."""

from __future__ import annotations

import asyncio
import re
import sys
from asyncio.subprocess import DEVNULL, PIPE
from collections.abc import Sequence
from contextlib import suppress

from kubesim.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import Access
from kubesim.kubectl import Kubectl
from kubesim.kubectl.shell import Console, StudentShell
from kubesim.kubectl.shell.help import ALL_SUGGESTIONS, KUBECTL_SUGGESTIONS
from kubesim.kubectl.shell.student import Editor
from kubesim.serve.control.client import ask
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile
from kubesim.sim.clock import wall_now

COMMANDS = (
    "why", "explain-schedule", "trace-packet", "etcd get", "node stop", "node start", "node disconnect",
    "node reconnect", "component stop", "component start", "pause", "resume", "step", "speed", "clock",
)  # fmt: skip
# The options of these commands, except those that name a file, a context or a profile.
OPTIONS = (
    "-n", "--namespace", "-o", "--output", "-v", "--verbose", "-h", "--help", "--node", "--from", "--at", "--attempt",
    "--prefix", "--keys-only", "--rev", "--limit", "--event",
)  # fmt: skip
VALUE = r"[\w/][\w./:?&=%-]*"
ARGUMENT = re.compile(rf"{VALUE}|({'|'.join(OPTIONS)})(={VALUE})?")


class ProfileShell:
    """The shell for a running profile, with the files of its exercise and the given kubesim `commands`."""

    def __init__(self, profile: Profile, commands: Sequence[str], editor: Editor | None = None) -> None:
        self._commands = commands
        self._profile = profile
        self._handed: dict[str, str | None] = ask(profile, "POST", "exercise/files")["files"]
        authority, certificate, key = (
            (profile.folder / name).read_bytes() for name in ("ca.crt", "admin.crt", "admin.key")
        )
        name = profile.name
        server = f"https://127.0.0.1:{profile.settings().port}"
        access = Access(
            name, name, name, server, authority=authority, certificate=certificate, key=key, is_sandboxed=True
        )
        given = {path: text for path, text in self._handed.items() if text is not None}
        kubectl = Kubectl(Client(HttpTransport(access), "kubectl"))
        self.shell = StudentShell(
            kubectl,
            files=given,
            clock=lambda: int(wall_now().timestamp() * 1e9),
            editor=editor,
            programs={"kubesim": self._kubesim},
            suggestions=ALL_SUGGESTIONS if "why" in commands else KUBECTL_SUGGESTIONS,
        )

    def hand_in(self) -> None:
        """Sends the answer files of the exercise to the cluster, if they have changed."""
        changed = {}
        for path, before in self._handed.items():
            with suppress(OSError):
                if (text := self.shell.read(path)) != before:
                    changed[path] = text
        if changed:
            ask(self._profile, "POST", "exercise/files", {"files": changed})
            self._handed |= changed

    async def _kubesim(self, words: Sequence[str], console: Console) -> int:
        with suppress(ServiceError):  # The command itself reports that the cluster has stopped.
            self.hand_in()
        return await run_kubesim(self._profile, self._commands, without_profile(words, self._profile), console)


def without_profile(given: Sequence[str], profile: Profile) -> list[str]:
    """Removes `-p PROFILE`, which the commands in exercise texts include, from the arguments."""
    words = list(given)
    if "-p" in words and words[(place := words.index("-p")) : place + 2] == ["-p", profile.name]:
        del words[place : place + 2]
    return words


async def run_kubesim(
    profile: Profile, commands: Sequence[str], words: list[str], console: Console, also: str = ""
) -> int:
    """Runs one of `commands` for a shell, with no argument that could name another profile or a file."""
    is_known = any(words[: len(command.split())] == command.split() for command in commands)
    listed = f"kubesim commands in this shell: {also}{', '.join(commands)}.\n"
    if words in ([], ["--help"], ["-h"], ["help"]):
        console.out(listed)
        return 0
    if not is_known or not all(map(ARGUMENT.fullmatch, _parsed_on_host(words))):
        console.err(f"Run this in a terminal on your machine, and create the files that it needs there.\n{listed}")
        return 2
    # These options come first, because a student's trailing option would take one of them as its value.
    place = 1 if words[0] in commands else 2
    words[place:place] = ["-p", profile.name, "--data-dir", str(profile.home)]
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-P", "-m", "kubesim.cli.main", *words, stdin=DEVNULL, stdout=PIPE, stderr=PIPE
    )
    try:
        out, err = await process.communicate()
    finally:
        with suppress(ProcessLookupError):  # Ctrl-C.
            process.kill()
    console.out(out.decode(errors="replace"))
    console.err(err.decode(errors="replace"))
    return await process.wait()


def _parsed_on_host(words: list[str]) -> list[str]:
    """After the node's name or `--`, the arguments of `ssh` are not options: they go to the node's simulated shell."""
    match words:
        case ["ssh", "--", *_]:
            return words[:1]
        case ["ssh", node, *_] if not node.startswith("-"):
            return words[:2]
    return words
