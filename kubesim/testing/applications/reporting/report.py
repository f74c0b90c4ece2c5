"""Presents the result of a search as text and as JSON data, and saves its findings as scenarios."""

import re
import textwrap
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import msgspec

from kubesim.api.stored import Object
from kubesim.phrases import format_duration, pluralize
from kubesim.system.processes import quote_path
from kubesim.testing.applications.model.findings import (
    UNTESTED,
    Accepted,
    Finding,
    FindingKind,
    Report,
    Risk,
    describe_sequence,
)

WIDTH = 100
LABEL_WIDTH = 12
NAME_LENGTH_MAX = 100
Saved = tuple[Finding, Path | None]  # A finding and the directory of its scenario, if that could be written.
ACCEPTED_BY = {
    "annotation": "accepted by an annotation",
    "baseline": "accepted by the baseline",
    "previous-release": "also in the previous release",
}
OBSOLETE = {
    "annotation": "The annotation kubesim.dev/accept-{kind} of {subject} no longer applies. Remove it.",
    "baseline": "The baseline's entry {kind} of {subject} no longer applies. Remove it, or pass --update-baseline.",
}


def save_findings(report: Report, save: Callable[[Finding, Path], None], directory: Path) -> list[Saved]:
    """Calls `save` with a subdirectory for each finding."""
    saved: list[Saved] = []
    for finding, name in zip(report.findings, unique_names(report.findings), strict=True):
        save(finding, directory / name)
        saved.append((finding, directory / name))
    return saved


def unique_names(findings: Sequence[Finding]) -> list[str]:
    """The name of each finding, with a number if an earlier one has the same name."""
    names: list[str] = []
    for finding in findings:
        stem = name_of(finding.kind, finding.subject)
        name = stem
        number = 1
        while name in names:
            number += 1
            name = f"{stem}-{number}"
        names.append(name)
    return names


def name_of(kind: str, subject: str) -> str:
    """`outage-web`: the name of a finding's directory and of its test case."""
    name = re.sub(r"[^a-z0-9]+", "-", f"{kind}-{subject.rpartition('/')[2]}".lower())
    return name[:NAME_LENGTH_MAX].rstrip("-")


def as_text(report: Report, saved: Sequence[Saved], *, is_verbose: bool) -> Iterator[str]:
    """The lines for a terminal. The findings come first, and the verdict last."""
    singles = [each for each in saved if _is_plain_single_replica(each[0])]
    for finding, path in (each for each in saved if each not in singles):
        yield f"✘ {finding.summary}"
        yield from details(finding, path)
        yield ""
    if singles:
        yield from _single_replicas(singles)
        yield ""
    yield from remarks(report, is_verbose=is_verbose)
    yield _verdict(report)


def details(finding: Finding, path: Path | None) -> Iterator[str]:
    """The lines below a finding's summary."""
    yield _wrap(describe_sequence(finding.sequence), "  Sequence:")
    if finding.worse_than:
        yield _wrap(f"This is worse than in {finding.worse_than}.", "  Known:")
    for index, sentence in enumerate(finding.cause):
        yield _wrap(sentence, "" if index else "  Cause:")
    if finding.assumption:
        yield _wrap(finding.assumption, "  Assumed:")
    yield _wrap(f"{finding.fix.field} of {finding.fix.object}", "  Change:")
    yield _wrap(finding.fix.advice, "")
    yield from _replay([(finding, path)])


def _replay(saved: Sequence[Saved]) -> list[str]:
    """The line for the first replay that shows its finding. Any other replay would look like a false alarm."""
    paths = [path for finding, path in saved if path and finding.replay.shows_finding]
    return [f"{'  Replay:':{LABEL_WIDTH}}kubesim run {quote_path(path)}" for path in paths[:1]]


def remarks(report: Report, *, is_verbose: bool) -> Iterator[str]:
    """The lines about everything except the findings."""
    yield from _warnings(report.warnings)
    lines = [_wrap(OBSOLETE[each.by].format(kind=each.kind, subject=each.subject), "! ") for each in report.obsolete]
    lines += [_wrap(f"{each.subject} was not tested: {each.reason}.", "? ") for each in report.untested]
    if report.untested:
        lines.append(_wrap("To accept that, pass --baseline FILE --update-baseline.", "  "))
    lines += [_wrap(note, "Note: ") for note in report.notes]
    if lines:
        yield from (*lines, "")
    if is_verbose:
        accepted = [f"{each.kind} of {each.subject}: {describe_acceptance(each)}" for each in report.accepted]
        for heading, sentences in (("Not reported", accepted), ("Assumptions", report.assumptions)):
            if sentences:
                yield from (f"{heading}:", *(_wrap(sentence, "  - ") for sentence in sentences), "")
    else:
        yield from _count_accepted(report.accepted)
        count = pluralize(len(report.assumptions), "assumption")
        yield f"The result rests on {count}, such as that the programs work; --verbose lists them."
    if report.tolerated_seconds:
        yield f"The longest tolerated downtime was {format_duration(report.tolerated_seconds)}."
    if report.skipped:
        yield f"{pluralize(report.skipped, 'similar sequence')} did not run; --exhaustive runs them."


