"""Reads and validates the `extenders` of a KubeSchedulerConfiguration.

Upstream: `Extender` in pkg/scheduler/apis/config/types.go, and `validateExtenders` in validation/validation.go.
"""

from typing import Any

from kubesim.api.validation.metadata import qualified_name
from kubesim.scheduler.config.checks import duration
from kubesim.scheduler.config.plugins import PluginFinder
from kubesim.scheduler.config.problems import Problems, join
from kubesim.scheduler.extenders.config import ExtenderConfig
from kubesim.scheduler.pod_info import is_extended

EXTENDER_FIELDS = (
    "urlPrefix", "filterVerb", "preemptVerb", "prioritizeVerb", "weight", "bindVerb", "enableHTTPS", "tlsConfig",
    "httpTimeout", "nodeCacheCapable", "managedResources", "ignorable",
)  # fmt: skip
TLS_STRINGS = ("serverName", "certFile", "keyFile", "caFile", "certData", "keyData", "caData")
HTTP = ("http://", "https://")


def read_extenders(problems: Problems, given: Any, finder: PluginFinder) -> tuple[ExtenderConfig, ...]:
    """Reads the extenders."""
    found: list[ExtenderConfig] = []
    seen: list[str] = []
    for number, each in enumerate(problems.items("extenders", given)):
        path = f"extenders[{number}]"
        read = problems.mapping(path, each, EXTENDER_FIELDS)
        managed = _read_managed_resources(problems, join(path, "managedResources"), read.get("managedResources"), seen)
        found.append(_read_extender(problems, path, read, managed, finder))
    binders = sum(bool(each.bind_verb) for each in found)
    if binders > 1:
        why = f"found {binders} extenders implementing bind"
        problems.invalid("extenders", why, "only one extender can implement bind")
    return tuple(found)


def ignored_resources(given: Any) -> tuple[str, ...]:
    """The resources with `ignoredByScheduler`: NodeResourcesFit does not count them."""
    problems = Problems()  # Discarded, because `read_extenders` reports the same problems.
    listed = [
        one
        for each in problems.items("extenders", given)
        if isinstance(each, dict)
        for one in problems.items("managedResources", each.get("managedResources"))
        if isinstance(one, dict)
    ]
    return tuple(str(one.get("name")) for one in listed if one.get("ignoredByScheduler") is True)


def _read_extender(
    problems: Problems, path: str, read: Any, managed: tuple[str, ...], finder: PluginFinder
) -> ExtenderConfig:
    def text(name: str) -> str:
        return problems.text(join(path, name), read.get(name))

    def flag(name: str) -> bool:
        return problems.flag(join(path, name), read.get(name), default=False)

    prefix = text("urlPrefix")
    weight = problems.integer(join(path, "weight"), read.get("weight"), 0)
    if text("prioritizeVerb") and weight <= 0:
        problems.invalid(join(path, "weight"), weight, "must have a positive weight applied to it")
    call = None
    if not prefix and any(read.get(name) for name in EXTENDER_FIELDS if name.endswith("Verb")):
        problems.required(join(path, "urlPrefix"))
    elif prefix and not prefix.startswith(HTTP):
        call = finder.find_callable(problems, join(path, "urlPrefix"), prefix)
    seconds = 0.0
    if read.get("httpTimeout") is not None:
        seconds = duration(problems, join(path, "httpTimeout"), read["httpTimeout"])
    tls = problems.mapping(join(path, "tlsConfig"), read.get("tlsConfig"), ("insecure", *TLS_STRINGS))
    problems.flag(join(path, "tlsConfig.insecure"), tls.get("insecure"), default=False)
    for name in TLS_STRINGS:
        problems.text(join(path, f"tlsConfig.{name}"), tls.get(name))
    return ExtenderConfig(
        prefix,
        text("filterVerb"),
        text("prioritizeVerb"),
        text("preemptVerb"),
        text("bindVerb"),
        weight,
        flag("enableHTTPS"),
        dict(tls),
        seconds or 5.0,
        flag("nodeCacheCapable"),
        managed,
        flag("ignorable"),
        call,
    )


def _read_managed_resources(problems: Problems, path: str, given: Any, seen: list[str]) -> tuple[str, ...]:
    names = []
    for number, each in enumerate(problems.items(path, given)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, ("name", "ignoredByScheduler"))
        name = problems.text(join(here, "name"), item.get("name"))
        problems.flag(join(here, "ignoredByScheduler"), item.get("ignoredByScheduler"), default=False)
        wrong = qualified_name(name)
        for why in wrong:
            problems.invalid(join(here, "name"), name, why)
        if not wrong and not is_extended(name):
            problems.invalid(join(here, "name"), name, "is an invalid extended resource name")
        if name in seen:
            problems.invalid(join(here, "name"), name, "duplicate extender managed resource name")
        seen.append(name)
        names.append(name)
    return tuple(names)
