"""Determines process 1 of a container from the image and the container spec.

`command` replaces the image's ENTRYPOINT and `args` replaces its CMD. Most entrypoints are scripts that end with
`exec "$@"`: they pass arguments that start with a dash to the image's server, and run anything else unchanged.
Upstream: WithProcessArgs in containerd's internal/cri/opts.
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.commands import ASKED_ONLY, INSTANT, NETWORK_TOOLS, SHELLS
from kubesim.containers.daemons import has_daemon_arguments
from kubesim.containers.image_programs import FOLDERS, has_program
from kubesim.containers.known_images import KnownImage

Words = tuple[str, ...]
TERMINATION_LOG = "/dev/termination-log"
FALLBACK = "FallbackToLogsOnError"
PLAYED = ("/agnhost", "/sample-apiserver", "kube-webhook-certgen", "nnp", "/bin/sh")  # Entrypoints that are simulated.
PASSES_ON = re.compile(r"entrypoint|jenkins\.sh|(?:tini|dumb-init|--)$")  # Ends an entrypoint that execs its arguments.
UNMISTAKABLE = (*SHELLS, *INSTANT, *NETWORK_TOOLS, "cat", "ls", "sleep")  # No server has a subcommand of this name.
SERVING_SUBCOMMANDS = ("agent", "daemon", "run", "serve", "server", "start", "start-dev")


class MainProcess(NamedTuple):
    """Process 1. If `is_own`, it is the image's default program and `words` are the Pod's extra arguments."""

    known: KnownImage | None = None
    words: Words = ()
    is_own: bool = True
    is_direct: bool = False  # The runtime starts `words` itself, not a script.

    @property
    def name(self) -> str:
        """The name of the simulated program; "" for the image's default program."""
        return "" if self.is_own else self.words[0].rpartition("/")[2]


@lru_cache(maxsize=4096)
def main_process(known: KnownImage | None, command: Words, arguments: Words) -> MainProcess:
    """Resolves the command that a container runs."""
    if command:
        return MainProcess(known, (*command, *arguments), is_own=False, is_direct=True)
    if known is not None and known.is_base and known.entrypoint[:1] and known.entrypoint[0] in PLAYED:
        return MainProcess(known, (*known.entrypoint, *(arguments or known.cmd)), is_own=False)
    if not arguments:
        return MainProcess(known)
    name = arguments[0].rpartition("/")[2]
    if known is None or not (known.entrypoint or known.cmd or known.is_base):
        return MainProcess(known, arguments, is_own=name not in UNMISTAKABLE or name == "sync")
    if known.entrypoint and not PASSES_ON.search(known.entrypoint[-1]):
        return _with_program(known, known.entrypoint, arguments)
    if not known.is_base and name in server_names(known):
        return _with_program(known, arguments[:1], arguments[1:])
    if not known.entrypoint and (known.is_base or known.is_complete):
        return MainProcess(known, arguments, is_own=False, is_direct=bool(known.cmd))
    is_program = arguments[0].rpartition("/")[0] in ("", *FOLDERS) and (
        has_program(known, name) or name in UNMISTAKABLE
    )
    only_runs = not known.server and known.is_complete and not arguments[0].startswith("-") and bool(known.cmd)
    if is_program or name.endswith(".sh") or (only_runs and has_program(known, known.cmd[0])):
        return MainProcess(known, arguments, is_own=False)
    return _with_program(known, known.server, arguments)


def _with_program(known: KnownImage, program: Words, arguments: Words) -> MainProcess:
    """The image's program with arguments. A server keeps running unless it prints its version or daemonizes."""
    only_asks = bool(program) and len(arguments) == 1 and arguments[0] in ASKED_ONLY
    if known.is_base or only_asks or has_daemon_arguments((*program, *arguments)):
        return MainProcess(known, (*program, *arguments), is_own=False)
    return MainProcess(known, arguments)


def is_long_running(known: KnownImage | None, arguments: Sequence[str]) -> bool:
    """Whether an image's default program is known to keep running with these arguments, even in a Job.

    A subcommand such as `migrate` is assumed to finish, except in official server images.
    """
    if known is None or not known.name or known.is_base or known.one_shot:
        return False
    if not arguments or (known.is_complete and known.ports):
        return True
    return arguments[0].startswith("-") or arguments[0] in (*SERVING_SUBCOMMANDS, *known.cmd)


def server_names(known: KnownImage) -> set[str]:
    """The command names that start an image's server."""
    words = (*known.server[:1], *known.cmd[:1], *known.entrypoint[:1], "httpd" * (known.serves == "httpd"))
    return {word.rpartition("/")[2] for word in words} - {*SHELLS, ""}


def main_command(main: MainProcess, image: str) -> str:
    """Process 1 as `ps` shows it."""
    known = main.known
    words = main.words
    if main.is_own and known is not None:
        is_script = not known.entrypoint or PASSES_ON.search(known.entrypoint[-1])
        program = known.server or known.cmd[:1] if is_script else known.entrypoint
        words = (*program, *words) if words else (*(() if is_script else program), *known.cmd)
    if main.name in SHELLS and words[1:2] == ("-c",) and not re.search(r"[;|&<>\n]", "".join(words[2:3])):
        words = words[2:3]  # A shell execs its only command.
    text = " ".join(words) or re.split(r"[:@]", image.rpartition("/")[2])[0]
    if text.startswith("nginx "):
        return f"nginx: master process {text}"
    return "redis-server *:6379" if text == "redis-server" else text


def has_termination_message(spec: ContainerSpec) -> bool:
    """Whether the command names the termination message file, or the log may be used instead."""
    path = spec.termination_message_path or TERMINATION_LOG
    return spec.termination_message_policy == FALLBACK or any(path in word for word in (*spec.command, *spec.args))


def interactive_command(main: MainProcess) -> Words:
    """The command of process 1 if it reads commands from stdin: a shell or a database client."""
    known = main.known
    words = main.words
    if main.is_own:
        if known is None or not (known.is_base and known.shell) or (known.entrypoint and not known.cmd):
            return ()
        words = known.cmd or ("sh",)
    program = words[2:] or ("sh",) if main.name == "chroot" else words
    name = program[0].rpartition("/")[2]
    if name in SHELLS:
        return words if all(word.startswith("-") and "c" not in word for word in program[1:]) else ()
    from kubesim.containers.shell.clients import is_interactive

    return words if program == ("cat",) or is_interactive(name, program[1:]) else ()
