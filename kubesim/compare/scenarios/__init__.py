"""Runs the same scenarios on a real and a simulated cluster, for `kubesim compare`.

`kubesim.history.compare` compares the recordings, and `random_scenarios` generates scenarios.
"""
