"""The figure `dependencies`: Pods on their nodes, with a line to each thing that they need.

It shows one topic at a time: `images.py`, `configuration.py`, `volumes.py` or `permissions.py`. Each adds items and
links (`views.py`) to a `diagram.py`, from what `objects.py` and `pod_history.py` have observed. `selection.py` chooses
the topic and the Pods, and `layout.py` their places.
"""

from kubesim.presentation.figures.dependencies.builder import DependenciesFigure

__all__ = ["DependenciesFigure"]
