"""The levels of the ReplicaSet controller's drill: which Pods it counts, which it owns, and which it deletes."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import NamedTuple

from kubesim.api.resources import PODS, REPLICA_SETS
from kubesim.api.stored import Object, Stored
from kubesim.controllers import pod_ranking
from kubesim.controllers.replica_set import REPLICAS_COUNTED
from kubesim.phrases import format_duration, pluralize
from kubesim.presentation.turns.row_turn import AskedRow, Reply, ask, row_turn, select_one
from kubesim.presentation.turns.rows import Axis, Chips, Lane, Mark, PodState, Row, Words
from kubesim.presentation.turns.turn import Turn, require
from kubesim.scenario.drills.situation import (
    CRASHING_NOTE,
    LETTERS,
    SELECTOR,
    LevelFunction,
    Situation,
    label_chips,
    missing_labels,
    pod_in_state,
    pod_manifest,
    pod_name,
    pod_row,
    pod_subject,
    some_labels,
    words,
)
from kubesim.sim import DecisionRecord, Rule

WEB = {"app": "web"}
PLACES = Axis(7)
PLACE_WIDTH = 0.86
ACTIONS = {-2: "Delete 2", -1: "Delete 1", 0: "No change", 1: "Create 1", 2: "Create 2"}
NOTES = {
    "unscheduled": "no node has room",
    "unready": "its readiness probe fails",
    "lost": "its node is unreachable",
    "crashing": CRASHING_NOTE,
}
CANARY = {"track": "canary"}


class Criterion(NamedTuple):
    """The words for a rule that ranks one Pod before another."""

    for_deleted: str  # A template for the decision's values. `kept` is a letter.
    for_kept: str


NEWER = Criterion("it was newer than Pod {kept}", "that Pod is newer")
CRITERIA = {
    pod_ranking.UNSCHEDULED: Criterion("it was not scheduled yet, unlike Pod {kept}", "that Pod is not scheduled yet"),
    pod_ranking.NOT_READY: Criterion("it was not ready, unlike Pod {kept}", "that Pod is not ready"),
    pod_ranking.CROWDED_NODE: Criterion(
        "its node had {on_node} Pods of this workload, and the node of Pod {kept} had {kept_on_node}",
        "that Pod's node has more replicas",
    ),
    pod_ranking.READY_FOR_LESS_TIME: NEWER,  # Each Pod was ready soon after its creation.
    pod_ranking.NEWER: NEWER,
}


class Sync(NamedTuple):
    """The controller's first sync of ReplicaSet web."""

    counted: Sequence[str]  # The letters of the Pods.
    decision: DecisionRecord
    statuses: Mapping[str, tuple[str, PodState]]  # Of each Pod, before the sync.


async def count_pods(rng: Random, seed: int) -> Turn:
    """Five Pods of one ReplicaSet, in various states."""
    states = ["ready"] * rng.choice([1, 1, 2]) + rng.sample(["terminating", "evicted"], rng.choice([0, 1, 1, 1, 2]))
    states += rng.sample(["unscheduled", "no image", "crashing", "unready", "lost"], len(LETTERS) - len(states))
    rng.shuffle(states)
    pods = dict(zip(LETTERS, states, strict=True))
    replicas = _near(rng, sum(state not in ("terminating", "evicted") for state in states))
    async with Situation(3, seed=seed) as cluster:
        await cluster.apply(*(pod_in_state(letter, state) for letter, state in pods.items()))
        await cluster.run_for(20)
        cluster.faults.crash("node-3")
        await cluster.run_for(110)
        await _prepare(cluster, [_workload("web", replicas, WEB)], dict.fromkeys(pods, "web"))
        for letter in (each for each in pods if pods[each] == "terminating"):
            await cluster.client.delete(PODS, pod_name(letter), "default")
        sync = await _first_sync(cluster, list(pods))
    rows = [_count_row(letter, NOTES.get(state, ""), sync) for letter, state in pods.items()]
    head = Row("head", "ReplicaSet web", [words("It owns these five Pods.")])
    return row_turn(head, [*rows, _action_row(sync)], PLACES)


def _count_row(letter: str, note: str, sync: Sync) -> AskedRow:
    status, symbol = sync.statuses[letter]
    require(status not in ("Error", "ErrImagePull"), f"the status {status} lasts only a moment")
    row = pod_row(letter, symbol, [words(f"**{status}**", note)])
    if letter not in sync.counted:
        terminating = "It is terminating. The controller does not wait until it is removed."
        failed = "Its phase is Failed, so its containers never run again."
        reply = Reply(f"Pod {letter} does not count.", terminating if symbol == "terminating" else failed)
    elif symbol == "ready":
        reply = Reply(f"Pod {letter} counts.", "It is not terminating, and it has not ended.")
    elif status == "CrashLoopBackOff":
        reason = "The kubelet keeps restarting its container, so the Pod's phase is Running, not Failed."
        reply = Reply(f"Pod {letter} counts.", reason)
    else:
        reason = "A Pod that is not ready still counts as a replica, so the controller does not replace it."
        reply = Reply(f"Pod {letter} counts.", reason)
    return ask(row, ["Count", "Do not count"], "Count" if letter in sync.counted else "Do not count", reply)


