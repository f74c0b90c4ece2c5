"""Every kubectl command of the courses, lessons and exercise solutions, with the built-in and the real kubectl.

Both run against one paused cluster. A write is compared as a server-side dry run, by its output and by the object that
it would store, and is then executed. For a command without a dry run, the real kubectl uses a second, identical
cluster.
"""

import asyncio
import json
import os
import re
import shlex
import textwrap
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path

import pytest
import yaml

from kubesim.api.connection import Reply
from kubesim.api.session import STDERR, STDOUT
from kubesim.cluster import SimCluster
from kubesim.kubectl import Command
from kubesim.kubectl.command import parse_words
from kubesim.kubectl.shell import StudentShell
from kubesim.kubectl.terminal import Terminal
from kubesim.lessons.course import files, is_scenario
from kubesim.lessons.exercise import load_exercise
from kubesim.lessons.exercise.goal_shell import run_within, ssh
from kubesim.lessons.exercise.trial import attempt_at
from kubesim.scenario import load_scenario
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.serve.daemon.temporary_endpoint import served
from kubesim.sim import run
from kubesim_fidelity.kubectl.comparison import AGE
from tests.e2e.conftest import GO_RUNTIME
from tests.kubectl.recorded import masked

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600), pytest.mark.full("programs")]
SHOWN = re.compile(r"^    (?:\$ )?(kubectl (?:.*<<'?EOF'?(?:\n.*)*?\n *EOF|.*))$", re.MULTILINE)
WITHOUT_DRY_RUN = ("rollout pause", "rollout resume", "rollout restart", "certificate", "debug", "exec", "cp", "attach")
BETWEEN_SECONDS, PATIENCE_SECONDS, SPEED = 20, 120, 5


class Both:
    """`kubectl` in a student's shell. `on_twin`: the real one does what has no dry run, and nothing is compared."""

    def __init__(self, cluster: SimCluster, home: dict[str, str], folder: Path, *, on_twin: bool) -> None:
        self.cluster, self.folder, self.on_twin = cluster, folder, on_twin
        folder.mkdir()
        programs = {"kubectl": self.main, "kubesim": partial(ssh, cluster)}
        self.shell = StudentShell(cluster.kubectl, files=home, programs=programs, clock=cluster.sim.clock.unix_ns)
        self.ours: list[str] = []
        self.real: list[str] = []
        self.done_once: list[str] = []

    async def main(self, words: Sequence[str], console: Terminal) -> int:
        command = parse_words(words)
        stdin = await Reply(console.read, lambda: None).body() if "-" in words or command.switch("stdin") else b""
        is_once = command.verb.name.startswith(WITHOUT_DRY_RUN) or command.switch("stdin")
        is_once |= command.verb.name in ("replace", "apply") and command.switch("force")
        if command.verb.name in ("wait", "rollout status"):
            with suppress(TimeoutError):
                await asyncio.wait_for(self.by_ours(words, stdin), PATIENCE_SECONDS / 2)
        for each in () if is_once or self.on_twin else harmless(command, list(words)):
            self.real.append(text_of(each, *await self.by_real(each, stdin)))
            self.ours.append(text_of(each, *await self.by_ours(each, stdin)))
        answer = await (
            self.by_real(words, stdin, speed=SPEED) if is_once and self.on_twin else self.by_ours(words, stdin)
        )
        self.done_once += [text_of(words, *answer)] * is_once
        self.shell.write(".kube/config", self.folder.joinpath("ours").read_text())
        if named := command.flag("kubeconfig"):
            self.shell.write(named, self.folder.joinpath(named).read_text())
        console.write(STDOUT, answer[1])
        console.write(STDERR, answer[2])
        return answer[0]

    def lay_out(self) -> None:
        """Each run begins with the files of the shell, whatever the run before has written."""
        for path in self.shell.paths():
            Terminal(self.folder).write_file(path, self.shell.read(path).encode())
        self.folder.joinpath("ours").write_text(self.shell.read(".kube/config"))

    async def by_ours(self, words: Sequence[str], stdin: bytes) -> tuple[int, bytes, bytes]:
        self.lay_out()
        terminal = Terminal(self.folder, stdin, editor=lambda text: text)
        terminal.environment = {"KUBECONFIG": "ours"}
        code = await self.cluster.kubectl.main(words, terminal)
        return code, bytes(terminal.printed[STDOUT]), bytes(terminal.printed[STDERR])

    async def by_real(self, words: Sequence[str], stdin: bytes, speed: float = 0) -> tuple[int, bytes, bytes]:
        self.lay_out()
        config = yaml.load((self.folder / "ours").read_text(), yaml.CSafeLoader)
        way = json.loads((self.folder / "served").read_text())
        if words[0] != "config":
            config["clusters"] = way["clusters"]
            config["users"] = [way["users"][0] if user["name"] == "kubesim" else user for user in config["users"]]
        (self.folder / "real").write_text(json.dumps(config))
        environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "KUBECONFIG": "real",
            "EDITOR": "true",
            "TZ": "UTC",
            **GO_RUNTIME,
        }
        loop, pipes = self.cluster.sim.loop, dict.fromkeys(("stdin", "stdout", "stderr"), asyncio.subprocess.PIPE)
        loop.pace(speed) if speed else loop.pause()
        process = await asyncio.create_subprocess_exec("kubectl", *words, cwd=self.folder, env=environment, **pipes)  # type: ignore[arg-type]
        out, err = await process.communicate(stdin)
        loop.virtual()
        return await process.wait(), out, err


