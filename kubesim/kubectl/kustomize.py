"""A small kustomize for `-k` and `kubectl kustomize`: overlays, generators, patches, names, labels and images.

A kustomization collects objects and transforms them in a fixed order. When an object is renamed, references to it are
updated.

Upstream: sigs.k8s.io/kustomize. Left out, and rejected with an error: replacements, vars, plugins, Helm, URLs.
References and selectors are found by the name of their field, not by their path.
References in annotations and in a CRD's conversion webhook are not updated. The order of objects and ports can differ.
"""

import posixpath
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from pathlib import PurePath
from typing import Any

from kubesim.api import meta
from kubesim.api.files import encoding_of
from kubesim.api.go_yaml import KustomizeLoader, Loader
from kubesim.api.meta import merged, with_fields
from kubesim.api.regexp.limited import LimitedMatcher, quote_meta
from kubesim.api.regexp.searcher import TooComplexError
from kubesim.api.resources import BY_KIND
from kubesim.api.schema import Node, Schema
from kubesim.api.selectors import parse_label_selector
from kubesim.api.stored import Object
from kubesim.api.wire import JSON_PATCH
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
GENERATOR_FIELDS = ("name", "namespace", "behavior", "literals", "files", "envs", "env", "options")
ENTRY_FIELDS = {
    "configMapGenerator": GENERATOR_FIELDS,
    "secretGenerator": (*GENERATOR_FIELDS, "type"),
    "images": ("name", "newName", "newTag", "digest"),
    "labels": ("pairs", "includeSelectors", "includeTemplates"),
    "patches": ("path", "patch", "target", "options"),
    "target": ("group", "version", "kind", "name", "namespace", "labelSelector", "annotationSelector"),
    "generatorOptions": ("labels", "annotations", "disableNameSuffixHash", "immutable"),
}
# The keys below these fields are field names too. Below any other, such as `commonLabels`, they are the user's.
NESTED_FIELDS = ENTRY_FIELDS | {
    "patchesJson6902": ENTRY_FIELDS["patches"],
    "replicas": ("name", "count"),
    "options": (*ENTRY_FIELDS["generatorOptions"], "allowNameChange", "allowKindChange"),
}
LOCAL_CONFIG = "config.kubernetes.io/local-config"
# Dependencies come first and webhooks last; "" marks the position of all other kinds.
ORDER = (
    "Namespace", "ResourceQuota", "StorageClass", "CustomResourceDefinition", "ServiceAccount", "Role", "ClusterRole",
    "RoleBinding", "ClusterRoleBinding", "ConfigMap", "Secret", "Endpoints", "Service", "LimitRange", "PriorityClass",
    "PersistentVolume", "PersistentVolumeClaim", "Deployment", "StatefulSet", "CronJob", "PodDisruptionBudget", "",
    "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration",
)  # fmt: skip
WORKLOADS = ("Deployment", "ReplicaSet", "DaemonSet", "StatefulSet")
SCALABLE = ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController")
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
    "priorityClassName": "PriorityClass", "policyName": "ValidatingAdmissionPolicy",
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
    """An object being transformed, and its previous names and namespaces."""

    object: Object
    needs_hash: bool = False
    former: list[str] = field(default_factory=list)
    former_namespaces: list[str] = field(default_factory=list)
    affixes: str = ""  # Its name prefixes and suffixes, which distinguish overlays of the same base.

    @property
    def name(self) -> str:
        """The current name of the object."""
        return str(self.object["metadata"]["name"])

    @property
    def names(self) -> list[str]:
        """All names that it has had."""
        return [*self.former, self.name]

    @property
    def namespace(self) -> str:
        """The current namespace of the object."""
        return str(self.object["metadata"].get("namespace") or "default")

    @property
    def is_namespaced(self) -> bool:
        """Whether its kind is namespaced, which is assumed for custom kinds."""
        row = BY_KIND.get((self.object["apiVersion"], self.object["kind"]))
        return row is None or row.namespaced

    def has_been_in(self, namespace: str | None) -> bool:
        """Whether this is its current or a previous namespace. Any namespace matches a cluster-scoped object."""
        return not self.is_namespaced or (namespace or "default") in (*self.former_namespaces, self.namespace)

    def rename(self, name: str) -> None:
        """Renames the object."""
        self.former.append(self.name)
        self.object = with_fields(self.object, {"name": name}, "metadata")


