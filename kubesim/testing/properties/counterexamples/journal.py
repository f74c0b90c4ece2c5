"""Writes down a test's kubectl commands, installations, faults and registry changes as the steps of a scenario."""

import asyncio
import math
import re
import shlex
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from itertools import takewhile
from pathlib import PurePath
from typing import Any

from msgspec.structs import replace

from kubesim.api import json_codec, yaml_writer
from kubesim.api.masking import masked_command
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.client.observer import Change
from kubesim.cluster import SimCluster
from kubesim.history.narration.causes import is_command
from kubesim.history.recording.moments import FAULT
from kubesim.kubectl import Kubectl, KubectlError, ManifestError, Output, parse_command
from kubesim.kubectl.command import Command
from kubesim.kubectl.documents import step_manifests
from kubesim.kubectl.manifests import parse_manifests
from kubesim.kubectl.terminal import StepTerminal
from kubesim.scenario.running.traffic import Load
from kubesim.signatures import signature_of
from kubesim.sim import Host, Record, because
from kubesim.sim.loop import nanoseconds
from kubesim.testing.applications.searching.environment import APPLICATION_FILE, without_secret_values
from kubesim.testing.properties.counterexamples.naming import slug
from kubesim.testing.test_run.cluster import TestedCluster
from kubesim.testing.test_run.missing_awaits import track_awaits

MANIFESTS = "manifests"
YAML_SUFFIXES = (".yaml", ".yml")
PLAIN_NAME = re.compile(r"\w[\w. -]*")  # Neither kubectl nor a scenario gives these characters a meaning.
REGISTRY_ARGUMENTS = {
    "publish": (),
    "delete": (),
    "up": (),
    "down": ("how",),
    "slow": ("speed",),
    "limit": ("pulls", "window"),
    "private": ("username", "password"),
}
MAY_SKIP_READ = ("annotate", "label", "patch", "scale")  # A step sends fewer requests for these than a call does.
SCENARIO_NAMES = {"lag": "lateEvents", "latency_seconds": "latency", "one_way": "oneWay"}


