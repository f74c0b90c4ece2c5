"""The levels that a namespace's labels ask for, and the checks that belong to a level.

There is a level and a version each for enforcing, auditing and warning. If only `enforce` is set, it also counts for
warnings. Checks of baseline come first, then those of restricted, each by name. A check of restricted replaces that of
baseline for the same field.
Upstream: k8s.io/pod-security-admission/{api/helpers.go,policy/registry.go}. Left out: the annotations of seccomp
before 1.19.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid
from kubesim.apiserver.pod_security import baseline
from kubesim.apiserver.pod_security.baseline import PROFILES, seccomp_profile
from kubesim.apiserver.pod_security.parts import (
    Check,
    Violation,
    is_in_user_namespace,
    is_windows,
    names_where,
    plural,
    quoted,
    security_of,
    setters,
    some_containers,
)

# -- restricted ----------------------------------------------------------------------------------------
# The checks of the level restricted, in addition to those of baseline.
#
# Upstream: k8s.io/pod-security-admission/policy/check_*.go.

VOLUME_TYPES = (
    "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "persistentVolumeClaim", "projected", "secret",
)  # fmt: skip
RESTRICTED_TYPES = (
    "hostPath", "gcePersistentDisk", "awsElasticBlockStore", "gitRepo", "nfs", "iscsi", "glusterfs", "rbd",
    "flexVolume", "cinder", "cephfs", "flocker", "fc", "azureFile", "vsphereVolume", "quobyte", "azureDisk",
    "photonPersistentDisk", "portworxVolume", "scaleIO", "storageos",
)  # fmt: skip


def allow_privilege_escalation(_: Object, spec: Object) -> Violation | None:
    """allowPrivilegeEscalation must be false."""
    names = names_where(spec, lambda each: security_of(each).get("allowPrivilegeEscalation") is not False)
    if not names:
        return None
    detail = f"{some_containers(names)} must set securityContext.allowPrivilegeEscalation=false"
    return Violation("allowPrivilegeEscalation != false", detail)


def allow_privilege_escalation_25(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.25 not for Windows."""
    return None if is_windows(spec) else allow_privilege_escalation(metadata, spec)


def capabilities(_: Object, spec: Object) -> Violation | None:
    """All capabilities must be dropped; only NET_BIND_SERVICE can be added."""
    added: set[str] = set()

    def keeps(container: Object) -> bool:
        return "ALL" not in ((security_of(container).get("capabilities") or {}).get("drop") or ())

    def adds(container: Object) -> bool:
        wanted = (security_of(container).get("capabilities") or {}).get("add") or ()
        bad = [capability for capability in wanted if capability != "NET_BIND_SERVICE"]
        added.update(bad)
        return bool(bad)

    details = []
    if names := names_where(spec, keeps):
        details.append(f'{some_containers(names)} must set securityContext.capabilities.drop=["ALL"]')
    if names := names_where(spec, adds):
        include = quoted(sorted(added))
        details.append(f"{some_containers(names)} must not include {include} in securityContext.capabilities.add")
    return Violation("unrestricted capabilities", "; ".join(details)) if details else None


