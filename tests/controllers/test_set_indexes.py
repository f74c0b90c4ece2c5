"""The indexes of StatefulSets and DaemonSets do not change what a sync does, and make its cost independent of size."""

import asyncio
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.errors import ForbiddenError
from kubesim.api.meta import owner_reference
from kubesim.api.stored import Stored
from kubesim.controllers.daemon_set.controller import DaemonSetController
from kubesim.controllers.daemon_set.node_index import NodeIndex
from kubesim.controllers.pod_tracker import PodChanges
from kubesim.controllers.stateful_set.controller import StatefulSetController
from kubesim.controllers.stateful_set.pod_index import PodIndex
from kubesim.controllers.stateful_set.pods import get_ordinal, get_pod_revision, possible_set_names
from kubesim.controllers.stateful_set.sync import StatefulSetSync
from kubesim.sim import Simulation, run, subject_name
from tests.controllers.daemon_set import test_sync as daemon
from tests.controllers.harness import KEY, Harness, edit, make
from tests.controllers.stateful_set import test_sync as stateful
from tests.counting import counting_calls

REVISIONS = (("old", "v0"), ("new", "v1"))  # The name and the image.
NUMBERS = st.integers(0, 11)
# Most Pods are owned. The others are to be adopted or released.
METADATA = st.sampled_from([{}] * 8 + [{"ownerReferences": None}, {"labels": {"app": "other"}}])
# Each step is ("put", object), ("remove", object), ("fail", request) or ("sync", seconds to wait first).
SYNCS = st.tuples(st.just("sync"), st.sampled_from([0, 0, 3]))


def put(objects):
    return st.tuples(st.just("put"), objects)


def stateful_pod(ordinal, state="R", metadata=None, prefix=""):
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": f"data-web-{ordinal}"}}
    pod = stateful.member(ordinal, spec={"volumes": [volume]}, **stateful.STATES[state])
    return edit(pod, name=f"web-{prefix}{ordinal}", **(metadata or {}))


def claim(ordinal, is_owned):
    return make(stateful.PVC, f"data-web-{ordinal}", owner=stateful.SET if is_owned else None)


def stateful_set(replicas, start, policy, strategy, min_ready_seconds, retention):
    return stateful.stateful_set(
        replicas,
        ordinals={"start": start},
        podManagementPolicy=policy,
        updateStrategy=strategy,
        minReadySeconds=min_ready_seconds,
        revisionHistoryLimit=0,
        persistentVolumeClaimRetentionPolicy={"whenDeleted": retention, "whenScaled": retention},
        **stateful.CLAIMS,
    )


STATEFUL_SETS = st.builds(
    stateful_set,
    NUMBERS,
    st.sampled_from([0, 0, 2]),
    st.sampled_from(["OrderedReady", "Parallel"]),
    st.sampled_from(
        [stateful.partition(0), stateful.partition(3), stateful.at_most(3)["updateStrategy"], {"type": "OnDelete"}]
    ),
    st.sampled_from([0, 5]),
    st.sampled_from(["Retain", "Delete"]),
)
STATEFUL_PODS = st.builds(
    stateful_pod, NUMBERS, st.sampled_from(list(stateful.STATES)), METADATA, st.sampled_from([""] * 9 + ["0"])
)
STATEFUL_STEPS = st.one_of(
    SYNCS,
    put(STATEFUL_SETS),
    put(STATEFUL_PODS),
    put(st.builds(claim, NUMBERS, st.booleans())),
    st.tuples(st.just("remove"), STATEFUL_PODS),
    st.tuples(st.just("fail"), NUMBERS.map("create Pod web-{}".format)),
)


def daemon_pod(node, state="N", metadata=None, suffix="a"):
    pod = daemon.daemon_pod(f"{node}{suffix}", str(node), **daemon.STATES[state])
    return edit(pod, **(metadata or {}))


DAEMON_SETS = st.builds(
    lambda strategy, seconds: daemon.daemon_set(**strategy, minReadySeconds=seconds, revisionHistoryLimit=0),
    st.sampled_from(
        [daemon.rolling(*limits) for limits in ((1, 0), (7, 0), ("60%", 0), (0, 1), (0, "60%"))]
        + [{"updateStrategy": {"type": "OnDelete"}}]
    ),
    st.sampled_from([0, 5]),
)
DAEMON_PODS = st.builds(daemon_pod, NUMBERS, st.sampled_from(list(daemon.STATES)), METADATA, st.sampled_from("ab"))
NODES = st.builds(
    lambda number, taints: daemon.node(str(number), *taints),
    NUMBERS,
    st.sampled_from([[], [daemon.NO_SCHEDULE], [daemon.NO_EXECUTE]]),
)
DAEMON_STEPS = st.one_of(
    SYNCS, put(DAEMON_SETS), put(DAEMON_PODS), put(NODES), st.tuples(st.just("remove"), DAEMON_PODS | NODES)
)


async def outcomes(controller_class, objects, steps, *, keeps_index):
    """Applies the steps with a sync after each, and returns everything that the syncs did."""
    found = []

    class Recording(controller_class):
        def decide(self, subject, decision):
            found.append((subject_name(subject), decision))
            return super().decide(subject, decision)

    test = Harness(Simulation(), Recording, *objects)
    for verb, value in [("sync", 0), *steps]:
        if verb == "put":
            test.put(value)
        elif verb == "remove" and (value["kind"], Stored(0, value).key) in test.live:
            test.remove(value)
        elif verb == "fail":
            test.errors = {value: ForbiddenError("refused")}
        elif verb == "sync":
            await asyncio.sleep(value)
        test.deliver()
        if not keeps_index:
            test.controller._drop_index(KEY)
        await test.sync()
        found.append((test.writes, test.bodies, test.events, test.requeues, str(test.error)))
    return found


