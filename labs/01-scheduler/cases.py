"""Generates the cases of each stage. The seed selects names, amounts and the order; every case covers its whole text.

Most Pods select one node by its hostname, so that each asks one question: the scheduler must bind it, or must not.
The cases avoid what the texts leave open: init containers, affinity across namespaces, the anti-affinity of existing
Pods, and affinity terms that only different Pods match.
"""

from collections.abc import Iterable, Iterator
from itertools import count
from random import Random
from typing import Any

from .pods import HOSTNAME, ZONE
from .steps import (
    AddNode,
    Change,
    ChangeNode,
    CreatePod,
    DelayEvents,
    DeleteNode,
    DeletePod,
    Expression,
    FailBinding,
    Missed,
    PodTerm,
    Requests,
    SetPhase,
    Start,
    Taint,
    Wait,
)

WORDS = ("amber", "birch", "cedar", "delta", "ember", "fjord", "grove", "hazel", "iris", "juniper", "kelp", "lotus")
OTHER_SCHEDULER = "batch-scheduler"


class Draw:
    """Draws the names and amounts of one case."""

    def __init__(self, random: Random) -> None:
        self.random = random
        self.namespaces = ["default", f"team-{random.choice(WORDS)}"]
        self._numbers = count(1)

    def words(self, number: int) -> list[str]:
        """Different words, for labels and taints."""
        return self.random.sample(WORDS, number)

    def nodes(self, number: int) -> list[str]:
        """Different node names, in no particular order."""
        return [f"node-{word}" for word in self.words(number)]

    def shuffled[Item](self, items: Iterable[Item]) -> list[Item]:
        """The items in a random order."""
        listed = list(items)
        return self.random.sample(listed, len(listed))

    def pod(self, only_on: str = "", *, namespace: str = "", **fields: Any) -> CreatePod:
        """A Pod with a new name. `only_on` adds a node's hostname to its nodeSelector."""
        if only_on:
            fields["selector"] = {HOSTNAME: only_on, **fields.get("selector", {})}
        return CreatePod(f"{namespace or self.random.choice(self.namespaces)}/pod-{next(self._numbers)}", **fields)

    def resident(self, node: str, requests: tuple[Requests, ...], **fields: Any) -> CreatePod:
        """A Pod that another scheduler has bound, in another namespace than `default`."""
        return self.pod(
            node=node, requests=requests, namespace=self.namespaces[-1], scheduler=OTHER_SCHEDULER, **fields
        )


def cpu(*millicores: int) -> tuple[Requests, ...]:
    """Containers that request only CPU."""
    return tuple(Requests(cpu=f"{amount}m") for amount in millicores)


def memory(*mebibytes: int) -> tuple[Requests, ...]:
    """Containers that request only memory."""
    return tuple(Requests(memory=f"{amount}Mi") for amount in mebibytes)


def both(*eighths: int) -> tuple[Requests, ...]:
    """Containers that request eighths of a CPU, and 2Gi for each CPU. Eighths are also exact as floats."""
    return tuple(Requests(f"{125 * amount}m", f"{256 * amount}Mi") for amount in eighths)


def sized_node(name: str, cpus: int, **fields: Any) -> AddNode:
    """A node with 2Gi for each CPU."""
    return AddNode(name, str(cpus), f"{2 * cpus}Gi", **fields)


def bind(random: Random) -> Iterator[Change]:
    """Other names and namespaces, other schedulers, a Pod that is already bound, and a name that is used again."""
    draw = Draw(random)
    nodes = draw.nodes(2)
    yield from map(AddNode, nodes)
    yield from (CreatePod(f"{namespace}/web") for namespace in draw.namespaces)
    yield draw.pod(node=nodes[0])
    yield Start()
    others = [draw.pod(scheduler=name) for name in (OTHER_SCHEDULER, "{}-canary", "new-{}", "default-scheduler")]
    yield from draw.shuffled([*others, *(draw.pod() for _ in range(random.randint(8, 9)))])
    yield DeletePod("default/web")
    yield CreatePod("default/web")


