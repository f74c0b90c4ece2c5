"""All figures by name, and the trace records that they need."""

from __future__ import annotations

from kubesim.by_need import TableByNeed
from kubesim.history.figures.figure import Figure

FIGURES = TableByNeed[type[Figure]](
    "kubesim.history.figures",
    {
        "cluster": "whole_cluster:ClusterFigure",
        "control-loop": "control_loop:ControlLoopFigure",
        "list-and-watch": "list_and_watch:ListAndWatchFigure",
        "node-failure": "node_failure:NodeFailureFigure",
        "scheduler": "scheduler:SchedulerFigure",
        "raft": "raft:RaftFigure",
        "request": "request:RequestFigure",
        "service": "service:ServiceFigure",
        "rolling-update": "rolling_update:RollingUpdateFigure",
    },
)
DEFAULT_FIGURE = "cluster"
# The `events` of all figures. They are repeated here so that a lesson imports only the figures that it shows.
FIGURE_EVENTS = frozenset((
    "api_request", "client_request", "connection_moved", "connection_opened", "container_memory", "etcd_members",
    "etcd_restored", "etcd_saved", "heartbeat", "list", "packet", "proxy_current", "proxy_rules", "proxy_stale",
    "raft_message", "scheduling_attempt", "watch", "watch_ended", "watch_event",
))  # fmt: skip
