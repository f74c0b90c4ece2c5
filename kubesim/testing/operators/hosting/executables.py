"""Prepares a program that is not written in Python, such as a Go binary, as the operator of a test.

Use `simulate(operator="bin/manager --leader-elect")` or `cluster.add("mine", executable("bin/manager"))`. This module
checks the command and decides between virtual and paced time; `external_program` runs it.
"""

import os
import shutil
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from kubesim.client.client import Client
from kubesim.sim import Simulation
from kubesim.system.processes import quote_path
from kubesim.testing.operators.custom_kind import CustomKind
from kubesim.testing.operators.hosting.commands import check_cluster_access, is_python, parse_command
from kubesim.testing.operators.hosting.webhook_manifests import (
    CERTIFICATES,
    PORT,
    OperatorWebhooks,
    has_own_port,
    read_webhooks,
)
from kubesim.testing.test_run.errors import MistakeError

if TYPE_CHECKING:
    from kubesim.testing.operators.hosting.external_program import ExternalProgram

__all__ = [
    "BUILT_IN_PROCESSES",
    "Executable",
    "check_cluster_access",
    "executable",
    "find_executable",
    "is_python",
    "parse_command",
    "webhooks_of",
]

PACED_SPEED = 20.0  # The eleven virtual minutes for converging then outlast a Lease of 15 real seconds.
BUILT_IN_PROCESSES = ("apiserver", "controller-manager", "etcd", "scheduler")


class Executable:
    """The factory that `simulate` and `SimCluster.add` call at each start, with the client as last argument.

    `speed` is None in virtual time. Otherwise `why_paced` says why the cluster runs at that multiple of real time.
    """

    def __init__(self, words: Sequence[str], variables: Mapping[str, str], speed: float | None, why_paced: str) -> None:
        name = Path(words[0]).stem
        self.__name__ = f"external-{name}" if name in BUILT_IN_PROCESSES else name
        self.words = words
        self.variables = variables
        self.speed = speed
        self.why_paced = why_paced

    def __call__(self, *arguments: Simulation | Client) -> ExternalProgram:
        """Creates the component that runs the program."""
        from kubesim.testing.operators.hosting.external_program import ExternalProgram  # It needs aiohttp.

        client = arguments[-1]
        assert isinstance(client, Client), "both pass one"
        return ExternalProgram(client, self.words, self.variables, self.speed)

    @property
    def notice(self) -> str:
        """Says that the program does not run in virtual time; "" if it does."""
        if self.speed is None:
            return ""
        return (
            f"{self.__name__} runs in paced time, because {self.why_paced}. The faults are the same, but the cluster "
            f"runs at {self.speed:g} times real time and the program keeps the real clock, so the search is slower."
        )


def executable(
    command: str | Sequence[str],
    *,
    env: Mapping[str, str] | None = None,
    speed: float | None = None,
    allow_external: Collection[str] = (),
) -> Executable:
    """Creates an operator from a command. `{kubeconfig}` in it is replaced with the path of the simulated cluster's.

    A Go binary runs in virtual time where the system allows it. Any other program runs in paced time, as does every
    program if `speed` sets the virtual seconds per real second. `env` adds environment variables.
    `allow_external` lists the values that may name another system, such as a mock's URL in `--master=URL`.
    """
    from kubesim.system.child_clock import why_unavailable

    assigned, words = parse_command(command)
    variables = {**(env or {}), **assigned}
    check_cluster_access(words, variables, allowed=allow_external)
    if Path(words[0]).stem == "go" and words[1:2] == ["run"]:
        raise MistakeError("`go run` would compile at every start: run `go build -o operator`, and test ./operator")
    path = find_executable(words[0])
    why_paced = why_unavailable(path) if speed is None else "a speed was given"
    if why_paced and speed is None:
        speed = PACED_SPEED
    return Executable([str(path), *words[1:]], variables, speed, why_paced)


def webhooks_of(
    operator: object, paths: Sequence[Path], kinds: Sequence[CustomKind], port: int | None
) -> tuple[OperatorWebhooks | None, list[CustomKind]]:
    """The webhooks that an operator serves, if any, and `kinds` with their conversion webhooks."""
    check_webhook_options(operator, port, has_webhooks=bool(paths))
    return read_webhooks(paths, kinds, port) if paths else (None, list(kinds))


def check_webhook_options(operator: object, port: int | None, *, has_webhooks: bool) -> None:
    """Rejects options that would have no effect."""
    if not isinstance(operator, Executable):
        if has_webhooks:
            raise MistakeError("`webhooks` needs a child process: give a Python program `speed`, such as 20")
    elif not has_webhooks:
        for word in (*operator.words, *operator.variables.values()):
            if PORT in word or CERTIFICATES in word:
                raise MistakeError(f"{word} needs `webhooks`, which names the operator's webhook configurations")
    elif port is not None and has_own_port(operator.words, operator.variables):
        raise MistakeError(f"the command takes its port from {PORT}, so omit `webhook_port`")
    if port is not None and not has_webhooks:
        raise MistakeError("`webhook_port` needs `webhooks`, which names the operator's webhook configurations")


def find_executable(name: str) -> Path:
    """The absolute path of a program, as a shell would find it."""
    found = shutil.which(name)
    if found is not None:
        return Path(os.path.abspath(found))
    if not Path(name).is_file():
        raise MistakeError(f'there is no program "{name}": build it first, and give its path, such as bin/manager')
    if os.access(name, os.X_OK):
        raise MistakeError(f'"{name}" is not on the PATH: write ./{name}')
    raise MistakeError(f'"{name}" is not executable: give the compiled program, or run `chmod +x {quote_path(name)}`')
