"""The extension points: a plugin is a small class with a `name` and the methods of the points it serves.

    PreEnqueue → (queue) → PreFilter → Filter → PostFilter, if no node is left
                           → PreScore → Score → NormalizeScore → Reserve → Permit → PreBind → Bind → PostBind

Everything up to Permit is a pure, synchronous decision; PreBind and Bind talk to the apiserver.
Upstream: staging/src/k8s.io/kube-scheduler/framework.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Sequence
from enum import Enum
from random import Random
from typing import Any, ClassVar, Protocol

import msgspec

from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.status import SUCCESS, Code, Status, failed
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.preemption.preempting import Preempting
from kubesim.scheduler.snapshot import Snapshot

NODE_SCORE_MAX = 100
NODE_SCORE_MIN = 0


class Plugin:
    """What every plugin has.

    `node_local` promises that verdict and raw score depend on nothing but the Pod's shape (see
    `kubesim.scheduler.pod_info`), the one node, and what `depends_on` returns. The scheduler then asks once
    per shape and node, and again only when that node changed.
    """

    name: ClassVar[str]
    node_local: ClassVar[bool] = False

    def __init__(self, handle: Handle) -> None:
        self.handle = handle

    def events(self) -> Sequence[EventWithHint]:
        """Which cluster events may make a Pod schedulable that this plugin rejected.

        A filter that names none is asked again after every event, as upstream's are.
        """
        if not isinstance(self, FilterPlugin):
            return ()
        # The scheduler's own note that the Pod is unschedulable is a POD_UPDATE.
        return [EventWithHint(event) for event in ClusterEvent if event is not ClusterEvent.POD_UPDATE]

    def explain_rejection(self, pod: PodInfo, node: NodeInfo) -> str:
        """For `kubesim explain-schedule`: why this plugin rejected the node, in numbers. "": its reason is quoted."""
        return ""

    def depends_on(self, snapshot: Snapshot) -> Hashable:
        """What else than Pod and node a `node_local` plugin reads: when it changes, all nodes are asked again."""
        return None


class PreFilterResult(msgspec.Struct, frozen=True):
    """The only nodes worth looking at; None means all."""

    node_names: frozenset[str] | None = None


ALL_NODES = PreFilterResult()


class PreEnqueuePlugin(Plugin, ABC):
    """Decides whether a Pod may enter the active queue at all."""

    @abstractmethod
    def pre_enqueue(self, pod: PodInfo) -> Status:
        """SUCCESS, or why the Pod has to wait at the gate."""


class QueueSortPlugin(Plugin, ABC):
    """Orders the active queue; exactly one is enabled."""

    @abstractmethod
    def key(self, pod: PodInfo, timestamp_ns: int) -> tuple[int, ...]:
        """Smaller comes first."""


class PreFilterPlugin(Plugin, ABC):
    """Looks at the Pod once, before any node."""

    @abstractmethod
    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """SKIP when Filter has nothing to say about this Pod; a rejection ends the cycle."""

    def add_pod(self, state: CycleState, pod: PodInfo, added: PodInfo, node: NodeInfo) -> None:
        """What if `added` were on `node`, too? Brings what `pre_filter` noted in `state` up to date.

        Only a plugin whose notes depend on the Pods that are there overrides this and `remove_pod`; what it keeps in
        `state` needs a `clone`, since these are tried on copies. `node` is a copy that has changed already.
        """

    def remove_pod(self, state: CycleState, pod: PodInfo, removed: PodInfo, node: NodeInfo) -> None:
        """What if `removed` were not on `node`?"""


class FilterPlugin(Plugin, ABC):
    """Can the Pod run there?"""

    @abstractmethod
    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """SUCCESS or a rejection with reasons."""


class Diagnosis(msgspec.Struct):
    """Why a Pod fits no node: statuses by node, and the messages of PreFilter and PostFilter."""

    node_to_status: dict[str, Status] = msgspec.field(default_factory=dict)
    absent_nodes_status: Status = SUCCESS  # Nodes that PreFilter ruled out by name have no status of their own.
    unschedulable_plugins: dict[str, None] = msgspec.field(default_factory=dict)  # An ordered set.
    pending_plugins: dict[str, None] = msgspec.field(default_factory=dict)
    pre_filter_message: str = ""
    post_filter_message: str = ""

    def add(self, node: str, status: Status) -> None:
        """Notes that `node` is out."""
        self.node_to_status[node] = status
        self.add_plugin_status(status)

    def add_plugin_status(self, status: Status) -> None:
        """Remembers the plugin that rejected the Pod, for the queueing hints."""
        if status.plugin:
            plugins = self.pending_plugins if status.code.value == "Pending" else self.unschedulable_plugins
            plugins[status.plugin] = None

    blame = add_plugin_status  # Alias, for existing custom plugins.

    def status_of(self, node: str) -> Status:
        """What is wrong with `node`."""
        return self.node_to_status.get(node, self.absent_nodes_status)


class Filters(Protocol):
    """All filters of a profile together, to try out what would be possible."""

    def run_filter_plugins_with_nominated_pods(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """SUCCESS if the Pod fits both with and without the Pods nominated to `node`."""

    def nominated_pods_for_node(self, node: str) -> Sequence[PodInfo]:
        """The Pods that are nominated to `node`."""

    def filters_are_node_local(self, state: CycleState) -> bool:
        """Whether every filter with something to say about the Pod is `node_local`."""

    def run_pre_filter_extension_add_pod(self, state: CycleState, pod: PodInfo, added: PodInfo, node: NodeInfo) -> None:
        """Calls `add_pod` of the PreFilter plugins: `added` is now on `node`."""

    def run_pre_filter_extension_remove_pod(
        self, state: CycleState, pod: PodInfo, removed: PodInfo, node: NodeInfo
    ) -> None:
        """Calls `remove_pod` of the PreFilter plugins: `removed` is no longer on `node`."""


class PostFilterPlugin(Plugin, ABC):
    """Tries to make room when no node is left. `filters` is set by the framework that the plugin is part of."""

    filters: Filters

    @abstractmethod
    def post_filter(
        self, state: CycleState, pod: PodInfo, snapshot: Snapshot, diagnosis: Diagnosis
    ) -> tuple[str | None, Status]:
        """(the nominated node, SUCCESS when room is being made, else why not).

        "" clears an earlier nomination, since no preemption helps; None leaves it as it is.
        """


class Preemption(msgspec.Struct, frozen=True):
    """Pods that have to leave a node so that another can run there.

    A PostFilter plugin that found such a node leaves this in the cycle's state, under `KEY`; its decision changes
    nothing by itself.
    """

    KEY: ClassVar[str] = "preemption"

    node: str
    victims: tuple[PodInfo, ...]
    as_good: tuple[tuple[str, tuple[PodInfo, ...]], ...] = ()  # Every (node, victims) that chance could have chosen.
    candidates: tuple[Any, ...] = ()  # All that were found, for extenders to choose from.


class PreScorePlugin(Plugin, ABC):
    """Looks at the Pod and all feasible nodes once, before scoring."""

    @abstractmethod
    def pre_score(self, state: CycleState, pod: PodInfo, nodes: Sequence[NodeInfo]) -> Status:
        """SKIP when Score has nothing to say about this Pod."""


class Scale(Enum):
    """How raw scores become 0 to 100."""

    AS_IS = "as it is"  # Raw scores are in the range already.
    BY_MAXIMUM = "by the maximum"  # The highest becomes 100.
    BY_MAXIMUM_REVERSED = "by the maximum, reversed"  # The highest becomes 0: the plugin counts what is bad.
    OWN = "own"  # The plugin overrides `normalize`.


class ScorePlugin(Plugin, ABC):
    """How well would the Pod run there? After normalisation from 0 to 100, times the plugin's weight."""

    scale: ClassVar[Scale] = Scale.AS_IS

    @abstractmethod
    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """The raw score of one node."""

    def normalize(self, state: CycleState, pod: PodInfo, scores: list[int]) -> list[int]:
        """Raw scores of all feasible nodes → 0 to 100."""
        assert self.scale is not Scale.OWN, f"{self.name} promises a normalize of its own"
        if self.scale is Scale.AS_IS:
            return scores
        return normalize_by_maximum(scores, reverse=self.scale is Scale.BY_MAXIMUM_REVERSED)


