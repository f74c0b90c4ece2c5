"""All figures by name, and the trace records that they need."""

from __future__ import annotations

from kubesim.history.figures.control_loop import ControlLoopFigure
from kubesim.history.figures.figure import Figure
from kubesim.history.figures.list_and_watch import ListAndWatchFigure
from kubesim.history.figures.node_failure import NodeFailureFigure
from kubesim.history.figures.raft import RaftFigure
from kubesim.history.figures.request import RequestFigure
from kubesim.history.figures.rolling_update import RollingUpdateFigure
from kubesim.history.figures.scheduler import SchedulerFigure
from kubesim.history.figures.service import ServiceFigure
from kubesim.history.figures.whole_cluster import ClusterFigure

FIGURES: dict[str, type[Figure]] = {
    each.name: each
    for each in (
        ClusterFigure,
        ControlLoopFigure,
        ListAndWatchFigure,
        NodeFailureFigure,
        SchedulerFigure,
        RaftFigure,
        RequestFigure,
        ServiceFigure,
        RollingUpdateFigure,
    )
}
DEFAULT_FIGURE = ClusterFigure.name
FIGURE_EVENTS = frozenset(event for figure in FIGURES.values() for event in figure.events)