def capabilities_25(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.25 not for Windows."""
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
    use = plural("uses", names, "use")
    what = plural("restricted volume type", types)
    detail = f"{plural('volume', names)} {quoted(names)} {use} {what} {quoted(sorted(types))}"
    return Violation("restricted volume types", detail)


def run_as_non_root(_: Object, spec: Object) -> Violation | None:
    """runAsNonRoot must be true."""
    of_pod = security_of(spec).get("runAsNonRoot")
    who = setters(of_pod is False, names_where(spec, lambda each: security_of(each).get("runAsNonRoot") is False))
    if who:
        return Violation("runAsNonRoot != true", f"{who} must not set securityContext.runAsNonRoot=false")
    if of_pod:
        return None
    silent = names_where(spec, lambda each: security_of(each).get("runAsNonRoot") is None)
    if not silent:
        return None
    detail = f"pod or {some_containers(silent)} must set securityContext.runAsNonRoot=true"
    return Violation("runAsNonRoot != true", detail)


def run_as_non_root_35(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.35 root is allowed in a user namespace."""
    return None if is_in_user_namespace(spec) else run_as_non_root(metadata, spec)


def run_as_user(_: Object, spec: Object) -> Violation | None:
    """runAsUser must not be 0."""

    def is_bad(holder: Object) -> bool:
        return security_of(holder).get("runAsUser") == 0

    who = setters(is_bad(spec), names_where(spec, is_bad))
    return Violation("runAsUser=0", f"{who} must not set runAsUser=0") if who else None


def run_as_user_35(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.35 root is allowed in a user namespace."""
    return None if is_in_user_namespace(spec) else run_as_user(metadata, spec)


def seccomp_profile_required(metadata: Object, spec: Object) -> Violation | None:
    """A seccomp profile is required."""
    wrong = seccomp_profile(metadata, spec)
    if wrong is not None:
        return wrong
    if (security_of(spec).get("seccompProfile") or {}).get("type") in PROFILES:
        return None
    silent = names_where(spec, lambda each: security_of(each).get("seccompProfile") is None)
    if not silent:
        return None
    words = 'must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost"'
    return Violation("seccompProfile", f"pod or {some_containers(silent)} {words}")


def seccomp_profile_required_25(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.25 not for Windows."""
    return None if is_windows(spec) else seccomp_profile_required(metadata, spec)


# -- levels --------------------------------------------------------------------------------------------

PREFIX = "pod-security.kubernetes.io/"
PRIVILEGED = "privileged"
BASELINE = "baseline"
RESTRICTED = "restricted"
LEVELS = (PRIVILEGED, BASELINE, RESTRICTED)
LATEST = 1_000_000  # As a minor version.
_VERSION = re.compile(r"v1\.(0|[1-9][0-9]*)")
Versions = tuple[tuple[int, Check], ...]  # (the first minor version that it is of, the check), oldest first.

BASELINE_CHECKS: tuple[tuple[str, Versions], ...] = (
    ("appArmorProfile", ((0, baseline.app_armor_profile),)),
    ("capabilities_baseline", ((0, baseline.capabilities),)),
    ("hostNamespaces", ((0, baseline.host_namespaces),)),
    ("hostPathVolumes", ((0, baseline.host_path_volumes),)),
    ("hostPorts", ((0, baseline.host_ports),)),
    ("hostProbesAndHostLifecycle", ((34, baseline.host_probes),)),
    ("privileged", ((0, baseline.privileged),)),
    ("procMount", ((0, baseline.proc_mount), (35, baseline.proc_mount_35))),
    ("seLinuxOptions", ((0, baseline.se_linux_options), (31, baseline.se_linux_options_31))),
    ("seccompProfile_baseline", ((19, baseline.seccomp_profile),)),
    (
        "sysctls",
        ((0, baseline.sysctls), (27, baseline.sysctls_27), (29, baseline.sysctls_29), (32, baseline.sysctls_32)),
    ),
    ("windowsHostProcess", ((0, baseline.windows_host_process),)),
)
RESTRICTED_CHECKS: tuple[tuple[str, Versions], ...] = (
    (
        "allowPrivilegeEscalation",
        ((8, allow_privilege_escalation), (25, allow_privilege_escalation_25)),
    ),
    ("capabilities_restricted", ((22, capabilities), (25, capabilities_25))),
    ("restrictedVolumes", ((0, restricted_volumes),)),
    ("runAsNonRoot", ((0, run_as_non_root), (35, run_as_non_root_35))),
    ("runAsUser", ((23, run_as_user), (35, run_as_user_35))),
    (
        "seccompProfile_restricted",
        ((19, seccomp_profile_required), (25, seccomp_profile_required_25)),
    ),
)
# The check of restricted that takes the place of one of baseline.
OVERRIDES = {
    "capabilities_restricted": "capabilities_baseline",
    "restrictedVolumes": "hostPathVolumes",
    "seccompProfile_restricted": "seccompProfile_baseline",
}


class LevelVersion(NamedTuple):
    """A level as it was defined in Kubernetes 1.`minor`."""

    level: str = PRIVILEGED
    minor: int = LATEST

    def __str__(self) -> str:
        return f"{self.level}:{'latest' if self.minor == LATEST else f'v1.{self.minor}'}"


class Policy(NamedTuple):
    """The levels of a namespace."""

    enforce: LevelVersion = LevelVersion()
    audit: LevelVersion = LevelVersion()
    warn: LevelVersion = LevelVersion()


def policy_of(labels: Mapping[str, str]) -> tuple[Policy, list[FieldError]]:
    """The policy, and what is wrong with the labels. An unknown level is enforced as the strictest."""
    problems: list[FieldError] = []
    found: dict[str, LevelVersion] = {}
    for mode in Policy._fields:
        level = labels.get(PREFIX + mode)
        version = labels.get(f"{PREFIX}{mode}-version")
        result = LevelVersion()
        if level is not None:
            known = level in LEVELS
            fallback = RESTRICTED if mode == "enforce" else PRIVILEGED
            result = result._replace(level=level if known else fallback)
            if not known:
                words = f"must be one of {', '.join(LEVELS)}"
                problems.append(invalid(f"metadata.labels[{PREFIX}{mode}]", level, words))
        if version is not None:
            minor = _minor(version)
            result = result._replace(minor=LATEST if minor is None else minor)
            if minor is None:
                path = f"metadata.labels[{PREFIX}{mode}-version]"
                problems.append(invalid(path, version, 'must be "latest" or "v1.x"'))
        found[mode] = result
    enforce = found["enforce"]
    warn = found["warn"]
    if labels.get(PREFIX + "enforce") in LEVELS and PREFIX + "warn" not in labels and stricter(enforce, warn):
        has_version = f"{PREFIX}warn-version" in labels
        found["warn"] = LevelVersion(enforce.level, warn.minor if has_version else enforce.minor)
    return Policy(**found), problems


def stricter(first: LevelVersion, second: LevelVersion) -> bool:
    """Whether the first level allows less."""
    return LEVELS.index(first.level) > LEVELS.index(second.level)


def _minor(version: str) -> int | None:
    if version == "latest":
        return LATEST
    match = _VERSION.fullmatch(version)
    return int(match[1]) if match else None


def evaluate(wanted: LevelVersion, metadata: Object, spec: Object) -> list[Violation]:
    """The violations of a Pod or a template."""
    if wanted.level == PRIVILEGED:
        return []
    checks = {name: check for name, versions in BASELINE_CHECKS if (check := _as_of(versions, wanted.minor))}
    if wanted.level == RESTRICTED:
        for name, versions in RESTRICTED_CHECKS:
            check = _as_of(versions, wanted.minor)
            if check is not None:
                checks.pop(OVERRIDES.get(name, ""), None)
                checks[name] = check
    return [violation for check in checks.values() if (violation := check(metadata, spec)) is not None]


def explain(violations: Sequence[Violation]) -> str:
    """`host namespaces (hostNetwork=true), privileged (container "c" …)`."""
    return ", ".join(f"{each.reason} ({each.detail})" if each.detail else each.reason for each in violations)


def _as_of(versions: Versions, minor: int) -> Check | None:
    found = None
    for first, check in versions:
        if first <= minor:
            found = check
    return found
