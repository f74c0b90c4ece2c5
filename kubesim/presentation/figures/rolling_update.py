"""The figure of a rolling update: a Deployment's Pods as a stack between its two limits, beside the earlier stacks."""

from collections import Counter, deque
from collections.abc import Sequence
from typing import Any, override

from kubesim.api.conditions import condition, is_active
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.api.wire import DELETED
from kubesim.controllers.deployment.plan import Limits, resolve_limits
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.phrases import pluralize
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of
from kubesim.presentation.figures.control_loop import replicas_of
from kubesim.presentation.figures.figure import Figure, Focus, Message, Places
from kubesim.presentation.figures.traffic_rows import TrafficRow, TrafficRows
from kubesim.presentation.picture.entries import owner_of, short
from kubesim.presentation.picture.pods import state_of
from kubesim.presentation.picture.revisions import revision_number

PODS_MAX = 10  # If the upper limit is higher, the stacks are bars.
TERMINATING_MAX = 6
HISTORY_MAX = 16


class Layer(View, frozen=True):
    """The Pods of one revision that are, or are not, ready."""

    colour: int
    is_ready: bool
    count: int


class RevisionCard(View, frozen=True):
    """A ReplicaSet. `replicas` includes the older ReplicaSets that are not shown, of which there are `others`."""

    key: str
    revision: int
    image: str
    colour: int
    replicas: int
    others: int = 0


class Deadline(View, frozen=True):
    """The progress deadline."""

    seconds: int
    due: float | None = None  # None once the controller has found it exceeded.


class RollingUpdate(View, frozen=True):
    """The state of the figure. Stacks are listed from the bottom, and begin with the ready Pods."""

    replicas: int
    max_surge: int
    max_unavailable: int
    is_recreate: bool
    sets: list[RevisionCard]  # The old one first.
    layers: list[Layer]
    pods: list[PodView]  # Empty if the stack is a bar.
    requested: int  # Pods that the new ReplicaSet requests and has room for, but that do not exist yet.
    available: int
    terminating: list[PodView | None]
    terminating_count: int
    history: list[list[Layer]]
    deadline: Deadline | None = None
    traffic: list[TrafficRow] | None = None
    is_complete: bool = False  # Whether the last rollout has ended, so that the limits no longer apply.
    name: str = ""  # Of the Deployment.


class Rollout:
    """The counts of one Deployment, which are updated with each write."""

    def __init__(self, counts: Counter[tuple[str, bool]]) -> None:
        self.sets: dict[str, Object] = {}
        self.counts = counts  # All rollouts share it, because a ReplicaSet and its Pods can outlive a Deployment.
        self.history: deque[list[Layer]] = deque(maxlen=HISTORY_MAX)
        self.has_begun = False  # Whether the Pod template has ever changed.
        self.available_lowest = 0  # Since the template changed.
        self.total_highest = 0

    def ordered_sets(self) -> list[str]:
        """Returns the keys of the ReplicaSets, with the newest revision last."""
        return sorted(self.sets, key=lambda key: revision_number(self.sets[key]))

    def is_complete(self, deployment: Object) -> bool:
        """Whether a rollout has ended. The condition alone lags behind the first step of the next rollout."""
        scaled_up = [key for key in self.sets if _desired(self.sets[key])]
        expected = self.ordered_sets()[-1:] if field(deployment, "spec.replicas") else []
        is_available = condition(deployment, "Progressing").get("reason") == "NewReplicaSetAvailable"
        return self.has_begun and is_available and scaled_up == expected

    def total(self) -> int:
        """Counts the active Pods."""
        return sum(self.counts[key, True] + self.counts[key, False] for key in self.sets)

    def available(self) -> int:
        """Counts the ready Pods. With minReadySeconds, only a ReplicaSet's status says how many are available."""
        return sum(
            min(self.counts[key, True], (each.get("status") or {}).get("availableReplicas", 0))
            if each["spec"].get("minReadySeconds")
            else self.counts[key, True]
            for key, each in self.sets.items()
        )


