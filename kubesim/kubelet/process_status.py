"""What the kernel says of process 1 of a container in /proc/1: its user, and what it may do.

Upstream: the defaults are containerd's (pkg/oci/spec.go), the numbers those of linux/capability.h.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection

from kubesim.api.stored import Object
from kubesim.runtime.cri import File, KnownImage

ALL = """CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE
    NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN
    SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE
    MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE"""
DEFAULT = """CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP NET_BIND_SERVICE NET_RAW SYS_CHROOT MKNOD
    AUDIT_WRITE SETFCAP"""
CAPABILITIES = ALL.split()  # In the order of their numbers.
# Whether seccomp filters its calls of the kernel.
FILTERED = 2
OPEN = 0
SOME_USER = 1000  # Of an image that is not known and must not run as root.
POD_USERS = 65536  # Of a Pod with a user namespace of its own.


def user_of(known: KnownImage | None, context: Object) -> tuple[int, int, tuple[int, ...]]:
    """The user, the group and the other groups of a container's processes."""
    of_image = known.user_id if known is not None else 0
    if not context:
        return of_image, 0, ()
    user = context.get("runAsUser", of_image or (SOME_USER if context.get("runAsNonRoot") else 0))
    groups = [*(context.get("supplementalGroups") or ()), context.get("fsGroup")]
    return user, context.get("runAsGroup") or 0, tuple(sorted({each for each in groups if each is not None}))


def capabilities_of(context: Object) -> set[str]:
    """What a container may be given, by its security context."""
    if context.get("privileged"):
        return set(CAPABILITIES)
    asked = context.get("capabilities") or {}
    added, dropped = ({each.removeprefix("CAP_") for each in asked.get(verb) or ()} for verb in ("add", "drop"))
    kept = set() if "ALL" in dropped else set(CAPABILITIES) if "ALL" in added else set(DEFAULT.split()) - dropped
    return kept | (added & set(CAPABILITIES))


def mask(capabilities: Collection[str]) -> str:
    """A set of capabilities as the kernel shows it: one bit for each."""
    return f"{sum(1 << number for number, name in enumerate(CAPABILITIES) if name in capabilities):016x}"


def id_map(pod: Object) -> File:
    """Which of its machine's users the users of a Pod are: the same, or with `hostUsers: false` 65,536 of its own."""
    if pod["spec"].get("hostUsers") is not False:
        return File(b"         0          0 4294967295\n", 0o444)
    drawn = int.from_bytes(hashlib.md5(pod["metadata"]["uid"].encode(), usedforsecurity=False).digest()[:2])
    return File(f"{0:10} {max(drawn, 1) * POD_USERS:10} {POD_USERS:10}\n".encode(), 0o444)


def process_status(context: Object, name: str, user: int, group: int, groups: Collection[int]) -> File:
    """The file of process 1, whose program is called `name`."""
    bound = mask(capabilities_of(context))
    none = mask(())
    own = none if user else bound
    profile = (context.get("seccompProfile") or {}).get("type", "Unconfined")
    lines = {
        "Name": name, "Umask": "0022", "State": "S (sleeping)", "Pid": 1, "PPid": 0,
        "Uid": "\t".join([str(user)] * 4), "Gid": "\t".join([str(group)] * 4),
        "Groups": " ".join(map(str, sorted({group, *groups}))),
        "CapInh": none, "CapPrm": own, "CapEff": own, "CapBnd": bound, "CapAmb": none,
        "NoNewPrivs": int(context.get("allowPrivilegeEscalation") is False),
        "Seccomp": OPEN if context.get("privileged") or profile == "Unconfined" else FILTERED,
    }  # fmt: skip
    return File("".join(f"{field}:\t{value}\n" for field, value in lines.items()).encode(), 0o444)
