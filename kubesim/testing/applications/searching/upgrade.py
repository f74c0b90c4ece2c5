"""Upgrades the previous release of an application to the new one, and reports what goes wrong.

The upgrade runs twice. With client-side apply, its outages and its rollout are measured. Server-side apply merges
fields differently, so a second run only looks for objects that it rejects in addition.
"""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import msgspec

from kubesim.api.errors import ApiError
from kubesim.api.services import selector_of
from kubesim.api.stored import Object
from kubesim.api.yaml_writer import dump_all
from kubesim.history.scenario_writer import write_files
from kubesim.kubectl import Kubectl
from kubesim.kubectl.errors import FAILURES
from kubesim.phrases import join_names
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.sim import run
from kubesim.testing.applications.diagnosis import upgrade_fixes
from kubesim.testing.applications.diagnosis.routing import lost_backends
from kubesim.testing.applications.diagnosis.upgrade_risks import replica_resets
from kubesim.testing.applications.installing.images import image_mistakes
from kubesim.testing.applications.installing.upgrade_plan import UpgradePlan, missing_prerequisites
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind, Finding, FindingKind
from kubesim.testing.applications.model.monitor import Outage, OutageMonitor
from kubesim.testing.applications.searching.application import Application, ApplicationError, find_workloads
from kubesim.testing.applications.searching.environment import Environment, without_secret_values
from kubesim.testing.applications.searching.placement import placement_of
from kubesim.testing.applications.searching.trial import Trial

UPGRADE = (Disruption(DisruptionKind.UPGRADE),)
APPLY = "apply"
SERVER_SIDE_APPLY = "apply --server-side --force-conflicts"
METHOD = (
    "The upgrade applies the new and changed objects, and then deletes those that the release no longer has, as "
    "`helm upgrade` does. Changed hooks, and workloads that are Helm hooks, are deleted and created again."
)


