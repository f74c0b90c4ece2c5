"""Finds the Service that receives an application's requests, and the workloads that such a request needs.

It runs the application, disconnects one workload at a time, and sends requests.
"""

from __future__ import annotations

import asyncio
import math
import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.resources import SERVICES
from kubesim.api.services import selector_of, selects
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.containers.known_images import stores_data
from kubesim.drafts.errors import DraftError
from kubesim.drafts.setup import Setup
from kubesim.drafts.trial import installed, send_requests
from kubesim.history.narration.events import Line
from kubesim.history.scenario_writer import READY
from kubesim.phrases import join_names
from kubesim.scenario.runner import ScenarioRun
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
    exposure: int  # 2 behind an Ingress, 1 with a node port, 0 otherwise.
    is_only_port: bool  # Of several ports, most are not meant for users.


class Tiers(NamedTuple):
    """The path of a request."""

    url: str
    workloads: list[Workload]  # The first one receives the request. Each comes before those that it needs.
    databases: list[Workload]  # Those of them that store data.
    services: dict[Workload, str]  # The name of the Service through which each is reached.
    ready_seconds: float  # By this time, the application has started.
    problems: dict[Workload, str]  # Why a workload of the application never has all its Pods ready.
    notes: list[str]


async def find_tiers(setup: Setup) -> Tiers:
    """Chooses the address whose requests need the most workloads. Raises DraftError if no address answers."""
    async with installed(setup) as scenario_run:
        cluster = scenario_run.cluster
        await cluster.run_for(STEP_SECONDS - scenario_run.now)
        workloads = _in_written_order(workloads_of(cluster), setup.objects)
        if not workloads:
            raise DraftError("the application has no Deployment, StatefulSet or DaemonSet")
        ready_seconds = await _wait_for_start(scenario_run, workloads)
        problems = {each: _problem_of(cluster, each) for each in workloads if not is_complete(current(cluster, each))}
        databases = [each for each in workloads if _is_database(_template(cluster, each))]
        servers = [each for each in workloads if each not in databases]
        candidates = [entry for each in servers for entry in _entries_of(cluster, each, setup.objects)]
        entries = await _answering(scenario_run, candidates)
        if not entries:
            raise DraftError("\n".join([await _why_no_entry(scenario_run, candidates), *problems.values()]))
        needs = await _needs_of(scenario_run, entries, workloads)
        services = {each: found[0].name for each in workloads if (found := _services_of(cluster, each))}
    chosen = max(entries, key=lambda entry: (len(needs[entry]), entry.exposure, entry.is_only_port))
    services[chosen.workload] = chosen.service.partition("/")[2]
    depth = {each: max((len(needs[one]) for one in entries if one.workload == each), default=0) for each in workloads}
    behind = sorted(needs[chosen], key=lambda each: (-depth[each], each in databases))
    path = [chosen.workload, *behind]
    notes = list(problems.values())
    if others := [each.name for each in workloads if each not in path]:
        notes.append(f"In kubesim, these requests do not reach {join_names(others)}.")
    needed_databases = [each for each in path if each in databases]
    return Tiers(chosen.url, path, needed_databases, services, ready_seconds, problems, notes)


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


def _is_database(template: Object) -> bool:
    """Only the first port counts, because some web servers also declare the port of their database."""
    return any(stores_data({**each, "ports": each.get("ports", [])[:1]}) for each in template["spec"]["containers"])


def _services_of(cluster: SimCluster, workload: Workload) -> list[Stored]:
    """The Services that select a workload's Pods. Headless ones are last."""
    labels = labels_of(_template(cluster, workload))
    services = [each for each in cluster.all(SERVICES) if selector_of(each.object)]
    found = [each for each in services if selects(each.object, workload.namespace, labels)]
    return sorted(found, key=lambda each: (field(each.object, "spec.clusterIP") == "None", each.name != workload.name))


def _entries_of(cluster: SimCluster, workload: Workload, objects: Sequence[Object]) -> Iterator[Entry]:
    """Each TCP port of its Services, with `/` and with the paths that an nginx of the application passes on."""
    texts = (str(text) for obj in objects if obj["kind"] == "ConfigMap" for text in (obj.get("data") or {}).values())
    paths = dict.fromkeys(["", *(path for text in texts for path in PROXIED_PATH.findall(text))])
    routed = [name for obj in objects if obj["kind"] == "Ingress" for name in _backend_names(obj)]
    for service in _services_of(cluster, workload):
        spec = service.object["spec"]
        host = service.name if service.namespace == "default" else f"{service.name}.{service.namespace}"
        exposure = 2 if service.name in routed else int(spec["type"] != "ClusterIP")
        ports = [each["port"] for each in spec.get("ports", ()) if each["protocol"] == "TCP"]
        for port in ports:
            address = host if port == 80 else f"{host}:{port}"
            for path in paths:
                yield Entry(f"http://{address}{path}", service.key, workload, exposure, len(ports) == 1)


def _backend_names(ingress: Object) -> list[str]:
    paths = [path for rule in field(ingress, "spec.rules") or () for path in field(rule, "http.paths") or ()]
    return [
        field(ingress, "spec.defaultBackend.service.name"),
        *(field(each, "backend.service.name") for each in paths),
    ]


async def _answering(scenario_run: ScenarioRun, entries: Sequence[Entry]) -> list[Entry]:
    reports = await asyncio.gather(*(send_requests(scenario_run, each.url, PROBE_SECONDS) for each in entries))
    return [entry for entry, report in zip(entries, reports, strict=True) if not report.failed]


async def _why_no_entry(scenario_run: ScenarioRun, candidates: Sequence[Entry]) -> str:
    if not candidates:
        return (
            "the application has no web server that could receive requests; give one a Service with a TCP port "
            "(in a Compose file, `ports` or `expose`)"
        )
    url = max(candidates, key=lambda entry: entry.exposure).url
    lines: list[Line] = []
    report = await send_requests(scenario_run, url, PROBE_SECONDS, lines.append)
    cause = next((f" ({line.because})" for line in lines if line.because), "")
    text = f"no Service of the application answers HTTP requests; {url} gives: {join_names(report.failures)}{cause}"
    services = (each for each in scenario_run.cluster.all(SERVICES) if selector_of(each.object))
    if portless := [each.name for each in services if not field(each.object, "spec.ports")]:
        text += (
            f"\nNo port is declared for {join_names(portless)}. A simulated program listens only on its declared "
            "ports (in a Compose file, `expose`)."
        )
    return text


async def _needs_of(
    scenario_run: ScenarioRun, entries: Sequence[Entry], workloads: Sequence[Workload]
) -> dict[Entry, list[Workload]]:
    """For each address, the other workloads without which it does not answer."""
    cluster = scenario_run.cluster
    needs: dict[Entry, list[Workload]] = {entry: [] for entry in entries}
    for workload in workloads:
        if not (services := _services_of(cluster, workload)):
            continue
        others = [entry for entry in entries if entry.service not in [each.key for each in services]]
        await _set_disconnected(cluster, services, "true")
        answering = await _answering(scenario_run, others)
        for entry in others:
            if entry not in answering:
                needs[entry].append(workload)
        await _set_disconnected(cluster, services, None)
    return needs


async def _set_disconnected(cluster: SimCluster, services: Sequence[Stored], value: str | None) -> None:
    for service in services:
        patch = {"spec": {"selector": {DISCONNECTED: value}}}
        await cluster.client.patch(SERVICES, service.name, patch, service.namespace)
    await cluster.run_for(STEP_SECONDS)  # A cached DNS answer expires meanwhile.
