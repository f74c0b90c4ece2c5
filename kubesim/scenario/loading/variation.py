"""Decides which of a lesson's texts still hold after `--set` has changed it.

Written stops and expectations describe one run. See docs/adr/0055-a-changed-lesson-gets-automatic-stops.md.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kubesim.scenario.loading.overrides import Override
from kubesim.scenario.spec.parameters import Parameter, is_same
from kubesim.scenario.spec.schema import Scenario

TEXTS_OF_A_STEP = frozenset({"say", "ask", "stops", "figure", "open", "hide"})
AFTER_LAST_STEP_SECONDS = 60


class Variation(NamedTuple):
    """How a run differs from the one that the scenario's author describes."""

    changes: tuple[str, ...] = ()  # As they were given to `--set`.
    keeps_stops: bool = True
    keeps_introduction: bool = True
    is_changed_lesson: bool = False  # Then an unmet expectation reads as a difference from the lesson.
    may_differ: bool = False  # Then such a difference does not fail the run.


def variation_of(
    overrides: Sequence[Override], declared: Mapping[str, Parameter], spec: Any, *, is_for_defaults: bool
) -> Variation:
    """Compares the overrides with the defaults. `spec` is the file's, with the defaults of its parameters."""
    latest = {each.path: each for each in overrides}.values()
    fields = [each for each in latest if not each.parameter and _affects_run(each.path)]
    fields = [each for each in fields if not is_same(_field(spec, each.path), each.value)]
    parameters = [each for each in latest if each.parameter]
    parameters = [each for each in parameters if not is_same(declared[each.parameter].default, each.value)]
    has_stops = all(
        _has_stops_for(declared[each.parameter], each.value, is_for_defaults=is_for_defaults) for each in parameters
    )
    changes = tuple(each.text for each in (*parameters, *fields))
    paths = {each.path for each in latest}  # A list that is replaced as a whole is the user's, not the lesson's.
    is_changed_lesson = is_for_defaults and bool(changes) and ("expect",) not in paths
    keeps_stops = ("steps",) in paths or (has_stops and not (is_for_defaults and fields))
    return Variation(
        changes=changes,
        keeps_stops=keeps_stops,
        keeps_introduction=keeps_stops and not (is_for_defaults and changes),
        is_changed_lesson=is_changed_lesson,
        may_differ=is_changed_lesson and bool(parameters),
    )


def _affects_run(path: Sequence[str]) -> bool:
    """The seed does not count, because lessons are tested with other seeds."""
    if path[0] == "steps":
        return TEXTS_OF_A_STEP.isdisjoint(path[2:3])
    return path[0] in ("cluster", "parameters", "traffic", "until")


def _field(data: Any, path: Sequence[str]) -> Any:
    for name in path:
        if isinstance(data, list):
            data = {str(index): item for index, item in enumerate(data)}
        data = data.get(name) if isinstance(data, dict) else None
    return data


def _has_stops_for(parameter: Parameter, value: Any, *, is_for_defaults: bool) -> bool:
    if parameter.stops_for is None:
        return not is_for_defaults
    return any(is_same(each, value) for each in parameter.stops_for)


def with_time_for_steps(scenario: Scenario) -> Scenario:
    """Extends a run whose last step a parameter has moved beyond its end."""
    last = max((step.at or 0 for step in scenario.spec.steps), default=0)
    if last < scenario.spec.until:
        return scenario
    spec = scenario.spec.model_copy(update={"until": last + AFTER_LAST_STEP_SECONDS})
    return scenario.model_copy(update={"spec": spec})


def with_true_texts(scenario: Scenario, variation: Variation) -> Scenario:
    """Replaces the texts that may be false with one line that names the changes."""
    if variation.keeps_introduction:
        return scenario
    notice = "This run has " + " and ".join(f"`{each}`" for each in variation.changes)
    changes: dict[str, Any] = {"about": f"{notice}."}
    if not variation.keeps_stops:
        steps = [step.model_copy(update={"say": "", "ask": [], "stops": None}) for step in scenario.spec.steps]
        notice += ", so automatic explanations replace the lesson's text."
        steps[0] = steps[0].model_copy(update={"say": notice})
        changes = {"about": "", "steps": steps}
    return scenario.model_copy(update={"spec": scenario.spec.model_copy(update=changes)})
