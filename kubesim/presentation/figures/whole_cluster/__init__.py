"""The figure of the whole cluster: the control plane's components, the API's objects, and the nodes with their Pods."""

from kubesim.presentation.figures.whole_cluster.figure import ClusterFigure

__all__ = ["ClusterFigure"]
