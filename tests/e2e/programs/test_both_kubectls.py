"""The built-in and the real kubectl give the same output, errors and exit code on the same server.

The cluster's clock is twenty years in the past, so ages do not depend on when a command runs.
"""

import asyncio
import difflib
import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path
from random import Random
from typing import Any

import pytest

from kubesim.addons.catalogue import Addons
from kubesim.api.resources import SERVICE_ACCOUNTS
from kubesim.kubectl import Kubectl
from kubesim.kubectl.remote import RemoteConnection
from kubesim.kubectl.terminal import Terminal
from kubesim.sim.clock import wall_now
from kubesim.testing.operators.external_server import Server
from tests.kubectl.random_objects import KINDS, LEAST, create_random
from tests.kubectl.recorded import by_a_process, text_in
from tests.seeding import seeds

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900), pytest.mark.full("programs")]

FORMATS = (
    "", "-o wide --show-labels", "-o yaml", "-o json --show-managed-fields", "-o kyaml", "-o name",
    "-o jsonpath='{range .items[*]}{.spec}{.metadata.labels.a}{\"\\n\"}{end}'",
    "-o go-template='{{range .items}}{{.spec}} {{.metadata.annotations}}{{\"\\n\"}}{{end}}'",
    "-o custom-columns=N:.metadata.name,L:.metadata.labels,C:.status.conditions[*].type",
)  # fmt: skip
LIMITS = r"(?:^ ?\S+ +(?:cpu|memory|storage)(?: +\S+){5}\n)+"  # Go takes them from a map.
MANY_EVENTS = r"(?:^.*  (?:Normal|Warning)  .*\n){13,}"  # Go's sort is stable only up to twelve.
UNORDERED = re.compile(f"{LIMITS}|{MANY_EVENTS}", re.MULTILINE)
LINES = Path(__file__).with_name("both_kubectls.txt").read_text()


class Both:
    """Runs a command line with each."""

    def __init__(self, server: Server, folder: Path, real: Path) -> None:
        self.server, self.folder, self._real = server, folder, real / "kubectl"
        self.runner = asyncio.Runner()
        self._environment = {"KUBECONFIG": str(server.kubeconfig), "HOME": str(folder), "TZ": "UTC"}

    def real(self, line: str) -> str:
        done = subprocess.run(
            [self._real, *shlex.split(line)],
            env=self._environment,
            cwd=self.folder,
            input=b"typed\n",
            capture_output=True,
            timeout=40,
        )
        return self._outcome(done.stdout, done.stderr, done.returncode)

    def ours(self, line: str) -> str:
        kubectl, terminal = Kubectl(self.server.cluster.client), Terminal(self.folder, b"typed\n")
        kubectl.make_connection, terminal.environment = RemoteConnection, self._environment
        code = self.runner.run(asyncio.wait_for(kubectl.main(shlex.split(line), terminal), 40))
        return self._outcome(*map(bytes, terminal.printed.values()), code)

    def _outcome(self, out: bytes, err: bytes, code: int) -> str:
        text = f"{out.decode(errors='replace')}\n-- errors\n{err.decode()}-- exit {code}\n"
        return UNORDERED.sub(lambda rows: "".join(sorted(rows[0].splitlines(keepends=True))), text)

    def difference(self, lines: str) -> str:
        """Of commands with ` ; ` between them, and of the kubeconfig that they leave; "" if there is none."""
        config, told = self.server.kubeconfig, []
        before = config.read_text()
        for run in (self.real, self.ours):
            told.append("".join(map(run, lines.split(" ; "))) + config.read_text())
            config.write_text(before)
        real, ours = (text.splitlines(keepends=True) for text in told)
        return "" if real == ours else "".join(difflib.unified_diff(real, ours, lines[:80], "ours", n=1))


@contextmanager
def serving(folder: Path, real: Path, **options: Any) -> Iterator[Both]:
    server = Server(folder, speed=1, epoch=wall_now().replace(microsecond=0) - timedelta(days=7400), **options)
    server.start()
    try:
        with (both := Both(server, folder, real)).runner:
            yield both
    finally:
        server.stop()


@pytest.mark.property
@pytest.mark.parametrize("seed", seeds(1))
def test_random_objects_of_every_kind_look_the_same(
    tmp_path: Path, programs_of: Callable[[str], Path], seed: int
) -> None:
    with serving(tmp_path, programs_of("1.37"), nodes=0, without=("scheduler", "controller-manager")) as both:
        client, random = both.server.cluster.client, Random(seed)
        both.server.run(client.create(SERVICE_ACCOUNTS, {"metadata": {"name": "default"}}, "default"))
        names = []
        for row in (KINDS[kind] for kind in LEAST):
            for number in range(2):
                obj = both.server.run(create_random(client, row, number, random, tries=120))
                names.append(f"{row.qualified}/{obj['metadata']['name']}")
        both.server.cluster.sim.loop.call_soon_threadsafe(both.server.cluster.sim.loop.pause)
        lines = [f"get {form} {' '.join(names)}" for form in FORMATS]
        lines.append(f"describe --show-events {' '.join(names)}")
        found = "".join(map(both.difference, lines))
    assert not found, found


def test_inspection_connection_and_config_commands_give_the_same_output(
    tmp_path: Path, programs_of: Callable[[str], Path]
) -> None:
    manifests, _, lines = LINES.partition("\n# -- commands")
    (tmp_path / "all.yaml").write_text(manifests)
    with serving(tmp_path, programs_of("1.37"), nodes=1) as both:
        cluster = both.server.cluster
        assert both.real("apply -f all.yaml").endswith("exit 0\n")

        async def settle() -> None:
            await Addons(cluster).enable("metrics-server")
            cluster.sim.loop.virtual()
            await cluster.run_for(130)
            cluster.sim.loop.pause()

        both.server.run(settle())
        found = "".join(both.difference(line) for line in lines.splitlines() if line)
    assert not found, found


def test_the_built_in_kubectl_as_a_process_gives_the_same_output_as_the_real_one(tmp_path: Path) -> None:
    program = tmp_path / "kubectl"
    program.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -m kubesim.kubectl.process "$@"\n')
    program.chmod(0o755)
    assert by_a_process("apply", str(program)) == text_in("apply")
