"""Reads a KubeSchedulerConfiguration v1: the same file that `kube-scheduler --config` takes.

Fields that configure the process (parallelism, profiling, the client connection) are accepted but have no effect. All
errors are reported together, each with its field path, before the scheduler starts.

Upstream: pkg/scheduler/apis/config/types.go and validation/validation.go.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import yaml

from kubesim.api import go_yaml
from kubesim.api.consent import TRUSTED, Consent
from kubesim.api.durations import go_duration
from kubesim.api.files import read_file
from kubesim.flags.configuration import LeaderElectionConfiguration
from kubesim.scheduler.config.checks import duration
from kubesim.scheduler.config.configuration import LEASE_NAME, LEASE_NAMESPACE, Profile, SchedulerConfiguration
from kubesim.scheduler.config.extenders import (
    ignored_resources,
    read_extenders,
)
from kubesim.scheduler.config.plugin_args import ARGUMENTS, read_arguments
from kubesim.scheduler.config.plugins import ChosenPlugins, PluginFinder, choose_plugins
from kubesim.scheduler.config.problems import ConfigurationError, Problems, join
from kubesim.scheduler.plugins.registry import Registration
from kubesim.scheduler.pod_info import DEFAULT_SCHEDULER_NAME
from kubesim.signatures import signature_of

API_VERSION = "kubescheduler.config.k8s.io/v1"
KIND = "KubeSchedulerConfiguration"
FIELDS = (
    "apiVersion", "kind", "parallelism", "leaderElection", "clientConnection", "enableProfiling",
    "enableContentionProfiling", "percentageOfNodesToScore", "podInitialBackoffSeconds", "podMaxBackoffSeconds",
    "profiles", "extenders", "delayCacheUntilActive",
)  # fmt: skip
CONNECTION_FIELDS = ("kubeconfig", "acceptContentTypes", "contentType", "qps", "burst")
ELECTION_FIELDS = (
    "leaderElect", "leaseDuration", "renewDeadline", "retryPeriod", "resourceLock", "resourceName", "resourceNamespace",
)  # fmt: skip
PROFILE_FIELDS = ("schedulerName", "percentageOfNodesToScore", "plugins", "pluginConfig")


def read_configuration(path: Path, consent: Consent = TRUSTED) -> SchedulerConfiguration:
    """Reads a configuration file and imports its custom plugins. Raises ConfigurationError if it is invalid."""
    consent.check_read(path)
    try:
        text = read_file(path).decode()
    except OSError as error:
        raise ConfigurationError([f"{path} cannot be read: {error.strerror or error}"]) from None
    except UnicodeDecodeError as error:
        raise ConfigurationError([f"{path} cannot be read: {error}"]) from None
    try:
        document = next(go_yaml.load_all(text, go_yaml.StrictLoader), None)  # Later documents are ignored.
    except (yaml.YAMLError, ValueError) as error:
        raise ConfigurationError([f"{path} is not valid YAML: {' '.join(str(error).split())}"]) from None
    try:
        return parse_configuration(document, path.parent, consent=consent)
    except ConfigurationError as error:
        raise ConfigurationError([f"{path}: {problem}" for problem in error.problems]) from None


def parse_configuration(
    document: Any, folder: Path = Path(), classes: Sequence[Any] = (), consent: Consent = TRUSTED
) -> SchedulerConfiguration:
    """Parses a configuration. Plugin paths are relative to `folder`; `classes` are additional plugins."""
    if not isinstance(document, dict):
        raise ConfigurationError([f"a {KIND} is an object with apiVersion {API_VERSION}"])
    if (document.get("apiVersion"), document.get("kind")) != (API_VERSION, KIND):
        found = f"{document.get('apiVersion', '')}, Kind={document.get('kind', '')}"
        raise ConfigurationError([f"expected {API_VERSION}, Kind={KIND}, but found {found}"])
    problems = Problems()
    configuration = _read(problems, document, PluginFinder(folder, classes, consent))
    if problems.found:
        raise ConfigurationError(problems.found)
    return configuration


def _read(problems: Problems, document: Mapping[str, Any], finder: PluginFinder) -> SchedulerConfiguration:
    problems.unknown_fields("", document, FIELDS)
    _check_process_fields(problems, document)
    first = problems.integer(
        "podInitialBackoffSeconds", document.get("podInitialBackoffSeconds"), 1, least=1, why="must be greater than 0"
    )
    most = problems.integer("podMaxBackoffSeconds", document.get("podMaxBackoffSeconds"), 10)
    if most < first:
        problems.invalid("podMaxBackoffSeconds", most, "must be greater than or equal to PodInitialBackoffSeconds")
    ignored = ignored_resources(document.get("extenders"))
    election = problems.mapping("leaderElection", document.get("leaderElection"), ELECTION_FIELDS)
    elects = problems.flag("leaderElection.leaderElect", election.get("leaderElect"), default=True)
    namespace = problems.text("leaderElection.resourceNamespace", election.get("resourceNamespace"))
    return SchedulerConfiguration(
        profiles=_read_profiles(problems, document, finder, ignored),
        percentage_of_nodes_to_score=_percentage(problems, "", document),
        pod_initial_backoff_seconds=first,
        pod_max_backoff_seconds=most,
        leader_elect=elects,
        election=_read_election(problems, election) if elects else LeaderElectionConfiguration(),
        lease_namespace=namespace or LEASE_NAMESPACE,
        lease_name=problems.text("leaderElection.resourceName", election.get("resourceName")) or LEASE_NAME,
        extenders=read_extenders(problems, document.get("extenders"), finder),
    )


def _check_process_fields(problems: Problems, document: Mapping[str, Any]) -> None:
    """Validates the fields that have no effect in kubesim."""
    positive = "should be an integer value greater than zero"
    problems.integer("parallelism", document.get("parallelism"), 16, least=1, why=positive)
    connection = problems.mapping("clientConnection", document.get("clientConnection"), CONNECTION_FIELDS)
    problems.integer("clientConnection.burst", connection.get("burst"), 0, least=0, why="must be non-negative")
    for name in ("enableProfiling", "enableContentionProfiling", "delayCacheUntilActive"):
        problems.flag(name, document.get(name), default=False)


def _read_election(problems: Problems, given: Mapping[str, Any]) -> LeaderElectionConfiguration:
    def seconds(name: str) -> float:
        path = join("leaderElection", name)
        read = 0 if given.get(name) is None else duration(problems, path, given[name])
        if read < 0:
            problems.invalid(path, given[name], "must be greater than zero")
        return max(read, 0)

    defaults = LeaderElectionConfiguration()
    lease = seconds("leaseDuration") or defaults.lease_duration
    renew = seconds("renewDeadline") or defaults.renew_deadline
    retry = seconds("retryPeriod") or defaults.retry_period
    if given.get("resourceLock") not in (None, "", "leases"):
        problems.invalid("leaderElection.resourceLock", given["resourceLock"], 'resourceLock value must be "leases"')
    if lease <= renew:  # Upstream also prints the value of `renewDeadline` here.
        problems.invalid("leaderElection.leaseDuration", go_duration(renew), "must be greater than `RenewDeadline`")
        return defaults
    try:
        return LeaderElectionConfiguration(lease_duration=lease, renew_deadline=renew, retry_period=retry)
    except ValueError as error:
        problems.found.append(f"leaderElection: {error}")
        return defaults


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
        keywords = _read_plugin_config(problems, join(path, "pluginConfig"), read.get("pluginConfig"), chosen, finder)
        if ignored:  # As upstream, the extenders' list replaces `ignoredResources`.
            keywords.setdefault("NodeResourcesFit", {})["ignored_resources"] = ignored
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


def _read_plugin_config(
    problems: Problems, path: str, given: Any, chosen: ChosenPlugins, finder: PluginFinder
) -> dict[str, dict[str, Any]]:
    keywords: dict[str, dict[str, Any]] = {}
    for number, each in enumerate(problems.items(path, given)):
        here = f"{path}[{number}]"
        item = problems.mapping(here, each, ("name", "args"))
        name = finder.name_of(problems.text(join(here, "name"), item.get("name")))
        if not name:
            problems.required(join(here, "name"))
        elif name in keywords:
            problems.found.append(f'{here}: Duplicate value: "{name}"')
        elif name not in chosen.makers and name not in ARGUMENTS:
            keywords[name] = {}  # The plugin is disabled, so its arguments are not used.
        else:
            make = chosen.makers.get(name)
            keywords[name] = read_arguments(problems, join(here, "args"), name, item.get("args"), make)
    for name, constructor in chosen.makers.items():
        try:
            signature_of(constructor).bind("handle", **keywords.get(name, {}))
        except TypeError as error:
            problems.found.append(f'{path}: initializing plugin "{name}": {error}')
    return keywords
