"""The figure of the scheduler's question: the Pod with its rules, and a row for each node."""

from collections.abc import Sequence

from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.api.views import Taint, Toleration
from kubesim.presentation.figures.amounts import CPU, allocatable_of, format_amount
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View
from kubesim.presentation.figures.scheduling_rules import required_labels
from kubesim.presentation.picture.entries import total_requests
from kubesim.presentation.turns.scheduler_facts import Candidate, SchedulingFacts
from kubesim.presentation.turns.turn import require

# What the figure has room for, on a phone too.
NODES_MAX = 4
NOTES_MAX = 2  # Lines below a node's name.
NOTE_LENGTH_MAX = 26
RULES_MAX = 3
RULE_LENGTH_MAX = 44
LABEL_LENGTH_MAX = 10
LABELLED_SHARE_MIN = 0.25  # Of the largest node.
USUAL_EFFECT = "NoSchedule"
MEMORY_IS_HIDDEN = "Memory is not shown: it gives the same results as CPU."


class Block(View, frozen=True):
    """The request of a Pod on a node. Its width is a share of the largest node."""

    letter: str
    share: float
    label: str = ""


class Bar(View, frozen=True):
    """One resource of a node."""

    limit: float
    blocks: list[Block]
    free: str


class Verdict(View, frozen=True):
    """The recorded result for a node. The page shows it only after the student has tried that node, or has answered."""

    heading: str
    detail: str
    is_feasible: bool = False
    points: int | None = None


class NodeRow(View, frozen=True):
    """A node, with everything about it that the Pod tests."""

    name: str
    labels: str  # With its size, if the nodes differ.
    taints: list[str]
    bars: list[Bar]
    verdict: Verdict


class Need(View, frozen=True):
    """What the Pod requests of one resource."""

    resource: str
    share: float
    amount: str


class NodeChoice(View, frozen=True):
    """The state of the figure."""

    pod: PodView
    needs: list[Need]
    rules: list[str]
    nodes: list[NodeRow]
    footnote: str = ""


def draw_choice(cluster: ClusterState, key: str, facts: SchedulingFacts, verdicts: Sequence[Verdict]) -> NodeChoice:
    """Raises UnfairError if a fact has no room."""
    largest = {
        resource: max(allocatable_of(each.node, resource) for each in facts.candidates) or 1
        for resource in facts.resources
    }
    needs = [
        Need(
            "CPU" if each == CPU else each, _share(facts.request(each), size), format_amount(facts.request(each), each)
        )
        for each, size in largest.items()
    ]
    rules = _rules(facts)
    require(len(rules) <= RULES_MAX, f"the figure has room for {RULES_MAX} of the Pod's rules")
    for rule in rules:
        require(len(rule) <= RULE_LENGTH_MAX, f'"{rule}" has more than {RULE_LENGTH_MAX} characters')
    rows = [
        _row(cluster, facts, candidate, largest, verdict)
        for candidate, verdict in zip(facts.candidates, verdicts, strict=True)
    ]
    pod = replace(cluster.pod_view(key), state="starting")
    return NodeChoice(pod, needs, rules, rows, MEMORY_IS_HIDDEN if facts.hides_memory else "")


def _share(amount: int, largest: int) -> float:
    return round(amount / largest, 4)


def _rules(facts: SchedulingFacts) -> list[str]:
    spec = facts.pod["spec"]
    rules = []
    if labels := required_labels(spec)[1]:
        rules.append(f"{'Node selector' if spec.get('nodeSelector') else 'Node affinity'}: {labels}")
    effects_differ = any(taint.effect != USUAL_EFFECT for each in facts.candidates for taint in each.taints)
    if tolerations := ", ".join(_format_toleration(each, names_effect=effects_differ) for each in facts.tolerations):
        rules.append(f"Tolerates: {tolerations}")
    elif any(each.taints for each in facts.candidates):
        rules.append("Tolerations: none")
    return rules + [f"{heading}: {each}" for heading, selectors in facts.selectors.items() for each in selectors]


