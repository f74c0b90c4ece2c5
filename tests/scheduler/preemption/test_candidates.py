"""How preemption selects the victims and the node."""

from collections.abc import Callable
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from kubesim.api.stored import Stored
from kubesim.scheduler.explain.preemption import why_chosen
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.status import SUCCESS, Code, Status
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.candidates import NO_VICTIMS, Candidate, Memo, VictimSearch
from kubesim.scheduler.preemption.selection import best_candidates
from tests.scheduler.conftest import World, make_node, make_pod

MakeObject = Callable[..., Stored]


def search(world: World, pod: Stored) -> VictimSearch:
    state, info = CycleState(), world.place_nowhere(pod)
    world.framework.run_pre_filter_plugins(state, info, world.snapshot)
    return VictimSearch(world.framework, state, info, [])


def on_node(world: World, pod: Stored, node: str = "n") -> Candidate | Status:
    return search(world, pod).select_victims_on_node(world.node(node))


def victims(found: Candidate | Status) -> list[str]:
    assert isinstance(found, Candidate), found
    return [victim.name for victim in found.victims]


def cpu(name: str, amount: str, priority: int = 0, **kwargs: Any) -> Stored:
    return make_pod(name, requests={"cpu": amount}, priority=priority, **kwargs)


def test_only_as_many_victims_as_necessary_are_selected() -> None:
    pods = [cpu("small", "1", node="n"), cpu("big", "2", node="n"), cpu("mid", "1", 5, node="n")]
    world = World([make_node("n", cpu="4")], pods)
    found = on_node(world, cpu("new", "2", 10))
    assert victims(found) == ["small"] or victims(found) == ["big"]
    assert isinstance(found, Candidate)
    assert "mid" in [pod.name for pod in found.spared]


def test_a_pod_of_equal_priority_is_never_a_victim() -> None:
    world = World([make_node("n", cpu="1")], [cpu("peer", "1", 10, node="n")])
    assert on_node(world, cpu("new", "1", 10)) is NO_VICTIMS


def test_a_node_that_does_not_fit_after_preemption_reports_the_filter_reason() -> None:
    world = World([make_node("n", cpu="2")], [cpu("peer", "1", 10, node="n"), cpu("low", "1", node="n")])
    status = on_node(world, cpu("new", "2", 10))
    assert isinstance(status, Status)
    assert (status.code, status.reasons) == (Code.UNSCHEDULABLE, ("Insufficient cpu",))


def test_resources_reserved_for_a_nominated_pod_are_not_available() -> None:
    world = World([make_node("n", cpu="2")], [cpu("low", "2", node="n")])
    world.framework.nominator.nominate(world.place_nowhere(cpu("first", "2", 10)), "n")
    assert isinstance(on_node(world, cpu("second", "1", 10)), Status)
    assert victims(on_node(world, cpu("higher", "1", 11))) == ["low"]


def test_the_search_stops_at_the_candidate_limit() -> None:
    nodes = [make_node(f"n{number}", cpu="1") for number in range(9)]
    world = World(nodes, [cpu(f"low{number}", "1", node=f"n{number}") for number in range(9)])
    found = search(world, cpu("new", "1", 10)).run(world.snapshot.nodes, offset=7, wanted=3)
    assert [candidate.node for candidate in found.candidates] == ["n7", "n8", "n0"]


def test_a_cached_dry_run_is_valid_until_the_node_or_its_pods_change() -> None:
    world, new = World([make_node("n", cpu="2")], [cpu("low", "2", node="n")]), cpu("new", "1", 10)
    memo: Memo = {}

    def victim() -> PodInfo:
        state, info = CycleState(), world.place_nowhere(new)
        world.framework.run_pre_filter_plugins(state, info, world.snapshot)
        found = VictimSearch(world.framework, state, info, [], memo).run(world.snapshot.nodes, 0, 1)
        return found.candidates[0].victims[0]

    first = victim()
    assert victim() is first
    world.place(cpu("low", "2", node="n", revision=2))  # A new revision of the same Pod: the node is as it was.
    assert victim().stored.revision == 2
    world.cache.remove_pod("uid-low")
    world.place(cpu("other", "2", node="n"))
    assert victim().name == "other"


