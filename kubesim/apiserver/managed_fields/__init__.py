"""Field management: `metadata.managedFields` records which manager owns each field. Server-side apply builds on it.

`tracking.py` updates the owners on every write, and `applying.py` implements server-side apply. Both use the field sets
in `fieldset/`.
"""
