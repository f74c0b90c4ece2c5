"""Adapts workloads that depend on programs which do not run in the simulation, such as KEDA or a second scheduler.

`dry_run.py` checks that the API server would also accept the original.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase

from kubesim.api import json_codec
from kubesim.api.meta import field, with_fields
from kubesim.api.stored import Object
from kubesim.apiserver.pod_security.baseline import APP_ARMOR_ANNOTATION
from kubesim.importing.cluster.world import pod_specs
from kubesim.kubelet.admission import SAFE_SYSCTLS
from kubesim.testing.applications.installing.selection import listing
from kubesim.testing.applications.model.demands import MALFORMED
from kubesim.testing.applications.model.findings import FindingKind, Fix, Mistake, subject_of

READINESS_GATES = "These readiness gates are true as soon as the containers are ready: {}."
SCHEDULING_GATES = "These scheduling gates are removed immediately: {}."
SCHEDULERS = "These schedulers place Pods as the default scheduler does: {}."
DEVICES = "Every node has enough devices for these resource claims: {}."
SYSTEMS = "Pods for these operating systems behave like Linux Pods: {}."
SYSCTLS = "The kubelets allow these sysctls: {}."
APP_ARMOR = "Every node has these AppArmor profiles: {}."
KEDA = "The load is low, so these ScaledObjects keep their minReplicaCount, or one replica if that is 0: {}."
# A kubelet can allow only the sysctls that the kernel isolates for each Pod, so never one such as vm.max_map_count.
NAMESPACED_SYSCTLS = ("kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue.", "net.")
# Pod Security Admission requires these fields only of Linux containers.
RESTRICTED_LINUX = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "seccompProfile": {"type": "RuntimeDefault"},
}
REPLACED = "kubesim.dev/replaced-fields"  # This annotation lets an upgrade of such a field change the Pod template.
SCALED_BY = "kubesim.dev/scaled-object"  # The annotation that names the ScaledObject, which is not installed.


def adapt_workloads(
    objects: Sequence[Object], custom: Sequence[Object], schedulers: Collection[str]
) -> tuple[list[Object], list[str]]:
    """The objects as they are applied, and the assumptions. The cluster runs these `schedulers`."""
    scalers = [each for each in custom if each["kind"] == "ScaledObject"]
    adapted = []
    assumed: dict[str, list[str]] = {}
    for obj in objects:
        names: list[tuple[str, str]] = []
        result = obj
        with suppress(*MALFORMED):
            for spec in pod_specs(obj):
                path = _path_of_pod_spec(obj)
                replaced: Object = {}
                for sentence, found, fields in _changes(spec, schedulers):
                    names += [(sentence, name) for name in found]
                    result = with_fields(result, fields, *path)
                    replaced |= {name: spec[name] for name in fields}
                if replaced:
                    annotation = {REPLACED: json_codec.dumps(replaced, sort_keys=True, default=str).decode()}
                    result = with_fields(result, annotation, *path[:-1], "metadata", "annotations")
                result = _as_linux(result, path) if "os" in replaced else result
                result = _without_device_claims(result, path) if spec.get("resourceClaims") else result
                result = _without_local_app_armor(result, path, names)
            for scaler in _scaled_objects_of(obj, scalers):
                names.append((KEDA, scaler["metadata"]["name"]))
                result = with_fields(result, {"replicas": max(1, scaler["spec"].get("minReplicaCount") or 0)}, "spec")
                result = with_fields(result, {SCALED_BY: str(scaler["metadata"]["name"])}, "metadata", "annotations")
        adapted.append(result)
        for sentence, name in names:
            assumed.setdefault(sentence, []).append(str(name))
    return adapted, [sentence.format(listing(names)) for sentence, names in assumed.items()]


def sysctl_mistakes(objects: Sequence[Object]) -> Iterator[Mistake]:
    """The workloads that no kubelet admits. In the simulation, their controllers would create Pods without end."""
    for obj in objects:
        unsafe = (name for spec in pod_specs(obj) for name in _unsafe_sysctls(spec))
        if names := listing(name for name in unsafe if not name.startswith(NAMESPACED_SYSCTLS)):
            subject = subject_of(obj)
            cause = f"Every kubelet rejects them with SysctlForbidden, because these sysctls affect the node: {names}."
            path = ".".join((*_path_of_pod_spec(obj), "securityContext.sysctls"))
            fix = Fix(subject, path, "Set them on the nodes, or in a privileged init container.")
            yield Mistake(FindingKind.NOT_STARTED, subject, f"Pods of {subject} cannot start", cause, fix)


def _unsafe_sysctls(spec: Object) -> list[str]:
    names = [each["name"].replace("/", ".") for each in field(spec, "securityContext.sysctls") or ()]
    return [name for name in names if not any(fnmatchcase(name, each) for each in SAFE_SYSCTLS)]


def _path_of_pod_spec(obj: Object) -> list[str]:
    paths = {"Pod": "spec", "CronJob": "spec.jobTemplate.spec.template.spec"}
    return paths.get(obj["kind"], "spec.template.spec").split(".")


def _changes(spec: Object, schedulers: Collection[str]) -> Iterator[tuple[str, list[str], Object]]:
    """The assumptions for a Pod's spec, each with the names that it lists and the fields that it changes."""
    for sentence, name, key in (
        (READINESS_GATES, "readinessGates", "conditionType"),
        (SCHEDULING_GATES, "schedulingGates", "name"),
        (DEVICES, "resourceClaims", "name"),
    ):
        if spec.get(name):
            yield sentence, [each[key] for each in spec[name]], {name: None}
    if spec.get("schedulerName") and spec["schedulerName"] not in schedulers:
        yield SCHEDULERS, [spec["schedulerName"]], {"schedulerName": None}
    if field(spec, "os.name") == "windows":
        yield SYSTEMS, [spec["os"]["name"]], {"os": None}
    if unsafe := _unsafe_sysctls(spec):
        yield SYSCTLS, unsafe, {"securityContext": with_fields(spec["securityContext"], {"sysctls": None})}