def assert_same_as_without_index(controller_class, objects, steps, settling):
    """Compares with syncs that start from the informer's cache and treat no Pod as settled."""
    indexed = run(lambda: outcomes(controller_class, objects, steps, keeps_index=True))
    with patch.object(*settling, return_value=False):
        assert indexed == run(lambda: outcomes(controller_class, objects, steps, keeps_index=False))


@settings(max_examples=60)
@given(STATEFUL_SETS, st.text("RRROO", min_size=8, max_size=12), st.lists(STATEFUL_STEPS, min_size=4, max_size=12))
def test_a_stateful_set_sync_does_the_same_as_one_that_reads_every_pod(owner, states, steps):
    revisions = [stateful.revision(name, number, image) for number, (name, image) in enumerate(REVISIONS)]
    objects = [owner, *revisions, *map(stateful_pod, range(12), states, strict=False)]
    assert_same_as_without_index(StatefulSetController, objects, steps, (StatefulSetSync, "_is_settled"))


@settings(max_examples=60)
@given(
    DAEMON_SETS,
    st.permutations(range(12)),
    st.text("NOOO", min_size=12, max_size=12),
    st.lists(DAEMON_STEPS, min_size=4, max_size=12),
)
def test_a_daemon_set_sync_does_the_same_as_one_that_reads_every_node(owner, order, states, steps):
    revisions = [daemon.revision(name, number, image) for number, (name, image) in enumerate(REVISIONS)]
    objects = [
        owner,
        *revisions,
        *(daemon.node(str(number)) for number in range(12)),
        *map(daemon_pod, order, states, strict=False),
    ]
    assert_same_as_without_index(DaemonSetController, objects, steps, (NodeIndex, "_settle"))


@given(st.dictionaries(NUMBERS, st.sampled_from("RuO")), NUMBERS, NUMBERS)
def test_the_index_of_a_stateful_set_answers_as_a_list_of_its_pods_does(states, start, replicas):
    pods = {ordinal: Stored(1, stateful_pod(ordinal, state)) for ordinal, state in states.items()}
    desired = range(start, start + replicas)
    index = PodIndex(desired)
    index.apply(PodChanges((), pods.values(), is_complete=True))
    index.settle(lambda pod: states[get_ordinal(pod.name)] != "u")
    outdated = [pods[ordinal] for ordinal in desired if ordinal in pods and get_pod_revision(pods[ordinal]) == "old"]
    assert list(index.missing()) == [ordinal for ordinal in desired if ordinal not in pods]
    assert list(index.outdated_descending("new", desired)) == outdated[::-1]
    assert list(index.condemned()) == [pods[each] for each in sorted(pods, reverse=True) if each not in desired]
    assert index.outdated("new") == (len(outdated), outdated[:5])


def test_the_name_of_a_pvc_leads_to_its_stateful_set_although_names_contain_dashes():
    assert possible_set_names("my-data-my-db-12") == ["data-my-db", "my-db", "db"]


async def test_a_failed_creation_ends_a_parallel_sync_after_its_batch_which_includes_settled_pods(sim):
    test = stateful.harness(sim, stateful.stateful_set(9, **stateful.PARALLEL), "RRRR-R---")
    test.errors = {"create Pod web-4": ForbiddenError("refused")}
    await test.sync()
    assert test.names("create Pod") == ["web-4", "web-6"]  # The third batch has the ordinals 3 to 6.


async def test_a_pvc_that_loses_its_owner_is_repaired_although_its_pod_is_settled(sim):
    owner = stateful_set(1, 0, "OrderedReady", stateful.partition(0), 0, "Delete")
    test = stateful.harness(sim, owner, "", stateful_pod(0), claim(0, is_owned=True))
    await test.sync()
    test.put(claim(0, is_owned=False))
    await test.sync()
    (updated,) = test.sent(f"update {stateful.PVC}")
    assert updated["metadata"]["ownerReferences"] == [owner_reference(owner)]


async def calls_of_a_sync(test, write):
    """Returns the cost of a sync, which must send this request for one Pod."""
    with counting_calls() as counter:
        await test.sync()
    assert [each.split()[0] for each in test.writes if " Pod " in each] == [write]
    return counter.calls


@pytest.mark.parametrize(
    ("spec", "share", "state", "write"),
    [({}, 2, "R", "create"), ({}, 0, "R", "delete"), ({}, 1, "O", "delete"), (stateful.PARALLEL, 1, "O", "delete")],
    ids=["scale up", "scale down", "update", "parallel update"],
)
async def test_a_step_of_a_stateful_set_costs_the_same_at_any_size(sim, spec, share, state, write):
    async def step(size):
        owner = stateful.stateful_set(size * share or 1, **spec)
        test = stateful.harness(sim, owner, state * (size - 1) + "T")
        await test.sync()
        test.put(stateful.member(size - 1))
        return await calls_of_a_sync(test, write)

    await step(10)  # The first sync fills caches.
    assert await step(100) < 1.1 * await step(10)


@pytest.mark.parametrize(("spec", "write"), [(daemon.rolling(), "delete"), (daemon.SURGE, "create")])
async def test_a_step_of_a_daemon_set_update_costs_the_same_at_any_size(sim, spec, write):
    async def step(size):
        first = "n" if write == "delete" else "nO"
        test = daemon.harness(sim, daemon.daemon_set(**spec), first + " O" * (size - 1))
        await test.sync()
        if write == "create":
            test.remove(test.live["Pod", "default/0O"].object)
        test.put(daemon.daemon_pod("0n", "0"))
        return await calls_of_a_sync(test, write)

    await step(10)  # The first sync fills caches.
    assert await step(100) < 1.1 * await step(10)
