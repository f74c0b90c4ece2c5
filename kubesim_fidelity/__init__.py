"""Measures kubesim's fidelity: replays recordings of a real control plane and counts the matches.

`kubesim fidelity` and the tests use this package. `kubesim` refers to its command and to the programs in `images` only
by name.
"""
