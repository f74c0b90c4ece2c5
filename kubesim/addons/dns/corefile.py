r"""Parses the Corefile. Plugins run in CoreDNS's fixed order, regardless of their order in the file.

The simulated plugins are kubernetes, hosts, forward, and the rewrite rules that change the queried name:

    rewrite name FROM TO                      also: name exact, prefix, suffix, substring, regex; stop or continue first
    rewrite stop {
        name regex (.*)\.shop\.example {1}.default.svc.cluster.local
        answer auto
    }

Other CoreDNS plugins are accepted. Those that would change answers or the log (`VISIBLE`) are listed in `ignored`.
As in CoreDNS, an unknown directive makes the file invalid.

Upstream: github.com/coredns/coredns, plugin.cfg and plugin/rewrite/name.go. Left out of rewrite: types, classes,
options, and the names in answers.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import msgspec

from kubesim.api.regexp.limited import LimitedMatcher
from kubesim.api.regexp.searcher import TooComplexError

SILENT = frozenset(
    ("bind", "bufsize", "cache", "cancel", "chaos", "dnssec", "dnstap", "errors", "geoip", "header", "health",
     "lameduck", "loadbalance", "local", "loop", "metadata", "minimal", "multisocket", "nsid", "pprof", "prometheus",
     "quic", "ready", "reload", "root", "sign", "timeouts", "tls", "trace", "transfer", "tsig")
)  # fmt: skip
VISIBLE = frozenset(
    ("acl", "any", "auto", "autopath", "azure", "clouddns", "debug", "dns64", "erratic", "etcd", "file", "grpc",
     "k8s_external", "log", "nomad", "on", "route53", "secondary", "template", "view", "whoami")
)  # fmt: skip
KINDS = ("exact", "prefix", "suffix", "substring", "regex")  # The match types of `rewrite name`.
NAME_LENGTH_MAX = 255
GROUP = re.compile(r"\{(\d+)\}")


class CorefileError(ValueError):
    """The Corefile is invalid. CoreDNS would fail to start, or keep its last valid configuration."""


@dataclass
class Hosts:
    """The plugin `hosts`. Without `fallthrough`, it returns SERVFAIL for unknown names."""

    addresses: dict[str, str] = field(default_factory=dict)
    zones: tuple[str, ...] = ("",)  # The zones that it handles.
    falls_through: tuple[str, ...] = ()  # The zones that fall through to the next plugin; "" means all.

    def answers(self, name: str) -> bool:
        """Whether an unknown name gets SERVFAIL instead of going on to the next plugin."""
        return any(is_in_zone(name, zone) for zone in self.zones) and not any(
            is_in_zone(name, zone) for zone in self.falls_through
        )


class Rewrite(msgspec.Struct, frozen=True):
    """One `rewrite name` rule. Names have a trailing dot."""

    kind: str
    old: str
    new: str
    continues: bool = False

    def apply(self, name: str, matcher: LimitedMatcher) -> str | None:
        """The rewritten name; None if the rule does not match."""
        if self.kind == "exact":
            return self.new if name == self.old else None
        if self.kind == "prefix":
            return self.new + name.removeprefix(self.old) if name.startswith(self.old) else None
        if self.kind == "suffix":
            return name.removesuffix(self.old) + self.new if name.endswith(self.old) else None
        if self.kind == "substring":
            return name.replace(self.old, self.new) if self.old in name else None
        found = matcher.search(self.old, name)
        if found is None:
            return None
        groups = [found.group(number) for number in range(len(found.slots) // 2)]
        return GROUP.sub(lambda place: groups[int(place[1])] if int(place[1]) < len(groups) else place[0], self.new)


@dataclass
class Corefile:
    """The simulated settings of the server block for `.`."""

    domain: str = ""  # The zone of the plugin `kubernetes`, without the trailing dot; "" if it is absent.
    hosts: Hosts | None = None
    rewrites: list[Rewrite] = field(default_factory=list)
    forwards: bool = False
    ignored: list[str] = field(default_factory=list)  # Plugins with a visible effect that is not simulated.
    has_more_blocks: bool = False


def parse(text: str) -> Corefile:
    """Parses the first server block for the root zone."""
    lines = [line for raw in text.splitlines() if (line := raw.partition("#")[0].split())]
    if not lines or lines[0][-1] != "{" or not lines[0][0].startswith("."):
        raise CorefileError("Corefile:1 - a server block such as .:53 { is expected")
    found = Corefile()
    within: list[str] = []
    for number, words in enumerate(lines[1:], 2):
        if words == ["}"]:
            if not within:
                found.has_more_blocks = number < len(lines)
                return found
            within.pop()
            continue
        try:
            if not within:
                _plugin(found, words)
            elif len(within) == 1:
                _option(found, within[0], words)
        except (ValueError, TooComplexError) as error:
            raise CorefileError(f"Corefile:{number} - Error during parsing: {error}") from None
        if words[-1] == "{":
            within.append(" ".join(words[:-1]))
    raise CorefileError(f"Corefile:{len(lines)} - Error during parsing: Unexpected EOF, expecting '}}'")


def _plugin(found: Corefile, words: Sequence[str]) -> None:
    plugin, *arguments = [word for word in words if word != "{"]
    if plugin == "kubernetes":
        found.domain = arguments[0].rstrip(".") if arguments else "cluster.local"
    elif plugin == "forward":
        found.forwards = True
    elif plugin == "hosts":
        zones = [word.rstrip(".") for word in arguments if not word.startswith("/")]  # The first may be a file.
        found.hosts = Hosts(zones=tuple(zones) or ("",))
    elif plugin == "rewrite" and arguments and words[-1] != "{":
        if (rule := rule_of(arguments)) is not None:
            found.rewrites.append(rule)
    elif plugin in VISIBLE:
        found.ignored.append(plugin)
    elif plugin not in SILENT and plugin != "rewrite":
        raise ValueError(f"Unknown directive '{plugin}'")


def _option(found: Corefile, plugin: str, words: Sequence[str]) -> None:
    """Parses one line in a plugin's block."""
    name, *arguments = plugin.split()
    if name == "hosts" and found.hosts is not None:
        if words[0] == "fallthrough":
            found.hosts.falls_through = tuple(zone.rstrip(".") for zone in words[1:]) or ("",)
        elif len(words) > 1 and words[0][0].isdigit():
            found.hosts.addresses |= {each.rstrip(".").lower(): words[0] for each in words[1:]}
    elif name == "rewrite" and (rule := rule_of([*arguments, *words])) is not None:
        found.rewrites.append(rule)


