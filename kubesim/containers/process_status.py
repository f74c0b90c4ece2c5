"""The user, groups and capabilities of a container's processes, and the files in /proc that show them."""

import hashlib
from collections.abc import Collection

from kubesim.api.stored import Object
from kubesim.containers.capabilities import CAPABILITIES, capabilities_of
from kubesim.containers.environment import File
from kubesim.containers.image_files import groups_of
from kubesim.containers.known_images import KnownImage

# Values of the Seccomp field.
FILTERED = 2
OPEN = 0
SOME_USER = 1000  # The UID assumed for an unknown image with runAsNonRoot.
POD_USERS = 65536  # The number of UIDs in a Pod's user namespace.


def user_of(known: KnownImage | None, context: Object) -> tuple[int, int, tuple[int, ...]]:
    """The UID, the GID and the supplementary groups of a container's processes."""
    of_image = known.user_id if known is not None else 0
    user = context.get("runAsUser", of_image or (SOME_USER if context.get("runAsNonRoot") else 0))
    primary, merged = groups_of(known, user) if user else (0, ())
    if context.get("supplementalGroupsPolicy") == "Strict":
        merged = ()
    groups = {*merged, *(context.get("supplementalGroups") or ()), context.get("fsGroup")}
    return user, context.get("runAsGroup", primary) or 0, tuple(sorted(each for each in groups if each is not None))


def mask(capabilities: Collection[str]) -> str:
    """Formats capabilities as the kernel's hexadecimal bit mask."""
    return f"{sum(1 << number for number, name in enumerate(CAPABILITIES) if name in capabilities):016x}"


def id_map(pod: Object) -> File:
    """The Pod's uid_map: the identity, or with `hostUsers: false` a separate range of 65,536 host UIDs."""
    if pod["spec"].get("hostUsers") is not False:
        return File(b"         0          0 4294967295\n", 0o444)
    slot = int.from_bytes(hashlib.md5(pod["metadata"]["uid"].encode(), usedforsecurity=False).digest()[:2])
    return File(f"{0:10} {max(slot, 1) * POD_USERS:10} {POD_USERS:10}\n".encode(), 0o444)


def process_status(context: Object, name: str, user: int, group: int, groups: Collection[int], pid: int = 1) -> File:
    """The content of /proc/PID/status for a process called `name`."""
    bound = mask(capabilities_of(context))
    none = mask(())
    own = none if user else bound
    profile = (context.get("seccompProfile") or {}).get("type", "Unconfined")
    lines = {
        "Name": name, "Umask": "0022", "State": "S (sleeping)", "Pid": pid, "PPid": 0,
        "Uid": "\t".join([str(user)] * 4), "Gid": "\t".join([str(group)] * 4),
        "Groups": " ".join(map(str, sorted({group, *groups}))),
        "CapInh": none, "CapPrm": own, "CapEff": own, "CapBnd": bound, "CapAmb": none,
        "NoNewPrivs": int(context.get("allowPrivilegeEscalation") is False),
        "Seccomp": OPEN if context.get("privileged") or profile == "Unconfined" else FILTERED,
    }  # fmt: skip
    return File("".join(f"{field}:\t{value}\n" for field, value in lines.items()).encode(), 0o444)
