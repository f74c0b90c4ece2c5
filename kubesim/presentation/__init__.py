"""Computes what the terminal and the web pages show of a cluster's history.

`stops` has the moments that a lesson explains, `figures` the state of their drawings, and `picture` the tables inside
each component.
"""
