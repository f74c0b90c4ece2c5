"""The remedy for a Pending Pod offers a node only if the later filters would accept it too."""

import pytest

from kubesim.history.decision_text import describe_decision
from kubesim.scheduler.framework.interface import PreFilterPlugin
from kubesim.scheduler.framework.status import SUCCESS
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from tests.scheduler.conftest import World, make_node, make_pod
from tests.scheduler.test_decisions import APP, GPU_TAINT, HOSTNAME, PORT, TERM, WEB, diagnose, named_node

FULL = {"requests": {"cpu": "4"}}
SMALL = {"requests": {"cpu": "1"}}
BY_ZONE = {"labelSelector": {"matchLabels": APP}, "topologyKey": "zone"}


def remedy(sim, nodes, running, **pending):
    diagnose(sim, World(nodes, running), make_pod(**pending))
    return describe_decision(sim.decisions.latest(WEB, "scheduler")).remedy


@pytest.mark.parametrize(
    ("pending", "advice"),
    [
        ({}, "You can also add a node."),
        ({"nodeSelector": {"disk": "ssd"}}, "You can also add a node with the label disk=ssd."),
        ({"nodeSelector": {HOSTNAME: "n1"}}, None),
        ({"affinity": named_node("n1")}, None),
        ({"affinity": {"podAffinity": TERM}}, None),
    ],
)
async def test_a_new_node_is_offered_only_if_the_pod_could_use_it(sim, pending, advice):
    nodes = [make_node("n1", labels={"disk": "ssd", "rack": "a"})]
    found = remedy(sim, nodes, [make_pod("old", node="n1", labels=APP, **FULL)], **SMALL, **pending)
    assert advice in found if advice else "add a node" not in found


async def test_a_new_node_must_be_in_a_zone_that_the_anti_affinity_allows(sim):
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [BY_ZONE]}}
    nodes = [make_node("n1", labels={"zone": "a"})]
    found = remedy(sim, nodes, [make_pod("old", node="n1", labels=APP)], affinity=affinity)
    assert "add a node in a domain of zone that the anti-affinity does not exclude" in found


@pytest.mark.parametrize("pending", [{"requests": {"cpu": "8"}}, {"nodeSelector": {"disk": "ssd"}}, {"ports": PORT}])
async def test_a_cordoned_node_that_would_still_not_fit_is_not_offered(sim, pending):
    found = remedy(sim, [make_node("n1", unschedulable=True)], [make_pod("old", node="n1", ports=PORT)], **pending)
    assert found.startswith("At the last attempt, the cordon was not the only obstacle on n1: ")
    assert "kubectl uncordon" not in found


async def test_the_cordoned_node_that_would_fit_is_named(sim):
    nodes = [make_node("n1", unschedulable=True, taints=GPU_TAINT), make_node("n2", unschedulable=True)]
    assert "`kubectl uncordon n2`" in remedy(sim, nodes, [])


@pytest.mark.parametrize(("replicas", "is_offered"), [(0, True), (2, False)])
async def test_the_pods_of_a_cordoned_node_count_again_when_it_is_uncordoned(sim, replicas, is_offered):
    cordon = [{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}]
    nodes = [
        make_node("n1", labels={"zone": "a"}),
        make_node("n2", labels={"zone": "b"}, unschedulable=True, taints=cordon),
    ]
    running = [
        make_pod("full", node="n1", **FULL),
        *(make_pod(f"r{n}", node="n2", labels=APP) for n in range(replicas)),
    ]
    spread = [{**BY_ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "nodeTaintsPolicy": "Honor"}]
    found = remedy(sim, nodes, running, labels=APP, topologySpreadConstraints=spread, **SMALL)
    assert ("kubectl uncordon n2" in found) == is_offered


async def test_a_second_obstacle_on_the_same_node_is_named(sim):
    found = remedy(sim, [make_node("n1", taints=GPU_TAINT)], [], requests={"cpu": "8"})
    assert "At the last attempt, another filter would also have rejected n1: n1 has only 4 allocatable cpu" in found
    assert "add a node" not in found


async def test_a_pod_that_exceeds_two_resources_needs_a_change_to_both(sim):
    found = remedy(sim, [make_node("n1")], [], requests={"cpu": "8", "memory": "1Ti"})
    assert 'Also resolve "Insufficient memory".' in found
    assert "add a node with more allocatable cpu and memory." in found


async def test_a_node_with_other_labels_is_also_a_model_for_a_new_node(sim):
    nodes = [make_node("n1", taints=GPU_TAINT), make_node("n2", taints=GPU_TAINT, labels={"disk": "ssd"})]
    assert "add a node with the label disk=ssd" in remedy(sim, nodes, [], nodeSelector={"disk": "ssd"})


async def test_the_state_of_a_custom_plugin_is_not_cloned_for_a_remedy(sim):
    class State:
        def clone(self):
            raise AssertionError

    class Custom(PreFilterPlugin):
        name = "Custom"

        def pre_filter(self, state, pod, nodes):
            state.write(self.name, State())
            return None, SUCCESS

    world = World([make_node("n1", unschedulable=True)], plugins=[*DEFAULT_PLUGINS, Registration("Custom", Custom)])
    assert "n1 is cordoned" in diagnose(sim, world, make_pod(affinity={"podAffinity": TERM}))
