"""Finds the Service that receives an application's requests, and the workloads that such a request needs.

It runs the application, disconnects one workload at a time, and sends requests.
"""

import asyncio
import math
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.resources import SERVICES
from kubesim.api.services import selector_of, selects
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.drafts.errors import DraftError
from kubesim.drafts.gaps import Bypass, Gaps, find_gaps
from kubesim.drafts.roles import Role, is_auxiliary, role_of
from kubesim.drafts.setup import Setup
from kubesim.drafts.trial import installed, send_requests
from kubesim.drafts.wiring import Wiring, explain_call
from kubesim.history.narration.events import Line
from kubesim.history.scenario_writer import READY
from kubesim.phrases import join_names
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.testing.applications.model.workloads import (
    Workload,
    current,
    is_complete,
    labels_of,
    pod_template,
    workloads_of,
)
from kubesim.testing.applications.searching.application import is_tested
from kubesim.why import ClusterHistory, why

START_SECONDS_MAX = 600
STEP_SECONDS = 30
PROBE_SECONDS = 1.5
DISCONNECTED = "kubesim.dev/disconnected"  # No Pod has this label.
PROXIED_PATH = re.compile(r"location\s+(?:[=^~]+\s+)?(/[\w./-]+)\s*\{[^}]*proxy_pass")


class Entry(NamedTuple):
    """An address at which a workload may answer HTTP requests."""

    url: str
    service: str  # NAMESPACE/NAME.
    workload: Workload
    exposure: int  # As in `Wiring`.
    is_for_users: bool  # It is neither a tool, nor named like one.
    is_only_port: bool  # Of several ports, most are not meant for users.


class Tiers(NamedTuple):
    """The path of a request."""

    url: str
    workloads: list[Workload]  # The first one receives the request. Each comes before those that it needs.
    roles: dict[Workload, Role]
    alternatives: dict[Workload, list[Workload]]  # For each tier, itself and the workloads that can serve in its place.
    services: dict[Workload, str]  # The name of the Service through which each is reached.
    front: Workload | None  # Where users enter, or None if another server could be that place.
    ready_seconds: float  # By this time, the application has started.
    problems: dict[Workload, str]  # Why a workload of the application never has all its Pods ready.
    gaps: Gaps


async def find_tiers(setup: Setup, wiring: Wiring) -> Tiers:
    """Raises DraftError if no suitable address answers."""
    async with installed(setup) as scenario_run:
        cluster = scenario_run.cluster
        await cluster.run_for(STEP_SECONDS - scenario_run.now)
        workloads = _in_written_order(workloads_of(cluster), setup.objects)
        if not workloads:
            raise DraftError("the application has no Deployment, StatefulSet or DaemonSet")
        ready_seconds = await _wait_for_start(scenario_run, workloads)
        problems = {each: _problem_of(cluster, each) for each in workloads if not is_complete(current(cluster, each))}
        workloads = [each for each in workloads if field(current(cluster, each), "spec.replicas") != 0]
        roles = {each: role_of(_template(cluster, each)) for each in workloads}
        candidates = _candidates_of(cluster, roles, setup.objects, wiring)
        entries = await _answering(scenario_run, candidates)
        services = {each: found[0].name for each in workloads if (found := _services_of(cluster, each))}
        groups = {each: _alternatives_of(each, services, wiring) for each in services}
        needs = await _needs_of(scenario_run, entries, [groups[each] for each in groups if groups[each][0] == each])
        front = _front_of(candidates, needs, roles)
        failure = "" if front is None or front in entries else await _failure_of(scenario_run, front.url)
        chosen = front and _receiver_of(front, needs, roles, wiring)
        if front is None or chosen is None:
            raise DraftError("\n".join(_why_no_entry(cluster, failure, problems, wiring)))
    groups[chosen.workload] = _alternatives_of(chosen.workload, services, wiring._replace(copies={}))
    services[chosen.workload] = chosen.service.partition("/")[2]
    depth = {each: max((len(needs[one]) for one in entries if one.workload == each), default=0) for each in workloads}
    path = [chosen.workload, *sorted(needs[chosen], key=lambda each: (-depth[each], roles[each].stores_data))]
    reached = [one for each in path for one in groups[each]]
    other_paths = {each: one.url for one in entries if one.workload == chosen.workload for each in needs[one]}
    bypass = Bypass(front.workload, failure) if front.workload not in reached else None
    gaps = find_gaps(wiring, reached, {each: roles[each] for each in roles if each not in reached}, other_paths, bypass)
    rivals = {each.workload for each in candidates if not front.exposure or (each.exposure and each.is_for_users)}
    certain = front.workload if front.is_for_users and rivals <= {front.workload, *reached} else None
    return Tiers(chosen.url, path, roles, groups, services, certain, ready_seconds, problems, gaps)


