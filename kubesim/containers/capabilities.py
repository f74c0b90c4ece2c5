"""The Linux capabilities that a security context gives a container.

The default capabilities are containerd's (pkg/oci/spec.go), and their numbers are from linux/capability.h.
"""

from kubesim.api.stored import Object

ALL = """CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE
    NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN
    SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE
    MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE"""
DEFAULT = """CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP NET_BIND_SERVICE NET_RAW SYS_CHROOT MKNOD
    AUDIT_WRITE SETFCAP"""
CAPABILITIES = ALL.split()  # In the order of their numbers.
DEFAULT_CAPABILITIES = frozenset(DEFAULT.split())


def capabilities_of(context: Object) -> frozenset[str]:
    """The capability bounding set that results from a security context."""
    if context.get("privileged"):
        return frozenset(CAPABILITIES)
    requested = context.get("capabilities")
    if not requested:
        return DEFAULT_CAPABILITIES
    added, dropped = (
        {each.upper().removeprefix("CAP_") for each in requested.get(verb) or ()} for verb in ("add", "drop")
    )
    if "ALL" in dropped:
        return frozenset(added).intersection(CAPABILITIES)
    kept = frozenset(CAPABILITIES) if "ALL" in added else DEFAULT_CAPABILITIES
    return (kept | added.intersection(CAPABILITIES)) - dropped
