"""Pure functions for the stable identity of a StatefulSet's Pods: names, labels and PersistentVolumeClaims.

The Pod with ordinal 0 of the StatefulSet `db` is named `db-0`, and its PVC from the template `data` is named
`data-db-0`. A replacement Pod has the same ordinal, so it gets the same storage.
Upstream: pkg/controller/statefulset/stateful_set_utils.go.
"""

from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.services import CONTROLLER_REVISION_HASH
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, StatefulSet, StatefulSetSpec, deref
from kubesim.controllers.pods import is_pod_ready, is_pod_terminal, seconds_until_available

POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"
POD_INDEX_LABEL = "apps.kubernetes.io/pod-index"


def get_ordinal(name: str) -> int:
    """Returns the ordinal at the end of a Pod name, or -1 if there is none."""
    _, dash, number = name.rpartition("-")
    return int(number) if dash and number.isdecimal() and int(number) < 2**31 else -1


def is_member_of(set_name: str, pod: Stored) -> bool:
    """Whether the Pod's name is the StatefulSet's name followed by an ordinal."""
    name, _, number = pod.name.rpartition("-")
    return name == set_name and number.isdecimal()


def ordinals(spec: StatefulSetSpec) -> range:
    """Returns the ordinals of the desired Pods."""
    start = spec.ordinals.start if spec.ordinals else 0
    return range(start, start + deref(spec.replicas, 1))


def new_stateful_set_pod(owner: Stored, template: Object, revision: str, ordinal: int) -> Object:
    """Builds the Pod with this ordinal from the template of a revision."""
    template_metadata = template.get("metadata") or {}
    name = f"{owner.name}-{ordinal}"
    labels = {**(template_metadata.get("labels") or {}), CONTROLLER_REVISION_HASH: revision} | identity_labels(name)
    metadata: Object = {
        "name": name,
        "generateName": f"{owner.name}-",
        "namespace": owner.namespace,
        "labels": labels,
    }
    for field in ("annotations", "finalizers"):
        if template_metadata.get(field):
            metadata[field] = template_metadata[field]
    metadata["ownerReferences"] = [owner_reference(owner.object)]
    spec = {**template["spec"], "hostname": name, "subdomain": owner.view(StatefulSet).spec.service_name}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}
    return with_storage(owner, pod)


def identity_labels(name: str) -> dict[str, str]:
    """Returns the labels that contain a Pod's name and ordinal."""
    return {POD_NAME_LABEL: name, POD_INDEX_LABEL: str(get_ordinal(name))}


def claim_names(owner: Stored, pod_name: str) -> dict[str, str]:
    """Returns the names of a Pod's PVCs, by volume name."""
    names = {}
    for template in owner.view(StatefulSet).spec.volume_claim_templates:
        names[template.metadata.name] = f"{template.metadata.name}-{owner.name}-{get_ordinal(pod_name)}"
    return names


def possible_set_names(claim_name: str) -> list[str]:
    """Returns each SET for which a PVC's name has the form TEMPLATE-SET-ORDINAL. Both names may contain dashes."""
    parts = claim_name.split("-")
    return ["-".join(parts[start:-1]) for start in range(1, len(parts) - 1)]


def new_claim(owner: Stored, volume: str, name: str) -> Object:
    """Builds the PVC for a volume: a copy of the volume claim template of that name, with the selector's labels."""
    spec = owner.view(StatefulSet).spec
    templates = zip(spec.volume_claim_templates, owner.object["spec"]["volumeClaimTemplates"], strict=True)
    template_metadata, template = {view.metadata.name: (view.metadata, obj) for view, obj in templates}[volume]
    metadata: Object = {**template["metadata"], "name": name, "namespace": owner.namespace}
    if labels := {**template_metadata.labels, **(spec.selector.match_labels if spec.selector else {})}:
        metadata["labels"] = labels
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": template.get("spec", {})}


def with_storage(owner: Stored, pod: Object) -> Object:
    """Returns the Pod with a volume for each of its PVCs. These replace volumes of the same name."""
    names = claim_names(owner, pod["metadata"]["name"])
    if not names:
        return pod
    volumes: list[Object] = [
        {"name": volume, "persistentVolumeClaim": {"claimName": name}} for volume, name in names.items()
    ]
    volumes += [volume for volume in pod["spec"].get("volumes") or () if volume["name"] not in names]
    return with_fields(pod, {"volumes": volumes}, "spec")


def identity_matches(owner: Stored, pod: Stored) -> bool:
    """Whether the Pod's name and labels match its identity."""
    # The pod-index label is not checked: Pods created before Kubernetes added it do not have it.
    name = f"{owner.name}-{get_ordinal(pod.name)}"
    return pod.name == name == pod.metadata.labels.get(POD_NAME_LABEL)


def storage_matches(owner: Stored, pod: Stored) -> bool:
    """Whether the Pod has a volume for each of its PVCs."""
    return claim_names(owner, pod.name).items() <= pod.derived(_claims_by_volume).items()


def _claims_by_volume(pod: Stored) -> dict[str, str]:
    volumes = pod.view(Pod).spec.volumes
    return {each.name: each.persistent_volume_claim.claim_name for each in volumes if each.persistent_volume_claim}


def get_pod_revision(pod: Stored) -> str:
    """Returns the name of the ControllerRevision that the Pod was created from."""
    return pod.metadata.labels.get(CONTROLLER_REVISION_HASH, "")


def is_created(pod: Stored) -> bool:
    """Whether the API server has stored the Pod."""
    return bool(pod.view(Pod).status.phase)


def is_terminating(pod: Stored) -> bool:
    """Whether the Pod is being deleted."""
    return bool(pod.metadata.deletion_timestamp)


def is_failed_or_succeeded(pod: Stored) -> bool:
    """Whether the Pod has failed or succeeded. A StatefulSet replaces it in both cases."""
    return is_pod_terminal(pod.view(Pod))


def is_running_and_ready(pod: Stored) -> bool:
    """Whether the Pod is Running and Ready."""
    view = pod.view(Pod)
    return view.status.phase == "Running" and is_pod_ready(view)


def is_running_and_available(pod: Stored, min_ready_seconds: int, now: float) -> bool:
    """Whether the Pod has been ready for at least `min_ready_seconds`."""
    if not is_running_and_ready(pod):
        return False
    wait = seconds_until_available(pod.view(Pod), min_ready_seconds, now)
    return wait is not None and wait <= 0
