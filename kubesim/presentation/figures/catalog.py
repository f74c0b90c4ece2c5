"""All figures by name, and the trace records that they need."""

from __future__ import annotations

from kubesim.by_need import TableByNeed
from kubesim.presentation.figures.figure import Figure

FIGURES = TableByNeed[type[Figure]](
    {
        "cluster": "kubesim.presentation.figures.whole_cluster:ClusterFigure",
        "control-loop": "kubesim.presentation.figures.control_loop:ControlLoopFigure",
        "list-and-watch": "kubesim.presentation.figures.list_and_watch:ListAndWatchFigure",
        "node-failure": "kubesim.presentation.figures.node_failure:NodeFailureFigure",
        "scheduler": "kubesim.presentation.figures.scheduler:SchedulerFigure",
        "raft": "kubesim.presentation.figures.raft:RaftFigure",
        "request": "kubesim.presentation.figures.request:RequestFigure",
        "service": "kubesim.presentation.figures.service:ServiceFigure",
        "rolling-update": "kubesim.presentation.figures.rolling_update:RollingUpdateFigure",
    },
)
DEFAULT_FIGURE = "cluster"
# The `events` of all figures. They are repeated here so that a lesson imports only the figures that it shows.
FIGURE_EVENTS = frozenset((
    "api_request", "client_request", "connection_moved", "connection_opened", "container_memory", "etcd_members",
    "etcd_restored", "etcd_saved", "heartbeat", "list", "packet", "proxy_current", "proxy_rules", "proxy_stale",
    "raft_message", "scheduling_attempt", "watch", "watch_ended", "watch_event",
))  # fmt: skip
