"""Validates the flags that a user gives, and builds the configuration of each component from them.

Upstream: minikube's pkg/minikube/config/extra_options.go.
"""

import warnings
from collections.abc import Iterable, Mapping
from difflib import get_close_matches

import msgspec

from kubesim.flags.configuration import (
    ApiServerConfiguration,
    ControllerManagerConfiguration,
    EtcdConfiguration,
    HeartbeatConfiguration,
    HpaConfiguration,
    LeaderElectionConfiguration,
    MetricsServerConfiguration,
    NodeLifecycleConfiguration,
)
from kubesim.flags.removed import REMOVED_FLAGS
from kubesim.flags.table import COMPONENTS, FLAGS, Flag

EXAMPLE = "controller-manager.node-monitor-grace-period=20s"
SIMILARITY_MIN = 0.8


class FlagError(ValueError):
    """A flag is invalid. `output` is what the component prints before it exits."""

    def __init__(self, subject: str, output: str, advice: str) -> None:
        super().__init__(f"{subject}: {output}; {advice}")
        self.output = output


class ExtraConfig:
    """A valid set of flags by COMPONENT.NAME. It is never modified. Raises FlagError if a flag is invalid."""

    def __init__(self, flags: Mapping[str, object] | None = None) -> None:
        self.flags = {_checked_key(key): _text(value) for key, value in (flags or {}).items()}
        self.apiserver = self.apply("apiserver", ApiServerConfiguration())
        self.controller_manager = ControllerManagerConfiguration(
            self.leader_election("controller-manager"),
            self.apply("controller-manager", NodeLifecycleConfiguration()),
            self.apply("controller-manager", HpaConfiguration()),
        )
        self.scheduler = self.leader_election("scheduler")
        self.etcd = self.apply("etcd", EtcdConfiguration())
        self.kubelet = self.apply("kubelet", HeartbeatConfiguration())
        self.metrics_server = self.apply("metrics-server", MetricsServerConfiguration())

    def leader_election(self, component: str) -> LeaderElectionConfiguration:
        """The leader election of the scheduler or the controller manager."""
        return self.apply(component, LeaderElectionConfiguration())

    def apply[Configuration: msgspec.Struct](self, component: str, base: Configuration) -> Configuration:
        """Returns `base` with the fields that the component's flags set."""
        rows = [flag for flag in FLAGS.values() if flag.component == component and flag.configuration is type(base)]
        given = {flag.field: _parse(flag, self.flags[flag.key]) for flag in rows if flag.key in self.flags}
        fields = msgspec.structs.asdict(base) | given
        try:
            return type(base)(**fields)
        except ValueError as error:
            values = ", ".join(f"{flag.name}={flag.format(fields[flag.field])}" for flag in rows)
            raise FlagError(component, str(error), f"change one of {values}") from None

    def of(self, component: str) -> dict[str, str]:
        """The flags of one component, by name."""
        prefix = f"{component}."
        return {key.removeprefix(prefix): text for key, text in self.flags.items() if key.startswith(prefix)}


def notices_for(keys: Iterable[str], etcd_members: int) -> list[str]:
    """A sentence for each flag that has no effect."""
    found = []
    for key in keys:
        if key in REMOVED_FLAGS:
            found.append(
                f"the flag {key} was removed from Kubernetes. It has no effect here, and a real "
                f'{key.partition(".")[0]} exits with "unknown flag"; {REMOVED_FLAGS[key]}'
            )
        elif key not in FLAGS:
            found.append(f"the flag {key} is not simulated and has no effect; {_advice(key)}")
        elif FLAGS[key].component == "etcd" and etcd_members == 1:
            found.append(f"the flag {key} has no effect, because the cluster does not have several etcd members")
    return found


def parse_options(options: Iterable[str]) -> ExtraConfig:
    """Parses the values of `--extra-config`. If a flag is repeated, its last value applies."""
    flags = {}
    for option in options:
        key, equals, text = option.partition("=")
        if not equals:
            raise FlagError(f'"{option}"', "must contain one equal sign", f"write it like {EXAMPLE}")
        flags[key] = text
    return ExtraConfig(flags)


def similar_flag(key: str) -> str | None:
    """The simulated flag with nearly this name, preferably of the same component."""
    component, _, name = key.rpartition(".")
    keys = {flag.name.lower(): flag.key for flag in FLAGS.values()}
    keys |= {flag.name.lower(): flag.key for flag in FLAGS.values() if flag.component == component}
    similar = get_close_matches(name.lower(), keys, n=1, cutoff=SIMILARITY_MIN)
    return keys[similar[0]] if similar else None


def _advice(key: str) -> str:
    similar = similar_flag(key)
    return f"did you mean {similar}?" if similar else "`kubesim manual flags` lists the simulated flags"


def _checked_key(key: str) -> str:
    component, _, name = key.partition(".")
    if not name:
        raise FlagError(f'"{key}"', "expected COMPONENT.FLAG", _advice(key))
    if component not in COMPONENTS:
        raise FlagError(f'"{key}"', f'there is no component "{component}"', f"use one of {', '.join(COMPONENTS)}")
    return key


def _text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def _parse(flag: Flag, text: str) -> float:
    default = f"the default is {flag.format(flag.default)}"
    try:
        value = flag.parse(text)
    except ValueError as error:
        raise FlagError(flag.component, f"{_invalid(flag, text)}: {error}", default) from None
    if not flag.minimum <= value <= flag.maximum:
        limit = f"below {flag.format(flag.minimum)}" if value < flag.minimum else f"above {flag.format(flag.maximum)}"
        raise FlagError(flag.component, f"{flag.name}={text}: kubesim does not simulate values {limit}", default)
    return value


def _invalid(flag: Flag, text: str) -> str:
    if flag.is_file_only:
        return f'invalid value "{text}" for {flag.name}'
    if flag.component == "etcd":
        return f'invalid value "{text}" for flag -{flag.name}'
    return f'invalid argument "{text}" for "--{flag.name}" flag'


DEFAULTS = ExtraConfig()


def checked_flags(given: Mapping[str, object] | ExtraConfig | None, etcd_members: int) -> ExtraConfig:
    """Converts the argument of a cluster's constructor, and warns its caller about flags without an effect."""
    if isinstance(given, ExtraConfig):
        return given  # The caller shows its notices.
    flags = ExtraConfig(given)
    for notice in notices_for(flags.flags, etcd_members):
        warnings.warn(notice, stacklevel=3)
    return flags
