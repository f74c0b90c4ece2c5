"""A small kustomize for `-k` and `kubectl kustomize`: overlays, generators, patches, names, labels and images.

A kustomization collects objects and transforms them in a fixed order. When an object is renamed, references to it are
updated.

Upstream: sigs.k8s.io/kustomize. Left out, and rejected with an error: replacements, vars, plugins, Helm, URLs.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from pathlib import PurePath
from typing import Any

from kubesim.api import meta
from kubesim.api.go_yaml import KustomizeLoader, Loader
from kubesim.api.meta import merged, with_fields
from kubesim.api.regexp.limited import LimitedMatcher, quote_meta
from kubesim.api.regexp.searcher import TooComplexError
from kubesim.api.resources import BY_KIND
from kubesim.api.selectors import parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.wire import JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubesim.api.yaml_writer import to_yaml
from kubesim.kubectl.create_data import config_map_of, content_hash, entries, secret_of
from kubesim.kubectl.documents import contents, objects_in
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.patches import patched
from kubesim.kubectl.session import Session
from kubesim.kubectl.writing import annotations_of, omit_empty
from kubesim.system.files import with_slashes

FILES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
DEPRECATED = {
    "bases": "resources",
    "commonLabels": "labels",
    "patchesJson6902": "patches",
    "patchesStrategicMerge": "patches",
}
FIELDS = (
    "apiVersion", "kind", "metadata", "resources", "components", "namespace", "namePrefix", "nameSuffix", "labels",
    "commonAnnotations", "images", "replicas", "configMapGenerator", "secretGenerator", "generatorOptions", "patches",
    *DEPRECATED,
)  # fmt: skip
# Dependencies come first and webhooks last; "" marks the position of all other kinds.
ORDER = (
    "Namespace", "ResourceQuota", "StorageClass", "CustomResourceDefinition", "ServiceAccount", "Role", "ClusterRole",
    "RoleBinding", "ClusterRoleBinding", "ConfigMap", "Secret", "Endpoints", "Service", "LimitRange", "PriorityClass",
    "PersistentVolume", "PersistentVolumeClaim", "Deployment", "StatefulSet", "CronJob", "PodDisruptionBudget", "",
    "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration",
)  # fmt: skip
WORKLOADS = ("Deployment", "ReplicaSet", "DaemonSet", "StatefulSet")
TEMPLATES = {
    **dict.fromkeys((*WORKLOADS, "Job", "ReplicationController"), ("spec.template.metadata",)),
    "CronJob": ("spec.jobTemplate.metadata", "spec.jobTemplate.spec.template.metadata"),
}
SELECTORS = {
    **dict.fromkeys(WORKLOADS, "spec.selector.matchLabels"),
    **dict.fromkeys(("Service", "ReplicationController"), "spec.selector"),
}
# The kind that a field refers to, by the field's name or, for a `name` field, by the name of its parent.
NAMING = {
    "secretName": "Secret", "serviceAccountName": "ServiceAccount", "claimName": "PersistentVolumeClaim",
    "serviceName": "Service", "storageClassName": "StorageClass", "volumeName": "PersistentVolume",
    "priorityClassName": "PriorityClass",
}  # fmt: skip
AROUND_NAME = {
    **dict.fromkeys(("configMap", "configMapRef", "configMapKeyRef"), "ConfigMap"),
    **dict.fromkeys(("secret", "secretRef", "secretKeyRef", "imagePullSecrets"), "Secret"),
    "service": "Service",
}
WITH_KIND = ("roleRef", "subjects", "scaleTargetRef")
NEVER_RENAMED = ("Namespace", "CustomResourceDefinition", "APIService")
DEPTH_MAX = 50  # Symbolic links can form a cycle that the path names do not reveal.
KUSTOMIZATIONS_MAX = 200  # Per build. Bases that each use the next one twice grow exponentially without a cycle.


@dataclass
class Item:
    """An object being transformed, and its previous names."""

    object: Object
    needs_hash: bool = False
    former: list[str] = field(default_factory=list)

    @property
    def name(self) -> str:
        """The current name of the object."""
        return str(self.object["metadata"]["name"])

    @property
    def names(self) -> list[str]:
        """All names that it has had."""
        return [*self.former, self.name]

    def rename(self, name: str) -> None:
        """Renames the object."""
        self.former.append(self.name)
        self.object = with_fields(self.object, {"name": name}, "metadata")


async def kustomize(session: Session) -> None:
    """Builds a kustomization and prints its objects."""
    if len(session.command.arguments) > 1:
        raise KubectlError("specify one path to kustomization.yaml")
    session.objects += build(session, "".join(session.command.arguments) or ".")
    text = "---\n".join(map(to_yaml, session.objects))
    if path := session.command.flag("output"):
        session.write_file(path, text.encode())
    else:
        session.out(text)


def build(session: Session, folder: str) -> list[Object]:
    """The objects of a kustomization, in the order in which they can be applied."""
    items = _gather(session, posixpath.normpath(with_slashes(folder)), [], (), count(1))
    for item in (item for item in items if item.needs_hash):
        item.rename(f"{item.name}-{content_hash(item.object, '')}")
    _follow_names(items)

    def rank(obj: Object) -> tuple[int, str, str, str, str]:
        group = obj["apiVersion"].rpartition("/")[0]
        metadata = obj["metadata"]
        place = ORDER.index(obj["kind"] if obj["kind"] in ORDER else "")
        return place, group or "~", obj["kind"], metadata.get("namespace") or "~", metadata["name"]

    return sorted((item.object for item in items), key=rank)


def _gather(
    session: Session, folder: str, items: list[Item], above: tuple[str, ...], loaded: Iterator[int]
) -> list[Item]:
    """The objects that one kustomization produces. A component receives the `items` of its parent."""
    if folder in above or len(above) > DEPTH_MAX:
        raise KubectlError(f"cycle detected: '{folder}' is a resource of itself")
    if next(loaded) > KUSTOMIZATIONS_MAX:
        raise KubectlError(f"the built-in kustomize loads at most {KUSTOMIZATIONS_MAX} kustomizations in one build")
    path, plan = _read_plan(session, folder)
    try:
        for name in [*plan.get("resources", ()), *plan.get("bases", ())]:
            inner = posixpath.normpath(posixpath.join(folder, name))
            if session.terminal.list_folder(inner) is None:
                for content in contents(*_read_text(session, folder, name), KustomizeLoader):
                    items += [Item(obj) for obj in objects_in(content, inner)]
            else:
                items += _gather(session, inner, [], (*above, folder), loaded)
        _check_unique(items)
        for kind, key in (("ConfigMap", "configMapGenerator"), ("Secret", "secretGenerator")):
            for entry in plan.get(key, ()):
                _generate(session, folder, kind, merged({"options": plan.get("generatorOptions", {})}, entry), items)
        for name in plan.get("components", ()):
            items = _gather(session, posixpath.normpath(posixpath.join(folder, name)), items, (*above, folder), loaded)
        for patch, target in _patches(session, folder, plan):
            items = _patch(items, patch, target)
        for item in items:
            _transform(plan, item)
    except (AttributeError, KeyError, TypeError, ValueError, TooComplexError) as error:
        why = (
            f"the field {error} is missing"
            if isinstance(error, KeyError)
            else f"a field has an invalid value ({error})"
        )
        raise KubectlError(f"invalid Kustomization: in {path} or a file that it names, {why}") from None
    _follow_names(items)
    return items


def _read_plan(session: Session, folder: str) -> tuple[str, Object]:
    names = session.terminal.list_folder(folder)
    where = posixpath.normpath(session.terminal.absolute(folder))
    if names is None:
        raise KubectlError(f"must build at directory: not a valid directory: {where}")
    name = next((name for name in FILES if name in names), "")
    if not name:
        raise KubectlError(f"unable to find one of '{FILES[0]}', '{FILES[1]}' or '{FILES[2]}' in directory '{where}'")
    plan = next(contents(*_read_text(session, folder, name)), None)
    if not isinstance(plan, dict):
        raise KubectlError(f"{name} is empty")
    for key in sorted(plan):
        if key not in FIELDS:
            raise KubectlError(f'{folder}/{name}: the built-in kustomize does not support the field "{key}"')
        if key in DEPRECATED:
            session.warn(
                f"'{key}' is deprecated. Please use '{DEPRECATED[key]}' instead. "
                "Run 'kustomize edit fix' to update your Kustomization automatically.",
                prefix="# Warning: ",
            )
    return f"{folder}/{name}", omit_empty(**plan)


def _read_text(session: Session, folder: str, name: str) -> tuple[str, str]:
    """The text of a file, and its path."""
    path = posixpath.join(folder, _below(folder, name))
    return session.read_file(path, "accumulating resources: ").decode("utf-8-sig", "replace"), path


def _below(folder: str, name: str) -> str:
    """A kustomization may refer to other kustomizations anywhere, but only to files in its own directory."""
    if "://" in name or name.startswith("github.com/"):
        raise KubectlError(f"the built-in kustomize does not support URLs; download {name} and use the local directory")
    path = with_slashes(name.rpartition("=")[2])
    if PurePath(path).drive or posixpath.normpath(path).partition("/")[0] in ("", ".."):
        raise KubectlError(f"security; file '{name}' is not in or below '{folder}'")
    return name


def _check_unique(items: list[Item]) -> None:
    seen = set()
    for item in items:
        obj = item.object
        key = f"{obj['kind']}.{obj['apiVersion']}/{item.name}.{obj['metadata'].get('namespace', '[noNs]')}"
        if key in seen:
            raise KubectlError(f"may not add resource with an already registered id: {key}")
        seen.add(key)


def _generate(session: Session, folder: str, kind: str, entry: Object, items: list[Item]) -> None:
    name = entry["name"]
    options = entry["options"]
    behavior = entry.get("behavior", "create")
    files, env_files = ([_below(folder, path) for path in entry.get(key, ())] for key in ("files", "envs"))
    literals = [re.sub(r"""(?s)^([^=]*=)(["'])(.*)\2$""", r"\1\3", text) for text in entry.get("literals", ())]
    data = entries(session, files, literals, env_files, folder)
    obj = config_map_of(name, data) if kind == "ConfigMap" else secret_of(name, data, entry.get("type", "Opaque"))
    metadata = omit_empty(
        namespace=entry.get("namespace"), labels=options.get("labels"), annotations=options.get("annotations")
    )
    obj = with_fields(obj, metadata, "metadata") | omit_empty(immutable=options.get("immutable"))
    base = next((item for item in items if item.object["kind"] == kind and name in item.names), None)
    if (base is None) != (behavior == "create"):
        why = "exists; behavior must be merge or replace" if base else "does not exist; cannot merge or replace"
        raise KubectlError(f"merging from generator: {kind} {name} {why}")
    if base is None:
        items.append(Item(obj, needs_hash=not options.get("disableNameSuffixHash")))
        return
    kept = base.object if behavior == "merge" else {"metadata": base.object["metadata"]}
    base.object = merged(kept, with_fields(obj, {"name": base.name}, "metadata"))
    base.needs_hash &= not options.get("disableNameSuffixHash")


