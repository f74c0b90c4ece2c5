"""Presents a report as JUnit XML."""

import re
from collections.abc import Sequence
from xml.etree import ElementTree

from kubesim.testing.applications.model.findings import UNTESTED, Report
from kubesim.testing.applications.reporting.report import (
    Saved,
    describe_acceptance,
    details,
    name_of,
    remarks,
    unique_names,
)

# XML 1.0 cannot contain these characters, not even as references.
NOT_IN_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


def as_junit(report: Report, saved: Sequence[Saved]) -> str:
    """A finding or an untested workload is a failed test case, or a skipped one if it is accepted. The others pass."""
    root = ElementTree.Element("testsuites")
    suite = ElementTree.SubElement(root, "testsuite", name="kubesim test app", errors="0")
    for (finding, path), name in zip(saved, unique_names(report.findings), strict=True):
        case = ElementTree.SubElement(suite, "testcase", classname=finding.subject, name=name)
        failure = ElementTree.SubElement(case, "failure", type=finding.kind.value, message=finding.summary)
        failure.text = "\n".join(details(finding, path))
    for untested in report.untested:
        case = ElementTree.SubElement(suite, "testcase", classname=untested.subject, name="available")
        ElementTree.SubElement(case, "failure", type=UNTESTED, message=f"Not tested: {untested.reason}.")
    failures = len(suite)
    accepted = [each for each in report.accepted if each.is_finding or each.kind == UNTESTED]
    skipped = [(each.subject, name_of(each.kind, each.subject), describe_acceptance(each)) for each in accepted]
    mentioned = {name for finding, _ in saved for name in (finding.subject, finding.fix.object, *finding.services)}
    mentioned |= {name for finding, _ in saved for name in finding.workloads}
    mentioned |= {subject for subject, _, _ in skipped}
    passed = [name for name in (*report.workloads, *report.services) if name not in mentioned]
    if not report.sequences:
        skipped += [(name, "available", "The application does not start.") for name in passed]
        passed = []
    for subject, name, message in skipped:
        case = ElementTree.SubElement(suite, "testcase", classname=subject, name=name)
        ElementTree.SubElement(case, "skipped", message=message)
    for subject in passed:
        ElementTree.SubElement(suite, "testcase", classname=subject, name="available")
    counts = {"tests": str(len(suite)), "failures": str(failures), "skipped": str(len(skipped))}
    root.attrib |= counts
    suite.attrib |= counts
    ElementTree.SubElement(suite, "system-out").text = "\n".join(remarks(report, is_verbose=True))
    ElementTree.indent(root)
    text = NOT_IN_XML.sub(lambda found: ascii(found[0]).strip("'"), ElementTree.tostring(root, encoding="unicode"))
    return f'<?xml version="1.0" encoding="utf-8"?>\n{text}\n'
