"""Finds hooks that run before an object that they need exists, and hooks that Helm deletes while Pods need them.

The search installs all objects at once, so this is read from the manifests.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from kubesim.api.stored import Object
from kubesim.api.volume_match import annotations_of
from kubesim.availability.findings import FindingKind, Fix, Mistake, subject_of
from kubesim.availability.jobs import HELM_DELETE_POLICY, HOOK_SUCCEEDED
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
        own = (each for each in dependencies(hook) if each in by_subject)
        if late := [each for each in own if _is_later(by_subject[each], rank, phases)]:
            yield Mistake(
                FindingKind.NOT_STARTED,
                subject,
                f"{subject} blocks the {occasion}",
                f"Its Pod needs {format_list(late)}, which will be created only after this hook has finished.",
                Fix(subject, "metadata.annotations", _advice(hook, phases)),
            )


def early_key_uses(old: Mapping[str, Object], new: Mapping[str, Object]) -> Iterator[Mistake]:
    """One mistake for each `pre-upgrade` hook that needs a key which the upgrade adds to a Secret or a ConfigMap."""
    for subject, hook in new.items():
        if _rank(hook, BEFORE_UPGRADE) is None or hook["kind"] not in ("Job", "Pod"):
            continue
        late = [
            f"the key {key} of {name}"
            for name, keys in dependencies(hook).items()
            if name in old and name in new and _rank(new[name], BEFORE_UPGRADE) is None
            for key in keys
            if _has_key(new[name], key) and not _has_key(old[name], key)
        ]
        if late:
            yield Mistake(
                FindingKind.NOT_STARTED,
                subject,
                f"{subject} blocks the upgrade",
                f"Its Pod needs {format_list(late)}, which will be added only after this hook has finished.",
                Fix(subject, "metadata.annotations", _advice(hook, BEFORE_UPGRADE)),
            )


def _has_key(obj: Object, key: str) -> bool:
    return any(key in (obj.get(name) or ()) for name in ("data", "stringData", "binaryData"))


def deleted_hooks(objects: Sequence[Object]) -> Iterator[Mistake]:
    """One mistake for each workload that needs a hook which Helm deletes when the hooks have succeeded."""
    hooks = only_hooks(objects)
    deleted = [subject_of(obj) for obj in objects if HOOK_SUCCEEDED in annotation_of(obj, HELM_DELETE_POLICY)]
    for obj in (each for each in objects if not annotation_of(each, HOOK)):
        if lost := [each for each in dependencies(obj) if each in hooks and each in deleted]:
            yield Mistake(
                FindingKind.NOT_STARTED,
                subject_of(obj),
                f"Pods of {subject_of(obj)} cannot start",
                f"They need {lost[0]}, a hook that Helm deletes as soon as the hooks have succeeded.",
                Fix(lost[0], "metadata.annotations", f"Remove {HOOK_SUCCEEDED} from {HELM_DELETE_POLICY}."),
            )


def only_hooks(objects: Sequence[Object]) -> frozenset[str]:
    """The subjects of the Helm hooks, except those for which the release also has a regular object."""
    regular = {subject_of(obj) for obj in objects if not annotation_of(obj, HOOK)}
    return frozenset(map(subject_of, objects)) - regular


def annotation_of(obj: Object, name: str) -> str:
    """The value of an annotation; "" if the object does not have it."""
    return str(annotations_of(obj).get(name) or "")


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


def dependencies(obj: Object) -> dict[str, list[str]]:
    """The subject of each object without which the Pods of `obj` cannot start, with the keys that they name."""
    needed: dict[str, list[str]] = {}
    for spec in pod_specs(obj):
        for reference in (each for each in pod_references(spec) if each.is_required):
            keys = needed.setdefault(f"{reference.kind} {obj['metadata']['namespace']}/{reference.name}", [])
            keys += [key for key in reference.keys if key not in keys]
    return needed
