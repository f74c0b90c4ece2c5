"""Generates the cases of each stage. The seed selects names, times and the order; every case covers its whole text."""

from collections.abc import Iterator
from random import Random

from .steps import AddNode, AddPod, Change, Fail, Interfere, Recover, Refuse, Settle, Start, Wait

WORDS = ("amber", "birch", "cedar", "delta", "ember", "fjord", "grove", "hazel", "iris", "juniper", "kelp", "lotus")
SKEW_SECONDS = 300


def node_names(random: Random, count: int) -> list[str]:
    """Different names, in no particular order."""
    return [f"node-{word}" for word in random.sample(WORDS, count)]


def custom_taints(random: Random) -> tuple[str, ...]:
    """An administrator's taints, which share effects and a prefix with those of the controller."""
    first, second, value = random.sample(WORDS, 3)
    taints = [f"{first}={value}:NoSchedule", f"{second}={value}:NoExecute"]
    return tuple(random.sample([*taints, "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"], 3))


def new_nodes(random: Random) -> Iterator[Change]:
    """Nodes that are Ready, that become Ready later, and that are added later."""
    ready, starting, unreported, late = node_names(random, 4)
    yield AddNode(ready, taints=custom_taints(random))
    yield AddNode(starting, "False")
    yield AddNode(unreported, "")
    yield Start()
    yield Settle()
    yield Recover(starting)
    yield AddNode(late)
    yield Recover(unreported)


def heartbeats(random: Random) -> Iterator[Change]:
    """Nodes that fail at different moments, fail twice, fail while not Ready, or never have a Lease."""
    healthy, twice, other, not_ready, unreported, slow = node_names(random, 6)
    yield from map(AddNode, (healthy, twice))
    yield Wait(random.randint(1, 4))
    yield AddNode(other)
    yield AddNode(not_ready, "False")
    yield Start()
    yield Fail(twice)
    yield Wait(random.randint(6, 14))
    yield from map(Fail, (other, not_ready))
    yield from (AddNode(name, "") for name in (unreported, slow))
    yield Wait(random.randint(25, 35))
    yield Recover(slow)
    yield Settle()
    yield Recover(twice, late="status")
    yield Wait(20)
    yield Fail(twice)


def taints(random: Random) -> Iterator[Change]:
    """Most nodes fail, and one comes back and fails again. One was marked before the controller started."""
    healthy, twice, other, marked, not_ready = node_names(random, 5)
    yield AddNode(healthy)
    yield AddNode(twice, taints=custom_taints(random))
    yield AddNode(other)
    yield AddNode(marked, "Unknown")
    yield AddNode(not_ready, "False")
    yield Start()
    yield from map(Fail, (twice, other))
    yield Settle()
    yield from (Recover(name, late="Lease") for name in (twice, other))
    yield Wait(random.randint(26, 30))
    yield Fail(twice)


def pod_readiness(random: Random) -> Iterator[Change]:
    """Pods with the same name, a Pod without conditions, and a node that fails twice."""
    healthy, twice, other = node_names(random, 3)
    namespace = f"team-{random.choice(WORDS)}"
    first, second, third, fourth = random.sample(WORDS, 4)
    yield from map(AddNode, (healthy, twice, other))
    yield AddPod(f"default/{first}", healthy)
    yield from (AddPod(key, twice) for key in (f"{namespace}/{first}", f"default/{second}", f"{namespace}/{second}"))
    yield AddPod("default/0-starting", twice, is_ready=False)
    yield Start()
    yield AddPod(f"default/{third}", other)
    yield from map(Fail, (twice, other))
    yield Settle()
    yield Recover(twice, late="status")
    yield Wait(25)
    yield AddPod(f"default/{fourth}", twice)
    yield Fail(twice)


def clock_skew(random: Random) -> Iterator[Change]:
    """Healthy and failing nodes with each kind of clock, which are older than a grace period or new."""
    names = node_names(random, 5)
    skews = (-SKEW_SECONDS, SKEW_SECONDS, -SKEW_SECONDS, SKEW_SECONDS)
    yield from (AddNode(name, skew_seconds=skew) for name, skew in zip(names, skews, strict=False))
    yield Wait(60)
    yield Fail(names[3])
    yield Start()
    yield Wait(random.randint(5, 15))
    yield Fail(names[2])
    yield AddNode(names[4], skew_seconds=-SKEW_SECONDS)


def conflicts(random: Random) -> Iterator[Change]:
    """A conflict at each kind of write to a Node, and two in a row."""
    healthy, failing = node_names(random, 2)
    yield from map(AddNode, (healthy, failing))
    yield Interfere(healthy, times=2)
    yield Start()
    yield Settle()
    yield Fail(failing)
    yield Interfere(failing, subresource="status")
    yield Interfere(failing)
    yield Settle()
    yield Interfere(failing)
    yield Recover(failing)


def full_disruption(random: Random) -> Iterator[Change]:
    """The Ready nodes fail one after another, beside one that is running but not Ready, and then one comes back."""
    first, second, last, not_ready = node_names(random, 4)
    yield AddNode(first, taints=custom_taints(random))
    yield from map(AddNode, (second, last))
    yield AddNode(not_ready, "False")
    yield AddPod("default/web", last)
    yield Start()
    yield from map(Fail, (first, second))
    yield Settle()
    yield Fail(last)
    yield Settle()
    yield Wait(15)
    yield Recover(random.choice([first, second, last]))


def fault_search(random: Random) -> Iterator[Change]:
    """Each kind of write fails in one node failure, also between two Pods."""
    healthy, failing = node_names(random, 2)
    yield from map(AddNode, (healthy, failing))
    yield from (AddPod(f"default/{word}", failing) for word in random.sample(WORDS, 3))
    yield Start()
    yield Settle()
    yield from (Refuse("nodes/status"), Refuse("nodes"), Refuse("pods/status", random.randint(1, 2)))
    yield Fail(failing)
