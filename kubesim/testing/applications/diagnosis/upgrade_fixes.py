"""Finds the cause and the field to change when the upgrade from the previous release goes wrong."""

import re
from collections.abc import Sequence

from kubesim.api.errors import ApiError
from kubesim.api.meta import field
from kubesim.api.quantity import milli
from kubesim.api.services import selects
from kubesim.api.stored import Object
from kubesim.testing.applications.installing.helm_hooks import is_helm_hook
from kubesim.testing.applications.installing.upgrade_plan import UpgradePlan
from kubesim.testing.applications.model.findings import Fix
from kubesim.testing.applications.model.workloads import Workload, containers_of, labels_of, pod_template

SERVER_SIDE_ONLY = "Client-side apply accepts the change. Helm 4 and Flux use server-side apply, and Argo CD can."
FIRST_REVISION = re.compile(r"(?<!\d)(?<!\d[-.])0*1(?:$|-\D)")  # As in migrate-1 or r1-migrate, but not migrate-2.0.1.
NAMED_AFTER_REVISION = (
    "If the 1 in its name is .Release.Revision, `helm upgrade` creates a new object and succeeds. `helm template` "
    "always renders revision 1, so the finding then holds only for tools that apply its output, such as Argo CD."
)
VALUE_LENGTH_MAX = 60
RECREATE = "Keep the old value, or give the object a new name, so that the upgrade replaces it."
# (Kind, the beginning of the rejected field) → the advice. The first match applies.
REJECTED_FIELDS = {
    ("Job", "spec"): "A Job cannot be changed. Put the version in its name, or make it a Helm or Argo CD hook.",
    ("Deployment", "spec.strategy"): (
        "The defaulted rollingUpdate stays, because no release has set it. First deploy a release that sets "
        "rollingUpdate explicitly, then change the type and remove it."
    ),
    ("StatefulSet", "spec.updateStrategy"): "The defaulted rollingUpdate stays. Set rollingUpdate: null.",
    ("", "spec.selector"): (
        "Keep the old selector, or delete the workload before the upgrade. Labels that change, such as a version, "
        "belong only in the template."
    ),
    ("StatefulSet", "spec"): (
        "Keep the old value, or delete the StatefulSet with `kubectl delete --cascade=orphan` before the upgrade. Keep "
        "versions out of the labels of volumeClaimTemplates."
    ),
    ("PersistentVolumeClaim", "spec"): "Keep the old value, or create a second PVC and copy the data.",
}
RESIZE = (
    "Resize the existing PVCs, which needs a StorageClass with allowVolumeExpansion. Then delete the StatefulSet with "
    "`kubectl delete --cascade=orphan`, so that its Pods keep running and the upgrade creates it again."
)
EXPANSION = (
    "Its StorageClass needs allowVolumeExpansion, which kubesim does not assume. If yours has it, add the StorageClass "
    "to both releases."
)
SHRINK = "A volume cannot shrink. Keep the old size, or copy the data to the volumes of a new StatefulSet."
CONFLICTS = (
    "may not be specified",
    "may not be used",
    "may not specify",
    "only allowed",
    "cannot be both",
    "Duplicate",
)
ONE_AT_A_TIME = "Change the Pods in one release, and the Service in the next."


def for_rejection(subject: str, plan: UpgradePlan, error: ApiError) -> tuple[str, Fix]:
    """The API server's reason for rejecting an object, without the dump of its value; and the fix."""
    obj = plan.new[subject]
    cause: Object = next(iter((error.details or {}).get("causes") or ()), {})
    path = cause.get("field") or "spec"
    reason = f"{path}: {_without_long_value(cause['message'])}" if cause.get("message") else error.message
    rows = REJECTED_FIELDS.items()
    advice = next((text for (kind, start), text in rows if kind in ("", obj["kind"]) and path.startswith(start)), "")
    if path == "spec.volumeClaimTemplates":
        advice = _for_sizes(plan.old[subject], obj) or advice
    if obj["kind"] == "PersistentVolumeClaim" and "must support resize" in reason:
        advice = EXPANSION
    if not advice and any(each in reason for each in CONFLICTS):
        advice = "A new installation works, but the existing object keeps a field that conflicts. Set that to null."
    if subject not in plan.old:
        advice = "The upgrade creates it before it deletes old objects. If it replaces one, keep the old name."
    explanation = f"The API server answers: {reason.rstrip('.')}."
    if subject in plan.old and FIRST_REVISION.search(obj["metadata"]["name"]):
        explanation += f" {NAMED_AFTER_REVISION}"
    return explanation, Fix(subject, path, advice or RECREATE)


