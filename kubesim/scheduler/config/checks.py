"""Validators for single configuration values. Each reports errors in kube-scheduler's wording and returns the value.

Upstream: pkg/scheduler/apis/config/validation/validation_pluginargs.go, k8s.io/apimachinery/pkg/labels and
k8s.io/component-helpers/scheduling/corev1/nodeaffinity.
"""

import re
from collections.abc import Callable, Mapping
from itertools import pairwise
from typing import Any

import msgspec

from kubesim.api.durations import parse_go_duration
from kubesim.api.validation.metadata import label_value, qualified_name
from kubesim.api.views import NodeAffinity
from kubesim.scheduler.config.problems import Problems, join
from kubesim.scheduler.plugins.resource_strategies import (
    CPU_AND_MEMORY,
    REQUESTED_TO_CAPACITY_RATIO,
    STRATEGIES,
    ScoringStrategy,
)

Check = Callable[[Problems, str, Any], Any]
OPERATORS = ("In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt")


def integer(least: int, most: int | None, why: str) -> Check:
    """Returns a validator for an integer in a range."""
    return lambda problems, path, value: problems.integer(path, value, least, least=least, most=most, why=why)


def flag(problems: Problems, path: str, value: Any) -> bool:
    """Reads a boolean."""
    return problems.flag(path, value, default=False)


def duration(problems: Problems, path: str, value: Any) -> float:
    """Reads a Go duration such as `1m30s`, and returns it in seconds."""
    try:
        return parse_go_duration(value if isinstance(value, str) else "")
    except ValueError:
        problems.invalid(path, value, 'must be a duration such as "1m30s"')
        return 0.0


def label_names(problems: Problems, path: str, value: Any) -> tuple[str, ...]:
    """Reads a list of qualified names."""
    read = [problems.text(f"{path}[{number}]", each) for number, each in enumerate(problems.items(path, value))]
    for number, name in enumerate(read):
        label_name(problems, f"{path}[{number}]", name)
    return tuple(read)


def resource_groups(problems: Problems, path: str, value: Any) -> tuple[str, ...]:
    """Reads a list of resource groups. A group is the part of a resource name before the `/`."""
    for number, each in enumerate(problems.items(path, value)):
        if isinstance(each, str) and "/" in each:
            problems.invalid(f"{path}[{number}]", each, "resource group name can't contain '/'")
    return label_names(problems, path, value)


def strategy(problems: Problems, path: str, value: Any) -> ScoringStrategy:
    """Reads the `scoringStrategy` of NodeResourcesFit."""
    read = problems.mapping(path, value, ("type", "resources", "requestedToCapacityRatio"))
    type_ = problems.text(join(path, "type"), read.get("type"))
    if type_ not in STRATEGIES:
        problems.unsupported(join(path, "type"), type_, STRATEGIES)
    weights = _weights(problems, join(path, "resources"), read.get("resources"))
    ratio_path = join(path, "requestedToCapacityRatio")
    points: tuple[tuple[int, int], ...] = ()
    if type_ == REQUESTED_TO_CAPACITY_RATIO:
        if read.get("requestedToCapacityRatio") is None:
            problems.required(ratio_path, f"must be specified when type is {type_}")
        else:
            ratio = problems.mapping(ratio_path, read["requestedToCapacityRatio"], ("shape",))
            points = shape(problems, join(ratio_path, "shape"), ratio.get("shape"))
    elif read.get("requestedToCapacityRatio") is not None:
        problems.forbidden(ratio_path, f"must be nil when type is not {REQUESTED_TO_CAPACITY_RATIO}")
    return ScoringStrategy(type_, weights or CPU_AND_MEMORY, points)


def balanced_resources(problems: Problems, path: str, value: Any) -> tuple[str, ...]:
    """Reads the `resources` of NodeResourcesBalancedAllocation."""
    names: list[str] = []
    for number, each in enumerate(problems.items(path, value)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, ("name", "weight"))
        name = problems.text(join(here, "name"), item.get("name"))
        if name in names:
            problems.found.append(f'{join(here, "name")}: Duplicate value: "{name}"')
        else:
            names.append(name)
        weight = problems.integer(join(here, "weight"), item.get("weight"), 1) or 1  # 0 means unset.
        if weight != 1:
            problems.invalid(join(here, "weight"), weight, "must be 1")
    return tuple(names) or tuple(name for name, _ in CPU_AND_MEMORY)


def shape(problems: Problems, path: str, value: Any) -> tuple[tuple[int, int], ...]:
    """Reads the points of a scoring function: increasing utilization from 0 to 100, each with a score from 0 to 10."""
    points: list[tuple[int, int]] = []
    for number, each in enumerate(problems.items(path, value)):
        point = problems.mapping(f"{path}[{number}]", each, ("utilization", "score"))
        here = join(f"{path}[{number}]", "utilization")
        utilization = problems.integer(here, point.get("utilization"), 0)
        score = problems.integer(join(f"{path}[{number}]", "score"), point.get("score"), 0)
        points.append((utilization, score))
    if not points:
        problems.required(path, "at least one point must be specified")
    for number, (before, after) in enumerate(pairwise(points), start=1):
        if before[0] >= after[0]:
            here = f"{path}[{number}].utilization"
            problems.invalid(here, after[0], "values must be sorted in increasing order")
            break
    for number, (utilization, score) in enumerate(points):
        if not 0 <= utilization <= 100:
            problems.invalid(f"{path}[{number}].utilization", utilization, "not in valid range [0, 100]")
        if not 0 <= score <= 10:
            problems.invalid(f"{path}[{number}].score", score, "not in valid range [0, 10]")
    return tuple(points)


