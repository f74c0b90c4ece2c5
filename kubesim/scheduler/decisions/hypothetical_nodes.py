"""Runs the Filter plugins on a node as it would be after a remedy: uncordoned, healthy, or newly added.

A real attempt stops at a node's first rejection, so it does not show whether the later filters would pass. Only
built-in plugins are called here, because a custom plugin may keep state. Upstream has no equivalent.
"""

from collections.abc import Callable, Mapping

from msgspec.structs import replace

from kubesim.api.views import Taint
from kubesim.scheduler.decisions.failed_attempt import FailedAttempt
from kubesim.scheduler.explain.rejections import Rejection
from kubesim.scheduler.framework.interface import FilterPlugin, PreFilterPlugin
from kubesim.scheduler.framework.status import SUCCESS
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.inter_pod_affinity import InterPodAffinity
from kubesim.scheduler.plugins.pod_topology_spread import PodTopologySpread
from kubesim.scheduler.plugins.registry import is_built_in
from kubesim.scheduler.plugins.spread_constraints import HOSTNAME, has_all_keys
from kubesim.scheduler.pod_info import PodInfo

CONDITION_TAINTS = "node.kubernetes.io/"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"  # Only a user adds and removes it.
NEW_NODE = "(new node)"  # No selector can name it, because it is not a valid label value.


class HypotheticalNodes:
    """Evaluates changed copies of nodes for the Pod of one failed attempt."""

    def __init__(self, attempt: FailedAttempt) -> None:
        self._attempt = attempt
        self._filters = [each for each in attempt.framework.filters if _can_be_called(attempt, each)]
        self._affinity = next((each for each in self._filters if isinstance(each, InterPodAffinity)), None)
        self._spread = next((each for each in self._filters if isinstance(each, PodTopologySpread)), None)

    def rejection(
        self,
        node: NodeInfo,
        *,
        ignored_plugin: str = "",
        has_affine_pod: bool = False,
        is_deleted: Callable[[PodInfo], bool] | None = None,
    ) -> Rejection | None:
        """The first rejection of a node once it is uncordoned and healthy, and its terminating Pods are gone.

        `has_affine_pod` assumes a Pod there that satisfies the Pod affinity. `is_deleted` selects more Pods to remove.
        """
        attempt = self._attempt
        if modified := [each.name for each in (self._affinity, self._spread) if each is not None]:
            attempt = attempt._replace(state=attempt.state.clone(only=modified))
        restored = self._restore(attempt, node)
        if is_deleted is not None or any(group.terminating for group in node.groups):
            for other in node.pods.values():
                if other.group.terminating or (is_deleted is not None and is_deleted(other)):
                    self._remove_pod(attempt, other, restored)
        if has_affine_pod and self._affinity is not None:
            for term in attempt.pod.group.terms.required:
                attempt.state.read(self._affinity.name).affinity.count(term, restored, 1)
        return self._first_rejection(attempt, restored, ignored_plugin)

    def labels_of_new_node(self, model: NodeInfo, *, ignored_plugin: str = "") -> dict[str, str] | None:
        """The labels of `model` that an empty node of the same size needs; None if the Pod would not fit there."""
        node = NodeInfo(NEW_NODE)
        node.allocatable = model.allocatable
        node.allowed_pods = model.allowed_pods
        spec = replace(model.known.spec, taints=(), unschedulable=False)

        def fits(labels: Mapping[str, str]) -> bool:
            metadata = replace(model.known.metadata, name=NEW_NODE, labels={**labels, HOSTNAME: NEW_NODE})
            node.node = replace(model.known, metadata=metadata, spec=spec)
            return self._first_rejection(self._attempt, node, ignored_plugin) is None

        if fits({}):
            return {}
        omitted = (HOSTNAME, *self.avoided_keys())
        labels = {key: value for key, value in sorted(model.known.metadata.labels.items()) if key not in omitted}
        if not fits(labels):
            return None
        for key in list(labels):
            if fits({other: value for other, value in labels.items() if other != key}):
                del labels[key]
        return labels

    def avoided_keys(self) -> list[str]:
        """The topology keys other than the hostname for which an anti-affinity excludes a domain."""
        if self._affinity is None:
            return []
        counts = self._attempt.state.read(self._affinity.name)
        return sorted({key for key, _ in (*counts.anti, *counts.existing_anti)} - {HOSTNAME})

    def _restore(self, attempt: FailedAttempt, node: NodeInfo) -> NodeInfo:
        """Returns a copy of a node without its cordon and without the taints for its conditions."""
        restored = node.clone()
        taints = tuple(each for each in node.known.spec.taints if not is_for_condition(each))
        restored.node = replace(node.known, spec=replace(node.known.spec, taints=taints, unschedulable=False))
        if self._spread is None:
            return restored
        labels = node.known.metadata.labels
        constraints = self._spread.hard_constraints(attempt.pod)
        for number, each in enumerate(constraints if has_all_keys(labels, constraints) else ()):
            # With nodeTaintsPolicy Honor, PreFilter has not counted the Pods on a tainted node.
            if each.includes(attempt.pod, restored.known) and not each.includes(attempt.pod, node.known):
                count = each.count(node, attempt.pod.namespace)
                attempt.state.read(self._spread.name).add(number, labels[each.topology_key], count)
        return restored

    def _remove_pod(self, attempt: FailedAttempt, other: PodInfo, node: NodeInfo) -> None:
        node.remove_pod(other.uid)
        if self._affinity is not None:
            self._affinity.remove_pod(attempt.state, attempt.pod, other, node)
        if self._spread is not None and not other.group.terminating:  # It counts no terminating Pods.
            self._spread.remove_pod(attempt.state, attempt.pod, other, node)

    def _first_rejection(self, attempt: FailedAttempt, node: NodeInfo, ignored_plugin: str) -> Rejection | None:
        for plugin in self._filters:
            if plugin.name == ignored_plugin:
                continue
            if (status := plugin.filter(attempt.state, attempt.pod, node)) is not SUCCESS:
                return Rejection(plugin, attempt.state, attempt.pod, node, status, attempt.snapshot)
        return None


def _can_be_called(attempt: FailedAttempt, plugin: FilterPlugin) -> bool:
    """Whether a filter is built in, applies to the Pod, and has its PreFilter state."""
    lacks_state = isinstance(plugin, PreFilterPlugin) and plugin not in attempt.framework.pre_filters
    return is_built_in(plugin) and plugin.name not in attempt.state.skip_filter and not lacks_state


def is_for_condition(taint: Taint) -> bool:
    """Whether the node controller removes a taint when its node is healthy and uncordoned."""
    return taint.key.startswith(CONDITION_TAINTS) and taint.key != OUT_OF_SERVICE
