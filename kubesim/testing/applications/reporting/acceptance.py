"""Decides which findings and warnings are reported: those that are neither accepted nor in the previous release."""

from collections.abc import Iterable, Mapping, Sequence

import msgspec

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.volume_match import annotations_of
from kubesim.kubectl.manifests import ManifestError
from kubesim.phrases import format_duration
from kubesim.testing.applications.model.findings import (
    THE_UPGRADE,
    UNTESTED,
    Accepted,
    DisruptionKind,
    Finding,
    FindingKind,
    Report,
    Risk,
    Untested,
    WarningKind,
    subject_of,
)

ANNOTATION = "kubesim.dev/accept-"
KINDS = tuple(each.value for each in (*FindingKind, *WarningKind))
BASELINE_KINDS = (*KINDS, UNTESTED)
UPGRADE_KINDS = (
    FindingKind.UPGRADE_REJECTED,
    WarningKind.REMOVED,
    WarningKind.NEW_NODES,
    WarningKind.NEW_SECRET,
    WarningKind.NEW_SERVICE_ACCOUNT,
)
# Which of these similar disruptions reveals a mistake depends on the placement, so they count as one.
SAME_AS = {DisruptionKind.UPGRADE: DisruptionKind.ROLLOUT, DisruptionKind.NODE_UPGRADE: DisruptionKind.DRAIN}
INSTALLATION = "installation"
OCCASIONS = (INSTALLATION, *(each.value for each in DisruptionKind if each not in SAME_AS))
# Downtime varies with the timing of probes and heartbeats. It is worse only if it exceeds the known value by both.
WORSE_FACTOR = 1.25
WORSE_SECONDS = 10
PINNING_FIELDS = ("nodeName", "nodeSelector", "nodeAffinity", "podAffinity", "persistentVolumeClaim")
AUTOSCALER_FIELDS = ("spec.minReplicas", "spec.minReplicaCount")

Key = tuple[str, str]  # A kind and a subject.
Extent = dict[str, float]  # For each kind of disruption that reveals a mistake, the longest downtime; 0 if it has none.


class Known(msgspec.Struct, frozen=True):
    """A mistake that a baseline or the previous release has."""

    after: Extent = {}
    reason: str = ""


class PreviousRelease(msgspec.Struct, frozen=True):
    """What a comparison needs to know about the previous release."""

    mistakes: Mapping[Key, Known]
    equally_protected: frozenset[str]  # See `changes`.

    def has(self, problem: Finding | Risk) -> bool:
        """Whether it has the same mistake, even if the search met it only in the new release."""
        if isinstance(problem, Finding) and problem.is_stuck_upgrade:
            return False  # However old the mistake is, this deployment would fail.
        if is_known(problem, self.mistakes):
            return True
        if not isinstance(problem, Finding) or not _depends_on_placement(problem):
            return False
        return self.equally_protected >= {problem.subject, *problem.workloads}


def read_annotations(objects: Sequence[Object]) -> dict[Key, str]:
    """The reasons with which objects accept findings. Raises ManifestError for an unknown kind or an empty reason."""
    reasons = {}
    for obj in objects:
        of_pods = field(obj, "spec.template.metadata.annotations")
        annotations = {**(of_pods if isinstance(of_pods, dict) else {}), **annotations_of(obj)}
        for name in (each for each in annotations if each.startswith(ANNOTATION)):
            kind = name.removeprefix(ANNOTATION)
            if kind not in KINDS:
                raise ManifestError(f"{subject_of(obj)}: the annotation {name} must end in one of {', '.join(KINDS)}")
            reason = " ".join(str(annotations[name] or "").split())
            if reason.lower() in ("", "true", "false"):
                raise ManifestError(f"{subject_of(obj)}: the value of {name} must say why the finding is accepted")
            reasons[kind, subject_of(obj)] = reason
    return reasons