def _candidates_of(
    cluster: SimCluster, roles: Mapping[Workload, Role], objects: Sequence[Object], wiring: Wiring
) -> list[Entry]:
    """The addresses of the servers, and those of the tools unless a server is published."""
    is_published = any(wiring.exposure.get(each) for each in roles if roles[each] is Role.SERVER)
    kinds = (Role.SERVER,) if is_published else (Role.SERVER, Role.TOOL)
    return [entry for each in roles if roles[each] in kinds for entry in _entries_of(cluster, each, objects, wiring)]


def _front_of(
    candidates: Sequence[Entry], needs: Mapping[Entry, list[Workload]], roles: Mapping[Workload, Role]
) -> Entry | None:
    """The address at which users enter. It is not in `needs` if it fails."""

    def rank(entry: Entry) -> tuple[int, ...]:
        is_published = bool(entry.exposure)
        is_public = is_published and entry.is_for_users
        return is_public, entry in needs, entry.is_for_users, is_published, *_depth_of(entry, needs, roles)

    return max(candidates, key=rank, default=None)


def _receiver_of(
    front: Entry, needs: Mapping[Entry, list[Workload]], roles: Mapping[Workload, Role], wiring: Wiring
) -> Entry | None:
    """The front, or an inner address that reaches a store if the front fails or makes no call.

    A Compose file shows what is behind its front, so its other services are not taken.
    """
    if needs.get(front):
        return front
    named = {each.callee for each in wiring.links if each.caller == front.workload}
    inner = [each for each in needs if each.is_for_users and (each.workload in named or not wiring.is_compose)]
    deep = [entry for entry in inner if any(roles[each].stores_data for each in needs[entry])]
    return max(deep, key=lambda each: _depth_of(each, needs, roles), default=front if front in needs else None)


def _depth_of(entry: Entry, needs: Mapping[Entry, list[Workload]], roles: Mapping[Workload, Role]) -> tuple[int, ...]:
    """Of two addresses, the one with the greater result shows more of the application."""
    needed = needs.get(entry, ())
    return len(needed), any(roles[each] is Role.DATABASE for each in needed), entry.exposure, entry.is_only_port


def _alternatives_of(workload: Workload, services: Mapping[Workload, str], wiring: Wiring) -> list[Workload]:
    """The copies of a workload's program, and the workloads behind the same Service."""
    return [
        each
        for each, service in services.items()
        if each in wiring.copies.get(workload, ())
        or (each.namespace, service) == (workload.namespace, services[workload])
    ]


def _in_written_order(workloads: Sequence[Workload], objects: Sequence[Object]) -> list[Workload]:
    controllers = [each for each in workloads if each.kind in READY]
    return [each for obj in objects for each in controllers if is_tested(each.kind, each.key, [obj])]


async def _wait_for_start(scenario_run: ScenarioRun, workloads: Sequence[Workload]) -> float:
    """The time by which all workloads that ever become ready have done so."""
    cluster = scenario_run.cluster
    most = -1
    ready_seconds = 0
    while True:
        ready = sum(is_complete(current(cluster, each)) for each in workloads)
        if ready > most:
            most = ready
            ready_seconds = round(scenario_run.now)
        if ready == len(workloads) or scenario_run.now >= START_SECONDS_MAX:
            return math.ceil(ready_seconds / STEP_SECONDS) * STEP_SECONDS
        await cluster.run_for(STEP_SECONDS)


def _problem_of(cluster: SimCluster, workload: Workload) -> str:
    answer = why(ClusterHistory(cluster), workload.resource, workload.key)
    assert answer is not None, "the workload exists"
    return answer.headline


def _template(cluster: SimCluster, workload: Workload) -> Object:
    return pod_template(current(cluster, workload))