def taints(random: Random) -> Iterator[Change]:
    """Each way in which a toleration or a selector can match or differ, and nodes that change."""
    draw = Draw(random)
    tainted, twice, labeled, changing, removed, added = draw.nodes(6)
    key, other_key, value, other_value = draw.words(4)
    taint = Taint(key, value, "NoSchedule")
    without_value = Taint(other_key, effect="NoExecute")
    soft = Taint("spot", "true", "PreferNoSchedule")
    yield AddNode(tainted, taints=(taint,))
    yield AddNode(twice, taints=(soft, *draw.shuffled([taint, without_value])))
    yield AddNode(labeled, labels={key: value, other_key: other_value}, taints=(soft,))
    yield AddNode(changing, labels={"pool": value})
    yield AddNode(removed, labels={"pool": other_value})
    yield Start()
    tolerations = (
        taint,
        taint._replace(operator="Equal", effect=""),
        taint._replace(operator="Exists", value=""),
        Taint(operator="Exists", effect="NoSchedule"),
        Taint(operator="Exists", effect="NoExecute"),
        taint._replace(operator="Equal", key=other_key),
        taint._replace(operator="Equal", value=other_value),
        taint._replace(operator="Equal", value=""),
        taint._replace(operator="Equal", effect="NoExecute"),
        Taint(other_key, operator="Exists"),
    )
    selectors = (
        {key: value, other_key: other_value},
        {key: value, other_key: value},
        {key: key, other_key: other_value},
    )
    yield from draw.shuffled(
        [
            *(draw.pod(tainted, tolerations=(each,)) for each in tolerations),
            *(draw.pod(twice, tolerations=each) for each in ((taint,), (without_value,), (without_value, taint))),
            *(draw.pod(selector=each) for each in selectors),
            draw.pod(labeled, selector={"pool": value}),
            draw.pod(added),
        ]
    )
    yield ChangeNode(changing, "cordon {}")
    yield draw.pod(changing)
    yield DeleteNode(removed)
    yield draw.pod(removed)
    yield AddNode(added)
    yield ChangeNode(changing, "uncordon {}")
    yield ChangeNode(added, f"taint node {{}} {key}={value}:NoExecute")
    yield draw.pod(added)
    yield ChangeNode(changing, f"label node {{}} pool={key} --overwrite")
    yield from (draw.pod(selector={"pool": pool}) for pool in (value, key))


def resources(random: Random) -> Iterator[Change]:
    """Pods with several containers that fit exactly or just do not, units, and each way in which room is freed."""
    draw = Draw(random)
    by_cpu, by_memory, decimal, binary, shared, freed = draw.nodes(6)
    first, second, third, fourth = (random.randint(1, 6) for _ in range(4))
    total = first + second + third + fourth
    yield AddNode(by_cpu, cpu=f"{125 * total}m")
    yield AddNode(by_memory, memory=f"{256 * 1024 * total}Ki")
    yield AddNode(decimal, memory="2G")
    yield AddNode(binary, memory="2Gi")
    yield sized_node(shared, 2)
    yield sized_node(freed, 1)
    yield draw.resident(by_cpu, cpu(125 * first, 125 * second))
    yield draw.resident(by_memory, (Requests(), *memory(256 * first, 256 * second)))
    yield (in_the_way := draw.resident(freed, both(8)))
    yield Start()
    yield draw.pod(by_cpu, requests=(*cpu(125 * third), Requests(), *cpu(125 * fourth + 1)))
    yield draw.pod(by_memory, requests=memory(256 * third + 1, 256 * fourth))
    yield draw.pod(decimal, requests=memory(1950))
    yield draw.pod(binary, requests=(Requests(memory="2100M"),))
    yield draw.pod(binary)
    yield Wait()
    yield draw.pod(by_cpu, requests=cpu(125 * third, 125 * fourth))
    yield draw.pod(by_memory, requests=memory(256 * third, 256 * fourth))
    yield from (draw.pod(shared, requests=cpu(375, 375)) for _ in range(3))
    yield from (draw.pod(decimal, requests=memory(400, 400)) for _ in range(3))
    yield DeletePod(in_the_way.key, is_graceful=True)
    yield (waiting := draw.pod(freed, requests=both(5)))
    yield Wait()
    yield DeletePod(in_the_way.key)
    for phase in draw.shuffled(["Succeeded", "Failed"]):
        finishing = waiting
        yield (waiting := draw.pod(freed, requests=both(5)))
        yield SetPhase(finishing.key, phase)
    yield draw.resident(freed, both(2))
    yield draw.pod(freed, requests=both(2))


