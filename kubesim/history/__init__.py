"""The history of a cluster: records, narrates, explains and compares what happened.

Every cluster needs `recording`, but few need the other parts, so nothing is imported here.
"""
