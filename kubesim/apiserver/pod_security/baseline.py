"""The checks of the baseline level, which prevent known privilege escalations.

Upstream: k8s.io/pod-security-admission/policy/check_*.go.
"""

from typing import Any

from kubesim.api.stored import Object
from kubesim.apiserver.pod_security.parts import (
    Violation,
    container_names_where,
    format_containers,
    format_setters,
    is_in_user_namespace,
    join_quote,
    pluralize,
    security_context_of,
)

PROFILES = ("RuntimeDefault", "Localhost")
APP_ARMOR_ANNOTATION = "container.apparmor.security.beta.kubernetes.io/"
CAPABILITIES = frozenset((
    "AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE", "SETFCAP",
    "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT",
))  # fmt: skip
SE_LINUX_TYPES = ("", "container_t", "container_init_t", "container_kvm_t")
SE_LINUX_TYPES_31 = (*SE_LINUX_TYPES, "container_engine_t")
SYSCTLS = (
    "kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.tcp_syncookies", "net.ipv4.ping_group_range",
    "net.ipv4.ip_unprivileged_port_start",
)  # fmt: skip
SYSCTLS_27 = (*SYSCTLS, "net.ipv4.ip_local_reserved_ports")
SYSCTLS_29 = (
    *SYSCTLS_27, "net.ipv4.tcp_keepalive_time", "net.ipv4.tcp_fin_timeout", "net.ipv4.tcp_keepalive_intvl",
    "net.ipv4.tcp_keepalive_probes",
)  # fmt: skip
SYSCTLS_32 = (*SYSCTLS_29, "net.ipv4.tcp_rmem", "net.ipv4.tcp_wmem")
SYSCTLS_37 = (*SYSCTLS_32, "net.ipv4.tcp_slow_start_after_idle", "net.ipv4.tcp_notsent_lowat")


def app_armor_profile(metadata: Object, spec: Object) -> Violation | None:
    """The AppArmor profile must be RuntimeDefault or Localhost."""
    values: set[str] = set()

    def is_bad(holder: Object) -> bool:
        profile = security_context_of(holder).get("appArmorProfile")
        if profile is None or profile.get("type") in PROFILES:
            return False
        values.add(profile.get("type", ""))
        return True

    bad_setters = format_setters(is_bad(spec), container_names_where(spec, is_bad))
    annotations = sorted(
        f'{key}="{value}"'
        for key, value in (metadata.get("annotations") or {}).items()
        if key.startswith(APP_ARMOR_ANNOTATION)
        and value not in ("", "runtime/default")
        and not value.startswith("localhost/")
    )
    if annotations:
        bad_setters = " and ".join(filter(None, (bad_setters, pluralize("annotation", annotations))))
    if not bad_setters:
        return None
    bad = [*sorted(values), *annotations]
    reason = pluralize("forbidden AppArmor profile", bad)
    return Violation(reason, f"{bad_setters} must not set AppArmor profile type to {join_quote(bad)}")


def capabilities(_: Object, spec: Object) -> Violation | None:
    """Only capabilities that containers have by default can be added."""
    added: set[str] = set()

    def is_bad(container: Object) -> bool:
        requested = (security_context_of(container).get("capabilities") or {}).get("add") or ()
        beyond = [capability for capability in requested if capability not in CAPABILITIES]
        added.update(beyond)
        return bool(beyond)

    names = container_names_where(spec, is_bad)
    if not names:
        return None
    detail = (
        f"{format_containers(names)} must not include {join_quote(sorted(added))} in securityContext.capabilities.add"
    )
    return Violation("non-default capabilities", detail)


def host_namespaces(_: Object, spec: Object) -> Violation | None:
    """The node's network, PID and IPC namespaces are forbidden."""
    found = [f"{name}=true" for name in ("hostNetwork", "hostPID", "hostIPC") if spec.get(name)]
    return Violation("host namespaces", ", ".join(found)) if found else None


def host_path_volumes(_: Object, spec: Object) -> Violation | None:
    """hostPath volumes are forbidden."""
    names = [volume["name"] for volume in spec.get("volumes") or () if volume.get("hostPath") is not None]
    return Violation("hostPath volumes", f"{pluralize('volume', names)} {join_quote(names)}") if names else None


def host_ports(_: Object, spec: Object) -> Violation | None:
    """Host ports are forbidden."""
    ports: set[str] = set()

    def is_bad(container: Object) -> bool:
        bad = [str(port["hostPort"]) for port in container.get("ports") or () if port.get("hostPort")]
        ports.update(bad)
        return bool(bad)

    names = container_names_where(spec, is_bad)
    if not names:
        return None
    use = pluralize("uses", names, "use")
    what = pluralize("hostPort", ports)
    return Violation("hostPort", f"{format_containers(names)} {use} {what} {', '.join(sorted(ports))}")


