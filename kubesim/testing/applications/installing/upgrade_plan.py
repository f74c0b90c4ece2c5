"""Decides what an upgrade from one release to the next applies and deletes."""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

import msgspec

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.importing.cluster.world import pod_specs
from kubesim.testing.applications.installing.assumptions import Installation
from kubesim.testing.applications.installing.helm_hooks import (
    HOOK,
    UPGRADE_PHASES,
    is_helm_hook,
    is_replaced_by_upgrades,
    runs_in,
    runs_to_completion,
    with_keys_of,
)
from kubesim.testing.applications.installing.hook_order import dependencies, upgrade_mistakes
from kubesim.testing.applications.installing.images import images_of
from kubesim.testing.applications.installing.providers import is_provided_by
from kubesim.testing.applications.installing.secret_names import is_typo, names_outside_pods, required_secrets
from kubesim.testing.applications.installing.untested import may_cause_pods
from kubesim.testing.applications.model.demands import MALFORMED
from kubesim.testing.applications.model.findings import FindingKind, Fix, Mistake, subject_of
from kubesim.testing.applications.model.workloads import RESOURCES

# Annotation → a part of the value with which Helm, Argo CD or Flux delete an object before they create it again.
RECREATED = {
    HOOK: "",
    "argocd.argoproj.io/hook": "",
    "argocd.argoproj.io/sync-options": "Force=true",
}
# The same for an object that Flux deletes only if its update is rejected.
FORCED = {"kustomize.toolkit.fluxcd.io/force": "nabled"}
# The same for an object that they keep although the release no longer has it.
KEPT = {
    HOOK: "",
    "helm.sh/resource-policy": "keep",
    "argocd.argoproj.io/sync-options": "Prune=false",
    "kustomize.toolkit.fluxcd.io/prune": "isabled",
}
CLASS_FIELDS = {"PriorityClass": "priorityClassName", "RuntimeClass": "runtimeClassName"}
IMMUTABLE_FIELDS = ("selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates")  # Of workloads.


class UpgradePlan(msgspec.Struct, frozen=True):
    """The difference between two releases. Objects are named by their subject, such as `Service default/web`."""

    old: Mapping[str, Object]
    new: Mapping[str, Object]
    applied: tuple[str, ...]  # New, changed or recreated, in the order of installation.
    recreated: tuple[str, ...]  # Those of `applied` that are deleted first.
    deleted: tuple[str, ...]
    supplied: frozenset[str]  # Those that stand for the cluster.
    new_secrets: tuple[str, ...]  # The supplied Secrets that only the new release uses, and that nothing in it creates.
    operated: tuple[str, ...]  # The names of the new release's custom resources that may cause Pods.
    hook_mistakes: tuple[Mistake, ...]  # Those that follow from the order in which Helm creates and deletes objects.
    with_new_images: tuple[Object, ...]  # Also hooks that run only in an upgrade.

    @property
    def updated(self) -> list[str]:
        """The existing objects that are changed in place."""
        return [each for each in self.applied if each in self.old and each not in self.recreated]


def plan_upgrade(previous: Installation, release: Installation, custom: Sequence[Object]) -> UpgradePlan:
    """Compares two releases. `custom` are the custom resources of the new one.

    What kubesim supplies stands for the cluster, so it only gains the keys that the new Pods use. It does not replace
    an object that the upgrade deletes, unless a custom resource such as an ExternalSecret creates that object.
    """
    old = {subject_of(obj): obj for obj in previous.objects}
    new = {subject_of(obj): obj for obj in release.objects}
    supplied = {subject_of(obj) for obj in (*previous.supplied, *release.supplied)}
    own = [name for name in old if old[name] not in previous.supplied and not _is_kept(old[name])]
    defined = set(map(subject_of, release.manifests))  # Also as a hook that is left out.
    external = [name for name in own if name not in defined and new.get(name) in release.supplied]
    lost = [name for name in external if not is_provided_by(old[name], custom)]
    deleted = [name for name in own if name not in new or name in lost]
    extended = {name: with_keys_of(old[name], new[name]) for name in new if name in old and name in supplied}
    extended = {name: obj for name, obj in extended.items() if obj != old[name] and not obj.get("immutable")}
    new |= extended
    updatable = [name for name, obj in new.items() if not is_helm_hook(obj) or runs_in(obj, UPGRADE_PHASES)]
    changed = {name for name in updatable if new[name] != old.get(name) and name not in supplied} | extended.keys()
    applied = [name for name in new if name not in old or name in changed or _loses_its_pods(new[name])]
    recreated = [name for name in applied if name in old and _is_recreated(old[name], new[name], previous.objects)]
    created = names_outside_pods([obj for obj in release.objects if obj["kind"] == "Ingress"], custom)
    secrets = (obj for obj in release.supplied if obj["kind"] == "Secret" and obj["metadata"]["name"] not in created)
    new_secrets = tuple(name for name in map(subject_of, secrets) if name not in old)
    operated = tuple(str(obj["metadata"].get("name")) for obj in custom if may_cause_pods(obj))
    hook_mistakes = []
    with suppress(*MALFORMED):
        hook_mistakes = upgrade_mistakes(previous.manifests, release.manifests)
    gone = [name for name in deleted if name not in defined and not is_provided_by(old[name], custom)]
    for hook in release.manifests:
        if runs_in(hook, ("post-upgrade",)) and subject_of(hook) not in new:
            hook_mistakes += _deleted_dependency(hook, gone)
    return UpgradePlan(
        old=old,
        new=new,
        applied=tuple(applied),
        recreated=tuple(recreated),
        deleted=tuple(reversed(deleted)),
        supplied=frozenset(supplied),
        new_secrets=new_secrets,
        operated=operated,
        hook_mistakes=tuple(hook_mistakes),
        with_new_images=tuple(_with_new_images(previous.manifests, release.manifests)),
    )