class RollingUpdateFigure(Figure):
    """Follows the ReplicaSets and Pods of every Deployment, and shows those of one."""

    name = "rolling-update"
    events = (CLIENT_REQUEST,)
    marks = ("old", "new", "controller", "surge", "unavailable", "now", "history", "deadline", "requests")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._rollouts: dict[str, Rollout] = {}
        self._owners: dict[str, str] = {}  # The Deployment of each ReplicaSet.
        self._counted: dict[str, tuple[str, bool]] = {}  # Each active Pod's entry in `Rollout.counts`.
        self._counts: Counter[tuple[str, bool]] = Counter()  # Active Pods by their owner and readiness.
        self._traffic = TrafficRows()
        self._terminating = Places(TERMINATING_MAX)
        self._is_step = False  # Whether the last moment changed a stack or a ReplicaSet during a rollout.

    @override
    def observe(self, moment: Moment) -> None:
        write = moment.source
        self._is_step = False
        self._traffic.observe(moment)
        if not isinstance(write, Write):
            return
        change = write.change
        if change.kind == "Pod":
            self._count_pod(key_of(write), change.object, exists=change.verb != DELETED)
        elif change.kind == "ReplicaSet" and (deployment := owner_of(change.object)):
            self._owners[key_of(write)] = deployment
            self._store_set(self._rollouts.setdefault(deployment, Rollout(self._counts)), write)
        elif change.kind == "Deployment" and change.old and (rollout := self._rollouts.get(key_of(write))):
            if change.verb == DELETED:
                del self._rollouts[key_of(write)]
            elif change.old.object["spec"].get("template") != change.object["spec"].get("template"):
                rollout.has_begun = True
                rollout.available_lowest = rollout.available()
                rollout.total_highest = rollout.total()
                rollout.history.clear()
                self._remember(rollout)

    def _store_set(self, rollout: Rollout, write: Write) -> None:
        key, change = key_of(write), write.change
        before, after = replicas_of(rollout.sets.get(key)), replicas_of(change.object)
        self._is_step = rollout.has_begun and before != after
        if (after or 0) < (before or 0) and rollout.total() == sum(map(_desired, rollout.sets.values())):
            self._remember(rollout)
        if change.verb == DELETED:
            rollout.sets.pop(key, None)
        else:
            rollout.sets[key] = change.object

    def _count_pod(self, key: str, pod: Object, *, exists: bool) -> None:
        owner = owner_of(pod)
        before = self._counted.pop(key, None)
        rollout = self._rollouts.get(self._owners.get(before[0] if before else owner, ""))
        after = (owner, state_of(pod)[0] == "ready") if exists and is_active(pod) else None
        if rollout and before and after and after[1] > before[1]:
            self._remember(rollout)
        if before:
            self._counts[before] -= 1
        if after:
            self._counts[after] += 1
            self._counted[key] = after
        if rollout and before != after and rollout.has_begun:
            self._is_step = True
            rollout.available_lowest = min(rollout.available_lowest, rollout.available())
            rollout.total_highest = max(rollout.total_highest, rollout.total())

    def _remember(self, rollout: Rollout) -> None:
        """Adds the stack to the history, just before a Pod becomes ready or a ReplicaSet is scaled down."""
        if rollout.has_begun and (layers := self._layers(rollout)) not in list(rollout.history)[-1:]:
            rollout.history.append(layers)

    def _layers(self, rollout: Rollout) -> list[Layer]:
        return [
            Layer(self.cluster.colour_of(key), is_ready, rollout.counts[key, is_ready])
            for is_ready in (True, False)
            for key in rollout.ordered_sets()
            if rollout.counts[key, is_ready] > 0
        ]

    def _deployment(self, focus: Focus) -> str:
        key = self.main_workload(focus)
        return key if key in self._rollouts else next(reversed(self.cluster.all("Deployment")), "")

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        write = moment.source
        if not isinstance(write, Write) or write.origin.by != "deployment-controller":
            return ()
        key, deployment, change = key_of(write), self._deployment(focus), write.change
        if self._owners.get(key) != deployment or deployment not in self._rollouts:
            return ()
        if change.old and revision_number(change.old.object) != revision_number(change.object):
            return (Message("new", "request", "reuse"),)
        if not (self._is_step or (change.old and _desired(change.old.object) != _desired(change.object))):
            return ()
        route = "new" if key in self._rollouts[deployment].ordered_sets()[1:][-1:] else "old"
        label = f"scale to {_desired(change.object)}" if change.old else "create"
        return (Message(route, "request", label),)

    @override
    def is_routine(self, moment: Moment) -> bool:
        return not self._is_step

    @override
    def state(self, focus: Focus) -> RollingUpdate:
        cluster = self.cluster
        deployment = self._deployment(focus)
        rollout = self._rollouts.get(deployment) or Rollout(self._counts)
        spec = (cluster.get(deployment) or {}).get("spec") or {}
        limits = limits_of(spec)
        order = rollout.ordered_sets()
        pods = {key: pod for key, pod in cluster.all("Pod").items() if owner_of(pod) in rollout.sets}
        stack = sorted(
            (key for key in pods if key in self._counted),
            key=lambda key: (not self._counted[key][1], order.index(self._counted[key][0])),
        )
        is_bar = max(limits.total_max, len(stack) - 1) > PODS_MAX
        terminating = [key for key, pod in pods.items() if pod["metadata"].get("deletionTimestamp")]
        missing = sum(
            _desired(rollout.sets[key]) - rollout.counts[key, True] - rollout.counts[key, False] for key in order[-1:]
        )
        return RollingUpdate(
            limits.replicas,
            limits.max_surge,
            limits.max_unavailable,
            (spec.get("strategy") or {}).get("type") == "Recreate",
            self._cards(rollout),
            self._layers(rollout),
            [] if is_bar else [cluster.pod_view(key) for key in stack],
            max(0, min(missing, limits.total_max - len(stack))),
            rollout.available(),
            [cluster.pod_view(key) if key else None for key in self._terminating.assign(terminating, focus.objects)],
            len(terminating),
            list(rollout.history),
            self._deadline(deployment, spec.get("progressDeadlineSeconds", 0), focus),
            self._traffic.rows() if "requests" in focus.shown else None,
            rollout.is_complete(cluster.get(deployment) or {}),
            short(deployment),
        )

    def _deadline(self, deployment: str, seconds: int, focus: Focus) -> Deadline | None:
        """Returns the deadline if it is exceeded, or if it is running and marked."""
        decisions = {each.rule.id: each for each in self.cluster.decisions(deployment)}
        if "deployment.progress.deadline-exceeded" in decisions:
            return Deadline(seconds)
        running = decisions.get("deployment.progress.deadline-running")
        if focus.mark == "deadline" and running and running.until_ns:
            return Deadline(seconds, running.until_ns / 1e9)
        return None

    def _cards(self, rollout: Rollout) -> list[RevisionCard]:
        def card(keys: Sequence[str], image: str) -> RevisionCard:
            shown = rollout.sets[keys[-1]]
            replicas = sum(_desired(rollout.sets[key]) for key in keys)
            colour = self.cluster.colour_of(keys[-1])
            return RevisionCard(keys[-1], revision_number(shown), image, colour, replicas, len(keys) - 1)

        order = rollout.ordered_sets()
        old = [key for key in order[:-1] if _desired(rollout.sets[key])] or order[-2:-1]
        groups = [keys for keys in (old, order[-1:]) if keys]
        return list(map(card, groups, differing_images([rollout.sets[keys[-1]] for keys in groups]), strict=False))

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        state = self.state(focus)
        shown = {each.key for each in state.sets} | {pod.key for pod in (*state.pods, *state.terminating) if pod}
        return (focus.mark,) if focus.mark else [key for key in focus.objects if key in shown] or ("now",)

    @override
    def stands_for(self, part: str, focus: Focus) -> bool:
        return self._deployment(focus) in focus.objects or super().stands_for(part, focus)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        state = self.state(focus)
        values: dict[str, Any] = {
            "replicas": state.replicas,
            "max_surge": state.max_surge,
            "max_unavailable": state.max_unavailable,
            "total_max": state.replicas + state.max_surge,
            "available_min": state.replicas - state.max_unavailable,
            "total_pods": sum(layer.count for layer in state.layers),
            "available_pods": state.available,
        }
        for age, card in zip(("old", "new"), (*state.sets[:1], *state.sets[-1:]), strict=False):
            values |= {f"{age}_revision": card.revision, f"{age}_image": card.image, f"{age}_replicas": card.replicas}
        if (rollout := self._rollouts.get(self._deployment(focus))) and rollout.has_begun:
            values |= {"available_lowest": rollout.available_lowest, "total_highest": rollout.total_highest}
        return values

    @override
    def describe(self, state: RollingUpdate, focus: Focus) -> str:
        values = self.values(focus)
        if not state.sets:
            return "No Deployment has a ReplicaSet."
        sentences = list(map(_describe_card, state.sets))
        sentences.append("Pods: {total_pods} of at most {total_max}.".format(**values))
        sentences.append("Available: {available_pods} of at least {available_min}.".format(**values))
        if state.deadline and state.deadline.due is None:
            sentences.append("The progress deadline is exceeded.")
        sentences += [f"Failed requests to {row.to}: {row.failed}." for row in state.traffic or ()]
        return " ".join([*sentences, f"Terminating: {state.terminating_count}."])


def limits_of(spec: Object) -> Limits:
    """Returns the limits of a Deployment. With the Recreate strategy, all Pods may be unavailable."""
    replicas = spec.get("replicas", 0)
    rolling = (spec.get("strategy") or {}).get("rollingUpdate")
    if rolling is None:
        return Limits(replicas, 0, replicas)
    return resolve_limits(replicas, rolling.get("maxSurge"), rolling.get("maxUnavailable"))


def differing_images(replica_sets: Sequence[Object]) -> list[str]:
    """Returns one image of each: that of the first container whose image differs, or else of the first container."""
    containers = zip(*(each["spec"]["template"]["spec"]["containers"] for each in replica_sets), strict=False)
    images = [[each.get("image", "").rpartition("/")[2] for each in versions] for versions in containers]
    return max(images, key=lambda versions: len(set(versions))) if images else []


def _describe_card(card: RevisionCard) -> str:
    pods = pluralize(card.replicas, "Pod")
    others = f", together with {pluralize(card.others, 'older ReplicaSet')}" if card.others else ""
    return f"The ReplicaSet of revision {card.revision} ({card.image}) requests {pods}{others}."


def _desired(replica_set: Object) -> int:
    return replicas_of(replica_set) or 0
