"""What volumes require: a StorageClass or a matching PersistentVolume for a PVC, and a key for a subPath."""

from collections.abc import Iterator

from kubesim.api.meta import field
from kubesim.api.services import STORAGE_CLASS_ANNOTATION
from kubesim.api.stored import Object, Stored
from kubesim.api.volume_match import class_of
from kubesim.sim import subject_name
from kubesim.why.decisions.standing import NO_MATCH, have_volumes_changed, latest_decisions
from kubesim.why.past.history import History
from kubesim.why.references.reference import Unresolved, cite, pod_fields
from kubesim.why.references.search import find_missing, find_missing_key
from kubesim.why.root_cause import NAME, RootCause

CRASHES = ("kubelet.container.crash-loop", "kubelet.container.start-failed")
WAITS_FOR_POD = "pvc.wait-for-scheduling"


def claim_references(past: History, claim: Stored) -> Iterator[Unresolved]:
    """Checks the class of a Pending PVC, and reports why the PersistentVolumes do not match it."""
    if field(claim.object, "status.phase") != "Pending" or field(claim.object, "spec.volumeName"):
        return
    name = class_of(claim.object)
    volumes = [each for each in past.living("PersistentVolume") if field(each.object, "status.phase") == "Available"]
    # A class that PersistentVolumes have needs no StorageClass object.
    is_static = any(class_of(each.object) == name for each in past.living("PersistentVolume"))
    if name and not is_static and (finding := find_missing(past, "StorageClass", "", name)):
        is_annotated = STORAGE_CLASS_ANNOTATION in claim.metadata.annotations
        path = "metadata.annotations" if is_annotated else "spec.storageClassName"
        yield Unresolved(cite(finding, claim, path), NO_MATCH, root=RootCause(f"StorageClass {name}", NAME, path))
        return
    decisions = {each.rule.id: each for each in latest_decisions(past, subject_name(claim))}
    default = ""
    if "admission.mutation.default-storage-class" in decisions:
        default = f"PVC {claim.name} set no spec.storageClassName, so it got the default StorageClass, {name}."
    waiting = decisions.get(WAITS_FOR_POD)
    if waiting and waiting.values.get("no_match") and past.knows("PersistentVolume", ""):
        from kubesim.controllers.volume.binder_rules import describe_no_match  # Few answers are about a PVC.

        if no_match := describe_no_match(claim, past.living("PersistentVolume")):  # The decision can be older.
            yield Unresolved(f"PVC {claim.name} has the StorageClass {name}.{no_match}", (WAITS_FOR_POD,))
    for record in (decisions[rule] for rule in NO_MATCH if rule in decisions and past.knows("PersistentVolume", "")):
        if have_volumes_changed(past, record, claim):
            yield Unresolved(
                f"The PersistentVolumes have changed since the PersistentVolume controller last checked PVC "
                f"{claim.name}. It checks Pending PVCs every 15 s."
            )
            return
        text = f"No PersistentVolume matches PVC {claim.name} ({record.values['candidates']}). {default}"
        if past.living("PersistentVolume"):
            yield Unresolved(text.rstrip(), NO_MATCH)
            return
    if default and volumes and not is_static:
        other = class_of(volumes[0].object)
        text = f"{default} PersistentVolume {volumes[0].name} has {f'the class {other}' if other else 'no class'}."
        yield Unresolved(text, ("pvc.external-provisioner", "provisioner."))


def sub_path_references(past: History, stored: Stored) -> Iterator[Unresolved]:
    """Checks that the subPath of a mounted ConfigMap or Secret is one of its keys."""
    volumes = {each.value["name"]: each.value for each in pod_fields(stored, "volumes[]")}
    for path in pod_fields(stored, "initContainers|containers[].volumeMounts[].subPath"):
        volume = volumes.get(path.parent["name"], {})
        for kind, entry, name in (("ConfigMap", "configMap", "name"), ("Secret", "secret", "secretName")):
            is_plain = entry in volume and not volume[entry].get("items") and past.knows(kind, stored.namespace)
            source = past.get(kind, f"{stored.namespace}/{volume[entry].get(name)}") if is_plain else None
            if source is not None and (finding := find_missing_key(source, path.value)):
                text = f"{cite(finding, stored, path.path)} The kubelet mounts an empty directory instead."
                root = RootCause(subject_name(source), f"data[{path.value}]", path.path)
                yield Unresolved(text, CRASHES if _has_failed_at(past, stored, path.parent) else (), root=root)


def _has_failed_at(past: History, pod: Stored, mount: Object) -> bool:
    """Whether the command or the last crash of a container with this mount mentions the file, or a directory."""
    containers = (each.value for each in pod_fields(pod, "initContainers|containers[]"))
    mounting = {each["name"]: each for each in containers if mount in (each.get("volumeMounts") or ())}
    crashes = (each for each in past.decisions(subject_name(pod)) if each.rule.id.startswith(CRASHES))
    latest = {each.decision.part: each.values for each in crashes if each.decision.part in mounting}
    commands = (str(mounting[name].get(key)) for name in latest for key in ("command", "args"))
    if any(mount["mountPath"] in each for each in commands):
        return True
    evidence = " ".join(str(values.get(key)) for values in latest.values() for key in ("cause", "error", "log"))
    return "a directory" in evidence or mount["mountPath"].rstrip("/").rpartition("/")[2] in evidence