def volume_shape(problems: Problems, path: str, value: Any) -> tuple[tuple[int, int], ...]:
    """Reads VolumeBinding's `shape`. An empty list selects the default."""
    return () if value == [] else shape(problems, path, value)


def added_affinity(problems: Problems, path: str, value: Any) -> NodeAffinity | None:
    """Reads `addedAffinity`: node affinity that applies to every Pod of the profile, in addition to its own."""
    hard = "requiredDuringSchedulingIgnoredDuringExecution"
    soft = "preferredDuringSchedulingIgnoredDuringExecution"
    read = problems.mapping(path, value, (hard, soft))
    before = len(problems.found)
    required = problems.mapping(join(path, hard), read.get(hard), ("nodeSelectorTerms",))
    terms_path = f"{join(path, hard)}.nodeSelectorTerms"
    for number, each in enumerate(problems.items(terms_path, required.get("nodeSelectorTerms"))):
        _check_term(problems, f"{terms_path}[{number}]", each)
    for number, each in enumerate(problems.items(join(path, soft), read.get(soft))):
        here = f"{join(path, soft)}[{number}]"
        term = problems.mapping(here, each, ("weight", "preference"))
        if problems.integer(join(here, "weight"), term.get("weight"), 0):
            _check_term(problems, here, term.get("preference"))  # Upstream also omits "preference" from the path.
    if len(problems.found) > before:
        return None
    try:
        return msgspec.convert(dict(read), NodeAffinity)
    except msgspec.ValidationError as error:
        problems.invalid(path, "…", str(error))
        return None


def _weights(problems: Problems, path: str, value: Any) -> tuple[tuple[str, int], ...]:
    found: list[tuple[str, int]] = []
    for number, each in enumerate(problems.items(path, value)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, ("name", "weight"))
        name = problems.text(join(here, "name"), item.get("name"))
        weight = problems.integer(join(here, "weight"), item.get("weight"), 1) or 1  # 0 means unset.
        if not 0 < weight <= 100:
            why = f"resource weight of {name} not in valid range (0, 100]"
            problems.invalid(join(here, "weight"), weight, why)
        found.append((name, weight))
    return tuple(found)


def _check_term(problems: Problems, path: str, value: Any) -> None:
    term = problems.mapping(path, value, ("matchExpressions", "matchFields"))
    here = join(path, "matchExpressions")
    for number, each in enumerate(problems.items(here, term.get("matchExpressions"))):
        _check_expression(problems, f"{here}[{number}]", each)
    here = join(path, "matchFields")
    for number, each in enumerate(problems.items(here, term.get("matchFields"))):
        at = f"{here}[{number}]"
        condition = problems.mapping(at, each, ("key", "operator", "values"))
        operator = problems.text(join(at, "operator"), condition.get("operator"))
        values = problems.items(join(at, "values"), condition.get("values"))
        if operator not in OPERATORS[:2]:
            problems.unsupported(join(at, "operator"), operator, OPERATORS[:2])
        elif len(values) != 1:
            problems.invalid(join(at, "values"), condition.get("values"), "must have one element")


def _check_expression(problems: Problems, path: str, value: Any) -> None:
    condition: Mapping[str, Any] = problems.mapping(path, value, ("key", "operator", "values"))
    operator = problems.text(join(path, "operator"), condition.get("operator"))
    if operator not in OPERATORS:
        problems.unsupported(join(path, "operator"), operator, OPERATORS)
        return
    key = problems.text(join(path, "key"), condition.get("key"))
    label_name(problems, join(path, "key"), key)
    here = join(path, "values")
    values = problems.items(here, condition.get("values"))
    if operator in ("In", "NotIn") and not values:
        problems.invalid(here, condition.get("values"), "for 'in', 'notin' operators, values set can't be empty")
    elif operator in ("Exists", "DoesNotExist") and values:
        problems.invalid(here, condition.get("values"), "values set must be empty for exists and does not exist")
    elif operator in ("Gt", "Lt"):
        if len(values) != 1:
            problems.invalid(here, condition.get("values"), "for 'Gt', 'Lt' operators, exactly one value is required")
        elif not re.fullmatch(r"[-+]?[0-9]+", str(values[0])):
            why = "for 'Gt', 'Lt' operators, the value must be an integer"
            problems.invalid(f"{here}[0]", str(values[0]), why)
    for number, each in enumerate(values):
        if errors := label_value(problems.text(f"{here}[{number}]", each)):
            problems.invalid(f"{here}[{number}][{key}]", each, "; ".join(errors))


def label_name(problems: Problems, path: str, name: str) -> None:
    """Checks a qualified name such as `example.com/gpu` or `cpu`."""
    for why in qualified_name(name):
        problems.invalid(path, name, why)
