"""How process 1 of a container ends, found before it starts: its program is played ahead on virtual time.

Most scripts depend on nothing but themselves, so their end is known at once and costs one timer. A program that asks
the network, looks at a volume or goes on for long is *live*: it runs step by step as time passes (`live_programs.py`).
The log of all others is played when it is read (ADR 6).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import lru_cache
from types import MappingProxyType
from typing import NamedTuple

from kubesim.containers.commands import SHELLS, run_words, uses_network
from kubesim.containers.environment import ContainerEnvironment, File
from kubesim.containers.known_images import KnownImage
from kubesim.containers.program import (
    FOR_EVER,
    PREEMPT,
    SERVES,
    SLICES_AT_ONCE_MAX,
    Dial,
    Exit,
    Lookup,
    ServeBytes,
    ServeHttp,
    Sleep,
    Use,
)

EFFECTS_MAX = 400
TOKEN_FOLDER = "/var/run/secrets/kubernetes.io/serviceaccount"


class Foresight(NamedTuple):
    """When process 1 ends (None: never by itself), its exit code, and whether it has to be run to know that."""

    seconds: float | None
    code: int = 0
    is_live: bool = False
    serves: bool = False  # It listens at a port, and then for ever.
    cores: int = 0  # How many it keeps busy for ever.


LIVE = Foresight(None, is_live=True)
SERVER = Foresight(None, is_live=True, serves=True)


COMMON = ("HOME", "HOSTNAME", "PATH")


class Around(NamedTuple):
    """What process 1 finds: variables, where volumes are mounted, and what is expected of an unknown program."""

    variables: Mapping[str, str] = MappingProxyType({})
    mounts: Sequence[str] = ()
    how: str = SERVES
    is_read_only: bool = False  # Whether it can write only to volumes.
    user: int = 0
    working_dir: str = "/"
    mounted: Mapping[str, File] = MappingProxyType({})  # What the kubelet has written, where the start depends on it.
    pod_uid: str = ""
    plugins: Mapping[str, str] = MappingProxyType({})  # By volume: the kubelet's plugin, where that makes a folder.


NOTHING = Around()


def foresee(words: Sequence[str], known: KnownImage | None = None, around: Around = NOTHING) -> Foresight:
    """How a program ends that is started with `words`."""
    text = " ".join(words)
    is_script = words[0].rsplit("/", 1)[-1] in SHELLS
    # A script names the variables that it reads; any other program may read all but those that every container has.
    named = tuple(
        (name, value) for name, value in around.variables.items()
        if name in text or not (is_script or name in COMMON or name.startswith("KUBERNETES_"))
    )  # fmt: skip
    folders = tuple(mount.rstrip("/") for mount in around.mounts if mount != TOKEN_FOLDER)
    return _foreseen(
        tuple(words), known, named, folders, around.how, around.is_read_only, around.user, around.working_dir
    )


@lru_cache(maxsize=4096)
def _foreseen(
    words: tuple[str, ...], known: KnownImage | None, variables: tuple[tuple[str, str], ...], mounts: tuple[str, ...],
    how: str, is_read_only: bool, user: int, working_dir: str,
) -> Foresight:  # fmt: skip
    if uses_network(words):
        return LIVE
    is_script = words[0].rsplit("/", 1)[-1] in SHELLS
    simple = None if is_script else run_words(words)
    if simple is not None and not any(mount in word for mount in mounts for word in words):
        return Foresight(simple.seconds, simple.code)
    read_only = ("/",) if is_read_only else ()
    environment = ContainerEnvironment(
        variables=dict(variables), mounts=mounts, row=known, working_dir=working_dir, read_only=read_only, user_id=user
    )
    return _played(words, environment, how)


def _played(words: tuple[str, ...], environment: ContainerEnvironment, how: str) -> Foresight:
    from kubesim.containers.shell import Interpreter
    from kubesim.containers.shell.files import Files

    files = Files()
    seconds = 0.0
    cores = 0
    program = Interpreter(environment, files, lambda: 0, unknown=how, foresees=True).command(words)
    slices = 0
    try:
        for _ in range(EFFECTS_MAX):
            effect = program.send(None)
            slices += effect is PREEMPT
            if slices > SLICES_AT_ONCE_MAX:
                return LIVE
            if isinstance(effect, ServeHttp | ServeBytes):
                return SERVER
            if isinstance(effect, Dial | Lookup | Exit) or (isinstance(effect, Use) and effect != FOR_EVER):
                return LIVE
            cores += isinstance(effect, Use)
            if isinstance(effect, Sleep):
                if effect.seconds is None:
                    return LIVE if files.saw_volume else Foresight(None, cores=cores)
                seconds += effect.seconds
    except StopIteration as end:
        return LIVE if files.saw_volume or cores else Foresight(seconds, int(end.value))
    return LIVE
