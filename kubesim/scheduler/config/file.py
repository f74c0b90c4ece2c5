"""Reads a KubeSchedulerConfiguration v1, the file of `kube-scheduler --config`, unchanged.

Fields about the process (addresses, profiling, the connection) are checked and have no effect here. Everything
that is wrong is reported together, with the path of each field, before anything starts.
Upstream: pkg/scheduler/apis/config/types.go and validation/validation.go.
"""

from __future__ import annotations

import inspect
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import yaml

from kubesim.api import go_yaml
from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.files import read_file
from kubesim.api.views.core_affinity import TopologySpreadConstraint
from kubesim.scheduler.config.checks import (
    Check,
    ConfigurationError,
    Problems,
    added_affinity,
    balanced_resources,
    duration,
    flag,
    integer,
    join,
    label_names,
    no_shape,
    qualified_name_problems,
    resource_groups,
    strategy,
)
from kubesim.scheduler.config.configuration import Profile, SchedulerConfiguration
from kubesim.scheduler.config.plugins import ChosenPlugins, PluginFinder, choose_plugins
from kubesim.scheduler.extenders.config import ExtenderConfig
from kubesim.scheduler.plugins.registry import Registration
from kubesim.scheduler.pod_info import DEFAULT_SCHEDULER_NAME, is_extended

API_VERSION = "kubescheduler.config.k8s.io/v1"
KIND = "KubeSchedulerConfiguration"
FIELDS = (
    "apiVersion", "kind", "parallelism", "leaderElection", "clientConnection", "enableProfiling",
    "enableContentionProfiling", "percentageOfNodesToScore", "podInitialBackoffSeconds", "podMaxBackoffSeconds",
    "profiles", "extenders", "delayCacheUntilActive",
)  # fmt: skip
PROFILE_FIELDS = ("schedulerName", "percentageOfNodesToScore", "plugins", "pluginConfig")


def read_configuration(path: Path, consent: Consent = TRUSTED) -> SchedulerConfiguration:
    """Reads a configuration file and imports the Python that it names; ConfigurationError if it is invalid."""
    consent.check_read(path)
    try:
        text = read_file(path).decode()
    except OSError as error:
        raise ConfigurationError([f"{path} cannot be read: {error.strerror or error}"]) from None
    except UnicodeDecodeError as error:
        raise ConfigurationError([f"{path} cannot be read: {error}"]) from None
    try:
        document = go_yaml.load(text, go_yaml.StrictLoader)
    except (yaml.YAMLError, ValueError) as error:
        raise ConfigurationError([f"{path} is no YAML: {' '.join(str(error).split())}"]) from None
    try:
        return parse_configuration(document, path.parent, consent=consent)
    except ConfigurationError as error:
        raise ConfigurationError([f"{path}: {problem}" for problem in error.problems]) from None


def parse_configuration(
    document: Any, folder: Path = Path(), classes: Sequence[Any] = (), consent: Consent = TRUSTED
) -> SchedulerConfiguration:
    """The configuration; `folder` is where the paths of plugins of one's own begin, `classes` are known by name."""
    if not isinstance(document, dict):
        raise ConfigurationError([f"a {KIND} is an object with apiVersion {API_VERSION}"])
    if (document.get("apiVersion"), document.get("kind")) != (API_VERSION, KIND):
        said = f"{document.get('apiVersion', '')}, Kind={document.get('kind', '')}"
        raise ConfigurationError([f"no kind {KIND} of {API_VERSION}, but {said}"])
    problems = Problems()
    configuration = _read(problems, document, PluginFinder(folder, classes, consent))
    if problems.found:
        raise ConfigurationError(problems.found)
    return configuration


def _read(problems: Problems, document: Mapping[str, Any], finder: PluginFinder) -> SchedulerConfiguration:
    problems.unknown_fields("", document, FIELDS)
    positive = "should be an integer value greater than zero"
    problems.integer("parallelism", document.get("parallelism"), 16, least=1, why=positive)
    first = problems.integer(
        "podInitialBackoffSeconds", document.get("podInitialBackoffSeconds"), 1, least=1, why="must be greater than 0"
    )
    most = problems.integer("podMaxBackoffSeconds", document.get("podMaxBackoffSeconds"), max(10, first))
    if most < first:
        problems.invalid("podMaxBackoffSeconds", most, "must be greater than or equal to PodInitialBackoffSeconds")
    ignored = ignored_resources(problems, document.get("extenders"))
    election = problems.mapping("leaderElection", document.get("leaderElection"))
    return SchedulerConfiguration(
        profiles=_read_profiles(problems, document, finder, ignored),
        percentage_of_nodes_to_score=_percentage(problems, "", document),
        pod_initial_backoff_seconds=first,
        pod_max_backoff_seconds=most,
        leader_elect=problems.flag("leaderElection.leaderElect", election.get("leaderElect"), default=True),
        extenders=read_extenders(problems, document.get("extenders"), finder),
    )


