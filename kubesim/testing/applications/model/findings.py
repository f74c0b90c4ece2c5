"""The results of the search: sequences of disruptions, findings and the report."""

from collections.abc import Mapping, Sequence
from enum import StrEnum
from typing import Literal

import msgspec

from kubesim.api.stored import Object
from kubesim.phrases import join_names

UNTESTED = "untested"  # The kind under which a baseline accepts an `Untested`.
THE_UPGRADE = "The upgrade"  # Its subject if the previous release cannot be installed.


class DisruptionKind(StrEnum):
    """What happens to the application. Each disruption is repaired before the next one begins."""

    ROLLOUT = "rollout"  # Of all workloads at once, as in `helm upgrade`.
    DRAIN = "drain"
    CRASH = "crash"
    ZONE_LOSS = "zone-loss"
    NODE_UPGRADE = "node-upgrade"  # One drain after another, without waiting for the application.
    UPGRADE = "upgrade"  # From the previous release. It is never part of a longer sequence.


class Disruption(msgspec.Struct, frozen=True):
    """One step of a sequence."""

    kind: DisruptionKind
    nodes: tuple[str, ...] = ()
    zone: str = ""

    def __str__(self) -> str:
        match self.kind:
            case DisruptionKind.ROLLOUT:
                return "rollout"
            case DisruptionKind.UPGRADE:
                return "upgrade from the previous release"
            case DisruptionKind.ZONE_LOSS:
                return f"loss of zone {self.zone}"
            case DisruptionKind.NODE_UPGRADE:
                return f"drain of {join_names(self.nodes)}, one after another"
        return f"{self.kind} of {self.nodes[0]}"


def describe_sequence(sequence: Sequence[Disruption]) -> str:
    """`drain of node-1, then crash of node-2`."""
    return ", then ".join(map(str, sequence)) or "installation"


class FindingKind(StrEnum):
    """What went wrong."""

    UPGRADE_REJECTED = "upgrade-rejected"
    NOT_STARTED = "not-started"
    OUTAGE = "outage"
    PARTIAL_OUTAGE = "partial-outage"
    LOST_QUORUM = "lost-quorum"
    STUCK_ROLLOUT = "stuck-rollout"
    BLOCKED_DRAIN = "blocked-drain"
    UNSCHEDULABLE = "unschedulable"
    NOT_RECOVERED = "not-recovered"
    SINGLE_REPLICA = "single-replica"


class Fix(msgspec.Struct, frozen=True):
    """The field to change. `advice` does not depend on the run, so that equal mistakes have equal fixes."""

    object: str  # `Deployment default/web`
    field: str
    advice: str


class Replay(msgspec.Struct, frozen=True):
    """The part of a scenario that follows the installation. Times are seconds since the start of the scenario."""

    steps: tuple[tuple[float, Object], ...]
    until: float
    expect: tuple[Object, ...] = ()
    traffic: tuple[Object, ...] = ()
    files: Mapping[str, list[Object]] = {}  # The manifests that the steps name.
    shows_finding: bool = True  # False if the simulated application appears to work, or nothing checks that it fails.


class Finding(msgspec.Struct, frozen=True, kw_only=True):
    """A mistake of the application, and the sequence that reveals it."""

    kind: FindingKind
    subject: str  # `Service default/web` or `Deployment default/web`
    summary: str
    sequence: tuple[Disruption, ...]
    cause: tuple[str, ...]
    fix: Fix
    replay: Replay
    seconds: float | None = None  # The downtime, for an outage or a lost quorum.
    longest_seconds: float | None = None  # The longest part of that downtime without an interruption.
    workloads: tuple[str, ...] = ()  # For an outage or a lost quorum, those whose Pods were down.
    services: tuple[str, ...] = ()  # For an outage, all Services of those Pods that were unavailable.
    worse_than: str = ""  # Where a milder form of it is known: `the baseline, in which it lasts 7 s`.
    assumption: str = ""  # The start time on which the downtime depends, and how to change it.

    @property
    def is_upgrade(self) -> bool:
        """Whether the upgrade from the previous release reveals it."""
        return any(each.kind is DisruptionKind.UPGRADE for each in self.sequence)

    @property
    def is_stuck_upgrade(self) -> bool:
        """Whether the upgrade from the previous release never completes."""
        return self.is_upgrade and self.kind is FindingKind.STUCK_ROLLOUT

    @property
    def identity(self) -> tuple[object, ...]:
        """Findings with the same identity are the same mistake."""
        return self.kind, self.subject, self.fix


