"""What a container does once it runs: data, looked up by image, command and annotation.

A real container runs a program; ours runs a `Behaviour`: how long it starts, when it exits and with which
code, from when and until when its probes succeed, how it takes SIGTERM, what it uses and answers. Nothing in the
kubelet knows a special case. The order of precedence, for one container of a Pod:

1. the Pod's annotation `kubesim.dev/behavior` (JSON: a behaviour for all containers, or one per container name),
2. what was built into the image, if the user published it (`Registries.publish`),
3. what the scenario says for the image (`Profile.behaviours`): a behaviour, or a class derived from `Workload`,
4. what the command does when it is played (`foresight.py`),
5. the library of well-known images, 6. ends after a moment in Jobs, init containers and hooks, else runs until deleted.

Profiles bundle that with the delays of the runtime: `PLAUSIBLE` and `HOLLOW`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from difflib import get_close_matches
from types import MappingProxyType

import msgspec

from kubesim.api.image_names import repository_of, short_name
from kubesim.api.quantity import value
from kubesim.api.views import Container as ContainerSpec
from kubesim.containers.behaviour import Behaviour, LogLine
from kubesim.containers.commands import stressed, uses_network, with_keygen
from kubesim.containers.entrypoint import Main, is_long_running, main_of, prompt_of
from kubesim.containers.foresight import NOTHING, Around, foresee
from kubesim.containers.known_images import KnownImage, known_image
from kubesim.containers.listening import listener_of
from kubesim.containers.program import ENDS, MOMENT_SECONDS
from kubesim.containers.sigterm import answering_sigterm
from kubesim.containers.start_errors import start_error, unmet_demand
from kubesim.containers.workload import Workload

BEHAVIOUR_ANNOTATION = "kubesim.dev/behavior"
JAVA_OWN_BYTES = 120 << 20  # What a Java server takes beside its heap.
JAVA_LIMIT_MIN = 256 << 20  # Below it does not come up.
TOOL_BYTES = 10 << 20
SHARE_OF_LIMIT = 0.6  # What a program makes do with that is not known to need more.


class BehaviourError(ValueError):
    """The annotation `kubesim.dev/behavior` cannot be read; the message says why."""


class Profile(msgspec.Struct, frozen=True):
    """How the runtimes of a cluster behave: delays, which images exist, and what containers do."""

    name: str
    sandbox_seconds: tuple[float, float] = (0.4, 0.6)  # From, to: a seeded draw for each sandbox.
    create_seconds: float = 0.05
    cleanup_seconds: float = 0.1  # Unmounting volumes and removing cgroups once all containers are gone.
    pulls_images: bool = True  # False: every image is on every node.
    is_hollow: bool = False  # As kubemark's nodes: containers are only said to run, without events, hooks, evictions.
    reports_creating: bool = True  # False: a Pod's first status is the one in which it runs.
    always_ready: bool = False  # True: a container is ready unless it has ended, also while it is started again.
    interprets_commands: bool = True
    forgets_on_crash: bool = False  # A fake runtime dies with its host; a real one finds its records on disk.
    default: Behaviour = Behaviour()
    missing_images: tuple[str, ...] = ()  # Registries, repositories or images that cannot be pulled.
    # By image or repository, as the manifest writes it.
    behaviours: Mapping[str, Behaviour | type[Workload]] = MappingProxyType({})
    emits_events: bool = True  # False is `is_hollow=True`, as the first release wrote it.

    def behaviour(
        self, image: str, command: tuple[str, ...], arguments: tuple[str, ...], around: Around = NOTHING
    ) -> Behaviour:
        """What a container of `image` does when started with `command` and `arguments`."""
        told = self.told(image)
        if told is not None:
            return told if isinstance(told, Behaviour) else told.behaviour
        if not self.interprets_commands:
            return self.default
        return self.of_main(main_of(known_image(image), command, arguments), around)

    def of_main(self, main: Main, around: Around) -> Behaviour:
        """What process 1 does, by its row and its words."""
        known = main.known
        words = main.words
        own = known.behaviour if known is not None else self.default
        name = known.name if known is not None else ""
        if main.is_own:
            ends = around.how == ENDS and own.run_seconds is None and not is_long_running(known, words)
            own = msgspec.structs.replace(own, run_seconds=MOMENT_SECONDS) if ends else own
            return with_keygen(name, words, own)
        is_base = own.run_seconds is not None
        if known is not None and not is_base and listener_of(main) is None:  # Only a tool of a server's image.
            own = Behaviour(start_seconds=own.start_seconds, memory_bytes=min(own.memory_bytes, TOOL_BYTES))
        foreseen = foresee(words, known, around)
        cpu_milli = 1000 * foreseen.cores or own.cpu_milli
        own = msgspec.structs.replace(own, run_seconds=foreseen.seconds, exit_code=foreseen.code, cpu_milli=cpu_milli)
        return answering_sigterm(words, with_keygen(name, words, stressed(name, words, own)), is_base=is_base)

    def told(self, image: str) -> Behaviour | type[Workload] | None:
        """What the scenario or the Python code says for an image."""
        if self.behaviours:
            for name in (image, repository_of(image), short_name(image)):
                if name in self.behaviours:
                    return self.behaviours[name]
        return None


PLAUSIBLE = Profile("plausible")
HOLLOW = Profile(
    "hollow",
    sandbox_seconds=(0.3, 0.36),
    create_seconds=0.0,
    cleanup_seconds=0.02,
    pulls_images=False,
    is_hollow=True,
    reports_creating=False,
    always_ready=True,
    interprets_commands=False,
    forgets_on_crash=True,
    default=Behaviour(start_seconds=0.0, ready_after_seconds=0.0, stop_seconds=0.15),
)
PROFILES = {profile.name: profile for profile in (PLAUSIBLE, HOLLOW)}


def told_behaviour(
    spec: ContainerSpec, annotation: str, profile: Profile, built_in: Behaviour | None
) -> Behaviour | None:
    """The behaviour that is set for a container; None: that of its image and command."""
    if annotation:
        behaviours = annotated_behaviours(annotation)
        behaviour = behaviours.get(spec.name) or behaviours.get("")
        if behaviour is not None:
            return behaviour
    if built_in is not None:
        return built_in
    if profile.told(spec.image) is not None or not profile.interprets_commands:
        return profile.behaviour(spec.image, spec.command, spec.args)
    return None


def is_live(spec: ContainerSpec, main: Main, around: Around, *, is_told: bool) -> bool:
    """Whether process 1 is a program that has to run while time passes. `is_told`: its behaviour was said."""
    if main.is_own or (spec.stdin and prompt_of(main)):
        return False
    if uses_network(main.words):
        return True
    foreseen = foresee(main.words, main.known, around)
    return foreseen.serves if is_told else foreseen.is_live


def behaviour_of(spec: ContainerSpec, main: Main, profile: Profile, around: Around = NOTHING) -> Behaviour:
    """What a container does whose behaviour is not set."""
    if error := start_error(spec, main, around):
        return Behaviour(start_error=error)
    known = main.known
    behaviour = profile.of_main(main, around)
    if spec.stdin and (prompt_of(main) or (main.is_own and known is not None and known.is_base and known.shell)):
        return msgspec.structs.replace(behaviour, run_seconds=None, stop_seconds=None)
    listener = listener_of(main) if known is not None else None
    if known is None or listener is None or (around.how == ENDS and listener.known is None):
        return _made_do(spec, behaviour)
    if listener.known is known and (words := unmet_demand(spec, known)):
        return Behaviour(run_seconds=0.3, exit_code=1, log=(LogLine(words, stream=2),))
    if main.is_own and around.variables and known.needs and not any(map(around.variables.get, known.needs)):
        return Behaviour(run_seconds=0.3, exit_code=1, log=known.complaints())
    if known.heap:
        return _with_heap(spec, behaviour, known, around.variables)
    return behaviour if known.needs_memory or not known.name else _made_do(spec, behaviour)


def _with_heap(spec: ContainerSpec, behaviour: Behaviour, known: KnownImage, variables: Mapping[str, str]) -> Behaviour:
    """A Java server: its heap is as large as it was told, or follows its limit."""
    text = " ".join((*(variables.get(name, "") for name in known.heap), *spec.command, *spec.args))
    if match := re.search(r"(?:-Xmx|^)(\d+)([kmgKMG])", text):
        heap = int(match[1]) << {"k": 10, "m": 20, "g": 30}[match[2].lower()]
        return msgspec.structs.replace(behaviour, memory_bytes=heap + JAVA_OWN_BYTES)
    limit = spec.resources.limits.get("memory") if spec.resources is not None else None
    if limit is None or value(limit) < JAVA_LIMIT_MIN or behaviour.usage:
        return behaviour
    return msgspec.structs.replace(behaviour, memory_bytes=min(behaviour.memory_bytes, round(value(limit) * 0.75)))


def _made_do(spec: ContainerSpec, behaviour: Behaviour) -> Behaviour:
    """A program that fits below its limit: what the library says of its memory is only typical."""
    limits = spec.resources.limits if spec.resources is not None else {}
    if not limits or "memory" not in limits or behaviour.usage:
        return behaviour
    least = round(value(limits["memory"]) * SHARE_OF_LIMIT)
    return msgspec.structs.replace(behaviour, memory_bytes=least) if behaviour.memory_bytes > least > 0 else behaviour


def annotated_behaviours(text: str) -> dict[str, Behaviour]:
    """The behaviours in an annotation by container name; "" stands for all others. BehaviourError if unreadable."""
    try:
        fields = msgspec.json.decode(text, type=dict[str, object])
        if fields and all(isinstance(each, dict) for each in fields.values()):
            return msgspec.convert(fields, dict[str, Behaviour])
        return {"": msgspec.convert(fields, Behaviour)}
    except msgspec.MsgspecError as error:
        raise BehaviourError(f"annotation {BEHAVIOUR_ANNOTATION}: {plainly(str(error))}") from None


def plainly(error: str) -> str:
    """msgspec's message in the terms of the annotation."""
    match = re.match(r"Object contains unknown field `(\w+)`(?: - at `\$(.*)`)?", error)
    if match is None:
        return error
    names = [field.encode_name for field in msgspec.structs.fields(Behaviour)]
    close = get_close_matches(match[1], names, 1)
    hint = f'; did you mean "{close[0]}"?' if close else f"; there is {', '.join(names)}"
    return f'there is no field "{match[1]}"{hint}'
