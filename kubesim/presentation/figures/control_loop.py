"""The figure of a control loop: the ReplicaSet controller observes, compares and acts, all through the API server."""

from collections.abc import Mapping, Sequence
from typing import Any, override

from msgspec.structs import replace

from kubesim.api.conditions import condition, is_active
from kubesim.api.stored import Object
from kubesim.client.reflector_tracing import LIST, WATCH, WATCH_ENDED, WATCH_EVENT
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.phrases import pluralize
from kubesim.presentation.figures.client_cache import CONTROLLER_MANAGER, ClientCache
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, View, key_of, kind_of
from kubesim.presentation.figures.figure import Figure, Focus, Message, Places
from kubesim.presentation.figures.node_views import describe_pods
from kubesim.presentation.figures.write_labels import label_of
from kubesim.presentation.picture.entries import owner_of, short
from kubesim.presentation.picture.pods import state_of
from kubesim.presentation.picture.revisions import revision_number
from kubesim.sim import DecisionRecord

PODS_MAX = 10
ACTIONS = {"replicaset.scale-up": "create", "replicaset.scale-down": "delete", "replicaset.in-sync": ""}
ROUTES = {"replicaset-controller": "act", "kubectl": "user"}
POD_EVENTS = {"ready": "is ready", "terminating": "is terminating", "notReady": "is not ready"}


class Objects(View, frozen=True):
    """A ReplicaSet and its Pods, as they are stored or cached. A Pod has the same place in both."""

    replicas: int | None
    pods: list[PodView | None]
    hidden: int


class Reconcile(View, frozen=True):
    """The controller's latest comparison."""

    desired: int
    actual: int
    action: str  # `create 1 Pod`; "" if there is nothing to do, or if the stop does not show it yet.


class Owner(View, frozen=True):
    """The Deployment of the ReplicaSet."""

    key: str
    replicas: int | None
    is_matched: bool  # Its ReplicaSets have that many replicas together, or a rollout is in progress.


class ControlLoop(View, frozen=True):
    """The state of the figure."""

    stored: Objects
    cached: Objects
    reconcile: Reconcile | None
    status: str  # `running`, `stopped`, or `starting` until its cache is filled.
    owner: Owner | None = None
    shows_owner: bool = False  # A lesson leaves it out unless one of its stops highlights it.
    is_refused: bool = False  # The ReplicaSet reports that its Pods cannot be created or deleted.
    workload: str = ""  # `Deployment web`, or a ReplicaSet without an owner.


