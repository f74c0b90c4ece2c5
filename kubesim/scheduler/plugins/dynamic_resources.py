"""DynamicResources: a placeholder for dynamic resource allocation. It does not handle ResourceClaims.

kube-scheduler runs this plugin in every profile, so it is visible even without ResourceClaims: its PostFilter message
is part of each FailedScheduling event, and it gives every node a score of 0. If an earlier PreFilter plugin rejects the
Pod, this plugin finds no state. The message then ends with "not found", and preemption is not tried.

Upstream: pkg/scheduler/framework/plugins/dynamicresources.
"""

from __future__ import annotations

from collections.abc import Sequence

from kubesim.scheduler.framework.cluster_event import EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import (
    ALL_NODES,
    Diagnosis,
    PostFilterPlugin,
    PreFilterPlugin,
    PreFilterResult,
    ScorePlugin,
)
from kubesim.scheduler.framework.status import SKIP, Status, failed, unschedulable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot

NO_NEW_CLAIMS = unschedulable("no new claims to deallocate")
NO_STATE = failed("not found")


class DynamicResources(PreFilterPlugin, PostFilterPlugin, ScorePlugin):
    """Reproduces upstream's results for Pods without ResourceClaims."""

    name = "DynamicResources"
    node_local = True

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Records that PreFilter ran, and skips Filter."""
        state.write(self.name, True)
        return ALL_NODES, SKIP

    def post_filter(
        self,
        state: CycleState,
        pod: PodInfo,
        snapshot: Snapshot,
        diagnosis: Diagnosis,
    ) -> tuple[str | None, Status]:
        """Never nominates a node, because there are no claims to deallocate."""
        return None, NO_NEW_CLAIMS if state.read(self.name) else NO_STATE

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """Returns 0 for every node."""
        return 0

    def events(self) -> Sequence[EventWithHint]:
        """Registers for no events, because this plugin never rejects a Pod."""
        return ()
