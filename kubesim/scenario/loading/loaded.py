"""A scenario that has been loaded and validated."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple

from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.stored import Object
from kubesim.api.yaml_nodes import lenient_syntax
from kubesim.kubectl import KubectlError, Manifest, ManifestError, parse_command
from kubesim.kubectl.documents import step_manifests
from kubesim.kubectl.terminal import StepTerminal
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.variation import Variation
from kubesim.scenario.spec.levels import NEEDS_STEPS
from kubesim.scenario.spec.parameters import CASE, Parameter, expand_manifest
from kubesim.scenario.spec.schema import Scenario

if TYPE_CHECKING:
    from kubesim.scenario.experiment.schema import Experiment


class Loaded(NamedTuple):
    """A valid scenario, the file that it came from, and the lines of its parts."""

    scenario: Scenario
    path: Path
    document: Manifest
    consent: Consent = TRUSTED
    parameters: Mapping[str, Parameter] = MappingProxyType({})  # The declared ones.
    values: Mapping[str, Any] = MappingProxyType({})  # Of these parameters in this run; in a drill, of all.
    variation: Variation = Variation()
    overrides: tuple[str, ...] = ()  # The values of `--set`.
    choices: Mapping[str, str] = MappingProxyType({})  # The parameters' values in this run, as `--set` takes them.
    experiment: Experiment | None = None

    @property
    def case(self) -> str:
        """The case of an experiment that this run is; "" if it has none."""
        return str(self.values[CASE]) if self.experiment and self.experiment.cases else ""

    @property
    def folder(self) -> Path:
        """The directory that contains its manifests."""
        return self.path.parent

    @property
    def has_steps(self) -> bool:
        """False for a drill whose levels are all functions."""
        levels = self.scenario.spec.levels
        return not levels or not all(level.function for level in levels)

    def with_steps(self) -> Loaded:
        """Returns itself. Raises ScenarioError if it has no steps to run."""
        if not self.has_steps:
            raise ScenarioError(NEEDS_STEPS.format(self.scenario.metadata.name))
        return self

    def locate(self, *path: str | int) -> str:
        """`FILE, line N` of a field."""
        return f"{self.document.source}, line {self.document.line_at(map(str, path))}"

    def expand(self, manifest: str) -> str:
        """Substitutes the parameters in the text of a manifest."""
        unchanged = {name for name, each in self.parameters.items() if self.values[name] == each.value_of(each.default)}
        return expand_manifest(manifest, self.values, self.values.keys() - unchanged)

    def applied_objects(self) -> list[Object]:
        """The objects in the manifests of all steps. It ignores the errors that `check_command` reports."""
        terminal = StepTerminal(self.folder, None, self.consent, self.expand)
        manifests: list[Manifest] = []
        for line in (line for step in self.scenario.spec.steps for line in step.kubectl):
            with suppress(KubectlError, ManifestError), lenient_syntax(lambda _: None):
                manifests += step_manifests(parse_command(line), terminal)
        return [each.object for each in manifests]
