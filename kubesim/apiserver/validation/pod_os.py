"""Validation of `spec.os`, of the fields that only one operating system supports, and of Windows options.

Upstream: validateOS, validateLinux, validateWindows, validateWindowsSecurityContextOptions and
validateWindowsHostProcessPod in pkg/apis/core/validation.
"""

import re

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import each, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_subdomain
from kubesim.apiserver.validation.common import validate_optional_name, visit_containers

SYSTEMS = ("linux", "windows")
NOT_FOR_LINUX = "windows options cannot be set for a linux pod"
NOT_FOR_WINDOWS = "cannot be set for a windows pod"
# The fields of the Pod's and the containers' security contexts that Windows does not support.
LINUX_FIELDS = (
    "appArmorProfile", "seLinuxOptions", "seccompProfile", "fsGroup", "fsGroupChangePolicy", "sysctls", "capabilities",
    "readOnlyRootFilesystem", "privileged", "allowPrivilegeEscalation", "procMount", "runAsUser", "runAsGroup",
    "supplementalGroups", "supplementalGroupsPolicy", "seLinuxChangePolicy",
)  # fmt: skip
CREDENTIAL_SPEC_KIB_MAX = 64
DOMAIN_LENGTH_LIMIT = 256
USER_LENGTH_MAX = 104
NOT_IN_USER_NAMES = '"/\\:;|=,+*?<>@[]'

_DNS_LABEL = "[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?"
_NET_BIOS = r'[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}'
_DOMAIN_PATTERN = re.compile(rf"{_NET_BIOS}|{_DNS_LABEL}(?:\.{_DNS_LABEL})*")
_CONTROL_PATTERN = re.compile(r"[\x00-\x1f\x7f]")


def validate_os(spec: Object, path: str) -> list[FieldError]:
    """Validates a Pod spec that has an `os`."""
    name = spec["os"].get("name")
    if not name:
        return [required(f"{path}.os.name")]
    if name not in SYSTEMS:
        return [not_supported(f"{path}.os", name, SYSTEMS)]
    problems = []
    if name == "windows":
        fields = [field for field in ("hostUsers", "shareProcessNamespace") if spec.get(field) is not None]
        fields += [field for field in ("hostPID", "hostIPC") if spec.get(field)]
        problems += [forbidden(f"{path}.{field}", NOT_FOR_WINDOWS) for field in fields]
    for holder, at in ((spec, path), *visit_containers(spec, path)):
        context: Object = holder.get("securityContext") or {}
        if name == "windows":
            fields = [field for field in LINUX_FIELDS if context.get(field) not in (None, [])]
            problems += [forbidden(f"{at}.securityContext.{field}", NOT_FOR_WINDOWS) for field in fields]
        elif context.get("windowsOptions") is not None:
            problems.append(forbidden(f"{at}.securityContext.windowsOptions", NOT_FOR_LINUX))
    return problems


def validate_windows_options(options: Object, path: str) -> list[FieldError]:
    """Validates the `windowsOptions` of a security context."""
    name = options.get("gmsaCredentialSpecName")
    problems = validate_optional_name(f"{path}.gmsaCredentialSpecName", name, dns_subdomain)
    credentials = options.get("gmsaCredentialSpec")
    at = f"{path}.gmsaCredentialSpec"
    if credentials == "":
        problems.append(invalid(at, "", "gmsaCredentialSpec cannot be an empty string"))
    elif len(credentials or "") > CREDENTIAL_SPEC_KIB_MAX * 1024:
        problems.append(
            invalid(at, credentials, f"gmsaCredentialSpec size must be under {CREDENTIAL_SPEC_KIB_MAX} KiB")
        )
    user = options.get("runAsUserName")
    if user is not None:
        problems += each(f"{path}.runAsUserName", user, _user_name_problems(user))
    return problems


def _user_name_problems(name: str) -> list[str]:
    """Validates `USER` or `DOMAIN\\USER`."""
    if not name:
        return ["runAsUserName cannot be an empty string"]
    if _CONTROL_PATTERN.search(name):
        return ["runAsUserName cannot contain control characters"]
    if name.count("\\") > 1:
        return ["runAsUserName cannot contain more than one backslash"]
    domain, backslash, user = name.rpartition("\\")
    checks = (
        (len(domain) >= DOMAIN_LENGTH_LIMIT, f"Domain length must be under {DOMAIN_LENGTH_LIMIT} characters"),
        (backslash and not _DOMAIN_PATTERN.fullmatch(domain), "Domain doesn't match the NetBios nor the DNS format"),
        (not user, "User cannot be empty"),
        (len(user) > USER_LENGTH_MAX, f"User length must not be longer than {USER_LENGTH_MAX} characters"),
        (user and not user.strip(". "), "User cannot contain only periods or spaces"),
        (set(user) & set(NOT_IN_USER_NAMES), f"User cannot contain the following characters: {NOT_IN_USER_NAMES}"),
    )
    return [f"runAsUserName's {message}" for failed, message in checks if failed]


def validate_host_process(spec: Object, path: str) -> list[FieldError]:
    """If one container is a Windows HostProcess container, all must be, and the Pod must use the host's network."""
    of_pod = _host_process(spec)
    problems = []
    effective = []
    for container, at in visit_containers(spec, path):
        own = _host_process(container)
        effective.append(of_pod if own is None else own)
        if None not in (own, of_pod) and own != of_pod:
            message = f"pod hostProcess value must be identical if both are specified, was {str(of_pod).lower()}"
            problems.append(invalid(f"{at}.securityContext.windowsOptions.hostProcess", own, message))
    if any(effective) and not all(effective):
        message = "If pod contains any hostProcess containers then all containers must be HostProcess containers"
        problems.append(invalid(path, "", message))
    if any(effective) and not spec.get("hostNetwork"):
        message = "hostNetwork must be true if pod contains any hostProcess containers"
        problems.append(invalid(f"{path}.hostNetwork", False, message))
    return problems


def _host_process(holder: Object) -> bool | None:
    options: Object = (holder.get("securityContext") or {}).get("windowsOptions") or {}
    return options.get("hostProcess")
