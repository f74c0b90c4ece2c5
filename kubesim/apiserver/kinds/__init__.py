"""The built-in kinds: defaults, validation and table columns, in one file per kind or small API group.

`builtin.py` lists them, and `kind.py` describes what each file provides. `apps/deployment.py` is a good first example.

Upstream spreads this over pkg/apis (defaults, validation), pkg/registry (strategies) and pkg/printers.
"""