async def kustomize(session: Session) -> None:
    """Builds a kustomization and prints its objects."""
    if len(session.command.arguments) > 1:
        raise KubectlError("specify one path to kustomization.yaml")
    session.objects += build(session, "".join(session.command.arguments) or ".")
    text = "---\n".join(to_yaml(session.printable(obj)) for obj in session.objects)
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

    objects = [item.object for item in items if annotations_of(item.object).get(LOCAL_CONFIG, "false") == "false"]
    return sorted(objects, key=rank)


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
        _check_entries(path, plan)
        for name in [*plan.get("resources", ()), *plan.get("bases", ())]:
            inner = posixpath.normpath(posixpath.join(folder, name))
            if session.terminal.list_folder(inner) is None:
                for content in contents(*_read_text(session, folder, name), KustomizeLoader):
                    items += [Item(obj) for obj in objects_in(_with_string_annotations(content), inner)]
            else:
                items += _gather(session, inner, [], (*above, folder), loaded)
        if error := _duplicate_error(items):
            raise error
        for kind, key in (("ConfigMap", "configMapGenerator"), ("Secret", "secretGenerator")):
            for entry in plan.get(key, ()):
                options = merged(plan.get("generatorOptions"), omit_empty(**entry.get("options") or {}))
                _generate(session, folder, kind, omit_empty(**entry) | {"options": options}, items)
        for name in plan.get("components", ()):
            items = _gather(session, posixpath.normpath(posixpath.join(folder, name)), items, (*above, folder), loaded)
        items = _transform(session, folder, plan, items)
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
    plan = _with_canonical_names(plan, FIELDS)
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


def _with_canonical_names(value: Any, fields: tuple[str, ...]) -> Any:
    """Go matches field names without their case. Of two spellings, the last in sorted order wins."""
    if isinstance(value, list):
        return [_with_canonical_names(each, fields) for each in value]
    if not isinstance(value, dict):
        return value
    names = {name.lower(): name for name in fields}
    renamed = {names.get(key.lower(), key): value[key] for key in sorted(value)}
    is_options = "disableNameSuffixHash" in fields  # Their `labels` are a map of the user's keys.
    nested = [] if is_options else [name for name in renamed if name in NESTED_FIELDS]
    return renamed | {name: _with_canonical_names(renamed[name], NESTED_FIELDS[name]) for name in nested}


def _read_text(session: Session, folder: str, name: str) -> tuple[str, str]:
    """The text of a file, and its path."""
    path = posixpath.join(folder, _below(folder, name))
    data = session.read_file(path, "accumulating resources: ")
    return data.decode(encoding_of(data), "replace"), path


def _below(folder: str, name: str) -> str:
    """A kustomization may refer to other kustomizations anywhere, but only to files in its own directory."""
    if "://" in name or name.startswith("github.com/"):
        raise KubectlError(f"the built-in kustomize does not support URLs; download {name} and use the local directory")
    path = with_slashes(name)
    if PurePath(path).drive or posixpath.normpath(path).partition("/")[0] in ("", ".."):
        raise KubectlError(f"security; file '{name}' is not in or below '{folder}'")
    return name


def _check_entries(path: str, plan: Object) -> None:
    listed = plan | {
        "target": [entry.get("target") or {} for entry in plan.get("patches", ())],
        "generatorOptions": [plan.get("generatorOptions", {})],
    }
    for key, known in ENTRY_FIELDS.items():
        for name in (name for entry in listed.get(key, ()) for name, _ in entry.items() if name not in known):
            raise KubectlError(f'{path}: the built-in kustomize does not support the field "{key}.{name}"')


def _duplicate_error(items: list[Item]) -> KubectlError | None:
    seen = set()
    for item in items:
        obj = item.object
        key = f"{obj['kind']}.{obj['apiVersion']}/{item.name}.{obj['metadata'].get('namespace', '[noNs]')}"
        if key in seen:
            return KubectlError(f"may not add resource with an already registered id: {key}")
        seen.add(key)
    return None


