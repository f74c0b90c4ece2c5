"""Helm's hooks: their phases, their order, and their regular copies.

An Argo CD `PreSync` hook counts as `pre-install` and `pre-upgrade`.
"""

import re
from collections.abc import Sequence
from contextlib import suppress

from kubesim.api.stored import Object
from kubesim.api.volume_match import annotations_of
from kubesim.importing.cluster.world import key_of
from kubesim.testing.applications.model.demands import MALFORMED

HOOK = "helm.sh/hook"
WEIGHT = "helm.sh/hook-weight"
DELETE_POLICY = "helm.sh/hook-delete-policy"
HOOK_SUCCEEDED = "hook-succeeded"
BEFORE_HOOK_CREATION = "before-hook-creation"
ARGO_HOOK = "argocd.argoproj.io/hook"
ARGO_WAVE = "argocd.argoproj.io/sync-wave"
INSTALL_PHASES = ("pre-install", "post-install")
UPGRADE_PHASES = ("pre-upgrade", "post-upgrade")
PRE_PHASES = ("pre-install", "pre-upgrade")
DATA_FIELDS = ("data", "stringData", "binaryData")


def annotation_of(obj: Object, name: str) -> str:
    """The value of an annotation; "" if the object does not have it."""
    return str(annotations_of(obj).get(name) or "")


def is_helm_hook(obj: Object) -> bool:
    """Whether Helm treats an object as a hook, so that it is not part of the release."""
    return bool(annotation_of(obj, HOOK))


def phases_of(obj: Object) -> tuple[str, ...]:
    """The phases in which a hook is created; () for a regular object."""
    if is_helm_hook(obj):
        return tuple(each.strip().lower() for each in annotation_of(obj, HOOK).split(","))
    return PRE_PHASES if "PreSync" in annotation_of(obj, ARGO_HOOK) else ()


def runs_in(obj: Object, phases: tuple[str, ...]) -> bool:
    """Whether an object is a hook in any of these phases."""
    return any(each in phases for each in phases_of(obj))


def is_replaced_by_upgrades(obj: Object) -> bool:
    """Whether a Helm hook stays in the cluster until the next upgrade deletes it and creates it again."""
    policy = annotation_of(obj, DELETE_POLICY) or BEFORE_HOOK_CREATION
    stays_until_next_run = BEFORE_HOOK_CREATION in policy and HOOK_SUCCEEDED not in policy
    return is_helm_hook(obj) and runs_in(obj, UPGRADE_PHASES) and stays_until_next_run


def runs_to_completion(obj: Object) -> bool:
    """Whether the next hook has to wait until this one has finished."""
    return obj["kind"] in ("Job", "Pod")


def hook_order(hook: Object) -> tuple[int, bool, str, bool]:
    """The sort key in a phase. Helm orders equal weights by name and then by kind; Argo CD applies a wave at once."""
    is_helm = is_helm_hook(hook)
    text = annotation_of(hook, WEIGHT if is_helm else ARGO_WAVE).strip()
    weight = int(text) if re.fullmatch(r"[-+]?[0-9]+", text) else 0
    blocks = runs_to_completion(hook)
    return weight, blocks and not is_helm, hook["metadata"]["name"] if is_helm else "", blocks


def without_hook_copies(objects: Sequence[Object]) -> list[Object]:
    """A regular object replaces the hook of the same name. It gets the hook's keys, which other hooks may use."""
    hooks = {key_of(obj): obj for obj in objects if is_helm_hook(obj)}
    regular = {key_of(obj) for obj in objects if not is_helm_hook(obj)}
    return [
        obj if is_helm_hook(obj) else with_keys_of(obj, hooks.get(key_of(obj), {}))
        for obj in objects
        if not (is_helm_hook(obj) and key_of(obj) in regular)
    ]


def with_keys_of(obj: Object, other: Object) -> Object:
    """A Secret or a ConfigMap that also has the keys of another one."""
    with suppress(*MALFORMED):
        return obj | {name: other[name] | (obj.get(name) or {}) for name in DATA_FIELDS if other.get(name)}
    return obj
