"""Tests a release of an application: alone, or in comparison with the previous release and as an upgrade from it."""

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import msgspec

from kubesim.api.stored import Object
from kubesim.kubectl import ManifestError
from kubesim.phrases import join_names
from kubesim.scenario import Loaded
from kubesim.testing.applications.diagnosis.upgrade_risks import upgrade_risks
from kubesim.testing.applications.installing.nodes import ClusterShape, fit_nodes
from kubesim.testing.applications.installing.release_namespace import placed_in
from kubesim.testing.applications.installing.selection import is_custom, select_objects
from kubesim.testing.applications.installing.upgrade_plan import UpgradePlan, plan_upgrade
from kubesim.testing.applications.model.findings import (
    THE_UPGRADE,
    Finding,
    FindingKind,
    Fix,
    Report,
    Risk,
    Untested,
    WarningKind,
    describe_sequence,
)
from kubesim.testing.applications.model.workloads import RESOURCES
from kubesim.testing.applications.reporting.acceptance import PreviousRelease, is_known, known_mistakes
from kubesim.testing.applications.searching.application import Application, ApplicationError
from kubesim.testing.applications.searching.changes import equally_protected
from kubesim.testing.applications.searching.environment import Environment
from kubesim.testing.applications.searching.search import Disruptions, Search, SearchOptions
from kubesim.testing.applications.searching.upgrade import METHOD, Upgrade


class Release:
    """A release in a cluster that also fits the `previous` one.

    Raises what `Environment` raises.
    """

    def __init__(
        self,
        objects: Sequence[Object],
        previous: Sequence[Object],
        cluster: ClusterShape | Loaded,
        directory: Path,
        seed: int | None,
        *,
        strict_images: bool | None = None,
    ) -> None:
        if previous:
            objects, previous = _in_same_namespace(objects, previous)
        self._objects = objects
        self._previous_objects = previous
        self._cluster = cluster
        self._directory = directory
        self._create_environment: Callable[[Sequence[Object], str], Environment] = lambda release, name: Environment(
            release, cluster, directory / name, seed, [previous, objects], strict_images=strict_images
        )
        self.environment = self._create_environment(objects, "new")
        self._previous_environment = self.environment
        self.previous: PreviousRelease | None = None  # Set by `test` if the upgrade was tested.

    def test(self, options: SearchOptions, on_progress: Callable[[str], None]) -> Report:
        """Returns every occurrence of a mistake. Raises ApplicationError if there is nothing to test."""

        def show(sequence: Disruptions) -> None:
            on_progress(describe_sequence(sequence))

        report = Search(self.environment, self._objects, options, show).run()
        if not self._previous_objects or not report.sequences:
            return report
        try:
            application, before = self._test_previous(options, on_progress)
        except (ApplicationError, ManifestError) as error:
            reason = f"the previous release cannot be tested ({error}), so no finding counts as known"
            return msgspec.structs.replace(report, untested=[*report.untested, Untested(THE_UPGRADE, reason)])
        custom = list(filter(is_custom, self._objects))
        plan = plan_upgrade(self._previous_environment.installation, self.environment.installation, custom)
        mistakes = known_mistakes([*before.findings, *before.warnings])
        self.previous = PreviousRelease(mistakes, equally_protected(plan.old, plan.new))
        on_progress("upgrade")
        return self._with_upgrade(report, application, plan, options)

    def save(self, finding: Finding, directory: Path) -> None:
        """Writes a finding as a scenario."""
        environment = self._previous_environment if finding.is_upgrade else self.environment
        environment.save(finding, directory)

    def _test_previous(self, options: SearchOptions, on_progress: Callable[[str], None]) -> tuple[Application, Report]:
        def show(sequence: Disruptions) -> None:
            on_progress(f"{describe_sequence(sequence)} (previous release)")

        previous = self._create_environment(self._previous_objects, "previous")
        self._previous_environment = previous
        search = Search(previous, self._previous_objects, _for_objects(options, previous.installation.objects), show)
        report = search.run()
        if not report.sequences:
            raise ApplicationError(report.findings[0].summary)
        return search.application, report

    def _with_upgrade(
        self, report: Report, application: Application, plan: UpgradePlan, options: SearchOptions
    ) -> Report:
        self._previous_environment.add_addons(self.environment.installation.addons)
        findings = Upgrade(self._previous_environment, application, plan, self._directory / "upgrade").run()
        tolerated = [each.seconds or 0 for each in findings if options.tolerates(each)]
        added = [each for each in findings if not options.tolerates(each) and not self._is_explained(each, report)]
        risks = [each for each in upgrade_risks(plan) if all(each.fix != finding.fix for finding in added)]
        confirmed = [*(each.summary for each in added), *(each.summary for each in risks)]
        warnings = [each for each in report.warnings if each.summary not in confirmed]
        return msgspec.structs.replace(
            report,
            findings=[*added, *report.findings],
            warnings=[*risks, *self._new_nodes(), *warnings],
            tolerated_seconds=max(report.tolerated_seconds, *tolerated, 0),
            assumptions=[*report.assumptions, METHOD],
            has_upgrade=True,
        )

    def _is_explained(self, finding: Finding, report: Report) -> bool:
        """Whether the new release has a finding of its upgrade in any rollout, or already after its installation."""
        is_blocking_hook = finding.kind is FindingKind.NOT_STARTED and finding.subject.startswith(("Job ", "Pod "))
        if finding.is_stuck_upgrade or is_blocking_hook:  # A hook can block the installation for another reason.
            return False
        if is_known(finding, known_mistakes(report.findings)):
            return True
        kinds = (FindingKind.NOT_STARTED, FindingKind.PARTIAL_OUTAGE)
        # A mistake that the previous release also has is not reported, so it cannot stand for this one.
        new = (each for each in report.findings if self.previous is None or not self.previous.has(each))
        is_broken = any(each.kind in kinds and each.subject == finding.subject for each in new)
        return is_broken and finding.kind in (*kinds, FindingKind.OUTAGE)

    def _new_nodes(self) -> Iterator[Risk]:
        """The nodes grow to fit the new release, but the real cluster does not."""
        if not isinstance(self._cluster, ClusterShape):
            return
        old = self._previous_environment.installation.objects
        before = fit_nodes(self._cluster, [old]).properties
        after = fit_nodes(self._cluster, [old, self.environment.installation.objects]).properties
        if added := [each for each in after if each not in before]:
            summary = f"Unlike the previous release, the new one is tested with {join_names(added)}"
            advice = "Check its requests and node selectors. To test your real nodes, pass --cpu, --memory or --on."
            yield Risk(WarningKind.NEW_NODES, "The cluster", summary, Fix("the workloads", "spec.template", advice))


def _in_same_namespace(new: Sequence[Object], old: Sequence[Object]) -> tuple[Sequence[Object], Sequence[Object]]:
    """A Helm release that does not reveal its namespace is in that of the other release."""
    new_namespace = select_objects(new).namespace
    old_namespace = select_objects(old).namespace
    if new_namespace and not old_namespace:
        return new, placed_in(old, new_namespace)
    if old_namespace and not new_namespace:
        return placed_in(new, old_namespace), old
    return new, old


def _for_objects(options: SearchOptions, objects: Sequence[Object]) -> SearchOptions:
    """Leaves out the quorums of workloads that only the new release has."""
    names = [f"{obj['kind'].lower()}/{obj['metadata']['name']}" for obj in objects if obj["kind"] in RESOURCES]
    names += [name.partition("/")[2] for name in names]
    quorums = {name: members for name, members in options.quorums.items() if name.lower() in names}
    return msgspec.structs.replace(options, quorums=quorums)
