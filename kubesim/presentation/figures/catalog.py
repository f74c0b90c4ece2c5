"""All figures by name, and the trace records that they need."""

from kubesim.presentation.figures.chart.figure import ChartFigure
from kubesim.presentation.figures.control_loop import ControlLoopFigure
from kubesim.presentation.figures.dependencies import DependenciesFigure
from kubesim.presentation.figures.figure import Figure
from kubesim.presentation.figures.kubelet.figure import KubeletFigure
from kubesim.presentation.figures.list_and_watch import ListAndWatchFigure
from kubesim.presentation.figures.node_failure import NodeFailureFigure
from kubesim.presentation.figures.raft import RaftFigure
from kubesim.presentation.figures.request import RequestFigure
from kubesim.presentation.figures.request_path.builder import RequestPathFigure
from kubesim.presentation.figures.rolling_update import RollingUpdateFigure
from kubesim.presentation.figures.scheduler import SchedulerFigure
from kubesim.presentation.figures.service import ServiceFigure
from kubesim.presentation.figures.whole_cluster import ClusterFigure

FIGURES: dict[str, type[Figure]] = {
    figure.name: figure
    for figure in (
        ClusterFigure,
        ChartFigure,
        ControlLoopFigure,
        DependenciesFigure,
        ListAndWatchFigure,
        KubeletFigure,
        NodeFailureFigure,
        SchedulerFigure,
        RaftFigure,
        RequestFigure,
        RequestPathFigure,
        ServiceFigure,
        RollingUpdateFigure,
    )
}
DEFAULT_FIGURE = ClusterFigure.name
FIGURE_EVENTS = frozenset(event for figure in FIGURES.values() for event in figure.events)