def is_in_zone(name: str, zone: str) -> bool:
    """Whether a name is in a zone; "" is the root zone."""
    return not zone or name == zone or name.endswith(f".{zone}")


def rewritten(rules: Iterable[Rewrite], name: str) -> str:
    """The name after rewriting. Neither name has a trailing dot."""
    name = f"{name}."
    matcher = LimitedMatcher()
    for rule in rules:
        try:
            other = rule.apply(name, matcher)
        except TooComplexError:
            break
        if other is None or len(other) > NAME_LENGTH_MAX:  # CoreDNS does not rewrite to an invalid name.
            continue
        name = other
        if not rule.continues:
            break
    return name.rstrip(".")


def rule_of(words: Sequence[str]) -> Rewrite | None:
    """Parses the words after `rewrite`; None if the rule is not about names. Raises ValueError if it is invalid."""
    continues = words[0] == "continue"
    if words[0] in ("continue", "stop"):
        words = words[1:]
    if words[:1] != ["name"]:
        return None
    rest = words[1:]
    kind = rest[0] if rest and rest[0] in KINDS and len(rest) > 2 else "exact"
    given = rest[1:] if rest[:1] == [kind] and len(rest) > 2 else rest
    if len(given) < 2:
        raise ValueError("few arguments for a name rule")
    old = given[0]
    new = given[1]
    if kind == "regex":
        LimitedMatcher().compile(old)
    if kind in ("exact", "suffix"):
        old = f"{old.rstrip('.')}."
    if kind in ("exact", "suffix", "regex"):
        new = f"{new.rstrip('.')}."
    return Rewrite(kind, old.lower() if kind != "regex" else old, new, continues)
