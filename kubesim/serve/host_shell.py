"""The simulated shell for `kubesim shell` and agents, which runs outside the cluster's process."""

import asyncio
import re
import sys
from asyncio.subprocess import DEVNULL, PIPE
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise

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
from kubesim.serve.workspace.context_namespace import with_context_namespace
from kubesim.serve.workspace.ssh_arguments import ROOT_SHELLS, parse_ssh
from kubesim.sim.clock import wall_now

# The options of the commands in shell_commands.py, except those that name a file, a context or a profile.
OPTIONS = (
    "-n", "--namespace", "-o", "--output", "-v", "--verbose", "-h", "--help", "--node", "--from", "--at", "--attempt",
    "--prefix", "--keys-only", "--rev", "--limit", "--event", "--wait", "-A", "--all-namespaces",
)  # fmt: skip
VALUE = r"[\w/][\w./:?&=%-]*"
ARGUMENT = re.compile(rf"(-[no])?{VALUE}|({'|'.join(OPTIONS)})(={VALUE})?")


class ProfileShell:
    """The shell for a running profile, with the files of its exercise and the given kubesim `commands`."""

    def __init__(self, profile: Profile, commands: Sequence[str], editor: Editor | None = None) -> None:
        self._commands = commands
        self._profile = profile
        self._handed_in: set[str] = set()
        files = ask(profile, "POST", "exercise/files")["files"]
        self.exercise_paths: list[str] = list(files)  # What the exercise provides or checks.
        authority, certificate, key = (
            (profile.folder / name).read_bytes() for name in ("ca.crt", "admin.crt", "admin.key")
        )
        name = profile.name
        server = f"https://127.0.0.1:{profile.settings().port}"
        access = Access(
            name, name, name, server, authority=authority, certificate=certificate, key=key, is_sandboxed=True
        )
        given = {path: text for path, text in files.items() if text is not None}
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
        """Sends the student's answer files to the cluster, whose exercise may have been reset or replaced."""
        answers = {}
        for path, given in ask(self._profile, "POST", "exercise/files")["files"].items():
            with suppress(OSError):
                if (text := self.shell.read(path)) != given or path in self._handed_in:
                    answers[path] = text
        if answers:
            ask(self._profile, "POST", "exercise/files", {"files": answers})
            self._handed_in.update(answers)

    async def _kubesim(self, words: Sequence[str], console: Console) -> int:
        with suppress(ServiceError):  # The command itself reports that the cluster has stopped.
            self.hand_in()
        return await run_kubesim(self._profile, self._commands, without_profile(words, self._profile), console)


def without_profile(given: Sequence[str], profile: Profile) -> list[str]:
    """Removes `-p PROFILE`, which the commands in exercise texts include, from the arguments."""
    for place, pair in enumerate(pairwise(given)):
        if pair in (("-p", profile.name), ("--profile", profile.name)):
            return [*given[:place], *given[place + 2 :]]
    return list(given)


async def run_kubesim(
    profile: Profile, commands: Sequence[str], words: list[str], console: Console, also: str = ""
) -> int:
    """Runs one of `commands` for a shell, with no argument that could name another profile or a file."""
    is_known = any(words[: len(command.split())] == command.split() for command in commands)
    listed = f"kubesim commands in this shell: {also}{', '.join(commands)}.\n"
    if words in ([], ["--help"], ["-h"], ["help"]):
        console.out(listed)
        return 0
    on_node: list[str] = []  # These words go to the node's simulated shell, so they are not checked.
    if words[0] == "ssh" and (ssh := parse_ssh(words[1:], profile.settings().nodes)):
        if ssh.line in ("", *ROOT_SHELLS) and not console.is_input_redirected:
            console.err("This shell cannot open a shell on a node; use `kubesim ssh NODE COMMAND`.\n")
            return 2
        words = ["ssh", f"--node={ssh.node}"] if ssh.node else ["ssh"]
        on_node = ["--", *ssh.command]
    if not is_known or not all(map(ARGUMENT.fullmatch, words)):
        console.err(f"Run this in a terminal on your machine, and create the files that it needs there.\n{listed}")
        return 2
    words = with_context_namespace(words, console)
    # These options come first, because a student's trailing option would take one of them as its value.
    place = 1 if words[0] in commands else 2
    words[place:place] = ["-p", profile.name, "--data-dir", str(profile.home)]
    stdin = b""
    while on_node and console.is_input_redirected and (data := await console.read()):
        stdin += data
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        "-P",
        "-m",
        "kubesim.cli.main",
        *words,
        *on_node,
        stdin=PIPE if stdin else DEVNULL,
        stdout=PIPE,
        stderr=PIPE,
    )
    try:
        out, err = await process.communicate(stdin or None)
    finally:
        with suppress(ProcessLookupError):  # Ctrl-C.
            process.kill()
    console.out(out.decode(errors="replace"))
    console.err(err.decode(errors="replace"))
    return await process.wait()
