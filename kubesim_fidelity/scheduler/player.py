"""Schedules the Pods of a recording in order, and compares each placement with the real one.

After each comparison the recorded outcome is applied, so that one difference does not cause others.
"""

from collections.abc import Iterable, Iterator, Sequence

from kubesim.scheduler.evaluation import Evaluation
from kubesim.scheduler.fit_error import fit_error
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Preemption
from kubesim.scheduler.pod_info import PodInfo
from kubesim_fidelity.scheduler.comparison import KINDS, Placement, StepResult, compare
from kubesim_fidelity.scheduler.recordings import Recording
from kubesim_fidelity.scheduler.world import World


def play(recording: Recording, *, columns: bool = False) -> Iterator[StepResult]:
    """The placements of one cluster, compared."""
    world = World(recording.objects, columns=columns)
    for step in recording.steps:
        pod = world.pod(step.pod)
        real = step.expect
        world.recorded_node = real.node or real.nominated or ""
        ours = place(world, pod)
        for victim in real.victims:
            world.remove(victim)
        fits_after = bool(real.victims) and _would_fit(world, pod, real.node)
        yield compare(recording.seed, pod.key, real, ours, fits_after=fits_after)
        if real.node:
            world.put(world.pod(step.pod, real.node))


def place(world: World, pod: PodInfo) -> Placement:
    """The scheduler's decision for one Pod, with its scores and messages."""
    result = world.decide(pod)
    if result.node:
        assert result.evaluation is not None, "a node was chosen from an evaluation"
        return _placed(world, pod, result.evaluation)
    diagnosis = result.diagnosis
    assert diagnosis is not None, "a result without a node carries a diagnosis"
    nominated, status = world.framework.run_post_filter_plugins(result.state, pod, world.snapshot, diagnosis)
    diagnosis.post_filter_message = status.message
    message = fit_error(len(world.snapshot), diagnosis)
    preemption = result.state.read(Preemption.KEY)
    if not isinstance(preemption, Preemption):
        return Placement(message=message, nominated=nominated or None)
    as_good = tuple((node, _keys(victims)) for node, victims in preemption.as_good)
    return Placement(message=message, nominated=nominated or None, victims=_keys(preemption.victims), as_good=as_good)


def totals(results: Iterable[StepResult]) -> dict[str, tuple[int, int]]:
    """Kind → (agreed, compared)."""
    agreed = dict.fromkeys(KINDS, 0)
    compared = dict.fromkeys(KINDS, 0)
    for result in results:
        for kind in KINDS:
            agreed[kind] += result.agreed[kind]
            compared[kind] += result.compared[kind]
    return {kind: (agreed[kind], compared[kind]) for kind in KINDS}


def _keys(pods: Sequence[PodInfo]) -> tuple[str, ...]:
    return tuple(pod.key for pod in pods)


def _placed(world: World, pod: PodInfo, evaluation: Evaluation) -> Placement:
    nodes = [world.snapshot.nodes[index] for index in evaluation.feasible]
    names = [node.name for node in nodes]
    if len(nodes) == 1:
        return Placement(frozenset(names), frozenset(names))
    state = CycleState()  # The quick form keeps no scores by plugin; the readable one is asked for them.
    world.framework.run_pre_filter_plugins(state, pod, world.snapshot)
    for node in nodes:  # VolumeBinding scores what its Filter has found.
        world.framework.run_filter_plugins(state, pod, node)
    world.framework.run_pre_score_plugins(state, pod, nodes)
    scores = world.framework.run_score_plugins(state, pod, nodes).weighted
    best = frozenset(names[place] for place in evaluation.best())
    summed = {name: int(total) for name, total in zip(names, evaluation.totals, strict=True)}
    columns = {plugin: dict(zip(names, column, strict=True)) for plugin, column in scores.items()}
    return Placement(frozenset(names), best, summed, columns)


def _would_fit(world: World, pod: PodInfo, node: str | None) -> bool:
    evaluation = world.decide(pod).evaluation
    return evaluation is not None and node in {world.snapshot.nodes[index].name for index in evaluation.feasible}