def _generate(session: Session, folder: str, kind: str, entry: Object, items: list[Item]) -> None:
    name = entry["name"]
    options = entry["options"]
    behavior = entry.get("behavior")
    is_new = behavior not in ("merge", "replace")
    files = entry.get("files", ())
    for source in files:
        _below(folder, source.rpartition("=")[2])
    env_files = [_below(folder, path) for path in (*entry.get("envs", ()), entry.get("env")) if path]
    literals = [re.sub(r"""(?s)^([^=]*=)(["'])(.*)\2$""", r"\1\3", text) for text in entry.get("literals", ())]
    data = entries(session, files, literals, env_files, folder)
    obj = config_map_of(name, data) if kind == "ConfigMap" else secret_of(name, data, entry.get("type", "Opaque"))
    metadata = omit_empty(
        namespace=entry.get("namespace"), labels=options.get("labels"), annotations=options.get("annotations")
    )
    obj = with_fields(obj, metadata, "metadata") | omit_empty(immutable=options.get("immutable"))
    named = [item for item in items if item.object["kind"] == kind and name in item.names]
    base = next((item for item in named if item.has_been_in(entry.get("namespace"))), None)
    if base is not None and is_new:
        raise KubectlError(f"merging from generator: {kind} {name} exists; behavior must be merge or replace")
    if base is None and not is_new:
        raise _not_found(f"merging from generator: {kind} {name} does not exist; cannot merge or replace", named)
    if base is None:
        items.append(Item(obj, needs_hash=not options.get("disableNameSuffixHash")))
        return
    kept = base.object if behavior == "merge" else {"metadata": base.object["metadata"]}
    base.object = merged(kept, with_fields(obj, {"name": base.name, "namespace": None}, "metadata"))
    base.needs_hash &= not options.get("disableNameSuffixHash")


def _not_found(words: str, elsewhere: list[Item]) -> KubectlError:
    """The error for a missing item. `elsewhere` are the items of that name in other namespaces."""
    return KubectlError(f'{words}; specify its namespace, "{elsewhere[0].namespace}"' if elsewhere else words)


def _transform(session: Session, folder: str, plan: Object, items: list[Item]) -> list[Item]:
    """Runs the transformers of a kustomization in kustomize's order."""
    old = [{"patch" if "\n" in text else "path": text} for text in plan.get("patchesStrategicMerge", ())]
    for patch, entry in _patches(session, folder, [*old, *plan.get("patches", ())]):
        items = _patch(items, patch, entry)
    for item in items:
        _set_metadata(plan, item)
    for patch, entry in _patches(session, folder, plan.get("patchesJson6902", [])):
        items = _patch(items, patch, entry)
    if error := _duplicate_error(items):
        raise error
    for entry in plan.get("replicas", ()):
        scaled = [item for item in items if entry["name"] in item.names and item.object["kind"] in SCALABLE]
        if not scaled:
            raise KubectlError(f"resource with name {entry['name']} does not match a {' or '.join(SCALABLE)}")
        for item in scaled:
            item.object = with_fields(item.object, {"replicas": entry["count"]}, "spec")
    for entry in plan.get("images", ()):
        for item in items:
            item.object = _walk(item.object, partial(_with_image, entry))
    return items


def _patches(session: Session, folder: str, listed: list[Object]) -> Iterator[tuple[Any, Object]]:
    for entry in listed:
        text, source = _read_text(session, folder, entry["path"]) if "path" in entry else (entry["patch"], "a patch")
        is_json_patch = isinstance(next(contents(text, source), None), list)
        for patch in contents(text, source, Loader if is_json_patch else KustomizeLoader):
            yield patch, entry