async def claim_pods(rng: Random, seed: int) -> Turn:
    """Four ready Pods with various labels and owners."""
    cases = [("web", True), ("web", True), ("web", False), ("", True), ("", True), ("", False), ("canary", True)]
    chosen = dict(zip(LETTERS, rng.sample(cases, 4), strict=False))
    owners = {letter: owner for letter, (owner, _) in chosen.items() if owner}
    labels = {
        letter: SELECTOR | CANARY if owner == "canary" else some_labels(rng, matches=matches)
        for letter, (owner, matches) in chosen.items()
    }
    replicas = _near(rng, sum(matches and owner != "canary" for owner, matches in chosen.values()))
    sets = [_workload("web", replicas, SELECTOR), _workload("canary", list(owners.values()).count("canary"), CANARY)]
    async with Situation(2, seed=seed) as cluster:
        await cluster.apply(*(pod_manifest(letter, "node-1", each) for letter, each in labels.items()))
        await cluster.run_for(10)
        await _prepare(cluster, sets, owners)
        sync = await _first_sync(cluster, list(labels))
    rows = [_claim_row(cluster, letter, owners.get(letter, ""), labels[letter], sync) for letter in labels]
    head = Row("head", "ReplicaSet web", [label_chips(SELECTOR, "selector")])
    return row_turn(head, [*rows, _action_row(sync)], PLACES)


def _claim_row(cluster: Situation, letter: str, owner: str, labels: Mapping[str, str], sync: Sync) -> AskedRow:
    if claims := cluster.decided(pod_subject(letter), "ownership."):
        right, reason = _claim_answer(letter, claims[0])
    elif letter in sync.counted:
        right, reason = "Keep", "ReplicaSet web owns it, and it has every label of the selector."
    elif owner:
        right, reason = "Ignore", f"ReplicaSet {owner} owns it, and a Pod has only one controller."
    else:
        right, reason = "Ignore", f"It has no owner, but it lacks {missing_labels(labels)}."
    note = f"owner: **{owner}**" if owner else "**no owner**"
    row = pod_row(letter, sync.statuses[letter][1], [label_chips(labels)], note)
    reply = Reply(f"The controller {right.lower()}s Pod {letter}.", reason)
    return ask(row, ["Keep", "Adopt", "Release", "Ignore"], right, reply)


def _claim_answer(letter: str, record: DecisionRecord) -> tuple[str, str]:
    """The right button for an adoption or a release, and the reason."""
    owner = record.values["owner"]
    if record.rule.id == "ownership.adopted":
        return "Adopt", (
            f"{owner} adopted Pod {letter}, because the Pod had no controller and its labels matched the selector. "
            f"An adopted Pod counts like one that {owner} created."
        )
    return "Release", (
        f"{owner} released Pod {letter}, because its labels no longer matched the selector. "
        f"A released Pod is not deleted, but no longer counts for {owner}."
    )


async def scale_down(rng: Random, seed: int) -> Turn:
    """Five Pods of a Deployment that is scaled to four. Their ages are too far apart to rank as equal."""
    states = rng.choice([[]] * 3 + [["unready"], ["unready", "unscheduled"]] * 2 + [["unready", "unready"]])
    states = states + ["ready"] * (len(LETTERS) - len(states))
    rng.shuffle(states)
    nodes = rng.choice([[1, 1, 1, 2, 2], [1, 1, 2, 2, 2], [1, 1, 2, 2, 3], [1, 2, 2, 2, 3], [1, 2, 2, 3, 3]])
    ages = rng.sample([30, 120, 480, 1200, 3600], len(LETTERS))
    oldest_first = sorted(zip(ages, LETTERS, states, nodes, strict=True), reverse=True)
    async with Situation(3, seed=seed) as cluster:
        for age, letter, state, node in oldest_first:
            await cluster.apply(pod_in_state(letter, state, node=f"node-{node}"))
            await cluster.run_for(age - max((each for each in ages if each < age), default=0))
        for kind in ("ReplicaSet", "Deployment"):  # Only the ReplicaSet of a Deployment counts replicas by node.
            await cluster.apply(_workload("web", len(LETTERS), WEB, kind))
            await cluster.run_for(1)
        pods = {letter: _stored_pod(cluster, letter) for letter in LETTERS}
        statuses = {letter: await cluster.pod_status(letter) for letter in LETTERS}
        now = cluster.sim.clock.unix_seconds()
        await cluster.kubectl("scale deployment web --replicas=4")
        await cluster.run_for(1)
    record = next(each for each in cluster.log if each.rule.id.startswith("pod-ranking."))
    victim = next(letter for letter in LETTERS if pod_subject(letter) == record.subject)
    replies = {letter: _reply_for_survivor(pods, victim, letter, now) for letter in LETTERS if letter != victim}
    replies[victim] = _reply_for_victim(victim, record)
    rows = [
        _ranked_row(letter, pods[letter], *statuses[letter], age) for letter, age in zip(LETTERS, ages, strict=True)
    ]
    head = Row("head", "ReplicaSet web", [words("**replicas: 5 → 4**")], ["of Deployment web"])
    return row_turn(head, select_one(rows, "Delete", victim, replies))


