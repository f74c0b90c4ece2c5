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
options, and `answer` rules: an answer always has the queried name.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import msgspec

from kubesim.api.regexp.limited import LimitedMatcher
from kubesim.api.regexp.searcher import TooComplexError

SILENT = frozenset(
    ("bind", "bufsize", "cache", "cancel", "chaos", "dnssec", "dnstap", "errors", "geoip", "header", "health",
     "loadbalance", "local", "loop", "metadata", "minimal", "multisocket", "nsid", "pprof", "prometheus",
     "quic", "ready", "reload", "root", "sign", "timeouts", "tls", "trace", "transfer", "tsig",
     "grpc_server", "https", "https3")
)  # fmt: skip
VISIBLE = frozenset(
    ("acl", "any", "auto", "autopath", "azure", "clouddns", "debug", "dns64", "erratic", "etcd", "file", "grpc",
     "import", "k8s_external", "log", "nomad", "on", "route53", "secondary", "template", "view", "whoami")
)  # fmt: skip
# The options of the plugin `kubernetes`, and the values that need no warning.
KUBERNETES_OPTIONS = frozenset(
    ("apiserver_burst", "apiserver_max_inflight", "apiserver_qps", "endpoint", "endpoint_pod_names", "fallthrough",
     "ignore", "kubeconfig", "labels", "multicluster", "namespace_labels", "namespaces", "noendpoints", "pods",
     "startup_timeout", "tls", "ttl")
)  # fmt: skip
SIMULATED_OPTIONS = ("pods insecure", "pods disabled", "ttl 30", "fallthrough in-addr.arpa ip6.arpa")
KINDS = ("exact", "prefix", "suffix", "substring", "regex")  # The match types of `rewrite name`.
NAME_LENGTH_MAX = 255
GROUP = re.compile(r"\{(\d+)\}")


class CorefileError(ValueError):
    """The Corefile is invalid. CoreDNS would fail to start, or keep its last valid configuration."""


class NoRootZoneError(CorefileError):
    """The Corefile has no server block for the root zone. CoreDNS allows that, but it is not simulated."""


@dataclass
class Hosts:
    """The plugin `hosts`. Without `fallthrough`, it returns SERVFAIL for unknown names."""

    addresses: dict[str, list[str]] = field(default_factory=dict)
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

    domains: tuple[str, ...] = ()  # The zones of the plugin `kubernetes`, without trailing dots and reverse zones.
    has_pod_records: bool = False
    hosts: Hosts | None = None
    rewrites: list[Rewrite] = field(default_factory=list)
    forwards: list[str] = field(default_factory=list)  # The forwarded zones.
    ignored: list[str] = field(default_factory=list)  # Plugins and options whose effect is not simulated.
    has_more_blocks: bool = False


def parse(text: str) -> Corefile:
    """Parses the first server block for the root zone."""
    found = Corefile()
    within: list[list[str]] = []  # The words before each open brace, beginning with the zones of a server block.
    root: list[str] | None = None
    lines = [line.partition("#")[0].split() for line in text.splitlines()]
    for number, words in enumerate(lines, 1):
        if not words:
            continue
        if words == ["}"] and within:
            within.pop()
            continue
        head = words[:-1] if words[-1] == "{" else words
        try:
            if not within and root is None and words[-1] == "{" and any(map(_is_root_zone, head)):
                root = head
            elif not within:
                found.has_more_blocks = True
            elif within[0] is root and len(within) == 1:
                _plugin(found, words)
            elif within[0] is root and len(within) == 2:
                _option(found, within[1], words)
        except (ValueError, TooComplexError) as error:
            raise CorefileError(f"Corefile:{number} - Error during parsing: {error}") from None
        if words[-1] == "{":
            within.append(head)
    if root is None:
        raise NoRootZoneError("Corefile:1 - a server block such as .:53 { is expected")
    if within:
        raise CorefileError(f"Corefile:{len(lines)} - Error during parsing: Unexpected EOF, expecting '}}'")
    return found


def startup_error(text: str) -> str:
    """The error with which CoreDNS exits if it starts with this Corefile, or ""."""
    try:
        parse(text)
    except NoRootZoneError:
        return ""
    except CorefileError as error:
        return f"/etc/coredns/{error}"
    return ""


def _is_root_zone(key: str) -> bool:
    return key.removeprefix("dns://").partition(":")[0] == "."


def _plugin(found: Corefile, words: Sequence[str]) -> None:
    plugin = words[0]
    arguments = [word for word in words[1:] if word != "{"]
    if (plugin == "kubernetes" and found.domains) or (plugin == "hosts" and found.hosts is not None):
        raise ValueError("this plugin can only be used once per Server Block")
    if plugin == "kubernetes":
        zones = _normalize(arguments) or ("cluster.local",)
        found.domains = tuple(zone for zone in zones if not zone.endswith(".arpa"))
    elif plugin == "forward":
        found.forwards += _normalize(arguments[:1])
    elif plugin == "hosts":
        found.hosts = Hosts(zones=_normalize(arguments[1:]) or ("",))  # The first argument is a file.
    elif plugin == "rewrite" and arguments and words[-1] != "{":
        if (rule := rule_of(arguments)) is not None:
            found.rewrites.append(rule)
        else:
            found.ignored.append(f"rewrite {arguments[0]}")
    elif plugin in VISIBLE:
        found.ignored.append(plugin)
    elif plugin not in SILENT and plugin != "rewrite":
        raise ValueError(f"Unknown directive '{plugin}'")


def _option(found: Corefile, plugin: Sequence[str], words: Sequence[str]) -> None:
    """Parses one line in a plugin's block."""
    name, *arguments = plugin
    if name == "kubernetes":
        if words[0] not in KUBERNETES_OPTIONS:
            raise ValueError(f"unknown property '{words[0]}'")
        if words[0] == "pods":
            found.has_pod_records = "disabled" not in words
        if " ".join(words) not in SIMULATED_OPTIONS:
            found.ignored.append(f"kubernetes {words[0]}")
    elif name == "hosts" and found.hosts is not None:
        _hosts_option(found.hosts, words)
    elif name == "rewrite" and (rule := rule_of([*arguments, *words])) is not None:
        found.rewrites.append(rule)


def _hosts_option(hosts: Hosts, words: Sequence[str]) -> None:
    if words[0] == "fallthrough":
        hosts.falls_through = _normalize(words[1:]) or ("",)
    elif hosts.falls_through and words[0] not in ("no_reverse", "reload", "ttl"):
        raise ValueError(f"unknown property '{words[0]}'")  # Entries must come before `fallthrough`.
    elif is_address(words[0]):
        for name in _normalize(words[1:]):
            hosts.addresses.setdefault(name, []).append(words[0])


def _normalize(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(name.rstrip(".").lower() for name in names)


def is_address(name: str) -> bool:
    """Whether a name is a literal IPv4 address."""
    parts = name.split(".")
    return len(parts) == 4 and all(part.isdecimal() and int(part) < 256 for part in parts)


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
        raise ValueError("too few arguments for a name rule")
    old = given[0]
    new = given[1]
    if kind == "regex":
        LimitedMatcher().compile(old)
    if kind in ("exact", "suffix"):
        old = f"{old.rstrip('.')}."
    if kind in ("exact", "suffix", "regex"):
        new = f"{new.rstrip('.')}."
    return Rewrite(kind, old.lower() if kind != "regex" else old, new, continues)
