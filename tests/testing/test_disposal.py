"""What remains of a test's cluster after its world is closed."""

import gc
import weakref
from contextlib import closing, suppress

from kubesim.scheduler import Scheduler
from kubesim.testing.world import World


def test_the_components_are_freed_without_the_garbage_collector():
    with closing(World({"seed": 0})) as world:
        cluster = world.cluster
        gc.disable()  # conftest.py enables it after each test.
        parts = [
            *(weakref.ref(controller) for controller in cluster.running("controller-manager").controllers),
            *(weakref.ref(registry.admission) for registry in cluster.apiserver.registries.values()),
        ]
    assert [part() for part in parts if part() is not None] == []


def test_the_objects_and_the_trace_can_still_be_read():
    with closing(World({"seed": 0})) as world:
        cluster = world.cluster
        world.run(cluster.kubectl("create deployment web --image=nginx --replicas=2"))
        world.run(cluster.kubectl("create secret generic token"))
        world.check()
    assert cluster.count("pods", ready=True) == 2
    [secret] = cluster.all("secrets")
    assert cluster.sim.trace.origins[secret.revision].by == "kubectl"


def test_a_component_that_the_test_has_added_is_left_alone():
    async def add():
        cluster.add("own", lambda client: Scheduler(cluster.sim, client))

    with closing(World({"seed": 0, "without": ["scheduler"]})) as world:
        cluster = world.cluster
        world.run(add())
        own = cluster.running("own")
    assert len(own.queue) == 0


def test_the_components_of_a_failed_test_can_be_inspected():
    with suppress(ZeroDivisionError), closing(World({"seed": 0})) as world:
        scheduler = world.cluster.running("scheduler")
        raise ZeroDivisionError
    assert len(scheduler.queue) == 0