def _patches(session: Session, folder: str, plan: Object) -> Iterator[tuple[Any, Object | None]]:
    old = [{"patch" if "\n" in text else "path": text} for text in plan.get("patchesStrategicMerge", ())]
    for entry in [*old, *plan.get("patches", ()), *plan.get("patchesJson6902", ())]:
        text, source = _read_text(session, folder, entry["path"]) if "path" in entry else (entry["patch"], "a patch")
        is_json_patch = isinstance(next(contents(text, source), None), list)
        for patch in contents(text, source, Loader if is_json_patch else KustomizeLoader):
            yield patch, entry.get("target")


def _patch(items: list[Item], patch: Any, target: Object | None) -> list[Item]:
    """Applies a patch. Without a target, it applies to the object with the patch's kind and name."""
    if target is None and isinstance(patch, list):
        raise KubectlError("must specify a target for JSON patch")
    wanted = target if target is not None else {"kind": patch["kind"], "name": quote_meta(patch["metadata"]["name"])}
    matcher = LimitedMatcher()
    chosen = [item for item in items if _matches_target(item, wanted, matcher)]
    if not chosen and target is None:
        raise KubectlError(f"no resource matches strategic merge patch {patch['kind']}/{patch['metadata']['name']}")
    if isinstance(patch, dict) and patch.get("$patch") == "delete":
        return [item for item in items if item not in chosen]
    for item in chosen:
        obj = item.object
        if isinstance(patch, list):
            item.former.append(item.name)
            item.object = patched(obj, patch, JSON_PATCH)
        else:
            body = merged(patch, {"apiVersion": None, "kind": None, "metadata": {"name": None, "namespace": None}})
            is_known = (obj["apiVersion"], obj["kind"]) in BY_KIND
            item.object = patched(obj, body, STRATEGIC_MERGE_PATCH if is_known else MERGE_PATCH)
    return items


