"""The test that `kubesim test operator` runs: the command's options as the arguments of a search."""

from collections.abc import Callable, Sequence
from functools import partial, reduce
from importlib.util import find_spec
from operator import or_
from pathlib import Path
from typing import Any

import msgspec

from kubesim.api.meta import with_fields
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.sim import Chance
from kubesim.testing import faults
from kubesim.testing.operators.custom_kind import CustomKind, custom_kinds, install_crd, objects_in
from kubesim.testing.operators.fault_search.life_cycle import STEP_SECONDS
from kubesim.testing.operators.fault_search.play import Make, OperatorTest
from kubesim.testing.operators.fault_search.roles import rules_in
from kubesim.testing.operators.fault_search.simulated import CLUSTER_OPTIONS, kind_named
from kubesim.testing.operators.hosting.commands import HOW_TO_ALLOW
from kubesim.testing.operators.hosting.executables import (
    executable,
    is_python,
    webhooks_of,
)
from kubesim.testing.operators.hosting.programs import Program, program
from kubesim.testing.test_run.errors import MistakeError

# The advice in messages names the arguments of `simulate`. These are the command's options for the same purpose.
OPTION_NAMES = {
    "set rests=True": "add --fail-on changes",
    "set keeps=[]": "add --fail-on leftovers",
    "set explore=faults.everything() | faults.detours()": "add --fail-on detours",
    "set explore=faults.everything() | faults.lost_answers()": "add --fail-on framework-bugs",
    "add its kind to `keeps`": "name its kind with --keep",
    "with executable(COMMAND)": "with --speed 20",
    "in `kinds`": "with --crd",
    "`webhooks`": "--webhooks",
    "`rules` expects": "--rbac expects",
    "`keeps` takes": "--keep takes",
    "`speed`": "--speed",
    "`webhook_port`": "--webhook-port",
    "`seconds` or `runs`": "--seconds or --runs",
    HOW_TO_ALLOW: "allow that exact text: kubesim test operator --allow-external TEXT …",
}
PREFIX_LENGTH_MAX = 58  # The API server cuts `generateName`, so that the name is a DNS label.
FAILING_FAMILIES: dict[str, Callable[[], faults.Exploration]] = {
    "detours": faults.detours,
    "framework-bugs": faults.lost_answers,
}


class OperatorCommand(msgspec.Struct, frozen=True, kw_only=True):
    """The options that define the test; see the command's help."""

    command: Sequence[str]
    crd: Sequence[Path]
    apply: Sequence[Path]
    rbac: Sequence[Path]
    webhooks: Sequence[Path] = ()
    webhook_port: int | None = None
    keep: Sequence[str]
    fail_on: Sequence[str]
    skip: Sequence[str]
    nodes: int
    without: Sequence[str] | None
    speed: float | None
    allow_external: Sequence[str] = ()

    def subject(self) -> OperatorTest:
        """Reads the files and checks the command."""
        if not self.crd and not self.apply:
            raise MistakeError("the operator needs work: name its CRD with --crd, or objects to create with --apply")
        kinds = [kind for path in self.crd for kind in kinds_in(path)]
        chance = Chance(0)
        steps = [[with_name(each, chance) for each in objects_in(path)] for path in self.apply]
        without = ["leader-election", *(self.without or ())]
        keeps = [kind_named(name, kinds) for name in self.keep]
        operator = self._operator()
        webhooks, kinds = webhooks_of(operator, self.webhooks, kinds, self.webhook_port)
        return OperatorTest(
            test=partial(apply_in_turn, steps),
            operator=operator,
            kinds=kinds,
            options={**CLUSTER_OPTIONS, "nodes": self.nodes, "without": without},
            rules=[rule for path in self.rbac for rule in rules_in(path)],
            keeps=keeps if keeps or "leftovers" in self.fail_on else None,
            rests=True if "changes" in self.fail_on else None,
            webhooks=webhooks,
            only_applies_files=True,
        )

    def exploration(self) -> faults.Exploration:
        """The fault families to try."""
        failing = [family() for name, family in FAILING_FAMILIES.items() if name in self.fail_on]
        chosen = reduce(or_, failing, faults.everything())
        names = sorted(set(chosen.families.values()))
        for name in self.skip:
            if name.replace("-", "_") not in names:
                raise MistakeError(f'there is no fault family "{name}"; --skip takes one of {", ".join(names)}')
            chosen -= getattr(faults, name.replace("-", "_"))()
        return chosen

    def _operator(self) -> Make:
        allowed = self.allow_external
        if not is_python(self.command):
            return executable(self.command, speed=self.speed, allow_external=allowed)
        if self.speed is not None:
            return executable(self.command, env={"PYTHONUNBUFFERED": "1"}, speed=self.speed, allow_external=allowed)
        if find_spec("time_machine") is None:
            raise MistakeError('a Python program needs the extra "testing": pip install ".[testing]" in the checkout')
        return WithoutTerminal(program(self.command, allow_external=allowed))


def with_name(sample: Object, chance: Chance) -> Object:
    """Generates the name of a sample with `generateName`, so that it and all names derived from it never vary."""
    metadata = sample.get("metadata") or {}
    prefix = metadata.get("generateName")
    if metadata.get("name") or not prefix or not isinstance(prefix, str):
        return sample
    return with_fields(
        sample, {"name": chance.generated_name(sample["kind"], "", prefix[:PREFIX_LENGTH_MAX])}, "metadata"
    )


def kinds_in(path: Path) -> list[CustomKind]:
    """The kinds that the CRDs in a file or a directory define."""
    definitions = [each for each in objects_in(path) if each["kind"] == "CustomResourceDefinition"]
    if not definitions:
        raise MistakeError(f"{path}: --crd expects a CustomResourceDefinition; give other objects with --apply")
    try:
        return custom_kinds(definitions)
    except LookupError, TypeError, AttributeError, StopIteration:
        raise MistakeError(f"{path}: a CRD needs spec.group, names, scope, and a version with storage: true") from None


async def apply_in_turn(steps: Sequence[Sequence[Object]], cluster: SimCluster) -> None:
    """Applies the objects of each file, and gives the operator time for them."""
    for objects in steps:
        for each in objects:
            await (install_crd(cluster, each) if each["kind"] == "CustomResourceDefinition" else cluster.apply(each))
        await cluster.run_for(STEP_SECONDS)


class WithoutTerminal:
    """A factory that sends a Python program's output only to the trace, from where a failure report takes it."""

    def __init__(self, make: Callable[..., Program]) -> None:
        self.__name__ = make.__name__
        self.notice: str = vars(make)["notice"]
        self._make = make

    def __call__(self, *arguments: Any) -> Program:
        """Creates the program."""
        made = self._make(*arguments)
        made.has_terminal = False
        return made


def with_option_names(text: str) -> str:
    """Rewrites a message of the search for the command line."""
    for argument, option in OPTION_NAMES.items():
        text = text.replace(argument, option)
    return text
