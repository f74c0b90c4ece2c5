"""The student as the Deployment controller: scale up the new ReplicaSet, scale down the old one, or wait.

The figure shows the counts of the decision, because the controller counts replicas, and does not look at Pods.
"""

from collections.abc import Sequence
from typing import override

from msgspec import Struct
from msgspec.structs import replace

from kubesim.api.meta import field
from kubesim.controllers.deployment import rules
from kubesim.controllers.deployment.plan import Limits, SetSize, plan_new_set, plan_old_sets
from kubesim.history.moment_order import Moment
from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import View
from kubesim.presentation.figures.rolling_update import PODS_MAX, Layer, RevisionCard, differing_images
from kubesim.presentation.picture.entries import is_of_system, owner_of, short
from kubesim.presentation.picture.pods import COLOURS
from kubesim.presentation.picture.revisions import revision_number
from kubesim.presentation.turns.turn import Option, Role, Turn, require
from kubesim.sim import DecisionRecord

UP = "up"
DOWN = "down"
WAIT = "wait"
MOVES = {
    rules.NEW_REVISION.id: UP,
    rules.SCALE_UP_NEW.id: UP,
    rules.SCALE_DOWN_OLD.id: DOWN,
    rules.SCALE_DOWN_UNAVAILABLE.id: DOWN,
    rules.ROLLING_UPDATE_WAITS.id: WAIT,
}
STACK_MAX = PODS_MAX - 2  # The figure also has the settings, and room for a Pod above the limit.


class Counts(Struct, frozen=True):
    """The replicas of both ReplicaSets. All old Pods are available."""

    old: int
    new: int
    new_available: int

    @property
    def total(self) -> int:
        """The number that maxSurge limits."""
        return self.old + self.new

    @property
    def available(self) -> int:
        """The number that maxUnavailable limits."""
        return self.old + self.new_available

    @property
    def starting(self) -> int:
        """The new Pods that are not available yet."""
        return self.new - self.new_available


class Stack(View, frozen=True):
    """The Pods now, or after a step. `broken` is the limit that this step would exceed."""

    layers: list[Layer]
    total: int
    available: int
    broken: str = ""


class RolloutStep(View, frozen=True):
    """The state of the figure."""

    replicas: int
    max_surge: int
    max_unavailable: int
    sets: list[RevisionCard]  # The old one first.
    now: Stack
    after: dict[str, Stack]  # By the key of the option.


class DeploymentRole(Role):
    """Asks about each step of a rolling update, as long as old Pods are left."""

    name = "deployment-controller"
    _deployment = ""  # That of the first turn. The figure has no name, so later turns must be about the same one.

    @override
    def describe_decision(self) -> str:
        return "step of a rolling update"

    @override
    def turn_at(self, moment: Moment) -> Turn | None:
        record = moment.source
        if not isinstance(record, DecisionRecord) or record.rule.id not in MOVES or not self._is_asked(record.subject):
            return None
        move = MOVES[record.rule.id]
        values = record.values
        spec = (self.cluster.get(record.subject) or {}).get("spec") or {}
        new = values["new_replicas"] if move == WAIT else values.get("before", 0)
        old = new if move == DOWN else values["total"] - new
        if not old or (move == UP and not values["after"]) or field(spec, "strategy.type") == "Recreate":
            return None
        require(record.rule != rules.SCALE_DOWN_UNAVAILABLE, "an old Pod is unavailable")
        require(not spec.get("minReadySeconds"), "the figure does not show minReadySeconds")
        limits = Limits(values["replicas"], values["max_surge"], values["max_unavailable"])
        require(limits.total_max <= STACK_MAX, f"the figure has room for {STACK_MAX} Pods, including maxSurge")
        counts = Counts(old, values["total"] - old, values["available"] - old)
        self._deployment = record.subject
        return Step(limits, counts, self._cards(record, counts)).turn(move)

    def _is_asked(self, deployment: str) -> bool:
        if self._deployment:
            return deployment == self._deployment
        asked = [key for key in map(self.cluster.workload_of, self.subjects) if key.startswith("Deployment ")]
        return deployment in asked if asked else not is_of_system(deployment)

    def _cards(self, record: DecisionRecord, counts: Counts) -> list[RevisionCard]:
        """The new ReplicaSet may not exist yet."""
        sets = {
            key: each for key, each in self.cluster.of_kind("ReplicaSet").items() if owner_of(each) == record.subject
        }
        new_key = max(sets, key=lambda key: revision_number(sets[key]))
        if MOVES[record.rule.id] != DOWN:
            new_key = next((key for key in sets if short(key) == record.values["replica_set"]), "")
        active = [key for key in sets if key != new_key and field(sets[key], "spec.replicas")]
        require(len(active) == 1, "more than two ReplicaSets have Pods")
        old = sets[active[0]]
        is_available = (field(old, "status.availableReplicas") or 0) >= counts.old and counts.new_available >= 0
        require(is_available, "an old Pod is unavailable")
        images = differing_images([old, sets.get(new_key) or self.cluster.get(record.subject) or old])
        old_colour = self.cluster.colour_of(active[0])
        new_colour = self.cluster.colour_of(new_key) or old_colour % COLOURS + 1
        new_revision = revision_number(sets[new_key]) if new_key else record.values["revision"]
        return [
            RevisionCard(DOWN, revision_number(old), images[0], old_colour, counts.old),
            RevisionCard(UP, new_revision, images[1], new_colour, counts.new),
        ]


