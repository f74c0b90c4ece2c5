"""Takes the steps of a timeline's scenario on a simulated or a real cluster, and records what happens."""

import asyncio
import io
from typing import Any, Protocol

import msgspec

from kubesim.api.errors import ApiError
from kubesim.api.resources import NODES
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.client.observer import Observer
from kubesim.history.recording import Change, RecordingWriter, decode_lines
from kubesim.kubectl.command import KubectlError
from kubesim.sim import Tasks, UnknownTargetError, because
from kubesim_fidelity.timeline.emulated_shell import ShellError
from kubesim_fidelity.timeline.fake_node import FakeNode

FAILED = 1


class TimelineError(Exception):
    """The recording contains something that cannot be replayed."""


class Commands(Protocol):
    """Runs the shell lines of a scenario, in a real or an emulated shell."""

    async def run(self, line: str) -> tuple[int, str]:
        """Runs one line; exit code and output."""
        ...


class Nodes(Protocol):
    """Controls the hollow nodes of a cluster."""

    def start(self, name: str) -> None:
        """Starts a node that was killed, or adds a new one."""

    def kill(self, name: str) -> None:
        """Powers a node off."""


def namespace_of(scenario: Object) -> str:
    """The namespace in which a scenario's commands work. It exists before the first step."""
    return f"t-{scenario['name']}"


class StepRecorder:
    """One run of a scenario, which starts now. Its fake nodes use `client`. `server` is the cluster's version."""

    def __init__(
        self, scenario: Object, observer: Observer, client: Client, commands: Commands, nodes: Nodes, server: str
    ) -> None:
        self._scenario = scenario
        self._namespaces = {namespace_of(scenario), *(scenario.get("namespaces") or ())}
        self._observer = observer
        self._client = client
        self._commands = commands
        self._nodes = nodes
        self._clock = observer.sim.clock
        self._origin_ns = self._clock.now_ns()
        self._tasks = Tasks("fake-nodes")  # Also the commands in the background.
        self._fake_nodes: dict[str, FakeNode] = {}
        self._out = io.BytesIO()
        meta = {"scenario": scenario, "server": server, "start": self._clock.micro_timestamp()}
        self._writer = RecordingWriter(self._out, observer.sim.trace, meta)

    async def record(self) -> list[Object]:
        """Returns the lines of the recording."""
        for change in self._observer.initial():
            self._record(msgspec.structs.replace(change, time_ns=self._origin_ns))
        self._observer.listen(self._record)
        async with self._tasks:
            for number, step in enumerate(self._scenario["steps"]):
                await self._wait_until(step["at"])
                self._writer.line(self._now_ns(), {"step": step, "n": number})
                with because(f"step {number}"):
                    await self._take(number, step)
            await self._wait_until(self._scenario["until"])
            self._writer.line(self._now_ns(), {"end": True})
            return list(decode_lines(self._out.getvalue().splitlines()))

    async def _wait_until(self, seconds: float) -> None:
        await asyncio.sleep(max(0.0, seconds - self._now_ns() / 1e9))
        self._observer.flush()

    async def _take(self, number: int, step: dict[str, Any]) -> None:
        try:
            if "kill_node" in step:
                self._nodes.kill(step["kill_node"])
            elif "start_node" in step:
                self._nodes.start(step["start_node"])
            elif "fake_node" in step:
                await self._add_fake_node(step["fake_node"])
            elif "kubelet" in step:
                self._obey(step["kubelet"])
            elif "run" in step and step.get("bg"):
                self._tasks.spawn(self._run(number, step["run"]), "background")
                return
            elif "run" in step:
                await self._run(number, step["run"])
                return
            else:
                raise TimelineError(f"unknown kind of step: {', '.join(sorted(step.keys() - {'at'}))}")
            self._ended(number, 0, "")
        except (TimelineError, UnknownTargetError, ApiError) as error:
            self._ended(number, FAILED, str(error), unplayed=True)

    async def _run(self, number: int, line: str) -> None:
        try:
            code, output = await self._commands.run(line)
        except KubectlError as error:
            self._ended(number, FAILED, str(error))
        except ShellError as error:
            self._ended(number, FAILED, str(error), unplayed=True)
        else:
            self._ended(number, code, output)

    def _ended(self, number: int, code: int, output: str, *, unplayed: bool = False) -> None:
        """Notes how a step ended. One that could not be played is no reason to leave out the rest."""
        self._observer.flush()
        line = {"n": number, "exit": code, "output": output}
        self._writer.line(self._now_ns(), {**line, "unplayed": True} if unplayed else line)

    def _obey(self, kubelet: dict[str, Any]) -> None:
        node = self._fake_nodes.get(kubelet["node"])
        if node is None:
            raise TimelineError(f"there is no fake node {kubelet['node']}")
        node.rules = [dict(rule) for rule in kubelet["rules"]]

    async def _add_fake_node(self, name: str) -> None:
        node = self._fake_nodes[name] = FakeNode(self._client, self._clock, name, self._tasks)
        self._observer.listen(node.heard)
        await node.register()

    def _record(self, change: Change) -> None:
        """What the recorder of the real cluster kept: the namespace, all nodes, their events and leases."""
        space = change.new.namespace
        kept = space in self._namespaces or space == "kube-node-lease" or change.resource is NODES
        kept = kept or (change.kind == "Namespace" and change.new.name in self._namespaces)
        about = (change.object.get("involvedObject") or {}).get("kind")
        kept = kept or (change.kind == "Event" and space == "default" and about == "Node")
        kept = kept and (change.kind, change.new.name) != ("ConfigMap", "kube-root-ca.crt")
        if kept:
            self._writer.change(msgspec.structs.replace(change, time_ns=change.time_ns - self._origin_ns))

    def _now_ns(self) -> int:
        return self._clock.now_ns() - self._origin_ns