def _patch(items: list[Item], patch: Any, entry: Object) -> list[Item]:
    """Applies a patch. Without a target, it applies to the object with the patch's kind, namespace and name."""
    target = entry.get("target")
    if target is None and isinstance(patch, list):
        raise KubectlError("must specify a target for JSON patch")
    wanted = target if target is not None else {"kind": patch["kind"], "name": quote_meta(patch["metadata"]["name"])}
    matcher = LimitedMatcher()
    chosen = [item for item in items if _matches_target(item, wanted, matcher)]
    if target is None:
        named = chosen
        chosen = [item for item in named if item.has_been_in(patch["metadata"].get("namespace"))]
        if not chosen:
            subject = f"{patch['kind']}/{patch['metadata']['name']}"
            raise _not_found(f"no resource matches strategic merge patch {subject}", named)
    if isinstance(patch, dict) and patch.get("$patch") == "delete":
        return [item for item in items if item not in chosen]
    for item in chosen:
        obj = item.object
        item.former.append(item.name)
        if isinstance(patch, list):
            # kustomize keeps its own state in annotations, so a patch can rely on that map.
            obj = patched(with_fields(obj, {}, "metadata", "annotations"), patch, JSON_PATCH)
            item.object = with_fields(obj, {"annotations": annotations_of(obj) or None}, "metadata")
        else:
            name = patch["metadata"]["name"] if meta.field(entry, "options.allowNameChange") else item.name
            kind = patch["kind"] if meta.field(entry, "options.allowKindChange") else obj["kind"]
            identity = {"name": name, "namespace": obj["metadata"].get("namespace")}
            result = _merge(obj, patch, Schema.load().kind(obj["apiVersion"], obj["kind"]))
            item.object = merged(result, {"apiVersion": obj["apiVersion"], "kind": kind, "metadata": identity})
        item.object = _with_string_annotations(item.object)
    return items


def _with_string_annotations(content: Any) -> Any:
    """Quotes booleans and integers in `metadata.annotations`, as kustomize does. Floats stay: 1.10 would become 1.1."""
    match content:
        case {"metadata": {"annotations": dict(values)}}:
            quoted = {key: str(value).lower() for key, value in values.items() if isinstance(value, int)}
            return with_fields(content, quoted, "metadata", "annotations")
    return content


def _merge(value: Any, patch: Any, node: Node | None) -> Any:
    """kustomize's strategic merge, which also works without a schema. Returns None for a deleted value."""
    if isinstance(patch, list) and node is not None and node.merges_list:
        return None if {"$patch": "delete"} in patch else _merge_list(value or [], patch, node)
    if not isinstance(patch, dict):
        return patch
    if patch.get("$patch") == "delete":
        return None
    kept = value if isinstance(value, dict) and patch.get("$patch") != "replace" else {}
    changes = {name: _merge(kept.get(name), each, node and node.child(name)) for name, each in patch.items()}
    return with_fields(kept, changes | {"$patch": None})


def _merge_list(values: list[Any], patch: list[Any], node: Node) -> list[Any]:
    """Unlike in the API server, the items of the patch come first, and ports also differ by protocol."""
    key = node.merge_key
    if not key:
        return list(dict.fromkeys([*patch, *values]))
    rest = [] if {"$patch": "replace"} in patch else list(values)
    first = []
    for change in (each for each in patch if list(each) != ["$patch"]):
        same_key = (each for each in rest if each.get(key) == change[key])
        old = next((each for each in same_key if change.get("protocol") in (None, each.get("protocol", "TCP"))), None)
        if old is not None:
            rest.remove(old)
        first.append(_merge(old, change, node.item))
    return [*filter(None, first), *rest]


def _matches_target(item: Item, target: Object, matcher: LimitedMatcher) -> bool:
    obj = item.object
    group, _, version = obj["apiVersion"].rpartition("/")
    texts = {
        "group": [group],
        "version": [version],
        "kind": [obj["kind"]],
        "name": item.names,
        "namespace": [*item.former_namespaces[:1], item.namespace],
    }
    patterns = {key: f"^(?:{target[key]})$" for key in texts if target.get(key)}
    return (
        all(any(matcher.contains(pattern, text) for text in texts[key]) for key, pattern in patterns.items())
        and parse_label_selector(target.get("labelSelector", "")).matches(obj["metadata"].get("labels"))
        and parse_label_selector(target.get("annotationSelector", "")).matches(annotations_of(obj))
    )


