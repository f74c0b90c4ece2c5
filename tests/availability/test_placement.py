"""Symmetric disruptions are tried once, and the fix names the protection that was missing."""

from __future__ import annotations

import pytest

from kubesim.api.services import ZONE
from kubesim.api.stored import Object
from kubesim.availability.application import Application
from kubesim.availability.downtime_fixes import Exposure, for_downtime
from kubesim.availability.findings import Disruption, DisruptionKind
from kubesim.availability.placement import HOSTNAME, PlacedNode, Placement
from kubesim.availability.workloads import Workload

WEB = Workload("Deployment", "default", "web")
APPLICATION = Application((WEB,))
SELECTOR = {"matchLabels": {"app": "web"}}


def placement(*zones: list[int]) -> Placement:
    """For each zone, the number of Pods on each of its nodes. The nodes are called a1, a2, b1 and so on."""
    named = [
        (zone, f"{zone}{n}", pods) for zone, each in zip("abc", zones, strict=False) for n, pods in enumerate(each, 1)
    ]
    return Placement(
        tuple(PlacedNode(name, {ZONE: zone, HOSTNAME: name}, "", (WEB,) * pods) for zone, name, pods in named)
    )


def test_placements_that_differ_only_in_names_are_equal() -> None:
    assert placement([2, 0], [0, 1]).signature == placement([1, 0], [0, 2]).signature
    assert placement([1, 1], [0, 0]).signature != placement([1, 0], [1, 0]).signature


def test_symmetric_and_empty_nodes_and_zones_are_not_disrupted() -> None:
    disruptions = placement([1, 1], [1, 1], [0, 2]).disruptions(APPLICATION)
    expected = "rollout, drain of a1, drain of c2, crash of a1, crash of c2, loss of zone a, loss of zone c"
    assert ", ".join(map(str, disruptions)) == expected


def test_the_only_zone_is_never_lost() -> None:
    assert DisruptionKind.ZONE_LOSS not in [each.kind for each in placement([1, 1]).disruptions(APPLICATION)]


def spread(**changes: object) -> Object:
    constraint = {
        "topologyKey": HOSTNAME,
        "maxSkew": 1,
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": SELECTOR,
    }
    return {"topologySpreadConstraints": [constraint | changes]}


def required(kind: str, terms: object) -> Object:
    return {"affinity": {kind: {"requiredDuringSchedulingIgnoredDuringExecution": terms}}}


ONLY_A1 = {"nodeSelectorTerms": [{"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": ["a1"]}]}]}


@pytest.mark.parametrize(
    ("spec", "before", "field"),
    [
        ({}, DisruptionKind.DRAIN, "topologySpreadConstraints"),
        ({"nodeSelector": {ZONE: "a"}}, DisruptionKind.DRAIN, "topologySpreadConstraints"),
        (required("nodeAffinity", ONLY_A1), DisruptionKind.DRAIN, "affinity.nodeAffinity"),
        (required("podAffinity", [{"topologyKey": HOSTNAME}]), DisruptionKind.DRAIN, "affinity.podAffinity"),
        (required("podAntiAffinity", [{"topologyKey": HOSTNAME}]), DisruptionKind.DRAIN, "affinity.podAntiAffinity"),
        (spread(labelSelector={"matchLabels": {"app": "x"}}), DisruptionKind.DRAIN, "[].labelSelector"),
        (spread(whenUnsatisfiable="ScheduleAnyway"), DisruptionKind.DRAIN, "[].whenUnsatisfiable"),
        (spread(maxSkew=2), DisruptionKind.DRAIN, "[].maxSkew"),
        (spread(), DisruptionKind.ROLLOUT, "[].matchLabelKeys"),
        (spread(), DisruptionKind.CRASH, "[].minDomains"),
    ],
)
def test_the_fix_names_what_put_the_replicas_on_one_node(spec: Object, before: DisruptionKind, field: str) -> None:
    template = {"metadata": {"labels": {"app": "web"}}, "spec": spec}
    deployment = {"kind": "Deployment", "spec": {"replicas": 2, "template": template}}
    sequence = (Disruption(before, ("a2",)), Disruption(DisruptionKind.CRASH, ("a1",)))
    assert for_downtime(Exposure(WEB, deployment, (WEB,), 1, sequence, placement([2, 0]), ())).field.endswith(field)


def test_the_fix_names_another_workload_that_a_spread_constraint_counts() -> None:
    template = {"metadata": {"labels": {"app": "web"}}, "spec": spread()}
    deployment = {"kind": "Deployment", "spec": {"replicas": 2, "template": template}}
    sequence = (Disruption(DisruptionKind.CRASH, ("a1",)),)
    neighbours = [(Workload("Deployment", "default", "worker"), deployment)]
    fix = for_downtime(Exposure(WEB, deployment, (WEB,), 1, sequence, placement([2, 0]), (), (), neighbours))
    assert fix.field.endswith("[].labelSelector")
    assert fix.advice.startswith("It also counts the Pods of Deployment default/worker.")