def known_mistakes(problems: Iterable[Finding | Risk]) -> dict[Key, Known]:
    """Summarizes all occurrences of each mistake."""
    known: dict[Key, Known] = {}
    for problem in problems:
        after = known.setdefault((problem.kind.value, problem.subject), Known({})).after
        if isinstance(problem, Finding):
            occasion = _occasion(problem)
            after[occasion] = max(after.get(occasion, 0), problem.seconds or 0)
    return known


def unannotated_mistakes(report: Report, annotations: Mapping[Key, str]) -> dict[Key, Known]:
    """What a baseline needs so that nothing of a report is left."""
    problems: list[Finding | Risk] = [*report.findings, *report.warnings]
    mistakes = known_mistakes(each for each in problems if _annotated_key(each, annotations) is None)
    return mistakes | {(UNTESTED, each.subject): Known() for each in report.untested}


def untested_entries(baseline: Mapping[Key, Known], report: Report) -> dict[Key, Known]:
    """The entries that a baseline keeps, because they are about an upgrade and none was tested."""
    return {key: entry for key, entry in baseline.items() if _is_about_upgrade(*key) and not report.has_upgrade}


def _is_about_upgrade(kind: str, subject: str) -> bool:
    return kind in UPGRADE_KINDS or subject == THE_UPGRADE


def is_known(problem: Finding | Risk, known: Mapping[Key, Known]) -> bool:
    """Whether the same mistake is known after the same kind of disruption, with about as much downtime or more."""
    entry = known.get((problem.kind.value, problem.subject))
    if entry is None or isinstance(problem, Risk):
        return entry is not None
    seconds = entry.after.get(_occasion(problem))
    if seconds is None or (seconds and problem.seconds is None):  # An outage without a duration does not end.
        return False
    # How often a node upgrade evicts a single Pod depends on where its replacements happen to be scheduled.
    downtime = problem.longest_seconds if problem.kind is FindingKind.SINGLE_REPLICA else problem.seconds
    return (downtime or 0) <= max(seconds * WORSE_FACTOR, seconds + WORSE_SECONDS)


def _annotated_key(problem: Finding | Risk, annotations: Mapping[Key, str]) -> Key | None:
    """The annotation that accepts a problem. It is on the subject, the object to change, or what that scales."""
    scaled = problem.workloads if isinstance(problem, Finding) and problem.fix.field in AUTOSCALER_FIELDS else ()
    keys = ((problem.kind.value, each) for each in (problem.subject, problem.fix.object, *scaled))
    return next((key for key in keys if key in annotations), None)


