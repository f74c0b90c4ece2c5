"""The fields that name another object, and the keys that they read from a ConfigMap or a Secret."""

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.pod_references import CLAIM, Reference, pod_references
from kubesim.api.resources import RESOURCES
from kubesim.api.stored import Stored
from kubesim.apiserver.auth.policy import bootstrap_objects
from kubesim.why.past.history import History
from kubesim.why.references.reference import ALWAYS, POD_SPECS, REFERS, Field, Unresolved, cite, fields_at, pod_fields
from kubesim.why.references.search import find_missing, find_missing_key, key_of
from kubesim.why.root_cause import NAME, RootCause


class Name(NamedTuple):
    """A field that names an object."""

    pattern: str
    kind: str  # "" if the field `kind` beside it has the kind.
    explains: tuple[str, ...] = ()
    effect: str = ""  # The consequence, if no rule states it.


CONTAINERS = "initContainers|containers[]"
ENVIRONMENT = ("kubelet.container.missing-",)
MOUNT = ("kubelet.volume.missing-", "kubelet.volume.mount-failed")
PULL_SECRET = "kubelet.container.pull-secret-missing"
RULES_BY_KIND = {
    CLAIM: ("scheduler.pvc-missing", "kubelet.volume.claim-not-ready"),
    "ServiceAccount": ("admission.service-account-missing",),
}
POD_CLASSES = (
    Name("priorityClassName", "PriorityClass", ("admission.priority-class-missing",)),
    Name("runtimeClassName", "RuntimeClass", ("admission.runtime-class-missing",)),
)
BINDING_NAMES = (Name("roleRef.name", "", ALWAYS, "The binding grants nothing."), Name("subjects[].name", "", ALWAYS))
NAMES = {
    "Ingress": (
        Name("spec.ingressClassName", "IngressClass", ALWAYS),
        Name("spec.rules[].http.paths[].backend.service.name", "Service", ALWAYS),
        Name("spec.defaultBackend.service.name", "Service", ALWAYS),
        Name("spec.tls[].secretName", "Secret", ALWAYS),
    ),
    "PersistentVolumeClaim": (Name("spec.volumeName", "PersistentVolume", ("pvc.named-volume-not-found",)),),
    "HorizontalPodAutoscaler": (Name("spec.scaleTargetRef.name", "", ("hpa.scale-failed",)),),
    "StatefulSet": (Name("spec.serviceName", "Service", (), "Without it, the Pods have no DNS names."),),
    "ServiceAccount": (Name("imagePullSecrets[].name", "Secret", ALWAYS),),
    "RoleBinding": BINDING_NAMES,
    "ClusterRoleBinding": BINDING_NAMES,
}
IS_NAMESPACED = {row.kind: row.namespaced for row in RESOURCES}
LOWER_CASE_KINDS = {kind.lower(): kind for kind in IS_NAMESPACED}  # An HPA accepts these, too.
# Kubernetes creates these itself, and a virtual run does not store them.
BUILT_IN = {
    "ConfigMap": ("kube-root-ca.crt",),
    "ServiceAccount": ("default",),
    "PriorityClass": ("system-cluster-critical", "system-node-critical"),
}


def missing_names(past: History, stored: Stored) -> Iterator[Unresolved]:
    """Yields the objects and keys that an object names, but that do not exist."""
    for row in NAMES.get(stored.object["kind"], ()):
        for found in fields_at(stored.object, row.pattern):
            yield from _check(past, stored, row, found)
    if spec := POD_SPECS.get(stored.object["kind"]):
        # A StatefulSet replaces a volume that has the name of one of its PVC templates.
        replaced = [each.value for each in fields_at(stored.object, "spec.volumeClaimTemplates[].metadata.name")]
        for reference in pod_references(field(stored.object, spec) or {}):
            if reference.name and reference.volume not in replaced:
                row = Name(reference.path, reference.kind, _explained_rules(reference))
                yield from _check(
                    past, stored, row, Field(f"{spec}.{reference.path}", reference.name, reference.source)
                )
    for row in POD_CLASSES:
        for found in pod_fields(stored, row.pattern):
            yield from _check(past, stored, row, found)


def _explained_rules(reference: Reference) -> tuple[str, ...]:
    if reference.path.startswith("imagePullSecrets"):
        return (PULL_SECRET,)
    if not reference.is_required:
        return ()
    return RULES_BY_KIND.get(reference.kind, MOUNT if reference.volume else ENVIRONMENT)


def _check(past: History, stored: Stored, row: Name, found: Field) -> Iterator[Unresolved]:
    kind = row.kind or found.parent.get("kind", "")
    kind = LOWER_CASE_KINDS.get(kind, kind)
    if kind not in IS_NAMESPACED:
        for known in (each for each in IS_NAMESPACED if str(kind).lower() in (each.lower(), f"{each.lower()}s")):
            path = f"{found.path.rpartition('.')[0]}.kind"
            yield Unresolved(cite(f"There is no kind {kind}; there is {known}.", stored, path), row.explains)
        return  # A user, a group or a custom resource.
    written = found.parent.get("apiVersion", "")
    versions = [each.api_version for each in RESOURCES if each.kind == kind]
    group = written.rpartition("/")[0]
    if "." in group and all(group != each.rpartition("/")[0] for each in versions):
        return  # A custom resource with the name of a built-in kind.
    if written and all(group != each.rpartition("/")[0] for each in versions):
        path = f"{found.path.rpartition('.')[0]}.apiVersion"
        finding = f"There is no kind {kind} in {written}; the built-in one is in {versions[0]}."
        yield Unresolved(cite(finding, stored, path), row.explains)
        return
    namespace = (found.parent.get("namespace") or stored.namespace) if IS_NAMESPACED[kind] else ""
    key = key_of(namespace, found.value)
    if is_built_in(kind, namespace, found.value):
        return
    is_optional = bool(found.parent.get("optional"))
    verb = "has that optional reference" if is_optional else REFERS
    if finding := find_missing(past, kind, namespace, found.value, is_optional=is_optional):
        if kind == "Role" and (past.get("ClusterRole", found.value) or is_built_in("ClusterRole", "", found.value)):
            finding = f"{finding.removesuffix('.')}; there is a ClusterRole with that name."
        text = f"{cite(finding, stored, found.path, verb)} {row.effect}".rstrip()
        yield Unresolved(
            text, row.explains, f"{kind} {key}", bool(row.effect), RootCause(f"{kind} {key}", NAME, found.path)
        )
    elif kind in ("ConfigMap", "Secret") and past.knows(kind, namespace) and (source := past.get(kind, key)):
        prefix = f"{found.path.rpartition('.')[0]}."
        for entry in (*fields_at(found.parent, "key", prefix), *fields_at(found.parent, "items[].key", prefix)):
            if finding := find_missing_key(source, entry.value):
                root = RootCause(f"{kind} {key}", f"data[{entry.value}]", entry.path)
                yield Unresolved(cite(finding, stored, entry.path, verb), row.explains, root.subject, root=root)


def is_built_in(kind: str, namespace: str, name: str) -> bool:
    """Whether every cluster has an object, even if it is not stored."""
    if kind not in ("Role", "ClusterRole"):
        return name in BUILT_IN.get(kind, ())
    defaults = (obj["metadata"] for row, obj in bootstrap_objects() if row.kind == kind)
    return any((each.get("namespace", ""), each["name"]) == (namespace, name) for each in defaults)