class Mistake(msgspec.Struct, frozen=True):
    """A mistake that the manifests show. `check` is the scenario's check that confirms it, if one can."""

    kind: FindingKind
    subject: str
    summary: str
    cause: str
    fix: Fix
    check: Object | None = None


class WarningKind(StrEnum):
    """A risk that the search cannot turn into an outage."""

    REMOVED = "removed"
    NEW_NODES = "new-nodes"
    NEW_SECRET = "new-secret"
    NEW_SERVICE_ACCOUNT = "new-service-account"
    NO_PRESTOP = "no-prestop"
    SHORT_GRACE_PERIOD = "short-grace-period"
    NOT_SPREAD = "not-spread"
    NO_PDB = "no-pdb"
    TOLERATES_CORDON = "tolerates-cordon"
    UNDECLARED_PORT = "undeclared-port"
    MIXED_BACKENDS = "mixed-backends"
    EARLY_LIVENESS_PROBE = "early-liveness-probe"
    MISSING_TARGET = "missing-target"
    AUTOSCALING = "autoscaling"
    IMMUTABLE_VERSION = "immutable-version"


class Risk(msgspec.Struct, frozen=True):
    """A warning. It does not change the exit code."""

    kind: WarningKind
    subject: str  # `Deployment default/web`
    summary: str  # One sentence without its period.
    fix: Fix


class Untested(msgspec.Struct, frozen=True):
    """A workload about which the search says nothing."""

    subject: str  # `Rollout default/web`
    reason: str  # A clause, such as `its controller does not run`.


class Accepted(msgspec.Struct, frozen=True):
    """A finding, a warning or an untested workload that is not reported."""

    kind: str
    subject: str
    by: Literal["annotation", "baseline", "previous-release"]
    reason: str

    @property
    def is_finding(self) -> bool:
        """False for a warning, and for what was not tested."""
        return self.kind in list(FindingKind)


class Report(msgspec.Struct, kw_only=True):
    """The result of a search. Until it is reviewed, `findings` has every occurrence of each mistake."""

    findings: list[Finding]
    workloads: list[str]
    services: list[str]
    nodes: int
    zones: int
    sequences: int  # How many were run.
    skipped: int  # How many were left out, although they are not symmetric to one that was run.
    tolerated_seconds: float  # The longest downtime that was within the limits.
    notes: list[str]
    assumptions: list[str]
    warnings: list[Risk]
    untested: list[Untested]
    has_upgrade: bool = False  # Whether the upgrade from a previous release was tested.
    accepted: list[Accepted] = []
    obsolete: list[Accepted] = []  # Annotations and entries of the baseline that match nothing.

    @property
    def is_success(self) -> bool:
        """Whether everything was tested, and nothing was found, apart from what is accepted."""
        return not self.findings and not self.untested

    @property
    def accepted_findings(self) -> list[Accepted]:
        """The findings among `accepted`."""
        return [each for each in self.accepted if each.is_finding]


def subject_of(obj: Object) -> str:
    """`Service default/web`, or `StorageClass fast` for an object without a namespace."""
    metadata = obj["metadata"]
    key = f"{metadata['namespace']}/{metadata['name']}" if metadata.get("namespace") else metadata["name"]
    return f"{obj['kind']} {key}"
