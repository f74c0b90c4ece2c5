"""Derives a manifest from a live object: what a user would write to create it again.

It removes what the control plane, a kubelet or a deployment tool added: status, UIDs, revisions, timestamps, managed
fields, owners, cluster IPs and the ServiceAccount token volume. `manifest_of` keeps the placement of an object (a Pod's
node, a claim's volume). `short_manifest_of` also removes the placement and default values.
"""

import re
from collections.abc import Callable
from typing import Any

from kubesim.api.services import DEPLOYMENT_REVISION
from kubesim.api.stored import Object

KEPT_METADATA = ("name", "namespace", "generateName", "labels", "annotations")
DROPPED_ANNOTATIONS = re.compile(
    r"kubectl\.kubernetes\.io/last-applied-configuration|kubernetes\.io/config\..*|pv\.kubernetes\.io/.*"
    r"|volume\.(beta\.)?kubernetes\.io/storage-provisioner|volume\.kubernetes\.io/selected-node"
    r"|cni\.projectcalico\.org/.*|k8s\.v1\.cni\.cncf\.io/.*|kubernetes\.io/limit-ranger"
)
TOKEN_VOLUME = "kube-api-access-"
# Fields that admission computes from priorityClassName, or that are assigned again.
POD_FIELDS = ("priority", "preemptionPolicy", "ephemeralContainers", "serviceAccount")
SERVICE_FIELDS = ("clusterIPs", "healthCheckNodePort")
JOB_LABELS = re.compile(r"(batch\.kubernetes\.io/)?(controller-uid|job-name)")

