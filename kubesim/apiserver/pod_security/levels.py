"""Reads the Pod Security levels from a namespace's labels, and evaluates the checks of a level.

Each of the modes enforce, audit and warn has a level and a version. `warn` defaults to the level of `enforce`. Baseline
checks run first, then restricted checks, each sorted by name. A restricted check overrides the baseline check of the
same field.
Upstream: k8s.io/pod-security-admission/{api/helpers.go,policy/registry.go}. Left out: the annotations of seccomp
before 1.19.
"""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid
from kubesim.apiserver.pod_security import baseline
from kubesim.apiserver.pod_security.parts import (
    Check,
    Violation,
)
from kubesim.apiserver.pod_security.restricted import (
    allow_privilege_escalation,
    allow_privilege_escalation_25,
    capabilities,
    capabilities_25,
    restricted_volumes,
    run_as_non_root,
    run_as_non_root_35,
    run_as_user,
    run_as_user_35,
    seccomp_profile_required,
    seccomp_profile_required_25,
)

PREFIX = "pod-security.kubernetes.io/"
PRIVILEGED = "privileged"
BASELINE = "baseline"
RESTRICTED = "restricted"
LEVELS = (PRIVILEGED, BASELINE, RESTRICTED)
LATEST = 1_000_000  # As a minor version.
_VERSION = re.compile(r"v1\.(0|[1-9][0-9]*)")
Versions = tuple[tuple[int, Check], ...]  # Pairs of a minimum minor version and its check, oldest first.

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
        (
            (0, baseline.sysctls),
            (27, baseline.sysctls_27),
            (29, baseline.sysctls_29),
            (32, baseline.sysctls_32),
            (37, baseline.sysctls_37),
        ),
    ),
    ("windowsHostProcess", ((0, baseline.windows_host_process),)),
)
RESTRICTED_CHECKS: tuple[tuple[str, Versions], ...] = (
    (
        "allowPrivilegeEscalation",
        ((8, allow_privilege_escalation), (25, allow_privilege_escalation_25)),
    ),
    ("capabilities_restricted", ((22, capabilities), (25, capabilities_25))),
    ("procMount_restricted", ((35, baseline.proc_mount),)),  # Also in a user namespace.
    ("restrictedVolumes", ((0, restricted_volumes),)),
    ("runAsNonRoot", ((0, run_as_non_root), (35, run_as_non_root_35))),
    ("runAsUser", ((23, run_as_user), (35, run_as_user_35))),
    (
        "seccompProfile_restricted",
        ((19, seccomp_profile_required), (25, seccomp_profile_required_25)),
    ),
)
# The baseline check that each restricted check overrides.
OVERRIDES = {
    "capabilities_restricted": "capabilities_baseline",
    "procMount_restricted": "procMount",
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


def policy_to_evaluate(labels: Mapping[str, str]) -> tuple[Policy, list[FieldError]]:
    """Returns a namespace's policy and the errors in its labels. An unknown enforce level means restricted."""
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
                message = f"must be one of {', '.join(LEVELS)}"
                problems.append(invalid(f"metadata.labels[{PREFIX}{mode}]", level, message))
        if version is not None:
            minor = _parse_minor_version(version)
            result = result._replace(minor=LATEST if minor is None else minor)
            if minor is None:
                path = f"metadata.labels[{PREFIX}{mode}-version]"
                problems.append(invalid(path, version, 'must be "latest" or "v1.x"'))
        found[mode] = result
    enforce = found["enforce"]
    warn = found["warn"]
    if labels.get(PREFIX + "enforce") in LEVELS and PREFIX + "warn" not in labels and is_stricter(enforce, warn):
        has_version = f"{PREFIX}warn-version" in labels
        found["warn"] = LevelVersion(enforce.level, warn.minor if has_version else enforce.minor)
    return Policy(**found), problems


def is_stricter(first: LevelVersion, second: LevelVersion) -> bool:
    """Whether the first level allows less."""
    return LEVELS.index(first.level) > LEVELS.index(second.level)


def _parse_minor_version(version: str) -> int | None:
    if version == "latest":
        return LATEST
    match = _VERSION.fullmatch(version)
    return int(match[1]) if match else None


def evaluate_pod(level_version: LevelVersion, metadata: Object, spec: Object) -> list[Violation]:
    """Returns the violations of a Pod or a template."""
    if level_version.level == PRIVILEGED:
        return []
    checks = {
        name: check
        for name, versions in BASELINE_CHECKS
        if (check := _check_for_version(versions, level_version.minor))
    }
    if level_version.level == RESTRICTED:
        for name, versions in RESTRICTED_CHECKS:
            check = _check_for_version(versions, level_version.minor)
            if check is not None:
                checks.pop(OVERRIDES.get(name, ""), None)
                checks[name] = check
    return [violation for check in checks.values() if (violation := check(metadata, spec)) is not None]


def forbidden_detail(violations: Sequence[Violation]) -> str:
    """Formats violations, for example `host namespaces (hostNetwork=true), privileged (container "c" …)`."""
    return ", ".join(f"{each.reason} ({each.detail})" if each.detail else each.reason for each in violations)


def _check_for_version(versions: Versions, minor: int) -> Check | None:
    found = None
    for first, check in versions:
        if first <= minor:
            found = check
    return found
