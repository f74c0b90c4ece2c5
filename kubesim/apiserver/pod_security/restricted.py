"""The checks that the restricted level adds to those of baseline.

Upstream: k8s.io/pod-security-admission/policy/check_*.go.
"""

from kubesim.api.stored import Object
from kubesim.apiserver.pod_security.baseline import PROFILES, seccomp_profile
from kubesim.apiserver.pod_security.parts import (
    Violation,
    container_names_where,
    format_containers,
    format_setters,
    is_in_user_namespace,
    is_windows,
    join_quote,
    pluralize,
    security_context_of,
)

VOLUME_TYPES = (
    "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image", "persistentVolumeClaim", "projected", "secret",
)  # fmt: skip
RESTRICTED_TYPES = (
    "hostPath", "gcePersistentDisk", "awsElasticBlockStore", "gitRepo", "nfs", "iscsi", "glusterfs", "rbd",
    "flexVolume", "cinder", "cephfs", "flocker", "fc", "azureFile", "vsphereVolume", "quobyte", "azureDisk",
    "photonPersistentDisk", "portworxVolume", "scaleIO", "storageos",
)  # fmt: skip


def allow_privilege_escalation(_: Object, spec: Object) -> Violation | None:
    """allowPrivilegeEscalation must be false."""
    names = container_names_where(
        spec, lambda each: security_context_of(each).get("allowPrivilegeEscalation") is not False
    )
    if not names:
        return None
    detail = f"{format_containers(names)} must set securityContext.allowPrivilegeEscalation=false"
    return Violation("allowPrivilegeEscalation != false", detail)


def allow_privilege_escalation_25(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.25, Windows Pods are exempt."""
    return None if is_windows(spec) else allow_privilege_escalation(metadata, spec)


def capabilities(_: Object, spec: Object) -> Violation | None:
    """All capabilities must be dropped; only NET_BIND_SERVICE can be added."""
    added: set[str] = set()

    def keeps(container: Object) -> bool:
        return "ALL" not in ((security_context_of(container).get("capabilities") or {}).get("drop") or ())

    def adds(container: Object) -> bool:
        requested = (security_context_of(container).get("capabilities") or {}).get("add") or ()
        bad = [capability for capability in requested if capability != "NET_BIND_SERVICE"]
        added.update(bad)
        return bool(bad)

    details = []
    if names := container_names_where(spec, keeps):
        details.append(f'{format_containers(names)} must set securityContext.capabilities.drop=["ALL"]')
    if names := container_names_where(spec, adds):
        include = join_quote(sorted(added))
        details.append(f"{format_containers(names)} must not include {include} in securityContext.capabilities.add")
    return Violation("unrestricted capabilities", "; ".join(details)) if details else None


def capabilities_25(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.25, Windows Pods are exempt."""
    return None if is_windows(spec) else capabilities(metadata, spec)


def restricted_volumes(_: Object, spec: Object) -> Violation | None:
    """Only types of volumes without access to the node are allowed."""
    names = []
    types = set()
    for volume in spec.get("volumes") or ():
        if any(volume.get(kind) is not None for kind in VOLUME_TYPES):
            continue
        names.append(volume["name"])
        types.add(next((kind for kind in RESTRICTED_TYPES if volume.get(kind) is not None), "unknown"))
    if not names:
        return None
    use = pluralize("uses", names, "use")
    what = pluralize("restricted volume type", types)
    detail = f"{pluralize('volume', names)} {join_quote(names)} {use} {what} {join_quote(sorted(types))}"
    return Violation("restricted volume types", detail)


def run_as_non_root(_: Object, spec: Object) -> Violation | None:
    """runAsNonRoot must be true."""
    of_pod = security_context_of(spec).get("runAsNonRoot")
    bad_setters = format_setters(
        of_pod is False,
        container_names_where(spec, lambda each: security_context_of(each).get("runAsNonRoot") is False),
    )
    if bad_setters:
        return Violation("runAsNonRoot != true", f"{bad_setters} must not set securityContext.runAsNonRoot=false")
    if of_pod:
        return None
    unset = container_names_where(spec, lambda each: security_context_of(each).get("runAsNonRoot") is None)
    if not unset:
        return None
    detail = f"pod or {format_containers(unset)} must set securityContext.runAsNonRoot=true"
    return Violation("runAsNonRoot != true", detail)


def run_as_non_root_35(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.35 root is allowed in a user namespace."""
    return None if is_in_user_namespace(spec) else run_as_non_root(metadata, spec)


def run_as_user(_: Object, spec: Object) -> Violation | None:
    """runAsUser must not be 0."""

    def is_bad(holder: Object) -> bool:
        return security_context_of(holder).get("runAsUser") == 0

    bad_setters = format_setters(is_bad(spec), container_names_where(spec, is_bad))
    return Violation("runAsUser=0", f"{bad_setters} must not set runAsUser=0") if bad_setters else None


def run_as_user_35(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.35 root is allowed in a user namespace."""
    return None if is_in_user_namespace(spec) else run_as_user(metadata, spec)


def seccomp_profile_required(metadata: Object, spec: Object) -> Violation | None:
    """A seccomp profile is required."""
    errors = seccomp_profile(metadata, spec)
    if errors is not None:
        return errors
    if (security_context_of(spec).get("seccompProfile") or {}).get("type") in PROFILES:
        return None
    unset = container_names_where(spec, lambda each: security_context_of(each).get("seccompProfile") is None)
    if not unset:
        return None
    message = 'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"'
    return Violation("seccompProfile", f"pod or {format_containers(unset)} {message}")


def seccomp_profile_required_25(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.25, Windows Pods are exempt."""
    return None if is_windows(spec) else seccomp_profile_required(metadata, spec)
