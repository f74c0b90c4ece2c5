"""Finds hooks that run before an object that they need is created.

The search installs all objects at once, so this is read from the manifests.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from kubesim.api.stored import Object
from kubesim.availability.findings import FindingKind, Fix, Mistake, subject_of
from kubesim.availability.selection import HOOK
from kubesim.history.decision_text import format_list
from kubesim.interop.importing.references import pod_references
from kubesim.interop.importing.world import pod_specs

Phases = Mapping[str, tuple[str, str]]
# The annotation of Helm and of Argo CD → the phase before the release's objects, and the annotation that orders it.
BEFORE_UPGRADE: Phases = {HOOK: ("pre-upgrade", "helm.sh/hook-weight")}
BEFORE_INSTALLATION: Phases = {
    HOOK: ("pre-install", "helm.sh/hook-weight"),
    "argocd.argoproj.io/hook": ("PreSync", "argocd.argoproj.io/sync-wave"),
}
LATER = {"pre-install": "post-install", "pre-upgrade": "post-upgrade", "PreSync": "Sync or PostSync"}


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
        own = (each for each in dict.fromkeys(needed) if each in by_subject)
        if late := [each for each in own if _is_later(by_subject[each], rank, phases)]:
            yield Mistake(
                FindingKind.NOT_STARTED,
                subject,
                f"{subject} blocks the {occasion}",
                f"Its Pod needs {format_list(late)}, which will be created only after this hook has finished.",
                Fix(subject, "metadata.annotations", _advice(hook, phases)),
            )


def _advice(hook: Object, phases: Phases) -> str:
    annotations = hook["metadata"]["annotations"]
    name, (phase, weight) = next(each for each in phases.items() if each[1][0] in str(annotations.get(each[0])))
    return (
        f"In {name}, replace {phase} with {LATER[phase]}. If it has to run first, give it separate copies of these "
        f"objects that are {phase} hooks with a lower {weight}."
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