def scoring(random: Random) -> Iterator[Change]:
    """Pools of two nodes, in each of which a wrong measure selects the wrong node, and Pods that arrive together."""
    draw = Draw(random)
    names = iter(draw.nodes(10))
    large = random.choice([12, 16])
    # For the better node and then the worse one: its CPUs, and the eighths of a CPU in each container of each Pod.
    pools = {
        "a": ((large, [(2 * large,)]), (2, [(random.randint(8, 10),)])),  # The better one has more requested,
        "b": ((4, [(random.randint(2, 6),)]), (large, [(1, 4 * large)])),  # less room,
        "c": ((4, [(1,), (2,)]), (4, [(random.randint(8, 16),)])),  # or more Pods.
        "d": ((4, []), (4, [(2,)])),
    }
    for pool, nodes in pools.items():
        for cpus, pods in nodes:
            yield (node := sized_node(next(names), cpus, labels={"pool": pool}))
            yield from (draw.resident(node.name, both(*pod)) for pod in pods)
            if not pods:
                yield (finished := draw.resident(node.name, both(24)))
                yield SetPhase(finished.key, "Succeeded")
    yield sized_node(next(names), 4, labels={"pool": "c"}, taints=(Taint("reserved", effect="NoSchedule"),))
    yield Start()
    for pool in draw.shuffled(pools):
        yield draw.pod(requests=both(1), selector={"pool": pool})
        yield Wait()
    yield from (draw.pod(requests=both(4), selector={"pool": "d"}) for _ in range(5))


def affinity(random: Random) -> Iterator[Change]:
    """Several terms, expressions, values and labels, three topology keys, and Pods that come and go."""
    draw = Draw(random)
    draw.namespaces = [random.choice(draw.namespaces)]
    home, same_rack, same_zone, far = draw.nodes(4)
    app, tier, late, group, value, other = draw.words(6)
    rack = "example.com/rack"
    for name, zone, number in ((home, "a", "1"), (same_rack, "a", "1"), (same_zone, "a", "2"), (far, "b", "3")):
        yield AddNode(name, labels={ZONE: zone, rack: number, "disk": value})
    labels = {"app": app, "tier": tier}
    yield (anchor := draw.resident(home, both(1), labels=labels))
    yield draw.pod(labels={"app": late}, scheduler=OTHER_SCHEDULER)
    yield Start()

    holds = (Expression("disk", "In", (other, value)), Expression("disk", "NotIn", (other,)))
    fails = (Expression("disk", "In", (other,)), Expression("disk", "NotIn", (other, value)))
    unset = [((Expression("gpu", operator, (value,)),),) for operator in ("In", "NotIn")]
    alternatives = [((holds[0],), (fails[0],)), ((fails[1],), holds)]
    conjunctions = [((holds[0], fails[1]),), ((fails[0], holds[1]),)]
    pods = [draw.pod(far, node_terms=terms) for terms in (*unset, *alternatives, *conjunctions)]

    in_zone = PodTerm({"app": app}, ZONE)
    in_rack = PodTerm(labels, rack)
    nowhere = PodTerm({"app": app, "tier": other}, ZONE)
    questions = [
        (same_zone, (in_zone,)),
        (far, (in_zone,)),
        (same_rack, (in_zone, in_rack)),
        (same_zone, (in_zone, in_rack)),
        (same_zone, (in_rack, in_zone)),
        (same_rack, (PodTerm(labels, HOSTNAME),)),
        (home, (nowhere,)),
        (far, (PodTerm({"app": late}, rack),)),
    ]
    pods += [draw.pod(node, **{kind: terms}) for node, terms in questions for kind in ("affinity", "anti_affinity")]
    pods.append(draw.pod(home, node_terms=(holds,), affinity=(in_zone,), anti_affinity=(in_rack,)))
    pods.append(draw.pod(far, node_terms=(holds,), affinity=(in_zone,)))
    pods.append(draw.pod(home, node_terms=(fails,), affinity=(in_zone,)))
    pods.append(draw.pod(home, node_terms=(holds,), requests=both(40)))
    yield from draw.shuffled(pods)
    yield Wait()
    yield from (draw.pod(requests=both(8), node_terms=(holds,), affinity=(in_zone,)) for _ in range(3))
    yield DeletePod(anchor.key)
    yield draw.pod(same_zone, affinity=(PodTerm({"app": value}, ZONE),))
    yield Wait()
    yield draw.pod(home, labels={"app": value})
    spread = (PodTerm({"app": group}, rack),)
    yield from (draw.pod(labels={"app": group}, anti_affinity=spread) for _ in range(4))


