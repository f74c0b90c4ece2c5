"""Resolves which plugins a profile runs at each extension point, and in which order.

`multiPoint` enables a plugin at every extension point that it implements, and starts with the default plugins. The list
of a single extension point can add plugins, change score weights, move plugins to the front, or disable `multiPoint`
plugins ("*" disables all).

A custom plugin is named by an entry point in the group `kubesim.scheduler_plugins`, by `package.module:Class`, or by
`path/to/file.py:Class` relative to the directory of the configuration file.

Upstream: `mergePlugins` in pkg/scheduler/apis/config/v1, and `expandMultiPointPlugins` in
pkg/scheduler/framework/runtime.
"""

import importlib
import importlib.util
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any

import msgspec

from kubesim.api.consent import RUNS_PYTHON, TRUSTED, Consent
from kubesim.scheduler.config.problems import Problems, join
from kubesim.scheduler.framework.interface import (
    BindPlugin,
    FilterPlugin,
    PermitPlugin,
    Plugin,
    PostBindPlugin,
    PostFilterPlugin,
    PreBindPlugin,
    PreEnqueuePlugin,
    PreFilterPlugin,
    PreScorePlugin,
    QueueSortPlugin,
    ReservePlugin,
    ScorePlugin,
)
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS

ENTRY_POINTS = "kubesim.scheduler_plugins"
MULTI_POINT = "multiPoint"
POINTS: dict[str, type] = {
    "preEnqueue": PreEnqueuePlugin, "queueSort": QueueSortPlugin, "preFilter": PreFilterPlugin,
    "filter": FilterPlugin, "postFilter": PostFilterPlugin, "preScore": PreScorePlugin, "score": ScorePlugin,
    "reserve": ReservePlugin, "permit": PermitPlugin, "preBind": PreBindPlugin, "bind": BindPlugin,
    "postBind": PostBindPlugin,
}  # fmt: skip
ALL = "*"
# Only used with a feature gate that is disabled.
POD_GROUP_POINTS = ("placementGenerate", "placementScore", "podGroupPostFilter")
# Upstream's plugins also run at these extension points. In kubesim they have no work there, so enabling has no effect.
WITHOUT_EFFECT = {
    "NodeName": ("preFilter",),
    "NodeUnschedulable": ("preFilter",),
    "TaintToleration": ("preFilter", "preScore"),
    "NodeResourcesFit": ("preFilter", "preScore"),
    "VolumeBinding": ("preScore",),
    "DynamicResources": ("filter", "reserve", "preBind"),
    "NodeDeclaredFeatures": (MULTI_POINT, "preFilter", "filter"),
}


class EnabledPlugin(msgspec.Struct, frozen=True):
    """One entry of an `enabled` list. A weight of 0 means unset."""

    name: str
    weight: int
    make: Any


class PluginSet(msgspec.Struct, frozen=True):
    """The enabled and disabled plugins of one extension point."""

    enabled: tuple[EnabledPlugin, ...] = ()
    disabled: frozenset[str] = frozenset()


class PluginFinder:
    """Loads plugins by their name in a configuration. Paths are relative to `directory`."""

    def __init__(self, directory: Path, classes: Sequence[type[Plugin]] = (), consent: Consent = TRUSTED) -> None:
        self._directory = directory
        self._consent = consent
        self._found: dict[str, Any] = {row.name: row.make for row in DEFAULT_PLUGINS}
        self._found |= {each.name: each for each in classes}
        self._files: dict[Path, ModuleType] = {}

    def name_of(self, reference: str) -> str:
        """The `name` of the plugin that was loaded as `file.py:Class`. Any other text is returned unchanged."""
        return getattr(self._found.get(reference), "name", reference)

    def find(self, problems: Problems, path: str, name: str) -> Any:
        """Returns the plugin's class. If it cannot be loaded, records a problem and returns None."""
        if name not in self._found:
            self._found[name] = self._load(problems, path, name)
        return self._found[name]

    def find_callable(self, problems: Problems, path: str, reference: str) -> Any:
        """Loads a callable such as `file.py:function`. If that fails, records a problem and returns None."""
        self._check_consent(reference)
        try:
            found = self._import_object(reference) if ":" in reference else None
        except Exception as error:
            problems.invalid(path, reference, f"the extender cannot be loaded: {error}")
            return None
        if not callable(found):
            problems.invalid(path, reference, "must be a URL, or a reference to a callable such as file.py:function")
            return None
        return found

    def _check_consent(self, name: str) -> None:
        """Asks for consent to run Python code. An entry point needs none: the user has installed its package."""
        if ":" in name:
            self._consent.ask(RUNS_PYTHON, name)

    def _load(self, problems: Problems, path: str, name: str) -> Any:
        self._check_consent(name)
        try:
            found = self._import_object(name) if ":" in name else _from_entry_point(name)
        except Exception as error:
            problems.invalid(path, name, f"the plugin cannot be loaded: {error}")
            return None
        if found is None:
            problems.invalid(path, name, "there is no plugin of that name")
        elif not (isinstance(found, type) and issubclass(found, Plugin)):
            problems.invalid(
                path, name, "is not a plugin: it must subclass a plugin class of kubesim.scheduler.framework.interface"
            )
            return None
        elif not hasattr(found, "name"):
            problems.invalid(path, name, 'the plugin has no name: set `name = "…"` in its class')
            return None
        elif missing := sorted(getattr(found, "__abstractmethods__", ())):
            problems.invalid(path, name, f"the plugin does not implement {', '.join(missing)}")
            return None
        return found

    def _import_object(self, reference: str) -> Any:
        module_name, _, attribute = reference.rpartition(":")
        if not module_name.endswith(".py"):
            return getattr(importlib.import_module(module_name), attribute)
        file = self._directory / module_name
        if file not in self._files:
            self._files[file] = _import_file(file)
        return getattr(self._files[file], attribute)


