"""The picture of a cluster, built from its history.

`overview` has the Pods, nodes and headlines that `kubesim top`, the SVG figures and the web page share. `view_model`
adds the inside of each component for the web page, with one builder per component.
"""

from kubesim.presentation.picture.beats import headline_of, is_news, news_of
from kubesim.presentation.picture.entries import (
    ClusterSummary,
    Countdown,
    Headline,
    Node,
    Pod,
    Workload,
    by_number,
    clock_of,
    is_of_system,
    node_of,
    short,
    total_requests,
)
from kubesim.presentation.picture.overview import Picture, PictureBuilder, show

__all__ = [
    "ClusterSummary",
    "Countdown",
    "Headline",
    "Node",
    "Picture",
    "PictureBuilder",
    "Pod",
    "Workload",
    "by_number",
    "clock_of",
    "headline_of",
    "is_news",
    "is_of_system",
    "news_of",
    "node_of",
    "short",
    "show",
    "total_requests",
]
