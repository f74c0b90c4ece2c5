"""The identity of a StatefulSet's Pods: their names, labels and claims. Pure.

Pod NUMBER of set NAME is called NAME-NUMBER and its claims TEMPLATE-NAME-NUMBER, so a new Pod of the same number gets
the storage of the old one.
Upstream: pkg/controller/statefulset/stateful_set_utils.go.
"""

from __future__ import annotations

from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.services import CONTROLLER_REVISION_HASH
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, StatefulSet, StatefulSetSpec, deref
from kubesim.controllers.pods import is_ready, is_terminal, seconds_until_available

POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"
POD_INDEX_LABEL = "apps.kubernetes.io/pod-index"


def ordinal_of(name: str) -> int:
    """The number at the end of a Pod's name, -1 without one."""
    _, dash, number = name.rpartition("-")
    return int(number) if dash and number.isdecimal() else -1


def is_member(set_name: str, pod: Stored) -> bool:
    """Whether a Pod is named like one of the set's."""
    name, _, number = pod.name.rpartition("-")
    return name == set_name and number.isdecimal()


def ordinals(spec: StatefulSetSpec) -> range:
    """The numbers of the Pods that a set wants."""
    start = spec.ordinals.start if spec.ordinals else 0
    return range(start, start + deref(spec.replicas, 1))


def new_pod(owner: Stored, template: Object, revision: str, ordinal: int) -> Object:
    """The Pod with a number, made from the template of a revision."""
    described = template.get("metadata") or {}
    name = f"{owner.name}-{ordinal}"
    labels = {**(described.get("labels") or {}), CONTROLLER_REVISION_HASH: revision} | identity_labels(name)
    metadata: Object = {
        "name": name, "generateName": f"{owner.name}-", "namespace": owner.namespace, "labels": labels,
    }  # fmt: skip
    for field in ("annotations", "finalizers"):
        if described.get(field):
            metadata[field] = described[field]
    metadata["ownerReferences"] = [owner_reference(owner.object)]
    spec = {**template["spec"], "hostname": name, "subdomain": owner.view(StatefulSet).spec.service_name}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    return with_storage(owner, pod)


def identity_labels(name: str) -> dict[str, str]:
    """The labels with a Pod's name and number."""
    return {POD_NAME_LABEL: name, POD_INDEX_LABEL: str(ordinal_of(name))}


def claim_names(owner: Stored, pod_name: str) -> dict[str, str]:
    """The names of a Pod's claims by the name of their volume."""
    names = {}
    for template in owner.view(StatefulSet).spec.volume_claim_templates:
        names[template.metadata.name] = f"{template.metadata.name}-{owner.name}-{ordinal_of(pod_name)}"
    return names


def new_claim(owner: Stored, volume: str, name: str) -> Object:
    """The claim for a volume, made from the template of that name."""
    spec = owner.view(StatefulSet).spec
    templates = zip(spec.volume_claim_templates, owner.object["spec"]["volumeClaimTemplates"], strict=True)
    described, written = {view.metadata.name: (view.metadata, obj) for view, obj in templates}[volume]
    metadata: Object = {"name": name, "namespace": owner.namespace}
    if labels := {**described.labels, **(spec.selector.match_labels if spec.selector else {})}:
        metadata["labels"] = labels
    if described.annotations:
        metadata["annotations"] = described.annotations
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": written.get("spec", {})}


def with_storage(owner: Stored, pod: Object) -> Object:
    """The Pod with the volumes of its claims; they replace volumes of the same names."""
    names = claim_names(owner, pod["metadata"]["name"])
    if not names:
        return pod
    volumes: list[Object] = [
        {"name": volume, "persistentVolumeClaim": {"claimName": name}} for volume, name in names.items()
    ]
    volumes += [volume for volume in pod["spec"].get("volumes") or () if volume["name"] not in names]
    return with_fields(pod, {"volumes": volumes}, "spec")


def identity_matches(owner: Stored, pod: Stored) -> bool:
    """Whether a Pod has the name and the labels of its identity."""
    # The index label is newer than the other one: Pods without it are left as they are.
    return is_member(owner.name, pod) and pod.metadata.labels.get(POD_NAME_LABEL) == pod.name


def storage_matches(owner: Stored, pod: Stored) -> bool:
    """Whether the Pod's volumes are its claims."""
    return claim_names(owner, pod.name).items() <= pod.derived(_mounted).items()


def _mounted(pod: Stored) -> dict[str, str]:
    volumes = pod.view(Pod).spec.volumes
    return {each.name: each.persistent_volume_claim.claim_name for each in volumes if each.persistent_volume_claim}


def revision_of(pod: Stored) -> str:
    """The name of the revision that a Pod is of."""
    return pod.metadata.labels.get(CONTROLLER_REVISION_HASH, "")


def is_created(pod: Stored) -> bool:
    """Whether the apiserver has it."""
    return bool(pod.view(Pod).status.phase)


def is_leaving(pod: Stored) -> bool:
    """Whether it is being deleted."""
    return bool(pod.metadata.deletion_timestamp)


def is_ended(pod: Stored) -> bool:
    """Whether its containers have ended; a StatefulSet replaces even a Pod that succeeded."""
    return is_terminal(pod.view(Pod))


def is_running_and_ready(pod: Stored) -> bool:
    """Whether it is Running and Ready."""
    view = pod.view(Pod)
    return view.status.phase == "Running" and is_ready(view)


def is_available(pod: Stored, min_ready_seconds: int, now: float) -> bool:
    """Whether it has been ready for `min_ready_seconds`."""
    if not is_running_and_ready(pod):
        return False
    wait = seconds_until_available(pod.view(Pod), min_ready_seconds, now)
    return wait is not None and wait <= 0
