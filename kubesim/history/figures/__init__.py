"""The figures of lessons and reports. Python computes the state of a figure, and web/page/figure_NAME.js draws it.

`cluster_state` has what all figures share, `figure` their interface, and `catalog` lists them.
"""