class ControlLoopFigure(Figure):
    """Follows one ReplicaSet through the API server, the controller manager's cache and the controller's decisions."""

    name = "control-loop"
    events = (LIST, WATCH_EVENT, WATCH, WATCH_ENDED)
    marks = ("spec", "pods", "api", "controller", "observe", "compare", "act")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._pods = ClientCache(cluster, CONTROLLER_MANAGER, "Pod")
        self._sets = ClientCache(cluster, CONTROLLER_MANAGER, "ReplicaSet")
        self._places = Places(PODS_MAX)
        self._reconciles: dict[str, DecisionRecord] = {}

    @override
    def observe(self, moment: Moment) -> None:
        self._pods.observe(moment)
        self._sets.observe(moment)
        source = moment.source
        if isinstance(source, DecisionRecord) and source.rule.id in ACTIONS:
            self._reconciles[source.subject] = source
        elif not self._pods.is_synced:
            self._reconciles.clear()

    def _replica_set(self, focus: Focus) -> str:
        """Returns the ReplicaSet that the stop names, or else the newest one of the main workload that has replicas."""
        cluster = self.cluster
        sets = cluster.all("ReplicaSet")
        named = (owner_of(cluster.get(key) or {"metadata": {}}) if key not in sets else key for key in focus.objects)
        workload = self.main_workload(focus)
        own = {key: revision_number(each) for key, each in sets.items() if cluster.workload_of(key) == workload}
        ranked = sorted(own or sets, key=lambda key: (bool(replicas_of(sets[key])), own.get(key, 0)))
        return next((key for key in (*named, *reversed(ranked)) if key in sets), "")

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        source = moment.source
        if isinstance(source, Write):
            route = ROUTES.get(source.origin.by)
            is_shown = source.change.kind in ("Deployment", "ReplicaSet") and route == "user"
            is_shown |= bool(route) and owner_of(source.change.object) == (self._replica_set(focus) or None)
            label = label_of(source, self.cluster) if is_shown else ""
            return (Message(route, "request", label, source.change.kind),) if route and label else ()
        if self._pods.received is not None and self._pods.received.event == LIST:
            count = len(owned_by(self._replica_set(focus), self._pods.objects))
            return (Message("watch", "response", f"list of {pluralize(count, 'Pod')}"),)
        label = self._label_of_event(focus)
        return (Message("watch", "watch", label),) if label else ()

    def _label_of_event(self, focus: Focus) -> str:
        """Describes the watch event of the last moment; "" if it changes nothing that is drawn."""
        cache = self._pods if self._pods.received else self._sets
        before = cache.replaced
        after = cache.objects.get(cache.key)
        if cache.received is None or not (version := after or before):
            return ""
        replica_set = self._replica_set(focus)
        if cache is self._sets:
            is_scaled = cache.key == replica_set and after and replicas_of(before) != replicas_of(after)
            return f"replicas: {replicas_of(after)}" if is_scaled else ""
        if owner_of(version) != replica_set:
            return ""
        pod = f"Pod {self.cluster.letter_of(cache.key)}"
        if before is None or after is None:
            return f"{pod} was {'added' if after else 'removed'}"
        state = state_of(after)[0]
        return f"{pod} {POD_EVENTS.get(state, 'has changed')}" if state != state_of(before)[0] else ""

    @override
    def is_routine(self, moment: Moment) -> bool:
        """The page does not pause for a change that leaves the state of a Pod as it is, such as its binding."""
        source = moment.source
        if isinstance(source, Write) and source.change.kind == "Pod":
            before = source.change.old.object if source.change.old else None
            after = self.cluster.get(key_of(source))
        elif self._pods.received is not None:
            before = self._pods.replaced
            after = self._pods.objects.get(self._pods.key)
        else:
            return False
        return before is not None and after is not None and state_of(before)[0] == state_of(after)[0]

    @override
    def state(self, focus: Focus) -> ControlLoop:
        cluster = self.cluster
        key = self._replica_set(focus)
        stored = owned_by(key, cluster.all("Pod"))
        cached = owned_by(key, self._pods.objects)
        owner = self._owner(key)
        workload = cluster.workload_of(key)
        unready = [each for each, pod in stored.items() if state_of(pod)[0] != "ready"]
        places = self._places.assign(list(stored | cached), [*focus.objects, *unready])
        is_at_rest = stored.keys() == cached.keys() and len(stored) == replicas_of(cluster.get(key))
        if is_at_rest:
            places = self._places.close_gaps()

        def objects(replica_set: Object | None, pods: Mapping[str, Object]) -> Objects:
            views = [cluster.pod_view(each, pods[each]) if each and each in pods else None for each in places]
            while views and views[-1] is None:
                views.pop()
            return Objects(replicas_of(replica_set), views, len(pods) - sum(map(bool, views)))

        return ControlLoop(
            objects(cluster.get(key), stored),
            objects(self._sets.objects.get(key), cached),
            self._reconcile(key, hides_action=focus.mark == "compare" or focus.is_asking),
            "running" if self._pods.is_synced else "starting" if self._pods.is_running else "stopped",
            owner,
            owner is not None and (focus.is_live or owner.key in self.highlighted(focus)),
            not focus.is_asking and condition(cluster.get(key) or {}, "ReplicaFailure").get("status") == "True",
            f"{kind_of(workload)} {short(workload)}" if workload else "",
        )

    def _owner(self, replica_set: str) -> Owner | None:
        key = self.cluster.workload_of(replica_set)
        if kind_of(key) != "Deployment" or (deployment := self.cluster.get(key)) is None:
            return None
        sizes = list(filter(None, map(replicas_of, owned_by(key, self.cluster.all("ReplicaSet")).values())))
        return Owner(key, replicas_of(deployment), len(sizes) > 1 or sum(sizes) == replicas_of(deployment))

    @override
    def with_common_layout(self, states: Sequence[ControlLoop]) -> Sequence[ControlLoop]:
        shows_owner = any(state.shows_owner for state in states)
        return [replace(state, shows_owner=shows_owner) for state in states]

    def _reconcile(self, key: str, *, hides_action: bool) -> Reconcile | None:
        decision = self._reconciles.get(key)
        if decision is None:
            return None
        values = decision.values
        verb = ACTIONS[decision.rule.id]
        action = f"{verb} {pluralize(values['count'], 'Pod')}" if verb and not hides_action else ""
        return Reconcile(values["desired"], values["actual"], action)

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        drawn = [key for key in focus.objects if kind_of(key) in ("Pod", "Deployment") and self.cluster.get(key)]
        return (focus.mark,) if focus.mark else drawn or ("controller",)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        key = self._replica_set(focus)
        pods = owned_by(key, self.cluster.all("Pod"))
        active = [each for each, pod in pods.items() if is_active(pod)]
        return {
            "desired": replicas_of(self.cluster.get(key)),
            "actual": len(active),
            "active_pods": active,
            "newest_pod": active[-1] if active else None,
        }

    @override
    def describe(self, state: ControlLoop, focus: Focus) -> str:
        stored = state.stored
        cached = state.cached
        reconcile = state.reconcile
        if stored.replicas is None:
            return "The API server stores no ReplicaSet."
        sentences = [
            f"The API server stores a ReplicaSet with {pluralize(stored.replicas, 'replica')}, and "
            f"{describe_pods(stored.pods, stored.hidden)}."
        ]
        if state.owner and state.shows_owner:
            sentences.append(f"Its Deployment specifies {pluralize(state.owner.replicas or 0, 'replica')}.")
        if state.status != "running":
            return f"{' '.join(sentences)} The ReplicaSet controller is {state.status}."
        sentences.append(f"The ReplicaSet controller has observed {describe_pods(cached.pods, cached.hidden)}.")
        if reconcile is not None:
            sentences.append(f"Its last comparison: {reconcile.desired} desired, {reconcile.actual} actual.")
            sentences += [f"Its action: {reconcile.action}."] if reconcile.action else []
        if state.is_refused:
            sentences.append("The API server refuses its requests.")
        return " ".join(sentences)


def replicas_of(workload: Object | None) -> int | None:
    """Returns the `spec.replicas` of a workload, or None if there is no workload."""
    return None if workload is None else int(workload["spec"].get("replicas", 1))


def owned_by(owner: str, objects: Mapping[str, Object]) -> dict[str, Object]:
    """Returns the objects that have this owner."""
    return {key: each for key, each in objects.items() if owner and owner_of(each) == owner}
