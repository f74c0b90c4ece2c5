"""The properties of the simulation test's tenant find bugs in components. The steps here are scripted."""

import pytest

from kubesim.apiserver.admission.limit_ranger import LimitRanger
from kubesim.controllers.namespace import NamespaceController
from kubesim.controllers.volume import protection_controllers
from kubesim.kubelet.eviction import eviction_manager
from kubesim.testing import WholeClusterMachine
from kubesim.testing.whole_cluster.machine import with_nodes
from kubesim.testing.whole_cluster.tenant import namespaces, pressure
from kubesim.testing.whole_cluster.tenant.objects import namespaced, tenant_pod
from kubesim.testing.whole_cluster.tenant.storage import ONCE, STATIC

SIZE = {"storage": "1Gi"}
BOUNDS = {"type": "Container", "min": {"cpu": "20m"}, "max": {"cpu": "200m"}}
LIMITED = [
    namespaced("v1", "LimitRange", "cpu", spec={"limits": [BOUNDS]}),
    2.0,
    tenant_pod("app", {"resources": {"requests": {"cpu": "10m"}}}),
]
FILLED = [
    tenant_pod("consumer", {}, {"memory": "1650Mi"}, nodeName="node-1", restartPolicy="Never", **priority)
    for priority in ({"priorityClassName": "batch"}, {})
]
CLAIM = {"accessModes": ONCE, "storageClassName": STATIC, "resources": {"requests": SIZE}}
CLAIMED = [
    namespaced("v1", "PersistentVolumeClaim", "data", spec=CLAIM),
    tenant_pod("user", nodeName="node-1", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]),
    "delete pvc data -n tenant --wait=false",
]


def run(actions):
    class Scripted(WholeClusterMachine):
        def finish(self):
            pass

    machine = Scripted()
    try:
        machine.start(**with_nodes({"nodes": 1}, pressure.HARD))
        machine._start_tenant_activity(["pressure", "claims"]).run([*actions, 20.0])
    finally:
        machine.teardown()


async def no_wait(*_):
    return 0


def test_correct_components_break_no_property():
    run([*FILLED, 20.0, *CLAIMED, *LIMITED, namespaces.DELETE])


@pytest.mark.parametrize(
    ("actions", "component", "name", "bug", "broken"),
    [
        (LIMITED, LimitRanger, "validate", lambda *_: None, "An admitted Pod satisfies the policies"),
        (FILLED, eviction_manager, "rank_for_eviction", lambda pods, *_: pods, "A kubelet evicts only under pressure"),
        (CLAIMED, protection_controllers, "pod_uses_pvc", lambda *_: False, "is protected while it is in use"),
        ([namespaces.DELETE], NamespaceController, "_delete_all_content", no_wait, "is removed after its content"),
    ],
)
def test_a_bug_breaks_its_property(monkeypatch, actions, component, name, bug, broken):
    monkeypatch.setattr(component, name, bug)
    with pytest.raises(AssertionError, match=broken):
        run(actions)


def test_a_subclass_has_the_rules_of_the_tenant_only_if_it_asks_for_them():
    class Plain(WholeClusterMachine):
        def tenant_claims(self):
            return "custom"

    class Extended(Plain):
        generates_tenant = True

    class Derived(Extended):
        pass

    assert (Plain.generates_tenant, Plain.tenant_admission) == (False, None)
    assert (Derived.generates_tenant, Derived.tenant_admission) == (True, WholeClusterMachine.tenant_admission)
    assert Derived.tenant_claims(None) == "custom"
