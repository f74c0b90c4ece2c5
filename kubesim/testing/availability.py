"""The conditions and disruptions of `kubesim test app`, for tests with the `cluster` fixture or under `simulate`.

    always(lambda c: service_answers(c, "web"))
    await survives(rollout(), drain("node-1"), crash("node-2"), max_downtime=60)

A Service is named NAME or NAMESPACE/NAME.
"""

from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from operator import methodcaller
from os import PathLike
from pathlib import Path

import msgspec

from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.scenario.setup.boot_addons import ADDONS_SECONDS
from kubesim.testing.applications.installing.assumptions import BEHAVIOR, apply_installation, prepare_cluster
from kubesim.testing.applications.installing.manifests import read_application
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind, Finding, describe_sequence
from kubesim.testing.applications.model.monitor import Outage, OutageMonitor, answering_pods
from kubesim.testing.applications.searching.application import Application, find_workloads
from kubesim.testing.applications.searching.placement import placement_of
from kubesim.testing.applications.searching.trial import Trial
from kubesim.testing.conditions.over_time import current_scope, must_be_decided, present
from kubesim.testing.properties.counterexamples.journal import journal_of
from kubesim.testing.test_run.errors import BrokenInvariantError, MistakeError
from kubesim.testing.test_run.missing_awaits import must_be_awaited

NOT_ENTERED = "`stays_available` checked nothing; write `with stays_available(...):`"
# pytest leaves this module out of the traceback of a failure whose message is complete.
__tracebackhide__ = methodcaller("errisinstance", (BrokenInvariantError, MistakeError))


@must_be_awaited
async def install_application(*manifests: str | PathLike[str] | Object) -> list[str]:
    """Installs an application as `kubesim test app` does, and returns the assumptions. It does not wait for the Pods.

    The test needs `@pytest.mark.cluster(behavior="healthy")`, and its nodes have to fit the application. If the
    application needs disks, their addon first gets 30 s to start.

    Args:
        *manifests: Files, directories or objects.
    """
    cluster = present()
    if cluster.behavior != BEHAVIOR:
        raise MistakeError(f'install_application needs @pytest.mark.cluster(behavior="{BEHAVIOR}")')
    objects: list[Object] = []
    for each in manifests:
        objects += [each] if isinstance(each, dict) else read_application([Path(each)])
    journal = journal_of(cluster)
    with journal.booting() if journal else nullcontext():
        running = list(cluster.enabled_addons)
        installation = await prepare_cluster(cluster, objects)
        if any(each not in running for each in installation.addons):
            await cluster.run_for(ADDONS_SECONDS)  # As before the first step of a scenario.
    with journal.installing() if journal else nullcontext():
        return list((await apply_installation(cluster, installation)).assumptions)


def service_answers(cluster: SimCluster, service: str) -> bool:
    """Whether a Service has at least one endpoint whose process runs and listens.

    Unlike the status in the API, this is false from the moment the node of its last Pod crashes. It sends no request,
    so it does not see overload, NetworkPolicies, or requests to a dead or terminating endpoint. `cluster.traffic` does.
    """
    return bool(answering_pods(cluster, _key(service)))


def stays_available(service: str, *more: str, max_downtime: float = 0) -> AbstractContextManager[None]:
    """Fails the test if `service_answers` is false for more than `max_downtime` seconds in total during the block."""
    return _DowntimeLimit([_key(each) for each in (service, *more)], max_downtime)


@must_be_decided
async def survives(
    *disruptions: Disruption, max_downtime: float = 0, quorums: Mapping[str, int | None] | None = None
) -> None:
    """Waits until all workloads run, runs each CronJob once, and then runs and repairs each disruption.

    Any finding fails the test, including a Service that has no endpoint before the first disruption. Like
    `service_answers`, it sends no request.

    Args:
        *disruptions: Results of `rollout`, `drain`, `crash` and `zone_loss` in `kubesim.testing.availability`.
        max_downtime: The tolerated seconds without an endpoint or a quorum, for each disruption.
        quorums: By workload name, how many of its Pods have to work; None for a majority.
    """
    cluster = present()
    await cluster.run_for(1)  # The observer has to see the objects that the test has just created.
    trial = Trial(_RunningTest(cluster), Application(find_workloads(cluster, ())))
    _fail_on(await trial.start())
    # An operator of a test has already created its Pods, so it is no excuse for a Service without endpoints.
    _fail_on(await trial.inspect((), quorums or {}, has_operators=False))
    for disruption in [_with_nodes(cluster, each) for each in disruptions]:
        findings = await trial.disrupt(disruption)
        _fail_on([each for each in findings if each.seconds is None or each.seconds > max_downtime])