class Journal:
    """Follows a booted cluster. `on_command` is called with each command before it runs."""

    def __init__(self, cluster: TestedCluster, on_command: Callable[[str], None]) -> None:
        self.steps: list[Object] = []
        self.files: dict[str, str] = {}  # The manifests, by their path in the scenario's directory.
        self.objects: list[Object] = []  # Those in the manifests that keep the values of Secrets.
        self.reads_first = False  # See `Kubectl`.
        self.has_traffic_before_addons = False
        self.first_nodes = cluster.nodes
        self.options: Object = {}  # The options of the cluster that an installation has changed.
        self._cluster = cluster
        self._on_command = on_command
        self._origin_ns = cluster.sim.clock.now_ns()
        self._last_action = self._moment()
        self._boot_revisions = [range(cluster.sim.decisions.revision + 1)]
        self._is_booting = False
        self._installation: Object | None = None  # During an installation: its latest step, which is empty at first.
        self._published_ns = -1
        cluster.observer.listen(self._on_change, needs_heartbeats=False)
        cluster.kubectl = track_awaits(JournalingKubectl(cluster.kubectl, self))
        cluster.sim.trace.subscribe(self._on_record)
        for verb in REGISTRY_ARGUMENTS:
            setattr(cluster.registries, verb, partial(self._change_registry, getattr(cluster.registries, verb)))

    @property
    def now(self) -> str:
        """The current time in the scenario."""
        return duration(self._cluster.sim.clock.now_ns() - self._origin_ns)

    def traffic_section(self, load: Load) -> Object:
        """A load of the test, whose times count from the boot, as the traffic of the scenario."""
        shift_ns = self._cluster.booted_ns - self._origin_ns
        times = {"at": load.traffic.at} | ({"until": max(load.until, load.traffic.at)} if load.until < math.inf else {})
        section = load.traffic.model_dump(mode="json", by_alias=True, exclude_defaults=True)
        return section | {name: duration(nanoseconds(seconds) + shift_ns) for name, seconds in times.items()}

    def has_other_writes(self) -> bool:
        """Whether the test's client has written anything outside a command."""
        origins = self._cluster.sim.trace.origins.items()
        own = (revision for revision, each in origins if each.by == "kubectl" and not any(map(is_command, each.causes)))
        return any(all(revision not in each for each in self._boot_revisions) for revision in own)

    @contextmanager
    def booting(self) -> Iterator[None]:
        """Surrounds the addons' part of an installation. A scenario has it in `cluster`, before its time begins."""
        sim = self._cluster.sim
        addons = list(self._cluster.enabled_addons)
        first_revision = sim.decisions.revision + 1
        first_step = len(self.steps)
        began_ns = sim.clock.now_ns()
        self._is_booting = True
        try:
            yield
        finally:
            self._is_booting = False
            self._boot_revisions.append(range(first_revision, sim.decisions.revision + 1))
            if any(each not in self._cluster.enabled_addons for each in addons):
                self.options["default_storage"] = False
            if enabled := [each for each in self._cluster.enabled_addons if each not in addons]:
                self.options["addons"] = [*self._cluster.addons, *enabled]
            self._origin_ns += sim.clock.now_ns() - began_ns
            self.has_traffic_before_addons |= bool(enabled and self._cluster.clients)
            for step in self.steps[first_step:]:  # The search for races ends and repeats its latencies in a wait.
                step["at"] = self.now

    @contextmanager
    def installing(self) -> Iterator[None]:
        """Surrounds the objects' part of an installation, which is saved as in a finding of `kubesim test app`."""
        self._installation = {}
        try:
            yield
        finally:
            self._installation = None

    @contextmanager
    def applying(self, manifest: Object, namespace: str) -> Iterator[None]:
        """Adds the step that applies an object in the block. An installation has one step for each instant."""
        if self._is_booting:
            yield
            return
        if (step := self._installation) is None:
            line = f"apply -f {self.add_manifests([manifest])}"
            with self.command(f"{line} -n {namespace}" if namespace else line):
                yield
            return
        saved = without_secret_values(manifest)
        if self.steps and self.steps[-1] is step and step["at"] == self.now:
            self.files[step["kubectl"].removeprefix("apply -f ")] += f"---\n{_as_yaml([saved])}"
            with self._running(step):
                yield
        else:
            with self.command(f"apply -f {self._add_file([saved], APPLICATION_FILE)}") as self._installation:
                yield

    def add_manifests(self, objects: Sequence[Object], source: str = "") -> str:
        """Returns the path of a file with these objects. It is named after their `source`, or else the first one."""
        self.objects += objects
        return self._add_file(objects, source)

    def _add_file(self, objects: Sequence[Object], source: str) -> str:
        text = _as_yaml(objects)
        original = PurePath(source)
        name = original.stem
        if not PLAIN_NAME.fullmatch(name):
            name = slug(f"{objects[0].get('kind')}-{field(objects[0], 'metadata.name')}".lower())
        suffix = original.suffix if original.suffix in YAML_SUFFIXES else ".yaml"
        taken = {path.casefold() for path in self.files}  # Some file systems ignore case.
        path = f"{MANIFESTS}/{name}{suffix}"
        version = 1
        while path.casefold() in taken and self.files.get(path) != text:
            version += 1
            path = f"{MANIFESTS}/{name}-{version}{suffix}"
        self.files[path] = text
        return path

    @contextmanager
    def command(self, line: str) -> Iterator[Object]:
        """Adds and yields the step of the command that runs in the block."""
        step = self._add_step(kubectl=line)
        self._on_command(line)
        with self._running(step):
            yield step

    @contextmanager
    def _running(self, step: Object) -> Iterator[None]:
        clock = self._cluster.sim.clock
        began_ns = clock.now_ns()
        later_steps = len(self.steps)
        try:
            with because(f"kubectl {masked_command(step['kubectl'])}"):
                yield
        except asyncio.CancelledError:
            step["interruptAfter"] = duration(max(clock.now_ns() - began_ns, 1))
            raise
        except Exception:
            step["mayFail"] = True
            raise
        finally:
            for later in takewhile(lambda each: "kubectl" not in each, self.steps[later_steps:]):
                if later["at"] != self.now:  # Such as the end of a latency, while `drain` waits.
                    later["meanwhile"] = True
            # `delete` waits for the end of the instant, and its step does not. So the next step must follow that.
            if self._published_ns < clock.now_ns():
                self._last_action = self._moment()

    def _on_change(self, change: Change) -> None:
        self._published_ns = change.time_ns

    def _moment(self) -> tuple[int, int]:
        """It changes when the test waits, even if only for the end of the instant."""
        return self._cluster.sim.clock.now_ns(), self._cluster.observer.published_revision

    def _add_step(self, **action: object) -> Object:
        sim = self._cluster.sim
        now_ns = sim.clock.now_ns()
        last_change = sim.trace.last_change
        if self._moment() != self._last_action and last_change is not None and last_change.time_ns == now_ns:
            self._origin_ns -= 1  # The test has waited for a write of this instant, so the step must follow it.
        self._last_action = self._moment()
        self.steps.append({"at": self.now, **action})
        return self.steps[-1]

    def _change_registry(self, method: Callable[..., object], *arguments: object, **named: object) -> object:
        verb = method.__name__
        values = signature_of(method).bind(*arguments, **named).args
        self._add_step(registry=dict(zip((verb, *REGISTRY_ARGUMENTS[verb]), values, strict=False)))
        return method(*arguments, **named)

    def _on_record(self, record: Record) -> None:
        if record.event != FAULT:
            return
        details = dict(record.fields)
        verb = details.pop("verb")
        name = details.pop("name")
        if verb == "restart":
            for target in self._stopped_parts(name):
                self._add_step(fault={"restart": target})
            return
        fault = {verb: [name, details.pop("target")] if "target" in details else name, **details}
        self._add_step(fault={SCENARIO_NAMES.get(key, key): each for key, each in fault.items() if each is not False})

    def _stopped_parts(self, name: str) -> list[str]:
        """A test's `restart` starts only what is stopped, whereas that of a step would reboot a running target."""
        if self._cluster.sim.network.is_down(name):
            return [name]
        target = self._cluster.faults.find(name)
        processes = target.processes.values() if isinstance(target, Host) else ()
        return [process.name for process in processes if not process.is_running]


