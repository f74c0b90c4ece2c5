"""The search for faults that break an operator, behind `simulate` and `kubesim test operator`.

`search` chooses the faults, `play` executes one run, `shrinking` reduces a failed run, and `report` describes it.
"""
