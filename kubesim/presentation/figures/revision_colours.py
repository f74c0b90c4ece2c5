"""The colours of Pods in a figure that is about one workload."""

from __future__ import annotations

from msgspec.structs import replace

from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import OTHER_WORKLOAD, ClusterState, PodView
from kubesim.presentation.picture.entries import app_of


class RevisionColours:
    """Gives the first revision of each workload the first colour, and the Pods of other workloads grey."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._used: dict[str, dict[int, int]] = {}  # By application: the figure's colour for each of the cluster's.

    def pod_view(self, key: str, pod: Object | None = None, *, is_other: bool = False) -> PodView:
        """Describes a Pod as it is now, or in the version `pod`."""
        view = self._cluster.pod_view(key, pod)
        if is_other:
            return replace(view, colour=OTHER_WORKLOAD)
        used = self._used.setdefault(app_of(pod or self._cluster.get(key) or {})[0], {})
        return replace(view, colour=used.setdefault(view.colour, len(used) + 1))
