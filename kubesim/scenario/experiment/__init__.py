"""Experiments: scenarios whose settings the reader changes until every measurement meets its goal (ADR 58).

A `Meter` collects the `Readings` of one run. `measurements` and `charts` compute everything else from them, and
`outcomes` runs all cases of one combination of settings.
"""
