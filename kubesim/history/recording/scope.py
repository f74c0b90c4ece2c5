"""Which kinds and namespaces a recording covers, so that an object that was left out is not reported as missing."""

from collections.abc import Collection, Mapping, Sequence
from operator import itemgetter

from kubesim.api.resources import LEASES, RESOURCES
from kubesim.client.observer import BUILT_IN_KINDS, RECORDED
from kubesim.history.imported import IMPORTED, Source
from kubesim.history.recording.moments import Row

SCOPE = "scope"  # The key of a `Scope` in the `meta` row.
APPENDIX = "appendix"  # The key of the row that adds all other kinds to the recording of a scenario.
MACHINES = "machines"  # The key of the row in the appendix that has the hosts and the heartbeats.
CLUSTER_SCOPED = frozenset(row.kind for row in RESOURCES if not row.namespaced)

Scope = Mapping[str, Collection[str] | None]  # Kind -> the namespaces in which it is recorded; None for all.


def covers(scope: Scope, kind: str, namespace: str = "") -> bool:
    """Whether all objects of a kind in a namespace ("": in all namespaces) are recorded."""
    namespaces = scope.get(kind, ())
    return namespaces is None or namespace in namespaces


def with_appendix[AnyRow: Row](rows: Sequence[AnyRow]) -> list[AnyRow]:
    """Adds the rows of the appendix. They replace all other rows about the same objects."""
    appendix = [each for row in rows for each in row.get(APPENDIX, ())]
    identity = itemgetter("kind", "namespace", "name")
    replaced = {identity(row) for row in appendix if "verb" in row}
    return [row for row in rows if "verb" not in row or identity(row) not in replaced] + appendix


def scope_of(rows: Sequence[Row]) -> Scope:
    """The scope of a recording. If one from a real cluster does not state it, its objects imply it."""
    meta: Row = next((row["meta"] for row in rows if "meta" in row), {})
    if SCOPE in meta:
        return dict(meta[SCOPE])
    # An import adds placeholders, which have no UID.
    changes = [row for row in rows if "verb" in row and row["object"]["metadata"].get("uid")]
    kinds = {row["kind"] for row in changes}
    if meta.get(IMPORTED) == Source.SNAPSHOT or not any("by" in row for row in changes):
        namespaces = {row["namespace"] for row in changes} - {""}
        return {kind: None if kind in CLUSTER_SCOPED else namespaces for kind in kinds}
    usual = BUILT_IN_KINDS if any(APPENDIX in row for row in rows) else {row.kind for row in RECORDED}
    return dict.fromkeys((kinds | usual) - {LEASES.kind})
