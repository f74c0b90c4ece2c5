"""Compares kubesim with a real cluster.

`real_cluster` replays scenarios there, `scenarios` runs both sides, and `random_scenarios` generates scenarios.
"""