def _import_file(file: Path) -> ModuleType:
    spec = importlib.util.spec_from_file_location(f"kubesim_plugin_{file.stem}", file)
    assert spec is not None, "a name that ends in .py has a loader"
    assert spec.loader is not None, "a name that ends in .py has a loader"
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module  # `dataclasses` looks up a class's module there.
    spec.loader.exec_module(module)
    return module


def _from_entry_point(name: str) -> Any:
    from importlib.metadata import entry_points  # Slow to import, and few configurations name such a plugin.

    for entry in entry_points(group=ENTRY_POINTS):
        if entry.name == name:
            return entry.load()
    return None


class ChosenPlugins(msgspec.Struct, frozen=True):
    """The plugins of a profile: class and weight by name, and the names at each extension point."""

    makers: dict[str, Callable[..., Any]]
    weights: dict[str, int]
    points: dict[str, tuple[str, ...]]


def choose_plugins(problems: Problems, path: str, given: Any, finder: PluginFinder) -> ChosenPlugins:
    """Resolves `profiles[].plugins` to the enabled plugins."""
    read = problems.mapping(path, given, (*POINTS, *POD_GROUP_POINTS, MULTI_POINT))
    sets = {point: _read_set(problems, join(path, point), read.get(point), finder) for point in (MULTI_POINT, *POINTS)}
    multi = _merge_defaults(sets[MULTI_POINT])
    makers: dict[str, Any] = {}
    weights: dict[str, int] = {}
    points: dict[str, tuple[str, ...]] = {}
    for point, kind in POINTS.items():
        chosen = _at_point(kind, sets[point], multi)
        points[point] = tuple(each.name for each in chosen)
        for each in chosen:
            known = makers.get(each.name, each.make)  # One instance serves all points, so a subclass replaces its base.
            if issubclass(each.make, known):
                makers[each.name] = each.make
            elif not issubclass(known, each.make):
                problems.invalid(join(path, point), each.name, "two plugins have this name")
            if point == "score":
                weights[each.name] = each.weight or 1
    for point, what in (("queueSort", "queue sort"), ("bind", "bind")):
        if not points[point] or (point == "queueSort" and len(points[point]) > 1):
            count = "exactly one" if point == "queueSort" else "at least one"
            problems.invalid(join(path, point), list(points[point]), f"{count} {what} plugin is needed")
    order = [*(each.name for each in multi), *makers]  # Plugins are ordered as in `multiPoint`.
    return ChosenPlugins({name: makers[name] for name in dict.fromkeys(order) if name in makers}, weights, points)


def _read_set(problems: Problems, path: str, given: Any, finder: PluginFinder) -> PluginSet:
    read = problems.mapping(path, given, ("enabled", "disabled"))
    point = path.rpartition(".")[2]
    enabled: list[EnabledPlugin] = []
    for number, each in enumerate(problems.items(join(path, "enabled"), read.get("enabled"))):
        here = f"{path}.enabled[{number}]"
        item = problems.mapping(here, each, ("name", "weight"))
        name = problems.text(join(here, "name"), item.get("name"))
        weight = problems.integer(join(here, "weight"), item.get("weight"), 0, least=0, why="must not be negative")
        if not name:
            problems.required(join(here, "name"))
            continue
        if point in WITHOUT_EFFECT.get(name, ()):
            continue
        make = finder.find(problems, join(here, "name"), name)
        if make is None:
            continue
        if any(known.name == make.name for known in enabled):
            problems.found.append(f'{join(here, "name")}: Duplicate value: "{make.name}"')
        elif point != MULTI_POINT and not issubclass(make, POINTS[point]):
            problems.invalid(join(here, "name"), name, f"plugin does not extend {point}")
        else:
            enabled.append(EnabledPlugin(make.name, weight, make))
    disabled = []
    for number, each in enumerate(problems.items(join(path, "disabled"), read.get("disabled"))):
        item = problems.mapping(f"{path}.disabled[{number}]", each, ("name", "weight"))
        disabled.append(problems.text(f"{path}.disabled[{number}].name", item.get("name")))
    return PluginSet(tuple(enabled), frozenset(map(finder.name_of, disabled)))


def _merge_defaults(given: PluginSet) -> list[EnabledPlugin]:
    """The default plugins that are not disabled, with overridden weights, followed by the added plugins."""
    again = {each.name: each for each in given.enabled}
    kept: list[EnabledPlugin] = []  # An overridden default plugin keeps its position.
    if ALL not in given.disabled:
        left = [row for row in DEFAULT_PLUGINS if row.name not in given.disabled]
        kept = [again.pop(row.name, EnabledPlugin(row.name, row.weight, row.make)) for row in left]
    return [*kept, *again.values()]


def _at_point(kind: type, given: PluginSet, multi: Sequence[EnabledPlugin]) -> list[EnabledPlugin]:
    """The plugins of one extension point: overridden `multiPoint` plugins, the other ones, then additions."""
    if ALL in given.disabled:
        return list(given.enabled)
    inherited = {each.name: each for each in multi if issubclass(each.make, kind) and each.name not in given.disabled}
    overridden = [each for each in given.enabled if each.name in inherited]
    added = [each for each in given.enabled if each.name not in inherited]
    for each in overridden:
        del inherited[each.name]
    return [*overridden, *inherited.values(), *added]