class Upgrade:
    """The upgrade of `application`, which `previous` installs. `directory` is for temporary files."""

    def __init__(self, previous: Environment, application: Application, plan: UpgradePlan, directory: Path) -> None:
        self._previous = previous
        self._application = application
        self._plan = plan
        self._directory = directory
        self._files = {_file("new", each): [without_secret_values(plan.new[each])] for each in plan.applied}
        removed_or_changed = (*plan.updated, *plan.recreated, *plan.deleted)
        self._files |= {_file("old", each): [without_secret_values(plan.old[each])] for each in removed_or_changed}

    def run(self) -> list[Finding]:
        """Returns what went wrong, including outages of any length. The findings replay in `previous`."""
        write_files({name: dump_all(objects) for name, objects in self._files.items()}, self._directory)
        findings = run(self._with_client_side_apply)
        rejected = {each.subject for each in findings if each.kind is FindingKind.UPGRADE_REJECTED}
        findings += [each for each in run(self._with_server_side_apply) if each.subject not in rejected]
        replace = msgspec.structs.replace
        return [replace(each, sequence=UPGRADE, replay=replace(each.replay, files=self._files)) for each in findings]

    async def _with_client_side_apply(self) -> list[Finding]:
        plan = self._plan
        services = [key for group in self._application.services for key in group.keys if _still_selects(plan, key)]
        quorums = [each for each in self._application.quorums if each.workload.subject in plan.new]
        async with self._previous.started() as scenario_run:
            cluster = scenario_run.cluster
            before = await self._start(scenario_run, "The new release is applied.")
            placement = placement_of(cluster)
            with OutageMonitor(cluster, services, quorums) as monitor:
                errors = await self._apply(before, APPLY, plan.applied)
                # The inspector explains downtime with the new strategy, so it needs the state before any deletion.
                before.inspector.begin(Disruption(DisruptionKind.ROLLOUT), placement, self._application)
                for subject in plan.deleted:
                    await self._kubectl(before, f"delete --ignore-not-found -f {_file('old', subject)}")
                await cluster.run_for(1)  # The observer has to see the new workloads.
                try:
                    workloads = find_workloads(cluster, list(plan.new.values()))
                except ApplicationError:  # The API server has rejected all of them.
                    return list(self._rejections(before, errors))
                after = Trial(scenario_run, Application(workloads), before.inspector)
                stuck = await after.recover(FindingKind.STUCK_ROLLOUT)
            outages = monitor.outages
            downtime = [self._explained(each, outages) for each in before.inspector.downtime(outages)]
            mistakes = [*missing_prerequisites(plan), *lost_backends(cluster, plan)]
            for obj in plan.with_new_images:
                mistakes += image_mistakes(obj, cluster.registries, is_upgrade=True)
            lost = [before.inspector.of_mistake(each) for each in mistakes]
            stuck = [each for each in stuck if all(each.subject != other.subject for other in lost)]
            return [*self._rejections(before, errors), *lost, *stuck, *downtime]

    async def _with_server_side_apply(self) -> list[Finding]:
        async with self._previous.started() as scenario_run:
            trial = await self._start(scenario_run, "Both releases are applied with server-side apply.")
            for subject in self._plan.updated:  # This moves the ownership of the fields to server-side apply.
                if await self._kubectl(trial, f"{SERVER_SIDE_APPLY} -f {_file('old', subject)}"):
                    return []  # The previous release cannot have been deployed this way.
            errors = await self._apply(trial, SERVER_SIDE_APPLY, self._plan.applied)
            return list(self._rejections(trial, errors, upgrade_fixes.SERVER_SIDE_ONLY))

    async def _start(self, scenario_run: ScenarioRun, say: str) -> Trial:
        trial = Trial(scenario_run, self._application)
        await trial.start()
        await trial.align()
        trial.inspector.record({"say": say})
        return trial

    async def _apply(self, trial: Trial, verb: str, subjects: Sequence[str]) -> dict[str, ApiError]:
        """Like Helm and kubectl, it goes on after a rejected object."""
        errors = {}
        for subject in subjects:
            if subject in self._plan.recreated:
                await self._kubectl(trial, f"delete --ignore-not-found -f {_file('old', subject)}")
            if error := await self._kubectl(trial, f"{verb} -f {_file('new', subject)}"):
                errors[subject] = error
        return errors

    async def _kubectl(self, trial: Trial, command: str) -> ApiError | None:
        """Runs and records a command. Returns the API server's error if it is rejected."""
        step: Object = {"kubectl": command}
        trial.inspector.record(step)
        try:
            await Kubectl(trial.cluster.client, self._directory).run(command)
        except FAILURES as failure:
            error = failure if isinstance(failure, ApiError) else failure.__cause__
            if not isinstance(error, ApiError):
                raise
            step["refused"] = error.message.rpartition(": ")[2]
            return error
        return None

    def _rejections(self, trial: Trial, errors: Mapping[str, ApiError], *more: str) -> Iterator[Finding]:
        for subject, error in errors.items():
            cause, fix = upgrade_fixes.for_rejection(subject, self._plan, error)
            yield Finding(
                kind=FindingKind.UPGRADE_REJECTED,
                subject=subject,
                summary=f"The upgrade of {subject} is rejected",
                sequence=UPGRADE,
                cause=(cause, *more),
                fix=fix,
                replay=trial.inspector.replay(),
            )

    def _explained(self, finding: Finding, outages: Sequence[Outage]) -> Finding:
        """Blames an outage on the change between the releases that caused it, if there is one."""
        if finding.kind is FindingKind.LOST_QUORUM and finding.subject in self._plan.recreated:
            cause, fix = upgrade_fixes.for_recreation(finding.subject, self._plan.new[finding.subject])
            return msgspec.structs.replace(finding, cause=(cause,), fix=fix)
        for reset in replica_resets(self._plan):
            if (finding.kind, finding.subject) == (FindingKind.LOST_QUORUM, reset.subject):
                return msgspec.structs.replace(finding, cause=(f"{reset.summary}.",), fix=reset.fix)
        for group in self._application.services:
            own = [each for each in outages if each.subject.removeprefix("Service ") in group.keys]
            if not own or not finding.summary.startswith(tuple(f"{each.subject} " for each in own)):
                continue
            service = next(each.subject for each in own if finding.summary.startswith(f"{each.subject} "))
            if (explanation := upgrade_fixes.for_outage(service, self._plan, group.workloads)) is not None:
                finding = msgspec.structs.replace(finding, cause=explanation[:1], fix=explanation[1])
            if not all(each.is_over for each in own):  # No limit tolerates an outage that does not end.
                summary = describe_lasting_outage(service, own)
                changes = {"kind": FindingKind.OUTAGE, "subject": service, "summary": summary, "seconds": None}
                finding = msgspec.structs.replace(finding, **changes)
        return finding


def describe_lasting_outage(service: str, outages: Sequence[Outage]) -> str:
    """The summary for a Service that has not recovered. It names the failed ports if the others still answer."""
    last = [each for each in outages if each.subject == service][-1]
    where = f" on port {join_names(last.ports)}" if last.is_partial else ""
    return f"{service} has no endpoint that answers{where} after the upgrade"


def _still_selects(plan: UpgradePlan, key: str) -> bool:
    """Whether a Service should have Pods as its endpoints in the new release."""
    return bool(selector_of(plan.new.get(f"Service {key}", {})))


def _file(release: str, subject: str) -> str:
    """`new/Service.default.web.yaml`."""
    return f"{release}/{subject.replace(' ', '.').replace('/', '.')}.yaml"