class Review:
    """Filters the occurrences of a search. `previous` is None unless the upgrade from a release was tested."""

    def __init__(
        self, annotations: Mapping[Key, str], baseline: Mapping[Key, Known], previous: PreviousRelease | None
    ) -> None:
        self._annotations = annotations
        self._baseline = baseline
        self._previous = previous

    def apply(self, report: Report) -> Report:
        """Keeps one occurrence of each mistake to report. If the application does not start, nothing is accepted."""
        if not report.sequences:
            return msgspec.structs.replace(report, findings=shortest(report.findings))
        problems: list[Finding | Risk] = [*report.findings, *report.warnings]
        findings = [self._marked(each) for each in shortest(self._reported(report.findings))]
        warnings = self._reported(report.warnings)
        reported = known_mistakes([*findings, *warnings])
        accepted = {(each.kind.value, each.subject): found for each in problems if (found := self._acceptance(each))}
        for key in ((UNTESTED, each.subject) for each in report.untested):
            if key in self._baseline:
                accepted[key] = Accepted(*key, "baseline", self._baseline[key].reason)
        return msgspec.structs.replace(
            report,
            findings=findings,
            untested=[each for each in report.untested if (UNTESTED, each.subject) not in accepted],
            warnings=warnings,
            accepted=[each for key, each in accepted.items() if key not in reported],
            obsolete=self._obsolete(problems, report.untested),
        )

    def _reported[Problem: (Finding, Risk)](self, problems: Sequence[Problem]) -> list[Problem]:
        return [each for each in problems if self._acceptance(each) is None]

    def _acceptance(self, problem: Finding | Risk) -> Accepted | None:
        kind = problem.kind.value
        if key := _annotated_key(problem, self._annotations):
            return Accepted(kind, problem.subject, "annotation", self._annotations[key])
        if is_known(problem, self._baseline):
            return Accepted(kind, problem.subject, "baseline", self._baseline[kind, problem.subject].reason)
        if entry := self._baseline.get((WarningKind.NOT_SPREAD, _colocated_workload(problem))):
            return Accepted(kind, problem.subject, "baseline", entry.reason)
        if self._previous is not None and self._previous.has(problem):
            return Accepted(kind, problem.subject, "previous-release", "")
        return None

    def _marked(self, finding: Finding) -> Finding:
        """Says why a known mistake is reported nevertheless. The previous release was not tested as an upgrade."""
        previous = {} if self._previous is None or finding.is_upgrade else self._previous.mistakes
        for source, known in (("the baseline", self._baseline), ("the previous release", previous)):
            if (entry := known.get((finding.kind.value, finding.subject))) and not is_known(finding, known):
                return msgspec.structs.replace(finding, worse_than=f"{source}, {_describe(entry, finding)}")
        return finding

    def _obsolete(self, problems: Sequence[Finding | Risk], untested: Sequence[Untested]) -> list[Accepted]:
        """The entries that match nothing. Those about an upgrade are judged only if one was tested."""
        used = {_annotated_key(each, self._annotations) for each in problems}
        occurring = [*known_mistakes(problems), *((UNTESTED, each.subject) for each in untested)]
        entries = [Accepted(*key, "annotation", why) for key, why in self._annotations.items() if key not in used]
        entries += [
            Accepted(*key, "baseline", entry.reason) for key, entry in self._baseline.items() if key not in occurring
        ]
        return [
            each for each in entries if self._previous is not None or not _is_about_upgrade(each.kind, each.subject)
        ]


def shortest(findings: Sequence[Finding]) -> list[Finding]:
    """Keeps for each mistake the shortest sequence, and among those the one with the longest downtime."""
    best: dict[tuple[object, ...], Finding] = {}
    for finding in findings:
        best[finding.identity] = min(best.get(finding.identity, finding), finding, key=_rank)
    kinds = list(FindingKind)
    return sorted(best.values(), key=lambda each: (kinds.index(each.kind), each.subject))


def _rank(finding: Finding) -> tuple[int, float]:
    is_node_upgrade = any(each.kind is DisruptionKind.NODE_UPGRADE for each in finding.sequence)
    return 2 if is_node_upgrade else len(finding.sequence), -(finding.seconds or 0)


def _depends_on_placement(finding: Finding) -> bool:
    is_downtime = finding.kind in (FindingKind.OUTAGE, FindingKind.LOST_QUORUM) and bool(finding.workloads)
    return is_downtime and bool(finding.sequence[-1].nodes)


def _colocated_workload(problem: Finding | Risk) -> str:
    """The workload whose replicas happened to share the one node that was lost; "" for any other problem."""
    if not isinstance(problem, Finding) or not _depends_on_placement(problem) or len(problem.sequence[-1].nodes) > 1:
        return ""
    has_other_cause = problem.fix.field.endswith((*PINNING_FIELDS, *AUTOSCALER_FIELDS, "spec.replicas"))
    return "" if has_other_cause else problem.workloads[0]


def _occasion(finding: Finding) -> str:
    if not finding.sequence:
        return INSTALLATION
    kind = finding.sequence[-1].kind
    return SAME_AS.get(kind, kind).value


def _describe(entry: Known, finding: Finding) -> str:
    occasion = _occasion(finding)
    if occasion not in entry.after:
        return f"in which no {occasion} has this effect"
    return f"in which it lasts {format_duration(entry.after[occasion])}"