def _containers(spec: Object) -> Iterator[tuple[str, list[Object]]]:
    return ((name, spec[name]) for name in ("initContainers", "containers") if spec.get(name))


def _as_linux(obj: Object, path: Sequence[str]) -> Object:
    changes = {
        name: [with_fields(each, RESTRICTED_LINUX, "securityContext") for each in containers]
        for name, containers in _containers(field(obj, ".".join(path)))
    }
    return with_fields(obj, changes, *path)


def _without_device_claims(obj: Object, path: Sequence[str]) -> Object:
    spec = field(obj, ".".join(path))
    changes = {
        name: [with_fields(each, {"claims": None}, "resources") for each in containers]
        for name, containers in _containers(spec)
    }
    return with_fields(obj, changes, *path)


def _without_local_app_armor(obj: Object, path: Sequence[str], names: list[tuple[str, str]]) -> Object:
    """Replaces the profiles with the runtime's default, which Pod Security Admission allows as well."""

    def with_default_profile(owner: Object) -> Object:
        profile = field(owner, "securityContext.appArmorProfile") or {}
        if profile.get("type") != "Localhost":
            return owner
        names.append((APP_ARMOR, profile["localhostProfile"]))
        return with_fields(owner, {"appArmorProfile": {"type": "RuntimeDefault"}}, "securityContext")

    annotations = (*path[:-1], "metadata", "annotations")
    for name, value in (field(obj, ".".join(annotations)) or {}).items():
        if name.startswith(APP_ARMOR_ANNOTATION) and value.startswith("localhost/"):
            names.append((APP_ARMOR, value.removeprefix("localhost/")))
            obj = with_fields(obj, {name: "runtime/default"}, *annotations)
    spec = with_default_profile(field(obj, ".".join(path)))
    changes = {name: list(map(with_default_profile, containers)) for name, containers in _containers(spec)}
    return with_fields(obj, {**spec, **changes}, *path)


def _scaled_objects_of(obj: Object, scalers: Sequence[Object]) -> Iterator[Object]:
    metadata = obj["metadata"]
    for scaler in scalers:
        target = field(scaler, "spec.scaleTargetRef") or {}
        found = (target.get("kind") or "Deployment", scaler["metadata"]["namespace"], target.get("name"))
        if found == (obj["kind"], metadata.get("namespace"), metadata["name"]):
            yield scaler
