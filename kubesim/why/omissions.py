"""Reports what kubesim does not simulate in an object, so that its state is not mistaken for Kubernetes' behaviour."""

from __future__ import annotations

from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.pod_references import CLAIM, pod_references
from kubesim.api.stored import Stored
from kubesim.apiserver.omissions.finding import POD_PATHS, find_omissions
from kubesim.history.imported import Source
from kubesim.why.past import History
from kubesim.why.statement import Statement


def omissions(past: History, stored: Stored) -> Iterator[Statement]:
    """Yields the omissions in an object and in those that it uses. The state of a real cluster has none."""
    if past.source is Source.SNAPSHOT or not past.has_decisions:
        return
    for each in _with_used(past, stored):
        name = f"{each.object['kind']} {each.name}"
        for path, row in find_omissions(each.object):
            subject = f"{path} of {name}" if path else name
            yield Statement(f"kubesim does {row.negation} simulate {subject}: {row.effect}.")


def _with_used(past: History, stored: Stored | None) -> Iterator[Stored]:
    """Yields an object, and the RuntimeClass, the PVCs and the PVs that it or its Pod template uses."""
    if stored is None:
        return
    yield stored
    if stored.object["kind"] == "PersistentVolumeClaim":
        yield from _with_used(past, past.get("PersistentVolume", field(stored.object, "spec.volumeName") or ""))
    elif (prefix := POD_PATHS.get(stored.object["kind"])) is not None:
        spec = field(stored.object, f"{prefix}spec") or {}
        yield from _with_used(past, past.get("RuntimeClass", spec.get("runtimeClassName") or ""))
        for claim in (each for each in pod_references(spec) if each.kind == CLAIM):
            yield from _with_used(past, past.get(CLAIM, f"{stored.namespace}/{claim.name}"))