def _set_metadata(plan: Object, item: Item) -> None:
    kind = item.object["kind"]
    if kind == "Namespace" and "namespace" in plan:
        item.rename(plan["namespace"])
    elif kind not in NEVER_RENAMED:
        item.rename(plan.get("namePrefix", "") + item.name + plan.get("nameSuffix", ""))
        item.affixes += plan.get("namePrefix", "") + plan.get("nameSuffix", "")
    obj = item.object
    if "namespace" in plan and kind in ("RoleBinding", "ClusterRoleBinding") and obj.get("subjects"):
        moved = {"namespace": plan["namespace"]}
        obj = obj | {"subjects": [each | moved if each["name"] == "default" else each for each in obj["subjects"]]}
    if "namespace" in plan and kind == "APIService" and meta.field(obj, "spec.service"):
        obj = with_fields(obj, {"namespace": plan["namespace"]}, "spec", "service")
    if "namespace" in plan and item.is_namespaced:
        item.former_namespaces.append(item.namespace)
        obj = with_fields(obj, {"namespace": plan["namespace"]}, "metadata")
    for entry in [*plan.get("labels", ()), {"pairs": plan.get("commonLabels"), "includeSelectors": True}]:
        obj = _labeled(obj, entry) if entry.get("pairs") else obj
    for path in ("metadata", *TEMPLATES.get(kind, ())) if "commonAnnotations" in plan else ():
        obj = with_fields(obj, plan["commonAnnotations"], *path.split("."), "annotations")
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
    if not isinstance(entry.get("newTag") or "", str):
        raise ValueError("newTag must be a string; put it in quotes")
    repository = re.sub(r"[:@][^/]*$", "", entry["name"])
    version = "".join(sign + entry[name] for sign, name in ((":", "newTag"), ("@", "digest")) if entry.get(name))
    return {**value, "image": (entry.get("newName") or repository) + (version or found[0].removeprefix(repository))}


def _follow_names(items: list[Item]) -> None:
    """Updates each reference to the current name of its object."""
    for item in (item for item in items if (item.object["apiVersion"], item.object["kind"]) in BY_KIND):
        item.object = _walk(item.object, partial(_with_present_names, items, item))


def _with_present_names(items: list[Item], referrer: Item, key: str, value: Object) -> Object:
    if key == "rules" and isinstance(value.get("resourceNames"), list):
        names = []
        for name in value["resourceNames"]:
            meant = _referent(items, referrer, ("ConfigMap", "Secret"), name, None)
            names.append(meant.name if meant else name)
        return value | {"resourceNames": names}
    kinds = {} if key in ("data", "stringData", "labels", "annotations") else NAMING
    kinds = kinds | {"name": value.get("kind", "") if key in WITH_KIND else AROUND_NAME.get(key, "")}
    for name, kind in kinds.items():
        if name in value and (meant := _referent(items, referrer, (kind,), value[name], value.get("namespace"))):
            has_namespace = key == "subjects" or (key == "service" and not referrer.is_namespaced)
            home = has_namespace and meta.field(meant.object, "metadata.namespace")
            value = {**value, name: meant.name, **omit_empty(namespace=home)}
    return value


def _referent(
    items: list[Item], referrer: Item, kinds: tuple[str, ...], name: str, namespace: str | None
) -> Item | None:
    """The object that a reference names. A current name or namespace is a better match than a previous one."""
    named = [item for item in items if item.object["kind"] in kinds and name in item.names]
    if namespace:
        named = [item for item in named if item.has_been_in(namespace)]
    elif referrer.is_namespaced:
        named = [item for item in named if not item.is_namespaced or item.namespace == referrer.namespace]
    named.sort(key=lambda item: item.affixes != referrer.affixes)
    return min(named, key=lambda item: (item.name != name, item.namespace != namespace), default=None)


def _walk(obj: Object, change: Callable[[str, Object], Object], key: str = "") -> Object:
    """Calls `change` to replace every map in an object, with the name of the field that holds the map or its list."""

    def below(name: str, value: Any) -> Any:
        if isinstance(value, list):
            return [below(name, each) for each in value]
        return _walk(value, change, name) if isinstance(value, dict) else value

    return change(key, {name: below(name, value) for name, value in obj.items()})
