"""Translates the fields of a ContainerBehavior, as the manual gives them, to the fields of `Behaviour`.

A scenario has only the former. The annotation `kubesim.dev/behavior` accepts both.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kubesim.api.durations import parse_duration
from kubesim.api.quantity import milli, value
from kubesim.containers.behaviour import DESCRIBED_CPU_MILLI

# By documented name: the name in `Behaviour` or in one of its parts, and the conversion of the value.
Translations = Mapping[str, tuple[str, Callable[[Any], Any]]]


def _unchanged(given: Any) -> Any:
    return given


def _each(translations: Translations) -> Callable[[Any], Any]:
    return lambda items: [_translate(each, translations) for each in items] if isinstance(items, list) else items


AFTER: Translations = {"after": ("afterSeconds", parse_duration)}
RESOURCES: Translations = {"cpu": ("cpuMilli", milli), "memory": ("memoryBytes", value)}
FIELDS: Translations = {
    **RESOURCES,
    "answerTime": ("answerSeconds", parse_duration),
    "disk": ("diskBytes", value),
    "diskGrowth": ("diskBytesPerSecond", value),
    "fails": ("failures", _unchanged),
    "forks": ("processesPerSecond", _unchanged),
    "healthyFor": ("liveForSeconds", parse_duration),
    "http": (
        "http",
        _each({**AFTER, "until": ("untilSeconds", parse_duration), "delay": ("delaySeconds", parse_duration)}),
    ),
    "leak": ("leakBytesPerSecond", value),
    "log": (
        "log",
        _each({**AFTER, "every": ("everySeconds", parse_duration), "stderr": ("stream", lambda on: 2 if on else 1)}),
    ),
    "needs": ("dependsOn", _each({"patience": ("patienceSeconds", parse_duration)})),
    "readyAfter": ("readyAfterSeconds", parse_duration),
    "readyFor": ("readyForSeconds", parse_duration),
    "requestCpu": ("requestCpuMilliseconds", lambda time: 1000 * parse_duration(time)),
    "requestLeak": ("requestLeakBytes", value),
    "runsFor": ("runSeconds", parse_duration),
    "startDelay": ("startSeconds", parse_duration),
    "startJitter": ("startJitterSeconds", parse_duration),
    "stopTime": ("stopSeconds", parse_duration),
    "usage": ("usage", _each({**AFTER, **RESOURCES})),
}


def translate_fields(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Renames the documented fields and converts their values; raises ValueError if one is invalid."""
    found: dict[str, Any] = _translate(dict(fields), FIELDS)
    if found.pop("ignoresSigterm", False):
        found["stopSeconds"] = None
    for point in found["usage"] if isinstance(found.get("usage"), list) else ():
        if isinstance(point, dict):
            point.setdefault("cpuMilli", DESCRIBED_CPU_MILLI)
    return found


def _translate(fields: Any, translations: Translations) -> Any:
    if not isinstance(fields, dict):
        return fields  # msgspec reports the wrong type.
    found = {}
    for name, given in fields.items():
        target, convert = translations.get(name, (name, _unchanged))
        if target != name and target in fields:
            raise ValueError(f'"{name}" and "{target}" are the same field; keep only "{name}"')
        try:
            found[target] = None if given is None else convert(given)
        except (ValueError, TypeError, AttributeError) as error:
            raise ValueError(f"{name}: {error}") from None
    return found