SHORT_METADATA = ("name", "labels", "annotations")
# Custom resources can have the same kinds and fields as these API versions, with another meaning.
BUILT_IN_VERSIONS = ("v1", "apps/v1", "batch/v1")
PLACEMENT = {"Pod": "nodeName", "PersistentVolumeClaim": "volumeName"}
LEFT_OUT: dict[str, tuple[str, ...]] = {
    "Service": ("ipFamilies", "ipFamilyPolicy"),
    **{kind: (name,) for kind, name in PLACEMENT.items()},
}
SPEC_DEFAULTS: dict[str, Object] = {
    "Service": {"internalTrafficPolicy": "Cluster", "sessionAffinity": "None"},
    "Job": {"manualSelector": False},
}
POD_DEFAULTS: Object = {
    "restartPolicy": "Always", "terminationGracePeriodSeconds": 30, "dnsPolicy": "ClusterFirst",
    "schedulerName": "default-scheduler", "enableServiceLinks": True, "serviceAccountName": "default",
}  # fmt: skip
CONTAINER_DEFAULTS: Object = {"terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File"}
DEFAULT_TOLERATIONS = [
    {"key": f"node.kubernetes.io/{name}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}
    for name in ("not-ready", "unreachable")
]


def manifest_of(obj: Object) -> Object:
    """The manifest that recreates an object with the same placement."""
    metadata = {key: obj["metadata"][key] for key in KEPT_METADATA if obj["metadata"].get(key)}
    if annotations := {key: value for key, value in metadata.get("annotations", {}).items() if is_own(key)}:
        metadata["annotations"] = annotations
    else:
        metadata.pop("annotations", None)
    rest = {key: value for key, value in obj.items() if key not in ("status", "metadata", "apiVersion", "kind")}
    made: Object = {"apiVersion": obj["apiVersion"], "kind": obj["kind"], "metadata": metadata, **rest}
    cleaner = CLEANERS.get(obj["kind"]) if obj["apiVersion"] in BUILT_IN_VERSIONS else None
    return made if cleaner is None else cleaner(made)


def is_own(annotation: str) -> bool:
    """Whether an annotation may have been written by a user."""
    return DROPPED_ANNOTATIONS.fullmatch(annotation) is None


def pod(obj: Object) -> Object:
    """A Pod keeps its node. Selector terms added by the server are removed, because it would reject them."""
    spec = pod_spec(obj.get("spec") or {})
    if constraints := spec.get("topologySpreadConstraints"):
        spec["topologySpreadConstraints"] = [without_label_keys(each) for each in constraints]
    if affinity := spec.get("affinity"):
        spec["affinity"] = {kind: without_label_keys(terms) for kind, terms in affinity.items()}
    return {**obj, "spec": spec}


def without_label_keys(part: Any) -> Any:
    """The terms without the expressions generated from `matchLabelKeys` and `mismatchLabelKeys` at Pod creation."""
    if isinstance(part, list):
        return [without_label_keys(each) for each in part]
    if not isinstance(part, dict):
        return part
    names = {"In": part.get("matchLabelKeys") or (), "NotIn": part.get("mismatchLabelKeys") or ()}
    if not any(names.values()):
        return {key: without_label_keys(value) for key, value in part.items()}
    selector = part.get("labelSelector") or {}
    kept = [e for e in selector.get("matchExpressions") or () if e["key"] not in names.get(e["operator"], ())]
    return {
        **part,
        "labelSelector": without(selector, ("matchExpressions",)) | ({"matchExpressions": kept} if kept else {}),
    }


def pod_spec(spec: dict[str, Any]) -> dict[str, Any]:
    """A Pod spec without the ServiceAccount token volume and its mounts."""
    clean = without(spec, POD_FIELDS)
    clean["volumes"] = [each for each in spec.get("volumes") or () if not each["name"].startswith(TOKEN_VOLUME)]
    for key in ("containers", "initContainers"):
        if key in spec:
            clean[key] = [without_token(container) for container in spec[key]]
    return {key: value for key, value in clean.items() if value not in ([], {}, None)}


def without_token(container: dict[str, Any]) -> dict[str, Any]:
    """A container without the mount of the ServiceAccount token."""
    mounts = [each for each in container.get("volumeMounts") or () if not each["name"].startswith(TOKEN_VOLUME)]
    clean = {**container, "volumeMounts": mounts}
    return {key: value for key, value in clean.items() if value not in ([], {}, None)}


def service(obj: Object) -> Object:
    """A Service without its cluster IP, which is allocated again. A headless Service stays headless."""
    spec = without(obj.get("spec") or {}, SERVICE_FIELDS)
    if spec.get("clusterIP") != "None":
        spec.pop("clusterIP", None)
    return {**obj, "spec": spec}


def volume(obj: Object) -> Object:
    """A PersistentVolume that keeps its claimRef, but not the claim's UID."""
    spec = dict(obj.get("spec") or {})
    if claim := spec.get("claimRef"):
        spec["claimRef"] = {key: claim[key] for key in ("apiVersion", "kind", "namespace", "name") if key in claim}
    return {**obj, "spec": spec}


def service_account(obj: Object) -> Object:
    """A ServiceAccount without its legacy token Secrets."""
    return without(obj, ("secrets",))


def job(obj: Object) -> Object:
    """A Job without its generated selector and labels. With `manualSelector`, the user set them and they are kept."""
    if (obj.get("spec") or {}).get("manualSelector"):
        return obj
    spec = without(obj.get("spec") or {}, ("selector",))
    template = spec.get("template") or {}
    spec["template"] = {**template, "metadata": without_job_labels(template.get("metadata") or {})}
    return {**obj, "metadata": without_job_labels(obj["metadata"]), "spec": spec}


def without_job_labels(metadata: Object) -> Object:
    """Metadata without the labels that name the Job and its uid."""
    labels = metadata.get("labels") or {}
    return {**metadata, "labels": {key: value for key, value in labels.items() if not JOB_LABELS.fullmatch(key)}}


def namespace(obj: Object) -> Object:
    """A Namespace without its finalizers, which the server sets."""
    return without(obj, ("spec",))


CLEANERS: dict[str, Callable[[Object], Object]] = {
    "Pod": pod,
    "Service": service,
    "PersistentVolume": volume,
    "ServiceAccount": service_account,
    "Job": job,
    "Namespace": namespace,
}


def short_manifest_of(obj: Object) -> Object:
    """The shortest form of the manifest: without defaults, and without a namespace, a node or a volume."""
    made = manifest_of(obj)
    own = {key: made["metadata"].get(key) for key in SHORT_METADATA}
    own["annotations"] = without(own["annotations"] or {}, (DEPLOYMENT_REVISION,))
    made["metadata"] = {key: value for key, value in own.items() if value}
    if "spec" in made and obj["apiVersion"] in BUILT_IN_VERSIONS:
        made["spec"] = _short_spec(obj["kind"], made["spec"])
    return made


def _short_spec(kind: str, spec: Object) -> Object:
    spec = _without_defaults(without(spec, LEFT_OUT.get(kind, ())), SPEC_DEFAULTS.get(kind, {}))
    if kind == "Pod":
        return _short_pod_spec(spec)
    if "template" in spec:
        template = spec["template"]
        metadata = without(template.get("metadata") or {}, ("creationTimestamp",))
        kept = {key: value for key, value in metadata.items() if value}
        short = {"spec": _short_pod_spec(pod_spec(template.get("spec") or {}))}
        spec = {**spec, "template": {"metadata": kept, **short} if kept else short}
    return spec


def _short_pod_spec(spec: Object) -> Object:
    spec = _without_defaults(spec, POD_DEFAULTS)
    for field in ("containers", "initContainers"):
        if field in spec:
            spec[field] = [_without_defaults(container, CONTAINER_DEFAULTS) for container in spec[field]]
    tolerations = [each for each in spec.pop("tolerations", ()) if each not in DEFAULT_TOLERATIONS]
    return {**spec, "tolerations": tolerations} if tolerations else spec


def _without_defaults(fields: Object, defaults: Object) -> Object:
    return {key: value for key, value in fields.items() if defaults.get(key, ...) != value}


def without(fields: dict[str, Any], keys: tuple[str, ...]) -> dict[str, Any]:
    """A copy without some keys."""
    return {key: value for key, value in fields.items() if key not in keys}
