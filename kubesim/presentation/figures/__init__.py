"""The figures of lessons and reports. Python computes the state of a figure, and a script in web/page draws it.

`cluster_state` has what all figures share, `figure` their interface, and `catalog` lists them.
"""
