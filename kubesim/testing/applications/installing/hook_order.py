"""Follows the order in which Helm creates and deletes a release's objects, and finds the Pods that lack one of them.

The search applies all objects at once, so this is read from the manifests. An object that the release does not define
is assumed to exist. Helm is assumed to run without `--wait`, so a workload may need a `post-install` hook.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.pod_references import pod_references
from kubesim.api.stored import Object
from kubesim.importing.cluster.world import pod_specs
from kubesim.phrases import join_names
from kubesim.testing.applications.installing.helm_hooks import (
    ARGO_HOOK,
    ARGO_WAVE,
    DATA_FIELDS,
    DELETE_POLICY,
    HOOK,
    HOOK_SUCCEEDED,
    INSTALL_PHASES,
    PRE_PHASES,
    UPGRADE_PHASES,
    WEIGHT,
    annotation_of,
    hook_order,
    is_helm_hook,
    phases_of,
    runs_in,
    runs_to_completion,
    with_keys_of,
)
from kubesim.testing.applications.model.findings import FindingKind, Fix, Mistake, subject_of

ANNOTATIONS = "metadata.annotations"
SECRET_OWNERS = ("ExternalSecret", "SealedSecret")


class Lack(NamedTuple):
    """An object, or one of its keys, that a Pod needs."""

    subject: str
    key: str = ""

    def __str__(self) -> str:
        return f"the key {self.key} of {self.subject}" if self.key else self.subject


def installation_mistakes(objects: Sequence[Object]) -> list[Mistake]:
    """The hooks and workloads whose Pods cannot start in `helm install`."""
    return list(_Operation(objects, INSTALL_PHASES, {}).run())


def upgrade_mistakes(old: Sequence[Object], new: Sequence[Object]) -> list[Mistake]:
    """The same for `helm upgrade` after `old` was installed, and the objects that Helm refuses to take over."""
    defined = set(map(_defined_subject, old))
    external: dict[str, Object] = {name: {} for obj in old for name in dependencies(obj) if name not in defined}
    installation = _Operation(old, INSTALL_PHASES, external)
    list(installation.run())  # Only the objects that it leaves are of interest.
    upgrade = _Operation(new, UPGRADE_PHASES, installation.live, installation.regular)
    return [*upgrade.ownership_conflicts(), *upgrade.run()]


class _Operation:
    """One installation or upgrade. `previous` are the regular objects of the release that it replaces."""

    def __init__(
        self,
        objects: Sequence[Object],
        phases: tuple[str, str],
        live: Mapping[str, Object],
        previous: Mapping[str, Object] | None = None,
    ) -> None:
        self.live = dict(live)  # The objects that exist now, by subject.
        self.regular = {_defined_subject(obj): obj for obj in objects if not phases_of(obj)}
        self._objects = objects
        self._phases = phases
        self._occasion = "the upgrade" if phases is UPGRADE_PHASES else "the first installation"
        self._previous = previous or {}
        self._definitions: dict[str, list[Object]] = {}
        for obj in objects:
            self._definitions.setdefault(_defined_subject(obj), []).append(obj)

    def run(self) -> Iterator[Mistake]:
        """Goes through the operation, and continues after a hook that would block it."""
        before, after = self._phases
        yield from self._run_hooks(before)
        for subject, obj in self.regular.items():  # Helm patches a hook of the same name, so its keys can remain.
            existing = self.live.get(subject)
            self.live[subject] = with_keys_of(obj, existing) if existing and phases_of(existing) else obj
        for subject in self._previous.keys() - self.regular.keys():
            if subject in self.live and not _is_kept(self.live[subject]):
                del self.live[subject]
        yield from self._run_hooks(after)
        for obj in self.regular.values():
            if lacks := self._lacks(obj):
                yield self._for_workload(subject_of(obj), lacks)

    def ownership_conflicts(self) -> Iterator[Mistake]:
        """The regular objects that already exist, because the previous release created them as hooks."""
        for subject, obj in self.regular.items():
            hook = self.live.get(subject)
            if not hook or subject in self._previous or subject_of(hook) != subject_of(obj) or not is_helm_hook(hook):
                continue
            has_expired = field(hook, "spec.ttlSecondsAfterFinished") is not None
            if not has_expired and not annotation_of(hook, "meta.helm.sh/release-name"):
                yield Mistake(
                    FindingKind.UPGRADE_REJECTED,
                    subject_of(obj),
                    f"The upgrade of {subject_of(obj)} is rejected",
                    "The previous release created it as a hook. Helm does not own a hook, so it refuses to import it "
                    "into the release: invalid ownership metadata.",
                    Fix(subject_of(obj), "metadata.name", "Rename it, or run `helm upgrade --take-ownership` once."),
                )

    def _run_hooks(self, phase: str) -> Iterator[Mistake]:
        hooks = sorted((obj for obj in self._objects if phase in phases_of(obj)), key=hook_order)
        for hook in hooks:
            self.live[_defined_subject(hook)] = hook
            if runs_to_completion(hook) and (lacks := self._lacks(hook)):
                yield self._for_hook(hook, phase, lacks)
        for hook in filter(_is_temporary, hooks):
            self.live.pop(_defined_subject(hook), None)

    def _lacks(self, obj: Object) -> list[Lack]:
        """What the Pods of an object need from the release, and would not find now."""
        is_simulated = not phases_of(obj) or runs_in(obj, INSTALL_PHASES)  # Then the search finds a wrong key.
        lacks = []
        for subject, keys in dependencies(obj).items():
            if subject not in self._definitions:
                continue
            if subject not in self.live:
                lacks.append(Lack(subject))
            elif present := _keys_of(self.live[subject]):  # An empty object is filled by a program.
                absent = (Lack(subject, key) for key in keys if key not in present)
                reports_wrong_keys = not is_simulated and all(map(_keys_of, self._definitions[subject]))
                lacks += [each for each in absent if reports_wrong_keys or self._sources(each)]
        return lacks

    def _sources(self, lack: Lack) -> list[Object]:
        """The manifests that provide what is lacking."""
        return [obj for obj in self._definitions[lack.subject] if not lack.key or lack.key in _keys_of(obj)]

    def _for_hook(self, hook: Object, phase: str, lacks: Sequence[Lack]) -> Mistake:
        """Describes the first reason for which a hook lacks something, with all that it lacks for that reason."""
        subject = subject_of(hook)
        sources = {each: self._sources(each) for each in lacks}
        weight = WEIGHT if is_helm_hook(hook) else ARGO_WAVE
        if found := [each for each in lacks if not sources[each]]:
            reason = "which the release does not define"
            fix = Fix(subject, "spec", "Correct the name of the key, or add the key.")
        elif found := [each for each in lacks if any(phase in phases_of(obj) for obj in sources[each])]:
            reason = "which will be created only after this hook has finished"
            advice = f"Give it a higher {weight} than the hooks that it needs."
            advice += " Helm runs hooks of equal weight in the order of their names." * is_helm_hook(hook)
            fix = Fix(subject, ANNOTATIONS, advice)
        elif found := [each for each in lacks if phase in PRE_PHASES and not all(map(phases_of, sources[each]))]:
            reason = f"which will be {'added' if found[0].key else 'created'} only after this hook has finished"
            fix = Fix(subject, ANNOTATIONS, _advice_for_regular_objects(hook, phase, weight))
        else:
            found = list(lacks)
            reason = f"which only hooks of other phases create, and which will not exist during {phase}"
            first, *others = dict.fromkeys(each.subject for each in found)
            advice = f"Add {phase} to {HOOK}, also in {join_names(others)}." if others else f"Add {phase} to {HOOK}."
            if any(hook_order(obj) > hook_order(hook) for each in found for obj in sources[each]):
                advice += f" Use a lower {weight} than that of {subject}."
            fix = Fix(first, ANNOTATIONS, advice)
        cause = f"Its Pod needs {join_names(list(map(str, found)))}, {reason}."
        return Mistake(FindingKind.NOT_STARTED, subject, f"{subject} blocks {self._occasion}", cause, fix)

    def _for_workload(self, subject: str, lacks: Sequence[Lack]) -> Mistake:
        """Describes the first reason for which a workload lacks something after the operation."""
        first, *others = lacks
        reason, advice = self._explain(first)
        cause = f"They need {first}{reason}"
        if similar := [str(each) for each in others if self._explain(each) == (reason, advice)]:
            cause += f" The same applies to {join_names(similar)}."
        summary = f"Pods of {subject} cannot start"
        if self._phases is UPGRADE_PHASES:
            summary = f"New {summary} after the upgrade"
        return Mistake(FindingKind.NOT_STARTED, subject, summary, cause, Fix(first.subject, ANNOTATIONS, advice))

    def _explain(self, lack: Lack) -> tuple[str, str]:
        """Why a hook does not provide what a workload needs, as the end of a sentence, and the advice."""
        before, _ = self._phases
        definitions = self._definitions[lack.subject]
        if lack.subject in self._previous and lack.subject not in self.regular and not lack.key:
            reason = ". It has become a hook, so Helm deletes it as an object of the previous release."
            return reason, "Keep it a regular object, and give the hook copy another name."
        if lack.subject in self.regular and lack.key:
            reason = ". A hook and a regular object have that name, and the one that remains lacks the key."
            return reason, "Add the key to both, or give the hook copy another name."
        if any(_is_temporary(obj) for obj in definitions if runs_in(obj, self._phases)):
            reason = ", a hook that Helm deletes as soon as the hooks have succeeded."
            return reason, f"Remove {HOOK_SUCCEEDED} from {DELETE_POLICY}."
        phases = annotation_of(self._sources(lack)[0], HOOK)
        reason = f", which does not exist yet. It comes from a {phases} hook, which does not run in {self._occasion}."
        return reason, f"Add {before} to {HOOK}."


def _advice_for_regular_objects(hook: Object, phase: str, weight: str) -> str:
    if is_helm_hook(hook):
        move = f"In {HOOK}, replace {phase} with {phase.replace('pre-', 'post-')}"
        phases = ",".join(each for each in PRE_PHASES if each in phases_of(hook))
    else:
        move = f"In {ARGO_HOOK}, replace PreSync with Sync or PostSync"
        phases = "PreSync"
    return (
        f"{move}. If it has to run first, give it separate copies of these objects that are {phases} hooks with a "
        f"lower {weight}."
    )


def _defined_subject(obj: Object) -> str:
    """The subject of an object. An ExternalSecret or a SealedSecret stands for the Secret that it owns."""
    if obj["kind"] not in SECRET_OWNERS or field(obj, "spec.target.creationPolicy") not in (None, "Owner"):
        return subject_of(obj)
    return f"Secret {obj['metadata']['namespace']}/{field(obj, 'spec.target.name') or obj['metadata']['name']}"


def _is_temporary(hook: Object) -> bool:
    return HOOK_SUCCEEDED in annotation_of(hook, DELETE_POLICY)


def _is_kept(obj: Object) -> bool:
    return annotation_of(obj, "helm.sh/resource-policy") == "keep" or bool(annotation_of(obj, ARGO_HOOK))


def _keys_of(obj: Object) -> list[str]:
    """The keys of a Secret or a ConfigMap."""
    return [key for name in DATA_FIELDS for key in obj.get(name) or ()]


def dependencies(obj: Object) -> dict[str, list[str]]:
    """The subject of each object without which the Pods of `obj` cannot start, with the keys that they name."""
    needed: dict[str, list[str]] = {}
    for spec in pod_specs(obj):
        for reference in (each for each in pod_references(spec) if each.is_required):
            keys = needed.setdefault(f"{reference.kind} {obj['metadata']['namespace']}/{reference.name}", [])
            keys += [key for key in reference.keys if key not in keys]
    return needed