def normalize_by_maximum(scores: list[int], *, reverse: bool) -> list[int]:
    """Scales so that the highest is 100 (reversed: 0); when all are 0, all are alike."""
    highest = max(scores, default=0)
    if highest == 0:
        return [NODE_SCORE_MAX] * len(scores) if reverse else scores
    if reverse:
        return [NODE_SCORE_MAX - NODE_SCORE_MAX * score // highest for score in scores]
    return [NODE_SCORE_MAX * score // highest for score in scores]


class ReservePlugin(Plugin, ABC):
    """Sets something aside for a Pod that got its node, and gives it back if binding fails."""

    @abstractmethod
    def reserve(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """Sets it aside."""

    @abstractmethod
    def unreserve(self, state: CycleState, pod: PodInfo, node: str) -> None:
        """Gives it back; may be called without a `reserve` before."""


class PermitPlugin(Plugin, ABC):
    """May hold a Pod back that got its node, or turn it down."""

    @abstractmethod
    def permit(self, state: CycleState, pod: PodInfo, node: str) -> tuple[Status, float]:
        """(SUCCESS, WAIT or a rejection; how many seconds to wait at most).

        A Pod that waits is in the framework's `waiting`, where the plugin may allow or reject it.
        """


class PreBindPlugin(Plugin, ABC):
    """Prepares what the Pod needs on its node."""

    @abstractmethod
    async def pre_bind(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """A rejection puts the Pod back into the queue."""


class BindPlugin(Plugin, ABC):
    """Writes the decision into the cluster. The first that does not SKIP is the last asked."""

    @abstractmethod
    async def bind(self, state: CycleState, pod: PodInfo, node: str) -> Status:
        """SUCCESS once the apiserver accepted it."""


class PostBindPlugin(Plugin, ABC):
    """Called after a Pod was bound."""

    @abstractmethod
    def post_bind(self, state: CycleState, pod: PodInfo, node: str) -> None:
        """Takes note."""


# The scheduler's interface for plugins.
#
# Upstream: `Handle` in the kube-scheduler staging framework.


class Handle(msgspec.Struct, frozen=True):
    """The nodes as the current cycle sees them, the way to the apiserver, and the objects that plugins ask about.

    A plugin asks for its informers when it is made, so that the scheduler waits for their first lists. `random` is
    for choices that are chance upstream.
    """

    snapshot: Snapshot
    client: Client
    informer: Callable[[Resource], Informer] = Informer
    random: Random = msgspec.field(default_factory=lambda: Random(0))
    preempting: Preempting | None = None
    find_pod: Callable[[str], Stored | None] | None = None  # By key, as the informer has it.
    recorded_node: Callable[[str], str] = lambda _: ""  # See `kubesim.sim.Chance`.


# A plugin that fails, in the words of kube-scheduler for each extension point; and answers that are none.
#
# A Go plugin that has nothing to object returns nil; one in Python may return None for the same. Upstream:
# pkg/scheduler/framework/runtime/framework.go.

SCORE_MIN = 0
SCORE_MAX = 100
ERROR_TEMPLATES = {
    "Filter": 'running "{plugin}" filter plugin: {why}',
    "Score": 'running Score plugins: plugin "{plugin}" failed with: {why}',
    "Normalize": 'running Normalize on Score plugins: plugin "{plugin}" failed with: {why}',
    "Weights": 'applying score defaultWeights on Score plugins: plugin "{plugin}" returns an invalid score {why}, '
    f"it should in the range of [{SCORE_MIN}, {SCORE_MAX}] after normalizing",
    "AddPod": 'running AddPod on PreFilter plugin "{plugin}": {why}',
    "RemovePod": 'running RemovePod on PreFilter plugin "{plugin}": {why}',
    "Wait": "waiting on permit for pod: {why}",
}


class PluginError(Exception):
    """A plugin failed, which says nothing about the Pod; the message names plugin and extension point."""

    def __init__(self, plugin: str, point: str, why: object) -> None:
        detail = repr(why).replace("'", '"') if isinstance(why, Exception) else str(why)
        template = ERROR_TEMPLATES.get(point, f'running {point} plugin "{{plugin}}": {{why}}')
        super().__init__(template.replace("{plugin}", plugin).replace("{why}", detail))
        self.plugin = plugin

    @property
    def status(self) -> Status:
        """The failure as an answer."""
        return failed(str(self)).by(self.plugin)


def check_status(plugin: str, point: str, result: Any) -> Status:
    """What a plugin said, if that is an answer at all; an Error becomes one that names the plugin."""
    if result is None:
        return SUCCESS
    if not isinstance(result, Status):
        raise PluginError(plugin, point, f"{result!r} is not a Status")
    if result.code is Code.ERROR:
        raise PluginError(plugin, point, result.message)
    return result


def check_score(plugin: str, score: Any) -> None:
    """A score that counts is a whole number from 0 to 100."""
    if not isinstance(score, int) or not SCORE_MIN <= score <= SCORE_MAX:
        raise PluginError(plugin, "Weights", str(score))