def _matches_target(item: Item, target: Object, matcher: LimitedMatcher) -> bool:
    obj = item.object
    group, _, version = obj["apiVersion"].rpartition("/")
    namespace = obj["metadata"].get("namespace", "default")
    texts = {
        "group": [group],
        "version": [version],
        "kind": [obj["kind"]],
        "name": item.names,
        "namespace": [namespace],
    }
    patterns = {key: f"^(?:{target[key]})$" for key in texts if target.get(key)}
    return (
        all(any(matcher.contains(pattern, text) for text in texts[key]) for key, pattern in patterns.items())
        and parse_label_selector(target.get("labelSelector", "")).matches(obj["metadata"].get("labels"))
        and parse_label_selector(target.get("annotationSelector", "")).matches(annotations_of(obj))
    )


def _transform(plan: Object, item: Item) -> None:
    kind = item.object["kind"]
    if kind == "Namespace" and "namespace" in plan:
        item.rename(plan["namespace"])
    elif kind not in NEVER_RENAMED:
        item.rename(plan.get("namePrefix", "") + item.name + plan.get("nameSuffix", ""))
    obj = item.object
    row = BY_KIND.get((item.object["apiVersion"], kind))
    if "namespace" in plan and (row is None or row.namespaced):
        obj = with_fields(obj, {"namespace": plan["namespace"]}, "metadata")
    for entry in [*plan.get("labels", ()), {"pairs": plan.get("commonLabels"), "includeSelectors": True}]:
        obj = _labeled(obj, entry) if entry.get("pairs") else obj
    for path in ("metadata", *TEMPLATES.get(kind, ())) if "commonAnnotations" in plan else ():
        obj = with_fields(obj, plan["commonAnnotations"], *path.split("."), "annotations")
    for entry in plan.get("replicas", ()):
        if entry["name"] in item.names and row is not None and "scale" in row.subresources:
            obj = with_fields(obj, {"replicas": entry["count"]}, "spec")
    for entry in plan.get("images", ()):
        obj = _walk(obj, partial(_with_image, entry))
    item.object = obj


