"""Replays Pods that were recorded on real nodes, and compares their events and statuses.

A line is an event, a phase, a container state or a condition with a reason, without IDs, addresses or the node that the
scheduler chose. Repeated lines count once, because the recorded machines were slow.

The replay also reproduces the rest of the recorded setup: the images on the nodes, and when a Pod was deleted or got a
debug container.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec
import yaml

from kubesim.api import go_yaml
from kubesim.api.errors import ApiError, NotFoundError
from kubesim.api.resources import PODS
from kubesim.api.stored import Object
from kubesim.client.observer import Change
from kubesim.cluster import SimCluster
from kubesim.kubelet import NodeConfig
from kubesim.sim import run

NODES = ("node-1", "node-2", "node-3")
STATUSES = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
OF_POD = ("phase", "reason", "message", "deleted", "deletionGracePeriodSeconds")
LAST_SECONDS = 40.0  # After the last deletion: a grace period.
PLACEHOLDERS = (
    (r"\b[0-9a-f]{64}\b", "ID"),
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"),
    (r"\b(10\.\d+|192\.168|203\.0)\.\d+\.\d+\b", "IP"),
    (r"in [\d.]+m?s \([\d.]+m?s including waiting\)", "in T (T including waiting)"),
    (r"Image size: \d+ bytes", "Image size: N bytes"),
    (r'"\d{4,}"', '"N"'),
    (r"(assigned \S+ to) \S+", r"\1 NODE"),
    (r"(?<=[\w])-[b-df-hj-np-tv-z24-9]{5}(?![a-z0-9])", "-SUFFIX"),
)


class CaseError(Exception):
    """The directory cannot be read, or a manifest is rejected."""


class Entry(msgspec.Struct, frozen=True, rename="camel"):
    """An event or a status change, `s` seconds after the Pod was created."""

    s: float
    status: dict[str, str | int | bool | None] = {}
    event: str = ""
    type: str = ""
    message: str = ""
    field_path: str = ""


class Case(msgspec.Struct, frozen=True):
    """Objects for one namespace, and what became of each Pod."""

    name: str
    manifests: list[Object]
    timelines: dict[str, list[Entry]]
    described: str = ""


class PodResult(msgspec.Struct, frozen=True, rename="camel"):
    """How many lines the recorded Pod has, and which are on one side only."""

    pod: str
    lines: int
    only_real: tuple[str, ...]
    only_ours: tuple[str, ...]


def read_cases(folder: Path, only: str = "") -> list[Case]:
    """The cases of a folder whose names match."""
    found = []
    try:
        for path in sorted(folder.glob("cases/*.yaml")):
            if re.search(only, path.stem):
                data = (folder / f"timelines/{path.stem}.json").read_bytes()
                text = folder / f"describe/{path.stem}.txt"
                manifests = msgspec.convert(list(filter(None, go_yaml.load_all(path.read_bytes()))), list[Object])
                timelines = msgspec.json.decode(data, type=dict[str, list[Entry]])
                found.append(
                    Case(path.stem, manifests, timelines, text.read_text(encoding="utf-8") if text.exists() else "")
                )
    except (OSError, ValueError, re.error, yaml.YAMLError, msgspec.DecodeError) as error:
        raise CaseError(f"cannot read the cases of {folder}: {' '.join(str(error).split())}") from None
    if not found:
        raise CaseError(f"{folder} has no cases/NAME.yaml{f' whose name matches {only}' if only else ''}")
    return found


def play(case: Case) -> list[PodResult]:
    """Plays a case on a new cluster, and compares each Pod with the recorded one of its name."""
    messages = "\n".join(entry.message for entries in case.timelines.values() for entry in entries)
    images = set(re.findall(r'image "(\S+)" already present', messages)) - set(
        re.findall(r'Pulling image "(\S+)"', messages)
    )
    nodes = [NodeConfig(name, images=tuple(sorted(images))) for name in NODES]
    try:
        ours = run(lambda: _played(nodes, case))
    except ApiError as error:
        raise CaseError(f"{case.name}: {error}") from None
    results = []
    for name, entries in case.timelines.items():
        twin = name if name in ours else next((each for each in ours if normalize(each) == normalize(name)), "")
        real = lines_of(entries)
        played = lines_of(ours.pop(twin, []))
        only_real, only_ours = (tuple(line for line in a if line not in b) for a, b in ((real, played), (played, real)))
        results.append(PodResult(f"{case.name}/{name}", len(real), only_real, only_ours))
    return results


async def _played(nodes: Sequence[NodeConfig], case: Case) -> dict[str, list[Entry]]:
    cluster = SimCluster(nodes)
    seen: dict[str, list[Entry]] = {}

    def note(change: Change) -> None:
        obj = change.object
        if change.kind == "Pod":
            seen.setdefault(change.new.name, []).append(Entry(0, status_of(obj.get("status") or {})))
        elif change.kind == "Event" and (about := obj["involvedObject"])["kind"] == "Pod":
            entry = Entry(0, {}, obj["reason"], obj["type"], obj["message"], about.get("fieldPath", ""))
            seen.setdefault(about["name"], []).append(entry)

    registries = cluster.registries  # As they were for the recorded machines.
    registries.delete("acme/secret")
    registries.publish("registry.example.com/team/app:3")
    registries.private("registry.example.com", "team", "s3cret")
    registries.down("down.example.com")
    registries.down("nowhere.example.com", "no-such-host")
    async with cluster:
        await cluster.kubectl.run(f"create namespace {case.name}")
        await cluster.run_for(1)
        cluster.observer.listen(note)
        for manifest in case.manifests:
            await cluster.apply(manifest, namespace=case.name)
        now = 0.0
        for seconds, name, debugs in sorted(_deeds(case)):
            await cluster.run_for(seconds - now)
            now = seconds
            with suppress(NotFoundError):  # A Pod of a Job has another name here.
                if debugs:
                    patch = {"spec": {"ephemeralContainers": _debug_containers(case.described)}}
                    await cluster.client.patch(PODS, name, patch, case.name, subresource="ephemeralcontainers")
                else:
                    await cluster.client.delete(PODS, name, case.name)
        last = max((entry.s for entries in case.timelines.values() for entry in entries), default=0.0)
        await cluster.run_for(max(last - now, LAST_SECONDS))
    return seen


def _deeds(case: Case) -> Iterator[tuple[float, str, bool]]:
    """When each Pod got debug containers (True), and when it was deleted."""
    for name, entries in case.timelines.items():
        yield from [(each.s, name, True) for each in entries if "ephemeral" in each.field_path][:1]
        yield from [(each.s, name, False) for each in entries if "deletionGracePeriodSeconds" in each.status][:1]


def _debug_containers(described: str) -> list[Object]:
    """Those that `kubectl describe` has shown."""
    shown = described.partition("Ephemeral Containers:")[2].partition("\nConditions:")[0]
    found = re.findall(r"\n  (\S+):\n.*?Image: +(\S+).*?Command:\n(.*?)\n    \S", shown, re.DOTALL)
    return [
        {"name": name, "image": image, "command": [word.strip() for word in words.splitlines()]}
        for name, image, words in found
    ]


def status_of(status: Object) -> dict[str, str | int | bool | None]:
    """A Pod's status in the form of the recordings."""
    found = {name: status.get(name) for name in ("phase", "reason", "message")}
    for container in (each for field in STATUSES for each in status.get(field) or ()):
        states = [
            " ".join(
                [
                    f"{prefix}{kind}",
                    *(
                        f"{name}={str(state[name]).strip()}"
                        for name in ("reason", "exitCode", "message")
                        if name in state
                    ),
                ]
            )
            for field, prefix in (("state", ""), ("lastState", "last "))
            for kind, state in container[field].items()
        ]
        found[container["name"]] = "; ".join([*states, *(flag for flag in ("ready", "started") if container.get(flag))])
    for condition in status.get("conditions") or ():
        found[condition["type"]] = " ".join(filter(None, map(condition.get, ("status", "reason", "message"))))
    return found


def lines_of(entries: Sequence[Entry]) -> Mapping[str, None]:
    """The distinct lines for a Pod, in order."""
    lines = list[str]()
    now = dict[str, str | int | bool | None]()
    for entry in entries:
        if entry.event:
            lines.append(f"{entry.type} {entry.event} {entry.message.strip()} {entry.field_path}")
            continue
        now |= entry.status
        lines.append(" ".join(f"{name}={now[name]}" for name in ("phase", "reason", "message") if now.get(name)))
        said = ((name, text) for name, text in entry.status.items() if name not in OF_POD)
        lines += [f"{name}: {text}" for name, text in said if text not in (None, "True", "False")]
    return dict.fromkeys(normalize(re.sub(r"; restarts \d+", "", line)) for line in lines)


def normalize(text: str) -> str:
    """Removes the parts of a text that vary between runs."""
    for pattern, placeholder in PLACEHOLDERS:
        text = re.sub(pattern, placeholder, text)
    return text.strip()