def test_a_cached_dry_run_is_invalid_after_another_pod_is_nominated() -> None:
    world, new = World([make_node("n", cpu="2")], [cpu("low", "2", node="n")]), cpu("new", "1", 10)
    memo: Memo = {}

    def candidates(pod: Stored = new) -> int:
        state, info = CycleState(), world.place_nowhere(pod)
        world.framework.run_pre_filter_plugins(state, info, world.snapshot)
        found = VictimSearch(world.framework, state, info, [], memo)
        return len(found.run(world.snapshot.nodes, 0, 1).candidates)

    assert candidates() == 1
    first = world.place_nowhere(cpu("first", "2", 10))
    world.framework.nominator.nominate(first, "n")
    assert (candidates(), candidates()) == (0, 0)
    world.framework.nominator.forget(first.uid)
    assert candidates() == 1


def candidate(node: str, *pods: Stored, violations: int = 0) -> Candidate:
    world = World([])
    return Candidate(node, tuple(world.place_nowhere(pod) for pod in pods), violations=violations)


def best(*candidates: Candidate) -> list[str]:
    return [each.node for each in best_candidates(candidates)]


def test_the_node_with_the_least_costly_victims_is_chosen() -> None:
    """The criteria, in order: PDB violations, highest priority, sum of priorities, victim count, start time."""
    low, mid, minus = cpu("low", "1", 1), cpu("mid", "1", 2), cpu("minus", "1", -5)
    assert best(candidate("a", low, violations=1), candidate("b", mid)) == ["b"]
    assert best(candidate("a", mid), candidate("b", low, low)) == ["b"]
    assert best(candidate("a", low, low), candidate("b", low)) == ["b"]
    assert best(candidate("a", minus, minus), candidate("b", minus)) == ["b"]
    assert best(candidate("a", low), candidate("b", low)) == ["a", "b"]
    assert best() == []


PODS = st.lists(st.tuples(st.integers(1, 4), st.integers(0, 3)), max_size=8)


@settings(max_examples=60, deadline=None)
@given(pods=PODS, asks=st.integers(1, 8), priority=st.integers(0, 4))
def test_victims_have_lower_priority_and_the_pod_fits_without_them(
    pods: list[tuple[int, int]], asks: int, priority: int
) -> None:
    placed = [cpu(f"p{n}", str(size), level, node="n") for n, (size, level) in enumerate(pods)]
    world, new = World([make_node("n", cpu="8")], placed), cpu("new", str(asks), priority)
    found = on_node(world, new)
    if isinstance(found, Status):
        return
    assert all(victim.priority < priority for victim in found.victims)
    assert len(found.victims) + len(found.spared) == sum(level < priority for _, level in pods)
    for victim in found.victims:
        world.cache.remove_pod(victim.uid)
    world.refresh()
    assert world.verdict(new, "n") is SUCCESS
    for victim in found.victims:  # Nobody leaves who could have stayed.
        with_one = World([make_node("n", cpu="8")], [*(p.stored for p in world.node("n").pods.values()), victim.stored])
        assert with_one.verdict(new, "n") is not SUCCESS


def test_the_sum_of_priorities_is_the_reason_only_for_equally_many_victims() -> None:
    low = cpu("low", "1", 1)
    mid = cpu("mid", "1", 5)
    candidates = [candidate("a", mid, low), candidate("b", mid, mid), candidate("c", mid, cpu("x", "1"), cpu("y", "1"))]
    assert why_chosen(candidates, "a") == (
        "fewest victims: a and b before c; lowest sum of the victims' priorities: a before b"
    )


def test_the_criteria_do_not_explain_a_node_that_an_extender_chose() -> None:
    candidates = [candidate("a", cpu("low", "1", 1)), candidate("b", cpu("mid", "1", 5))]
    assert "extender" in why_chosen(candidates, "b")


def test_a_cached_dry_run_is_not_used_for_a_pod_with_another_disk() -> None:
    disks = {name: [{"name": "data", "gcePersistentDisk": {"pdName": name}}] for name in "ab"}
    running = [cpu("low", "1", node="n", volumes=disks["a"]), cpu("peer", "1", 10, node="n", volumes=disks["b"])]
    world = World([make_node("n")], running)
    assert "preemption: 0/1" not in world.message(cpu("first", "1", 10, volumes=disks["a"]))
    assert "preemption: 0/1" in world.message(cpu("second", "1", 10, volumes=disks["b"]))