def _percentage(problems: Problems, path: str, given: Mapping[str, Any]) -> int:
    here = join(path, "percentageOfNodesToScore")
    return problems.integer(here, given.get("percentageOfNodesToScore"), 0, least=0, most=100)


def _read_profiles(
    problems: Problems, document: Mapping[str, Any], finder: PluginFinder, ignored: tuple[str, ...]
) -> tuple[Profile, ...]:
    given = problems.items("profiles", document.get("profiles"))
    if not given and not ignored:
        return (Profile(),)
    given = given or [{}]
    profiles: list[Profile] = []
    sorters: list[tuple[str, ...]] = []
    for number, each in enumerate(given):
        path = f"profiles[{number}]"
        read = problems.mapping(path, each, PROFILE_FIELDS)
        default = DEFAULT_SCHEDULER_NAME if len(given) == 1 else ""
        name = problems.text(join(path, "schedulerName"), read.get("schedulerName"), default)
        if not name:
            problems.required(join(path, "schedulerName"))
        elif any(profile.scheduler_name == name for profile in profiles):
            problems.found.append(f'{join(path, "schedulerName")}: Duplicate value: "{name}"')
        given_here = read.get("percentageOfNodesToScore") is not None
        percentage = _percentage(problems, path, read) if given_here else None
        chosen = choose_plugins(problems, join(path, "plugins"), read.get("plugins"), finder)
        keywords = _read_plugin_config(problems, join(path, "pluginConfig"), read.get("pluginConfig"), chosen)
        if ignored:
            fit = keywords.setdefault("NodeResourcesFit", {})
            fit["ignored_resources"] = (*fit.get("ignored_resources", ()), *ignored)
        profiles.append(Profile(name, _registrations(chosen, keywords), chosen.points, percentage))
        sorters.append(chosen.points["queueSort"])
        if sorters[0] != sorters[-1]:
            why = "has to match for all profiles"
            problems.invalid(join(path, "plugins.queueSort"), list(sorters[-1]), why)
    return tuple(profiles)


def _registrations(chosen: ChosenPlugins, keywords: Mapping[str, Mapping[str, Any]]) -> tuple[Registration, ...]:
    return tuple(
        Registration(name, partial(make, **keywords[name]) if keywords.get(name) else make, chosen.weights.get(name, 1))
        for name, make in chosen.makers.items()
    )


def _read_plugin_config(problems: Problems, path: str, given: Any, chosen: ChosenPlugins) -> dict[str, dict[str, Any]]:
    keywords: dict[str, dict[str, Any]] = {}
    for number, each in enumerate(problems.items(path, given)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, ("name", "args"))
        name = problems.text(join(here, "name"), item.get("name"))
        if not name:
            problems.required(join(here, "name"))
        elif name in keywords:
            problems.found.append(f'{here}: Duplicate value: "{name}"')
        elif name not in chosen.makers:
            keywords[name] = {}  # The plugin is disabled, so its arguments are not used.
        else:
            keywords[name] = read_arguments(problems, join(here, "args"), name, item.get("args"), chosen.makers[name])
    return keywords


# The arguments of plugins, as `pluginConfig` gives them: checked, and turned into what the plugins' classes take.
#
# An argument becomes the keyword of that name: `bindTimeoutSeconds` is `bind_timeout_seconds`. A plugin of the user's
# own takes the arguments that its class has keywords for. Upstream: pkg/scheduler/apis/config/types_pluginargs.go and
# validation/validation_pluginargs.go.

ACTIONS = ("DoNotSchedule", "ScheduleAnyway")
POLICIES = ("Honor", "Ignore")
CONSTRAINT_FIELDS = (
    "maxSkew", "topologyKey", "whenUnsatisfiable", "labelSelector", "minDomains", "nodeAffinityPolicy",
    "nodeTaintsPolicy", "matchLabelKeys",
)  # fmt: skip


def defaulting(problems: Problems, path: str, value: Any) -> str:
    """`defaultingType`: the system's default constraints, or the listed ones."""
    read = problems.text(path, value, "System")
    if read not in ("System", "List"):
        problems.unsupported(path, read, ("System", "List"))
    return read