def format_taint(taint: Taint | Toleration) -> str:
    """`dedicated=gpu`. It omits the usual effect, and Kubernetes' own prefix."""
    value = f"={taint.value}" if taint.value else ""
    effect = f":{taint.effect}" if taint.effect not in ("", USUAL_EFFECT) else ""
    return f"{taint.key.removeprefix('node.kubernetes.io/')}{value}{effect}"


def _format_toleration(toleration: Toleration, *, names_effect: bool) -> str:
    """Without an effect, it reads as tolerating all effects. So `names_effect` includes the usual one."""
    if not toleration.key:
        return f"any {toleration.effect} taint" if toleration.effect else "any taint"
    text = format_taint(toleration)
    if names_effect and toleration.effect == USUAL_EFFECT:
        text += f":{USUAL_EFFECT}"
    return f"any {text}" if toleration.operator == "Exists" else text


def _row(
    cluster: ClusterState, facts: SchedulingFacts, candidate: Candidate, largest: dict[str, int], verdict: Verdict
) -> NodeRow:
    differing = [each for each in largest if any(_is_smaller(one, each, largest) for one in facts.candidates)]
    sizes = [format_amount(allocatable_of(candidate.node, each), each) for each in differing]
    labels = ", ".join([*sizes, *facts.node_labels(candidate)])
    taints = [f"taint: {format_taint(each)}" for each in candidate.taints]
    notes = [each for each in (labels, *taints) if each]
    require(len(notes) <= NOTES_MAX, f"the figure has no room for all taints of {candidate.name}")
    for note in (candidate.name, *notes):
        require(len(note) <= NOTE_LENGTH_MAX, f'"{note}" has more than {NOTE_LENGTH_MAX} characters')
    for resource in largest:
        free = format_amount(candidate.free(resource), resource)
        is_short = candidate.free(resource) < facts.request(resource)
        looks_enough = free == format_amount(facts.request(resource), resource)
        require(not (is_short and looks_enough), f"{candidate.name} has too little {resource}, but it rounds to {free}")
    bars = [
        Bar(
            _share(allocatable_of(candidate.node, resource), size),
            [_block(cluster.letter_of(key), facts, pod, resource, size) for key, pod in candidate.pods.items()],
            f"{format_amount(candidate.free(resource), resource)} free",
        )
        for resource, size in largest.items()
    ]
    return NodeRow(candidate.name, labels, taints, bars, verdict)


def _is_smaller(candidate: Candidate, resource: str, largest: dict[str, int]) -> bool:
    return allocatable_of(candidate.node, resource) < largest[resource]


def _block(letter: str, facts: SchedulingFacts, pod: Object, resource: str, largest: int) -> Block:
    share = _share(total_requests(pod["spec"], resource), largest)
    label = ",".join(facts.pod_labels(pod)) if resource == facts.resources[0] else ""
    name = f"Pod {letter}" if letter else "a system Pod"
    require(len(label) <= LABEL_LENGTH_MAX, f'"{label}" of {name} has more than {LABEL_LENGTH_MAX} characters')
    require(not label or share >= LABELLED_SHARE_MIN, f"{name} must request a quarter of a node to show its label")
    return Block(letter, share, label)


def describe_pod(state: NodeChoice) -> str:
    """The Pod's part of the figure, as sentences."""
    amounts = " and ".join(
        each.amount if each.resource == "CPU" else f"{each.amount} of memory" for each in state.needs
    )
    return " ".join(f"{each}." for each in (f"Pod {state.pod.letter} requests {amounts}", *state.rules))


def describe_row(row: NodeRow) -> str:
    """A node's part of the figure, without its verdict."""
    labelled = [f"Pod {each.letter} has {each.label}" for each in row.bars[0].blocks if each.label]
    facts = [row.labels, *row.taints, *(each.free for each in row.bars), *labelled]
    return f"{row.name}: {'; '.join(filter(None, facts))}"
