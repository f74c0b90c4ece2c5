"""Records what a control plane does during the scenario of each timeline. Each one gets a new cluster.

The timelines have races, so record them on an idle machine. On two cores, the start of a second cluster spoils them.
"""

import asyncio
import subprocess
import tempfile
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from kubesim.api.resources import NAMESPACES, SERVICE_ACCOUNTS
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.client.http import HttpTransport
from kubesim.client.kubeconfig import access_of, load
from kubesim.client.observer import Observer
from kubesim.history.recording import Entry, ordered_outcome
from kubesim.sim import Simulation, Tasks
from kubesim.sim.real_time import run_in_wall_time
from kubesim_fidelity.timeline import read_timeline
from kubesim_fidelity.timeline.bash import LINE_SECONDS_MAX, environment_of
from kubesim_fidelity.timeline.player import recorded_nodes
from kubesim_fidelity.timeline.steps import StepRecorder, namespace_of
from tools.kubernetes_programs import find_program, release_of
from tools.real_control_plane import ControlPlane, real_control_plane
from tools.recorders.golden import GOLDEN, write_json, write_lines
from tools.recorders.hollow_nodes import HollowNodes, hollow_nodes

DIRECTORY = GOLDEN / "timelines"
SETTLING_SECONDS = 15  # For the Events of the new nodes, and the first discovery of the garbage collector.


def names() -> list[str]:
    """The names of all timelines."""
    return sorted(path.name.removesuffix(".jsonl.gz") for path in DIRECTORY.glob("*.jsonl.gz"))


def record(chosen: Sequence[str], jobs: int) -> None:
    """The scenarios, in real time; needs kubemark and kubectl."""
    with ProcessPoolExecutor(jobs) as pool:
        list(pool.map(_record_one, chosen))


def summary_of(lines: Sequence[Object]) -> Object:
    """The content of a timeline's `outcome` file."""
    outcome = ordered_outcome(lines)
    return {
        "outcome": [_as_object(entry) for entry in outcome.entries],
        "settled": [{"step": entry.step, "t": entry.time, "state": entry.state} for entry in outcome.settled],
        "objects": {name: [list(link) for link in chain] for name, chain in outcome.chains.items()},
    }


def _as_object(entry: Entry) -> Object:
    found: Object = {"step": entry.step, "kind": entry.kind, "name": entry.name, **entry.change}
    found |= {"count": entry.count, "t": round(entry.time, 3)}
    found["after_seconds"] = {"min": entry.after_min, "max": entry.after_max}
    if entry.combined:
        found["combined"] = entry.combined
    if entry.racy:
        found["racy"] = True
    return found


def _record_one(name: str) -> None:
    earlier = read_timeline(DIRECTORY / f"{name}.jsonl.gz")
    scenario = earlier[0]["meta"]["scenario"]
    node_names = [node.name for node in recorded_nodes(earlier)]
    with real_control_plane() as plane, hollow_nodes(plane, node_names) as nodes, tempfile.TemporaryDirectory() as home:
        shell = RealShell(Path(home), plane, scenario)
        lines = run_in_wall_time(lambda sim: _play(sim, plane, nodes, shell, scenario))
    write_lines(DIRECTORY / f"{name}.jsonl.gz", lines)
    write_json(DIRECTORY / f"{name}.outcome.json.gz", summary_of(lines))


class RealShell:
    """Runs the lines of a scenario in bash, in a directory with its files."""

    def __init__(self, home: Path, plane: ControlPlane, scenario: Object) -> None:
        self._directory = home / "files"
        self._directory.mkdir()
        for file, text in (scenario.get("files") or {}).items():
            (self._directory / file).write_text(text, encoding="utf-8")
        (home / "bin").mkdir()
        (home / "bin" / "kubectl").symlink_to(find_program("kubectl"))
        (home / "kubeconfig").write_bytes(plane.kubeconfig.read_bytes())
        self._environment = environment_of(home, namespace_of(scenario))

    async def run(self, line: str) -> tuple[int, str]:
        """See `Commands`."""
        done = await asyncio.to_thread(
            subprocess.run,
            ["bash", "-c", line],
            cwd=self._directory,
            env=self._environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=LINE_SECONDS_MAX,
        )
        return done.returncode, done.stdout.decode()


async def _play(
    sim: Simulation, plane: ControlPlane, nodes: HollowNodes, shell: RealShell, scenario: Object
) -> list[Object]:
    release = release_of(find_program("kube-apiserver"))
    transport = HttpTransport(access_of(load(plane.kubeconfig)))
    observer = Observer(sim, Client(transport, "recorder"))
    try:
        async with Tasks("recorder") as tasks:
            tasks.spawn(observer.run(), "observer")
            await observer.wait_synced()
            await observer.client.create(NAMESPACES, {"metadata": {"name": namespace_of(scenario)}})
            await asyncio.sleep(SETTLING_SECONDS)
            await observer.client.get(SERVICE_ACCOUNTS, "default", namespace_of(scenario))
            if "align" in scenario:
                await asyncio.sleep((scenario["align"] - sim.clock.unix_ns() / 1e9) % 60)
            return await StepRecorder(scenario, observer, observer.client, shell, nodes, release).record()
    finally:
        await transport.close()
