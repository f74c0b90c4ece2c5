"""Generates the cases of each stage. The seed selects names, numbers and the order; every case covers its whole text.

A Pod without an owner never matches a selector, because a controller may adopt or ignore it.
"""

from collections.abc import Iterator
from random import Random

from .steps import (
    Change,
    CollectGarbage,
    CreateOtherPod,
    CreateReplicaSet,
    DelayEvents,
    DeletePods,
    DeleteReplicaSet,
    Missed,
    Refuse,
    Scale,
    SetImage,
    SetPodStatus,
    Start,
    Together,
)

WORDS = ("api", "billing", "cart", "feed", "gateway", "login", "mail", "orders", "search", "shop")


def namesakes(random: Random) -> tuple[str, str, dict[str, str]]:
    """The keys of two ReplicaSets with the same name in different namespaces, and a selector for both."""
    name, team = random.sample(WORDS, 2)
    first, second = random.sample([f"default/{name}", f"team-{team}/{name}"], 2)
    return first, second, {"service": name}


def shuffled(random: Random, *changes: Change) -> list[Change]:
    """The changes in a random order."""
    return random.sample(changes, len(changes))


def reconcile(random: Random) -> Iterator[Change]:
    """Selectors that share a label, each way in which a Pod stops being active, and changes by several replicas."""
    one, other, shared = random.sample(WORDS, 3)
    key = f"default/{one}"
    yield CreateOtherPod({"part-of": shared})
    yield CreateOtherPod({"service": one})
    yield CreateReplicaSet(key, random.randint(3, 4), {"part-of": shared, "service": one})
    yield Start()
    yield CreateReplicaSet(f"default/{other}", random.randint(1, 2), {"part-of": shared, "service": other})
    yield from shuffled(
        random,
        SetPodStatus(key, "Succeeded"),
        SetPodStatus(key, "Failed"),
        SetPodStatus(key, "Running", count=2),
        DeletePods(key, 2, is_graceful=True),
        SetImage(key),
    )
    yield Scale(key, (random.randint(5, 6),))
    yield Scale(key, (random.randint(1, 2),))
    yield Scale(key, (0,))


def ownership(random: Random) -> Iterator[Change]:
    """The same name in another namespace, for another kind, and after a deletion."""
    first, second, selector = namesakes(random)
    yield CreateOtherPod({"service": "none"})
    yield CreateOtherPod(selector, job=selector["service"])
    yield CreateReplicaSet(first, random.randint(2, 3), selector)
    yield CreateReplicaSet(second, random.randint(1, 3), selector)
    yield Start()
    yield DeleteReplicaSet(first)
    yield CreateReplicaSet(first, random.randint(1, 2), selector)
    yield Scale(second, (0,))
    yield Scale(second, (2,))
    yield from shuffled(random, DeleteReplicaSet(first), DeleteReplicaSet(second, has_finalizer=True))
    yield CollectGarbage()


def status(random: Random) -> Iterator[Change]:
    """Pods that become ready and stop being ready or active, and a new generation with the same numbers."""
    first, second, selector = namesakes(random)
    yield CreateReplicaSet(first, random.randint(3, 4), selector)
    yield CreateReplicaSet(second, random.randint(0, 1), selector)
    yield Start()
    yield SetPodStatus(first, is_ready=True, count=3)
    yield from shuffled(
        random,
        SetPodStatus(first, is_ready=False),
        SetPodStatus(first, "Failed"),
        SetImage(second),
        Scale(second, (2,)),
    )
    yield SetPodStatus(first, is_ready=True, count=4)
    yield DeletePods(first, is_graceful=True)
    yield Scale(first, (0,))
    yield DeleteReplicaSet(second, has_finalizer=True)
    yield CollectGarbage()


def informers(random: Random) -> Iterator[Change]:
    """Existing Pods whose list is slow, and a short deadline for each kind of event."""
    first, second, selector = namesakes(random)
    yield CreateReplicaSet(first, 3, selector, existing=random.randint(2, 4))
    yield CreateReplicaSet(second, 1, selector, existing=1)
    yield Start(is_list_slow=True)
    yield from shuffled(
        random,
        DeletePods(first, is_graceful=True),
        DeletePods(second),
        Scale(first, (random.randint(1, 2),)),
        Scale(second, (random.randint(3, 4),)),
    )


def expectations(random: Random) -> Iterator[Change]:
    """Several changes within the delay of the events, in each direction."""
    first, second, selector = namesakes(random)
    yield CreateReplicaSet(first, 1, selector)
    yield CreateReplicaSet(second, 5, selector)
    yield Start()
    yield DelayEvents()
    yield Together(SetPodStatus(first), Scale(first, (2, 3, 4, 5, 6)))
    yield SetPodStatus(first, count=6)
    yield Together(SetPodStatus(first, is_ready=True), Scale(first, (1,)))  # It may change which Pod is best kept.
    yield Scale(second, (4, 3, 2, 1))
    yield Scale(second, (*random.sample(range(6), 3), 3))
    yield DeletePods(second, 2, is_graceful=True)


def relist(random: Random) -> Iterator[Change]:
    """Each kind of missed event, in two gaps, and changes after them.

    A controller may list one resource before the other, so each ReplicaSet has only one change in a gap.
    """
    first, second, selector = namesakes(random)
    deleted, added = (f"default/{word}-v2" for word in random.sample(WORDS, 2))
    yield from (CreateReplicaSet(key, 2, selector) for key in (first, second, deleted))
    yield Start()
    yield Missed((Scale(first, (random.choice([1, 3]),)), DeletePods(second), DeleteReplicaSet(deleted)))
    yield CollectGarbage()
    yield Missed((SetPodStatus(first, "Failed"), CreateReplicaSet(added, 1, selector)))
    yield from shuffled(random, DeletePods(first), Scale(second, (random.choice([1, 3]),)))


def fault_search(random: Random) -> Iterator[Change]:
    """Each kind of write fails, also in the middle of a reconcile."""
    key, _, selector = namesakes(random)
    yield CreateReplicaSet(key, 1, selector)
    yield Start()
    yield Refuse("create", random.randint(0, 2))
    yield Scale(key, (4,))
    yield Refuse("delete", random.randint(0, 1))
    yield Scale(key, (2,))
    yield Refuse("status")
    yield SetPodStatus(key, is_ready=True)
