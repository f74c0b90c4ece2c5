"""The scenario that builds the cluster and installs the application.

Every sequence of the search begins by running this scenario, and a finding is saved by adding steps to it. That is why
`kubesim run` replays a finding exactly.
"""

import math
import shlex
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager, suppress
from itertools import pairwise
from pathlib import Path

from msgspec.structs import replace

from kubesim.api.consent import is_inside
from kubesim.api.manifest import without
from kubesim.api.masking import COPY_ANNOTATIONS
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.cluster.default_storage import is_waiting_for_a_claim
from kubesim.flags.extra_config import ExtraConfig
from kubesim.history.scenario_writer import files_of, scenario_named, write_files
from kubesim.kubectl.manifests import ManifestError
from kubesim.scenario import Loaded, ScenarioError, load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.spec.defaults import settings_of
from kubesim.scenario.spec.origin import TEST_APP
from kubesim.sim import run
from kubesim.system.files import make_private_directory, write_private_files
from kubesim.testing.applications.installing.assumptions import BEHAVIOR, Installation, install, plan_installation
from kubesim.testing.applications.installing.nodes import ClusterShape, fit_nodes
from kubesim.testing.applications.installing.prerequisites import PLACEHOLDER
from kubesim.testing.applications.installing.webhooks import called_services
from kubesim.testing.applications.model.findings import Finding, FindingKind, Replay, describe_sequence
from kubesim.testing.applications.model.workloads import RESOURCES
from kubesim.testing.applications.searching.application import ApplicationError

APPLICATION_FILE = "application.yaml"
WEBHOOKS_FILE = "webhooks.yaml"
WEBHOOK_MARGIN_SECONDS = 30  # The probes of a scenario run at other times than those of the first installation.
INSTALL_SECONDS = 0.5
SHOWN = "The expectations describe the finding, so they are met for as long as the mistake exists."
REJECTED = "It shows the command that the API server rejects, and has no further expectations."
NOT_SHOWN = (
    "This scenario does not show the failure, so the application can appear to work: it applies hooks together with "
    "the other objects, has no NetworkPolicies, and sends no requests."
)
FILE_FLAGS = (
    "-f",
    "-k",
    "--filename",
    "--kustomize",
    "--from-file",
    "--from-env-file",
    "--patch-file",
    "--cert",
    "--key",
)


class Environment:
    """A cluster with the application. `cluster` is a shape or a scenario; `directory` is for temporary files.

    A new cluster fits all `releases`, so that they can be compared on the same nodes. By default, it fits `objects`.
    `strict_images` overrides the default, and the scenario's value.

    Raises ManifestError if an object is rejected or exceeds a limit, ApplicationError if only custom resources have
    Pods, and ScenarioError or NotReachedError if the scenario fails.
    """

    def __init__(
        self,
        objects: Sequence[Object],
        cluster: ClusterShape | Loaded,
        directory: Path,
        seed: int | None = None,
        releases: Sequence[Sequence[Object]] = (),
        *,
        strict_images: bool | None = None,
    ) -> None:
        self._source = cluster if isinstance(cluster, Loaded) else None
        self.flags = ExtraConfig(self._source.scenario.spec.cluster.extra_config if self._source else None)
        self._directory = directory
        self._install_seconds = 0.0 if self._source is None else self._source.scenario.spec.until
        self._webhook_seconds = self._install_seconds
        _check_testable(plan_installation(objects))
        about_nodes: list[str] = []
        if isinstance(cluster, Loaded):
            self._spec = _spec_of_scenario(cluster, has_application=bool(objects))
        else:
            nodes, about_nodes = fit_nodes(cluster, list(_installed(releases or [objects])))
            self._spec = {"cluster": {"behavior": BEHAVIOR, "defaultStorage": False, "nodes": nodes}}
        if seed is not None:
            self._spec["seed"] = seed
        if strict_images is not None:
            self._spec["cluster"]["strictImages"] = strict_images
        self.installation = Installation((), ())
        self._loaded = self._load()
        self.installation = run(lambda: self._install(objects))
        self.assumptions = [*about_nodes, *self.installation.assumptions]
        self._loaded = self._load()

    @asynccontextmanager
    async def started(self) -> AsyncIterator[ScenarioRun]:
        """A new cluster to which the application has just been applied."""
        scenario_run = ScenarioRun(self._loaded, lambda _: None)
        async with scenario_run.cluster:
            await scenario_run.play()
            yield scenario_run

    def add_addons(self, addons: Sequence[str]) -> None:
        """Enables further addons, such as those that an upgrade needs."""
        self.installation = replace(self.installation, addons=(*self.installation.addons, *addons))
        self._loaded = self._load()

    def save(self, finding: Finding, directory: Path) -> None:
        """Writes a finding as a scenario."""
        fix = finding.fix
        scope = SHOWN if finding.replay.shows_finding else " ".join((NOT_SHOWN, *finding.cause))
        if finding.kind is FindingKind.UPGRADE_REJECTED and finding.replay.shows_finding:
            scope = REJECTED
        paragraphs = [
            f"Found by `kubesim test app`. The sequence is: {describe_sequence(finding.sequence)}. {scope}",
            f"Change {fix.field} of {fix.object}. {fix.advice}",
        ]
        if finding.assumption:
            paragraphs.append(f"The downtime depends on an assumption. {finding.assumption}")
        self._write(directory, {"title": finding.summary, "about": "\n\n".join(paragraphs)}, finding.replay)

    async def _install(self, objects: Sequence[Object]) -> Installation:
        async with self.started() as scenario_run:
            if is_waiting_for_a_claim(scenario_run.cluster):  # `install` disables it, so the later runs must too.
                self._spec["cluster"]["defaultStorage"] = False
            installation = await install(scenario_run.cluster, objects)
            if any(map(called_services, installation.objects)):
                self._webhook_seconds = math.ceil(scenario_run.now) + WEBHOOK_MARGIN_SECONDS
            return installation

    def _load(self) -> Loaded:
        replay = Replay((), self._webhook_seconds + INSTALL_SECONDS)
        return load_scenario(self._write(self._directory / "installation", {"title": "Installation"}, replay))

    def _free_name(self, name: str) -> str:
        """A file name that the cluster's scenario does not use."""
        while self._source is not None and (self._source.folder / name).exists():
            name = f"tested-{name}"
        return name

    def _write(self, directory: Path, heading: Object, replay: Replay) -> Path:
        objects = list(map(without_secret_values, self.installation.objects))
        application_file = self._free_name(APPLICATION_FILE)
        manifests = {application_file: [obj for obj in objects if not called_services(obj)]}
        first: Object = {"say": "The application is installed.", "kubectl": f"apply -f {application_file}"}
        if not objects:
            manifests = {}
            first = {"say": "The cluster is ready."}
        steps = [(self._install_seconds, first)]
        if configurations := list(filter(called_services, objects)):
            webhooks_file = self._free_name(WEBHOOKS_FILE)
            manifests[webhooks_file] = configurations
            step = {"say": "Its webhooks are registered.", "kubectl": f"apply -f {webhooks_file}"}
            steps.append((self._webhook_seconds, step))
        timed = [{"at": format_time(at), **step} for at, step in (*steps, *replay.steps)]
        spec = {**heading, **self._spec, "until": format_time(replay.until)}
        spec["steps"] = [*self._spec.get("steps", ()), *timed]
        if addons := [*spec["cluster"].get("addons", ()), *self.installation.addons]:
            spec["cluster"] = {**spec["cluster"], "addons": list(dict.fromkeys(addons))}
        spec |= {name: list(items) for name, items in (("traffic", replay.traffic), ("expect", replay.expect)) if items}
        if self._source is not None:
            _copy_files(self._source, directory)
        scenario = scenario_named(directory.name, spec, TEST_APP)
        return write_files(files_of(scenario, {**manifests, **replay.files}), directory)