def _for_sizes(old: Object, new: Object) -> str:
    """The advice for a StatefulSet whose volumeClaimTemplates request other sizes; "" if they do not."""
    before = _sizes(old)
    growths = [size - before[name] for name, size in _sizes(new).items() if size != before.get(name, size)]
    if not growths:
        return ""
    return RESIZE if min(growths) > 0 else SHRINK


def _sizes(stateful_set: Object) -> dict[str, int]:
    claims = stateful_set["spec"].get("volumeClaimTemplates") or ()
    sizes = {field(each, "metadata.name"): field(each, "spec.resources.requests.storage") for each in claims}
    return {name: milli(str(size)) for name, size in sizes.items() if size}


def for_outage(service: str, plan: UpgradePlan, workloads: Sequence[Workload]) -> tuple[str, Fix] | None:
    """The change that took the endpoints from a Service of the old `workloads`; None if the rollout alone did."""
    for subject in (each.subject for each in workloads):
        if field(plan.new.get(subject, {}), "spec.replicas") == 0:
            return f"The upgrade scales {subject} to 0.", Fix(subject, "spec.replicas", "Keep at least one replica.")
    templates = [pod_template(plan.old[each.subject]) for each in workloads if each.subject in plan.old]
    namespace = plan.new[service]["metadata"]["namespace"]
    if not any(selects(plan.new[service], namespace, labels_of(each)) for each in templates):
        advice = f"Select only labels that the Pods of both releases have. {ONE_AT_A_TIME}"
        return "The new selector does not match the running Pods.", Fix(service, "spec.selector", advice)
    before = _target_ports(plan.old.get(service, {}))
    after = _target_ports(plan.new[service])
    ports = [port for each in templates for container in containers_of(each) for port in container.get("ports") or ()]
    declared = {port.get(key) for port in ports for key in ("name", "containerPort")}
    if before - after and after - before - declared:
        advice = f"Use a port name that the Pods of both releases declare. {ONE_AT_A_TIME}"
        return "The running Pods do not have the new targetPort.", Fix(service, "spec.ports[].targetPort", advice)
    for subject in (each.subject for each in workloads):
        if subject in plan.recreated:
            return for_recreation(subject, plan.new[subject])
        if subject in plan.deleted:
            advice = "Keep the old workload in this release, and remove it in the next."
            return f"{subject} is deleted before its replacement is Ready.", Fix(subject, "metadata.name", advice)
    return None


def for_recreation(subject: str, obj: Object) -> tuple[str, Fix]:
    """Why the upgrade deletes a workload instead of rolling it out."""
    if is_helm_hook(obj):
        cause = f"{subject} is a Helm hook, so each upgrade deletes it first."
        advice = "Remove helm.sh/hook. If the hook is already deployed, run `helm upgrade --take-ownership` once."
    else:
        cause = f"An annotation makes Argo CD or Flux delete {subject} before it is applied."
        advice = "Remove the annotation that makes it a hook or forces its replacement."
    return cause, Fix(subject, "metadata.annotations", advice)


def _target_ports(service: Object) -> set[object]:
    return {port.get("targetPort") or port["port"] for port in field(service, "spec.ports") or ()}


def _without_long_value(message: str) -> str:
    """`Invalid value: {…}: field is immutable` can quote a whole Pod template, and a diff can follow."""
    problem, _, rest = message.partition("\n")[0].partition(": ")
    value, _, detail = rest.rpartition(": ")
    is_long = problem == "Invalid value" and len(value) > VALUE_LENGTH_MAX
    return f"{problem}: {detail if is_long else rest}"
