"""Declared parameters: their allowed values, and their substitution in manifests."""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Self

from pydantic import Field, model_validator

from kubesim.api import json_codec
from kubesim.api.durations import parse_duration
from kubesim.scenario.spec.model import Model

CASE = "case"  # The parameter that selects a case of an experiment.
PLACEHOLDER = re.compile(r"\$\{(\w+)\}")
MILLICORES = re.compile(r"\d+[05]0m|50m")  # A usual CPU amount, but an unusual number of minutes.
# `replicas: 3  # kubesim: ${replicas}` replaces a value, and `# kubesim: paused: ${paused}` adds a field.
KEY_OR_DASH = r"""[ -]*(?P<quote>["']?)\w[\w./-]*(?P=quote): | *- """
COMMENT = re.compile(rf"^(?:(?P<key>{KEY_OR_DASH}).*?|(?P<indent> *))# kubesim: (?P<text>.*)$", re.MULTILINE)


class Parameter(Model):
    """A setting that `--set NAME=VALUE` changes. It has either `values`, or `min` and `max`."""

    title: str = Field(min_length=1, description="What it changes, in a few words.")
    default: Any = Field(description="One of the allowed values.")
    values: list[Any] | dict[str, Any] = Field(
        default=[], description="The allowed values, or a map from the names that `--set` takes to values."
    )
    min: int | str | None = Field(None, description="The lowest value: a whole number or a duration, not a CPU amount.")
    max: int | str | None = Field(None, description="The highest value.")
    stops_for: list[Any] | None = Field(
        None,
        description="The other values for which the written stops are true; the rest get automatic stops. "
        "Default: all values, but none in the library or with `writtenForDefaults`.",
    )

    @model_validator(mode="after")
    def _is_consistent(self) -> Self:
        bounds = [bound for bound in (self.min, self.max) if bound is not None]
        if len(bounds) != (0 if self.values else 2):
            raise ValueError("a parameter needs either values, or min and max")
        if bounds and not all(isinstance(bound, int) for bound in bounds) and None in map(_seconds, bounds):
            raise ValueError("min and max must be whole numbers or durations; list other values in values")
        for value in (self.default, *(self.stops_for or ())):
            self.choose(value)
        return self

    @property
    def initial(self) -> str:
        """Its default, as `--set` takes it."""
        return as_text(self.choose(self.default))

    @property
    def allowed(self) -> str:
        """Describes the allowed values."""
        if self.values:
            return f"one of {', '.join(map(as_text, self.values))}"
        kind = "a whole number" if isinstance(self.min, int) and isinstance(self.max, int) else "a duration"
        return f"{kind} from {self.min} to {self.max}"

    def advice_for(self, rejected: Any) -> str:
        """Explains the rejection of a value if the range seems to be meant for CPU amounts; otherwise returns ""."""
        is_for_cpu = not self.values and any(MILLICORES.fullmatch(str(each)) for each in (self.min, self.max, rejected))
        return "; with min and max, m means minutes, so CPU amounts must be listed in values" if is_for_cpu else ""

    def choose(self, given: Any) -> Any:
        """Returns an allowed value as the scenario writes it, such as `2m` for `120s`. Raises ValueError otherwise."""
        for each in self.values:
            if is_same(each, given):
                return each
        if self.values or not self._is_in_range(given):
            raise ValueError(f"{as_text(given)} is not {self.allowed}{self.advice_for(given)}")
        needs_unit = isinstance(self.max, str) and str(given)[-1].isdigit()
        return f"{given}s" if needs_unit else given

    def _is_in_range(self, given: Any) -> bool:
        if isinstance(self.min, int) and isinstance(self.max, int):
            return type(given) is int and self.min <= given <= self.max
        seconds = _seconds(given)
        return seconds is not None and parse_duration(self.min) <= seconds <= parse_duration(self.max)

    def value_of(self, given: Any) -> Any:
        """The value that replaces `${NAME}`."""
        chosen = self.choose(given)
        return self.values[chosen] if isinstance(self.values, dict) and self.values else chosen


def is_declaration(value: Any) -> bool:
    """Whether an entry of `parameters` declares a parameter. In the short form, the entry is just a value."""
    keys = value.keys() & {"title", "default", "values", "min", "max"} if isinstance(value, dict) else set()
    return len(keys) > 1 and bool(keys & {"title", "default"})


def is_same(written: Any, given: Any) -> bool:
    """Whether a given value is the written one. A duration may be given in another unit."""
    if as_text(written) == as_text(given):
        return True
    is_duration = isinstance(written, str) and written.endswith(("s", "m", "h", "d")) and _seconds(written) is not None
    return is_duration and _seconds(written) == _seconds(given)


def as_text(value: Any) -> str:
    """A value as YAML on one line. Text gets no quotes."""
    return value if isinstance(value, str) else json_codec.dumps(value, default=str).decode()


def expand_manifest(text: str, values: Mapping[str, Any], changed: set[str]) -> str:
    """Substitutes parameters in the text of a manifest. Other names are kept, because they may be for a shell.

    A comment applies only if one of its parameters is `changed`, so that an edit of the manifest takes effect.
    """
    if not values:
        return text

    def uncomment(line: re.Match[str]) -> str:
        if changed.isdisjoint(PLACEHOLDER.findall(line["text"])):
            return line[0]
        return (line["key"] or line["indent"]) + line["text"]

    text = COMMENT.sub(uncomment, text)
    return PLACEHOLDER.sub(lambda found: as_text(values.get(found[1], found[0])), text)


def _seconds(value: Any) -> float | None:
    with suppress(ValueError):
        return parse_duration(value)
    return None