def _ranked_row(letter: str, pod: Stored, status: str, symbol: PodState, age: int) -> Row:
    node = pod.object["spec"].get("nodeName")
    place = Chips([node], tone=f"pod-{int(node[-1]) + 1}") if node else Words(["no node yet"], is_quiet=True)
    return pod_row(letter, symbol, [place, words(f"**{status}**"), words(f"{format_duration(age)} old")])


def _reply_for_victim(victim: str, record: DecisionRecord) -> Reply:
    kept = next(letter for letter in LETTERS if pod_name(letter) == record.values["kept"])
    cause = _criterion(record.rule).for_deleted.format_map({**record.values, "kept": kept})
    return Reply(f"Pod {victim} is deleted.", f"The controller selected Pod {victim} because {cause}.")


def _reply_for_survivor(pods: Mapping[str, Stored], victim: str, letter: str, now: float) -> Reply:
    """Asks the controller's ranking about two Pods, because its decision compares the victim only with the next."""
    (first,) = pod_ranking.get_pods_to_delete([pods[victim], pods[letter]], 1, pods.values(), now, owner="", desired=4)
    require(first.pod is pods[victim] and first.decision.rule is not pod_ranking.TIE, "two Pods rank as equal")
    cause = _criterion(first.decision.rule).for_kept
    return Reply(f"Pod {letter} stays.", f"Another Pod is deleted first, because {cause}.")


def _criterion(rule: Rule) -> Criterion:
    require(rule in CRITERIA, f"the figure does not show what {rule.id} compares")
    return CRITERIA[rule]


def _near(rng: Random, count: int) -> int:
    """A desired number of replicas that one of `ACTIONS` reaches."""
    return max(1, count + rng.choice([-2, -1, 0, 0, 1, 2]))


def _workload(name: str, replicas: int, selector: Mapping[str, str], kind: str = "ReplicaSet") -> Object:
    template = {"metadata": {"labels": dict(selector)}, "spec": {"containers": [{"name": "app", "image": "nginx"}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": dict(selector)}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "labels": dict(selector)}, "spec": spec}


def _stored_pod(cluster: Situation, letter: str) -> Stored:
    pod = cluster.get(PODS, f"default/{pod_name(letter)}")
    assert pod is not None
    return pod


async def _prepare(cluster: Situation, sets: Sequence[Object], owners: Mapping[str, str]) -> None:
    """Stops the controller manager, creates the ReplicaSets, and gives the Pods their owners."""
    await cluster.faults.stop("controller-manager")
    await cluster.apply(*sets)
    await cluster.run_for(1)
    for letter, name in owners.items():
        uid = cluster.existing(REPLICA_SETS, f"default/{name}")["metadata"]["uid"]
        reference = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": uid, "controller": True}
        patch = {"metadata": {"ownerReferences": [reference]}}
        await cluster.client.merge_patch(PODS, pod_name(letter), patch, "default")


async def _first_sync(cluster: Situation, letters: Sequence[str]) -> Sync:
    """Starts the controller manager again."""
    statuses = {letter: await cluster.pod_status(letter) for letter in letters}
    records = cluster.follow(REPLICAS_COUNTED)
    cluster.faults.restart("controller-manager")
    await cluster.run_for(20)
    names = next(each.fields["pods"] for each in records if each.fields["owner"] == "default/web")
    decision = cluster.decided("ReplicaSet default/web", "replicaset.scale", "replicaset.in-sync")[0]
    return Sync([letter for letter in letters if pod_name(letter) in names], decision, statuses)


def _action_row(sync: Sync) -> AskedRow:
    """Each Pod that counts fills one of the desired places."""
    desired = sync.decision.values["desired"]
    difference = desired - sync.decision.values["actual"]
    places = [Mark("band", 0, place, place + PLACE_WIDTH, tone="quiet", style="empty") for place in range(desired)]
    places += [
        Mark("band", 0, place, place + PLACE_WIDTH, letter, "accent", "solid", after=letter)
        for place, letter in enumerate(sync.counted)
    ]
    row = Row("action", f"replicas: {desired}", [Lane(1, places)], is_summary=True)
    return ask(row, list(ACTIONS.values()), ACTIONS[difference], _action_reply(desired, difference))


def _action_reply(desired: int, difference: int) -> Reply:
    replicas = pluralize(desired, "Pod")
    if not difference:
        return Reply("The controller keeps the number of Pods.", f"ReplicaSet web has the desired {replicas}.")
    count = abs(difference)
    pods = pluralize(count, "Pod")
    counted = f"ReplicaSet web needed {replicas} and had {desired - difference}"
    if difference > 0:
        return Reply(f"The controller creates {pods}.", f"{counted}, so its controller requested {count} more.")
    return Reply(f"The controller deletes {pods}.", f"{counted}, so its controller selected {count} for deletion.")


LEVELS: Mapping[str, LevelFunction] = {"count_pods": count_pods, "claim_pods": claim_pods, "scale_down": scale_down}