def format_time(seconds: float) -> str:
    """A time in a scenario: `72.5s`."""
    return f"{seconds:.3f}".rstrip("0").removesuffix(".") + "s"


def _check_testable(installation: Installation) -> None:
    workloads = (obj for obj in installation.objects if obj["kind"] in RESOURCES)
    if installation.untested and all(field(obj, "spec.replicas") == 0 for obj in workloads):
        subjects = ", ".join(each.subject for each in installation.untested)
        raise ApplicationError(
            f"there is nothing to test: only custom resources have Pods, and their controllers do not run: {subjects}"
        )


def _installed(releases: Sequence[Sequence[Object]]) -> Iterator[Sequence[Object]]:
    """The objects that each release installs. A release that exceeds a limit is never installed."""
    for release in releases:
        with suppress(ManifestError):
            yield plan_installation(release).objects


def _spec_of_scenario(source: Loaded, *, has_application: bool) -> Object:
    """An application gets disks instead of the default storage, whose shared volumes would hide its mistakes."""
    default_storage = not has_application and settings_of(source.scenario.spec).default_storage
    spec = source.document.object["spec"]
    cluster = {"defaultStorage": default_storage, **(spec.get("cluster") or {}), "behavior": BEHAVIOR}
    return {"seed": source.scenario.spec.seed, "cluster": cluster, "steps": spec["steps"]}


def without_secret_values(obj: Object) -> Object:
    """Findings are shared and uploaded, so they keep only the keys of a Secret. No program reads the values."""
    if obj["kind"] != "Secret":
        return obj
    keys = [*(obj.get("data") or ()), *(obj.get("stringData") or ())]
    values = {key: "{}" if key.startswith(".docker") else PLACEHOLDER for key in keys}
    if field(obj, "metadata.annotations"):
        obj = with_fields(obj, dict.fromkeys(COPY_ANNOTATIONS), "metadata", "annotations")
    return {**without(obj, ("data",)), "stringData": values}


def _copy_files(source: Loaded, directory: Path) -> None:
    """Copies the files that a scenario names. Its directory may contain much else, such as earlier findings."""
    for name in dict.fromkeys(_possible_paths(source)):
        path = source.folder / name
        if not name or Path(name).is_absolute() or not path.exists():
            continue
        if not is_inside(path, source.folder) or is_inside(directory, path):
            raise ScenarioError(f"{source.path} uses {name}; move these files into a subdirectory of the scenario")
        if path.is_dir():
            make_private_directory(directory / name)
        files = [each for each in (path, *path.rglob("*")) if each.is_file()]
        write_private_files(directory, {str(each.relative_to(source.folder)): each.read_bytes() for each in files})


def _possible_paths(source: Loaded) -> Iterator[str]:
    spec = source.scenario.spec
    for line in (line for step in spec.steps for line in step.kubectl):
        for before, word in pairwise(["", *shlex.split(line)]):
            if before.startswith(FILE_FLAGS) or word.startswith(FILE_FLAGS):
                yield from word.removeprefix("-f").removeprefix("-k").rpartition("=")[2].split(",")
    nodes = spec.cluster.nodes if isinstance(spec.cluster.nodes, list) else []
    for kubelet in (spec.cluster.kubelet, *(node.kubelet for node in nodes)):
        yield from kubelet.static_pods if kubelet is not None else ()
    if config := spec.cluster.scheduler_config:
        yield config
        yield from (str(Path(config).with_name(each.name)) for each in (source.folder / config).parent.glob("*.py"))