def _with_new_images(old: Sequence[Object], new: Sequence[Object]) -> Iterator[Object]:
    before = {subject_of(obj): images_of(obj) for obj in old}
    return (obj for obj in new if set(images_of(obj)).difference(before.get(subject_of(obj), ())))


def missing_prerequisites(plan: UpgradePlan) -> Iterator[Mistake]:
    """The Pods that cannot start, because the upgrade deletes an object that they need, or creates it too late."""
    yield from plan.hook_mistakes
    for obj in plan.new.values():
        yield from _deleted_dependency(obj, plan.deleted)
    for subject, secret, previous in uses_of_new_secrets(plan):
        if previous:
            yield Mistake(
                FindingKind.NOT_STARTED,
                subject,
                f"New Pods of {subject} cannot start after the upgrade",
                f"They need {secret}, which neither release has. In the previous release, they used {previous}.",
                Fix(subject, "spec", f"Refer to {previous}. If your cluster has {secret}, pass it in another file."),
            )


def _deleted_dependency(obj: Object, deleted: Sequence[str]) -> Iterator[Mistake]:
    subject = subject_of(obj)
    classes = (f"{kind} {spec.get(name)}" for spec in pod_specs(obj) for kind, name in CLASS_FIELDS.items())
    if lost := [each for each in (*dependencies(obj), *classes) if each in deleted]:
        yield Mistake(
            FindingKind.NOT_STARTED,
            subject,
            f"New Pods of {subject} cannot start after the upgrade",
            f"They need {lost[0]}, which only the previous release has, so the upgrade deletes it.",
            Fix(subject, "spec", f"Keep {lost[0]} in the release, or refer to its replacement."),
        )


def uses_of_new_secrets(plan: UpgradePlan) -> Iterator[tuple[str, str, str]]:
    """An object, a new Secret that its Pods need, and the Secret whose name that misspells; "" if it is no typo."""
    for subject, obj in plan.new.items():
        names = required_secrets(obj)
        replaced = [each for each in required_secrets(plan.old.get(subject, obj)) if each not in names]
        prefix = f"Secret {obj['metadata'].get('namespace')}/"
        for name in (each for each in names if prefix + each in plan.new_secrets):
            similar = (prefix + each for each in replaced if is_typo(name, each))
            own = (each for each in similar if each in plan.new and each not in plan.supplied)
            yield subject, prefix + name, next(own, "")


def _loses_its_pods(obj: Object) -> bool:
    """Whether an upgrade deletes a running workload, even if it has not changed."""
    return obj["kind"] in RESOURCES and not runs_to_completion(obj) and is_replaced_by_upgrades(obj)


def _is_recreated(old: Object, new: Object, previous: Sequence[Object]) -> bool:
    if old["kind"] == "Job":
        has_expired = field(old, "spec.ttlSecondsAfterFinished") is not None
        if has_expired or any(_deletes(obj, old["metadata"]["name"]) for obj in previous if is_helm_hook(obj)):
            return True
    is_updatable = new["kind"] in ("Deployment", "StatefulSet", "DaemonSet") and all(
        field(old, f"spec.{name}") == field(new, f"spec.{name}") for name in IMMUTABLE_FIELDS
    )
    return _has_annotation(new, RECREATED) or (_has_annotation(new, FORCED) and not is_updatable)


def _deletes(hook: Object, name: str) -> bool:
    """Whether a hook's command seems to delete the object with this name."""
    containers = [each for spec in pod_specs(hook) for each in spec.get("containers") or ()]
    commands = (" ".join(map(str, [*(each.get("command") or ()), *(each.get("args") or ())])) for each in containers)
    lines = (line for each in commands for line in each.replace("\\\n", " ").splitlines())
    return any(name in re.split(r"[^\w.-]+", line.partition("delete")[2]) for line in lines)


def _is_kept(obj: Object) -> bool:
    return obj["kind"] == "Namespace" or _has_annotation(obj, KEPT)


def _has_annotation(obj: Object, parts: Mapping[str, str]) -> bool:
    annotations = obj["metadata"].get("annotations") or {}
    return any(name in annotations and part in str(annotations[name]) for name, part in parts.items())