def watch(random: Random) -> Iterator[Change]:
    """Pods that compete for CPU, memory and topology domains while the cache does not show the last Bindings."""
    draw = Draw(random)
    *nodes, small, added = draw.nodes(4)
    [app] = draw.words(1)
    reserved = (Taint(app, effect="NoSchedule"),)
    in_pool = {"selector": {"pool": app}, "tolerations": reserved}
    yield from (sized_node(name, 2) for name in nodes)
    yield sized_node(small, 1, labels={"pool": app}, taints=reserved)
    yield draw.resident(small, both(1), **in_pool)
    yield Start()
    yield from (CreatePod(f"{namespace}/web") for namespace in draw.namespaces)
    yield DelayEvents()
    spread = {"namespace": "default", "labels": {"app": app}, "anti_affinity": (PodTerm({"app": app}, HOSTNAME),)}
    for fields in draw.shuffled([{"requests": cpu(625, 625)}, {"requests": memory(1280, 1280)}, spread]):
        yield from (draw.pod(**fields) for _ in range(4))
        yield Wait()
    # If the first Pod is scheduled again, it seems to move to the new node and to leave room for the second one.
    yield draw.pod(requests=both(5), **in_pool)
    yield draw.pod(small, requests=both(5), **in_pool)
    yield draw.pod()
    yield sized_node(added, 1, labels={"pool": app}, taints=reserved)


def conflicts(random: Random) -> Iterator[Change]:
    """Each error on nodes that have room for one Pod, and then Pods that need the room that the error has freed."""
    draw = Draw(random)
    names = iter(draw.nodes(5))
    errors = draw.shuffled([(409, 2), (404, 1), (500, 1), (503, 1)])  # With the number of nodes.
    for status, nodes in errors:
        yield from (sized_node(next(names), 1, labels={"pool": f"p{status}"}) for _ in range(nodes))
    yield Start()
    for status, nodes in errors:
        pods = [draw.pod(requests=both(5), selector={"pool": f"p{status}"}) for _ in range(nodes + 1)]
        yield FailBinding(pods[0].key, status, random.randint(5, 6))
        yield pods[0]
        if status != 404:
            yield Wait()
        yield from pods[1:]


def fault_search(random: Random) -> Iterator[Change]:
    """Nodes and Pods that change while the watches deliver nothing, twice, and changes after that."""
    draw = Draw(random)
    full, cordoned, removed, added = draw.nodes(4)
    yield from (sized_node(name, 1) for name in (full, cordoned, removed))
    yield (in_the_way := draw.resident(full, both(8)))
    yield Start()
    # A scheduler may list its Pods before its Nodes. So no Pod is created while an event that restricts it is lost.
    yield Missed((ChangeNode(cordoned, "cordon {}"), DeleteNode(removed)))
    yield from (draw.pod(name, requests=both(5)) for name in draw.shuffled([full, cordoned, removed, added]))
    yield Missed((DeletePod(in_the_way.key), sized_node(added, 1), draw.pod(full)))
    yield ChangeNode(cordoned, "uncordon {}")
    yield draw.pod()