def describe_acceptance(accepted: Accepted) -> str:
    """`accepted by the baseline (REASON)`."""
    return f"{ACCEPTED_BY[accepted.by]} ({accepted.reason})" if accepted.reason else ACCEPTED_BY[accepted.by]


def _is_plain_single_replica(finding: Finding) -> bool:
    return finding.kind is FindingKind.SINGLE_REPLICA and not finding.worse_than and not finding.is_upgrade


def _single_replicas(singles: Sequence[Saved]) -> Iterator[str]:
    names = ", ".join(
        f"{each.subject.rpartition('/')[2]} ({format_duration(each.seconds or 0)})" for each, _ in singles
    )
    yield _wrap(f"Single replica, so losing the Pod causes an outage: {names}", "✘ ")
    for assumption in dict.fromkeys(each.assumption for each, _ in singles if each.assumption):
        yield _wrap(assumption, "  Assumed:")
    objects: dict[tuple[str, str], list[str]] = {}
    for finding, _ in singles:
        objects.setdefault((finding.fix.field, finding.fix.advice), []).append(finding.fix.object)
    for (name, advice), subjects in objects.items():
        yield _wrap(f"{name} of {', '.join(subjects)}", "  Change:")
        yield _wrap(advice, "")
    acceptance = "Pass --allow-single-replica, or annotate a workload with kubesim.dev/accept-single-replica: REASON."
    yield _wrap(acceptance, "  Accept:")
    yield from _replay(singles)


def _warnings(warnings: Sequence[Risk]) -> Iterator[str]:
    """Warnings with the same fix share their lines."""
    groups: dict[tuple[str, str, str], list[Risk]] = {}
    for each in warnings:
        groups.setdefault((each.kind, each.fix.field, each.fix.advice), []).append(each)
    for first, *others in groups.values():
        for summary in dict.fromkeys(each.summary for each in (first, *others) if each.subject == first.subject):
            yield _wrap(f"Warning ({first.kind}): {summary}", "! ")
        objects = ", ".join(dict.fromkeys(each.fix.object for each in (first, *others)))
        if subjects := ", ".join(dict.fromkeys(each.subject for each in others if each.subject != first.subject)):
            yield _wrap(subjects, "  Also:")
        is_listed = subjects and all(each.fix.object == each.subject for each in (first, *others))
        yield _wrap(f"{first.fix.field} of {'each of these objects' if is_listed else objects}", "  Change:")
        yield _wrap(first.fix.advice, "")
        yield ""


def _count_accepted(accepted: Sequence[Accepted]) -> Iterator[str]:
    for by, phrase in ACCEPTED_BY.items():
        own = [each for each in accepted if each.by == by]
        findings = sum(each.is_finding for each in own)
        untested = sum(each.kind == UNTESTED for each in own)
        counts = {"finding": findings, "warning": len(own) - findings - untested, "untested part": untested}
        if own:
            counted = " and ".join(pluralize(count, noun) for noun, count in counts.items() if count)
            yield f"Not reported: {counted}, {phrase}."


def _verdict(report: Report) -> str:
    cluster = f"on {pluralize(report.nodes, 'node')} in {pluralize(report.zones, 'zone')}"
    noun = "new finding" if report.accepted_findings else "finding"
    findings = f"✘ {pluralize(len(report.findings), noun)}"
    if not report.sequences:
        return f"{findings}: the application does not start {cluster}, so no disruption was tried."
    sequences = f"{pluralize(report.sequences, 'sequence')} of disruptions"
    runs = f"the upgrade and {sequences}" if report.has_upgrade else sequences
    tested = f"{pluralize(len(report.workloads), 'workload')} and {pluralize(len(report.services), 'Service')}"
    scope = f"in {runs}, for {tested} {cluster}"
    if report.findings:
        return f"{findings} {scope}."
    if report.untested:
        return f"? No {noun}s {scope}, but not everything was tested."
    return f"✔ No {noun}s {scope}."


def _wrap(text: str, label: str) -> str:
    first = label if label.endswith(" ") else label.ljust(LABEL_WIDTH)
    rest = " " * len(first)
    return textwrap.fill(
        text, WIDTH, initial_indent=first, subsequent_indent=rest, break_long_words=False, break_on_hyphens=False
    )


def as_data(report: Report, saved: Sequence[Saved]) -> Object:
    """The report for `--output json`."""
    findings = [
        {
            "kind": finding.kind,
            "subject": finding.subject,
            "summary": finding.summary,
            "seconds": finding.seconds,
            "sequence": msgspec.to_builtins(finding.sequence),
            "cause": finding.cause,
            "assumption": finding.assumption,
            "fix": msgspec.to_builtins(finding.fix),
            "worse_than": finding.worse_than,
            "scenario": str(path) if path else None,
        }
        for finding, path in saved
    ]
    data: Object = msgspec.to_builtins(msgspec.structs.replace(report, findings=[]))
    return {"ok": report.is_success, **data, "findings": findings}