def host_probes(_: Object, spec: Object) -> Violation | None:
    """Probes and lifecycle handlers may call only the Pod itself."""
    hosts: set[str] = set()

    def is_bad(container: Object) -> bool:
        lifecycle = container.get("lifecycle") or {}
        handlers: list[Any] = [container.get(name) for name in ("livenessProbe", "readinessProbe", "startupProbe")]
        handlers += [lifecycle.get(name) for name in ("postStart", "preStop")]
        actions = [handler.get(kind) for handler in handlers if handler for kind in ("httpGet", "tcpSocket")]
        bad = [action["host"] for action in actions if action and action.get("host")]
        hosts.update(bad)
        return bool(bad)

    names = sorted(set(container_names_where(spec, is_bad)))
    if not names:
        return None
    use = pluralize("uses", names, "use")
    what = pluralize("probe or lifecycle host", hosts)
    detail = f"{format_containers(names)} {use} {what} {join_quote(sorted(hosts))}"
    return Violation("probe or lifecycle host", detail)


def privileged(_: Object, spec: Object) -> Violation | None:
    """Privileged containers are forbidden."""
    names = container_names_where(spec, lambda container: security_context_of(container).get("privileged"))
    if not names:
        return None
    return Violation("privileged", f"{format_containers(names)} must not set securityContext.privileged=true")


def proc_mount(_: Object, spec: Object) -> Violation | None:
    """procMount must be Default."""
    kinds: set[str] = set()

    def is_bad(container: Object) -> bool:
        kind = security_context_of(container).get("procMount")
        if kind is None or kind == "Default":
            return False
        kinds.add(kind)
        return True

    names = container_names_where(spec, is_bad)
    if not names:
        return None
    detail = f"{format_containers(names)} must not set securityContext.procMount to {join_quote(sorted(kinds))}"
    return Violation("procMount", detail)


def proc_mount_35(metadata: Object, spec: Object) -> Violation | None:
    """Since 1.35, any procMount is allowed in a user namespace."""
    return None if is_in_user_namespace(spec) else proc_mount(metadata, spec)


def _check_se_linux(spec: Object, allowed: tuple[str, ...]) -> Violation | None:
    types: set[str] = set()
    fields: set[str] = set()

    def is_bad(holder: Object) -> bool:
        options = security_context_of(holder).get("seLinuxOptions") or {}
        kind = options.get("type", "")
        if kind not in allowed:
            types.add(kind)
        bad = [name for name in ("user", "role") if options.get(name)]
        fields.update(bad)
        return bool(bad) or kind not in allowed

    bad_setters = format_setters(is_bad(spec), container_names_where(spec, is_bad))
    if not bad_setters:
        return None
    what = [f"{pluralize('type', types)} {join_quote(sorted(types))}"] if types else []
    what += [f"{name} may not be set" for name in ("user", "role") if name in fields]
    return Violation("seLinuxOptions", f"{bad_setters} set forbidden securityContext.seLinuxOptions: {'; '.join(what)}")


def se_linux_options(_: Object, spec: Object) -> Violation | None:
    """Only the SELinux types of containers are allowed."""
    return _check_se_linux(spec, SE_LINUX_TYPES)


def se_linux_options_31(_: Object, spec: Object) -> Violation | None:
    """Since 1.31, `container_engine_t` is also allowed."""
    return _check_se_linux(spec, SE_LINUX_TYPES_31)


def seccomp_profile(_: Object, spec: Object) -> Violation | None:
    """A seccomp profile may not be Unconfined."""
    values: set[str] = set()

    def is_bad(holder: Object) -> bool:
        profile = security_context_of(holder).get("seccompProfile")
        if profile is None or profile.get("type") in PROFILES:
            return False
        values.add(profile.get("type", ""))
        return True

    bad_setters = format_setters(is_bad(spec), container_names_where(spec, is_bad))
    if not bad_setters:
        return None
    detail = f"{bad_setters} must not set securityContext.seccompProfile.type to {join_quote(sorted(values))}"
    return Violation("seccompProfile", detail)


def _check_sysctls(spec: Object, allowed: tuple[str, ...]) -> Violation | None:
    names = [sysctl.get("name", "") for sysctl in security_context_of(spec).get("sysctls") or ()]
    bad = [name for name in names if name not in allowed]
    return Violation("forbidden sysctls", ", ".join(bad)) if bad else None


def sysctls(_: Object, spec: Object) -> Violation | None:
    """Only safe sysctls, which do not affect other Pods on the node, are allowed."""
    return _check_sysctls(spec, SYSCTLS)


def sysctls_27(_: Object, spec: Object) -> Violation | None:
    """Allows the safe sysctls of 1.27."""
    return _check_sysctls(spec, SYSCTLS_27)


def sysctls_29(_: Object, spec: Object) -> Violation | None:
    """Allows the safe sysctls of 1.29."""
    return _check_sysctls(spec, SYSCTLS_29)


def sysctls_32(_: Object, spec: Object) -> Violation | None:
    """Allows the safe sysctls of 1.32."""
    return _check_sysctls(spec, SYSCTLS_32)


def sysctls_37(_: Object, spec: Object) -> Violation | None:
    """Allows the safe sysctls of 1.37."""
    return _check_sysctls(spec, SYSCTLS_37)


def windows_host_process(_: Object, spec: Object) -> Violation | None:
    """HostProcess containers on Windows are forbidden."""

    def is_bad(holder: Object) -> bool:
        return bool((security_context_of(holder).get("windowsOptions") or {}).get("hostProcess"))

    bad_setters = format_setters(is_bad(spec), container_names_where(spec, is_bad))
    if not bad_setters:
        return None
    return Violation("hostProcess", f"{bad_setters} must not set securityContext.windowsOptions.hostProcess=true")
