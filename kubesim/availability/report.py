"""Presents the result of a search as text, as JSON data and as JUnit XML, and saves its findings as scenarios."""

from __future__ import annotations

import re
import shlex
import textwrap
from collections.abc import Iterator, Sequence
from pathlib import Path
from xml.etree import ElementTree

import msgspec

from kubesim.api.stored import Object
from kubesim.availability.environment import Environment
from kubesim.availability.findings import Finding, FindingKind, Report, describe_sequence
from kubesim.history.decision_text import format_seconds
from kubesim.plurals import pluralize

WIDTH = 100
LABEL_WIDTH = 12
Saved = tuple[Finding, Path]  # A finding and the directory of its scenario.


def save_findings(report: Report, environment: Environment, directory: Path) -> list[Saved]:
    """Writes one scenario for each finding into a subdirectory. Raises OSError if that fails."""
    saved: dict[str, Saved] = {}
    for finding in report.findings:
        stem = name = re.sub(r"[^a-z0-9]+", "-", f"{finding.kind}-{finding.subject.rpartition('/')[2]}".lower())
        number = 1
        while name in saved:
            number += 1
            name = f"{stem}-{number}"
        environment.save(finding, directory / name)
        saved[name] = finding, directory / name
    return list(saved.values())


def as_text(report: Report, saved: Sequence[Saved]) -> Iterator[str]:
    """The lines for a terminal. The verdict comes last."""
    for heading, sentences in (("Assumptions", report.assumptions), ("Notes", report.notes)):
        if sentences:
            yield f"{heading}:"
            yield from (_wrap(sentence, "  - ") for sentence in sentences)
            yield ""
    singles = [each for each in saved if each[0].kind is FindingKind.SINGLE_REPLICA]
    for finding, path in (each for each in saved if each not in singles):
        yield f"✘ {finding.summary}"
        yield from _details(finding, path)
        yield ""
    if singles:
        yield _single_replicas(singles)
        yield ""
    yield from _verdict(report)


def _details(finding: Finding, path: Path) -> Iterator[str]:
    yield _wrap(describe_sequence(finding.sequence), "  Sequence:")
    for index, sentence in enumerate(finding.cause):
        yield _wrap(sentence, "" if index else "  Cause:")
    yield _wrap(f"{finding.fix.field} of {finding.fix.object}", "  Change:")
    yield _wrap(finding.fix.advice, "")
    yield f"{'  Replay:':{LABEL_WIDTH}}kubesim run {shlex.quote(str(path))}"


def _single_replicas(singles: Sequence[Saved]) -> str:
    names = ", ".join(f"{each.subject.rpartition('/')[2]} ({format_seconds(each.seconds or 0)})" for each, _ in singles)
    return (
        f"✘ Single replica, down when its Pod is lost: {names}. Raise spec.replicas, or pass "
        f"--allow-single-replica. Replay: kubesim run {shlex.quote(str(singles[0][1]))}"
    )


def _verdict(report: Report) -> Iterator[str]:
    if report.tolerated_seconds:
        yield f"The longest tolerated downtime was {format_seconds(report.tolerated_seconds)}."
    if report.skipped:
        yield f"{pluralize(report.skipped, 'similar sequence')} did not run; --exhaustive runs them."
    findings = f"✘ {pluralize(len(report.findings), 'finding')}" if report.findings else "✔ No findings"
    cluster = f"on {pluralize(report.nodes, 'node')} in {pluralize(report.zones, 'zone')}"
    if report.sequences:
        tested = f"{pluralize(len(report.workloads), 'workload')} and {pluralize(len(report.services), 'Service')}"
        yield f"{findings} in {pluralize(report.sequences, 'sequence')} of disruptions, for {tested} {cluster}."
    else:
        yield f"{findings}: the application does not start {cluster}, so no disruption was tried."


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
            "fix": msgspec.to_builtins(finding.fix),
            "scenario": str(path),
        }
        for finding, path in saved
    ]
    return {"ok": not findings, **msgspec.structs.asdict(report), "findings": findings}


def as_junit(report: Report, saved: Sequence[Saved]) -> str:
    """A JUnit report: a failed test case for each finding, and a passed one for each other workload and Service."""
    blamed = {name for finding, _ in saved for name in (finding.subject, finding.fix.object)}
    others = [name for name in (*report.workloads, *report.services) if name not in blamed]
    skipped = 0 if report.sequences else len(others)
    counts = {"tests": str(len(saved) + len(others)), "failures": str(len(saved)), "skipped": str(skipped)}
    root = ElementTree.Element("testsuites", counts)
    suite = ElementTree.SubElement(root, "testsuite", counts, name="kubesim test app", errors="0")
    for finding, path in saved:
        case = ElementTree.SubElement(suite, "testcase", classname=finding.subject, name=path.name)
        failure = ElementTree.SubElement(case, "failure", type=finding.kind.value, message=finding.summary)
        failure.text = "\n".join(_details(finding, path))
    for name in others:
        case = ElementTree.SubElement(suite, "testcase", classname=name, name="available")
        if skipped:
            ElementTree.SubElement(case, "skipped", message="The application does not start.")
    ElementTree.SubElement(suite, "system-out").text = "\n".join([*report.assumptions, *report.notes])
    ElementTree.indent(root)
    return f'<?xml version="1.0" encoding="utf-8"?>\n{ElementTree.tostring(root, encoding="unicode")}\n'