def constraints(problems: Problems, path: str, value: Any) -> tuple[TopologySpreadConstraint, ...]:
    """Default topologySpreadConstraints: without a selector, which is made from Services and owners."""
    seen: set[tuple[str, str]] = set()
    found = []
    for number, each in enumerate(problems.items(path, value)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, CONSTRAINT_FIELDS)
        skew = problems.integer(join(here, "maxSkew"), item.get("maxSkew"), 0)
        if skew <= 0:
            problems.invalid(join(here, "maxSkew"), skew, "not in valid range (0, inf)")
        key = _topology_key(problems, join(here, "topologyKey"), item.get("topologyKey"))
        action = problems.text(join(here, "whenUnsatisfiable"), item.get("whenUnsatisfiable"))
        if not action:
            problems.required(join(here, "whenUnsatisfiable"), "can not be empty")
        elif action not in ACTIONS:
            problems.unsupported(join(here, "whenUnsatisfiable"), action, ACTIONS)
        if item.get("labelSelector") is not None:
            why = "constraint must not define a selector, as they deduced for each pod"
            problems.forbidden(join(here, "labelSelector"), why)
        if (key, action) in seen:
            problems.found.append(f'{here}: Duplicate value: "{{{key}, {action}}}"')
        seen.add((key, action))
        domains = problems.integer(join(here, "minDomains"), item.get("minDomains"), 1, least=1)
        affinity, taints = (_policy(problems, here, item, name) for name in ("nodeAffinityPolicy", "nodeTaintsPolicy"))
        found.append(TopologySpreadConstraint(
            max_skew=skew, topology_key=key, when_unsatisfiable=action, min_domains=domains,
            node_affinity_policy=affinity, node_taints_policy=taints,
        ))  # fmt: skip
    return tuple(found)


def _policy(problems: Problems, path: str, item: Mapping[str, Any], name: str) -> str:
    policy = problems.text(join(path, name), item.get(name))
    if policy and policy not in POLICIES:
        problems.unsupported(join(path, name), policy, POLICIES)
    return policy


def _topology_key(problems: Problems, path: str, value: Any) -> str:
    key = problems.text(path, value)
    if not key:
        problems.required(path, "can not be empty")
        return key
    for why in qualified_name_problems(key):
        problems.invalid(path, key, why)
    return key


# Plugin → argument → how it is read.
ARGUMENTS: dict[str, dict[str, Check]] = {
    "DefaultPreemption": {
        "minCandidateNodesPercentage": integer(0, 100, "not in valid range [0, 100]"),
        "minCandidateNodesAbsolute": integer(0, None, "not in valid range [0, inf)"),
    },
    "InterPodAffinity": {
        "hardPodAffinityWeight": integer(0, 100, "not in valid range [0, 100]"),
        "ignorePreferredTermsOfExistingPods": flag,
    },
    "NodeAffinity": {"addedAffinity": added_affinity},
    "NodeResourcesFit": {
        "ignoredResources": label_names,
        "ignoredResourceGroups": resource_groups,
        "scoringStrategy": strategy,
    },
    "NodeResourcesBalancedAllocation": {"resources": balanced_resources},
    "PodTopologySpread": {"defaultConstraints": constraints, "defaultingType": defaulting},
    "VolumeBinding": {
        "bindTimeoutSeconds": integer(0, None, "invalid BindTimeoutSeconds, should not be a negative value"),
        "shape": no_shape,
    },
    "DynamicResources": {"filterTimeout": duration, "bindingTimeout": duration},
}
WITHOUT_EFFECT = ("shape", "filterTimeout", "bindingTimeout")  # Refused; or of claims for devices, of which none are.


def read_arguments(problems: Problems, path: str, plugin: str, given: Any, make: Any) -> dict[str, Any]:
    """The keywords for `make`, the plugin's class. A plugin of the user's own gets its arguments as they are."""
    known = ARGUMENTS.get(plugin)
    if known is None:
        read = problems.mapping(path, given)
        return _accepted(
            problems, path, plugin, {k: v for k, v in read.items() if k not in ("apiVersion", "kind")}, make
        )
    read = problems.mapping(path, given, ("apiVersion", "kind", *known))
    if read.get("kind") not in (None, f"{plugin}Args"):
        problems.invalid(join(path, "kind"), read["kind"], f'must be "{plugin}Args"')
    values = {
        name: check(problems, join(path, name), read[name])
        for name, check in known.items()
        if read.get(name) is not None
    }
    _check_together(problems, path, values)
    return {snake_case(name): value for name, value in values.items() if name not in WITHOUT_EFFECT}