def harmless(command: Command, words: list[str]) -> list[list[str]]:
    """The forms of a command that change nothing and wait for nothing."""
    flags, at = command.verb.flags, [*words, "--"].index("--")
    extras = [[f"--{name}=false" for name in ("watch", "follow") if command.switch(name)]]
    if command.verb.name == "wait":
        extras = [["--timeout=0"]]
    elif command.verb.name == "port-forward" or command.switch("help"):
        extras = []  # It never ends, and our help is our own.
    elif "dry-run" in flags and "dry-run" not in command.flags:
        extras = [["--dry-run=server"], *[["--dry-run=server", "-o", "yaml"]] * ("template" in flags)]
    return [[*words[:at], *extra, *words[at:]] for extra in extras]


def text_of(words: Sequence[str], code: int, out: bytes, err: bytes) -> str:
    """The real one counts some ages on the clock of this machine, and evicts in any order."""
    text = masked(f"{out.decode()}-- standard error\n{err.decode()}")
    if words[0] in ("describe", "events"):
        text = re.sub(" +", " ", AGE.sub("<AGE>", text).replace("<AGE>", " <AGE> "))
    lines = sorted(text.splitlines()) if words[0] == "drain" else text.splitlines()
    return "\n".join([f"$ kubectl {masked(shlex.join(words))} [{code}]", *lines])


def shown_in(text: str) -> list[str]:
    return [re.sub(r"scenarios/[\w-]+/", "", textwrap.dedent(f"    {line}")) for line in SHOWN.findall(text)]


@asynccontextmanager
async def stage(step: str) -> AsyncIterator[tuple[SimCluster, list[str], dict[str, str]]]:
    """The cluster of a step of the library, its scripts, and its files."""
    path = files()[step]
    home = {str(each.relative_to(path.parent)): each.read_text() for each in path.parent.rglob("*.yaml")}
    if is_scenario(step):
        loaded = load_scenario(path)
        scenario = loaded.scenario
        is_lesson = step.startswith("lesson/")
        text = path.with_name("lesson.md").read_text() if is_lesson else ""
        if not is_lesson:
            home = {name: loaded.expand(each) for name, each in home.items() if name != path.name}
        lines = [f"kubectl {line}" for each in scenario.spec.steps for line in each.kubectl]
        async with cluster_of(scenario, 1, path.parent, writes_policy=True) as cluster:
            yield cluster, lines + shown_in(text), home
        return
    exercise = load_exercise(path)
    spec = exercise.spec
    async with attempt_at(exercise, None, {}) as attempt:
        scripts = [*shown_in(spec.question), *(f"kubectl {line}" for line in spec.solution), *spec.scripts]
        yield attempt.cluster, scripts, home | dict(spec.gives)


async def play(step: str, folder: Path, certificates: Path, *, on_twin: bool) -> Both:
    async with stage(step) as (cluster, scripts, home):
        both = Both(cluster, home, folder, on_twin=on_twin)
        for script in scripts:
            async with served(
                cluster, certificates, folder / "served", "default"
            ):  # A script may restart the apiserver.
                await run_within(both.shell, script, PATIENCE_SECONDS)
                cluster.sim.loop.pause()
            cluster.sim.loop.virtual()
            await cluster.run_for(BETWEEN_SECONDS)
        assert on_twin or both.ours or both.done_once or not any("kubectl " in script for script in scripts)
        return both


@pytest.fixture(scope="module")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("certificates")


@pytest.fixture(autouse=True)
def _real_is_of_our_release(programs_of: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(programs_of("1.37")), prepend=os.pathsep)


@pytest.mark.parametrize("step", files())
def test_both_kubectls_give_the_same_output(step: str, tmp_path: Path, certificates: Path) -> None:
    first = run(partial(play, step, tmp_path / "first", certificates, on_twin=False))
    assert "\n".join(first.ours) == "\n".join(first.real)
    if first.done_once:
        twin = run(partial(play, step, tmp_path / "twin", certificates, on_twin=True))
        assert "\n".join(first.done_once) == "\n".join(twin.done_once)
