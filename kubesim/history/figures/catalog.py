"""All figures by name, and the trace records that they need."""

from __future__ import annotations

from kubesim.by_need import TableByNeed
from kubesim.history.figures.figure import Figure

FIGURES = TableByNeed[type[Figure]](
    {
        "cluster": "kubesim.history.figures.whole_cluster:ClusterFigure",
        "control-loop": "kubesim.history.figures.control_loop:ControlLoopFigure",
        "list-and-watch": "kubesim.history.figures.list_and_watch:ListAndWatchFigure",
        "node-failure": "kubesim.history.figures.node_failure:NodeFailureFigure",
        "scheduler": "kubesim.history.figures.scheduler:SchedulerFigure",
        "raft": "kubesim.history.figures.raft:RaftFigure",
        "request": "kubesim.history.figures.request:RequestFigure",
        "service": "kubesim.history.figures.service:ServiceFigure",
        "rolling-update": "kubesim.history.figures.rolling_update:RollingUpdateFigure",
    },
)
DEFAULT_FIGURE = "cluster"
# The `events` of all figures. They are repeated here so that a lesson imports only the figures that it shows.
FIGURE_EVENTS = frozenset((
    "api_request", "client_request", "connection_moved", "connection_opened", "container_memory", "etcd_members",
    "etcd_restored", "etcd_saved", "heartbeat", "list", "packet", "proxy_current", "proxy_rules", "proxy_stale",
    "raft_message", "scheduling_attempt", "watch", "watch_ended", "watch_event",
))  # fmt: skip