def _services_of(cluster: SimCluster, workload: Workload) -> list[Stored]:
    """The Services that select a workload's Pods. Headless ones are last."""
    labels = labels_of(_template(cluster, workload))
    services = [each for each in cluster.all(SERVICES) if selector_of(each.object)]
    found = [each for each in services if selects(each.object, workload.namespace, labels)]
    return sorted(found, key=lambda each: (field(each.object, "spec.clusterIP") == "None", each.name != workload.name))


def _entries_of(cluster: SimCluster, workload: Workload, objects: Sequence[Object], wiring: Wiring) -> Iterator[Entry]:
    """Each TCP port of its Services, with `/` and with the paths that an nginx of the application passes on."""
    texts = (str(text) for obj in objects if obj["kind"] == "ConfigMap" for text in (obj.get("data") or {}).values())
    paths = dict.fromkeys(["", *(path for text in texts for path in PROXIED_PATH.findall(text))])
    exposure = wiring.exposure.get(workload, 0)
    is_for_users = role_of(_template(cluster, workload)) is Role.SERVER and not is_auxiliary(workload.name)
    for service in _services_of(cluster, workload):
        spec = service.object["spec"]
        host = service.name if service.namespace == "default" else f"{service.name}.{service.namespace}"
        ports = [each["port"] for each in spec.get("ports", ()) if each["protocol"] == "TCP"]
        for port in ports:
            address = host if port == 80 else f"{host}:{port}"
            for path in paths:
                yield Entry(f"http://{address}{path}", service.key, workload, exposure, is_for_users, len(ports) == 1)


async def _answering(scenario_run: ScenarioRun, entries: Sequence[Entry]) -> list[Entry]:
    reports = await asyncio.gather(*(send_requests(scenario_run, each.url, PROBE_SECONDS) for each in entries))
    return [entry for entry, report in zip(entries, reports, strict=True) if not report.failed]


async def _failure_of(scenario_run: ScenarioRun, url: str) -> str:
    lines: list[Line] = []
    report = await send_requests(scenario_run, url, PROBE_SECONDS, lines.append)
    cause = next((f" ({line.because})" for line in lines if line.because), "")
    return f"{url} gives: {join_names(report.failures)}{cause}"


def _why_no_entry(cluster: SimCluster, failure: str, problems: Mapping[Workload, str], wiring: Wiring) -> Iterator[str]:
    if failure:
        yield f"no entry of the application answers HTTP requests; {failure}"
    else:
        yield (
            "the application has no web server that could receive requests; give one a Service with a TCP port "
            "(in a Compose file, `ports` or `expose`)"
        )
    services = (each for each in cluster.all(SERVICES) if selector_of(each.object))
    if portless := [each.name for each in services if not field(each.object, "spec.ports")]:
        yield (
            f"No port is declared for {join_names(portless)}. A simulated program listens only on its declared "
            "ports (in a Compose file, `expose`)."
        )
    yield from problems.values()
    if calls := [each for each in wiring.links if each.callee in problems and not each.obstacles]:
        yield f"{explain_call(calls[0])} To choose other calls, set {BEHAVIOUR_ANNOTATION}."


async def _needs_of(
    scenario_run: ScenarioRun, entries: Sequence[Entry], groups: Sequence[list[Workload]]
) -> dict[Entry, list[Workload]]:
    """For each address, the first workload of each other group without which it does not answer."""
    cluster = scenario_run.cluster
    needs: dict[Entry, list[Workload]] = {entry: [] for entry in entries}
    for group in groups:
        services = {service.key: service for each in group for service in _services_of(cluster, each)}
        others = [entry for entry in entries if entry.service not in services]
        await _set_disconnected(cluster, services.values(), "true")
        answering = await _answering(scenario_run, others)
        for entry in others:
            if entry not in answering:
                needs[entry].append(group[0])
        await _set_disconnected(cluster, services.values(), None)
    return needs


async def _set_disconnected(cluster: SimCluster, services: Iterable[Stored], value: str | None) -> None:
    for service in services:
        patch = {"spec": {"selector": {DISCONNECTED: value}}}
        await cluster.client.patch(SERVICES, service.name, patch, service.namespace)
    await cluster.run_for(STEP_SECONDS)  # A cached DNS answer expires meanwhile.
