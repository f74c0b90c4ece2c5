"""Symmetric disruptions are tried once, and the fix names the protection that was missing."""

from types import SimpleNamespace

import pytest

from kubesim.api.resources import POD_DISRUPTION_BUDGETS
from kubesim.api.services import ZONE
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.scheduler.decisions.unschedulable import INSUFFICIENT_RESOURCES
from kubesim.sim import DecisionRecord
from kubesim.testing.applications.diagnosis.fixes import for_budgets, for_cause
from kubesim.testing.applications.model.findings import Disruption, DisruptionKind
from kubesim.testing.applications.model.workloads import Workload
from kubesim.testing.applications.searching.application import Application
from kubesim.testing.applications.searching.downtime_fixes import Exposure, for_downtime
from kubesim.testing.applications.searching.placement import HOSTNAME, PlacedNode, Placement
from kubesim.why.root_cause import NODES, RootCause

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
    with_unlabelled = Placement((*placement([1, 1]).nodes, PlacedNode("master", {}, "", ())))
    assert DisruptionKind.ZONE_LOSS not in [each.kind for each in with_unlabelled.disruptions(APPLICATION)]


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


NAMED_A1 = {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a1"]}]}]}
ONLY_A1 = {"nodeSelectorTerms": [{"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": ["a1"]}]}]}


