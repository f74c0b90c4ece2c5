"""Finds hooks that run before an object that they need is created.

The search installs all objects at once, so this is read from the manifests.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from kubesim.api.stored import Object
from kubesim.availability.findings import FindingKind, Fix, Mistake, subject_of
from kubesim.availability.selection import HOOK
from kubesim.interop.importing.references import pod_references
from kubesim.interop.importing.world import pod_specs

Phases = Mapping[str, tuple[str, str]]
# The annotation of Helm and of Argo CD → the phase before the release's objects, and the annotation that orders it.
BEFORE_UPGRADE: Phases = {HOOK: ("pre-upgrade", "helm.sh/hook-weight")}
BEFORE_INSTALLATION: Phases = {
    HOOK: ("pre-install", "helm.sh/hook-weight"),
    "argocd.argoproj.io/hook": ("PreSync", "argocd.argoproj.io/sync-wave"),
}


def early_hooks(objects: Sequence[Object], *, is_upgrade: bool = False) -> Iterator[Mistake]:
    """One mistake for each Job or Pod that runs before another of the `objects` that it needs is created."""
    phases = BEFORE_UPGRADE if is_upgrade else BEFORE_INSTALLATION
    occasion = "upgrade" if is_upgrade else "first installation"
    by_subject = {subject_of(obj): obj for obj in objects}
    for subject, hook in by_subject.items():
        rank = _rank(hook, phases)
        if rank is None or hook["kind"] not in ("Job", "Pod"):
            continue
        needed = (f"{kind} {hook['metadata']['namespace']}/{name}" for kind, name in dependencies(hook))
        late = [each for each in needed if each in by_subject and _is_later(by_subject[each], rank, phases)]
        if late:
            advice = f"Give the hook a separate {late[0].partition(' ')[0]} that is an earlier hook, or run it later."
            yield Mistake(
                FindingKind.NOT_STARTED,
                subject,
                f"{subject} blocks the {occasion}",
                f"It is a hook that has to finish before {late[0]} is created, but its Pod needs that object.",
                Fix(subject, "metadata.annotations", advice),
            )


def _rank(obj: Object, phases: Phases) -> int | None:
    """The position among the hooks of these phases; None for any other object."""
    annotations = obj["metadata"].get("annotations") or {}
    for name, (phase, weight) in phases.items():
        if phase in str(annotations.get(name)):
            text = str(annotations.get(weight, 0)).strip()
            return int(text) if text.removeprefix("-").isdecimal() else 0
    return None


def _is_later(obj: Object, rank: int, phases: Phases) -> bool:
    own = _rank(obj, phases)
    return own is None or own > rank


def dependencies(obj: Object) -> Iterator[tuple[str, str]]:
    """The kind and the name of each object without which the Pods of `obj` cannot start."""
    for spec in pod_specs(obj):
        yield from ((each.kind, each.name) for each in pod_references(spec) if each.is_required)