def rollout() -> Disruption:
    """The Pods of all workloads are replaced, as after a change of their Pod templates."""
    return Disruption(DisruptionKind.ROLLOUT)


def drain(node: str) -> Disruption:
    """A node is drained, and uncordoned when its Pods have been replaced."""
    return Disruption(DisruptionKind.DRAIN, (node,))


def crash(node: str) -> Disruption:
    """A node is powered off until its Pods have been replaced, with default flags for at most 10 minutes."""
    return Disruption(DisruptionKind.CRASH, (node,))


def zone_loss(zone: str) -> Disruption:
    """All nodes of a zone crash at the same time."""
    return Disruption(DisruptionKind.ZONE_LOSS, zone=zone)


class _DowntimeLimit:
    """A class, because `contextmanager` would add its frame to the traceback of a failure."""

    def __init__(self, services: Sequence[str], max_downtime: float) -> None:
        self._monitor = OutageMonitor(present(), services)
        self._max_downtime = max_downtime
        self._mistakes = current_scope().mistakes
        self._mistakes.append(NOT_ENTERED)

    def __enter__(self) -> None:
        if NOT_ENTERED in self._mistakes:
            self._mistakes.remove(NOT_ENTERED)
        self._monitor.__enter__()

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        self._monitor.__exit__()
        if error_type is not None:
            return
        if self._monitor.unseen_services:
            raise BrokenInvariantError(f"there is no Service {self._monitor.unseen_services[0]}")
        by_subject: dict[str, list[Outage]] = {}
        for outage in self._monitor.outages:
            by_subject.setdefault(outage.subject, []).append(outage)
        lines = []
        for subject, outages in by_subject.items():
            seconds = round(sum(each.seconds for each in outages), 9)
            what = f"{subject} had no endpoint that answers"
            if all(each.is_partial for each in outages):
                ports = sorted({port for each in outages for port in each.ports})
                what += f" on port {' or '.join(map(str, ports))}"
            if seconds > self._max_downtime:
                lines.append(f"{what} for {seconds:g} s; max_downtime is {self._max_downtime:g}")
        if lines:
            raise BrokenInvariantError("\n".join(lines))


class _RunningTest:
    """A test's cluster, with its time in the form that a trial needs."""

    def __init__(self, cluster: SimCluster) -> None:
        self.cluster = cluster

    @property
    def now(self) -> float:
        return self.cluster.sim.clock.now()


def _key(service: str) -> str:
    return service if "/" in service else f"default/{service}"


def _with_nodes(cluster: SimCluster, disruption: Disruption) -> Disruption:
    """Adds the nodes of a zone. Raises LookupError if the cluster has no such zone or node."""
    placement = placement_of(cluster)
    names = [node.name for node in placement.nodes]
    if unknown := [each for each in disruption.nodes if each not in names]:
        raise LookupError(f'the cluster has no Ready node "{unknown[0]}"; it has {", ".join(names)}')
    if disruption.kind is not DisruptionKind.ZONE_LOSS:
        return disruption
    if disruption.zone not in placement.zones:
        raise LookupError(f'no node is in the zone "{disruption.zone}"; create nodes with NodeConfig(NAME, zone=ZONE)')
    members = tuple(node.name for node in placement.nodes if node.zone == disruption.zone)
    return msgspec.structs.replace(disruption, nodes=members)


def _fail_on(findings: Sequence[Finding]) -> None:
    lines = []
    for finding in findings:
        lines += [finding.summary, f"  after: {describe_sequence(finding.sequence)}"]
        lines += [f"  cause: {text}" for text in finding.cause]
        lines += [f"  assumed: {finding.assumption}"] if finding.assumption else []
        lines.append(f"  change: {finding.fix.field} of {finding.fix.object}. {finding.fix.advice}")
    if findings:
        error = BrokenInvariantError("\n".join(lines))
        fix = findings[0].fix
        error.cause = " ".join(findings[0].cause)  # A disruption has been repaired, so the last state does not show it.
        error.fix = f"Change {fix.field} of {fix.object}. {fix.advice}"
        raise error