def _labeled(obj: Object, entry: Object) -> Object:
    labels = entry["pairs"]
    kind = obj["kind"]
    selects = entry.get("includeSelectors")
    in_templates = selects or entry.get("includeTemplates")
    for path in ("metadata", *(TEMPLATES.get(kind, ()) if in_templates else ())):
        obj = with_fields(obj, labels, *path.split("."), "labels")
    if selects and kind in SELECTORS:
        obj = with_fields(obj, labels, *SELECTORS[kind].split("."))

    def change(key: str, value: Object) -> Object:
        if selects and key in ("selector", "podSelector", "labelSelector") and "matchLabels" in value:
            return with_fields(value, labels, "matchLabels")
        return (
            with_fields(value, labels, "metadata", "labels")
            if in_templates and key == "volumeClaimTemplates"
            else value
        )

    return _walk(obj, change) if kind in (*TEMPLATES, "PodDisruptionBudget", "NetworkPolicy") else obj


def _with_image(entry: Object, key: str, value: Object) -> Object:
    found = re.fullmatch(rf"{re.escape(entry['name'])}([:@][^/]*)?", str(value.get("image")))
    if key not in ("containers", "initContainers") or found is None:
        return value
    version = "".join(sign + entry[name] for sign, name in ((":", "newTag"), ("@", "digest")) if name in entry)
    return {**value, "image": (entry.get("newName") or entry["name"]) + (version or found[1] or "")}


def _follow_names(items: list[Item]) -> None:
    """Updates each reference to the current name of its object, preferring one in the same namespace."""
    for item in (item for item in items if (item.object["apiVersion"], item.object["kind"]) in BY_KIND):
        home = item.object["metadata"].get("namespace")
        others = sorted(items, key=lambda other: other.object["metadata"].get("namespace") != home)
        item.object = _walk(item.object, partial(_with_present_names, others))


def _with_present_names(items: list[Item], key: str, value: Object) -> Object:
    kinds = {} if key in ("data", "stringData", "labels", "annotations") else NAMING
    for name, kind in (
        kinds | {"name": value.get("kind", "") if key in WITH_KIND else AROUND_NAME.get(key, "")}
    ).items():
        if name not in value:
            continue
        alike = [item for item in items if item.object["kind"] == kind and value[name] in item.names]
        if meant := min(alike, key=lambda item: item.name != value[name], default=None):
            home = key == "subjects" and meta.field(meant.object, "metadata.namespace")
            value = {**value, name: meant.name, **omit_empty(namespace=home)}
    return value


def _walk(obj: Object, change: Callable[[str, Object], Object], key: str = "") -> Object:
    """Calls `change` to replace every map in an object, with the name of the field that holds the map or its list."""

    def below(name: str, value: Any) -> Any:
        if isinstance(value, list):
            return [below(name, each) for each in value]
        return _walk(value, change, name) if isinstance(value, dict) else value

    return change(key, {name: below(name, value) for name, value in obj.items()})