class JournalingKubectl(Kubectl):
    """A kubectl that adds its commands to a journal."""

    def __init__(self, kubectl: Kubectl, journal: Journal) -> None:
        super().__init__(kubectl.client, kubectl.folder)
        self.around_commands = kubectl.around_commands
        self.journal = journal

    async def __call__(self, line: str, **options: Any) -> Output:
        """See `Kubectl`."""
        with suppress(KubectlError):
            self.journal.reads_first |= parse_command(line.strip().removeprefix("kubectl ")).verb.name in MAY_SKIP_READ
        with self.journal.command(self._as_step(line, options.get("stdin", ""))) as step:
            output = await super().__call__(line, **options)
            if output.code:
                step["mayFail"] = True
            return output

    async def run(self, line: str, tell: Callable[[str], object] | None = None, **options: Any) -> list[str]:
        """See `Kubectl.run`."""
        with self.journal.command(self._as_step(line)):
            return await super().run(line, tell, **options)

    async def apply(self, manifest: Object, namespace: str = "") -> str:
        """See `Kubectl.apply`."""
        with self.journal.applying(manifest, namespace):
            return await super().apply(manifest, namespace)

    def _as_step(self, line: str, stdin: str = "") -> str:
        """Replaces the files or the standard input of -f with a copy."""
        line = line.strip().removeprefix("kubectl ")
        try:
            command = parse_command(line)
            sources = {name: self._objects_in(name, command, stdin) for name in command.values("filename")}
        except KubectlError, ManifestError:
            return line  # The scenario will be invalid, so the recording is saved.
        if not sources or not all(sources.values()):
            return line
        paths = [self.journal.add_manifests(objects, name) for name, objects in sources.items()]
        files = [word for path in paths for word in ("-f", path)]
        others = {name: values for name, values in command.flags.items() if name not in ("filename", "recursive")}
        flags = [f"--{name}={value}" for name, values in others.items() for value in values]
        rest = ["--", *command.rest] if command.has_dashes else []
        return shlex.join([*command.words, *files, *flags, *rest])

    def _objects_in(self, name: str, command: Command, stdin: str) -> list[Object]:
        """Reads one of the command's arguments of -f."""
        if name == "-":
            return [each.object for each in parse_manifests(stdin)]
        with_one_file = replace(command, flags=command.flags | {"filename": (name,)})
        return [each.object for each in step_manifests(with_one_file, StepTerminal(self.folder, None))]


def journal_of(cluster: SimCluster) -> Journal | None:
    """Only the final run of a failing example has one."""
    return cluster.kubectl.journal if isinstance(cluster.kubectl, JournalingKubectl) else None


def _as_yaml(objects: Sequence[Object]) -> str:
    return yaml_writer.dump_all(json_codec.loads(json_codec.dumps(objects)))


def duration(time_ns: int) -> str:
    """`60s` or `0.25s`, without rounding."""
    seconds, fraction = divmod(time_ns, 10**9)
    return f"{seconds}.{fraction:09}".rstrip("0").rstrip(".") + "s"