def _check_together(problems: Problems, path: str, values: Mapping[str, Any]) -> None:
    """Checks arguments that depend on each other."""
    if values.get("minCandidateNodesPercentage") == 0 and values.get("minCandidateNodesAbsolute") == 0:
        for name, other in (("Percentage", "Absolute"), ("Absolute", "Percentage")):
            why = f"cannot be zero at the same time as minCandidateNodes{other}"
            problems.invalid(join(path, f"minCandidateNodes{name}"), 0, why)
    if values.get("defaultConstraints") and values.get("defaultingType", "System") == "System":
        problems.invalid(join(path, "defaultingType"), "System", "when .defaultConstraints are not empty")
    if values.get("filterTimeout", 0) < 0:
        problems.invalid(join(path, "filterTimeout"), values["filterTimeout"], "must be zero or positive")
    if values.get("bindingTimeout", 1) < 1:
        problems.invalid(join(path, "bindingTimeout"), values["bindingTimeout"], "must be at least 1 second")


def _accepted(problems: Problems, path: str, plugin: str, values: Mapping[str, Any], make: Any) -> dict[str, Any]:
    parameters = inspect.signature(make).parameters
    keywords = {}
    for name, value in values.items():
        keyword = snake_case(name)
        if keyword in parameters:
            keywords[keyword] = value
        else:
            problems.invalid(join(path, name), value, f"the plugin {plugin} does not take this argument")
    return keywords


def snake_case(name: str) -> str:
    """`bindTimeoutSeconds` → `bind_timeout_seconds`."""
    return "".join(f"_{letter.lower()}" if letter.isupper() else letter for letter in name)


# Reads `extenders` of a KubeSchedulerConfiguration.
#
# Upstream: `Extender` in pkg/scheduler/apis/config/types.go, `validateExtenders` in validation/validation.go.

EXTENDER_FIELDS = (
    "urlPrefix", "filterVerb", "preemptVerb", "prioritizeVerb", "weight", "bindVerb", "enableHTTPS", "tlsConfig",
    "httpTimeout", "nodeCacheCapable", "managedResources", "ignorable",
)  # fmt: skip
TLS_FIELDS = ("insecure", "serverName", "certFile", "keyFile", "caFile", "certData", "keyData", "caData")
HTTP = ("http://", "https://")


def read_extenders(problems: Problems, given: Any, finder: PluginFinder) -> tuple[ExtenderConfig, ...]:
    """All of them, in the order in which they are asked."""
    found: list[ExtenderConfig] = []
    seen: list[str] = []
    for number, each in enumerate(problems.items("extenders", given)):
        path = f"extenders[{number}]"
        read = problems.mapping(path, each, EXTENDER_FIELDS)
        managed = _managed(problems, join(path, "managedResources"), read.get("managedResources"), seen)
        found.append(_extender(problems, path, read, managed, finder))
    binders = sum(bool(each.bind_verb) for each in found)
    if binders > 1:
        why = f"found {binders} extenders implementing bind"
        problems.invalid("extenders", why, "only one extender can implement bind")
    return tuple(found)


def ignored_resources(problems: Problems, given: Any) -> tuple[str, ...]:
    """The resources with `ignoredByScheduler`: NodeResourcesFit does not count them."""
    listed = [one for each in problems.items("extenders", given) if isinstance(each, dict)
              for one in each.get("managedResources") or () if isinstance(one, dict)]  # fmt: skip
    return tuple(str(one.get("name")) for one in listed if one.get("ignoredByScheduler") is True)


def _extender(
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
    if not prefix:
        problems.required(join(path, "urlPrefix"))
    elif not prefix.startswith(HTTP):
        call = finder.find_callable(problems, join(path, "urlPrefix"), prefix)
    seconds = 0.0
    if read.get("httpTimeout") is not None:
        seconds = duration(problems, join(path, "httpTimeout"), read["httpTimeout"])
    tls = problems.mapping(join(path, "tlsConfig"), read.get("tlsConfig"), TLS_FIELDS)
    return ExtenderConfig(
        prefix, text("filterVerb"), text("prioritizeVerb"), text("preemptVerb"), text("bindVerb"), weight,
        flag("enableHTTPS"), dict(tls), seconds or 5.0, flag("nodeCacheCapable"), managed, flag("ignorable"), call,
    )  # fmt: skip


def _managed(problems: Problems, path: str, given: Any, seen: list[str]) -> tuple[str, ...]:
    names = []
    for number, each in enumerate(problems.items(path, given)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, ("name", "ignoredByScheduler"))
        name = problems.text(join(here, "name"), item.get("name"))
        problems.flag(join(here, "ignoredByScheduler"), item.get("ignoredByScheduler"), default=False)
        wrong = qualified_name_problems(name)
        for why in wrong:
            problems.invalid(join(here, "name"), name, why)
        if not wrong and not is_extended(name):
            problems.invalid(join(here, "name"), name, "is an invalid extended resource name")
        if name in seen:
            problems.invalid(join(here, "name"), name, "duplicate extender managed resource name")
        seen.append(name)
        names.append(name)
    return tuple(names)
