"""Finds the references of an object that resolve to nothing, and reports what exists instead.

`search.py` looks for what exists and words the result. `names.py` has the table of fields that name an object;
`network.py`, `placement.py` and `storage.py` check selectors, ports, tolerations and volumes. `defaults.py` names
the origin of a request, and `permissions.py` compares a denied request with the bindings. `ranking.py` puts the
reference that explains a blockage first, as a fact without a proposed edit.
"""

from kubesim.why.references.ranking import find_unresolved, with_references
from kubesim.why.references.search import describe_missing

__all__ = ["describe_missing", "find_unresolved", "with_references"]
