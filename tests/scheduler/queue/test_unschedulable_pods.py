"""The index of unschedulable Pods requeues what a scan requeues, without visiting Pods that an event cannot affect."""

from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.plugins.node_name import NodeName
from kubesim.scheduler.queue.queued_pod import Place
from kubesim.scheduler.queue.scheduling_queue import SchedulingQueue
from kubesim.scheduler.queue.unschedulable_pods import UnschedulablePods
from kubesim.sim import Simulation, run
from tests.counting import counting_calls
from tests.scheduler.conftest import SHAPES, World, make_node, make_pod
from tests.scheduler.plugins.test_volumes import claim, mounting, volume
from tests.scheduler.queue.test_scheduling_queue import reject

CLAIMS = st.sampled_from("xyz")
PLUGINS = ["VolumeBinding", "VolumeZone", "VolumeRestrictions", "NodeVolumeLimits", "NodeResourcesFit", "NodeName"]
REJECTED_PODS = st.tuples(st.lists(CLAIMS, max_size=2), st.lists(st.sampled_from(PLUGINS), min_size=1, max_size=2))
EVENTS = st.one_of(
    CLAIMS.map(lambda name: (ClusterEvent.CLAIM_CHANGE, None, Stored(1, claim(name)))),
    CLAIMS.map(lambda name: (ClusterEvent.CLAIM_CHANGE, Stored(1, claim(name)), Stored(2, claim(name)))),
    st.just((ClusterEvent.VOLUME_CHANGE, None, Stored(1, volume("v")))),
    st.just((ClusterEvent.NODE_ADD, None, make_node("n").view(Node))),
)


def new_queue(sim):
    return SchedulingQueue(sim, {"default-scheduler": World([]).framework})


async def requeued_in_order(pods, events):
    """Returns the Pods that each event requeues. They are rejected again by the same plugins."""
    # NodeName stands for a custom plugin that waits for a PVC which the Pod does not mount.
    custom = EventWithHint(ClusterEvent.CLAIM_CHANGE, lambda _pod, _old, new: new.name == "x")
    with patch.object(NodeName, "events", return_value=[custom]):
        queue = new_queue(Simulation())
    for number, (claims, plugins) in enumerate(pods):
        queue.add(SHAPES.pod_info(make_pod(str(number), **mounting(*claims))))
        await reject(queue, *plugins)
    found = []
    for event in events:
        queue.move_all_to_active_or_backoff_queue(*event)
        popped = [await queue.pop() for _ in range(queue.count(Place.BACKOFF))]
        found.append([queued.info.name for queued in popped])
        for queued in popped:
            queued.unschedulable_plugins = dict.fromkeys(pods[int(queued.info.name)][1])
            queue.add_unschedulable_if_not_present(queued)
    return found


@settings(max_examples=60)
@given(st.lists(REJECTED_PODS, min_size=3, max_size=8), st.lists(EVENTS, min_size=1, max_size=5))
def test_an_event_requeues_the_same_pods_in_the_same_order_as_a_scan(pods, events):
    indexed = run(lambda: requeued_in_order(pods, events))
    with patch.object(UnschedulablePods, "select", lambda self, *_: self.all()):
        assert indexed == run(lambda: requeued_in_order(pods, events))


@pytest.mark.parametrize(
    ("event", "requeued"),
    [
        ((ClusterEvent.CLAIM_CHANGE, None, Stored(1, claim("data-0"))), 1),
        ((ClusterEvent.ASSIGNED_POD_ADD, None, SHAPES.pod_info(make_pod("other", node="n"))), 0),
    ],
    ids=["a PVC changes", "a Pod is bound"],
)
async def test_an_event_costs_the_same_for_any_number_of_pods_that_wait_for_volumes(sim, event, requeued):
    async def calls(pods):
        queue = new_queue(sim)
        for number in range(pods):
            queue.add(SHAPES.pod_info(make_pod(f"web-{number}", **mounting(f"data-{number}"))))
            await reject(queue, "VolumeBinding")
        with counting_calls() as counter:
            queue.move_all_to_active_or_backoff_queue(*event)
        assert queue.count(Place.BACKOFF) == requeued
        return counter.calls

    small = await calls(5)
    assert await calls(50) <= small
