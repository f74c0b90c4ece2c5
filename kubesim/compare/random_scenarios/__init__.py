"""Differential testing: runs random scenarios on kubesim and on a real cluster (`kubesim compare random`)."""
