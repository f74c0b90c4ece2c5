"""The rules that a student applies to a drill's figure, and the shortcuts that must not complete a level.

Nothing here imports kubesim. test_drills.py reads these facts from the texts of a figure.
"""

from fractions import Fraction
from typing import NamedTuple

NO_NODE = "no node"


class Pod(NamedTuple):
    cpu: float
    memory: float = 0
    disk: str = ""
    tolerates: str = ""
    needs: str = ""
    avoids: str = ""


class Node(NamedTuple):
    name: str
    cpu: float  # Free.
    memory: float = 0
    size: float = 1  # Drawn only if the nodes differ.
    disk: str = ""
    taint: str = ""
    apps: tuple[str, ...] = ()


FILTERS = {
    "CPU": lambda pod, node: node.cpu >= pod.cpu,
    "memory": lambda pod, node: node.memory >= pod.memory,
    "node affinity": lambda pod, node: pod.disk in ("", node.disk),
    "taints": lambda pod, node: node.taint in ("", pod.tolerates),
    "Pod affinity": lambda pod, node: not pod.needs or pod.needs in node.apps,
    "anti-affinity": lambda pod, node: pod.avoids not in node.apps,
}
# Each replaces one filter.
MISREADINGS = {
    **{f"ignores {name}": {name: lambda pod, node: True} for name in FILTERS},
    "ignores tolerations": {"taints": lambda pod, node: not node.taint},
    "any toleration will do": {"taints": lambda pod, node: not node.taint or bool(pod.tolerates)},
    "a toleration attracts": {"taints": lambda pod, node: node.taint == pod.tolerates},
}
TAUGHT = {
    1: ["ignores memory"],
    2: ["ignores node affinity", "ignores taints", "ignores tolerations", "any toleration will do",
        "a toleration attracts"],
    3: ["ignores Pod affinity", "ignores anti-affinity"],
    4: ["ignores node affinity"],
}  # fmt: skip


def feasible(pod, nodes, filters=FILTERS):
    return [node for node in nodes if all(passes(pod, node) for passes in filters.values())]


def points(pod, node):
    return 100 * Fraction(node.cpu - pod.cpu) / Fraction(node.size)


def best_nodes(pod, nodes, filters=FILTERS):
    left = feasible(pod, nodes, filters)
    best = max((points(pod, node) for node in left), default=0)
    return {node.name for node in left if points(pod, node) == best} or {NO_NODE}


def scheduler_shortcuts(level, pod, nodes):
    """The answers that each shortcut may give."""

    def by(key, among):
        return {node.name for node in among if key(node) == max(map(key, among))} or {NO_NODE}

    answers = {f"always {name}": {name} for name in (NO_NODE, *(node.name for node in nodes))}
    roomy = [node for node in nodes if node.cpu >= pod.cpu]
    answers["most free CPU"] = by(lambda node: node.cpu, nodes)
    answers["the first with enough CPU"] = {roomy[0].name if roomy else NO_NODE}
    for name in TAUGHT[level]:
        answers[name] = best_nodes(pod, nodes, FILTERS | MISREADINGS[name])
    if level == 1:
        answers["most free memory"] = by(lambda node: node.memory, nodes)
        answers["ignores CPU"] = by(lambda node: node.memory, [node for node in nodes if node.memory >= pod.memory])
    if level == 4:
        left = feasible(pod, nodes)
        answers["ignores the node's size"] = by(lambda node: node.cpu, left)
        answers["ignores the Pod's request"] = by(lambda node: node.cpu / node.size, left)
        answers["the largest node"] = by(lambda node: node.size, left)
        answers["the smallest node"] = by(lambda node: -node.size, left)
    return answers


class Rollout(NamedTuple):
    replicas: int
    surge: int
    unavailable: int
    old: int
    ready: int  # Of the new revision.
    starting: int


def moves(state, *, total=None, available=None, new=None):
    """The keywords replace a count by a mistaken one."""
    total = state.old + state.ready + state.starting if total is None else total
    available = state.old + state.ready if available is None else available
    new = state.ready + state.starting if new is None else new
    allowed = {
        "up": total < state.replicas + state.surge and new < state.replicas,
        "down": available > state.replicas - state.unavailable,
    }
    return {move for move in allowed if allowed[move]} or {"wait"}


def rollout_shortcuts(state):
    return {
        **{f"always {move}": {move} for move in ("up", "down", "wait")},
        **{f"never scales {move}": moves(state) - {move} or {"wait"} for move in ("up", "down")},
        "waits if a Pod is starting": {"wait" if state.starting else "down"},
        "ignores maxSurge": moves(state._replace(surge=100)),
        "ignores maxUnavailable": moves(state._replace(unavailable=100)),
        "counts a starting Pod as available": moves(state, available=state.old + state.ready + state.starting),
        "leaves a starting Pod out of the total": moves(state, total=state.old + state.ready),
    }


def refuted_shortcuts(rounds):
    """Shortcut → the indexes of the rounds in which it cannot be correct. Each round has its answers, and theirs."""
    return {
        name: {index for index, (right, answers) in enumerate(rounds) if not right & answers[name]}
        for name in rounds[0][1]
    }
