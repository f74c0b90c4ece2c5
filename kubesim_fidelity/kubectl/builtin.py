"""Replays transcripts with the built-in kubectl. Each case runs in the student shell, in virtual time."""

import asyncio
import re
import subprocess
import sys
from collections.abc import Sequence
from functools import partial

from kubesim.api.connection import Reply
from kubesim.api.session import STDERR, STDOUT
from kubesim.cluster import SimCluster
from kubesim.kubectl.shell import StudentShell
from kubesim.kubectl.terminal import Terminal
from kubesim.sim import run
from kubesim_fidelity.kubectl.player import POLL_SECONDS, STEP_SECONDS, TIMED_OUT, fill_placeholders, in_namespace
from kubesim_fidelity.kubectl.transcripts import Answer, Case, Command

NODES = ("node-1", "node-2", "node-3")
START_SECONDS = 0.1  # What a process of the real kubectl takes before its first request.


def play_case(case: Case) -> list[Answer]:
    """The outputs of a case's commands, in order."""
    return run(partial(_play, case))


async def _play(case: Case) -> list[Answer]:
    async with SimCluster(len(NODES), seed=1, behavior="hollow", default_storage=False) as cluster:
        kubectl = cluster.kubectl
        if not case.no_namespace:
            await kubectl(f"create namespace {case.home_namespace}")
        kubectl.config = in_namespace(kubectl.config, case.home_namespace)

        async def started(words: Sequence[str], terminal: Terminal) -> int:
            await asyncio.sleep(START_SECONDS)
            return await kubectl.main(words, terminal)

        shell = StudentShell(
            kubectl,
            files={name: fill_placeholders(case, NODES, text) for name, text in case.files.items()},
            variables={"NS": case.home_namespace},
            programs={"kubectl": started, "python3": _python},
        )
        return [await _answer(shell, case, command) for command in case.commands]


async def _answer(shell: StudentShell, case: Case, command: Command) -> Answer:
    """Runs one command, again and again if it says what its output must become."""
    now = asyncio.get_running_loop().time
    fill = partial(fill_placeholders, case, NODES)
    enough = now() + command.wait
    while True:
        try:
            async with asyncio.timeout(case.timeout):
                ended = await shell.run(fill(command.cmd), fill(command.stdin))
        except TimeoutError:
            return TIMED_OUT
        if command.until is None or now() > enough or re.search(fill(command.until), ended.stdout, re.MULTILINE):
            return Answer(ended.code, ended.stdout, ended.stderr)
        await asyncio.sleep(POLL_SECONDS)


async def _python(words: Sequence[str], terminal: Terminal) -> int:
    """Some recorded lines pipe JSON into `python3 -c`, which the shell does not have. Virtual time stands meanwhile."""
    data = await Reply(terminal.read, lambda: None).body()
    command = [sys.executable, "-I", "-S", *words]
    done = subprocess.run(command, input=data, capture_output=True, timeout=STEP_SECONDS, check=False)  # noqa: ASYNC221
    terminal.write(STDOUT, done.stdout)
    terminal.write(STDERR, done.stderr)
    return done.returncode
