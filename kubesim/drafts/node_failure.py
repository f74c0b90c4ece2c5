"""Drafts a lesson in which the node of an application's database fails, or else the node of its last tier."""

from functools import partial
from typing import NamedTuple

from kubesim.drafts.errors import DraftError
from kubesim.drafts.node_failure_text import RESTART_SECONDS, Outage, body_of, introduction_of
from kubesim.drafts.roles import Role
from kubesim.drafts.setup import Draft, Setup
from kubesim.drafts.storage import storage_of
from kubesim.drafts.tiers import STEP_SECONDS, Tiers
from kubesim.drafts.trial import check_lesson, installed, send_requests
from kubesim.scenario.setup.pod_nodes import PodReference, node_of
from kubesim.sim import run
from kubesim.testing.applications.model.workloads import Workload, pods_by_workload

NODES_MAX = 6
SEEDS = (1, 2, 3)
WATCH_SECONDS = 2 * RESTART_SECONDS  # A disk is detached from a failed node only after twelve minutes.


class Placement(NamedTuple):
    """The tiers on the node that is to fail."""

    setup: Setup
    node: str
    affected: list[Workload]  # They have a Pod there.
    lost: list[Workload]  # They have no other Pod, and neither have their alternatives.
    keeps_pod: bool  # The target itself has another Pod.


def draft_lesson(name: str, setup: Setup, tiers: Tiers) -> Draft:
    """Raises DraftError if the failure shows nothing."""
    target = _target_of(tiers)
    at_seconds = tiers.ready_seconds + STEP_SECONDS
    placement = _best_placement(setup, tiers, target, at_seconds)
    outage = run(partial(_outage_of, placement, tiers, target, at_seconds))
    introduction = introduction_of(tiers, outage) + setup.replay_settings()
    files = placement.setup.files(name, introduction, body_of(tiers, outage))
    summary = f"The lesson sends requests to {tiers.url}, and powers off the node of {target.name}."
    return Draft(files, [*check_lesson(files), summary])


def _target_of(tiers: Tiers) -> Workload:
    """The last database, or else the last other store, or else the last tier that has no copies."""

    def rank(tier: Workload) -> tuple[bool, ...]:
        role = tiers.roles[tier]
        return role is Role.DATABASE, role.stores_data, len(tiers.alternatives[tier]) == 1

    return max(reversed(tiers.workloads), key=rank)


def _best_placement(setup: Setup, tiers: Tiers, target: Workload, at_seconds: float) -> Placement:
    """Tries seeds and further nodes until the target shares its node with no other tier, so that it is the cause."""
    tried = []
    for count in range(len(setup.nodes), max(len(setup.nodes), NODES_MAX) + 1):
        sized = setup if count == len(setup.nodes) else setup.with_nodes(count)
        for seed in SEEDS:
            tried.append(run(partial(_placement_of, sized._replace(seed=seed), tiers, target, at_seconds)))
            if tried[-1].affected == [target]:
                return tried[-1]
    return min(tried, key=lambda each: len(each.lost))


async def _placement_of(setup: Setup, tiers: Tiers, target: Workload, at_seconds: float) -> Placement:
    async with installed(setup) as scenario_run:
        cluster = scenario_run.cluster
        await cluster.run_for(at_seconds - scenario_run.now)
        node = node_of(cluster, PodReference(target.kind.lower(), target.namespace, target.name))
        pods = pods_by_workload(cluster)
    nodes = {each: {pod.object["spec"].get("nodeName") for pod in own} - {None} for each, own in pods.items()}
    places = {
        tier: {one for each in tiers.alternatives[tier] for one in nodes.get(each, ())} for tier in tiers.workloads
    }
    affected = [each for each in tiers.workloads if node in places[each]]
    return Placement(
        setup, node, affected, [each for each in affected if places[each] == {node}], len(nodes[target]) > 1
    )


async def _outage_of(placement: Placement, tiers: Tiers, target: Workload, at_seconds: float) -> Outage:
    async with installed(placement.setup) as scenario_run:
        cluster = scenario_run.cluster
        await cluster.run_for(at_seconds - scenario_run.now)
        stores = {each: storage_of(cluster, each, placement.setup.objects) for each in tiers.workloads}
        cluster.faults.crash(placement.node)
        outage = Outage(target, placement.lost, placement.keeps_pod, stores, at_seconds, None)
        last_failure = None
        while scenario_run.now < at_seconds + WATCH_SECONDS:
            last_failure = (await send_requests(scenario_run, tiers.url, RESTART_SECONDS)).last_failure or last_failure
            if last_failure is None:
                raise DraftError(
                    f"no request to {tiers.url} fails with the node of {target.name}, so there is nothing to show"
                )
            if last_failure < scenario_run.now - STEP_SECONDS:
                return outage._replace(seconds=last_failure - at_seconds)
    return outage