class Step:
    """The options in one state. The controller's planning functions say which directions the limits allow."""

    def __init__(self, limits: Limits, counts: Counts, sets: Sequence[RevisionCard]) -> None:
        self._limits = limits
        self._counts = counts
        self._old, self._new = sets
        new = SetSize(UP, "", counts.new, counts.new_available)
        self._allowed: dict[str, Counts] = {}  # In the order in which the controller tries them.
        if (size := plan_new_set(limits, new, counts.total)) > counts.new:
            self._allowed[UP] = replace(counts, new=size)
        for scale in plan_old_sets(limits, new, [SetSize(DOWN, "", counts.old, counts.old)]):
            self._allowed[DOWN] = replace(counts, old=scale.replicas)

    def turn(self, recorded: str) -> Turn:
        """Raises UnfairError if the counts do not lead to the recorded move."""
        require(recorded == next(iter(self._allowed), WAIT), "the controller has acted on other counts")
        limits = self._limits
        counts = self._counts
        after = {DOWN: self._stack(replace(counts, old=counts.old - 1), "unavailable")}
        if counts.new < limits.replicas:
            after[UP] = self._stack(replace(counts, new=counts.new + 1), "surge")
        after |= {move: self._stack(each) for move, each in self._allowed.items()}
        sets = [self._old, self._new]
        state = RolloutStep(limits.replicas, limits.max_surge, limits.max_unavailable, sets, self._stack(counts), after)
        facts = f"replicas: {limits.replicas}, maxSurge: {limits.max_surge}, maxUnavailable: {limits.max_unavailable}."
        return Turn("rollout-step", facts, state, [self._down(recorded), self._wait(recorded), self._up()], recorded)

    def _stack(self, counts: Counts, broken: str = "") -> Stack:
        layers = [
            Layer(self._old.colour, True, counts.old),
            Layer(self._new.colour, True, counts.new_available),
            Layer(self._new.colour, False, counts.starting),
        ]
        return Stack([each for each in layers if each.count], counts.total, counts.available, broken)

    def _up(self) -> Option:
        counts = self._counts
        limits = self._limits
        revision = f"revision {self._new.revision}"
        text = f"Scale up {revision}, which has {counts.new_available} ready and {counts.starting} not ready yet"
        if after := self._allowed.get(UP):
            reason = f"{counts.total} of at most {limits.total_max} Pods existed, so {revision} grows to {after.new}."
            return Option(UP, text, True, "The controller does the same.", reason)
        if counts.new >= limits.replicas:
            reason = f"It already has {pluralize(counts.new, 'replica')}, and the Deployment needs no more."
            return Option(UP, text, False, f"{revision.capitalize()} has its full size.", reason)
        remark = " A Pod that is not ready counts too." if counts.starting else ""
        return Option(UP, text, False, "That exceeds maxSurge.", self._describe_total() + remark)

    def _down(self, recorded: str) -> Option:
        counts = self._counts
        revision = f"revision {self._old.revision}"
        text = f"Scale down {revision}, which has {counts.old} ready"
        after = self._allowed.get(DOWN)
        if after is None:
            remark = " Only a ready Pod is available." if counts.starting else ""
            return Option(DOWN, text, False, "That exceeds maxUnavailable.", self._describe_available() + remark)
        if recorded == UP:
            reason = (
                f"If both steps are possible, the controller scales up first. So revision {self._new.revision} grows "
                f"to {self._allowed[UP].new} instead."
            )
            return Option(DOWN, text, True, "That is allowed too.", reason)
        were = "Pod was" if counts.available == 1 else "Pods were"
        reason = (
            f"{counts.available} {were} available, and the minimum is {self._limits.available_min}, so {revision} "
            f"shrinks to {after.old}."
        )
        return Option(DOWN, text, True, "The controller does the same.", reason)

    def _wait(self, recorded: str) -> Option:
        if recorded != WAIT:
            reason = self._describe_total() if recorded == UP else self._describe_available()
            return Option(WAIT, "Wait", False, f"The controller can scale {recorded} now.", reason)
        is_full = self._counts.new >= self._limits.replicas
        upper = f"Revision {self._new.revision} had its full size" if is_full else "No further Pod was allowed"
        reason = f"{upper}, and all available Pods were needed. It continues when a new Pod is ready."
        return Option(WAIT, "Wait", True, "The controller also waits.", reason)

    def _describe_total(self) -> str:
        total = self._counts.total
        return f"{total} {'Pod exists' if total == 1 else 'Pods exist'}, and the maximum is {self._limits.total_max}."

    def _describe_available(self) -> str:
        available = self._counts.available
        are = "Pod is" if available == 1 else "Pods are"
        return f"{available} {are} available, and the minimum is {self._limits.available_min}."
