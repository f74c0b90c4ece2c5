"""Chooses one layout of the whole-cluster figure for all states of a lesson, or for a live cluster."""

from collections.abc import Collection, Iterator, Sequence

from msgspec.structs import replace

from kubesim.presentation.figures.cluster_state import kind_of
from kubesim.presentation.figures.control_plane import COMPONENTS
from kubesim.presentation.figures.object_facts import IMAGE
from kubesim.presentation.figures.targets import OBJECTS_MAX
from kubesim.presentation.figures.whole_cluster.cards import LINES_MAX, lines_of
from kubesim.presentation.figures.whole_cluster.nodes import NODES_MAX
from kubesim.presentation.figures.whole_cluster.views import ObjectCard, Plan, WholeCluster
from kubesim.presentation.picture.entries import by_number


def plan_for(states: Sequence[WholeCluster], components: Collection[str]) -> Plan:
    """Returns the smallest plan that has room for each of the states."""
    lines: dict[int, int] = {}
    for card in (card for state in states for card in state.objects):
        lines[card.place] = max(lines.get(card.place, 0), lines_of(card))
    nodes = [node for state in states for node in state.nodes]
    labelled = {node.key for node in nodes if node.zone}  # A step can give a node its zone.
    zones: dict[int, str] = {}
    for node in (each for each in nodes if each.zone or each.key not in labelled):
        zones[node.place] = node.zone if zones.get(node.place, node.zone) == node.zone else ""
    return Plan(
        [name for name in COMPONENTS if name in components],
        max(len(state.servers) for state in states),
        [lines.get(place, 0) for place in range(max(lines, default=-1) + 1)],
        [zones[place] for place in sorted(zones)],
        max((len(node.pods) for node in nodes), default=0),
        max((len(state.clients) or 1 for state in states if state.clients is not None), default=0),
        has_unscheduled=any(state.unscheduled_count for state in states),
        has_other_objects=any(state.other_objects for state in states),
        has_missing_controller=any(card.has_no_controller for state in states for card in state.objects),
        has_other_nodes=any(state.other_nodes for state in states),
    )


def live_plan(state: WholeCluster) -> Plan:
    """Returns a plan that has room for whatever a user creates next."""
    plan = plan_for([state], COMPONENTS)
    return Plan(
        plan.components,
        plan.servers,
        [LINES_MAX] * OBJECTS_MAX,
        plan.zones,
        clients=plan.clients,
        has_other_nodes=plan.has_other_nodes,
        is_live=True,
    )


def with_common_plan(states: Sequence[WholeCluster], senders: Collection[str]) -> list[WholeCluster]:
    """Returns the states with the same plan. It has the components that a stop names or that send a message."""
    if not states:
        return []
    states = list(_with_main_facts(_without_constant_details(_with_card_places(_with_node_places(states)))))
    plan = plan_for(states, {*senders, *(name for state in states for name in state.plan.components)})
    facts = (fact for state in states for card in state.objects for fact in card.facts)
    plan = replace(plan, has_images=any(fact.is_detail and fact.label == IMAGE for fact in facts))
    return [replace(state, plan=plan) for state in states]


def _lasting_places(rounds: Sequence[Sequence[str]]) -> Iterator[dict[str, int]]:
    """Yields the places of each round's keys. A key keeps its place, and returns to it if that is free."""
    capacity = max(map(len, rounds))
    latest: dict[str, int] = {}
    places: dict[str, int] = {}
    for keys in rounds:
        places = {key: places[key] for key in keys if key in places}
        for key in sorted((key for key in keys if key not in places), key=lambda key: key not in latest):
            free = [place for place in range(capacity) if place not in places.values()]
            places[key] = latest[key] if latest.get(key) in free else free[0]
        latest |= places
        yield places


def _with_node_places(states: Sequence[WholeCluster]) -> list[WholeCluster]:
    zones = {node.key: node.zone for state in states for node in state.nodes}
    rounds = [[node.key for node in state.nodes] for state in states]
    if len(zones) <= NODES_MAX and not any(state.other_nodes for state in states):
        rounds = [sorted(zones, key=lambda key: (zones[key], by_number(key)))] * len(states)
    return [
        replace(state, nodes=[replace(node, place=places[node.key]) for node in state.nodes])
        for state, places in zip(states, _lasting_places(rounds), strict=True)
    ]


def _with_card_places(states: Sequence[WholeCluster]) -> list[WholeCluster]:
    cards = (card for state in states for card in state.objects if not card.is_missing)
    existing = {f"{kind_of(card.key)} {card.name}": card.key for card in cards}

    def identity(card: ObjectCard) -> str:
        return existing.get(card.key, card.key)  # The key of a missing object has no namespace.

    rounds = [list(map(identity, state.objects)) for state in states]
    return [
        replace(state, objects=[replace(card, place=places[identity(card)]) for card in state.objects])
        for state, places in zip(states, _lasting_places(rounds), strict=True)
    ]


def _without_constant_details(states: Sequence[WholeCluster]) -> list[WholeCluster]:
    values: dict[tuple[str, str], set[str]] = {}
    for card in (card for state in states for card in state.objects):
        for fact in card.facts:
            values.setdefault((card.key, fact.label), set()).add(fact.value)

    def reduced(card: ObjectCard) -> ObjectCard:
        facts = [each for each in card.facts if not each.is_detail or len(values[card.key, each.label]) > 1]
        return replace(card, facts=facts)

    return [replace(state, objects=list(map(reduced, state.objects))) for state in states]


def _with_main_facts(states: Sequence[WholeCluster]) -> Iterator[WholeCluster]:
    latest: dict[str, ObjectCard] = {}
    for state in states:
        for card in state.objects:
            latest[card.key] = replace(card, main_fact=_main_fact(card, latest.get(card.key, card)))
        yield replace(state, objects=[latest[card.key] for card in state.objects])


def _main_fact(card: ObjectCard, before: ObjectCard) -> int | None:
    """Returns the fact that reports a failure, or else that of the last change, if it concerned only one."""
    if failed := [index for index, fact in enumerate(card.facts) if fact.tone == "failed"]:
        return failed[0]
    if before.is_missing or card.replicas != before.replicas:
        return None
    if card.facts == before.facts:
        return before.main_fact
    changed = [index for index, fact in enumerate(card.facts) if fact not in before.facts]
    return changed[0] if len(changed) == 1 else None
