"""The settings of an experiment, and their combinations."""

import re
from collections.abc import Collection, Mapping
from itertools import product
from typing import Any, Self

from pydantic import Field, model_validator

from kubesim.scenario.spec.parameters import Parameter, as_text, is_same

COMBINATIONS_MAX = 100
VALUES_MAX = 6
AMOUNT = re.compile(r"\d[\w.%]*")
WITH_UNIT = re.compile(r"([\d.]+)(ms|s|h|%)")


class Setting(Parameter):
    """A parameter of an experiment. The page offers its `values`; if they are numbers, `--set` also takes others."""

    field: str = Field("", description="The real field or flag, shown under the title.")
    unit: str = Field("", description="Shown after each value: `s`, `%`.")
    kubernetes_default: Any = Field(None, description="The value that the page marks as Kubernetes' default.")
    hidden: bool = Field(False, description="Show it only if a link or `--set` has changed it.")

    @model_validator(mode="after")
    def _has_choices(self) -> Self:
        if not 2 <= len(set(self.choices)) == len(self.values) <= VALUES_MAX:
            raise ValueError(f"a setting of an experiment needs 2 to {VALUES_MAX} different values")
        super().choose(self.default)
        if self.kubernetes_default is not None:
            super().choose(self.kubernetes_default)
        return self

    @property
    def choices(self) -> list[str]:
        """Its values, as `--set` takes them."""
        return [as_text(each) for each in self.values]

    def label(self, choice: str) -> str:
        """A value as the page shows it."""
        if found := WITH_UNIT.fullmatch(choice):
            return f"{found[1]} {found[2]}"
        return f"{choice} {self.unit}".strip()

    def choose(self, given: Any) -> Any:
        """Also accepts an amount that is not listed. The field or flag that gets it validates it."""
        are_amounts = isinstance(self.values, list) and all(map(AMOUNT.fullmatch, [*self.choices, as_text(given)]))
        if not are_amounts or any(is_same(each, given) for each in self.values):
            return super().choose(given)
        needs_unit = not isinstance(given, str) and any(each.endswith("s") for each in self.choices)
        return f"{given}s" if needs_unit else given


def settings_in(parameters: Mapping[str, Parameter]) -> dict[str, Setting]:
    """The parameters that the reader changes, which excludes the case."""
    return {name: each for name, each in parameters.items() if isinstance(each, Setting)}


def shown_settings(parameters: Mapping[str, Parameter], choices: Mapping[str, str]) -> dict[str, Setting]:
    """The settings that the reader sees with these values."""
    settings = settings_in(parameters)
    return {name: each for name, each in settings.items() if not each.hidden or choices[name] != each.initial}


def initial_settings(parameters: Mapping[str, Parameter]) -> tuple[str, ...]:
    """The values of `--set` for the combination with which the page opens."""
    return tuple(f"{name}={each.initial}" for name, each in settings_in(parameters).items())


def is_offered(settings: Collection[str], parameters: Mapping[str, Parameter]) -> bool:
    """Whether the reader can reach a combination on the page: each hidden setting has its initial value."""
    return all(f"{name}={each.initial}" in settings for name, each in settings_in(parameters).items() if each.hidden)


def combinations(parameters: Mapping[str, Parameter]) -> dict[str, tuple[str, ...]]:
    """The values of `--set` for each combination. Its key, such as `0-2`, has the index of each setting's value."""
    columns = [
        [(str(index), f"{name}={choice}") for index, choice in enumerate(setting.choices)]
        for name, setting in settings_in(parameters).items()
    ]
    return {"-".join(index for index, _ in row): tuple(text for _, text in row) for row in product(*columns)}