@pytest.mark.parametrize(
    ("spec", "before", "field"),
    [
        ({}, DisruptionKind.DRAIN, "topologySpreadConstraints"),
        ({"nodeSelector": {ZONE: "a"}}, DisruptionKind.DRAIN, "topologySpreadConstraints"),
        (required("nodeAffinity", ONLY_A1), DisruptionKind.DRAIN, "affinity.nodeAffinity"),
        (required("nodeAffinity", NAMED_A1), DisruptionKind.DRAIN, "affinity.nodeAffinity"),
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


def web(spec: Object, **fields: object) -> Object:
    template = {"metadata": {"labels": {"app": "web"}}, "spec": spec}
    return {"kind": "Deployment", "spec": {"template": template, **fields}}


def test_pod_affinity_is_not_blamed_if_the_replicas_were_apart() -> None:
    obj = web(required("podAffinity", [{"topologyKey": HOSTNAME}]))
    sequence = (Disruption(DisruptionKind.NODE_UPGRADE, ("a1", "a2")),)
    assert for_downtime(Exposure(WEB, obj, (WEB,), 1, sequence, placement([1, 1]), ())).field == "spec.maxUnavailable"


@pytest.mark.parametrize("kind", [DisruptionKind.DRAIN, DisruptionKind.CRASH])
@pytest.mark.parametrize("mode", ["ReadWriteOnce", "ReadWriteMany"])
def test_a_shared_pvc_is_blamed_if_only_one_node_can_mount_it(kind: DisruptionKind, mode: str) -> None:
    obj = web({"volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]})
    claim = SimpleNamespace(name="data", object={"spec": {"accessModes": [mode]}})
    exposure = Exposure(WEB, obj, (WEB,), 1, (Disruption(kind, ("a1",)),), placement([2, 0]), (), claims=[claim])
    assert for_downtime(exposure).field.endswith("persistentVolumeClaim") == (mode == "ReadWriteOnce")


@pytest.mark.parametrize(
    ("kind", "nodes", "field"),
    [
        ("podAffinity", 1, "podAffinity"),
        ("podAffinity", 2, "topologySpreadConstraints"),
        ("podAntiAffinity", 2, "topologySpreadConstraints"),
    ],
)
def test_a_term_for_another_workload_is_blamed_only_if_it_allows_one_node(kind: str, nodes: int, field: str) -> None:
    obj = web(required(kind, [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "cache"}}}]))
    cache = WEB._replace(name="cache")
    neighbours = [(cache, {"metadata": {"labels": {"app": "cache"}}, "spec": {}})]
    placed = Placement((PlacedNode("a1", {}, "", (cache, WEB, WEB)), PlacedNode("a2", {}, "", (cache,) * (nodes - 1))))
    sequence = (Disruption(DisruptionKind.CRASH, ("a1",)),)
    assert for_downtime(Exposure(WEB, obj, (WEB,), 1, sequence, placed, (), (), neighbours)).field.endswith(field)


def test_a_quorum_with_one_replica_is_advised_to_run_three() -> None:
    exposure = Exposure(WEB, web({}), (WEB,), 1, (Disruption(DisruptionKind.CRASH, ("a1",)),), placement([1, 0]), ())
    assert for_downtime(exposure).advice == "Run at least 2 replicas."
    assert "3" in for_downtime(exposure._replace(is_quorum=True)).advice


def test_pods_that_select_one_zone_are_advised_to_select_several() -> None:
    sequence = (Disruption(DisruptionKind.ZONE_LOSS, ("a1", "a2"), "a"),)
    exposure = Exposure(WEB, web({"nodeSelector": {ZONE: "a"}}), (WEB,), 1, sequence, placement([1, 1], [0]), ())
    assert "several zones" in for_downtime(exposure).advice


def test_a_canary_does_not_allow_a_larger_max_unavailable() -> None:
    obj = web({}, replicas=2, strategy={"rollingUpdate": {"maxUnavailable": 2}})
    canary = WEB._replace(name="canary")
    nodes = Placement((PlacedNode("a1", {}, "", (canary, WEB, WEB)),))
    exposure = Exposure(WEB, obj, (WEB, canary), 1, (Disruption(DisruptionKind.ROLLOUT),), nodes, ())
    assert for_downtime(exposure).advice == "Lower it to at most 1."


@pytest.mark.parametrize(
    ("replicas", "limit", "needed", "is_advised"), [(3, "50%", 2, False), (3, "70%", 2, True), (1, 1, 1, False)]
)
def test_a_stateful_set_rounds_max_unavailable_down_and_is_never_advised_0(
    replicas: int, limit: int | str, needed: int, is_advised: bool
) -> None:
    db = WEB._replace(kind="StatefulSet")
    obj = web({"containers": []}, replicas=replicas, updateStrategy={"rollingUpdate": {"maxUnavailable": limit}})
    nodes = Placement((PlacedNode("a1", {}, "", (WEB, *[db] * replicas)),))
    exposure = Exposure(db, obj, (db, WEB), needed, (Disruption(DisruptionKind.ROLLOUT),), nodes, ())
    assert for_downtime(exposure).field.endswith("maxUnavailable") == is_advised


def test_the_advised_min_domains_exist() -> None:
    sequence = (Disruption(DisruptionKind.CRASH, ("a1",)),)
    fix = for_downtime(Exposure(WEB, web(spread()), (WEB,), 3, sequence, placement([3, 2, 0]), ()))
    assert fix.advice.startswith("Set it to 3,")


def test_a_sidecar_needs_a_readiness_probe_too() -> None:
    obj = web({"containers": [{"readinessProbe": {}}], "initContainers": [{"restartPolicy": "Always"}]})
    fix = for_downtime(Exposure(WEB, obj, (WEB,), 1, (Disruption(DisruptionKind.ROLLOUT),), placement([1, 1]), ()))
    assert fix.field.endswith("initContainers[].readinessProbe")


@pytest.mark.parametrize(
    ("strategy", "field"),
    [
        ({"rollingUpdate": {"maxSurge": 1}}, "maxUnavailable"),
        ({"type": "Recreate"}, "requests"),
        ({"rollingUpdate": {"maxSurge": 0}}, "requests"),
    ],
)
def test_a_strategy_without_a_surge_is_not_blamed_for_a_stuck_rollout(strategy: Object, field: str) -> None:
    decision = DecisionRecord(1, 0, "scheduler", "Pod default/web", "", 0, INSUFFICIENT_RESOURCES(), ())
    cause = RootCause(NODES, decision=decision)
    assert for_cause(WEB, web({}, strategy=strategy), cause, is_rollout=True).field.endswith(field)


@pytest.mark.cluster(nodes=1)
async def test_the_fix_for_a_pdb_that_expects_no_pods_depends_on_what_it_selects(cluster: SimCluster) -> None:
    await cluster.kubectl.run("run web --image=nginx --labels=app=web")
    await cluster.kubectl.run("create pdb other --selector=app=web --max-unavailable=1")
    await cluster.run_for(20)
    budgets = cluster.all(POD_DISRUPTION_BUDGETS)
    api = {"kind": "Deployment", "spec": {"template": {"spec": {}}}}
    exposure = Exposure(WEB, api, (WEB,), 1, (Disruption(DisruptionKind.DRAIN, ("a1",)),), placement([2, 0]), budgets)
    assert for_downtime(exposure).field == "spec.selector"
    assert for_downtime(exposure._replace(neighbours=[(WEB, web({}, replicas=0))])).field == "spec.maxUnavailable"
    assert "without a controller" in for_budgets(budgets, api).advice
    await cluster.kubectl.run("""patch pdb other -p '{"spec": {"maxUnavailable": null}}'""")
    await cluster.run_for(1)
    assert "use maxUnavailable: 1" in for_budgets(cluster.all(POD_DISRUPTION_BUDGETS), api).advice
